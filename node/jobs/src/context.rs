//! What a piece of work needs to know of its migration: a small copy, taken when it begins.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use parking_lot::Mutex;
use skein_decisions::checking::CheckPlan;
use skein_decisions::machine::{self, Precondition};
use skein_decisions::packing::MergedFiles;
use skein_ledger::entry::Fence;
use skein_ledger::migration::checking::Checking;
use skein_ledger::migration::{Intent, RunKind, Tombstone};
use skein_ledger::{Migration, State};
use skein_model::data_plane::{HashFile, RunFolders, StagedFile};
use skein_model::hash::Hash256;
use skein_model::ids::{Attempt, BatchId, BatchNo, ConnectionName, MigrationId, StageNo, TableName};
use skein_model::plan::{Plan, Reads};
use skein_model::round::TableFolders;
use tokio::sync::OnceCell;

use super::job::Job;

/// The steps of a run that this process has done. The run's jobs share it.
#[derive(Debug, Default)]
pub(crate) struct RunCells {
    /// Set once the catalog has created the run's tables, so that only one batch asks.
    pub(crate) reserved: OnceCell<()>,
    /// Set once the folders of the run's new tables were found free, so that only one batch lists them.
    pub(crate) folders_checked: OnceCell<()>,
    /// Set once the run's change has passed the guard.
    pub(crate) is_guarded: AtomicBool,
    /// The folders of the run's tables when they were last loaded. A table that has been replaced since refuses the commit.
    pub(crate) folders: Mutex<RunFolders>,
}

impl RunCells {
    pub(crate) fn note_folders(&self, name: &TableName, folders: Option<&TableFolders>) {
        if let Some(folders) = folders {
            self.folders.lock().insert(name.clone(), folders.clone());
        }
    }
}

/// A plan that is read once for all work on its migration.
pub(crate) type PlanCell = Arc<OnceCell<Arc<Plan>>>;
/// Shared by the batches of one stage.
pub(crate) type PriorCell = Arc<PriorCache>;
type FilesCell = Arc<OnceCell<Arc<Vec<StagedFile>>>>;

/// The results of earlier stages that several batches need.
#[derive(Debug, Default)]
pub(crate) struct PriorCache {
    /// Batches that read the same results follow each other, so only the latest are kept.
    files: Mutex<(Vec<Hash256>, FilesCell)>,
    /// By the stage and the first batch that wrote them.
    merged: Mutex<BTreeMap<(u32, u32), MergedCell>>,
}

type MergedCell = Arc<OnceCell<MergedFiles>>;

impl PriorCache {
    pub(crate) fn files(&self, results: &[Hash256]) -> FilesCell {
        let mut latest = self.files.lock();
        if latest.0 != results {
            *latest = (results.to_vec(), FilesCell::default());
        }
        latest.1.clone()
    }

    pub(crate) fn merged_files(&self, reads: Reads) -> MergedCell {
        let mut merged = self.merged.lock();
        merged.entry((reads.stage, reads.first)).or_default().clone()
    }
}

/// The documents that all check batches of one validation share.
#[derive(Default)]
pub(crate) struct CheckCells {
    pub(crate) plan: OnceCell<Box<CheckPlan>>,
    pub(crate) hashes: OnceCell<Vec<HashFile>>,
}

/// A small copy of a migration.
#[derive(Debug, Clone)]
pub(crate) struct JobContext {
    pub(crate) id: MigrationId,
    pub(crate) fence: Fence,
    pub(crate) dataset: TableName,
    pub(crate) target_connection: ConnectionName,
    /// The name under which the work finds the target.
    pub(crate) target: TableName,
    /// Whether that is the source's, which has its backup name.
    pub(crate) has_swapped_names: bool,
    /// Hash of the present plan.
    pub(crate) plan: Option<Hash256>,
    /// Most working memory of a batch, by its policy, bytes.
    pub(crate) memory_bytes: u64,
    pub(crate) next_attempt: Attempt,
    pub(crate) work_attempt: Attempt,
    /// Failures of this batch or of this work.
    pub(crate) failures: u32,
    pub(crate) staged_at: u64,
    pub(crate) changed_at: u64,
    pub(crate) created_at: u64,
    /// When its target was found published.
    pub(crate) committed_at: Option<u64>,
    pub(crate) kind: RunKind,
    /// The id in its markers, if its table existed before.
    pub(crate) guest: Option<MigrationId>,
    /// Whether a changed source gets a new plan instead of a pause.
    pub(crate) tolerates_change: bool,
    /// Present if its validation has batches. Any batch that is not done is then one of those.
    pub(crate) checking: Option<Checking>,
    pub(crate) intent: Option<Intent>,
    pub(crate) tombstone: Option<Tombstone>,
    /// What must stay true; for a batch it is known once its start is recorded.
    pub(crate) precondition: Option<Precondition>,
}

impl JobContext {
    /// The brief for `job`; `None` when it is not what comes next.
    pub(crate) fn of(state: &State, migration: &Migration, job: Job, now: u64) -> Option<Self> {
        let step = machine::next(migration, now);
        if !job.is_next(migration, now) {
            return None;
        }
        let failures = match job {
            Job::Batch(batch) => migration.batch(batch)?.failures,
            _ => migration.work.failures,
        };
        let policy = state.version_of(migration);
        Some(Self {
            id: migration.id,
            fence: migration.fence(),
            dataset: migration.dataset.clone(),
            target_connection: migration.target_connection.clone(),
            target: migration.working_name().clone(),
            has_swapped_names: migration.works_under_swapped_names(),
            plan: migration.plan_hash(),
            memory_bytes: policy.map_or(u64::MAX, |policy| policy.batch_memory_bytes),
            next_attempt: migration.next_attempt,
            work_attempt: migration.work.attempt,
            failures,
            staged_at: migration.staged_at(),
            changed_at: migration.changed_at,
            created_at: migration.created_at,
            committed_at: migration.committed_at,
            guest: migration.as_guest(),
            kind: migration.run_kind(),
            tolerates_change: migration.plan.as_ref().is_some_and(|plan| plan.rules.is_some())
                && migration
                    .earlier
                    .as_ref()
                    .is_none_or(|run| run.fruitless < skein_decisions::round::MAX_FRUITLESS_RUNS),
            checking: migration.checking.as_deref().cloned(),
            intent: migration.intent.as_deref().cloned(),
            tombstone: migration.tombstone.as_deref().cloned(),
            precondition: Precondition::work(migration, &step),
        })
    }
}

/// The blobs of the results of one stage, in the order of its batches.
pub(crate) fn results_of(migration: &Migration, stage: StageNo) -> Vec<(BatchId, Hash256)> {
    let batches = migration.stages.get(stage.0 as usize).into_iter().flatten();
    let numbered = (0_u32..).map(|batch| BatchId { stage, batch: BatchNo(batch) });
    let done = numbered.zip(batches).filter_map(|(id, batch)| batch.done.as_ref().map(|(blob, _)| (id, *blob)));
    done.collect()
}
