//! The plan: one dataset's immutable document of what will be done, named by its content hash.
//!
//! In: nothing (plain types; `planner` makes plans, `script` renders them). Holds: [`Plan`].
//! Not here: estimates of time, names of nodes: they would change the hash.

pub mod carried;
pub mod change;
pub mod comparison;
mod description;
mod dialect;
mod excerpt;
mod kind;
pub mod loaded_from;
pub mod merge;
pub mod pack;
mod paged;
mod rules;
pub mod source_changes;
mod stage;
mod strategy;
pub mod trial;
pub(crate) mod witness_scope;
pub mod write_properties;

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::hash::Hash256;
use crate::ids::{BatchId, ConnectionName, Generation, MigrationId, PolicyName, StageNo, TableName};
use crate::note::Notes;
use crate::omission::Omissions;
use crate::partitioning::PartitionField;
use crate::problem::{Code, Problem};
use crate::round::{FieldIds, Output, PlanFollow, PlannedRound, nested_fields};
use crate::types::DataType;
pub use description::description_entry;
pub use dialect::Dialect;
pub use excerpt::OnlyBatch;
pub use kind::{BatchKind, ComparedSide, PlanKind};
pub use paged::PlanSource;
pub use rules::masking::Masking;
pub use rules::rejects;
pub use stage::{Batch, BatchInput, BatchTotals, KeptBatch, Reads, Sends, Stage, StageKind};
pub use strategy::{PlannedSpark, SparkRole, Strategy, StrategyKind};
use witness_scope::Witnessed;

/// The [`Plan::format`] of a plan that is not admitted yet. The key under which rules are approved covers it, so it must not change.
pub const PLAN_FORMAT: u32 = 1;
/// From this format on, nodes read data files in which the dots of column names are escaped.
const ESCAPED_DOTS_FORMAT: u32 = 8;

/// A plan that can be executed.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Plan {
    /// A stored format that a node must read to execute it. Releases up to 0.6 wrote the least such format, and 1 for those up to 7.
    pub format: u32,
    /// The migration.
    pub migration: MigrationId,
    /// Its policy.
    pub policy: PolicyName,
    /// The policy's generation.
    pub generation: Generation,
    /// The source table.
    pub source: PlanSource,
    /// The target table.
    pub target: PlanTarget,
    /// How, and why so.
    pub strategy: Strategy,
    /// Rules that remove rows, in the order in which they work.
    pub rules: Vec<PlannedRule>,
    /// The work, stage after stage; batches of one stage run beside each other.
    pub stages: Vec<Stage>,
    /// The checks.
    pub checks: PlannedChecks,
    /// The SQL dialect of its rules and checks.
    #[serde(default, skip_serializing_if = "Dialect::is_data_fusion")]
    pub dialect: Dialect,
    /// Every loss, widening and assumption.
    #[serde(flatten)]
    pub notes: Notes,
    /// What the target will lack of the source, as far as it is known before the rows are read. The notes have a sentence
    /// for each entry.
    #[serde(default, skip_serializing_if = "Omissions::is_empty")]
    pub omissions: Omissions,
    /// The whole migration as Spark SQL.
    pub script: String,
    /// How it is undone.
    pub undo: String,
    /// Present if the source may change while it is copied.
    pub follow: Option<PlanFollow>,
    /// How its source tables are read. Empty before format 10, and for Iceberg tables, whose own metadata says it all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(skip)]
    pub readings: Vec<crate::source::RecordedReading>,
    /// The facts of its source's columns that their types do not show. Empty before format 11.
    #[serde(default, skip_serializing_if = "std::collections::BTreeMap::is_empty")]
    #[schemars(skip)]
    pub facts: crate::source::SourceFacts,
    /// The values that must appear nowhere, and the keys that hide them.
    #[serde(default, skip_serializing_if = "Masking::is_empty")]
    pub masking: Masking,
    /// The tables of a merge. `source` is then their union.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub merged: Vec<PlanSource>,
    /// Present if rows that break a rule go to a table of their own.
    pub rejects: Option<Box<rejects::PlannedRejects>>,
    /// Present if the target exists, and the plan changes it.
    pub change: Option<Box<change::PlannedChange>>,
    /// Present if it only compares the target with the source. `target` then has the columns that the rules make.
    pub comparison: Option<Box<comparison::PlannedComparison>>,
    /// Present if it only infers the column types for the real plan: the engine's settings for that.
    #[schemars(skip)]
    pub inference: Option<String>,
    /// Present if its partitions are scored against the table's history.
    pub anomalies: Option<PlannedAnomalies>,
    /// The source's grants in its metastore. Skein gives none on the target.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub grants: Vec<crate::source::Grant>,
    /// In a plan with `filePages`: the number of source partitions that have a date.
    pub dated_partitions: Option<usize>,
    /// Present in the [excerpt](Self::for_batch) that one batch gets, whose stages are empty. It is never stored.
    #[schemars(skip)]
    pub only_batch: Option<Box<OnlyBatch>>,
}

