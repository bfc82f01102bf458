use std::sync::Arc;

use arrow::array::{
    ArrayRef, AsArray, Float64Array, Int32Array, Int64Array, RecordBatch, StringArray, TimestampNanosecondArray,
};
use arrow::compute::concat_batches;
use arrow::datatypes::Int64Type;
use skein_engine_rows::checksum::RowComparer;
use skein_model::ids::{BatchId, BatchNo, StageNo};
use skein_model::problem::Code;

use crate::batch::dedup::exact::Duplicates;
use crate::batch::fixture::{Warehouse, hashes, request, rows_of, staged, table};

/// Rows with their number as `id`, so that it is seen which ones were kept.
fn numbered(n: &[i32], text: &[Option<&str>]) -> RecordBatch {
    table(vec![("n", Arc::new(Int32Array::from(n.to_vec()))), ("text", Arc::new(StringArray::from(text.to_vec())))])
}

fn ids(found: &RecordBatch, column: &str) -> Vec<i64> {
    let mut ids = found.column_by_name(column).unwrap().as_primitive::<Int64Type>().values().to_vec();
    ids.sort_unstable();
    ids
}

#[test]
fn the_filter_keeps_rows_for_which_it_is_true_and_its_sums_account_for_all() {
    let warehouse = Warehouse::new();
    let n: ArrayRef = Arc::new(Int64Array::from_iter((0..100).map(|n| (n % 10 > 0).then_some(n))));
    warehouse.add("part-0", &table(vec![("n", n)]));
    let ran = warehouse.run(warehouse.plan("  filter: \"n % 3 = 0\""));
    let expected: Vec<i64> = (0..100).filter(|n| n % 10 > 0 && n % 3 == 0).collect();
    assert_eq!(ids(&rows_of(&ran.files).unwrap(), "n"), expected);
    let evidence = &ran.results[0].evidence;
    assert_eq!(evidence.removed.len(), 1);
    assert_eq!((evidence.removed[0].rule.as_str(), evidence.removed[0].rows.rows), ("filter", 70));
    assert!(evidence.rules.iter().any(|rule| rule.rule == "filter" && rule.holds));
}

#[test]
fn an_expression_that_fails_says_on_which_row() {
    let warehouse = Warehouse::new();
    // There is no such day, and versions of Hive disagree which one is meant.
    let days = (0..40).map(|n| if n == 30 { "2024-02-30" } else { "2024-02-29" });
    let day: ArrayRef = Arc::new(StringArray::from_iter_values(days));
    warehouse.add("part-0", &table(vec![("day", day)]));
    let filter = "  filter: cast(day as date) > date '2024-01-01'";
    let failure = warehouse.try_run(&Arc::new(warehouse.plan(filter))).err().unwrap();
    assert_eq!(failure.code(), Code::ExpressionFailed);
    assert!(failure.problem.why.contains("row 31 of part-0"), "{failure}");
}

#[test]
fn exact_duplicates_are_dropped_across_the_labels_of_different_partition_specs() {
    let warehouse = Warehouse::new();
    warehouse.add("a", &numbered(&[1, 2], &[Some("a"), Some("b")]));
    warehouse.add("b", &numbered(&[1, 3], &[Some("a"), Some("c")]));
    for schema in ["", "\n  schema: { compute: [{ name: text, sql: \"trim(text)\" }] }"] {
        let mut plan = warehouse.plan(&format!("  clean: [{{ dropDuplicates: exact }}]{schema}"));
        plan.source.files.update_at(0, |file| file.partition = vec![Some("dt=1".to_owned())]);
        plan.source
            .files
            .update_at(1, |file| file.partition = vec![Some("dt=1".to_owned()), Some("kind=x".to_owned())]);
        assert_eq!(rows_of(&warehouse.run(plan).files).unwrap().num_rows(), 3, "{schema}");
    }
}

