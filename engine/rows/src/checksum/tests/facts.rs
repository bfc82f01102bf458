//! Facts of single columns, against what Apache Hive 2.3.9 itself computed by the witness's query.

use std::sync::Arc;

use arrow::array::{
    ArrayRef, BinaryArray, BooleanArray, Date32Array, Decimal128Array, Float32Array, Float64Array, Int32Array,
    ListArray, MapBuilder, MapFieldNames, StringArray, TimestampMicrosecondArray,
};
use arrow::array::{Int32Builder, StringBuilder};
use arrow::datatypes::Int32Type;
use skein_model::connection::LegacyEngine;
use skein_model::sums::SignedSum;
use skein_model::witness::ColumnFacts;

use super::super::ColumnWitness;

fn facts(kind: &str, array: ArrayRef) -> ColumnFacts {
    let mut column = ColumnWitness::new("c", &kind.parse().unwrap(), Some(LegacyEngine::Hive));
    column.add(&array).unwrap();
    column.facts()
}

#[test]
fn every_value_has_the_checksum_that_hive_gives_it() {
    let decimals = |unscaled, precision, scale| -> ArrayRef {
        Arc::new(Decimal128Array::from(vec![Some(unscaled), None]).with_precision_and_scale(precision, scale).unwrap())
    };
    let names = MapFieldNames { entry: "entries".into(), key: "key".into(), value: "value".into() };
    let mut map = MapBuilder::new(Some(names), StringBuilder::new(), Int32Builder::new());
    map.keys().append_value("a");
    map.values().append_value(1);
    map.append(true).unwrap();
    let list = ListArray::from_iter_primitive::<Int32Type, _, _>([Some([Some(1), Some(2)]), None]);
    // The texts: 1, hash(0.1), hash(0.1 as a float), 1.5, a time, a day, the letters ab, true, hash of [1,2] and of {a: 1}.
    let cases: Vec<(&str, ArrayRef, &str)> = vec![
        ("int", Arc::new(Int32Array::from(vec![Some(1), None])), "1"),
        ("double", Arc::new(Float64Array::from(vec![0.1])), "-1507852285"),
        ("float", Arc::new(Float32Array::from(vec![0.1])), "1036831949"),
        ("decimal(10,2)", decimals(150, 10, 2), "1.5"),
        ("decimal(38,10)", decimals(-1, 38, 10), "-0.0000000001"),
        ("timestamp", Arc::new(TimestampMicrosecondArray::from(vec![946_684_799_120_000])), "1999-12-31 23:59:59.12"),
        ("date", Arc::new(Date32Array::from(vec![10_956])), "1999-12-31"),
        ("char(5)", Arc::new(StringArray::from(vec!["ab   "])), "ab"),
        ("binary", Arc::new(BinaryArray::from(vec![&b"ab"[..]])), "ab"),
        ("boolean", Arc::new(BooleanArray::from(vec![true])), "1"),
        ("array<int>", Arc::new(list), "33"),
        ("map<string,int>", Arc::new(map.finish()), "96"),
    ];
    let of_text = |text: &str| facts("string", Arc::new(StringArray::from(vec![text]))).hive;
    for (kind, array, text) in cases {
        assert_eq!(facts(kind, array).hive, of_text(text), "{kind}");
    }
    assert_eq!(of_text("1"), Some(SignedSum(886_263_699_231_969_848)));
    assert_eq!(of_text("96"), Some(SignedSum(172_922_212_327_629_010)));
}

#[test]
fn bounds_and_sums_leave_nulls_and_nan_out() {
    let found = facts("double", Arc::new(Float64Array::from(vec![Some(f64::NAN), Some(-0.5), None, Some(1e3)])));
    assert_eq!((found.nulls, found.least.as_deref(), found.greatest.as_deref()), (1, Some("-0.5"), Some("1000")));
    assert_eq!((found.sum, found.spark), (None, None));
    let found = facts("int", Arc::new(Int32Array::from(vec![Some(7), None, Some(-9)])));
    assert_eq!((found.sum, found.least.as_deref()), (Some(SignedSum(-2)), Some("-9")));
    let found = facts("char(3)", Arc::new(StringArray::from(vec!["b  ", "a"])));
    assert_eq!(found.greatest.as_deref(), Some("b"));
    assert_eq!(facts("string", Arc::new(StringArray::from(vec![None::<&str>]))).least, None);
}
