//! The supervisor: keeps the dispatcher alive, and an actor for each migration that is worked on.
//!
//! In: jobs from the dispatcher, ends of jobs, deaths of actors. Out: jobs to the migrations' actors, what ended to the
//! dispatcher. Holds: which jobs run where, so that whoever dies is built again without losing count; the pauses after
//! failures that no entry records. An actor is stopped when its migration comes to rest.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ractor::{Actor, ActorProcessingErr, ActorRef, SupervisionEvent};
use skein_decisions::fleet::load::PeerLoad;
use skein_decisions::machine::{self, Step, outcome};
use skein_decisions::schedule::Running;
use skein_ledger::fitness::Fitness;
use skein_ledger::{ChangeCursor, Migration, Phase, State};
use skein_model::ids::{MigrationId, NodeId};
use skein_model::problem::Problem;
use skein_node_cluster::ledger::Subscription;
use skein_node_runtime::core::Core;
use skein_node_runtime::core::membership::session::SessionState;
use skein_node_runtime::core::supervisor::StealResponse;
use skein_node_runtime::task::Task;
use tokio::sync::{oneshot, watch};
use tokio::time::sleep;

use super::deaths::{self, ActorName, DeathCounts};
use super::dispatcher::{Dispatcher, DispatcherMessage, DispatcherState};
use super::migration::{MigrationActor, MigrationMessage};
use crate::job::{End, Job};

/// Every wake visits every actor. The batches of a round that has lost its actor load the table once more.
const MOST_ACTORS_WITH_QUEUED_ROUNDS: usize = 256;

/// Keeps the others alive.
pub(super) struct Supervisor;

#[derive(Debug)]
pub(super) enum SupervisorMessage {
    /// Entries were applied, or a slot has become free.
    Wake,
    /// The dispatcher begins a job. A batch may name another node that runs it.
    Hand(MigrationId, Job, Option<NodeId>),
    /// A job ended.
    Ended(MigrationId, Job, End),
    /// The pause after a failure is over.
    Released(MigrationId),
    /// The pause after the dispatcher's death is over.
    RestartDispatcher,

    /// A node asks for work.
    Steal(PeerLoad, oneshot::Sender<StealResponse>),
    /// Whether this node may act has changed.
    Session(SessionState),
    /// Begin nothing more; answer when nothing runs.
    Drain(oneshot::Sender<()>),
}

struct Child {
    actor: ActorRef<MigrationMessage>,
    /// Each with the other node that does it, if one does.
    jobs: BTreeMap<Job, Option<NodeId>>,
}

pub(super) struct SupervisorState {
    core: Arc<Core>,
    myself: ActorRef<SupervisorMessage>,
    /// Set while the dispatcher has been woken, and has not read the ledger yet.
    awake: Arc<AtomicBool>,
    /// The same for the supervisor.
    has_news: Arc<AtomicBool>,
    /// The changes of migrations that have been reconciled.
    cursor: ChangeCursor,
    _listener: Task,
    _session: Task,
    dispatcher: Option<ActorRef<DispatcherMessage>>,
    /// Deaths of the dispatcher in a row, and the pause after the last.
    dispatcher_deaths: u32,
    dispatcher_pause: Option<Task>,
    children: BTreeMap<MigrationId, Child>,
    deaths: DeathCounts,
    /// Failures in a row that no entry records.
    setbacks: BTreeMap<MigrationId, u32>,
    /// Pauses after them.
    held: BTreeMap<MigrationId, Task>,
    /// Nothing more is begun.
    draining: bool,
    idle: Option<oneshot::Sender<()>>,
}

impl Actor for Supervisor {
    type Msg = SupervisorMessage;
    type State = SupervisorState;
    type Arguments = Arc<Core>;

    async fn pre_start(&self, myself: ActorRef<Self::Msg>, core: Arc<Core>) -> Result<Self::State, ActorProcessingErr> {
        let has_news = Arc::new(AtomicBool::new(false));
        // It subscribes before the first look at the state, so that nothing is missed in between.
        let listener = Task::start(listen(core.ledger.subscribe(), myself.clone(), has_news.clone()));
        let session = Task::start(follow_session(core.fleet.session.watch(), myself.clone()));
        Ok(SupervisorState {
            core,
            myself,
            awake: Arc::default(),
            has_news,
            cursor: ChangeCursor::default(),
            _listener: listener,
            _session: session,
            dispatcher: None,
            dispatcher_deaths: 0,
            dispatcher_pause: None,
            children: BTreeMap::new(),
            deaths: DeathCounts::default(),
            setbacks: BTreeMap::new(),
            held: BTreeMap::new(),
            draining: false,
            idle: None,
        })
    }

