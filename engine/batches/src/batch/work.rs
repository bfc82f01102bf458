//! One hand-out of a batch with all that it needs: what to do, where files go, how to stop.

use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use skein_engine_catalogs::iceberg::collect::remove_abandoned;
use skein_engine_catalogs::iceberg::names::{Handout, staged_path};
use skein_engine_rows::transform::{MaskingKeys, Transform};
use skein_engine_storage::cancel::Cancel;
use skein_engine_storage::failure::internal;
use skein_engine_storage::files::{Files, StagedWriter, Throttle, Unsynced};
use skein_engine_storage::progress::ReadProgress;
use skein_engine_storage::threads::lock;
use skein_expr::{Expression, Kind};
use skein_model::connection::LegacyEngine;
use skein_model::data_plane::{BatchRequest, BatchResult, Failure, FileReadings, StagedFile, StagedKind};
use skein_model::evidence::{BatchEvidence, RuleCheck};
use skein_model::plan::{Batch, BatchKind, Origin, Plan};

use super::codecs::IdleCodecs;
use crate::metrics::EngineMetrics;

/// What the engine has done since it was made.
#[derive(Debug, Default)]
pub struct Counters {
    /// Rows of sources.
    pub rows_read: AtomicU64,
    /// Bytes of sources' files (of whole files, or the share of their rows).
    pub bytes_read: AtomicU64,
    /// Rows of staged data files.
    pub rows_written: AtomicU64,
    /// Bytes of staged files, scratch included.
    pub bytes_written: AtomicU64,
    /// Rows of staged data files that were read back.
    pub rows_read_back: AtomicU64,
    pub(crate) batch_micros: AtomicU64,
    pub(crate) read_micros: AtomicU64,
    pub(crate) write_micros: AtomicU64,
    pub(crate) verify_micros: AtomicU64,
    readings: Mutex<FileReadings>,
}

impl Counters {
    /// The versions of the objects whose bytes the present batch has read back and compared.
    pub(crate) fn readings(&self) -> MutexGuard<'_, FileReadings> {
        lock(&self.readings)
    }

    /// Adds to one of the counters, from any thread.
    pub fn add(counter: &AtomicU64, number: u64) {
        counter.fetch_add(number, Ordering::Relaxed);
    }

    /// Runs `work`, and adds its microseconds to `counter`.
    pub(crate) fn time<T>(counter: &AtomicU64, work: impl FnOnce() -> T) -> T {
        let (began, outcome) = (std::time::Instant::now(), work());
        Self::add(counter, u64::try_from(began.elapsed().as_micros()).unwrap_or(u64::MAX));
        outcome
    }

    /// Adds what a batch or a worker has counted.
    pub fn merge(&self, other: EngineMetrics) {
        Self::add(&self.rows_read, other.rows_read);
        Self::add(&self.bytes_read, other.bytes_read);
        Self::add(&self.rows_written, other.rows_written);
        Self::add(&self.bytes_written, other.bytes_written);
        Self::add(&self.rows_read_back, other.rows_read_back);
        Self::add(&self.batch_micros, other.batch_micros);
        Self::add(&self.read_micros, other.read_micros);
        Self::add(&self.write_micros, other.write_micros);
        Self::add(&self.verify_micros, other.verify_micros);
    }

    /// The counts so far, without syncs.
    pub fn metrics(&self) -> EngineMetrics {
        let of = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        EngineMetrics {
            rows_read: of(&self.rows_read),
            bytes_read: of(&self.bytes_read),
            rows_written: of(&self.rows_written),
            bytes_written: of(&self.bytes_written),
            rows_read_back: of(&self.rows_read_back),
            batch_micros: of(&self.batch_micros),
            read_micros: of(&self.read_micros),
            write_micros: of(&self.write_micros),
            verify_micros: of(&self.verify_micros),
            fsyncs: 0,
        }
    }
}

