use serde_json::json;

use super::compare::{MergedEdit, WrittenChange, flow, written_changes};
use crate::{Policy, parse};

const MASK: &str = "schema: { mask: [{ column: email, with: redact }] }";
const OF_A: &str = "{ datasets: [d.a], extends: true, schema: { drop: [x] } }";
const OF_B: &str = "{ datasets: [d.b], extends: true, schema: { rename: [{ from: y, to: z }] } }";

fn policy(spec: &str) -> Policy {
    let text = format!(
        "apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: {{ name: p, owner: team }}\n\
         spec: {{ source: {{ connection: legacy, include: [\"d.*\"] }}, target: {{ connection: lake }}, {spec} }}"
    );
    parse(&text).unwrap_or_else(|errors| panic!("{text}\n{errors:?}"))
}

fn stored(spec: &str) -> String {
    serde_json::to_string(&policy(spec)).unwrap()
}

fn changes(before: &str, after: &str) -> Vec<String> {
    let line = |WrittenChange { path, before, after }| match (before, after) {
        (Some(before), Some(after)) => format!("~ {path} {before} -> {after}"),
        (Some(before), None) => format!("- {path} {before}"),
        (None, after) => format!("+ {path} {}", after.unwrap()),
    };
    written_changes(&stored(before), &stored(after)).into_iter().map(line).collect()
}

#[test]
fn one_new_exception_is_one_added_item_wherever_it_is_put() {
    let only_a = format!("exceptions: [{OF_A}]");
    assert_eq!(changes("", &only_a), [format!("+ spec.exceptions {OF_A}")]);
    assert_eq!(changes(&only_a, &format!("exceptions: [{OF_A}, {OF_B}]")), [format!("+ spec.exceptions {OF_B}")]);
    assert_eq!(
        changes(&only_a, &format!("exceptions: [{OF_B}, {OF_A}]")),
        [format!("+ spec.exceptions {OF_B} (before d.a)")]
    );
    assert_eq!(changes(&only_a, ""), [format!("- spec.exceptions {OF_A}")]);
}

#[test]
fn a_rule_that_an_exception_gains_is_no_removal_of_that_exception() {
    assert_eq!(
        changes(&format!("exceptions: [{OF_A}]"), &format!("exceptions: [{}]", OF_A.replace("[x]", "[x, w]"))),
        ["+ spec.exceptions[d.a].schema.drop w"]
    );
    assert_eq!(changes(MASK, &MASK.replace("redact", "hash")), ["~ spec.schema.mask[email].with redact -> hash"]);
}

#[test]
fn a_new_rule_or_section_is_shown_as_it_was_written() {
    assert_eq!(changes("", MASK), ["+ spec.schema.mask { column: email, with: redact }"]);
    for (key, value) in [
        ("follow", "{}"),
        ("follow", "{ every: 2h }"),
        ("cutover", "{ rename: true }"),
        ("spark", "{ connection: cluster }"),
        ("rejects", "{ maxPercent: 0.5 }"),
    ] {
        assert_eq!(changes("", &format!("{key}: {value}")), [format!("+ spec.{key} {value}")]);
    }
}

#[test]
fn a_value_that_leaves_its_default_names_the_default() {
    assert_eq!(changes("", "approval: { required: false }"), ["~ spec.approval.required true -> false"]);
    assert_eq!(changes("approval: { required: false }", ""), ["~ spec.approval.required false -> true"]);
}

#[test]
fn another_order_and_an_empty_list_of_gates_are_changes() {
    assert_eq!(
        changes(&format!("exceptions: [{OF_A}, {OF_B}]"), &format!("exceptions: [{OF_B}, {OF_A}]")),
        ["~ spec.exceptions d.a, d.b -> in the order d.b, d.a"]
    );
    assert_eq!(changes("cutover: {}", "cutover: { require: [] }"), ["+ spec.cutover.require []"]);
}

#[test]
fn a_string_cannot_pose_as_other_values() {
    assert_eq!(flow(&json!({ "a": "b, c: d" })).unwrap(), r#"{ a: "b, c: d" }"#);
    assert_eq!(flow(&json!("null")).unwrap(), r#""null""#);
}

fn merged(base: &str, theirs: &str, own: &str) -> (Policy, Vec<String>) {
    let merged = MergedEdit::of(&stored(base), &stored(theirs), &policy(own)).unwrap();
    assert!(!merged.undoes_nothing);
    (merged.policy, merged.overridden)
}

#[test]
fn a_merge_keeps_the_changes_of_both() {
    let with_b = format!("exceptions: [{OF_B}]");
    for (base, theirs, own, both) in [
        ("", MASK, "filter: x > 1", &*format!("{MASK}, filter: x > 1")),
        (MASK, "", &format!("{MASK}, filter: x > 1"), "filter: x > 1"),
        ("", "schema: { drop: [a] }", "schema: { drop: [b] }", "schema: { drop: [a, b] }"),
        (
            "schema: { drop: [a, b] }",
            "schema: { drop: [b] }",
            "schema: { drop: [a, b, c] }",
            "schema: { drop: [b, c] }",
        ),
        ("", &format!("exceptions: [{OF_A}]"), &with_b, &format!("exceptions: [{OF_A}, {OF_B}]")),
        // Two exceptions for one table would hide the second.
        (
            "",
            &format!("exceptions: [{{ datasets: [d.a], extends: true, {MASK} }}]"),
            &format!("exceptions: [{OF_A}]"),
            "exceptions: [{ datasets: [d.a], extends: true, schema: { drop: [x], mask: [{ column: email, with: redact }] } }]",
        ),
    ] {
        assert_eq!(merged(base, theirs, own), (policy(both), Vec::new()), "{theirs} and {own}");
    }
}

#[test]
fn a_merge_names_each_change_that_it_overrides() {
    let hashed = MASK.replace("redact", "hash");
    for (base, theirs, own, path) in [
        ("", "filter: x > 1", "filter: x > 2", "spec.filter"),
        ("", MASK, &*hashed, "spec.schema.mask[email].with"),
        (MASK, &hashed, "", "spec.schema.mask[email]"),
        ("schema: { order: [a, b] }", "schema: { order: [b, a] }", "schema: { order: [a, b, c] }", "spec.schema.order"),
    ] {
        assert_eq!(merged(base, theirs, own), (policy(own), vec![path.to_owned()]));
    }
}

#[test]
fn an_edit_that_has_the_later_changes_undoes_nothing() {
    for own in [MASK.to_owned(), format!("{MASK}, filter: x > 1")] {
        assert!(MergedEdit::of(&stored(""), &stored(MASK), &policy(&own)).unwrap().undoes_nothing);
    }
}

#[test]
fn the_base_of_an_edit_is_no_part_of_the_policy() {
    let document = stored("");
    let edit = parse(&document.replace("\"owner\":", "\"baseVersion\":3,\"owner\":")).unwrap();
    assert_eq!(edit.metadata.base_version, Some(3));
    assert_eq!(serde_json::to_string(&edit).unwrap(), document);
    assert!(crate::Revision::of(policy(""), edit).leaves(&"d.a".parse().unwrap()));
}
