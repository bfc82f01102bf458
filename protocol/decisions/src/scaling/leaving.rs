//! Which nodes of the pool are drained, and when they are removed.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::{Entry, Member, Phase, Standing, State};
use skein_model::defects::{self, Defect};
use skein_model::ids::NodeId;

/// For each node, the batches that it runs and the migrations that it is working on.
#[must_use]
pub fn working_nodes(state: &State) -> BTreeMap<NodeId, u32> {
    let mut work: BTreeMap<NodeId, u32> = BTreeMap::new();
    let phases = [Phase::Preparation, Phase::Execution, Phase::Validation, Phase::Commit, Phase::RollingBack];
    for migration in phases.into_iter().flat_map(|phase| state.due(phase)) {
        let runners = migration.batches_where(|counts| counts.running > 0).filter_map(|(_, batch)| batch.runner);
        runners.chain([migration.owner]).for_each(|node| *work.entry(node).or_default() += 1);
    }
    work
}

/// Nodes of the pool that could stop now without losing work or a vote.
#[must_use]
pub fn idle_nodes(state: &State, voters: &BTreeSet<NodeId>) -> Vec<NodeId> {
    let working = working_nodes(state);
    let pool = state.active().filter(|member| member.pooled).map(|member| member.node);
    pool.filter(|node| !working.contains_key(node) && !voters.contains(node)).collect()
}

/// Drains the nodes that exceed `machines`: learners before voters, idle ones before busy ones, new ones before old ones.
///
/// Machines that come later in `order` go before all others.
pub(super) fn drains(
    state: &State,
    voters: &BTreeSet<NodeId>,
    machines: u32,
    order: &[&str],
    reason: &str,
) -> Vec<Entry> {
    let mut staying: Vec<&Member> = state.active().filter(|member| member.pooled && !member.draining).collect();
    let surplus = staying.len().saturating_sub(machines as usize);
    if surplus == 0 {
        return Vec::new();
    }
    let working = working_nodes(state);
    staying.sort_by_key(|member| {
        let place = order.iter().position(|name| *name == member.seat.machine);
        let votes = voters.contains(&member.node) != defects::is(Defect::RemovesVoterFirst);
        (Reverse(place), votes, working.get(&member.node), Reverse(member.admitted_at))
    });
    let drain = |member: &&Member| Entry::DrainRequested { node: member.node, drain: true, reason: reason.to_owned() };
    staying[..surplus].iter().map(drain).collect()
}

/// Removes the nodes whose drain is complete, and those without a session that are lost.
pub(super) fn removals(state: &State, voters: &BTreeSet<NodeId>, is_lost: impl Fn(&Member) -> bool) -> Vec<Entry> {
    let working = working_nodes(state);
    let removal = |member: &Member| {
        let node = member.node;
        let reason = if member.standing == Standing::Active {
            let works = working.contains_key(&node) && !defects::is(Defect::RemovesBusyNode);
            let votes = voters.contains(&node) && !defects::is(Defect::RemovesVoterFirst);
            (member.draining && !works && !votes).then_some("its drain is complete")
        } else {
            is_lost(member).then_some("it did not come back")
        };
        reason.map(|reason| Entry::MemberRemoved { node, reason: reason.to_owned() })
    };
    state.pool_members().filter_map(removal).collect()
}
