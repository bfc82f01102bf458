//! The client of one name service, with the deadlines, retries and limit on calls that the library lacks.

use std::io;
use std::path::Path;
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use futures::{Stream, TryStreamExt};
use hdfs_native::{Client, ClientBuilder, HdfsError};
use skein_model::connection::Hadoop;

use super::error::{Remedy, remedy, to_io};
use super::rate::RateLimit;
use crate::threads::lock;

/// How long an operation is retried here, as for object stores; the control plane retries later anyway.
const RETRY_FOR: Duration = Duration::from_secs(45);
const FIRST_PAUSE: Duration = Duration::from_millis(10);
const LONGEST_PAUSE: Duration = Duration::from_secs(2);
/// How long a call may take, unless `ipc.client.rpc-timeout.ms` says otherwise.
const CALL_TIME: Duration = Duration::from_secs(60);
/// How long data nodes may go without progress. The library leaves a silent one after a minute, and a block has three.
const TRANSFER_TIME: Duration = Duration::from_secs(300);
/// The library queues 100 packets of a write, and the socket more. Their progress cannot be seen from here.
const MAX_QUEUED_BYTES: u32 = 10 << 20;
/// The lowest rate at which that queue is expected to drain. The library itself notices data nodes that stop acknowledging.
const MIN_BYTES_PER_SECOND: u32 = 4096;

#[derive(Debug)]
pub(super) struct NameService {
    name: String,
    pub(super) hadoop: Hadoop,
    limit: Option<RateLimit>,
    current: Mutex<Current>,
}

#[derive(Debug, Default)]
struct Current {
    client: Option<Client>,
    /// How many clients were given up. Each new one begins with another name node.
    generation: usize,
}

impl NameService {
    pub(super) fn new(name: String, hadoop: Hadoop, shared_folder: Option<&Path>) -> Self {
        let file = shared_folder.map(|folder| folder.join(format!("hdfs-calls-{name}")));
        let limit = hadoop.calls_per_second.map(|rate| RateLimit::new(rate, file));
        Self { name, hadoop, limit, current: Mutex::default() }
    }

    /// Runs a repeatable operation until it succeeds or retrying is of no use.
    pub(super) async fn retrying<T>(&self, operation: impl AsyncFn(&Client) -> Result<T, HdfsError>) -> io::Result<T> {
        let failed = |error: HdfsError| to_io(&error, &self.name, &self.hadoop);
        let (mut first_failure, mut pause, mut logged_in) = (None, FIRST_PAUSE, false);
        loop {
            let (client, generation) = self.client().map_err(failed)?;
            let error = match operation(&client).await {
                Ok(done) => return Ok(done),
                Err(error) => error,
            };
            let remedy = remedy(&error);
            if matches!(remedy, Remedy::FailOver | Remedy::LogIn) {
                self.give_up(generation);
            }
            let again = match remedy {
                Remedy::Retry | Remedy::FailOver => {
                    first_failure.get_or_insert_with(Instant::now).elapsed() < RETRY_FOR
                }
                Remedy::LogIn => !std::mem::replace(&mut logged_in, true),
                Remedy::Nothing => false,
            };
            let error = failed(error);
            if !again {
                return Err(error);
            }
            tracing::debug!(%error, "hdfs_retry");
            tokio::time::sleep(pause).await;
            pause = (pause * 3 / 2).min(LONGEST_PAUSE);
        }
    }

    /// Waits until `calls` calls to the name node are allowed, then for `work`, which makes them.
    pub(super) async fn call<T>(
        &self,
        calls: u32,
        work: impl Future<Output = Result<T, HdfsError>>,
    ) -> Result<T, HdfsError> {
        if let Some(limit) = self.limit.as_ref().filter(|_| calls > 0) {
            tokio::time::sleep(limit.reserve(calls)?).await;
        }
        let millis = self.hadoop.property("ipc.client.rpc-timeout.ms").and_then(|millis| millis.parse().ok());
        within(millis.filter(|millis| *millis > 0).map_or(CALL_TIME, Duration::from_millis), work).await
    }

