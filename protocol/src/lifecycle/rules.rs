//! The approved rules of a followed table: its plan without files and batches, and what a change of them costs.

use std::collections::{BTreeMap, BTreeSet};

use super::coupling::Coupling;
use super::source_columns::{self, ColumnChange};
use super::{FieldIds, Partition, PartitionFiles, PlanFollow, PlannedRound, SourceListing, TargetHead, nested_fields};
use crate::hash::Hash256;
use crate::ids::{Generation, TableName};
use crate::inspection::{DescribedBy, IcebergFormat, Inspection, OtherFormat, SourceColumn, SourceFile, SourceFormat};
use crate::ledger::entry::RulesApproval;
use crate::note::RoundNote;
use crate::plan::change::{PlannedChange, TableDefinition};
use crate::plan::merge::united_path;
use crate::plan::{Origin, Plan, PlanSource, PlanTarget, TargetColumn};
use crate::policy::rules::projection::same_name;
use crate::policy::{Policy, Revision};

/// A table without anything that follows from the files that it had.
fn bare(source: &PlanSource) -> PlanSource {
    let mut described_by = source.described_by.without_acid();
    match &mut described_by {
        DescribedBy::Metastore { said } => *said = Hash256::default(),
        DescribedBy::Iceberg { snapshot, said } => (*snapshot, *said) = (None, Hash256::default()),
        DescribedBy::Delta { version, said } => (*version, *said) = (0, Hash256::default()),
        _ => {}
    }
    let format = match &source.format {
        SourceFormat::Iceberg(format) => SourceFormat::Iceberg(IcebergFormat {
            fields: format.fields.clone(),
            reused_fields: format.reused_fields.clone(),
            ..IcebergFormat::default()
        }),
        SourceFormat::Delta(format) => SourceFormat::Delta(format.without_files()),
        other => other.clone(),
    };
    PlanSource { format, described_by, ..source.without_files() }
}

/// A plan without anything that follows from the files that its source and its target had.
pub(super) fn of(plan: &Plan) -> Plan {
    let mut checks = plan.checks.clone();
    checks.witness.iter_mut().for_each(|witness| witness.sample = None);
    let change = plan.change.as_ref().map(|change| PlannedChange {
        mode: change.mode,
        base: TargetHead::of_table(change.base.uuid),
        files: Vec::new(),
        table: None,
    });
    Plan {
        source: bare(&plan.source),
        checks,
        follow: plan.follow.as_ref().map(|follow| PlanFollow {
            identity: follow.identity.clone(),
            contexts: Vec::new(),
            round: None,
            ..*follow
        }),
        stages: Vec::new(),
        notes: Default::default(),
        omissions: Default::default(),
        script: String::new(),
        policy: plan.policy.clone(),
        target: plan.target.clone(),
        strategy: crate::plan::Strategy { adopting_batches: 0, ..plan.strategy.clone() },
        rules: plan.rules.clone(),
        undo: plan.undo.clone(),
        masking: plan.masking.clone(),
        merged: plan.merged.iter().map(bare).collect(),
        rejects: plan.rejects.clone(),
        change: change.map(Box::new),
        comparison: None,
        anomalies: None,
        grants: Vec::new(),
        ..*plan
    }
}

/// The approval that a plan needs. Its key leaves out comments, properties and the source's location, which change with the data.
pub(super) fn approval(plan: &Plan, are_new: bool, question: Option<String>) -> RulesApproval {
    let mut rules = of(plan);
    let identity = rules.follow.take().map(|follow| follow.identity);
    (rules.generation, rules.source.location) = (Generation::default(), String::new());
    rules.merged.iter_mut().for_each(|table| table.location.clear());
    for table in rules.merged.iter_mut().chain([&mut rules.source]) {
        if let SourceFormat::Iceberg(format) = &mut table.format {
            format.reused_fields.clear();
        }
    }
    rules.target.properties.clear();
    rules.target.columns.iter_mut().for_each(|column| column.doc = None);
    // An approved drop or rewrite is approved for its round alone.
    let round = plan.round().filter(|_| question.is_some()).map(|round| (round.number, &round.partitions.dropped));
    let key = Hash256::of_document(&(rules, identity, &question, round)).expect("a plan always has a JSON form");
    RulesApproval { key, are_new, question }
}

