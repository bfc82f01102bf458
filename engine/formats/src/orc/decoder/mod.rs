//! Decodes the stripes of an ORC file into record batches.
//!
//! `orc-rust` reads its streams one byte at a time and expands every dictionary. Top-level integers, dates, decimals and strings
//! are therefore decoded in `columns`. The library decodes all other columns, and it finds and decompresses all streams.

mod columns;
pub(super) mod runs;
mod streams;
#[cfg(test)]
mod tests;

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, RecordBatchOptions};
use arrow::datatypes::{Field, Fields, Schema};
use arrow::error::ArrowError;
use orc_rust::array_decoder::{ArrayBatchDecoder, array_decoder_factory};
use orc_rust::error::OrcError;
use orc_rust::projection::ProjectionMask;
use orc_rust::reader::ChunkReader;
use orc_rust::reader::metadata::FileMetadata;
use orc_rust::stripe::Stripe;
use skein_engine_rows::dictionaries::TextForm;

use columns::FlatColumn;

/// The part of a file that is decoded.
#[derive(Clone)]
pub(super) struct OrcSelection {
    pub(super) metadata: Arc<FileMetadata>,
    pub(super) mask: ProjectionMask,
    /// The columns of `mask`.
    pub(super) fields: Fields,
    /// The positions in `fields` of the columns that may keep their dictionaries, ascending.
    pub(super) keyed: Vec<usize>,
    pub(super) stripes: Range<usize>,
}

enum ColumnDecoder {
    Own(Box<FlatColumn>),
    Library(Box<dyn ArrayBatchDecoder>),
}

/// The record batches of a selection. None of them spans stripes.
pub(super) struct OrcBatches<R> {
    file: R,
    /// It has the stripes that are not begun yet.
    selection: OrcSelection,
    columns: Vec<ColumnDecoder>,
    rows_left_in_stripe: usize,
}

impl<R: ChunkReader> OrcBatches<R> {
    pub(super) fn new(file: R, selection: OrcSelection) -> Self {
        Self { file, selection, columns: Vec::new(), rows_left_in_stripe: 0 }
    }

    /// The next batch of at most `most` rows.
    pub(super) fn next_batch(&mut self, most: usize) -> Result<Option<RecordBatch>, ArrowError> {
        while self.rows_left_in_stripe == 0 {
            // The streams of two stripes need not be in memory at once.
            self.columns.clear();
            let Some(number) = self.selection.stripes.next() else { return Ok(None) };
            self.begin_stripe(number)?;
        }
        let rows = self.rows_left_in_stripe.min(most);
        self.rows_left_in_stripe -= rows;

        let mut fields = Vec::with_capacity(self.columns.len());
        let mut arrays: Vec<ArrayRef> = Vec::with_capacity(self.columns.len());
        for (column, field) in self.columns.iter_mut().zip(&self.selection.fields) {
            let array = match column {
                ColumnDecoder::Own(column) => column.next_array(rows)?,
                ColumnDecoder::Library(column) => column.next_batch(rows, None).map_err(|error| match error {
                    OrcError::OffsetOverflow { .. } => columns::too_many_bytes(),
                    other => other.into(),
                })?,
            };
            fields.push(Field::new(field.name(), array.data_type().clone(), true));
            arrays.push(array);
        }
        let options = RecordBatchOptions::new().with_row_count(Some(rows));
        RecordBatch::try_new_with_options(Arc::new(Schema::new(fields)), arrays, &options).map(Some)
    }

    fn begin_stripe(&mut self, number: usize) -> Result<(), ArrowError> {
        let OrcSelection { metadata, mask, fields, keyed, .. } = &self.selection;
        let projected = metadata.root_data_type().project(mask);
        let stripe = Stripe::new(&mut self.file, metadata, &projected, &metadata.stripe_metadatas()[number])?;
        for (position, (column, field)) in stripe.columns().iter().zip(fields).enumerate() {
            let texts = if keyed.binary_search(&position).is_ok() { TextForm::Dictionary } else { TextForm::Plain };
            self.columns.push(match FlatColumn::of(&stripe, position, field.data_type(), texts)? {
                Some(own) => ColumnDecoder::Own(Box::new(own)),
                None => {
                    columns::check_decimals(&stripe, position)?;
                    ColumnDecoder::Library(array_decoder_factory(column, field.data_type(), &stripe)?)
                }
            });
        }
        self.rows_left_in_stripe = stripe.number_of_rows();
        Ok(())
    }
}
