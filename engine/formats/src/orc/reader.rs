//! Reads batches of an ORC file's columns as described.
//!
//! In: a file, described columns, stripes. Out: record batches of the described types.
//! Not here: partition columns and checks for changed files (`read`).

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, RecordBatchOptions};
use arrow::datatypes::{Field, FieldRef, Fields, Schema, SchemaRef};
use orc_rust::projection::ProjectionMask;
use orc_rust::schema::DataType as OrcType;
use orc_rust::{ArrowReader, ArrowReaderBuilder};
use skein_engine_storage::files::Opened;
use skein_model::evidence::ColumnReading;
use skein_model::source::{OrcFormat, SourceColumn};
use skein_model::time::zone::Zone;

use super::chunks::Chunks;
use super::clock::Clock;
use super::padding::Padding;
use super::shown::ShownRows;
use super::stray_strings::{self, StringBits};
use super::tail::{ROW_COLUMN, StripeRows, open};
use super::timestamps::{decoded, settled};
use crate::schema::adapted::{Adapted, plain};
use crate::schema::decoding::{DecodeFailure, guarded};
use crate::schema::reading::Reading;
use crate::tail::UNEXPECTED_EVENTS;
use crate::watched::Watched;

/// Reads batches of an ORC file.
pub struct OrcReader {
    batches: ArrowReader<Chunks>,
    chunks: Chunks,
    /// The high bits of strings, once one was not UTF-8; `batches` has the low bits from then on.
    high_bits: Option<ArrowReader<Chunks>>,
    selection: OrcSelection,
    /// Batches that were decoded so far.
    done: usize,
    /// The zone of writers that do not name theirs.
    writer_zone: Option<Zone>,
    clock: Clock,
    watched: Watched,
    /// The columns that are read, as the file has them.
    schema: SchemaRef,
    /// For each of them.
    paddings: Vec<Padding>,
    adapted: Adapted,
    rows: u64,
    /// Which rows count, in a table whose rows can be deleted.
    shown: Option<ShownRows>,
    /// In a file of events, the positions of the columns that are read within their rows.
    of_row: Option<Vec<usize>>,
}

/// The part of a file that is decoded.
struct OrcSelection {
    mask: ProjectionMask,
    schema: SchemaRef,
    bytes: Range<usize>,
    batch_rows: usize,
}

impl OrcSelection {
    fn batches(&self, builder: ArrowReaderBuilder<Chunks>) -> Result<ArrowReader<Chunks>, DecodeFailure> {
        guarded(|| {
            let builder = builder.with_projection(self.mask.clone()).with_schema(Arc::clone(&self.schema));
            Ok::<_, DecodeFailure>(
                builder.with_batch_size(self.batch_rows).with_file_byte_range(self.bytes.clone()).build(),
            )
        })
    }
}

impl OrcReader {
    /// A reader of `columns` in `stripes` (first and number; all by default) of `file`, and of all rows unless `shown` says which.
    pub fn open(
        file: Opened,
        columns: &[SourceColumn],
        format: &OrcFormat,
        stripes: Option<(u32, u32)>,
        batch_rows: usize,
        mut shown: Option<ShownRows>,
    ) -> Result<Self, DecodeFailure> {
        let watched = Watched::new(file);
        let opened = open(watched.clone(), StringBits::All)?;
        if opened.events.is_some() && shown.is_none() {
            return Err(DecodeFailure::Unsupported(UNEXPECTED_EVENTS.to_owned()));
        }
        let names: Vec<&str> = columns.iter().map(|column| column.name.as_str()).collect();
        let reading = Reading::of_orc(format).of_file(&opened.schema);
        let (adapted, positions) =
            Adapted::find(columns, &opened.schema.as_found(&names, reading), &opened.calendar, reading)?;
        let selected = selected(&opened.stripes, stripes)?;
        let mut rows = selected.iter().map(|stripe| stripe.rows).sum();
        if let Some(shown) = &mut shown {
            let before = opened.stripes.iter().take(stripes.map_or(0, |(first, _)| first as usize));
            shown.skip(before.map(|stripe| stripe.rows).sum());
            rows = shown.left;
        }
        let bytes = match selected {
            [] => 0..0,
            [first, ..] => offset(first)?..offset(&selected[selected.len() - 1])?.saturating_add(1),
        };
        let schema: Fields = positions.iter().map(|position| Arc::clone(&opened.schema.fields[*position])).collect();
        let with_unions: Fields = positions.iter().map(|position| Arc::clone(&opened.stored[*position])).collect();
        let as_decoded: Fields = opened
            .events
            .as_ref()
            .unwrap_or(&with_unions)
            .iter()
            .map(|field| -> FieldRef { Arc::new(Field::clone(field).with_data_type(decoded(field.data_type()))) })
            .collect();
        let root = opened.builder.file_metadata().root_data_type();
        let stored = match root.children().get(ROW_COLUMN).map(orc_rust::schema::NamedColumn::data_type) {
            Some(OrcType::Struct { children, .. }) if opened.events.is_some() => children,
            _ => root.children(),
        };
        let indices = positions.iter().map(|position| stored[*position].data_type().column_index());
        let paddings = positions.iter().map(|position| match format.hive_version {
            Some(_) => Padding::of(stored[*position].data_type()),
            None => Padding::None,
        });
        let paddings = paddings.collect();
        // The decoder cannot leave out parts of a struct.
        let mask = if opened.events.is_some() { ProjectionMask::all() } else { ProjectionMask::roots(root, indices) };
        let selection = OrcSelection { mask, schema: Arc::new(Schema::new(as_decoded)), bytes, batch_rows };
        Ok(Self {
            batches: selection.batches(opened.builder)?,
            high_bits: None,
            selection,
            done: 0,
            chunks: opened.chunks,
            writer_zone: format.writer_time_zone.clone(),
            clock: Clock::of(format.hive_version),
            watched,
            schema: Arc::new(Schema::new(schema)),
            paddings,
            adapted,
            rows,
            shown,
            of_row: opened.events.map(|_| positions),
        })
    }

