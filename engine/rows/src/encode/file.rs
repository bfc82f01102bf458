//! A Parquet file: row groups of column chunks, and the footer.
//!
//! In: batches. Out: the file's bytes, in a sink. Holds: when a row group is full. Not here: how a chunk is made (`chunk`).

use std::io::Write;
use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch};
use arrow::datatypes::{DataType, Field, SchemaRef};
use parquet::arrow::ArrowSchemaConverter;
use parquet::arrow::arrow_writer::{ArrowColumnWriter, ArrowRowGroupWriterFactory, compute_leaves};
use parquet::basic::{LogicalType, Type as PhysicalType};
use parquet::column::writer::ColumnCloseResult;
use parquet::errors::{ParquetError, Result};
use parquet::file::properties::{EnabledStatistics, WriterProperties, WriterPropertiesPtr};
use parquet::file::writer::SerializedFileWriter;
use parquet::schema::types::{ColumnPath, SchemaDescPtr, SchemaDescriptor, Type, TypePtr};
use skein_model::plan::PlanTarget;
use skein_model::plan::write_properties::WriteProperties;
use twox_hash::XxHash3_128;

use super::carried::{CarriedChunk, CarriedGroup, is_stored_alike};
use super::chunk::{Chunk, ChunkOptions};
use super::levels::{for_each_leaf, leaf_types};
use super::nans::NanCounts;
use super::values::Physical;
use super::{Codec, PAGE_VALUES};
use crate::batch_size::value_bytes;
use crate::dictionaries;
use crate::held::{GroupFingerprint, HeldColumn};

/// Rows of a row group: what other engines' defaults are about, and what bounds the work that is lost on a reader's miss.
const GROUP_ROWS: usize = 1024 * 1024;
/// The same in a sorted table, where the bounds of a group let readers skip it.
const SORTED_GROUP_ROWS: usize = 512 * 1024;
/// Rows of a page in a sorted table, which has page indexes.
const SORTED_PAGE_ROWS: usize = 32 * 1024;
/// A Bloom filter has room for at least so many values.
const LEAST_BLOOM_VALUES: usize = 1024;
/// Encoded bytes of a row group, which wait in memory until it is complete.
const GROUP_BYTES: usize = 32 * 1024 * 1024;
/// A carried row group that is given up after so many bytes ends there, so that its columns are never all encoded in memory.
const GIVEN_UP_GROUP_BYTES: usize = 8 * 1024 * 1024;
/// Chunks of a column that try no dictionary after one did not pay.
const CHUNKS_AFTER_REFUSAL: usize = 7;

/// The last chunk of a column in which a dictionary did not pay.
#[derive(Debug, Clone, Copy, Default)]
struct DictionaryRefusal {
    rows: usize,
    chunks_left: usize,
}

/// What all files of a batch have in common.
#[derive(Debug, Clone)]
pub struct FileFormat {
    arrow: SchemaRef,
    root: TypePtr,
    schema: SchemaDescPtr,
    properties: WriterPropertiesPtr,
    /// The first leaf of each top-level column, and then the number of leaves.
    first_leaves: Vec<usize>,
    /// By leaf.
    refusals: Vec<DictionaryRefusal>,
    expected_rows: usize,
    /// Rows that a row group is known to reach, or zero. `expected_rows` can be several times too high.
    known_group_rows: usize,
    group_rows: usize,
    group_bytes: usize,
    page_rows: usize,
}

impl FileFormat {
    /// Files of batches of `schema`, whose field ids are in its metadata; they have about `expected_rows` rows.
    ///
    /// # Errors
    /// A type has no form in Parquet.
    pub fn new(schema: &SchemaRef, codec: &Codec, expected_rows: u64) -> Result<Self> {
        let converted = ArrowSchemaConverter::new().schema_root("table").convert(schema)?;
        let converted = SchemaDescriptor::new(with_uuids(&converted.root_schema_ptr())?);
        let properties = WriterProperties::builder()
            .set_created_by(concat!("skein version ", env!("CARGO_PKG_VERSION")).to_owned())
            .set_compression(codec.compression())
            .set_statistics_enabled(EnabledStatistics::Chunk)
            .set_offset_index_disabled(true)
            .build();
        let roots: Vec<usize> = (0..converted.num_columns()).map(|leaf| converted.get_column_root_idx(leaf)).collect();
        let first_leaf = |column: usize| roots.partition_point(|root| *root < column);
        Ok(Self {
            arrow: Arc::clone(schema),
            first_leaves: (0..=schema.fields().len()).map(first_leaf).collect(),
            root: converted.root_schema_ptr(),
            refusals: vec![DictionaryRefusal::default(); converted.num_columns()],
            schema: Arc::new(converted),
            properties: Arc::new(properties),
            expected_rows: usize::try_from(expected_rows).unwrap_or(GROUP_ROWS).min(GROUP_ROWS),
            known_group_rows: 0,
            group_rows: GROUP_ROWS,
            group_bytes: GROUP_BYTES,
            page_rows: usize::MAX,
        })
    }

