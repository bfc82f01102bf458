//! Skein's own reading of a table: it is inspected, planned and read as a migration does it.

use std::path::Path;
use std::sync::{Arc, LazyLock};

use serde_json::json;
use skein_engine_sources::{DEFAULT_BATCH_ROWS, HiveSource, read_input};
use skein_engine_storage::files::Files;
use skein_model::data_plane::Failure;
use skein_model::ids::{Generation, MigrationId, TableName};
use skein_model::inspection::TargetState;
use skein_model::plan::{Plan, Planned};
use skein_model::problem::Problem;
use skein_model::types::DataType;
use skein_policy::Policy;

use crate::values;

static POLICY: LazyLock<Policy> = LazyLock::new(|| {
    let text = "apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: { name: differential, owner: tests }\nspec:\n  \
        source: { connection: legacy, include: [\"*.*\"] }\n  target: { connection: lake }\n";
    skein_policy::parse(text).expect("it is a policy")
});

/// What Skein reads of a table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Read {
    /// All rows as bytes (`values`).
    Rows { types: Vec<DataType>, rows: Vec<Vec<u8>> },
    /// A refusal, in the words that its user gets.
    Refused(String),
    /// A mistake of Skein's.
    Panicked,
}

/// Who describes a table to Skein.
#[derive(Debug, Clone, Copy)]
pub(crate) enum DescribedBy<'a> {
    /// A description file.
    File(&'a Path),
    /// A metastore at this port of this machine; the table lies below the folder.
    Metastore(&'a str, &'a Path),
}

/// What the connection says of Hive.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Cluster<'a> {
    pub(crate) version: &'a str,
    pub(crate) zone: &'a str,
}

/// Reads the table `default.t` by the rules of a version of Hive.
pub(crate) fn read(described: DescribedBy<'_>, hive: Cluster<'_>) -> Read {
    match std::panic::catch_unwind(|| rows(described, hive)) {
        Ok(Ok((types, rows))) => Read::Rows { types, rows },
        Ok(Err(why)) => Read::Refused(why),
        Err(_) => Read::Panicked,
    }
}

fn source(described: DescribedBy<'_>, hive: Cluster<'_>, files: Files) -> HiveSource {
    let zone = (hive.zone != "UTC").then_some(hive.zone);
    match described {
        DescribedBy::File(description) => {
            let folder = description.parent().expect("it lies in a folder");
            let config = json!({
                "warehouse": folder,
                "description": description,
                "allowedRoots": [folder],
                "hiveVersion": hive.version,
                "writerTimeZone": zone,
            });
            let config = serde_json::from_value(config).expect("it is a configuration");
            HiveSource::new("legacy".into(), config, files)
        }
        DescribedBy::Metastore(port, folder) => {
            let uris = [format!("thrift://127.0.0.1:{port}")];
            let config =
                json!({ "uris": uris, "allowedRoots": [folder], "hiveVersion": hive.version, "writerTimeZone": zone });
            let config = serde_json::from_value(config).expect("it is a configuration");
            HiveSource::of_metastore("legacy".into(), config, files)
        }
    }
}

fn rows(described: DescribedBy<'_>, hive: Cluster<'_>) -> Result<(Vec<DataType>, Vec<Vec<u8>>), String> {
    let files = Files::new(Arc::default());
    let source = source(described, hive, files.clone());
    let plan = plan(&source)?;
    let types = plan.source.columns.iter().map(|column| column.data_type.clone()).collect();
    let mut rows = Vec::new();
    for input in plan.stages[0].batches.iter().flat_map(|batch| &batch.inputs) {
        for batch in read_input(&files, &plan, input, DEFAULT_BATCH_ROWS).map_err(failed)? {
            let batch = batch.map_err(failed)?;
            for row in 0..batch.num_rows() {
                let mut bytes = Vec::with_capacity(64);
                batch.columns().iter().for_each(|column| values::write(column, row, &mut bytes));
                rows.push(bytes);
            }
        }
    }
    Ok((types, rows))
}

fn plan(source: &HiveSource) -> Result<Plan, String> {
    let dataset = TableName::new("default", "t");
    let target = TargetState { location: "/nowhere".to_owned(), occupied_by: None };
    let inspection = source.inspect(&dataset, target).map_err(failed)?;
    let migration = MigrationId::derive(&POLICY.metadata.name, Generation(1), &dataset);
    match skein_planner::plan(&POLICY, migration, Generation(1), &dataset, &inspection) {
        Planned::Ready(plan) => Ok(*plan),
        Planned::Refused(refusal) => Err(refusal.problems.iter().map(said).collect::<Vec<_>>().join("; ")),
    }
}

fn failed(failure: Failure) -> String {
    said(&failure.problem)
}

fn said(problem: &Problem) -> String {
    format!("{} {}: {}", problem.code, problem.what, problem.why)
}
