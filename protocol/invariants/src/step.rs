//! One applied entry and one migration that it touched: what the cheap invariants look at.
//!
//! In: an entry, its answer, a migration before and after it. Out: [`AppliedChange`]. Holds: what an entry names. Not here: the
//! invariants; where the views come from (`watch`).

use std::collections::BTreeMap;

use skein_ledger::entry::{Answer, Entry, Fence};
use skein_ledger::migration::{HistoryItem, Phase};
use skein_model::ids::{MigrationId, NodeId, PolicyName};
use skein_model::problem::Code;

use super::view::{MigrationView, Seen};

/// The nodes of a fleet.
pub type Fleet = BTreeMap<NodeId, Seen>;

/// An applied entry, and one migration before and after it.
#[derive(Debug, Clone, Copy)]
pub struct AppliedChange<'a> {
    /// The entry's index.
    pub index: u64,
    /// When it was proposed, milliseconds since 1970.
    pub at_millis: u64,
    /// Who proposed it.
    pub actor: &'a str,
    /// The entry.
    pub entry: &'a Entry,
    /// What the ledger said.
    pub answer: &'a Answer,
    /// The migration.
    pub id: MigrationId,
    /// As it was; none: the entry made it.
    pub before: Option<&'a MigrationView>,
    /// As it is.
    pub after: &'a MigrationView,
    /// The lines of its history that this entry wrote.
    pub told: &'a [HistoryItem],
    /// The nodes as they were.
    pub fleet_before: &'a Fleet,
    /// The nodes as they are.
    pub fleet: &'a Fleet,
    /// Policies that its own names in `after` and that were not through at any time since it could have begun.
    pub unmet: &'a [PolicyName],
    /// If this entry hands out a batch of its owner: how many such hand-outs passed by the one that waits longest.
    pub passed_by: u64,
    /// The same of hand-outs, one after the other, that went before more urgent ones than the node has slots.
    pub inverted: u64,
    /// Whether its table is published, and its plan or index is recorded as missing.
    pub lacks_documents: bool,
    /// Whether its policy had a pending version before this entry.
    pub had_pending_version: bool,
    /// Whether this entry is the decision that puts that version in force, or rejects it.
    pub decides_version: bool,
    /// Whether this entry submits or rejects a version that is not in force, in a format in which that must have no effect.
    pub must_spare_tables: bool,
}

impl AppliedChange<'_> {
    /// Whether a round began with this entry. A sync that had to wait begins with the entry that ends the work before it.
    #[must_use]
    pub fn opens_round(&self) -> bool {
        let is_replanned = matches!(self.entry, Entry::Replanned { .. });
        self.after.has_round && !is_replanned && self.before.is_some_and(|before| before.run != self.after.run)
    }

    /// Whether the round that was open before this entry is over.
    #[must_use]
    pub fn ends_round(&self) -> bool {
        self.before.is_some_and(|before| before.has_round) && (!self.after.has_round || self.opens_round())
    }

    /// Whether this entry is a new version of the policy, and the first copy has not got past its approval.
    pub(crate) fn may_outdate_plan(&self) -> bool {
        let Some(before) = self.before else { return false };
        let phase = if before.phase == Phase::Paused { before.from } else { Some(before.phase) };
        matches!(self.entry, Entry::PolicyApplied { .. })
            && !before.is_published()
            && matches!(phase, Some(Phase::Preparation | Phase::Approval))
    }

    /// Whether this entry brings a new version of the policy to a table that waits for consent to a loss.
    pub(crate) fn may_answer_loss(&self) -> bool {
        let waits_for_consent = self.before.is_some_and(|before| before.problem == Some(Code::LossNotAccepted));
        waits_for_consent && (self.decides_version || matches!(self.entry, Entry::PolicyApplied { .. }))
    }

    /// Whether this entry may replace migrations: an apply, or the last approval of a pending version.
    pub(crate) fn brings_version(&self) -> bool {
        match self.entry {
            Entry::PolicyApplied { .. } => true,
            Entry::VersionDecided { approve, .. } => *approve && self.decides_version,
            _ => false,
        }
    }

    /// Whether this entry rejects the version under which the first copy was planned.
    pub(crate) fn rejects_first_copy(&self) -> bool {
        self.decides_version
            && matches!(self.entry, Entry::Rejected { .. } | Entry::VersionDecided { approve: false, .. })
            && self.before.is_some_and(|before| before.is_proposed && !before.is_published())
    }

    /// The fence under which the entry speaks for this migration, if it has one.
    #[must_use]
    pub fn fence(&self) -> Option<Fence> {
        fences(self.entry).into_iter().find(|fence| fence.migration == self.id)
    }

    /// Whether the entry became a fact for this migration, as far as the answer says.
    #[must_use]
    pub fn is_fact(&self) -> bool {
        match self.answer {
            Answer::Applied | Answer::PolicyApplied { .. } => true,
            Answer::Unchanged | Answer::Refused(_) => false,
            Answer::Partly(refused) => !refused.iter().any(|(id, _)| *id == self.id),
        }
    }

    /// Whether the entry names this migration more than once: then one of its parts may be refused and another not.
    #[must_use]
    pub fn is_named_twice(&self) -> bool {
        named(self.entry).into_iter().filter(|id| *id == self.id).count() > 1
    }

    /// Whether some node takes new work.
    #[must_use]
    pub fn has_takers(&self) -> bool {
        self.fleet.values().any(|node| node.is_active() && !node.draining)
    }
}

