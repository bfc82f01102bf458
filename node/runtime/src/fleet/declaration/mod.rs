//! Declares this node's connections and masking keys in every session, and again when the storage behind a connection changes.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use skein_ledger::Entry;
use skein_ledger::definitions::{Declaration, Definition, Identification, Shared, SharedSettings};
use skein_model::connection::StorageIdentity;
use skein_model::ids::ConnectionName;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::core::{Core, Recorded};
use crate::task::Task;
use crate::verify::second_node::depends_on_host;
use skein_node_config::Config;

const IDENTIFY_INTERVAL: Duration = Duration::from_secs(10);
/// A connection that does not answer within this time counts as unreachable until it does.
const IDENTIFY_TIMEOUT: Duration = Duration::from_secs(30);
/// The first declaration waits this long for the identities, so that one entry is usually enough.
const FIRST_WAIT: Duration = Duration::from_secs(1);
const RETRY_PAUSE: Duration = Duration::from_secs(1);

type Items = BTreeMap<Shared, Definition>;

/// A node without peers declares only if two of its connections name one catalog, which the ledger must know to protect approved
/// tables. Once it has declared, it keeps that declaration current.
pub(super) fn is_needed(core: &Core) -> bool {
    core.fleet.peers.fabric().is_some()
        || core.ledger.read(|state| state.members().len() > 1 || state.definitions().declaration(core.node).is_some())
        || names_a_catalog_twice(&core.config)
}

fn names_a_catalog_twice(config: &Config) -> bool {
    let items = configured(config);
    items.values().any(|one| items.values().filter(|other| one.settings.is_same_catalog(&other.settings)).count() > 1)
}

/// Keeps the ledger's copy of the declaration current for as long as the node runs.
pub(super) async fn keep(core: Arc<Core>) {
    core.ledger.upgraded().await;
    let mut applied = core.ledger.watch();
    let (sender, mut items) = watch::channel(configured(&core.config));
    let start = |name: &ConnectionName| Task::start(keep_identity(core.clone(), name.clone(), sender.clone()));
    let _tasks: Vec<Task> = core.config.connections.keys().map(start).collect();
    let are_identified = |items: &Items| items.values().all(|item| item.identity != Identification::Pending);
    if timeout(FIRST_WAIT, items.wait_for(are_identified)).await.is_err() {
        tracing::debug!("a slow connection will be identified in a later declaration");
    }
    let mut session = core.fleet.session.watch();
    loop {
        let due = unrecorded(&core, &items.borrow_and_update());
        if let Some(declaration) = due {
            match core.record(Entry::Declared(core.node, Box::new(declaration))).await {
                Ok(Recorded::Fact) => continue,
                Ok(Recorded::Superseded) => {}
                Err(error) => tracing::warn!(%error, "this node's connections were not declared; it tries again"),
            }
            sleep(RETRY_PAUSE).await;
            continue;
        }
        let changed = tokio::select! {
            biased;
            changed = applied.changed() => changed,
            changed = session.changed() => changed,
            changed = items.changed() => changed,
        };
        if changed.is_err() {
            return;
        }
    }
}

fn configured(config: &Config) -> Items {
    let mut items = Items::new();
    for (name, connection) in &config.connections {
        let settings = SharedSettings::of_connection(connection, config.rules_of(name));
        items.insert(Shared::Connection(name.clone()), Definition { settings, identity: Identification::Pending });
    }
    for (name, key) in &config.masking_keys {
        let settings = SharedSettings::of_masking_key(&key.secret, key.teams.as_deref());
        let identity = Identification::Known(StorageIdentity::default());
        items.insert(Shared::MaskingKey(name.clone()), Definition { settings, identity });
    }
    items
}

fn unrecorded(core: &Core, items: &Items) -> Option<Declaration> {
    let session = core.session_number()?;
    let is_current = |recorded: &Declaration| recorded.session == session && recorded.items == *items;
    let is_recorded = core.ledger.read(|state| state.definitions().declaration(core.node).is_some_and(is_current));
    if is_recorded {
        return None;
    }
    let host_bound = core.config.connections.iter().filter(|(_, connection)| depends_on_host(connection));
    Some(Declaration { session, items: items.clone(), host_bound: host_bound.map(|(name, _)| name.clone()).collect() })
}

/// Each connection has its own task, because a call to a lost mount may never return.
async fn keep_identity(core: Arc<Core>, name: ConnectionName, items: watch::Sender<Items>) {
    let item = Shared::Connection(name.clone());
    loop {
        let mut call = pin!(async {
            core.require_lake(&name).await?;
            core.data_plane()?.identify(name.clone()).await
        });
        let outcome = match timeout(IDENTIFY_TIMEOUT, &mut call).await {
            Ok(outcome) => outcome,
            Err(_) => {
                update(&items, &item, Identification::Failed);
                call.await
            }
        };
        match outcome {
            Ok(identity) => _ = update(&items, &item, Identification::Known(identity)),
            Err(failure) => {
                if update(&items, &item, Identification::Failed) {
                    let problem = core.secrets.hide_in(failure.problem);
                    tracing::warn!(connection = %name, %problem, "the connection's storage cannot be identified");
                }
            }
        }
        // Jobs resume when an outage ends, so a node that started during one must be compared at once.
        let is_unknown = items.borrow()[&item].identity == Identification::Failed;
        sleep(if is_unknown { RETRY_PAUSE } else { IDENTIFY_INTERVAL }).await;
    }
}

/// Returns whether the identity has changed. An outage does not change a known one.
fn update(items: &watch::Sender<Items>, item: &Shared, found: Identification) -> bool {
    items.send_if_modified(|items| {
        let Some(Definition { identity, .. }) = items.get_mut(item) else { return false };
        let is_outage = found == Identification::Failed && matches!(identity, Identification::Known(_));
        let has_changed = !is_outage && *identity != found;
        if has_changed {
            *identity = found;
        }
        has_changed
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_connections_to_one_catalog_are_noticed() {
        for (second, expected) in [("/lake/a.db", true), ("/lake/b.db", false)] {
            let lake = |file: &str| serde_json::json!({ "kind": "iceberg", "catalogFile": file, "warehouse": "/lake" });
            let mut config = Config::for_tests();
            config.connections.insert("one".into(), serde_json::from_value(lake("/lake/a.db")).unwrap());
            config.connections.insert("two".into(), serde_json::from_value(lake(second)).unwrap());
            assert_eq!(names_a_catalog_twice(&config), expected, "{second}");
        }
    }
}
