//! Small warehouses for tests: tables of given rows, plans by the planner, and whole runs of all their stages.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use arrow::array::RecordBatch;
use arrow::compute::concat_batches;
use parquet::arrow::ArrowWriter;
use parquet::arrow::arrow_reader::ParquetRecordBatchReaderBuilder;
use parquet::file::properties::WriterProperties;
use skein_decisions::{judge, packing};
use skein_engine_rows::checksum::RowHasher;
use skein_engine_sources::HiveSource;
use skein_engine_storage::cancel::Cancel;
use skein_engine_storage::files::Files;
use skein_engine_storage::progress::ReadProgress;
use skein_model::connection::HiveFiles;
use skein_model::data_plane::{BatchRequest, BatchResult, Failure, StagedFile};
use skein_model::ids::{BatchId, BatchNo, Generation, MigrationId, StageNo, TableName};
use skein_model::inspection::TargetState;
use skein_model::pages::Granularity;
use skein_model::plan::pack::PackMode;
use skein_model::plan::{Batch, BatchInput, Plan, Planned, Stage, StageKind};

use super::{Counters, Work, run_batch};
pub(crate) use skein_engine_testing::{FIRST, MEMORY, request, table};

/// A warehouse in a folder of its own.
pub(crate) struct Warehouse {
    pub(crate) folder: tempfile::TempDir,
    pub(crate) files: Files,
    pub(crate) counters: Counters,
    /// Rows of record batches: small, so that few rows make many.
    pub(crate) batch_rows: usize,
    /// Whether the table is planned as a new one. If not, its rules have the meaning that they had before format 11.
    pub(crate) is_strict: bool,
    /// Working memory of batches, bytes.
    pub(crate) memory_bytes: u64,
    /// More than one by default, because tests on whole nodes have small batches, which get one thread.
    pub(crate) threads: usize,
}

/// What all stages of a plan have made.
pub(crate) struct Ran {
    /// What the last stage wrote.
    pub(crate) files: Vec<StagedFile>,
    /// The batches of the last stage.
    pub(crate) results: Vec<BatchResult>,
    /// All batches.
    pub(crate) all: BTreeMap<BatchId, BatchResult>,
}

impl Ran {
    /// The files that a node gives to a batch.
    pub(crate) fn prior(&self, plan: &Plan, id: BatchId) -> Vec<StagedFile> {
        let mut batches = plan.reads_of(id).map(|reads| plan.batches_in(reads)).unwrap_or_default();
        if let Some(window) = plan.batch(id).and_then(|batch| batch.pack?.window()) {
            let first_keys = batches.iter().filter_map(|id| Some((self.all[id].first_key.clone()?, *id)));
            batches = packing::MergedFiles::new(plan, first_keys.collect()).of_window(window);
        }
        batches.iter().flat_map(|id| self.all[id].files.clone()).collect()
    }
}

impl Warehouse {
    pub(crate) fn new() -> Self {
        let files = Files::new(Arc::new(AtomicU64::new(0)));
        Self {
            folder: tempfile::tempdir().unwrap(),
            files,
            counters: Counters::default(),
            batch_rows: 16,
            is_strict: false,
            memory_bytes: MEMORY,
            threads: 3,
        }
    }

    pub(crate) fn legacy(&self) -> PathBuf {
        self.folder.path().join("legacy")
    }

    /// Adds a file of `rows` to the table `db.t`; `path` may have partition folders.
    pub(crate) fn add(&self, path: &str, rows: &RecordBatch) -> &Self {
        self.add_with_groups(path, rows, 1 << 20)
    }

    pub(crate) fn add_with_groups(&self, path: &str, rows: &RecordBatch, group: usize) -> &Self {
        let path = self.legacy().join("db.db/t").join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        let properties = WriterProperties::builder().set_max_row_group_row_count(Some(group)).build();
        let mut writer = ArrowWriter::try_new(File::create(path).unwrap(), rows.schema(), Some(properties)).unwrap();
        writer.write(rows).unwrap();
        writer.close().unwrap();
        self
    }