/// Marks a plan as one of a changing source. `partitions` are those of the source, of which the plan may read a part.
pub(super) fn mark(
    plan: &mut Plan,
    policy: &Policy,
    listing: &SourceListing,
    partitions: &BTreeMap<Partition, PartitionFiles>,
) {
    let read: BTreeSet<&Partition> = plan.source.files.iter().map(|file| &file.partition).collect();
    let contexts =
        read.iter().filter_map(|partition| Some(((*partition).clone(), partitions.get(*partition)?.context)));
    plan.follow = Some(PlanFollow {
        identity: listing.identity.clone(),
        definition: listing.definition,
        policy: Revision::key(policy, &plan.source.dataset),
        contexts: contexts.filter(|(_, context)| *context != 0).collect(),
        round: None,
    });
    plan.anomalies = crate::anomaly::planned(policy, plan, true);
    plan.notes.push(RoundNote::ApprovalOfRules);
    if coupling(plan).as_ref().is_some_and(Coupling::is_whole_table) {
        plan.notes.push(RoundNote::CopiesWholeTable);
    }
    // The legacy engine sees partitions that the plan does not read.
    let is_partitioned = plan.source.columns.iter().any(|column| column.partition);
    if let Some(witness) = plan.checks.witness.as_mut().filter(|witness| is_partitioned && witness.sample.is_none()) {
        let firsts: BTreeSet<_> = read.iter().filter_map(|partition| partition.first().cloned()).collect();
        witness.sample = Some(firsts.into_iter().collect());
    }
}

/// Makes a [marked](mark) plan, or the approved rules, the plan of `round`.
pub(super) fn into_round(plan: &mut Plan, round: PlannedRound) {
    let unknown = || PlanFollow {
        identity: String::new(),
        definition: Hash256::default(),
        policy: Hash256::default(),
        contexts: Vec::new(),
        round: None,
    };
    plan.strategy.spark.take_if(|spark| spark.role == crate::plan::SparkRole::Writes);
    plan.change.iter_mut().for_each(|change| change.base = round.base.clone());
    plan.follow.get_or_insert_with(unknown).round = Some(Box::new(round));
}

/// The columns of a plan's table of rejects; none without one.
pub(super) fn rejects_columns(plan: &Plan) -> &[TargetColumn] {
    plan.rejects.as_ref().map_or(&[], |rejects| &rejects.target.columns)
}

/// The coupling of a plan's partitions.
pub(crate) fn coupling(plan: &Plan) -> Option<Coupling> {
    Coupling::of(&plan.source.columns, &plan.rules, plan.checks.witness.is_some())
}

/// Leaves an inspection only the files that `keeps` accepts.
pub(super) fn restrict(inspection: &mut Inspection, keeps: impl Fn(&SourceFile) -> bool) {
    restrict_table(&mut inspection.files, &mut inspection.other_formats, inspection.format.as_mut(), keeps);
    inspection.absent_columns.clear();
    if inspection.inputs.merged.is_empty() {
        return;
    }
    let united: BTreeSet<&String> = inspection.files.iter().map(|file| &file.path).collect();
    for PlanSource { dataset, files, other_formats, format, .. } in &mut inspection.inputs.merged {
        restrict_table(files, other_formats, Some(format), |file| united.contains(&united_path(dataset, file)));
    }
}

fn restrict_table(
    files: &mut Vec<SourceFile>,
    other_formats: &mut Vec<OtherFormat>,
    format: Option<&mut SourceFormat>,
    keeps: impl Fn(&SourceFile) -> bool,
) {
    let mut positions = Vec::with_capacity(files.len());
    let mut next = 0_u32..;
    files.retain(|file| {
        positions.push(if keeps(file) { next.next() } else { None });
        positions.last().is_some_and(Option::is_some)
    });
    for other in other_formats.iter_mut() {
        other.files = other.files.iter().filter_map(|file| *positions.get(*file as usize)?).collect();
    }
    other_formats.retain(|other| !other.files.is_empty());
    if let Some(SourceFormat::Delta(format)) = format {
        let paths: BTreeSet<&String> = files.iter().map(|file| &file.path).collect();
        format.partition_values.retain(|path, _| paths.contains(path));
    } else if let Some(SourceFormat::Iceberg(format)) = format {
        let paths: BTreeSet<&String> = files.iter().map(|file| &file.path).collect();
        format.partition_values.retain(|path, _| paths.contains(path));
    }
}

/// The published rows that new rules make wrong.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) enum Outdated {
    #[default]
    Nothing,
    /// Those of source files that have values of these new columns.
    FilesWith(Vec<NewColumn>),
    Everything,
}

/// A column that the source has gained.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct NewColumn {
    pub(super) name: String,
    /// The table of a merge that has gained it, if other tables had it before.
    pub(super) table: Option<TableName>,
}

/// The difference between the approved rules and those of a new plan.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct RulesChange {
    pub(super) outdated: Outdated,
    /// Whether the table of rejects gets other columns, so that all its rows are written again.
    pub(super) outdates_rejects: bool,
    /// How the source has changed, if that is the cause.
    pub(super) of_source: Option<String>,
    /// Whether that change is only that the source was created again, with the same columns and format.
    pub(super) is_rebuilt: bool,
    /// Whether the policy says something else of this table.
    pub(super) by_policy: bool,
}

