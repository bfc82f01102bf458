//! The workers of an engine, which are kept warm for a while. Inspections and batches each have a limit of their own, so neither
//! waits behind the other.
//!
//! Each call has a worker for itself, so a death is the end of one call. A caller that goes away takes its worker with
//! it; the files that it was writing are in no result, and are collected like those of any attempt that ended.

use std::borrow::Cow;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use skein_engine_batches::metrics::EngineMetrics;
use skein_engine_storage::failure::{internal, of_io};
use skein_engine_storage::files::Vended;
use skein_engine_storage::threads::lock;
use skein_model::connection::Connections;
use skein_model::data_plane::activity::Activity;
use skein_model::data_plane::{BatchRequest, BatchResult, CheckResult, CheckTask, Class, Failure};
use skein_model::ids::{ConnectionName, TableName};
use skein_model::inspection::{Inspection, TargetState};
use skein_model::plan::Plan;
use skein_model::plan::trial::{Trial, TrialResult};
use skein_model::problem::Code;
use tokio::time::Instant;

use super::frame;
use super::lane::Lane;
use super::limits::LIMIT_OF_INSPECTION;
use super::message::{Answer, BatchOrder, Done, Order, SmallerRetry};
use super::process::WorkerProcess;
use super::program::WorkerProgram;
use crate::settings::EngineSettings;

/// A worker that has had nothing to do for so long is let go: between two batches of a busy node there are milliseconds.
const IDLE: Duration = Duration::from_secs(30);
/// A worker that holds more than this after its work is let go: memory in pieces would count against its next order's limit.
const MAX_HELD_BYTES: u64 = 768 << 20;
/// Inspections and trials of one source at once. They mostly wait for it.
const INSPECTIONS_PER_SLOT: usize = 4;
/// Further workers in each lane, for other sources.
const SPARE_PER_SLOT: usize = 2;
/// The tries that follow when an order runs out of memory.
const RETRIES: [SmallerRetry; 3] = [
    SmallerRetry { rows: 256, first_file: 100_000_000 },
    SmallerRetry { rows: 16, first_file: 200_000_000 },
    SmallerRetry { rows: 1, first_file: 300_000_000 },
];

/// The pool.
#[derive(derive_more::Debug)]
// The first order holds credentials.
#[debug("Workers({program:?})")]
pub(crate) struct Workers {
    program: WorkerProgram,
    /// Every worker's first order.
    pub(super) begin: Vec<u8>,
    idle: Mutex<Idle>,
    inspections: Lane,
    batches: Lane,
}

#[derive(Debug, Default)]
struct Idle {
    /// The one that was busy last comes last, and is taken first.
    workers: Vec<(WorkerProcess, Instant)>,
    /// Whether somebody will look whether they have been idle for too long.
    watched: bool,
}

impl Workers {
    /// Workers that run `program` and know `connections`. None is started yet.
    pub(crate) fn new(program: WorkerProgram, connections: &Connections, settings: EngineSettings) -> io::Result<Self> {
        // Workers decode untrusted files, and need no forge.
        let mut connections = connections.clone();
        connections.retain(|_, connection| connection.forge().is_none());
        let spare = SPARE_PER_SLOT * settings.slots;
        let inspections = Lane::new(&connections, INSPECTIONS_PER_SLOT * settings.slots, spare);
        let batches = Lane::new(&connections, settings.slots + settings.small_tables, spare);
        let begin = frame::encode(&Order::Begin { connections: Cow::Borrowed(&connections), settings })?;
        Ok(Self { program, begin, idle: Mutex::default(), inspections, batches })
    }

