//! Seeds in which every kind of policy lives its whole life. They are live seeds whose policies merge, reject, adopt, rename, or
//! change tables that others keep writing.

use std::time::Duration;

use skein_model::ids::TableName;
use skein_model::plan::change::ChangeMode;
use skein_testing::scripted::{Arrival, ForeignCommit, Recipe, Weather};

use super::{Draw, Fault, Order, Plan, Planned, PolicyPlan, SourceChange, Wish, live};

/// Seeds from this one on have every kind of policy.
pub(crate) const FIRST_SEED: u64 = 4_000_000_000;
/// From this one on, the catalog chooses the locations of tables.
pub(crate) const FIRST_PLACED_SEED: u64 = 5_000_000_000;
/// The situations that must come up in a run over many of these.
pub(crate) const PLACED_SITUATIONS: [&str; 4] =
    ["table reserved", "placed table dropped", "round of rejects committed", "handed over: rejects"];
/// The faults that must take effect in a run over many such seeds.
pub(crate) const FAULTS: [&str; 11] = [
    "foreign-append",
    "foreign-compaction",
    "foreign-compaction-apart",
    "catalog-late",
    "catalog-applied-answer-lost",
    "operator: verify",
    "operator: repair",
    "operator: partition rollback",
    "operator: rollback",
    "operator: cutover",
    "operator: revert",
];
/// The situations that must come up in it.
pub(crate) const SITUATIONS: [&str; 18] = [
    "late writes asked for",
    "files compacted",
    "files packed",
    "existing table changed",
    "change of an existing table undone",
    "round of rejects committed",
    "table of rejects removed",
    "adopted files published",
    "names swapped",
    "names swapped back",
    "swap of names interrupted",
    "handed over: merge",
    "handed over: append",
    "handed over: replacePartitions",
    "handed over: upsert",
    "handed over: rejects",
    "handed over: adopt",
    "source retired",
];
const ARRIVALS: [Arrival; 7] = [
    Arrival::Alone,
    Arrival::Alone,
    Arrival::Adopted,
    Arrival::Merged,
    Arrival::Change(ChangeMode::Append),
    Arrival::Change(ChangeMode::ReplacePartitions),
    Arrival::Change(ChangeMode::Upsert),
];
const LAST_MILLIS: u64 = 20_000;

/// Gives each policy of a plan its kind, makes it live, and adds the owners of existing tables.
pub(super) fn apply(plan: &mut Plan, draw: &mut Draw) {
    plan.policies.iter_mut().for_each(|policy| choose_kind(policy, draw));
    if plan.places_tables {
        for policy in &mut plan.policies {
            policy.renames = false;
            if policy.arrival == Arrival::Adopted {
                policy.arrival = Arrival::Alone;
            }
        }
    }
    live::enliven(plan, draw);
    plan.ends_with_cutovers = true;
    for policy in 0..plan.policies.len() {
        fit_tables(&mut plan.policies[policy], draw);
        if let Arrival::Change(_) = plan.policies[policy].arrival {
            add_owners(plan, policy, draw);
        }
        if draw.chance(30) {
            let (table, at) = (draw.index(plan.policies[policy].tables.len()), draw.millis(3_000, LAST_MILLIS));
            for (action, at) in [("rollback", at), ("retry", at + draw.millis(500, 4_000))] {
                plan.orders.push(Order {
                    at,
                    machine: draw.index(plan.machines),
                    wish: Wish::Act(action, policy, table),
                });
            }
        }
    }
    // The usual weather is over before most cut-overs.
    for weather in [Weather::CatalogLate, Weather::CatalogAppliedAnswerLost, Weather::CatalogConflict] {
        if draw.chance(50) {
            let fault = Fault::Weather { weather, per_mille: 400 };
            plan.faults.push(Planned {
                number: 0,
                at: draw.millis(4_000, LAST_MILLIS),
                lasts: draw.millis(3_000, 9_000),
                fault,
            });
        }
    }
    plan.put_in_order();
}

