//! Reads batches of a Parquet file's columns as described.
//!
//! In: a file, described columns, row groups. Out: record batches of the described types.
//! Not here: partition columns and checks for changed files (`read`).

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, RecordBatch};
use arrow::datatypes::{FieldRef, Fields, Schema};
use parquet::arrow::ProjectionMask;
use parquet::file::metadata::{FileMetaData, ParquetMetaData};
use parquet::schema::types::SchemaDescriptor;
use roaring::RoaringTreemap;
use skein_engine_rows::decode::{ParquetBatches, ParquetSelection};
use skein_engine_rows::dictionaries::TextForm;
use skein_engine_rows::held::HeldRows;
use skein_engine_storage::files::Opened;
use skein_model::evidence::ColumnReading;
use skein_model::source::{DeltaFormat, IcebergFormat, ParquetFormat, SourceColumn};

use super::audit::{Audit, Audited};
use super::by_id;
use super::footer::{load, with_schema};
use super::held::{HeldBatches, Holding};
use super::int96::Int96Survey;
use super::schema::without_strings;
use crate::kind::SelfDescribing;
use crate::live_rows::LiveRows;
use crate::schema::adapted::Adapted;
use crate::schema::calendar::WriterCalendar;
use crate::schema::decoding::{DecodeFailure, damaged, guarded};
use crate::schema::file_schema::FileSchema;
use crate::schema::reading::Reading;
use crate::schema::stray_bytes::{strings, with_strings};
use crate::watched::Watched;

/// Reads batches of a Parquet file.
pub struct ParquetReader {
    batches: ParquetBatches<Watched>,
    /// If present, it decodes in place of `batches`.
    held: Option<HeldBatches>,
    watched: Watched,
    adapted: Adapted,
    rows: u64,
    selection: ParquetSelection,
    /// Rows that were read so far.
    done: usize,
    /// The types of the columns that are read, once a string was not UTF-8. From then on strings are decoded as bytes.
    repaired: Option<Fields>,
    /// Present if the file is to be adopted: its audit so far, or why it has failed.
    audit: Option<Result<Audit, String>>,
    /// The INT96 columns, by their positions among those that are read.
    int96: Vec<(usize, Int96Survey)>,
    /// How many of the selected row groups those surveys have read, and their rows.
    surveyed_groups: usize,
    surveyed_rows: usize,
    /// Present if the file has deleted rows.
    live: Option<LiveRows>,
}

impl ParquetReader {
    /// A reader of `columns` in `row_groups` (first and number; all by default) of `file`.
    pub fn open(
        file: Opened,
        columns: &[SourceColumn],
        format: &ParquetFormat,
        row_groups: Option<(u32, u32)>,
        batch_rows: usize,
        texts: TextForm,
    ) -> Result<Self, DecodeFailure> {
        let names: Vec<&str> = columns.iter().map(|column| column.name.as_str()).collect();
        let reading = Reading::of_parquet(format);
        Self::of(file, row_groups, batch_rows, texts, |file_schema, about| {
            Adapted::find(columns, &file_schema.as_found(&names, reading), &WriterCalendar::of_footer(about), reading)
        })
    }

    /// The same for the file called `path` of an Iceberg table: its columns are found by their ids.
    pub fn open_by_id(
        file: Opened,
        path: &str,
        columns: &[SourceColumn],
        format: &IcebergFormat,
        row_groups: Option<(u32, u32)>,
        batch_rows: usize,
        texts: TextForm,
    ) -> Result<Self, DecodeFailure> {
        Self::of(file, row_groups, batch_rows, texts, |file_schema, _| {
            by_id::of_iceberg(columns, format, path, file_schema, SelfDescribing::Parquet)
        })
    }

    /// The same for the file called `path` of a Delta table.
    pub fn open_delta(
        file: Opened,
        path: &str,
        columns: &[SourceColumn],
        format: &DeltaFormat,
        row_groups: Option<(u32, u32)>,
        batch_rows: usize,
        texts: TextForm,
    ) -> Result<Self, DecodeFailure> {
        Self::of(file, row_groups, batch_rows, texts, |file_schema, about| {
            let (adapted, positions) =
                by_id::of_delta(columns, format, file_schema, &WriterCalendar::of_footer(about))?;
            Ok((adapted.with_defaults(columns, &format.values_of(path))?, positions))
        })
    }