    /// The same as the table's sort order and properties want it.
    pub fn of_table(mut self, target: &PlanTarget) -> Self {
        let wanted = WriteProperties(&target.properties);
        if let Some(bytes) = wanted.row_group_bytes() {
            (self.group_rows, self.group_bytes) = (usize::MAX, bytes);
        } else if !target.sort.is_empty() {
            self.group_rows = SORTED_GROUP_ROWS;
        }
        self.expected_rows = self.expected_rows.min(self.group_rows);
        let mut properties = WriterProperties::clone(&self.properties).into_builder();
        let path_of = |column: &str| {
            let position = target.columns.iter().position(|planned| planned.name == column)?;
            Some(ColumnPath::new(vec![self.arrow.field(position).name().clone()]))
        };
        // Readers find pages by the bounds of the sort columns, and the same rows in the others by their offsets.
        for path in target.sort.iter().filter_map(|term| path_of(&term.column)) {
            properties = properties
                .set_offset_index_disabled(false)
                .set_column_statistics_enabled(path, EnabledStatistics::Page);
            self.page_rows = SORTED_PAGE_ROWS;
        }
        for (column, probability) in wanted.bloom_filters() {
            let Some(path) = path_of(column) else { continue };
            properties = properties
                .set_column_bloom_filter_fpp(path.clone(), probability)
                .set_column_bloom_filter_ndv(path, self.expected_rows.max(LEAST_BLOOM_VALUES) as u64);
        }
        Self { properties: Arc::new(properties.build()), ..self }
    }

    /// The same for an input of so many rows and compressed bytes, all of which go into one file. Only then is a dictionary kept
    /// that needs more than a page of rows to pay. Call it after [`Self::of_table`].
    pub fn with_known_input(self, rows: u64, bytes: u64) -> Self {
        let rows = rows.min(rows.saturating_mul(self.group_bytes as u64) / bytes.max(1));
        Self { known_group_rows: usize::try_from(rows).unwrap_or(usize::MAX), ..self }
    }

    /// Whether a file with this root has the format's columns, with their names, field ids, types and levels.
    pub fn has_schema(&self, root: &Type) -> bool {
        root.get_fields() == self.root.get_fields()
    }

    /// Whether `column` can have the chunks of `held`, provided that they were decoded to its values.
    pub fn can_carry(&self, column: usize, held: &HeldColumn) -> bool {
        let mut leaves = self.leaves_of(column).zip(leaf_types(self.arrow.field(column).data_type()));
        is_stored_alike(&held.stored, &self.root.get_fields()[column])
            && leaves.all(|(leaf, arrow)| Physical::of(&self.schema.columns()[leaf], arrow).is_some())
    }

    fn leaves_of(&self, column: usize) -> Range<usize> {
        self.first_leaves[column]..self.first_leaves[column + 1]
    }

    /// The chunks of a top-level column; nothing if the `parquet` crate has to encode it.
    fn new_chunks(&mut self, column: usize, least_rows: usize) -> Option<Box<[Chunk]>> {
        let arrow = Arc::clone(&self.arrow);
        let leaves = self.leaves_of(column).zip(leaf_types(arrow.field(column).data_type()));
        leaves.map(|(leaf, arrow)| self.new_chunk(leaf, arrow, least_rows)).collect()
    }

    /// A chunk of `leaf` that will have at least `least_rows` rows; nothing if the `parquet` crate has to encode it.
    fn new_chunk(&mut self, leaf: usize, arrow: &DataType, least_rows: usize) -> Option<Chunk> {
        let column = self.schema.columns().get(leaf)?;
        let is_indexed = self.properties.bloom_filter_properties(column.path()).is_some()
            || self.properties.statistics_enabled(column.path()) == EnabledStatistics::Page;
        if is_indexed {
            return None;
        }
        let refusal = &mut self.refusals[leaf];
        // Values repeat more often in a larger chunk.
        let tries_dictionary = refusal.chunks_left == 0 || least_rows > 2 * refusal.rows;
        refusal.chunks_left = if tries_dictionary { 0 } else { refusal.chunks_left - 1 };
        let expected_rows = self.expected_rows.min(self.known_group_rows.max(PAGE_VALUES));
        let options = ChunkOptions { leaf, tries_dictionary, expected_rows, page_rows: self.page_rows };
        Chunk::new(column, arrow, options)
    }

