//! The dispatcher: decides what the node begins now, whenever something may have become possible.
//!
//! In: wakes (entries were applied, work ended, a time came). Out: jobs to the supervisor, and the one entry that starts
//! many preparations at once. Holds: what runs. Not here: the decision (`skein_decisions::schedule`).

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ractor::{Actor, ActorProcessingErr, ActorRef};
use skein_decisions::fleet;
use skein_decisions::fleet::load::PeerLoad;
use skein_decisions::schedule::{self, Agenda, Decision, Dispatch, Limits, Running};
use skein_ledger::entry::Fence;
use skein_ledger::fitness::Fitness;
use skein_ledger::{Entry, State};
use skein_model::defects::{self, Defect};
use skein_model::ids::MigrationId;
use tokio::sync::oneshot;
use tokio::time::sleep;

use super::supervisor::SupervisorMessage;
use crate::job::Job;
use skein_decisions::fleet::circuit_breakers::CircuitBreakers;
use skein_node_runtime::core::Core;
use skein_node_runtime::core::supervisor::StealResponse;
use skein_node_runtime::task::Task;

/// Longest sleep until a time comes: wall clocks jump.
const LONGEST_NAP: Duration = Duration::from_secs(60);
const PROTECTIONS_RETRY_MILLIS: u64 = 1000;

/// Above this many jobs for each slot, commits are delayed.
const CROWDED_JOBS_PER_SLOT: usize = 4;

/// Decides what begins.
pub(super) struct Dispatcher;

#[derive(Debug)]
pub(super) enum DispatcherMessage {
    /// Something may have become possible.
    Wake,
    /// A piece of work ended.
    Ended(MigrationId, Job),
    /// A node asks for work.
    Steal(PeerLoad, oneshot::Sender<StealResponse>),
    /// Begin nothing for this migration.
    Hold(MigrationId),
    /// Begin again.
    Release(MigrationId),
}

/// A dispatcher's state. The supervisor builds it anew when the dispatcher has died.
pub(super) struct DispatcherState {
    pub(super) core: Arc<Core>,
    pub(super) supervisor: ActorRef<SupervisorMessage>,
    pub(super) awake: Arc<AtomicBool>,
    pub(super) agenda: Agenda,
    pub(super) running: Running,
    pub(super) held: BTreeSet<MigrationId>,
    pub(super) circuit_breakers: CircuitBreakers,
    pub(super) nap: Option<Task>,
}

impl Actor for Dispatcher {
    type Msg = DispatcherMessage;
    type State = DispatcherState;
    type Arguments = DispatcherState;

    async fn pre_start(
        &self,
        _: ActorRef<Self::Msg>,
        state: Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        Ok(state)
    }

    async fn post_start(&self, myself: ActorRef<Self::Msg>, state: &mut Self::State) -> Result<(), ActorProcessingErr> {
        state.decide(&myself).await
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        message: Self::Msg,
        state: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            DispatcherMessage::Wake => {}
            DispatcherMessage::Ended(id, job) => {
                job.leave(id, &mut state.running);
                if let Job::Batch(batch) = job {
                    let now = state.core.now();
                    for connection in
                        state.core.ledger.read(|ledger| state.circuit_breakers.ended(ledger, id, batch, now))
                    {
                        tracing::warn!(%connection, "the connection keeps failing: its work is suspended for a while");
                    }
                }
                // Jobs that shared a commit end together, and one decision starts the successors of all.
                if state.is_crowded() {
                    let is_woken = state.awake.swap(true, Ordering::AcqRel);
                    return Ok(if is_woken { Ok(()) } else { myself.cast(DispatcherMessage::Wake) }?);
                }
            }
            DispatcherMessage::Steal(thief, response) => return state.give(&thief, response),
            DispatcherMessage::Hold(id) => {
                state.held.insert(id);
                return Ok(());
            }
            DispatcherMessage::Release(id) => {
                state.held.remove(&id);
            }
        }
        state.decide(&myself).await
    }
}

impl DispatcherState {
    /// No work starts while the ledger lacks the sources that a mask protects.
    async fn knows_protections(&self) -> bool {
        let found = Box::pin(self.core.find_sources()).await;
        found.inspect_err(|error| tracing::warn!(%error, "the protected sources are not recorded yet")).unwrap_or(false)
    }

