//! The scheduler: which of the steps that are possible are taken now.
//!
//! In: a view of the migrations that a node owns, what runs, the limits. Out: dispatches. Pure; it proposes, the
//! node records and acts. What ends a run goes first. Batches go by priority; among equals by fairness between teams, then what
//! has begun before what has not, then longest first, then age. No migration waits for ever: see `turns`. Policies wait for
//! those that they name: see `after`. Not here: placement over nodes and stealing (`fleet`).

mod after;
mod agenda;
pub(crate) mod backlog;
mod hand_out;
mod limits;
mod prepare;
mod size;
pub mod timetable;
mod turns;
pub(crate) mod usage;

use std::collections::BTreeMap;

use skein_ledger::migration::{Migration, Phase};
use skein_ledger::state::State;
use skein_model::ids::{BatchId, ConnectionName, MigrationId, NodeId};

use crate::machine::{self, Step};
pub(crate) use after::Waits;
pub use after::waits_for;
pub use agenda::Agenda;
pub use limits::{BatchLimit, BatchLimits};
pub use size::{has_heavy_preparation, is_small};
pub use skein_ledger::state::{cycle, cycle_with};
pub use turns::{BYPASS, PATIENCE_MILLIS, Turns};

/// Preparations of large tables, and first plans, that may read from one connection at once, for each slot.
pub const HEAVY_PREPARATIONS_PER_SLOT: usize = 2;

/// Publications and withdrawals that a node runs beyond its slots, for each slot. They ask a catalog and move no data, so they need not wait
/// for a slot; without this, batches whose store does not answer keep every other table from being published or taken back.
pub const CATALOG_CALLS_PER_SLOT: usize = 1;

/// What a node may run at once.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Limits {
    /// The node whose migrations they are.
    pub node: NodeId,
    /// Batches and final work.
    pub slots: usize,
    /// Batches of [small](is_small) tables that run beside the slots. Each needs a worker process.
    pub small_tables: usize,
    /// Final work of small tables that runs beside the slots. It mostly waits.
    pub small_steps: usize,
    /// Preparations that read from one connection.
    pub preparations: usize,
    /// Those of them that may read or hold many bytes.
    pub heavy_preparations: usize,
    /// The node is being left: it ends what stands between an intent and its publication, and begins nothing else.
    pub draining: bool,
    /// Most batches at once over the whole fleet that read from, or write to, a connection.
    pub connections: BTreeMap<ConnectionName, u32>,
    /// Most batches that may begin now on this node with a connection: none while its circuit breaker is open, one to try
    /// whether it is back.
    pub begin: BTreeMap<ConnectionName, u32>,
    /// Most batches that failed before and may begin again now, where retries are rationed.
    pub retries: Option<u32>,
}

/// What runs at the moment and is not visible in the ledger: work that is not a batch.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Running {
    /// Migrations whose preparation runs.
    pub preparing: Vec<MigrationId>,
    /// Migrations whose validation, publication, withdrawal or collection runs.
    pub finishing: Vec<MigrationId>,
    /// Batches that run here, or whose start is being recorded.
    pub batches: Vec<(MigrationId, BatchId)>,
    /// Batches that other nodes run for this one: they take no slot here.
    pub lent: Vec<(MigrationId, BatchId)>,
    /// Batches that this node runs for others.
    pub borrowed: Vec<(MigrationId, BatchId)>,
    /// As the last decision left them.
    pub turns: Turns,
}

impl Running {
    /// Jobs that take a slot, or a place for small tables.
    #[must_use]
    pub fn busy(&self) -> usize {
        self.batches.len() + self.finishing.len() + self.borrowed.len()
    }

    /// Whether a batch was handed out already, here or to another node.
    #[must_use]
    pub fn has(&self, migration: MigrationId, batch: BatchId) -> bool {
        let one = (migration, batch);
        self.batches.contains(&one) || self.lent.contains(&one)
    }
}

/// One piece of work to begin now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Dispatch {
    /// Record that these migrations are being prepared.
    StartPreparations(Vec<MigrationId>),
    /// Do this for that migration.
    Work(MigrationId, Step),
    /// Hand out this batch.
    Batch(MigrationId, BatchId),
}

/// What to begin now, and the next time at which something becomes possible by itself.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Decision {
    /// To begin, in this order.
    pub dispatches: Vec<Dispatch>,
    /// Milliseconds since 1970.
    pub wake_at: Option<u64>,
    /// For [`Running::turns`].
    pub turns: Turns,
}

