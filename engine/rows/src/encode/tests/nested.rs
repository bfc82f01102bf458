//! Nested columns, against the `parquet` crate's writer.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, BooleanArray, DictionaryArray, Int32Array, ListArray, MapArray, RecordBatch, StringArray,
    StructArray, Time64MicrosecondArray, make_array,
};
use arrow::buffer::{NullBuffer, OffsetBuffer};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Field, FieldRef, Fields, Schema};
use bytes::Bytes;
use parquet::arrow::ArrowWriter;
use parquet::column::page::Page;
use parquet::file::reader::{FileReader, SerializedFileReader};
use skein_model::random::Random;

use super::{column, decode, encode, survives, unpacked};
use crate::encode::encode_file;

/// A column of a random type. Its null lists may have elements, and its null structs have values.
fn any_column(random: &mut Random, name: &str, rows: usize, depth: usize) -> (FieldRef, ArrayRef) {
    let is_nullable = name != "key" && !random.one_in(4);
    let one_null_in = if is_nullable { random.pick(&[0, 0, 1, 2, 5, 5, 50]) } else { 0 };
    let nulls: NullBuffer = (0..rows).map(|_| one_null_in == 0 || !random.one_in(one_null_in)).collect();
    let hides_elements = random.one_in(2);
    let lengths = nulls.iter().map(|is_valid| if is_valid || hides_elements { random.place(4) } else { 0 });
    let offsets = OffsetBuffer::<i32>::from_lengths(lengths);
    let elements = offsets[rows] as usize;
    let array: ArrayRef = match if depth == 0 { 3 } else { random.below(3) } {
        0 => {
            let other_depth = random.place(depth);
            let fields = vec![any_column(random, "a", rows, depth - 1), any_column(random, "b", rows, other_depth)];
            Arc::new(StructArray::from(fields))
        }
        1 => {
            let (field, values) = any_column(random, "element", elements, depth - 1);
            Arc::new(ListArray::new(field, offsets, values, None))
        }
        2 => {
            let pair = vec![any_column(random, "key", elements, 0), any_column(random, "value", elements, depth - 1)];
            let entries = StructArray::from(pair);
            let field = Arc::new(Field::new("key_value", entries.data_type().clone(), false));
            Arc::new(MapArray::new(field, offsets, entries, None, false))
        }
        _ => any_values(random, rows),
    };
    let array = make_array(array.to_data().into_builder().nulls(Some(nulls)).build().unwrap());
    (Arc::new(Field::new(name, array.data_type().clone(), is_nullable)), array)
}

fn any_values(random: &mut Random, rows: usize) -> ArrayRef {
    let types = [
        DataType::Int32,
        DataType::Int64,
        DataType::Float32,
        DataType::Float64,
        DataType::Utf8,
        DataType::Decimal128(9, 2),
        DataType::Decimal128(18, 2),
        DataType::Decimal128(30, 2),
    ];
    let Some(wanted) = types.get(random.place(types.len() + 1)) else {
        return Arc::new((0..rows).map(|_| Some(random.one_in(3))).collect::<BooleanArray>());
    };
    let distinct = random.pick(&[1, 6, 1_000_000]);
    cast(&Int32Array::from_iter_values((0..rows).map(|_| random.below(distinct) as i32 - 3)), wanted).unwrap()
}

fn lists(lengths: impl IntoIterator<Item = usize>, values: ArrayRef) -> RecordBatch {
    let element = Arc::new(Field::new("element", values.data_type().clone(), true));
    column("list", Arc::new(ListArray::new(element, OffsetBuffer::from_lengths(lengths), values, None)))
}