    /// Looks at a table in a worker.
    pub(crate) async fn inspect(
        self: &Arc<Self>,
        connection: ConnectionName,
        dataset: TableName,
        target: TargetState,
        part: (skein_model::round::PartitionScope, skein_model::source::ReadOptions),
    ) -> (Result<Inspection, Failure>, EngineMetrics) {
        let _place = self.inspections.enter(&connection).await;
        let order =
            Order::Inspect { connection, dataset: dataset.clone(), target, part, limit_bytes: LIMIT_OF_INSPECTION };
        let (outcome, moved) = self.work(&dataset, &order, None, LIMIT_OF_INSPECTION).await;
        let inspection = outcome.and_then(|answer| match answer {
            Answer::Inspection(inspection) => Ok(*inspection),
            _ => Err(internal("inspecting a table", "the worker answered another question")),
        });
        (inspection, moved)
    }

    /// Runs a batch in a worker; `vended` is what a catalog gave out for its target.
    pub(crate) async fn run_batch(
        self: &Arc<Self>,
        request: &BatchRequest,
        vended: Vec<(String, Vended)>,
        has_tables: bool,
    ) -> (Result<BatchResult, Failure>, EngineMetrics) {
        let _place = self.batches.enter(&request.plan.source.connection).await;
        let (outcome, moved) = self.work_on(request, vended, |order| Order::RunBatch { order, has_tables }).await;
        let result = outcome.and_then(|answer| match answer {
            Answer::Batch(result) => Ok(*result),
            _ => Err(internal("running a batch", "the worker answered another question")),
        });
        (result, moved)
    }

    /// Runs a batch of a validation in a worker.
    pub(crate) async fn run_check(
        self: &Arc<Self>,
        request: &BatchRequest,
        task: CheckTask,
        vended: Vec<(String, Vended)>,
        has_tables: bool,
    ) -> Result<CheckResult, Failure> {
        let _place = self.batches.enter(&request.plan.source.connection).await;
        match self.work_on(request, vended, |order| Order::Check { order, task, has_tables }).await.0? {
            Answer::Check(result) => Ok(*result),
            _ => Err(internal("running a check batch", "the worker answered another question")),
        }
    }

    /// Lets a worker try a plan's rules.
    pub(crate) async fn try_plan(
        self: &Arc<Self>,
        request: &BatchRequest,
        trial: Trial,
        vended: Vec<(String, Vended)>,
    ) -> Result<TrialResult, Failure> {
        let _place = self.inspections.enter(&request.plan.source.connection).await;
        match self.work_on(request, vended, |order| Order::Try(order, trial)).await.0? {
            Answer::Trial(result) => Ok(*result),
            _ => Err(internal("trying the rules", "the worker answered another question")),
        }
    }

    /// Gives a worker an order that concerns the batch of `request`.
    async fn work_on(
        self: &Arc<Self>,
        request: &BatchRequest,
        vended: Vec<(String, Vended)>,
        order: impl FnOnce(BatchOrder) -> Order<'static>,
    ) -> (Result<Answer, Failure>, EngineMetrics) {
        let batch = BatchOrder::of(request);
        self.work(&request.plan.source.dataset, &order(batch), Some((request, vended)), batch.limit_bytes).await
    }

    /// Has a worker do an order. While that runs out of memory, other workers try it with fewer rows at once.
    async fn work(
        self: &Arc<Self>,
        dataset: &TableName,
        order: &Order<'_>,
        batch: Option<(&BatchRequest, Vec<(String, Vended)>)>,
        limit_bytes: u64,
    ) -> (Result<Answer, Failure>, EngineMetrics) {
        let lacks_memory =
            |failure: &Failure| failure.code() == Code::MemoryExceeded && failure.class == Class::Transient;
        let mut retries = RETRIES.into_iter();
        let mut retry = None;
        loop {
            match self.work_once(dataset, order, batch.as_ref(), limit_bytes, retry).await {
                (Err(failure), moved) if lacks_memory(&failure) => match retries.next() {
                    Some(next) => retry = Some(next),
                    None => return (Err(Failure::permanent(failure.problem)), moved),
                },
                outcome => return outcome,
            }
        }
    }

