//! Writes the statements that set a source aside, bring it back, and delete it where it was set aside.
//!
//! Skein cannot see every user of a table. An entry that is renamed and a folder that is moved make such users show themselves
//! while the data still exists.

use skein_model::connection::{is_hdfs, is_object};
use skein_model::round::{SourceEntry, SourceFolder, backup_name, set_aside_folder};
use skein_model::text::shell;

use super::statements::{self, StorageTool, quoted_table};
use super::{EntryNaming, HandoverFacts, RemovalStatements, Surroundings};

/// The removal of one source.
#[derive(Debug, Default)]
pub(super) struct TwoStepRemoval {
    pub(super) statements: Vec<RemovalStatements>,
    /// A sentence for each thing that the first step does not do.
    pub(super) limits: Vec<String>,
}

pub(super) fn two_steps(facts: &HandoverFacts, surroundings: &Surroundings) -> TwoStepRemoval {
    let mut removal = TwoStepRemoval::default();
    removal.add_entry(facts, surroundings);
    let folders = statements::remaining_folders(facts);
    for folder in &folders {
        removal.add_folder(folder);
    }
    if facts.is_dropped && !folders.is_empty() {
        removal.limit("Skein has dropped the table's entry. Bringing the files back does not create the entry again.");
    }
    if facts.naming == EntryNaming::Glue && facts.contents.has_table && !folders.is_empty() {
        removal.limit(
            "Glue cannot rename a table, so the entry stays. A query of a table without files may return no rows instead \
             of failing. Delete the entry in Glue after step 2.",
        );
    }
    removal
}

/// A folder that is both in its place and set aside cannot be moved without mixing the two.
pub(super) fn obstacles(facts: &HandoverFacts) -> impl Iterator<Item = String> {
    let doubled = facts.contents.folders.iter().filter(|folder| folder.exists && folder.is_set_aside);
    doubled.map(|folder| {
        let hidden = set_aside_folder(&folder.location).unwrap_or_default();
        format!("both {} and {hidden}, where it is set aside, exist. Move one of the two away", folder.location)
    })
}

impl TwoStepRemoval {
    fn limit(&mut self, sentence: &str) {
        if !self.limits.iter().any(|known| known == sentence) {
            self.limits.push(sentence.to_owned());
        }
    }

    fn add_entry(&mut self, facts: &HandoverFacts, surroundings: &Surroundings) {
        let Some(drop) = statements::drop_table(facts) else { return };
        let dataset = &facts.index.rules.source.dataset;
        let backup = backup_name(dataset);
        let rename = format!("ALTER TABLE {} RENAME TO {};", quoted_table(dataset), quoted_table(&backup));
        let rename_back = format!("ALTER TABLE {} RENAME TO {};", quoted_table(&backup), quoted_table(dataset));
        let mut entry = RemovalStatements {
            subject: dataset.to_string(),
            is_sql: true,
            set_aside: None,
            bring_back: None,
            delete_later: Some(drop),
        };
        let is_managed = facts.entry == SourceEntry::OwnsFiles;
        let has_objects = facts.contents.folders.iter().any(|folder| is_in_object_store(&folder.location));
        match facts.naming {
            EntryNaming::NoCatalog | EntryNaming::Glue => self.limit(
                "Skein knows no catalog that can rename this table, so it has no cheap way to set the table aside. \
                 Deny access to the table's folder instead.",
            ),
            EntryNaming::Original if surroundings.is_backup_name_taken => {
                self.limit(&format!("The entry of {dataset} is not renamed, because the name {backup} is taken."));
            }
            EntryNaming::Original if is_managed && has_objects => self.limit(
                "A managed table in an object store has no cheap way to be set aside: Hive copies every file to rename \
                 the table. Deny access to the table's folder instead, and turn on versioning or soft delete before step 2.",
            ),
            EntryNaming::Original => {
                entry.set_aside = Some(rename);
                entry.bring_back = Some(rename_back);
                entry.delete_later = statements::drop_table_named(facts, &backup);
            }
            EntryNaming::SetAside => entry.bring_back = Some(rename_back),
            EntryNaming::RenamedByCutover if is_managed => self.limit(
                "The cut-over has renamed the table already, and its files stay where DROP TABLE will delete them. \
                 To find jobs that read the files by their path, deny access to the table's folder.",
            ),
            EntryNaming::RenamedByCutover => {}
        }
        if entry.set_aside.is_some() && facts.is_iceberg_source() {
            self.limit(
                "Renaming an Iceberg table moves no file. Jobs that read the files by their path do not notice.",
            );
        } else if entry.set_aside.is_some() && is_managed {
            self.limit(
                "Hive moves the folder of a managed table with its name only if the folder is at the default location. \
                 Otherwise, jobs that read the files by their path do not notice.",
            );
        }
        self.statements.push(entry);
    }

    fn add_folder(&mut self, folder: &SourceFolder) {
        let in_place = RemovalStatements {
            subject: folder.location.clone(),
            is_sql: false,
            set_aside: None,
            bring_back: None,
            delete_later: statements::removal_in_place(folder),
        };
        let Some(moved) = folder_move(&folder.location) else {
            self.limit(&why_immovable(&folder.location));
            self.statements.push(in_place);
            return;
        };
        self.statements.push(if folder.is_set_aside { RemovalStatements { set_aside: None, ..moved } } else { moved });
    }
}

fn is_in_object_store(location: &str) -> bool {
    is_object(location) && !is_hdfs(location)
}

/// The commands for a folder or file that one rename can move. Neither move overwrites anything: `mkdir` fails if the hidden
/// folder exists, and `rmdir` fails if the data is still in there because its old place is taken.
fn folder_move(location: &str) -> Option<RemovalStatements> {
    let (tool, path) = StorageTool::for_location(location)?;
    let hidden_folder = set_aside_folder(&path)?;
    let (parent, name) = path.trim_end_matches('/').rsplit_once('/')?;
    let original = shell::quoted(&path);
    let parent = shell::quoted(&format!("{parent}/"));
    let hidden = shell::quoted(&hidden_folder);
    let moved = shell::quoted(&format!("{hidden_folder}/{name}"));
    let (set_aside, bring_back) = match tool {
        StorageTool::Shell => {
            (format!("mkdir {hidden} && mv {original} {hidden}"), format!("mv -n {moved} {parent} && rmdir {hidden}"))
        }
        StorageTool::Hadoop => (
            format!("hadoop fs -mkdir {hidden} && hadoop fs -mv {original} {hidden}"),
            format!("hadoop fs -mv {moved} {parent} && hadoop fs -rmdir {hidden}"),
        ),
        StorageTool::Aws | StorageTool::Gcloud => return None,
    };
    Some(RemovalStatements {
        subject: location.to_owned(),
        is_sql: false,
        set_aside: Some(set_aside),
        bring_back: Some(bring_back),
        delete_later: statements::removal(&hidden_folder),
    })
}

fn why_immovable(location: &str) -> String {
    if !is_in_object_store(location) {
        return format!("{location} cannot be set aside: it has no parent folder, or its name is too long.");
    }
    let (store, safety_net) = match StorageTool::for_location(location) {
        Some((StorageTool::Aws, _)) => ("S3", "versioning for the bucket"),
        Some((StorageTool::Gcloud, _)) => ("Google Cloud Storage", "soft delete for the bucket"),
        _ => ("Azure Blob Storage", "soft delete for the storage account"),
    };
    format!(
        "{store} has no cheap way to set files aside: a move copies every object. Deny access to the old folders instead, \
         and turn on {safety_net} before step 2."
    )
}
