//! Plans a table and decodes all of its rows.

use anyhow::{Result, bail};
use skein_engine_batches::batch::BATCH_ROWS;
use skein_engine_sources::{HiveSource, location_of, read_input};
use skein_engine_storage::files::{Files, WantedFile};
use skein_model::ids::{Generation, MigrationId, TableName};
use skein_model::inspection::TargetState;
use skein_model::plan::{Plan, Planned};

const POLICY: &str = "apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: { name: speed, owner: bench }\nspec:\n  \
    source: { connection: legacy, include: [\"*.*\"] }\n  target: { connection: lake }\n";

pub(crate) fn plan(source: &HiveSource, dataset: &TableName) -> Result<Plan> {
    let policy = skein_policy::parse(POLICY).map_err(|errors| anyhow::anyhow!("{errors:?}"))?;
    let target = TargetState { location: "/nowhere".to_owned(), occupied_by: None };
    let inspection = source.inspect(dataset, target).map_err(|failure| anyhow::anyhow!("{failure}"))?;
    let migration = MigrationId::derive(&policy.metadata.name, Generation(1), dataset);
    match skein_planner::plan(&policy, migration, Generation(1), dataset, &inspection) {
        Planned::Ready(plan) => Ok(*plan),
        Planned::Refused(refusal) => bail!("{refusal:?}"),
    }
}

pub(crate) fn read(files: &Files, plan: &Plan) -> Result<usize> {
    let mut rows = 0;
    let inputs = plan.stages[0].batches.iter().flat_map(|batch| &batch.inputs);
    let planned = inputs.clone().map(|input| plan.source.files.at(input.file as usize));
    let files = files.reading(planned.map(|file| WantedFile::whole(location_of(&plan.source, &file), file.bytes)));
    for input in inputs {
        for batch in read_input(&files, plan, input, BATCH_ROWS)? {
            rows += batch?.num_rows();
        }
    }
    Ok(rows)
}
