//! Reads batches of an ORC file's columns as described.
//!
//! In: a file, described columns, stripes. Out: record batches of the described types.
//! Not here: partition columns and checks for changed files (`read`).

use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, RecordBatchOptions};
use arrow::datatypes::{Field, FieldRef, Fields, Schema, SchemaRef};
use orc_rust::ArrowReader;
use orc_rust::projection::ProjectionMask;
use orc_rust::schema::DataType as OrcType;
use skein_model::evidence::ColumnReading;
use skein_model::inspection::{OrcFormat, SourceColumn};
use skein_model::time::zone::Zone;

use super::chunks::Chunks;
use super::clock::Clock;
use super::padding::Padding;
use super::shown::ShownRows;
use super::tail::{ROW_COLUMN, StripeRows, open};
use super::timestamps::{decoded, settled};
use crate::files::Opened;
use crate::source::formats::tail::UNEXPECTED_EVENTS;
use crate::source::formats::watched::Watched;
use crate::source::schema::adapted::{Adapted, plain};
use crate::source::schema::decoding::{DecodeFailure, guarded};
use crate::source::schema::reading::Reading;

/// Reads batches of an ORC file.
pub(crate) struct OrcReader {
    batches: ArrowReader<Chunks>,
    chunks: Chunks,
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

impl OrcReader {
    /// A reader of `columns` in `stripes` (first and number; all by default) of `file`, and of all rows unless `shown` says which.
    pub(crate) fn open(
        file: Opened,
        columns: &[SourceColumn],
        format: &OrcFormat,
        stripes: Option<(u32, u32)>,
        batch_rows: usize,
        mut shown: Option<ShownRows>,
    ) -> Result<Self, DecodeFailure> {
        let watched = Watched::new(file);
        let opened = open(watched.clone())?;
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
        let as_decoded: Fields = opened
            .events
            .as_ref()
            .unwrap_or(&schema)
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
        let batches = guarded(|| {
            let builder = opened.builder.with_projection(mask).with_schema(Arc::new(Schema::new(as_decoded)));
            Ok::<_, DecodeFailure>(builder.with_batch_size(batch_rows).with_file_byte_range(bytes).build())
        })?;
        Ok(Self {
            batches,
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
    pub(crate) fn rows(&self) -> u64 {
        self.rows
    }

    /// Values so far that are not shown as the file has them, column by column.
    pub(crate) fn unparsable(&self) -> Vec<ColumnReading> {
        self.adapted.unparsable().to_vec()
    }

    /// The next batch; `None` at the end.
    pub(crate) fn next_batch(&mut self) -> Result<Option<RecordBatch>, DecodeFailure> {
        let next = guarded(|| Ok::<_, DecodeFailure>(self.batches.next()));
        let batch = match next {
            Err(error) => return Err(self.failed(error.to_string())),
            Ok(None) => return self.shown.iter().try_for_each(ShownRows::finish).map(|()| None),
            Ok(Some(Err(error))) => return Err(self.failed(plain(error))),
            Ok(Some(Ok(batch))) => batch,
        };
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
            .map(|((array, field), padding)| {
                let settled = settled(array, field.data_type(), &self.clock)?;
                padding.trim(settled).map_err(|error| DecodeFailure::Damaged(plain(error)))
            })
            .collect::<Result<_, _>>()?;
        let options = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
        let batch = RecordBatch::try_new_with_options(Arc::clone(&self.schema), arrays, &options)
            .map_err(|error| DecodeFailure::Damaged(plain(error)))?;
        self.adapted.apply(&batch).map(Some)
    }

    fn failed(&self, why: String) -> DecodeFailure {
        if let Some(error) = self.watched.take_failure() {
            return DecodeFailure::Io(error);
        }
        DecodeFailure::of_text(why)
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
