//! Makes the plan for one table. [`plan`](fn@plan) takes a [`Policy`] and the [`Inspection`] of a source, and returns an
//! immutable plan or a refusal with every problem. The same input gives the same plan, byte for byte, because people approve a
//! plan by its hash. [`script`] shows a plan as Spark SQL.

pub mod abilities;
pub mod adoption;
pub mod anomalies;
pub mod carry;
mod columns;
pub mod comparison;
mod conversion;
pub mod coupling;
pub mod difference;
pub mod existing;
pub mod format;
mod identifiers;
pub mod inference;
pub mod layout;
mod masked_paths;
pub mod merge;
mod readers;
mod rejects;
pub mod revised;
mod rules;
pub mod script;
pub mod spark;
mod stages;
mod testing;
#[cfg(test)]
mod tests;
pub mod trial;
pub mod uses;
mod window;
pub mod withheld;
mod witness;

use std::collections::BTreeMap;
#[doc(hidden)]
pub use testing::samples;

use skein_expr::Expression;
use skein_expr::typed::NotPlanned;
use skein_model::ids::{Generation, MigrationId, TableName};
use skein_model::inspection::Inspection;
use skein_model::note::{SourceNote, TargetNote};

use skein_model::plan::write_properties::WriteProperties;
use skein_model::plan::{
    Conversion, Dialect, Origin, PLAN_FORMAT, Plan, PlanTarget, Planned, PlannedChecks, Refusal, SqlCheck, Strategy,
    StrategyKind, TargetColumn,
};
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::source::{DescribedBy, Documentation, SourceFormat};
use skein_model::types::DataType;
use skein_policy::{BatchComparison, FinalComparison, IfMissing, Percent, Policy};

use columns::Columns;

/// Iceberg's format version of target tables, unless the policy says another: version 2 is what every reader knows.
const FORMAT_VERSION: u8 = 2;
/// zstd's level in data files, unless the policy says another: the level of most writers, near the knee of its curve.
const ZSTD_LEVEL: u8 = 3;
/// Size at which a data file is closed, unless the policy says another, bytes: Iceberg's usual target.
const FILE_BYTES: u64 = 512 << 20;
/// Longest name of a namespace or table: file systems allow 255 bytes in a folder's name.
const MOST_NAME_BYTES: usize = 200;

/// The datasets of `all` that a policy selects, sorted.
#[must_use]
pub fn selected(policy: &Policy, all: &[TableName]) -> Vec<TableName> {
    let mut chosen: Vec<TableName> = all
        .iter()
        .filter(|dataset| {
            policy.spec.source.selects(dataset) && !dataset.table.ends_with(skein_model::round::BACKUP_SUFFIX)
        })
        .cloned()
        .collect();
    chosen.sort();
    chosen.dedup();
    chosen
}

/// The target's name for `dataset`.
///
/// # Errors
/// `TARGET_NAME_INVALID` when the template makes a name that catalogs or file systems do not take.
pub fn target_name(policy: &Policy, dataset: &TableName) -> Result<TableName, Problem> {
    let name = policy.spec.target.name.render(dataset);
    check_target_name(dataset, &name).map(|()| name)
}

/// Checks the name of the target of `dataset`.
///
/// # Errors
/// As of [`target_name`].
pub fn check_target_name(dataset: &TableName, name: &TableName) -> Result<(), Problem> {
    for part in [&name.database, &name.table] {
        let plain = part.chars().all(|c| c.is_alphanumeric() || c == '_' || c == '-');
        if part.is_empty() || part.len() > MOST_NAME_BYTES || !plain {
            return Err(Problem::new(
                Code::TargetNameInvalid,
                format!("target {name}"),
                format!("{part:?} is not a name: letters, digits, `_` and `-`, at most {MOST_NAME_BYTES} bytes"),
                too_high(dataset).unwrap_or_else(|| {
                    "exclude the table or change the naming template in the policy, or rename its folder".to_owned()
                }),
            )
            .of(dataset));
        }
    }
    Ok(())
}

