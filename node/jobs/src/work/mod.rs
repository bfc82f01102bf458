//! The work of one job: act on the data plane, turn the outcome into an entry, record it.
//!
//! Every piece of work can be dropped at any point and done again: the next one reads the ledger and the catalog, not memory.
//! Every run that changes a table is planned (`prepare`, `round`), validated (`validate`) and committed (`commit`) alike.

mod batch;
mod checks;
mod commit;
mod cutover;
mod elsewhere;
mod error;
mod guard;
mod guest;
mod intent;
mod outage;
mod prepare;
mod removals;
mod replan;
mod rest;
mod retire;
mod rollback;
mod round;
mod second_node;
mod stage;
mod validate;
mod verify;
mod witness;

use std::ops::ControlFlow;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures::FutureExt;
use skein_decisions::machine::outcome;
use skein_decisions::schedule::is_small;
use skein_ledger::entry::{Fence, Work};
use skein_ledger::fold::JobTraffic;
use skein_ledger::outage::BlockedJob;
use skein_ledger::{Entry, Migration, Phase, State};
use skein_model::data_plane::activity::ActivityGauge;
use skein_model::data_plane::traffic::TrafficMeter;
use skein_model::data_plane::{BatchRequest, BatchResult, Failure, LoadedTable, StagedFile};
use skein_model::hash::Hash256;
use skein_model::ids::{Attempt, BatchId, ConnectionName, NodeId, StageNo};
use skein_model::plan::Plan;
use skein_model::problem::{Code, Problem};
use tracing::{Instrument, Span, field};

use super::context::{CheckCells, JobContext, PlanCell, PriorCell, RunCells, results_of};
use super::job::{End, Job, JobError, sort};
use error::{Halt, WorkError};
use skein_node_runtime::core::{Core, DocumentError, Recorded};
use skein_node_runtime::published::{Published, condensed_results, documents};

/// One job's work.
pub(crate) struct Worker {
    pub(crate) core: Arc<Core>,
    pub(crate) context: JobContext,
    /// The number of this hand-out.
    pub(crate) attempt: Attempt,
    /// The other node that runs the batch, if one does.
    pub(crate) runner: Option<NodeId>,
    pub(crate) plan: PlanCell,
    pub(crate) prior: PriorCell,
    pub(crate) run_cells: Arc<RunCells>,
    pub(crate) checks: Arc<CheckCells>,
    pub(crate) traffic: Option<Arc<TrafficMeter>>,
    /// Set when the outcome is being recorded.
    pub(crate) closing: Arc<AtomicBool>,
}

impl Worker {
    /// Does the work of `job`, up to the record of its outcome.
    pub(crate) async fn run(self, job: Job) -> Result<End, JobError> {
        let span = self.span(job);
        let began = self.core.monotonic();
        let work = self.perform(job).instrument(span.clone());
        let work = pin!(match self.budgeted_connection(job) {
            Some(source) if matches!(job, Job::Batch(_) | Job::Validate) => {
                self.core.budget.run_transfer(&source, work).left_future().left_future()
            }
            Some(connection) => self.core.budget.run(&connection, work).right_future().left_future(),
            None => work.right_future(),
        });
        let end = match self.runner {
            // The runner counts the time of a lent batch.
            Some(_) => ActivityGauge::metered(self.traffic.clone()).observe(work).await,
            None => self.core.slot_meter.observe(self.context.id, self.traffic.clone(), work).await,
        };
        // Work that is dropped before has no such field: nobody knows how it would have ended.
        span.record(
            "end",
            match &end {
                Ok(End::Done) => "recorded",
                Ok(End::Superseded) => "moot",
                Ok(End::Later(_)) => "later",
                Err(_) => "error",
            },
        );
        let micros = self.core.monotonic().saturating_sub(began).as_micros();
        tracing::debug!(run = self.context.fence.run.0, ?job, micros, "job ended");
        if matches!(end, Ok(End::Done)) && job != Job::Collect {
            self.trace_run();
        }
        end
    }

