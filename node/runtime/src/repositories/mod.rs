//! Follows the repositories that policies name. Each belongs to one node, where a task of its own polls it, scans and edits each
//! new commit, and keeps its pull request.

mod follower;
mod mapping;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use skein_decisions::repositories::{follower_of, is_draft, is_following, open_cutover, qualified_nodes};
use skein_ledger::State;
use skein_model::hash::Hash256;
use skein_model::ids::PolicyName;
use skein_node_cluster::host::Forges;
use tokio::sync::{Notify, Semaphore};
use tokio::time::sleep;

use crate::core::{Core, idle};
use crate::task::Task;
use follower::Follower;
use mapping::MappingCache;
pub use mapping::mapping;

/// The pause between two decisions on which repositories this node follows.
const TICK: Duration = Duration::from_secs(1);
/// Most checkouts on a node. Each has a process of its own.
const SCANS_AT_ONCE: usize = 3;
/// Most polls in flight, because forges limit concurrent requests.
const POLLS_AT_ONCE: usize = 8;

/// The parts that all followers of a node share.
struct FollowerContext {
    core: Arc<Core>,
    forges: Arc<dyn Forges>,
    scans: Semaphore,
    polls: Semaphore,
    mappings: MappingCache,
}

/// The facts whose change makes a follower poll at once, because a person or a cut-over waits for the scan. The progress of tables is not among them: a
/// thousand publications would cause a thousand scans.
#[derive(Clone, Copy, PartialEq, Eq)]
struct WakeKey {
    version: Hash256,
    cutover: Option<u64>,
    /// The cut-over's turn while the pull requests are to be drafts. It marks them ready itself, and may go back within one tick.
    draft_turn: Option<u64>,
    answered_at: Option<u64>,
}

struct RunningFollower {
    task: Task,
    wake: Arc<Notify>,
    key: WakeKey,
}

/// Starts the supervisor of this node's followers, if the node has a connection to a forge.
pub(crate) fn start(core: &Arc<Core>) -> Option<Task> {
    let forges = core.env.forges.clone()?;
    core.config.connections.values().find_map(|connection| connection.forge())?;
    Some(Task::start(supervise(Arc::new(FollowerContext {
        core: core.clone(),
        forges,
        scans: Semaphore::new(SCANS_AT_ONCE),
        polls: Semaphore::new(POLLS_AT_ONCE),
        mappings: MappingCache::default(),
    }))))
}

/// Dropping a follower ends its work, so none goes on after the node has lost its session or the repository.
async fn supervise(context: Arc<FollowerContext>) {
    let core = &context.core;
    let mut running: BTreeMap<(PolicyName, String), RunningFollower> = BTreeMap::new();
    loop {
        if running.is_empty() {
            context.mappings.clear();
            idle::until(core, |state| state.policies().values().any(|record| is_following(state, record))).await;
        }
        let now = core.now();
        let own = if core.may_act() { core.ledger.read(|state| own_share(core, state, now)) } else { BTreeMap::new() };
        // A follower that has panicked is started again.
        running.retain(|name, follower| own.contains_key(name) && !follower.task.is_finished());
        for (name, key) in own {
            let follower = running.entry(name).or_insert_with_key(|(policy, repository)| {
                let wake = Arc::new(Notify::new());
                let follower = Follower::new(context.clone(), policy.clone(), repository.clone());
                RunningFollower { task: Task::start(follower.run(wake.clone())), wake, key }
            });
            if follower.key != key {
                follower.key = key;
                follower.wake.notify_one();
            }
        }
        sleep(TICK).await;
    }
}

/// The repositories that this node follows now.
fn own_share(core: &Core, state: &State, now: u64) -> BTreeMap<(PolicyName, String), WakeKey> {
    let mut own = BTreeMap::new();
    for (policy, record) in state.policies().iter().filter(|(_, record)| is_following(state, record)) {
        let nodes = qualified_nodes(state, record);
        let cutover = open_cutover(state, policy);
        let of_policy = WakeKey {
            version: record.policy.hash,
            cutover: cutover.map(|cutover| cutover.number),
            draft_turn: if is_draft(state, policy, now) { cutover.map(|cutover| cutover.turn) } else { None },
            answered_at: None,
        };
        for repository in record.repositories().into_iter().flat_map(|section| &section.include) {
            let name = &repository.name;
            if follower_of(&nodes, policy, name) == Some(core.node) {
                let answers = state.followed(policy, name).into_iter().flat_map(|one| one.answers.values());
                let answered_at = answers.map(|answer| answer.at_millis).max();
                own.insert((policy.clone(), name.clone()), WakeKey { answered_at, ..of_policy });
            }
        }
    }
    own
}
