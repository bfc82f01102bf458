//! Folders whose schema drifts from file to file. Skein gives the same values, or refuses with the cause.

use std::sync::Arc;

use arrow::array::{ArrayRef, Float64Array, Int64Array, ListArray, StructArray, new_null_array};
use arrow::buffer::OffsetBuffer;
use arrow::compute::cast;
use arrow::datatypes::Field;
use skein_engine_rows::types::arrow_type;
use skein_model::plan::BatchInput;
use skein_model::problem::Code;
use skein_model::random::Random;
use skein_model::source::{InspectionPurpose, KnownColumns, ReadOptions};
use skein_model::types::DataType;

use super::column_types::{rows, write};
use super::{Warehouse, codes, columns};
use crate::read::tests::{disk, plan_of};
use crate::read_input;

/// Each type with a value that the types before it do not hold.
const NUMBERS: [(&str, f64); 8] = [
    ("tinyint", -7.0),
    ("smallint", 300.0),
    ("int", 123_456_789.0),
    ("bigint", 5_000_000_001.0),
    ("float", 0.25),
    ("double", 0.1),
    ("decimal(6,2)", 1.75),
    ("string", 12.0),
];

fn array(data_type: &str, value: Option<f64>) -> ArrayRef {
    let data_type = arrow_type(&data_type.parse().unwrap());
    value.map_or_else(
        || new_null_array(&data_type, 1),
        |value| cast(&Float64Array::from(vec![value]), &data_type).unwrap(),
    )
}

/// `leaf` by itself, in a list, or in a struct whose other fields come and go.
fn nested(leaf: ArrayRef, shape: u64, random: &mut Random) -> ArrayRef {
    let field = |name: &str, array: &ArrayRef| Arc::new(Field::new(name, array.data_type().clone(), true));
    match shape {
        0 => leaf,
        1 => Arc::new(ListArray::new(field("element", &leaf), OffsetBuffer::from_lengths([1]), leaf, None)),
        _ => {
            let mut fields = vec![(field("dc:n", &leaf), leaf)];
            for name in ["a", "b"].into_iter().filter(|_| random.one_in(2)) {
                let other = array("int", None);
                fields.push((field(name, &other), other));
            }
            let first = random.place(fields.len());
            fields.rotate_left(first);
            Arc::new(StructArray::from(fields))
        }
    }
}

/// The one number that a row shows.
fn number(row: &str) -> Option<f64> {
    row.split([' ', '[', ']', '{', '}', ',']).find_map(|word| word.parse().ok())
}

#[test]
fn a_drifting_column_keeps_every_value_or_is_refused() {
    let mut refusals = 0;
    for seed in 0..400 {
        let mut random = Random(seed);
        let warehouse = Warehouse::new(None);
        let shape = random.below(3);
        let mut written = Vec::new();
        let mut valued: Vec<DataType> = Vec::new();
        for file in 0..2 + random.below(2) {
            let (data_type, value) = random.pick(&NUMBERS);
            let value = (!random.one_in(4)).then_some(value);
            write(&warehouse, &format!("t/{file}"), vec![("v", nested(array(data_type, value), shape, &mut random))]);
            written.push(value);
            valued.extend(value.map(|_| data_type.parse().unwrap()));
        }
        let found = warehouse.inspect("t");
        let have_no_type = valued.iter().any(|one| valued.iter().any(|other| one.united_if_exact(other).is_none()));
        if have_no_type {
            assert_eq!(codes(&found), [Code::SchemaConflict], "{seed}");
            refusals += 1;
        } else {
            assert_eq!(rows(&found).iter().map(|row| number(row)).collect::<Vec<_>>(), written, "{seed}");
        }
    }
    assert!((1..200).contains(&refusals), "{refusals}");
}

#[test]
fn an_integer_that_no_double_holds_stops_the_reading() {
    let warehouse = Warehouse::new(None);
    write(&warehouse, "t/a", vec![("n", Arc::new(Int64Array::from(vec![(1 << 53) + 1])))]);
    write(&warehouse, "t/b", vec![("n", array("double", Some(0.5)))]);
    let plan = plan_of(warehouse.inspect("t").as_source().unwrap());
    let mut reader = read_input(&disk(), &plan, &BatchInput { file: 0, row_groups: None }, 10).unwrap();
    assert_eq!(reader.next().unwrap().unwrap_err().problem.code, Code::ValueInvalid);

    let found = warehouse.inspect_under("t", "  schema: { cast: [{ column: n, type: string }] }\n");
    assert_eq!(rows(&found), ["9007199254740993", "0.5"]);
}

#[test]
fn a_published_type_stays_if_it_holds_the_new_values() {
    for (published, stored, value, expected) in [
        ("bigint", "int", Some(1.0), "bigint"),
        ("double", "bigint", Some(1.0), "double"),
        ("string", "double", None, "string"),
        ("int", "bigint", Some(1.0), "bigint"),
        ("date", "int", Some(1.0), "int"),
    ] {
        let warehouse = Warehouse::new(None);
        write(&warehouse, "t/a", vec![("n", array(published, None))]);
        let first = warehouse.inspect("t").as_source().unwrap();
        let known =
            KnownColumns::published(&first, &[], &ReadOptions::default(), InspectionPurpose::Round).map(Box::new);
        write(&warehouse, "t/a", vec![("n", array(stored, value))]);
        let found = warehouse.inspect_with("t", &ReadOptions { known, ..ReadOptions::default() });
        assert_eq!(columns(&found), [format!("n {expected}")]);
        assert_eq!(number(&rows(&found)[0]), value);
    }
}

#[test]
fn files_that_disagree_on_the_column_of_a_spelling_are_refused() {
    let warehouse = Warehouse::new(None);
    let one = || array("int", Some(1.0));
    write(&warehouse, "t/a", vec![("Name", one()), ("name_2", one())]);
    write(&warehouse, "t/b", vec![("name", one())]);
    assert_eq!(codes(&warehouse.inspect("t")), [Code::ColumnAmbiguous]);
}
