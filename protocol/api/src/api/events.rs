//! Events in the HTTP API: what happened, one after the other.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::Phase;
use skein_model::ids::{MigrationId, NodeId, PolicyName, TableName};
use skein_model::named_enum;

/// Migrations that an event names; it counts all.
pub const SHOWN_MIGRATIONS: usize = 20;
/// Media type of a stream of events.
pub const EVENT_STREAM: &str = "text/event-stream";
/// With what a stream is taken up again: the id of the last event that was received.
pub const LAST_EVENT_ID: &str = "last-event-id";
/// The name of a stream's event that says what it cannot tell any more; its data are a [`Gap`].
pub const GAP_EVENT: &str = "gap";

named_enum! {
    /// What kind of event it is.
    pub enum EventKind {
        /// A policy was applied; its migrations were made, or ended for newer ones.
        PolicyApplied = "policy_applied",
        /// Datasets are inspected.
        PreparationStarted = "preparation_started",
        /// A plan was made.
        Planned = "planned",
        /// The dataset cannot be migrated as the policy says.
        Refused = "refused",
        /// Plans were approved, by one of the people that it takes at least.
        Approved = "approved",
        /// Plans were rejected.
        Rejected = "rejected",
        /// A batch was handed out.
        BatchStarted = "batch_started",
        /// A batch came back unfinished; nothing counts as tried.
        BatchReturned = "batch_returned",
        /// A batch is finished, and its evidence is good.
        BatchDone = "batch_done",
        /// A batch failed.
        BatchFailed = "batch_failed",
        /// Work that is no batch failed: preparation, validation, commit or rollback.
        WorkFailed = "work_failed",
        /// Counts, checksums or the source differ.
        Differs = "differs",
        /// The staged table was validated and is going to be published.
        PublishIntent = "publish_intent",
        /// The target is visible.
        Committed = "committed",
        /// A round of a published table ended, or its lag changed.
        Round = "round",
        /// A verification, a partial rollback, a hand-over, a revert or a retirement was requested, or has ended.
        Task = "task",
        /// A cut-over was requested, decided on, or came to its next step.
        Cutover = "cutover",
        /// A person asked for a pause.
        Paused = "paused",
        /// A person let it go on.
        Resumed = "resumed",
        /// A person ended it; a target that was being published is taken back first.
        Cancelled = "cancelled",
        /// A person opened the next run.
        Retried = "retried",
        /// A person wants the published target taken back.
        RollbackRequested = "rollback_requested",
        /// The tombstone that takes the target's place is written.
        TombstoneStaged = "tombstone_staged",
        /// Nothing of the run is visible any more.
        Withdrawn = "withdrawn",
        /// The published table is not what was published any more: it stays.
        WithdrawRefused = "withdraw_refused",
        /// The tombstone was taken away: the target's name is free.
        NameReleased = "name_released",
        /// Staged files that nothing refers to were removed.
        Collected = "collected",
        /// Migrations changed their owner while both nodes live.
        Transferred = "transferred",
        /// A node was admitted to the fleet.
        NodeJoined = "node_joined",
        /// A node opened a session: it started, or came back.
        NodeStarted = "node_started",
        /// A node said goodbye.
        NodeLeft = "node_left",
        /// Nodes were silent for too long; others go on with their work.
        NodeExpired = "node_expired",
        /// A node shall own nothing, or may again.
        NodeDrained = "node_drained",
        /// A node is no member any more.
        NodeRemoved = "node_removed",
    }
}

/// Why migrations changed their owner.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum TransferCause {
    /// The new owner had nothing to do.
    Steal,
    /// The old owner is drained.
    Drain,
}

/// Migrations that went from one node to another.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Transfer {
    /// The old owner.
    pub from: NodeId,
    /// The new one.
    pub to: NodeId,
    /// The cause.
    pub cause: TransferCause,
}

/// A migration that an event is about.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct EventMigration {
    /// The migration.
    pub id: MigrationId,
    /// Its source table.
    pub dataset: TableName,
    /// Its phase right after the event.
    pub phase: Phase,
}

/// Something that happened.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Event {
    /// Index of its entry in the ledger: its id, the same on every node. Not every entry is an event, so numbers are left out.
    pub index: u64,
    /// When, milliseconds since 1970, by the clock of the node that recorded it.
    pub at_millis: u64,
    /// A token's name, or `node`.
    pub actor: String,
    /// The kind of event.
    pub kind: EventKind,
    /// The event, in a sentence.
    pub what: String,
    /// The policy that all of it is about; absent where there are several, or none.
    pub policy: Option<PolicyName>,
    /// The migrations that it is about, as far as the caller sees them and the filter selects them: the first twenty.
    pub migrations: Vec<EventMigration>,
    /// How many there are of those.
    pub migrations_count: u64,
    /// The nodes that it is about.
    pub nodes: Vec<NodeId>,
    /// The old and new owners, for `transferred`.
    pub transfer: Option<Transfer>,
}

/// Entries of which the answering node does not know any more what happened. The state has all of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Gap {
    /// Index of the first.
    pub from: u64,
    /// Index of the last.
    pub to: u64,
}

/// Selects events.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct EventFilter {
    /// Events after this index, the oldest first. Absent: the newest ones; a stream begins with the next event.
    pub after: Option<u64>,
    /// Only events before this index.
    pub before: Option<u64>,
    /// Most events of an answer that is no stream.
    pub limit: Option<u32>,
    /// Only events of this policy.
    pub policy: Option<PolicyName>,
    /// Only events of this migration: its id, or its source or target table if that is unambiguous.
    pub migration: Option<String>,
    /// Only events of these kinds, comma-separated.
    pub kind: Option<String>,
}

/// Some events, the oldest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct EventPage {
    /// The events.
    pub events: Vec<Event>,
    /// The last index that was read. Pass it as `after` in the next request.
    pub next: u64,
    /// The range of requested events that the node no longer has.
    pub gap: Option<Gap>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kind_is_written_in_one_way() {
        for kind in EventKind::ALL {
            assert_eq!(serde_json::to_value(kind).unwrap(), kind.as_str());
        }
    }
}
