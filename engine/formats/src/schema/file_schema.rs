//! A file's columns as Arrow types, and as types of the protocol, whatever its format.
//!
//! In: Arrow types. Out: [`FileSchema`]. Not here: how a format's own schema becomes one (`parquet`, `orc`, `avro`),
//! differences from a description (`adapter`).

use std::sync::Arc;

use arrow::datatypes::{DataType as ArrowType, Field, FieldRef, Fields, TimeUnit};
use skein_model::source::SourceColumn;
use skein_model::types::{DataType, NameIndex, StructField};

use super::reading::Reading;

/// Before the names of columns that a table does not find. No column's name begins so.
pub const NOT_FOUND: char = '\0';

/// Before the name of a table's column that only keeps the place of one that cannot be read.
pub(crate) const UNREAD: char = '\u{1}';

/// The name of a column, or one that no file has if the column is among the `unread` ones.
pub fn hidden_if_unread(name: &str, unread: &[String]) -> String {
    let is_unread = unread.iter().any(|other| skein_engine_rows::types::is_same_name(name, other));
    if is_unread { format!("{UNREAD}{name}") } else { name.to_owned() }
}

/// The columns for a decoder. Formats with names or types give nulls for the `unread` ones, and the others give a field's text.
pub fn with_unread_hidden(columns: &[SourceColumn], unread: &[String]) -> Vec<SourceColumn> {
    columns
        .iter()
        .map(|column| SourceColumn { name: hidden_if_unread(&column.name, unread), ..column.clone() })
        .collect()
}

/// The key in a field's metadata that marks a UUID, which Arrow has as 16 plain bytes.
pub const UUID_MARK: &str = "skein.uuid";
/// The key that marks an INT96 timestamp.
pub const INT96_MARK: &str = "skein.int96";

/// The same field with each of its primitive fields replaced, in the order of Parquet's columns.
pub fn map_leaves(field: &FieldRef, replace: &mut dyn FnMut(Field) -> Field) -> FieldRef {
    let data_type = match field.data_type() {
        ArrowType::List(element) => ArrowType::List(map_leaves(element, replace)),
        ArrowType::Map(entries, sorted) => ArrowType::Map(map_leaves(entries, replace), *sorted),
        ArrowType::Struct(fields) => ArrowType::Struct(fields.iter().map(|field| map_leaves(field, replace)).collect()),
        _ => return Arc::new(replace(Field::clone(field))),
    };
    Arc::new(Field::clone(field).with_data_type(data_type))
}

/// The primitive fields within a field, at any depth.
pub fn leaves(field: &Field) -> Vec<&Field> {
    use ArrowType as A;
    match field.data_type() {
        A::List(part) | A::LargeList(part) | A::FixedSizeList(part, _) | A::Map(part, _) => leaves(part),
        A::Struct(parts) => parts.iter().flat_map(|part| leaves(part)).collect(),
        _ => vec![field],
    }
}

/// The name of a column in its file.
pub fn plain_name(name: &str) -> &str {
    name.trim_start_matches(NOT_FOUND)
}

/// A file's columns as its reader gives them.
#[derive(Debug, Clone, PartialEq)]
pub struct FileSchema {
    /// Arrow fields by position; timestamps of unlimited range in microseconds.
    pub fields: Fields,
    /// Whether the column's timestamps were turned to UTC from the writer's zone, by top-level column: INT96 values of
    /// Parquet, and all of Avro.
    pub has_int96: Vec<bool>,
    /// The types of decimals that a Parquet file stores as `int32` or `int64`, at any depth.
    pub integer_decimals: Vec<ArrowType>,
    names: NameIndex,
}

impl FileSchema {
    /// The columns of a file whose timestamps are wall clocks.
    pub(crate) fn new(fields: Fields) -> Self {
        let names = NameIndex::of(fields.iter().map(|field| field.name()));
        Self { has_int96: vec![false; fields.len()], fields, integer_decimals: Vec::new(), names }
    }

    /// The same columns with other names or types.
    pub fn with_fields(&self, fields: Fields) -> Self {
        Self { has_int96: self.has_int96.clone(), integer_decimals: self.integer_decimals.clone(), ..Self::new(fields) }
    }

    /// The columns of a file whose writer turned all timestamps to UTC from its own zone.
    pub fn in_writer_zone(fields: Fields) -> Self {
        Self { has_int96: vec![true; fields.len()], ..Self::new(fields) }
    }

