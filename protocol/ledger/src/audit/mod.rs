//! The audit log: who changed what, when and why, in records that are linked by hashes.
//!
//! In: records in their order. Out: whether each is as it was written, and the first that is not. Holds: the form of a record, and
//! what its hash is computed over (`docs/operate/access.md` says it for outsiders). Not here: which entries leave records
//! (`ledger::apply`), where records are kept (`ledger::audit`).

mod log;

use schemars::JsonSchema;
use serde::ser::SerializeStruct;
use serde::{Deserialize, Serialize, Serializer};
use skein_model::hash::Hash256;
use skein_model::ids::PolicyName;
use skein_model::named_enum;

pub use log::{AuditLog, KEPT, MOST, SEALED_AT_ONCE, Sealed};

/// The names in a record's subject. Further ones are counted there, and listed beside it.
pub(crate) const NAMED: usize = 3;

/// The first names, and the number of the others. Old entries must give the same string, so the number has no separators.
pub fn abridged(names: impl ExactSizeIterator<Item: ToString>) -> String {
    let more = names.len().saturating_sub(NAMED);
    let first = names.take(NAMED).map(|name| name.to_string()).collect::<Vec<_>>().join(", ");
    if more == 0 { first } else { format!("{first} and {more} more") }
}

named_enum! {
    /// What somebody did. Actions are stored by their position: new ones go to the end.
    pub enum Action {
        /** A policy was applied: a new generation. */ PolicyApplied = "policy_applied",
        /** Plans were approved. */ PlansApproved = "plans_approved",
        /** Plans were rejected. */ PlansRejected = "plans_rejected",
        /** Migrations were paused. */ Paused = "paused",
        /** Migrations were resumed. */ Resumed = "resumed",
        /** Migrations were cancelled. */ Cancelled = "cancelled",
        /** The next run of migrations was opened. */ Retried = "retried",
        /** Published targets were taken back. */ RolledBack = "rolled_back",
        /** An access token was made. */ TokenIssued = "token_issued",
        /** An access token was taken back. */ TokenRevoked = "token_revoked",
        /** A join token was made. */ JoinTokenIssued = "join_token_issued",
        /** A join token was taken back. */ JoinTokenRevoked = "join_token_revoked",
        /** A node was let in. */ NodeAdmitted = "node_admitted",
        /** A node hands over its work. */ NodeDrained = "node_drained",
        /** A drained node takes work again. */ NodeRestored = "node_restored",
        /** A node was removed for good. */ NodeRemoved = "node_removed",
        /** Somebody signed in to the console. */ SignedIn = "signed_in",
        /** Somebody signed out of it. */ SignedOut = "signed_out",
        /** Partitions that differ were to be copied again. */ RepairRequested = "repair_requested",
        /** Partitions or a round were rolled back. */ PartlyRolledBack = "partly_rolled_back",
        /** A cut-over was requested. */ CutoverRequested = "cutover_requested",
        /** A cut-over was approved. */ CutoverApproved = "cutover_approved",
        /** Somebody confirmed that the writers of a cut-over are stopped, or started. */ CutoverConfirmed = "cutover_confirmed",
        /** A cut-over was given up. */ CutoverAborted = "cutover_aborted",
        /** Hand-overs were to be undone. */ Reverted = "reverted",
        /** Sources were to be retired. */ Retired = "retired",
        /** A proposal of the agent was dismissed. */ ProposalDismissed = "proposal_dismissed",
        /** Anomalies were marked as expected. */ AnomalyExpected = "anomaly_expected",
        /** They are raised again. */ AnomalyUnexpected = "anomaly_unexpected",
        /** A scan or an import of usage was recorded, or forgotten. */ ConsumersReported = "consumers_reported",
        /** Adopted files were to be copied. */ Detached = "detached",
        /** Late writes were to be copied. */ LateCopyRequested = "late_copy_requested",
        /** Published tables are no longer followed. */ Unfollowed = "unfollowed",
        /** Rows of a table were shown. */ RowsRead = "rows_read",
        /** A question about code was answered. */ QuestionAnswered = "question_answered",
    }
}

