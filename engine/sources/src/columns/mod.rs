//! A table's columns: described ones held against the files, or taken from the files where nothing describes them.
//!
//! In: descriptions, tails. Out: [`SourceColumn`]s; every difference as a problem or a note.
//! Not here: the order of text files' columns (`column_order`).

pub(crate) mod carriable;
pub(super) mod parquet_types;
pub(crate) mod uniting;
pub(crate) mod unread;
pub(crate) mod wide_decimals;
mod writers;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use arrow::datatypes::DataType as ArrowType;
use skein_engine_formats::kind::SelfDescribing;
use skein_engine_formats::schema::adapter::{Adapter, RowsContext, found, needs_exact_types};
use skein_engine_formats::schema::conversion::Converter;
use skein_engine_formats::schema::file_schema::{FileSchema, plain_name, type_in_file};
use skein_engine_formats::schema::reading::{Reading, Typing};
use skein_engine_formats::tail::Tail;
use skein_engine_rows::types::is_same_name;
use skein_model::loss::LossKind;
use skein_model::note::{ColumnNote, FilesLike};
use skein_model::omission::{Omission, OmissionKind};
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::source::SourceColumn;
use skein_model::types::{DataType, MAX_TYPE_DEPTH, NameIndex};

use crate::description::DescribedColumn;
use crate::findings::{self, Findings};
use uniting::StoredColumn;
use unread::{FIELD_NAMES, UnsupportedField, survives_plan};
pub(crate) use writers::may_need_zone;

/// Types that Hive has and we do not.
const UNSUPPORTED_TYPES: [&str; 6] =
    ["interval", "void", "timestamp with local time zone", "timestamplocaltz", "variant", "null"];

/// The types that a description may give to columns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TypeSet {
    Hive,
    /// Also `timestamptz`, which CSV and JSON lines have outside of Hive.
    PlainText,
    /// Also `time` and `uuid`, for files that state their types, and that no SerDe describes.
    Files,
}

/// Reads the types of described columns. One whose type cannot be read is a problem and left out, unless it is `dropped`.
pub(crate) fn typed(
    described: &[DescribedColumn],
    types: TypeSet,
    dropped: &[String],
    findings: &mut Findings,
) -> Vec<(String, DataType)> {
    let mut columns = Vec::with_capacity(described.len());
    for column in described {
        let data_type = match described_type(column, types) {
            Ok(data_type) => data_type,
            Err(field) if field.report(dropped, findings) => DataType::String,
            Err(_) => continue,
        };
        columns.push((column.name.clone(), data_type));
    }
    columns
}

pub(crate) fn described_type(column: &DescribedColumn, types: TypeSet) -> Result<DataType, Box<UnsupportedField>> {
    let DescribedColumn { name, type_text } = column;
    let text = type_text.trim().to_ascii_lowercase();
    let why = match type_text.parse::<DataType>() {
        Ok(data_type) if types != TypeSet::Files && data_type.has_time_or_uuid() => {
            "only Parquet and Avro files that no SerDe describes may have this type"
        }
        Ok(data_type) if types == TypeSet::Hive && data_type.contains(&|part| *part == DataType::TimestampTz) => {
            "a table with a SerDe cannot have this type; describe a timestamp and set \
             schema.types.timestamp to timestamptz"
        }
        Ok(data_type) => return Ok(data_type),
        Err(_) if UNSUPPORTED_TYPES.iter().any(|unsupported| has_type(&text, unsupported)) => {
            "Skein has no type for it"
        }
        Err(error) => {
            let what = format!("The type of column {name:?} cannot be read");
            let next = "Correct it in the table description, or drop the column with schema.drop in the policy";
            let problem = Problem::new(Code::DescriptionInvalid, what, error.to_string(), next);
            return Err(Box::new(UnsupportedField { path: name.clone(), column: name.clone(), problem }));
        }
    };
    Err(Box::new(UnsupportedField::new(name, format!("Column {name:?} has the type {text}"), why)))
}

