//! The actor of one migration: a thin shell that records, lets a task act, and hears how it ended.
//!
//! In: jobs. Out: entries, ends of jobs. Holds: the tasks of its jobs and the documents that they share; nothing that the
//! ledger does not know, so that it can die at any time. Not here: what comes next (`skein_decisions::machine`).

use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures::FutureExt;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use skein_decisions::machine::{Precondition, outcome};
use skein_ledger::Entry;
use skein_ledger::fitness::Fitness;
use skein_model::data_plane::traffic::{TrafficMeter, TrafficPlaces};
use skein_model::defects::{self, Defect};
use skein_model::hash::Hash256;
use skein_model::ids::{Attempt, BatchId, MigrationId, NodeId, Run, StageNo};
use skein_model::problem::{Code, Problem};
use skein_model::shown::panic_text;
use skein_node_runtime::core::{Core, Recorded};
use skein_node_runtime::task::Task;

use super::supervisor::SupervisorMessage;
use crate::context::{CheckCells, JobContext, PlanCell, PriorCell, RunCells};
use crate::job::{End, Job, JobError};
use crate::work::Worker;

/// One migration's actor.
pub(super) struct MigrationActor;

#[derive(Debug)]
pub(super) enum MigrationMessage {
    /// Begin this job. A batch may name another node that runs it.
    Hand(Job, Option<NodeId>),
    /// A task ended: the job, its number, how.
    Over(Job, u64, Result<End, JobError>),
    /// End the tasks that the ledger no longer wants, and return the open batches that have no task.
    Reconcile,
}

pub(super) struct MigrationState {
    core: Arc<Core>,
    supervisor: ActorRef<SupervisorMessage>,
    id: MigrationId,
    plan: Option<(Hash256, PlanCell)>,
    prior: Option<((Run, StageNo), PriorCell)>,
    run_cells: Option<(Run, Arc<RunCells>)>,
    checks: (Option<Hash256>, Arc<CheckCells>),
    /// Shared by all jobs, so that the next entry brings the traffic of a job that ends without one.
    traffic: Option<Arc<TrafficMeter>>,
    jobs: BTreeMap<Job, Open>,
    /// Number of the last task: tells a late end from that of the present task.
    tasks: u64,
}

/// A job under way.
struct Open {
    number: u64,
    precondition: Precondition,
    /// Set when the task records its outcome: from then on it is left to end by itself.
    closing: Arc<AtomicBool>,
    _task: Task,
}

impl Actor for MigrationActor {
    type Msg = MigrationMessage;
    type State = MigrationState;
    type Arguments = (Arc<Core>, ActorRef<SupervisorMessage>, MigrationId);

