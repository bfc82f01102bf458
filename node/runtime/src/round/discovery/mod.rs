//! Finds the new tables that policies select: on one qualified node for those with `follow`, and for a merge that is synced or verified.

pub mod selection;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use skein_ledger::policies::PolicyRecord;
use skein_ledger::{Entry, Migration, Phase, State};
use skein_model::connection::Connection;
use skein_model::data_plane::{Failure, SelectRequest};
use skein_model::ids::{ConnectionName, PolicyName, TableName};
use skein_model::problem::Problem;
use skein_policy::Policy;
use tokio::time::sleep;

use crate::core::Core;

const PAUSE: Duration = Duration::from_secs(1);

/// Searches for as long as the node runs, for each policy as often as it polls.
pub(crate) async fn find_tables(core: Arc<Core>) {
    let mut searched_at: BTreeMap<PolicyName, u64> = BTreeMap::new();
    loop {
        crate::core::idle::until_followed(&core).await;
        sleep(PAUSE).await;
        let now = core.now();
        let due: Vec<Arc<Policy>> = core.ledger.read(|state| {
            let followed = state
                .policies()
                .values()
                .filter(|record| record.policy.follows && core.is_steward(state, &record.policy.name));
            let policies = followed.filter_map(|record| Some((record, core.parsed_policy(record)?)));
            let due = policies.filter(|(record, policy)| {
                let last = searched_at.get(&record.policy.name).copied().unwrap_or(0).max(record.applied_at);
                policy.spec.follow.is_some_and(|follow| now >= last + follow.every.millis())
            });
            due.map(|(_, policy)| policy).collect()
        });
        let mut listed: BTreeMap<ConnectionName, Vec<TableName>> = BTreeMap::new();
        for policy in due {
            searched_at.insert(policy.metadata.name.clone(), now);
            core.while_qualified(&policy.metadata.name, search(&core, &policy, &mut listed)).await;
        }
    }
}

/// Records a policy's new tables. `listed` has the listings that other policies have made in this turn.
async fn search(core: &Core, policy: &Arc<Policy>, listed: &mut BTreeMap<ConnectionName, Vec<TableName>>) {
    let (name, connection) = (&policy.metadata.name, &policy.spec.source.connection);
    let own = own_listing(core, policy).await;
    if own.is_none() && !listed.contains_key(connection) {
        match core.act(|plane| plane.select(SelectRequest::readable(connection.clone()))).await {
            Ok(tables) => drop(listed.insert(connection.clone(), tables)),
            Err(failure) => tracing::warn!(policy = %name, %failure, "new tables cannot be searched for now"),
        }
    }
    let Some(all) = own.as_ref().or(listed.get(connection)) else { return };
    let selected = match selected(core, policy, all).await {
        Ok(selected) => selected,
        Err(problem) => {
            tracing::warn!(policy = %name, %problem, "new tables cannot be searched for now");
            return;
        }
    };
    let found = core.ledger.read(|state| {
        let (record, mut datasets) = new_tables(core, state, policy, &selected)?;
        datasets.retain(|(_, target)| !state.waits_to_join(record, target));
        entry(record, policy, &selected, datasets)
    });
    let Some(entry) = found else { return };
    if let Err(error) = core.record(entry).await {
        tracing::warn!(policy = %name, %error, "new tables were not recorded");
    }
}

/// A REST catalog or a metastore may forbid other teams' tables, so it is asked only for the policy's own. `None` if the policy
/// is to share the listing of everything readable.
async fn own_listing(core: &Core, policy: &Policy) -> Option<Vec<TableName>> {
    let source = &policy.spec.source;
    let connection = core.config.connections.get(&source.connection)?;
    let is_rest = matches!(connection, Connection::Iceberg(lake) if lake.rest.is_some());
    if !is_rest && connection.metastore().is_none() {
        return None;
    }
    let request = SelectRequest { connection: source.connection.clone(), databases: source.databases() };
    let listed = core.act(|plane| plane.select(request)).await;
    if let Err(failure) = &listed {
        tracing::warn!(policy = %policy.metadata.name, %failure, "the search for new tables is incomplete");
    }
    listed.ok()
}

