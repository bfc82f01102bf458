//! Verdicts on the name of a table whose catalog chooses its location.

use skein_ledger::migration::{Intent, Tombstone};
use skein_model::data_plane::{Failure, LoadedTable, Reservation};
use skein_model::ids::TableName;
use skein_model::plan::rejects::PlannedRejects;
use skein_model::problem::{Code, Problem};

use super::publishing::{WithdrawVerdict, unreadable, withdraw_verdict};

/// The next step of a run that needs a folder for its files.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ReserveVerdict {
    /// The run may write to the table's folder.
    Ready,
    /// The name is free.
    Create,
    /// An earlier run has left an empty table that does not fit, with this metadata file.
    Drop(String),
    /// The migration's own tombstone must keep the name for now.
    Wait(Problem),
}

/// Judges the name of a new table before its first file is written. `earlier` is the migration's tombstone. It has the name if an
/// earlier run registered its table, before `managedLocations` was set.
///
/// # Errors
/// When the name has a table that must stay.
pub fn reserve_verdict(
    wanted: &Reservation,
    name: &TableName,
    found: Option<&LoadedTable>,
    earlier: Option<&Tombstone>,
    now: u64,
) -> Result<ReserveVerdict, Failure> {
    let Some(found) = found else { return Ok(ReserveVerdict::Create) };
    let location = &found.metadata_location;
    let taken = |why: String, next| Problem::new(Code::TargetTaken, format!("target {name}"), why, next);
    if let Some(tombstone) = earlier.filter(|tombstone| tombstone.placed && tombstone.location == *location) {
        if tombstone.until <= now {
            return Ok(ReserveVerdict::Drop(location.clone()));
        }
        let why = "an empty table keeps the name until no registration of the earlier run can arrive".to_owned();
        return Ok(ReserveVerdict::Wait(taken(why, "nothing: it is retried after node.tombstoneSeconds")));
    }
    match found.reservation().filter(|present| present.belongs_to(wanted.migration, wanted.created_at, wanted.run)) {
        Some(present) if present.shape == wanted.shape => Ok(ReserveVerdict::Ready),
        Some(_) => Ok(ReserveVerdict::Drop(location.clone())),
        None if found.uuid == PlannedRejects::uuid(wanted.migration) => Ok(ReserveVerdict::Ready),
        None if found.tombstone => Err(Failure::transient(taken(
            format!("another run keeps the name with an empty table, with metadata {location}"),
            "it is retried; drop that table if its migration has ended",
        ))),
        None if found.is_unreadable() => Err(Failure::permanent(unreadable(name, found))),
        None => Err(Failure::permanent(taken(
            format!("another table has its name, with metadata {location}"),
            "choose another name; that table stays as it is",
        ))),
    }
}

/// Judges the name in a rollback, after the run's reservations are gone. A published table gets `Modified` unless its metadata
/// file is the staged one, so that the caller examines its commits.
#[must_use]
pub fn drop_verdict(
    intent: Option<&Intent>,
    tombstone: &Tombstone,
    name: &TableName,
    found: Option<&LoadedTable>,
    was_published: bool,
) -> WithdrawVerdict {
    let Some(found) = found.filter(|found| !found.tombstone) else { return WithdrawVerdict::NotOurs };
    if !was_published && intent.is_some_and(|intent| found.shows(&intent.table.metadata_location)) {
        return WithdrawVerdict::Replace { expected: found.metadata_location.clone() };
    }
    withdraw_verdict(intent, tombstone, name, Some(found))
}

/// The refusal to roll back a published table whose name now has a table without Skein's mark. Its rows may still be Skein's.
#[must_use]
pub fn unmarked(name: &TableName) -> Problem {
    let why = "the table of this name lacks the property skein.staged of the published one, so it may be another table";
    Problem::new(
        Code::TargetModified,
        format!("target {name}"),
        why,
        "the table stays; restore the property, or drop it yourself",
    )
}

#[cfg(test)]
mod tests {
    use skein_model::data_plane::{Class, Placement};
    use skein_model::hash::Hash256;
    use skein_model::ids::{MigrationId, Run, TableUuid};
    use uuid::Uuid;

    use super::*;

    #[test]
    fn a_run_uses_or_drops_only_the_empty_tables_of_itself_and_its_predecessors() {
        let wanted =
            Reservation { migration: MigrationId(Uuid::nil()), created_at: 1, run: Run(2), shape: Hash256::of(b"one") };
        let name = TableName::new("d", "t");
        let verdict = |present: Option<Reservation>| {
            let found = LoadedTable {
                tombstone: present.is_some(),
                placement: present.map(Placement::Reserved),
                ..LoadedTable::at(TableUuid(Uuid::max()), "m".to_owned())
            };
            reserve_verdict(&wanted, &name, Some(&found), None, 0).map_err(|failure| failure.class)
        };
        let earlier = Reservation { run: Run(1), ..wanted };
        let shape = Hash256::of(b"other");
        assert_eq!(reserve_verdict(&wanted, &name, None, None, 0), Ok(ReserveVerdict::Create));
        assert_eq!(verdict(Some(earlier)), Ok(ReserveVerdict::Ready));
        assert_eq!(verdict(Some(Reservation { shape, ..earlier })), Ok(ReserveVerdict::Drop("m".to_owned())));
        assert_eq!(verdict(Some(Reservation { run: Run(3), shape, ..wanted })), Err(Class::Transient));
        assert_eq!(verdict(Some(Reservation { migration: MigrationId(Uuid::max()), ..wanted })), Err(Class::Transient));
        assert_eq!(verdict(Some(Reservation { created_at: 2, ..wanted })), Err(Class::Transient));
        assert_eq!(verdict(None), Err(Class::Permanent));

        let uuid = TableUuid(Uuid::max());
        let own = Tombstone { location: "own".to_owned(), uuid, placed: true, until: 10 };
        let beside_tombstone = |location: &str, now| {
            let found = LoadedTable { tombstone: true, ..LoadedTable::at(uuid, location.to_owned()) };
            reserve_verdict(&wanted, &name, Some(&found), Some(&own), now).map_err(|failure| failure.class)
        };
        assert!(matches!(beside_tombstone("own", 9), Ok(ReserveVerdict::Wait(_))));
        assert_eq!(beside_tombstone("own", 10), Ok(ReserveVerdict::Drop("own".to_owned())));
        assert_eq!(beside_tombstone("another", 10), Err(Class::Transient));
    }
}