/// A smaller batch is not worth a second thread.
const LEAST_SHARED_BYTES: u64 = 1 << 20;
/// A step over less than this part of a batch is not worth one either.
const SMALL_STEP_SHARE: u64 = 64;
/// Each thread of a batch needs this much of its memory.
const THREAD_MEMORY_BYTES: u64 = 32 << 20;

/// How many threads a batch may use on a node with so many `slots`.
///
/// A stage's batches are handed out in order, so cores fall idle only at its end. A batch therefore gets its share of the work that
/// is left. With two slots and equal batches, only the last one gets two threads.
#[must_use]
pub fn threads_for(request: &BatchRequest, slots: usize) -> usize {
    let id = request.batch;
    // The excerpt of a large plan lists no batches.
    let left = request.plan.stage(id.stage).and_then(|stage| stage.batches.get(id.batch.0 as usize..));
    let Some(left @ [own, ..]) = left else { return 1 };
    if own.bytes < LEAST_SHARED_BYTES {
        return 1;
    }
    let bytes_left: u64 = left.iter().take(slots).map(|batch| batch.bytes).sum();
    let share =
        (own.bytes.saturating_mul(slots as u64) / bytes_left.max(1)).min(request.memory_bytes / THREAD_MEMORY_BYTES);
    usize::try_from(share).unwrap_or(slots).max(1)
}

/// A hand-out of a batch.
#[derive(Debug, Clone, Copy)]
pub struct Work<'a> {
    /// What to do.
    pub request: &'a BatchRequest,
    /// Where files are made.
    pub files: &'a Files,
    /// Whether anybody waits.
    pub cancel: &'a Cancel,
    /// What is counted.
    pub counters: &'a Counters,
    /// The compressors that earlier batches have left.
    pub codecs: &'a IdleCodecs,
    /// Who is told which files are read.
    pub progress: &'a ReadProgress,
    /// Rows of a record batch.
    pub batch_rows: usize,
    /// The number of its first file. Lower ones may be taken by a worker that ran out of memory in the same hand-out.
    pub first_file: u32,
    /// The threads that may share its work, and its memory. See [`threads_for`].
    pub threads: usize,
    /// The engine that is the plan's witness, where that is known.
    pub legacy_engine: Option<LegacyEngine>,
    /// The keys of keyed hashes.
    pub keys: &'a MaskingKeys,
    /// The rate at which the source is read.
    pub throttle: Option<&'a Arc<Throttle>>,
    /// The staging folder of the plan's Spark, in a batch.
    pub staging: Option<&'a str>,
}

