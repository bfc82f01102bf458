//! The approved rules of a followed table: its plan without files and batches, and what a change of them costs.

use std::collections::{BTreeMap, BTreeSet};

use super::coupling::Coupling;
use super::{FieldIds, Partition, PartitionFiles, PlanFollow, SourceListing, nested_fields};
use crate::hash::Hash256;
use crate::ids::Generation;
use crate::inspection::{DescribedBy, IcebergFormat, Inspection, SourceColumn, SourceFile, SourceFormat};
use crate::ledger::entry::RulesApproval;
use crate::plan::{Origin, Plan, PlanSource, PlanTarget, TargetColumn};
use crate::policy::{Policy, Revision};

/// A plan without anything that follows from the files that its source had.
pub(super) fn of(plan: &Plan) -> Plan {
    let source = &plan.source;
    let mut described_by = source.described_by.without_acid();
    match &mut described_by {
        DescribedBy::Metastore { said } => *said = Hash256::default(),
        DescribedBy::Iceberg { snapshot, said } => (*snapshot, *said) = (None, Hash256::default()),
        _ => {}
    }
    let format = match &source.format {
        SourceFormat::Iceberg(format) => {
            SourceFormat::Iceberg(IcebergFormat { fields: format.fields.clone(), ..IcebergFormat::default() })
        }
        other => other.clone(),
    };
    let mut checks = plan.checks.clone();
    checks.witness.iter_mut().for_each(|witness| witness.sample = None);
    Plan {
        source: PlanSource {
            connection: source.connection.clone(),
            dataset: source.dataset.clone(),
            location: source.location.clone(),
            format,
            described_by,
            columns: source.columns.clone(),
            files: Vec::new(),
            other_formats: Vec::new(),
            reading: source.reading.clone(),
        },
        checks,
        follow: plan.follow.as_ref().map(|follow| PlanFollow {
            identity: follow.identity.clone(),
            contexts: Vec::new(),
            round: None,
            ..*follow
        }),
        stages: Vec::new(),
        notes: Vec::new(),
        script: String::new(),
        policy: plan.policy.clone(),
        target: plan.target.clone(),
        strategy: crate::plan::Strategy { adopting_batches: 0, ..plan.strategy.clone() },
        rules: plan.rules.clone(),
        undo: plan.undo.clone(),
        masking: plan.masking.clone(),
        merged: Vec::new(),
        rejects: plan.rejects.clone(),
        change: None,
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
    plan.notes.push("an approval is of these rules, and holds for later changes of the rows".to_owned());
    if coupling(plan).as_ref().is_some_and(Coupling::is_whole_table) {
        let why = "a rule that removes duplicates, or the witness, spans the whole table: every change copies all of it again";
        plan.notes.push(why.to_owned());
    }
    // The legacy engine sees partitions that the plan does not read.
    let is_partitioned = plan.source.columns.iter().any(|column| column.partition);
    if let Some(witness) = plan.checks.witness.as_mut().filter(|witness| is_partitioned && witness.sample.is_none()) {
        let firsts: BTreeSet<_> = read.iter().filter_map(|partition| partition.first().cloned()).collect();
        witness.sample = Some(firsts.into_iter().collect());
    }
}

/// The coupling of a plan's partitions.
pub(crate) fn coupling(plan: &Plan) -> Option<Coupling> {
    Coupling::of(&plan.source.columns, &plan.rules, plan.checks.witness.is_some())
}

/// Leaves an inspection only the files that `keeps` accepts.
pub(super) fn restrict(inspection: &mut Inspection, keeps: impl Fn(&SourceFile) -> bool) {
    let mut positions = Vec::with_capacity(inspection.files.len());
    let mut next = 0_u32..;
    inspection.files.retain(|file| {
        positions.push(if keeps(file) { next.next() } else { None });
        positions.last().is_some_and(Option::is_some)
    });
    for other in &mut inspection.other_formats {
        other.files = other.files.iter().filter_map(|file| *positions.get(*file as usize)?).collect();
    }
    inspection.other_formats.retain(|other| !other.files.is_empty());
    inspection.absent_columns.clear();
    if let Some(SourceFormat::Iceberg(format)) = &mut inspection.format {
        let paths: BTreeSet<&String> = inspection.files.iter().map(|file| &file.path).collect();
        format.partition_values.retain(|path, _| paths.contains(path));
    }
}

/// The published rows that new rules make wrong.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Outdated {
    Nothing,
    /// Those of source files that have values of these new columns.
    FilesWith(Vec<String>),
    Everything,
}

