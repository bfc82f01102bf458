//! What happens to names and objects, written down and judged: everything that a fleet must never do is a violation.
//!
//! In: changes of names, creations, deletions. Out: lines of the outside log, violations, marks. Holds: [`Record`], what
//! was read back, confirmed and published so far. Not here: whether a change is allowed by the catalog (`catalog`).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use skein_model::data_plane::StagedFile;
use skein_model::ids::{MigrationId, Run, TableName};
use skein_model::plan::change::is_placed;

use super::expectations::{Expectations, is_undo};
use super::outside::{Author, Happening, What};
use super::source::Sources;
use super::store::{Commit, Metadata, Object, Purpose, Store};
use crate::scripted::data::cells::Cell;

/// Everything of a source lies below this.
const SOURCE_ROOT: &str = "/legacy/";

/// What was seen so far.
#[derive(Debug, Default)]
pub(crate) struct Record {
    happenings: Vec<Happening>,
    violations: Vec<String>,
    marks: BTreeMap<&'static str, u64>,
    pub(crate) expectations: Expectations,
    /// Tables that were read through their metadata file, without a difference.
    read_back: BTreeSet<String>,
    /// Tables whose source was as planned when it was listed after they were staged.
    confirmed: BTreeSet<String>,
    /// Their runs. A change of an existing table stages the same files again whenever others commit first.
    confirmed_runs: BTreeSet<(MigrationId, Run)>,
    /// Tables that became visible, by migration and run.
    published: BTreeMap<(MigrationId, Run), String>,
    /// The sorted data files of each run of SQL checks.
    checked: BTreeSet<Vec<String>>,
    /// Tables that were visible once and are not any more.
    withdrawn: BTreeSet<String>,
    /// Targets that must not share files with their sources again.
    detached: BTreeSet<TableName>,
    /// Targets whose location the catalog chose. After a commit of the owners, the metadata file's location no longer shows that.
    placed: BTreeSet<TableName>,
}

/// When, and by whose call, something happens.
#[derive(Debug, Clone, Copy)]
pub(crate) struct By {
    pub(crate) at: Duration,
    pub(crate) machine: Option<usize>,
}

/// A change of a target's metadata file.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Naming<'a> {
    pub(crate) target: &'a TableName,
    pub(crate) from: Option<&'a String>,
    pub(crate) to: Option<&'a String>,
}

impl Record {
    pub(crate) fn mark(&mut self, situation: &'static str) {
        *self.marks.entry(situation).or_default() += 1;
    }

    pub(crate) fn violation(&mut self, what: String) {
        self.violations.push(what);
    }

    pub(crate) fn happenings(&self) -> &[Happening] {
        &self.happenings
    }

    pub(crate) fn violations(&self) -> &[String] {
        &self.violations
    }

