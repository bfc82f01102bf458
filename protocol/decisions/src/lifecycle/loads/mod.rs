//! A table's own record of the migrations that have loaded rows into it. The record outlives their ledgers, and keeps a run
//! without that state from appending a source for the second time.
//!
//! For example, a table has these properties, and a new ledger knows none of the three migrations:
//!
//! ```text
//! skein.migration = A                skein.loaded-from.A = /exports/jan
//! skein.change.B  = 1                skein.loaded-from.B = /exports/feb
//! skein.change.C  = 1 rolled back    skein.loaded-from.C = /exports/mar
//! ```
//!
//! An append of `/exports/jan`, `/exports/feb/dt=1` or `/exports` is refused. One of `/exports/mar` or `/exports/apr` goes ahead.
//! The record also has the fingerprints of a few files, by which January is recognised after its folder has moved.
//! Upserts and replacements of partitions always go ahead, because repeating them doubles nothing.

use std::borrow::Borrow;
use std::collections::BTreeMap;

use skein_ledger::protection::WritingPolicy;
use skein_ledger::{Migration, State};
use skein_model::ids::MigrationId;
use skein_model::lifecycle::{LocationKey, Ownership, TargetFile};
use skein_model::plan::change::{ChangeMode, MARKER_PREFIX, marker_property};
use skein_model::plan::{Plan, PlanKind, loaded_from};
use skein_model::problem::{Code, Problem};

use super::commit::ROLLED_BACK;

/// Releases before stored format 10 recorded no sources. A person can state those of all such loads in this property.
const EARLIER_LOADS: &str = "skein.loaded-from.earlier";
/// The value by which a person says that a load has no rows in common with any other.
const NONE: &str = "none";

/// The property that a commit of `plan` sets, unless the table has it already.
#[must_use]
pub fn record(plan: &Plan, table: &Ownership) -> Option<(String, String)> {
    if !matches!(plan.kind(), PlanKind::FirstCopy | PlanKind::Update(_)) {
        return None;
    }
    let property = loaded_from::property(plan.migration);
    let recorded = table.properties.get(&property).map_or("", String::as_str);
    let value = loaded_from::value(plan, recorded);
    (value != recorded && recorded != NONE).then_some((property, value))
}

/// The migrations of any ledger that have changed the table, and whose rows are still there. The owners can undo a rollback, so a
/// migration also counts if it has written one of the `live` files.
#[must_use]
pub fn guests(table: &Ownership, live: &[TargetFile]) -> Vec<MigrationId> {
    let mut guests = Vec::new();
    for (name, marker) in &table.properties {
        let Some(guest) = name.strip_prefix(MARKER_PREFIX).and_then(|id| id.parse().ok()) else { continue };
        if !marker.ends_with(ROLLED_BACK) || live.iter().any(|file| file.is_written_by(guest)) {
            guests.push(guest);
        }
    }
    guests
}

fn creator(table: &Ownership) -> Option<MigrationId> {
    table.properties.get("skein.migration")?.parse().ok()
}

/// Checks a first plan: it has the approval of each table that it writes, and repeats no load.
///
/// # Errors
/// `FORBIDDEN`, or `TARGET_COLLISION` with the earlier load.
pub fn admit(state: &State, policy: &skein_policy::Policy, plan: &Plan) -> Result<(), Problem> {
    let new_table = Ownership::default();
    let table = plan.change.as_ref().map_or(&new_table, |change| &change.base.ownership);
    check_approval(state, WritingPolicy::of(policy), plan, table)?;
    check_repetition(state, plan, table)
}

/// The same before a commit, with the table and the policy as they are then.
///
/// # Errors
/// As for [`admit`].
pub fn check(state: &State, plan: &Plan, table: &Ownership) -> Result<(), Problem> {
    if !plan.kind().is_round()
        && let Some(record) = state.policies().get(&plan.policy)
    {
        check_approval(state, WritingPolicy::of_record(record)?, plan, table)?;
    }
    check_repetition(state, plan, table)
}

fn check_approval(state: &State, writer: WritingPolicy<'_>, plan: &Plan, table: &Ownership) -> Result<(), Problem> {
    let marked: Vec<MigrationId> = creator(table).into_iter().chain(guests(table, &[])).collect();
    let of_source = |problem: Problem| problem.of(&plan.source.dataset);
    state.check_writer(writer, &plan.target.connection, &plan.target.name, &marked).map_err(of_source)?;
    let Some(rejects) = &plan.rejects else { return Ok(()) };
    state.check_writer(writer, &rejects.target.connection, &rejects.target.name, &[]).map_err(of_source)
}