    /// Whether the file's writer did not know the columns' names: they are `_col0`, `_col1` and so on.
    pub fn is_nameless(&self) -> bool {
        let placeholder = |field: &FieldRef| {
            let number = field.name().strip_prefix("_col");
            number.is_some_and(|number| !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit()))
        };
        !self.fields.is_empty() && self.fields.iter().all(placeholder)
    }

    /// Whether a column is called otherwise than the table's in the same place.
    pub fn is_ordered_otherwise(&self, columns: &[(String, DataType)]) -> bool {
        let mut pairs = self.fields.iter().zip(columns);
        pairs.any(|(field, (name, _))| field.name() != name)
    }

    /// The same columns under the `names` that a table has for them. What it does not find is called what no column is called
    /// ([`plain_name`]).
    pub fn as_found(&self, names: &[&str], reading: Reading<'_>) -> Self {
        let by_position = reading.positional_levels > 0;
        if !by_position && !reading.case_sensitive {
            return self.clone();
        }
        let index = NameIndex::of(names);
        let renamed = self.fields.iter().enumerate().map(|(position, field)| {
            let known = |name: &&&str| reading.is_called(field.name(), name);
            let name = if by_position {
                names.get(position)
            } else {
                index.position(field.name()).map(|at| &names[at]).filter(known)
            };
            let name = name.filter(|name| !name.starts_with(UNREAD));
            let name = name.map_or_else(|| format!("{NOT_FOUND}{}", field.name()), |name| (*name).to_owned());
            Arc::new(Field::clone(field).with_name(name))
        });
        self.with_fields(renamed.collect())
    }

    /// Positions of the columns called `name` when case does not count.
    pub fn positions(&self, name: &str) -> Vec<usize> {
        self.names.positions(name).to_vec()
    }
}

/// The type that a file's column has when nothing describes it; an error says what has no counterpart.
pub fn type_in_file(arrow: &ArrowType) -> Result<DataType, String> {
    Ok(match arrow {
        ArrowType::Boolean => DataType::Boolean,
        ArrowType::Int8 => DataType::TinyInt,
        ArrowType::Int16 | ArrowType::UInt8 => DataType::SmallInt,
        ArrowType::Int32 | ArrowType::UInt16 => DataType::Int,
        ArrowType::Int64 | ArrowType::UInt32 => DataType::BigInt,
        ArrowType::Float32 => DataType::Float,
        ArrowType::Float64 => DataType::Double,
        ArrowType::Decimal128(precision, scale) => match u8::try_from(*scale) {
            Ok(scale) if *precision > 0 && scale <= *precision => DataType::Decimal { precision: *precision, scale },
            _ => return Err(format!("decimal({precision},{scale})")),
        },
        ArrowType::Utf8 => DataType::String,
        ArrowType::Dictionary(_, symbols) if **symbols == ArrowType::Utf8 => DataType::String,
        ArrowType::Binary | ArrowType::FixedSizeBinary(_) => DataType::Binary,
        ArrowType::Date32 => DataType::Date,
        ArrowType::Timestamp(TimeUnit::Millisecond | TimeUnit::Microsecond | TimeUnit::Nanosecond, _) => {
            DataType::Timestamp
        }
        ArrowType::List(element) => DataType::Array(Box::new(type_in_file(element.data_type())?)),
        ArrowType::Map(entries, _) => match entries.data_type() {
            ArrowType::Struct(parts) if parts.len() == 2 => DataType::Map(
                Box::new(type_in_file(parts[0].data_type())?),
                Box::new(type_in_file(parts[1].data_type())?),
            ),
            other => return Err(other.to_string()),
        },
        ArrowType::Struct(fields) => {
            let field = |field: &FieldRef| {
                Ok(StructField { name: field.name().clone(), data_type: type_in_file(field.data_type())? })
            };
            DataType::Struct(fields.iter().map(field).collect::<Result<_, String>>()?)
        }
        ArrowType::Decimal256(precision, scale) => return Err(format!("decimal({precision},{scale})")),
        ArrowType::Time32(_) | ArrowType::Time64(_) => return Err("time".to_owned()),
        ArrowType::UInt64 => return Err("unsigned bigint".to_owned()),
        ArrowType::Union(..) => return Err("union".to_owned()),
        ArrowType::Interval(_) => return Err("interval".to_owned()),
        other => return Err(other.to_string().to_lowercase()),
    })
}