#[test]
fn exact_duplicates_are_dropped_within_their_partition_and_across_its_files() {
    let warehouse = Warehouse::new();
    let one = numbered(&[1, 2, 1, 3], &[Some("a"), None, Some("a"), Some("")]);
    let two = numbered(&[2, 3, 1], &[None, None, Some("a")]);
    warehouse.add("day=1/a", &one).add("day=1/b", &two).add("day=2/a", &two);
    let ran = warehouse.run(warehouse.plan("  clean: [{ dropDuplicates: exact }]"));
    let evidence = &ran.results[0].evidence;
    assert_eq!((evidence.source.rows, evidence.kept.rows), (10, 7));
    assert_eq!((evidence.removed[0].rule.as_str(), evidence.removed[0].rows.rows), ("clean[0]", 3));
    let checks: Vec<&str> = evidence.rules.iter().map(|rule| rule.checked.as_str()).collect();
    assert!(
        checks.iter().any(|checked| checked.contains("3 compared value by value, 0 by row128 alone")),
        "{checks:?}"
    );
    assert!(checks.iter().any(|checked| checked.contains("each of 7 kept rows is different")), "{checks:?}");
    let found = rows_of(&ran.files).unwrap();
    let unique = hashes(&found);
    assert!(unique.windows(2).all(|pair| pair[0] != pair[1]));
}

#[test]
fn a_duplicate_that_the_set_has_missed_fails_the_check() {
    let warehouse = Warehouse::new();
    let rows = numbered(&[1, 2], &[Some("a"), Some("b")]);
    warehouse.add("a", &rows);
    let plan = Arc::new(warehouse.plan("  clean: [{ dropDuplicates: exact }]"));
    let request = request(&plan, BatchId { stage: StageNo(0), batch: BatchNo(0) }, &Arc::default());
    let [check, _] = warehouse.with(&request, |work| {
        let comparer = RowComparer::new(&rows.schema(), &[0, 1]).unwrap();
        let mut duplicates = Duplicates::new(work, "clean[0]", comparer);
        // The set forgets its rows when a partition begins, so it keeps the hash 2 twice.
        for hashes in [[1, 2], [2, 3]] {
            duplicates.begin_partition(2).unwrap();
            assert!(duplicates.find_repeated(&hashes, |_| true).unwrap().is_empty());
            duplicates.end_batch(work, &rows, &rows, &hashes).unwrap();
        }
        duplicates.finish().unwrap()
    });
    assert!(!check.holds);
    assert_eq!(check.found, "3 different rows");
}

#[test]
fn a_partition_too_large_for_memory_keeps_the_same_rows_whether_its_size_is_known_or_not() {
    let mut warehouse = Warehouse::new();
    warehouse.batch_rows = 4096;
    // One value fills several blocks of its range.
    let n = Int64Array::from_iter_values((0..30_000).map(|n| if n % 9 == 0 { 7 } else { n * n % 20_011 }));
    let rows = table(vec![("n", Arc::new(n) as ArrayRef)]);
    warehouse
        .add("p=1/a", &rows)
        .add("p=1/b", &rows.slice(100, 5000))
        .add("p=2/a", &rows.slice(0, 50))
        .add("p=3/a", &rows);
    let plan = warehouse.plan("  filter: \"n % 5 > 0\"\n  clean: [{ dropDuplicates: exact }]");
    let in_memory = warehouse.run(plan.clone());
    let mut uncounted = plan.clone();
    uncounted.source.files.update(|file| file.rows = None);
    warehouse.memory_bytes = 128 * 7000;
    for plan in [plan, uncounted] {
        let ran = warehouse.run(plan);
        assert_eq!(rows_of(&ran.files), rows_of(&in_memory.files));
        let (evidence, expected) = (&ran.results[0].evidence, &in_memory.results[0].evidence);
        assert_eq!((&evidence.source, &evidence.removed), (&expected.source, &expected.removed));
        assert!(evidence.rules.iter().all(|rule| rule.holds && !rule.checked.contains(" 0 by row128 alone")));
    }
}