    /// The plan of `db.t` under the given part of a policy's `spec`.
    pub(crate) fn plan(&self, rules: &str) -> Plan {
        match self.planned(rules) {
            Planned::Ready(plan) => *plan,
            Planned::Refused(refusal) => panic!("{refusal:#?}"),
        }
    }

    pub(crate) fn planned(&self, rules: &str) -> Planned {
        let text = format!(
            "apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: {{ name: test, owner: me }}\nspec:\n  source: {{ connection: legacy, include: [\"db.*\"] }}\n  target: {{ connection: lake{target} }}\n{rules}\n",
            target = rules.lines().find_map(|line| line.strip_prefix("#target")).unwrap_or_default(),
        );
        let policy = skein_policy::parse(&text).unwrap_or_else(|errors| panic!("{text}\n{errors:#?}"));
        let dataset = TableName::new("db", "t");
        let description = self.legacy().join("metastore.json");
        let description = description.exists().then(|| description.display().to_string());
        let config = HiveFiles { description, ..HiveFiles::at(self.legacy().display().to_string()) };
        let location = self.folder.path().join("lake/db/t").display().to_string();
        let source = HiveSource::new("legacy".into(), config, Files::new(Arc::default()));
        let rejects = TargetState { location: format!("{location}_rejects"), occupied_by: None };
        let mut inspection = source.inspect(&dataset, TargetState { location, occupied_by: None }).unwrap();
        inspection.inputs.reading.is_strict = self.is_strict;
        inspection.inputs.rejects = policy.spec.rejects.is_some().then_some(rejects);
        skein_planner::plan(
            &policy,
            MigrationId::derive(&policy.metadata.name, Generation(1), &dataset),
            Generation(1),
            &dataset,
            &inspection,
        )
    }

    pub(crate) fn run(&self, plan: Plan) -> Ran {
        self.try_run(&Arc::new(plan)).unwrap_or_else(|failure| panic!("{failure:#?}"))
    }

    /// Runs all stages; each batch's evidence must hold.
    pub(crate) fn try_run(&self, plan: &Arc<Plan>) -> Result<Ran, Failure> {
        self.clear_lake();
        let mut ran = Ran { files: Vec::new(), results: Vec::new(), all: BTreeMap::new() };
        for (number, stage) in (0..).zip(&plan.stages) {
            ran.files.clear();
            ran.results.clear();
            for batch in 0..u32::try_from(stage.batches.len()).unwrap() {
                let id = BatchId { stage: StageNo(number), batch: BatchNo(batch) };
                let prior = Arc::new(ran.prior(plan, id));
                let result = match stage.batches[batch as usize].pack {
                    Some(pack) if stage.kind == StageKind::Pack => {
                        let stage = plan.writing_stage().unwrap();
                        let written = |number| ran.all[&BatchId { stage, batch: BatchNo(number) }].clone();
                        let own = match pack.mode {
                            PackMode::Keep => BatchResult::default(),
                            _ => self.batch(plan, id, &prior)?,
                        };
                        packing::completed(plan, pack, own, pack.carried().map(written).collect())
                    }
                    _ => self.batch(plan, id, &prior)?,
                };
                if let Some(difference) = judge::batch(plan, id, &result.evidence) {
                    panic!("{difference}\n{:#?}", result.evidence);
                }
                ran.files.extend(result.files.iter().cloned());
                ran.all.insert(id, result.clone());
                ran.results.push(result);
            }
        }
        Ok(ran)
    }

    pub(crate) fn batch(
        &self,
        plan: &Arc<Plan>,
        batch: BatchId,
        prior: &Arc<Vec<StagedFile>>,
    ) -> Result<BatchResult, Failure> {
        let request = BatchRequest { memory_bytes: self.memory_bytes, ..request(plan, batch, prior) };
        self.with_cancel(&request, &Cancel::default(), run_batch)
    }

