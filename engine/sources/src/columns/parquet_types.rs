//! The types of Parquet columns that nothing describes, including those that Hive lacks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use arrow::datatypes::{DataType as ArrowType, Field, FieldRef, TimeUnit};
use skein_engine_formats::schema::file_schema::{INT96_MARK, UUID_MARK, leaves, map_leaves, type_in_file};
use skein_engine_formats::schema::partitions::is_valid;
use skein_engine_formats::schema::reading::Typing;
use skein_engine_formats::tail::Tail;
use skein_engine_rows::types::{arrow_type, is_same_name};
use skein_model::note::{ColumnNote, FILE_TYPES, NameList};
use skein_model::omission::Omission;
use skein_model::source::{SourceColumn, SourceFiles};
use skein_model::types::{DataType, StructField};

use super::{Alike, alike};
use crate::findings::Findings;

/// Most columns that a note names.
pub(crate) const MAX_NOTED: usize = 20;

/// The type of the column at `position` in the files of `group`; an error names a type that Iceberg lacks.
pub(super) fn of_column(
    group: &Alike<'_>,
    position: usize,
    groups: &[Alike<'_>],
    typing: Typing,
    findings: &mut Findings,
) -> Result<DataType, String> {
    let name = group.schema().fields[position].name();
    let field = completed(group, position, groups);
    for leaf in leaves(&field) {
        let note = match leaf.data_type() {
            ArrowType::Null => ColumnNote::UntypedNulls { column: name.clone() },
            ArrowType::UInt64 => ColumnNote::Unsigned64 { column: name.clone() },
            ArrowType::Time32(_) | ArrowType::Time64(_) => ColumnNote::TimesOfDay { column: name.clone() },
            _ if is_uuid(leaf) && typing != Typing::FileTypes => {
                let detail = format!("read as binary; {FILE_TYPES} keeps the type");
                findings.omit(Omission::logical_type(name, "UUID").with_detail(&detail));
                continue;
            }
            _ => continue,
        };
        findings.note(note);
    }
    of_field(&field, typing)
}

/// The column at `position` of `group`, with the other files' types for the parts that hold only nulls.
pub(super) fn completed(group: &Alike<'_>, position: usize, groups: &[Alike<'_>]) -> FieldRef {
    let field = meant(group, position);
    if !leaves(&field).iter().any(|leaf| leaf.data_type().is_null()) {
        return field;
    }
    fields_called(field.name(), groups).iter().fold(field, |own, other| filled(&own, other))
}

/// A column as its writer meant it: Spark's INT96 timestamps are instants.
fn meant(group: &Alike<'_>, position: usize) -> FieldRef {
    let field = &group.schema().fields[position];
    if !group.tail.calendar.is_spark {
        return Arc::clone(field);
    }
    map_leaves(field, &mut |leaf| {
        if leaf.metadata().contains_key(INT96_MARK) {
            leaf.with_data_type(arrow_type(&DataType::TimestampTz))
        } else {
            leaf
        }
    })
}

/// The type of a field of Avro whose timestamps are all instants.
pub(super) fn of_avro_field(field: &FieldRef) -> Result<DataType, String> {
    let field = map_leaves(field, &mut |leaf| match leaf.data_type() {
        ArrowType::Timestamp(..) => leaf.with_data_type(arrow_type(&DataType::TimestampTz)),
        _ => leaf,
    });
    of_field(&field, Typing::FileTypes)
}

