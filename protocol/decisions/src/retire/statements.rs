//! Writes the statements that remove a source.

use std::collections::BTreeSet;

use skein_model::ids::TableName;
use skein_model::note::{Notes, RetirementNote};
use skein_model::plan::PlanSource;
use skein_model::round::{FileId, SourceEntry, SourceFolder, set_aside_folder};
use skein_model::source::{DescribedBy, SourceFormat};
use skein_model::text::shell;
use skein_model::text::sql::quote_identifier;

use super::{EntryNaming, HandoverFacts, bounded, listed};
use crate::cutover::staging;

pub(super) fn quoted_table(name: &TableName) -> String {
    [&name.database, &name.table].map(|part| quote_identifier(part)).join(".")
}

pub(super) fn drop_table(facts: &HandoverFacts) -> Option<String> {
    drop_table_named(facts, &facts.source_name)
}

/// The statement that drops the source's entry once it has this name.
pub(super) fn drop_table_named(facts: &HandoverFacts, name: &TableName) -> Option<String> {
    let table = quoted_table(name);
    match facts.entry {
        _ if !facts.contents.has_table => None,
        _ if facts.is_iceberg_source() => Some(format!("DROP TABLE {table} PURGE;")),
        SourceEntry::OwnsFiles | SourceEntry::KeepsFiles => Some(format!("DROP TABLE {table};")),
        SourceEntry::Unregistered | SourceEntry::Missing => None,
    }
}

/// The folders that remain after the entry is dropped.
pub(super) fn remaining_folders(facts: &HandoverFacts) -> Vec<&SourceFolder> {
    let are_dropped = facts.is_iceberg_source() || facts.entry == SourceEntry::OwnsFiles;
    facts.contents.folders.iter().filter(|folder| folder.is_set_aside || (folder.exists && !are_dropped)).collect()
}

pub(super) fn removals(facts: &HandoverFacts) -> Vec<String> {
    remaining_folders(facts).into_iter().filter_map(removal_in_place).collect()
}

/// The command that removes a folder or a single file where it is now.
pub(super) fn removal_in_place(folder: &SourceFolder) -> Option<String> {
    if folder.is_set_aside {
        return removal(&set_aside_folder(&folder.location)?);
    }
    if folder.single_file.is_some() { file_removal(&folder.location) } else { removal(&folder.location) }
}

/// Why a statement would delete something else than what was listed.
pub(super) fn obstacle(facts: &HandoverFacts) -> Option<String> {
    if facts.entry == SourceEntry::OwnsFiles && facts.contents.is_relocated {
        return Some("it was read from a copy, and DROP TABLE deletes the original, which was never listed".to_owned());
    }
    if facts.contents.is_gc_disabled && !facts.contents.outside_folders.is_empty() {
        return Some(format!(
            "it has gc.enabled=false and files outside of its own folder, which may belong to another table: {}",
            listed(&facts.contents.outside_folders)
        ));
    }
    if !facts.contents.imported_folders.is_empty() {
        return Some(format!(
            "it has files that were imported, as by add_files, and may belong to another table: {}. Remove only its \
             catalog entry, and delete the files that you know to be its own. In Trino and Athena, dropping a table \
             deletes its files",
            listed(&facts.contents.imported_folders)
        ));
    }
    if facts.is_iceberg_source() && facts.naming == EntryNaming::NoCatalog && facts.contents.has_table {
        // The name comes from a folder. In the reader's catalog, it may be that of the new table.
        return Some(format!(
            "it was read without a catalog, so no statement can name it safely. Purge it in the catalog that has it. \
             If there is none, check that {} holds nothing else, and delete that folder",
            facts.index.rules.source.location
        ));
    }
    let folder = remaining_folders(facts).into_iter().find(|folder| removal_in_place(folder).is_none())?;
    Some(format!("no command can name {:?} safely: it has wildcards or control characters", folder.location))
}

