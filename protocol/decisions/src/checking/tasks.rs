//! Cuts the files that a validation must read into the tasks of batches.

use skein_model::data_plane::{CheckFile, CheckPart, CheckPiece, CheckTask, StagedFile, TableView, smallest_partition};
use skein_model::pages::Granularity;
use skein_model::plan::{Plan, SqlCheck};
use skein_model::round::{Output, TargetFile};

use super::{KnownFiles, distinct_counts};

/// A batch is this many times larger than the reading that an owner does itself, so that its two entries do not count.
const BATCH_FACTOR: u64 = 4;
/// Batches of one kind grow beyond this number. Each range of distinct values opens a file of every aggregating batch.
const MOST_BATCHES: usize = 4_096;
/// Hashes in one range, at 16 bytes each, until there are [`MOST_RANGES`].
const RANGE_HASHES: u64 = 16 << 20;
const MOST_RANGES: u64 = 1_024;

/// The tasks of a validation.
#[derive(Debug)]
pub struct CheckTasks {
    sizes: Granularity,
    /// Whether the reading is too much for the owner.
    pub is_large: bool,
    /// The tasks of the first stage.
    pub tasks: Vec<CheckTask>,
    /// The number of batches that count distinct values afterwards.
    pub ranges: u32,
}

impl CheckTasks {
    /// No tasks yet.
    #[must_use]
    pub fn new(sizes: Granularity) -> Self {
        Self { sizes, is_large: false, tasks: Vec::new(), ranges: 0 }
    }

    /// Adds the read-back of the files that a commit adds. The target of `plan` is the table that gets them.
    pub fn read_back(
        &mut self,
        plan: &Plan,
        output: Output,
        table: &TableView,
        files: &[StagedFile],
        known: &KnownFiles,
    ) {
        let mut unread = Vec::new();
        let mut read_by_staging = Vec::new();
        for file in files.iter().filter(|file| file.adopted.is_none() && !known.is_read_back(file)) {
            if known.staging.readings.contains_key(&file.location) {
                read_by_staging.push(TargetFile::of(file));
            } else if plan.checks.final_checksum {
                unread.push(TargetFile::of(file));
            }
        }
        self.read(output, &table.metadata_location, unread);
        // These files need batches only if the validation stops for other ones, and so loses the staging's findings.
        let was_large = self.is_large;
        self.read(output, &table.metadata_location, read_by_staging);
        self.is_large = was_large;
        if plan.target.partitioning.is_empty() {
            return;
        }
        for files in self.cut(smallest_partition(files), |file| file.bytes.max(file.rows)) {
            self.tasks.push(CheckTask::Partition {
                output,
                table: table.clone(),
                partition: files[0].partition.clone(),
                files: files.into_iter().map(|file| CheckFile::from(&TargetFile::of(file))).collect(),
            });
        }
    }

    /// Adds a reading of each file.
    pub fn read(&mut self, output: Output, metadata_location: &str, files: Vec<TargetFile>) {
        for files in self.cut(files, |file| file.bytes) {
            self.tasks.push(CheckTask::Read { output, metadata_location: metadata_location.to_owned(), files });
        }
    }

    /// Adds the SQL checks over the parts whose aggregates are not known.
    pub fn aggregate(&mut self, checks: &[SqlCheck], table: &TableView, parts: &[CheckPart]) {
        let distinct = distinct_counts(checks) as u64;
        let mut unread: Vec<(usize, &CheckFile)> = Vec::new();
        for (position, part) in parts.iter().enumerate() {
            // Distinct values are counted over the whole table, as one part.
            if distinct > 0 {
                unread.extend(part.files.iter().map(|file| (0, file)));
            } else if part.known.is_none() {
                unread.extend(part.files.iter().map(|file| (position, file)));
            }
        }
        let rows: u64 = unread.iter().map(|(_, file)| file.rows).sum();
        // A file that compresses well can have far more rows than bytes.
        let batches = self.cut(unread, |(_, file)| file.bytes.max(file.rows));
        if distinct > 0 {
            let least = batches.len().min(2) as u64;
            let ranges = rows.saturating_mul(distinct).div_ceil(RANGE_HASHES).clamp(least, MOST_RANGES);
            self.ranges = u32::try_from(ranges).expect("it was clamped");
        }
        for files in batches {
            let pieces = files.chunk_by(|one, next| one.0 == next.0).map(|piece| CheckPiece {
                part: piece[0].0,
                files: piece.iter().map(|(_, file)| (*file).clone()).collect(),
            });
            self.tasks.push(CheckTask::Aggregate {
                table: table.clone(),
                pieces: pieces.collect(),
                ranges: self.ranges,
            });
        }
    }

    /// The files of each batch, in their order. No batch is empty.
    fn cut<F>(&mut self, files: Vec<F>, weight: impl Fn(&F) -> u64) -> Vec<Vec<F>> {
        let total: u64 = files.iter().map(&weight).sum();
        self.is_large |= total > self.sizes.validated_bytes || files.len() > self.sizes.validated_files;
        let full_weight = (self.sizes.validated_bytes * BATCH_FACTOR).max(total.div_ceil(MOST_BATCHES as u64));
        let most_files = self.sizes.validated_files.max(files.len().div_ceil(MOST_BATCHES));
        let mut batches: Vec<Vec<F>> = Vec::new();
        let mut filled = 0;
        for file in files {
            let own = weight(&file);
            match batches.last_mut() {
                Some(batch) if filled < full_weight && batch.len() < most_files => batch.push(file),
                _ => {
                    batches.push(vec![file]);
                    filled = 0;
                }
            }
            filled += own;
        }
        batches
    }
}