/// The difference between the approved rules and those of a new plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct RulesChange {
    pub(super) outdated: Outdated,
    /// How the source has changed, if that is the cause.
    pub(super) of_source: Option<String>,
    /// Whether the policy says something else of this table.
    pub(super) by_policy: bool,
}

/// Compares the approved rules with those of a new plan. A plan of some partitions may find another format than one of all, so
/// formats are compared only if `is_complete`.
///
/// # Errors
/// The reason why no round can make this change.
pub(super) fn compare(approved: &Plan, new: &Plan, is_complete: bool) -> Result<RulesChange, String> {
    if let Some(why) = new.without_rounds() {
        return Err(format!("the policy has changed so that {why}"));
    }
    let new = &of(new);
    if let Some(what) = fixed_change(&approved.target, &new.target) {
        return Err(format!("the table would get another {what}, which Skein does not change after publication"));
    }
    let (before, after) = (&approved.source, &new.source);
    let (was, now) = (approved.follow.as_ref(), new.follow.as_ref());
    let is_new = |column: &&SourceColumn| !before.columns.contains(column);
    let added: Vec<String> = after.columns.iter().filter(is_new).map(|column| column.name.clone()).collect();
    let (stored, keys): (Vec<_>, Vec<_>) = before.columns.iter().partition(|column| !column.partition);
    let is_appended = after.columns.iter().take(stored.len()).eq(stored)
        && after.columns.iter().filter(|column| column.partition).eq(keys);
    // A plan of an earlier release may describe the same files in other words.
    let has_other_format = before.format.name() != after.format.name()
        || was.is_some() && added.is_empty() && before.format != after.format;
    let rewrite = if was.zip(now).is_some_and(|(was, now)| was.identity != now.identity) {
        Some("the source table was dropped and created again".to_owned())
    } else if !is_appended {
        Some("columns of the source were changed, moved or removed".to_owned())
    } else {
        (is_complete && has_other_format).then(|| "the source's files are read in another way now".to_owned())
    };
    let is_of_added =
        |column: &&TargetColumn| matches!(&column.origin, Origin::Source { column } if added.contains(column));
    let other_columns = new.target.columns.iter().filter(|column| !is_of_added(column));
    let has_other_rows = !other_columns.map(meaning).eq(approved.target.columns.iter().map(meaning))
        || (&approved.rules, &before.connection, &approved.masking.keys)
            != (&new.rules, &after.connection, &new.masking.keys)
        || !approved.rules.is_empty() && approved.outdated().is_some();
    let by_policy = has_other_rows
        || (&approved.checks.sql, &approved.checks.rows) != (&new.checks.sql, &new.checks.rows)
        || was.zip(now).is_some_and(|(was, now)| was.policy != now.policy);
    let addition = (!added.is_empty()).then(|| format!("the source has new columns: {}", added.join(", ")));
    let outdated = match () {
        () if rewrite.is_some() || has_other_rows => Outdated::Everything,
        () if added.is_empty() => Outdated::Nothing,
        () => Outdated::FilesWith(added),
    };
    Ok(RulesChange { outdated, of_source: rewrite.or(addition), by_policy })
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

/// The field ids of `new`. A column keeps its ids while its name and type stay; any other gets ids that the table never had.
pub(super) fn evolve_ids(
    approved: &PlanTarget,
    new: &PlanTarget,
    last_field_id: i32,
    is_rewritten: bool,
) -> Vec<FieldIds> {
    let known: Vec<(&TargetColumn, FieldIds)> = approved.columns.iter().zip(approved.field_ids()).collect();
    let mut next = last_field_id + 1;
    let ids = new.columns.iter().map(|column| {
        let same = known.iter().find(|(old, _)| (&old.name, &old.data_type) == (&column.name, &column.data_type));
        let ids = same.map(|(_, ids)| *ids).unwrap_or_else(|| {
            let id = next;
            next += 1 + nested_fields(&column.data_type);
            FieldIds { id, first_nested: id + 1, is_added: true }
        });
        FieldIds { is_added: ids.is_added && !is_rewritten, ..ids }
    });
    ids.collect()
}