    async fn post_start(&self, _: ActorRef<Self::Msg>, state: &mut Self::State) -> Result<(), ActorProcessingErr> {
        state.start_dispatcher().await
    }

    async fn handle(
        &self,
        _: ActorRef<Self::Msg>,
        message: Self::Msg,
        state: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            SupervisorMessage::Wake => state.wake().await?,
            SupervisorMessage::Hand(id, job, runner) => state.hand(id, job, runner).await?,
            SupervisorMessage::Ended(id, job, end) => state.ended(id, job, end).await?,
            SupervisorMessage::Released(id) => state.released(id).await?,
            SupervisorMessage::RestartDispatcher => state.start_dispatcher().await?,

            SupervisorMessage::Steal(thief, response) => state.tell(DispatcherMessage::Steal(thief, response)),
            SupervisorMessage::Session(session) => state.session(session).await?,
            SupervisorMessage::Drain(idle) => {
                if let Some(dispatcher) = state.dispatcher.take() {
                    dispatcher.stop(None);
                }
                state.draining = true;
                state.idle = Some(idle);
                state.tell_if_idle();
            }
        }
        Ok(())
    }

    async fn handle_supervisor_evt(
        &self,
        _: ActorRef<Self::Msg>,
        event: SupervisionEvent,
        state: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        let (who, why) = match event {
            SupervisionEvent::ActorFailed(who, error) => (who, error),
            SupervisionEvent::ActorTerminated(who, _, reason) => {
                (who, reason.unwrap_or_else(|| "it stopped".to_owned()).into())
            }
            SupervisionEvent::ActorStarted(_) | SupervisionEvent::ProcessGroupChanged(_) => return Ok(()),
        };
        let who = who.get_id();
        if state.dispatcher.as_ref().is_some_and(|dispatcher| dispatcher.get_id() == who) {
            state.dispatcher_died(&why);
        } else if let Some(id) = state.children.iter().find(|(_, child)| child.actor.get_id() == who).map(|(id, _)| *id)
        {
            state.child_died(id, &why);
        }
        // Others were stopped by us.
        Ok(())
    }
}

impl SupervisorState {
    fn tell(&self, message: DispatcherMessage) {
        // A dispatcher that just died is built anew from what is in here.
        if let Some(dispatcher) = &self.dispatcher {
            let _ = dispatcher.cast(message);
        }
    }

    async fn start_dispatcher(&mut self) -> Result<(), ActorProcessingErr> {
        if self.draining {
            return Ok(());
        }
        let mut running = Running::default();
        for (id, child) in &self.children {
            for (job, runner) in &child.jobs {
                job.enter(*id, *runner, &mut running);
            }
        }
        let state = DispatcherState {
            core: self.core.clone(),
            supervisor: self.myself.clone(),
            awake: self.awake.clone(),
            agenda: Default::default(),
            running,
            held: self.held.keys().copied().collect(),
            circuit_breakers: Default::default(),
            nap: None,
        };
        let (dispatcher, _) = Dispatcher::spawn_linked(None, Dispatcher, state, self.myself.get_cell()).await?;
        self.dispatcher = Some(dispatcher);
        Ok(())
    }

    fn dispatcher_died(&mut self, why: &ActorProcessingErr) {
        if self.deaths.count(ActorName::Dispatcher, why).is_some() {
            deaths::show_in_status(&self.core);
        }
        self.core.metrics.count(|stats| stats.dispatcher_restarts += 1);
        let pause = self.pause(self.dispatcher_deaths);
        tracing::error!(%why, pause_millis = pause.as_millis(), "the dispatcher died");
        self.dispatcher = None;
        self.dispatcher_deaths += 1;
        self.dispatcher_pause = Some(later(&self.myself, pause, SupervisorMessage::RestartDispatcher));
    }