/// Whether a type called `name` stands somewhere in `text`: at the start, or behind `<`, `,` or `:`. A field of a
/// struct may be called so, too; then a colon follows.
fn has_type(text: &str, name: &str) -> bool {
    text.match_indices(name).any(|(at, _)| {
        let before = text[..at].trim_end().chars().next_back();
        let rest = text[at + name.len()..].trim_start_matches(|c: char| c.is_ascii_alphanumeric() || c == '_');
        let whole = rest.len() == text.len() - at - name.len() || name == "interval";
        whole && matches!(before, None | Some('<' | ',' | ':')) && !rest.trim_start().starts_with(':')
    })
}

/// Names that occur twice when case does not count, partition columns included.
pub(crate) fn report_ambiguous(columns: &[SourceColumn], findings: &mut Findings) {
    let mut seen = BTreeMap::new();
    for column in columns {
        if let Some(first) = seen.insert(column.name.to_lowercase(), &column.name) {
            findings.problem(
                Code::ColumnAmbiguous,
                format!("The table has columns {first:?} and {:?}", column.name),
                "Hive ignores case, so the names are ambiguous",
                "Rename one of them",
            );
        }
    }
}

/// Files that say the same of their columns and their writer.
pub(crate) struct Alike<'a> {
    pub(crate) tail: &'a Tail,
    /// Positions among the tails.
    pub(crate) kinds: Vec<usize>,
    /// The number of files.
    pub(crate) files: usize,
    pub(crate) has_rows: bool,
}

impl Alike<'_> {
    pub(crate) fn schema(&self) -> &FileSchema {
        &self.tail.schema
    }
}

fn alike(tails: &[Tail]) -> Vec<Alike<'_>> {
    let mut groups: Vec<Alike<'_>> = Vec::new();
    for (index, tail) in tails.iter().enumerate() {
        let same = |group: &&mut Alike<'_>| {
            (Arc::ptr_eq(&group.tail.schema, &tail.schema) || group.tail.schema == tail.schema)
                && group.tail.calendar == tail.calendar
        };
        match groups.iter_mut().rev().find(same) {
            Some(group) => {
                group.kinds.push(index);
                group.files += tail.files;
                group.has_rows |= tail.rows > 0;
            }
            None => groups.push(Alike { tail, kinds: vec![index], files: tail.files, has_rows: tail.rows > 0 }),
        }
    }
    groups
}

/// A column that Hive fails at in these files, unless they have only nulls in it.
pub(crate) struct Unreadable {
    pub(crate) column: usize,
    /// Positions among the tails.
    pub(crate) kinds: Vec<usize>,
    pub(crate) why: String,
}

