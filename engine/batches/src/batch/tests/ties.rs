//! `keepOne` with a pass over keys and a pass over ties. `model` compares its rows with those of one pass on random tables.

use std::sync::Arc;

use arrow::array::{ArrayRef, Int64Array};

use crate::batch::fixture::{Warehouse, hashes, rows_of, staged, table, with_tie_pass};

fn column(values: impl IntoIterator<Item = i64>) -> ArrayRef {
    Arc::new(Int64Array::from_iter_values(values))
}

fn keep_one(key: &str, order: &str) -> String {
    format!("  clean: [{{ keepOne: {{ key: [{key}], orderBy: [{{ column: {order}, direction: desc }}] }} }}]")
}

#[test]
fn only_the_row_groups_with_a_tie_for_the_first_place_are_read_once_more() {
    let warehouse = Warehouse::new();
    // Row groups have two rows. The key 1 has a tie in the first and the last, and the key 2 a tie that a later row beats.
    let keys = column([1, 5, 2, 2, 2, 6, 7, 1]);
    let versions = column([4, 0, 1, 1, 2, 0, 0, 4]);
    warehouse.add_with_groups("a", &table(vec![("k", keys), ("version", versions), ("id", column(0..8))]), 2);
    let plan = warehouse.plan(&keep_one("k", "version"));
    let found = rows_of(&warehouse.run(with_tie_pass(staged(plan.clone(), 3))).files).unwrap();
    assert_eq!(warehouse.counters.metrics().rows_read, 8 + 4 + 8);
    assert_eq!(hashes(&found), hashes(&rows_of(&warehouse.run(plan).files).unwrap()));
}

#[test]
fn the_pass_over_keys_tells_a_repeated_name_from_the_first() {
    let warehouse = Warehouse::new();
    warehouse.add("a", &table(vec![("k", column([1, 2])), ("K", column([1, 2])), ("version", column([1, 1]))]));
    warehouse.add("b", &table(vec![("K", column([1, 2])), ("version", column([2, 2]))]));
    let spec = format!("{}\n  validate: {{ tolerances: {{ changedKeys: true }} }}", keep_one("k", "version"));
    let plan = warehouse.plan(&spec);
    let found = rows_of(&warehouse.run(with_tie_pass(plan.clone())).files).unwrap();
    assert_eq!(found.num_rows(), 3);
    assert_eq!(hashes(&found), hashes(&rows_of(&warehouse.run(plan).files).unwrap()));
}

#[test]
fn the_pass_over_keys_may_need_no_column_of_a_file() {
    let warehouse = Warehouse::new();
    for (path, ids) in [("k=a/day=x/a", 0..3), ("k=a/day=y/a", 3..6), ("k=b/day=x/a", 6..7)] {
        warehouse.add(path, &table(vec![("id", column(ids))]));
    }
    let plan = warehouse.plan(&keep_one("k", "day"));
    let found = rows_of(&warehouse.run(with_tie_pass(plan.clone())).files).unwrap();
    assert_eq!(found.num_rows(), 2);
    assert_eq!(hashes(&found), hashes(&rows_of(&warehouse.run(plan).files).unwrap()));
}