    async fn pre_start(
        &self,
        _: ActorRef<Self::Msg>,
        (core, supervisor, id): Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        Ok(MigrationState {
            core,
            supervisor,
            id,
            plan: None,
            prior: None,
            run_cells: None,
            checks: Default::default(),
            traffic: None,
            jobs: BTreeMap::new(),
            tasks: 0,
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        message: Self::Msg,
        state: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            MigrationMessage::Hand(job, runner) => state.begin(&myself, job, runner).await,
            MigrationMessage::Over(job, number, outcome) => state.over(job, number, outcome).await,
            MigrationMessage::Reconcile => {
                state.abort_unwanted()?;
                state.close_orphans().await
            }
        }
    }
}

impl MigrationState {
    async fn begin(
        &mut self,
        myself: &ActorRef<MigrationMessage>,
        job: Job,
        runner: Option<NodeId>,
    ) -> Result<(), ActorProcessingErr> {
        let now = self.core.now();
        let context = |state: &skein_ledger::State| {
            // The table may have left this node since the job was handed out.
            let migration = self.core.owned(state, self.id)?;
            if state.obstacle_for(self.core.node, migration).is_some() {
                return None;
            }
            JobContext::of(state, migration, job, now)
        };
        let Some(context) = self.core.ledger.read(context) else { return self.end(job, End::Done) };
        let (precondition, attempt) = match job {
            Job::Batch(batch) => {
                let attempt = context.next_attempt;
                let entry = Entry::BatchStarted {
                    fence: context.fence,
                    batch,
                    attempt,
                    runner: runner.unwrap_or(self.core.node),
                };
                let lends = runner.is_some() && defects::is(Defect::LendWithoutEntry);
                if defects::is(Defect::EffectBeforeRecord) {
                    let core = self.core.clone();
                    tokio::spawn(async move { core.record(entry).await });
                } else if !lends && let Recorded::Superseded = self.core.record(entry).await? {
                    return self.end(job, superseded(job));
                }
                self.core.metrics.count(|stats| {
                    stats.batches_started += 1;
                    stats.batches_lent += u64::from(runner.is_some());
                    stats.batch_retries += u64::from(context.failures > 0);
                });
                let precondition = |migration: &skein_ledger::Migration| Precondition::batch(migration, batch, attempt);
                let precondition = self.core.ledger.read(|state| state.migration(self.id).map(precondition));
                (precondition, attempt)
            }
            _ => {
                self.core.metrics.count(|stats| stats.work_started += 1);
                (context.precondition, context.work_attempt)
            }
        };
        let Some(precondition) = precondition else { return self.end(job, End::Done) };
        let worker = self.worker(context, attempt, job, runner);
        let lends = runner.is_some() && defects::is(Defect::LendWithoutEntry);
        worker.closing.store(lends, Ordering::Release);
        self.tasks += 1;
        let (number, myself, closing) = (self.tasks, myself.clone(), worker.closing.clone());
        let task = Task::start(async move {
            let outcome = AssertUnwindSafe(worker.run(job)).catch_unwind().await;
            let outcome = outcome.unwrap_or_else(|panic| {
                Err(JobError::Panicked { what: "a task of the migration", why: panic_text(panic.as_ref()) })
            });
            // An actor that is gone has no use for it.
            let _ = myself.cast(MigrationMessage::Over(job, number, outcome));
        });
        self.jobs.insert(job, Open { number, precondition, closing, _task: task });
        Ok(())
    }

    fn worker(&mut self, context: JobContext, attempt: Attempt, job: Job, runner: Option<NodeId>) -> Worker {
        let plan = match (&self.plan, context.plan) {
            (Some((hash, cell)), Some(present)) if *hash == present => cell.clone(),
            (_, present) => {
                let cell = PlanCell::default();
                self.plan = present.map(|hash| (hash, cell.clone()));
                cell
            }
        };
        let prior = match job {
            Job::Batch(BatchId { stage, .. }) => {
                let key = (context.fence.run, stage);
                match &self.prior {
                    Some((known, cell)) if *known == key => cell.clone(),
                    _ => self.prior.insert((key, PriorCell::default())).1.clone(),
                }
            }
            _ => PriorCell::default(),
        };
        let run_cells = match &self.run_cells {
            Some((run, cell)) if *run == context.fence.run => cell.clone(),
            _ => self.run_cells.insert((context.fence.run, Arc::default())).1.clone(),
        };
        let document = context.checking.as_ref().map(|checking| checking.document);
        if self.checks.0 != document {
            self.checks = (document, Arc::default());
        }
        let checks = self.checks.1.clone();
        if self.traffic.is_none() {
            self.traffic = self.core.ledger.read(|state| self.new_meter(state));
        }
        Worker {
            core: self.core.clone(),
            context,
            attempt,
            runner,
            plan,
            prior,
            run_cells,
            checks,
            traffic: self.traffic.clone(),
            closing: Arc::default(),
        }
    }

    /// `None` if this node lacks one of the connections.
    fn new_meter(&self, state: &skein_ledger::State) -> Option<Arc<TrafficMeter>> {
        let migration = state.migration(self.id)?;
        let connections = &self.core.config.connections;
        let source = connections.get(&state.record_of(migration)?.policy.source_connection)?;
        let target = connections.get(&migration.target_connection)?;
        Some(Arc::new(TrafficMeter::new(TrafficPlaces::new(source, target, &migration.target))))
    }