/// Holds described columns against what the files tell, whose columns have the table's names already ([`FileSchema::as_found`]).
pub(crate) fn check(
    format: SelfDescribing,
    columns: &[(String, DataType)],
    partition_keys: &[String],
    tails: &[Tail],
    paths: &[&str],
    reading: Reading<'_>,
    findings: &mut Findings,
) -> Vec<Unreadable> {
    let (groups, mut unreadable) = (alike(tails), Vec::new());
    let mut time_units: BTreeMap<String, (&str, BTreeMap<&str, String>)> = BTreeMap::new();
    let mut differences = Differences::default();
    for group in &groups {
        let first = paths[group.kinds[0]];
        let mut known = BTreeSet::new();
        for (number, (name, data_type)) in columns.iter().enumerate() {
            let positions = group.schema().positions(name);
            known.extend(positions.iter().copied());
            match positions.as_slice() {
                _ if findings.is_unread(name) => {}
                [] => differences.missing.entry(name.clone()).or_default().add(first, group.files),
                [position] => {
                    let column = (name.as_str(), data_type, *position);
                    let why = check_column(column, group, first, reading.within(), &mut differences, findings);
                    unreadable.extend(why.map(|why| Unreadable { column: number, kinds: group.kinds.clone(), why }));
                }
                _ => findings.add(ambiguous_column(first, name)),
            }
        }
        let with_rows = group.kinds.iter().find(|file| tails[**file].rows > 0);
        for (path, logical, unit) in differences.times.drain(..) {
            if let Some(file) = with_rows {
                time_units
                    .entry(path)
                    .or_insert((logical, BTreeMap::new()))
                    .1
                    .entry(unit)
                    .or_insert_with(|| paths[*file].to_owned());
            }
        }
        for (position, field) in group.schema().fields.iter().enumerate() {
            let name = plain_name(field.name());
            if !known.contains(&position) && !partition_keys.iter().any(|key| key.eq_ignore_ascii_case(name)) {
                differences.extra.entry(name.to_owned()).or_default().add(first, group.files);
            }
        }
    }
    differences.note(format, tails.iter().map(|tail| tail.files).sum(), findings);
    let read: Vec<_> = columns.iter().filter(|(name, _)| !findings.is_unread(name)).cloned().collect();
    writers::note(format, &groups, &read, reading, findings);
    omit_declared(&findings.unread(), tails, findings);
    parquet_types::omit_durations(&[], tails, paths, findings);
    for (path, (logical, units)) in &time_units {
        parquet_types::omit_time_units(path, logical, units, findings);
    }
    unreadable
}

/// Whether some file has a type for one of the `columns` that only an exact conversion reads without loss.
pub(crate) fn need_exact_types(columns: &[(String, DataType)], tails: &[Tail]) -> bool {
    alike(tails).iter().any(|group| {
        columns.iter().any(|(name, to)| {
            let mut fields =
                group.schema().positions(name).into_iter().map(|position| &group.schema().fields[position]);
            fields.any(|field| match type_in_file(field.data_type()) {
                Ok(stored) => needs_exact_types(&stored, to),
                Err(_) => wide_decimals::are_within(field),
            })
        })
    })
}

/// Lists the columns and types that files with rows declare and the target lacks, except those within `unread` columns.
fn omit_declared(unread: &[String], tails: &[Tail], findings: &mut Findings) {
    for tail in tails.iter().filter(|tail| tail.rows > 0) {
        for omission in tail.omissions.iter().filter(|omission| !unread.iter().any(|name| is_within(omission, name))) {
            findings.omit(Omission { count: omission.count.saturating_mul(tail.files as u64), ..omission.clone() });
        }
    }
}

/// Whether an entry is about the top-level column `name`, or about a field in it.
fn is_within(omission: &Omission, name: &str) -> bool {
    findings::is_within(omission.column.as_deref().unwrap_or_default(), name)
}

/// Returns why Hive fails at the column's values, if it reads only its nulls.
fn check_column(
    (name, data_type, position): (&str, &DataType, usize),
    group: &Alike<'_>,
    first: &str,
    reading: Reading<'_>,
    differences: &mut Differences,
    findings: &mut Findings,
) -> Option<String> {
    let field = &group.schema().fields[position];
    let context = RowsContext::of_column(name, group.schema().has_int96[position], &group.tail.calendar, reading);
    let adapter = Adapter::plan(field.data_type(), data_type, &context);
    let adapter = adapter.map_err(|why| findings.add(conflict(name, first, group.files, &why))).ok()?;
    let place = if context.partition.is_some() {
        FilesLike::PartitionOfFile { file: first.to_owned() }
    } else {
        FilesLike::File { file: first.to_owned() }
    };
    adapter.note(name, &place).into_iter().for_each(|note| findings.note(note));
    differences.inside(name, field.data_type(), data_type, reading, &(first, group.files));
    for (path, from, to) in differences.other_scales.drain(..) {
        if !reading.is_exact && group.schema().integer_decimals.contains(&from) {
            findings.add(moved_point(&path, &from, &to, first));
        }
    }
    adapter
        .leaves()
        .into_iter()
        .find_map(|leaf| if let Adapter::OnlyNulls(_, why) = leaf { Some(why.clone()) } else { None })
}

