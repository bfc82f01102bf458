//! What the engine and its workers say to each other.
//!
//! Holds: [`Order`]s to a worker, [`Report`]s from it. A worker does one order that is answered at a time, and is told
//! before it what the order refers to: plans are large, and many batches have the same one.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};
use skein_engine_batches::metrics::EngineMetrics;
use skein_engine_storage::files::{IssuedKeys, KeyRequest, Vended};
use skein_model::connection::Connections;
use skein_model::data_plane::activity::Activity;
use skein_model::data_plane::traffic::{Traffic, TrafficPlaces};
use skein_model::data_plane::{
    BatchRequest, BatchResult, CheckResult, CheckTask, CompressionEffort, Failure, RunFolders, StagedFile,
};
use skein_model::ids::{Attempt, BatchId, ConnectionName, Epoch, Run, TableName};
use skein_model::inspection::{Inspection, TargetState};
use skein_model::plan::Plan;

use crate::settings::EngineSettings;

/// From the engine to a worker.
#[expect(clippy::large_enum_variant, reason = "there is one at a time, and the large one is borrowed where it is sent")]
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Order<'a> {
    /// The first: what the worker's engine is made of. Credentials come this way, where nobody else sees them.
    Begin { connections: Cow<'a, Connections>, settings: EngineSettings },
    /// The plan of the batches that follow.
    Plan(Cow<'a, Plan>),
    /// What the stage before wrote, for the batches that follow.
    Prior(Cow<'a, [StagedFile]>),
    /// The known folders of the tables of the next order that is answered.
    Folders(Cow<'a, RunFolders>),
    /// What a catalog gave out for the folder of the table at `location`, for the batches that follow.
    Credentials { location: String, vended: Vended },
    /// The answer to [`Report::NeedsKeys`]. It comes while the worker is busy with another order.
    Keys(Result<IssuedKeys, String>),
    /// Count the traffic of the next order that is answered.
    Meter(Cow<'a, TrafficPlaces>),
    /// The next order has exhausted the memory of another worker. This one gets no order after it.
    Retry(SmallerRetry),
    /// Look at a table. Answered.
    Inspect {
        connection: ConnectionName,
        dataset: TableName,
        target: TargetState,
        part: (skein_model::round::PartitionScope, skein_model::source::ReadOptions),
        limit_bytes: u64,
    },
    /// Run a batch. Answered.
    RunBatch {
        order: BatchOrder,
        /// Whether its lake has published tables, so that the lake's folders must not be created again.
        has_tables: bool,
    },
    /// Run a batch of a validation. Answered.
    Check { order: BatchOrder, task: CheckTask, has_tables: bool },
    /// Try the rules of the plan that was told before. Answered.
    Try(BatchOrder, skein_model::plan::trial::Trial),
}

/// How an order is tried again with less memory.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct SmallerRetry {
    /// The most rows of a record batch.
    pub(crate) rows: usize,
    /// The number of its first file. Files are never overwritten, and the earlier worker may have left some.
    pub(crate) first_file: u32,
}

/// A batch of the plan that was told before.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BatchOrder {
    pub(crate) run: Run,
    pub(crate) epoch: Epoch,
    pub(crate) batch: BatchId,
    pub(crate) attempt: Attempt,
    /// Working memory that the batch plans with.
    pub(crate) memory_bytes: u64,
    /// Memory that the worker cannot go beyond.
    pub(crate) limit_bytes: u64,
    pub(crate) effort: CompressionEffort,
}

impl BatchOrder {
    pub(super) fn of(request: &BatchRequest) -> Self {
        let BatchRequest { run, epoch, batch, attempt, memory_bytes, effort, .. } = *request;
        let limit_bytes = super::limits::limit_of_batch(memory_bytes);
        Self { run, epoch, batch, attempt, memory_bytes, limit_bytes, effort }
    }
}

/// From a worker to the engine.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Report {
    /// A reader turned to a file.
    Reading { reader: usize, path: String },
    /// The activity has changed. Each order begins with [`Activity::Cpu`].
    Activity(Activity),
    /// The order's traffic. It comes before the answer, if there was any.
    Traffic(Traffic),
    /// The worker waits for [`Order::Keys`].
    NeedsKeys(KeyRequest),
    /// The order is done.
    Done(Box<Done>),
}

/// The answer to an order.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Done {
    pub(crate) outcome: Result<Answer, Failure>,
    /// What this order made the worker's engine count.
    pub(crate) moved: EngineMetrics,
    /// Memory that the worker still holds.
    pub(crate) held_bytes: u64,
}

/// What an order was for.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Answer {
    Inspection(Box<Inspection>),
    Batch(Box<BatchResult>),
    Check(Box<CheckResult>),
    Trial(Box<skein_model::plan::trial::TrialResult>),
}