/// The advice for a "table" that is the folder of a database.
#[must_use]
pub fn too_high(found: &TableName) -> Option<String> {
    let TableName { database, table } = found;
    table.strip_suffix(".db").filter(|_| database != "default").map(|_| {
        format!("{database}/{table} looks like a database: if so, the connection's warehouse is one folder too high, so add /{database} to it")
    })
}

/// Plans one dataset.
#[must_use]
pub fn plan(
    policy: &Policy,
    migration: MigrationId,
    generation: Generation,
    target: &TableName,
    inspection: &Inspection,
) -> Planned {
    let draft = draft(policy, migration, generation, target, inspection);
    finish(draft, policy, inspection)
}

/// The plan as far as it needs no list of files of its own.
fn draft(
    policy: &Policy,
    migration: MigrationId,
    generation: Generation,
    target: &TableName,
    inspection: &Inspection,
) -> Planned {
    let dataset = &inspection.dataset;
    let columns = Columns::of(policy, inspection);
    // Other problems and notes may quote the very paths that have the masked values.
    if !columns.masked_paths.is_empty() {
        let problems = columns.masked_paths.into_iter().map(|problem| problem.of(dataset)).collect();
        let target = Some(target.clone());
        return Planned::Refused(Refusal { dataset: dataset.clone(), target, problems, notes: Default::default() });
    }
    let rules = rules::rules(policy, inspection, &columns);
    let mut checks = checks(policy, inspection, &columns);
    checks.0.string_orders.clone_from(&rules.string_orders);
    let mut problems = masked_paths::inspection_problems(&policy.spec.schema_of(dataset), inspection);
    let change = existing::change(policy, target, inspection, &columns.target)
        .map_err(|problem| problems.push(problem))
        .ok()
        .flatten();
    let rejects =
        rejects::rejects(policy, inspection, target, &columns).map_err(|problem| problems.push(problem)).ok().flatten();
    problems.extend(existing::occupied(policy, target, inspection));
    // Without readable columns every rule would complain; the first cause is enough.
    if !inspection.columns.is_empty() {
        problems.extend(columns.problems.iter().chain(&rules.problems).chain(&checks.1).cloned());
    }
    let mut notes = inspection.notes.clone();
    let has_footers = !matches!(inspection.format, Some(SourceFormat::Plain(_)));
    if inspection.described_by == DescribedBy::Footers
        && has_footers
        && problems.is_empty()
        && !inspection.inputs.reading.file_types
    {
        notes.push(SourceNote::Undescribed);
    }
    notes.extend(inspection.inputs.reading.notes());
    notes.extend(columns.notes.iter().chain(rules.notes.iter()).cloned());
    if let Some((witness, told)) = witness::witness(policy, inspection, &rules.rules) {
        checks.0.witness = Some(witness);
        notes.extend(told);
    }
    let (own_properties, left_behind): (Vec<_>, Vec<_>) =
        inspection.documentation.properties.iter().partition(|(name, value)| skein_policy::may_carry_over(name, value));
    // An Iceberg source that Skein published has Skein's own, which the new table gets anew.
    let left_behind: Vec<_> = left_behind.into_iter().filter(|(name, _)| !name.starts_with("skein.")).collect();
    if !left_behind.is_empty() {
        let properties = left_behind.iter().map(|(name, _)| (*name).clone()).collect();
        notes.push(TargetNote::PropertiesLeftBehind { properties });
    }
    let (mut stages, staged_note) = stages::stages(&inspection.files, &inspection.columns, &rules.rules);
    if let Some(table) = change.as_ref().and_then(|change| change.table.as_ref()) {
        stages::add_target(&mut stages, inspection.files.len(), &table.files);
    }
    notes.extend(staged_note);
    let strategy = strategy(policy, inspection, &columns, !rules.rules.is_empty());
    let (Some(source), true, Ok(strategy)) = (inspection.as_source_without_files(), problems.is_empty(), &strategy)
    else {
        problems.extend(strategy.err());
        if problems.is_empty() {
            problems.push(Problem::new(
                Code::FormatUnsupported,
                "the table's format",
                "it is not known",
                "describe the table",
            ));
        }
        let problems = problems.into_iter().map(|problem| problem.of(dataset)).collect();
        return Planned::Refused(Refusal { dataset: dataset.clone(), target: Some(target.clone()), problems, notes });
    };
    let mut plan = Plan {
        format: PLAN_FORMAT,
        migration,
        policy: policy.metadata.name.clone(),
        generation,
        source,
        target: PlanTarget {
            partitioning: columns.partitioning,
            sort: columns.sort,
            identifier_fields: columns.identifier_fields,
            distinct_counts: policy.spec.target.distinct_counts,
            properties: properties(&inspection.documentation, &own_properties, &policy.spec.target.table_properties),
            ..new_table(policy, target, &inspection.target.location, columns.target)
        },
        strategy: strategy.clone(),
        dialect: Dialect::default(),
        rules: rules.rules,
        stages,
        checks: checks.0,
        notes,
        omissions: inspection.omissions.clone(),
        script: String::new(),
        undo: format!(
            "skein rollback {dataset} withdraws {target} if it is still what was published; the source is never touched"
        ),
        follow: None,
        readings: inspection.readings.clone(),
        facts: inspection.facts.clone(),
        masking: columns.masking,
        merged: inspection.inputs.merged.clone(),
        rejects,
        comparison: None,
        inference: None,
        anomalies: None,
        dated_partitions: None,
        only_batch: None,
        grants: Vec::new(),
        change: change.map(Box::new),
    };
    // A grant on one of several tables must not open the rows of the others.
    if plan.merged.is_empty() {
        plan.grants.clone_from(&inspection.documentation.grants);
    }
    existing::keep_layout(&mut plan, inspection);
    Planned::Ready(Box::new(plan))
}

