//! The schema that a table's Avro files are resolved against: the table's own, else one that is made of its columns.
//!
//! In: a schema's text or described columns; files' schemas. Out: columns, [`Resolved`] files, what differs.
//! Not here: where the text comes from (`avro_table`).

use std::sync::Arc;

use arrow::datatypes::{DataType as ArrowType, Field, FieldRef, Fields, UnionFields, UnionMode};
use skein_engine_rows::types::arrow_type;
use skein_model::source::AvroFormat;
use skein_model::types::DataType;

use super::resolve::{Resolved, Rules, resolve};
use super::types::Meaning;
use crate::schema::avro_schema::{Kind, SchemaError, Type};
use crate::schema::file_schema::{FileSchema, UNREAD};

/// What files are resolved against.
#[derive(Debug, Clone)]
pub struct TableSchema {
    of: Arc<Type>,
    rules: Rules,
}

impl TableSchema {
    /// A table's own schema.
    pub fn parse(text: &str) -> Result<Self, SchemaError> {
        Ok(Self { of: Type::parse(text.as_bytes())?, rules: Rules { case_sensitive: true, partial: false } })
    }

    /// The schema that Hive makes of a table's columns.
    pub fn of_columns<'a>(columns: impl Iterator<Item = (&'a str, &'a DataType)>, case_sensitive: bool) -> Self {
        Self { of: Arc::new(Type::of_columns(columns)), rules: Rules { case_sensitive, partial: true } }
    }

    /// The schema of a planned table.
    pub(super) fn of_plan<'a>(
        format: &AvroFormat,
        columns: impl Iterator<Item = (&'a str, &'a DataType)>,
    ) -> Result<Self, SchemaError> {
        match &format.schema {
            Some(text) => Self::parse(text),
            None => Ok(Self::of_columns(columns, format.case_sensitive)),
        }
    }

    /// The columns as Hive shows them, each with its type or the name of one that has no counterpart.
    pub fn columns(&self) -> Vec<(String, Result<DataType, String>)> {
        let column =
            |field: &crate::schema::avro_schema::Field| (field.name.to_lowercase(), field.of.described(Meaning::Hive));
        self.of.fields().iter().map(column).collect()
    }

    /// How the rows of a file become the table's; an error says why they cannot.
    pub fn resolve(&self, file: &Type) -> Result<Resolved, String> {
        let mut table = Type::clone(&self.of);
        if let Kind::Record(record) = &mut table.kind {
            // A table with such a column is planned only if the policy drops it. Its values are skipped.
            for field in record.fields.iter_mut().filter(|field| field.of.described(Meaning::Hive).is_err()) {
                let name = format!("{UNREAD}{}", field.name);
                field.clone_from(&Type::of_columns([(name.as_str(), &DataType::String)].into_iter()).fields()[0]);
            }
        }
        resolve(file, &table, self.rules)
    }
}

/// A file's columns as they are where nothing describes the table.
pub(super) fn in_file(own: &Type) -> FileSchema {
    let field = |field: &crate::schema::avro_schema::Field| Field::new(&field.name, arrow_of(&field.of), true);
    FileSchema::in_writer_zone(own.fields().iter().map(field).collect())
}

/// The Arrow type of values in a file. What has no described type is called as in Arrow, so that it can be named.
fn arrow_of(of: &Type) -> ArrowType {
    if let Ok(described) = of.described(Meaning::File) {
        return arrow_type(&described);
    }
    let of = of.only_branch().unwrap_or(of);
    if let Some((precision, scale)) = of.wide_decimal() {
        return ArrowType::Decimal256(precision, scale);
    }
    let inner = |name: &str, of: &Type| -> FieldRef { Arc::new(Field::new(name, arrow_of(of), true)) };
    match &of.kind {
        Kind::Array(items) => ArrowType::List(inner("element", items)),
        Kind::Map(values) => {
            let key = Arc::new(Field::new("key", ArrowType::Utf8, false));
            let entries = ArrowType::Struct(Fields::from(vec![key, inner("value", values)]));
            ArrowType::Map(Arc::new(Field::new("key_value", entries, false)), false)
        }
        Kind::Record(record) => {
            ArrowType::Struct(record.fields.iter().map(|field| inner(&field.name, &field.of)).collect())
        }
        Kind::Union(branches) => {
            let fields = (0_i8..).zip(branches).map(|(number, branch)| (number, inner(&branch.shown(), branch)));
            ArrowType::Union(UnionFields::from_iter(fields), UnionMode::Dense)
        }
        _ => ArrowType::Null,
    }
}
