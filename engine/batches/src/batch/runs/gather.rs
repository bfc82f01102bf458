//! Makes a record batch of rows from several scratch blocks. Each column is decoded only here, and put into its order while it is in
//! the processor's cache.

use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;

use arrow::array::{
    ArrayData, ArrayRef, BinaryArray, NullBufferBuilder, RecordBatch, StringArray, UInt32Array, make_array,
};
use arrow::buffer::{Buffer, NullBuffer, OffsetBuffer};
use arrow::datatypes::{ArrowNativeType, DataType};
use arrow::error::ArrowError;

use super::block::StoredBlock;
use super::buffer::{reordered_arrays, reordered_nulls};
use super::flat::{FlatColumn, is_flat};
use super::strings::{OrderedStrings, Strings, reordered};

/// Consecutive rows of a block.
pub(crate) struct BlockRows {
    pub(crate) block: Rc<StoredBlock>,
    pub(crate) rows: Range<usize>,
}

/// The rows of a block, without their keys.
pub(crate) fn all_rows(block: StoredBlock) -> Result<RecordBatch, ArrowError> {
    let order = (0..).take(block.rows).collect();
    gather(&[BlockRows { rows: 0..block.rows, block: Rc::new(block) }], order)
}

/// The rows of one or more pieces, without their keys. `order` counts through all pieces.
pub(crate) fn gather(pieces: &[BlockRows], order: Vec<u32>) -> Result<RecordBatch, ArrowError> {
    let schema = Arc::clone(&pieces[0].block.schema);
    let order = UInt32Array::from(order);
    let mut strings = Strings::default();
    let mut columns = Vec::new();
    let mut others = 0;
    for (position, field) in schema.fields().iter().enumerate() {
        if is_flat(field.data_type()) {
            let column = GatheredColumn { pieces, position: position - others, order: order.values() };
            columns.push(column.array(field.data_type(), &mut strings)?);
        } else {
            let slice = |piece: &BlockRows| piece.block.others[others].slice(piece.rows.start, piece.rows.len());
            columns.push(reordered_arrays(pieces.iter().map(slice).collect(), &order)?);
            others += 1;
        }
    }
    RecordBatch::try_new(schema, columns)
}

struct GatheredColumn<'a> {
    pieces: &'a [BlockRows],
    /// Among the flat columns.
    position: usize,
    order: &'a [u32],
}

impl GatheredColumn<'_> {
    fn parts(&self) -> impl Iterator<Item = (&FlatColumn, Range<usize>)> {
        self.pieces.iter().map(|piece| (&piece.block.flat[self.position], piece.rows.clone()))
    }

    /// `strings` is only passed for its memory.
    fn array(&self, data_type: &DataType, strings: &mut Strings) -> Result<ArrayRef, ArrowError> {
        let numbers = match data_type.primitive_width() {
            Some(4) => self.numbers(|number| number as i32),
            Some(8) => self.numbers(|number| number as i64),
            Some(_) => self.numbers(|number| number),
            None => return self.strings(data_type, strings),
        };
        let data = ArrayData::builder(data_type.clone()).len(self.order.len()).nulls(self.nulls());
        data.add_buffer(numbers).build().map(make_array)
    }

    fn nulls(&self) -> Option<NullBuffer> {
        let mut all = NullBufferBuilder::new(self.order.len());
        for (column, rows) in self.parts() {
            match &column.nulls {
                Some(nulls) => all.append_buffer(&nulls.slice(rows.start, rows.len())),
                None => all.append_n_non_nulls(rows.len()),
            }
        }
        all.finish().map(|nulls| reordered_nulls(&nulls, self.order))
    }

    fn numbers<T: ArrowNativeType>(&self, narrow: impl Fn(i128) -> T) -> Buffer {
        let mut all = Vec::with_capacity(self.order.len());
        for (column, rows) in self.parts() {
            column.append_numbers(rows, &narrow, &mut all);
        }
        Buffer::from_vec(reordered(&all, self.order))
    }

    fn strings(&self, data_type: &DataType, all: &mut Strings) -> Result<ArrayRef, ArrowError> {
        all.clear();
        for (column, rows) in self.parts() {
            column.append_strings(rows, all);
        }
        let OrderedStrings { offsets, bytes } = all.reordered(self.order)?;
        let offsets = OffsetBuffer::new(offsets.into());
        Ok(match data_type {
            DataType::Utf8 => Arc::new(StringArray::try_new(offsets, bytes.into(), self.nulls())?),
            _ => Arc::new(BinaryArray::try_new(offsets, bytes.into(), self.nulls())?),
        })
    }
}

#[cfg(test)]
mod tests {
    use arrow::array::{
        BooleanArray, Decimal128Array, Float64Array, Int32Array, Int64Array, ListArray, MapBuilder, StringBuilder,
        StructArray,
    };
    use arrow::compute::{cast, concat_batches, take_record_batch};
    use arrow::datatypes::{Field, Int32Type};
    use bytes::Bytes;
    use skein_engine_rows::dictionaries::unpack_batch;
    use skein_model::random::Random;

    use super::super::block::{BlockDecoder, BlockEncoder};
    use super::super::buffer::RowBuffer;
    use super::*;

    fn batch(columns: Vec<ArrayRef>) -> RecordBatch {
        RecordBatch::try_from_iter_with_nullable(columns.into_iter().map(|column| ("column", column, true))).unwrap()
    }