    pub(super) fn begin<W: Write + Send>(&self, sink: W) -> Result<SerializedFileWriter<W>> {
        SerializedFileWriter::new(sink, Arc::clone(&self.root), Arc::clone(&self.properties))
    }
}

/// Annotates the columns of type `uuid`, which Arrow has as 16 plain bytes.
fn with_uuids(of: &TypePtr) -> Result<TypePtr> {
    let info = of.get_basic_info();
    match &**of {
        Type::GroupType { fields, .. } => {
            let fields = fields.iter().map(with_uuids).collect::<Result<_>>()?;
            Ok(Arc::new(Type::GroupType { basic_info: info.clone(), fields }))
        }
        Type::PrimitiveType { type_length: 16, .. } if info.logical_type_ref().is_none() => {
            Type::primitive_type_builder(info.name(), PhysicalType::FIXED_LEN_BYTE_ARRAY)
                .with_length(16)
                .with_logical_type(Some(LogicalType::Uuid))
                .with_repetition(info.repetition())
                .with_id(info.has_id().then(|| info.id()))
                .build()
                .map(Arc::new)
        }
        Type::PrimitiveType { .. } => Ok(Arc::clone(of)),
    }
}

/// How a top-level column is encoded.
enum Column {
    /// A chunk for each leaf.
    Here(Box<[Chunk]>),
    /// By the `parquet` crate: a writer for each leaf.
    There(Vec<ArrowColumnWriter>),
    /// Not at all: each leaf has the bytes of a source's chunk.
    Carried(Vec<CarriedChunk>),
}

/// Encodes one file.
pub struct FileEncoder<W: Write + Send> {
    file: SerializedFileWriter<W>,
    others: ArrowRowGroupWriterFactory,
    group: Vec<Column>,
    /// Present while the open row group has carried columns.
    carried: Option<Arc<CarriedGroup>>,
    group_rows: usize,
    groups: usize,
    rows: u64,
    nans: NanCounts,
}

impl<W: Write + Send> FileEncoder<W> {
    /// Begins a file in `sink`.
    ///
    /// # Errors
    /// The sink refuses.
    pub fn new(sink: W, format: &FileFormat) -> Result<Self> {
        let file = format.begin(sink)?;
        let others = ArrowRowGroupWriterFactory::new(&file, Arc::clone(&format.arrow));
        Ok(Self {
            file,
            others,
            group: Vec::new(),
            carried: None,
            group_rows: 0,
            groups: 0,
            rows: 0,
            nans: NanCounts::new(&format.schema),
        })
    }

    /// Rows so far.
    pub fn rows(&self) -> u64 {
        self.rows
    }

    /// Bytes that the file would have if it ended here, about.
    pub fn bytes(&self) -> usize {
        self.file.bytes_written() + self.waiting_bytes()
    }

    /// Bytes of memory that hold what is encoded but not written, about.
    pub fn waiting_bytes(&self) -> usize {
        let of = |column: &Column| match column {
            Column::Here(chunks) => chunks.iter().map(Chunk::bytes).sum::<usize>(),
            Column::There(leaves) => leaves.iter().map(ArrowColumnWriter::memory_size).sum(),
            // The reader's share of the memory covers them.
            Column::Carried(_) => 0,
        };
        self.group.iter().map(of).sum()
    }

    /// Appends all rows of `batch`.
    ///
    /// # Errors
    /// The batch has another shape than the format, or the sink refuses.
    pub fn write(&mut self, batch: &RecordBatch, format: &mut FileFormat, codec: &mut Codec) -> Result<()> {
        self.stop_carrying(format, codec)?;
        // A row group ends between two pieces, so a table that wants small groups needs small pieces.
        let pieces = if format.group_bytes < GROUP_BYTES {
            value_bytes(batch).div_ceil(format.group_bytes.div_ceil(4))
        } else {
            1
        };
        let piece_rows = batch.num_rows().div_ceil(pieces.max(1)).max(1);
        for start in (0..batch.num_rows()).step_by(piece_rows) {
            self.write_piece(&batch.slice(start, piece_rows.min(batch.num_rows() - start)), format, codec)?;
        }
        Ok(())
    }

