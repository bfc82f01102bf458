//! Decides whether the source of a table that was handed over may be removed.
//!
//! [`advise`] gives statements only if the new table is sound, every data file that they would delete was migrated, and nothing
//! else uses the folders. Anything that could not be read counts against a removal.

mod facts;
mod inventory;
mod merge;
pub mod missing_rows;
mod only_in_source;
mod probation;
mod removal;
mod set_aside;
mod statements;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use skein_model::note::RetirementNote;
use skein_model::round::{FileId, LocationKey, SourceEntry, SourceFolder};
use skein_model::shown;

pub use facts::{EntryNaming, HandoverFacts};
pub use inventory::{Inventory, InventoryGap, Overlap};
pub use merge::{advice_for_all, fit_to_listings, records_of_tables};
pub use probation::{alert, new_strays, vanished_partitions};
pub use removal::{NOT_RETIRED, RemovalStatements, RemovalStep, Retirement};

/// Items that a message names; further ones are counted.
const NAMED: usize = 20;

/// Everything but the table itself that bears on the removal of its source. Its strings name only what the caller may see.
#[derive(Debug, Clone, Default)]
pub struct Surroundings {
    /// A sentence for each other table or migration that uses the source's folders.
    pub users: Vec<String>,
    /// A sentence if the new table uses them.
    pub use_by_new_table: Option<String>,
    /// A sentence for each connection or table that could not be read.
    pub unknown: Vec<String>,
    /// Other tables that use the folders, and are retired.
    pub retired: Vec<RetiredNeighbour>,
    /// The folders of `users` inside the source's. Messages name no file in them.
    pub foreign_folders: BTreeSet<LocationKey>,
    /// Whether the source's connection has a table with the name that its entry would get when it is set aside.
    pub is_backup_name_taken: bool,
    /// Whether a connection lists the Hive tables of the metastore that has the source. An Iceberg connection does not.
    pub are_hive_neighbours_known: bool,
}

/// A retired table whose source loses files with the removal.
#[derive(Debug, Clone)]
pub struct RetiredNeighbour {
    /// How messages call it.
    pub label: String,
    /// Its own facts.
    pub facts: HandoverFacts,
}

/// The advice for a source, and what later checks cannot find out once its entry is dropped. A retirement stores it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RetirementRecord {
    /// The advice. A stored record answers only the request that has retired the table. Any later one proves it again.
    #[serde(flatten)]
    pub advice: Retirement,
    /// The source's folders.
    #[serde(default)]
    pub folders: Vec<SourceFolder>,
    /// As [`HandoverFacts::auxiliary`].
    #[serde(default)]
    pub auxiliary: BTreeSet<FileId>,
    /// In a merge, the record of each table.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub merged: Vec<RetirementRecord>,
}

/// The statements that remove a source, or the reasons why there are none. Skein runs none that deletes a file.
#[must_use]
pub fn advise(facts: &HandoverFacts, surroundings: &Surroundings) -> RetirementRecord {
    let mut advice = Retirement::of(facts.index.rules.source.dataset.clone());
    (advice.files, advice.bytes) = facts.size();
    advice.shared_files = facts.shared_files();
    advice.only_in_source = only_in_source::of(facts);
    advice.notes = statements::notes(facts);
    advice.withheld = obstacles(facts, surroundings);
    let mut adoption = surroundings.use_by_new_table.clone();
    if advice.shared_files > 0 {
        adoption = Some(format!("the new table reads {} in its folders", files(advice.shared_files)));
    }
    let removal = set_aside::two_steps(facts, surroundings);
    if advice.withheld.is_empty() && adoption.is_none() {
        advice.statements = removal.statements;
        advice.set_aside_limits = removal.limits;
        advice.drop = statements::drop_table(facts);
        advice.commands = statements::removals(facts);
        let shared = |other: &RetiredNeighbour| RetirementNote::RemovesFilesOfRetired { table: other.label.clone() };
        advice.notes.extend(surroundings.retired.iter().map(shared));
    } else {
        advice.statements = removal.statements.into_iter().filter_map(RemovalStatements::withheld).collect();
        if advice.withheld.is_empty() && facts.entry == SourceEntry::KeepsFiles {
            // The files stay for the new table, which does not need the entry.
            advice.drop = statements::drop_table(facts);
        }
    }
    advice.withheld.extend(adoption);
    let mut auxiliary = facts.auxiliary_files();
    auxiliary.extend(facts.migrated_single_file());
    auxiliary.extend(merge::files_outside_index(facts));
    RetirementRecord { advice, folders: facts.contents.folders.clone(), auxiliary, merged: Vec::new() }
}

