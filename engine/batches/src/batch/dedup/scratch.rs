//! Scratch files between the stages of a plan: Parquet, written once, read by any node.
//!
//! In: batches of one of two schemas. Out: staged files, and these batches again. Holds: both schemas. Not here: what the
//! columns mean (`identity`, `duplicate_rows`).

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::{DataType, Field, Schema, SchemaRef};
use parquet::arrow::ArrowWriter;
use parquet::arrow::arrow_reader::ParquetRecordBatchReaderBuilder;
use parquet::basic::{Compression, Encoding};
use parquet::file::properties::{EnabledStatistics, WriterProperties};
use skein_engine_storage::failure::{of_error, of_io};
use skein_engine_storage::files::StagedWriter;
use skein_model::data_plane::{Failure, StagedFile, StagedKind};
use skein_model::problem::Code;

use crate::batch::work::{Counters, Work};

/// Rows of a record batch read from scratch.
const READ_ROWS: usize = 32 * 1024;

/// Duplicate rows: file, row, rule.
pub(crate) fn duplicates_schema() -> SchemaRef {
    Arc::new(Schema::new(vec![
        Field::new("file", DataType::UInt32, false),
        Field::new("row", DataType::UInt64, false),
        Field::new("rule", DataType::UInt32, false),
    ]))
}

/// A scratch file that is written.
pub(crate) struct ScratchWriter {
    writer: ArrowWriter<StagedWriter>,
    place: String,
    rows: u64,
}

impl ScratchWriter {
    /// Begins file `number` of the hand-out.
    pub(crate) fn new(work: &Work<'_>, number: u32, schema: &SchemaRef) -> Result<Self, Failure> {
        let place = work.path(number)?;
        let sink = work.files.create_new(&place).map_err(|error| of_io("writing a scratch file", &place, &error))?;
        let mut properties = WriterProperties::builder()
            .set_dictionary_enabled(false)
            .set_statistics_enabled(EnabledStatistics::None)
            .set_offset_index_disabled(true);
        for field in schema.fields() {
            let column = field.name().as_str().into();
            properties = match field.data_type() {
                // Hashes do not shrink.
                DataType::FixedSizeBinary(_) => properties,
                DataType::Binary => properties.set_column_compression(column, Compression::SNAPPY),
                _ => properties.set_column_encoding(column, Encoding::DELTA_BINARY_PACKED),
            };
        }
        let writer = ArrowWriter::try_new(sink, Arc::clone(schema), Some(properties.build()));
        let writer = writer.map_err(|error| of_error("writing a scratch file", &place, &error, Code::Internal))?;
        Ok(Self { writer, place, rows: 0 })
    }

    /// Writes `batch` as a row group, so that nothing waits in memory.
    pub(crate) fn write(&mut self, batch: &RecordBatch) -> Result<(), Failure> {
        let written = self.writer.write(batch).and_then(|()| self.writer.flush());
        written.map_err(|error| of_error("writing a scratch file", &self.place, &error, Code::Internal))?;
        self.rows += batch.num_rows() as u64;
        Ok(())
    }

    /// Ends the file.
    pub(crate) fn finish(self, work: &Work<'_>, kind: StagedKind) -> Result<StagedFile, Failure> {
        let sink = self.writer.into_inner();
        let sink = sink.map_err(|error| of_error("writing a scratch file", &self.place, &error, Code::Internal))?;
        let (bytes, content) = sink.finish().map_err(|error| of_io("writing a scratch file", &self.place, &error))?;
        Counters::add(&work.counters.bytes_written, bytes);
        Ok(StagedFile {
            location: self.place,
            kind,
            rows: self.rows,
            bytes,
            content,
            partition: Vec::new(),
            adopted: None,
            layout: None,
        })
    }
}

/// Gives each batch of `staged` to `take`.
pub(crate) fn read(
    work: &Work<'_>,
    staged: &StagedFile,
    schema: &SchemaRef,
    mut take: impl FnMut(&RecordBatch) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let place = &staged.location;
    let lost = |why: &str| crate::batch::failures::changed(work.plan(), place, why);
    let file = work.files.open(place).map_err(|error| of_io("reading a scratch file", place, &error))?;
    let reader =
        ParquetRecordBatchReaderBuilder::try_new(file).and_then(|builder| builder.with_batch_size(READ_ROWS).build());
    let reader = reader.map_err(|error| lost(&error.to_string()))?;
    let mut rows = 0;
    for batch in reader {
        work.cancel.check()?;
        let batch = batch.map_err(|error| lost(&error.to_string()))?;
        let same = batch
            .schema()
            .fields()
            .iter()
            .map(|field| field.data_type())
            .eq(schema.fields().iter().map(|field| field.data_type()));
        if !same {
            return Err(lost("it has other columns"));
        }
        rows += batch.num_rows() as u64;
        take(&batch)?;
    }
    if rows == staged.rows { Ok(()) } else { Err(lost(&format!("it has {rows} rows, {} were recorded", staged.rows))) }
}
