//! A data file's columns under the names that an Iceberg or Delta table has for them: found by field ids, at every depth.
//!
//! In: the table's fields, a file's columns. Out: [`Matched`], the file's columns renamed, so that everything after this finds them by
//! name. A file without ids is read by the table's name mapping. Not here: conversions (`adapter`), values of columns that a file
//! lacks (`values`).

mod unmatched;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use arrow::datatypes::{DataType as ArrowType, Field, FieldRef, Fields, TimeUnit};
use parquet::arrow::PARQUET_FIELD_ID_META_KEY;
use skein_model::source::{DeltaFormat, IcebergField, IcebergFormat, SourceColumn};
use skein_model::types::{DataType, NameIndex};

use crate::kind::SelfDescribing;
use crate::schema::adapted::Adapted;
use crate::schema::calendar::{WriterCalendar, WriterZone};
use crate::schema::decoding::DecodeFailure;
use crate::schema::file_schema::FileSchema;
use crate::schema::reading::Reading;
pub use unmatched::unmatched;

/// Begins the name of a file's field that the table lacks. No name of a column or field begins with it.
const UNMATCHED: char = '\0';

/// A file's columns by the table's names.
#[derive(Debug)]
pub struct Matched {
    /// The file's columns, position by position. Those that the table has no longer have names that nothing is called.
    pub schema: FileSchema,
    /// Ids of the table's fields that the file lacks; parts of a field that is not there are not told.
    pub missing: Vec<i32>,
}

/// How a file's fields are told apart.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum By {
    Ids,
    Names,
    /// Delta gives no ids to the parts of lists and maps, nor to columns of its own.
    DeltaIds,
    /// In any case of their letters.
    DeltaNames,
}

/// Dates and times of Iceberg's files are those of the proleptic calendar in UTC, whoever wrote them.
pub fn calendar() -> WriterCalendar {
    WriterCalendar::all(false, true, WriterZone::Kept)
}

/// What stands in a file for the columns that it lacks: the partition's values, then the fields' defaults. Null for all others.
pub(crate) fn values(format: &IcebergFormat, columns: &[SourceColumn], path: &str) -> BTreeMap<String, String> {
    let defaults = columns.iter().zip(&format.fields);
    let mut values: BTreeMap<String, String> =
        defaults.filter_map(|(column, field)| Some((column.name.clone(), field.initial_default.clone()?))).collect();
    for (name, value) in format.partition_values.get(path).into_iter().flatten() {
        match value {
            Some(text) => values.insert(name.clone(), text.clone()),
            None => values.remove(name),
        };
    }
    values
}

/// Finds the table's columns in a file; an error says why they cannot be told.
pub fn matched(
    columns: &[SourceColumn],
    fields: &[IcebergField],
    file: &FileSchema,
    stored_as: SelfDescribing,
) -> Result<Matched, String> {
    matched_except(columns, fields, file, stored_as, &[])
}

/// Finds the columns of an Iceberg table in its file called `path`, and the positions in that file which must be read.
pub(crate) fn of_iceberg(
    columns: &[SourceColumn],
    format: &IcebergFormat,
    path: &str,
    file: &FileSchema,
    stored_as: SelfDescribing,
) -> Result<(Adapted, Vec<usize>), DecodeFailure> {
    let of_partition = partition_columns(format, path);
    let matched =
        matched_except(columns, &format.fields, file, stored_as, &of_partition).map_err(DecodeFailure::Conflict)?;
    let (adapted, positions) = Adapted::find(columns, &matched.schema, &calendar(), Reading::default())?;
    Ok((adapted.with_defaults(columns, &values(format, columns, path))?, positions))
}

/// A field of an ORC or Avro file, with its id in the place where Parquet's fields have theirs.
pub(crate) fn field_with_id(name: &str, data_type: ArrowType, id: Option<i32>) -> FieldRef {
    let metadata = id.map(|id| (PARQUET_FIELD_ID_META_KEY.to_owned(), id.to_string()));
    Arc::new(Field::new(name, data_type, true).with_metadata(metadata.into_iter().collect()))
}

/// Whether a file has no field ids, as after `add_files`, `snapshot` or `migrate`.
pub fn is_imported(file: &FileSchema) -> bool {
    !file.fields.iter().any(has_ids)
}

/// The columns of the file called `path` whose values its partition gives.
pub fn partition_columns<'a>(format: &'a IcebergFormat, path: &str) -> Vec<&'a str> {
    format.partition_values.get(path).into_iter().flatten().map(|(name, _)| name.as_str()).collect()
}

