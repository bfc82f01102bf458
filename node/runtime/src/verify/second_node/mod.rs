//! Asks a second node whether it sees a table as this one does, before a step that a stale mount would make harmful.
//!
//! The identity of a connection cannot show a snapshot of a disk, a stale mount below its root, or another service on `localhost`.

pub(crate) mod observing;
mod tally;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::pin::pin;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use skein_decisions::index::SourceTables;
use skein_decisions::machine::outcome::is_of_the_fleet;
use skein_ledger::State;
use skein_ledger::fitness::{Confirmation, SecondNodes};
use skein_model::connection::{Connection, is_object};
use skein_model::data_plane::activity::Activity;
use skein_model::data_plane::{Failure, Service};
use skein_model::ids::{ConnectionName, TableName};
use skein_model::outgoing::destination;
use skein_model::plan::change::is_placed;
use skein_model::problem::{Code, Problem};
use skein_model::round::Fingerprint;
use skein_rpc::observe::{Agreement, ObserveCall, Observed, Sighting};
use tokio::time::sleep;

use self::tally::{Tally, Verdict};
use crate::core::Core;
use crate::core::idle::until;

/// Seconds between the attempts. Together they outlast the minute for which an NFS client caches a folder.
pub const PAUSES_OF_JOB: &[u64] = &[1, 2, 4, 8, 16, 32];
/// A person waits for the answer, and can ask again.
pub(crate) const PAUSES_OF_REQUEST: &[u64] = &[1];
/// More nodes than necessary are asked if the first ones have not agreed within this time.
const SPARE_NODES_AFTER: Duration = Duration::from_secs(2);
/// A sick node's mount may hang.
const DEADLINE_OF_SICK_NODE: Duration = Duration::from_secs(20);
/// The time for the listing of a very large table.
const DEADLINE: Duration = Duration::from_secs(30 * 60);
/// Jobs that give up their slots between two attempts.
const MOST_WAITING: usize = 16;

/// The result of asking other nodes.
pub enum SecondView {
    /// Enough nodes see the same, or this one may act alone.
    Confirmed,
    /// Enough nodes see that a round's partitions have changed, but they have changed again since the round listed them.
    /// That is the work of a writer, or the repair of this node's mount.
    Overtaken,
    /// The data has changed since this node read it.
    Outdated,
    /// The nodes have seen different data at every attempt.
    Differs(Problem),
}

impl SecondView {
    /// For callers to which a writer is no obstacle.
    pub fn into_problem(self) -> Option<Problem> {
        match self {
            Self::Confirmed | Self::Overtaken | Self::Outdated => None,
            Self::Differs(problem) => Some(problem),
        }
    }
}

/// One comparison, over all its attempts.
struct Inquiry {
    observed: Observed,
    sightings: Vec<Sighting>,
    /// This node's fingerprints when it last read them again; empty before that.
    earlier: Vec<Fingerprint>,
}

impl Inquiry {
    /// Whether a partition that a round rewrites has changed on this node since the round listed it.
    fn is_overtaken(&self) -> bool {
        self.sightings.iter().zip(&self.earlier).any(|(one, own)| one.published.is_some() && one.seen != *own)
    }
}

/// Compares one table with other nodes.
pub struct SecondNode<'a> {
    /// This node.
    pub core: &'a Core,
    /// The source's name in messages.
    pub dataset: &'a TableName,
    /// Seconds between the attempts.
    pub pauses: &'static [u64],
    /// The step that the second node is asked to confirm.
    pub confirmation: Confirmation,
}