    fn current(&self) -> MutexGuard<'_, Current> {
        lock(&self.current)
    }

    fn client(&self) -> Result<(Client, usize), HdfsError> {
        let mut current = self.current();
        let client = current.client.clone().map_or_else(|| self.build(current.generation), Ok)?;
        current.client = Some(client.clone());
        Ok((client, current.generation))
    }

    fn give_up(&self, generation: usize) {
        let mut current = self.current();
        if current.generation == generation {
            *current = Current { client: None, generation: generation + 1 };
        }
    }

    fn build(&self, generation: usize) -> Result<Client, HdfsError> {
        let (name, hadoop) = (&self.name, &self.hadoop);
        let name_nodes = hadoop.name_nodes(name).map_err(HdfsError::InvalidArgument)?.len();
        let mut properties = hadoop.properties.clone();
        properties.retain(|_, value| !value.is_empty());
        let mut ids = hadoop.name_node_ids(name);
        ids.rotate_left(generation % name_nodes);
        let authentication = if hadoop.is_secure() { "kerberos" } else { "simple" };
        properties.extend([
            (format!("dfs.ha.namenodes.{name}"), ids.join(",")),
            ("hadoop.security.authentication".to_owned(), authentication.to_owned()),
            // `retrying` does the waiting.
            ("dfs.client.failover.max.attempts".to_owned(), (name_nodes + 2).to_string()),
            ("dfs.client.failover.sleep.max.millis".to_owned(), "200".to_owned()),
        ]);
        // The library would read the files of HADOOP_CONF_DIR, which may be another cluster's.
        let mut builder = ClientBuilder::new()
            .with_config_dir("/dev/null")
            .with_config(properties)
            .with_url(format!("hdfs://{name}"))
            .with_io_runtime(tokio::runtime::Handle::current());
        type Setter = fn(ClientBuilder, String) -> ClientBuilder;
        let settings: [(&Option<String>, Setter); 4] = [
            (&hadoop.user, ClientBuilder::with_user),
            (&hadoop.kerberos.principal, ClientBuilder::with_kerberos_principal),
            (&hadoop.kerberos.keytab, ClientBuilder::with_kerberos_keytab),
            (&hadoop.kerberos.ticket_cache, ClientBuilder::with_kerberos_cache),
        ];
        for (value, set) in settings {
            if let Some(value) = value {
                builder = set(builder, value.clone());
            }
        }
        builder.build()
    }
}

/// Gathers `length` bytes from data nodes, however long that takes while packets arrive.
pub(super) async fn receive(
    packets: impl Stream<Item = Result<Bytes, HdfsError>>,
    length: usize,
) -> Result<Bytes, HdfsError> {
    let mut packets = std::pin::pin!(packets);
    let mut bytes = BytesMut::with_capacity(length);
    while let Some(packet) = within(TRANSFER_TIME, packets.try_next()).await? {
        bytes.extend_from_slice(&packet);
    }
    Ok(bytes.freeze())
}

/// Waits for a step of a write that has reached `written` bytes. Any step may have to wait for the queued ones.
pub(super) async fn send<T>(written: usize, work: impl Future<Output = Result<T, HdfsError>>) -> Result<T, HdfsError> {
    let queued = u32::try_from(written).unwrap_or(u32::MAX).min(MAX_QUEUED_BYTES);
    within(TRANSFER_TIME + Duration::from_secs((queued / MIN_BYTES_PER_SECOND).into()), work).await
}

async fn within<T>(time: Duration, work: impl Future<Output = Result<T, HdfsError>>) -> Result<T, HdfsError> {
    let late = |_| io::Error::new(io::ErrorKind::TimedOut, format!("no answer came within {time:?}"));
    tokio::time::timeout(time, work).await.map_err(late)?
}

#[cfg(test)]
mod tests {
    use futures::{StreamExt, stream};
    use tokio::time::sleep;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn slow_transfers_succeed_and_stalled_ones_fail() {
        let packet = |_| async {
            sleep(Duration::from_secs(50)).await;
            Ok::<_, HdfsError>(Bytes::from_static(b"x"))
        };
        let packets = || stream::iter(0..100).then(packet);
        assert_eq!(receive(packets(), 100).await.unwrap().len(), 100);
        assert!(receive(packets().chain(stream::pending()), 101).await.is_err());

        let drained = async {
            sleep(2 * TRANSFER_TIME).await;
            Ok(())
        };
        assert!(send(8 << 20, drained).await.is_ok());
        assert!(send::<()>(usize::MAX, std::future::pending()).await.is_err());
    }
}
