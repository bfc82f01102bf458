//! Decisions round the one step that makes a target visible, and round taking it back.
//!
//! An unknown outcome is never a failure and never a success: look at the name, compare, then register the *same*
//! location again or stop.

use skein_ledger::migration::{Intent, Migration, Tombstone};
use skein_model::data_plane::{LoadedTable, StagedTable};
use skein_model::defects::{self, Defect};
use skein_model::ids::{Run, TableName};
use skein_model::problem::{Code, Problem};

use super::misreported::Misreported;

/// How long a registration can be under way that nobody waits for any more, milliseconds: the longest that a call to a catalog may
/// take (two minutes, to a metastore), as long again for a catalog that goes on without its caller, and a minute for clocks that differ.
pub const TOMBSTONE_MILLIS: u64 = tombstone_millis(120);

/// The same where a call to a catalog may take so many seconds.
#[must_use]
pub const fn tombstone_millis(call_seconds: u64) -> u64 {
    (2 * call_seconds + 60) * 1000
}

/// Until when a tombstone stands that is placed now: for `millis` after the last registration was sent. Those of a published table were
/// all sent before it was found published, at `committed_at`. Where a call of the withdrawal itself had no answer, it counts from now:
/// what comes late might be the tombstone.
#[must_use]
pub fn tombstone_until(committed_at: Option<u64>, all_answered: bool, now: u64, millis: u64) -> u64 {
    committed_at.filter(|_| all_answered).map_or(now, |at| at.min(now)).saturating_add(millis)
}

/// Whether the owner of a migration in this state can have sent a drop of its target or of its table of rejects.
#[must_use]
pub fn may_be_dropping(migration: &Migration) -> bool {
    let is_new = migration.run == Run(1) && migration.plan.is_none();
    migration.has_begun_undo() || !is_new && !has_finished_publishing(migration)
}

/// Whether the first copy and every round with an intent have been published. A publication ends only when its drops have arrived.
/// A round sends a drop when it replaces the table of rejects that an earlier round created in vain.
#[must_use]
pub fn has_finished_publishing(migration: &Migration) -> bool {
    let is_publishing_round = migration.round().is_some() && migration.intent.is_some();
    migration.committed_at.is_some() && !is_publishing_round
}

/// The migration that may drop a tombstone which another migration wants to replace.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DropTurn {
    /// The migration that placed the tombstone, to free the name.
    Holder,
    /// Neither, because a drop of the holder may still arrive.
    Nobody,
    /// The migration that has an intent to publish under that name.
    Successor,
}

/// Keeps two migrations of one target from both dropping a tombstone, because the later drop could hit the successor's table.
/// `None` unless the `holder` has a tombstone and the `successor` has an open intent.
#[must_use]
pub fn drop_turn(holder: &Migration, successor: &Migration, now: u64, millis: u64) -> Option<DropTurn> {
    let tombstone = holder.tombstone.as_ref().filter(|tombstone| tombstone.placed)?;
    let is_open = successor.committed_at.is_none() && !successor.phase.is_abandoned();
    let intent = successor.intent.as_ref().filter(|_| is_open)?;
    Some(turn_at(tombstone.until, intent.at_millis, now, millis))
}

/// For example, a tombstone is due at 12:00, and `millis` is five minutes. A successor whose intent is from 11:58 goes ahead at
/// once. For an intent from 12:30, the holder has until 12:35 to free the name. If it does not, perhaps because it may not drop
/// tables, the successor goes ahead at 12:40.
fn turn_at(due: u64, intended_at: u64, now: u64, millis: u64) -> DropTurn {
    // The holder's node must have learnt of the intent by the time that its own clock shows `due`.
    let margin = millis / 5;
    if intended_at.saturating_add(margin) < due {
        return DropTurn::Successor;
    }
    match now.saturating_sub(intended_at) {
        waited if waited < millis => DropTurn::Holder,
        waited if waited < 2 * millis => DropTurn::Nobody,
        _ => DropTurn::Successor,
    }
}

/// What the owner of an open intent does after it looked at the target's name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PublishVerdict {
    /// The name points at the intended metadata file.
    Committed,
    /// The name is free, or keeps an own tombstone of an earlier run: register the intended file (again), replacing it.
    Register {
        /// The tombstone's metadata file, if one stands there.
        replacing: Option<String>,
    },
    /// Readers find something else under the name; it stays.
    Taken(Problem),
}

/// Judges what stands under the target's name while an intent is open. `earlier` is the tombstone of an earlier run of
/// the same migration.
#[must_use]
pub fn publish_verdict(
    intended: &StagedTable,
    earlier: Option<&Tombstone>,
    target: &TableName,
    found: Option<&LoadedTable>,
) -> PublishVerdict {
    let Some(found) = found else { return PublishVerdict::Register { replacing: None } };
    if found.uuid == intended.uuid && found.is_misreported {
        return PublishVerdict::Taken(Misreported::Intended.problem(target));
    }
    if found.uuid == intended.uuid && found.shows(&intended.metadata_location) {
        return PublishVerdict::Committed;
    }
    if earlier.is_some_and(|tombstone| tombstone.location == found.metadata_location) {
        return PublishVerdict::Register { replacing: Some(found.metadata_location.clone()) };
    }
    if defects::is(Defect::PublishOverAnything) {
        return PublishVerdict::Register { replacing: Some(found.metadata_location.clone()) };
    }
    let (why, code) = if found.uuid == intended.uuid {
        // Our table, with a commit of somebody else on top: published, and used already.
        (
            format!("it was changed right after it was published; it points at {}", found.metadata_location),
            Code::TargetModified,
        )
    } else if found.is_unreadable() {
        return PublishVerdict::Taken(unreadable(target, found));
    } else {
        (format!("another table stands there, with metadata {}", found.metadata_location), Code::TargetTaken)
    };
    let next =
        "cancel the migration and choose another name for the target; the table that stands there stays as it is";
    PublishVerdict::Taken(Problem::new(code, format!("target {target}"), why, next))
}

