//! Rules of new tables change and remove no value silently.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, Int64Array, StringArray};
use arrow::datatypes::Int64Type;
use skein_model::plan::Plan;
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::random::Random;

use crate::batch::fixture::{MEMORY, Warehouse, rows_of, staged, table};

const NEWEST: &str = "  clean: [{ keepOne: { key: [key], orderBy: [{ column: v, direction: desc }] } }]\n";
const REJECTS: &str = "  rejects: { maxPercent: 100 }\n";

/// A table with the columns `n`, `key` and `v`, and a file for each `per_file` rows. `n` numbers the rows.
fn warehouse(rows: &[(Option<i64>, &str)], per_file: usize) -> Warehouse {
    let warehouse = Warehouse { is_strict: true, ..Warehouse::new() };
    let all = table(vec![
        ("n", Arc::new(Int64Array::from_iter_values((0..).take(rows.len()))) as ArrayRef),
        ("key", Arc::new(rows.iter().map(|(key, _)| *key).collect::<Int64Array>())),
        ("v", Arc::new(StringArray::from_iter_values(rows.iter().map(|(_, value)| value)))),
    ]);
    for first in (0..rows.len()).step_by(per_file) {
        warehouse.add(&format!("f{first}"), &all.slice(first, per_file.min(rows.len() - first)));
    }
    warehouse
}

/// The numbers of the rows that are written, and the count of rejected rows.
fn outcome(warehouse: &Warehouse, plan: Plan) -> Result<(Vec<i64>, u64), Problem> {
    let ran = warehouse.try_run(&Arc::new(plan)).map_err(|failure| failure.problem)?;
    let data = ran.files.iter().filter(|file| !file.location.contains("t_rejects")).cloned().collect::<Vec<_>>();
    let mut kept = rows_of(&data).unwrap().column(0).as_primitive::<Int64Type>().values().to_vec();
    kept.sort_unstable();
    let removed = ran.results.iter().flat_map(|result| &result.evidence.removed);
    let rejected =
        removed.filter(|removed| removed.rule == skein_model::sums::REJECTS).map(|removed| removed.rows.rows);
    Ok((kept, rejected.sum()))
}

fn run(rows: &[(Option<i64>, &str)], rules: &str) -> Result<(Vec<i64>, u64), Problem> {
    let warehouse = warehouse(rows, 2);
    outcome(&warehouse, warehouse.plan(rules))
}

#[test]
fn an_order_of_strings_stops_exactly_if_numbers_would_keep_another_row() {
    for seed in 0..24 {
        let mut random = Random(seed);
        // The most memory is for a contest, and the least is less than the rows of a key need.
        let (count, memory) = if seed % 8 == 0 { (30, 1_000) } else { (5, MEMORY) };
        let versions: Vec<(i64, u64)> =
            (0..count).map(|_| (random.below(2).cast_signed(), random.pick(&[2, 9, 10, 95, 95, 100]))).collect();
        let texts: Vec<String> = versions.iter().map(|(_, version)| version.to_string()).collect();
        let rows: Vec<_> = versions.iter().zip(&texts).map(|((key, _), text)| (Some(*key), text.as_str())).collect();
        let differs = (0..2).any(|key| {
            let of_key = || versions.iter().filter(|(own, _)| *own == key).map(|(_, version)| *version);
            of_key().max() != of_key().max_by_key(u64::to_string)
        });
        let mut warehouse = warehouse(&rows, if count > 5 { count } else { 1 + random.place(5) });
        let plan = staged(warehouse.plan(NEWEST), 1 + random.below(3) as u32);
        warehouse.memory_bytes = memory;
        let found = outcome(&warehouse, plan).err().map(|problem| problem.what);
        assert_eq!(found, differs.then(|| "Ordering duplicates by column v".to_owned()), "seed {seed}: {versions:?}");
    }
}