    /// Emits the root span of a run that has just been published or has failed for good.
    fn trace_run(&self) {
        let Fence { migration, run, .. } = self.context.fence;
        let ended = self.core.ledger.read(|state| {
            let now = state
                .migration(migration)
                .filter(|now| matches!(now.phase, Phase::Committed | Phase::Compared | Phase::Quarantined))?;
            let began = now.history.iter().find(|item| item.run == run).map_or(self.core.now(), |item| item.at_millis);
            Some((now.phase, began))
        });
        if let Some((phase, began)) = ended {
            tracing::info_span!("migration", %migration, dataset = %self.context.dataset, run = run.0, began, %phase);
        }
    }

    /// What a trace knows of the work. All spans of one run have its migration and its number, on whatever node they are.
    fn span(&self, job: Job) -> Span {
        let Fence { migration, run, epoch } = self.context.fence;
        let (dataset, run, epoch, attempt) = (&self.context.dataset, run.0, epoch.0, self.attempt.0);
        match job {
            Job::Batch(batch) => {
                let runner = self.runner.unwrap_or(self.core.node).0;
                tracing::info_span!("batch", %migration, %dataset, run, epoch, %batch, attempt, runner, end = field::Empty)
            }
            _ => tracing::info_span!("work", %migration, %dataset, run, epoch, ?job, attempt, end = field::Empty),
        }
    }

    async fn perform(&self, job: Job) -> Result<End, JobError> {
        self.inherit_drops();
        if let Some(end) = Box::pin(self.wait_for_lake(job)).await {
            return end;
        }
        let since = self.core.monotonic();
        // A publication that has its intent reads nothing, and must be finished or rolled back.
        let end = match (job, self.check_access()) {
            (Job::Prepare, Err(failure)) => self.failed(Work::Prepare, &failure).await,
            (Job::Batch(batch), Err(failure)) => self.close(self.batch_failure(batch, &failure)).await,
            (Job::Validate, Err(failure)) => self.failed(Work::Validate, &failure).await,
            (Job::Batch(batch), _) => self.batch(batch).await,
            // Boxed: each of them is large, and every job's future has room for the largest.
            (Job::Prepare, _) => Box::pin(self.prepare()).await,
            (Job::Validate, _) => Box::pin(self.validate()).await,
            (Job::Publish, _) => Box::pin(self.publish()).await,
            (Job::Withdraw, _) => Box::pin(self.withdraw()).await,
            (Job::ReleaseTombstone, _) => self.release_tombstone().await,
            (Job::Collect, _) => self.collect().await,
        };
        let took = self.core.monotonic().saturating_sub(since);
        match job {
            Job::Batch(_) => self.core.metrics.batch_took(took),
            _ => self.core.metrics.work_took(took),
        }
        end
    }

    /// The connection whose budget the job draws from. `None` if its slot limits it, or another node runs it.
    fn budgeted_connection(&self, job: Job) -> Option<ConnectionName> {
        self.core.ledger.read(|state| {
            let migration = state.migration(self.context.id)?;
            let source = &state.version_of(migration)?.source_connection;
            match job {
                Job::Prepare => Some(source.clone()),
                _ if !self.is_beside_slots(state, migration) => None,
                Job::Batch(_) | Job::Validate => Some(source.clone()),
                Job::Publish | Job::Withdraw | Job::ReleaseTombstone | Job::Collect => {
                    Some(migration.target_connection.clone())
                }
            }
        })
    }

    fn is_beside_slots(&self, state: &State, migration: &Migration) -> bool {
        self.core.config.small_tables > 0 && self.runner.is_none() && is_small(state, migration)
    }

    /// Refuses work that the connections' rules no longer allow the policy's team.
    fn check_access(&self) -> Result<(), Failure> {
        let (core, context) = (&self.core, &self.context);
        if core.config.connection_rules.is_empty() {
            return Ok(());
        }
        let allowed = core.ledger.read(|state| {
            let found =
                state.migration(context.id).and_then(|migration| Some((migration, state.version_of(migration)?)));
            let (migration, version) = found.ok_or_else(|| defect("its policy is not there").problem)?;
            let (team, policy) = (&version.owner, core.policy_of(migration, state));
            migration.datasets().try_for_each(|dataset| core.check_table(team, &version.source_connection, dataset))?;
            core.check_table(team, &context.target_connection, &migration.target)?;
            let Some(policy) = policy else { return Ok(()) };
            let mut rejects = policy.spec.rejects.iter().map(|rejects| rejects.name_for(&migration.target));
            rejects.try_for_each(|name| core.check_table(team, &context.target_connection, &name))?;
            let witness = policy.spec.validate.witness.as_ref().filter(|witness| witness.is_about(&context.dataset));
            witness.map_or(Ok(()), |witness| core.check_table(team, &witness.connection, &context.dataset))?;
            migration.datasets().try_for_each(|dataset| core.check_spark(&policy, dataset))?;
            core.check_approval(&policy)
        });
        allowed.map_err(|problem: Problem| Failure::permanent(problem.of(&context.dataset)))
    }