#[test]
fn a_partition_of_a_known_size_is_read_once_if_its_set_fits() {
    let warehouse = Warehouse { batch_rows: 4096, memory_bytes: 128 * 7000, ..Warehouse::new() };
    let n = Int64Array::from_iter_values((0..8_000).map(|n| n % 7_900));
    warehouse.add("a", &table(vec![("n", Arc::new(n) as ArrayRef)]));
    let ran = warehouse.run(warehouse.plan("  clean: [{ dropDuplicates: exact }]"));
    let checks: Vec<&str> = ran.results[0].evidence.rules.iter().map(|rule| rule.checked.as_str()).collect();
    assert!(checks.iter().any(|checked| checked.contains("100 compared value by value")), "{checks:?}");
}

#[test]
fn nan_equals_nan_and_minus_zero_is_no_zero() {
    let warehouse = Warehouse::new();
    let other_nan = f64::from_bits(0x7FF8_0000_0000_0001);
    let values: ArrayRef = Arc::new(Float64Array::from(vec![f64::NAN, 0.0, -0.0, other_nan, 0.0]));
    warehouse.add("part-0", &table(vec![("x", values)]));
    for plan in [
        warehouse.plan("  clean: [{ dropDuplicates: exact }]"),
        staged(warehouse.plan("  clean: [{ dropDuplicates: exact }]"), 3),
    ] {
        assert_eq!(rows_of(&warehouse.run(plan).files).unwrap().num_rows(), 3);
    }
}

#[test]
fn duplicates_are_found_in_stages_as_in_one() {
    let warehouse = Warehouse::new();
    let n: ArrayRef = Arc::new(Int64Array::from_iter_values((0..300).map(|n| n * n % 97)));
    let m: ArrayRef = Arc::new(Int64Array::from_iter((0..300).map(|n| (n % 5 > 0).then_some(n % 3))));
    let rows = table(vec![("n", n), ("m", m)]);
    warehouse
        .add_with_groups("p=1/a", &rows, 70)
        .add_with_groups("p=1/b", &rows.slice(100, 150), 40)
        .add("p=2/a", &rows.slice(0, 50));
    let rules = "  filter: \"n > 3\"\n  clean: [{ dropDuplicates: exact }]";
    let one = warehouse.run(warehouse.plan(rules));
    let one_rows = hashes(&rows_of(&one.files).unwrap());
    let stages = warehouse.run(staged(warehouse.plan(rules), 4));
    assert_eq!(hashes(&rows_of(&stages.files).unwrap()), one_rows);
    let removed = |results: &[skein_model::data_plane::BatchResult]| -> (u64, u64, u128) {
        let rules = results.iter().flat_map(|result| &result.evidence.removed);
        rules.fold((0, 0, 0), |(filtered, dropped, sum), removed| match removed.rule.as_str() {
            "filter" => (filtered + removed.rows.rows, dropped, sum),
            _ => (filtered, dropped + removed.rows.rows, removed.rows.sum.0.wrapping_add(sum)),
        })
    };
    assert_eq!(removed(&one.results), removed(&stages.results));
}

#[test]
fn one_row_of_each_key_is_kept_by_the_order() {
    let warehouse = Warehouse::new();
    let key: ArrayRef =
        Arc::new(StringArray::from(vec![Some("a"), Some("a"), None, Some("b"), None, Some("a"), Some("b")]));
    let at: ArrayRef = Arc::new(Int64Array::from(vec![Some(5), Some(9), None, Some(-1), Some(3), None, Some(-7)]));
    let id: ArrayRef = Arc::new(Int64Array::from_iter_values(0..7));
    warehouse.add_with_groups("part-0", &table(vec![("k", key), ("at", at), ("id", id)]), 2);
    for (order, expected) in [
        ("{ column: at, direction: desc }", [1, 3, 4]),
        ("{ column: at, direction: asc }", [0, 4, 6]),
        ("{ column: at, direction: desc, nulls: first }", [2, 3, 5]),
        ("{ column: at, nulls: first }, { column: id }", [2, 5, 6]),
        ("{ column: id, direction: desc }", [4, 5, 6]),
    ] {
        let equal_nulls = "  validate: { tolerances: { changedKeys: true } }";
        let spec = format!("  clean: [{{ keepOne: {{ key: [k], orderBy: [{order}] }} }}]\n{equal_nulls}");
        let plan = warehouse.plan(&spec);
        assert_eq!(plan.stages.len(), 3);
        let ran = warehouse.run(plan);
        assert_eq!(ids(&rows_of(&ran.files).unwrap(), "id"), expected, "{order}");
        let stages = warehouse.run(staged(warehouse.plan(&spec), 5));
        assert_eq!(ids(&rows_of(&stages.files).unwrap(), "id"), expected, "{order}");
        let keys: Vec<&str> = stages
            .all
            .values()
            .flat_map(|result| &result.evidence.rules)
            .filter(|rule| rule.rule == "clean[0]")
            .map(|rule| rule.found.as_str())
            .collect();
        assert!(
            keys.iter().any(|found| found.starts_with("1 rows with 1 keys are kept")
                || found.starts_with("2 rows with 2 keys")
                || found.starts_with("3 rows")),
            "{keys:?}"
        );
    }
}

