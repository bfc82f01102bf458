//! The part of a script that creates the Iceberg table and fills it.

use skein_expr::{Expression, Kind};
use skein_model::partitioning::{PartitionField, Transform};
use skein_model::plan::change::{ChangeMode, Target};
use skein_model::plan::{Conversion, OrderBy, Origin, Plan, PlanTarget, Rule, TargetColumn};
use skein_model::source::SourceColumn;
use skein_model::text::sql::{quote_identifier as name, quote_text};
use skein_model::types::{DataType, NameIndex};

use super::spark_sql::{Script, lines, order_term, properties, table_name, type_name};
use super::{ORIGIN, first_of_each, keys, note_functions};

/// Table properties that Spark refuses, because it sets them itself.
const RESERVED: [&str; 4] = ["external", "location", "owner", "provider"];

/// The view of the rows that the target gets, where more happens to them than an insert.
const ROWS: &str = "skein_rows";

/// The names under which the checks find the target.
pub(super) struct WrittenTable {
    pub(super) table: String,
    /// The table or view with only the rows of this migration.
    pub(super) new_rows: String,
}

/// Fills the target from the view `rows`.
pub(super) fn write(script: &mut Script, plan: &Plan, rows: &str) -> WrittenTable {
    let target = &plan.target;
    let table = table_name(&target.connection.0, &target.name);
    script.section(&format!("The target, in an Iceberg catalog that Spark calls {}.", target.connection));
    if matches!(plan.target_kind(), Target::New | Target::Placed) {
        create(script, target, &table);
    }
    let mut query = select(script, plan, rows);
    let upsert = plan
        .rules
        .iter()
        .find_map(|planned| if let Rule::Upsert { key, order } = &planned.rule { Some((key, order)) } else { None });
    if let Some((key, order)) = upsert {
        script.difference(
            "among the source's rows that tie in the upsert's order it keeps any; Skein decides by their checksums",
        );
        let columns: Vec<_> = target.columns.iter().map(|column| (column.name.as_str(), &column.data_type)).collect();
        let order: Vec<String> = order.iter().map(order_term).collect();
        query = first_of_each(script, &columns, &format!("(\n{query}\n)"), key, &order);
    }
    let Target::Existing(change) = plan.target_kind() else {
        script.statement(&format!("INSERT INTO {table}\n{query}"));
        return WrittenTable { new_rows: table.clone(), table };
    };
    script.view(ROWS, &query);
    match upsert {
        Some((key, order)) => script.statement(&merge_into(&table, key, order)),
        None if change.mode == ChangeMode::Append => {
            script.statement(&format!("INSERT INTO {table} SELECT * FROM {ROWS}"))
        }
        None => {
            script.statement("SET spark.sql.sources.partitionOverwriteMode=dynamic");
            script.statement(&format!("INSERT OVERWRITE {table} SELECT * FROM {ROWS}"));
        }
    }
    WrittenTable { table, new_rows: ROWS.to_owned() }
}

/// The table has no location, so Spark stays out of Skein's folder.
fn create(script: &mut Script, target: &PlanTarget, table: &str) {
    for key in target.properties.keys().filter(|key| RESERVED.contains(&key.as_str())) {
        script.difference(&format!("it sets the table property {key} itself"));
    }
    if !target.identifier_fields.is_empty() {
        script.difference("its table has no identifier fields");
    }
    let namespace = format!("{}.{}", name(&target.connection.0), name(&target.name.database));
    script.statement(&format!("CREATE NAMESPACE IF NOT EXISTS {namespace}"));
    script.statement(&create_table(target, table));
    if !target.sort.is_empty() {
        let terms: Vec<String> = target.sort.iter().map(order_term).collect();
        script.statement(&format!("ALTER TABLE {table} WRITE LOCALLY ORDERED BY {}", terms.join(", ")));
    }
}