    async fn hand(&mut self, id: MigrationId, job: Job, runner: Option<NodeId>) -> Result<(), ActorProcessingErr> {
        if runner.is_none() {
            // The dispatcher works: its next death is the first again.
            self.dispatcher_deaths = 0;
            self.deaths.forget(ActorName::Dispatcher);
        }
        if self.draining || self.held.contains_key(&id) {
            self.tell(DispatcherMessage::Ended(id, job));
            return Ok(());
        }
        let child = self.child(id).await?;
        child.jobs.insert(job, runner);
        // If it died a moment ago, its death is told next, and takes the job back.
        let _ = child.actor.cast(MigrationMessage::Hand(job, runner));
        Ok(())
    }

    /// Without a session everything under way is given up: others may take over any time.
    async fn session(&mut self, session: SessionState) -> Result<(), ActorProcessingErr> {
        if session == SessionState::Acting {
            // If nobody took over, the ledger still has the batches that were given up as running.
            self.cursor = ChangeCursor::default();
            return self.wake().await;
        }
        for (id, child) in std::mem::take(&mut self.children) {
            if !child.jobs.is_empty() {
                tracing::warn!(migration = %id, jobs = child.jobs.len(), "given up: the node has no session");
            }
            child.actor.kill();
            for job in child.jobs.into_keys() {
                self.core.metrics.count(|stats| stats.aborted += 1);
                self.tell(DispatcherMessage::Ended(id, job));
            }
        }
        self.tell_if_idle();
        Ok(())
    }

    /// The actor of a migration, built if there is none.
    async fn child(&mut self, id: MigrationId) -> Result<&mut Child, ActorProcessingErr> {
        if !self.children.contains_key(&id) {
            let arguments = (self.core.clone(), self.myself.clone(), id);
            let (actor, _) =
                MigrationActor::spawn_linked(None, MigrationActor, arguments, self.myself.get_cell()).await?;
            self.children.insert(id, Child { actor, jobs: BTreeMap::new() });
        }
        Ok(self.children.get_mut(&id).expect("it was inserted if it was not there"))
    }

    /// Reconciles the migrations that have changed, and those for which this node no longer qualifies, and wakes the dispatcher.
    async fn wake(&mut self) -> Result<(), ActorProcessingErr> {
        // Before the ledger is read, so that a later entry sends another message.
        self.has_news.store(false, Ordering::Release);
        let node = self.core.node;
        let ids: BTreeSet<MigrationId> = self.core.ledger.read(|state| {
            let fitness = Fitness::of(state);
            let with_actors = self.children.keys().filter_map(|id| state.migration(*id));
            let unfit = with_actors.filter(|migration| !fitness.may_own(node, migration));
            let mut changed = state.migrations().changed_since(&mut self.cursor);
            changed.retain(|migration| self.children.contains_key(&migration.id) || has_open_batches(migration, node));
            changed.into_iter().chain(unfit).map(|migration| migration.id).collect()
        });
        for id in ids {
            self.reconcile(id).await?;
        }
        if !self.awake.swap(true, Ordering::AcqRel) {
            self.tell(DispatcherMessage::Wake);
        }
        Ok(())
    }

    /// Makes a migration's tasks agree with the ledger. It follows every change of either, and nothing else starts that comparison.
    ///
    /// A migration with an open batch always has an actor, except during its back-off. So no batch stays open without a task.
    async fn reconcile(&mut self, id: MigrationId) -> Result<(), ActorProcessingErr> {
        let (node, now) = (self.core.node, self.core.now());
        let is_open = !self.held.contains_key(&id) && self.core.migration_is(id, |one| has_open_batches(one, node));
        let has_room = self.children.len() <= MOST_ACTORS_WITH_QUEUED_ROUNDS;
        if is_open || self.children.get(&id).is_some_and(|child| !child.jobs.is_empty()) {
            // Ignore send errors: the death of the actor is handled when it is reported.
            let _ = self.child(id).await?.actor.cast(MigrationMessage::Reconcile);
        } else if !self.core.migration_is(id, |one| has_next(one, now) || has_room && is_queued_round(one))
            && let Some(child) = self.children.remove(&id)
        {
            child.actor.stop(None);
        }
        Ok(())
    }