/// Compares the approved rules with those of a new plan. A plan of some partitions may find another format than one of all, so
/// formats are compared only if `is_complete`.
///
/// # Errors
/// The reason why no round can make this change.
pub(super) fn compare(approved: &Plan, new: &Plan, is_complete: bool) -> Result<RulesChange, String> {
    let new = &of(new);
    if let Some(why) = other_kind(approved, new) {
        return Err(why.to_owned());
    }
    if let Some(what) = fixed_change(&approved.target, &new.target) {
        return Err(format!("the table would get another {what}, which Skein does not change after publication"));
    }
    let (before, after) = (&approved.source, &new.source);
    let (was, now) = (approved.follow.as_ref(), new.follow.as_ref());
    let is_new = |column: &&SourceColumn| !before.columns.contains(column);
    let added: Vec<String> = after.columns.iter().filter(is_new).map(|column| column.name.clone()).collect();
    let mut new_columns: Vec<NewColumn> =
        added.iter().map(|name| NewColumn { name: name.clone(), table: None }).collect();
    let mut replaced: Vec<String> = Vec::new();
    for (table, change) in source_columns::changes(approved, new) {
        match change {
            ColumnChange::Unchanged => {}
            ColumnChange::Replaced => replaced.push(table.to_string()),
            ColumnChange::Added(names) => {
                let is_gained = |column: &&SourceColumn| names.iter().any(|name| same_name(name, &column.name));
                let known = before.columns.iter().filter(is_gained);
                new_columns
                    .extend(known.map(|column| NewColumn { name: column.name.clone(), table: Some(table.clone()) }));
            }
        }
    }
    // A plan of an earlier release may describe the same files in other words.
    let has_other_format = approved.sources().iter().zip(new.sources()).any(|(before, after)| {
        let is_told = before.reading.encoding != after.reading.encoding
            || matches!(after.format, SourceFormat::Plain(_)) && after.described_by == DescribedBy::Description;
        let has_same_columns = (was.is_some() || is_told) && before.columns == after.columns;
        before.format.name() != after.format.name()
            || before.format.keeps_instants() != after.format.keeps_instants()
            || has_same_columns && !is_same_format(&before.format, &after.format)
    });
    // The identity of a merge has a line for each table, and further tables join at its end.
    let is_same_table = |(was, now): (&PlanFollow, &PlanFollow)| {
        was.identity == now.identity || !new.merged.is_empty() && now.identity.starts_with(&was.identity)
    };
    let is_recreated = !was.zip(now).is_none_or(is_same_table);
    let is_rebuilt = is_recreated && before.columns == after.columns && replaced.is_empty() && !has_other_format;
    let rewrite = if is_recreated {
        Some("the source table was dropped and created again".to_owned())
    } else if !new.merged.is_empty() && !replaced.is_empty() {
        Some(format!("columns of {} were changed, moved or removed", replaced.join(", ")))
    } else if !replaced.is_empty() || !source_columns::is_appended(&before.columns, &after.columns) {
        Some("columns of the source were changed, moved or removed".to_owned())
    } else {
        (is_complete && has_other_format).then(|| "the source's files are read in another way now".to_owned())
    };
    let is_of_added =
        |column: &&TargetColumn| matches!(&column.origin, Origin::Source { column } if added.contains(column));
    let is_of_owners = |column: &&TargetColumn| {
        let is_known = approved.target.columns.iter().any(|known| known.name == column.name);
        approved.change.is_some() && !is_known && column.origin == Origin::Constant { value: None }
    };
    let other_columns = new.target.columns.iter().filter(|column| !is_of_added(column) && !is_of_owners(column));
    // Any row may break a new check, and any rejected row may pass without an old one.
    let has_other_row_checks =
        new.checks.rows.iter().any(|check| !approved.checks.rows.iter().any(|old| old.sql == check.sql))
            || approved.rejects.is_some() && approved.checks.rows != new.checks.rows;
    let has_other_rows = !other_columns.map(meaning).eq(approved.target.columns.iter().map(meaning))
        || (&approved.rules, &before.connection, &approved.masking.keys)
            != (&new.rules, &after.connection, &new.masking.keys)
        || has_other_row_checks
        || !approved.rules.is_empty() && approved.outdated().is_some();
    let by_policy = has_other_rows
        || (approved.merged.len(), approved.rejects.is_some()) != (new.merged.len(), new.rejects.is_some())
        || (&approved.checks.sql, &approved.checks.rows) != (&new.checks.sql, &new.checks.rows)
        || was.zip(now).is_some_and(|(was, now)| was.policy != now.policy);
    let addition = (!added.is_empty()).then(|| format!("the source has new columns: {}", added.join(", ")));
    let outdated = match () {
        () if rewrite.is_some() || has_other_rows => Outdated::Everything,
        () if new_columns.is_empty() => Outdated::Nothing,
        () => Outdated::FilesWith(new_columns),
    };
    let outdates_rejects = approved.rejects.is_some() && rejects_columns(approved) != rejects_columns(new);
    Ok(RulesChange { outdated, outdates_rejects, of_source: rewrite.or(addition), is_rebuilt, by_policy })
}

