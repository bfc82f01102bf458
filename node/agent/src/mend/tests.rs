use serde_json::{Value, json};

use super::keys::RemovedRows;
use super::risks::Loss;
use super::*;
use crate::testing::{broken_sample, plan, policy, sample};

const TO_DATE: &str = "schema: { cast: [{ column: x, type: date }] }";
const TO_INT: &str = "schema: { cast: [{ column: x, type: int }] }";

fn cast(data_type: &str) -> Value {
    json!({ "op": "cast", "column": "x", "type": data_type })
}

fn skip(rule: &str, column: &str) -> Value {
    json!({ "op": "skip", "rule": rule, "column": column })
}

/// How an edit makes a table with these columns differ from a policy with these rules.
fn differences(rules: &str, columns: &str, edit: Value) -> Vec<String> {
    let before = PolicyText::of(Arc::new(policy(rules)));
    let scope = EditScope::Tables(vec![TableName::new("music", "plays")]);
    let change = PolicyChange { edits: vec![serde_json::from_value(edit).unwrap()], scope };
    let fixed = verify::lint(&before, &change).unwrap().policy;
    stated::differences(&before.policy, &fixed, &plan(&fixed, columns))
}

#[test]
fn every_other_type_than_the_stated_one_differs_from_the_policy() {
    for (stated, edit, found) in [
        ("bigint", cast("decimal(18,2)"), "decimal(18,2)"),
        ("decimal(10,2)", cast("decimal(38,15)"), "decimal(38,15)"),
        ("decimal(10,2)", cast("decimal(18,2)"), "decimal(18,2)"),
        ("int", cast("bigint"), "bigint"),
        ("int", json!({ "op": "uncast", "column": "x" }), "string"),
        ("int", json!({ "op": "compute", "column": "x", "sql": "trim(x)", "type": "double" }), "double"),
    ] {
        let rules = format!("schema: {{ cast: [{{ column: X, type: '{stated}' }}] }}");
        assert_eq!(differences(&rules, "x string", edit), [format!("x would be {found}, not {stated}")]);
    }
    let added = "schema: { add: [{ name: x, type: int }] }";
    assert_eq!(differences(added, "x bigint", skip("add", "x")), ["x would be bigint, not int"]);
}

#[test]
fn a_column_that_gets_another_name_or_is_missing_differs_from_the_policy() {
    let renamed = "schema: { rename: [{ from: usr, to: user_id }] }";
    let nested = "schema: { rename: [{ from: a.zip, to: postcode }] }";
    let collision = json!({ "op": "rename", "column": "user_id", "to": "user_id_source" });
    let in_files = json!({ "op": "renameInFiles", "column": "X", "to": "x_2" });
    let computed = json!({ "op": "compute", "column": "y", "sql": "x + 1" });
    for (rules, columns, edit, expected) in [
        (renamed, "usr int; user_id int", collision, "user_id would be named user_id_source"),
        (renamed, "x int", skip("rename", "usr"), "there would be no column user_id"),
        (renamed, "usr int; x int", json!({ "op": "drop", "column": "x" }), "there would be no column x"),
        (nested, "a struct<city:string>", skip("rename", "a.zip"), "there would be no column postcode"),
        (TO_INT, "y int", skip("cast", "x"), "there would be no column x"),
        ("", "x int; x_2 int", in_files, "X would be named x_2"),
        ("", "x int", computed, "there would be a further column y"),
    ] {
        assert_eq!(differences(rules, columns, edit), [expected]);
    }
}

#[test]
fn skipping_a_rule_that_computes_a_column_in_place_changes_its_values() {
    let edit = serde_json::from_value(skip("compute", "amount")).unwrap();
    let columns = plan(&policy(""), "amount int").source.columns;
    assert_eq!(effect::of(&edit, &columns, &Default::default()), ProposalEffect::ChangesValues);
}

#[test]
fn other_partitions_differ_from_the_policy() {
    let by_x = &format!("{TO_DATE}\ntarget: {{ connection: lake, partitioning: [{{ column: x }}] }}");
    assert_eq!(
        differences(by_x, "x string", cast("timestamp")),
        ["x would be timestamp, not date", "each timestamp of x would get its own partition"]
    );
    let by = |column: &str| json!({ "op": "partitionBy", "column": column, "transform": "month" });
    assert_eq!(differences(by_x, "x string", by("x")), ["the table would be partitioned by x_month"]);
    assert_eq!(differences("", "x string", by("")), ["the table would not be partitioned"]);
}