fn fields_called(name: &str, groups: &[Alike<'_>]) -> Vec<FieldRef> {
    groups.iter().filter_map(|group| Some(meant(group, *group.schema().positions(name).first()?))).collect()
}

fn is_uuid(field: &Field) -> bool {
    field.metadata().contains_key(UUID_MARK)
}

/// `own`, with the types of `other` for the parts that hold only nulls.
fn filled(own: &FieldRef, other: &FieldRef) -> FieldRef {
    use ArrowType as A;
    let data_type = match (own.data_type(), other.data_type()) {
        (A::Null, _) => return Arc::new(Field::clone(other).with_name(own.name())),
        (A::List(own), A::List(other)) => A::List(filled(own, other)),
        (A::Map(own, sorted), A::Map(other, _)) => A::Map(filled(own, other), *sorted),
        (A::Struct(own), A::Struct(others)) => {
            let part = |own: &FieldRef| match others.find(own.name()) {
                Some((_, other)) => filled(own, other),
                None => Arc::clone(own),
            };
            A::Struct(own.iter().map(part).collect())
        }
        _ => return Arc::clone(own),
    };
    Arc::new(Field::clone(own).with_data_type(data_type))
}

/// `own`, with the type of the `known` column for the parts that hold only nulls in every file.
pub(crate) fn with_known_nulls(own: DataType, known: &SourceColumn, tails: &[Tail]) -> DataType {
    if own == known.data_type {
        return own;
    }
    match fields_called(&known.name, &alike(tails)).into_iter().reduce(|own, other| filled(&own, &other)) {
        Some(field) => known_for_nulls(own, field.data_type(), &known.data_type),
        None => own,
    }
}

fn known_for_nulls(own: DataType, stored: &ArrowType, known: &DataType) -> DataType {
    match (own, stored, known) {
        (_, ArrowType::Null, _) => known.clone(),
        (DataType::Array(own), ArrowType::List(stored), DataType::Array(known)) => {
            DataType::Array(Box::new(known_for_nulls(*own, stored.data_type(), known)))
        }
        (DataType::Map(key, own), ArrowType::Map(entries, _), DataType::Map(_, known)) => match entries.data_type() {
            ArrowType::Struct(parts) if parts.len() == 2 => {
                DataType::Map(key, Box::new(known_for_nulls(*own, parts[1].data_type(), known)))
            }
            _ => DataType::Map(key, own),
        },
        (DataType::Struct(own), ArrowType::Struct(stored), DataType::Struct(known)) => {
            let part = |StructField { name, data_type }: StructField| {
                let data_type = match (stored.find(&name), known.iter().find(|one| is_same_name(&one.name, &name))) {
                    (Some((_, stored)), Some(known)) => {
                        known_for_nulls(data_type, stored.data_type(), &known.data_type)
                    }
                    _ => data_type,
                };
                StructField { name, data_type }
            };
            DataType::Struct(own.into_iter().map(part).collect())
        }
        (own, ..) => own,
    }
}

pub(super) fn of_field(field: &Field, typing: Typing) -> Result<DataType, String> {
    let boxed = |part: &Field| of_field(part, typing).map(Box::new);
    Ok(match field.data_type() {
        ArrowType::Null => DataType::String,
        ArrowType::UInt64 => DataType::Decimal { precision: 20, scale: 0 },
        ArrowType::Float16 => DataType::Float,
        ArrowType::Time32(_) | ArrowType::Time64(_) => DataType::Time,
        ArrowType::Timestamp(_, Some(_)) if typing == Typing::FileTypes => DataType::TimestampTz,
        ArrowType::FixedSizeBinary(_) if typing == Typing::FileTypes && is_uuid(field) => DataType::Uuid,
        ArrowType::List(element) => DataType::Array(boxed(element)?),
        ArrowType::Map(entries, _) => match entries.data_type() {
            ArrowType::Struct(parts) if parts.len() == 2 => DataType::Map(boxed(&parts[0])?, boxed(&parts[1])?),
            other => return Err(other.to_string()),
        },
        ArrowType::Struct(parts) => {
            let part =
                |part: &FieldRef| Ok(StructField { name: part.name().clone(), data_type: of_field(part, typing)? });
            DataType::Struct(parts.iter().map(part).collect::<Result<_, String>>()?)
        }
        other => type_in_file(other)?,
    })
}

/// Names the binary columns of files that mark none of their columns as a string.
pub(crate) fn note_unmarked_strings(columns: &[(String, DataType)], tails: &[Tail], findings: &mut Findings) {
    let mut names = BTreeSet::new();
    for group in alike(tails) {
        let fields = &group.schema().fields;
        let has = |field: &FieldRef, wanted: &ArrowType| leaves(field).iter().any(|leaf| leaf.data_type() == wanted);
        if !fields.iter().any(|field| has(field, &ArrowType::Utf8)) {
            names.extend(
                fields.iter().filter(|field| has(field, &ArrowType::Binary)).map(|field| field.name().to_lowercase()),
            );
        }
    }
    let unmarked: Vec<String> =
        columns.iter().map(|(name, _)| name).filter(|name| names.contains(&name.to_lowercase())).cloned().collect();
    if !unmarked.is_empty() {
        findings.note(ColumnNote::UnmarkedStrings { columns: NameList::first(MAX_NOTED, &unmarked) });
    }
}

/// Partition columns are strings, unless the files' types are wanted, the files agree on one, and every folder's value fits it.
pub(crate) fn of_partitions(
    keys: &[String],
    tails: &[Tail],
    files: &SourceFiles,
    typing: Typing,
    findings: &mut Findings,
) -> Vec<(String, DataType)> {
    let mut columns: Vec<_> = keys.iter().map(|key| (key.clone(), DataType::String)).collect();
    if typing == Typing::Hive {
        return columns;
    }
    let groups = alike(tails);
    for (level, (key, data_type)) in columns.iter_mut().enumerate() {
        let values = files.partitions().into_iter().filter_map(|partition| partition.get(level)?.as_deref());
        let fields = fields_called(key, &groups);
        match (partition_type(&fields, values), typing) {
            (Ok(stored), Typing::FileTypes) => *data_type = stored,
            // Most writers leave partition columns out of their files, which needs no note.
            (Err(why), Typing::FileTypes) if !fields.is_empty() => {
                findings.note(ColumnNote::PartitionStaysString { column: key.clone(), why })
            }
            (Ok(DataType::String) | Err(_), _) => {}
            (Ok(stored), _) => {
                findings.note(ColumnNote::PartitionTypeInFiles { column: key.clone(), stored_type: stored })
            }
        }
    }
    columns
}

fn partition_type<'a>(stored: &[FieldRef], mut values: impl Iterator<Item = &'a str>) -> Result<DataType, String> {
    let typed = stored.iter().filter(|field| !field.data_type().is_null());
    let mut types = typed.map(|field| of_field(field, Typing::FileTypes));
    let first = types.next().ok_or("no file tells its type")?;
    if types.any(|other| other != first) {
        return Err("the files disagree on its type".to_owned());
    }
    let data_type = first.map_err(|name| format!("Iceberg has no type {name}"))?;
    // Writers differ in the zone of an instant and in the encoding of bytes in a folder's name.
    if matches!(data_type, DataType::TimestampTz | DataType::Binary)
        || !values.all(|value| is_valid(Some(value), &data_type))
    {
        return Err(format!("not every folder's name can be read as {data_type}"));
    }
    Ok(data_type)
}