    /// Records the outcome.
    async fn close(&self, entry: Entry) -> Result<End, JobError> {
        self.closing.store(true, Ordering::Release);
        let outage = self.core.known_outage(self.context.id);
        let counts = self.traffic.as_deref().and_then(TrafficMeter::take);
        let traffic = counts.map(|counts| Box::new(JobTraffic { migration: self.context.id, counts }));
        let recorded = self.core.record_with(entry, traffic).await?;
        self.core.log_end(self.context.id, outage);
        Ok(match recorded {
            Recorded::Fact => End::Done,
            Recorded::Superseded => End::Superseded,
        })
    }

    /// Records that work other than a batch failed.
    async fn failed(&self, work: Work, failure: &Failure) -> Result<End, JobError> {
        if outcome::is_of_the_fleet(failure) {
            return Ok(End::Later(failure.problem.clone()));
        }
        let failure = &match self.wait_out(BlockedJob::Work(work), failure.clone()).await {
            ControlFlow::Break(end) => return end,
            ControlFlow::Continue(failure) => failure,
        };
        self.core.metrics.count(|stats| stats.work_failed += 1);
        tracing::warn!(dataset = %self.context.dataset, ?work, code = %failure.code(), why = %failure.problem.why, "failed");
        let JobContext { fence, failures, .. } = self.context;
        let (now, random) = (self.core.now(), self.core.random());
        self.close(outcome::work_failed(fence, work, failure, failures, now, random)).await
    }

    /// The migration as it is now, unless this work's run or epoch is over, so that its record is of other work.
    fn migration(&self) -> Result<Migration, WorkError> {
        let fence = self.context.fence;
        let found =
            self.core.ledger.read(|state| state.migration(fence.migration).filter(|one| one.fence() == fence).cloned());
        found.ok_or(WorkError::Superseded)
    }

    /// The results of a plan's last stage.
    async fn load_last_results(&self, plan: &Plan) -> Result<Vec<BatchResult>, DocumentError> {
        // A rollback has no stage, and the ledger's first one may then be that of its checks.
        let Some(last) = plan.stages.len().checked_sub(1) else { return Ok(Vec::new()) };
        let stage = StageNo(u32::try_from(last).unwrap_or(u32::MAX));
        if self.context.kind.seeks_verdict() {
            return Ok(self.load_with_bounds(plan, self.result_blobs(stage)).await?.0);
        }
        condensed_results(&self.core, plan, self.result_blobs(stage)).await
    }

    /// The migration's present plan.
    async fn load_plan(&self) -> Result<Arc<Plan>, DocumentError> {
        let load = || async {
            let hash = self.context.plan.ok_or_else(|| bad_document("it has no plan"))?;
            self.core.executable_plan(hash).await.map(Arc::new)
        };
        self.plan.get_or_try_init(load).await.cloned()
    }

    /// The results of one stage, batch by batch.
    async fn load_results(&self, stage: StageNo) -> Result<Vec<BatchResult>, DocumentError> {
        documents(&self.core, "a batch's result", self.result_blobs(stage)).await
    }

    /// Results with their witness's bounds, and whether this node still had those.
    async fn load_with_bounds(
        &self,
        plan: &Plan,
        blobs: Vec<Hash256>,
    ) -> Result<(Vec<BatchResult>, bool), DocumentError> {
        let mut bounds = self.core.recall_bounds(plan, &blobs);
        let mut results: Vec<BatchResult> = documents(&self.core, "a batch's result", blobs).await?;
        for result in &mut results {
            bounds.restore_next(result);
        }
        Ok((results, bounds.is_complete()))
    }

    fn result_blobs(&self, stage: StageNo) -> Vec<Hash256> {
        let blobs: Vec<(BatchId, Hash256)> = self.core.ledger.read(|state| {
            state.migration(self.context.id).map(|migration| results_of(migration, stage)).unwrap_or_default()
        });
        blobs.into_iter().map(|(_, blob)| blob).collect()
    }

