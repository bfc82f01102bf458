//! Seeds with many small tables, which run beside the slots and share commits. Every second policy adopts its files.

use skein_testing::scripted::Recipe;

use super::{Draw, Fault, Order, Plan, Wish};

/// Seeds from this one on have small tables.
pub(crate) const FIRST_SEED: u64 = 3_000_000_000;
/// The faults that must take effect in a run over many such seeds.
pub(crate) const FAULTS: [&str; 7] = [
    "power lost",
    "crash in a disk operation",
    "catalog-late",
    "catalog-applied-answer-lost",
    "source-replace",
    "operator: rollback",
    "operator: detach",
];
/// The situations that must come up in it.
pub(crate) const SITUATIONS: [&str; 5] =
    ["commits delayed", "death of the leader", "adopted files published", "adopted files withdrawn", "table detached"];
/// Requests to detach come within this time, so that some meet faults and others a table that is not published yet.
const LAST_DETACH_MILLIS: u64 = 12_000;

/// Makes a plan's tables small, and adds adoption, requests to detach, and some that interrupt those.
pub(super) fn apply(plan: &mut Plan, draw: &mut Draw) {
    plan.has_small_tables = true;
    // The plain seeds cover the wait for an upgrade.
    plan.faults.retain(|planned| !matches!(planned.fault, Fault::OtherVersion { .. }));
    for (policy, planned) in plan.policies.iter_mut().enumerate().step_by(2) {
        (planned.adopts, planned.recipe, planned.at) = (true, Recipe::default(), planned.at / 4);
        for table in 0..planned.tables.len() {
            for _ in 0..draw.below(4) {
                let (at, machine) = (draw.millis(2_000, LAST_DETACH_MILLIS), draw.index(plan.machines));
                let wish = match draw.below(8) {
                    0 => Wish::Act(draw.one_of(&["rollback", "cancel", "pause"]), policy, table),
                    _ => Wish::Finish("detach", policy, table),
                };
                plan.orders.push(Order { at, machine, wish });
            }
        }
    }
    plan.orders.sort_by_key(|order| order.at);
}
