//! Decodes Parquet with the `parquet` crate, one row group at a time, so that strings can keep their row group's dictionary.

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::{DataType, Field, FieldRef, Fields, Schema};
use arrow::error::ArrowError;
use parquet::arrow::ProjectionMask;
use parquet::arrow::arrow_reader::{
    ArrowReaderMetadata, ArrowReaderOptions, ParquetRecordBatchReader, ParquetRecordBatchReaderBuilder,
};
use parquet::basic::{ConvertedType, Encoding};
use parquet::errors::ParquetError;
use parquet::file::metadata::{ColumnChunkMetaData, ParquetMetaData};
use parquet::file::reader::ChunkReader;

use crate::dictionaries::dictionary_type;

/// The part of a Parquet file that is decoded.
#[derive(Debug, Clone)]
pub struct ParquetSelection {
    /// The file's footer.
    pub metadata: Arc<ParquetMetaData>,
    /// All columns of the file, in the types that are wanted, without dictionaries.
    pub fields: Fields,
    /// The row groups that are read.
    pub groups: Vec<usize>,
    /// The positions of the columns that are read, ascending.
    pub positions: Vec<usize>,
    /// The positions of the columns whose strings may keep their dictionaries, ascending.
    pub keyed: Vec<usize>,
    /// Most rows of a record batch.
    pub batch_rows: usize,
}

impl ParquetSelection {
    fn rows_of(&self, group: usize) -> usize {
        usize::try_from(self.metadata.row_group(group).num_rows()).unwrap_or(0)
    }

    /// The fields with a dictionary for each string column that may keep one, and has one for all its values in `group`.
    fn keyed_fields(&self, group: usize) -> Fields {
        let mut chunks = self.metadata.row_group(group).columns().iter();
        let keyed = |(position, field): (usize, &FieldRef)| {
            let is_wanted = self.keyed.binary_search(&position).is_ok();
            with_dictionaries(field, false, &mut || chunks.next().is_some_and(has_only_keys_of_strings) && is_wanted)
        };
        self.fields.iter().enumerate().map(keyed).collect()
    }

    fn reader_metadata(&self, groups: &[usize]) -> Result<ArrowReaderMetadata, ParquetError> {
        let typed = |fields: Fields| {
            let options = ArrowReaderOptions::new().with_schema(Arc::new(Schema::new(fields)));
            ArrowReaderMetadata::try_new(Arc::clone(&self.metadata), options)
        };
        match groups {
            // Dictionaries only save time, so a layout of lists in which the decoder refuses them is read without.
            [group] => typed(self.keyed_fields(*group)).or_else(|_| typed(self.fields.clone())),
            // For a batch that spans row groups, the decoder would build a new dictionary.
            _ => typed(self.fields.clone()),
        }
    }
}

/// `field` with a dictionary for each string leaf that has keys. `next_has_keys` is called once for every leaf, in order.
fn with_dictionaries(field: &FieldRef, in_nullable_struct: bool, next_has_keys: &mut dyn FnMut() -> bool) -> FieldRef {
    let data_type = match field.data_type() {
        DataType::List(element) => DataType::List(with_dictionaries(element, false, next_has_keys)),
        DataType::Map(entry, is_sorted) => DataType::Map(with_dictionaries(entry, false, next_has_keys), *is_sorted),
        DataType::Struct(parts) => {
            let is_nullable = in_nullable_struct || field.is_nullable();
            DataType::Struct(parts.iter().map(|part| with_dictionaries(part, is_nullable, next_has_keys)).collect())
        }
        leaf => {
            // A required leaf has no nulls. Each null struct would get the key of some string, and later a copy of it.
            let is_padded = in_nullable_struct && !field.is_nullable();
            if !next_has_keys() || is_padded || *leaf != DataType::Utf8 {
                return Arc::clone(field);
            }
            dictionary_type()
        }
    };
    Arc::new(Field::clone(field).with_data_type(data_type))
}

/// A footer that is wrong about this costs time, and changes no value.
fn has_only_keys_of_strings(chunk: &ColumnChunkMetaData) -> bool {
    const OF_KEYS: [Encoding; 2] = [Encoding::RLE_DICTIONARY, Encoding::PLAIN_DICTIONARY];
    const OF_STRINGS: [Encoding; 3] = [Encoding::PLAIN, Encoding::DELTA_BYTE_ARRAY, Encoding::DELTA_LENGTH_BYTE_ARRAY];

    // Some writers, such as DuckDB, list only the encodings of the whole chunk.
    let encodings = chunk.page_encoding_stats_mask().unwrap_or(chunk.encodings_mask());
    let is_used = |encoding: &Encoding| encodings.is_set(*encoding);
    chunk.column_descr().converted_type() == ConvertedType::UTF8
        && OF_KEYS.iter().any(is_used)
        && !OF_STRINGS.iter().any(is_used)
}

/// The record batches of a selection. A column may have a dictionary in some of them only.
pub struct ParquetBatches<R> {
    file: R,
    selection: ParquetSelection,
    groups_begun: usize,
    rows_to_skip: usize,
    reader: Option<ParquetRecordBatchReader>,
}