    /// The table under the target's name.
    async fn load_target(&self) -> Result<Option<LoadedTable>, Failure> {
        let (connection, target) = (self.context.target_connection.clone(), self.context.target.clone());
        self.core.act(|plane| plane.load(connection, target)).await
    }

    /// The published table, in a run that is a round.
    fn published(migration: &Migration) -> Result<Published, Failure> {
        Published::of(migration).ok_or_else(|| defect("it has published nothing"))
    }

    /// The entry that pauses the migration.
    fn paused(&self, problem: Problem) -> Entry {
        Entry::Differs {
            fence: self.context.fence,
            batch: None,
            problem: problem.of(&self.context.dataset),
            evidence: None,
        }
    }

    fn entry_of(&self, halt: Halt) -> Entry {
        let fence = self.context.fence;
        match halt {
            Halt::Paused(problem) => self.paused(problem),
            Halt::Differs { problem, evidence } => {
                Entry::Differs { fence, batch: None, problem, evidence: Some(evidence) }
            }
            Halt::AwaitsApproval(approval) => Entry::ApprovalAsked(fence, approval),
            Halt::Replanned(why) => Entry::Replanned { fence, batch: None, why },
            Halt::TaskRefused(problem) => self.task_refused(problem),
            Halt::GivenUp => Entry::RoundClosed { fence, recorded: None, behind: None },
        }
    }

    /// Records the outcome of work that is not a batch.
    async fn finish(&self, work: Work, outcome: Result<Entry, WorkError>) -> Result<End, JobError> {
        let entry = match outcome {
            Ok(entry) => entry,
            Err(WorkError::Halted(halt)) => self.entry_of(halt),
            Err(WorkError::Failed(failure)) => return self.failed(work, &failure).await,
            Err(WorkError::Document(error)) => return self.undocumented(work, error).await,
            Err(WorkError::Outdated(problem)) => return self.replan(None, problem).await,
            Err(WorkError::Deferred(_)) => {
                return self
                    .failed(
                        work,
                        &Failure::permanent(skein_node_runtime::published::follow_error::unexpected_deferral()),
                    )
                    .await;
            }
            Err(WorkError::Later(problem)) => return Ok(End::Later(problem)),
            Err(WorkError::Superseded) => return Ok(End::Superseded),
        };
        if let Err(gone) = self.core.require_lake(&self.context.target_connection).await {
            return self.failed(work, &gone).await;
        }
        // A source that is down can look like a table that cannot be read, or that has lost its files.
        if let Entry::Refused { problem, .. } | Entry::Differs { problem, .. } = &entry
            && let ControlFlow::Break(end) =
                self.wait_out(BlockedJob::Work(work), Failure::permanent(problem.clone())).await
        {
            return end;
        }
        self.close(entry).await
    }

    /// The request for a batch of this run and attempt, with the default effort.
    fn batch_request(&self, plan: Arc<Plan>, batch: BatchId, prior: Arc<Vec<StagedFile>>) -> BatchRequest {
        let Fence { run, epoch, .. } = self.context.fence;
        let memory_bytes = self.memory_bytes();
        let folders = self.run_cells.folders.lock().clone();
        BatchRequest {
            plan,
            run,
            epoch,
            batch,
            attempt: self.attempt,
            prior,
            memory_bytes,
            effort: Default::default(),
            folders,
        }
    }

    /// Most working memory, bytes.
    fn memory_bytes(&self) -> u64 {
        self.context.memory_bytes.min(self.core.config.batch_memory_bytes)
    }

    /// A document that cannot be had makes the work fail for good.
    async fn undocumented(&self, work: Work, error: DocumentError) -> Result<End, JobError> {
        let problem = sort(error)?;
        self.failed(work, &Failure::permanent(problem)).await
    }
}

/// Something that the ledger's rules exclude.
fn defect(why: &str) -> Failure {
    Failure::permanent(Problem::new(
        Code::Internal,
        "the migration",
        why,
        "report this bug with the migration's history",
    ))
}

/// A [`defect`] that shows when a document is read.
fn bad_document(why: &str) -> DocumentError {
    DocumentError::Bad(defect(why).problem)
}
