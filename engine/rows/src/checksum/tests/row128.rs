//! `row128` of a whole file equals what the independent implementation computed from the same file.

use std::sync::Arc;

use arrow::array::{ArrayRef, Int32Array};
use serde_json::Value;
use skein_model::sums::RowSum;

use super::{all, batch, json, parquet, row128};
use crate::checksum::RowHasher;

fn assert_sum(found: RowSum, expected: &Value, of: &str) {
    assert_eq!(found.rows, expected["rows"].as_u64().unwrap(), "{of}");
    assert_eq!(found.sum.to_string(), expected["sum"].as_str().unwrap(), "{of}");
}

#[test]
fn every_type_of_the_sample_has_the_sum_that_the_independent_implementation_gives_it() {
    let (sample, golden) = (parquet("spark64/sample.parquet"), json("row128/golden.json"));
    let mut hasher = RowHasher::new(sample.schema_ref(), &all(&sample)).unwrap();
    let mut sum = RowSum::default();
    hasher.add(&sample, &mut sum).unwrap();
    assert_sum(sum, &golden["sample"]["all"], "all columns");

    let mut sums = vec![RowSum::default(); sample.num_columns()];
    hasher.add_each(&sample, &mut sums).unwrap();
    for (field, sum) in sample.schema_ref().fields().iter().zip(sums) {
        assert_sum(sum, &golden["sample"]["columns"][field.name()], field.name());
    }
}

#[test]
fn batches_add_up_to_their_table() {
    let sample = parquet("spark64/sample.parquet");
    let mut hasher = RowHasher::new(sample.schema_ref(), &all(&sample)).unwrap();
    let (mut whole, mut parts) = (RowSum::default(), RowSum::default());
    hasher.add(&sample, &mut whole).unwrap();
    for from in (0..sample.num_rows()).step_by(50) {
        let mut part = RowSum::default();
        hasher.add(&sample.slice(from, 50.min(sample.num_rows() - from)), &mut part).unwrap();
        parts.merge(&part);
    }
    assert_eq!(parts, whole);
}

#[test]
fn a_wide_row_has_the_hash_of_its_values_codes_one_after_the_other() {
    let sample = parquet("spark64/sample.parquet");
    let columns: Vec<usize> = all(&sample).into_iter().cycle().take(300).collect();
    let selection = crate::checksum::selection::Selection::new(sample.schema_ref(), &columns).unwrap();
    let values = selection.values(&selection.arrays(&sample).unwrap(), sample.num_rows()).unwrap();
    let hash = |row: usize, count: usize| {
        let mut code = vec![0; 16 + values.iter().map(|column| column.bound(row, row + 1)).sum::<usize>()];
        let end = values[..count].iter().fold(0, |at, column| column.encode(row, &mut code, at));
        xxhash_rust::xxh3::xxh3_128(&code[..end])
    };
    let hasher = |count: usize| RowHasher::new(sample.schema_ref(), &columns[..count]).unwrap();
    let mut sum = RowSum::default();
    let of_first = hasher(300).add_beside(&sample, &mut sum, &mut hasher(70), &sample).unwrap();
    assert_eq!(of_first.sum.0, (0..sample.num_rows()).map(|row| hash(row, 70)).fold(0, u128::wrapping_add));
    assert_eq!(sum.sum.0, (0..sample.num_rows()).map(|row| hash(row, 300)).fold(0, u128::wrapping_add));
}

#[test]
fn two_sums_share_only_the_arrays_that_are_the_same() {
    let numbers = |last: i32| -> ArrayRef { Arc::new(Int32Array::from(vec![1, last])) };
    let one = batch(vec![numbers(2), numbers(3), numbers(4)]);
    for changed in 0..3 {
        let mut columns = one.columns().to_vec();
        columns[changed] = numbers(5);
        let other = batch(columns);
        let hasher = || RowHasher::new(one.schema_ref(), &all(&one)).unwrap();
        let mut sum = RowSum::default();
        let other_sum = hasher().add_beside(&one, &mut sum, &mut hasher(), &other).unwrap();
        for (sum, rows) in [(sum, &one), (other_sum, &other)] {
            assert_eq!(sum.rows, 2);
            assert_eq!(sum.sum.0, row128(rows).into_iter().fold(0, u128::wrapping_add), "column {changed}");
        }
    }
}
