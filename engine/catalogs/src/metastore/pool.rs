//! Opens connections to metastores, and keeps the idle ones of this process for later sessions.

use std::io;
use std::sync::{Mutex, Once};
use std::time::{Duration, Instant};

use skein_engine_storage::kerberos::KerberosError;
use skein_engine_storage::threads::lock;
use skein_engine_storage::transport::{Link, Stream};
use skein_model::connection::{Kerberos, KerberosService, MetastoreAddress, MetastoreService, Qop};

use super::error::MetastoreError;

/// Each open connection occupies a thread of the metastore.
const MOST_IDLE: usize = 32;
/// An older connection is not reused. Firewalls drop idle connections silently after about four minutes, and a new connection
/// uses renewed credentials and returns to the first address.
const MAX_AGE: Duration = Duration::from_secs(120);

static IDLE: Mutex<Vec<(Endpoint, OpenLink)>> = Mutex::new(Vec::new());
static SWEEPER: Once = Once::new();

/// The settings of a connection. Sessions share connections only if all of them are equal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Endpoint {
    addresses: Vec<MetastoreAddress>,
    /// The client, the service's principal, and the weakest protection.
    kerberos: Option<(Kerberos, String, Qop)>,
    tls: bool,
    ca_file: Option<String>,
    connect_time: Duration,
    pub(super) framed: bool,
}

/// A connection on which no answer is outstanding.
#[derive(Debug)]
pub(super) struct OpenLink {
    pub(super) link: Link,
    pub(super) address: MetastoreAddress,
    opened_at: Instant,
}

impl Endpoint {
    pub(super) fn of(config: MetastoreService<'_>) -> Self {
        Self {
            addresses: config.addresses(),
            kerberos: config.kerberos().map(|login| (login.client.clone(), login.principal.to_owned(), login.least)),
            tls: config.tls,
            ca_file: config.ca_file.map(str::to_owned),
            connect_time: Duration::from_secs(config.connect_seconds),
            framed: config.framed,
        }
    }

    /// Connects to the first address that answers.
    pub(super) fn connect(&self) -> Result<OpenLink, MetastoreError> {
        let mut said = Vec::new();
        let mut kerberos = None;
        for address in &self.addresses {
            match self.connect_to(address) {
                Ok(link) => return Ok(OpenLink { link, address: address.clone(), opened_at: Instant::now() }),
                Err(error) => {
                    kerberos = kerberos.or_else(|| KerberosError::inside(&error).cloned());
                    said.push(format!("{address}: {error}"));
                }
            }
        }
        Err(kerberos.map_or_else(|| MetastoreError::Unreachable { why: said.join("; ") }, MetastoreError::Kerberos))
    }

    fn connect_to(&self, address: &MetastoreAddress) -> io::Result<Link> {
        let until = Instant::now() + self.connect_time;
        let stream = Stream::open((&address.host, address.port), self.tls, self.ca_file.as_deref(), until)?;
        let Some((client, principal, least)) = &self.kerberos else { return Ok(Link::bare(stream)) };
        let service = KerberosService { client, principal, least: *least };
        Link::with_kerberos(stream, service, &address.host, self.connect_time)
    }

    /// The idle connection that was used last.
    pub(super) fn take_idle(&self) -> Option<OpenLink> {
        let mut idle = lock(&IDLE);
        let position = idle.iter().rposition(|(endpoint, open)| endpoint == self && open.is_young())?;
        Some(idle.remove(position).1)
    }

    pub(super) fn keep(&self, open: OpenLink) {
        SWEEPER.call_once(|| {
            if let Err(error) = std::thread::Builder::new().name("metastore-pool".to_owned()).spawn(sweep) {
                tracing::warn!(%error, "idle connections to metastores stay open");
            }
        });
        let mut idle = lock(&IDLE);
        if idle.iter().filter(|(endpoint, _)| endpoint == self).count() < MOST_IDLE {
            idle.push((self.clone(), open));
        }
    }

    /// Closes the idle connections after another one has failed. A restart of the metastore has broken them all.
    pub(super) fn close_idle(&self) {
        lock(&IDLE).retain(|(endpoint, _)| endpoint != self);
    }
}

impl OpenLink {
    fn is_young(&self) -> bool {
        self.opened_at.elapsed() < MAX_AGE
    }
}