    async fn ended(&mut self, id: MigrationId, job: Job, end: End) -> Result<(), ActorProcessingErr> {
        if let Some(child) = self.children.get_mut(&id) {
            child.jobs.remove(&job);
        }
        match end {
            End::Done | End::Superseded => {
                self.setbacks.remove(&id);
                self.deaths.forget(ActorName::Migration(id));
            }
            End::Later(problem) => {
                tracing::warn!(migration = %id, code = %problem.code, why = %problem.why, "tried again later");
                self.hold(id, None);
            }
        }
        self.tell(DispatcherMessage::Ended(id, job));
        self.tell_if_idle();
        self.reconcile(id).await
    }

    fn child_died(&mut self, id: MigrationId, why: &ActorProcessingErr) {
        self.core.metrics.count(|stats| stats.migration_restarts += 1);
        tracing::error!(migration = %id, %why, "the migration's actor died");
        let problem = self.deaths.count(ActorName::Migration(id), why);
        self.hold(id, problem);
        for job in self.children.remove(&id).map(|child| child.jobs).unwrap_or_default().into_keys() {
            self.tell(DispatcherMessage::Ended(id, job));
        }
        self.tell_if_idle();
    }

    /// Lets a migration rest after a failure that no entry records. With `stop`, it is stopped with that problem instead.
    fn hold(&mut self, id: MigrationId, stop: Option<Problem>) {
        let setbacks = self.setbacks.entry(id).or_default();
        let before = *setbacks;
        *setbacks += 1;
        let pause = self.pause(before);
        let core = self.core.clone();
        let supervisor = self.myself.clone();
        let rest = Task::start(async move {
            let is_stopped = match stop {
                Some(problem) => deaths::stop_migration(&core, id, problem).await,
                None => false,
            };
            if !is_stopped {
                sleep(pause).await;
            }
            // A supervisor that is gone needs it no more.
            let _ = supervisor.cast(SupervisorMessage::Released(id));
        });
        self.held.insert(id, rest);
        self.tell(DispatcherMessage::Hold(id));
    }

    fn pause(&self, failures: u32) -> Duration {
        Duration::from_millis(outcome::backoff_millis(failures, self.core.random()))
    }

    async fn released(&mut self, id: MigrationId) -> Result<(), ActorProcessingErr> {
        self.held.remove(&id);
        self.reconcile(id).await?;
        self.tell(DispatcherMessage::Release(id));
        Ok(())
    }

    fn tell_if_idle(&mut self) {
        if self.children.values().all(|child| child.jobs.is_empty())
            && let Some(idle) = self.idle.take()
        {
            // Whoever waited may have given up.
            let _ = idle.send(());
        }
    }
}

fn has_open_batches(migration: &Migration, node: NodeId) -> bool {
    migration.owner == node && migration.running() > 0
}

/// Whether the next job is about to come, and wants the plan that the actor holds.
fn has_next(migration: &Migration, now: u64) -> bool {
    matches!(migration.step(), Phase::Execution | Phase::Validation | Phase::Commit)
        && !matches!(machine::next(migration, now), Step::Wait | Step::WaitUntil(_))
}

/// Whether a round waits for its first batch, which wants the table's folders that the preparation has loaded.
fn is_queued_round(migration: &Migration) -> bool {
    migration.step() == Phase::Ready && migration.round().is_some()
}

/// Tells the supervisor that entries were applied, once for all that arrive before it reads the ledger.
async fn listen(mut notices: Subscription<State>, supervisor: ActorRef<SupervisorMessage>, has_news: Arc<AtomicBool>) {
    while notices.next().await.is_some() {
        if !has_news.swap(true, Ordering::AcqRel) && supervisor.cast(SupervisorMessage::Wake).is_err() {
            return;
        }
    }
}

/// Tells the supervisor whether the node may act, whenever that changes.
async fn follow_session(mut session: watch::Receiver<SessionState>, supervisor: ActorRef<SupervisorMessage>) {
    while session.changed().await.is_ok() {
        let state = *session.borrow_and_update();
        if supervisor.cast(SupervisorMessage::Session(state)).is_err() {
            return;
        }
    }
}

/// Sends a message to the supervisor after a pause.
fn later(supervisor: &ActorRef<SupervisorMessage>, pause: Duration, message: SupervisorMessage) -> Task {
    let supervisor = supervisor.clone();
    Task::start(async move {
        sleep(pause).await;
        // A supervisor that is gone needs it no more.
        let _ = supervisor.cast(message);
    })
}