    /// `find_columns` matches the columns of the table with those of the file, and gives the positions to decode.
    fn of(
        file: Opened,
        row_groups: Option<(u32, u32)>,
        batch_rows: usize,
        texts: TextForm,
        find_columns: impl FnOnce(&FileSchema, &FileMetaData) -> Result<(Adapted, Vec<usize>), DecodeFailure>,
    ) -> Result<Self, DecodeFailure> {
        let watched = Watched::new(file);
        let metadata = guarded(|| load(watched.file()))?;
        let file_schema = guarded(|| FileSchema::of(metadata.file_metadata().schema_descr()))?;
        let (adapted, positions) = find_columns(&file_schema, metadata.file_metadata())?;
        let groups = selected(&metadata, row_groups)?;
        let batch_rows = skein_engine_rows::batch_size::rows_at_once(&metadata, batch_rows);
        let rows = groups.iter().map(|group| u64::try_from(metadata.row_group(*group).num_rows()).unwrap_or(0)).sum();
        let is_keyed = |index: &usize| texts == TextForm::Dictionary && adapted.keeps_strings(*index);
        let keyed = (0..positions.len()).filter(is_keyed).map(|index| positions[index]).collect();
        let int96 = (0..positions.len()).filter(|index| file_schema.has_int96[positions[*index]]);
        let int96 = int96.map(|index| (index, Int96Survey::default())).collect();
        let fields = file_schema.fields.clone();
        let selection = ParquetSelection { metadata, fields, groups, positions, keyed, batch_rows };
        let batches = batches_from(&watched, &selection, 0);
        Ok(Self {
            batches,
            held: None,
            watched,
            adapted,
            rows,
            selection,
            done: 0,
            repaired: None,
            audit: None,
            int96,
            surveyed_groups: 0,
            surveyed_rows: 0,
            live: None,
        })
    }

    /// Leaves out the rows at these positions of the whole file. No batch may have been read.
    pub fn drop_rows(&mut self, deleted: RoaringTreemap) {
        let first_group = self.selection.groups.first().copied().unwrap_or(0);
        let before = &self.selection.metadata.row_groups()[..first_group];
        let first_row: u64 = before.iter().map(|group| u64::try_from(group.num_rows()).unwrap_or(0)).sum();
        self.live = Some(LiveRows::new(deleted, first_row, &mut self.rows));
    }

    /// Holds the row groups that can be carried, unless the file has deleted rows. No batch may have been read.
    pub fn hold_groups(&mut self, holding: Holding) {
        if self.live.is_none() {
            let names = (0..self.selection.positions.len()).map(|index| self.adapted.name_of(index)).collect();
            self.held = Some(HeldBatches::new(self.watched.clone(), self.selection.clone(), names, holding));
        }
    }

    /// The origin of the last batch, if its row group is held.
    pub fn take_held(&mut self) -> Option<HeldRows> {
        self.held.as_mut()?.last.take()
    }

    /// Rows that the footer promises in the row groups that are read, less the deleted ones.
    pub fn rows(&self) -> u64 {
        self.rows
    }

    /// Values so far that are not shown as the file has them, column by column.
    pub fn unparsable(&self) -> Vec<ColumnReading> {
        self.adapted.unparsable().to_vec()
    }

    /// Begins to compare the values that it gives with those that are stored, and these with the file's statistics.
    pub fn begin_audit(&mut self) -> Result<(), DecodeFailure> {
        // Nested values are compared with the stored ones, which is slow through dictionaries.
        self.selection.keyed.retain(|position| !self.selection.fields[*position].data_type().is_nested());
        self.batches = batches_from(&self.watched, &self.selection, self.done);
        self.adapted.is_as_stored = Some(true);
        self.audit = Some(Audit::begin(&self.watched, Arc::clone(&self.selection.metadata)));
        self.watched.take_failure().map_or(Ok(()), |error| Err(error.into()))
    }

    /// The result of the audit, after the last batch.
    pub fn end_audit(&mut self) -> Result<Option<Audited>, DecodeFailure> {
        let Some(audit) = self.audit.take() else { return Ok(None) };
        if self.adapted.is_as_stored != Some(true) || self.repaired.is_some() {
            return Ok(Some(Err("Hive shows other values than it stores".to_owned())));
        }
        let audited = audit.and_then(Audit::finish);
        self.watched.take_failure().map_or(Ok(Some(audited)), |error| Err(error.into()))
    }

