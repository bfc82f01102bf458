//! Published tables under a changed policy.

use std::collections::BTreeMap;

use skein_ledger::Migration;
use skein_ledger::scenario::Scenario;
use skein_ledger::tasks::Handover;
use skein_model::ids::Run;
use skein_model::plan::{Plan, Planned};
use skein_planner::samples::{inspection, planned, policy, ready};

use crate::index::TableIndex;
use crate::round::drift::{PublishedTable, RulesEffect, RulesInForce, purge};

const MASK: &str = "  schema: { mask: [{ column: c, with: hash }] }\n";

fn migration() -> Migration {
    let mut scenario = Scenario::default();
    let id = scenario.policy("p", &["plays"], |_| {})[0];
    let dataset = inspection().dataset;
    Migration { target: dataset.clone(), dataset, target_connection: "lake".into(), ..scenario.migration(id).clone() }
}

fn compared(first: Plan, migration: &Migration, spec: &str) -> PublishedTable {
    RulesInForce::of(first, None).compare(migration, &policy(spec), BTreeMap::new())
}

#[test]
fn a_changed_policy_says_whether_and_how_a_published_table_gets_its_rules() {
    use crate::round::drift::RulesEffect::{KeepsOldRules, NeedsSync, Rewritten, Unchanged, Updated};
    for (spec, effect, words) in [
        ("  follow: {}\n  run: { priority: 9 }\n", Unchanged, ""),
        ("  schema: { mask: [{ column: none, with: hash, ifMissing: skip }] }\n", Unchanged, ""),
        ("  follow: {}\n  filter: i < 10\n", Rewritten, "every partition is copied again"),
        ("  follow: {}\n  validate: { checks: [{ sql: count(*) > 0 }] }\n", Updated, "no row is copied"),
        ("  filter: i < 10\n", NeedsSync, "skein sync music.plays"),
        (MASK, Rewritten, "expires its earlier snapshots"),
        ("  schema: { drop: [none] }\n", KeepsOldRules, "do not fit"),
        ("  rejects: { maxPercent: 1 }\n", NeedsSync, "no row is copied"),
        ("  target: { connection: lake, partitioning: none }\n", KeepsOldRules, "another partitioning"),
        ("  target: { connection: lake, name: 'new.{table}' }\n", Unchanged, "it stays music.plays"),
    ] {
        let table = compared(ready(""), &migration(), spec);
        let said = table.warnings.concat();
        assert!(table.effect == effect && said.contains(words), "{spec}{table:#?}");
        assert_eq!(said.is_empty(), words.is_empty(), "{said}");
    }
}

#[test]
fn a_table_that_a_round_has_given_rejects_has_its_policys_rules() {
    let spec = "  rejects: { maxPercent: 1 }\n";
    let mut table = inspection();
    table.inputs.rejects = Some(table.target.clone());
    let Planned::Ready(with_rejects) = planned(spec, &table) else { panic!("the plan is refused") };
    let in_force = RulesInForce::of(ready(""), Some(TableIndex::before(&with_rejects, Run(1))));
    assert_eq!(in_force.compare(&migration(), &policy(spec), BTreeMap::new()).effect, RulesEffect::Unchanged);
}

#[test]
fn a_published_table_that_is_handed_over_keeps_its_clear_values() {
    let mut handed_over = migration();
    handed_over.following.get_or_insert_default().handover = Some(Handover {
        at_millis: 1,
        snapshot: None,
        is_renamed: false,
        probation_until: 2,
        late: 0,
        retired: None,
        is_dropped: false,
        late_files: None,
    });
    let table = compared(ready(""), &handed_over, MASK);
    assert_eq!((table.effect, &table.masked_late[..]), (RulesEffect::KeepsOldRules, &["c".to_owned()][..]));
    assert!(table.warnings[0].contains("--revert"), "{table:#?}");
}

#[test]
fn the_clear_history_of_a_table_that_0_6_has_masked_is_named_and_stays() {
    let renamed = "  schema: { rename: [{ from: c, to: d }] }\n";
    let dropped = "  schema: { drop: [c] }\n";
    let redacted = MASK.replace("hash", "redact");
    for (first, was_clear) in [("", true), (renamed, true), (dropped, false), (MASK, false), (&redacted, false)] {
        let index = TableIndex::of_first(&ready(MASK), Run(1), Vec::new());
        let rules = RulesInForce::of(ready(first), Some(index));
        let table = rules.compare(&migration(), &policy(MASK), BTreeMap::new());
        assert_eq!(table.effect, RulesEffect::Unchanged, "{first}");
        assert_eq!(table.warnings.concat().contains("expire_snapshots"), was_clear, "{first}");
        assert_eq!(purge::requests(&migration(), &rules.plan), [], "{first}");
        assert!(rules.plan.script.contains("sha2"), "{first}");
    }
}

#[test]
fn only_a_mask_that_may_hide_more_removes_the_history() {
    for (before, after, removes) in [
        ("keepLast, last: 4", "keepLast, last: 2", true),
        ("keepLast, last: 4", "hash", true),
        ("hash", "redact", true),
        ("keepLast, last: 2", "keepLast, last: 4", false),
        ("redact", "hash", false),
    ] {
        let table = compared(ready(&MASK.replace("hash", before)), &migration(), &MASK.replace("hash", after));
        assert_eq!(!table.unmasked.is_empty(), removes, "{before} to {after}");
    }
    assert_eq!(compared(ready(MASK), &migration(), "").unmasked, [""; 0]);
}

#[test]
fn a_column_that_leaves_with_its_mask_or_with_that_of_its_input_has_clear_values_in_the_history() {
    let spec = |rules: &str| format!("  schema: {{ {rules} }}\n");
    let masked = spec("mask: [{ column: c, with: redact }]");
    let derived = "compute: [{ name: d, sql: lower(c) }], drop: [c]";
    for (before, after, column) in [
        ("", format!("{masked}  exceptions: [{{ datasets: [music.plays], schema: {{ drop: [c] }} }}]\n"), "c"),
        ("", spec(&format!("{derived}, mask: [{{ column: d, with: redact }}]")), "c"),
        (derived, masked.clone(), "d"),
    ] {
        assert_eq!(compared(ready(&spec(before)), &migration(), &after).unmasked, [column], "{after}");
    }
}