fn finish(draft: Planned, policy: &Policy, inspection: &Inspection) -> Planned {
    let Planned::Ready(mut plan) = draft else { return draft };
    let dataset = &inspection.dataset;
    plan.source.files = inspection.files.clone();
    let is_adopted = policy.spec.strategy == skein_policy::Strategy::Adopt;
    let checked = if is_adopted { adoption::adopt(&mut plan, inspection) } else { spark::check_exports(&plan) };
    if let Err(problem) = checked.and_then(|()| window::check(&mut plan, inspection)) {
        let (problems, notes) = (vec![problem.of(dataset)], plan.notes);
        return Planned::Refused(Refusal { dataset: dataset.clone(), target: Some(plan.target.name), problems, notes });
    }
    spark::assign(&mut plan, policy, inspection.inputs.is_round);
    plan.anomalies = anomalies::planned(policy, &plan, false);
    note_kind(&mut plan, policy, inspection.inputs.is_round);
    let on_readers = readers::notes(&plan);
    plan.notes.extend(on_readers);
    let on_row_ids = readers::row_lineage(policy, &plan);
    plan.notes.extend(on_row_ids);
    let on_carrying = layout::carried_share::note(&plan, policy, &inspection.carriable);
    plan.notes.extend(on_carrying);
    // A plan without expressions names no dialect, so that it has the form of every release.
    if plan.has_expressions() {
        plan.dialect = Dialect::Hive;
    }
    plan.script = script::render(&plan);
    Planned::Ready(plan)
}

/// The name by which column rules refer to a column of the target.
pub fn name_in_rules(column: &TargetColumn) -> &str {
    column.origin.source_column().unwrap_or(&column.name)
}