/// The column called `name` of one file. A type that Iceberg lacks is given as binary.
pub(crate) fn in_file(tail: &Tail, name: &str) -> Option<SourceColumn> {
    let field = &tail.schema.fields[*tail.schema.positions(name).first()?];
    let data_type = of_field(field, Typing::FileTypes).unwrap_or(DataType::Binary);
    Some(SourceColumn { name: field.name().clone(), data_type, partition: false })
}

pub(super) fn unit_name(unit: TimeUnit) -> &'static str {
    match unit {
        TimeUnit::Second => "seconds",
        TimeUnit::Millisecond => "milliseconds",
        TimeUnit::Microsecond => "microseconds",
        TimeUnit::Nanosecond => "nanoseconds",
    }
}

/// Lists the units of a `TIME` column that is described as `bigint`, each with its first file.
pub(super) fn omit_time_units(path: &str, logical: &str, units: &BTreeMap<&str, String>, findings: &mut Findings) {
    for (unit, file) in units {
        findings.unit(path, &format!("times in {unit}"), file);
        findings.omit(Omission::logical_type(path, logical).with_detail(&format!("counted in {unit}")));
    }
}

/// The units that files have for the durations in a column, each with the first such file.
pub(super) fn duration_units(name: &str, tails: &[Tail]) -> BTreeMap<String, usize> {
    let mut found = BTreeMap::new();
    for (file, tail) in tails.iter().enumerate().filter(|(_, tail)| tail.rows > 0) {
        let own = tail.durations.iter().filter(|(column, _)| is_same_name(column, name));
        let units: Vec<&str> = own.map(|(_, unit)| unit_name(*unit)).collect();
        if !units.is_empty() {
            found.entry(units.join(", ")).or_insert(file);
        }
    }
    found
}

/// Turns the times of a column into durations in all files, if any file has a value in it that is no time of day.
pub(crate) fn read_long_times_as_durations(tails: &mut [Tail]) {
    let names: BTreeSet<String> =
        tails.iter().flat_map(|tail| &tail.long_times).map(|name| name.to_lowercase()).collect();
    if names.is_empty() {
        return;
    }
    for tail in tails {
        let mut fields = tail.schema.fields.to_vec();
        for field in fields.iter_mut().filter(|field| names.contains(&field.name().to_lowercase())) {
            let column = field.name().clone();
            *field = map_leaves(field, &mut |leaf| match leaf.data_type().clone() {
                ArrowType::Time32(unit) | ArrowType::Time64(unit) => {
                    tail.durations.push((column.clone(), unit));
                    leaf.with_data_type(ArrowType::Int64)
                }
                _ => leaf,
            });
        }
        tail.schema = Arc::new(tail.schema.with_fields(fields.into()));
    }
}

fn duration_columns<'a>(unread: &[String], tails: &'a [Tail]) -> BTreeSet<&'a String> {
    let mut names: BTreeSet<&String> = tails.iter().flat_map(|tail| &tail.durations).map(|(name, _)| name).collect();
    names.retain(|name| !unread.iter().any(|other| is_same_name(name, other)));
    names
}

/// Iceberg has no durations, so the plan says what their numbers count.
pub(super) fn omit_durations(unread: &[String], tails: &[Tail], paths: &[&str], findings: &mut Findings) {
    for name in duration_columns(unread, tails) {
        for (unit, file) in duration_units(name, tails) {
            findings.unit(name, &format!("durations in {unit}"), paths[file]);
            findings.omit(Omission::logical_type(name, "duration").with_detail(&format!("counted in {unit}")));
        }
    }
}
