//! Everything in the ledger that depends on whether a migration creates its target, or is a *guest* in a table that existed before.

use skein_model::data_plane::StagedTable;
use skein_model::evidence::TableEvidence;
use skein_model::ids::MigrationId;

use super::Migration;

/// The way in which a whole migration is rolled back.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Undo {
    /// The table that it created leaves the catalog.
    Withdraw,
    /// One commit reverses its changes, and the table stays.
    Reverse,
}

impl Undo {
    /// The way for a stored or served `isChange`.
    #[must_use]
    pub fn of(is_change: bool) -> Self {
        if is_change { Self::Reverse } else { Self::Withdraw }
    }

    /// The heading of a list of such targets.
    #[must_use]
    pub fn heading(self) -> &'static str {
        match self {
            Self::Withdraw => "LEAVES THE CATALOG",
            Self::Reverse => "STAYS, WITHOUT THE CHANGE",
        }
    }

    /// The effect that a person confirms. `{}` stands for the source table.
    #[must_use]
    pub fn effect(self) -> &'static str {
        match self {
            Self::Withdraw => {
                "Skein drops the target of {}, unless another writer has changed it. For some minutes, readers find an empty table \
                 in its place. The source is not changed."
            }
            Self::Reverse => {
                "Skein reverses its own changes to the target of {}, unless another writer's changes prevent that. The table \
                 stays, and the source is not changed."
            }
        }
    }

    /// The verdict afterwards.
    #[must_use]
    pub fn verdict(self, target: impl std::fmt::Display) -> String {
        match self {
            Self::Withdraw => format!("{target} was rolled back; the source was never touched."),
            Self::Reverse => format!("The change of {target} was rolled back; the source was never touched."),
        }
    }
}

/// The statement about a target that the evidence of its first commit proves. Only a new table equals its source.
#[must_use]
pub fn claim_of_first_commit(evidence: &TableEvidence, source: &str, counts: &str) -> String {
    match &evidence.change {
        Some(change) => format!(
            "has the rows of {source} under the plan: {counts}, {} of its rows replaced",
            change.replaced_rows()
        ),
        None => format!("is published and equals {source} under the plan: {counts}"),
    }
}

impl Migration {
    /// Whether it changes a table that existed before.
    #[must_use]
    pub fn is_change(&self) -> bool {
        self.first_plan().is_some_and(|plan| plan.is_change)
    }

    /// The id that tells its markers from those of the table's other guests. A table's creator needs none.
    #[must_use]
    pub fn as_guest(&self) -> Option<MigrationId> {
        self.is_change().then_some(self.id)
    }

    /// How it is rolled back.
    #[must_use]
    pub fn undo(&self) -> Undo {
        Undo::of(self.is_change())
    }

    /// The first metadata of the table that it creates. A guest's intent has only a snapshot, and counts only its own rows.
    #[must_use]
    pub fn created_table(&self) -> Option<&StagedTable> {
        if self.is_change() { None } else { self.first_intent().map(|intent| &intent.table) }
    }

    /// The bytes that its first copy reads. They are unknown for a guest, which also reads the table.
    #[must_use]
    pub fn first_copy_bytes(&self) -> Option<u64> {
        if self.is_change() { None } else { self.plan.as_ref().map(|plan| plan.bytes) }
    }

    /// Whether its rollback can have sent a drop. A guest records no tombstone before it drops the table of rejects.
    #[must_use]
    pub fn has_begun_undo(&self) -> bool {
        self.tombstone.is_some() || self.withdrawing.is_some() && self.is_change()
    }

    /// Whether a new plan may replace its intent. A snapshot requires its base, so it cannot be applied once it is overtaken. The
    /// intent to register a table stays until it is fulfilled or rolled back.
    pub(crate) fn may_give_up_intent(&self) -> bool {
        self.round().is_some() || self.is_change()
    }

    /// Whether the present plan gives the table other rules. Every round of an upsert calls its rules new.
    pub(crate) fn plans_new_rules(&self) -> bool {
        let rules = self.plan.as_ref().and_then(|plan| plan.rules.as_ref());
        rules.is_some_and(|rules| rules.are_new) && !self.is_change()
    }

    /// Whether it has published its target or has a plan to change it, even if that was rolled back.
    pub(crate) fn writes_target(&self) -> bool {
        self.committed_at.is_some() || self.is_change()
    }

    /// Whether it loads a table that `host` creates.
    pub(crate) fn is_guest_of(&self, host: &Self) -> bool {
        let is_same_table = (&self.target_connection, &self.target) == (&host.target_connection, &host.target);
        is_same_table && self.is_change() && !host.is_change()
    }

    /// Those of the table's `writers` whose protection a new version of its policy must respect. A table's creator has no seniors.
    pub(crate) fn seniors<'a>(&self, writers: impl Iterator<Item = &'a Self>) -> impl Iterator<Item = &'a Self> {
        writers.filter(|other| self.is_change() && other.seniority() < self.seniority())
    }

    /// Orders migrations by their publication. Those without one come last.
    pub(crate) fn seniority(&self) -> (u64, u64) {
        (self.committed_at.unwrap_or(u64::MAX), self.created_at)
    }
}