/// Refuses a change that repeats a load which the ledger is unaware of.
fn check_repetition(state: &State, plan: &Plan, table: &Ownership) -> Result<(), Problem> {
    let Some(change) = &plan.change else { return Ok(()) };
    let is_first = !plan.kind().is_round();
    if is_first && guests(table, &[]).contains(&plan.migration) {
        return Err(marker_is_taken(plan));
    }
    if change.mode != ChangeMode::Append || !is_first && !matches!(plan.kind(), PlanKind::Update(_)) {
        return Ok(());
    }
    let mut fingerprints = BTreeMap::new();
    for other in creator(table).into_iter().chain(guests(table, &change.files)) {
        // Two policies of one ledger may append parts of one source. The second plan warns of that.
        if state.migration(other).is_some_and(Migration::is_settled) {
            continue;
        }
        let mut property = loaded_from::property(other);
        if is_first && !table.properties.contains_key(&property) {
            property = EARLIER_LOADS.to_owned();
        }
        let (files, locations) = match table.properties.get(&property) {
            Some(recorded) => loaded_from::split(recorded),
            None if is_first => return Err(maybe_loaded_before(plan)),
            None => continue,
        };
        if let Some(location) = locations.iter().find(|location| overlaps_a_source(plan, location)) {
            return Err(loaded_before(plan, &property, location));
        }
        let origin = locations.first().copied().unwrap_or_default();
        fingerprints.extend(files.into_iter().map(|file| (file, (other, origin))));
    }
    if fingerprints.is_empty() {
        return Ok(());
    }
    for file in plan.source.files.iter() {
        if let Some((other, origin)) = fingerprints.get(loaded_from::fingerprint(file.clone()).as_str()) {
            let what = format!("the same file {} from {origin}", file.path);
            return Err(loaded_before(plan, &loaded_from::property(*other), &what));
        }
    }
    Ok(())
}

/// Why a published migration with these `rules` must stop: another ledger has since loaded the same source, perhaps with files that
/// the next round would add again. `new` are the table's files that the migration's index does not have.
#[must_use]
pub fn rival(state: &State, rules: &Plan, table: &Ownership, new: &[TargetFile]) -> Option<String> {
    for other in guests(table, new) {
        let could_double = match rules.change_mode() {
            None | Some(ChangeMode::Append) => true,
            // A replacement may follow another ledger's load, whose rows it has displaced.
            Some(ChangeMode::ReplacePartitions) => new.iter().any(|file| file.is_written_by(other)),
            Some(ChangeMode::Upsert) => false,
        };
        if !could_double || state.migration(other).is_some() {
            continue;
        }
        let property = loaded_from::property(other);
        let (_, locations) = loaded_from::split(table.properties.get(&property).map_or("", String::as_str));
        if let Some(location) = locations.into_iter().find(|location| overlaps_a_source(rules, location)) {
            return Some(format!(
                "another run of Skein has loaded {location} into it too, so a sync could double rows. Continue with that run, or \
                 roll it back. If the two runs copy different rows, set the table's property {property} to `{NONE}`"
            ));
        }
    }
    None
}

fn overlaps_a_source(plan: &Plan, location: &str) -> bool {
    let loaded = LocationKey::of(location);
    let loaded: &str = loaded.borrow();
    plan.sources().iter().any(|source| {
        let source = LocationKey::of(&source.location);
        let source: &str = source.borrow();
        source.starts_with(loaded) || loaded.starts_with(source)
    })
}

fn collision(plan: &Plan, why: String, next: String) -> Problem {
    Problem::new(Code::TargetCollision, format!("target {}", plan.target.name), why, next).of(&plan.source.dataset)
}

fn loaded_before(plan: &Plan, property: &str, source: &str) -> Problem {
    let why = format!(
        "another run of Skein has loaded {source} into it. This run does not know which files that one copied, so an append could \
         double their rows"
    );
    let next = format!(
        "continue that run, with its source path and its fleet or state folder (`skein copy --state`), or set target.ifExists to \
         upsert. If the table has \
         none of the rows that you are appending, set its property {property} to `{NONE}`, then retry"
    );
    collision(plan, why, next)
}

fn maybe_loaded_before(plan: &Plan) -> Problem {
    let why = "an earlier release of Skein has loaded rows into it without recording their source, so an append could double them";
    let next = format!(
        "if that was this source, continue with that run's fleet or state folder (`skein copy --state`). Otherwise set the table's \
         property {EARLIER_LOADS} to the locations of the earlier sources, one a line, or to `{NONE}`; then retry"
    );
    collision(plan, why.to_owned(), next)
}

fn marker_is_taken(plan: &Plan) -> Problem {
    let why = format!(
        "its property {} marks a commit that this ledger has not recorded. The ledger was restored from a backup, or another ledger \
         has a migration with the same id",
        marker_property(plan.migration)
    );
    let next = "nothing was committed now. If the table lacks this source's rows, cancel the migration and apply the policy under \
                another name, or run `skein copy --state` with a new folder";
    collision(plan, why, next.to_owned())
}

#[cfg(test)]
mod tests;