fn sweep() {
    loop {
        std::thread::sleep(MAX_AGE);
        lock(&IDLE).retain(|(_, open)| open.is_young());
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{self, Receiver};

    use skein_engine_testing::metastore::{self as stand_in, Reaction, config, exception, reply, texts};
    use skein_model::connection::HiveMetastore;
    use thrift::protocol::TType;

    use super::super::Session;
    use super::*;

    /// A metastore that reacts to its calls as `script` says, by their number from 0. The receiver gets each call's name and
    /// the number of its connection.
    fn metastore(script: fn(usize, Vec<u8>) -> Reaction) -> (HiveMetastore, Receiver<(String, usize)>) {
        let (tell, calls) = mpsc::channel();
        let mut threads = Vec::new();
        let mut count = 0;
        let address = stand_in::start(move |call, sequence| {
            // The stand-in has a thread for each connection.
            let thread = std::thread::current().id();
            if !threads.contains(&thread) {
                threads.push(thread);
            }
            tell.send((call.to_owned(), threads.iter().position(|one| *one == thread).unwrap())).unwrap();
            count += 1;
            match call {
                "get_all_tables" => Reaction::Send(exception(call, sequence, 1, "its database is away")),
                _ => script(count - 1, reply(call, sequence, TType::List, |output| texts(output, &["db"]))),
            }
        });
        (config(&[address]), calls)
    }

    fn databases(config: &HiveMetastore) -> Result<Vec<String>, MetastoreError> {
        Session::pooled(config.service())?.databases()
    }

    fn connections(calls: &Receiver<(String, usize)>) -> Vec<usize> {
        calls.try_iter().map(|(_, connection)| connection).collect()
    }

    #[test]
    fn sessions_share_a_connection_unless_they_overlap_or_have_other_settings() {
        let (config, calls) = metastore(|_, answer| Reaction::Send(answer));
        databases(&config).unwrap();
        let mut first = Session::pooled(config.service()).unwrap();
        first.databases().unwrap();
        databases(&config).unwrap();
        databases(&HiveMetastore { connect_seconds: 29, ..config }).unwrap();
        assert_eq!(connections(&calls), [0, 0, 1, 2]);
    }

    #[test]
    fn a_read_on_a_connection_that_the_metastore_has_closed_is_sent_again() {
        let (config, calls) = metastore(|_, answer| Reaction::SendAndClose(answer));
        for _ in 0..3 {
            assert_eq!(databases(&config).unwrap(), ["db"]);
        }
        assert_eq!(connections(&calls), [0, 1, 2]);
    }

    #[test]
    fn a_read_is_sent_again_only_once() {
        let (config, calls) = metastore(|number, answer| match number {
            0 => Reaction::Send(answer),
            _ => Reaction::SendAndClose(Vec::new()),
        });
        databases(&config).unwrap();
        assert!(matches!(databases(&config), Err(MetastoreError::Broken { .. })));
        assert_eq!(connections(&calls), [0, 0, 1]);
    }

    #[test]
    fn a_change_is_sent_once_and_never_as_the_first_call_on_a_kept_connection() {
        let (config, calls) = metastore(|number, answer| match number {
            0 => Reaction::Send(answer),
            _ => Reaction::SendAndClose(Vec::new()),
        });
        databases(&config).unwrap();
        let created = Session::pooled(config.service()).unwrap().create_database("db");
        assert!(matches!(created, Err(MetastoreError::Broken { .. })), "{created:?}");
        assert_eq!(calls.try_iter().skip(1).collect::<Vec<_>>(), [("create_database".to_owned(), 1)]);
    }

    #[test]
    fn a_connection_is_not_reused_after_an_exception_a_timeout_or_an_unreadable_answer() {
        let (mut config, calls) = metastore(|number, answer| match number {
            1 => Reaction::Silence,
            2 => Reaction::Send(vec![0; 8]),
            _ => Reaction::Send(answer),
        });
        config.call_seconds = 2;
        assert!(matches!(Session::pooled(config.service()).unwrap().tables("db"), Err(MetastoreError::Told { .. })));
        assert!(matches!(databases(&config), Err(MetastoreError::Broken { .. })));
        assert!(matches!(databases(&config), Err(MetastoreError::Malformed { .. })));
        databases(&config).unwrap();
        assert_eq!(connections(&calls), [0, 1, 2, 3]);
    }
}
