//! Narrows the tables that a policy's patterns match to its sources. `apply`, `plan` and the search for new tables all ask here.

use std::collections::BTreeSet;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use skein_decisions::ownership::outputs::PolicyOutputs;
use skein_model::connection::Connection;
use skein_model::data_plane::{Class, Failure, SelectRequest};
use skein_model::ids::{ConnectionName, TableName, TableUuid};
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::round::{LocationKey, SourceViews};
use skein_policy::Policy;

use crate::core::Core;

/// The views that the policy's patterns match, and that its team may read.
pub async fn views(core: &Core, policy: &Policy) -> Result<SourceViews, Problem> {
    let source = &policy.spec.source;
    let request = SelectRequest { connection: source.connection.clone(), databases: source.databases() };
    let found = readable(core.act(|plane| plane.views(request)).await).map_err(|failure| failure.problem)?;
    Ok(views_among(core, policy, &found.unwrap_or_default()))
}

/// The same, of views that are already read.
#[must_use]
pub fn views_among(core: &Core, policy: &Policy, all: &SourceViews) -> SourceViews {
    let source = &policy.spec.source;
    let rules = core.config.rules_of(&source.connection);
    let own = all.iter().filter(|(name, _)| source.selects(name) && rules.allow(&policy.metadata.owner, name));
    own.map(|(name, view)| (name.clone(), view.clone())).collect()
}

/// Those of `tables` that get no migration, because they are views without rows. Hive's materialized views are not among them: their
/// plans refuse them, so that their rows are not left behind unnoticed.
pub async fn plain_views(core: &Core, policy: &Policy, tables: Vec<TableName>) -> Result<BTreeSet<TableName>, Problem> {
    if tables.is_empty() {
        return Ok(BTreeSet::new());
    }
    let found = core.act(|plane| plane.plain_views(policy.spec.source.connection.clone(), tables)).await;
    Ok(readable(found).map_err(|failure| failure.problem)?.into_iter().flatten().collect())
}

/// The tables of `included` that are neither plain views nor the policy's own outputs. Those in `known` are taken as sources without
/// a question.
pub async fn sources(
    core: &Core,
    policy: &Policy,
    mut included: Vec<TableName>,
    known: &BTreeSet<TableName>,
) -> Result<Vec<TableName>, Problem> {
    let new = included.iter().filter(|table| !known.contains(table)).cloned().collect();
    let views = plain_views(core, policy, new).await?;
    included.retain(|table| !views.contains(table));
    // The guard keeps outputs out of a warehouse of folders.
    if matches!(core.config.connections.get(&policy.spec.source.connection), Some(Connection::HiveFiles(_))) {
        return Ok(included);
    }
    let outputs = &core.ledger.read(|state| PolicyOutputs::of(state, policy, &included));
    let judged = stream::iter(included).map(|table| {
        core.budget.run_for_caller(&policy.spec.source.connection, async move {
            let is_source = known.contains(&table) || !is_output(core, policy, outputs, &table).await?;
            Ok::<_, Failure>(is_source.then_some(table))
        })
    });
    let sources: Vec<Option<TableName>> =
        judged.buffered(core.budget.size()).try_collect().await.map_err(|failure| failure.problem)?;
    Ok(sources.into_iter().flatten().collect())
}

async fn is_output(core: &Core, policy: &Policy, outputs: &PolicyOutputs, table: &TableName) -> Result<bool, Failure> {
    let source = &policy.spec.source.connection;
    let target = &policy.spec.target.connection;
    let has_name_of_output = outputs.names.contains(table);
    let was_planned = outputs.planned.contains(table);
    if has_name_of_output && source == target {
        return Ok(true);
    }
    if !matches!(core.config.connections.get(source), Some(Connection::Iceberg(_))) {
        return Ok(has_name_of_output && !was_planned && is_entry_of_target(core, policy, table).await?);
    }
    if !has_name_of_output && (was_planned || outputs.uuids.is_empty()) {
        return Ok(false);
    }
    let uuid = match uuid_of(core, source, table).await {
        // A forbidden table is no output if the target's catalog has none of its name. Its own plan then reports the refusal.
        Err(failure) if failure.problem.kind() == Some(ProblemKind::CatalogForbids) => {
            return if uuid_of(core, target, table).await?.is_none() { Ok(false) } else { Err(failure) };
        }
        found => found?,
    };
    let Some(uuid) = uuid else { return Ok(false) };
    Ok(outputs.uuids.contains(&uuid) || has_name_of_output && uuid_of(core, target, table).await? == Some(uuid))
}

/// A metastore that is also the target's catalog lists the new Iceberg tables, and tells only their folders. Any other table that
/// cannot be read must stay selected, or a merge would be published without its rows.
async fn is_entry_of_target(core: &Core, policy: &Policy, table: &TableName) -> Result<bool, Failure> {
    let source = &policy.spec.source.connection;
    let target = &policy.spec.target.connection;
    let Some(entry) = readable(core.act(|plane| plane.inspect_alone(source.clone(), table.clone())).await)? else {
        return Ok(false);
    };
    if entry.location.is_empty() || !entry.problems.iter().any(|problem| problem.code == Code::FormatUnsupported) {
        return Ok(false);
    }
    let folder = BTreeSet::from([LocationKey::of(&entry.location)]);
    let loaded = readable(core.act(|plane| plane.load(target.clone(), table.clone())).await)?;
    Ok(loaded.flatten().is_some_and(|found| LocationKey::of(&found.metadata_location).is_within(&folder)))
}

async fn uuid_of(core: &Core, connection: &ConnectionName, table: &TableName) -> Result<Option<TableUuid>, Failure> {
    let loaded = readable(core.act(|plane| plane.load(connection.clone(), table.clone())).await)?;
    Ok(loaded.flatten().map(|found| found.uuid).filter(|uuid| !uuid.0.is_nil()))
}

/// A table that cannot be read stays selected. Its own plan then reports the failure, and the other tables go on.
fn readable<T>(answer: Result<T, Failure>) -> Result<Option<T>, Failure> {
    match answer {
        Err(failure) if failure.class == Class::Permanent => Ok(None),
        answer => answer.map(Some),
    }
}