/// The refusal of a column that cannot be read from so many `files`.
pub(crate) fn conflict(name: &str, first: &str, files: usize, why: &str) -> Problem {
    Problem::new(
        Code::SchemaConflict,
        format!("Column {name:?} of {first:?} and {} files like it does not fit the description", files - 1),
        why,
        "Correct the column's type in the table description, or rewrite the files",
    )
}

/// Hive does not look at the scale of a decimal that Parquet stores as an integer.
fn moved_point(path: &str, from: &ArrowType, to: &DataType, first: &str) -> Problem {
    let from = type_in_file(from).map_or_else(|name| name, |data_type| data_type.to_string());
    Problem::new(
        Code::SchemaConflict,
        format!("Column {path:?} of {first:?} and files like it has another scale than the table"),
        format!(
            "the file has {from} stored as an integer, the table {to}: Hive 2 and 3 fail at such values, and Hive 4 moves their point"
        ),
        "Give the column the files' scale in the table description, or rewrite the files with the table's",
    )
}

/// The note on a column whose decimals have another precision or scale in files like `first`.
pub(crate) fn other_decimals(name: &str, first: &str) -> ColumnNote {
    ColumnNote::OtherDecimals { column: name.to_owned(), first_file: first.to_owned() }
}

/// The `dropped` columns that would refuse a table without a description if they were read, or that are `known` to be unread.
pub(crate) fn unreadable(
    format: SelfDescribing,
    dropped: &[String],
    known: &[String],
    tails: &[Tail],
    reading: Reading<'_>,
    findings: &mut Findings,
) -> Vec<String> {
    let groups = alike(tails);
    let type_in = |group: &Alike<'_>, name: &str| {
        let position = *group.schema().positions(name).first()?;
        Some(match format {
            SelfDescribing::Parquet => {
                parquet_types::of_field(&parquet_types::completed(group, position, &groups), reading.typing)
            }
            _ => type_in_file(group.schema().fields[position].data_type()),
        })
    };
    let mut unread = dropped.to_vec();
    unread.retain(|name| {
        let types: Result<Vec<DataType>, String> = groups.iter().filter_map(|group| type_in(group, name)).collect();
        // A dropped column is not worth a conversion that can fail.
        let has_type = types.is_ok_and(|types| match types.split_first() {
            Some((first, others)) => {
                let wide = others.iter().try_fold(first.clone(), |wide, other| wide.united(other));
                // The planner has numbers read as strings, unless a rule needs them.
                wide.is_some_and(|wide| survives_plan(&wide)) || types.iter().all(DataType::is_number)
            }
            None => true,
        });
        !has_type
            || known.iter().any(|other| is_same_name(name, other))
            || parquet_types::duration_units(name, tails).len() > 1
    });
    for name in &unread {
        findings.omit(Omission::of_column(OmissionKind::UnreadColumn, name));
    }
    unread
}

