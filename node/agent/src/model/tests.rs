use skein_model::problem::ProblemKind;

use super::*;
use crate::testing::{broken_sample, plan, policy};
use crate::verify::Obstacle;

/// The question about a table whose target column `column` fails on some rows.
fn question(rules: &str, passing: &[&str], failing: &[&str], column: &str, sends_rows: bool) -> String {
    let policy = policy(rules);
    let sample = broken_sample(plan(&policy, "x string"), passing, failing, Some(column));
    let problem = Problem::new(Code::CastFailed, "a cast", failing[0], "change it")
        .with_kind(ProblemKind::ColumnFails { column: column.to_owned() });
    let obstacle = Obstacle { problem, columns: sample.plan.source.columns.clone(), sample: Some(sample) };
    let task = without_values(&obstacle, &policy);
    let question = Question { task, policy: &policy, columns: obstacle.columns, sample: obstacle.sample.as_ref() };
    question.messages(sends_rows).pop().unwrap().1
}

fn task(question: &str) -> String {
    serde_json::from_str::<serde_json::Value>(question).unwrap()["task"].as_str().unwrap().to_owned()
}

#[test]
fn the_question_has_the_failing_rule_and_the_forms_but_no_value() {
    let rules = "schema: { cast: [{ column: x, type: date }], rename: [{ from: x, to: day }] }";
    let sent = question(rules, &["2024-01-31"], &["1.23457E+11", "45321", "45322"], "day", false);
    assert_eq!(
        task(&sent),
        "some values do not fit their type in the rule: cast x to date. Values of x that fail have the form \"99999\" or \
         \"9.99999A+99\". Values of x that pass have the form \"9999-99-99\" (digits shown as 9, letters as a)"
    );
    assert!(!sent.contains("4532"), "{sent}");
}

#[test]
fn a_failing_expression_is_sent_with_its_type() {
    let sent = question("schema: { compute: [{ name: x, sql: trim(x), type: int }] }", &[], &["1a"], "x", false);
    assert!(task(&sent).contains("compute x of type int as trim("), "{sent}");
}

#[test]
fn invisible_characters_are_escaped_in_rows_and_forms() {
    let rules = "schema: { cast: [{ column: x, type: int }] }";
    let sent = question(rules, &[], &["101\r", "1\u{a0}02\u{85}"], "x", true);
    assert!(sent.contains(r#""x":"101\r""#), "{sent}");
    assert!(sent.contains(r#""x":"1\u00a002\u0085""#), "{sent}");
    assert!(task(&sent).contains(r#""999\r""#), "{sent}");
}

#[test]
fn a_withheld_column_gives_neither_values_nor_forms() {
    for rules in [
        "schema: { compute: [{ name: y, sql: x, type: int }], drop: [x] }",
        "schema: { compute: [{ name: y, sql: x, type: int }], mask: [{ column: x, with: redact }] }",
        "schema: { compute: [{ name: y, sql: x, type: int }, { name: z, sql: x }], mask: [{ column: z, with: redact }] }",
    ] {
        let sent = question(rules, &["7"], &["123-45"], "y", true);
        assert!(task(&sent).contains("compute y of type int"), "{sent}");
        for hidden in ["123-45", "999-99", "have the form"] {
            assert!(!sent.contains(hidden), "{sent}");
        }
    }
}
