//! Who owns what: where new migrations go, what becomes of those of nodes that are gone, transfers between living ones.

use skein_model::defects::{self, Defect};
use skein_model::ids::{MigrationId, NodeId, SessionNo};
use skein_model::problem::{Code, Problem};
use skein_wire::Format;

use super::{Stamp, enter, quarantine};
use crate::cutover::CutoverStep;
use crate::due::Place;
use crate::entry::{Answer, Fence, TransferReason};
use crate::fitness::Fitness;
use crate::migration::history::HistoryEvent;
use crate::migration::{BatchCounts, Migration, Phase};
use crate::placement::{SeatLoad, place};
use crate::state::State;
use crate::tally::Part;

/// Nodes that may end while they run the same batch, before the batch counts as poison: three different machines that
/// die of it are no accident.
const MAX_DEAD_NODES: usize = 3;
/// The same where always the same node dies: one that is killed from outside finishes batches in between; a batch that
/// kills its node does not.
const MAX_DEATHS: usize = 10;
/// Seconds that a migration counts as long as nobody knows how long it takes.
const UNKNOWN_SECONDS: u64 = 10;

/// Nodes that are gone, and whether what they ran is suspected.
pub(super) struct Death {
    pub(super) nodes: Vec<NodeId>,
    /// False for goodbyes, drained nodes and mass deaths.
    pub(super) blamed: bool,
}

impl Death {
    /// Nobody died.
    pub(super) fn none() -> Self {
        Self { nodes: Vec::new(), blamed: false }
    }
}

/// A node has a new session: its migrations get a higher epoch, and what it ran is over.
pub(super) fn taken_up(state: &mut State, stamp: Stamp<'_>, node: NodeId, session: SessionNo) {
    // Whoever is drained is being taken down by somebody: what it ran is not suspected.
    let blamed = !state.member(node).is_some_and(|member| member.draining);
    close_run_by(state, stamp, &Death { nodes: vec![node], blamed });
    let owned = state.migrations.values().filter(|migration| migration.owner == node);
    let owned: Vec<MigrationId> = owned.map(|migration| migration.id).collect();
    let owned = if defects::is(Defect::SessionKeepsEpoch) { Vec::new() } else { owned };
    for id in owned {
        state.change(id, stamp, |migration| adopt(migration, &Death::none(), HistoryEvent::TakenUp { session }));
    }
}

/// Closes the batches of dead and unfit nodes, and gives their migrations to others.
pub(super) fn rehome(state: &mut State, stamp: Stamp<'_>, death: &Death) {
    if !death.nodes.is_empty() {
        close_run_by(state, stamp, death);
    }
    leave_dead_owners(state, stamp, death);
    leave_unfit_owners(state, stamp, None);
    close_unfit_runs(state, stamp);
}

/// Moves the migrations whose owners do not qualify for them, looking at all unless `only` names some. A migration for which no
/// node qualifies stays where it is.
pub(super) fn leave_unfit_owners(state: &mut State, stamp: Stamp<'_>, only: Option<&[MigrationId]>) {
    if !state.checks_fitness() {
        return;
    }
    let fitness = Fitness::of(state);
    let misplaced = |migration: &Migration| {
        (!fitness.may_own(migration.owner, migration)).then(|| (migration.id, seconds_left(migration)))
    };
    let items: Vec<(MigrationId, u64)> = match only {
        Some(ids) => ids.iter().filter_map(|id| misplaced(state.migration(*id)?)).collect(),
        None => state.migrations.values().filter_map(misplaced).collect(),
    };
    if items.is_empty() {
        return;
    }
    let placed = fitness.place(&seats(state), &items);
    for (id, to) in placed {
        state.change(id, stamp, |migration| {
            // The outage was the old owner's, so the new one need not wait.
            if migration.outage.take().is_some() {
                migration.work.not_before = 0;
                migration.update_batches(|counts| counts.has_open(), |batch| batch.not_before = 0);
            }
            take_over(migration, to)
        });
    }
}

/// Gives a migration to another node that qualifies, if there is one. It keeps its outage and its pause.
pub(super) fn try_another_owner(state: &mut State, stamp: Stamp<'_>, id: MigrationId) {
    let Some(migration) = state.migration(id) else { return };
    if stamp.format < Format::DEFINITIONS {
        return;
    }
    let mut others = seats(state);
    others.retain(|seat| seat.node != migration.owner);
    let placed = Fitness::of(state).place(&others, &[(id, seconds_left(migration))]);
    for (id, to) in placed {
        state.change(id, stamp, |migration| take_over(migration, to));
    }
}

fn take_over(migration: &mut Migration, to: NodeId) -> Option<HistoryEvent> {
    let from = std::mem::replace(&mut migration.owner, to);
    adopt(migration, &Death::none(), HistoryEvent::TakenOver { from, to })
}

