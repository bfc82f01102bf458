//! Notes on what a policy's rules and a merge do to columns and rows.

use crate::ids::TableName;
use crate::types::DataType;

sentences! {
    /// The effect of a rule, or of the conversion to an Iceberg type.
    pub enum RuleNote {
        AddSkipped { column: String } => ("column {column} is not added: the source has it"),
        Added { column: String, data_type: DataType, value: Option<String> } => (
            "column {column} {data_type} is added with the value {}",
            value.as_ref().map_or("null".to_owned(), |text| format!("{text:?}")),
        ),
        Parsed { column: String, format: String } => ("column {column} is read in the format {format}"),
        Computed { column: String, sql: String } => ("column {column} is computed as {sql}"),
        Dropped { column: String } => ("column {column} is dropped: its values are not in the target"),
        Masked { column: String, mask: String } => ("column {column} is masked with {mask}"),
        Renamed { column: String, to: String } => ("column {column} is renamed to {to}"),
        Skipped { rule: String, why: String } => ("the rule {rule} does nothing: {why}"),
        SkippedWithoutFields { rule: String, column: String } => (
            "the rule {rule} does nothing: column {column} has no fields",
        ),
        Cast { column: String, from: DataType, to: DataType, loss: Option<String> } => (
            "column {column}: {from} is cast to {to}; {}",
            loss.as_deref().unwrap_or("nothing is lost"),
        ),
        ReservedName { column: String } => (
            "column {column}: Iceberg reserves this name, and Spark refuses to read a table that has it; give it \
             another one by schema.rename in the policy",
        ),
        PaddingTrimmed { column: String, from: DataType } => (
            "column {column}: {from} becomes string without the spaces at the end",
        ),
        PaddingKept { column: String, from: DataType } => (
            "column {column}: {from} becomes string; values keep the spaces that fill them up",
        ),
        BecomesInstant { column: String } => (
            "column {column}: timestamp becomes timestamptz; unless the files hold instants, the wall-clock time is \
             taken as UTC",
        ),
        Widened { column: String, from: DataType, to: DataType } => (
            "column {column}: {from} becomes {to}; nothing is lost",
        ),
        Filter { sql: String } => ("rows are left out unless {sql}"),
        SkippedWithoutColumns { rule: String, columns: Vec<String> } => (
            "the rule {rule} does nothing: there is no column {}",
            columns.join(", "),
        ),
        PersonalDataUnmasked { column: String, mark: String, target_column: String } => (
            "column {column} is marked as {mark} in DataHub, and goes unmasked into {target_column}",
        ),
        PersonalDataUnknown => (
            "DataHub did not answer, so it is not known whether personal columns are copied unmasked",
        ),
    }
}

sentences! {
    /// A column on which the tables of a merge differ.
    pub enum MergeNote {
        Widened { column: String, types: Vec<TypeInTable>, to: DataType } => (
            "column {column} is {}; the union has {to}, and nothing is lost",
            TypeInTable::list(types),
        ),
        AsStrings { column: String, types: Vec<TypeInTable> } => (
            "column {column} is {}; its rule gets the values as strings",
            TypeInTable::list(types),
        ),
        InSomeTables { column: String, tables: usize, all_tables: usize } => (
            "column {column} is in {tables} of {all_tables} tables, and null in the rows of the others",
        ),
        NoLongerPartition { column: String } => (
            "column {column} becomes an ordinary column: not all tables are partitioned by it alike",
        ),
    }
}

/// The type that a column has in one table of a merge.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct TypeInTable {
    /// The column's type.
    #[serde(rename = "type")]
    pub data_type: DataType,
    /// The first table in which it has that type.
    pub table: TableName,
}

impl TypeInTable {
    /// For example "int in shop.a, bigint in shop.b".
    #[must_use]
    pub fn list(types: &[Self]) -> String {
        let all: Vec<String> =
            types.iter().map(|Self { data_type, table }| format!("{data_type} in {table}")).collect();
        all.join(", ")
    }
}
