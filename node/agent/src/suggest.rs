//! Suggestions from a table's data. They need no model.

use std::collections::BTreeSet;

use skein_model::ids::TableName;
use skein_model::plan::Origin;
use skein_model::problem::Problem;
use skein_model::shown::{bytes, number};
use skein_model::source::SourceColumn;
use skein_model::types::DataType;
use skein_policy::{EditScope, MaskWith, Partitioning, PartitioningMode, Policy, PolicyChange, PolicyEdit};

use crate::mend::sentence;
use crate::values::personal::personal_sign;
use crate::values::{self, find, free_name, in_sql, is_string, is_time, same_name};
use crate::verify::{self, Focus, Sample, Setback};
use crate::{Advice, PolicyText, Tables, Workbench};

/// Fewer values than this show nothing.
const MIN_VALUES: usize = 10;
/// Partitions are far too small if there are so many, and they are smaller than this on average.
const MANY_PARTITIONS: usize = 20;
const SMALL_PARTITION_BYTES: u64 = 8 << 20;
/// Most suggestions for one table.
const MAX_SUGGESTIONS: usize = 20;

struct Idea {
    edits: Vec<PolicyEdit>,
    finding: String,
    doubt: Option<String>,
    /// Whether its edits are for all tables of the policy.
    is_general: bool,
}

/// Verified suggestions for some of a policy's tables.
///
/// # Errors
/// When none of the tables can be read.
pub async fn suggest(bench: &dyn Workbench, policy: &PolicyText, tables: &Tables) -> Result<Vec<Advice>, Problem> {
    let (mut all, mut problems) = (Vec::new(), Vec::new());
    for table in &tables.tried {
        let sample = match verify::raw_sample(bench, &policy.policy, &Focus::on(table, true)).await {
            Ok(sample) => sample,
            Err(setback) => {
                problems.push(setback.into_problem());
                continue;
            }
        };
        for idea in ideas(&policy.policy, table, &sample).into_iter().take(MAX_SUGGESTIONS) {
            let change = PolicyChange { edits: idea.edits, scope: EditScope::Tables(vec![table.clone()]) };
            let mut advice = if idea.is_general && tables.selected > 1 {
                let mut advice = Advice { summary: change.summary(), tables: vec![table.clone()], ..Advice::default() };
                advice.body.next = Some(format!(
                    "This would hold for all {} tables of the policy. Give {table} a policy of its own for it.",
                    tables.selected
                ));
                advice
            } else {
                match verify::try_change(bench, policy, change, &Focus::on(table, false)).await {
                    Ok((advice, ..)) => advice,
                    Err(Setback::Away(failure)) => return Err(failure.problem),
                    // The verifier has the last word on an idea.
                    Err(Setback::Obstacle(_)) => continue,
                }
            };
            if tables.selected > 1 {
                advice.summary = format!("{table}: {}", advice.summary);
            }
            advice.body.findings.insert(0, format!("{table}: {}.", idea.finding));
            advice.body.doubts.extend(idea.doubt.map(|doubt| sentence(&doubt)));
            all.push(advice);
        }
    }
    if problems.len() == tables.tried.len() { problems.pop().map_or(Ok(all), Err) } else { Ok(all) }
}

fn ideas(policy: &Policy, table: &TableName, sample: &Sample) -> Vec<Idea> {
    let rules = policy.spec.schema_of(table);
    let named = rules.cast.iter().map(|rule| &rule.column).chain(rules.compute.iter().map(|rule| &rule.name));
    let named: Vec<&String> = named
        .chain(rules.drop.iter().map(|rule| &rule.column))
        .chain(rules.mask.iter().map(|rule| &rule.column))
        .collect();
    let columns = sample.columns().iter().filter(|column| !named.iter().any(|name| same_name(name, &column.name)));
    let mut all: Vec<Idea> =
        columns.filter_map(|column| personal(column, sample).or_else(|| typed(column, sample))).collect();
    all.extend(date_of_parts(sample).filter(|_| !rules.compute.iter().any(|rule| rule.sql.calls("make_date"))));
    all.extend(
        small_partitions(sample)
            .filter(|_| policy.spec.target.partitioning == Partitioning::Mode(PartitioningMode::Keep)),
    );
    all.extend(key(sample));
    all
}

