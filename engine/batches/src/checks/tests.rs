use std::sync::Arc;

use arrow::array::{BooleanArray, Decimal128Array, Float64Array, Int64Array, StringArray, TimestampMicrosecondArray};
use skein_engine_storage::failure::internal;

use super::*;
use crate::batch::fixture::table;

fn checks(texts: &[&str]) -> Vec<SqlCheck> {
    texts.iter().map(|sql| SqlCheck { name: "check".to_owned(), sql: (*sql).to_owned() }).collect()
}

/// The value of each check over `rows`, which arrive two at a time.
fn found(rows: &RecordBatch, texts: &[&str]) -> Vec<String> {
    let batches = (0..rows.num_rows()).step_by(2).map(|from| Ok(rows.slice(from, 2.min(rows.num_rows() - from))));
    let verdicts = evaluate(&checks(texts), &rows.schema(), batches, 0).unwrap();
    assert!(verdicts.iter().all(|verdict| verdict.holds == (verdict.found == "true")), "{verdicts:?}");
    verdicts.into_iter().map(|verdict| verdict.found).collect()
}

#[track_caller]
fn assert_hold(rows: &RecordBatch, texts: &[&str]) {
    for (text, found) in texts.iter().zip(found(rows, texts)) {
        assert_eq!(found, "true", "{text}");
    }
}

fn rows() -> RecordBatch {
    let decimals = Decimal128Array::from(vec![Some(150), None, Some(-25), Some(150), Some(1)]);
    let instants = TimestampMicrosecondArray::from(vec![Some(5_000_000), None, Some(0), None, None]);
    table(vec![
        ("n", Arc::new(Int64Array::from(vec![Some(1), Some(2), None, Some(2), Some(-7)]))),
        ("x", Arc::new(Float64Array::from(vec![0.0, -0.0, f64::NAN, -f64::NAN, -1.5]))),
        ("d", Arc::new(decimals.with_precision_and_scale(5, 2).unwrap())),
        ("s", Arc::new(StringArray::from(vec![None, None, Some("b"), Some(""), Some("b")]))),
        ("flag", Arc::new(BooleanArray::from(vec![Some(true), None, Some(true), Some(true), Some(false)]))),
        ("at", Arc::new(instants.with_timezone("UTC"))),
    ])
}

#[test]
fn aggregates_cover_all_batches_and_skip_nulls() {
    assert_hold(
        &rows(),
        &[
            "count(*) = 5 and count(n) = 4 and count(s) = 3",
            "count(distinct n) = 3 and count(distinct s) = 2 and count(distinct d) = 3 and count(distinct flag) = 2",
            "sum(n) = -2 and sum(d) = 2.76 and avg(n) = -0.5 and avg(d) = 0.69",
            "min(n) = -7 and max(n) = 2 and min(s) = '' and max(s) = 'b' and min(d) = -0.25",
            "second(max(at)) = 5 and second(min(at)) = 0",
            "bool_or(flag) and not bool_and(flag) and bool_and(n < 3)",
        ],
    );
}

#[test]
fn zeros_of_either_sign_are_one_value_and_every_nan_is_the_greatest() {
    assert_hold(&rows(), &["count(distinct x) = 3", "min(x) = -1.5", "isnan(max(x))", "isnan(sum(x))"]);
}

#[test]
fn an_empty_table_has_counts_of_zero_and_no_other_aggregates() {
    let texts = ["count(*) = 0", "count(distinct s) = 0", "sum(n) = 0", "sum(d) = 0", "min(s) = ''", "bool_and(flag)"];
    assert_eq!(found(&rows().slice(0, 0), &texts), ["true", "true", "null", "null", "null", "null"]);
}

#[test]
fn a_sum_of_integers_wraps_around_and_one_of_decimals_that_does_not_fit_is_null() {
    let most = 10_i128.pow(38) - 1;
    let decimals = |values: Vec<i128>| Arc::new(Decimal128Array::from(values).with_precision_and_scale(38, 0).unwrap());
    let rows = table(vec![
        ("n", Arc::new(Int64Array::from(vec![i64::MAX, 0, 2]))),
        ("over", decimals(vec![most, 0, 1])),
        ("back", decimals(vec![most, most, -most])),
    ]);
    assert_hold(&rows, &["sum(n) = -9223372036854775807", "sum(`over`) is null", "sum(back) = max(back)"]);
}

#[test]
fn a_check_that_cannot_be_evaluated_says_why_and_leaves_the_others_alone() {
    let rows = table(vec![("day", Arc::new(StringArray::from(vec!["2024-01-01", "2024-01-02", "2024-02-30"])))]);
    let found = found(&rows, &["sum(m) = 1", "count(*)", "count(cast(`day` as date)) = 3", "count(", "count(*) = 3"]);
    assert!(found[0].contains("no column m") && found[1].contains("neither true nor false"), "{found:?}");
    assert!(found[2].contains("9999-99-99") && found[3] != "true", "{found:?}");
    assert_eq!(found[4], "true");
}

#[test]
fn more_distinct_values_than_fit_into_memory_are_counted_exactly() {
    let rows = table(vec![("n", Arc::new(Int64Array::from_iter_values((0..20_000).map(|n| n % 7001))))]);
    let all = checks(&["count(distinct n) = 7001", "count(distinct n % 5000) = 5000"]);
    let verdicts = evaluate(&all, &rows.schema(), std::iter::once(Ok(rows.clone())), 32 << 10).unwrap();
    assert!(verdicts.iter().all(|verdict| verdict.holds), "{verdicts:?}");
}

#[test]
fn a_table_that_cannot_be_read_is_a_failure_and_no_verdict() {
    let batches = [Ok(rows()), Err(internal("reading", "the disk is gone"))];
    let failure = evaluate(&checks(&["count(*) > 0"]), &rows().schema(), batches.into_iter(), 0).unwrap_err();
    assert!(failure.problem.why.contains("the disk is gone"), "{failure}");
}

#[test]
fn only_the_columns_that_checks_name_are_read() {
    let all = ["a", "B", "c"];
    assert_eq!(columns_of(&checks(&["max(c) > 0", "count_if(b > 1) = 0"]), &all), ["B", "c"]);
    assert_eq!(columns_of(&checks(&["count(*) > 0"]), &all), ["a"]);
}