    pub(crate) fn marks(&self) -> &BTreeMap<&'static str, u64> {
        &self.marks
    }

    /// A table was read as it should be before it is published.
    pub(crate) fn was_read_back(&mut self, location: &str) {
        self.read_back.insert(location.to_owned());
    }

    /// SQL checks gave a result for the rows of these files.
    pub(crate) fn was_checked(&mut self, mut files: Vec<String>) {
        files.sort_unstable();
        self.checked.insert(files);
    }

    /// The owners of an existing table have added these rows.
    pub(crate) fn written_by_owners(&mut self, target: &TableName, rows: &[Vec<Cell>]) {
        self.expectations.written_by_owners(target, rows);
    }

    /// Whether a table with one of these files was read as it should be: what changes a file afterwards, nobody looks for.
    pub(crate) fn vouched_for(&self, store: &Store, files: &[StagedFile]) -> bool {
        let tables = self.read_back.iter().filter_map(|location| store.metadata(location));
        let mut known = tables.flat_map(|table| &table.files);
        known.any(|known| files.iter().any(|file| file.location == known.location))
    }

    /// The source of a migration was listed, and is as its plan says, in this version.
    pub(crate) fn source_listed(&mut self, store: &Store, migration: MigrationId, version: usize) {
        for (location, table) in store.tables() {
            let of = table.author.is_some_and(|author| author.migration == migration);
            if of && table.source.as_ref().is_some_and(|(_, planned)| *planned == Some(version)) {
                self.confirmed.insert(location.clone());
                self.confirmed_runs.extend(table.author.map(|author| (migration, author.run)));
            }
        }
    }

    pub(crate) fn source_changed(&mut self, by: By, dataset: &TableName, how: &'static str) {
        self.note(by, What::SourceChanged { dataset: dataset.clone(), how });
    }

    pub(crate) fn created(&mut self, by: By, location: &str, author: Author, new: bool) {
        if location.starts_with(SOURCE_ROOT) {
            self.violation(format!("{location} was written: a source was touched"));
        }
        if !new {
            self.violation(format!("{location} was written twice"));
        }
        self.note(by, What::Created { location: location.to_owned(), author });
    }

    pub(crate) fn deleted(&mut self, by: By, location: &str, author: Author, reachable: bool) {
        if location.starts_with(SOURCE_ROOT) {
            self.violation(format!("{location} was deleted: a source was touched"));
        }
        if reachable {
            self.violation(format!("{location} was deleted, and a name still leads to it"));
        }
        self.note(by, What::Deleted { location: location.to_owned(), author });
    }

    /// A name points elsewhere now.
    pub(crate) fn named(&mut self, by: By, naming: Naming<'_>, store: &Store, sources: &Sources) {
        let Naming { target, from, to } = naming;
        if to.is_some_and(|location| is_placed(location)) {
            self.placed.insert(target.clone());
        }
        let before = from.and_then(|location| store.metadata(location));
        let after = to.and_then(|location| store.metadata(location));
        let commit = after.map(|table| &table.history.commit);
        if commit == Some(&Commit::Mark) {
            return;
        }
        let is_snapshot = matches!(commit, Some(Commit::Snapshot(_)));
        if let (Some(location), None) = (to, after) {
            self.violation(format!("{location} is published and does not exist"));
        }
        if let Some((from, table)) = from.zip(before).filter(|(_, table)| !table.tombstone) {
            match table.purpose {
                _ if table.history.before_foreign.is_some() => {
                    self.violation(format!("{target}: {from} has rows of somebody else, and was overwritten"));
                }
                Purpose::Target if is_snapshot => self.mark("round committed"),
                Purpose::Rejects if is_snapshot => self.mark("round of rejects committed"),
                Purpose::Existing if is_snapshot => self.mark("existing table changed"),
                Purpose::Existing => {
                    self.violation(format!("{target}: the table of somebody else, {from}, was replaced"))
                }
                Purpose::Rejects => self.mark("table of rejects removed"),
                Purpose::Target if after.is_some_and(|after| after.tombstone) => {
                    self.withdrawn.insert(from.clone());
                }
                Purpose::Target if to.is_none() && self.placed.contains(target) => {
                    self.mark("placed table dropped");
                    self.withdrawn.insert(from.clone());
                }
                Purpose::Target => self.violation(format!("{target}: the published {from} went without a tombstone")),
            }
        }
        if let Some((location, table)) = to.zip(after).filter(|(_, table)| !table.tombstone) {
            let mut said = self.unproved(location, table, store);
            if table.purpose != Purpose::Rejects {
                said.extend(self.unplanned(location, table));
                let before = before.map(|table| store.rows_of(table)).unwrap_or_default();
                said.extend(self.expectations.judge(target, table, &before, &store.rows_of(table), sources));
            }
            if is_undo(table) {
                self.mark("change of an existing table undone");
            }
            self.violations.extend(said.into_iter().map(|what| format!("{target}: {location} {what}")));
        }
        let shares = |table: Option<&Metadata>| {
            table.is_some_and(|table| table.files.iter().any(|file| file.location.starts_with(SOURCE_ROOT)))
        };
        match (shares(before), shares(after), is_snapshot) {
            (false, true, false) => {
                self.detached.remove(target);
                self.mark("adopted files published");
            }
            (false, true, true) if self.detached.contains(target) => {
                self.violation(format!("{target}: a round shares files with the source again"));
            }
            (true, false, false) => self.mark("adopted files withdrawn"),
            (true, false, true) if !self.expectations.is_adopted(target) => {
                self.detached.insert(target.clone());
                self.mark("table detached");
            }
            _ => {}
        }
        let author = after.and_then(|table| table.author);
        self.note(by, What::Named { target: target.clone(), from: from.cloned(), to: to.cloned(), author });
    }

    /// The proofs that a table lacks when it becomes visible.
    fn unproved(&self, location: &str, table: &Metadata, store: &Store) -> Vec<String> {
        let mut said = Vec::new();
        let staged = if let Commit::Snapshot(staged) = &table.history.commit { staged } else { location };
        if !self.read_back.contains(staged) {
            said.push("became visible and was never read back".to_owned());
        }
        let mut files: Vec<String> = table.files.iter().map(|file| file.location.clone()).collect();
        files.sort_unstable();
        if table.purpose == Purpose::Target && table.history.has_checks && !self.checked.contains(&files) {
            said.push("became visible and its checks did not run over exactly its files".to_owned());
        }
        for file in &table.files {
            match store.get(&file.location) {
                Some(object @ Object::Data(_)) if object.content() == file.content => {}
                Some(_) => said.push(format!("refers to {}, which is not what was recorded", file.location)),
                None => said.push(format!("refers to {}, which is gone", file.location)),
            }
        }
        said
    }

    /// Why a target must not become visible at this moment.
    fn unplanned(&mut self, location: &str, table: &Metadata) -> Vec<String> {
        let mut said = Vec::new();
        if self.withdrawn.contains(location) {
            said.push("became visible again after it was taken back".to_owned());
        }
        if let Some(author) = table.author {
            // An undo counts as its run's publication, so that no commit of that run can follow it.
            let earlier = self.published.insert((author.migration, author.run), location.to_owned());
            if let Some(first) = earlier.filter(|first| first != location && !is_undo(table)) {
                said.push(format!("is the second publication of one run, after {first}"));
            }
        }
        let is_confirmed = match (&table.history.commit, table.author) {
            (Commit::Snapshot(_), Some(author)) => self.confirmed_runs.contains(&(author.migration, author.run)),
            _ => self.confirmed.contains(location),
        };
        if !table.history.is_followed && !is_undo(table) && !is_confirmed {
            said.push("became visible and its source was not listed after it was staged".to_owned());
        }
        said
    }

    fn note(&mut self, by: By, what: What) {
        self.happenings.push(Happening { at: by.at, machine: by.machine, what });
    }
}
