//! Describes a policy's changes for the code that uses its tables, and asks the model about that code.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{self, StreamExt, TryStreamExt};
use skein_decisions::consumers::{Mapping, RewriteQuestion, RewriteReply, TableMapping, ViewMapping};
use skein_decisions::repositories::newest_tables;
use skein_ledger::{Migration, State};
use skein_model::data_plane::Class;
use skein_model::hash::Hash256;
use skein_model::ids::{ConnectionName, PolicyName, TableName};
use skein_model::problem::Problem;
use skein_model::round::SourceViews;
use skein_model::source::ViewDefinition;
use skein_policy::Policy;

use crate::core::Core;
use crate::cutover::readiness::{self, Freshness};
use crate::planning::drift;
use crate::planning::matching::matching;
use crate::round::discovery::selection;

const READ_AT_ONCE: usize = 8;
/// Most bytes of a question to the model.
const MAX_QUESTION_BYTES: usize = 64 << 10;
/// The source's views change without an entry in the ledger, so a mapping is kept no longer than this.
const MAPPING_LIFETIME: Duration = Duration::from_mins(10);

struct CachedMapping {
    inputs: Hash256,
    made_at: Duration,
    mapping: Mapping,
}

/// The last mapping of each policy. Making one reads every plan, so the policy's repositories wait for one and share it.
#[derive(Default)]
pub(super) struct MappingCache(
    parking_lot::Mutex<BTreeMap<PolicyName, Arc<tokio::sync::Mutex<Option<CachedMapping>>>>>,
);

impl MappingCache {
    /// A mapping that was made after the policy had these `inputs`.
    pub(super) async fn get(&self, core: &Core, policy: &PolicyName, inputs: Hash256) -> Result<Mapping, Problem> {
        let of_policy = self.0.lock().entry(policy.clone()).or_default().clone();
        let mut cached = of_policy.lock().await;
        if let Some(known) = cached.as_ref()
            && known.inputs == inputs
            && core.monotonic() < known.made_at + MAPPING_LIFETIME
        {
            return Ok(core.ledger.read(|state| with_present_facts(state, known.mapping.clone())));
        }
        let made = mapping(core, policy).await?;
        *cached = Some(CachedMapping { inputs, made_at: core.monotonic(), mapping: made.clone() });
        Ok(made)
    }

    pub(super) fn clear(&self) {
        self.0.lock().clear();
    }
}

/// The old and new names, columns and partitions of a policy's tables.
///
/// # Errors
/// When a plan cannot be read, the source is unavailable, or this node differs from the fleet in one of the policy's connections.
pub async fn mapping(core: &Core, name: &PolicyName) -> Result<Mapping, Problem> {
    let found = core.ledger.read(|state| {
        let record = state.policies().get(name)?;
        Some((core.parsed_policy(record)?, newest_tables(state, record).into_iter().cloned().collect::<Vec<_>>()))
    });
    let unreadable = || Problem::bug("the mapping", "its policy does not read back");
    let (policy, migrations) = found.ok_or_else(unreadable)?;
    core.require_policy(&policy).await?;
    let spec = &policy.spec;
    let mut mapping = Mapping {
        policy: name.clone(),
        catalog: spec.target.connection.0.clone(),
        keeps_names: spec.renames(),
        has_model: core.model.is_some(),
        records_views: true,
        ..Mapping::default()
    };
    let connection = &spec.source.connection;
    let warn = |why: &str| tracing::warn!(%connection, why, "its views cannot be read");
    let all = readiness::views(core, connection, Freshness::Now).await.inspect_err(|why| warn(why)).ok();
    let views = match &all {
        Some(all) => selection::views_among(core, &policy, all),
        // The policy's own databases may be readable although another one is not.
        None => selection::views(core, &policy).await.inspect_err(|problem| warn(&problem.why)).unwrap_or_default(),
    };
    // Before 0.7, a view got a migration.
    let tables = migrations.into_iter().filter(|one| one.is_published() || !views.contains_key(&one.dataset));
    let each = stream::iter(tables).map(|migration| mapped(core, migration));
    mapping.tables = each.buffered(READ_AT_ONCE).try_concat().await?;
    mark_spark_tables(core, connection, &mut mapping.tables).await?;
    // Without `other_views`, a scan warns and records no views. The cut-over reads them itself.
    match matching(core, &policy, views.keys().cloned().collect()).await {
        Ok(names) => {
            mapping.views = names.iter().map(|name| view_mapping(&policy, name, &views[name])).collect();
            mapping.other_views = all.map(|all| other_views(core, &policy, &mapping, &all));
        }
        Err(problem) => warn(&problem.why),
    }
    Ok(core.ledger.read(|state| with_present_facts(state, mapping)))
}