/// Puts columns that are found by name into the published order. Their own order is that of whichever file is listed first.
pub(super) fn keep_column_order(published: &[SourceColumn], inspection: &mut Inspection) {
    let is_by_name = match &inspection.format {
        Some(SourceFormat::Plain(format)) => format.csv.as_ref().is_none_or(|dialect| dialect.header),
        Some(SourceFormat::Parquet(format)) => !format.by_position && inspection.described_by == DescribedBy::Footers,
        _ => false,
    };
    if is_by_name && inspection.inputs.merged.is_empty() {
        let stored = inspection.columns.iter().take_while(|column| !column.partition).count();
        let position = |column: &SourceColumn| published.iter().position(|known| known.name == column.name);
        inspection.columns[..stored].sort_by_cached_key(|column| position(column).unwrap_or(usize::MAX));
    }
}

/// Whether two bare formats read files alike. The history of partition specs does not matter for that.
fn is_same_format(before: &SourceFormat, after: &SourceFormat) -> bool {
    match (before, after) {
        (SourceFormat::Iceberg(before), SourceFormat::Iceberg(after)) => before.fields == after.fields,
        _ => before == after,
    }
}

/// Why two plans are of different kinds of migration, if they are.
fn other_kind(approved: &Plan, new: &Plan) -> Option<&'static str> {
    let rejects = |plan: &'_ Plan| plan.rejects.as_ref().map(|rejects| rejects.target.name.clone());
    if approved.change_mode() != new.change_mode() {
        Some("the policy has another target.ifExists than the table was published with")
    } else if approved.merged.is_empty() != new.merged.is_empty() {
        Some("the policy has got or lost the strategy merge")
    } else if approved.rejects.is_some() && rejects(approved) != rejects(new) {
        Some("the policy has lost its table of rejects, or names another one")
    } else {
        None
    }
}

fn meaning(column: &TargetColumn) -> impl PartialEq + use<'_> {
    (&column.name, &column.data_type, &column.origin, std::mem::discriminant(&column.conversion))
}

/// The part of a table's layout that differs, if any does.
fn fixed_change(before: &PlanTarget, after: &PlanTarget) -> Option<&'static str> {
    let type_of = |target: &'_ PlanTarget, name: &String| {
        target.columns.iter().find(|column| column.name == *name).map(|column| column.data_type.clone())
    };
    let is_retyped = |name: &String| type_of(before, name) != type_of(after, name);
    if before.partitioning != after.partitioning || before.partitioning.iter().any(|field| is_retyped(&field.column)) {
        Some("partitioning")
    } else if before.sort != after.sort || before.sort.iter().any(|order| is_retyped(&order.column)) {
        Some("sort order")
    } else {
        (before.format_version != after.format_version).then_some("format version")
    }
}

/// The field ids of `new`. A column keeps its ids while its name and type stay; any other gets ids that the table never had,
/// unless the owners of an existing table have added it.
pub(super) fn evolve_ids(
    approved: &PlanTarget,
    new: &PlanTarget,
    last_field_id: i32,
    is_rewritten: bool,
) -> Vec<FieldIds> {
    let known: Vec<(&TargetColumn, FieldIds)> = approved.columns.iter().zip(approved.field_ids()).collect();
    let mut next = last_field_id + 1;
    let mut existing = new.existing.iter().flat_map(TableDefinition::column_ids);
    let ids = new.columns.iter().map(|column| {
        let existing = existing.next().map(|id| FieldIds { id, first_nested: 0, is_added: true });
        let same = known.iter().find(|(old, _)| (&old.name, &old.data_type) == (&column.name, &column.data_type));
        let ids = same.map(|(_, ids)| *ids).or(existing).unwrap_or_else(|| {
            let id = next;
            next += 1 + nested_fields(&column.data_type);
            FieldIds { id, first_nested: id + 1, is_added: true }
        });
        FieldIds { is_added: ids.is_added && !is_rewritten, ..ids }
    });
    ids.collect()
}