    /// A slice with every kind of column, and values of a random width.
    fn random_rows(random: &mut Random) -> RecordBatch {
        let shift = random.below(128);
        let nulls = random.pick(&[1, 4, 1_000]);
        let longest = 1 + random.place(20);
        let draw = |_| {
            let number = (i128::from(random.bits()) << 64 | i128::from(random.bits())) >> shift;
            (!random.one_in(nulls)).then_some(number)
        };
        let numbers: Vec<Option<i128>> = (0..60).map(draw).collect();
        let numbers = || numbers.iter().copied();
        let strings = StringArray::from_iter(numbers().map(|number| Some("é€".repeat(number? as usize % longest))));
        let keyed = cast(&strings, &DataType::Dictionary(DataType::Int32.into(), DataType::Utf8.into())).unwrap();
        let leaf = Field::new("leaf", keyed.data_type().clone(), true);
        let present: NullBuffer = numbers().map(|_| !random.one_in(3)).collect();
        let mut maps = MapBuilder::new(None, StringBuilder::new(), StringBuilder::new());
        for string in &strings {
            for key in 0..random.below(3) {
                maps.keys().append_value(key.to_string());
                maps.values().append_option(string);
            }
            maps.append(!random.one_in(4)).unwrap();
        }
        let lists = numbers().map(|number| Some(vec![Some(number? as i32); number? as usize % 3]));
        let rows = batch(vec![
            Arc::new(Decimal128Array::from_iter(numbers())),
            Arc::new(BooleanArray::from_iter(numbers().map(|number| Some(number? > 0)))),
            Arc::new(Int32Array::from_iter(numbers().map(|number| Some(number? as i32)))),
            Arc::new(Float64Array::from_iter(numbers().map(|number| Some(f64::from_bits(number? as u64))))),
            Arc::new(ListArray::from_iter_primitive::<Int32Type, _, _>(lists)),
            Arc::new(maps.finish()),
            Arc::new(StructArray::new(vec![leaf].into(), vec![Arc::clone(&keyed)], Some(present))),
            keyed,
            Arc::new(strings),
            Arc::new(BinaryArray::from_iter(numbers().map(|number| Some(number?.to_le_bytes())))),
            Arc::new(BinaryArray::from_iter_values(numbers().map(|_| b"key"))),
        ]);
        rows.slice(random.place(20), 1 + random.place(40))
    }

    fn random_order(random: &mut Random, rows: usize) -> UInt32Array {
        let mut order: Vec<u32> = (0..).take(rows).collect();
        order.sort_by_cached_key(|_| random.bits());
        order.into()
    }

    #[test]
    fn rows_that_pass_through_blocks_are_those_that_arrow_takes_and_a_cut_block_is_refused() {
        let mut random = Random(1);
        for _ in 0..300 {
            let batches = [(); 3].map(|()| random_rows(&mut random));
            let plain = batches.each_ref().map(|rows| unpack_batch(rows).unwrap());
            let schema = plain[0].schema();
            let mut buffer = RowBuffer::new(&schema);
            batches.iter().for_each(|rows| buffer.append(rows).unwrap());
            let order = random_order(&mut random, buffer.keys().spans.len());
            let ordered = buffer.into_order(&order).unwrap();
            let run = take_record_batch(&concat_batches(&schema, &plain).unwrap(), &order).unwrap();

            let mut encoder = BlockEncoder::new(&schema).unwrap();
            let mut decoder = BlockDecoder::new(&schema).unwrap();
            let mut pieces = Vec::new();
            let mut slices = Vec::new();
            for start in (0..order.len()).step_by(19) {
                let count = (order.len() - start).min(19);
                let bytes = Bytes::copy_from_slice(encoder.encode(&ordered, start..start + count).unwrap());
                let cut = bytes.slice(..random.place(bytes.len()));
                assert!(BlockDecoder::new(&schema).unwrap().decode(cut, count).is_err());
                let first = random.place(count);
                let rows = first..first + 1 + random.place(count - first);
                slices.push(run.slice(start + first, rows.len()));
                pieces.push(BlockRows { block: Rc::new(decoder.decode(bytes, count).unwrap()), rows });
            }
            let mut expected = concat_batches(&schema, &slices).unwrap();
            expected.remove_column(expected.num_columns() - 1);
            let order = random_order(&mut random, expected.num_rows());
            assert_eq!(
                gather(&pieces, order.values().to_vec()).unwrap(),
                take_record_batch(&expected, &order).unwrap()
            );
        }
    }

    #[test]
    fn flat_columns_have_the_bytes_that_nodes_of_format_8_read() {
        let rows = batch(vec![
            Arc::new(Int64Array::from(vec![Some(-2), None, Some(256)])),
            Arc::new(BinaryArray::from_iter_values(["a", "bcd", "ef"])),
        ]);
        let mut buffer = RowBuffer::new(rows.schema_ref());
        buffer.append(&rows).unwrap();
        let mut bytes = Vec::new();
        buffer.into_order(&vec![0, 1, 2].into()).unwrap().write_flat_columns(0..3, &mut bytes);
        let numbers = [&[1, 0b101][..], &(-2_i128).to_le_bytes(), &[2], &[0, 0, 2, 0, 2, 1]].concat();
        let strings = [&[0][..], &1_i128.to_le_bytes(), &[1], &[0, 2, 1], b"abcdef"].concat();
        assert_eq!(bytes, [numbers, strings].concat());
    }
}
