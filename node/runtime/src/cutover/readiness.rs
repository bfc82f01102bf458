//! Gathers the facts from which `skein_protocol::programme` judges whether tables are ready for their cut-over.
//! A fact that cannot be had makes its item unknown, and fails no request.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{self, StreamExt};
use skein_model::connection::{AbilitiesRequest, Ability};
use skein_model::data_plane::{Failure, SelectRequest};
use skein_model::hash::Hash256;
use skein_model::ids::{ConnectionName, MigrationId, TableName};
use skein_model::plan::{Plan, merge};
use skein_model::round::{EntryFacts, SourceViews};
use skein_policy::Policy;
use skein_protocol::readiness::{ColumnTypes, Readiness, ReadinessFacts, ReadinessTable, StoredTimes};
use tokio::time::timeout;

use crate::core::Core;
use crate::planning::drift;
use crate::published::Published;

const READS_AT_ONCE: usize = 8;
const ENTRIES_PER_CALL: usize = 50;
/// A page shows facts that were read this long ago.
const FACTS_KEPT: Duration = Duration::from_secs(300);

/// How current the source's facts must be.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Freshness {
    /// For a decision.
    Now,
    /// For a page, which must not wait for a slow metastore.
    Recent,
}

impl Freshness {
    async fn ask<T>(self, call: impl Future<Output = Result<T, Failure>>) -> Result<T, String> {
        let limit = Duration::from_secs(if self == Self::Now { 120 } else { 2 });
        match timeout(limit, call).await {
            Ok(answer) => answer.map_err(|failure| failure.problem.why),
            Err(_) => Err(format!("the answer took more than {} s", limit.as_secs())),
        }
    }
}

/// The views of a connection, or why they cannot be read.
pub async fn views(core: &Core, connection: &ConnectionName, freshness: Freshness) -> Result<Arc<SourceViews>, String> {
    let now = core.monotonic();
    let known = core.readiness.lock().views.get(connection).cloned();
    if let Some((_, views)) = known.filter(|(at, _)| freshness == Freshness::Recent && now < *at + FACTS_KEPT) {
        return Ok(views);
    }
    let request = SelectRequest::all(connection.clone());
    let views = Arc::new(freshness.ask(core.act(|plane| plane.views(request))).await?);
    core.readiness.lock().views.insert(connection.clone(), (now, views.clone()));
    Ok(views)
}

async fn entries(
    core: &Core,
    connection: &ConnectionName,
    names: Vec<TableName>,
    freshness: Freshness,
) -> Vec<(TableName, EntryFacts)> {
    match freshness.ask(core.act(|plane| plane.entries(connection.clone(), names.clone()))).await {
        Ok(entries) => names.into_iter().zip(entries).collect(),
        Err(why) => {
            tracing::warn!(%connection, why, "the entries of tables cannot be read");
            Vec::new()
        }
    }
}

/// Whether the catalog takes commits to each of these tables that is published.
pub async fn commits(core: &Core, ids: Vec<MigrationId>, freshness: Freshness) -> BTreeMap<MigrationId, Ability> {
    let answers = stream::iter(ids).map(|id| async move { Some((id, takes_commits(core, id, freshness).await?)) });
    answers.buffered(READS_AT_ONCE).filter_map(std::future::ready).collect().await
}

async fn takes_commits(core: &Core, id: MigrationId, freshness: Freshness) -> Option<Ability> {
    let table = core.ledger.read(|state| Published::of(state.migration(id)?))?;
    let now = core.monotonic();
    let known = core.readiness.lock().commits.get(&id).cloned();
    if let Some((_, commits)) = known.filter(|(at, _)| freshness == Freshness::Recent && now < *at + FACTS_KEPT) {
        return Some(commits);
    }
    let request = AbilitiesRequest { connection: table.connection, name: table.name, new_format: None };
    match freshness.ask(core.act(|plane| plane.abilities(request))).await {
        Ok(found) => {
            core.readiness.lock().commits.insert(id, (now, found.commits.clone()));
            Some(found.commits)
        }
        Err(why) => Some(Ability::Unknown(why)),
    }
}