/// Whether an entry is about nodes and what they own.
#[must_use]
pub(super) fn is_about_nodes(entry: &Entry) -> bool {
    matches!(
        entry,
        Entry::SessionOpened { .. }
            | Entry::SessionClosed { .. }
            | Entry::SessionsExpired { .. }
            | Entry::MemberAdmitted { .. }
            | Entry::MemberReplaced { .. }
            | Entry::MemberRemoved { .. }
            | Entry::DrainRequested { .. }
            | Entry::Declared(..)
            | Entry::FaultsFound(..)
    )
}

/// The fences of an entry.
#[must_use]
pub(super) fn fences(entry: &Entry) -> Vec<Fence> {
    match entry {
        Entry::PreparationStarted(fences) | Entry::Transferred { items: fences, .. } => fences.clone(),
        Entry::Planned { fence, .. }
        | Entry::Refused { fence, .. }
        | Entry::Compared { fence, .. }
        | Entry::BatchStarted { fence, .. }
        | Entry::BatchDone { fence, .. }
        | Entry::BatchFailed { fence, .. }
        | Entry::WorkFailed { fence, .. }
        | Entry::Differs { fence, .. }
        | Entry::PublishIntent { fence, .. }
        | Entry::Committed { fence, .. }
        | Entry::TombstoneStaged { fence, .. }
        | Entry::Withdrawn { fence, .. }
        | Entry::WithdrawRefused { fence, .. }
        | Entry::TombstoneReleased { fence }
        | Entry::Collected { fence, .. }
        | Entry::RoundOpened { fence, .. }
        | Entry::TaskEnded { fence, .. }
        | Entry::WrittenLate { fence, .. }
        | Entry::LateFilesListed { fence, .. }
        | Entry::RoundClosed { fence, .. }
        | Entry::LagChanged { fence, .. }
        | Entry::IndexStored(fence, _)
        | Entry::Outage(fence, _)
        | Entry::Replanned { fence, .. }
        | Entry::Postponed { fence, .. }
        | Entry::ChecksPlanned(fence, _)
        | Entry::ApprovalAsked(fence, _)
        | Entry::BatchReturned { fence, .. } => vec![*fence],
        Entry::SessionOpened { .. }
        | Entry::PolicyApplied { .. }
        | Entry::Approved { .. }
        | Entry::Rejected { .. }
        | Entry::VersionDecided { .. }
        | Entry::RowsRead { .. }
        | Entry::SourcesFound(_)
        | Entry::MasksInherited(_)
        | Entry::Requested { .. }
        | Entry::SessionsExpired { .. }
        | Entry::SessionClosed { .. }
        | Entry::JoinTokenIssued { .. }
        | Entry::JoinTokenRevoked { .. }
        | Entry::MemberAdmitted { .. }
        | Entry::MemberReplaced { .. }
        | Entry::DrainRequested { .. }
        | Entry::MemberRemoved { .. }
        | Entry::AccessTokenIssued { .. }
        | Entry::AccessTokenRevoked { .. }
        | Entry::AccessTokensUsed(_)
        | Entry::SignedIn { .. }
        | Entry::SignedOut { .. }
        | Entry::PersonSignedIn { .. }
        | Entry::PersonSignedOut { .. }
        | Entry::NodeNamed { .. }
        | Entry::Declared(..)
        | Entry::FaultsFound(..)
        | Entry::MessagesQueued { .. }
        | Entry::MessageSent { .. }
        | Entry::MessageRefused { .. }
        | Entry::WarningsLogged(..)
        | Entry::Assessed { .. }
        | Entry::DocumentsChecked(_)
        | Entry::ViewSaved { .. }
        | Entry::ProposalMade { .. }
        | Entry::ProposalDismissed { .. }
        | Entry::AnomaliesMarked { .. }
        | Entry::ConsumersReported { .. }
        | Entry::UsageReported(_)
        | Entry::RepositoryFollowed { .. }
        | Entry::CodeQuestionAnswered { .. }
        | Entry::CutoverPostponed { .. }
        | Entry::Exported { .. }
        | Entry::ViewDeleted { .. }
        | Entry::AuditSealed { .. }
        | Entry::Scaled(_)
        | Entry::SyncRequested { .. }
        | Entry::TaskRequested { .. }
        | Entry::RevertRequested { .. }
        | Entry::CutoverRequested { .. }
        | Entry::CutoverDecided { .. }
        | Entry::CutoverAdvanced { .. }
        | Entry::TablesFound { .. }
        | Entry::AlertDelivered { .. } => Vec::new(),
    }
}

/// The migrations that an entry names.
#[must_use]
pub(super) fn named(entry: &Entry) -> Vec<MigrationId> {
    match entry {
        Entry::Approved { items, .. } | Entry::Rejected { items, .. } => items.iter().map(|(id, _)| *id).collect(),
        Entry::Requested { migrations, .. }
        | Entry::SyncRequested { migrations, .. }
        | Entry::TaskRequested { migrations, .. }
        | Entry::RevertRequested { migrations, .. }
        | Entry::CutoverRequested { migrations, .. }
        | Entry::CutoverDecided { migrations, .. }
        | Entry::CutoverAdvanced { migrations, .. } => migrations.clone(),
        other => fences(other).into_iter().map(|fence| fence.migration).collect(),
    }
}
