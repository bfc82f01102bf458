//! Draining: a node that shall own nothing gives what it owns to the others.
//!
//! In: a person's wish in the ledger, or the end of the process. Out: transfers. What is being worked on comes to its end
//! first. Not here: the wish, the order of stopping (`node`).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use skein_ledger::entry::{Fence, TransferReason};
use skein_ledger::fitness::Fitness;
use skein_ledger::placement::SeatLoad;
use skein_ledger::{Entry, Member, Migration, Phase, State};
use skein_model::defects::{self, Defect};
use skein_model::ids::{MigrationId, NodeId};
use skein_node_cluster::ledger::LedgerError;
use tokio::time::sleep;

use crate::core::{ACTOR, Core};

/// A draining node looks this often whether there is more to give.
const LOOK: Duration = Duration::from_millis(500);
/// Migrations in one entry: a few hundred kilobytes.
const ITEMS: usize = 2000;

/// Hands over whatever a drained node still owns, for as long as it runs.
pub(super) async fn watch(core: Arc<Core>) {
    loop {
        sleep(LOOK).await;
        if core.fleet.is_draining(&core)
            && !defects::is(Defect::DrainKeepsWork)
            && core.may_act()
            && let Err(error) = hand_over(&core).await
        {
            tracing::warn!(%error, "work cannot be handed over now");
        }
    }
}

/// Gives away what this node owns and does not work on; how many migrations were given, whatever became of each.
pub async fn hand_over(core: &Core) -> Result<usize, LedgerError> {
    let idle = {
        let slots = core.fleet.guests.lock();
        slots.own == 0 && !slots.is_preparing
    };
    let by_target = core.ledger.read(|state| {
        let mut by_target: BTreeMap<NodeId, Vec<Fence>> = BTreeMap::new();
        for (id, to) in Fitness::of(state).place(&takers(core, state), &leftover(state, core.node, idle)) {
            if let Some(migration) = state.migration(id) {
                by_target.entry(to).or_default().push(migration.fence());
            }
        }
        by_target
    });
    let mut given = 0;
    for (to, items) in by_target {
        for items in items.chunks(ITEMS) {
            let entry = Entry::Transferred { items: items.to_vec(), to, reason: TransferReason::Drain };
            core.ledger.propose(entry, ACTOR).await?;
            given += items.len();
        }
    }
    if given > 0 {
        tracing::info!(given, "work was handed over");
        core.metrics.count(|stats| stats.migrations_given += given as u64);
    }
    Ok(given)
}

/// Waits until the owners have recorded the batches that this node runs for them. A goodbye would discard these batches.
pub async fn finish_borrowed(core: &Core) {
    let runs_one = |state: &State| {
        let of_others = state.due(Phase::Execution).filter(|migration| migration.owner != core.node);
        of_others
            .flat_map(|migration| migration.batches_where(|counts| counts.running > 0))
            .any(|(_, batch)| batch.runner == Some(core.node))
    };
    while core.may_act() && core.ledger.read(runs_one) {
        sleep(LOOK).await;
    }
}

fn takers(core: &Core, state: &State) -> Vec<SeatLoad> {
    let others = state
        .active()
        .filter(|member| member.takes_work() && member.node != core.node && !core.fleet.gossip.is_leaving(member.node));
    let seat = |member: &Member| SeatLoad {
        node: member.node,
        slots: member.seat.slots,
        backlog_seconds: state
            .due_of(member.node, Phase::Ready)
            .filter_map(|one| one.plan.as_ref())
            .map(|p| p.seconds)
            .sum(),
    };
    others.map(seat).collect()
}

/// What `owner` has and does not work on.
fn leftover(state: &State, owner: NodeId, idle: bool) -> Vec<(MigrationId, u64)> {
    // What has come to its end is nobody's work; a goodbye gives it to others as it is.
    let active = Phase::ALL.into_iter().filter(|phase| phase.is_active()).flat_map(|phase| state.due_of(owner, phase));
    let stopped = [Phase::Approval, Phase::Paused].into_iter().filter(|phase| state.count_owned(owner, *phase) > 0);
    let stopped = stopped.flat_map(|phase| state.in_phase(phase)).filter(|migration| migration.owner == owner);
    let mine: BTreeMap<MigrationId, &Migration> =
        active.chain(stopped).chain(state.followed_by(owner)).map(|migration| (migration.id, migration)).collect();
    let free = mine.into_values().filter(|migration| migration.running() == 0 && (idle || rests(migration)));
    free.map(|migration| (migration.id, migration.plan.as_ref().map_or(1, |plan| plan.seconds))).collect()
}

/// Nothing but batches is ever done for it in this phase.
fn rests(migration: &Migration) -> bool {
    matches!(migration.step(), Phase::Queued | Phase::Approval | Phase::Ready | Phase::Paused | Phase::Committed)
}