/// As [`matched`], but the file's own copies of the `ignored` columns are never read, and are not reported as missing.
pub fn matched_except(
    columns: &[SourceColumn],
    fields: &[IcebergField],
    file: &FileSchema,
    stored_as: SelfDescribing,
    ignored: &[&str],
) -> Result<Matched, String> {
    let by = if is_imported(file) { By::Names } else { By::Ids };
    if by == By::Names && !fields.iter().any(|field| !field.names.is_empty()) && !file.fields.is_empty() {
        return Err("its columns have no field ids, and the table has no name mapping that could tell them".to_owned());
    }
    if by == By::Names && stored_as == SelfDescribing::Orc && file.is_nameless() {
        return Err("its columns have no field ids and only names such as _col0, so \
                    Iceberg's Java readers match them by their position in each query"
            .to_owned());
    }
    let stored = fields.iter().zip(columns).filter(|(_, column)| !ignored.contains(&column.name.as_str()));
    let described: Vec<_> = stored.map(|(field, column)| (field, column.name.as_str(), &column.data_type)).collect();
    let mut finding = Finding { by, stored_as, missing: Vec::new() };
    let renamed = finding.children(&file.fields, &described)?;
    let schema = file.with_fields(renamed);
    Ok(Matched { schema, missing: finding.missing })
}

/// Finds the columns of a Delta table in a file. Partition columns are never found, because the log has their values.
pub fn of_delta(
    columns: &[SourceColumn],
    format: &DeltaFormat,
    file: &FileSchema,
    writer: &WriterCalendar,
) -> Result<(Adapted, Vec<usize>), DecodeFailure> {
    let fields = delta_fields(columns, format, file)?;
    // Spark rebases old days only in files that say that Spark wrote them so.
    let calendar = if writer.is_spark { writer } else { &calendar() };
    let reading = Reading { is_delta: true, ..Reading::default() };
    Adapted::find(columns, &file.with_fields(fields), calendar, reading)
}

/// The fields of a Delta table's file, position by position, with the table's names.
pub fn delta_fields(
    columns: &[SourceColumn],
    format: &DeltaFormat,
    file: &FileSchema,
) -> Result<Fields, DecodeFailure> {
    if format.by_ids && !file.fields.iter().any(has_ids) {
        return Err(DecodeFailure::Conflict(
            "its columns have no field ids, and the table maps columns by id".to_owned(),
        ));
    }
    let stored =
        format.fields.iter().zip(columns).filter(|(_, column)| !format.partition_columns.contains(&column.name));
    let described: Vec<_> = stored.map(|(field, column)| (field, column.name.as_str(), &column.data_type)).collect();
    let by = if format.by_ids { By::DeltaIds } else { By::DeltaNames };
    let mut finding = Finding { by, stored_as: SelfDescribing::Parquet, missing: Vec::new() };
    finding.children(&file.fields, &described).map_err(DecodeFailure::Conflict)
}

fn id_of(field: &Field) -> Option<i32> {
    field.metadata().get(PARQUET_FIELD_ID_META_KEY)?.parse().ok()
}

fn has_ids(field: &FieldRef) -> bool {
    id_of(field).is_some()
        || match field.data_type() {
            ArrowType::List(element) => has_ids(element),
            ArrowType::Map(entries, _) => has_ids(entries),
            ArrowType::Struct(fields) => fields.iter().any(has_ids),
            _ => false,
        }
}

struct Finding {
    by: By,
    stored_as: SelfDescribing,
    missing: Vec<i32>,
}

