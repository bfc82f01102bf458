//! The approved rules of a followed table: its plan without files and batches.

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::entry::RulesApproval;
use skein_model::hash::Hash256;
use skein_model::ids::Generation;
use skein_model::inspection::Inspection;
use skein_model::lifecycle::{
    FieldIds, Partition, PartitionFiles, PlanFollow, PlannedRound, SourceListing, TargetHead, nested_fields,
};
use skein_model::note::RoundNote;
use skein_model::plan::change::{PlannedChange, TableDefinition};
use skein_model::plan::merge::united_path;
use skein_model::plan::{Plan, PlanSource, PlanTarget, SparkRole, Strategy, TargetColumn};
use skein_model::source::{
    DescribedBy, IcebergFormat, OtherFormat, SourceColumn, SourceFile, SourceFiles, SourceFormat,
};
use skein_model::types::NameIndex;
use skein_planner::coupling::Coupling;
use skein_policy::{Policy, Revision};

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
pub(crate) fn of(plan: &Plan) -> Plan {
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
        strategy: Strategy { adopting_batches: 0, ..plan.strategy.clone() },
        rules: plan.rules.clone(),
        undo: plan.undo.clone(),
        masking: plan.masking.clone(),
        merged: plan.merged.iter().map(bare).collect(),
        rejects: plan.rejects.clone(),
        change: change.map(Box::new),
        comparison: None,
        inference: None,
        anomalies: None,
        grants: Vec::new(),
        dated_partitions: None,
        only_batch: None,
        readings: plan.readings.clone(),
        facts: plan.facts.clone(),
        ..*plan
    }
}

/// The approval that a plan needs. Its key leaves out comments, properties, readings, facts and the source's location, which change
/// with the data.
pub(super) fn approval(plan: &Plan, are_new: bool, question: Option<String>) -> RulesApproval {
    let mut rules = of(plan);
    let identity = rules.follow.take().map(|follow| follow.identity);
    (rules.generation, rules.source.location) = (Generation::default(), String::new());
    rules.merged.iter_mut().for_each(|table| table.location.clear());
    for table in rules.merged.iter_mut().chain([&mut rules.source]) {
        if let SourceFormat::Iceberg(format) = &mut table.format {
            format.reused_fields.clear();
        }
        table.format.set_exact_types(false);
    }
    rules.readings.clear();
    rules.facts.clear();
    rules.checks.string_orders.clear();
    rules.target.properties.clear();
    rules.target.columns.iter_mut().for_each(|column| column.doc = None);
    // An approved drop or rewrite is approved for its round alone.
    let round = plan.round().filter(|_| question.is_some()).map(|round| (round.number, &round.partitions.dropped));
    let key = Hash256::of_document(&(rules, identity, &question, round)).expect("a plan always has a JSON form");
    RulesApproval { key, are_new, question, removal: None }
}

/// Marks a plan as one of a changing source. `partitions` are those of the source, of which the plan may read a part.
pub(super) fn mark(
    plan: &mut Plan,
    policy: &Policy,
    listing: &SourceListing,
    partitions: &BTreeMap<Partition, PartitionFiles>,
) {
    let read: BTreeSet<&Partition> = plan.source.files.partitions();
    let contexts =
        read.iter().filter_map(|partition| Some(((*partition).clone(), partitions.get(*partition)?.context)));
    plan.follow = Some(PlanFollow {
        identity: listing.identity.clone(),
        definition: listing.definition,
        policy: Revision::key(policy, &plan.source.dataset),
        contexts: contexts.filter(|(_, context)| *context != 0).collect(),
        round: None,
    });
    plan.anomalies = skein_planner::anomalies::planned(policy, plan, true);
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
    plan.strategy.spark.take_if(|spark| spark.role == SparkRole::Writes);
    plan.change.iter_mut().for_each(|change| change.base = round.base.clone());
    plan.follow.get_or_insert_default().round = Some(Box::new(round));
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
    let united = &inspection.files;
    for PlanSource { dataset, files, other_formats, format, .. } in &mut inspection.inputs.merged {
        restrict_table(files, other_formats, Some(format), |file| {
            united.position_of(&united_path(dataset, file)).is_some()
        });
    }
}

fn restrict_table(
    files: &mut SourceFiles,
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
    match format {
        Some(SourceFormat::Delta(format)) => keep_values_of(files, &mut format.partition_values),
        Some(SourceFormat::Iceberg(format)) => keep_values_of(files, &mut format.partition_values),
        _ => {}
    }
}

fn keep_values_of<V>(files: &SourceFiles, by_path: &mut BTreeMap<String, V>) {
    let paths: BTreeSet<String> =
        files.iter().map(|file| file.path).filter(|path| by_path.contains_key(path)).collect();
    by_path.retain(|path, _| paths.contains(path));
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
        let names = NameIndex::of(published.iter().map(|column| &column.name));
        let position =
            |column: &SourceColumn| names.position(&column.name).filter(|at| published[*at].name == column.name);
        inspection.columns[..stored].sort_by_cached_key(|column| position(column).unwrap_or(usize::MAX));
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
    let names = NameIndex::of(approved.columns.iter().map(|column| &column.name));
    let mut next = last_field_id + 1;
    let mut existing = new.existing.iter().flat_map(TableDefinition::columns).map(|column| column.id);
    let ids = new.columns.iter().map(|column| {
        let existing = existing.next().map(|id| FieldIds { id, first_nested: 0, is_added: true });
        let same = names.position(&column.name).and_then(|position| known.get(position));
        let same = same.filter(|(old, _)| (&old.name, &old.data_type) == (&column.name, &column.data_type));
        let ids = same.map(|(_, ids)| *ids).or(existing).unwrap_or_else(|| {
            let id = next;
            next += 1 + nested_fields(&column.data_type);
            FieldIds { id, first_nested: id + 1, is_added: true }
        });
        FieldIds { is_added: ids.is_added && !is_rewritten, ..ids }
    });
    ids.collect()
}