    /// Rows that the footer promises in the stripes that are read, less those that the plan has counted as hidden.
    pub fn rows(&self) -> u64 {
        self.rows
    }

    /// Values so far that are not shown as the file has them, column by column.
    pub fn unparsable(&self) -> Vec<ColumnReading> {
        self.adapted.unparsable().to_vec()
    }

    /// The next batch; `None` at the end.
    pub fn next_batch(&mut self) -> Result<Option<RecordBatch>, DecodeFailure> {
        let batch = match self.decode() {
            Err(failure) if failure.is_of_stray_bytes() && self.high_bits.is_none() => {
                self.turn_to_bits()?;
                self.decode()?
            }
            other => other?,
        };
        let Some(batch) = batch else { return self.shown.iter().try_for_each(ShownRows::finish).map(|()| None) };
        self.done += 1;
        let batch = match &mut self.shown {
            Some(shown) => shown.take(batch, self.of_row.as_deref())?,
            None => batch,
        };
        // A stripe's footer is read right before its first batch.
        self.clock.turn_to(self.chunks.zone(), self.writer_zone.as_ref())?;
        let arrays: Vec<ArrayRef> = batch
            .columns()
            .iter()
            .zip(self.schema.fields())
            .zip(&self.paddings)
            .enumerate()
            .map(|(index, ((array, field), padding))| {
                let mut settled = settled(array, field.data_type(), &self.clock)?;
                if self.high_bits.is_some() {
                    let mut count = 0;
                    settled = stray_strings::decoded(&settled, &mut count)
                        .map_err(|error| DecodeFailure::Damaged(plain(error)))?;
                    self.adapted.count_changed(index, &ColumnReading { replaced: count, ..ColumnReading::default() });
                }
                padding.trim(settled).map_err(|error| DecodeFailure::Damaged(plain(error)))
            })
            .collect::<Result<_, _>>()?;
        let options = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
        let batch = RecordBatch::try_new_with_options(Arc::clone(&self.schema), arrays, &options)
            .map_err(|error| DecodeFailure::Damaged(plain(error)))?;
        self.adapted.apply(&batch).map(Some)
    }

    fn decode(&mut self) -> Result<Option<RecordBatch>, DecodeFailure> {
        let next = guarded(|| {
            let (low, high) = (self.batches.next(), self.high_bits.as_mut().and_then(Iterator::next));
            let batch = match (low, high) {
                (Some(low), Some(high)) => Some(low.and_then(|low| stray_strings::joined(&low, &high?))),
                (all, _) => all,
            };
            batch.transpose().map_err(|error| DecodeFailure::Damaged(plain(error)))
        });
        next.map_err(|failure| self.watched.take_failure().map_or(failure, DecodeFailure::Io))
    }

    /// Goes on from the current batch with two decoders (see `stray_strings`).
    fn turn_to_bits(&mut self) -> Result<(), DecodeFailure> {
        let low = open(self.watched.clone(), StringBits::Low)?;
        (self.batches, self.chunks) = (self.selection.batches(low.builder)?, low.chunks);
        self.high_bits = Some(self.selection.batches(open(self.watched.clone(), StringBits::High)?.builder)?);
        (0..self.done).try_for_each(|_| self.decode().map(drop))
    }
}

fn offset(stripe: &StripeRows) -> Result<usize, DecodeFailure> {
    usize::try_from(stripe.offset).map_err(|_| DecodeFailure::Damaged("a stripe's offset is out of range".to_owned()))
}

fn selected(all: &[StripeRows], stripes: Option<(u32, u32)>) -> Result<&[StripeRows], DecodeFailure> {
    let Some((first, number)) = stripes else { return Ok(all) };
    let (first, end) = (first as usize, first as usize + number as usize);
    all.get(first..end)
        .ok_or_else(|| DecodeFailure::Damaged(format!("it has {} stripes, and {end} were planned", all.len())))
}
