//! Which changes of a followed table's policy need an approval.

use std::collections::BTreeMap;

use skein_model::lifecycle::SourceListing;
use skein_model::plan::{Plan, Planned};
use skein_planner::samples::{inspection, planned, policy};

use crate::lifecycle::{rules, rules_change};

/// The plan of a table without a `tinyint` column.
fn followed(spec: &str) -> Plan {
    let spec = format!("  {spec}\n");
    let mut table = inspection();
    table.columns.retain(|column| column.name != "Ti");
    let Planned::Ready(mut plan) = planned(&spec, &table) else { panic!("{spec} is refused") };
    rules::mark(&mut plan, &policy(&spec), &SourceListing::default(), &BTreeMap::new());
    *plan
}

fn alters_nothing(before: &str, after: &str) -> bool {
    let approved = rules::of(&followed(before));
    let new = followed(after);
    assert!(rules_change::compare(&approved, &new, true).unwrap().by_policy);
    rules_change::alters_nothing(&approved, &new, &policy(&format!("  {after}\n")))
}

#[test]
fn a_type_rule_for_a_type_that_the_table_lacks_alters_nothing() {
    let rule = "schema: { types: { tinyint: bigint } }";
    let exception = format!("exceptions: [{{ datasets: [music.plays], {rule} }}]");
    assert!(alters_nothing("", rule) && alters_nothing(rule, "") && alters_nothing("", &exception));
}

#[test]
fn any_other_revision_counts_even_if_no_row_changes() {
    for spec in [
        "schema: { mask: [{ column: c, with: redact }] }",
        "schema: { types: { timestamp: timestamptz } }",
        "schema: { mask: [{ column: absent, with: redact, ifMissing: skip }] }",
        "schema: { drop: [{ column: absent, ifMissing: skip }], types: { tinyint: bigint } }",
        "validate: { anomalies: pause }",
        "filter: i > 1",
        "validate: { checks: [{ sql: count(*) > 1 }] }",
        "validate: { final: [count, checksum, minmax] }",
        "validate: { tolerances: { onlyNulls: [music.plays.i] } }",
        "validate: { witness: { connection: hs2 } }",
        "target: { connection: lake, zstdLevel: 9 }",
        "target: { connection: lake, tableProperties: { tier: gold } }",
    ] {
        assert!(!alters_nothing("", spec), "adding {spec}");
        assert!(!alters_nothing(spec, ""), "removing {spec}");
    }
}
