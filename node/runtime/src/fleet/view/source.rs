//! Where the API's answers about the fleet come from: what the ledger says of its members, what the node hears of them.
//!
//! The one place between the handlers and the fleet. Not here: routes, forms of answers, decisions.

use std::sync::atomic::Ordering;
use std::time::Duration;

use skein_ledger::Entry;
use skein_model::hash::Hash256;
use skein_model::ids::NodeId;
use skein_model::problem::{Code, Problem};
use tokio::time::timeout;

pub use super::bottleneck::bottleneck;
pub use super::demand::demand;
use crate::core::Core;
use crate::core::recording::record;
use crate::fleet::copies;
pub use crate::fleet::{age_millis, has_quorum, history, issue_token, view};

/// Makes a join token worthless, named by the hash of its secret.
pub async fn revoke_token(core: &Core, token: Hash256, reason: &str, actor: &str) -> Result<(), Problem> {
    record(core, Entry::JoinTokenRevoked { token, reason: reason.to_owned() }, actor).await
}

/// Lets a node hand over its work, or (`cancel`) take work again.
pub async fn drain(core: &Core, node: NodeId, cancel: bool, reason: &str, actor: &str) -> Result<(), Problem> {
    record(core, Entry::DrainRequested { node, drain: !cancel, reason: reason.to_owned() }, actor).await
}

/// Removes a node for good: its credentials are refused from now on.
pub async fn remove(core: &Core, node: NodeId, reason: &str, actor: &str) -> Result<(), Problem> {
    // A node that once voted may hold the last copy of a document. One that has no session cannot be asked.
    if core.ledger.read(|state| state.active().any(|member| member.node == node))
        && let Err(error) = copies::rescue(core, node).await
    {
        tracing::warn!(%node, %error, "the documents of a node that is removed cannot be copied");
    }
    record(core, Entry::MemberRemoved { node, reason: reason.to_owned() }, actor).await
}

/// The state in one number, and the index that it belongs to.
pub fn digest(core: &Core) -> Result<(u64, Hash256), Problem> {
    core.ledger.digest().map_err(|error| error.problem())
}

/// Waits until the local state has everything that was acknowledged anywhere before this call.
pub async fn read_current(core: &Core) -> Result<(), Problem> {
    core.ledger.read_current(|_, _| ()).await.map_err(|error| error.problem())
}

/// Waits until this node has applied what the leader had at the last heartbeat. Rights are checked against the local ledger, so a
/// node that is further behind could accept a revoked token.
pub async fn require_recent(core: &Core) -> Result<(), Problem> {
    const PATIENCE: Duration = Duration::from_secs(10);
    let is_cut_off = core.is_stalled() || super::waits_for_disk(core) && !has_quorum(core);
    let wanted = core.fleet.health.leader_applied.load(Ordering::Relaxed);
    let mut applied = core.ledger.watch();
    if !is_cut_off && matches!(timeout(PATIENCE, applied.wait_for(|index| *index >= wanted)).await, Ok(Ok(_))) {
        return Ok(());
    }
    let next = "ask another node, and check this node's disk";
    Err(Problem::new(Code::LedgerUnavailable, "the node", "its ledger has stalled", next))
}