    async fn decide(&mut self, myself: &ActorRef<DispatcherMessage>) -> Result<(), ActorProcessingErr> {
        // Before the look: what is applied from here on wakes again.
        self.awake.store(false, Ordering::Release);
        let now = self.core.now();
        let draining = self.core.fleet.is_draining(&self.core);
        let mut limits = self.limits();
        let more_at = self.circuit_breakers.limit(&mut limits, now);
        limits.draining = draining;
        let mut decision = if !self.core.may_act() {
            Decision::default()
        } else if self.knows_protections().await {
            self.core.ledger.read(|state| {
                let fitness = Fitness::of(state);
                let ours = |migration: &skein_ledger::Migration| {
                    migration.owner == self.core.node
                        && !self.held.contains(&migration.id)
                        && !self.core.broken.holds_up(migration.id)
                        && fitness.may_run(self.core.node, migration)
                };
                schedule::decide(state, &mut self.agenda, &self.running, &limits, now, ours)
            })
        } else {
            Decision { wake_at: Some(now + PROTECTIONS_RETRY_MILLIS), ..Decision::default() }
        };
        decision.wake_at = [decision.wake_at, more_at].into_iter().flatten().min();
        self.running.turns = decision.turns;
        self.nap = decision.wake_at.filter(|_| !defects::is(Defect::LostWake)).map(|time| {
            let myself = myself.clone();
            let nap = Duration::from_millis(time.saturating_sub(now)).clamp(Duration::from_millis(1), LONGEST_NAP);
            Task::start(async move {
                sleep(nap).await;
                // A dispatcher that is gone needs no wake.
                let _ = myself.cast(DispatcherMessage::Wake);
            })
        });
        for dispatch in decision.dispatches {
            self.begin(dispatch).await?;
        }
        let (busy, preparations) =
            (self.running.batches.len() + self.running.finishing.len(), self.running.preparing.len());
        {
            let mut slots = self.core.fleet.guests.lock();
            (slots.own, slots.is_preparing) = (u32::try_from(busy).unwrap_or(u32::MAX), preparations > 0);
        }
        self.core.metrics.count(|stats| {
            // Small tables share slots, so there can be more jobs than slots.
            stats.slots_busy = busy.min(self.core.config.slots) as u64;
            stats.preparations = preparations as u64;
            stats.connections_resting = self.circuit_breakers.resting() as u64;
        });
        self.core.ledger.delay_commits(self.is_crowded());
        self.tell_load(draining);
        Ok(())
    }

    /// Whether so many small tables are in flight that the cores have work while some wait for the ledger.
    fn is_crowded(&self) -> bool {
        let config = &self.core.config;
        config.small_tables > 0
            && self.running.busy() + self.running.preparing.len() > CROWDED_JOBS_PER_SLOT * config.slots
    }

    fn limits(&self) -> Limits {
        let guests = usize::try_from(self.core.fleet.guests.taken()).unwrap_or(usize::MAX);
        let slots = self.core.config.slots;
        let small_tables = self.core.config.small_tables;
        Limits {
            node: self.core.node,
            // A job that has lent its slot is still counted as busy.
            slots: (slots + self.core.waiting.count()).saturating_sub(guests),
            small_tables,
            small_steps: if small_tables > 0 { self.core.budget.size() } else { 0 },
            preparations: self.core.budget.size(),
            heavy_preparations: slots * schedule::HEAVY_PREPARATIONS_PER_SLOT,
            connections: self.core.config.connection_limits.clone(),
            ..Limits::default()
        }
    }

    /// What this node has and has room for.
    fn load(&self, draining: bool) -> PeerLoad {
        let slots = u32::try_from(self.core.config.slots).unwrap_or(u32::MAX);
        let load = |state: &State| fleet::load::load(state, self.core.node, slots, &self.running, draining);
        let load = self.core.ledger.read(load);
        PeerLoad { free: load.free.saturating_sub(self.core.fleet.guests.taken()), ..load }
    }

    fn tell_load(&self, draining: bool) {
        let load = self.load(draining);
        self.core.fleet.load.send_if_modified(|told| {
            let changed = *told != load;
            *told = load;
            changed
        });
    }

    /// Gives work to a node that asks: whole migrations, or else batches of those that run here.
    fn give(&mut self, thief: &PeerLoad, response: oneshot::Sender<StealResponse>) -> Result<(), ActorProcessingErr> {
        let now = self.core.now();
        let me = self.load(self.core.fleet.is_draining(&self.core));
        let (whole, lent) = self.core.ledger.read(|state| {
            let whole = fleet::stealing::consent(state, &me, &self.running, thief);
            if defects::is(Defect::StealWithoutEntry) && !whole.is_empty() {
                self.held.extend(whole);
                return (Vec::new(), Vec::new());
            }
            let fences: Vec<Fence> =
                whole.iter().filter_map(|id| state.migration(*id)).map(|migration| migration.fence()).collect();
            let lent = match fences.is_empty() && state.protections().unread().is_empty() {
                true => fleet::stealing::lend(
                    state,
                    &me,
                    &self.running,
                    &self.core.config.connection_limits,
                    thief.node,
                    thief.free,
                    now,
                ),
                false => Vec::new(),
            };
            (fences, lent)
        });
        for (id, batch) in &lent {
            Job::Batch(*batch).enter(*id, Some(thief.node), &mut self.running);
            self.supervisor.cast(SupervisorMessage::Hand(*id, Job::Batch(*batch), Some(thief.node)))?;
        }
        // A thief that has gone asks again.
        let _ = response.send(StealResponse { whole, lent: u32::try_from(lent.len()).unwrap_or(u32::MAX) });
        Ok(())
    }

    async fn begin(&mut self, dispatch: Dispatch) -> Result<(), ActorProcessingErr> {
        let (id, job) = match dispatch {
            Dispatch::StartPreparations(ids) => {
                let fences = self.core.ledger.read(|state| {
                    ids.iter().filter_map(|id| state.migration(*id)).map(|migration| migration.fence()).collect()
                });
                self.core.record(Entry::PreparationStarted(fences)).await?;
                return Ok(());
            }
            Dispatch::Work(id, step) => {
                let Some(job) = Job::of(&step) else { return Ok(()) };
                (id, job)
            }
            Dispatch::Batch(id, batch) => {
                let now = self.core.now();
                self.core.ledger.read(|state| self.circuit_breakers.began(state, id, batch, now));
                (id, Job::Batch(batch))
            }
        };
        job.enter(id, None, &mut self.running);
        self.supervisor.cast(SupervisorMessage::Hand(id, job, None))?;
        Ok(())
    }
}