/// Decides what a node begins now. `owns` tells which of its migrations it may touch.
///
/// It looks only at the kinds of work for which there is room: whatever ends then asks again. It costs what has changed since
/// `agenda` was last used, and what is handed out times the number of policies, and not what there is.
pub fn decide(
    state: &State,
    agenda: &mut Agenda,
    running: &Running,
    limits: &Limits,
    now: u64,
    owns: impl Fn(&Migration) -> bool,
) -> Decision {
    let wake_at = agenda.update(state, limits.node, now);
    let mut round = Round::new(state, running, limits, now, &owns);
    round.decision.wake_at = wake_at;
    round.count_preparations();
    // What ends a run goes before what begins one, and work on a run before what is left after it.
    round.work_on(agenda, Phase::RollingBack);
    round.work_on(agenda, Phase::Commit);
    if limits.draining {
        return round.decision;
    }
    round.work_on(agenda, Phase::Validation);
    round.hand_out_batches();
    round.work_on(agenda, Phase::Preparation);
    round.start_preparations();
    for phase in [Phase::Committed, Phase::RolledBack, Phase::Quarantined, Phase::Cancelled, Phase::Compared] {
        round.work_on(agenda, phase);
    }
    round.decision
}

/// One decision while it is made.
struct Round<'a> {
    state: &'a State,
    running: &'a Running,
    limits: &'a Limits,
    now: u64,
    owns: &'a dyn Fn(&Migration) -> bool,
    free: usize,
    /// Room beyond the slots, for what only asks a catalog.
    beyond: usize,
    /// Free places for the batches of small tables.
    beside: usize,
    /// Free places for their final work.
    steps_beside: usize,
    /// Preparations that run, by the connection that they read from.
    preparing: BTreeMap<Option<&'a ConnectionName>, prepare::PreparationCount>,
    waits: Waits<'a>,
    decision: Decision,
}

impl<'a> Round<'a> {
    fn new(
        state: &'a State,
        running: &'a Running,
        limits: &'a Limits,
        now: u64,
        owns: &'a dyn Fn(&Migration) -> bool,
    ) -> Self {
        let small = |id: MigrationId| state.migration(id).is_some_and(|migration| is_small(state, migration));
        let batches = running.batches.iter().filter(|(id, _)| small(*id)).take(limits.small_tables).count();
        let steps = running.finishing.iter().filter(|id| small(**id)).take(limits.small_steps).count();
        let busy = running.busy() - batches - steps;
        let beyond = limits.slots * CATALOG_CALLS_PER_SLOT;
        Self {
            state,
            running,
            limits,
            now,
            owns,
            free: limits.slots.saturating_sub(busy),
            beyond: (limits.slots + beyond).saturating_sub(busy).min(beyond),
            beside: limits.small_tables - batches,
            steps_beside: limits.small_steps - steps,
            preparing: BTreeMap::new(),
            waits: Waits::new(state),
            decision: Decision { turns: running.turns, ..Decision::default() },
        }
    }

    fn wait(&mut self, until: u64) {
        let earliest = self.decision.wake_at.map_or(until, |time| time.min(until));
        self.decision.wake_at = Some(earliest);
    }

    fn fits_beside(&self, migration: &Migration) -> bool {
        let places = if runs_batches(migration) { self.beside } else { self.steps_beside };
        places > 0 && is_small(self.state, migration)
    }

    /// Whether there is room for the migration's next job.
    fn has_room(&self, migration: &Migration) -> bool {
        match migration.step() {
            Phase::Queued | Phase::Preparation => self.has_room_to_prepare(migration),
            Phase::RollingBack | Phase::Commit if self.beyond > 0 => true,
            _ => self.free > 0 || self.fits_beside(migration),
        }
    }

    fn take_room(&mut self, migration: &Migration) {
        if migration.step() == Phase::Preparation {
            self.count(migration);
        } else if self.fits_beside(migration) {
            let places = if runs_batches(migration) { &mut self.beside } else { &mut self.steps_beside };
            *places -= 1;
        } else if self.free > 0 {
            self.free -= 1;
        } else {
            self.beyond -= 1;
        }
    }

    /// Begins the steps that are due in `phase`, as far as there is room.
    fn work_on(&mut self, agenda: &Agenda, phase: Phase) {
        let owns = self.owns;
        let running = if phase == Phase::Preparation { &self.running.preparing } else { &self.running.finishing };
        let is_open = |migration: &&Migration| owns(migration) && !running.contains(&migration.id);
        let mut queues: Vec<_> = agenda.queues(self.state, phase).map(|all| all.filter(is_open).peekable()).collect();
        loop {
            queues.retain_mut(|queue| queue.peek().is_some_and(|head| self.has_room(head)));
            let heads = queues.iter_mut().filter_map(|queue| Some((backlog::rank(queue.peek()?), queue)));
            let Some(migration) = heads.min_by_key(|(rank, _)| *rank).and_then(|(_, queue)| queue.next()) else {
                return;
            };
            match machine::next(migration, self.now) {
                // The clock has jumped back since the step became due.
                Step::WaitUntil(time) => self.wait(time),
                step => {
                    self.take_room(migration);
                    self.decision.dispatches.push(Dispatch::Work(migration.id, step));
                }
            }
        }
    }

    /// The team that a policy belongs to; nobody's without a record.
    fn team(&self, migration: &Migration) -> &'a str {
        self.state.record_of(migration).map_or("", |record| record.policy.owner.as_str())
    }
}

fn runs_batches(migration: &Migration) -> bool {
    matches!(migration.step(), Phase::Ready | Phase::Execution)
}

#[cfg(test)]
mod tests;