    /// The next batch; `None` at the end.
    pub fn next_batch(&mut self) -> Result<Option<RecordBatch>, DecodeFailure> {
        self.survey_int96(self.done.saturating_add(self.selection.batch_rows))?;
        let batch = match self.decode() {
            Err(failure) if failure.is_of_stray_bytes() && self.repaired.is_none() => {
                self.turn_to_bytes()?;
                self.decode()?
            }
            other => other?,
        };
        let Some(mut batch) = batch else {
            self.count_int96()?;
            return Ok(None);
        };
        self.done += batch.num_rows();
        // Before any conversion, so that a deleted value is neither counted nor refused.
        if let Some(live) = &mut self.live {
            batch = live.filter(&batch).map_err(damaged)?;
        }
        if let Some(fields) = &self.repaired {
            let repair = |(index, (column, field)): (usize, (&ArrayRef, &FieldRef))| {
                with_strings(column, field.data_type(), &mut |bytes| {
                    let mut count = 0;
                    let strings = strings(bytes.as_binary::<i32>().iter(), &mut count);
                    self.adapted.count_changed(index, &ColumnReading { replaced: count, ..ColumnReading::default() });
                    strings
                })
            };
            let columns: Result<Vec<_>, _> = batch.columns().iter().zip(fields).enumerate().map(repair).collect();
            let repaired =
                columns.and_then(|columns| RecordBatch::try_new(Arc::new(Schema::new(fields.clone())), columns));
            batch = repaired.map_err(damaged)?;
        }
        if let Some(Ok(audit)) = &mut self.audit
            && let Err(why) = audit.add(&batch)
        {
            self.audit = Some(Err(why));
        }
        self.adapted.apply(&batch).map(Some)
    }

    /// Surveys the row groups that have the first `rows`. That precedes their decoding, so that both share one download.
    fn survey_int96(&mut self, rows: usize) -> Result<(), DecodeFailure> {
        let ParquetSelection { metadata, groups, positions, .. } = &self.selection;
        // Spark has no nanoseconds, so a copy need not decode its columns twice.
        if !self.int96.is_empty()
            && self.surveyed_groups == 0
            && self.audit.is_none()
            && WriterCalendar::of_footer(metadata.file_metadata()).is_spark
        {
            self.int96.clear();
        }
        while self.surveyed_rows < rows
            && let Some(group) = groups.get(self.surveyed_groups)
        {
            let group = metadata.row_group(*group);
            self.surveyed_groups += 1;
            let Ok(group_rows @ 1..) = usize::try_from(group.num_rows()) else { continue };
            self.surveyed_rows = self.surveyed_rows.saturating_add(group_rows);
            for (index, survey) in &mut self.int96 {
                guarded(|| survey.read(&self.watched, group, positions[*index]))
                    .map_err(|failure| self.watched.cause_of(failure))?;
            }
        }
        Ok(())
    }

    /// Counts the INT96 values that lost nanoseconds, and fails the audit if readers disagree on any.
    fn count_int96(&mut self) -> Result<(), DecodeFailure> {
        self.survey_int96(usize::MAX)?;
        for (index, survey) in std::mem::take(&mut self.int96) {
            self.adapted.count_changed(index, &ColumnReading { shortened: survey.cut, ..ColumnReading::default() });
            if let (Some(audit), Some(why)) = (&mut self.audit, survey.obstacle()) {
                *audit = Err(why.to_owned());
            }
        }
        Ok(())
    }

    fn decode(&mut self) -> Result<Option<RecordBatch>, DecodeFailure> {
        let next = guarded(|| match &mut self.held {
            Some(held) => held.next_batch(),
            None => self.batches.next_batch().map_err(damaged),
        });
        next.map_err(|failure| self.watched.cause_of(failure))
    }

    /// Goes on from the current row with strings as bytes.
    fn turn_to_bytes(&mut self) -> Result<(), DecodeFailure> {
        self.held = None;
        let descriptor = self.selection.metadata.file_metadata().schema_descr_ptr();
        let stored = FileSchema::of(&descriptor)?.fields;
        self.repaired = Some(self.selection.positions.iter().map(|position| Arc::clone(&stored[*position])).collect());
        let bytes = Arc::new(SchemaDescriptor::new(without_strings(&descriptor.root_schema_ptr())?));
        self.selection.metadata = Arc::new(with_schema(&self.selection.metadata, Arc::clone(&bytes)));
        self.selection.fields = FileSchema::of(&bytes)?.fields;
        self.batches = batches_from(&self.watched, &self.selection, self.done);
        Ok(())
    }
}

fn batches_from(file: &Watched, selection: &ParquetSelection, first_row: usize) -> ParquetBatches<Watched> {
    let ParquetSelection { metadata, groups, positions, .. } = selection;
    let columns = ProjectionMask::roots(metadata.file_metadata().schema_descr(), positions.iter().copied());
    file.file().will_decode(groups.iter().map(|group| metadata.row_group(*group)), &columns);
    ParquetBatches::new(file.clone(), selection.clone(), first_row)
}

fn selected(metadata: &ParquetMetaData, row_groups: Option<(u32, u32)>) -> Result<Vec<usize>, DecodeFailure> {
    let all = metadata.num_row_groups();
    let Some((first, number)) = row_groups else { return Ok((0..all).collect()) };
    let (first, end) = (first as usize, first as usize + number as usize);
    if end > all {
        return Err(damaged(format!("it has {all} row groups, and {end} were planned")));
    }
    Ok((first..end).collect())
}
