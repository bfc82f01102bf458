//! The rules by which a table's rows are made, and the key under which a person approves them.

pub mod clear_values;
pub mod reading;
pub mod source_columns;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Deref, DerefMut};

use serde::{Deserialize, Serialize};
use skein_ledger::entry::RulesApproval;
use skein_model::hash::Hash256;
use skein_model::ids::Generation;
use skein_model::note::RoundNote;
use skein_model::plan::change::TableDefinition;
use skein_model::plan::{Plan, PlanSource, PlanTarget, SparkRole, TargetColumn};
use skein_model::round::{FieldIds, Partition, PartitionFiles, PlanFollow, PlannedRound, SourceListing, nested_fields};
use skein_model::source::{DescribedBy, IcebergFormat, SourceFormat};
use skein_model::types::NameIndex;
use skein_planner::coupling::Coupling;
use skein_policy::{Policy, Revision};

/// The part of a plan that holds for every round: its tables, columns, rules and checks. Nothing in it follows from the files
/// that the source and the target had.
///
/// It is stored, hashed and read as a plan without work, because the indexes and approvals of every release have that form.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct TableRules(Box<Plan>);

impl TableRules {
    /// The rules that `plan` applies.
    #[must_use]
    pub fn from_plan(plan: &Plan) -> Self {
        let mut rules = Plan {
            merged: plan.merged.iter().map(bare).collect(),
            readings: plan.readings.clone(),
            facts: plan.facts.clone(),
            rules: plan.rules.clone(),
            masking: plan.masking.clone(),
            rejects: plan.rejects.clone(),
            undo: plan.undo.clone(),
            anomalies: None,
            ..plan.with_source(bare(&plan.source))
        };
        rules.strategy.adopting_batches = 0;
        if let Some(witness) = &mut rules.checks.witness {
            witness.sample = None;
        }
        rules.change = plan.bare_change();
        if let Some(follow) = &plan.follow {
            let identity = follow.identity.clone();
            rules.follow = Some(PlanFollow { identity, contexts: Vec::new(), round: None, ..*follow });
        }
        Self(Box::new(rules))
    }

    /// A plan with these rules and no work yet.
    #[must_use]
    pub fn to_plan(&self) -> Plan {
        (*self.0).clone()
    }

    /// The same without a copy.
    #[must_use]
    pub fn into_plan(self) -> Plan {
        *self.0
    }

    /// The part that an approval covers, and the source's identity. Comments, properties, readings, facts and locations are left
    /// out, because they change with the data.
    fn into_approved(self) -> (Plan, Option<String>) {
        let mut rules = self.into_plan();
        let identity = rules.follow.take().map(|follow| follow.identity);
        rules.generation = Generation::default();
        for table in rules.sources_and_union_mut() {
            table.location.clear();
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
        (rules, identity)
    }
}

impl Deref for TableRules {
    type Target = Plan;

    fn deref(&self) -> &Plan {
        &self.0
    }
}

impl DerefMut for TableRules {
    fn deref_mut(&mut self) -> &mut Plan {
        &mut self.0
    }
}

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

/// The approval that a plan needs.
pub(crate) fn approval(plan: &Plan, are_new: bool, question: Option<String>) -> RulesApproval {
    let (rules, identity) = TableRules::from_plan(plan).into_approved();
    // An approved drop or rewrite is approved for its round alone.
    let round = plan.round().filter(|_| question.is_some()).map(|round| (round.number, &round.partitions.dropped));
    let key = Hash256::of_document(&(rules, identity, &question, round)).expect("a plan always has a JSON form");
    RulesApproval { key, are_new, question, removal: None }
}

/// Marks a plan as one of a changing source. `partitions` are those of the source, of which the plan may read a part.
pub(crate) fn mark(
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
pub(crate) fn into_round(plan: &mut Plan, round: PlannedRound) {
    plan.strategy.spark.take_if(|spark| spark.role == SparkRole::Writes);
    plan.rebase(&round.base);
    plan.follow.get_or_insert_default().round = Some(Box::new(round));
}

/// The columns of a plan's table of rejects; none without one.
pub(crate) fn rejects_columns(plan: &Plan) -> &[TargetColumn] {
    plan.rejects.as_ref().map_or(&[], |rejects| &rejects.target.columns)
}

/// The coupling of a plan's partitions.
pub(crate) fn coupling(plan: &Plan) -> Option<Coupling> {
    Coupling::of(&plan.source.columns, &plan.rules, plan.checks.witness.is_some())
}

/// The field ids of `new`. A column keeps its ids while its name and type stay; any other gets ids that the table never had,
/// unless the owners of an existing table have added it.
pub(crate) fn evolve_ids(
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