    async fn work_once(
        self: &Arc<Self>,
        dataset: &TableName,
        order: &Order<'_>,
        batch: Option<&(&BatchRequest, Vec<(String, Vended)>)>,
        limit_bytes: u64,
        retry: Option<SmallerRetry>,
    ) -> (Result<Answer, Failure>, EngineMetrics) {
        let starting = Activity::Cpu.begin();
        let mut worker = match self.take(batch.map(|(batch, _)| &batch.plan)).await {
            Ok(worker) => worker,
            Err(error) => {
                let place = self.program.path.display().to_string();
                let failure = of_io("starting a worker process", &place, &error);
                return (Err(Failure { problem: failure.problem.of(dataset), ..failure }), EngineMetrics::default());
            }
        };
        let followed = async {
            if let Some((batch, vended)) = batch {
                worker.learn(&batch.plan, &batch.prior).await?;
                if !batch.folders.is_empty() {
                    worker.send(&Order::Folders(Cow::Borrowed(&batch.folders))).await?;
                }
                for (location, vended) in vended {
                    worker.entrust(location, vended).await?;
                }
            }
            if let Some(retry) = retry {
                worker.send(&Order::Retry(retry)).await?;
            }
            drop(starting);
            worker.follow(order).await
        };
        match followed.await {
            Ok(Done { outcome, moved, held_bytes }) => {
                if held_bytes <= MAX_HELD_BYTES && retry.is_none() {
                    self.give_back(worker);
                }
                (outcome, moved)
            }
            Err(error) if error.kind() == io::ErrorKind::InvalidInput => {
                // The order itself has no frame; the worker never saw it.
                let failure = internal("telling a worker what to do", error);
                (Err(Failure { problem: failure.problem.of(dataset), ..failure }), EngineMetrics::default())
            }
            Err(error) => {
                let failure = worker.end(&error, limit_bytes).await.failure(dataset);
                tracing::warn!(%dataset, code = %failure.code(), why = failure.problem.why, "worker_died");
                (Err(failure), EngineMetrics::default())
            }
        }
    }

    /// An idle worker, best one that knows `plan`, or a new one.
    async fn take(&self, plan: Option<&Arc<Plan>>) -> io::Result<WorkerProcess> {
        loop {
            let found = {
                let mut idle = self.idle();
                let knowing = plan.and_then(|plan| idle.workers.iter().rposition(|(worker, _)| worker.knows(plan)));
                match knowing {
                    Some(at) => Some(idle.workers.remove(at)),
                    None => idle.workers.pop(),
                }
            };
            let Some((mut worker, _)) = found else { break };
            // Somebody may have ended it while it was idle.
            if worker.is_alive() {
                return Ok(worker);
            }
        }
        WorkerProcess::start(&self.program, &self.begin).await
    }

    fn give_back(self: &Arc<Self>, worker: WorkerProcess) {
        let mut idle = self.idle();
        idle.workers.push((worker, Instant::now()));
        if !std::mem::replace(&mut idle.watched, true) {
            tokio::spawn(let_go(Arc::downgrade(self)));
        }
    }

    /// Lets those go that have been idle for too long; false if none is left.
    fn let_idle_go(&self) -> bool {
        let mut idle = self.idle();
        let now = Instant::now();
        idle.workers.retain(|(_, since)| now.duration_since(*since) < IDLE);
        idle.watched = !idle.workers.is_empty();
        idle.watched
    }

    fn idle(&self) -> MutexGuard<'_, Idle> {
        lock(&self.idle)
    }

    /// How many are idle.
    #[cfg(test)]
    pub(super) fn idle_workers(&self) -> usize {
        self.idle().workers.len()
    }
}

impl Drop for Workers {
    fn drop(&mut self) {
        let idle = self.idle.get_mut().unwrap_or_else(PoisonError::into_inner);
        std::mem::take(&mut idle.workers).into_iter().for_each(|(worker, _)| worker.stop());
    }
}

/// Looks after idle workers while there are any.
async fn let_go(workers: std::sync::Weak<Workers>) {
    loop {
        tokio::time::sleep(IDLE).await;
        let Some(workers) = workers.upgrade() else { return };
        if !workers.let_idle_go() {
            return;
        }
    }
}
