//! The schema that Arrow's writers leave in a Parquet footer. It is read as a flatbuffer, because Arrow's own conversion panics at
//! a type that it lacks, such as the 128-bit integers of Polars.

use arrow::datatypes::TimeUnit;
use arrow_ipc::{Field, Type};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use parquet::basic::{ConvertedType, Type as PhysicalType};
use parquet::schema::types::{ColumnDescPtr, SchemaDescriptor};
use skein_model::omission::Omission;

use super::Declared;

/// An IPC message may begin with these bytes and its length.
const CONTINUATION: [u8; 4] = [0xff; 4];
/// Extension types that are Parquet's own JSON and UUID.
const PARQUET_EXTENSIONS: [&str; 2] = ["arrow.json", "arrow.uuid"];

/// Adds the types of an encoded schema. `None` if it is damaged.
pub(super) fn add(encoded: &str, stored: &SchemaDescriptor, declared: &mut Declared) -> Option<()> {
    let bytes = BASE64_STANDARD.decode(encoded).ok()?;
    let message = if bytes.starts_with(&CONTINUATION) { bytes.get(8..)? } else { &bytes[..] };
    let schema = arrow_ipc::root_as_message(message).ok()?.header_as_schema()?;
    let mut walk = Walk { leaves: stored.columns().iter(), declared };
    for field in schema.fields().into_iter().flatten() {
        let name = field.name().unwrap_or_default();
        walk.field(field, name, name);
    }
    Some(())
}

struct Walk<'a> {
    /// Parquet's columns, which are in the order of Arrow's primitive fields.
    leaves: std::slice::Iter<'a, ColumnDescPtr>,
    declared: &'a mut Declared,
}

impl Walk<'_> {
    fn field(&mut self, field: Field<'_>, column: &str, path: &str) {
        self.declared.omissions.extend(extension(field, path));
        let parts: Vec<Field<'_>> = field.children().into_iter().flatten().collect();
        if parts.is_empty() {
            return self.primitive(field, column, path);
        }
        for part in parts {
            match field.type_type() {
                Type::Struct_ => self.field(part, column, &format!("{path}.{}", part.name().unwrap_or_default())),
                Type::Map => part.children().into_iter().flatten().for_each(|entry| self.field(entry, column, path)),
                _ => self.field(part, column, path),
            }
        }
    }

    fn primitive(&mut self, field: Field<'_>, column: &str, path: &str) {
        let is_bare_integer = self.leaves.next().is_some_and(|leaf| {
            matches!(leaf.physical_type(), PhysicalType::INT32 | PhysicalType::INT64)
                && leaf.logical_type_ref().is_none()
                && leaf.converted_type() == ConvertedType::NONE
        });
        let known = |name: &str, detail: &str| Omission::logical_type(path, name).with_detail(detail);
        if let Some(duration) = field.type_as_duration().filter(|_| is_bare_integer) {
            let unit = match duration.unit() {
                arrow_ipc::TimeUnit::SECOND => TimeUnit::Second,
                arrow_ipc::TimeUnit::MILLISECOND => TimeUnit::Millisecond,
                arrow_ipc::TimeUnit::MICROSECOND => TimeUnit::Microsecond,
                _ => TimeUnit::Nanosecond,
            };
            self.declared.durations.push((column.to_owned(), unit));
        }
        let wide_integer = field.type_as_int().filter(|integer| integer.bitWidth() > 64);
        let omission = match field.type_type() {
            // Parquet has no annotation for these units.
            Type::Timestamp if is_bare_integer => Some(known("timestamp", "counted in seconds since 1970")),
            Type::Time if is_bare_integer => Some(known("time", "counted in seconds since midnight")),
            Type::Date if is_bare_integer => Some(known("date64", "counted in milliseconds since 1970")),
            other if other.variant_name().is_none() => {
                Some(Omission::unknown_logical_type(path, &format!("number {} of Arrow", other.0)))
            }
            _ => wide_integer.map(|integer| {
                let name = format!("{}{}", if integer.is_signed() { "int" } else { "uint" }, integer.bitWidth());
                known(&name, "stored as the bytes of the integer")
            }),
        };
        self.declared.omissions.extend(omission);
    }
}

fn extension(field: Field<'_>, path: &str) -> Option<Omission> {
    let value = |key: &str| field.custom_metadata()?.iter().find(|pair| pair.key() == Some(key))?.value();
    let name = value("ARROW:extension:name").filter(|name| !PARQUET_EXTENSIONS.contains(name))?;
    let parameters = value("ARROW:extension:metadata").unwrap_or_default();
    let omission = if name == "pandas.period" {
        let detail = format!("counted in periods since 1970, with {parameters}");
        Omission::logical_type(path, name).with_detail(&detail)
    } else if parameters.is_empty() {
        Omission::unknown_logical_type(path, name)
    } else {
        Omission::unknown_logical_type(path, name).with_detail(parameters)
    };
    Some(omission)
}
