//! Reads a batch's source files as record batches, one partition after the other.

use std::collections::BTreeMap;

use arrow::array::RecordBatch;
use skein_engine_formats::parquet::Holding;
use skein_engine_formats::parquet::audit::Audited;
use skein_engine_formats::text::FieldCheck;
use skein_engine_rows::dictionaries::TextForm;
use skein_engine_rows::held::HeldRows;
use skein_engine_sources::{BadLine, InputReader, read_input_as};
use skein_engine_storage::failure::internal;
use skein_engine_storage::files::{Files, WantedFile};
use skein_model::data_plane::Failure;
use skein_model::data_plane::activity::Activity;
use skein_model::evidence::ColumnReading;
use skein_model::omission::Omissions;
use skein_model::plan::carried::CarryLimits;
use skein_model::plan::{BatchInput, Masking, PlanSource};
use skein_model::round::Partition;
use skein_model::source::{SourceFile, SourceFiles, SourceFormat};
use skein_model::sums::RowCounts;
use skein_model::types::NameIndex;

use super::spark::ExportReader;
use super::work::{Counters, Work};

/// How values were read, by column of the source.
pub(crate) type Readings = BTreeMap<String, ColumnReading>;

/// Where a record batch lies in the source.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Place {
    /// Position in the plan's list of files.
    pub(super) file: u32,
    /// The first row's [position](skein_model::source::SourceFile::row_positions) in the whole file.
    pub(super) row: u64,
    /// The part of `row` that is the offset of an uncounted piece.
    pub(super) uncounted_bytes: u64,
}

/// The next part of a batch's input.
pub(super) enum Input {
    Rows(RecordBatch, Place),
    /// Lines of the file at this position in the plan that cannot be parsed. Only a plan with a table of rejects has any.
    BadLines(u32, Vec<BadLine>),
}

enum OpenInput<'a> {
    File(Box<InputReader>),
    Export(Box<ExportReader<'a>>),
}

impl OpenInput<'_> {
    fn next_batch(&mut self) -> Result<Option<RecordBatch>, Failure> {
        match self {
            Self::File(reader) => reader.next().transpose(),
            Self::Export(reader) => reader.next_batch(),
        }
    }
}

/// Uncounted pieces are read one by one, so that a row's position does not depend on how a stage has grouped them.
fn read_apart(input: BatchInput, files: &SourceFiles) -> Vec<BatchInput> {
    match input.row_groups {
        Some((first, count)) if files.at(input.file as usize).has_uncounted_pieces() => {
            (first..first + count).map(|piece| BatchInput { row_groups: Some((piece, 1)), ..input }).collect()
        }
        _ => vec![input],
    }
}

/// The check of a table's lines, if a wrong separator could move a masked value in them.
fn field_check(table: &PlanSource, masking: &Masking) -> Option<FieldCheck> {
    if masking.is_empty() || !table.can_shift_values() {
        return None;
    }
    let stored = table.columns.iter().filter(|column| !column.partition);
    let masked: Vec<bool> = stored.map(|column| masking.guards(&column.name)).collect();
    masked.contains(&true).then(|| FieldCheck::new(&masked, matches!(table.format.base(), SourceFormat::Plain(_))))
}

/// The part of a source file that `input` needs first.
pub(super) fn wanted_file(table: &PlanSource, file: &SourceFile, input: &BatchInput) -> WantedFile {
    let location = skein_engine_sources::location_of(table, file);
    if input.row_groups.is_some() { WantedFile::footer(location) } else { WantedFile::whole(location, file.bytes) }
}

/// The record batches of a batch's inputs, those of one partition together.
pub(crate) struct Sources<'a> {
    work: &'a Work<'a>,
    /// They open the next inputs ahead.
    files: Files,
    texts: TextForm,
    inputs: std::vec::IntoIter<BatchInput>,
    reader: Option<(OpenInput<'a>, Place)>,
    /// By source partition. Empty unless row groups are held.
    holdings: BTreeMap<&'a Partition, Holding>,
    /// Whether the open file's table has other columns than the plan's source.
    has_other_columns: bool,
    /// Rows that the footers promise; absent once a file has none.
    pub(super) footer_rows: Option<u64>,
    /// How values were read, by column of the source.
    pub(super) readings: Readings,
    /// The parts of text files that were not read.
    pub(super) skipped: Omissions,
    /// The counts of each source partition. Closing a file adds its strings, if the plan limits invalid ones.
    pub(super) counts: BTreeMap<&'a Partition, RowCounts>,
    /// In a batch that adopts, the audits of its files by position.
    pub(super) audits: BTreeMap<u32, Audited>,
}

