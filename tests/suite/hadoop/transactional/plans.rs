//! Plans that are made and read in this process, where a test can cut them as it likes.

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::util::display::array_value_to_string;
use skein_engine_sources::{HiveSource, read_input};
use skein_engine_storage::files::Files;
use skein_model::ids::{Generation, MigrationId, TableName};
use skein_model::inspection::TargetState;
use skein_model::plan::{BatchInput, Plan, Planned};

use super::hive::Hive;

pub(super) fn source(connection: serde_json::Value) -> HiveSource {
    HiveSource::of_metastore("legacy".into(), serde_json::from_value(connection).unwrap(), Files::new(Arc::default()))
}

/// The plan of a table, or the reasons of its refusal.
pub(super) fn plan(hive: &Hive, table: &str) -> Result<Plan, String> {
    let policy = skein_policy::parse(&skein_tests::policy("one", "*.*", "")).unwrap();
    let dataset = TableName::new("default", table);
    let target = TargetState { location: "/nowhere".to_owned(), occupied_by: None };
    let inspection = source(hive.connection()).inspect(&dataset, target).unwrap();
    let migration = MigrationId::derive(&policy.metadata.name, Generation(1), &dataset);
    match skein_planner::plan(&policy, migration, Generation(1), &dataset, &inspection) {
        Planned::Ready(plan) => Ok(*plan),
        Planned::Refused(refusal) => Err(format!("{:?}", refusal.problems)),
    }
}

/// The rows of an ORC table, each stripe read by itself.
pub(super) fn rows_by_stripes(plan: &Plan) -> Vec<String> {
    let (files, mut batches) = (Files::new(Arc::default()), Vec::new());
    for (file, planned) in (0..).zip(&plan.source.files) {
        for (stripe, rows) in (0..).zip(&planned.row_groups) {
            let reader = read_input(&files, plan, &BatchInput { file, row_groups: Some((stripe, 1)) }, 17).unwrap();
            assert_eq!(reader.footer_rows(), Some(*rows));
            batches.extend(reader.map(Result::unwrap));
        }
    }
    let rows = printed(&batches);
    assert_eq!(plan.source_rows(), Some(rows.len() as u64));
    rows
}

fn printed(batches: &[RecordBatch]) -> Vec<String> {
    let line = |batch: &RecordBatch, row| {
        batch.columns().iter().map(|column| array_value_to_string(column, row).unwrap()).collect::<Vec<_>>().join("\t")
    };
    let mut rows: Vec<String> =
        batches.iter().flat_map(|batch| (0..batch.num_rows()).map(move |row| line(batch, row))).collect();
    rows.sort();
    rows
}