#[test]
fn ties_break_by_row128_and_then_by_file_and_row() {
    let warehouse = Warehouse::new();
    let rows = |names: &[&str]| {
        let key: ArrayRef = Arc::new(Int32Array::from(vec![1; names.len()]));
        table(vec![("k", key), ("name", Arc::new(StringArray::from(names.to_vec())))])
    };
    let (one, two) = (rows(&["c", "a", "b", "b"]), rows(&["b", "a", "d"]));
    warehouse.add("f1", &one).add("f2", &two);
    let all = concat_batches(&one.schema(), [&one, &two]).unwrap();
    let ran = warehouse.run(warehouse.plan("  clean: [{ keepOne: { key: [k], orderBy: [] } }]"));
    let found = rows_of(&ran.files).unwrap();
    assert_eq!(found.num_rows(), 1);
    assert_eq!(hashes(&found)[0], hashes(&all)[0]);
}

#[test]
fn duplicates_dropped_before_a_key_are_accounted_to_their_rule() {
    let warehouse = Warehouse::new();
    let key: ArrayRef = Arc::new(Int64Array::from(vec![1, 1, 1, 2, 2, 3]));
    let at: ArrayRef = Arc::new(Int64Array::from(vec![7, 7, 8, 4, 4, 5]));
    warehouse.add("part-0", &table(vec![("k", key), ("at", at)]));
    let keep = "{ keepOne: { key: [k], orderBy: [{ column: at, direction: desc }] } }";
    let removed = |rules: &str| -> Vec<(String, u64)> {
        let ran = warehouse.run(warehouse.plan(rules));
        assert_eq!(ids(&rows_of(&ran.files).unwrap(), "at"), [4, 5, 8]);
        ran.results[0].evidence.removed.iter().map(|removed| (removed.rule.clone(), removed.rows.rows)).collect()
    };
    let both = removed(&format!("  clean: [{{ dropDuplicates: exact }}, {keep}]"));
    assert_eq!(both, [("clean[0]".to_owned(), 2), ("clean[1]".to_owned(), 1)]);
    let after = removed(&format!("  clean: [{keep}, {{ dropDuplicates: exact }}]"));
    assert_eq!(after, [("clean[0]".to_owned(), 3), ("clean[1]".to_owned(), 0)]);
}

#[test]
fn each_writing_batch_finds_its_duplicates_in_a_scratch_file_of_several_row_groups() {
    let warehouse = Warehouse { batch_rows: 10_000, ..Warehouse::new() };
    for file in 0..2 {
        let ids = Int64Array::from_iter_values(file * 40_000..(file + 1) * 40_000);
        let keys: Int64Array = ids.unary(|id| id / 100);
        let rows = table(vec![("id", Arc::new(ids)), ("key", Arc::new(keys))]);
        warehouse.add_with_groups(&format!("f{file}"), &rows, 20_000);
    }
    let plan = warehouse.plan("  clean: [{ keepOne: { key: [key], orderBy: [{ column: id, direction: desc }] } }]");
    let found = rows_of(&warehouse.run(staged(plan, 1)).files).unwrap();
    assert_eq!(ids(&found, "id"), Vec::from_iter((99..80_000).step_by(100)));
}

