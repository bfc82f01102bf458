//! Gives rows the keys by which runs are ordered: their partition, then their place in the sort order.

use std::sync::Arc;

use arrow::array::{ArrayRef, BinaryArray, BinaryBuilder, RecordBatch, UInt32Array};
use arrow::datatypes::SchemaRef;
use arrow::error::ArrowError;
use arrow::row::{RowConverter, Rows, SortField};
use skein_engine_catalogs::iceberg::partition::Partitioner;
use skein_engine_rows::dictionaries;
use skein_engine_storage::failure::internal;
use skein_model::data_plane::Failure;
use skein_model::plan::PlanTarget;

use super::buffer::{OrderedRows, RowBuffer};
use super::run_file::{Block, keyed_schema};
use crate::batch::sorter::Sorter;

pub(crate) fn unsorted(error: ArrowError) -> Failure {
    internal("sorting rows", error)
}

/// Rows with their keys, until they are written.
pub(crate) struct KeyedRows {
    schema: SchemaRef,
    /// The columns that partitions depend on, and a partitioner over these alone.
    partitioner: Option<(Vec<usize>, Partitioner)>,
    sorter: Option<Sorter>,
    buffer: RowBuffer,
    /// The length of the partition's part of each key.
    partition_lengths: Vec<u32>,
}

impl KeyedRows {
    pub(crate) fn new(target: &PlanTarget) -> Result<Self, Failure> {
        let schema = keyed_schema(target);
        Ok(Self {
            buffer: RowBuffer::new(&schema),
            schema,
            partitioner: Partitioner::of(target)?.map(|partitioner| partitioner.reduced()),
            sorter: Sorter::of(target),
            partition_lengths: Vec::new(),
        })
    }

    pub(crate) fn rows(&self) -> usize {
        self.partition_lengths.len()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.buffer.bytes
    }

    pub(crate) fn append(&mut self, rows: &RecordBatch) -> Result<(), Failure> {
        let count = rows.num_rows();
        let partitions = self.partitions(rows)?;
        match &partitions {
            Some(partitions) => self.partition_lengths.extend(partitions.iter().map(|row| row.data().len() as u32)),
            None => self.partition_lengths.resize(self.rows() + count, 0),
        }
        let order = self.sorter.as_ref().map(|sorter| sorter.keys(rows)).transpose().map_err(unsorted)?;
        let keys = joined(partitions.into_iter().chain(order).collect(), count).map_err(unsorted)?;
        let columns = rows.columns().iter().cloned().chain([Arc::new(keys) as ArrayRef]).collect();
        let keyed = dictionaries::batch(&self.schema, columns, count).map_err(unsorted)?;
        self.buffer.append(&keyed).map_err(unsorted)
    }

    /// The rows by key. Equal keys keep their order.
    pub(crate) fn sorted(&self) -> Vec<u32> {
        self.buffer.keys().sorted_rows()
    }

    /// Takes all rows out in `order`, and describes them as blocks of `block_rows` rows.
    pub(crate) fn take(&mut self, order: Vec<u32>, block_rows: usize) -> Result<(OrderedRows, Vec<Block>), Failure> {
        let blocks = order.chunks(block_rows).map(|rows| self.block_of(rows)).collect();
        self.partition_lengths.clear();
        let buffer = std::mem::replace(&mut self.buffer, RowBuffer::new(&self.schema));
        Ok((buffer.into_order(&UInt32Array::from(order)).map_err(unsorted)?, blocks))
    }

    fn partitions(&self, rows: &RecordBatch) -> Result<Option<Rows>, Failure> {
        let Some((columns, partitioner)) = &self.partitioner else { return Ok(None) };
        let rows = rows.project(columns).and_then(|rows| dictionaries::unpack_batch(&rows)).map_err(unsorted)?;
        comparable(&partitioner.values(&rows)?).map(Some).map_err(unsorted)
    }

    fn block_of(&self, rows: &[u32]) -> Block {
        let key = |row: u32| self.buffer.keys().value(row as usize);
        let partition = |row: u32| &key(row)[..self.partition_lengths[row as usize] as usize];
        Block {
            rows: rows.len() as u64,
            first_key: key(rows[0]).to_vec(),
            partition_length: partition(rows[0]).len(),
            is_one_partition: partition(rows[0]) == partition(rows[rows.len() - 1]),
            ..Block::default()
        }
    }
}

/// For each of `rows` rows, its bytes in all `parts`.
fn joined(mut parts: Vec<Rows>, rows: usize) -> Result<BinaryArray, ArrowError> {
    if parts.len() == 1 {
        return parts.remove(0).try_into_binary();
    }
    let mut keys = BinaryBuilder::with_capacity(rows, 16 * rows);
    let mut key = Vec::new();
    for row in 0..rows {
        key.clear();
        parts.iter().for_each(|part| key.extend_from_slice(part.row(row).data()));
        keys.append_value(&key);
    }
    Ok(keys.finish())
}

/// Bytes that compare as the rows of `columns` do.
fn comparable(columns: &[ArrayRef]) -> Result<Rows, ArrowError> {
    let fields = columns.iter().map(|column| SortField::new(column.data_type().clone())).collect();
    RowConverter::new(fields)?.convert_columns(columns)
}