/// A batch on an unfit node may hang for ever, or read other data than the plan was made from.
fn close_unfit_runs(state: &mut State, stamp: Stamp<'_>) {
    let fitness = Fitness::of(state);
    let mut unfit = Vec::new();
    for migration in state.due(Phase::Execution) {
        let runners = migration.batches_where(BatchCounts::has_running).filter_map(|(_, batch)| batch.runner);
        let nodes: Vec<NodeId> = runners.filter(|runner| !fitness.may_own(*runner, migration)).collect();
        if !nodes.is_empty() {
            unfit.push((migration.id, Death { nodes, blamed: false }));
        }
    }
    for (id, runners) in unfit {
        state.change(id, stamp, |migration| close_batches_of(migration, &runners));
    }
}

fn leave_dead_owners(state: &mut State, stamp: Stamp<'_>, death: &Death) {
    let seats = seats(state);
    let active: std::collections::BTreeSet<NodeId> = state.active().map(|member| member.node).collect();
    let homeless = state.migrations.values().filter(|migration| !active.contains(&migration.owner));
    let items: Vec<(MigrationId, u64)> = homeless.map(|migration| (migration.id, seconds_left(migration))).collect();
    if items.is_empty() {
        return;
    }
    // Where only draining nodes are left, they take it: better late than never.
    let placed = if seats.is_empty() {
        let Some(first) = active.first() else { return };
        items.iter().map(|(id, _)| (*id, *first)).collect()
    } else {
        let mut placed = Fitness::of(state).place(&seats, &items);
        // The rest needs a living owner too, and waits there until a node qualifies.
        let taken: std::collections::BTreeSet<MigrationId> = placed.iter().map(|(id, _)| *id).collect();
        let rest: Vec<(MigrationId, u64)> = items.into_iter().filter(|(id, _)| !taken.contains(id)).collect();
        placed.extend(place(&seats, &rest));
        placed
    };
    for (id, to) in placed {
        state.change(id, stamp, |migration| {
            let from = migration.owner;
            migration.owner = to;
            adopt(migration, death, HistoryEvent::Adopted { from, to })
        });
    }
}

/// New migrations go to the nodes that have most room for them.
pub(super) fn spread(state: &mut State, created: &[MigrationId]) {
    let mut seats = seats(state);
    let new = || created.iter().filter_map(|id| state.migrations.get(id));
    // What is placed now counts for nobody yet.
    for migration in new() {
        if let Some(seat) = seats.iter_mut().find(|seat| seat.node == migration.owner) {
            seat.backlog_seconds = seat.backlog_seconds.saturating_sub(seconds_left(migration));
        }
    }
    let items: Vec<(MigrationId, u64)> = new().map(|migration| (migration.id, seconds_left(migration))).collect();
    let placed = Fitness::of(state).place(&seats, &items);
    for (id, to) in placed {
        if let Some(migration) = state.migrations.get_mut(&id) {
            let before = Place::owned(migration);
            let part = Part::of(migration);
            migration.owner = to;
            state.tally.changed(migration, part, Part::of(migration));
            state.due.moved(before, Place::owned(migration));
        }
    }
}

pub(super) fn transferred(
    state: &mut State,
    stamp: Stamp<'_>,
    items: &[Fence],
    to: NodeId,
    reason: TransferReason,
) -> Result<Answer, Problem> {
    if !state.member(to).is_some_and(|member| member.takes_work()) {
        let why = "it has no session, or is drained";
        return Err(Problem::new(Code::NoSession, format!("node {to}"), why, "nothing: the owner goes on"));
    }
    let mut refused = Vec::new();
    for fence in items {
        if let Err(problem) = transfer(state, stamp, *fence, to, reason) {
            refused.push((fence.migration, problem));
        }
    }
    Ok(match refused.is_empty() {
        true => Answer::Applied,
        false => Answer::Partly(refused),
    })
}

impl State {
    /// Whether a published table can change its owner without disturbing any work: it has no open round, no files to
    /// collect, and no cut-over that has got past its approval.
    #[must_use]
    pub fn is_between_rounds(&self, migration: &Migration) -> bool {
        let step = self.cutover_of(migration).map(|cutover| cutover.step);
        migration.can_open_round() && step.is_none_or(|step| step == CutoverStep::Approval || step.is_end())
    }
}

fn transfer(
    state: &mut State,
    stamp: Stamp<'_>,
    fence: Fence,
    to: NodeId,
    reason: TransferReason,
) -> Result<(), Problem> {
    let migration = state.fenced(fence)?;
    let may_move = match reason {
        TransferReason::Steal => matches!(migration.step(), Phase::Queued | Phase::Ready),
        // A drained node hands over whatever it does not work on at the moment.
        TransferReason::Drain => true,
        TransferReason::Spread => state.is_between_rounds(migration),
    };
    if migration.running() > 0 || !may_move {
        return Err(super::wrong_phase(migration, "transfer"));
    }
    if let Some(obstacle) = state.obstacle_for(to, migration).filter(|obstacle| !obstacle.is_pending()) {
        return Err(state.obstacle_problem(to, &obstacle));
    }
    let from = migration.owner;
    state.change(fence.migration, stamp, |migration| {
        migration.owner = to;
        let event = match reason {
            TransferReason::Steal => HistoryEvent::Stolen { from, to },
            TransferReason::Drain | TransferReason::Spread => HistoryEvent::TakenOver { from, to },
        };
        adopt(migration, &Death::none(), event)
    });
    Ok(())
}