#[test]
fn strings_that_do_not_choose_the_row_or_whose_order_is_meant_need_no_answer() {
    let versions = [(Some(1), "9"), (Some(1), "10")];
    let by = |order: &str| format!("  clean: [{{ keepOne: {{ key: [key], orderBy: [{order}] }} }}]\n");
    assert_eq!(run(&[(Some(1), "9"), (Some(2), "10")], NEWEST), Ok((vec![0, 1], 0)));
    assert_eq!(run(&versions, &by("{ column: n }, { column: v }")), Ok((vec![0], 0)));
    let as_string = format!("{NEWEST}  schema: {{ cast: [{{ column: v, type: string }}] }}");
    assert_eq!(run(&versions, &as_string), Ok((vec![0], 0)));
    // As numbers the spellings tie, so the next column decides.
    let spellings = [(Some(1), "1"), (Some(1), "1.0")];
    assert_eq!(run(&spellings, &by("{ column: v }, { column: n }")), Ok((vec![0], 0)));
    assert!(run(&spellings, &by("{ column: v }, { column: n, direction: desc }")).is_err());
}

#[test]
fn rows_that_share_a_null_key_stop_the_table_or_are_rejected() {
    let rows = [(None, "a"), (Some(1), "a"), (None, "c"), (Some(1), "b"), (None, "b")];
    let problem = run(&rows, NEWEST).unwrap_err();
    assert_eq!(problem.kind(), Some(ProblemKind::NullKeys));
    assert_eq!(problem.why, "the key column key is null, and another row has the same key (row 1 of f0)");
    assert_eq!(run(&rows, &format!("{NEWEST}{REJECTS}")), Ok((vec![2, 3], 2)));
    assert_eq!(
        run(&rows, &format!("{NEWEST}  validate: {{ tolerances: {{ changedKeys: true }} }}")),
        Ok((vec![2, 3], 0))
    );
    assert_eq!(run(&rows, &format!("{NEWEST}  filter: key is not null")), Ok((vec![3], 0)));
    assert_eq!(run(&rows[..2], NEWEST), Ok((vec![0, 1], 0)));
}

#[test]
fn a_row_on_which_an_expression_fails_stops_the_table_or_is_rejected() {
    let rows = [(Some(1), "5"), (Some(1), "$80"), (Some(2), "-1"), (Some(3), "7")];
    for (rule, kept) in [
        ("  filter: v > 0\n", vec![0, 3]),
        ("  filter: v > 0\n  clean: [{ dropDuplicates: exact }]\n", vec![0, 3]),
        (
            "  filter: v > 0\n  clean: [{ keepOne: { key: [key], orderBy: [{ column: n, direction: desc }] } }]\n",
            vec![0, 3],
        ),
        ("  schema: { compute: [{ name: w, sql: cast(v as int) }] }\n", vec![0, 2, 3]),
        ("  validate: { rows: [{ sql: v < 100 }] }\n", vec![0, 2, 3]),
    ] {
        let problem = run(&rows, rule).unwrap_err();
        assert_eq!(problem.code, Code::ExpressionFailed, "{rule}");
        assert!(problem.why.contains("a value of column v cannot be converted"), "{problem:?}");
        assert!(problem.why.ends_with("(row 2 of f0)"), "{problem:?}");
        assert_eq!(run(&rows, &format!("{rule}{REJECTS}")), Ok((kept, 1)), "{rule}");
    }
}

#[test]
fn a_failure_shows_no_masked_value() {
    let rules = "  filter: v > 0\n  schema: { mask: [{ column: v, with: redact }] }";
    let problem = run(&[(Some(1), "secret")], rules).unwrap_err();
    assert!(problem.why.contains("column v"), "{problem:?}");
    assert!(!problem.why.contains("secret"), "{problem:?}");
}

#[test]
fn a_table_from_before_format_11_is_stopped_too_and_gets_no_new_rejects() {
    let old = |rows| Warehouse { is_strict: false, ..warehouse(rows, 2) };
    let rejects = "  rejects: { maxPercent: 100 }\n";
    for (rows, rules) in [
        (&[(Some(1), "9"), (Some(1), "10")], NEWEST.to_owned()),
        (&[(None, "1"), (None, "2")], format!("{NEWEST}{rejects}")),
        (&[(Some(1), "x"), (Some(2), "1")], "  filter: v > 0\n".to_owned()),
        (&[(Some(1), "x"), (Some(2), "1")], format!("  filter: v > 0\n{rejects}")),
        (
            &[(Some(1), "x"), (Some(2), "1")],
            format!("  schema: {{ compute: [{{ name: n, sql: cast(v as int) }}] }}\n{rejects}"),
        ),
    ] {
        let warehouse = old(rows);
        assert!(outcome(&warehouse, warehouse.plan(&rules)).is_err(), "{rules}");
    }
}