/// The columns of files that nothing describes, each with its types. The `unread` ones come from the folders, or are dropped.
pub(crate) fn stored(
    format: SelfDescribing,
    unread: &[String],
    tails: &[Tail],
    paths: &[&str],
    reading: Reading<'_>,
    findings: &mut Findings,
) -> Vec<StoredColumn> {
    let groups = alike(tails);
    let mut columns: Vec<StoredColumn> = Vec::new();
    let mut names = NameIndex::default();
    for group in &groups {
        let first = paths[group.kinds[0]];
        for (position, field) in group.schema().fields.iter().enumerate() {
            if unread.iter().any(|name| is_same_name(name, field.name())) {
                continue;
            }
            if group.schema().positions(field.name()).first() != Some(&position) {
                findings.add(ambiguous_column(first, field.name()));
                continue;
            }
            let is_local =
                |kind: &usize| tails[*kind].avro.as_ref().is_some_and(|own| own.field_has_local_times(position));
            let data_type = match format {
                SelfDescribing::Parquet => parquet_types::of_column(group, position, &groups, reading.typing, findings),
                // Such a column has no values, so another file's type replaces this one.
                SelfDescribing::Avro if field.data_type().is_null() => Ok(DataType::String),
                SelfDescribing::Avro if reading.typing == Typing::FileTypes && !group.kinds.iter().any(is_local) => {
                    parquet_types::of_avro_field(field)
                }
                _ => type_in_file(field.data_type()),
            };
            match data_type {
                Ok(data_type) if !survives_plan(&data_type) => {
                    let what = format!("Column {:?} of {first:?} has the type {data_type}", field.name());
                    let why = format!("{FIELD_NAMES}, nested at most {MAX_TYPE_DEPTH} deep");
                    findings.add(UnsupportedField::new(field.name(), what, why).problem);
                }
                Ok(data_type) => {
                    let column = names.position(field.name()).unwrap_or(columns.len());
                    if column == columns.len() {
                        names.push(field.name());
                        columns.push(StoredColumn { name: field.name().clone(), types: Vec::new() });
                    }
                    uniting::add(&mut columns[column].types, data_type, &group.kinds, first);
                }
                Err(name) => findings.problem(
                    Code::TypeUnsupported,
                    format!("Column {:?} of {first:?} has the type {name}", field.name()),
                    "there is no Iceberg type for it",
                    "Drop the column with schema.drop in the policy, describe the table without it, or rewrite the files",
                ),
            }
        }
    }
    columns
}

/// Notes how the files differ from the `columns` that were taken from them.
pub(crate) fn note_stored(
    format: SelfDescribing,
    columns: &[(String, DataType)],
    unread: &[String],
    tails: &[Tail],
    paths: &[&str],
    reading: Reading<'_>,
    findings: &mut Findings,
) {
    let groups = alike(tails);
    let mut differences = Differences::default();
    for group in &groups {
        for (name, _) in columns.iter().filter(|(name, _)| group.schema().positions(name).is_empty()) {
            differences.missing.entry(name.clone()).or_default().add(paths[group.kinds[0]], group.files);
        }
    }
    differences.note(format, tails.iter().map(|tail| tail.files).sum(), findings);
    parquet_types::omit_durations(unread, tails, paths, findings);
    omit_declared(unread, tails, findings);
    writers::note(format, &groups, columns, reading, findings);
}

/// The reason for a column that only the files of a described table have. Nodes of format 8 search notes for its first words.
pub(crate) const NOT_SHOWN: &str = "Hive does not show it, and it is NOT migrated";

/// Where something was seen.
#[derive(Debug, Default)]
struct Seen {
    files: usize,
    first: String,
}

impl Seen {
    fn add(&mut self, file: &str, files: usize) {
        if self.files == 0 {
            file.clone_into(&mut self.first);
        }
        self.files += files;
    }
}

/// Differences that do no harm, but that people should know.
#[derive(Debug, Default)]
struct Differences {
    missing: BTreeMap<String, Seen>,
    extra: BTreeMap<String, Seen>,
    /// Decimals of the column that was looked at last, with their types in the file and in the table.
    other_scales: Vec<(String, ArrowType, DataType)>,
    /// The paths, logical types and units of times that are described as `bigint`, in the files that were compared last.
    times: Vec<(String, &'static str, &'static str)>,
}

