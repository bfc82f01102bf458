//! A change of a table that exists: what the plan knows of the table, and what the data plane tells of it now.

mod target;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Batch, BatchInput, Conversion, OnlyBatch, Origin, Plan, PlanSource, PlannedRule, Rule, Stage, StageKind};
use crate::ids::{BatchId, ConnectionName, MigrationId, TableName};
use crate::named_enum;
use crate::partitioning::PartitionField;
use crate::round::{TargetFile, TargetHead};
use crate::source::SourceFormat;
use crate::types::DataType;
pub(super) use target::{HAS_OTHER_ROWS, KEEPS_NAME};
pub use target::{Target, handover_property, is_placed, placed_location};

named_enum! {
    /// How rows get into a table that exists.
    pub enum ChangeMode {
        /// They are added.
        Append = "append",
        /// They replace the partitions that they fall into.
        ReplacePartitions = "replacePartitions",
        /// They replace the rows with their keys, and are added otherwise.
        Upsert = "upsert",
    }
}

/// The part of a plan that changes an existing table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlannedChange {
    /// How.
    pub mode: ChangeMode,
    /// The table when it was planned.
    pub base: TargetHead,
    /// Its data files then. Those of an upsert's round are without Skein's own. An append's round has none.
    pub files: Vec<TargetFile>,
    /// For an upsert: how these files are read. It lists them in the same order.
    pub table: Option<PlanSource>,
}

/// The current schema and partition spec of an existing table, in Iceberg's JSON.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TableDefinition {
    /// The schema.
    pub schema: String,
    /// The partition spec.
    pub spec: String,
}

impl TableDefinition {
    /// Its columns.
    #[must_use]
    pub fn columns(&self) -> Vec<DefinedColumn> {
        #[derive(Deserialize)]
        struct Schema {
            fields: Vec<DefinedColumn>,
        }
        serde_json::from_str::<Schema>(&self.schema).expect("the engine wrote it").fields
    }
}

/// A column of a [`TableDefinition`].
#[derive(Debug, Deserialize)]
pub struct DefinedColumn {
    /// Its field id.
    pub id: i32,
    /// Its comment.
    pub doc: Option<String>,
}

/// Asks for the table under a name.
#[derive(Debug, Clone)]
pub struct ExistingRequest {
    /// Target connection.
    pub connection: ConnectionName,
    /// Target table.
    pub name: TableName,
    /// The migration that would change it.
    pub migration: MigrationId,
    /// Whether to read the manifests too.
    pub lists_files: bool,
}

/// Begins the name of each [`marker_property`].
pub const MARKER_PREFIX: &str = "skein.change.";

/// The table property that says what became of a migration's change. Unlike a snapshot, it cannot expire.
#[must_use]
pub fn marker_property(migration: MigrationId) -> String {
    format!("{MARKER_PREFIX}{migration}")
}

/// A table that exists, as one metadata file has it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExistingTable {
    /// Its state.
    pub head: TargetHead,
    /// Its columns and partitioning, or why Skein cannot write to it.
    pub layout: Result<TableLayout, String>,
    /// Its live data files.
    pub files: Vec<TargetFile>,
    /// Its live delete files: the partition, unless one applies to all, and the location.
    pub deletes: Vec<(Option<String>, String)>,
    /// A data file that is not Parquet, or is of an earlier partitioning.
    pub odd_file: Option<String>,
}

/// The form of an existing table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TableLayout {
    /// Its folder.
    pub location: String,
    /// Iceberg's format version.
    pub format_version: u8,
    /// Each column's name and type, and whether it is required.
    pub columns: Vec<(String, DataType, bool)>,
    /// Its partition fields.
    pub partitioning: Vec<PartitionField>,
    /// The same with ids.
    pub definition: TableDefinition,
}

/// The files that a change replaces, and the rows that it carries over.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ChangeEvidence {
    /// The data files that leave the table.
    pub removed: Vec<TargetFile>,
    /// Rows of these files that an upsert has written again unchanged, and read back.
    pub carried_rows: u64,
}

impl ChangeEvidence {
    /// Rows that the table loses.
    #[must_use]
    pub fn replaced_rows(&self) -> u64 {
        self.removed.iter().map(|file| file.rows).sum::<u64>().saturating_sub(self.carried_rows)
    }
}

impl Plan {
    /// Whether a batch reads files of an upsert's or a comparison's target.
    #[must_use]
    pub fn reads_target(&self, batch: &Batch) -> bool {
        batch.inputs.first().is_some_and(|input| input.file as usize >= self.source.files.len())
    }

    /// The plan whose batch `id` copies `inputs` of an upsert's target. It reads all columns, or those that `wanted` accepts. Files
    /// and rules keep their positions, by which earlier stages name the rows that lose.
    #[must_use]
    pub fn of_target(&self, id: BatchId, inputs: Vec<BatchInput>, wanted: impl Fn(&str) -> bool) -> Option<Self> {
        let mut source = self.upsert()?.table.clone()?;
        source.reading.is_strict = self.is_strict();
        let SourceFormat::Iceberg(format) = &mut source.format else { return None };
        let columns = std::mem::take(&mut source.columns).into_iter().zip(std::mem::take(&mut format.fields));
        (source.columns, format.fields) = columns.filter(|(column, _)| wanted(&column.name)).unzip();
        let own = std::mem::replace(&mut source.files, self.source.files.clone());
        source.files.append(&own);
        let rows = inputs.iter().map(|input| source.files.get(input.file as usize)?.rows).sum();
        let mut plan = self.with_source(source);
        for column in &mut plan.target.columns {
            (column.origin, column.conversion) = (Origin::Source { column: column.name.clone() }, Conversion::Same);
        }
        let upsert = self.rules.iter().find(|planned| matches!(planned.rule, Rule::Upsert { .. }))?;
        plan.rules =
            self.rules.iter().map(|planned| PlannedRule { id: planned.id.clone(), ..upsert.clone() }).collect();
        (plan.checks.rows, plan.checks.witness, plan.checks.spark64) = (Vec::new(), None, false);
        plan.target.sort.clear();
        Some(plan.with_batch(id, Batch { inputs, rows, ..Batch::default() }))
    }

    /// The plan with `batch` as its only work, under the name `id`.
    #[must_use]
    pub fn with_batch(mut self, id: BatchId, batch: Batch) -> Self {
        self.stages = vec![Stage { kind: StageKind::Write, batches: Vec::new() }; id.stage.0 as usize + 1];
        self.only_batch = Some(Box::new(OnlyBatch::new(id, batch)));
        self
    }
}
