//! Everything in the ledger that depends on whether a migration creates its target, or is a *guest* in a table that existed before.

use std::path::Path;

use skein_model::data_plane::StagedTable;
use skein_model::evidence::TableEvidence;
use skein_model::ids::MigrationId;
use skein_model::shown;

use super::Migration;

/// The way in which a whole migration is rolled back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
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

/// A label and a sentence for the rows that a commit has taken from their owners.
#[must_use]
pub fn account_of_displaced_rows(evidence: &TableEvidence) -> Option<(String, String)> {
    let change = evidence.change.as_ref()?;
    let [files, replaced, carried] =
        [change.removed.len() as u64, change.replaced_rows(), change.carried_rows].map(shown::number);
    let sentence = format!("{files} data files left it: {replaced} rows are replaced, {carried} written again");
    Some(("The existing table".to_owned(), sentence))
}

/// Whether the commit with this evidence has read all `rows` of its table from the source. A guest's counts cannot show that.
#[must_use]
pub fn has_read_all_rows(evidence: &TableEvidence, rows: u64) -> bool {
    evidence.change.is_none() && rows > 0 && evidence.kept.rows == rows
}

/// The folder on a local disk that the first commit has made for its table.
#[must_use]
pub fn created_local_folder(evidence: &TableEvidence) -> Option<&Path> {
    if evidence.change.is_some() {
        return None;
    }
    Path::new(evidence.metadata_location.strip_prefix("file://")?).parent()?.parent()
}

/// The caveat on the number of rows of a table that these migrations have published.
pub fn note_on_rows<'a>(mut writers: impl Iterator<Item = &'a Migration>) -> Option<&'static str> {
    writers.any(Migration::is_change).then_some("with other writers' rows, as of the last round")
}

/// Those of a table's `writers` that have changed it, or may be changing it, as its guests.
pub(crate) fn settled_guests<'a>(writers: impl Iterator<Item = &'a Migration>) -> Vec<MigrationId> {
    writers.filter(|writer| writer.is_settled()).filter_map(Migration::as_guest).collect()
}

/// A migration's last commit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct LastCommit {
    /// Its time, milliseconds since 1970.
    pub at_millis: u64,
    /// The rows of the whole table after it, if they were counted.
    pub rows: Option<u64>,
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
    fn created_table(&self) -> Option<&StagedTable> {
        if self.is_change() { None } else { self.first_intent().map(|intent| &intent.table) }
    }

    /// The metadata file that its last recorded commit registered. The catalog writes those of all snapshot commits.
    #[must_use]
    pub fn registered_metadata(&self) -> Option<&StagedTable> {
        match self.following.as_ref().and_then(|following| following.table) {
            Some(_) => None,
            None => self.created_table(),
        }
    }

    /// Its last recorded commit.
    #[must_use]
    pub fn last_commit(&self) -> LastCommit {
        if let Some(table) = self.following.as_ref().and_then(|following| following.table) {
            return LastCommit { at_millis: table.at_millis, rows: Some(table.rows) };
        }
        let rows = self.created_table().map(|table| table.rows);
        LastCommit { at_millis: self.committed_at.unwrap_or_default(), rows }
    }

    /// The warning for a late mask in a table that has these other `guests`.
    #[must_use]
    pub fn limit_of_mask(&self, guests: &[MigrationId]) -> Option<&'static str> {
        let warning = "the mask covers only this policy's rows: add it to the other policies that load this table";
        (self.is_change() || !guests.is_empty()).then_some(warning)
    }

    /// The table's size: the most that its first copy has read, its present run reads, or its data files have. It is unknown before
    /// the first plan, and for a guest or a comparison, which also read a table of others.
    #[must_use]
    pub fn known_bytes(&self) -> Option<u64> {
        let first = self.first_plan().filter(|plan| !plan.is_change && !self.compares)?;
        let present = self.plan.as_ref().map_or(0, |plan| plan.bytes);
        let table = self.following.as_ref().and_then(|following| following.table).map_or(0, |table| table.bytes);
        Some(first.bytes.max(present).max(table))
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
    #[must_use]
    pub fn plans_new_rules(&self) -> bool {
        let rules = self.plan.as_ref().and_then(|plan| plan.rules.as_ref());
        rules.is_some_and(|rules| rules.are_new) && !self.is_change()
    }

    /// Whether it has published its target or has a plan to change it, even if that was rolled back.
    pub(crate) fn writes_target(&self) -> bool {
        self.committed_at.is_some() || self.is_change()
    }

    /// Those of the `others` that load another source into the table that it creates.
    pub(crate) fn loaders<'a>(&self, others: impl Iterator<Item = &'a Self>) -> impl Iterator<Item = &'a Self> {
        others.filter(|other| {
            let is_same_table = (&self.target_connection, &self.target) == (&other.target_connection, &other.target);
            is_same_table && other.dataset != self.dataset && other.is_change() && !self.is_change()
        })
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
