//! Plans and samples for the unit tests. The planner is the real one, and a test says which rows fail.

use std::sync::Arc;

use skein_model::plan::trial::{MASKED, RowFate, TrialResult, TrialRow};
use skein_model::plan::{Plan, Planned};
use skein_model::source::SourceColumn;
use skein_planner::samples;
use skein_policy::Policy;

use crate::verify::Sample;

/// A policy with these lines in its `spec`.
pub(crate) fn policy(rules: &str) -> Policy {
    samples::policy(&format!("  {}\n", rules.replace('\n', "\n  ")))
}

/// The plan of a table with these columns, such as `id int; x string`, and the partition column `dt`.
pub(crate) fn plan(policy: &Policy, columns: &str) -> Plan {
    let mut inspection = samples::inspection();
    let own = columns.split("; ").map(|column| {
        let (name, data_type) = column.split_once(' ').unwrap();
        SourceColumn { name: name.to_owned(), data_type: data_type.parse().unwrap(), partition: false }
    });
    inspection.columns.retain(|column| column.partition);
    inspection.columns.splice(0..0, own);
    inspection.inputs.reading = policy.spec.source.reading_of(&inspection.dataset);
    let known = samples::ready("");
    match skein_planner::plan(policy, known.migration, known.generation, &known.target.name, &inspection) {
        Planned::Ready(plan) => *plan,
        Planned::Refused(refusal) => panic!("{:?}", refusal.problems),
    }
}

/// A whole table of rows that pass. Values are separated by `|`, and `NULL` is null.
pub(crate) fn sample(plan: Plan, rows: &[&str]) -> Sample {
    let mut result = TrialResult { is_whole: true, ..TrialResult::default() };
    for text in rows {
        result.read += 1;
        let values = text.split('|').chain(["2024-01-01"]).zip(&plan.source.columns);
        let before = values.map(|(value, column)| match value {
            "NULL" => None,
            _ if plan.masking.hides(&column.name) => Some(MASKED.to_owned()),
            _ => Some(value.to_owned()),
        });
        result.rows.push(TrialRow {
            file: "part-0".to_owned(),
            row: result.read,
            before: before.collect(),
            after: Vec::new(),
            fate: RowFate::Written,
            reason: None,
            failing_column: None,
        });
    }
    Sample { plan: Arc::new(plan), result }
}

/// A sample whose `failing` rows break the rule of a target column, or else a row check.
pub(crate) fn broken_sample(plan: Plan, passing: &[&str], failing: &[&str], column: Option<&str>) -> Sample {
    let mut sample = sample(plan, &[passing, failing].concat());
    for row in &mut sample.result.rows[passing.len()..] {
        row.fate = RowFate::Stops;
        row.reason = Some("it breaks a rule".to_owned());
        row.failing_column = column.map(str::to_owned);
        sample.result.broken += 1;
    }
    sample
}
