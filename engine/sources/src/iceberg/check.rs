//! Data files held against what manifests and the schema say of them.
//!
//! In: a table, its files. Out: files in the form of the plan; values for columns that files lack. Every difference is a problem or a
//! note. Not here: how columns are found (`by_id`).

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use iceberg::spec::PrimitiveLiteral;
use skein_engine_formats::kind::SelfDescribing;
use skein_engine_formats::parquet::by_id;
use skein_engine_formats::schema::adapted::Adapted;
use skein_engine_formats::schema::decoding::DecodeFailure;
use skein_engine_formats::schema::file_schema::FileSchema;
use skein_engine_formats::schema::reading::Reading;
use skein_model::inspection::Inspection;
use skein_model::note::{AbsentValue, IcebergNote};
use skein_model::omission::Omission;
use skein_model::problem::Code;
use skein_model::source::FilePositions;
use skein_model::source::{IcebergField, IcebergFormat};

use super::data_files::{DataFiles, Promised};
use super::table::Table;
use super::{copies, text};
use crate::findings::Findings;
use crate::listing::Found;
use crate::location::Roots;
use crate::seen_files::Tails;

const REWRITE: &str = "Let the engine write the table's files again (rewrite_data_files)";

/// Columns that files lack, by what stands there.
#[derive(Default)]
struct Absent {
    /// Column, what stands in its place: number of files, the first of them.
    told: BTreeMap<(String, AbsentValue), (usize, String)>,
    /// The same for partition columns that imported files store too, by whether the partition's value replaces the file's.
    copies: BTreeMap<(String, bool), (usize, String)>,
}

/// How the files of one schema differ from the table.
#[derive(Default)]
struct Differences {
    /// Ids of the table's fields that the files lack.
    missing: Vec<i32>,
    /// The files' fields that the table lacks.
    unmatched: Vec<Omission>,
}

/// Reads the footers of `files` into `inspection`, and compares; `format` gets the values of partitions for columns that files lack.
pub(super) fn files(
    table: &Table,
    files: &mut DataFiles,
    roots: &Roots,
    inspection: &mut Inspection,
    format: &mut IcebergFormat,
    findings: &mut Findings,
) {
    let formats: Vec<SelfDescribing> = files.promised.iter().map(|promised| promised.stored_as).collect();
    format.has_orc_or_avro = formats.iter().any(|stored_as| *stored_as != SelfDescribing::Parquet);
    let tails = Tails::read_iceberg(roots.places(), &formats, &mut files.listing, findings);
    let listing = &files.listing;
    let doubtful = copies::doubtful(table, files, &tails);
    copies::replace_differing(table, &doubtful, roots.places(), &inspection.dataset, format, findings);
    let mut met: HashMap<(*const FileSchema, SelfDescribing, Vec<String>), Differences> = HashMap::new();
    let mut absent = Absent::default();
    let mut null_in = std::collections::BTreeMap::<String, FilePositions>::new();
    for (((found, promised), tail), position) in
        listing.files.iter().zip(&files.promised).zip(tails.by_file()).zip(0_u32..)
    {
        // One that cannot be read is a problem already.
        let Some(tail) = tail else { continue };
        let found = &found;
        let rows = listing.files.list.at(position as usize).rows.unwrap_or(0);
        compare_with_manifest(found, promised, rows, findings);
        if by_id::is_imported(&tail.schema) {
            imported(table, found, promised, &tail.schema, format, &mut absent);
        }
        let of_partition = by_id::partition_columns(format, &found.relative).into_iter().map(str::to_owned).collect();
        let differences = met
            .entry((Arc::as_ptr(&tail.schema), promised.stored_as, of_partition))
            .or_insert_with(|| differences_of(table, format, found, &tail.schema, promised.stored_as, findings));
        for omission in &differences.unmatched {
            findings.omit(omission.clone().in_file(&found.relative));
        }
        for id in &differences.missing {
            lacks(table, *id, found, promised, format, &mut absent, findings);
            let is_null = |field: &&IcebergField| field.id == *id && field.initial_default.is_none();
            let column = table.fields.iter().zip(&table.columns).find(|(field, _)| is_null(field));
            if let Some((_, column)) = column
                && !by_id::partition_columns(format, &found.relative).contains(&column.name.as_str())
            {
                null_in.entry(column.name.clone()).or_default().push(position);
            }
        }
    }
    for ((name, what), (count, first)) in absent.told {
        findings.note(IcebergNote::MissingInFiles {
            column: name,
            files: count,
            all_files: listing.files.len(),
            value: what,
            first_file: first,
        });
    }
    for ((name, is_replaced), (count, first)) in absent.copies {
        findings.note(IcebergNote::PartitionColumnInFiles {
            column: name,
            files: count,
            all_files: listing.files.len(),
            first_file: first,
            is_replaced,
        });
    }
    inspection.files = files.listed();
    inspection.absent_columns = null_in;
    inspection.carriable = crate::columns::carriable::chunks(&table.columns, &tails.known);
}

fn compare_with_manifest(found: &Found, promised: &Promised, rows: u64, findings: &mut Findings) {
    for (what, promised, seen) in [("bytes", promised.bytes, found.identity.bytes), ("rows", promised.rows, rows)] {
        if promised != seen {
            findings.problem(
                Code::FileDamaged,
                format!("{:?} is not the file that the table's manifests list", found.relative),
                format!("it has {seen} {what}, the manifest says {promised}"),
                "Check the table with its engine; restore the file from its origin",
            );
        }
    }
}