/// The target's columns of the rows of `from` that are not rejected.
pub(super) fn select(script: &mut Script, plan: &Plan, from: &str) -> String {
    let (mut values, mut fits) = (Vec::new(), Vec::new());
    let source_names = NameIndex::of(plan.source.columns.iter().map(|column| &column.name));
    for column in &plan.target.columns {
        let position = column.origin.source_column().and_then(|name| source_names.position(name));
        let (original, value) = converted(script, plan, column, position.map(|at| &plan.source.columns[at]));
        if matches!(column.conversion, Conversion::Cast { .. }) {
            fits.push(format!(
                "(({original}) IS NULL OR try_cast({original} AS {}) IS NOT NULL)",
                iceberg_type(&column.data_type)
            ));
        }
        let name = name(&column.name);
        values.push(if value == name { name } else { format!("{value} AS {name}") });
    }
    let query = format!("SELECT\n{}\nFROM {from}", lines(values));
    plan.checks.rows.iter().for_each(|check| note_functions(script, &check.sql, Kind::Row));
    let Some(rejects) = &plan.rejects else {
        if !fits.is_empty() {
            script.difference("a value that does not fit its cast becomes null or wraps around; Skein stops");
        }
        return query;
    };
    if plan.is_strict() && plan.has_expressions() {
        script.difference(
            "a conversion that fails within an expression gives null, and an overflow wraps; Skein rejects the row",
        );
    }
    if plan.strategy.spark.is_none() {
        let table = &rejects.target.name;
        script.difference(&format!("it leaves out the rows that break a rule, and does not write them to {table}"));
    }
    let only = |query: String, all: Vec<String>| {
        if all.is_empty() { query } else { format!("{query}\nWHERE {}", all.join("\n  AND ")) }
    };
    let holds = plan.checks.rows.iter().map(|check| format!("({}) IS NOT FALSE", check.sql));
    only(format!("SELECT * FROM (\n{}\n)", only(query, fits)), holds.collect())
}

/// The table's row stays only if it comes strictly before the source's.
fn merge_into(table: &str, key: &[String], order: &[OrderBy]) -> String {
    let on: Vec<String> = key.iter().map(|column| format!("t.{0} <=> s.{0}", name(column))).collect();
    let stays = order.iter().rev().fold("FALSE".to_owned(), |later, term| {
        let (column, sign) = (name(&term.column), if term.descending { ">" } else { "<" });
        let (null, other) = if term.nulls_first { ("t", "s") } else { ("s", "t") };
        let before =
            format!("coalesce(t.{column} {sign} s.{column}, {null}.{column} IS NULL AND {other}.{column} IS NOT NULL)");
        format!("{before} OR (t.{column} <=> s.{column} AND ({later}))")
    });
    format!(
        "MERGE INTO {table} t USING {ROWS} s ON {}\nWHEN MATCHED AND NOT ({stays}) THEN UPDATE SET *\nWHEN NOT MATCHED THEN INSERT *",
        on.join(" AND ")
    )
}

/// The type that Spark shows for a column of an Iceberg table.
pub fn iceberg_type(data_type: &DataType) -> String {
    type_name(data_type, "timestamp_ntz")
}

fn create_table(target: &PlanTarget, table: &str) -> String {
    let comment = |text: &String| format!(" COMMENT {}", quote_text(text));
    let column = |column: &TargetColumn| {
        let doc = column.doc.as_ref().map(comment).unwrap_or_default();
        format!("{} {}{doc}", name(&column.name), iceberg_type(&column.data_type))
    };
    let mut sql = format!("CREATE TABLE {table} (\n{}\n) USING iceberg", lines(target.columns.iter().map(column)));
    sql.extend(target.properties.get("comment").map(comment));
    if !target.partitioning.is_empty() {
        let fields: Vec<String> = target.partitioning.iter().map(partition_field).collect();
        sql += &format!("\nPARTITIONED BY ({})", fields.join(", "));
    }
    let mut all = vec![
        ("format-version", target.format_version.to_string()),
        ("write.parquet.compression-level", target.zstd_level.to_string()),
        ("write.target-file-size-bytes", target.file_bytes.to_string()),
    ];
    for (key, value) in &target.properties {
        if key != "comment" && !RESERVED.contains(&key.as_str()) {
            all.retain(|(known, _)| known != key);
            all.push((key, value.clone()));
        }
    }
    format!("{sql}\nTBLPROPERTIES {}", properties(all))
}