/// The target as planned.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlanTarget {
    /// Connection.
    pub connection: ConnectionName,
    /// Table.
    pub name: TableName,
    /// Absolute location of the table.
    pub location: String,
    /// Iceberg format version.
    pub format_version: u8,
    /// Columns in order.
    pub columns: Vec<TargetColumn>,
    /// The columns' field ids, once the schema has evolved. See [`Self::field_ids`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub evolved_ids: Vec<FieldIds>,
    /// The fields that together identify a row. They and the structs around them are required.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub identifier_fields: Vec<IdentifierField>,
    /// Partition fields.
    pub partitioning: Vec<PartitionField>,
    /// The order of rows within each partition, by columns of the target; empty for the order in which they come.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sort: Vec<OrderBy>,
    /// Parquet compression level of zstd.
    pub zstd_level: u8,
    /// Whether its snapshots get Puffin statistics with the number of distinct values of each column.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub distinct_counts: bool,
    /// A data file is closed when it has about this size, bytes.
    pub file_bytes: u64,
    /// Properties of the table beside those that every table gets: the source's owner and comment, the policy's.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub properties: BTreeMap<String, String>,
    /// The ids of a table that exists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub existing: Option<change::TableDefinition>,
}

impl PlanTarget {
    /// The field ids of each column. A new table numbers its columns from 1, then their nested fields. The nested
    /// ids of an existing table's columns are in its definition.
    #[must_use]
    pub fn field_ids(&self) -> Vec<FieldIds> {
        if !self.evolved_ids.is_empty() {
            return self.evolved_ids.clone();
        }
        let mut next = i32::try_from(self.columns.len() + 1).expect("a table has fewer than 2^31 columns");
        let mut existing = self.existing.iter().flat_map(change::TableDefinition::columns).map(|column| column.id);
        let ids = (1..).zip(&self.columns).map(|(position, column)| {
            let id = existing.next().unwrap_or(position);
            let first_nested = next;
            next += nested_fields(&column.data_type);
            FieldIds { id, first_nested, is_added: false }
        });
        ids.collect()
    }

    /// The highest of its field ids.
    #[must_use]
    pub fn last_field_id(&self) -> i32 {
        let last = |(column, ids): (&TargetColumn, FieldIds)| {
            ids.id.max(ids.first_nested + nested_fields(&column.data_type) - 1)
        };
        self.columns.iter().zip(self.field_ids()).map(last).max().unwrap_or(0)
    }
}

/// An identifier field that the target keeps of an Iceberg source.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct IdentifierField {
    /// The name of its column in the target, followed by the names of nested fields.
    pub path: Vec<String>,
    /// The same in the source.
    pub source_path: Vec<String>,
}

/// One column of the target.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TargetColumn {
    /// Its name.
    pub name: String,
    /// Its type: one that Iceberg has.
    #[serde(rename = "type")]
    pub data_type: DataType,
    /// Its documentation.
    pub doc: Option<String>,
    /// The origin of its values.
    pub origin: Origin,
    /// The conversion of its values.
    pub conversion: Conversion,
}

/// Where a target column's values come from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", tag = "kind")]
pub enum Origin {
    /// A column of the source.
    Source {
        /// Its name in the source.
        column: String,
    },
    /// The same value in each row.
    Constant {
        /// The value as text (as a cast from string would read it); absent for null.
        value: Option<String>,
    },
    /// An expression over the source's columns.
    Computed {
        /// Its SQL, names quoted.
        sql: String,
        /// The source column whose place it takes.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        replaces: Option<String>,
    },
    /// The name of the merged table that the row comes from.
    Table,
}

impl Origin {
    /// The source column that it carries over or replaces.
    #[must_use]
    pub fn source_column(&self) -> Option<&str> {
        match self {
            Self::Source { column } => Some(column),
            Self::Computed { replaces, .. } => replaces.as_deref(),
            Self::Constant { .. } | Self::Table => None,
        }
    }
}