/// The bytes that a batch has for reading while it holds row groups.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct HeldMemory {
    /// The largest group that is held.
    pub(crate) group: u64,
    /// Present if the downloads must do with less than their usual half.
    pub(crate) downloads: Option<u64>,
}

impl<'a> Sources<'a> {
    pub(super) fn new(work: &'a Work<'a>, texts: TextForm) -> Result<Self, Failure> {
        Ok(Self::of(work, work.batch()?.inputs.clone(), texts))
    }

    /// Reads other inputs than the batch's.
    pub(super) fn of(work: &'a Work<'a>, mut inputs: Vec<BatchInput>, texts: TextForm) -> Self {
        let files = &work.plan().source.files;
        let partition = |input: &BatchInput| files.partition_at(input.file as usize);
        inputs.sort_by(|one, other| {
            partition(one)
                .cmp(partition(other))
                .then(one.file.cmp(&other.file))
                .then(one.row_groups.cmp(&other.row_groups))
        });
        let inputs: Vec<BatchInput> = inputs.into_iter().flat_map(|input| read_apart(input, files)).collect();
        let wanted = |input: &BatchInput| {
            let (table, own) = work.plan().table_of(input.file)?;
            if matches!(table.format, SourceFormat::Opaque(_)) {
                return None;
            }
            Some(wanted_file(table, &table.files.get(own as usize)?, input))
        };
        let throttle = if work.plan().is_rewrite() { None } else { work.throttle.cloned() };
        let files = work.files.clone().throttled(throttle).reading(inputs.iter().filter_map(wanted));
        Self {
            work,
            files,
            texts,
            inputs: inputs.into_iter(),
            has_other_columns: false,
            reader: None,
            holdings: BTreeMap::new(),
            footer_rows: Some(0),
            readings: Readings::new(),
            skipped: Omissions::default(),
            counts: BTreeMap::new(),
            audits: BTreeMap::new(),
        }
    }

    /// Holds the row groups that can be carried. Nothing may have been read.
    pub(super) fn hold_groups(&mut self, memory: HeldMemory) -> Result<(), Failure> {
        let plan = self.work.plan();
        if let Some(downloads) = memory.downloads {
            self.files = self.files.with_budgets(downloads, 0);
        }
        let limits = CarryLimits::new(&plan.target, memory.group);
        let batch_rows = self.work.batch()?.rows.unwrap_or(u64::MAX);
        let keys = plan.source.columns.iter().filter(|column| column.partition).count();
        // With fewer partition fields than the source has, several of its partitions share a data file.
        let keeps_partitions = keys > 0 && plan.target.partitioning.len() >= keys;
        for input in self.inputs.as_slice() {
            let partition = plan.source.files.partition_at(input.file as usize);
            let file_rows = &mut self.holdings.entry(partition).or_insert(Holding { limits, file_rows: 0 }).file_rows;
            let own_rows = if keeps_partitions { plan.source.files.at(input.file as usize).rows } else { None };
            *file_rows = file_rows.saturating_add(own_rows.unwrap_or(u64::MAX)).min(batch_rows);
        }
        Ok(())
    }

    /// The origin of the last record batch, if its row group is held.
    pub(super) fn take_held(&mut self) -> Option<HeldRows> {
        match &mut self.reader {
            Some((OpenInput::File(reader), _)) => reader.take_held(),
            _ => None,
        }
    }

    /// The next record batch that has rows. Bad lines are no rows, and only the pass that writes the rejects needs them.
    pub(super) fn next(&mut self) -> Result<Option<(RecordBatch, Place)>, Failure> {
        loop {
            match self.next_input()? {
                Some(Input::Rows(batch, place)) => return Ok(Some((batch, place))),
                Some(Input::BadLines(..)) => {}
                None => return Ok(None),
            }
        }
    }

    pub(super) fn next_input(&mut self) -> Result<Option<Input>, Failure> {
        let plan = self.work.plan();
        // Rewrites, upserts and comparisons also read the target through a plan's source.
        let is_target = plan.is_rewrite() || plan.source.location == plan.target.location;
        let awaited = if is_target { Activity::Target } else { Activity::Source };
        let _reading = awaited.begin();
        Counters::time(&self.work.counters.read_micros, || self.read())
    }

    fn read(&mut self) -> Result<Option<Input>, Failure> {
        loop {
            self.work.cancel.check()?;
            let Some((reader, place)) = &mut self.reader else {
                let Some(input) = self.inputs.next() else { return Ok(None) };
                self.open(input)?;
                continue;
            };
            if let OpenInput::File(reader) = reader {
                let lines = reader.take_bad_lines()?;
                if !lines.is_empty() {
                    return Ok(Some(Input::BadLines(place.file, lines)));
                }
            }
            match reader.next_batch()? {
                None => self.close()?,
                Some(batch) if batch.num_rows() == 0 => {}
                Some(batch) => {
                    let here = *place;
                    place.row += batch.num_rows() as u64;
                    Counters::add(&self.work.counters.rows_read, batch.num_rows() as u64);
                    let batch =
                        if self.has_other_columns { super::union::united(&batch, self.work.plan())? } else { batch };
                    return Ok(Some(Input::Rows(batch, here)));
                }
            }
        }
    }

