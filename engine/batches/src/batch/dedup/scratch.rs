//! Scratch files between the stages of a plan: Parquet, written once, read by any node.
//!
//! In: batches of one of two schemas. Out: staged files, and these batches again. Holds: both schemas. Not here: what the
//! columns mean (`identity`, `duplicate_rows`).

use std::ops::RangeInclusive;
use std::sync::Arc;

use arrow::array::{AsArray, RecordBatch};
use arrow::datatypes::{DataType, Field, Schema, SchemaRef};
use bytes::Bytes;
use parquet::arrow::ArrowWriter;
use parquet::arrow::arrow_reader::ParquetRecordBatchReaderBuilder;
use parquet::arrow::arrow_writer::{ArrowRowGroupWriterFactory, compute_leaves};
use parquet::basic::{Compression, Encoding};
use parquet::column::page::{CompressedPage, Page, PageWriter};
use parquet::column::writer::ColumnCloseResult;
use parquet::errors::ParquetError;
use parquet::file::metadata::{ColumnChunkMetaData, RowGroupMetaData};
use parquet::file::properties::{EnabledStatistics, WriterProperties};
use parquet::file::statistics::Statistics;
use parquet::file::writer::{SerializedFileWriter, SerializedPageWriter, TrackedWrite};
use parquet::schema::types::ColumnDescPtr;
use skein_engine_storage::failure::{OrFailure, of_error};
use skein_engine_storage::files::{StagedWriter, Unsynced};
use skein_model::data_plane::{Failure, StagedFile, StagedKind};
use skein_model::problem::Code;

use super::identity::HASH_BYTES;
use crate::batch::work::Work;

/// Rows of a record batch read from scratch.
const READ_ROWS: usize = 4 * 1024;
/// Hashes in a page.
const PAGE_HASHES: usize = 16 * 1024;

/// Duplicate rows: file, row, rule.
pub(crate) fn duplicates_schema() -> SchemaRef {
    Arc::new(Schema::new(vec![
        Field::new("file", DataType::UInt32, false),
        Field::new("row", DataType::UInt64, false),
        Field::new("rule", DataType::UInt32, false),
    ]))
}

/// The bounds of a row group of duplicate rows.
pub(crate) struct DuplicateBounds {
    pub(crate) files: RangeInclusive<u32>,
    pub(crate) rows: RangeInclusive<u64>,
}

impl DuplicateBounds {
    /// The files of earlier releases have none.
    pub(crate) fn of(group: &RowGroupMetaData) -> Option<Self> {
        let Statistics::Int32(files) = group.columns().first()?.statistics()? else { return None };
        let Statistics::Int64(rows) = group.columns().get(1)?.statistics()? else { return None };
        Some(Self {
            files: files.min_opt()?.cast_unsigned()..=files.max_opt()?.cast_unsigned(),
            rows: rows.min_opt()?.cast_unsigned()..=rows.max_opt()?.cast_unsigned(),
        })
    }
}

/// A scratch file that is written.
pub(crate) struct ScratchWriter {
    writer: SerializedFileWriter<StagedWriter>,
    columns: ArrowRowGroupWriterFactory,
    place: String,
    rows: u64,
}

impl ScratchWriter {
    /// Begins file `number` of the hand-out.
    pub(crate) fn new(work: &Work<'_>, number: u32, schema: &SchemaRef) -> Result<Self, Failure> {
        let place = work.path(number)?;
        let sink = work.files.create_new(&place).or_failure("writing a scratch file", &place)?;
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
        if *schema == duplicates_schema() {
            for column in ["file", "row"] {
                properties = properties.set_column_statistics_enabled(column.into(), EnabledStatistics::Chunk);
            }
        }
        let writer = ArrowWriter::try_new(sink, Arc::clone(schema), Some(properties.build()))
            .and_then(ArrowWriter::into_serialized_writer);
        let (writer, columns) =
            writer.map_err(|error| of_error("writing a scratch file", &place, &error, Code::Internal))?;
        Ok(Self { writer, columns, place, rows: 0 })
    }

    /// Writes `batch` as a row group, so that nothing waits in memory.
    pub(crate) fn write(&mut self, batch: &RecordBatch) -> Result<(), Failure> {
        let written = self.write_group(batch);
        written.map_err(|error| of_error("writing a scratch file", &self.place, &error, Code::Internal))?;
        self.rows += batch.num_rows() as u64;
        Ok(())
    }

    fn write_group(&mut self, batch: &RecordBatch) -> Result<(), ParquetError> {
        let writers = self.columns.create_column_writers(self.writer.flushed_row_groups().len())?;
        let descriptors = self.writer.schema_descr().columns().to_vec();
        let mut group = self.writer.next_row_group()?;
        for (position, (mut writer, descriptor)) in writers.into_iter().zip(descriptors).enumerate() {
            let column = batch.column(position);
            if let Some(hashes) = column.as_fixed_size_binary_opt() {
                let (bytes, closed) = chunk_of_hashes(hashes.value_data().as_chunks().0, descriptor)?;
                group.append_column(&bytes, closed)?;
            } else {
                compute_leaves(batch.schema_ref().field(position), column)?
                    .iter()
                    .try_for_each(|leaf| writer.write(leaf))?;
                writer.close()?.append_to_row_group(&mut group)?;
            }
        }
        group.close().map(drop)
    }