impl<R: ChunkReader + Clone + 'static> ParquetBatches<R> {
    /// The selected rows after the first `rows_to_skip`.
    pub fn new(file: R, selection: ParquetSelection, rows_to_skip: usize) -> Self {
        Self { file, selection, groups_begun: 0, rows_to_skip, reader: None }
    }

    /// The part of the file that it decodes.
    pub fn selection(&self) -> &ParquetSelection {
        &self.selection
    }

    /// The next batch; `None` at the end.
    pub fn next_batch(&mut self) -> Result<Option<RecordBatch>, ArrowError> {
        loop {
            if let Some(batch) = self.reader.as_mut().and_then(Iterator::next) {
                return batch.map(Some);
            }
            if self.groups_begun == self.selection.groups.len() {
                return Ok(None);
            }
            self.reader = Some(self.next_reader()?);
        }
    }

    /// A reader of the next row group. Row groups that are smaller than a batch share a reader, and so fill its batches.
    fn next_reader(&mut self) -> Result<ParquetRecordBatchReader, ParquetError> {
        let selection = &self.selection;
        let left = &selection.groups[self.groups_begun..];
        let small = left.iter().take_while(|group| selection.rows_of(**group) < selection.batch_rows).count();
        let groups = &left[..small.max(1)];
        self.groups_begun += groups.len();

        let rows = groups.iter().map(|group| selection.rows_of(*group)).fold(0, usize::saturating_add);
        let skipped = self.rows_to_skip.min(rows);
        self.rows_to_skip -= skipped;

        let metadata = selection.reader_metadata(groups)?;
        let mask = ProjectionMask::roots(metadata.parquet_schema(), selection.positions.iter().copied());
        let builder = ParquetRecordBatchReaderBuilder::new_with_metadata(self.file.clone(), metadata)
            .with_projection(mask)
            .with_row_groups(groups.to_vec())
            .with_batch_size(selection.batch_rows);
        if skipped == 0 { builder } else { builder.with_offset(skipped) }.build()
    }
}

#[cfg(test)]
mod tests {
    use arrow::array::{ListBuilder, MapBuilder, StringArray, StringBuilder, StructArray};
    use arrow::compute::concat_batches;
    use bytes::Bytes;
    use parquet::arrow::ArrowWriter;
    use skein_engine_testing::table;

    use super::*;
    use crate::dictionaries::{added_bytes, has_dictionary, unpack_batch};

    fn random_rows(rows: usize, below: &mut impl FnMut(usize) -> usize) -> RecordBatch {
        let word = |number: usize| number.checked_sub(1).map(|length| "é".repeat(length));
        // With one word, all values are null and the dictionary is empty.
        let words = 1 + below(4);
        let mut lists = ListBuilder::new(StringBuilder::new());
        let mut maps = MapBuilder::new(None, StringBuilder::new(), StringBuilder::new());
        for _ in 0..rows {
            let entries = below(words);
            for key in 0..entries {
                lists.values().append_option(word(below(words)));
                maps.keys().append_value(key.to_string());
                maps.values().append_option(word(below(words)));
            }
            lists.append(entries + below(2) > 0);
            maps.append(entries + below(2) > 0).unwrap();
        }
        let flat: StringArray = (0..rows).map(|_| word(below(words))).collect();
        table(vec![("flat", Arc::new(flat)), ("list", Arc::new(lists.finish())), ("map", Arc::new(maps.finish()))])
    }

    fn written_and_read(groups: &[RecordBatch], rows_to_skip: usize) -> ParquetBatches<Bytes> {
        let mut writer = ArrowWriter::try_new(Vec::new(), groups[0].schema(), None).unwrap();
        for group in groups {
            writer.write(group).unwrap();
            writer.flush().unwrap();
        }
        let file = Bytes::from(writer.into_inner().unwrap());
        let selection = ParquetSelection {
            metadata: Arc::clone(ArrowReaderMetadata::load(&file, ArrowReaderOptions::new()).unwrap().metadata()),
            fields: groups[0].schema().fields().clone(),
            groups: (0..groups.len()).collect(),
            positions: (0..groups[0].num_columns()).collect(),
            keyed: (0..groups[0].num_columns()).collect(),
            batch_rows: 16,
        };
        ParquetBatches::new(file, selection, rows_to_skip)
    }

    #[test]
    fn a_long_string_among_null_structs_is_copied_and_counted_once() {
        const LENGTH: usize = 50_000;
        for is_nullable in [false, true] {
            let fields = vec![Field::new("trace", DataType::Utf8, is_nullable)];
            let traces = StringArray::from(vec!["x".repeat(LENGTH); 32]);
            let only_first = (0..32).map(|row| row == 0).collect();
            let errors = StructArray::new(fields.into(), vec![Arc::new(traces)], Some(only_first));
            let mut batches = written_and_read(&[table(vec![("error", Arc::new(errors))])], 0);
            let first = batches.next_batch().unwrap().unwrap();
            let second = batches.next_batch().unwrap().unwrap();
            assert!(unpack_batch(&second).unwrap().get_array_memory_size() < LENGTH);
            assert!(added_bytes(&first, None) > LENGTH);
            assert!(added_bytes(&second, Some(&first)) < LENGTH);
        }
    }

    #[test]
    fn row_groups_of_any_size_give_their_rows_from_any_row_on() {
        let mut state = 1_u64;
        let mut below = |limit: usize| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (state >> 33) as usize % limit
        };
        let mut keyed_batches = 0;
        for _ in 0..100 {
            let groups: Vec<RecordBatch> = (0..5).map(|_| random_rows(1 + below(40), &mut below)).collect();
            let all = concat_batches(groups[0].schema_ref(), &groups).unwrap();
            let mut row = below(2) * below(all.num_rows());
            let mut batches = written_and_read(&groups, row);
            while let Some(batch) = batches.next_batch().unwrap() {
                for first in [0, below(batch.num_rows())] {
                    let rows = batch.num_rows() - first;
                    let found = unpack_batch(&batch.slice(first, rows)).unwrap();
                    assert_eq!(found.columns(), all.slice(row + first, rows).columns());
                }
                keyed_batches += usize::from(batch.columns().iter().all(|column| has_dictionary(column.data_type())));
                row += batch.num_rows();
            }
            assert_eq!(row, all.num_rows());
        }
        assert!(keyed_batches > 100, "{keyed_batches}");
    }
}