impl Finding {
    /// The fields of a struct, or a file's columns.
    fn children(&mut self, fields: &Fields, described: &[(&IcebergField, &str, &DataType)]) -> Result<Fields, String> {
        let mut known: HashMap<i32, &str> = HashMap::new();
        let mut renamed = Vec::with_capacity(fields.len());
        let by_id: HashMap<i32, _> = described.iter().map(|one| (one.0.id, one)).collect();
        let spellings: Vec<_> =
            described.iter().flat_map(|one| one.0.names.iter().map(move |name| (name, one))).collect();
        let names = NameIndex::of(spellings.iter().map(|(name, _)| name));
        for (position, field) in fields.iter().enumerate() {
            let mut named = names.positions(field.name()).iter().map(|at| spellings[*at]);
            let found = match self.by {
                By::Ids => {
                    let id = id_of(field).ok_or_else(|| format!("field {:?} has no id, others do", field.name()))?;
                    by_id.get(&id).copied()
                }
                By::DeltaIds => id_of(field).and_then(|id| by_id.get(&id).copied()),
                By::DeltaNames => named.next().map(|(_, one)| one),
                By::Names => named.find(|(name, _)| *name == field.name()).map(|(_, one)| one),
            };
            renamed.push(match found {
                Some((one, name, data_type)) => {
                    if let Some(other) = known.insert(one.id, field.name()) {
                        return Err(format!("fields {other:?} and {:?} are both number {}", field.name(), one.id));
                    }
                    let inner = self.within(field.data_type(), one, data_type);
                    marked(name, inner.map_err(|why| format!("field {:?}: {why}", field.name()))?, field)
                }
                None => marked(&format!("{UNMATCHED}{position}"), field.data_type().clone(), field),
            });
        }
        self.missing.extend(described.iter().map(|(field, _, _)| field.id).filter(|id| !known.contains_key(id)));
        Ok(renamed.into())
    }

    /// A file's type with the names that the table has for its parts.
    fn within(&mut self, from: &ArrowType, field: &IcebergField, to: &DataType) -> Result<ArrowType, String> {
        Ok(match (from, to) {
            (ArrowType::Struct(fields), DataType::Struct(inner)) => {
                let described: Vec<(&IcebergField, &str, &DataType)> = field
                    .parts
                    .iter()
                    .zip(inner)
                    .map(|(part, inner)| (part, inner.name.as_str(), &inner.data_type))
                    .collect();
                ArrowType::Struct(self.children(fields, &described)?)
            }
            (ArrowType::List(element), DataType::Array(inner)) => {
                ArrowType::List(self.only(element, field.parts.first(), inner)?)
            }
            (ArrowType::Map(entries, sorted), DataType::Map(key, value)) => {
                let ArrowType::Struct(parts) = entries.data_type() else { return Ok(from.clone()) };
                let [from_key, from_value] = parts.as_ref() else { return Ok(from.clone()) };
                let parts =
                    [self.only(from_key, field.parts.first(), key)?, self.only(from_value, field.parts.get(1), value)?];
                let parts = ArrowType::Struct(parts.into_iter().collect());
                ArrowType::Map(Arc::new(Field::clone(entries).with_data_type(parts)), *sorted)
            }
            (ArrowType::Timestamp(unit, zone), DataType::Timestamp | DataType::TimestampTz) => {
                let instants = zone.is_some();
                match unit {
                    TimeUnit::Nanosecond if matches!(self.by, By::Ids | By::Names) => {
                        return Err(format!("the file has nanoseconds, {to} has microseconds"));
                    }
                    // Some writers do not mark instants, so the table's type decides. ORC has two types instead of a mark.
                    _ if self.stored_as == SelfDescribing::Orc && instants != (*to == DataType::TimestampTz) => {
                        let stored = if instants { "timestamp with local time zone" } else { "timestamp" };
                        return Err(format!(
                            "the file has ORC's {stored} and the table has {to}, at which Iceberg's Java readers \
                             fail (\"Can not promote\")"
                        ));
                    }
                    _ => from.clone(),
                }
            }
            _ => from.clone(),
        })
    }

    /// The one field of its kind: a list's element, a map's key or value. Its name says nothing.
    fn only(&mut self, field: &FieldRef, described: Option<&IcebergField>, to: &DataType) -> Result<FieldRef, String> {
        let Some(described) = described else { return Ok(Arc::clone(field)) };
        // Iceberg's reader of Avro takes these parts by their position.
        if self.by == By::Ids && self.stored_as != SelfDescribing::Avro {
            match id_of(field) {
                None => return Err(format!("field {:?} has no id, others do", field.name())),
                Some(id) if id != described.id => {
                    return Err(format!("field {:?} is number {id}, the table's is {}", field.name(), described.id));
                }
                Some(_) => {}
            }
        }
        let inner = self.within(field.data_type(), described, to)?;
        Ok(marked(field.name(), inner, field))
    }
}

/// A field that is never taken for one whose arrays have these names already: its arrays have the file's.
fn marked(name: &str, data_type: ArrowType, from: &Field) -> FieldRef {
    let mut metadata = from.metadata().clone();
    metadata.insert("skein.renamed".to_owned(), String::new());
    Arc::new(Field::new(name, data_type, from.is_nullable()).with_metadata(metadata))
}

#[cfg(test)]
mod tests;
