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
//!
//! If the ledger knows another load of the same source, that load's index names its partitions, and the others can be appended.

mod merged;

use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::protection::WritingPolicy;
use skein_ledger::{Migration, State};
use skein_model::hash::Hash256;
use skein_model::ids::MigrationId;
use skein_model::lifecycle::{LocationKey, Ownership, Partition, TargetFile};
use skein_model::plan::change::{ChangeMode, MARKER_PREFIX, marker_property};
use skein_model::plan::{Plan, PlanKind, Rule, loaded_from};
use skein_model::problem::{Code, Problem};

use super::TableIndex;
use super::commit::ROLLED_BACK;
pub use merged::MergedOrigins;

/// Releases before stored format 10 recorded no sources. A person can state those of all such loads in this property.
const EARLIER_LOADS: &str = "skein.loaded-from.earlier";
/// The value by which a person says that a load has no rows in common with any other.
const NONE: &str = "none";
/// The prefix of the properties by which a person says so of two particular loads.
const DISJOINT: &str = "skein.disjoint.";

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

/// The source partitions whose rows `plan` puts into the table: those that it copies, or those that a rollback brings back.
fn incoming_partitions(plan: &Plan) -> BTreeSet<&Partition> {
    match plan.kind() {
        PlanKind::Rollback { restored, .. } => {
            restored.iter().flat_map(|group| &group.sources).map(|source| &source.partition).collect()
        }
        _ => plan.source.files.partitions(),
    }
}

/// The migrations that have rows in the table, if `plan` puts source rows into it beside those rows.
fn loads_beside(plan: &Plan, table: &Ownership) -> Vec<MigrationId> {
    let adds_rows = match plan.kind() {
        PlanKind::Update(_) => true,
        PlanKind::Rollback { .. } => !incoming_partitions(plan).is_empty(),
        kind => !kind.is_round(),
    };
    match &plan.change {
        _ if !adds_rows => Vec::new(),
        None => guests(table, &[]),
        Some(change) if change.mode == ChangeMode::Append => {
            creator(table).into_iter().chain(guests(table, &change.files)).collect()
        }
        Some(_) => Vec::new(),
    }
}

/// The ledger's other migrations that may have loaded the source of `plan`. Each must pass [`check_known_load`].
#[must_use]
pub fn known_loads<'a>(state: &'a State, plan: &Plan, table: &Ownership) -> Vec<&'a Migration> {
    let mut known = Vec::new();
    for id in loads_beside(plan, table) {
        let Some(other) = state.migration(id).filter(|other| id != plan.migration && other.is_settled()) else {
            continue;
        };
        let may_overlap = table.properties.get(&loaded_from::property(id)).is_none_or(|recorded| {
            loaded_from::split(recorded).1.iter().any(|location| overlaps_a_source(plan, location))
        });
        if may_overlap {
            known.push(other);
        }
    }
    known
}

/// Refuses to copy a source partition that another migration has loaded into the table. `other` is that migration's whole index.
/// Files are not compared, because a rewritten file can have the same rows. Nor are filters, because two different ones can
/// select the same rows. A person can state in the `table` that the two loads [share no row](disjoint_property).
///
/// # Errors
/// `TARGET_COLLISION`, with the other policy.
pub fn check_known_load(plan: &Plan, other: &TableIndex, table: &Ownership) -> Result<(), Problem> {
    let is_either_an_append = [plan, &other.rules].iter().any(|one| one.change_mode() == Some(ChangeMode::Append));
    let adds_rows = matches!(plan.kind(), PlanKind::Rollback { .. }) || !plan.source.files.is_empty();
    if !is_either_an_append || !adds_rows {
        return Ok(());
    }
    let statement = disjoint_property(plan, &other.rules);
    if table.properties.get(&statement).is_some_and(|value| value == "true") {
        return Ok(());
    }
    let Some(shared) = other.rules.sources().iter().find(|source| overlaps_a_source(plan, &source.location)) else {
        return Ok(());
    };
    // Partitions can be compared only between the same tables, and not between a table and its subfolder, or its merge.
    if locations_of(plan) == locations_of(&other.rules) {
        let own = incoming_partitions(plan);
        let mut theirs = other.groups.loaded().iter().flat_map(|group| &group.sources);
        if !theirs.any(|source| own.contains(&source.partition)) {
            return Ok(());
        }
    }
    let loaded = format!(
        "policy {} has already loaded some of the same partitions of {} into it",
        other.rules.policy, shared.location
    );
    let (theirs, own) = (filters_of(&other.rules).join(" and "), filters_of(plan).join(" and "));
    if theirs.is_empty() || own.is_empty() || theirs == own {
        let next =
            "continue with that policy, or roll it back and retry. If you have changed this policy, undo that change";
        return Err(collision(plan, format!("{loaded}, so this load could double rows"), next.to_owned()));
    }
    // The rows in the table have passed the filter of the index, whatever the other policy says by now.
    let why = format!(
        "{loaded}. Those rows passed the filter [{theirs}], and this load has the filter [{own}]. A row that passes both would \
         be doubled"
    );
    let next = format!(
        "if no row can pass both of the filters that are quoted here, set the table's property {statement} to `true`, then retry \
         or resume. Otherwise change this filter, or first remove those rows: narrow the other policy's filter and sync it, or \
         roll that policy back"
    );
    Err(collision(plan, why, next))
}