/// The nodes that take work, and how much they have.
fn seats(state: &State) -> Vec<SeatLoad> {
    // Those that have not begun by their queues' sums: there may be a million of them.
    let backlog = |node: NodeId| {
        let waiting = [Phase::Queued, Phase::Preparation, Phase::Ready]
            .into_iter()
            .flat_map(|phase| state.queues_of(node, phase));
        let waiting = waiting.map(|(_, queue)| queue.seconds() + queue.unplanned() * UNKNOWN_SECONDS);
        waiting.chain(state.due_of(node, Phase::Execution).map(seconds_left)).fold(0, u64::saturating_add)
    };
    let takers = state.active().filter(|member| member.takes_work());
    let seat = |member: &crate::members::Member| SeatLoad {
        node: member.node,
        slots: member.seat.slots,
        backlog_seconds: backlog(member.node),
    };
    takers.map(seat).collect()
}

/// Seconds of one slot that are left, roughly.
fn seconds_left(migration: &Migration) -> u64 {
    if !migration.step().is_active() {
        return 0;
    }
    let Some(plan) = &migration.plan else { return UNKNOWN_SECONDS };
    let (done, all) = migration.batch_counts();
    match all {
        0 => plan.seconds,
        _ => plan.seconds * u64::from(all - done) / u64::from(all),
    }
}

/// Batches that dead nodes ran for owners who live are over: the owner hands them out again at once.
fn close_run_by(state: &mut State, stamp: Stamp<'_>, death: &Death) {
    let is_dead = |node: Option<NodeId>| node.is_some_and(|node| death.nodes.contains(&node));
    let running = state
        .due(Phase::Execution)
        .filter(|migration| migration.batches_where(BatchCounts::has_running).any(|(_, batch)| is_dead(batch.runner)));
    let running: Vec<MigrationId> = running.map(|migration| migration.id).collect();
    for id in running {
        state.change(id, stamp, |migration| close_batches_of(migration, death));
    }
}

fn close_batches_of(migration: &mut Migration, death: &Death) -> Option<HistoryEvent> {
    let mut lost = 0_u32;
    migration.update_batches(BatchCounts::has_running, |batch| {
        let open = batch.running.and(batch.runner);
        if let Some(runner) = open.filter(|runner| death.nodes.contains(runner)) {
            batch.close();
            lost += 1;
            if death.blamed {
                batch.deaths.push(runner);
            }
        }
    });
    migration.uncollected = true;
    poisoned(migration).or(Some(HistoryEvent::BatchesLost { batches: lost }))
}

/// A higher epoch: what the old one had begun is over; what it recorded stays.
fn adopt(migration: &mut Migration, death: &Death, event: HistoryEvent) -> Option<HistoryEvent> {
    migration.epoch = if defects::is(Defect::AdoptionKeepsEpoch) { migration.epoch } else { migration.epoch.next() };
    if defects::is(Defect::AdoptionDropsIntent) && migration.phase == Phase::Commit {
        migration.intent = None;
        enter(migration, Phase::Validation);
    }
    if defects::is(Defect::AdoptionForgetsBatches) && migration.phase == Phase::Execution {
        migration.update_batches(|_| true, |batch| batch.done = None);
    }
    migration.uncollected |= migration.running() > 0;
    migration.update_batches(BatchCounts::has_running, |batch| {
        batch.deaths.extend(batch.runner.filter(|runner| death.blamed && death.nodes.contains(runner)));
        batch.close();
    });
    migration.uncollected |= matches!(migration.step(), Phase::Validation | Phase::RollingBack);
    poisoned(migration).or_else(|| migration.phase.is_active().then_some(event))
}

/// Quarantines a migration one of whose batches takes its nodes down.
fn poisoned(migration: &mut Migration) -> Option<HistoryEvent> {
    if !matches!(migration.step(), Phase::Ready | Phase::Execution) || defects::is(Defect::PoisonNeverSeen) {
        return None;
    }
    let mut poison = None;
    for (stage, batches) in migration.stages.iter().enumerate() {
        for (number, batch) in batches.select(|counts| counts.with_deaths > 0) {
            let mut nodes = batch.deaths.clone();
            nodes.sort_unstable();
            nodes.dedup();
            if nodes.len() >= MAX_DEAD_NODES || batch.deaths.len() >= MAX_DEATHS {
                poison = Some((format!("{stage}.{number}"), batch.deaths.len(), nodes.len()));
            }
        }
    }
    let (batch, deaths, nodes) = poison?;
    let problem = Problem::new(
        Code::Poison,
        format!("batch {batch}"),
        format!(
            "{deaths} times in a row its node ended while it ran ({nodes} different nodes), and no batch was finished in between"
        ),
        "look at the nodes' logs and memory limits, then retry the migration",
    );
    quarantine(migration, problem);
    Some(HistoryEvent::Poisoned)
}