/// Compares the files of this schema with the table. Empty if the columns cannot be told, which is a problem then.
fn differences_of(
    table: &Table,
    format: &IcebergFormat,
    found: &Found,
    schema: &FileSchema,
    stored_as: SelfDescribing,
    findings: &mut Findings,
) -> Differences {
    let of_partition = by_id::partition_columns(format, &found.relative);
    let matched = by_id::matched_except(&table.columns, &format.fields, schema, stored_as, &of_partition)
        .map_err(DecodeFailure::Conflict);
    let adapted = matched.and_then(|matched| {
        Adapted::find(&table.columns, &matched.schema, &by_id::calendar(), Reading::default()).map(|_| matched)
    });
    match adapted {
        Ok(matched) => {
            let partitions = table
                .fields
                .iter()
                .zip(&table.columns)
                .filter(|(_, column)| of_partition.contains(&column.name.as_str()));
            let partitions: Vec<_> = partitions.map(|(field, _)| field).collect();
            let unmatched = by_id::unmatched(&schema.fields, &matched.schema.fields, &partitions);
            Differences { missing: matched.missing, unmatched }
        }
        Err(failure) => {
            // The table's engine cannot read such a file either, so it cannot rewrite it.
            let next = if stored_as == SelfDescribing::Orc && by_id::is_imported(schema) {
                "Keep the Hive table that these files came from, and copy that instead, for example with `skein copy`"
            } else {
                REWRITE
            };
            findings.problem(
                Code::SchemaConflict,
                format!("The columns of {:?}, and of files like it, do not fit the table's schema", found.relative),
                failure.to_string(),
                next,
            );
            Differences::default()
        }
    }
}

/// A partition's value as the text of the column at `position`, with `None` for null. An error if it has no such text.
pub(super) fn partition_text(
    table: &Table,
    position: usize,
    value: Option<&PrimitiveLiteral>,
) -> Result<Option<String>, String> {
    let Some(value) = value else { return Ok(None) };
    let field = table.metadata.current_schema().field_by_id(table.fields[position].id);
    let kind = field.and_then(|field| field.field_type.as_primitive_type());
    let text = kind.and_then(|kind| text::of_partition(value, kind, &table.columns[position].data_type));
    text.map(Some).ok_or_else(|| "Skein cannot make a constant of it".to_owned())
}

/// Whether a file without field ids has a column that the name mapping gives to `field`.
pub(super) fn is_stored_by_name(field: &IcebergField, schema: &FileSchema) -> bool {
    schema.fields.iter().any(|stored| field.names.contains(stored.name()))
}

/// In a file without field ids, the partition's value outranks the name mapping ("Column Projection" in the specification).
/// Hive ignores a file's copy of a partition column, so that copy may be outdated or null.
fn imported(
    table: &Table,
    found: &Found,
    promised: &Promised,
    schema: &FileSchema,
    format: &mut IcebergFormat,
    absent: &mut Absent,
) {
    for (id, value) in &promised.identity {
        let Some(name) = table.metadata.current_schema().name_by_field_id(*id) else { continue };
        let position = table.fields.iter().position(|field| field.id == *id);
        if position.is_some_and(|position| !is_stored_by_name(&table.fields[position], schema)) {
            continue;
        }
        let text = position.and_then(|position| partition_text(table, position, value.as_ref()).ok());
        let key = (name.to_owned(), text.is_some());
        absent.copies.entry(key).or_insert_with(|| (0, found.relative.clone())).0 += 1;
        if let Some(text) = text {
            format.partition_values.entry(found.relative.clone()).or_default().insert(name.to_owned(), text);
        }
    }
}

/// What stands in a file for a field that it lacks.
fn lacks(
    table: &Table,
    id: i32,
    found: &Found,
    promised: &Promised,
    format: &mut IcebergFormat,
    absent: &mut Absent,
    findings: &mut Findings,
) {
    let schema = table.metadata.current_schema();
    let name = schema.name_by_field_id(id).unwrap_or_default().to_owned();
    let position = table.fields.iter().position(|field| field.id == id);
    let value = promised.identity.iter().find(|(source, _)| *source == id).map(|(_, value)| value.as_ref());
    let what = match (value, position) {
        (Some(value), Some(position)) => {
            let column = &table.columns[position];
            match partition_text(table, position, value) {
                Ok(text) => {
                    let values = format.partition_values.entry(found.relative.clone()).or_default();
                    values.insert(column.name.clone(), text);
                    AbsentValue::OfPartition
                }
                Err(why) => {
                    return findings.problem(
                        Code::TypeUnsupported,
                        format!("{:?} lacks column {name:?}, and its partition's value cannot be used", found.relative),
                        format!("{why}, as {}", column.data_type),
                        REWRITE,
                    );
                }
            }
        }
        (Some(_), None) => {
            return findings.problem(
                Code::LayoutUnsupported,
                format!("{:?} lacks field {name:?}, by which it is partitioned", found.relative),
                "partitions' values are put into columns only, not into parts of them",
                REWRITE,
            );
        }
        (None, _) if table.unusable_defaults.contains(&id) => {
            return findings.problem(
                Code::TypeUnsupported,
                format!("{:?} lacks column {name:?}, and the column's default cannot be used", found.relative),
                "only defaults of booleans, integers, decimals, strings, UUIDs, dates and times are supported",
                REWRITE,
            );
        }
        (None, Some(position)) if table.fields[position].initial_default.is_some() => AbsentValue::Default,
        (None, _) if schema.field_by_id(id).is_some_and(|field| field.required) => {
            return findings.problem(
                Code::SchemaConflict,
                format!("{:?} lacks {name:?}, which must not be null", found.relative),
                "the table's schema has no default for it",
                REWRITE,
            );
        }
        (None, _) => AbsentValue::Null,
    };
    let (count, _) = absent.told.entry((name, what)).or_insert_with(|| (0, found.relative.clone()));
    *count += 1;
}
