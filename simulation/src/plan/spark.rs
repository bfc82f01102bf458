//! Seeds whose policies give their tables to Spark. Only Spark can read some of the tables.

use std::time::Duration;

use skein_testing::scripted::{Arrival, Weather};

use super::{Draw, Fault, Order, Plan, Planned, Wish, lives};

/// Seeds from this one on have Spark.
pub(crate) const FIRST_SEED: u64 = 6_000_000_000;
/// One seed in so many does not follow its tables, so that the auditor judges it too.
pub(super) const UNFOLLOWED_EACH: u64 = 3;
/// The faults that must take effect in a run over many such seeds.
pub(crate) const FAULTS: [&str; 13] = [
    "spark-away",
    "spark-refuses",
    "spark-slow",
    "spark-answer-lost",
    "spark-late",
    "spark-loses-row",
    "spark-doubles-row",
    "spark-changes-row",
    "staging-throttles",
    "death-during-statement",
    "process killed",
    "operator: cancel",
    "operator: rollback",
];
/// The situations that must come up in it.
pub(crate) const SITUATIONS: [&str; 12] = [
    "range of Spark read",
    "export read",
    "export read by a later stage",
    "statement abandoned",
    "late statement applied",
    "late statement refused",
    "staging table collected",
    "batch lent",
    "work stolen",
    "planned again",
    "round committed",
    "table handed over",
];

/// Gives all tables to Spark, and adds its faults.
pub(super) fn apply(plan: &mut Plan, draw: &mut Draw) {
    // The plain seeds cover the wait for an upgrade.
    plan.faults.retain(|planned| !matches!(planned.fault, Fault::OtherVersion { .. }));
    // In half of the seeds the fleet is well enough to run many statements.
    if draw.chance(50) {
        plan.faults.retain(|planned| planned.fault.machines().is_empty());
    }
    for policy in 0..plan.policies.len() {
        let has_opaque_tables = may_be_opaque(plan, policy) && draw.chance(50);
        let planned = &mut plan.policies[policy];
        planned.spark_range = Some(draw.one_of(&["1KiB", "1KiB", "128MiB", "4GiB"]));
        for table in &mut planned.tables {
            table.is_opaque = has_opaque_tables && draw.chance(75);
            if !planned.follows && !planned.recipe.keep_one && draw.chance(70) {
                table.partitions = Some(draw.one_of(&[2, 3, 4]));
            }
        }
        if draw.chance(30) {
            let at = planned.at + draw.millis(500, 4_000);
            let wish = Wish::Act("cancel", policy, draw.index(planned.tables.len()));
            plan.orders.push(Order { at, machine: draw.index(plan.machines), wish });
        }
    }
    // Few statements run while machines are down, so Spark's faults outlast the others.
    let lasts = plan.ends() + draw.millis(2_000, 8_000);
    let mut add = |weather, per_mille| {
        plan.faults.push(Planned {
            number: 0,
            at: Duration::ZERO,
            lasts,
            fault: Fault::Weather { weather, per_mille },
        });
    };
    for weather in Weather::OF_SPARK {
        if draw.chance(50) {
            add(weather, draw.one_of(&[60, 150, 300]));
        }
    }
    // Slow statements meet more deaths and requests.
    if draw.chance(50) {
        add(Weather::SparkSlow, 700);
    }
    plan.put_in_order();
}

fn may_be_opaque(plan: &Plan, policy: usize) -> bool {
    match plan.policies[policy].arrival {
        Arrival::Alone | Arrival::Merged => true,
        Arrival::Adopted => false,
        // Each change replaces an opaque partition, and Skein pauses for good if its rows share a file with the owners'.
        Arrival::Change(_) => !lives::has_mixed_files(plan, policy),
    }
}