/// The problem of a table whose metadata does not tell whose it is.
#[must_use]
pub fn unreadable(target: &TableName, found: &LoadedTable) -> Problem {
    let why = format!(
        "its metadata {} is missing, out of this node's reach or cannot be parsed, so Skein cannot tell whose table it is",
        found.metadata_location
    );
    let next = "the table stays as it is; make that file readable or drop the table, then try again";
    Problem::new(Code::TargetModified, format!("target {target}"), why, next)
}

/// Whether the name may have the run's table although its metadata does not say so. A run that was never found published counts
/// only metadata beside its own, so that it can be cancelled when a table in another store has taken its name.
#[must_use]
pub fn may_be_ours(found: &LoadedTable, tombstone: &Tombstone, was_published: bool) -> bool {
    let folder = |location: &str| location.rsplit_once('/').map(|(folder, _)| folder.to_owned());
    found.is_unreadable() && (was_published || folder(&found.metadata_location) == folder(&tombstone.location))
}

/// What the owner of a withdrawal does after it looked at the target's name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum WithdrawVerdict {
    /// The name keeps the tombstone: done.
    Done,
    /// The name is free: take it with the tombstone, create-if-absent.
    TakeName,
    /// The name points at what was published (or at a tombstone of an earlier run): point it at the tombstone if it still does.
    Replace {
        /// What it must still point at.
        expected: String,
    },
    /// The name belongs to somebody else; nothing of this run is visible.
    NotOurs,
    /// Our table was changed after it was published; it stays.
    Modified(Problem),
}

/// Judges what stands under the target's name while a run is being taken back.
#[must_use]
pub fn withdraw_verdict(
    intent: Option<&Intent>,
    tombstone: &Tombstone,
    target: &TableName,
    found: Option<&LoadedTable>,
) -> WithdrawVerdict {
    let Some(found) = found else { return WithdrawVerdict::TakeName };
    if found.metadata_location == tombstone.location {
        return WithdrawVerdict::Done;
    }
    let published = intent.is_some_and(|intent| intent.table.metadata_location == found.metadata_location);
    if published || found.tombstone {
        return WithdrawVerdict::Replace { expected: found.metadata_location.clone() };
    }
    if intent.is_some_and(|intent| intent.table.uuid == found.uuid) {
        return WithdrawVerdict::Modified(Problem::new(
            Code::TargetModified,
            format!("target {target}"),
            format!("it was changed after it was published; it points at {}", found.metadata_location),
            "the table stays; undo the later commits, or drop it yourself",
        ));
    }
    if defects::is(Defect::WithdrawForeign) {
        return WithdrawVerdict::Replace { expected: found.metadata_location.clone() };
    }
    WithdrawVerdict::NotOurs
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: u64 = 3_600_000;

    #[test]
    fn a_tombstone_stands_until_no_registration_can_be_under_way() {
        let until = |committed_at, all_answered| tombstone_until(committed_at, all_answered, HOUR, TOMBSTONE_MILLIS);
        assert_eq!(until(Some(HOUR - 1_000), true), HOUR - 1_000 + TOMBSTONE_MILLIS);
        assert!(until(Some(0), true) < HOUR, "it was published long ago: its name is free at once");
        assert_eq!(until(Some(0), false), HOUR + TOMBSTONE_MILLIS, "the tombstone itself may come late");
        assert_eq!(until(None, true), HOUR + TOMBSTONE_MILLIS, "it was never found published");
        assert_eq!(until(Some(2 * HOUR), true), HOUR + TOMBSTONE_MILLIS, "another node's clock is ahead");
    }

    #[test]
    fn a_successor_drops_a_tombstone_only_when_no_drop_of_its_holder_can_be_under_way() {
        let turn = |intended_at, waited: u64| turn_at(HOUR, intended_at, intended_at + waited, TOMBSTONE_MILLIS);
        for waited in [0, TOMBSTONE_MILLIS, HOUR] {
            assert_eq!(turn(HOUR - 120_000, waited), DropTurn::Successor);
        }
        for intended_at in [HOUR - 1, HOUR, 24 * HOUR] {
            assert_eq!(turn(intended_at, 0), DropTurn::Holder);
            assert_eq!(turn(intended_at, TOMBSTONE_MILLIS), DropTurn::Nobody);
            assert_eq!(turn(intended_at, 2 * TOMBSTONE_MILLIS), DropTurn::Successor);
        }
    }
}