impl SecondNode<'_> {
    /// The problem of a source that other nodes see differently, so that this one must give no verdict on it.
    /// It costs two listings, which are spent only on sources that each host reaches in its own way.
    pub async fn unshared_source(&self, team: String, tables: SourceTables) -> Result<Option<Problem>, Failure> {
        let connection = tables.connection();
        if self.is_missing(connection) || !self.depends_on_host(connection) {
            return Ok(None);
        }
        let observed = Observed::Source { team, tables, partitions: None };
        let seen = self.read_own(observed.clone()).await?;
        let sightings = seen.into_iter().map(|seen| Sighting { seen, published: None }).collect();
        Ok(self.ask(observed, sightings).await?.into_problem())
    }

    /// The problem of a target's files that only this node has. A commit beside them would break the table for every other host.
    pub async fn unshared_files(
        &self,
        connection: &ConnectionName,
        locations: Vec<String>,
    ) -> Result<Option<Problem>, Failure> {
        let Some(config @ Connection::Iceberg(lake)) = self.core.config.connections.get(connection) else {
            return Ok(None);
        };
        if self.is_missing(connection) || !depends_on_host(config) {
            return Ok(None);
        }
        let mut files = BTreeMap::new();
        for location in locations {
            // A REST catalog reads its store itself, and may hold the only keys to it.
            if is_placed(&location) || is_object(&location) && lake.rest.is_some() {
                continue;
            }
            // A file that is missing here too is left to the step that needs it.
            if let Some(identity) = self.core.act(|plane| plane.identify_file(location.clone())).await? {
                files.insert(location, identity);
            }
        }
        if files.is_empty() {
            return Ok(None);
        }
        let sightings = vec![Sighting { seen: 1, published: None }; files.len()];
        Ok(self.ask(Observed::Files(connection.clone(), files), sightings).await?.into_problem())
    }

    /// Whether each host reaches the connection's data in its own way, so that some hosts may see an older state.
    pub fn depends_on_host(&self, connection: &ConnectionName) -> bool {
        self.core.config.connections.get(connection).is_some_and(depends_on_host)
    }

    /// Whether there is no node to ask or to wait for.
    pub fn is_missing(&self, connection: &ConnectionName) -> bool {
        self.core.ledger.read(|state| self.others(state, connection)).is_none()
    }

    fn others(&self, state: &State, connection: &ConnectionName) -> Option<SecondNodes> {
        state.second_nodes(self.core.node, connection, self.confirmation)
    }

    /// Compares until the nodes agree, or the pauses are used up.
    pub async fn ask(&self, observed: Observed, sightings: Vec<Sighting>) -> Result<SecondView, Failure> {
        let activity = match observed {
            Observed::Source { .. } => Activity::Source,
            Observed::Target(..) => Activity::Catalog,
            Observed::Files(..) => Activity::Target,
        };
        let _asking = activity.begin();
        let mut inquiry = Inquiry { observed, sightings, earlier: Vec::new() };
        let mut view = self.ask_once(&mut inquiry).await?.unwrap_or(SecondView::Confirmed);
        for &seconds in self.pauses {
            if !matches!(view, SecondView::Differs(_)) {
                break;
            }
            let without_slot = self.core.waiting.enter(MOST_WAITING, self.core);
            sleep(Duration::from_secs(seconds)).await;
            drop(without_slot);
            // A difference does not end because the node that showed it has stopped.
            view = self.ask_once(&mut inquiry).await?.unwrap_or(view);
        }
        if matches!(view, SecondView::Confirmed) && inquiry.is_overtaken() {
            return Ok(SecondView::Overtaken);
        }
        Ok(view)
    }

    /// `None` if this node may act alone. If too few nodes can answer, the failure uses up no attempt of the job.
    async fn ask_once(&self, inquiry: &mut Inquiry) -> Result<Option<SecondView>, Failure> {
        let core = self.core;
        let (connection, table, service) = match &inquiry.observed {
            Observed::Source { tables, .. } => (tables.connection(), self.dataset, Service::Source),
            Observed::Target(connection, name) => (connection, name, Service::Target),
            Observed::Files(connection, _) => (connection, self.dataset, Service::Target),
        };
        let Some(SecondNodes { mut nodes, shortage }) = core.ledger.read(|state| self.others(state, connection)) else {
            return Ok(None);
        };
        let first = core.random() % nodes.len().max(1) as u64;
        nodes.rotate_left(usize::try_from(first).unwrap_or_default());
        nodes.truncate(self.confirmation.most_asked());
        let mut tally = Tally::new(self.confirmation, nodes.len());
        let asked_at_once = tally.asked_at_once();

        let call = &ObserveCall::Table(inquiry.observed.clone());
        let calls = FuturesUnordered::new();
        for (position, &node) in nodes.iter().enumerate() {
            let has_faults = core.ledger.read(|state| state.member(node).is_none_or(|one| !one.faults.is_empty()));
            let deadline = if shortage.is_some() && has_faults { DEADLINE_OF_SICK_NODE } else { DEADLINE };
            calls.push(async move {
                if position >= asked_at_once {
                    sleep(SPARE_NODES_AFTER).await;
                }
                (node, observing::ask::<Vec<Fingerprint>>(core, node, call, deadline).await)
            });
        }
        // A node whose mount hangs never answers, but it soon stops qualifying.
        let one_is_unfit = until(core, |state| {
            self.others(state, connection).is_none_or(|now| {
                now.shortage.is_some() != shortage.is_some() || nodes.iter().any(|node| !now.nodes.contains(node))
            })
        });
        let mut answers = pin!(calls.take_until(one_is_unfit));

        let label = |node| core.ledger.read(|state| state.node_label(node));
        let mut differing = Vec::new();
        let mut silence = "no other node is ready to compare it".to_owned();
        while !tally.is_complete()
            && let Some((node, answer)) = answers.next().await
        {
            let theirs = match answer {
                Ok(Err(failure)) if is_of_the_fleet(&failure) || failure.unavailable.is_some() => {
                    silence = format!("{} cannot compare it: {}", label(node), failure.problem.why);
                    tally.abstain();
                    continue;
                }
                Err(error) => {
                    silence = format!("{} cannot compare it: {error}", label(node));
                    tally.abstain();
                    continue;
                }
                Ok(theirs) => theirs,
            };
            if theirs.as_ref().is_ok_and(|theirs| confirms_all(&inquiry.sightings, theirs)) {
                tally.confirm();
                continue;
            }
            let own = self.read_own(inquiry.observed.clone()).await?;
            let dissenter = match theirs {
                Ok(theirs) => match judge_all(&inquiry.sightings, &theirs, &own, &inquiry.earlier) {
                    Agreement::Confirmed => None,
                    Agreement::Outdated => return Ok(Some(SecondView::Outdated)),
                    Agreement::Differs => Some(label(node)),
                },
                Err(failure) => Some(format!("{} ({})", label(node), failure.problem.why)),
            };
            inquiry.earlier = own;
            match dissenter {
                Some(name) => {
                    differing.push(name);
                    tally.dissent(core.ledger.read(|state| state.member(node).is_some_and(|member| member.draining)));
                }
                None => tally.confirm(),
            }
        }
        let verdict = tally.verdict();
        if verdict == Verdict::Confirmed {
            return Ok(Some(SecondView::Confirmed));
        }
        // The job waits as in an outage. A sick node's dissent pauses no table, because its fault may explain it.
        if let Some(problem) = shortage.clone() {
            return Err(Failure { unavailable: Some(service), ..Failure::transient(problem) });
        }
        let what = format!("{table} in connection {connection}");
        if verdict == Verdict::Undecided {
            return Err(Failure::transient(Problem::new(Code::NoSession, what, silence, "nothing: it is retried")));
        }
        differing.sort();
        let why = format!("{} sees other data than {}", label(core.node), differing.join(" and "));
        tracing::warn!(%table, %connection, why, "the nodes see different data");
        let next = "make these hosts reach the same storage and catalog, or drain the one that is wrong; then resume the table or ask again";
        Ok(Some(SecondView::Differs(Problem::new(Code::ConnectionUnknown, what, why, next))))
    }

    /// A source that cannot be read may be in the middle of an overwrite, so that is worth another attempt.
    async fn read_own(&self, observed: Observed) -> Result<Vec<Fingerprint>, Failure> {
        observing::fingerprints(self.core, observed).await.map_err(|failure| match failure.code() {
            Code::SourceUnreadable => Failure::transient(failure.problem),
            _ => failure,
        })
    }
}