/// The reasons why the new table may lack data of its source.
fn gaps(facts: &HandoverFacts) -> Vec<String> {
    let mut gaps = facts.doubts();
    gaps.extend(outside_window(facts));
    gaps.extend(only_in_source::unaccepted_losses(facts));
    gaps
}

fn obstacles(facts: &HandoverFacts, surroundings: &Surroundings) -> Vec<String> {
    let mut obstacles = gaps(facts);
    obstacles.extend(statements::obstacle(facts));
    obstacles.extend(set_aside::obstacles(facts));
    if facts.contents.is_migrated_in_place && !surroundings.are_hive_neighbours_known {
        obstacles.push(format!(
            "migrate or add_files made it, so a Hive table such as {}_backup_ may use the same files, and no connection \
             shows the Hive tables of its metastore. Add a hive-metastore connection, or make sure that nobody needs \
             that table and set the old table's property `migrated` to false",
            facts.index.rules.source.dataset
        ));
    }
    obstacles.extend(bounded(&surroundings.users));
    obstacles.extend(bounded(&surroundings.unknown));

    let folders = facts.contents.folder_keys();
    let mut foreign_folders = surroundings.foreign_folders.clone();
    let mut strays = facts.strays();
    let mut unmigrated: BTreeSet<LocationKey> = strays.iter().map(|file| file.key.clone()).collect();
    for RetiredNeighbour { label, facts: other } in &surroundings.retired {
        let mut is_affected = other.contents.has_table;
        for migrated in other.accounted_files() {
            is_affected = is_affected || migrated.key.is_within(&folders);
            unmigrated.remove(&migrated.key);
        }
        let mut inner = other.contents.folder_keys();
        inner.retain(|key| key.parent().is_within(&folders));
        let has_strays = other.strays().iter().any(|file| file.key.is_within(&inner));
        if is_affected && (has_strays || !gaps(other).is_empty()) {
            obstacles.push(format!("{label} uses its folders and is retired, but is not proved to be migrated"));
            foreign_folders.extend(inner);
        }
    }
    strays.retain(|file| unmigrated.contains(&file.key) && !file.key.is_within(&foreign_folders));
    let mut paths: Vec<String> = strays.iter().map(|file| file.path.clone()).collect();
    paths.extend(facts.late_leftovers());
    if !paths.is_empty() {
        obstacles.push(format!("never migrated: {} in its folders ({})", files(paths.len() as u64), listed(&paths)));
    }
    obstacles
}

/// Every statement removes the whole source, and the new table has only its window.
fn outside_window(facts: &HandoverFacts) -> Option<String> {
    let window = facts.index.rules.source.reading.window.as_deref()?;
    let outside = &facts.listing.as_ref()?.outside_window;
    let names: Vec<String> = outside.iter().map(|partition| facts.index.shown_name(partition)).collect();
    (!names.is_empty()).then(|| {
        format!(
            "never migrated: {} outside the window ({window}): {}",
            shown::partitions(names.len() as u64),
            listed(&names)
        )
    })
}

/// The first items, and the number of the others.
fn bounded(items: &[String]) -> Vec<String> {
    let more = (items.len() > NAMED).then(|| format!("and {} more", items.len() - NAMED));
    items.iter().take(NAMED).cloned().chain(more).collect()
}

fn listed(items: &[String]) -> String {
    bounded(items).join(", ")
}

fn files(count: u64) -> String {
    shown::counted(count, "file")
}