/// Rows with the same key, whose `n` tells which one was kept.
fn kept_by(versions: &[&str], cast: &str) -> Result<Vec<i64>, Code> {
    let warehouse = Warehouse::new();
    let column = |values: Vec<i64>| Arc::new(Int64Array::from(values)) as ArrayRef;
    let rows = table(vec![
        ("key", column(vec![1; versions.len()])),
        ("n", column((0..).take(versions.len()).collect())),
        ("version", Arc::new(StringArray::from(versions.to_vec()))),
    ]);
    warehouse.add("part-0", &rows);
    let rule = "clean: [{ keepOne: { key: [key], orderBy: [{ column: version, direction: desc }] } }]";
    let plan = warehouse.plan(&format!("  schema: {{ cast: [{{ column: version, {cast} }}] }}\n  {rule}"));
    let ran = warehouse.try_run(&Arc::new(plan)).map_err(|failure| failure.code())?;
    Ok(ids(&rows_of(&ran.files).unwrap(), "n"))
}

#[test]
fn keep_one_orders_strings_by_the_values_to_which_they_are_cast() {
    assert_eq!(kept_by(&["9", "10", "-11"], "type: int"), Ok(vec![1]));
    assert_eq!(kept_by(&["31/12/2023", "02/01/2024"], "type: date, format: dd/MM/yyyy"), Ok(vec![1]));
    assert_eq!(kept_by(&["2024-01-02", "2023-12-31"], "type: date"), Ok(vec![0]));
}

#[test]
fn keep_one_orders_folder_names_as_the_numbers_that_the_policy_makes_of_them() {
    let warehouse = Warehouse::new();
    for edition in [9, 10] {
        let rows = table(vec![("key", Arc::new(Int64Array::from(vec![1])) as ArrayRef)]);
        warehouse.add(&format!("edition={edition}/a"), &rows);
    }
    let rule = "  clean: [{ keepOne: { key: [key], orderBy: [{ column: edition, direction: desc }] } }]";
    let failure = warehouse.try_run(&Arc::new(warehouse.plan(rule))).err().unwrap();
    assert!(failure.problem.why.starts_with("as strings, 10 comes before 9"), "{failure}");
    for schema in
        ["cast: [{ column: edition, type: bigint }]", "compute: [{ name: edition, sql: cast(edition as bigint) }]"]
    {
        let ran = warehouse.run(warehouse.plan(&format!("  schema: {{ {schema} }}\n{rule}")));
        assert_eq!(ids(&rows_of(&ran.files).unwrap(), "edition"), [10], "{schema}");
    }
}

#[test]
fn keep_one_asks_about_folder_names_with_numbers_in_them() {
    for (editions, asks) in [
        ("2024-1-9 2024-1-10", true),
        ("9 10 latest", true),
        ("9h 10h", true),
        ("v9 v10 v10rc1", true),
        ("2024-01-09 2024-01-10", false),
        ("7_9f3a 7_10bc", false),
    ] {
        let warehouse = Warehouse::new();
        for edition in editions.split(' ') {
            let rows = table(vec![("key", Arc::new(Int64Array::from(vec![1])) as ArrayRef)]);
            warehouse.add(&format!("edition={edition}/a"), &rows);
        }
        let plan = warehouse.plan("  clean: [{ keepOne: { key: [key], orderBy: [{ column: edition }] } }]");
        assert_eq!(warehouse.try_run(&Arc::new(plan)).is_err(), asks, "{editions}");
    }
}

