//! `strategy: compare`: turns the plan of a copy into one that reads an existing table, and writes nothing.

mod columns;
mod known;
#[cfg(test)]
mod tests;

use skein_model::ids::TableName;
use skein_model::inspection::Inspection;
use skein_model::note::{ComparisonNote, NoteKind, WorkNote};
use skein_model::partitioning::{PartitionField, Transform};
use skein_model::plan::comparison::{ComparedColumn, PlannedComparison};
use skein_model::plan::{Batch, Origin, Plan, PlanSource, Planned, Refusal, Strategy, StrategyKind};
use skein_model::problem::{Code, Problem};
use skein_model::source::SourceFormat;

pub use super::window::window_of_table;
use super::{script, stages, window};
pub use known::known_columns;

/// The sentence that reports have in place of a rollback.
pub const NOTHING_TO_UNDO: &str = "Nothing: a comparison writes to neither side.";

/// The refusal of a dataset whose target does not exist.
#[must_use]
pub fn missing(dataset: &TableName, target: &TableName) -> Planned {
    let next = "migrate the table, leave it out, or give its name in the policy (target.name)";
    refused(
        dataset,
        target,
        vec![Problem::new(Code::NotFound, format!("target {target}"), "there is no such table", next)],
    )
}

fn refused(dataset: &TableName, target: &TableName, problems: Vec<Problem>) -> Planned {
    let problems = problems.into_iter().map(|problem| problem.of(dataset)).collect();
    Planned::Refused(Refusal {
        dataset: dataset.clone(),
        target: Some(target.clone()),
        problems,
        notes: Default::default(),
    })
}

/// The comparison of `table` with the rows that `copy` would write. `source` is the inspection that `copy` was planned from.
#[must_use]
pub fn plan(copy: Planned, source: &Inspection, table: Inspection, scratch: Option<String>) -> Planned {
    let Planned::Ready(mut plan) = copy else { return copy };
    // The other notes are about a table that Skein would write.
    let on_reading = source.inputs.reading.notes().into_iter().chain(source.notes.iter().cloned());
    plan.notes.retain(|kind| matches!(kind, NoteKind::Warning(_) | NoteKind::Work(WorkNote::SparkExports { .. })));
    plan.notes.extend(on_reading);
    match convert(&mut plan, table, scratch) {
        Ok(()) => Planned::Ready(plan),
        Err(problems) => refused(&plan.source.dataset, &plan.target.name, problems),
    }
}

fn convert(plan: &mut Plan, mut found: Inspection, scratch: Option<String>) -> Result<(), Vec<Problem>> {
    let subject = format!("target {}", plan.target.name);
    let repeated = take_repeated_files(&mut found);
    let Some(table) = found.as_source_without_files().filter(|_| found.problems.is_empty()) else {
        let of_target = |problem: Problem| Problem { what: format!("{subject}: {}", problem.what), ..problem };
        return Err(found.problems.into_iter().map(|problem| of_target(plan.masking.hide_paths(problem))).collect());
    };
    let mut table = PlanSource { files: found.files, ..table };
    window::narrow_table(plan, &mut table).map_err(|problem| vec![problem])?;
    let mut matched = columns::matched(plan, &table.columns);
    if matched.columns.is_empty() {
        let why = format!("no column can be compared: {}", matched.differences.join("; "));
        let next = "check that it is the right table, or rename and cast the columns in the policy";
        return Err(vec![Problem::new(Code::ColumnMissing, subject, why, next)]);
    }
    let needs_scratch = plan.stages.len() > 1;
    if needs_scratch && scratch.is_none() {
        let why = "the rules that remove duplicates need temporary files, and a comparison writes to neither side";
        let next = format!("set `scratch` in the connection {} to a folder that all nodes can write", table.connection);
        return Err(vec![Problem::new(Code::RuleInapplicable, "strategy compare", why, next)]);
    }
    add_batches(plan, &table);
    plan.notes.append(&mut matched.notes);
    if let Some(rejects) = &plan.rejects {
        plan.notes.push(ComparisonNote::RejectsNotCompared { table: rejects.target.name.clone() });
    }
    let read_through = match &table.format {
        SourceFormat::Iceberg(format) => &format.metadata,
        _ => &table.location,
    };
    let strategy = Strategy::new(StrategyKind::Compare, "both sides are read, and neither is written");
    plan.strategy = Strategy { spark: plan.strategy.spark.take(), ..strategy };
    plan.notes.push(ComparisonNote::ReadThrough { location: read_through.clone() });
    NOTHING_TO_UNDO.clone_into(&mut plan.undo);
    plan.script = match plan.strategy.spark {
        Some(_) => script::render(plan),
        None => "-- A comparison writes nothing, so it has no script.\n".to_owned(),
    };
    plan.target.location.clone_from(&table.location);
    plan.checks.spark64 = false;
    plan.anomalies = None;
    plan.grants.clear();
    plan.comparison = Some(Box::new(PlannedComparison {
        table,
        table_partitioning: found.partitioning,
        other_specs: found.other_specs,
        partitioning: partitioning(plan, &matched.columns),
        columns: matched.columns,
        differences: repeated.into_iter().chain(matched.differences).collect(),
        scratch: if needs_scratch { scratch } else { None },
        probe: None,
    }));
    Ok(())
}

/// A file that the table lists twice prevents a migration from it. Here it is a difference, and is read twice.
fn take_repeated_files(table: &mut Inspection) -> Option<String> {
    let repeated =
        table.files.iter().zip(table.files.iter().skip(1)).filter(|(one, next)| one.path == next.path).count();
    // The inspection of such a table has not applied its deletes.
    if repeated == 0 || table.files.has_deletes() {
        return None;
    }
    table.problems.retain(|problem| problem.code != Code::LayoutUnsupported);
    Some(format!("the table lists data files more than once: {repeated} of {} entries are repeats", table.files.len()))
}

fn add_batches(plan: &mut Plan, table: &PlanSource) {
    let first = u32::try_from(plan.source.files.len()).expect("a table has fewer than 2^32 files");
    let mut batches = stages::cut_some(&table.files, |_| true, true);
    batches.iter_mut().flat_map(|batch| &mut batch.inputs).for_each(|input| input.file += first);
    if !plan.checks.sql.is_empty() {
        let bytes = table.files.bytes();
        batches.push(Batch { range: Some(0), bytes, ..Batch::default() });
    }
    plan.stages.last_mut().expect("every plan has a last stage").batches.extend(batches);
}

/// The source's partition columns, else the partitioning that a copy would get. A computed column is left out: it may be a mask.
fn partitioning(plan: &Plan, compared: &[ComparedColumn]) -> Vec<PartitionField> {
    let type_of = |name: &str| compared.iter().find(|one| one.name == name).map(|one| &one.data_type);
    let carried = || plan.target.columns.iter().filter(|column| matches!(column.origin, Origin::Source { .. }));
    let keys = plan.source.partition_columns();
    let own: Vec<PartitionField> = keys
        .filter_map(|key| carried().find(|column| column.origin.source_column() == Some(&key.name)))
        .filter(|column| type_of(&column.name).is_some())
        .map(|column| PartitionField {
            column: column.name.clone(),
            transform: Transform::Identity,
            name: column.name.clone(),
        })
        .collect();
    if !own.is_empty() {
        return own;
    }
    let fits = |field: &&PartitionField| {
        carried().any(|column| column.name == field.column && type_of(&column.name) == Some(&column.data_type))
    };
    plan.target.partitioning.iter().filter(fits).cloned().collect()
}