#[test]
fn columns_of_any_shape_have_the_rows_and_statistics_that_the_parquet_crate_writes() {
    for seed in 0..400 {
        let mut random = Random(seed);
        let rows = if seed % 101 == 0 { 20_000 } else { 3 + random.place(150) };
        let (field, array) = any_column(&mut random, "column", rows, seed as usize % 5);
        let whole = RecordBatch::try_new(Arc::new(Schema::new(vec![field])), vec![array]).unwrap();
        let cut = 1 + random.place(rows / 8 + 1);
        let batches = [whole.slice(1, cut), whole.slice(cut, rows - cut - 1)];
        let mut writer = ArrowWriter::try_new(Vec::new(), whole.schema(), None).unwrap();
        batches.iter().for_each(|batch| writer.write(batch).unwrap());
        let (wanted_rows, wanted) = decode(&Bytes::from(writer.into_inner().unwrap()));
        let (found_rows, found) = decode(&encode(&batches, rows as u64));
        assert!(found_rows == wanted_rows, "seed {seed}");
        for (found, wanted) in found.row_group(0).columns().iter().zip(wanted.row_group(0).columns()) {
            assert_eq!(found.num_values(), wanted.num_values(), "seed {seed}");
            assert_eq!(found.statistics(), wanted.statistics(), "seed {seed}");
            assert_eq!(found.unencoded_byte_array_data_bytes(), None, "seed {seed}: all strings are short");
        }
    }
}

#[test]
fn each_page_begins_with_a_row_even_if_a_row_is_larger_than_a_page() {
    let lengths = [0, 3000, 0, 0].into_iter().chain([7, 0, 13].repeat(250));
    let values = StringArray::from_iter_values((0..8000).map(|n| format!("{n:010}").repeat(100)));
    let batches = [lists(lengths, Arc::new(values))];
    survives(&batches, 754);
    let file = SerializedFileReader::new(encode(&batches, 754)).unwrap();
    let mut first_levels = Vec::new();
    for page in file.get_row_group(0).unwrap().get_column_page_reader(0).unwrap() {
        let Page::DataPage { buf, num_values, .. } = page.unwrap() else { continue };
        let (length, levels) = buf.split_first_chunk().unwrap();
        first_levels.push(unpacked(&levels[..u32::from_le_bytes(*length) as usize], 1, num_values as usize)[0]);
    }
    assert!(first_levels.len() >= 3 && first_levels.iter().all(|level| *level == 0), "{first_levels:?}");
}

#[test]
fn strings_with_a_dictionary_in_a_list_become_the_same_bytes_as_plain_ones() {
    let keys: Int32Array = (0..600).map(|n| (n % 7 > 0).then_some(n % 2)).collect();
    let keyed: ArrayRef = Arc::new(DictionaryArray::new(keys, Arc::new(StringArray::from(vec!["b", "a", "unused"]))));
    let plain = lists([2, 0, 4].repeat(100), cast(&keyed, &DataType::Utf8).unwrap());
    let keyed = lists([2, 0, 4].repeat(100), keyed);
    assert!(encode(&[plain.clone(), keyed], 600) == encode(&[plain.clone(), plain], 600));
}

#[test]
fn the_footer_tells_how_large_the_values_behind_a_dictionary_are() {
    // The last strings outgrow the dictionary, so the chunk has pages of both kinds.
    let number = |row: usize| if row < 300 { row % 5 } else { row };
    let values: StringArray =
        (0..440).map(|row| (row % 10 > 0).then(|| format!("{:010}", number(row)).repeat(10_000))).collect();
    let footer = survives(&[lists([2; 220], Arc::new(values))], 220);
    assert_eq!(footer.row_group(0).column(0).unencoded_byte_array_data_bytes(), Some(396 * 100_000));
}

#[test]
fn a_list_of_a_type_that_is_not_encoded_here_survives() {
    survives(&[lists([2, 0, 1], Arc::new(Time64MicrosecondArray::from(vec![1, 2, 3])))], 3);
}

#[test]
fn a_field_that_contradicts_the_schema_is_refused() {
    let numbers: ArrayRef = Arc::new(Int32Array::from(vec![Some(1), None]));
    let batches = [column("outer", Arc::new(StructArray::try_from(vec![("n", numbers)]).unwrap()))];
    let refusal = |field: Field| {
        let schema = Schema::new(vec![Field::new_struct("outer", Fields::from(vec![field]), true)]);
        encode_file(&Arc::new(schema), &batches, 3).unwrap_err().to_string()
    };
    assert_eq!(refusal(Field::new("n", DataType::Int32, false)), "Parquet error: column n is required but has nulls");
    assert_eq!(refusal(Field::new("n", DataType::Float32, true)), "Parquet error: column n cannot be Int32");
}
