//! Finds what all the rows that break a rule have in common. A shared value or form is a sign that they are valid, and not dirt.

use std::collections::BTreeSet;

use skein_expr::{Expression, Kind};
use skein_model::plan::trial::{RowFate, TrialRow};

use crate::values::{same_name, visible_form};
use crate::verify::Sample;

/// A single row shares nothing.
const MIN_ROWS: usize = 2;

/// A value or a form that all sampled offenders have in one column, and no written row.
#[derive(Debug)]
pub(super) struct SharedTrait {
    /// The source column.
    pub(super) column: String,
    /// A proposal is stored, so this has only the form of a value.
    pub(super) finding: String,
}

/// The trait of the offenders, in a column that their rule reads. A masked column has none.
pub(super) fn find(sample: &Sample) -> Option<SharedTrait> {
    let offenders: Vec<&TrialRow> = sample.offenders().collect();
    if offenders.len() < MIN_ROWS || offenders.iter().any(|row| row.failing_column != offenders[0].failing_column) {
        return None;
    }
    let inputs = match &offenders[0].failing_column {
        Some(column) => sample.inputs_of(column),
        None => inputs_of_row_checks(sample),
    };
    let columns = sample.columns();
    inputs.into_iter().filter(|at| !sample.plan.masking.hides(&columns[*at].name)).find_map(|at| {
        let what = in_column(sample, &offenders, at)?;
        let column = columns[at].name.clone();
        let sampled =
            if offenders.len() as u64 == sample.result.broken && sample.result.is_whole { "" } else { "sampled " };
        let finding = format!("all {} {sampled}rows that break the rule have {what} in {column}", offenders.len());
        Some(SharedTrait { column, finding })
    })
}

fn inputs_of_row_checks(sample: &Sample) -> Vec<usize> {
    let mut inputs = Vec::new();
    for check in &sample.plan.checks.rows {
        let sql = Expression::of_plan(&check.sql, Kind::Row).expect("the planner has parsed it");
        for column in &sample.plan.target.columns {
            if sql.columns().iter().any(|read| same_name(&read.name, &column.name)) {
                inputs.extend(sample.inputs_of(&column.name));
            }
        }
    }
    inputs
}

fn in_column(sample: &Sample, offenders: &[&TrialRow], at: usize) -> Option<String> {
    let written = sample.result.rows.iter().filter(|row| row.fate == RowFate::Written);
    let valid: BTreeSet<Option<&str>> = written.map(|row| row.before[at].as_deref()).collect();
    let first = offenders[0].before[at].as_deref();
    if offenders.iter().all(|row| row.before[at].as_deref() == first) && !valid.contains(&first) {
        return Some(match first {
            Some(value) => format!("the same value of the form {}", visible_form(value)),
            None => "null".to_owned(),
        });
    }
    let form = visible_form(first?);
    let has_form = |value: Option<&str>| value.is_some_and(|value| visible_form(value) == form);
    let is_shared = offenders.iter().all(|row| has_form(row.before[at].as_deref()));
    (is_shared && !valid.into_iter().any(has_form)).then(|| format!("values of the form {form}"))
}
