//! Column chunks that go from a source file into a new one as they are stored. Their statistics are computed from the decoded values.

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, StringArray};
use arrow::buffer::NullBuffer;
use arrow::datatypes::{ArrowNativeType, DataType, Decimal128Type, Fields};
use parquet::column::writer::ColumnCloseResult;
use parquet::errors::{ParquetError, Result};
use parquet::file::metadata::{ColumnChunkMetaData, FileMetaData, ParquetMetaData, RowGroupMetaData};
use parquet::schema::types::{ColumnDescPtr, SchemaDescPtr, Type};

use super::bounds::Bounds;
use super::levels::Leaf;
use super::values::{Physical, byte_parts, valid};
use crate::decode::{ParquetBatches, ParquetSelection};
use crate::dictionaries;
use crate::held::{HeldChunks, HeldGroup};

/// A held row group, and the columns that a new file takes from it.
#[derive(Debug)]
pub struct CarriedGroup {
    /// The source's row group.
    pub held: Arc<HeldGroup>,
    /// The source column's name, by the position of the column in the new file.
    pub columns: BTreeMap<usize, String>,
}

impl CarriedGroup {
    /// The chunks of the new file's `column`, if it is carried.
    pub(super) fn leaves(&self, column: usize) -> Option<&[ColumnChunkMetaData]> {
        Some(&self.held.columns.get(self.columns.get(&column)?)?.leaves)
    }

    /// Decodes one carried column again, as a reader of a file with this `schema` and these `fields` would.
    pub(super) fn decode(
        &self,
        position: usize,
        schema: &SchemaDescPtr,
        fields: &Fields,
    ) -> Result<ParquetBatches<HeldChunks>> {
        let mut stored = self.leaves(position).into_iter().flatten();
        let mut group = RowGroupMetaData::builder(Arc::clone(schema)).set_num_rows(self.held.rows.try_into()?);
        for (leaf, column) in schema.columns().iter().enumerate() {
            let is_wanted = schema.get_column_root_idx(leaf) == position;
            let chunk = match if is_wanted { stored.next() } else { None } {
                Some(stored) => as_chunk_of(column, stored)?,
                None => ColumnChunkMetaData::builder(Arc::clone(column)).build()?,
            };
            group = group.add_column_metadata(chunk);
        }
        let about = FileMetaData::new(1, self.held.rows.try_into()?, None, None, Arc::clone(schema), None);
        let selection = ParquetSelection {
            metadata: Arc::new(ParquetMetaData::new(about, vec![group.build()?])),
            fields: fields.clone(),
            groups: vec![0],
            keyed: vec![position],
            positions: vec![position],
            batch_rows: self.held.batch_rows,
        };
        Ok(ParquetBatches::new(self.held.chunks.clone(), selection, 0))
    }
}

/// Whether pages of the `stored` type have the levels and the physical values of the `wanted` one.
pub(super) fn is_stored_alike(stored: &Type, wanted: &Type) -> bool {
    let has_same_parts = match (stored, wanted) {
        (Type::GroupType { fields: stored, .. }, Type::GroupType { fields: wanted, .. }) => {
            stored.len() == wanted.len() && stored.iter().zip(wanted).all(|(one, other)| is_stored_alike(one, other))
        }
        (
            Type::PrimitiveType { physical_type, type_length, .. },
            Type::PrimitiveType { physical_type: wanted_type, type_length: wanted_length, .. },
        ) => physical_type == wanted_type && (*wanted_length <= 0 || type_length == wanted_length),
        _ => false,
    };
    has_same_parts && stored.get_basic_info().repetition() == wanted.get_basic_info().repetition()
}

/// The pages of `stored` as a chunk of another file's `column`.
fn as_chunk_of(column: &ColumnDescPtr, stored: &ColumnChunkMetaData) -> Result<ColumnChunkMetaData> {
    ColumnChunkMetaData::builder(Arc::clone(column))
        .set_compression(stored.compression())
        .set_encodings_mask(*stored.encodings_mask())
        .set_page_encoding_stats(stored.page_encoding_stats().cloned().unwrap_or_default())
        .set_total_compressed_size(stored.compressed_size())
        .set_total_uncompressed_size(stored.uncompressed_size())
        .set_num_values(stored.num_values())
        .set_dictionary_page_offset(stored.dictionary_page_offset())
        .set_data_page_offset(stored.data_page_offset())
        .build()
}

