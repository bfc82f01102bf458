//! What the ledger keeps of outages: which migrations wait for what, and since when.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use skein_model::ids::{Attempt, BatchId, ConnectionName, MigrationId, NodeId};
use skein_model::problem::{Code, Problem};
use skein_model::shown;

use crate::parts::Work;

/// An outage that has lasted this long raises an alert.
pub const LONG_OUTAGE_MILLIS: u64 = 2 * 60_000;

/// Something that can be down, full or read-only.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, derive_more::Display)]
pub enum Resource {
    /// The store, catalog or metastore of a connection.
    #[display("connection {_0}")]
    Connection(ConnectionName),
    /// The disk that has a node's temporary files.
    #[display("the disk of node {_0}")]
    NodeDisk(NodeId),
}

/// Why work has to wait.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutageCause {
    /// What is unavailable.
    pub resource: Resource,
    /// Its last error.
    pub problem: Problem,
    /// Whether a probe failed too. Otherwise other tables may still work, for example small ones on a disk that is nearly full.
    pub is_total: bool,
}

/// The outage that a migration waits for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outage {
    /// Its cause.
    pub cause: OutageCause,
    /// The migration's first failure in it, milliseconds since 1970.
    pub since: u64,
}

impl Outage {
    /// Whether a job that now fails because of `resource` continues this wait. Batches can meet different resources in turn, such
    /// as the disks of their runners. If each began a new wait, their pauses would never grow.
    #[must_use]
    pub fn is_continued_by(&self, job: BlockedJob, resource: &Resource) -> bool {
        self.cause.resource == *resource || matches!(job, BlockedJob::Batch(..))
    }

    /// Whether the connection works, but no [second node](crate::fitness::SecondNodes) can confirm what the owner sees in it.
    #[must_use]
    pub fn lacks_second_node(&self) -> bool {
        self.cause.problem.code == Code::PeerUnreachable
    }

    /// The outage as people are told of it.
    #[must_use]
    pub fn problem(&self) -> Problem {
        let OutageCause { resource, problem, .. } = &self.cause;
        if self.lacks_second_node() {
            return Problem::new(Code::ConnectionResting, &problem.what, &problem.why, &problem.next);
        }
        let next = match resource {
            Resource::Connection(name) => {
                format!(
                    "Repair its store or catalog (`skein connections check {name}`); the work then continues by itself"
                )
            }
            Resource::NodeDisk(_) => {
                "Repair the node's folder for temporary files; the work then continues by itself".to_owned()
            }
        };
        let what = format!("{resource} is unavailable since {}", shown::time(self.since));
        Problem::new(
            Code::ConnectionResting,
            what,
            format!("{}: {}: {}", problem.code, problem.what, problem.why),
            next,
        )
    }
}

/// The job that met an outage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum BlockedJob {
    /// A hand-out of a batch.
    Batch(BatchId, Attempt),
    /// Other work of a run.
    Work(Work),
    /// The removal of staged files or of a tombstone, after a run.
    Cleanup,
    /// A poll of a followed table, or a listing during its probation.
    Poll,
}

/// What an owner reports.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum OutageChange {
    /// A job failed because of an outage. It uses up no attempt.
    Met {
        /// The job.
        job: BlockedJob,
        /// The outage.
        cause: Box<OutageCause>,
        /// The job is not repeated before this time, milliseconds since 1970. Polls have their own schedule.
        retry_at: u64,
    },
    /// A poll or a clean-up no longer meets the outage. Other jobs show that by their own entries.
    Over,
}

/// The last outage of one resource, over all migrations. It gives an alert one identity while tables come and go.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutageSpell {
    /// Its first failure, milliseconds since 1970.
    pub since: u64,
    /// When a migration last began or ceased to wait, milliseconds since 1970.
    pub changed_at: u64,
    /// The migrations whose [`outage`](super::Migration::outage) names the resource.
    pub migrations: BTreeSet<MigrationId>,
}