fn personal(column: &SourceColumn, sample: &Sample) -> Option<Idea> {
    let sign =
        personal_sign(&column.name, &sample.values(&column.name)).filter(|_| column.data_type != DataType::Boolean)?;
    // There are so few birth dates, phone numbers and names that hashing them all reverses an unkeyed hash.
    let edits = vec![PolicyEdit::Mask { column: column.name.clone(), with: MaskWith::Redact, last: 0 }];
    let doubt = Some("if queries join or group by this column, mask it with keyedHash instead".to_owned());
    Some(Idea { edits, finding: format!("column {} {sign}", column.name), doubt, is_general: false })
}

fn distinct<'a>(sample: &'a Sample, column: &str) -> Vec<&'a str> {
    BTreeSet::from_iter(sample.values(column)).into_iter().collect()
}

fn typed(column: &SourceColumn, sample: &Sample) -> Option<Idea> {
    let all = distinct(sample, &column.name);
    if !is_string(&column.data_type) || sample.values(&column.name).len() < MIN_VALUES {
        return None;
    }
    // Postal codes and account numbers begin with zeros, which a number would lose.
    let is_code = all.iter().any(|value| value.starts_with('+') || values::spelling::has_leading_zero(value));
    let fits = |reading: &values::Reading| reading.misfits.is_empty() && reading.two_notations.is_none();
    let time =
        values::read(column, &all, &DataType::Date, None).filter(|reading| fits(reading) && !reading.could_be_numbers);
    let reading = time
        .or_else(|| values::read(column, &all, &DataType::BigInt, None).filter(|reading| fits(reading) && !is_code))?;
    let finding =
        format!("all {} distinct sampled values of the string column {} are {}", all.len(), column.name, reading.what);
    Some(Idea { edits: vec![reading.edit(&column.name)], finding, doubt: reading.doubt, is_general: false })
}

fn date_of_parts(sample: &Sample) -> Option<Idea> {
    let columns = sample.columns();
    let part = |name: &str| {
        let column = find(columns, name)?;
        Some(if column.data_type == DataType::Int {
            in_sql(&column.name)
        } else {
            format!("cast({} as int)", in_sql(&column.name))
        })
    };
    let sql = format!("make_date({}, {}, {})", part("year")?, part("month")?, part("day")?);
    let edits = vec![PolicyEdit::Compute { column: free_name(columns, "event_date"), sql, data_type: String::new() }];
    Some(Idea {
        edits,
        finding: "its columns year, month and day are one date".to_owned(),
        doubt: None,
        is_general: false,
    })
}

fn small_partitions(sample: &Sample) -> Option<Idea> {
    let source = &sample.plan.source;
    let count = source.files.partitions().len();
    let mean = sample.plan.source_bytes() / count.max(1) as u64;
    let first = source
        .columns
        .iter()
        .find(|column| column.partition)
        .filter(|_| count >= MANY_PARTITIONS && mean < SMALL_PARTITION_BYTES)?;
    let cast = (!is_time(&first.data_type))
        .then(|| values::read(first, &distinct(sample, &first.name), &DataType::Date, None));
    let by = |column: &str| PolicyEdit::PartitionBy { column: column.to_owned(), transform: "month".to_owned() };
    let edits = match cast {
        None => vec![by(&first.name)],
        Some(Some(reading)) if reading.doubt.is_none() => vec![reading.edit(&first.name), by(&first.name)],
        Some(_) => vec![by("")],
    };
    let finding = format!("its {} partitions have {} on average", number(count as u64), bytes(mean));
    Some(Idea {
        edits,
        finding,
        doubt: Some("writers that overwrite one partition at a time must be changed".to_owned()),
        is_general: true,
    })
}

fn key(sample: &Sample) -> Option<Idea> {
    let rows = sample.result.rows.len();
    let is_named =
        |name: &str| name.to_lowercase().rsplit('_').next().is_some_and(|word| ["id", "key", "uuid"].contains(&word));
    let mut columns = sample.plan.target.columns.iter().filter(|column| matches!(column.origin, Origin::Source { .. }));
    let column = columns
        .find(|column| is_named(&column.name) && rows >= MIN_VALUES && distinct(sample, &column.name).len() == rows)?;
    let finding =
        format!("column {} has a different value in each of {rows} sampled rows, so it may be a key", column.name);
    let doubt = Some("if a value occurs twice in other rows, the check pauses the table".to_owned());
    Some(Idea { edits: vec![PolicyEdit::CheckKey { column: column.name.clone() }], finding, doubt, is_general: true })
}