/// A partition field as it is written in Spark's `PARTITIONED BY`.
pub fn partition_field(field: &PartitionField) -> String {
    let column = name(&field.column);
    match field.transform {
        Transform::Identity => column,
        Transform::Bucket(buckets) => format!("bucket({buckets}, {column})"),
        Transform::Truncate(width) => format!("truncate({width}, {column})"),
        unit => format!("{unit}s({column})"),
    }
}

/// The value without the padding of its `char(n)` parts.
fn trimmed(value: &str, data_type: &DataType) -> String {
    match data_type {
        _ if !data_type.has_padding() => value.to_owned(),
        DataType::Array(element) => format!("transform({value}, e -> {})", trimmed("e", element)),
        DataType::Map(key, item) => format!(
            "transform_values(transform_keys({value}, (k, v) -> {}), (k, v) -> {})",
            trimmed("k", key),
            trimmed("v", item)
        ),
        DataType::Struct(fields) => {
            let mut parts = Vec::new();
            for field in fields {
                parts.push(quote_text(&field.name));
                parts.push(trimmed(&format!("{value}.{}", name(&field.name)), &field.data_type));
            }
            format!("if({value} IS NULL, NULL, named_struct({}))", parts.join(", "))
        }
        _ => format!("rtrim({value})"),
    }
}

/// A column's value before and after its conversion.
pub(super) fn value(script: &mut Script, plan: &Plan, column: &TargetColumn) -> (String, String) {
    let source = column.origin.source_column().and_then(|name| crate::columns::find(&plan.source.columns, name));
    converted(script, plan, column, source)
}

/// The same, given the `source` column whose place it has.
fn converted(
    script: &mut Script,
    plan: &Plan,
    column: &TargetColumn,
    source: Option<&SourceColumn>,
) -> (String, String) {
    let to = iceberg_type(&column.data_type);
    let (value, from) = match &column.origin {
        Origin::Constant { value: None } => ("NULL".to_owned(), None),
        Origin::Constant { value: Some(value) } => (quote_text(value), Some(DataType::String)),
        Origin::Table => (ORIGIN.to_owned(), Some(DataType::String)),
        Origin::Source { column } => (name(column), source.map(|source| source.data_type.clone())),
        Origin::Computed { sql, .. } => {
            note_functions(script, sql, Kind::Row);
            let columns: Vec<_> = plan.source.columns.iter().map(|one| (one.name.as_str(), &one.data_type)).collect();
            let expression = Expression::of_plan(sql, Kind::Row).expect("the planner has parsed it");
            (expression.for_spark(&keys::hash), expression.typed(&columns).ok().map(|term| term.data_type))
        }
    };
    let is_computed = matches!(column.origin, Origin::Computed { .. });
    let converted = match (&from, &column.data_type) {
        (Some(from), _) if column.conversion == Conversion::TrimPadding => {
            let trimmed = trimmed(&value, from);
            if from.is_primitive() { trimmed } else { format!("CAST({trimmed} AS {to})") }
        }
        // Skein writes ISO 8601, with a fraction of no, three or six digits.
        (Some(DataType::Timestamp), DataType::String) => {
            format!(r"regexp_replace(date_format({value}, 'yyyy-MM-dd\'T\'HH:mm:ss.SSSSSS'), '([.]000)?000$', '')")
        }
        (Some(DataType::Float | DataType::Double), DataType::String) => {
            script.difference(&format!(
                "it writes very large and very small values of {} with other exponents",
                column.name
            ));
            format!("CAST({value} AS {to})")
        }
        (Some(from), _) if type_name(from, "timestamp") == to && !is_computed => value.clone(),
        _ => format!("CAST({value} AS {to})"),
    };
    (value, converted)
}
