//! What nodes say to each other about work: the payloads of the frames that travel between members.
//!
//! In: nothing. Out: serialisable types, each the payload of one [`Kind`](skein_wire::Kind). Documents in here are JSON,
//! as blobs are: their types do not survive a format that does not describe itself.
//! Not here: credentials (`peer`), the ledger's own calls.

use serde::{Deserialize, Serialize};
use skein_decisions::fleet::conditions::HostCondition;
use skein_decisions::fleet::load::PeerLoad;
pub use skein_ledger::logs::{LINE_CHARS, LogLevel, LogLine};
use skein_model::data_plane::ProbeRequest;
use skein_model::data_plane::traffic::{Traffic, TrafficPlaces};
use skein_model::hash::Hash256;
use skein_model::ids::{Attempt, BatchId, ConnectionName, Epoch, MigrationId, NodeId, Run, SessionNo, TableName};

/// `Kind::Heartbeat`: a node tells the leader that it lives. The answer is a [`Pulse`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Heartbeat {
    /// Who.
    pub node: NodeId,
    /// Its session.
    pub session: SessionNo,
    /// The state of its host. Absent before format 10.
    pub condition: Option<HostCondition>,
}

/// What a leader says to a heartbeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Pulse {
    /// The session goes on.
    Alive,
    /// The session is over: open another.
    Over,
    /// The session goes on, and the leader has applied the entry with this index. Only a heartbeat with a condition gets this.
    AliveAt(u64),
    /// The session goes on, but the node must not act until its ledger has caught up. Likewise.
    Stalled,
}

/// `Kind::Probe`: a node whose probe has failed asks another to run the same one. The answer is whether it has passed there.
///
/// The default probes the scratch space.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct ProbeCall {
    /// `None` for the scratch space.
    pub connection: Option<ConnectionName>,
    writes: bool,
    tables: Vec<TableName>,
    folders: Vec<String>,
    others: Vec<TableName>,
    reaches_engine: bool,
}

impl From<ProbeRequest> for ProbeCall {
    fn from(request: ProbeRequest) -> Self {
        /// Keeps the call within its frame.
        const MOST_NAMES: usize = 32;
        let ProbeRequest { connection, writes, mut tables, mut folders, others, reaches_engine } = request;
        tables.truncate(MOST_NAMES);
        // The table's own folder is the last.
        folders.drain(..folders.len().saturating_sub(MOST_NAMES));
        Self { connection: Some(connection), writes, tables, folders, others, reaches_engine }
    }
}

impl ProbeCall {
    /// The request for the data plane; `None` for the scratch space.
    #[must_use]
    pub fn request(&self) -> Option<ProbeRequest> {
        let Self { connection, writes, tables, folders, others, reaches_engine } = self.clone();
        Some(ProbeRequest { connection: connection?, writes, tables, folders, others, reaches_engine })
    }
}

/// `Kind::Steal`: a node without work asks one that has some. The answer is a [`StealAnswer`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StealRequest {
    /// The one that asks: how much room it has.
    pub thief: PeerLoad,
}

/// What the asked node gives.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct StealAnswer {
    /// Whole migrations: the ledger says by now that they belong to the one that asked.
    pub given: u32,
    /// Batches that will be handed over at once.
    pub lent: u32,
}

/// `Kind::RunBatch`: the owner of a migration hands a batch to another node. The answer is a [`BatchAnswer`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BatchCall {
    /// The owner.
    pub owner: NodeId,
    /// The migration.
    pub migration: MigrationId,
    /// Its plan, by hash.
    pub plan: Hash256,
    /// Its run.
    pub run: Run,
    /// The owner's epoch.
    pub epoch: Epoch,
    /// The batch.
    pub batch: BatchId,
    /// The number of this hand-out: part of the names of what is written.
    pub attempt: Attempt,
    /// Results of the stage before, by hash.
    pub prior: Vec<Hash256>,
    /// Present for a batch of a validation: JSON of its rules and its task. The answer is then JSON of a
    /// [`CheckResult`](skein_model::data_plane::CheckResult).
    pub check: Option<Vec<u8>>,
    /// Most working memory, bytes.
    pub memory_bytes: u64,
    /// Present if the runner shall count the batch's traffic.
    pub places: Option<TrafficPlaces>,
}

/// How a batch ended that was run for another node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum BatchAnswer {
    /// Its result: JSON of [`BatchResult`](skein_model::data_plane::BatchResult).
    Done(Vec<u8>),
    /// Why it failed: JSON of [`Failure`](skein_model::data_plane::Failure).
    Failed(Vec<u8>),
    /// Like `Done`, for a batch whose traffic was counted.
    DoneWith(Vec<u8>, Traffic),
    /// Like `Failed`, for a batch whose traffic was counted.
    FailedWith(Vec<u8>, Traffic),
}

/// A node's last poll of a table. `Kind::Polls` asks with the number of the last poll that the caller knows, and is answered with the
/// number of the newest and a list of these.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PollTime {
    /// The table's migration.
    pub migration: MigrationId,
    /// Every change of the source from before this time is in the table, milliseconds since 1970.
    pub as_of: u64,
    /// When every partition was listed last.
    pub scanned_at: u64,
}

/// `Kind::LogLines`: what a node wrote into its log about a migration. The answer is a list of [`LogLine`]s, the oldest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogCall {
    /// The migration.
    pub migration: MigrationId,
    /// Most lines; the newest are given.
    pub most: u32,
}