/// A table without partitions, sort order and properties.
fn new_table(policy: &Policy, name: &TableName, location: &str, columns: Vec<TargetColumn>) -> PlanTarget {
    let wanted = &policy.spec.target;
    PlanTarget {
        connection: wanted.connection.clone(),
        name: name.clone(),
        location: location.to_owned(),
        format_version: wanted.format_version.unwrap_or(FORMAT_VERSION),
        columns,
        evolved_ids: Vec::new(),
        identifier_fields: Vec::new(),
        partitioning: Vec::new(),
        sort: Vec::new(),
        zstd_level: wanted.zstd_level.unwrap_or(ZSTD_LEVEL),
        distinct_counts: false,
        file_bytes: wanted.file_size.map_or(FILE_BYTES, skein_policy::FileSize::bytes),
        properties: BTreeMap::new(),
        existing: None,
    }
}

/// Says what a change, a table of rejects or a write property means for the migration.
fn note_kind(plan: &mut Plan, policy: &Policy, is_round: bool) {
    existing::note_target(plan, policy, is_round);
    if let Some(rejects) = &plan.rejects {
        plan.notes.push(TargetNote::Rejects {
            table: rejects.target.name.clone(),
            max_percent: rejects.max_percent.to_string(),
        });
    }
    let is_plain = |name: &str| {
        plan.target
            .columns
            .iter()
            .any(|column| column.name == name && column.data_type.is_primitive() && column.data_type.is_target_type())
    };
    let passed_on = WriteProperties(&plan.target.properties).only_passed_on(is_plain);
    if !passed_on.is_empty() {
        plan.notes
            .push(TargetNote::PropertiesPassedOn { properties: passed_on.iter().map(ToString::to_string).collect() });
    }
    if policy.spec.target.distinct_counts && !plan.target.distinct_counts {
        plan.notes.push(TargetNote::NoDistinctCounts);
    }
    if plan.rejects.is_some() && plan.can_shift_masked_values() {
        plan.notes.push(TargetNote::RejectsKeepOnlyForms);
    }
}

/// What the source says of itself, under the names by which Spark and Trino show it; what the policy says goes before.
fn properties(
    documentation: &Documentation,
    own: &[(&String, &String)],
    given: &BTreeMap<String, String>,
) -> BTreeMap<String, String> {
    let owner = documentation.owner.iter().map(|owner| ("owner".to_owned(), owner.clone()));
    let comment = documentation.comment.iter().map(|comment| ("comment".to_owned(), comment.clone()));
    let own = own.iter().map(|(name, value)| ((*name).clone(), (*value).clone()));
    own.chain(owner).chain(comment).chain(given.clone()).collect()
}

fn strategy(policy: &Policy, inspection: &Inspection, columns: &Columns, has_rules: bool) -> Result<Strategy, Problem> {
    let mut reasons = Vec::new();
    if has_rules {
        reasons.push("rules remove rows".to_owned());
    }
    let (computed, others): (Vec<_>, Vec<_>) =
        columns.target.iter().partition(|c| matches!(c.origin, Origin::Computed { .. }));
    let count = |wanted: fn(&Conversion) -> bool| others.iter().filter(|c| wanted(&c.conversion)).count();
    for (number, what) in [
        (count(|c| matches!(c, Conversion::Add)), "added"),
        (count(|c| matches!(c, Conversion::Cast { .. } | Conversion::TrimPadding)), "changed"),
        (computed.len(), "computed"),
    ] {
        if number > 0 {
            reasons.push(format!("{number} {} {what}", if number == 1 { "column is" } else { "columns are" }));
        }
    }
    let renamed = columns.target.iter().any(|c| matches!(&c.origin, Origin::Source { column } if *column != c.name));
    if renamed {
        reasons.push("columns are renamed".to_owned());
    }
    let copies = reasons.is_empty();
    match policy.spec.strategy {
        skein_policy::Strategy::Merge => {
            let names: Vec<String> = inspection.sources().iter().map(|table| table.dataset.to_string()).collect();
            reasons.insert(
                0,
                format!(
                    "{} tables become one ({})",
                    names.len(),
                    skein_model::shown::shortened(&names.join(", "), 400)
                ),
            );
            Ok(Strategy::new(StrategyKind::Merge, reasons.join(", ")))
        }
        skein_policy::Strategy::Copy if !copies => Err(Problem::new(
            Code::RuleInapplicable,
            "strategy copy",
            reasons.join(", "),
            "remove these rules or choose the strategy auto",
        )),
        skein_policy::Strategy::Transform if copies => {
            Ok(Strategy::new(StrategyKind::Transform, "the policy asks for it"))
        }
        _ if copies => Ok(Strategy::new(
            StrategyKind::Copy,
            "no rule changes or removes anything; rows go as they are into new files",
        )),
        _ => Ok(Strategy::new(StrategyKind::Transform, reasons.join(", "))),
    }
}