/// The property that lets two loads share source partitions. Its name stands for both policies and their filters, so the
/// statement does not extend to a renamed policy or a wider filter.
fn disjoint_property(one: &Plan, other: &Plan) -> String {
    let mut loads = [one, other].map(|plan| format!("{}\0{}\0", plan.policy, filters_of(plan).join("\0")));
    loads.sort();
    format!("{DISJOINT}{}", Hash256::of(loads.concat().as_bytes()).short())
}

fn filters_of(plan: &Plan) -> Vec<&str> {
    let mut filters = Vec::new();
    for planned in &plan.rules {
        if let Rule::Filter { sql } = &planned.rule {
            filters.push(sql.as_str());
        }
    }
    filters
}

fn locations_of(plan: &Plan) -> BTreeSet<LocationKey> {
    plan.sources().iter().map(|source| LocationKey::of(&source.location)).collect()
}

/// The refusal of an append after a load of the same source whose index is lost.
#[must_use]
pub fn unreadable_load(plan: &Plan, other: &Migration) -> Problem {
    let why = format!(
        "policy {} has loaded rows into it, and the list of that load's files is lost, so an append could double them",
        other.policy
    );
    let next = format!(
        "continue with that policy, or roll it back and retry. If the two policies write different rows, set the table's \
         property {} to `{NONE}`, then retry",
        loaded_from::property(other.id)
    );
    collision(plan, why, next)
}

/// Refuses a change that repeats a load which the ledger is unaware of, or whose source has moved.
fn check_repetition(state: &State, plan: &Plan, table: &Ownership) -> Result<(), Problem> {
    if plan.change.is_none() {
        return Ok(());
    }
    let is_first = !plan.kind().is_round();
    if is_first && guests(table, &[]).contains(&plan.migration) {
        return Err(marker_is_taken(plan));
    }
    let mut fingerprints = BTreeMap::new();
    for other in loads_beside(plan, table) {
        let is_known = state.migration(other).is_some_and(Migration::is_settled);
        if is_known && other == plan.migration {
            continue;
        }
        let mut property = loaded_from::property(other);
        if is_first && !is_known && !table.properties.contains_key(&property) {
            property = EARLIER_LOADS.to_owned();
        }
        let (files, locations) = match table.properties.get(&property) {
            Some(recorded) => loaded_from::split(recorded),
            None if is_first && !is_known => return Err(maybe_loaded_before(plan)),
            None => continue,
        };
        match locations.iter().find(|location| overlaps_a_source(plan, location)) {
            // `check_known_load` compares their partitions.
            Some(_) if is_known => continue,
            Some(location) => return Err(loaded_before(plan, &property, location)),
            None => {}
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
    plan.sources().iter().any(|source| overlap(location, &source.location))
}

/// Whether one of two locations contains the other.
fn overlap(one: &str, other: &str) -> bool {
    let (one, other) = (LocationKey::of(one), LocationKey::of(other));
    let (one, other): (&str, &str) = (one.borrow(), other.borrow());
    one.starts_with(other) || other.starts_with(one)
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