    /// Appends the rows of `group` from `first_row` on, which `batch` has with all columns. After the group's last row, returns the
    /// [fingerprint](GroupFingerprint) of its carried chunks. A group that is interrupted by any other call is encoded after all.
    ///
    /// # Errors
    /// As [`Self::write`].
    pub fn carry(
        &mut self,
        batch: &RecordBatch,
        group: &Arc<CarriedGroup>,
        first_row: usize,
        format: &mut FileFormat,
        codec: &mut Codec,
    ) -> Result<Option<u128>> {
        if first_row == 0 {
            self.flush(format, codec)?;
            self.carried = Some(Arc::clone(group));
        }
        if self.group_rows != first_row || !self.carried.as_ref().is_some_and(|open| Arc::ptr_eq(open, group)) {
            return self.write(batch, format, codec).map(|()| None);
        }
        self.append(batch, format, codec)?;
        let is_complete = |column: &Column| match column {
            Column::Carried(chunks) => chunks.iter().all(CarriedChunk::is_complete),
            Column::Here(_) | Column::There(_) => true,
        };
        if self.group_rows != group.held.rows || !self.group.iter().all(is_complete) {
            return Ok(None);
        }
        self.end_group(None, format, codec).map(Some)
    }

    /// Whether it is within a row group that has carried columns.
    pub fn is_carrying(&self) -> bool {
        self.carried.is_some()
    }

    /// Encodes the rows so far of the carried columns, and releases their held bytes.
    ///
    /// # Errors
    /// As [`Self::write`].
    pub fn stop_carrying(&mut self, format: &mut FileFormat, codec: &mut Codec) -> Result<()> {
        let Some(group) = self.carried.take() else { return Ok(()) };
        if group.held.chunks.bytes().saturating_mul(self.group_rows) / group.held.rows >= GIVEN_UP_GROUP_BYTES {
            return self.end_group(Some(&group), format, codec).map(drop);
        }
        for column in group.columns.keys() {
            self.group[*column] = encode_held(&group, *column, self.group_rows, format, codec)?;
        }
        Ok(())
    }

    fn write_piece(&mut self, batch: &RecordBatch, format: &mut FileFormat, codec: &mut Codec) -> Result<()> {
        self.append(batch, format, codec)?;
        if self.group_rows >= format.group_rows || self.waiting_bytes() >= format.group_bytes {
            self.flush(format, codec)?;
        }
        Ok(())
    }

    fn append(&mut self, batch: &RecordBatch, format: &mut FileFormat, codec: &mut Codec) -> Result<()> {
        if batch.num_columns() != format.arrow.fields().len() {
            return Err(ParquetError::General(format!("{} columns were given", batch.num_columns())));
        }
        if self.group.is_empty() {
            self.group = self.new_group(format, batch.num_rows())?;
        }
        for ((column, array), field) in self.group.iter_mut().zip(batch.columns()).zip(format.arrow.fields()) {
            match column {
                Column::Here(chunks) => append_to_chunks(chunks, field, array, codec)?,
                Column::Carried(chunks) => {
                    let mut chunks = chunks.iter_mut();
                    for_each_leaf(field, array, &mut |leaf| {
                        chunks.next().expect("each leaf of the field has a chunk").add(leaf)
                    })?;
                }
                Column::There(leaves) => {
                    for (leaf, values) in leaves.iter_mut().zip(compute_leaves(field, &dictionaries::unpack(array)?)?) {
                        leaf.write(&values)?;
                    }
                }
            }
        }
        self.nans.add(batch);
        self.group_rows += batch.num_rows();
        self.rows += batch.num_rows() as u64;
        Ok(())
    }

    /// Writes what waits as a row group, for memory's sake.
    ///
    /// # Errors
    /// The sink refuses.
    pub fn flush(&mut self, format: &mut FileFormat, codec: &mut Codec) -> Result<()> {
        self.stop_carrying(format, codec)?;
        if !self.group.is_empty() {
            self.end_group(None, format, codec)?;
        }
        Ok(())
    }

    /// Writes what waits and the footer; gives the sink back.
    ///
    /// # Errors
    /// The sink refuses.
    pub fn finish(mut self, format: &mut FileFormat, codec: &mut Codec) -> Result<W> {
        self.flush(format, codec)?;
        if let Some(counts) = self.nans.entry(&format.schema) {
            self.file.append_key_value_metadata(counts);
        }
        self.file.into_inner()
    }