#[test]
fn a_fix_that_gives_the_policy_what_it_states_does_not_differ() {
    let format = json!({ "op": "cast", "column": "x", "type": "date", "format": "d/M/yyyy" });
    let many = "schema: { cast: [{ column: x, type: date }, { column: z, type: int, ifMissing: skip }], drop: [y],
        rename: [{ from: x, to: day }, { from: a.zip, to: postcode }], mask: [{ column: m, with: hash }],
        compute: [{ name: twice, sql: m * 2 }], add: [{ name: n, type: int }] }";
    let monthly = "target: { connection: lake, partitioning: [{ column: x, transform: month }] }";
    for (rules, columns, edit) in [
        (TO_DATE, "x string", format.clone()),
        (many, "x string; y int; m int; a struct<zip:int>", format),
        (monthly, "x string", cast("date")),
        ("schema: { add: [{ name: x, type: int }] }", "x int", skip("add", "x")),
    ] {
        assert_eq!(differences(rules, columns, edit), [""; 0], "{rules}");
    }
}

fn shared_by(rules: &str, passing: &[&str], failing: &[&str], column: Option<&str>) -> Option<String> {
    let sample = broken_sample(plan(&policy(rules), "x string"), passing, failing, column);
    shared::find(&sample).map(|shared| shared.finding)
}

#[test]
fn offenders_share_a_value_or_a_form_that_no_valid_row_has() {
    for (failing, expected) in [
        (&["open", "open"][..], Some(r#"the same value of the form "aaaa""#)),
        (&["2024-02-30", "2024-02-30"], Some(r#"the same value of the form "9999-99-99""#)),
        (&["45321", "45322"], Some(r#"values of the form "99999""#)),
        (&["101\r", "102\r"], Some(r#"values of the form "999\r""#)),
        (&["2024-02-30", "2024-13-01"], None),
        (&["open", "45321"], None),
        (&["open"], None),
    ] {
        let expected = expected.map(|what| format!("all 2 rows that break the rule have {what} in x"));
        assert_eq!(shared_by(TO_DATE, &["2024-01-31"], failing, Some("x")), expected);
    }
}

#[test]
fn the_offenders_of_a_row_check_share_nothing_in_a_masked_column() {
    let check = "validate: { rows: [{ sql: length(x) > 2 }] }";
    let found = shared_by(check, &["abc"], &["NULL", "NULL"], None);
    assert_eq!(found.unwrap(), "all 2 rows that break the rule have null in x");
    let masked = format!("{check}\nschema: {{ mask: [{{ column: x, with: keepLast, last: 1 }}] }}");
    assert_eq!(shared_by(&masked, &["NULL"], &["a", "a"], None), None);
}

/// The cure for a `keepOne` by `email` that removes `count` of these rows.
fn cure_of_duplicates(more_rules: &str, rows: &[&str], count: u64) -> Cure {
    let policy =
        policy(&format!("clean: [{{ keepOne: {{ key: [email], orderBy: [{{ column: seen }}] }} }}]\n{more_rules}"));
    let sample = sample(plan(&policy, "seen int; email string; name string"), rows);
    let edit = PolicyEdit::Tolerate { of: Tolerance::Removed, percent: "5".to_owned() };
    let loss = Some(Loss { what: "some rows".to_owned(), which: String::new() });
    let tolerate = Fix { loss, ..Fix::new(edit, "some rows") };
    keys::examine(&policy, &sample, RemovedRows { count, percent: 4.0 }, tolerate)
}

#[test]
fn rows_that_share_only_a_null_key_are_kept_by_a_longer_key() {
    let guests = ["1|a@x|Ann", "2|b@x|Bo", "3|NULL|Cy", "4|NULL|Di", "5|NULL|Ed"];
    for rules in ["", "schema: { mask: [{ column: email, with: hash }] }"] {
        let Cure::Edit(fix) = cure_of_duplicates(rules, &guests, 2) else { panic!("there is no fix") };
        assert_eq!(fix.edit.to_string(), "add name to the key email");
        assert!(fix.doubts[0].starts_with("all rows that keepOne would remove have null in the key email"), "{fix:?}");
    }
}

#[test]
fn null_keys_beside_true_duplicates_are_named_and_the_key_stays() {
    let rows = ["1|a@x|Ann", "2|a@x|Ann", "3|NULL|Cy", "4|NULL|Di"];
    let Cure::Edit(fix) = cure_of_duplicates("", &rows, 2) else { panic!("there is no fix") };
    assert_eq!(fix.edit.to_string(), "tolerate up to 5 % duplicates");
    assert!(fix.doubts[0].starts_with("2 rows have null in the key email"), "{fix:?}");
}

#[test]
fn null_keys_that_only_the_order_tells_apart_go_to_a_person() {
    let rows = ["1|a@x|Ann", "2|NULL|guest", "3|NULL|guest"];
    let Cure::Ask { cause, next } = cure_of_duplicates("", &rows, 1) else { panic!("there is a fix") };
    assert!(cause.contains("have null in the key email"), "{cause}");
    assert!(next.starts_with("to keep these rows"), "{next}");
}