pub(super) fn notes(facts: &HandoverFacts) -> Notes {
    let rules = &facts.index.rules;
    let mut notes = Notes::default();
    if facts.target_name != rules.target.name {
        notes.extend(staging::warning(&rules.target.location, &rules.target.name, &facts.target_name));
    }
    if facts.is_iceberg_source() {
        notes.push(RetirementNote::InCatalogOfConnection { connection: rules.source.connection.clone() });
        if facts.contents.is_gc_disabled {
            notes.push(RetirementNote::PurgeRefused);
        } else if !facts.contents.outside_folders.is_empty() {
            let folders = bounded(&facts.contents.outside_folders);
            notes.push(RetirementNote::PurgeDeletesOutside { folders });
        }
        return notes;
    }
    if rules.source.format.is_opaque() {
        notes.push(RetirementNote::ReadOnlyBySpark);
    } else if facts.is_delta_source() {
        notes.push(RetirementNote::DeltaHistory);
    } else if may_have_unread_fields(&rules.source) {
        notes.push(RetirementNote::UnreadFields);
    }
    let stored: BTreeSet<FileId> = facts.contents.files.iter().map(|file| file.id).collect();
    let linked = facts.listed_ids().filter(|id| !stored.contains(id)).count();
    if linked > 0 {
        notes.push(RetirementNote::LinkedFilesStay { files: linked as u64 });
    }
    notes
}

fn may_have_unread_fields(source: &PlanSource) -> bool {
    match source.format.base() {
        SourceFormat::Parquet(_) | SourceFormat::Orc(_) | SourceFormat::Avro(_) => false,
        // Without a description, the columns were inferred from all rows of the files.
        SourceFormat::Plain(_) => source.described_by != DescribedBy::Footers,
        _ => true,
    }
}

/// The shell command that removes a folder and nothing else.
pub(super) fn removal(folder: &str) -> Option<String> {
    let (tool, path) = StorageTool::for_location(folder)?;
    Some(match tool {
        StorageTool::Shell => format!("rm -r {}", shell::quoted(&path)),
        StorageTool::Aws => format!("aws s3 rm --recursive {}", shell::quoted(&format!("{path}/"))),
        StorageTool::Gcloud => format!("gcloud storage rm --recursive {}", shell::quoted(&path)),
        StorageTool::Hadoop => format!("hadoop fs -rm -r {}", shell::quoted(&path)),
    })
}

fn file_removal(file: &str) -> Option<String> {
    let (tool, path) = StorageTool::for_location(file)?;
    let program = match tool {
        StorageTool::Shell => "rm",
        StorageTool::Aws => "aws s3 rm",
        StorageTool::Gcloud => "gcloud storage rm",
        StorageTool::Hadoop => "hadoop fs -rm",
    };
    Some(format!("{program} {}", shell::quoted(&path)))
}

/// The program that changes the files of a store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum StorageTool {
    Shell,
    Aws,
    Gcloud,
    Hadoop,
}

impl StorageTool {
    /// The program for a location, and the location as that program takes it. `None` if it might mean other files too.
    pub(super) fn for_location(location: &str) -> Option<(Self, String)> {
        if location.contains(|letter: char| letter.is_control() || letter == char::REPLACEMENT_CHARACTER) {
            return None;
        }
        Some(match location.split_once("://") {
            None => (Self::Shell, location.to_owned()),
            Some(("file", path)) => (Self::Shell, path.to_owned()),
            Some(("s3" | "s3a" | "s3n", rest)) => (Self::Aws, format!("s3://{}", rest.trim_end_matches('/'))),
            // These programs expand wildcards themselves, whatever the shell's quotes say.
            Some(_) if location.contains(['*', '?', '[', '{', '\\']) => return None,
            Some(("gs", _)) => (Self::Gcloud, location.to_owned()),
            Some(_) => (Self::Hadoop, location.to_owned()),
        })
    }
}
