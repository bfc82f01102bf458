//! Starts the columns of a table without a description from those that are published, or that a compared table has.

use skein_engine_formats::schema::partitions::is_valid;
use skein_engine_rows::types::is_same_name;
use skein_model::note::ColumnNote;
use skein_model::source::{InspectionPurpose, KnownColumns, SourceColumn, SourceFiles};
use skein_model::types::{DataType, NameIndex};

use super::text_table::Columns;
use crate::findings::Findings;

/// The known columns that the files may hold. `unread` are the names of the partition keys and of other columns that are
/// not read from files.
pub(super) fn stored<'a>(known: &'a KnownColumns, unread: &[String]) -> Vec<&'a SourceColumn> {
    let is_unread = |column: &SourceColumn| unread.iter().any(|name| is_same_name(name, &column.name));
    known.columns.iter().filter(|column| !column.partition && !is_unread(column)).collect()
}

/// Tells of known columns that none of the inspected files has.
pub(super) fn note_absent(names: &[&str], findings: &mut Findings) {
    if !names.is_empty() {
        findings.note(ColumnNote::AbsentFromFiles { columns: names.iter().map(ToString::to_string).collect() });
    }
}

/// Puts the columns that were `found` in footers into the known order, and adds the known columns that no file has.
pub(super) fn complete(found: Columns, known: &KnownColumns, unread: &[String], findings: &mut Findings) -> Columns {
    let stored = stored(known, unread);
    let names = NameIndex::of(found.iter().map(|(name, _)| name));
    // Files that have none of the columns are another table, and a person must approve that.
    if stored.iter().all(|column| !names.contains(&column.name)) {
        return found;
    }
    let mut columns = Vec::new();
    let mut absent = Vec::new();
    let mut further: Vec<_> = found.into_iter().map(Some).collect();
    for column in stored {
        match names.position(&column.name).and_then(|position| further[position].take()) {
            Some((_, data_type)) => columns.push((column.name.clone(), data_type)),
            None if known.purpose == InspectionPurpose::Comparison => {}
            None => {
                absent.push(column.name.as_str());
                columns.push((column.name.clone(), column.data_type.clone()));
            }
        }
    }
    note_absent(&absent, findings);
    columns.extend(further.into_iter().flatten());
    columns
}

/// Gives partition columns their published types, as long as the name of every folder fits.
pub(super) fn keep_partition_types(keys: &mut [(String, DataType)], known: &KnownColumns, files: &SourceFiles) {
    for (level, (key, data_type)) in keys.iter_mut().enumerate() {
        let Some(column) = known.columns.iter().find(|column| column.partition && column.name == *key) else {
            continue;
        };
        let mut values = files.partitions().into_iter().filter_map(|partition| partition.get(level)?.as_deref());
        if values.all(|value| is_valid(Some(value), &column.data_type)) {
            data_type.clone_from(&column.data_type);
        }
    }
}
