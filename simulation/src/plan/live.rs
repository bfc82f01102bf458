//! Seeds in which the tables are followed: writers change the sources, and the tables' owners commit to the targets.

use std::time::Duration;

use skein_testing::scripted::{Arrival, ForeignCommit};

use super::{Draw, Fault, Order, Plan, Planned, SourceChange, Wish};

/// Seeds from this one on are live.
pub(crate) const FIRST_SEED: u64 = 2_000_000_000;
/// The faults that must take effect in a run over many live seeds.
pub(crate) const FAULTS: [&str; 19] = [
    "target-bit-rot",
    "source-append",
    "source-add-partition",
    "source-drop-partition",
    "source-begin-overwrite",
    "source-vanish",
    "source-unreadable",
    "foreign-compaction",
    "foreign-expiry",
    "foreign-insert",
    "foreign-update",
    "catalog-late",
    "catalog-applied-answer-lost",
    "operator: sync",
    "operator: verify",
    "operator: repair",
    "operator: round rollback",
    "operator: cutover",
    "operator: revert",
];
/// The situations that must come up in it.
pub(crate) const SITUATIONS: [&str; 15] = [
    "round committed",
    "round without a snapshot",
    "planned again",
    "new table found",
    "late change of a name applied",
    "late change of a name refused",
    "target withdrawn",
    "table verified",
    "partitions rolled back",
    "quiet time begun again",
    "cut-over given up",
    "table handed over",
    "late write alerted",
    "hand-over reverted",
    "source retired",
];
/// Faults and requests are spread over so many times the usual span, so that most of them meet rounds.
const STRETCH: u32 = 2;
const LAST_WRITE_MILLIS: u64 = 16_000;

/// Makes a plan's policies follow their tables, and adds the writers.
pub(super) fn enliven(plan: &mut Plan, draw: &mut Draw) {
    // A stranger's table never goes away, and the plain seeds cover the wait for an upgrade.
    plan.faults.retain(|planned| !matches!(planned.fault, Fault::Stranger { .. } | Fault::OtherVersion { .. }));
    plan.faults.iter_mut().for_each(|planned| planned.at *= STRETCH);
    plan.orders.iter_mut().for_each(|order| order.at *= STRETCH);
    let mut add = |at, lasts, fault| plan.faults.push(Planned { number: 0, at, lasts, fault });
    for (policy, planned) in plan.policies.iter_mut().enumerate() {
        (planned.follows, planned.at) = (true, planned.at / 8);
        if draw.chance(30) {
            let comes_late = Fault::Source { policy, table: 0, change: SourceChange::VanishAndComeBack };
            add(Duration::ZERO, draw.millis(2_000, 8_000), comes_late);
        }
        for (table, source) in planned.tables.iter_mut().enumerate() {
            source.partitions = (!planned.recipe.keep_one && draw.chance(80)).then(|| draw.one_of(&[1, 2, 3]));
            for _ in 0..draw.between(2, 7) {
                use SourceChange::{AddPartition, Append, DropPartition, Overwrite, Replace};
                let change =
                    draw.one_of(&[AddPartition, AddPartition, Append, DropPartition, Overwrite, Overwrite, Replace]);
                add(
                    draw.millis(0, LAST_WRITE_MILLIS),
                    draw.millis(100, 3_000),
                    Fault::Source { policy, table, change },
                );
            }
            for _ in 0..draw.below(4) {
                use ForeignCommit::{Compact, Expire, Insert, Update};
                let commit = draw.one_of(&[Compact, Compact, Compact, Expire, Insert, Update]);
                add(draw.millis(2_000, LAST_WRITE_MILLIS), Duration::ZERO, Fault::Foreign { policy, table, commit });
            }
            for _ in 0..draw.below(4) {
                let (at, machine) = (draw.millis(2_000, LAST_WRITE_MILLIS), draw.index(plan.machines));
                plan.orders.push(Order { at, machine, wish: Wish::Sync(policy, table) });
            }
        }
    }
    finish(plan, draw);
    rot_before_cutovers(plan, draw);
    plan.ends_with_damage = draw.chance(50);
    plan.put_in_order();
}

/// Adds verifications, partial rollbacks and cut-overs. The writers know nothing of them.
fn finish(plan: &mut Plan, draw: &mut Draw) {
    for (policy, planned) in plan.policies.iter().enumerate() {
        let mut add = |draw: &mut Draw, at, name, table| {
            plan.orders.push(Order { at, machine: draw.index(plan.machines), wish: Wish::Finish(name, policy, table) });
        };
        for table in 0..planned.tables.len() {
            // A repair removes the rows of others, which the world's record would take for a loss.
            let is_merged = planned.arrival == Arrival::Merged;
            let has_foreign_rows = plan.faults.iter().any(|planned| {
                matches!(planned.fault, Fault::Foreign { policy: one, table: other, commit: ForeignCommit::Insert | ForeignCommit::Update } if one == policy && (other == table || is_merged))
            });
            let repair = if has_foreign_rows { "verify" } else { "repair" };
            for _ in 0..draw.below(3) {
                let name =
                    draw.one_of(&["verify", repair, "partition rollback", "partition removal", "round rollback"]);
                let at = draw.millis(2_000, LAST_WRITE_MILLIS);
                add(draw, at, name, table);
            }
        }
        if draw.chance(65) {
            let mut at = draw.millis(5_000, LAST_WRITE_MILLIS - 2_000);
            for turn in 0..12 {
                let name = if turn % 4 == 0 {
                    "cutover"
                } else if turn == 11 {
                    draw.one_of(&["abort", "revert", "go on"])
                } else {
                    "go on"
                };
                let table = draw.index(planned.tables.len());
                add(draw, at, name, table);
                at += draw.millis(200, 900);
            }
            if draw.chance(50) {
                let late =
                    Fault::Source { policy, table: draw.index(planned.tables.len()), change: SourceChange::Append };
                plan.faults.push(Planned { number: 0, at, lasts: Duration::ZERO, fault: late });
            }
        }
    }
}

/// Damages some tables just before their policy's first cut-over, which must then read the file whatever the source does.
fn rot_before_cutovers(plan: &mut Plan, draw: &mut Draw) {
    const LEAD: Duration = Duration::from_millis(20);
    for (policy, planned) in plan.policies.iter().enumerate() {
        let cutovers =
            plan.orders.iter().filter(|order| matches!(order.wish, Wish::Finish("cutover", of, _) if of == policy));
        if let Some(first) = cutovers.map(|order| order.at).min()
            && draw.chance(30)
        {
            let fault = Fault::Rot { policy, table: draw.index(planned.tables.len()) };
            plan.faults.push(Planned { number: 0, at: first - LEAD, lasts: Duration::ZERO, fault });
        }
    }
}
