//! Reads batches of an ORC file's columns as described.
//!
//! In: a file, described columns, stripes. Out: record batches of the described types.
//! Not here: partition columns and checks for changed files (`read`).

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch};
use arrow::datatypes::{Field, FieldRef, Fields, Schema, SchemaRef};
use orc_rust::projection::ProjectionMask;
use orc_rust::schema::DataType as OrcType;
use roaring::RoaringTreemap;
use skein_engine_rows::batch_size::BatchSizer;
use skein_engine_rows::dictionaries::{self, TextForm};
use skein_engine_storage::files::Opened;
use skein_model::connection::HiveVersion;
use skein_model::evidence::ColumnReading;
use skein_model::source::{IcebergFormat, OrcFormat, SourceColumn};
use skein_model::time::zone::Zone;

use super::chunks::Chunks;
use super::clock::Clock;
use super::decoder::{OrcBatches, OrcSelection};
use super::iceberg;
use super::padding::Padding;
use super::shown::ShownRows;
use super::stray_strings::{self, StringBits};
use super::tail::{self, ROW_COLUMN, StripeRows, open};
use super::timestamps::{decoded, settled};
use crate::kind::SelfDescribing;
use crate::live_rows::LiveRows;
use crate::parquet::by_id;
use crate::schema::adapted::Adapted;
use crate::schema::decoding::{DecodeFailure, guarded};
use crate::schema::reading::Reading;
use crate::tail::UNEXPECTED_EVENTS;
use crate::watched::Watched;

/// Reads batches of an ORC file.
pub struct OrcReader {
    batches: OrcBatches<Chunks>,
    chunks: Chunks,
    /// The high bits of strings, once one was not UTF-8; `batches` has the low bits from then on.
    high_bits: Option<OrcBatches<Chunks>>,
    selection: OrcSelection,
    sizer: BatchSizer,
    /// Rows that were decoded so far.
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
    /// The position in the file of the first row that is read.
    first_row: u64,
    /// Present if the file is an Iceberg table's, and has deleted rows.
    live: Option<LiveRows>,
    refuses_old_days: bool,
}

impl OrcReader {
    /// A reader of `columns` in `stripes` (first and number; all by default) of `file`, and of all rows unless `shown` says which.
    pub fn open(
        file: Opened,
        columns: &[SourceColumn],
        format: &OrcFormat,
        stripes: Option<(u32, u32)>,
        batch_rows: usize,
        texts: TextForm,
        shown: Option<ShownRows>,
    ) -> Result<Self, DecodeFailure> {
        let opened = open(Watched::new(file), StringBits::All)?;
        if opened.events.is_some() && shown.is_none() {
            return Err(DecodeFailure::unsupported(UNEXPECTED_EVENTS));
        }
        let names: Vec<&str> = columns.iter().map(|column| column.name.as_str()).collect();
        let reading = Reading::of_orc(format).of_file(&opened.schema);
        let found = Adapted::find(columns, &opened.schema.as_found(&names, reading), &opened.calendar, reading)?;
        let mut reader = Self::of(opened, found, format, stripes, batch_rows, texts)?;
        if let Some(mut shown) = shown {
            shown.skip(reader.first_row);
            reader.rows = shown.left;
            reader.shown = Some(shown);
        }
        Ok(reader)
    }

    /// The same for the file called `path` of an Iceberg table: its columns are found by their ids.
    pub fn open_by_id(
        file: Opened,
        path: &str,
        columns: &[SourceColumn],
        format: &IcebergFormat,
        stripes: Option<(u32, u32)>,
        batch_rows: usize,
        texts: TextForm,
    ) -> Result<Self, DecodeFailure> {
        let opened = open(Watched::new(file), StringBits::All)?;
        let found = by_id::of_iceberg(columns, format, path, &iceberg::schema(&opened)?, SelfDescribing::Orc)?;
        let refuses_old_days = opened.calendar.is_named && !opened.calendar.julian_dates;
        // Iceberg uses the same ORC library as Hive 4, which strips the padding of `char` values.
        let library = OrcFormat { hive_version: Some(HiveVersion::V4), ..OrcFormat::default() };
        Ok(Self { refuses_old_days, ..Self::of(opened, found, &library, stripes, batch_rows, texts)? })
    }

    fn of(
        opened: tail::Opened,
        (adapted, positions): (Adapted, Vec<usize>),
        format: &OrcFormat,
        stripes: Option<(u32, u32)>,
        batch_rows: usize,
        texts: TextForm,
    ) -> Result<Self, DecodeFailure> {
        let stripes = selected(&opened.stripes, stripes)?;
        let rows = opened.stripes[stripes.clone()].iter().map(|stripe| stripe.rows).sum();
        let first_row = opened.stripes[..stripes.start].iter().map(|stripe| stripe.rows).sum();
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
        let paddings: Vec<Padding> = paddings.collect();
        let keeps_strings = |index: &usize| matches!(paddings[*index], Padding::None) && adapted.keeps_strings(*index);
        let keyed = match (texts, &opened.events) {
            (TextForm::Dictionary, None) => (0..positions.len()).filter(keeps_strings).collect(),
            _ => Vec::new(),
        };
        // The decoder cannot leave out parts of a struct.
        let mask = if opened.events.is_some() { ProjectionMask::all() } else { ProjectionMask::roots(root, indices) };
        let metadata = Arc::new(opened.builder.file_metadata().clone());
        // Only a stripe's footer says where its columns are. A reader of few columns therefore requests them one by one.
        if opened.events.is_some() || 4 * positions.len() >= stored.len() {
            let ranges = |stripe: &orc_rust::stripe::StripeMetadata| {
                let footer = stripe.offset().saturating_add(stripe.index_length()).saturating_add(stripe.data_length());
                vec![stripe.offset()..footer, footer..footer.saturating_add(stripe.footer_length())]
            };
            opened
                .watched
                .file()
                .will_read(metadata.stripe_metadatas().iter().take(stripes.end).skip(stripes.start).map(ranges));
        }
        let selection = OrcSelection { metadata, mask, fields: as_decoded, keyed, stripes };
        Ok(Self {
            batches: OrcBatches::new(opened.chunks.clone(), selection.clone()),
            high_bits: None,
            selection,
            sizer: BatchSizer::new(batch_rows),
            done: 0,
            chunks: opened.chunks,
            writer_zone: format.writer_time_zone.clone(),
            clock: Clock::of(format.hive_version),
            watched: opened.watched,
            schema: Arc::new(Schema::new(schema)),
            paddings,
            adapted,
            rows,
            shown: None,
            of_row: opened.events.map(|_| positions),
            first_row,
            live: None,
            refuses_old_days: false,
        })
    }