/// One carried chunk, and the statistics of its rows so far.
pub(super) struct CarriedChunk {
    pub(super) leaf: usize,
    metadata: ColumnChunkMetaData,
    bounds: Bounds,
    values: usize,
    nulls: usize,
    /// The dictionary of the last batch, and which of its strings are in `bounds`.
    dictionary: Option<(StringArray, Vec<bool>)>,
}

impl CarriedChunk {
    pub(super) fn new(
        leaf: usize,
        column: &ColumnDescPtr,
        arrow: &DataType,
        stored: &ColumnChunkMetaData,
    ) -> Result<Self> {
        let (_, bounds) = Physical::of(column, arrow).ok_or_else(|| unfit(arrow))?;
        Ok(Self { leaf, metadata: as_chunk_of(column, stored)?, bounds, values: 0, nulls: 0, dictionary: None })
    }

    /// Whether the rows so far have all values of its pages.
    pub(super) fn is_complete(&self) -> bool {
        usize::try_from(self.metadata.num_values()) == Ok(self.values)
    }

    /// Takes the next rows into the statistics.
    pub(super) fn add(&mut self, leaf: &Leaf<'_>) -> Result<()> {
        let values = leaf.levels.map_or(leaf.array.len(), |levels| levels.len());
        let present = leaf.array.len() - leaf.nulls.map_or(0, NullBuffer::null_count);
        self.values += values;
        self.nulls += values - present;
        self.add_to_bounds(leaf.array, leaf.nulls).ok_or_else(|| unfit(leaf.array.data_type()))
    }

    /// `None` if the array is of another type than the column.
    fn add_to_bounds(&mut self, array: &ArrayRef, nulls: Option<&NullBuffer>) -> Option<()> {
        if let Some(decimals) = array.as_primitive_opt::<Decimal128Type>() {
            let decimals = valid(decimals.values(), nulls);
            match &mut self.bounds {
                Bounds::Wide(range, _) => range.add(decimals.iter().copied()),
                narrow => narrow.add_words(decimals.iter().map(|value| *value as u64)),
            }
            return Some(());
        }
        let is_valid = |row: &usize| nulls.is_none_or(|nulls| nulls.is_valid(*row));
        match (&mut self.bounds, dictionaries::parts(array)) {
            (Bounds::Bytes(range, _), Some((keys, strings))) => {
                self.dictionary.take_if(|(known, _)| !dictionaries::is_same(known, strings));
                let (_, is_seen) = self.dictionary.get_or_insert_with(|| (strings.clone(), vec![false; strings.len()]));
                for key in valid(keys.values(), nulls).iter() {
                    if !is_seen[key.as_usize()] {
                        is_seen[key.as_usize()] = true;
                        range.add(strings.value(key.as_usize()).as_bytes());
                    }
                }
            }
            (Bounds::Bytes(range, _), None) => {
                let (offsets, data) = byte_parts(array)?;
                for row in (0..array.len()).filter(is_valid) {
                    range.add(&data[offsets[row].as_usize()..offsets[row + 1].as_usize()]);
                }
            }
            (Bounds::Bool(range), _) => {
                let booleans = array.as_boolean_opt()?;
                range.add((0..array.len()).filter(is_valid).map(|row| booleans.value(row)));
            }
            (bounds, _) => match array.data_type().primitive_width()? {
                4 => add_words::<u32>(bounds, array, nulls),
                8 => add_words::<u64>(bounds, array, nulls),
                _ => return None,
            },
        }
        Some(())
    }

    /// The chunk's entry in the footer, with the offsets that it has in the source.
    pub(super) fn finish(self, rows: usize) -> Result<ColumnCloseResult> {
        let statistics = self.bounds.statistics(self.nulls as u64, self.metadata.column_descr());
        Ok(ColumnCloseResult {
            bytes_written: self.metadata.byte_range().1,
            rows_written: rows as u64,
            metadata: self.metadata.into_builder().set_statistics(statistics).build()?,
            bloom_filter: None,
            column_index: None,
            offset_index: None,
        })
    }
}

fn add_words<W: ArrowNativeType + Into<u64>>(bounds: &mut Bounds, array: &ArrayRef, nulls: Option<&NullBuffer>) {
    let data = array.to_data();
    bounds.add_words(valid(&data.buffer::<W>(0)[..data.len()], nulls).iter().map(|word| (*word).into()));
}

fn unfit(arrow: &DataType) -> ParquetError {
    ParquetError::General(format!("a carried column cannot be {arrow}"))
}
