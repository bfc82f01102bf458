//! The partitions that a description tells of, and the order of their columns.
//!
//! In: descriptions, a table's folder. Out: [`Partitions`] for the walk over the folder (`listing`).

use std::collections::HashSet;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use skein_engine_formats::schema::partitions;
use skein_engine_storage::places::{Places, unless_absent};
use skein_model::note::ListingNote;
use skein_model::problem::{Code, Problem};
use skein_model::types::DataType;

use super::{MAX_PARTITION_COLUMNS, Partitions};
use crate::description::known::classes;
use crate::description::{DescribedColumn, TableDescription, projection};
use crate::findings::Findings;
use crate::location::{Located, OrUnreadable};

/// What is known of the partitions of a table in `folder`: its projection's, a metastore's, or those of a description file.
pub(crate) fn of<'a>(
    described: Option<&'a TableDescription>,
    folder: &Path,
    columns: Vec<(String, DataType)>,
    findings: &mut Findings,
) -> Partitions<'a> {
    let Some(table) = described else { return Partitions::Described { columns, known: None, lists: false } };
    if projection::is_enabled(table) {
        let keys: Vec<String> = columns.iter().map(|(name, _)| name.clone()).collect();
        let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_secs().cast_signed());
        let placed = projection::partitions(&table.properties, &keys, &folder.to_string_lossy(), now);
        findings.note(ListingNote::ProjectedPartitions);
        return Partitions::Placed {
            columns,
            placed: placed.map_err(|problem| findings.add(problem)).unwrap_or_default().into(),
            outside_window: &[],
        };
    }
    if let Some(placed) = &table.placed {
        return Partitions::Placed { columns, placed: placed.into(), outside_window: &table.outside_window };
    }
    let lists = classes::is_of_lists(table.input_format.as_deref());
    let Some(texts) = table.partitions.as_ref().filter(|_| !columns.is_empty()) else {
        return Partitions::Described { columns, known: None, lists };
    };
    let mut known = HashSet::with_capacity(texts.len());
    for text in texts {
        let levels = partitions::specification(text).and_then(|levels| {
            let same = levels.len() == columns.len()
                && levels.iter().zip(&columns).all(|(level, (name, _))| level.key.eq_ignore_ascii_case(name));
            if same { Ok(levels) } else { Err(format!("{text:?} does not name the partition columns in their order")) }
        });
        match levels {
            Ok(levels) => drop(known.insert(levels.into_iter().map(|level| level.value).collect())),
            Err(why) => findings.problem(
                Code::DescriptionInvalid,
                "A described partition is not readable",
                why,
                "Correct the table description",
            ),
        }
    }
    Partitions::Described { columns, known: Some(known), lists }
}

/// The partition columns in the order of the folders, where the description's own order tells nothing.
pub(crate) fn ordered_keys(
    table: &TableDescription,
    located: &Located,
    places: &Places,
) -> Result<Vec<DescribedColumn>, Problem> {
    let columns = &table.partition_columns.columns;
    if table.partition_columns.ordered {
        return Ok(columns.clone());
    }
    let described = table.partitions.iter().flatten().next();
    let keys: Vec<String> = match described.and_then(|text| partitions::specification(text).ok()) {
        Some(levels) => levels.into_iter().map(|level| level.key).collect(),
        None => keys_of_folders(places, &located.path, columns.len())?,
    };
    let in_order: Vec<DescribedColumn> = keys
        .iter()
        .filter_map(|key| columns.iter().find(|column| column.name.eq_ignore_ascii_case(key)))
        .cloned()
        .collect();
    // If they do not fit, the walk over the folders says where.
    Ok(if in_order.len() == columns.len() && keys.len() == columns.len() { in_order } else { columns.clone() })
}

/// The described partition columns, and a string column for each further key of the folders. `folder_columns` are the keys of
/// folders that have none in their names.
pub(crate) fn completed_keys(
    table: &TableDescription,
    located: &Located,
    places: &Places,
    folder_columns: &[String],
) -> Result<Vec<DescribedColumn>, Problem> {
    let described = ordered_keys(table, located, places)?;
    if table.partitions.is_some() || projection::is_enabled(table) {
        return Ok(described);
    }
    let mut keys = keys_of_folders(places, &located.path, MAX_PARTITION_COLUMNS)?;
    if keys.is_empty() {
        keys = folder_columns.to_vec();
    }
    let find = |columns: &[DescribedColumn], key: &str| {
        columns.iter().find(|column| column.name.eq_ignore_ascii_case(key)).cloned()
    };
    let as_string = |key: &str| DescribedColumn { name: key.to_lowercase(), type_text: "string".to_owned() };
    // A folder that is named after one of the files' columns is no partition.
    let keys = keys.iter().take_while(|key| find(&table.columns.columns, key).is_none());
    let completed: Vec<_> = keys.map(|key| find(&described, key).unwrap_or_else(|| as_string(key))).collect();
    let adds_columns = completed.len() > described.len() && described.iter().all(|column| completed.contains(column));
    Ok(if adds_columns { completed } else { described })
}

fn keys_of_folders(places: &Places, folder: &Path, most: usize) -> Result<Vec<String>, Problem> {
    let mut keys = Vec::new();
    let mut folder = folder.to_owned();
    while keys.len() < most {
        let entries = unless_absent(places.entries(&folder)).or_unreadable(&folder)?.unwrap_or_default();
        let next = entries.into_iter().filter(|entry| entry.folder).find_map(|entry| {
            let key_value = partitions::key_value(entry.name.to_str().filter(|name| !name.starts_with('.'))?)?.ok()?;
            Some((key_value.key, entry.path))
        });
        let Some((key, path)) = next else { break };
        keys.push(key);
        folder = path;
    }
    Ok(keys)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_missing_folder_has_no_keys() {
        let root = tempfile::tempdir().unwrap();
        let keys = |name: &str| keys_of_folders(&Places::local(), &root.path().join(name), 2);
        assert!(keys("missing").unwrap().is_empty());
        // Unlike a missing permission, a link to itself also stops the root user.
        std::os::unix::fs::symlink("loop", root.path().join("loop")).unwrap();
        assert_eq!(keys("loop").unwrap_err().code, Code::SourceUnreadable);
    }
}