    pub(crate) fn with<T>(&self, request: &BatchRequest, work: impl FnOnce(&Work<'_>) -> T) -> T {
        self.clear_lake();
        self.with_cancel(request, &Cancel::default(), work)
    }

    /// Files of an earlier run of the same plan are in the way of its names.
    fn clear_lake(&self) {
        let _ = fs::remove_dir_all(self.folder.path().join("lake"));
    }

    pub(crate) fn with_cancel<T>(
        &self,
        request: &BatchRequest,
        cancel: &Cancel,
        work: impl FnOnce(&Work<'_>) -> T,
    ) -> T {
        let progress = &ReadProgress::default();
        let (files, counters, batch_rows) = (&self.files, &self.counters, self.batch_rows);
        work(&Work {
            throttle: None,
            request,
            files,
            cancel,
            counters,
            progress,
            batch_rows,
            first_file: 0,
            threads: self.threads,
            codecs: &Default::default(),
            legacy_engine: None,
            staging: None,
            keys: &Default::default(),
        })
    }
}

/// The same plan with its rows resolved in `ranges` ranges before the writing, in batches of one row group each.
pub(crate) fn staged(mut plan: Plan, ranges: u32) -> Plan {
    let batch = |inputs, range| Batch { inputs, range, ..Batch::default() };
    let files = (0_u32..).zip(&plan.source.files);
    let pieces: Vec<Batch> = files
        .flat_map(|(file, source)| {
            let groups = u32::try_from(source.row_groups.len()).unwrap();
            (0..groups).map(move |group| batch(vec![BatchInput { file, row_groups: Some((group, 1)) }], None))
        })
        .collect();
    plan.stages = vec![
        Stage { kind: StageKind::Identify { ranges }, batches: pieces.clone() },
        Stage { kind: StageKind::Resolve, batches: (0..ranges).map(|range| batch(Vec::new(), Some(range))).collect() },
        Stage { kind: StageKind::Write, batches: pieces },
    ];
    plan
}

/// A plan of three stages with a second pass for its ties, in one batch over the whole files.
pub(crate) fn with_tie_pass(mut plan: Plan) -> Plan {
    let inputs = (0..).take(plan.source.files.len()).map(|file| BatchInput { file, row_groups: None }).collect();
    let resolving = (0..2).map(|range| Batch { range: Some(range), ..Batch::default() }).collect();
    let batches = vec![Batch { inputs, ..Batch::default() }];
    plan.stages.insert(2, Stage { kind: StageKind::Identify { ranges: 2 }, batches });
    plan.stages.insert(3, Stage { kind: StageKind::Resolve, batches: resolving });
    plan
}

/// The plan as a fleet with tiny sizes arranges it, as if each row group had 64 MiB.
pub(crate) fn spread(mut plan: Plan, sizes: &Granularity) -> Plan {
    let files = plan.source.files.clone();
    plan.source.files.update(|file| file.bytes = (64 << 20) * file.row_groups.len() as u64);
    let file_bytes = std::mem::replace(&mut plan.target.file_bytes, 32 << 20);
    let has_stages = plan.stages.len() > 1;
    plan = staged(plan, 1);
    if !has_stages {
        plan.stages.drain(..2);
    }
    skein_planner::layout::arrange(&mut plan, sizes);
    plan.source.files = files;
    plan.target.file_bytes = file_bytes;
    plan
}

/// All rows of data files, in their order, as one batch; nothing if there are none.
pub(crate) fn rows_of(files: &[StagedFile]) -> Option<RecordBatch> {
    let batches: Vec<RecordBatch> = files.iter().flat_map(|file| read(Path::new(&file.location))).collect();
    let first = batches.first()?;
    Some(concat_batches(&first.schema(), &batches).unwrap())
}

fn read(path: &Path) -> Vec<RecordBatch> {
    let reader = ParquetRecordBatchReaderBuilder::try_new(File::open(path).unwrap()).unwrap().build().unwrap();
    reader.map(|batch| batch.unwrap()).collect()
}

/// The hashes of all rows, sorted: equal for equal sets of rows.
pub(crate) fn hashes(rows: &RecordBatch) -> Vec<u128> {
    let all: Vec<usize> = (0..rows.num_columns()).collect();
    let mut hashes = Vec::new();
    RowHasher::new(&rows.schema(), &all).unwrap().hash(rows, &mut hashes).unwrap();
    hashes.sort_unstable();
    hashes
}