    /// Leaves out the rows at these positions of the whole file. No batch may have been read.
    pub fn drop_rows(&mut self, deleted: RoaringTreemap) {
        self.live = Some(LiveRows::new(deleted, self.first_row, &mut self.rows));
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
        let batch = match self.decode(usize::MAX) {
            Err(failure) if failure.is_of_stray_bytes() && self.high_bits.is_none() => {
                self.turn_to_bits()?;
                self.decode(usize::MAX)?
            }
            other => other?,
        };
        let Some(batch) = batch else { return self.shown.iter().try_for_each(ShownRows::finish).map(|()| None) };
        self.done += batch.num_rows();
        let batch = match (&mut self.shown, &mut self.live) {
            (Some(shown), _) => shown.take(batch, self.of_row.as_deref())?,
            (None, Some(live)) => live.filter(&batch)?,
            (None, None) => batch,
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
                if dictionaries::parts(array).is_some() {
                    return Ok(Arc::clone(array));
                }
                let mut changed = ColumnReading::default();
                let mut settled = settled(array, field.data_type(), &self.clock, &mut changed.shortened)?;
                if self.high_bits.is_some() {
                    settled = stray_strings::decoded(&settled, &mut changed.replaced)?;
                }
                self.adapted.count_changed(index, &changed);
                padding.trim(settled).map_err(DecodeFailure::from)
            })
            .collect::<Result<_, _>>()?;
        let batch = dictionaries::batch(&self.schema, arrays, batch.num_rows())?;
        let batch = self.adapted.apply(&batch)?;
        if self.refuses_old_days {
            iceberg::refuse_old_days(&batch)?;
        }
        Ok(Some(batch))
    }

    fn decode(&mut self, most: usize) -> Result<Option<RecordBatch>, DecodeFailure> {
        let rows = self.sizer.rows().min(most);
        let next = guarded(|| {
            let low = self.batches.next_batch(rows).transpose();
            let high = self.high_bits.as_mut().and_then(|high| high.next_batch(rows).transpose());
            let batch = match (low, high) {
                (Some(low), Some(high)) => Some(low.and_then(|low| stray_strings::joined(&low, &high?))),
                (all, _) => all,
            };
            batch.transpose()
        });
        let batch = next.map_err(|failure| self.watched.cause_of(failure))?;
        Ok(batch.inspect(|batch| self.sizer.measure(batch)))
    }

    /// Goes on from the current row with two decoders (see `stray_strings`).
    fn turn_to_bits(&mut self) -> Result<(), DecodeFailure> {
        self.selection.keyed.clear();
        self.chunks = open(self.watched.clone(), StringBits::Low)?.chunks;
        self.batches = OrcBatches::new(self.chunks.clone(), self.selection.clone());
        let high = open(self.watched.clone(), StringBits::High)?.chunks;
        self.high_bits = Some(OrcBatches::new(high, self.selection.clone()));
        let mut left = self.done;
        while left > 0
            && let Some(batch) = self.decode(left)?
        {
            left -= batch.num_rows();
        }
        Ok(())
    }
}

fn selected(all: &[StripeRows], stripes: Option<(u32, u32)>) -> Result<Range<usize>, DecodeFailure> {
    let Some((first, number)) = stripes else { return Ok(0..all.len()) };
    let (first, end) = (first as usize, first as usize + number as usize);
    if end > all.len() {
        return Err(DecodeFailure::Damaged(format!("it has {} stripes, and {end} were planned", all.len())));
    }
    Ok(first..end)
}

#[cfg(test)]
mod tests {
    use arrow::array::AsArray;
    use skein_model::types::DataType;

    use super::*;

    #[test]
    fn invalid_utf8_in_a_later_stripes_dictionary_is_replaced_and_counted() {
        let file = std::fs::File::open(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/stray.orc")).unwrap();
        let file = Opened::local(file).unwrap();
        let columns = [SourceColumn { name: "word".to_owned(), data_type: DataType::String, partition: false }];
        let format = OrcFormat::default();
        let mut reader = OrcReader::open(file, &columns, &format, None, 16, TextForm::Dictionary, None).unwrap();
        for (word, is_keyed) in [("tea", true), ("caf\u{fffd}", false)] {
            let batch = reader.next_batch().unwrap().unwrap();
            assert_eq!(dictionaries::parts(batch.column(0)).is_some(), is_keyed);
            let words = dictionaries::unpack(batch.column(0)).unwrap();
            assert_eq!(words.as_string::<i32>().iter().collect::<Vec<_>>(), [Some(word); 4]);
        }
        assert!(reader.next_batch().unwrap().is_none());
        assert_eq!(reader.unparsable()[0].replaced, 4);
    }
}