impl Differences {
    /// Compares fields within structs; `seen` is the first of so many files.
    fn inside(&mut self, path: &str, from: &ArrowType, to: &DataType, reading: Reading<'_>, seen: &(&str, usize)) {
        let within = reading.within();
        match (from, to) {
            (ArrowType::List(element), DataType::Array(inner)) => {
                self.inside(path, element.data_type(), inner, within, seen)
            }
            (ArrowType::Map(entries, _), DataType::Map(key, value)) => {
                if let ArrowType::Struct(parts) = entries.data_type()
                    && let [from_key, from_value] = parts.as_ref()
                {
                    self.inside(path, from_key.data_type(), key, within, seen);
                    self.inside(path, from_value.data_type(), value, within, seen);
                }
            }
            (ArrowType::Struct(fields), DataType::Struct(inner)) => {
                let mut known = BTreeSet::new();
                let names = NameIndex::of(fields.iter().map(|field| field.name()));
                for (number, field) in inner.iter().enumerate() {
                    let path = format!("{path}.{}", field.name);
                    match found(fields, &names, &field.name, number, reading).first() {
                        Some(position) => {
                            known.insert(*position);
                            self.inside(&path, fields[*position].data_type(), &field.data_type, within, seen);
                        }
                        None => self.missing.entry(path).or_default().add(seen.0, seen.1),
                    }
                }
                for (_, from) in fields.iter().enumerate().filter(|(position, _)| !known.contains(position)) {
                    self.extra.entry(format!("{path}.{}", from.name())).or_default().add(seen.0, seen.1);
                }
            }
            (ArrowType::Time32(unit) | ArrowType::Time64(unit), DataType::BigInt) => {
                self.times.push((path.to_owned(), "TIME", parquet_types::unit_name(*unit)));
            }
            (ArrowType::Timestamp(unit, _), DataType::BigInt) if reading.rules.converter == Converter::Parquet => {
                self.times.push((path.to_owned(), "TIMESTAMP", parquet_types::unit_name(*unit)));
            }
            (ArrowType::Decimal128(_, stored), _)
                if *stored != if let DataType::Decimal { scale, .. } = to { scale.cast_signed() } else { 0 } =>
            {
                self.other_scales.push((path.to_owned(), from.clone(), to.clone()));
            }
            _ => {}
        }
    }

    fn note(self, format: SelfDescribing, all: usize, findings: &mut Findings) {
        let extra: Vec<&String> = self.extra.keys().collect();
        let extra_names = NameIndex::of(&extra);
        for (name, seen) in &self.missing {
            let other =
                extra_names.positions(name).iter().map(|position| extra[*position]).find(|extra| *extra != name);
            match (other, format) {
                (Some(other), SelfDescribing::Orc) => findings.note(ColumnNote::OtherCaseInOrc {
                    column: name.clone(),
                    files: seen.files,
                    all_files: all,
                    spelling: other.clone(),
                    first_file: seen.first.clone(),
                }),
                (Some(other), SelfDescribing::Avro) => findings.note(ColumnNote::OtherCaseInAvro {
                    column: name.clone(),
                    files: seen.files,
                    all_files: all,
                    spelling: other.clone(),
                    first_file: seen.first.clone(),
                }),
                _ => findings.note(ColumnNote::MissingInFiles {
                    column: name.clone(),
                    files: seen.files,
                    all_files: all,
                    first_file: seen.first.clone(),
                }),
            }
        }
        for (name, seen) in self.extra {
            let omission =
                Omission::missing_column(&name, NOT_SHOWN).losing(LossKind::MissingColumns).in_file(&seen.first);
            findings.omit(Omission { count: seen.files as u64, ..omission });
        }
    }
}

pub(super) mod adoption;

/// A file has several columns whose names differ only in case.
fn ambiguous_column(file: &str, column: &str) -> Problem {
    let what = format!("{file:?} has several columns called {column:?}");
    let why = "they differ only in case, which Hive ignores";
    Problem::new(
        Code::ColumnAmbiguous,
        what,
        why,
        "Describe the second one with a suffix and its exact spelling, as Id_2 for Id, or rewrite the file",
    )
    .with_kind(ProblemKind::AmbiguousColumn { column: column.to_owned() })
}

#[cfg(test)]
mod tests;