/// The conversion of a column's values.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", tag = "kind")]
pub enum Conversion {
    /// Nothing: the same type, or one that holds the same values in the same form.
    Same,
    /// A wider type: every value keeps its meaning and its `row128`.
    Widen,
    /// A cast that loses nothing that this data has, or fails: values that do not fit stop the batch. Its `row128` changes.
    Cast {
        /// The values that may be lost or refused.
        why: String,
    },
    /// char values without their padding.
    TrimPadding,
    /// The column is new.
    Add,
}

impl Conversion {
    /// The `why` of a cast that parses strings. Approvals cover it, so it must not be reworded.
    pub const PARSES_STRINGS: &str = "a text that is no such value stops the batch";

    /// The `why` of a cast, as views show it.
    #[must_use]
    pub fn shown_reason(why: &str) -> &str {
        if why == Self::PARSES_STRINGS { "invalid values are errors" } else { why }
    }

    /// True when the value's `row128` is the same before and after, so that source and target can be compared directly.
    #[must_use]
    pub fn keeps_sum(&self) -> bool {
        matches!(self, Self::Same | Self::Widen)
    }
}

/// A rule that removes rows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlannedRule {
    /// Its name in reports: `filter`, `clean[0]`.
    pub id: String,
    /// The rule.
    pub rule: Rule,
}

/// A rule that removes rows. Its columns are the source's.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", tag = "kind")]
pub enum Rule {
    /// Keeps the rows for which the expression is true.
    Filter {
        /// SQL over the source's columns, names quoted.
        sql: String,
    },
    /// Keeps one of rows that are equal in all columns of the source, partition columns included.
    DropExactDuplicates,
    /// Keeps the first row of each key. Ties break by `row128`, then file and row number. A null is a key like others.
    KeepOne {
        /// Columns of the key.
        key: Vec<String>,
        /// The order; the first row is kept.
        order: Vec<OrderBy>,
    },
    /// Keeps the first row of each key among the transformed rows and those of the existing target. In a tie, the source's row is
    /// first.
    Upsert {
        /// Columns of the target.
        key: Vec<String>,
        /// The order, by columns of the target.
        order: Vec<OrderBy>,
    },
}

/// One term of an order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct OrderBy {
    /// The column: the source's in a rule, the target's in its sort order.
    pub column: String,
    /// Greatest first.
    pub descending: bool,
    /// Nulls before all others.
    pub nulls_first: bool,
    /// For `keepOne` and a column of strings: whether the values are compared after the column's cast.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_cast: bool,
}

/// The checks of a plan.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlannedChecks {
    /// Compare counts after each batch.
    pub batch_count: bool,
    /// Compare checksums after each batch (read-back).
    pub batch_checksum: bool,
    /// Compare counts of the whole table.
    pub final_count: bool,
    /// Compare checksums of the whole table, and the staged files' content with what was recorded.
    pub final_checksum: bool,
    /// Compare null counts.
    pub nulls: bool,
    /// Compare least and greatest values.
    pub min_max: bool,
    /// Compute `spark64` over the source, for outsiders.
    pub spark64: bool,
    /// SQL expressions that must be true of the target.
    pub sql: Vec<SqlCheck>,
    /// SQL expressions that must not be false for any transformed row.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rows: Vec<SqlCheck>,
    /// Most rows that cleaning rules may remove, percent.
    pub removed_rows_percent: Option<f64>,
    /// Most rows that the filter may remove, percent.
    pub filtered_rows_percent: Option<f64>,
    /// Most values of a column with bytes that are no characters, percent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invalid_utf8_percent: Option<f64>,
    /// Whether rules may remove rows by values that reading has changed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub tolerates_changed_keys: bool,
    /// The legacy engine that must compute the same.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub witness: Option<Witnessed>,
    /// Columns of the target that may have only nulls although the source's files have values.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub only_nulls: Vec<String>,
    /// Columns of strings that order duplicates, and must not choose another row than their numbers or times would.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub string_orders: Vec<String>,
}

/// An SQL expression that must be true of the target.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SqlCheck {
    /// Its name in reports.
    pub name: String,
    /// A boolean expression over the target's columns, names quoted.
    pub sql: String,
}

/// A dataset that cannot be migrated as the policy says, and why.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Refusal {
    /// The dataset.
    pub dataset: TableName,
    /// The target that it would have had.
    pub target: Option<TableName>,
    /// The reasons; never empty.
    #[serde(deserialize_with = "Problem::deserialize_stored")]
    pub problems: Vec<Problem>,
    /// Further observations.
    #[serde(flatten)]
    pub notes: Notes,
}

/// The outcome of planning one dataset.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Planned {
    /// It can be done.
    Ready(Box<Plan>),
    /// It cannot.
    Refused(Refusal),
}

