//! The verdicts of the commit loop: what a table's present state says about a commit that may or may not have been applied.
//!
//! Only the table tells an outcome; the answer to a commit never does. `machine::publishing` has the verdicts on a target's name.

pub mod arrival;
pub mod guest;

use std::collections::BTreeMap;

use skein_model::data_plane::{LoadedTable, StagedRound};
use skein_model::defects::{self, Defect};
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, Run, TableName};
use skein_model::plan::change::marker_property;
use skein_model::plan::rejects::PlannedRejects;
use skein_model::problem::{Code, Problem};
use skein_model::round::TargetHead;

use crate::machine::misreported::Misreported;
use crate::machine::publishing::unreadable;
use crate::ownership::loads::ROLLED_BACK;

/// The verdict on a staged snapshot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CommitVerdict {
    /// The table has the commit's marker. [`arrival`] tells whether it has the files too.
    Committed,
    /// It can still be applied: send the same commit, again if need be.
    Send,
    /// It was not applied and never will be.
    Overtaken,
}

/// Judges a table that Skein created, while a round has an intent.
#[must_use]
pub fn commit_verdict(staged: &StagedRound, found: Option<&TargetHead>) -> CommitVerdict {
    match found.filter(|head| head.uuid == staged.base.uuid) {
        Some(head) if head.marker.as_ref() == Some(&staged.marker) => CommitVerdict::Committed,
        Some(head) if head.accepts_commit_on(&staged.base) => CommitVerdict::Send,
        _ => CommitVerdict::Overtaken,
    }
}

/// The mark that a run leaves in a table that existed before. Others commit there at any time, so it is a property of its own.
#[derive(Debug, Clone, Copy)]
pub struct GuestMarker {
    /// The migration.
    pub migration: MigrationId,
    /// The run.
    pub run: Run,
    /// The plan of a round. A ledger that was restored from a backup gives other rounds the same runs.
    pub round: Option<Hash256>,
}

/// The state of a run by its table's marker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GuestState {
    /// It is not applied, and may still be.
    Open,
    /// It is applied.
    Applied,
    /// It is rolled back, or a later run has taken its place. It is never sent again.
    Closed,
}

impl GuestMarker {
    /// The property that a commit of the run sets.
    #[must_use]
    pub fn applied(&self) -> BTreeMap<String, String> {
        let plan = self.round.map(|plan| format!(":{}", plan.short())).unwrap_or_default();
        [(marker_property(self.migration), format!("{}{plan}", self.run))].into()
    }

    /// The property that the rollback of the whole migration sets.
    #[must_use]
    pub fn rolled_back(&self) -> BTreeMap<String, String> {
        [(marker_property(self.migration), format!("{}{ROLLED_BACK}", self.run))].into()
    }

    fn read<'a>(&self, head: &'a TargetHead) -> Option<&'a String> {
        head.ownership.properties.get(&marker_property(self.migration))
    }

    fn is_at_or_after_run(&self, marker: &str) -> bool {
        marker.split([':', ' ']).next().and_then(|run| run.parse::<u32>().ok()).is_some_and(|run| run >= self.run.0)
    }

    /// Reads the table's marker.
    #[must_use]
    pub fn state(&self, head: &TargetHead) -> GuestState {
        match self.read(head) {
            Some(marker) if self.applied().values().any(|own| own == marker) => GuestState::Applied,
            Some(marker) if self.is_at_or_after_run(marker) => GuestState::Closed,
            Some(_) if defects::is(Defect::GuestMarkerIgnored) => GuestState::Applied,
            _ => GuestState::Open,
        }
    }

    /// Whether the migration is rolled back, or has been published again since.
    #[must_use]
    pub fn is_rolled_back(&self, head: &TargetHead) -> bool {
        let is_of_round = self.read(head).is_some_and(|marker| marker.contains(':'));
        self.state(head) == GuestState::Closed && !is_of_round
    }
}

/// The verdict on the name of a new table of rejects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RejectsVerdict {
    /// It points at the intended metadata file.
    Published,
    /// It is free, or has this tombstone.
    Register(Option<String>),
    /// It has the table of an earlier run, with this metadata file.
    Replace(String),
    /// It has a table that must stay.
    Taken(Problem),
}

/// Judges the name of a new table of rejects. `has_commits` says whether the table there was changed since it was created.
#[must_use]
pub fn rejects_verdict(
    migration: MigrationId,
    name: &TableName,
    intended: &str,
    found: Option<&LoadedTable>,
    has_commits: bool,
) -> RejectsVerdict {
    let Some(found) = found else { return RejectsVerdict::Register(None) };
    let location = found.metadata_location.clone();
    let taken = |code, why: String, next| {
        RejectsVerdict::Taken(Problem::new(code, format!("table of rejects {name}"), why, next))
    };
    match found.uuid == PlannedRejects::uuid(migration) {
        _ if found.shows(intended) && found.is_misreported => {
            RejectsVerdict::Taken(Misreported::Intended.problem(name))
        }
        _ if found.shows(intended) => RejectsVerdict::Published,
        true if has_commits => taken(
            Code::TargetModified,
            format!("another writer has committed to it; it points at {location}"),
            "that table stays as it is; rename or drop it, then resume",
        ),
        true => RejectsVerdict::Replace(location),
        false if found.tombstone => RejectsVerdict::Register(Some(location)),
        false if found.is_unreadable() => RejectsVerdict::Taken(unreadable(name, found)),
        false => taken(
            Code::TargetTaken,
            format!("another table has its name, with metadata {location}"),
            "cancel the migration, and choose another name in spec.rejects.table",
        ),
    }
}

/// Who writes a table from now on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HandoverMark {
    /// Its writers. The snapshot is the one that was proved, if the table has one.
    HandedOver(Option<i64>),
    /// Skein.
    Reverted,
}

/// The commit that records a mark.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Marking {
    /// Table properties.
    pub properties: BTreeMap<String, String>,
    /// A tag's name and snapshot.
    pub tag: Option<(String, i64)>,
}

#[cfg(test)]
mod tests;