fn checks(policy: &Policy, inspection: &Inspection, columns: &Columns) -> (PlannedChecks, Vec<Problem>) {
    let dataset = &inspection.dataset;
    let validate = &policy.spec.validate;
    let known: Vec<(&str, &DataType)> =
        columns.target.iter().map(|column| (column.name.as_str(), &column.data_type)).collect();
    let mut problems = Vec::new();
    let mut planned = |name: String, sql: &Expression, if_missing: IfMissing| {
        let what = format!("check {name}");
        match sql.with_numbers(|path| columns.numerals(path, inspection)).planned(&known) {
            Ok(sql) => return Some(SqlCheck { name, sql }),
            Err(NotPlanned::Columns(_)) if if_missing == IfMissing::Skip => {}
            Err(NotPlanned::Meaning(objection)) => {
                problems.push(Problem::new(Code::RuleInapplicable, what, objection.why, objection.next))
            }
            Err(NotPlanned::Columns(unknown)) => {
                problems.push(check_lacks_column(&name, &unknown.to_string()));
            }
        }
        None
    };
    let sql = validate
        .checks
        .iter()
        .enumerate()
        .filter_map(|(index, check)| planned(check.label(index), &check.sql, check.if_missing))
        .collect();
    let rows = validate
        .rows
        .iter()
        .enumerate()
        .filter_map(|(index, check)| planned(check.label(index), &check.sql, check.if_missing));
    let rows = rows.chain(columns.required.iter().cloned()).collect();
    let may_be_null = |column: &&TargetColumn| {
        let tolerated = &validate.tolerances.only_nulls;
        column.origin.source_column().is_some_and(|column| tolerated.iter().any(|glob| glob.matches(dataset, column)))
    };
    // Only its batch proves that a rewritten file of an upsert's target has lost nothing.
    let batch = |wanted| validate.each_batch.contains(&wanted) || policy.spec.target.upsert.is_some();
    let end = |wanted| validate.at_end.contains(&wanted);
    let planned = PlannedChecks {
        batch_count: batch(BatchComparison::Count),
        batch_checksum: batch(BatchComparison::Checksum),
        final_count: end(FinalComparison::Count),
        final_checksum: end(FinalComparison::Checksum),
        nulls: end(FinalComparison::Nulls),
        min_max: end(FinalComparison::MinMax),
        // Its query reads one table.
        spark64: end(FinalComparison::Spark64) && policy.spec.strategy != skein_policy::Strategy::Merge,
        sql,
        rows,
        removed_rows_percent: validate.tolerances.removed_rows_percent.map(Percent::value),
        filtered_rows_percent: validate.tolerances.filtered_rows_percent.map(Percent::value),
        invalid_utf8_percent: validate.tolerances.invalid_utf8_percent.map(Percent::value),
        tolerates_changed_keys: validate.tolerances.changed_keys,
        witness: None,
        only_nulls: columns.target.iter().filter(may_be_null).map(|column| column.name.clone()).collect(),
        string_orders: Vec::new(),
    };
    (planned, problems)
}

/// A check reads a column that the table lacks.
fn check_lacks_column(check: &str, why: &str) -> Problem {
    let next = "correct the check, or let it skip such tables (ifMissing: skip)";
    Problem::new(Code::ColumnMissing, format!("check {check}"), why, next)
        .with_kind(ProblemKind::CheckLacksColumn { check: check.to_owned() })
}