    /// Ends the file. It is durable at once, unless that is left to `unsynced`.
    pub(crate) fn finish(
        self,
        work: &Work<'_>,
        kind: StagedKind,
        unsynced: Option<&mut Unsynced>,
    ) -> Result<StagedFile, Failure> {
        let sink = self.writer.into_inner();
        let sink = sink.map_err(|error| of_error("writing a scratch file", &self.place, &error, Code::Internal))?;
        work.finish_file(sink, &self.place, kind, self.rows, unsynced).or_failure("writing a scratch file", &self.place)
    }
}

/// A column chunk of plain pages. The `parquet` crate's writer would allocate memory for each hash.
fn chunk_of_hashes(
    hashes: &[[u8; HASH_BYTES]],
    column: ColumnDescPtr,
) -> Result<(Bytes, ColumnCloseResult), ParquetError> {
    // The excess is for the pages' headers.
    let mut pages = TrackedWrite::new(Vec::with_capacity(hashes.len() * (HASH_BYTES + 1)));
    for hashes in hashes.chunks(PAGE_HASHES) {
        let page = Page::DataPage {
            buf: Bytes::copy_from_slice(hashes.as_flattened()),
            num_values: hashes.len().try_into()?,
            encoding: Encoding::PLAIN,
            def_level_encoding: Encoding::RLE,
            rep_level_encoding: Encoding::RLE,
            statistics: None,
        };
        SerializedPageWriter::new(&mut pages).write_page(CompressedPage::new(page, size_of_val(hashes)))?;
    }
    let bytes = Bytes::from(pages.into_inner()?);
    let metadata = ColumnChunkMetaData::builder(column)
        .set_encodings(vec![Encoding::PLAIN])
        .set_total_compressed_size(bytes.len().try_into()?)
        .set_total_uncompressed_size(bytes.len().try_into()?)
        .set_num_values(hashes.len().try_into()?)
        .build()?;
    let closed = ColumnCloseResult {
        bytes_written: bytes.len() as u64,
        rows_written: hashes.len() as u64,
        metadata,
        bloom_filter: None,
        column_index: None,
        offset_index: None,
    };
    Ok((bytes, closed))
}

/// Gives each batch of `staged` to `take`.
pub(crate) fn read(
    work: &Work<'_>,
    staged: &StagedFile,
    schema: &SchemaRef,
    take: impl FnMut(&RecordBatch) -> Result<(), Failure>,
) -> Result<(), Failure> {
    read_groups(work, staged, schema, |_| true, take)
}

/// The same for the row groups that are `wanted`.
pub(crate) fn read_groups(
    work: &Work<'_>,
    staged: &StagedFile,
    schema: &SchemaRef,
    wanted: impl Fn(&RowGroupMetaData) -> bool,
    mut take: impl FnMut(&RecordBatch) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let place = &staged.location;
    let file = work.files.open(place).or_failure("reading a scratch file", place)?;
    let lost = |why: &str| crate::batch::failures::undecodable(work.plan(), place, &file, why);
    let builder = ParquetRecordBatchReaderBuilder::try_new(file.clone()).map_err(|error| lost(&error.to_string()))?;
    let mut groups = Vec::new();
    let mut rows = 0_u64;
    for (number, group) in builder.metadata().row_groups().iter().enumerate() {
        if wanted(group) {
            groups.push(number);
        } else {
            rows = rows.wrapping_add(group.num_rows().cast_unsigned());
        }
    }
    file.will_decode(
        groups.iter().map(|group| builder.metadata().row_group(*group)),
        &parquet::arrow::ProjectionMask::all(),
    );
    file.hash_while_reading();
    let batch_rows = skein_engine_rows::batch_size::rows_at_once(builder.metadata(), READ_ROWS);
    let reader = builder.with_row_groups(groups).with_batch_size(batch_rows).build();
    let reader = reader.map_err(|error| lost(&error.to_string()))?;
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
        rows = rows.wrapping_add(batch.num_rows() as u64);
        take(&batch)?;
    }
    // The proof would not notice a damaged hash, row number or bound, because it accounts for any removed row as a duplicate.
    let found = file.hash().or_failure("reading a scratch file", place)?;
    if found != (staged.bytes, staged.content) {
        return Err(lost("it has other bytes than were written"));
    }
    if rows == staged.rows { Ok(()) } else { Err(lost(&format!("it has {rows} rows, {} were recorded", staged.rows))) }
}