    async fn over(&mut self, job: Job, number: u64, outcome: Result<End, JobError>) -> Result<(), ActorProcessingErr> {
        let Some(open) = self.jobs.get(&job).filter(|open| open.number == number) else { return Ok(()) };
        let precondition = open.precondition;
        self.jobs.remove(&job);
        // A panic would happen again, so it counts as an attempt. The end of an actor for any other reason does not.
        if let (Job::Batch(batch), Err(JobError::Panicked { .. })) = (job, &outcome) {
            self.count_panic(batch).await?;
        }
        match outcome? {
            // Refused although nothing changed: again at once would be refused again.
            End::Superseded if self.is_wanted(precondition) => self.end(job, superseded(job)),
            end => self.end(job, end),
        }
    }

    async fn count_panic(&self, panicked: BatchId) -> Result<(), ActorProcessingErr> {
        let open = self.core.ledger.read(|state| {
            let migration = self.core.owned(state, self.id)?;
            let open = migration.running_batches().into_iter().find(|(batch, ..)| *batch == panicked)?;
            Some((migration.fence(), open))
        });
        if let Some((fence, (batch, attempt, failures))) = open {
            let entry = outcome::interrupted(fence, (batch, attempt), failures, self.core.now(), self.core.random());
            self.core.record(entry).await?;
        }
        Ok(())
    }

    fn is_wanted(&self, precondition: Precondition) -> bool {
        self.core.migration_is(self.id, |migration| precondition.holds(migration))
    }

    fn end(&self, job: Job, end: End) -> Result<(), ActorProcessingErr> {
        Ok(self.supervisor.cast(SupervisorMessage::Ended(self.id, job, end))?)
    }

    /// Ends the tasks whose outcome nobody wants any more.
    fn abort_unwanted(&mut self) -> Result<(), ActorProcessingErr> {
        let unwanted: Vec<Job> = self.core.ledger.read(|state| {
            let Some(migration) = state.migration(self.id) else { return Vec::new() };
            let is_unfit = !Fitness::of(state).may_own(self.core.node, migration);
            let unwanted = |open: &Open| {
                !open.closing.load(Ordering::Acquire) && (is_unfit || !open.precondition.holds(migration))
            };
            self.jobs.iter().filter(|(_, open)| unwanted(open)).map(|(job, _)| *job).collect()
        });
        for job in unwanted {
            self.jobs.remove(&job);
            self.core.metrics.count(|stats| stats.aborted += 1);
            if !defects::is(Defect::LeakedSlot) {
                self.end(job, End::Done)?;
            }
        }
        Ok(())
    }

    /// Returns hand-outs that the ledger has as running and that no task here works on. Their node lost its session or the
    /// ledger for a while, which says nothing about the table.
    async fn close_orphans(&mut self) -> Result<(), ActorProcessingErr> {
        let orphans = self.core.ledger.read(|state| {
            let Some(migration) = self.core.owned(state, self.id) else {
                return Vec::new();
            };
            let all = migration.running_batches().into_iter();
            let orphans = all.filter(|(batch, ..)| !self.jobs.contains_key(&Job::Batch(*batch)));
            orphans.map(|orphan| (migration.fence(), orphan)).collect()
        });
        let orphans = if defects::is(Defect::OrphansLeftOpen) { Vec::new() } else { orphans };
        for (fence, (batch, attempt, _)) in orphans {
            let entry = Entry::BatchReturned { fence, batch, attempt };
            // If it is moot, its end was recorded meanwhile.
            self.core.record(entry).await?;
        }
        Ok(())
    }
}

/// The end of a job whose entry was refused although its migration is where it was.
fn superseded(job: Job) -> End {
    let why = "the ledger refused its entry, and the migration is where it was";
    End::Later(Problem::new(Code::Stale, format!("{job:?}"), why, "nothing: it is retried"))
}
