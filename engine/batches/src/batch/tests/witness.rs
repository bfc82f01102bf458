use std::sync::Arc;

use arrow::array::{Int32Array, RecordBatch, StringArray};
use skein_model::sums::SignedSum;
use skein_model::witness::{Facts, Scope, found};

use crate::batch::fixture::{Warehouse, table};

/// What all batches of a small table found for its witness, under these rules.
fn facts(rules: &str) -> Option<Facts> {
    let warehouse = Warehouse::new();
    let rows = |n: Vec<i32>, text: Vec<Option<&str>>| -> RecordBatch {
        table(vec![("n", Arc::new(Int32Array::from(n))), ("text", Arc::new(StringArray::from(text)))])
    };
    warehouse.add("day=1/a", &rows(vec![1, 2, 2], vec![Some("1"), None, None]));
    warehouse.add("day=2/a", &rows(vec![5, 6], vec![Some("10"), Some("9")]));
    let plan = warehouse.plan(rules);
    let batches: Vec<_> = warehouse.run(plan.clone()).results.into_iter().map(|result| result.evidence).collect();
    let scope = Scope::of(&plan)?;
    found(&scope, &batches)
}

fn sums(facts: &Facts) -> Vec<(&str, u64, Option<i128>)> {
    let columns = facts.columns.iter();
    columns.map(|column| (column.column.as_str(), column.nulls, column.sum.map(|SignedSum(sum)| sum))).collect()
}

const WITNESS: &str = "  validate: { witness: { connection: hs2 } }";

#[test]
fn batches_find_out_what_the_legacy_engine_must_come_to() {
    assert_eq!(facts(""), None, "nobody is asked");
    let all = facts(WITNESS).unwrap();
    assert_eq!((all.rows, sums(&all)), (5, vec![("n", 0, Some(16)), ("text", 2, None), ("day", 0, None)]));
    assert_eq!(all.columns[1].greatest.as_deref(), Some("9"));
    assert!(all.columns.iter().all(|column| column.spark.is_some() && column.hive.is_some()), "{all:#?}");
}

#[test]
fn what_rules_remove_is_left_out_and_what_they_cast_is_seen_before() {
    let rules = "  filter: n > 1\n  clean: [{ dropDuplicates: exact }]\n  schema: { cast: [{ column: text, type: int }], drop: [day] }\n";
    let kept = facts(&format!("{rules}{WITNESS}")).unwrap();
    assert_eq!((kept.rows, sums(&kept)), (3, vec![("n", 0, Some(13)), ("text", 1, None)]));
    assert_eq!(kept.columns[1].greatest.as_deref(), Some("9"), "a text, not the number 10");
    let read = facts(&format!("  clean: [{{ keepOne: {{ key: [day], orderBy: [] }} }}]\n{WITNESS}")).unwrap();
    assert_eq!((read.rows, sums(&read)[0]), (5, ("n", 0, Some(16))), "all rows, where SQL cannot say which");
}