    fn new_group(&self, format: &mut FileFormat, least_rows: usize) -> Result<Vec<Column>> {
        let mut columns = Vec::new();
        // Made for all leaves at once, and only if one of them is needed.
        let mut others = None;
        for (at, field) in Arc::clone(&format.arrow).fields().iter().enumerate() {
            let leaves = format.leaves_of(at);
            if let Some(stored) = self.carried.as_ref().and_then(|group| group.leaves(at)) {
                let chunks = leaves.zip(leaf_types(field.data_type())).zip(stored).map(|((leaf, arrow), stored)| {
                    CarriedChunk::new(leaf, &format.schema.columns()[leaf], arrow, stored)
                });
                columns.push(Column::Carried(chunks.collect::<Result<_>>()?));
                continue;
            }
            columns.push(match format.new_chunks(at, least_rows) {
                Some(chunks) => Column::Here(chunks),
                None => {
                    if others.is_none() {
                        others = Some(
                            self.others.create_column_writers(self.groups)?.into_iter().map(Some).collect::<Vec<_>>(),
                        );
                    }
                    let writers =
                        others.iter_mut().flatten().skip(leaves.start).take(leaves.len()).filter_map(Option::take);
                    Column::There(writers.collect())
                }
            });
        }
        Ok(columns)
    }

    /// Writes the open row group, and encodes the columns of a group that is `given_up` one by one. Returns the fingerprint of the
    /// carried chunks.
    fn end_group(
        &mut self,
        given_up: Option<&CarriedGroup>,
        format: &mut FileFormat,
        codec: &mut Codec,
    ) -> Result<u128> {
        let carried = self.carried.take();
        let mut fingerprint = GroupFingerprint::default();
        let mut group = self.file.next_row_group()?;
        // Bounds leave NaN out, so DuckDB and pyarrow would skip its rows. The count of nulls goes too: with it, a manifest would take
        // the chunk for one without numbers, and have the bounds of the others.
        let mut has_nan = self.nans.seen();
        let mut drop_misleading = |close: &mut ColumnCloseResult| -> Result<()> {
            if has_nan.next() == Some(true) {
                close.metadata = close.metadata.clone().into_builder().clear_statistics().build()?;
                close.column_index = None;
            }
            Ok(())
        };
        for (position, mut column) in self.group.drain(..).enumerate() {
            if let (Column::Carried(_), Some(given_up)) = (&column, given_up) {
                column = encode_held(given_up, position, self.group_rows, format, codec)?;
            }
            match column {
                Column::Here(chunks) => {
                    for mut chunk in chunks {
                        if chunk.refuses_dictionary(codec)? {
                            format.refusals[chunk.leaf()] =
                                DictionaryRefusal { rows: self.group_rows, chunks_left: CHUNKS_AFTER_REFUSAL };
                        }
                        let (bytes, mut close) = chunk.finish(codec)?;
                        drop_misleading(&mut close)?;
                        group.append_column(&bytes, close)?;
                    }
                }
                Column::There(leaves) => {
                    for leaf in leaves {
                        let mut chunk = leaf.close()?;
                        drop_misleading(chunk.close_mut())?;
                        chunk.append_to_row_group(&mut group)?;
                    }
                }
                Column::Carried(chunks) => {
                    let held = &carried.as_ref().expect("carried columns have a group").held.chunks;
                    for chunk in chunks {
                        let leaf = chunk.leaf;
                        let mut close = chunk.finish(self.group_rows)?;
                        drop_misleading(&mut close)?;
                        let content = XxHash3_128::oneshot(&held.rest(close.metadata.byte_range().0)?);
                        fingerprint.add(leaf, &close.metadata, content);
                        group.append_column(held, close)?;
                    }
                }
            }
        }
        group.close()?;
        self.groups += 1;
        self.group_rows = 0;
        Ok(fingerprint.finish())
    }
}

/// The first `rows` of a carried `column`, encoded from its held bytes.
fn encode_held(
    group: &CarriedGroup,
    column: usize,
    rows: usize,
    format: &mut FileFormat,
    codec: &mut Codec,
) -> Result<Column> {
    let differs = || ParquetError::General("a held row group cannot be decoded as before".to_owned());
    let mut chunks = format.new_chunks(column, rows).ok_or_else(differs)?;
    let mut batches = group.decode(column, &format.schema, format.arrow.fields())?;
    let mut left = rows;
    while left > 0 {
        let batch = batches.next_batch()?.ok_or_else(differs)?;
        left = left.checked_sub(batch.num_rows()).ok_or_else(differs)?;
        append_to_chunks(&mut chunks, format.arrow.field(column), batch.column(0), codec)?;
    }
    Ok(Column::Here(chunks))
}

fn append_to_chunks(chunks: &mut [Chunk], field: &Field, array: &ArrayRef, codec: &mut Codec) -> Result<()> {
    let mut chunks = chunks.iter_mut();
    for_each_leaf(field, array, &mut |leaf| {
        chunks.next().expect("each leaf of the field has a chunk").append(leaf, codec)
    })
}
