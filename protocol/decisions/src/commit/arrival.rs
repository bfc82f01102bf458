//! Confirms a commit by its effect on the catalog's table.
//!
//! A marker is only a table property. It stays when the owners return to an earlier snapshot, and a copy of the ledger can have set
//! it. Take a commit that adds the file `b` and removes `a`. It has arrived in any of these cases, which are tried in this order:
//!
//! 1. The table's current snapshot is the one that was staged and read back.
//! 2. Others have committed since, but the migration's last snapshot on the main branch lists `b` and not `a`. If that snapshot
//!    has expired, the current one is read instead.
//! 3. Others have compacted `b` into `c` and expired the history, and `c` has the rows of `b`.

use std::collections::BTreeSet;

use skein_model::data_plane::{FileDelta, StagedRound, Survey, SurveyRequest};
use skein_model::ids::{MigrationId, TableName};
use skein_model::plan::PlanTarget;
use skein_model::plan::change::{ExistingTable, marker_property};
use skein_model::problem::{Code, Problem};
use skein_model::round::{LocationKey, TargetFile, TargetHead};

use crate::index::TableIndex;
use crate::ownership::others::Accepted;

/// Whether readers see the staged snapshot itself. Its id is part of the name of its manifest list, which is written only once.
#[must_use]
pub fn is_current(staged: &StagedRound, head: &TargetHead) -> bool {
    head.uuid == staged.base.uuid && head.version.snapshot == staged.version.snapshot
}

/// The survey that [`lists_change`] needs.
#[must_use]
pub fn survey(migration: MigrationId, table: &PlanTarget, delta: &FileDelta, head: &TargetHead) -> SurveyRequest {
    let added = delta.added.iter().map(|file| file.location.clone());
    let removed = delta.removed.iter().map(|file| file.location.clone());
    SurveyRequest {
        target: table.clone(),
        metadata_location: head.metadata_location.clone(),
        as_committed_by: Some(migration),
        known: added.chain(removed).collect(),
        others: None,
        checks_files: false,
    }
}

/// Whether the surveyed snapshot has every added file, and no removed one.
#[must_use]
pub fn lists_change(delta: &FileDelta, survey: &Survey) -> bool {
    let mut removed: BTreeSet<&String> = delta.removed.iter().map(|file| &file.location).collect();
    for file in &delta.added {
        removed.remove(&file.location);
    }
    removed == survey.missing.iter().collect()
}

/// Whether the table has the rows of the index after the commit, in Skein's files or in a compaction of them.
#[must_use]
pub fn has_intended_rows(migration: MigrationId, survey: &Survey, accepted: &Accepted) -> bool {
    // Such a file was written by a copy of this ledger. Its equal rows would pass for a compaction.
    let has_unrecorded_file = survey.unknown.iter().any(|file| file.is_written_by(migration));
    accepted.refusal.is_none() && !has_unrecorded_file
}

/// The problem of a table that has a commit's marker but not its files. `guest` is the migration, if the table existed before.
#[must_use]
pub fn unconfirmed(table: &TableName, guest: Option<MigrationId>) -> Problem {
    let property = super::guest::commit_property(guest);
    let why =
        format!("its property {property} marks Skein's commit, but the table does not show the rows of that commit");
    let next = "if another writer has undone or changed the commit, return to Skein's snapshot, then resume. If the table has \
                none of the commit's rows, you can instead remove that property and resume, which repeats the commit";
    Problem::new(Code::TargetModified, format!("target {table}"), why, next)
}

/// Confirms the rollback of a migration whose marker says that it is rolled back.
///
/// # Errors
/// `TARGET_MODIFIED` if the table still has a file with the migration's rows.
pub fn check_undone(index: &TableIndex, table: &ExistingTable) -> Result<(), Problem> {
    let own: BTreeSet<LocationKey> = index.copied_files().map(TargetFile::key).collect();
    let Some(file) = table.files.iter().find(|file| own.contains(&file.key())) else { return Ok(()) };
    let property = marker_property(index.rules.migration);
    let why =
        format!("its property {property} says that the migration is over, but it still has the file {}", file.location);
    let next = "remove that property, then roll back again";
    Err(Problem::new(Code::TargetModified, format!("target {}", index.rules.target.name), why, next))
}

#[cfg(test)]
mod tests {
    use skein_model::plan::change::ChangeMode;
    use skein_model::round::GroupKind;

    use super::*;
    use crate::fixture::{file, files, head, index};

    #[test]
    fn a_change_has_arrived_only_with_all_of_its_files_and_none_that_it_removes() {
        let delta = FileDelta { added: vec![file("a1").to_staged(), file("b1").to_staged()], removed: files("a0") };
        for (missing, has_arrived) in [("a0", true), ("", false), ("a0 b1", false), ("a1 b1", false)] {
            let survey =
                Survey { missing: files(missing).into_iter().map(|file| file.location).collect(), ..Survey::default() };
            assert_eq!(lists_change(&delta, &survey), has_arrived, "{missing}");
        }
    }

    #[test]
    fn a_rollback_is_not_confirmed_while_the_table_has_a_file_of_the_migration() {
        let index = index(Some(ChangeMode::Append), &[(GroupKind::Copied, "a1"), (GroupKind::Others, "a0")]);
        let table = |names| ExistingTable {
            head: head(),
            layout: Err(String::new()),
            files: files(names),
            deletes: Vec::new(),
            odd_file: None,
        };
        assert_eq!(check_undone(&index, &table("a0")), Ok(()));
        assert_eq!(check_undone(&index, &table("a0 a1")).unwrap_err().code, Code::TargetModified);
    }
}
