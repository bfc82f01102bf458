//! What happens to names and objects, written down and judged: everything that a fleet must never do is a violation.
//!
//! In: changes of names, creations, deletions. Out: lines of the outside log, violations, marks. Holds: [`Record`], what
//! was read back, confirmed and published so far. Not here: whether a change is allowed by the catalog (`catalog`).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use skein_protocol::data_plane::StagedFile;
use skein_protocol::ids::{MigrationId, Run, TableName};

use super::data::cells::{self, Cell};
use super::data::recipe::Recipe;
use super::outside::{Author, Happening, What};
use super::source::Sources;
use super::store::{Metadata, Object, Store};

/// Everything of a source lies below this.
const SOURCE_ROOT: &str = "/legacy/";

/// What must stand under a target's name when anything does.
#[derive(Debug, Clone)]
struct Expectation {
    target: TableName,
    dataset: TableName,
    recipe: Recipe,
}

/// What was seen so far.
#[derive(Debug, Default)]
pub(super) struct Record {
    happenings: Vec<Happening>,
    violations: Vec<String>,
    marks: BTreeMap<&'static str, u64>,
    expectations: Vec<Expectation>,
    /// Tables that were read through their metadata file, without a difference.
    read_back: BTreeSet<String>,
    /// Tables whose source was as planned when it was listed after they were staged.
    confirmed: BTreeSet<String>,
    /// Tables that became visible, by migration and run.
    published: BTreeMap<(MigrationId, Run), String>,
    /// Tables that were visible once and are not any more.
    withdrawn: BTreeSet<String>,
    /// For each partition of a followed table, the oldest version of its source that it can be showing.
    shown: BTreeMap<(String, Option<u32>), usize>,
    /// The rows of each partition that was rolled back.
    held: BTreeMap<(String, Option<u32>), Vec<Vec<Cell>>>,
}

/// When, and by whose call, something happens.
#[derive(Debug, Clone, Copy)]
pub(super) struct By {
    pub(super) at: Duration,
    pub(super) machine: Option<usize>,
}

impl Record {
    pub(super) fn expect(&mut self, target: &TableName, dataset: &TableName, recipe: Recipe) {
        let (target, dataset) = (target.clone(), dataset.clone());
        self.expectations.push(Expectation { target, dataset, recipe });
    }

    pub(super) fn mark(&mut self, situation: &'static str) {
        *self.marks.entry(situation).or_default() += 1;
    }

    pub(super) fn violation(&mut self, what: String) {
        self.violations.push(what);
    }

    pub(super) fn happenings(&self) -> &[Happening] {
        &self.happenings
    }

    pub(super) fn violations(&self) -> &[String] {
        &self.violations
    }