fn confirms_all(sightings: &[Sighting], theirs: &[Fingerprint]) -> bool {
    sightings.len() == theirs.len() && sightings.iter().zip(theirs).all(|(one, theirs)| one.is_confirmed_by(*theirs))
}

fn judge_all(
    sightings: &[Sighting],
    theirs: &[Fingerprint],
    own: &[Fingerprint],
    earlier: &[Fingerprint],
) -> Agreement {
    let mut worst = Agreement::Confirmed;
    for (position, sighting) in sightings.iter().enumerate() {
        let Some((theirs, own)) = theirs.get(position).zip(own.get(position)) else { return Agreement::Differs };
        worst = worst.max(sighting.judge(*theirs, *own, earlier.get(position).copied()));
    }
    worst
}

/// Whether a connection has a local path or a loopback address.
pub(crate) fn depends_on_host(connection: &Connection) -> bool {
    let mut places = connection.places();
    let mut urls: Vec<String> = connection.store_endpoint().map(str::to_owned).into_iter().collect();
    urls.extend(connection.glue().and_then(|glue| glue.endpoint));
    if let Connection::Iceberg(lake) = connection {
        places.extend(lake.catalog_file.clone());
        urls.extend(lake.rest.as_ref().map(|rest| rest.uri.clone()));
        urls.extend(lake.postgres.as_ref().map(|postgres| postgres_server(postgres.url.expose())));
    }
    let destinations = urls.iter().chain(&places).filter_map(|url| destination(url, &["http", "https", "hdfs"]).ok());
    let mut hosts: Vec<String> = destinations.map(|found| found.host).collect();
    if let Some(metastore) = connection.metastore() {
        hosts.extend(metastore.addresses().into_iter().map(|address| address.host));
    }
    let is_loopback = |host: &String| host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback());
    places.iter().any(|place| !is_object(place)) || hosts.iter().any(is_loopback)
}

