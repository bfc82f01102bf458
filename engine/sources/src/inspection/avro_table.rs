//! What a described table of Avro files is: its own schema, its columns, and whether its files fit.
//!
//! In: a description, files' schemas. Out: columns, problems, notes. Hive goes by a table's own schema alone, whatever the metastore has
//! for columns. Not here: resolving schemas (`avro`).

use std::path::Path;
use std::sync::Arc;

use arrow::datatypes::{DataType as ArrowType, Field};
use serde_json::Value;
use skein_engine_formats::avro::{TableSchema, Type};
use skein_engine_formats::schema::file_schema::{FileSchema, NOT_FOUND};
use skein_engine_rows::types::arrow_type;
use skein_model::loss::LossKind;
use skein_model::note::{ColumnNote, TimestampNote};
use skein_model::omission::Omission;
use skein_model::problem::{Code, Problem};
use skein_model::types::DataType;

use crate::columns::unread::UnsupportedField;
use crate::columns::{NOT_SHOWN, other_decimals};
use crate::description::TableDescription;
use crate::findings::Findings;
use crate::location::{Roots, unreadable};
use crate::seen_files::Tails;

/// Longest schema, bytes; one of 10,000 columns takes a tenth of this.
const MAX_SCHEMA_BYTES: u64 = 16 << 20;

/// The text of the schema that a table's properties name, if they do. Locations without a scheme start from `folder`.
pub(crate) fn schema_text(table: &TableDescription, roots: &Roots, folder: &Path) -> Result<Option<String>, Problem> {
    let property = |name: &str| table.properties.get(name).filter(|text| !text.is_empty() && *text != "none");
    if let Some(literal) = property("avro.schema.literal") {
        return Ok(Some(literal.clone()));
    }
    let Some(url) = property("avro.schema.url") else { return Ok(None) };
    let read = || {
        if url.starts_with("http:") || url.starts_with("https:") {
            let (why, next) = ("it is read from files alone", "Describe the schema itself as avro.schema.literal");
            return Err(Problem::new(Code::LocationForbidden, "It is on a web server", why, next));
        }
        let path = roots.resolve(&roots.path_of(url, folder)?)?.path;
        let failed = |error: std::io::Error| unreadable(&path, &error);
        let bytes = roots.places().identity(&path).map_err(failed)?.bytes;
        if bytes > MAX_SCHEMA_BYTES {
            let why = format!("it has {bytes} bytes; the limit is {MAX_SCHEMA_BYTES}");
            return Err(Problem::new(Code::DescriptionInvalid, "It is too long", why, "Correct avro.schema.url"));
        }
        let text = String::from_utf8(roots.places().read(&path).map_err(failed)?);
        text.map_err(|error| {
            Problem::new(Code::DescriptionInvalid, "It is not a text", error.to_string(), "Correct avro.schema.url")
        })
    };
    read().map(Some).map_err(|problem| {
        let what = format!("The table's Avro schema, avro.schema.url={url:?}, cannot be read");
        Problem::new(problem.code, what, format!("{}: {}", problem.what, problem.why), problem.next)
    })
}

/// Reads a table's schema.
pub(crate) fn parse(text: &str) -> Result<TableSchema, Problem> {
    TableSchema::parse(text).map_err(|error| {
        let next = "Correct avro.schema.literal or avro.schema.url of the table";
        Problem::new(Code::DescriptionInvalid, "The table's Avro schema cannot be read", error.to_string(), next)
    })
}

/// The columns of a table's schema. Those that have no counterpart are problems and left out, unless they are `dropped`.
pub(crate) fn columns(schema: &TableSchema, dropped: &[String], findings: &mut Findings) -> Vec<(String, DataType)> {
    let mut columns = Vec::new();
    for (name, data_type) in schema.columns() {
        match data_type {
            Ok(data_type) => columns.push((name, data_type)),
            Err(other) => {
                let what = format!("Column {name:?} of the table's Avro schema has the type {other}");
                if UnsupportedField::new(&name, what, "there is no Iceberg type that holds it")
                    .report(dropped, findings)
                {
                    columns.push((name, DataType::String));
                }
            }
        }
    }
    columns
}

/// Described columns as Hive shows them over Avro, which has no small integers.
pub(crate) fn shown(data_type: &DataType) -> DataType {
    data_type.map_leaves(&|leaf| match leaf {
        DataType::TinyInt | DataType::SmallInt => DataType::Int,
        other => other.clone(),
    })
}

/// Holds the files' schemas against the table's. All files get the columns that are made of them.
pub(crate) fn fit(schema: &TableSchema, columns: &[(String, DataType)], tails: &mut Tails, findings: &mut Findings) {
    let mut met: Vec<(Arc<Type>, Option<Arc<FileSchema>>)> = Vec::new();
    for (tail, path) in tails.with_paths_mut() {
        let Some(own) = &tail.avro else { continue };
        let known = met.iter().find(|(known, _)| Arc::ptr_eq(known, own) || known == own);
        let made = match known {
            Some((_, made)) => made.clone(),
            None => {
                let made = made(schema, columns, own, path, findings).map(Arc::new);
                met.push((Arc::clone(own), made.clone()));
                made
            }
        };
        tail.schema = made.unwrap_or_else(|| Arc::clone(&tail.schema));
    }
}

/// The columns that are made of files with the schema `own`, the first of which is `path`.
fn made(
    schema: &TableSchema,
    columns: &[(String, DataType)],
    own: &Type,
    path: &str,
    findings: &mut Findings,
) -> Option<FileSchema> {
    let resolved = match schema.resolve(own) {
        Ok(resolved) => resolved,
        Err(why) => {
            findings.problem(
                Code::SchemaConflict,
                format!("{path:?}, and files like it, do not fit the table's schema"),
                why,
                "Correct the table's schema or its columns' types in Hive, or rewrite the files",
            );
            return None;
        }
    };
    let mut absent = resolved.absent;
    let is_null = |name: &String| absent.iter().any(|(path, value)| path.to_lowercase() == *name && value.is_null());
    let present = columns.iter().filter(|(name, _)| !is_null(&name.to_lowercase()));
    let mut fields: Vec<Field> =
        present.map(|(name, data_type)| Field::new(name, arrow_type(data_type), true)).collect();
    absent.retain(|path, value| path.contains('.') || !value.is_null());
    for (name, value) in &absent {
        let default = match value {
            Value::Null => None,
            Value::String(text) => Some(format!("{text:?}")),
            other => Some(other.to_string()),
        };
        findings.note(ColumnNote::AvroDefault { column: name.clone(), default, first_file: path.to_owned() });
    }
    for name in &resolved.extra {
        if name.contains('.') {
            findings.omit(Omission::missing_column(name, NOT_SHOWN).losing(LossKind::MissingColumns).in_file(path));
        } else {
            fields.push(Field::new(format!("{NOT_FOUND}{name}"), ArrowType::Null, true));
        }
    }
    for name in &resolved.other_decimals {
        findings.note(other_decimals(name, path));
    }
    for name in &resolved.other_units {
        findings.note(TimestampNote::OtherAvroUnit { column: name.clone(), first_file: path.to_owned() });
    }
    Some(FileSchema::in_writer_zone(fields.into()))
}
