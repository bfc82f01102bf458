//! Reads a partition by its own columns, and converts them by position to its table's, as Hive does.

use arrow::array::{ArrayRef, RecordBatch, new_null_array};
use arrow::datatypes::SchemaRef;
use skein_engine_formats::schema::adapted::plain;
use skein_engine_formats::schema::adapter::Adapter;
use skein_engine_formats::schema::conversion::{Converter, PartitionSerde, Rules};
use skein_engine_formats::schema::decoding::{DecodeFailure, values};
use skein_engine_formats::text::{BadLine, TextAccount};
use skein_engine_rows::dictionaries;
use skein_engine_rows::types::source_schema;
use skein_model::evidence::ColumnReading;
use skein_model::source::{ExtendedFormat, RecordFormat, SourceColumn, SourceFormat};

use super::Decode;

/// The adapter of each of the table's columns that the partition has; an error names a column that Hive does not convert.
pub(crate) fn partition_adapters(format: &ExtendedFormat, columns: &[SourceColumn]) -> Result<Vec<Adapter>, String> {
    let serde = match &format.base {
        SourceFormat::Text(_)
        | SourceFormat::RcFile(_)
        | SourceFormat::SequenceFile(RecordFormat::Text(_) | RecordFormat::Binary(_)) => PartitionSerde::Writable,
        _ => PartitionSerde::Java,
    };
    let rules =
        Rules { converter: Converter::Partition(serde), version: format.hive_version, is_zoned: format.is_zoned };
    let adapter = |(own, column): (&SourceColumn, &SourceColumn)| {
        Adapter::between(&own.data_type, &column.data_type, rules)
            .map_err(|why| format!("column {:?}: {why}", column.name))
    };
    format.partition_columns.iter().zip(columns).map(adapter).collect()
}

/// The rows of a partition in its table's columns.
pub(super) struct ConvertedPartition {
    rows: Box<dyn Decode>,
    schema: SchemaRef,
    adapters: Vec<Adapter>,
    converted: Vec<ColumnReading>,
}

impl ConvertedPartition {
    pub(super) fn new(
        rows: Box<dyn Decode>,
        format: &ExtendedFormat,
        columns: &[SourceColumn],
    ) -> Result<Self, DecodeFailure> {
        let adapters = partition_adapters(format, columns).map_err(DecodeFailure::Conflict)?;
        Ok(Self {
            rows,
            schema: source_schema(columns),
            adapters,
            converted: vec![ColumnReading::default(); columns.len()],
        })
    }
}

impl Decode for ConvertedPartition {
    fn next_batch(&mut self, most: usize) -> Result<Option<RecordBatch>, DecodeFailure> {
        let Some(batch) = self.rows.next_batch(most)? else { return Ok(None) };
        let mut arrays: Vec<ArrayRef> = Vec::new();
        for (index, (field, tally)) in self.schema.fields().iter().zip(&mut self.converted).enumerate() {
            let array = match self.adapters.get(index) {
                Some(adapter) => adapter.apply(batch.column(index), tally),
                None => Ok(new_null_array(field.data_type(), batch.num_rows())),
            };
            let array =
                array.map_err(|error| DecodeFailure::Value(format!("column {:?}: {}", field.name(), plain(error))))?;
            tally.fitting += values(&array);
            arrays.push(array);
        }
        dictionaries::batch(&self.schema, arrays, batch.num_rows()).map(Some).map_err(DecodeFailure::from)
    }

    fn rows(&self) -> Option<u64> {
        self.rows.rows()
    }

    fn account(&mut self) -> Option<&mut TextAccount> {
        self.rows.account()
    }

    fn take_bad_lines(&mut self) -> Result<Vec<BadLine>, DecodeFailure> {
        self.rows.take_bad_lines()
    }

    fn unparsable(&self) -> Vec<ColumnReading> {
        let mut all = self.converted.clone();
        for (converted, read) in all.iter_mut().zip(self.rows.unparsable()) {
            converted.merge(&ColumnReading { fitting: 0, ..read });
        }
        all
    }
}
