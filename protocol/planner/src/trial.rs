//! The second half of planning: which trials a plan needs on real rows, and what their answers mean for it.

use std::collections::BTreeMap;

use skein_model::data_plane::Failure;
use skein_model::note::{Notes, TrialNote};
use skein_model::plan::change::ChangeMode;
use skein_model::plan::trial::{ExampleRow, Trial, TrialResult};
use skein_model::plan::{Conversion, Origin, Plan, Planned, Refusal, Rule, SparkRole};
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_policy::{DefaultValue, Example, Policy};

use super::columns::same_name;
use super::{existing, script};

/// The examples that are about a plan, each with its number in the policy.
fn examples<'a>(policy: &'a Policy, plan: &'a Plan) -> impl Iterator<Item = (usize, &'a Example)> {
    policy
        .spec
        .examples
        .iter()
        .enumerate()
        .filter(move |(_, example)| plan.sources().iter().any(|table| example.is_about(&table.dataset)))
}

fn example_row(plan: &Plan, number: usize, example: &Example) -> Result<ExampleRow, Problem> {
    let resolved = |values: &BTreeMap<String, DefaultValue>, side: &str, names: Vec<&String>| {
        let one = |(name, value): (&String, &DefaultValue)| match names.iter().find(|known| same_name(known, name)) {
            Some(known) => Ok(((*known).clone(), value.text().map(str::to_owned))),
            None => Err(example_lacks_column(number, side, name)),
        };
        values.iter().map(one).collect::<Result<BTreeMap<_, _>, _>>()
    };
    let targets = || plan.target.columns.iter().map(|column| &column.name).collect();
    Ok(ExampleRow {
        given: resolved(&example.given, "source", plan.source.columns.iter().map(|column| &column.name).collect())?,
        expected: example.expected.as_ref().map(|values| resolved(values, "target", targets())).transpose()?,
    })
}

/// The trials of a plan. A plan whose rules no row can break is not tried on a sample.
#[must_use]
pub fn trials(policy: &Policy, plan: &Plan) -> Vec<Trial> {
    let rows: Result<Vec<_>, _> =
        examples(policy, plan).map(|(number, example)| example_row(plan, number, example)).collect();
    let mut columns = plan.target.columns.iter();
    let can_break = !plan.checks.rows.is_empty()
        || columns.any(|column| {
            matches!(column.origin, Origin::Computed { .. }) || matches!(column.conversion, Conversion::Cast { .. })
        });
    let replaces = plan.write_mode() != ChangeMode::Append;
    let all = [
        (can_break && plan.strategy.spark_role() != Some(SparkRole::Reads)).then_some(Trial::Sample { shown: 0 }),
        rows.ok().filter(|rows| !rows.is_empty()).map(Trial::Examples),
        replaces.then_some(Trial::Touched),
    ];
    all.into_iter().flatten().collect()
}

/// The plan with what its trials have shown, or its refusal. `deletes` are the delete files of an existing target.
#[must_use]
pub fn conclude(
    policy: &Policy,
    mut plan: Box<Plan>,
    answers: Vec<(Trial, Result<TrialResult, Failure>)>,
    deletes: &[(Option<String>, String)],
) -> Planned {
    let mut problems: Vec<Problem> =
        examples(policy, &plan).filter_map(|(number, example)| example_row(&plan, number, example).err()).collect();
    let mut notes = Notes::default();
    for (trial, answer) in answers {
        match (trial, answer) {
            (Trial::Measure | Trial::Partitions | Trial::Scan(_), _) => {}
            (Trial::Sample { .. }, Ok(TrialResult { problem: Some(problem), read, broken, .. })) => {
                let removes = plan.rules.iter().any(|planned| matches!(planned.rule, Rule::KeepOne { .. }));
                let are_rejected = match (&plan.rejects, removes) {
                    (Some(_), _) => true,
                    (None, true) => false,
                    (None, false) => {
                        problems.push(problem);
                        continue;
                    }
                };
                notes.push(TrialNote::BrokenSample {
                    broken_rows: broken,
                    sampled_rows: read,
                    are_rejected,
                    first_problem: problem.why,
                });
            }
            (Trial::Sample { .. }, Ok(_)) => {}
            (Trial::Examples(rows), Ok(result)) => {
                let numbers = examples(policy, &plan).map(|(number, _)| number);
                problems.extend(numbers.zip(&result.examples).filter_map(|(number, difference)| {
                    let mismatch = difference.as_ref()?;
                    Some(example_fails(number, mismatch.column.clone(), &mismatch.why))
                }));
                let hold = result.examples.iter().filter(|difference| difference.is_none()).count();
                notes.push(TrialNote::Examples { holding: hold, examples: rows.len() });
            }
            (Trial::Touched, Ok(TrialResult { touched: Some(touched), .. })) => {
                let is_replaced =
                    |partition: &Option<String>| partition.as_ref().is_some_and(|one| touched.partitions.contains(one));
                let mut matter = deletes.iter().filter(|(partition, _)| is_replaced(partition));
                problems.extend(matter.next().map(|(_, file)| existing::has_deletes(&plan.target.name, file)));
                notes.push(match plan.write_mode() {
                    ChangeMode::Upsert => TrialNote::UpsertRewrites {
                        matched_rows: touched.matched,
                        files: touched.files,
                        rows: touched.rows,
                    },
                    _ => TrialNote::PartitionsReplaced {
                        partitions: touched.partitions.len(),
                        files: touched.files,
                        rows: touched.rows,
                    },
                });
            }
            (Trial::Touched, Ok(_)) if plan.strategy.spark_role() == Some(SparkRole::Reads) => {
                problems.extend(deletes.first().map(|(_, file)| existing::has_deletes(&plan.target.name, file)));
                notes.push(TrialNote::ReplacedRowsNotCounted);
            }
            (Trial::Touched, Ok(_)) => {
                notes.push(TrialNote::KeysNotCounted);
            }
            (_, Err(failure)) => problems.push(failure.problem),
        }
    }
    let is_noted = !notes.is_empty();
    plan.notes.append(&mut notes);
    if problems.is_empty() {
        if is_noted {
            plan.script = script::render(&plan);
        }
        return Planned::Ready(plan);
    }
    problems.dedup();
    let problems = problems.into_iter().map(|problem| problem.of(&plan.source.dataset)).collect();
    Planned::Refused(Refusal {
        dataset: plan.source.dataset,
        target: Some(plan.target.name),
        problems,
        notes: plan.notes,
    })
}

/// An example names a column that its `side`, the source or the target, lacks.
fn example_lacks_column(position: usize, side: &str, column: &str) -> Problem {
    let why = format!("the {side} has no column {column}");
    let next = "correct the name, or limit the example to some tables with `datasets`";
    Problem::new(Code::ColumnMissing, format!("examples[{position}]"), why, next)
        .with_kind(ProblemKind::ExampleLacksColumn { position })
}

/// The rules give another result than an example.
fn example_fails(position: usize, column: Option<String>, why: &str) -> Problem {
    Problem::new(Code::CheckFailed, format!("examples[{position}]"), why, "correct the rule, or the example")
        .with_kind(ProblemKind::ExampleFails { position, column })
}