fn choose_kind(policy: &mut PolicyPlan, draw: &mut Draw) {
    policy.arrival = draw.one_of(&ARRIVALS);
    policy.renames = matches!(policy.arrival, Arrival::Alone | Arrival::Adopted) && draw.chance(70);
    policy.has_check = true;
    policy.compact_at = (!policy.priority.is_multiple_of(3)).then_some(3);
    let recipe = &mut policy.recipe;
    match policy.arrival {
        Arrival::Alone => {}
        Arrival::Adopted => *recipe = Recipe::default(),
        // The world judges each table of a merge by itself.
        Arrival::Merged => recipe.keep_one = false,
        Arrival::Change(mode) => {
            recipe.add.clear();
            recipe.rename.clear();
            recipe.keep_one &= mode != ChangeMode::Upsert;
        }
    }
    // A rejected row would take its key's other rows with it, which the world's model of an upsert does not know.
    if !matches!(policy.arrival, Arrival::Adopted | Arrival::Change(ChangeMode::Upsert)) && draw.chance(45) {
        *recipe = Recipe { add: Vec::new(), rename: Vec::new(), rejects_below: Some(3), ..recipe.clone() };
    }
}

fn fit_tables(policy: &mut PolicyPlan, draw: &mut Draw) {
    let (first, name) = (policy.tables[0].partitions, policy.name());
    for table in &mut policy.tables {
        match policy.arrival {
            Arrival::Merged => (table.target, table.partitions) = (TableName::new("new", name.clone()), first),
            _ => table.target = TableName::new("new", table.name.table.clone()),
        }
        if policy.arrival == Arrival::Change(ChangeMode::Upsert) {
            table.partitions = None;
        }
        if let Arrival::Change(_) = policy.arrival {
            let near = table.files.iter().flatten().next().map_or(0, |value| value - value % 100);
            // Each file has the key of some source rows, with an id that wins or loses, and a key of its own.
            let file = |file: u64| vec![near + file * 100 + draw.one_of(&[0, 1, 8]), near + file * 100 + 50];
            table.existing = Some((0..3).map(file).collect());
        }
    }
}

/// Whether the owners of a policy's targets compact their own rows into one file with Skein's.
pub(crate) fn has_mixed_files(plan: &Plan, policy: usize) -> bool {
    let mixes_rows = |planned: &Planned| match planned.fault {
        Fault::Foreign { policy: of, commit, .. } => of == policy && commit == ForeignCommit::Compact,
        _ => false,
    };
    matches!(plan.policies[policy].arrival, Arrival::Change(_)) && plan.faults.iter().any(mixes_rows)
}

/// Lets the owners of a policy's targets add rows of their own and compact, in place of changing Skein's rows.
fn add_owners(plan: &mut Plan, policy: usize, draw: &mut Draw) {
    let planned = &mut plan.policies[policy];
    // Skein pauses for good when it must replace rows in a file that also has rows of others.
    let mixes = draw.chance(30);
    if mixes {
        planned.recipe = Recipe { drop_duplicates: false, keep_one: false, ..planned.recipe.clone() };
        plan.ends_with_damage = false;
        // Without those rules, an append asks about two files with the same rows.
        for table in &mut planned.tables {
            let mut earlier: Vec<u64> = Vec::new();
            for file in &mut table.files {
                file.retain(|value| !earlier.contains(value));
                earlier.extend(file.iter());
            }
        }
    }
    let compaction = if mixes { ForeignCommit::Compact } else { ForeignCommit::CompactApart };
    plan.faults.retain(|one| !(mixes && matches!(one.fault, Fault::Rot { policy: of, .. } if of == policy)));
    for one in &mut plan.faults {
        match &mut one.fault {
            Fault::Foreign { policy: of, commit, .. } if *of == policy && *commit != ForeignCommit::Expire => {
                *commit = compaction
            }
            Fault::Source { policy: of, change, .. } if *of == policy && mixes => *change = SourceChange::Append,
            _ => {}
        }
    }
    for (table, source) in planned.tables.iter().enumerate() {
        let near = source.existing.iter().flatten().flatten().next().map_or(0, |value| value - value % 100);
        for turn in 0..draw.below(5) {
            // The first has a key that the source may have too, and that the table has not.
            let value = if turn == 0 { near + 300 + draw.one_of(&[0, 8]) } else { near + 1_000 + turn * 10 };
            let fault = Fault::Foreign { policy, table, commit: ForeignCommit::Append(value) };
            plan.faults.push(Planned { number: 0, at: draw.millis(0, LAST_MILLIS), lasts: Duration::ZERO, fault });
        }
    }
}