    pub(super) fn marks(&self) -> &BTreeMap<&'static str, u64> {
        &self.marks
    }

    /// A table was read as it should be before it is published.
    pub(super) fn was_read_back(&mut self, location: &str) {
        self.read_back.insert(location.to_owned());
    }

    /// Whether a table with one of these files was read as it should be: what changes a file afterwards, nobody looks for.
    pub(super) fn vouched_for(&self, store: &Store, files: &[StagedFile]) -> bool {
        let tables = self.read_back.iter().filter_map(|location| store.metadata(location));
        let mut known = tables.flat_map(|table| &table.files);
        known.any(|known| files.iter().any(|file| file.location == known.location))
    }

    /// The source of a migration was listed, and is as its plan says, in this version.
    pub(super) fn source_listed(&mut self, store: &Store, migration: MigrationId, version: usize) {
        for (location, table) in store.tables() {
            let of = table.author.is_some_and(|author| author.migration == migration);
            if of && table.source.as_ref().is_some_and(|(_, planned)| *planned == Some(version)) {
                self.confirmed.insert(location.clone());
            }
        }
    }

    pub(super) fn source_changed(&mut self, by: By, dataset: &TableName, how: &'static str) {
        self.note(by, What::SourceChanged { dataset: dataset.clone(), how });
    }

    pub(super) fn created(&mut self, by: By, location: &str, author: Author, new: bool) {
        if location.starts_with(SOURCE_ROOT) {
            self.violation(format!("{location} was written: a source was touched"));
        }
        if !new {
            self.violation(format!("{location} was written twice"));
        }
        self.note(by, What::Created { location: location.to_owned(), author });
    }

    pub(super) fn deleted(&mut self, by: By, location: &str, author: Author, reachable: bool) {
        if location.starts_with(SOURCE_ROOT) {
            self.violation(format!("{location} was deleted: a source was touched"));
        }
        if reachable {
            self.violation(format!("{location} was deleted, and a name still leads to it"));
        }
        self.note(by, What::Deleted { location: location.to_owned(), author });
    }

    /// A name points elsewhere now.
    pub(super) fn named(
        &mut self,
        by: By,
        target: &TableName,
        (from, to): (Option<&String>, Option<&String>),
        (store, sources): (&Store, &Sources),
    ) {
        let before = from.and_then(|location| store.metadata(location));
        let after = to.and_then(|location| store.metadata(location));
        if let (Some(location), None) = (to, after) {
            self.violation(format!("{location} is published and does not exist"));
        }
        if let (Some(from), Some(table)) = (from, before) {
            match (table.author, table.tombstone) {
                (None, _) => self.violation(format!("{target}: the table of somebody else, {from}, was replaced")),
                (Some(_), false) if table.history.before_foreign.is_some() => {
                    self.violation(format!("{target}: {from} has rows of somebody else, and was overwritten"));
                }
                (Some(_), false) if after.is_some_and(|after| after.history.round.is_some()) => {
                    self.mark("round committed")
                }
                (Some(_), false) if !after.is_some_and(|after| after.tombstone) => {
                    self.violation(format!("{target}: the published {from} went without a tombstone"));
                }
                (Some(_), false) => {
                    self.withdrawn.insert(from.clone());
                }
                (Some(_), true) => {}
            }
        }
        if let (Some(location), Some(table)) = (to, after)
            && !table.tombstone
        {
            let said = self.judge(target, location, table, store, sources);
            self.violations.extend(said.into_iter().map(|what| format!("{target}: {location} {what}")));
        }
        let shares = |table: Option<&Metadata>| {
            table.is_some_and(|table| table.files.iter().any(|file| file.location.starts_with(SOURCE_ROOT)))
        };
        match (shares(before), shares(after), after.is_some_and(|table| table.history.round.is_some())) {
            (false, true, false) => self.mark("adopted files published"),
            (false, true, true) => self.violation(format!("{target}: a round shares files with the source again")),
            (true, false, false) => self.mark("adopted files withdrawn"),
            (true, false, true) => self.mark("table detached"),
            _ => {}
        }
        let author = after.and_then(|table| table.author);
        self.note(by, What::Named { target: target.clone(), from: from.cloned(), to: to.cloned(), author });
    }

    /// What is wrong with a table that becomes visible.
    fn judge(
        &mut self,
        target: &TableName,
        location: &str,
        table: &Metadata,
        store: &Store,
        sources: &Sources,
    ) -> Vec<String> {
        let mut said = Vec::new();
        if self.withdrawn.contains(location) {
            said.push("became visible again after it was taken back".to_owned());
        }
        if let Some(author) = table.author {
            let first = self.published.entry((author.migration, author.run)).or_insert_with(|| location.to_owned());
            if first != location {
                said.push(format!("is the second publication of one run, after {first}"));
            }
        }
        if !self.read_back.contains(table.history.round.as_deref().unwrap_or(location)) {
            said.push("became visible and was never read back".to_owned());
        }
        if !table.history.is_followed && !self.confirmed.contains(location) {
            said.push("became visible and its source was not listed after it was staged".to_owned());
        }
        let mut rows = Vec::new();
        for file in &table.files {
            match store.get(&file.location) {
                Some(object @ Object::Data(found)) if object.content() == file.content => rows.extend(found.clone()),
                Some(_) => said.push(format!("refers to {}, which is not what was recorded", file.location)),
                None => said.push(format!("refers to {}, which is gone", file.location)),
            }
        }
        rows.sort_unstable();
        if table.history.is_followed {
            said.extend(self.partition_that_differs(target, table, &rows, sources));
        } else {
            said.extend(self.differs(target, table, &rows, sources));
        }
        said
    }

    /// Each partition of a followed table must be as the source had it once, with no job half done, and never go back in time.
    fn partition_that_differs(
        &mut self,
        target: &TableName,
        table: &Metadata,
        rows: &[Vec<Cell>],
        sources: &Sources,
    ) -> Option<String> {
        let (dataset, _) = table.source.as_ref()?;
        let recipe = &self.expectations.iter().find(|one| one.target == *target && one.dataset == *dataset)?.recipe;
        let source = sources.get(dataset)?;
        let versions: Vec<_> = (0..source.versions().len()).map(|version| source.rows(version)).collect();
        let versions: Vec<_> = versions.iter().map(|(columns, rows)| recipe.apply(columns, rows).rows).collect();
        let column = table.columns.iter().position(|column| column == "part");
        for part in source.versions().iter().flatten().map(|file| file.part).collect::<BTreeSet<_>>() {
            let is_in = |row: &&Vec<Cell>| column.is_none_or(|at| row[at] == part.map(cells::part_name));
            let key = (table.uuid.to_string(), part);
            let (held, is_rollback) = &table.history.held;
            let (is_held, now) =
                (held.contains(&cells::partition(part)), rows.iter().filter(is_in).cloned().collect::<Vec<_>>());
            match self.held.remove(&key).filter(|_| is_held && !is_rollback) {
                Some(before) if before != now => {
                    return Some(format!("changes partition {part:?}, which was rolled back"));
                }
                // A rollback may go back in time, and out of the table.
                _ if is_held => {
                    self.shown.remove(&key);
                    self.held.insert(key.clone(), now);
                }
                _ => {}
            }
            let since = self.shown.get(&key).copied();
            if since.is_none() && !rows.iter().any(|row| is_in(&row)) {
                continue;
            }
            let is_shown = |version: &usize| {
                !source.was_busy(*version, part)
                    && versions[*version].iter().filter(is_in).eq(rows.iter().filter(is_in))
            };
            let Some(version) = (since.unwrap_or(0)..versions.len()).find(is_shown) else {
                let count = rows.iter().filter(is_in).count();
                return Some(format!(
                    "shows {count} rows in partition {part:?}, which {dataset} has not had since version {since:?}"
                ));
            };
            self.shown.insert(key, version);
        }
        None
    }

    /// Whether a visible table is not what its source becomes, if that is known.
    fn differs(&self, target: &TableName, table: &Metadata, rows: &[Vec<Cell>], sources: &Sources) -> Option<String> {
        let (dataset, version) = table.source.as_ref()?;
        let mut wanted =
            self.expectations.iter().filter(|one| one.target == *target && one.dataset == *dataset).peekable();
        wanted.peek()?;
        let Some((source, version)) = sources.get(dataset).zip(*version) else {
            return Some(format!("was planned for a version that {dataset} never had"));
        };
        let (columns, source_rows) = source.rows(version);
        let must: Vec<_> = wanted.map(|one| one.recipe.apply(&columns, &source_rows)).collect();
        if must.iter().any(|must| must.columns == table.columns && must.rows == rows) {
            return None;
        }
        let counts: Vec<usize> = must.iter().map(|must| must.rows.len()).collect();
        Some(format!(
            "has {} rows that are not the transformed ones of {dataset}, of which there are {counts:?}",
            rows.len()
        ))
    }

    fn note(&mut self, by: By, what: What) {
        self.happenings.push(Happening { at: by.at, machine: by.machine, what });
    }
}