impl<'a> Work<'a> {
    /// The plan.
    #[must_use]
    pub fn plan(&self) -> &'a Plan {
        &self.request.plan
    }

    /// The result of a batch that wrote only scratch files, which belong to no source partition.
    pub(crate) fn scratch_result(&self, files: Vec<StagedFile>, rules: Vec<RuleCheck>) -> BatchResult {
        BatchResult {
            files,
            follow: self.plan().follow.as_ref().map(|_| Vec::new()),
            evidence: BatchEvidence { rules, ..BatchEvidence::default() },
            ..BatchResult::default()
        }
    }

    /// The batch's kind.
    ///
    /// # Errors
    /// The plan has no such batch.
    pub fn kind(&self) -> Result<BatchKind<'a>, Failure> {
        self.plan().batch_kind(self.request.batch).ok_or_else(|| self.absent())
    }

    /// The batch.
    ///
    /// # Errors
    /// The plan has no such batch.
    pub fn batch(&self) -> Result<&'a Batch, Failure> {
        self.plan().batch(self.request.batch).ok_or_else(|| self.absent())
    }

    /// Whether the batch is planned to adopt its files. Unlike [`Self::kind`], it also answers for a trial, which has no batch.
    pub(super) fn adopts(&self) -> bool {
        self.plan().strategy.adopts(self.request.batch.batch)
    }

    /// The working memory, bytes.
    #[must_use]
    pub fn memory(&self) -> usize {
        usize::try_from(self.request.memory_bytes).unwrap_or(usize::MAX)
    }

    /// Its threads for a step over so many bytes. A batch can have thousands of tiny files, which are not worth a thread each.
    pub(super) fn threads_for_bytes(&self, bytes: u64) -> usize {
        if bytes.saturating_mul(SMALL_STEP_SHARE) < self.batch().map_or(0, |batch| batch.bytes) {
            1
        } else {
            self.threads
        }
    }

    /// The plan's rules, ready for batches.
    pub(super) fn transform(&self) -> Result<Transform, Failure> {
        Transform::new(self.plan(), self.keys).map_err(|error| error.into_failure(self.plan(), None))
    }

    /// The same hand-out under a plan that is derived from its own.
    pub(super) fn request_for(&self, plan: Option<Plan>) -> Result<BatchRequest, Failure> {
        let plan = plan.ok_or_else(|| internal("reading an upsert's target", "the plan does not describe it"))?;
        Ok(BatchRequest { plan: plan.into(), ..self.request.clone() })
    }

    /// The location of this hand-out's file `number`.
    pub(super) fn path(&self, number: u32) -> Result<String, Failure> {
        let folder = match &self.plan().comparison {
            Some(comparison) => {
                comparison.scratch.as_ref().ok_or_else(|| internal("comparing", "the plan has no scratch folder"))?
            }
            None => &self.plan().target.location,
        };
        self.path_in(folder, number)
    }

    /// The same in the table at `location`.
    pub(super) fn path_in(&self, location: &str, number: u32) -> Result<String, Failure> {
        let BatchRequest { run, epoch, batch, attempt, .. } = *self.request;
        staged_path(
            location,
            self.plan().migration,
            run,
            Handout { epoch, batch, attempt },
            self.first_file.wrapping_add(number),
        )
    }

    /// Ends a file that has no partition yet, and counts its bytes. It is durable at once, unless that is left to `unsynced`.
    pub(super) fn finish_file(
        &self,
        sink: StagedWriter,
        location: &str,
        kind: StagedKind,
        rows: u64,
        unsynced: Option<&mut Unsynced>,
    ) -> io::Result<StagedFile> {
        let (bytes, content) = match unsynced {
            Some(unsynced) => sink.finish_into(unsynced)?,
            None => sink.finish()?,
        };
        Counters::add(&self.counters.bytes_written, bytes);
        Ok(StagedFile {
            location: location.to_owned(),
            kind,
            rows,
            bytes,
            content,
            partition: Vec::new(),
            adopted: None,
            layout: None,
            proven: None,
        })
    }

    /// Removes the files of the workers that had this hand-out before, if any had.
    pub(super) fn remove_abandoned_files(&self) -> Result<(), Failure> {
        let BatchRequest { run, epoch, batch, attempt, .. } = *self.request;
        if self.first_file > 0 {
            for table in self.plan().written_tables() {
                remove_abandoned(
                    self.files,
                    &table.location,
                    self.plan().migration,
                    run,
                    Handout { epoch, batch, attempt },
                )?;
            }
        }
        Ok(())
    }

    fn absent(&self) -> Failure {
        internal("finding a batch", format!("the plan has no batch {}", self.request.batch))
    }
}

/// Whether every partition field comes from a column that has one value in each source file.
pub(crate) fn is_uniform(plan: &Plan) -> bool {
    let is_key = |name: &String| plan.source.columns.iter().any(|source| source.name == *name && source.partition);
    plan.is_rewrite()
        || plan.target.partitioning.iter().all(|field| {
            let column = plan.target.columns.iter().find(|column| column.name == field.column);
            column.is_some_and(|column| match &column.origin {
                Origin::Constant { .. } | Origin::Table => true,
                Origin::Computed { sql, .. } => Expression::of_plan(sql, Kind::Row)
                    .is_ok_and(|sql| sql.columns().iter().all(|one| is_key(&one.name))),
                Origin::Source { column } => is_key(column),
            })
        })
}