/// The server of a PostgreSQL URL, as an HTTP address. Any other form may name a Unix socket, so it counts as local.
fn postgres_server(url: &str) -> String {
    match url.rsplit_once('@').or(url.split_once("://")).map(|(_, server)| format!("http://{server}")) {
        Some(address) if destination(&address, &["http"]).is_ok() => address,
        _ => "http://localhost".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_local_paths_and_loopback_addresses_depend_on_the_host() {
        for (warehouse, endpoint, expected) in [
            ("s3://legacy", "https://store.example", false),
            ("/srv/legacy", "https://store.example", true),
            ("s3://legacy", "http://localhost:9000", true),
            ("s3://legacy", "http://[::1]:9000", true),
        ] {
            let config = json!({"kind": "hive-files", "warehouse": warehouse, "storage": {"aws_endpoint": endpoint}});
            assert_eq!(depends_on_host(&serde_json::from_value(config).unwrap()), expected, "{warehouse} {endpoint}");
        }
    }

    #[test]
    fn a_postgres_catalog_depends_on_the_host_unless_its_url_names_another_one() {
        for (url, expected) in [
            ("postgresql://skein:secret@db.example:5432/lake?sslmode=require", false),
            ("postgresql://db.example/lake", false),
            ("postgresql://skein@127.0.0.1/lake", true),
            ("postgresql:///lake?host=/run/postgresql", true),
            ("host=/run/postgresql dbname=lake", true),
        ] {
            let config = json!({"kind": "iceberg", "warehouse": "s3://lake", "postgres": {"url": url}});
            assert_eq!(depends_on_host(&serde_json::from_value(config).unwrap()), expected, "{url}");
        }
    }
}
