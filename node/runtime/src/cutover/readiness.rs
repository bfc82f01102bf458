//! Gathers the facts from which `skein_protocol::programme` judges whether tables are ready for their cut-over.
//! A fact that cannot be had makes its item unknown, and fails no request.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{self, StreamExt};
use skein_model::connection::Ability;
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

/// Documents of the ledger that are read at once.
const READS_AT_ONCE: usize = 8;
const ENTRIES_PER_CALL: usize = 10;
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

/// The entries of the tables' sources, as far as they can be read.
pub async fn entries(
    core: &Core,
    connection: &ConnectionName,
    tables: &[ReadinessTable],
    freshness: Freshness,
) -> BTreeMap<TableName, EntryFacts> {
    let names: Vec<TableName> = tables.iter().flat_map(|table| &table.datasets).cloned().collect();
    let parts: Vec<Vec<TableName>> = names.chunks(ENTRIES_PER_CALL).map(<[TableName]>::to_vec).collect();
    let read = |names: Vec<TableName>| async move {
        let call = core.act(|plane| plane.entries(connection.clone(), names.clone()));
        match freshness.ask(core.budget.run_for_caller(connection, call)).await {
            Ok(entries) => names.into_iter().zip(entries).collect(),
            Err(why) => {
                tracing::warn!(%connection, why, "the entries of tables cannot be read");
                BTreeMap::new()
            }
        }
    };
    stream::iter(parts).map(read).buffered(core.budget.size()).concat().await
}

/// Whether the catalog takes commits to each of these tables that is published.
pub async fn commits(core: &Core, ids: Vec<MigrationId>, freshness: Freshness) -> BTreeMap<MigrationId, Ability> {
    let answers = stream::iter(ids).map(|id| async move { Some((id, takes_commits(core, id, freshness).await?)) });
    answers.buffered(core.budget.size()).filter_map(std::future::ready).collect().await
}

/// The catalog's answer about the first published table, which stands for all of them. A cut-over's verification asks about each.
pub async fn commits_by_first(
    core: &Core,
    ids: &[MigrationId],
    freshness: Freshness,
) -> BTreeMap<MigrationId, Ability> {
    for first in ids {
        if let Some(answer) = takes_commits(core, *first, freshness).await {
            return ids.iter().map(|id| (*id, answer.clone())).collect();
        }
    }
    BTreeMap::new()
}

async fn takes_commits(core: &Core, id: MigrationId, freshness: Freshness) -> Option<Ability> {
    let table = core.ledger.read(|state| Published::of(state.migration(id)?))?;
    let now = core.monotonic();
    let known = core.readiness.lock().commits.get(&id).cloned();
    if let Some((_, commits)) = known.filter(|(at, _)| freshness == Freshness::Recent && now < *at + FACTS_KEPT) {
        return Some(commits);
    }
    match freshness.ask(core.budget.run_for_caller(&table.connection, table.takes_commits(core))).await {
        Ok(commits) => {
            core.readiness.lock().commits.insert(id, (now, commits.clone()));
            Some(commits)
        }
        Err(why) => Some(Ability::Unknown(why)),
    }
}

/// The answers of a policy's source and catalog about some tables.
pub struct ServiceFacts {
    /// As [`entries`] gives them.
    pub entries: BTreeMap<TableName, EntryFacts>,
    /// As [`views`] gives them.
    pub views: Result<Arc<SourceViews>, String>,
    /// As [`commits`] gives them.
    pub commits: BTreeMap<MigrationId, Ability>,
}

impl ServiceFacts {
    /// The readiness of these tables, or of some of them. It asks no service. The list is empty without a table.
    pub async fn judge(
        &self,
        core: &Core,
        policy: &Policy,
        tables: &[ReadinessTable],
        freshness: Freshness,
    ) -> Readiness {
        if tables.is_empty() {
            return Readiness::default();
        }
        let connection = &policy.spec.source.connection;
        let column_types = match &self.views {
            Ok(views) if policy.spec.renames() => types_under_trino_views(core, tables, views, freshness).await,
            _ => BTreeMap::new(),
        };
        let facts = ReadinessFacts {
            policy,
            source: core.config.connections.get(connection),
            rules: core.config.rules_of(connection),
            target: core.config.connections.get(&policy.spec.target.connection),
            views: self.views.as_deref().map_err(String::as_str),
            entries: &self.entries,
            column_types: &column_types,
            commits: &self.commits,
            now: core.now(),
        };
        core.ledger.read(|state| Readiness::of(state, &facts, tables))
    }
}

/// The readiness of tables under a policy. The list is empty without a table.
pub async fn judge(core: &Core, policy: &Policy, tables: &[ReadinessTable], freshness: Freshness) -> Readiness {
    if tables.is_empty() {
        return Readiness::default();
    }
    let connection = &policy.spec.source.connection;
    let ids: Vec<MigrationId> = tables.iter().filter_map(|table| table.migration).collect();
    let (entries, views, commits) = futures::future::join3(
        entries(core, connection, tables, freshness),
        views(core, connection, freshness),
        commits(core, ids, freshness),
    )
    .await;
    ServiceFacts { entries, views, commits }.judge(core, policy, tables, freshness).await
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
