//! Plans with shuffling and merging stages.

use std::sync::Arc;

use arrow::array::{AsArray, Int64Array};
use arrow::datatypes::Int64Type;
use skein_decisions::packing;
use skein_model::data_plane::{BatchRequest, StagedFile};
use skein_model::ids::{Attempt, BatchId};
use skein_model::pages::Granularity;
use skein_model::plan::{BatchKind, Plan, StageKind};
use skein_model::problem::Code;

use crate::batch::fixture::{Warehouse, hashes, request, rows_of, spread, table};
use crate::batch::run_batch;

const SIZES: Granularity = Granularity { regrouped_bytes: 192 << 20, range_rows: 20, ..Granularity::TINY };

/// A file of 13 row groups.
fn warehouse(group_rows: usize, key: fn(i64) -> i64) -> Warehouse {
    let warehouse = Warehouse { batch_rows: 50, memory_bytes: 40_000, ..Warehouse::new() };
    let ids = || (0..).take(13 * group_rows);
    let rows = table(vec![
        ("id", Arc::new(Int64Array::from_iter_values(ids()))),
        ("kind", Arc::new(Int64Array::from_iter_values(ids().map(|id| if id % 10 == 0 { id % 7 } else { 3 })))),
        ("key", Arc::new(Int64Array::from_iter_values(ids().map(key)))),
    ]);
    warehouse.add_with_groups("f", &rows, group_rows);
    warehouse
}

#[test]
fn merged_rows_have_one_order_and_all_their_evidence_however_their_keys_are_spread() {
    let keys: [fn(i64) -> i64; 5] = [|id| id * 7_919 % 1_009, |id| id, |id| -id, |id| id % 2, |_| 0];
    let targets = ["", ", partitioning: [{ column: kind }]", "\n  filter: \"id > 2500\""];
    for (key, target) in keys.into_iter().flat_map(|key| targets.map(|target| (key, target))) {
        let warehouse = warehouse(200, key);
        let mut plain = warehouse.plan(&format!("#target, sortBy: [{{ column: key }}]{target}"));
        let wanted = hashes(&rows_of(&warehouse.run(plain.clone()).files).unwrap());
        plain.target.file_bytes = 2_000;
        let plan = spread(plain, &SIZES);
        assert_eq!(plan.stages.iter().filter(|stage| stage.kind == StageKind::Merge).count(), 3);

        let ran = warehouse.run(plan.clone());
        let rows = rows_of(&ran.files).unwrap();
        assert_eq!(hashes(&rows), wanted);
        let value = |column: usize, row: usize| rows.column(column).as_primitive::<Int64Type>().value(row);
        let partition = |row: usize| plan.target.partitioning.first().map(|_| value(1, row));
        assert!((0..rows.num_rows()).map(|row| (partition(row), value(2, row), value(0, row))).is_sorted());
        assert!(ran.all.keys().all(|id| ran.prior(&plan, *id).len() <= 5));

        let joined = packing::joined(&plan, ran.results);
        assert_eq!((joined.len(), joined[0].evidence.source.rows), (1, 2_600));
        assert_eq!(packing::differences(&plan, &joined), [""; 0]);
    }
}

#[test]
fn repartitioning_ends_a_file_only_with_a_partition_or_a_window() {
    let warehouse = warehouse(200, |id| id % 40);
    let plan = spread(warehouse.plan("#target, partitioning: [{ column: key }]"), &SIZES);
    let windows = plan.stages.last().unwrap().batches[0].pack.unwrap().windows.unwrap();
    assert!(warehouse.run(plan).files.len() < 40 + windows as usize);
}

/// Runs a batch again, and returns the code of its failure.
fn failure(warehouse: &Warehouse, plan: &Arc<Plan>, id: BatchId, attempt: u32, prior: &[StagedFile]) -> Code {
    let request = BatchRequest { attempt: Attempt(attempt), ..request(plan, id, &Arc::new(prior.to_vec())) };
    warehouse.with_cancel(&request, &Default::default(), run_batch).unwrap_err().code()
}

const KEEP_ONE: &str = "  clean: [{ keepOne: { key: [key], orderBy: [{ column: id }] } }]";

#[test]
fn a_batch_fails_if_a_file_of_its_shuffle_is_left_out_or_given_twice() {
    let warehouse = warehouse(5, |id| id % 30);
    let plan = Arc::new(spread(warehouse.plan(KEEP_ONE), &SIZES));
    let ran = warehouse.try_run(&plan).unwrap();
    assert_eq!(rows_of(&ran.files).unwrap().num_rows(), 30);
    for id in ran.all.keys().filter(|id| id.stage.0 > 0) {
        let prior = ran.prior(&plan, *id);
        let doubled = [&prior[..], &prior[..1]].concat();
        for (attempt, wrong) in (2..).zip([&prior[1..], &prior[..prior.len() - 1], &doubled]) {
            assert_eq!(failure(&warehouse, &plan, *id, attempt, wrong), Code::Internal, "{id}");
        }
    }
}

#[test]
fn a_file_of_a_shuffle_with_any_byte_changed_fails_the_batch_that_reads_it() {
    let warehouse = warehouse(2, |id| id % 5);
    let plan = Arc::new(spread(warehouse.plan(KEEP_ONE), &Granularity::TINY));
    let ran = warehouse.try_run(&plan).unwrap();
    let id = *ran.all.keys().find(|id| plan.batch_kind(**id) == Some(BatchKind::Shuffle)).unwrap();
    let prior = ran.prior(&plan, id);
    let bytes = std::fs::read(&prior[0].location).unwrap();
    for (attempt, position) in (2..).zip(0..bytes.len()) {
        let mut damaged = bytes.clone();
        damaged[position] ^= 1;
        std::fs::write(&prior[0].location, damaged).unwrap();
        assert_eq!(failure(&warehouse, &plan, id, attempt, &prior), Code::StagedFileChanged, "byte {position}");
    }
}
