//! A policy's changes for the code that uses its tables, taken from the plans. Types and SQL are Spark's.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_expr::window::window_sql;
use skein_ledger::consumers::StatementResults;
use skein_model::ids::{PolicyName, TableName};
use skein_model::partitioning::Transform;
use skein_model::plan::{Conversion, Origin, Plan};
use skein_model::source::{SourceColumn, ViewDefinition};
use skein_model::types::DataType;
use skein_planner::script::parts;

/// The old and new names, columns and partitions of a policy's tables.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Mapping {
    /// The policy.
    pub policy: PolicyName,
    /// The name of the target's catalog in the engine; by default that of its connection.
    pub catalog: String,
    /// Whether the new tables take the old names at the cut-over.
    #[serde(default)]
    pub keeps_names: bool,
    /// Whether the node has a model for what no rule can rewrite.
    #[serde(default)]
    pub has_model: bool,
    /// Whether the fleet records the fingerprints of views, which it always does.
    #[serde(default)]
    pub records_views: bool,
    /// The tables.
    pub tables: Vec<TableMapping>,
    /// The views that the policy selects.
    #[serde(default)]
    pub views: Vec<ViewMapping>,
    /// The source's other views that may read the tables. Null if they could not be read.
    #[serde(default)]
    pub other_views: Option<Vec<ViewMapping>>,
    /// The results of those statements that differed in at least one session.
    #[serde(default)]
    pub differences: StatementResults,
    /// The sources that are cut over, or whose writers are stopped for a cut-over. Edits for them can be merged.
    #[serde(default)]
    pub mergeable: BTreeSet<TableName>,
    /// People's answers as lines of `.skein-engines`, for every repository that the fleet follows, by its remote's host and path.
    #[serde(default)]
    pub answers: BTreeMap<String, Vec<String>>,
}

/// One table before and after.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TableMapping {
    /// The source.
    pub old: TableName,
    /// The target.
    pub new: TableName,
    /// The source's folder.
    #[serde(default)]
    pub location: String,
    /// The source's columns, partition columns last. Empty for a view, whose columns stay.
    #[serde(default)]
    pub columns: Vec<OldColumn>,
    /// The target's columns.
    #[serde(default)]
    pub new_columns: Vec<NewColumn>,
    /// The target's partition fields.
    #[serde(default)]
    pub partitioning: Vec<String>,
    /// Whether the target's partitions are other ones than the source's.
    #[serde(default)]
    pub is_repartitioned: bool,
    /// Whether the source is a partitioned table that Spark made with `USING`. In static mode, an overwrite of such a table also
    /// erases the partitions that get no rows.
    #[serde(default)]
    pub is_spark_table: bool,
    /// The query of the rows of `skein_source` that the policy keeps; null if it keeps all.
    #[serde(default)]
    pub kept_rows: Option<String>,
    /// The condition on the source's partitions that are copied; null if all are.
    #[serde(default)]
    pub window: Option<String>,
    /// Why no rule can rewrite its consumers.
    #[serde(default)]
    pub obstacle: Option<String>,
}

/// A column of the source.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct OldColumn {
    /// Its name.
    pub name: String,
    /// Its type, with the length of a `char`.
    #[serde(rename = "type")]
    pub data_type: String,
    /// Whether it is a partition column.
    #[serde(default)]
    pub partition: bool,
    /// Where its values are in the target.
    pub now: ColumnFate,
}

/// Where the values of a source's column are in the target. Each variant holds the name of the target's column.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ColumnFate {
    /// They are the same, perhaps in a wider type.
    Kept(String),
    /// A cast to the old type gives them back.
    Cast(String),
    /// They are computed anew or masked.
    Changed(String),
    /// They are the year of this date.
    Year(String),
    /// They are the month of this date.
    Month(String),
    /// They are the day of this date.
    Day(String),
    /// They are gone.
    Dropped,
}

/// A column of the target.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct NewColumn {
    /// Its name.
    pub name: String,
    /// Its type.
    #[serde(rename = "type")]
    pub data_type: String,
    /// Its value as SQL over the source's quoted columns; null if that needs a secret key.
    pub sql: Option<String>,
}

/// A view of the source.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ViewMapping {
    /// Its name.
    pub old: TableName,
    /// Its name in the target.
    pub new: TableName,
    /// Its definition.
    pub definition: ViewDefinition,
}

