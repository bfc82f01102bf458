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
//! An append of `/exports/jan`, `/exports/feb/dt=1` or `/exports` is refused. One of `/exports/mar` or `/exports/apr` goes ahead,
//! unless it has the files or the [rows](rows) of January or February. [`earlier`] compares a load with the table's earlier ones,
//! [`repeats`] compares the parts of one load, and [`merged`] the origins of a merge's sources. Upserts and replacements of
//! partitions always go ahead, because repeating them doubles nothing.

mod earlier;
mod merged;
mod repeats;
mod rows;

use std::borrow::Borrow;
use std::collections::BTreeMap;

use skein_ledger::State;
use skein_ledger::protection::WritingPolicy;
use skein_model::ids::MigrationId;
use skein_model::plan::change::{MARKER_PREFIX, marker_property};
use skein_model::plan::{Plan, PlanKind, loaded_from};
use skein_model::problem::{Code, Problem};
use skein_model::round::{LocationKey, Ownership, TargetFile};

pub use earlier::{EarlierLoad, rival};
pub use merged::MergedOrigins;
pub use repeats::check_repeats;
pub use rows::LoadedRows;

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

/// Whether another load has written one of the `files` that `own` takes for its own, as an index of release 0.6 can.
#[must_use]
pub fn has_file_of_another(table: &Ownership, own: MigrationId, files: &[TargetFile]) -> bool {
    let mut others = guests(table, files).into_iter().filter(|guest| *guest != own);
    others.any(|guest| files.iter().any(|file| file.is_written_by(guest)))
}

/// The [`guests`] with the migration that has created the table.
#[must_use]
pub fn writers(table: &Ownership, live: &[TargetFile]) -> Vec<MigrationId> {
    table.creator().into_iter().chain(guests(table, live)).collect()
}

/// Checks that a first plan has the approval of each table that it writes, and that its marker is free. Returns the loads of
/// `table` that the plan must still be [compared with](EarlierLoad::check).
///
/// `proposed` is the policy of a plan that is being made. Without it, the policy is the one that the ledger has now.
///
/// # Errors
/// `FORBIDDEN` or `TARGET_COLLISION`.
pub fn admit<'a>(
    state: &State,
    proposed: Option<&skein_policy::Policy>,
    plan: &Plan,
    table: &'a Ownership,
) -> Result<Vec<EarlierLoad<'a>>, Problem> {
    if !plan.kind().is_round() {
        let writer = match proposed {
            Some(policy) => Some(WritingPolicy::of(policy)),
            None => state.policies().get(&plan.policy).map(WritingPolicy::of_record).transpose()?,
        };
        if let Some(writer) = writer {
            check_approval(state, writer, plan, table)?;
        }
        check_marker(plan, table)?;
    }
    earlier::earlier_loads(state, plan, table)
}

fn check_approval(state: &State, writer: WritingPolicy<'_>, plan: &Plan, table: &Ownership) -> Result<(), Problem> {
    let marked = writers(table, &[]);
    let of_source = |problem: Problem| problem.of(&plan.source.dataset);
    state.check_writer(writer, &plan.target.connection, &plan.target.name, &marked).map_err(of_source)?;
    let Some(rejects) = &plan.rejects else { return Ok(()) };
    state.check_writer(writer, &rejects.target.connection, &rejects.target.name, &[]).map_err(of_source)
}

/// Whether a person has set the `skein.disjoint` property `name`.
fn is_stated(properties: &BTreeMap<String, String>, name: &str) -> bool {
    properties.get(name).is_some_and(|value| value == "true")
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

fn check_marker(plan: &Plan, table: &Ownership) -> Result<(), Problem> {
    if !guests(table, &[]).contains(&plan.migration) {
        return Ok(());
    }
    let why = format!(
        "its property {} marks a commit that this ledger has not recorded. The ledger was restored from a backup, or another ledger \
         has a migration with the same id",
        marker_property(plan.migration)
    );
    let next = "nothing was committed now. If the table lacks this source's rows, cancel the migration and apply the policy under \
                another name, or run `skein copy --state` with a new folder";
    Err(collision(plan, why, next.to_owned()))
}

#[cfg(test)]
mod tests;

pub(crate) const ROLLED_BACK: &str = " rolled back";
