//! The preliminary plan whose batches infer the column types of a large text table. It writes nothing.

use skein_model::ids::{Generation, MigrationId, TableName};
use skein_model::inspection::Inspection;
use skein_model::plan::{
    Batch, BatchInput, Dialect, PLAN_FORMAT, Plan, PlannedChecks, Stage, StageKind, Strategy, StrategyKind,
};
use skein_model::source::SourceFiles;
use skein_policy::Policy;

use crate::stages;

/// One call combines the results of all batches, so a very large table gets larger batches instead of more.
const MAX_BATCHES: u64 = 2048;

/// Whether a table's types may be inferred in batches. Their plan and results are stored, and have paths and the keys of JSON
/// objects, either of which may be values of a column that is masked or dropped.
#[must_use]
pub fn is_allowed(policy: &Policy, dataset: &TableName) -> bool {
    let schema = policy.spec.schema_of(dataset);
    schema.mask.is_empty() && schema.drop.is_empty()
}

/// The plan for an inspection that was [deferred](Inspection::deferred); `None` for any other.
#[must_use]
pub fn plan(
    policy: &Policy,
    migration: MigrationId,
    generation: Generation,
    target: &TableName,
    inspection: &Inspection,
    least_batch_bytes: u64,
) -> Option<Plan> {
    Some(Plan {
        format: PLAN_FORMAT,
        migration,
        policy: policy.metadata.name.clone(),
        generation,
        source: inspection.as_source()?,
        // Without a location, no catalog is asked to place the table.
        target: crate::new_table(policy, target, "", Vec::new()),
        strategy: Strategy::new(StrategyKind::Copy, "the column types are inferred first".to_owned()),
        rules: Vec::new(),
        stages: vec![Stage { kind: StageKind::Write, batches: batches(&inspection.files, least_batch_bytes) }],
        checks: PlannedChecks::default(),
        dialect: Dialect::default(),
        notes: Default::default(),
        omissions: Default::default(),
        script: String::new(),
        undo: String::new(),
        follow: None,
        masking: Default::default(),
        merged: Vec::new(),
        rejects: None,
        change: None,
        comparison: None,
        inference: Some(inspection.deferred.clone()?),
        anomalies: None,
        dated_partitions: None,
        only_batch: None,
        readings: Vec::new(),
        facts: Default::default(),
        grants: Vec::new(),
    })
}

/// Each batch has either consecutive whole files, or some pieces of one file.
fn batches(files: &SourceFiles, least_bytes: u64) -> Vec<Batch> {
    let most = least_bytes.max(files.bytes() / MAX_BATCHES);
    let mut batches: Vec<Batch> = Vec::new();
    for (position, file) in (0..).zip(files) {
        if file.bytes > most && !file.borders.is_empty() {
            let inputs = stages::text::inputs(position, &file, most).into_iter();
            batches.extend(inputs.map(|input| stages::batch_of(input, &file)));
            continue;
        }
        let input = BatchInput { file: position, row_groups: None };
        match batches.last_mut() {
            Some(open) if open.inputs[0].row_groups.is_none() && open.bytes + file.bytes <= most => {
                open.inputs.push(input);
                open.bytes += file.bytes;
            }
            _ => batches.push(Batch { inputs: vec![input], bytes: file.bytes, ..Batch::default() }),
        }
    }
    batches
}