/// The readiness of tables under a policy. The list is empty without a table.
pub async fn judge(core: &Core, policy: &Policy, tables: &[ReadinessTable], freshness: Freshness) -> Readiness {
    if tables.is_empty() {
        return Readiness::default();
    }
    let connection = &policy.spec.source.connection;
    let names: Vec<TableName> = tables.iter().flat_map(|table| &table.datasets).cloned().collect();
    let parts: Vec<Vec<TableName>> = names.chunks(ENTRIES_PER_CALL).map(<[TableName]>::to_vec).collect();
    let entries = stream::iter(parts).map(|names| entries(core, connection, names, freshness)).buffered(READS_AT_ONCE);
    let (entries, views) = futures::future::join(entries.concat(), views(core, connection, freshness)).await;
    let commits = commits(core, tables.iter().filter_map(|table| table.migration).collect(), freshness).await;
    let column_types = match &views {
        Ok(views) if policy.spec.renames() => types_under_trino_views(core, tables, views, freshness).await,
        _ => BTreeMap::new(),
    };
    let facts = ReadinessFacts {
        policy,
        source: core.config.connections.get(connection),
        rules: core.config.rules_of(connection),
        target: core.config.connections.get(&policy.spec.target.connection),
        views: views.as_deref().map_err(String::as_str),
        entries: &BTreeMap::from_iter(entries),
        column_types: &column_types,
        commits: &commits,
        now: core.now(),
    };
    core.ledger.read(|state| Readiness::of(state, &facts, tables))
}

async fn types_under_trino_views(
    core: &Core,
    tables: &[ReadinessTable],
    views: &SourceViews,
    freshness: Freshness,
) -> BTreeMap<TableName, Arc<ColumnTypes>> {
    let mut found = BTreeMap::new();
    for table in tables {
        let Some(id) = table.migration else { continue };
        for dataset in merge::renamable(&table.datasets) {
            if views.values().any(|view| view.trino.is_some() && view.may_read(dataset))
                && let Some(types) = column_types(core, id, freshness).await
            {
                found.insert(dataset.clone(), types);
            }
        }
    }
    found
}

/// The types are those of the table's index, because rounds may have added columns since the first plan.
async fn column_types(core: &Core, id: MigrationId, freshness: Freshness) -> Option<Arc<ColumnTypes>> {
    let table = core.ledger.read(|state| Published::of(state.migration(id)?))?;
    let now = core.monotonic();
    let known = core.readiness.lock().column_types.get(&id).cloned();
    if let Some((_, types)) = known.filter(|(at, _)| freshness == Freshness::Recent && now < *at + FACTS_KEPT) {
        return Some(types);
    }
    let read = Box::pin(table.index_root(core)).await;
    let index = read.inspect_err(|error| tracing::warn!(migration = %id, %error, "its index cannot be read")).ok()?;
    let types = Arc::new(ColumnTypes::of(&index.rules));
    core.readiness.lock().column_types.insert(id, (now, types.clone()));
    Some(types)
}

/// Those of these migrations that are still to be handed over.
pub async fn tables(core: &Core, ids: Vec<MigrationId>) -> Vec<ReadinessTable> {
    stream::iter(ids).map(|id| table(core, id)).buffered(READS_AT_ONCE).filter_map(std::future::ready).collect().await
}

async fn table(core: &Core, id: MigrationId) -> Option<ReadinessTable> {
    let (datasets, plan) = core.ledger.read(|state| {
        let table = state.migration(id).filter(|table| table.claims_target() && !table.is_handed_over())?;
        Some((table.datasets().cloned().collect(), table.first_plan().map(|plan| plan.hash)))
    })?;
    let has_old_rules = drift::of_migration(core, id).await.is_some_and(|table| table.effect.summary().is_some());
    let times = match plan {
        Some(plan) => stored_times(core, id, plan).await,
        None => None,
    };
    Some(ReadinessTable { datasets, migration: Some(id), has_old_rules, times })
}

async fn stored_times(core: &Core, id: MigrationId, plan: Hash256) -> Option<StoredTimes> {
    let known = core.readiness.lock().times.get(&id).copied();
    if let Some((_, times)) = known.filter(|(known, _)| *known == plan) {
        return Some(times);
    }
    let read = core.document::<Plan>("the plan", plan).await;
    let times = StoredTimes::of(
        &read.inspect_err(|error| tracing::warn!(migration = %id, %error, "its plan cannot be read")).ok()?,
    );
    core.readiness.lock().times.insert(id, (plan, times));
    Some(times)
}
