//! Gives rows the keys by which runs are ordered: their partition, then their place in the sort order.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, BinaryBuilder, RecordBatch};
use arrow::datatypes::SchemaRef;
use arrow::error::ArrowError;
use arrow::row::{RowConverter, Rows, SortField};
use skein_engine_catalogs::iceberg::partition::Partitioner;
use skein_engine_rows::dictionaries;
use skein_engine_storage::failure::internal;
use skein_model::data_plane::Failure;
use skein_model::plan::PlanTarget;

use super::run_file::{Block, keyed_schema};
use crate::batch::write::Sorter;

pub(super) fn unsorted(error: ArrowError) -> Failure {
    internal("sorting rows", error.to_string())
}

pub(super) struct KeyedRows {
    /// With their keys as the last column.
    pub(super) rows: RecordBatch,
    /// The length of the partition's part of each key.
    partition_lengths: Vec<u32>,
}

impl KeyedRows {
    fn key(&self, row: usize) -> &[u8] {
        self.rows.column(self.rows.num_columns() - 1).as_binary::<i32>().value(row)
    }

    pub(super) fn partition(&self, row: usize) -> &[u8] {
        &self.key(row)[..self.partition_lengths[row] as usize]
    }

    /// Describes a block that begins with `row`, and ends in `last_partition`.
    pub(super) fn block_from(&self, row: usize, last_partition: &[u8]) -> Block {
        Block {
            first_key: self.key(row).to_vec(),
            partition_length: self.partition(row).len(),
            is_one_partition: self.partition(row) == last_partition,
            ..Block::default()
        }
    }
}

pub(super) struct RowKeys {
    schema: SchemaRef,
    partitioner: Option<Partitioner>,
    sorter: Option<Sorter>,
}

impl RowKeys {
    pub(super) fn of(target: &PlanTarget) -> Result<Self, Failure> {
        Ok(Self { schema: keyed_schema(target), partitioner: Partitioner::of(target)?, sorter: Sorter::of(target) })
    }

    pub(super) fn added_to(&self, rows: &RecordBatch) -> Result<KeyedRows, Failure> {
        let rows = dictionaries::unpack_batch(rows).map_err(unsorted)?;
        let partitions = self.partitioner.as_ref().map(|partitioner| partitioner.values(&rows)).transpose()?;
        let partitions = partitions.map(|columns| comparable(&columns)).transpose().map_err(unsorted)?;
        let order = self.sorter.as_ref().map(|sorter| sorter.keys(&rows)).transpose().map_err(unsorted)?;
        let mut keys = BinaryBuilder::with_capacity(rows.num_rows(), 16 * rows.num_rows());
        let (mut key, mut partition_lengths) = (Vec::new(), Vec::with_capacity(rows.num_rows()));
        for row in 0..rows.num_rows() {
            key.clear();
            partitions.iter().for_each(|partitions| key.extend_from_slice(partitions.row(row).data()));
            partition_lengths.push(u32::try_from(key.len()).expect("an array has fewer than 2^31 bytes"));
            order.iter().for_each(|order| key.extend_from_slice(order.row(row).data()));
            keys.append_value(&key);
        }
        let columns = rows.columns().iter().cloned().chain([Arc::new(keys.finish()) as ArrayRef]).collect();
        let rows = RecordBatch::try_new(Arc::clone(&self.schema), columns).map_err(unsorted)?;
        Ok(KeyedRows { rows, partition_lengths })
    }
}

/// Bytes that compare as the rows of `columns` do.
fn comparable(columns: &[ArrayRef]) -> Result<Rows, ArrowError> {
    let fields = columns.iter().map(|column| SortField::new(column.data_type().clone())).collect();
    RowConverter::new(fields)?.convert_columns(columns)
}