#[test]
fn the_next_column_of_an_order_decides_between_spellings_but_not_between_rounded_values() {
    let to_date = |format: &str| format!(r#"compute: [{{ name: seen, sql: "to_date(seen, '{format}')" }}]"#);
    let cut_to_date = "compute: [{ name: seen, sql: 'cast(substr(seen, 1, 10) as date)' }]";
    let to_double = "cast: [{ column: seen, type: double }]";
    for (schema, values, kept) in [
        (cut_to_date, ["2024-01-01 08:00:00", "2024-01-01 17:00:00"], 1),
        (&*to_date("yyyy-MM-dd HH:mm:ss"), ["2024-01-01 08:00:00", "2024-01-01 17:00:00"], 1),
        (&*to_date("yyyyMMddHHmmss"), ["20240101080000", "20240101170000"], 1),
        (&*to_date("M/d/yyyy h:mm a"), ["1/2/2024 11:00 AM", "1/2/2024 1:00 PM"], 1),
        (&*to_date("M/d/yyyy h:mm a"), ["1/2/2024 12:30 AM", "1/2/2024 9:00 AM"], 1),
        (&*to_date("M/d/yyyy"), ["01/02/2024", "1/2/2024"], 2),
        (to_double, ["1700000000000000001", "1700000000000000002"], 1),
        (to_double, ["1.5", "1.50"], 2),
    ] {
        let warehouse = Warehouse::new();
        let column = |values: [i64; 2]| Arc::new(Int64Array::from(values.to_vec())) as ArrayRef;
        let seen = Arc::new(StringArray::from(values.to_vec()));
        warehouse.add("a", &table(vec![("key", column([1, 1])), ("n", column([2, 1])), ("seen", seen)]));
        let order = "[{ column: seen, direction: desc }, { column: n, direction: desc }]";
        let spec = format!("  schema: {{ {schema} }}\n  clean: [{{ keepOne: {{ key: [key], orderBy: {order} }} }}]");
        assert_eq!(ids(&rows_of(&warehouse.run(warehouse.plan(&spec)).files).unwrap(), "n"), [kept], "{values:?}");
    }
}

#[test]
fn keep_one_stops_if_an_expression_turns_a_string_of_its_order_into_null() {
    let spec = r#"  schema: { compute: [{ name: seen, sql: "to_date(seen, 'dd/MM/yyyy')" }] }
  clean: [{ keepOne: { key: [key], orderBy: [{ column: seen, direction: desc }] } }]
"#;
    let lenient = spec.replace("to_date(seen, 'dd/MM/yyyy')", "try_cast(to_date(seen, 'dd/MM/yyyy') as date)");
    for (newer, spec, kept) in
        [("01.02.2026", spec, Err(Code::ExpressionFailed)), ("unknown", &lenient, Ok(vec![1])), ("", spec, Ok(vec![1]))]
    {
        let warehouse = Warehouse::new();
        let column = |values: [i64; 2]| Arc::new(Int64Array::from(values.to_vec())) as ArrayRef;
        let seen = Arc::new(StringArray::from(vec!["31/01/2026", newer]));
        warehouse.add("a", &table(vec![("key", column([1, 1])), ("n", column([1, 2])), ("seen", seen)]));
        let ran = warehouse.try_run(&Arc::new(warehouse.plan(spec)));
        let found = ran.map(|ran| ids(&rows_of(&ran.files).unwrap(), "n")).map_err(|failure| failure.code());
        assert_eq!(found, kept, "{newer}");
    }
}

#[test]
fn keep_one_does_not_remove_a_row_whose_order_does_not_fit_its_cast() {
    assert_eq!(kept_by(&["9", "1x", "10"], "type: int"), Err(Code::CastFailed));
}

#[test]
fn a_key_that_reading_changes_in_one_batch_is_noticed_if_another_batch_removes_its_twin() {
    let warehouse = Warehouse::new();
    for (file, nanos, version) in [("a", 500, 2), ("b", 0, 1)] {
        let key: ArrayRef = Arc::new(TimestampNanosecondArray::from(vec![nanos]));
        warehouse.add(file, &table(vec![("key", key), ("version", Arc::new(Int64Array::from(vec![version])))]));
    }
    let rule = "  clean: [{ keepOne: { key: [key], orderBy: [{ column: version, direction: desc }] } }]";
    let ran = warehouse.run(staged(warehouse.plan(rule), 1));
    let batches: Vec<_> = ran.results.into_iter().map(|result| result.evidence).collect();
    let checks = skein_decisions::judge::table("", &batches, Default::default()).checks;
    assert_eq!(checks.len(), 1);
    assert_eq!(checks[0].found, "reading has cut, replaced or nulled 1 of its values");
}