/// The entry by which a merge would get the tables that its policy selects now, and these tables. `None` if there are none.
pub async fn missing_from_merge(core: &Core, merge: &Migration) -> Result<Option<(Entry, Vec<TableName>)>, Failure> {
    let found = core.ledger.read(|state| {
        let record = state.policies().get(&merge.policy).filter(|record| record.generation == merge.stands_for)?;
        state.joining(&record.policy, &merge.target)?;
        Some((core.parsed_policy(record)?, state.datasets_of(record)))
    });
    let Some((policy, known)) = found else { return Ok(None) };
    let connection = policy.spec.source.connection.clone();
    let databases = policy.spec.source.databases();
    let mut all = core.act(|plane| plane.select(SelectRequest { connection, databases })).await?;
    all.retain(|table| known.contains(table) || policy.spec.target.name.render(table) == merge.target);
    let selected = selected(core, &policy, &all).await.map_err(Failure::transient)?;
    Ok(core.ledger.read(|state| {
        let (record, datasets) = new_tables(core, state, &policy, &selected)?;
        let tables = datasets.iter().map(|(table, _)| table.clone()).collect();
        Some((entry(record, &policy, &selected, datasets)?, tables))
    }))
}

/// The tables of `all` that the policy selects. Those that it migrates already are not asked about again.
async fn selected(core: &Core, policy: &Policy, all: &[TableName]) -> Result<Vec<TableName>, Problem> {
    let rules = core.config.rules_of(&policy.spec.source.connection);
    let allowed =
        skein_planner::selected(policy, all).into_iter().filter(|table| rules.allow(&policy.metadata.owner, table));
    let allowed: Vec<TableName> = allowed.collect();
    let known = core.ledger.read(|state| {
        state.policies().get(&policy.metadata.name).map(|record| state.datasets_of(record)).unwrap_or_default()
    });
    let sources = selection::sources(core, policy, allowed, &known).await?;
    let (mut selected, new): (Vec<_>, Vec<_>) = sources.into_iter().partition(|table| known.contains(table));
    selected.extend(crate::planning::matching::matching(core, policy, new).await?);
    selected.sort();
    Ok(selected)
}

/// Each table with its target.
fn with_targets(policy: &Policy, tables: &[TableName]) -> Vec<(TableName, TableName)> {
    tables.iter().map(|table| (table.clone(), policy.spec.target.name.render(table))).collect()
}

/// The policy's record, and those of the `selected` tables that it has no migration of, with their targets.
fn new_tables<'a>(
    core: &Core,
    state: &'a State,
    policy: &Arc<Policy>,
    selected: &[TableName],
) -> Option<(&'a PolicyRecord, Vec<(TableName, TableName)>)> {
    let record = state.policies().get(&policy.metadata.name)?;
    core.parsed_policy(record).filter(|present| present == policy)?;
    let (team, connection) = (&policy.metadata.owner, &policy.spec.source.connection);
    let (rules, known) = (core.config.rules_of(connection), state.datasets_of(record));
    let mut datasets = with_targets(policy, selected);
    datasets.retain(|(table, _)| !known.contains(table));
    if datasets.is_empty() {
        return None;
    }
    // Without access rules, a table belongs to the team that migrates it.
    let is_foreign =
        |other: &&PolicyRecord| other.policy.owner != *team && other.policy.source_connection == *connection;
    let foreign = state
        .policies()
        .values()
        .filter(is_foreign)
        .filter(|_| rules.access.is_none())
        .flat_map(|other| state.all_migrations_of(other));
    let taken: BTreeSet<&TableName> =
        foreign.filter(|migration| migration.phase != Phase::Cancelled).map(|migration| &migration.dataset).collect();
    datasets.retain(|(table, _)| !taken.contains(table));
    Some((record, datasets))
}

/// The entry that records new tables, if there are any.
fn entry(
    record: &PolicyRecord,
    policy: &Policy,
    selected: &[TableName],
    datasets: Vec<(TableName, TableName)>,
) -> Option<Entry> {
    let selection = PolicyRecord::hash_of(&with_targets(policy, selected));
    let (policy, generation) = (record.policy.name.clone(), record.generation);
    (!datasets.is_empty()).then_some(Entry::TablesFound { policy, generation, datasets, selection })
}