impl Plan {
    /// Parses a plan, and ignores unknown fields. The decoder is large. Because this function compiles it here, the crates above
    /// reuse it for every `serde_json::from_slice` of a document that contains a plan.
    ///
    /// # Errors
    /// If the JSON is not a plan.
    #[inline(never)]
    pub fn from_json(json: &[u8]) -> serde_json::Result<Self> {
        serde_json::from_slice(json)
    }

    /// The plan as compact JSON. The crates above reuse this encoder in the same way.
    #[must_use]
    #[inline(never)]
    pub fn to_json(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("a plan has string keys only, so it always has a JSON form")
    }

    /// The plan's content hash: SHA-256 over the canonical JSON of its [root](Self::root).
    #[must_use]
    pub fn hash(&self) -> Hash256 {
        Hash256::of_document(&self.root()).expect("a plan has text keys only, so it always has a JSON form")
    }

    /// The round that it is the plan of, unless it is of a first copy.
    #[must_use]
    pub fn round(&self) -> Option<&PlannedRound> {
        self.follow.as_ref()?.round.as_deref()
    }

    /// Whether its data files escape the dots in the names of columns.
    #[must_use]
    pub fn escapes_dots(&self) -> bool {
        self.format >= ESCAPED_DOTS_FORMAT
    }

    /// The table of an output, if it has that one.
    #[must_use]
    pub fn table(&self, output: Output) -> Option<&PlanTarget> {
        match output {
            Output::Target => Some(&self.target),
            Output::Rejects => self.rejects.as_ref().map(|rejects| &rejects.target),
        }
    }

    /// Whether it has a filter, a check or a computed column.
    #[must_use]
    pub fn has_expressions(&self) -> bool {
        let computes = self.target.columns.iter().any(|column| matches!(column.origin, Origin::Computed { .. }));
        computes
            || !self.checks.sql.is_empty()
            || !self.checks.rows.is_empty()
            || self.rules.iter().any(|rule| matches!(rule.rule, Rule::Filter { .. }))
    }

    /// Whether a rule that would change or remove a value silently stops the run. A table from before format 11 may have been
    /// published with such values, so its verification reads them as they were copied.
    #[must_use]
    pub fn checks_rules(&self) -> bool {
        self.is_strict() || !matches!(self.kind(), PlanKind::Verification { .. })
    }

    /// False for a table that was published before format 11.
    #[must_use]
    pub fn is_strict(&self) -> bool {
        self.sources().iter().all(|table| table.reading.is_strict)
    }

    /// Why it must not be executed, if its expressions were approved with the meaning of release 0.1.
    #[must_use]
    pub fn outdated(&self) -> Option<Problem> {
        (self.dialect == Dialect::DataFusion && self.has_expressions()).then(|| {
            let why = "release 0.1 made the plan, and its filter or checks can give other results in this release";
            let next = "retry the migration: it is planned again, and approved again where its policy requires that";
            Problem::new(Code::PlanChanged, "the plan", why, next).of(&self.source.dataset)
        })
    }

    /// The batch named `id`.
    #[must_use]
    pub fn batch(&self, id: BatchId) -> Option<&Batch> {
        if let Some(only) = &self.only_batch {
            return (only.id == id).then_some(&only.batch);
        }
        self.stages.get(id.stage.0 as usize)?.batches.get(id.batch.0 as usize)
    }

    /// The stage named `stage`.
    #[must_use]
    pub fn stage(&self, stage: StageNo) -> Option<&Stage> {
        self.stages.get(stage.0 as usize)
    }

    /// Rows by the footers; absent when a file has none.
    #[must_use]
    pub fn source_rows(&self) -> Option<u64> {
        self.source.files.rows()
    }

    /// Bytes of all source files.
    #[must_use]
    pub fn source_bytes(&self) -> u64 {
        self.source.files.bytes()
    }

    /// The source's columns whose values are compared directly with the target's: `(source column, target column)` in the
    /// target's order.
    #[must_use]
    pub fn lossless_columns(&self) -> Vec<(&str, &str)> {
        let kept = self.target.columns.iter().filter(|column| column.conversion.keeps_sum());
        kept.filter_map(|column| match &column.origin {
            Origin::Source { column: source } => Some((source.as_str(), column.name.as_str())),
            _ => None,
        })
        .collect()
    }
}

/// The part of a plan that has its partitions profiled and scored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlannedAnomalies {
    /// Whether a finding holds the table or the round.
    pub pauses: bool,
    /// Earlier partitions are not profiled. Days since 1970.
    pub from_day: i64,
}