impl TableMapping {
    /// A table of which only the names are known.
    #[must_use]
    pub fn of_names(old: TableName, new: TableName, obstacle: Option<String>) -> Self {
        Self { old, new, obstacle, ..Self::default() }
    }

    /// The tables that a plan moves.
    #[must_use]
    pub fn of(plan: &Plan) -> Vec<Self> {
        let target = &plan.target;
        if let Some(obstacle) = plan.obstacle_to_queries() {
            let why = format!("{} {obstacle}", target.name);
            let mixed = plan.sources().iter().map(|one| Self {
                location: one.location.clone(),
                kept_rows: parts::kept_rows(plan),
                window: window_sql(&plan.source),
                ..Self::of_names(one.dataset.clone(), target.name.clone(), Some(why.clone()))
            });
            return mixed.collect();
        }
        let source = &plan.source;
        let columns: Vec<OldColumn> = source.columns.iter().map(|column| old_column(plan, column)).collect();
        let new_columns = target.columns.iter().map(|column| NewColumn {
            name: column.name.clone(),
            data_type: parts::new_type(&column.data_type),
            sql: parts::value(plan, column),
        });
        let partitions: Vec<&OldColumn> = columns.iter().filter(|column| column.partition).collect();
        let is_kept = |column: &&OldColumn| {
            let (ColumnFate::Kept(name) | ColumnFate::Cast(name)) = &column.now else { return false };
            target.partitioning.iter().any(|field| field.column == *name && field.transform == Transform::Identity)
        };
        vec![Self {
            location: source.location.clone(),
            new_columns: new_columns.collect(),
            partitioning: target.partitioning.iter().map(parts::partition_field).collect(),
            is_repartitioned: partitions.len() != target.partitioning.len() || !partitions.iter().all(is_kept),
            kept_rows: parts::kept_rows(plan),
            window: window_sql(&plan.source),
            columns,
            ..Self::of_names(source.dataset.clone(), target.name.clone(), None)
        }]
    }
}

fn old_column(plan: &Plan, column: &SourceColumn) -> OldColumn {
    let successor = plan.target.columns.iter().find(|one| one.origin.source_column() == Some(&column.name));
    let now = successor.map(|successor| {
        let (name, old) = (successor.name.clone(), &column.data_type);
        // Spark shows Hive's timestamps as instants, and Iceberg's as wall clock times.
        let loses_zone = *old == DataType::Timestamp && successor.data_type == DataType::Timestamp;
        let is_wider_in_spark = matches!(old, DataType::Int | DataType::Float | DataType::Decimal { .. });
        match (&successor.origin, &successor.conversion) {
            (Origin::Computed { .. }, _) => ColumnFate::Changed(name),
            (_, Conversion::Cast { .. }) => ColumnFate::Cast(name),
            _ if loses_zone || (is_wider_in_spark && *old != successor.data_type) => ColumnFate::Cast(name),
            _ => ColumnFate::Kept(name),
        }
    });
    let data_type = match &column.data_type {
        padded @ DataType::Char { .. } => padded.to_string(),
        other => parts::old_type(other),
    };
    let now = now.or_else(|| date_part(plan, column)).unwrap_or(ColumnFate::Dropped);
    OldColumn { name: column.name.clone(), data_type, partition: column.partition, now }
}

/// The part of a date that an integer column became by `make_date`. Strings may have been padded, so they cannot be derived.
fn date_part(plan: &Plan, column: &SourceColumn) -> Option<ColumnFate> {
    if !matches!(column.data_type, DataType::TinyInt | DataType::SmallInt | DataType::Int | DataType::BigInt) {
        return None;
    }
    plan.target.columns.iter().find_map(|date| {
        let Origin::Computed { sql, .. } = &date.origin else { return None };
        let sql = sql.to_lowercase();
        let parts: Vec<&str> = sql.strip_prefix("make_date(")?.strip_suffix(')')?.split(',').map(str::trim).collect();
        let own = skein_model::text::sql::quote_identifier(&column.name.to_lowercase());
        let position = parts.iter().position(|part| *part == own).filter(|_| parts.len() == 3)?;
        Some([ColumnFate::Year, ColumnFate::Month, ColumnFate::Day][position](date.name.clone()))
    })
}
