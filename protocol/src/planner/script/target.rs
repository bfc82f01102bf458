//! The part of a script that creates the Iceberg table and fills it.

use super::spark_sql::{Script, lines, order_term, properties, table_name, type_name};
use crate::expr::{quote_identifier as name, quote_text};
use crate::partitioning::{PartitionField, Transform};
use crate::plan::{Conversion, Origin, Plan, PlanTarget, TargetColumn};
use crate::types::DataType;

/// Table properties that Spark refuses, because it sets them itself.
const RESERVED: [&str; 4] = ["external", "location", "owner", "provider"];

/// Creates the target from the view `rows`, and returns its name. It has no location, so Spark stays out of Skein's folder.
pub(super) fn write(script: &mut Script, plan: &Plan, rows: &str) -> String {
    let target = &plan.target;
    let table = table_name(&target.connection.0, &target.name);
    script.section(&format!("The target, in an Iceberg catalog that Spark calls {}.", target.connection));
    for key in target.properties.keys().filter(|key| RESERVED.contains(&key.as_str())) {
        script.difference(&format!("it sets the table property {key} itself"));
    }
    let namespace = format!("{}.{}", name(&target.connection.0), name(&target.name.database));
    script.statement(&format!("CREATE NAMESPACE IF NOT EXISTS {namespace}"));
    script.statement(&create_table(target, &table));
    if !target.sort.is_empty() {
        let terms: Vec<String> = target.sort.iter().map(order_term).collect();
        script.statement(&format!("ALTER TABLE {table} WRITE LOCALLY ORDERED BY {}", terms.join(", ")));
    }
    if target.columns.iter().any(|column| matches!(column.conversion, Conversion::Cast { .. })) {
        script.difference("a value that does not fit its cast becomes null or wraps around; Skein stops");
    }
    let mut values = Vec::new();
    for column in &target.columns {
        let (value, name) = (value(script, plan, column), name(&column.name));
        values.push(if value == name { name } else { format!("{value} AS {name}") });
    }
    script.statement(&format!("INSERT INTO {table}\nSELECT\n{}\nFROM {rows}", lines(values)));
    table
}

fn iceberg_type(data_type: &DataType) -> String {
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

fn partition_field(field: &PartitionField) -> String {
    let column = name(&field.column);
    match field.transform {
        Transform::Identity => column,
        Transform::Bucket(buckets) => format!("bucket({buckets}, {column})"),
        Transform::Truncate(width) => format!("truncate({width}, {column})"),
        unit => format!("{unit}s({column})"),
    }
}

fn value(script: &mut Script, plan: &Plan, column: &TargetColumn) -> String {
    let to = iceberg_type(&column.data_type);
    let from = match &column.origin {
        Origin::Constant { value: None } => return format!("CAST(NULL AS {to})"),
        Origin::Constant { value: Some(value) } if column.data_type == DataType::String => return quote_text(value),
        Origin::Constant { value: Some(value) } => return format!("CAST({} AS {to})", quote_text(value)),
        Origin::Source { column } => column,
    };
    let source = plan.source.columns.iter().find(|source| source.name == *from);
    let (value, source) = (name(from), &source.expect("a plan's columns come from its source").data_type);
    match (source, &column.data_type) {
        _ if column.conversion == Conversion::TrimPadding => format!("rtrim({value})"),
        // Skein writes ISO 8601, with a fraction of no, three or six digits.
        (DataType::Timestamp, DataType::String) => {
            format!(r"regexp_replace(date_format({value}, 'yyyy-MM-dd\'T\'HH:mm:ss.SSSSSS'), '([.]000)?000$', '')")
        }
        (DataType::Float | DataType::Double, DataType::String) => {
            script.difference(&format!("it writes very large and very small values of {from} with other exponents"));
            format!("CAST({value} AS {to})")
        }
        _ if type_name(source, "timestamp") == to => value,
        _ => format!("CAST({value} AS {to})"),
    }
}
