//! Spreads followed tables over the nodes, in proportion to their slots.
//!
//! A followed table stays with its owner for months, and stealing moves only work that waits. Without this, a node that
//! returns would follow nothing, and the node that has run longest would follow everything.

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::entry::{Fence, TransferReason};
use skein_ledger::fitness::Fitness;
use skein_ledger::placement::by_time;
use skein_ledger::{Entry, Member, Migration, State};
use skein_model::ids::{NodeId, SessionNo};

/// A node takes part once its session is this old, so that a node that keeps dying gets no tables.
pub const STEADY_MILLIS: u64 = 60_000;
/// Tables that move at once. The new owner lists each of them completely.
pub const MOST_MOVED: usize = 100;
/// A node may follow so many percent more tables for each slot than another. Stolen rounds change the counts all the time.
const TOLERATED_PERCENT: u64 = 10;

/// Since when each node has taken work in its present session.
#[derive(Debug, Default)]
pub struct Steadiness(BTreeMap<NodeId, (SessionNo, u64)>);

impl Steadiness {
    /// Notes the sessions at the monotonic time `now`, and returns the nodes that have been steady for long enough.
    pub fn observe(&mut self, state: &State, now: u64) -> BTreeSet<NodeId> {
        let before = std::mem::take(&mut self.0);
        for member in state.active().filter(|member| member.takes_work()) {
            let same = before.get(&member.node).filter(|(session, _)| *session == member.session);
            self.0.insert(member.node, same.copied().unwrap_or((member.session, now)));
        }
        let steady = self.0.iter().filter(|(_, (_, since))| now >= since + STEADY_MILLIS);
        steady.map(|(node, _)| *node).collect()
    }
}

/// The followed tables of one node.
struct Share<'a> {
    slots: u32,
    tables: u64,
    /// Some that can move now, enough for one step.
    movable: Vec<&'a Migration>,
}

/// The transfers that bring `nodes` closer to equal shares. Empty once they are close enough.
///
/// A table moves only if its new owner then still has fewer for each slot than the old one had. So no move can be followed
/// by its reverse, and the moves come to an end.
#[must_use]
pub fn transfers(state: &State, nodes: &BTreeSet<NodeId>) -> Vec<Entry> {
    let fitness = Fitness::of(state);
    let mut shares = shares(state, &fitness, nodes);
    let mut moves: BTreeMap<(NodeId, NodeId), Vec<Fence>> = BTreeMap::new();
    for _ in 0..MOST_MOVED {
        let Some((from, to)) = next_move(&shares, &fitness) else { break };
        shares.entry(from).and_modify(|share| {
            share.tables -= 1;
            moves.entry((from, to)).or_default().extend(share.movable.pop().map(Migration::fence));
        });
        shares.entry(to).and_modify(|share| share.tables += 1);
    }
    moves.into_iter().map(|((_, to), items)| Entry::Transferred { items, to, reason: TransferReason::Spread }).collect()
}

fn shares<'a>(state: &'a State, fitness: &Fitness<'_>, nodes: &BTreeSet<NodeId>) -> BTreeMap<NodeId, Share<'a>> {
    let members = state.active().filter(|member| nodes.contains(&member.node) && member.seat.slots > 0);
    let share = |member: &Member| {
        let resting = state.followed_by(member.node).filter(|migration| state.is_between_rounds(migration));
        let has_taker =
            |table: &&Migration| nodes.iter().any(|node| *node != member.node && fitness.may_run(*node, table));
        let movable = resting.filter(has_taker).take(MOST_MOVED).collect();
        Share { slots: member.seat.slots, tables: state.count_followed_by(member.node) as u64, movable }
    };
    members.map(|member| (member.node, share(member))).collect()
}

/// The fullest node that can give a table and the emptiest node that qualifies for it, if they differ by more than is tolerated.
fn next_move(shares: &BTreeMap<NodeId, Share<'_>>, fitness: &Fitness<'_>) -> Option<(NodeId, NodeId)> {
    let givers = shares.iter().filter(|(_, share)| !share.movable.is_empty());
    let (from, giver) = givers.max_by(|(_, a), (_, b)| by_time((a.tables, a.slots), (b.tables, b.slots)))?;
    let table = giver.movable.last()?;
    let takers = shares.iter().filter(|(node, _)| fitness.may_run(**node, table));
    let (to, taker) = takers.min_by(|(_, a), (_, b)| by_time((a.tables + 1, a.slots), (b.tables + 1, b.slots)))?;
    let tolerated = (taker.tables + 1) * (100 + TOLERATED_PERCENT);
    by_time((giver.tables * 100, giver.slots), (tolerated, taker.slots)).is_gt().then_some((*from, *to))
}

#[cfg(test)]
mod tests;
