//! Reads where the tables of all connections are stored. One task does it on demand, so that a wave of retirements shares
//! one reading, and a request that times out does not end it. Nodes also share the reading of a service that they all reach.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{join, join_all};
use skein_decisions::retire::{Inventory, InventoryGap, RetirementRecord};
use skein_ledger::definitions::Shared;
use skein_ledger::{Migration, State};
use skein_model::connection::Connection;
use skein_model::data_plane::{Failure, SelectRequest};
use skein_model::ids::{ConnectionName, MigrationId};
use skein_model::round::TableFootprint;
use skein_rpc::observe::ObserveCall;

use crate::core::Core;
use crate::core::idle::until;
use crate::core::inventory_cache::{DatedInventory, MAX_AGE, SLOW};
use crate::published::FollowError;
use crate::verify::second_node::{depends_on_host, observing};

/// An inventory that was begun at `since_millis` or later.
pub async fn since(core: &Core, since_millis: u64) -> Arc<Inventory> {
    younger_than(core, Duration::from_millis(core.now().saturating_sub(since_millis))).await.inventory
}

async fn younger_than(core: &Core, age: Duration) -> DatedInventory {
    let now = core.monotonic();
    let since = now.saturating_sub(age);
    let mut last = core.inventory.last.subscribe();
    loop {
        if let Some(dated) = last.borrow_and_update().as_ref().filter(|dated| dated.serves(since, now)) {
            return dated.clone();
        }
        core.inventory.wanted_since.send_modify(|wanted| *wanted = Some(since).max(*wanted));
        last.changed().await.expect("the core owns the sender");
    }
}

/// The inventory for one table's request, unless it takes longer than a minute, and the time since which it is current.
///
/// A request that names no time continues the table's last one if that got no inventory. Otherwise a caller who only repeats the
/// request would start a new reading each time, and never see one finish.
pub async fn for_request(
    core: &Core,
    migration: MigrationId,
    asked_since: Option<u64>,
) -> (Option<Arc<Inventory>>, u64) {
    let unanswered = core.inventory.take_unanswered(migration, core.now());
    let since_millis = asked_since.or(unanswered).unwrap_or_else(|| core.now());
    let inventory = tokio::time::timeout(SLOW, since(core, since_millis)).await.ok();
    if inventory.is_none() {
        core.inventory.remember(migration, since_millis, core.now());
    }
    (inventory, since_millis)
}

/// Serves [`since`] for as long as the node runs.
pub(crate) async fn serve(core: Arc<Core>) {
    let mut wanted = core.inventory.wanted_since.subscribe();
    wanted.mark_changed();
    while wanted.changed().await.is_ok() {
        let Some(since) = *wanted.borrow_and_update() else { continue };
        let began = core.monotonic();
        if core.inventory.last.borrow().as_ref().is_some_and(|dated| dated.serves(since, began)) {
            continue;
        }
        core.inventory.last.send_replace(Some(read(&core, began.saturating_sub(since).min(SLOW)).await));
    }
}

/// The tables of a connection, and how long before the request their reading was begun.
type AgedFootprints = (Vec<TableFootprint>, Duration);

/// Answers [`ObserveCall::Footprints`]. With `None`, the caller reads the connection itself.
pub(crate) async fn footprints_for_peer(
    core: &Core,
    name: &ConnectionName,
    age: Duration,
) -> Result<Option<AgedFootprints>, Failure> {
    core.require_connection(name).await.map_err(Failure::transient)?;
    let asked_at = core.monotonic();
    let dated = younger_than(core, age).await;
    Ok(dated.inventory.tables_of(name).map(|tables| (tables, asked_at.saturating_sub(dated.began))))
}

/// The tables of a connection, as they were at most `age` ago. A service is read by the qualified node with the lowest id, so no
/// two nodes ever wait for each other. Whatever that node cannot supply is read here.
async fn footprints(core: &Core, name: &ConnectionName, age: Duration) -> Result<AgedFootprints, Failure> {
    // A reader answers after it has read all of its connections, so a mount that hangs there would hold this node up too.
    let needs = core.config.connections.keys().cloned().map(Shared::Connection).collect();
    let reader_in = |state: &State| {
        let mut nodes = state.active().map(|member| member.node);
        nodes.find(|&node| node < core.node && state.obstacle(node, &needs).is_none())
    };
    if !depends_on_host(&core.config.connections[name])
        && let Some(node) = core.ledger.read(reader_in)
    {
        let call = ObserveCall::Footprints(name.clone(), age);
        tokio::select! {
            biased;
            answer = observing::ask::<Option<AgedFootprints>>(core, node, &call, MAX_AGE) => match answer {
                Ok(Ok(Some(tables))) => return Ok(tables),
                answer => tracing::info!(%name, ?answer, "this node reads the locations of tables itself"),
            },
            () = until(core, |state| reader_in(state) != Some(node)) => {}
        }
    }
    Ok((core.act(|plane| plane.footprints(name.clone())).await?, Duration::ZERO))
}

async fn read(core: &Core, age: Duration) -> DatedInventory {
    let asked_at = core.monotonic();
    let mut began = asked_at;
    let mut tables = Vec::new();
    let mut views = Vec::new();
    for (name, connection) in &core.config.connections {
        if connection.has_tables() {
            tables.push(
                async move { (name.clone(), footprints(core, name, age).await.map_err(|failure| failure.problem)) },
            );
        }
        if connection.has_tables() && !matches!(connection, Connection::Iceberg(_)) {
            let request = SelectRequest::all(name.clone());
            views.push(async move {
                (name.clone(), core.act(|plane| plane.views(request)).await.map_err(|failure| failure.problem))
            });
        }
    }
    let (tables, views) = join(join_all(tables), join_all(views)).await;
    let mut connections = BTreeMap::from_iter(tables);
    // A node that lacks a connection, or sees other data there, would overlook tables that use the same folders.
    for item in core.ledger.read(|state| state.definitions().agreed().clone()).into_keys() {
        if let Shared::Connection(name) = item
            && let Err(problem) = core.require_connection(&name).await
        {
            connections.insert(name, Err(problem));
        }
    }
    let mut inventory = Inventory::default();
    inventory.views.extend(views);
    for (name, tables) in connections {
        match tables {
            Ok((tables, age)) => {
                began = began.min(asked_at.saturating_sub(age));
                tables.into_iter().for_each(|table| inventory.add_table(&name, table));
            }
            Err(problem) => inventory.gaps.push((InventoryGap::Connection(name), problem)),
        }
    }
    // After the connections, so that an entry which Skein drops meanwhile is in one of the two.
    let record_of = |table: &Migration| Some((table.id, table.handover()?.retired?.1));
    let records: Vec<_> = core.ledger.read(|state| state.migrations().values().filter_map(record_of).collect());
    for (id, document) in records {
        match core.document::<RetirementRecord>("a retirement", document).await {
            Ok(record) => record.folders.into_iter().for_each(|folder| inventory.add_retired(id, folder.key)),
            Err(error) => inventory.gaps.push((InventoryGap::Retirement, FollowError::from(error).into_problem())),
        }
    }
    tracing::info!("read the locations of all tables");
    DatedInventory { began, ended: core.monotonic(), inventory: Arc::new(inventory) }
}
