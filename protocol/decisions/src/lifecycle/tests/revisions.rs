//! Which changes of a followed table's policy need an approval.

use std::collections::BTreeMap;

use skein_model::lifecycle::SourceListing;
use skein_model::plan::Plan;
use skein_planner::samples::{policy, ready};

use crate::lifecycle::{rules, rules_change};

const SKIPPED_DROP: &str = "schema: { drop: [{ column: absent, ifMissing: skip }] }";

fn followed(spec: &str) -> Plan {
    let spec = format!("  {spec}\n");
    let mut plan = ready(&spec);
    rules::mark(&mut plan, &policy(&spec), &SourceListing::default(), &BTreeMap::new());
    plan
}

fn needs_approval(before: &Plan, after: &Plan, is_complete: bool) -> bool {
    assert_ne!(before.follow, after.follow, "the policy has changed");
    rules_change::compare(&rules::of(before), after, is_complete).unwrap().by_policy
}

#[test]
fn a_revision_that_alters_nothing_needs_no_approval() {
    for spec in [SKIPPED_DROP, "schema: { cast: [{ column: i, type: int }] }"] {
        assert!(!needs_approval(&followed(""), &followed(spec), true), "{spec}");
        assert!(needs_approval(&followed(""), &followed(spec), false), "{spec}");
    }
}

#[test]
fn a_revision_that_alters_anything_needs_an_approval_even_if_no_row_changes() {
    for spec in [
        "schema: { mask: [{ column: c, with: redact }] }",
        "schema: { types: { timestamp: timestamptz } }",
        "filter: i > 1",
        "validate: { checks: [{ sql: count(*) > 1 }] }",
        "validate: { final: [count, checksum, minmax] }",
        "validate: { tolerances: { onlyNulls: [music.plays.i] } }",
        "validate: { witness: { connection: hs2 } }",
        "target: { connection: lake, zstdLevel: 9 }",
        "target: { connection: lake, tableProperties: { tier: gold } }",
    ] {
        assert!(needs_approval(&followed(""), &followed(spec), true), "adding {spec}");
        assert!(needs_approval(&followed(spec), &followed(""), true), "removing {spec}");
    }
    let mut with_subfolders = followed(SKIPPED_DROP);
    with_subfolders.source.reading.subfolders = true;
    assert!(needs_approval(&followed(""), &with_subfolders, true));
}