/// One change, and who made it.
// Clients read the action as a `String`: the hash covers it, so that of a later release must stay as it is.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Record<A = Action> {
    /// Counts records without a gap, from 1.
    pub sequence: u64,
    /// Index of the ledger's entry that made the change. One that concerns several policies leaves a record for each.
    pub index: u64,
    /// When, milliseconds since 1970.
    pub at_millis: u64,
    /// The name of the token that was used; `node` for what a node did by itself.
    pub actor: String,
    /// The action.
    pub action: A,
    /// Its object in a few words, with the first tables and partitions.
    pub subject: String,
    /// The policy that it belongs to; none: it concerns everybody.
    pub policy: Option<PolicyName>,
    /// How many migrations it concerned.
    pub migrations: u32,
    /// Every table that it concerned: the sources, and the targets that have other names. Records of releases up to 0.6 have none.
    #[serde(default)]
    #[schemars(skip_serializing_if = "Vec::is_empty")]
    pub tables: Vec<String>,
    /// The partitions of a partial rollback, or of a copy of late writes.
    #[serde(default)]
    #[schemars(skip_serializing_if = "Vec::is_empty")]
    pub partitions: Vec<String>,
    /// Why, in the person's words.
    pub reason: String,
    /// SHA-256 over the entry as the ledger's log has it, with its time and its actor.
    pub entry: Hash256,
    /// The hash of the record before; zeros for the first.
    pub previous: Hash256,
    /// SHA-256 over all other fields, see [`Record::computed_hash`].
    pub hash: Hash256,
}

/// JSON leaves empty lists out, so older records keep their hashes. A frame has no names, so it must have every field.
impl<A: Serialize> Serialize for Record<A> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut lists = vec![("tables", &self.tables), ("partitions", &self.partitions)];
        if serializer.is_human_readable() {
            lists.retain(|(_, list)| !list.is_empty());
        }
        let mut fields = serializer.serialize_struct("Record", 12 + lists.len())?;
        fields.serialize_field("sequence", &self.sequence)?;
        fields.serialize_field("index", &self.index)?;
        fields.serialize_field("atMillis", &self.at_millis)?;
        fields.serialize_field("actor", &self.actor)?;
        fields.serialize_field("action", &self.action)?;
        fields.serialize_field("subject", &self.subject)?;
        fields.serialize_field("policy", &self.policy)?;
        fields.serialize_field("migrations", &self.migrations)?;
        for (name, list) in lists {
            fields.serialize_field(name, list)?;
        }
        fields.serialize_field("reason", &self.reason)?;
        fields.serialize_field("entry", &self.entry)?;
        fields.serialize_field("previous", &self.previous)?;
        fields.serialize_field("hash", &self.hash)?;
        fields.end()
    }
}

impl<A: Serialize> Record<A> {
    /// Makes it the record after `head`.
    #[must_use]
    pub fn linked(mut self, head: Head) -> Self {
        (self.sequence, self.previous) = (head.sequence + 1, head.hash);
        self.hash = self.computed_hash();
        self
    }

    /// The hash that its content has: SHA-256 over the record without its field `hash`, as JSON with sorted keys and no white
    /// space (see [`skein_model::hash::canonical_json`]).
    #[must_use]
    pub fn computed_hash(&self) -> Hash256 {
        let document = serde_json::to_value(self).map(|mut document| {
            if let Some(fields) = document.as_object_mut() {
                fields.remove("hash");
            }
            document
        });
        let hash = document.and_then(|document| Hash256::of_document(&document));
        hash.expect("a record has numbers and texts only, so it has a JSON form")
    }

    /// Its place in the log.
    #[must_use]
    pub fn head(&self) -> Head {
        Head { sequence: self.sequence, hash: self.hash }
    }
}

/// A place in the log, with the hash of the record there: it vouches for everything before. The default is the beginning.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Head {
    /// The record's sequence number; 0 before the first.
    pub sequence: u64,
    /// Its hash; zeros before the first.
    pub hash: Hash256,
}

/// A record that does not fit the one before, or its own hash.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Misfit {
    /// Records are left out, or stand in another order.
    #[error("record {found} stands where record {wanted} should: something was left out, put in or moved")]
    Sequence {
        /// Which should come.
        wanted: u64,
        /// Which came.
        found: u64,
    },
    /// It does not name the record before.
    #[error("record {sequence} follows a record with the hash {wanted}, and the one before it has {found}")]
    Link {
        /// Which.
        sequence: u64,
        /// The hash that it names.
        wanted: Hash256,
        /// The hash of the record before.
        found: Hash256,
    },
    /// Its content is not what its hash was computed over.
    #[error("record {sequence} was altered: it says that its hash is {wanted}, and its content has {found}")]
    Content {
        /// Which.
        sequence: u64,
        /// The hash that it has.
        wanted: Hash256,
        /// The hash of its content.
        found: Hash256,
    },
}

/// Makes sure that a record is as it was written, and the next one after `head`.
///
/// # Errors
/// What does not fit.
pub fn follows<A: Serialize>(head: Head, record: &Record<A>) -> Result<(), Misfit> {
    let sequence = record.sequence;
    if sequence != head.sequence + 1 {
        return Err(Misfit::Sequence { wanted: head.sequence + 1, found: sequence });
    }
    if record.previous != head.hash {
        return Err(Misfit::Link { sequence, wanted: record.previous, found: head.hash });
    }
    let found = record.computed_hash();
    if record.hash != found {
        return Err(Misfit::Content { sequence, wanted: record.hash, found });
    }
    Ok(())
}

#[cfg(test)]
mod tests;