    fn open(&mut self, input: BatchInput) -> Result<(), Failure> {
        let plan = self.work.plan();
        if let Some(file) = plan.source.files.get(input.file as usize) {
            self.work.progress.reading(0, &file.path);
        }
        let (table, own) =
            plan.table_of(input.file).ok_or_else(|| internal("reading a batch", "the plan has no such file"))?;
        self.has_other_columns = table.columns != plan.source.columns;
        if matches!(table.format, SourceFormat::Opaque(_)) {
            let reader = Box::new(ExportReader::new(self.work, table, input.file)?);
            Counters::add(&self.work.counters.bytes_read, table.files.at(own as usize).bytes);
            self.footer_rows = None;
            self.reader = Some((OpenInput::Export(reader), Place { file: input.file, row: 0, uncounted_bytes: 0 }));
            return Ok(());
        }
        let mut reader =
            read_input_as(&self.files, table, &BatchInput { file: own, ..input }, self.work.batch_rows, self.texts)?;
        if self.work.adopts() {
            reader.begin_audit()?;
        }
        if let Some(holding) = self.holdings.get(plan.source.files.partition_at(input.file as usize)) {
            reader.hold_groups(*holding);
        }
        if plan.rejects.is_some() {
            reader.set_bad_lines_aside();
        }
        if let Some(check) = field_check(table, &plan.masking) {
            let whole = BatchInput { file: own, row_groups: None };
            reader.check_fields(read_input_as(self.work.files, table, &whole, 1, TextForm::Plain)?, check)?;
        }
        self.footer_rows = self.footer_rows.zip(reader.footer_rows()).map(|(sum, rows)| sum + rows);
        let file = plan
            .source
            .files
            .get(input.file as usize)
            .ok_or_else(|| internal("reading a batch", "the plan has no such file"))?;
        let (mut row, mut bytes) = (0, file.bytes);
        if let Some((first, count)) = input.row_groups
            && !file.borders.is_empty()
        {
            let range = file.piece_range(first, count);
            row = file.row_positions(input.row_groups).start;
            bytes = range.end - range.start;
        } else if let Some((first, count)) = input.row_groups {
            let rows = |groups: &[u64]| groups.iter().sum::<u64>();
            let (first, end) = (first as usize, first as usize + count as usize);
            let groups = file
                .row_groups
                .get(..end)
                .ok_or_else(|| internal("reading a batch", "a file has fewer row groups than planned"))?;
            row = rows(&groups[..first]);
            let share =
                u128::from(bytes) * u128::from(rows(&groups[first..])) / u128::from(rows(&file.row_groups).max(1));
            bytes = u64::try_from(share).unwrap_or(bytes);
        }
        Counters::add(&self.work.counters.bytes_read, bytes);
        let uncounted_bytes = if file.has_uncounted_pieces() { row } else { 0 };
        self.reader = Some((OpenInput::File(Box::new(reader)), Place { file: input.file, row, uncounted_bytes }));
        Ok(())
    }

    fn close(&mut self) -> Result<(), Failure> {
        let Some((reader, place)) = self.reader.take() else { return Ok(()) };
        let readings = match reader {
            OpenInput::File(mut reader) => {
                self.audits.extend(reader.end_audit()?.map(|audited| (place.file, audited)));
                self.skipped.add_all(&reader.skipped());
                reader.unparsable()
            }
            OpenInput::Export(reader) => {
                self.skipped.add_all(&reader.omissions());
                reader.into_readings()
            }
        };
        let plan = self.work.plan();
        let names = NameIndex::of(plan.source.columns.iter().map(|column| &column.name));
        for (column, reading) in readings {
            // A merged table may spell a name in another case.
            let column = names.position(&column).map_or(column, |position| plan.source.columns[position].name.clone());
            if plan.checks.invalid_utf8_percent.is_some() {
                for target in plan.target.columns.iter().filter(|one| one.origin.source_column() == Some(&column)) {
                    self.counts_of(place.file).add_strings(&target.name, reading.replaced, reading.values());
                }
            }
            self.readings.entry(column).or_default().merge(&reading);
        }
        Ok(())
    }

    /// The counts of a file's partition.
    pub(super) fn counts_of(&mut self, file: u32) -> &mut RowCounts {
        self.counts.entry(self.work.plan().source.files.partition_at(file as usize)).or_default()
    }
}