async fn mark_spark_tables(
    core: &Core,
    connection: &ConnectionName,
    tables: &mut [TableMapping],
) -> Result<(), Problem> {
    let partitioned = tables.iter().filter(|table| table.columns.iter().any(|column| column.partition));
    let names: Vec<TableName> = partitioned.map(|table| table.old.clone()).collect();
    if names.is_empty() {
        return Ok(());
    }
    let found = match core.act(|plane| plane.spark_tables(connection.clone(), names.clone())).await {
        Ok(found) => BTreeSet::from_iter(found),
        Err(failure) if failure.class == Class::Permanent => {
            tracing::warn!(%connection, problem = %failure.problem, "its tables count as Spark's: their entries cannot be read");
            BTreeSet::from_iter(names)
        }
        Err(failure) => return Err(failure.problem),
    };
    for table in tables {
        table.is_spark_table = found.contains(&table.old);
    }
    Ok(())
}

/// Sets the fields that come from the ledger alone, and that change without the tables' rules.
fn with_present_facts(state: &State, mapping: Mapping) -> Mapping {
    let name = &mapping.policy;
    let tables = state.policies().get(name).map(|record| newest_tables(state, record)).unwrap_or_default();
    let mergeable = tables.into_iter().filter(|one| are_writers_moving(state, one)).flat_map(Migration::datasets);
    let answers =
        state.followed_scans(name).filter_map(|(_, scan, one)| Some((scan.remote_name()?, one.answer_lines())));
    Mapping {
        differences: state.differences(name),
        mergeable: mergeable.cloned().collect(),
        answers: answers.collect(),
        ..mapping
    }
}

/// Whether the table is cut over, or its writers are stopped for that.
fn are_writers_moving(state: &State, table: &Migration) -> bool {
    table.is_handed_over() || state.cutover_of(table).is_some_and(|cutover| cutover.step.holds_writers())
}

/// The views on the mapping's tables that the policy does not select, and that its team may see.
fn other_views(core: &Core, policy: &Policy, mapping: &Mapping, all: &SourceViews) -> Vec<ViewMapping> {
    let connection = &policy.spec.source.connection;
    let others = all.iter().filter(|(name, view)| {
        core.config.rules_of(connection).allow(&policy.metadata.owner, name)
            && mapping.views.iter().all(|selected| selected.old != **name)
            && (view.is_unreadable || mapping.tables.iter().any(|table| view.may_read(&table.old)))
    });
    others.map(|(name, view)| view_mapping(policy, name, view)).collect()
}

fn view_mapping(policy: &Policy, name: &TableName, view: &ViewDefinition) -> ViewMapping {
    ViewMapping { old: name.clone(), new: policy.spec.target.name.render(name), definition: view.clone() }
}

async fn mapped(core: &Core, migration: Migration) -> Result<Vec<TableMapping>, Problem> {
    if let Some(summary) = migration.table_plan().or(migration.first_publication().map(|first| &first.plan)) {
        return Ok(TableMapping::of(&drift::plan_in_force(core, summary.hash).await?));
    }
    let why = format!("{} has no plan, so its new columns are not known; `skein show` says why", migration.dataset);
    let unplanned = |old: &TableName| TableMapping::of_names(old.clone(), migration.target.clone(), Some(why.clone()));
    Ok(migration.datasets().map(unplanned).collect())
}

impl Core {
    /// The model's reply, or the reason why there is none.
    pub async fn rewrite(&self, question: &RewriteQuestion) -> RewriteReply {
        let question = serde_json::json!(question).to_string();
        let declined = |cannot: String| RewriteReply { cannot, ..RewriteReply::default() };
        match &self.model {
            None => declined("the node has no model".to_owned()),
            Some(_) if question.len() > MAX_QUESTION_BYTES => {
                declined(format!("the statement and its tables exceed {MAX_QUESTION_BYTES} bytes"))
            }
            Some(model) => model.rewrite(self, question).await.unwrap_or_else(declined),
        }
    }
}
