//! Describes a problem to a model: the rule that fails and the forms of the values, but no value of any row.

use std::cmp::Reverse;

use itertools::Itertools;
use skein_model::plan::Origin;
use skein_model::plan::trial::{RowFate, TrialRow};
use skein_model::problem::{Code, ProblemKind};
use skein_model::shown::{FORM_LEGEND, shortened};
use skein_policy::Policy;

use super::{is_withheld, may_shift_withheld_values};
use crate::values::visible_form;
use crate::verify::{Obstacle, Sample};

const MAX_FORMS: usize = 5;
const MAX_TEXT_CHARS: usize = 600;

/// Messages about rows are rebuilt from the plan, and never filtered.
pub(crate) fn without_values(obstacle: &Obstacle, policy: &Policy) -> String {
    let Obstacle { problem, columns, sample } = obstacle;
    match (problem.code, problem.kind()) {
        (Code::PolicyInvalid | Code::ColumnMissing | Code::ColumnExists | Code::RuleInapplicable, _) => {
            shortened(&problem.brief(), MAX_TEXT_CHARS)
        }
        (code @ (Code::CastFailed | Code::ExpressionFailed), kind) => {
            let failing = match (kind, sample) {
                (Some(ProblemKind::ColumnFails { column }), Some(sample)) => failing_rule(sample, &column, policy),
                _ => None,
            };
            let how = if code == Code::CastFailed {
                "some values do not fit their type"
            } else {
                "an expression fails on some rows"
            };
            failing.map_or_else(|| how.to_owned(), |failing| format!("{how} in {failing}"))
        }
        (Code::CheckFailed, Some(ProblemKind::ExampleFails { column, .. })) => {
            let known = column.filter(|name| columns.iter().any(|column| column.name == *name));
            let column = known.map_or_else(|| "a column".to_owned(), |name| format!("column {name}"));
            format!("the result contradicts the owner's example row in {column}")
        }
        (Code::CheckFailed, _) => "a row check is false for some rows".to_owned(),
        (code, _) => format!("the table has the problem {code}"),
    }
}

/// The rule that makes the target column `name`, and the forms of its inputs in the rows that fail and that pass.
fn failing_rule(sample: &Sample, name: &str, policy: &Policy) -> Option<String> {
    let plan = &sample.plan;
    let target = plan.target.columns.iter().find(|column| column.name == name)?;
    let data_type = &target.data_type;
    let mut text = match &target.origin {
        Origin::Source { column } => format!("the rule: cast {column} to {data_type}"),
        Origin::Computed { sql, replaces } => {
            let column = replaces.as_deref().unwrap_or(name);
            format!("the rule: compute {column} of type {data_type} as {}", shortened(sql, MAX_TEXT_CHARS))
        }
        Origin::Constant { .. } | Origin::Table => return None,
    };
    if may_shift_withheld_values(sample, policy) {
        return Some(text);
    }
    let mut has_forms = false;
    for at in sample.inputs_of(name) {
        let column = &plan.source.columns[at].name;
        if plan.masking.hides(column) || is_withheld(policy, column) {
            continue;
        }
        let failing = forms(sample.offenders().filter(|row| row.failing_column.as_deref() == Some(name)), at);
        let passing = forms(sample.result.rows.iter().filter(|row| row.fate == RowFate::Written), at);
        for (outcome, forms) in [("fail", failing), ("pass", passing)] {
            if !forms.is_empty() {
                text = format!("{text}. Values of {column} that {outcome} have the form {}", forms.join(" or "));
                has_forms = true;
            }
        }
    }
    Some(if has_forms { format!("{text} {FORM_LEGEND}") } else { text })
}

/// The most frequent forms of a source column in these rows.
fn forms<'a>(rows: impl Iterator<Item = &'a TrialRow>, at: usize) -> Vec<String> {
    let counted = rows.filter_map(|row| row.before[at].as_deref()).map(visible_form).sorted().dedup_with_count();
    counted.sorted_by_key(|(count, _)| Reverse(*count)).take(MAX_FORMS).map(|(_, form)| form).collect()
}
