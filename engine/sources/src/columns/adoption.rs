//! Whether Iceberg's readers, which find the columns of a file without field ids by their exact names, read it as Hive does.

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::datatypes::{DataType as ArrowType, Field, Fields, TimeUnit};
use parquet::arrow::PARQUET_FIELD_ID_META_KEY;
use skein_engine_formats::schema::file_schema::FileSchema;
use skein_engine_formats::tail::Tail;
use skein_model::round::Partition;
use skein_model::source::{ParquetFormat, SourceFiles, SourceFormat};
use skein_model::types::{DataType, NameIndex};

/// The partitions that Iceberg's readers would misread, by the reason. Values are compared too, when a file is adopted.
pub(crate) fn misread<'a>(
    format: Option<&SourceFormat>,
    (columns, keys): (&[(String, DataType)], &[String]),
    files: &SourceFiles,
    tails: impl Iterator<Item = Option<&'a Tail>>,
) -> BTreeMap<String, Vec<Partition>> {
    let (Some(SourceFormat::Parquet(format)), mut found) = (format, BTreeMap::<String, Vec<Partition>>::new()) else {
        return BTreeMap::new();
    };
    // Most files share their schema with the one before them.
    let mut last: (*const FileSchema, Option<String>) = (std::ptr::null(), None);
    for (file, tail) in
        tails.enumerate().filter_map(|(file, tail)| Some((file, tail?))).filter(|(_, tail)| tail.rows > 0)
    {
        if last.0 != Arc::as_ptr(&tail.schema) {
            last = (Arc::as_ptr(&tail.schema), difference(&tail.schema, columns, keys));
        }
        let by_position = format.by_position.then_some("Hive finds their columns by position");
        if let Some(why) = by_position.or(last.1.as_deref()).or(tail.unadoptable).or_else(|| shifted(format, tail)) {
            let partitions = found.entry(why.to_owned()).or_default();
            let partition = files.partition_at(file);
            partitions.extend((partitions.last() != Some(partition)).then(|| partition.clone()));
        }
    }
    found
}

/// Iceberg's readers show INT96 timestamps in UTC.
fn shifted(format: &ParquetFormat, tail: &Tail) -> Option<&'static str> {
    let is_turned =
        tail.schema.has_int96.contains(&true) && tail.calendar.turned(true, false) && !format.keeps_instants;
    let is_shifted = is_turned && !matches!(tail.calendar.clock(format.writer_time_zone.as_ref()), Ok(None));
    is_shifted.then_some("a file's INT96 timestamps are shifted to their writer's zone")
}

fn difference(file: &FileSchema, columns: &[(String, DataType)], keys: &[String]) -> Option<String> {
    if file.fields.iter().any(|field| field.metadata().contains_key(PARQUET_FIELD_ID_META_KEY)) {
        return Some("a file has field ids of its own".to_owned());
    }
    if let Some(key) = keys.iter().find(|key| !file.positions(key).is_empty()) {
        return Some(format!("a file has a column named like the partition column {key}"));
    }
    // pyiceberg fails on a column that the name mapping lacks.
    let known = NameIndex::of(columns.iter().map(|(name, _)| name));
    if let Some(field) = file.fields.iter().find(|field| !known.contains(field.name())) {
        return Some(format!("a file has the column {}, which the table lacks", field.name()));
    }
    columns.iter().find_map(|(name, wanted)| match file.positions(name).as_slice() {
        [] => None,
        [at] if file.fields[*at].name() != name => Some(format!("a file spells the column {name} otherwise")),
        [at] if file.has_int96[*at] && !wanted.is_primitive() => Some(format!("{name} has nested INT96 timestamps")),
        [at] if file.has_int96[*at] && *wanted == DataType::TimestampTz => None,
        [at] if is_stored_as(&file.fields[*at], wanted) => None,
        _ => Some(format!("{name} is not stored as Iceberg stores {wanted}")),
    })
}

/// Only what every reader takes. A `char` is not among it, since Hive pads it.
fn is_stored_as(field: &Field, wanted: &DataType) -> bool {
    use {ArrowType as A, DataType as D};
    let are = |stored: &Fields, wanted: Vec<(&str, &DataType)>| {
        stored.len() == wanted.len()
            && stored
                .iter()
                .zip(wanted)
                .all(|(field, (name, wanted))| field.name() == name && is_stored_as(field, wanted))
    };
    !field.metadata().contains_key(PARQUET_FIELD_ID_META_KEY)
        && match (field.data_type(), wanted) {
            (A::Boolean, D::Boolean)
            | (A::Int8 | A::Int16 | A::Int32, D::TinyInt | D::SmallInt | D::Int)
            | (A::Int64, D::BigInt)
            | (A::Float32, D::Float)
            | (A::Float64, D::Double)
            | (A::Utf8, D::String | D::Varchar { .. })
            | (A::Binary, D::Binary)
            | (A::Date32, D::Date)
            | (A::Timestamp(TimeUnit::Microsecond, None), D::Timestamp) => true,
            (A::Decimal128(digits, fraction), D::Decimal { precision, scale }) => {
                (digits, i16::from(*fraction)) == (precision, i16::from(*scale))
            }
            (A::List(item), D::Array(wanted)) => item.name() == "element" && is_stored_as(item, wanted),
            (A::Map(entries, _), D::Map(key, value)) => {
                entries.name() == "key_value"
                    && matches!(entries.data_type(), A::Struct(parts) if are(parts, vec![("key", key), ("value", value)]))
            }
            (A::Struct(stored), D::Struct(fields)) => {
                are(stored, fields.iter().map(|field| (field.name.as_str(), &field.data_type)).collect())
            }
            _ => false,
        }
}
