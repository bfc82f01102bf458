//! Judges the rows of each commit, and of a table at rest, by the rows that its sources and its owners have written.
//!
//! It shares no decision with a node: it knows neither files nor plans.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::ids::TableName;
use skein_model::plan::change::handover_property;
use skein_model::plan::change::{ChangeMode, marker_property};
use skein_model::round::HANDOVER_REVERTED;

use super::source::{Source, Sources};
use super::store::Metadata;
use crate::scripted::data::cells::{self, Cell};
use crate::scripted::data::recipe::{Contents, Recipe};

type Rows = Vec<Vec<Cell>>;

/// How a source gets into its target.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Arrival {
    /// It becomes a new table.
    #[default]
    Alone,
    /// The same, with adopted files, which a partial rollback may bring back.
    Adopted,
    /// It becomes a new table together with others, whose rows have other numbers.
    Merged,
    /// It changes an existing table. An upsert keeps each artist's row with the greatest id.
    Change(ChangeMode),
}

/// The rows that one source gives a target.
#[derive(Debug, Clone)]
pub(crate) struct Expectation {
    pub(crate) dataset: TableName,
    pub(crate) recipe: Recipe,
    pub(crate) arrival: Arrival,
}

/// A source partition in one table: the table's uuid, the source, and the partition.
type ShownPartition = (String, TableName, Option<u32>);

/// The expectations of all targets, and the history that they depend on.
#[derive(Debug, Default)]
pub(crate) struct Expectations {
    by_target: BTreeMap<TableName, Vec<Expectation>>,
    /// The targets that several ledgers load.
    pub(crate) of_several_ledgers: BTreeSet<TableName>,
    /// All rows that the owners of an existing table have written, sorted.
    of_owners: BTreeMap<TableName, Rows>,
    /// For each partition of a followed table, the oldest version of its source that it can be showing.
    shown: BTreeMap<ShownPartition, usize>,
    /// The rows of each partition that was rolled back.
    held: BTreeMap<ShownPartition, Rows>,
}

/// Whether a commit rolls a whole migration back in an existing table.
pub(crate) fn is_undo(table: &Metadata) -> bool {
    let marker = table.author.and_then(|author| table.history.properties.get(&marker_property(author.migration)));
    marker.is_some_and(|marker| marker.ends_with("rolled back"))
}

/// Whether a table shows that the author of its last commit has cut it over.
fn is_cut_over(table: &Metadata) -> bool {
    let names = [handover_property(None), handover_property(table.author.map(|author| author.migration))];
    names.iter().filter_map(|name| table.history.properties.get(name)).any(|value| value != HANDOVER_REVERTED)
}

/// The rows of `all` that `some` does not have as often.
fn without(all: &[Vec<Cell>], some: &[Vec<Cell>]) -> Rows {
    let mut rest = all.to_vec();
    for row in some {
        if let Some(position) = rest.iter().position(|one| one == row) {
            rest.remove(position);
        }
    }
    rest
}

/// The rows of an existing table's owners, and the others.
fn split(rows: &[Vec<Cell>]) -> (Rows, Rows) {
    rows.iter().cloned().partition(|row| cells::is_of_owners(row))
}

/// Whether `winner` has the artist of `row`, and an id that is at least `lead` greater.
fn beats(winner: &[Cell], row: &[Cell], lead: u64) -> bool {
    let values = cells::value_of(winner).zip(cells::value_of(row));
    values.is_some_and(|(winner, row)| cells::artist_of(winner) == cells::artist_of(row) && winner >= row + lead)
}

impl Expectation {
    fn is_upsert(&self) -> bool {
        self.arrival == Arrival::Change(ChangeMode::Upsert)
    }

    fn contents(&self, source: &Source, version: usize) -> Contents {
        let (columns, rows) = source.rows(version);
        Recipe { keep_one: self.recipe.keep_one || self.is_upsert(), ..self.recipe.clone() }.apply(&columns, &rows)
    }
}

impl Expectations {
    pub(crate) fn add(&mut self, target: &TableName, expectation: Expectation) {
        self.by_target.entry(target.clone()).or_default().push(expectation);
    }

    pub(crate) fn forget(&mut self, target: &TableName) {
        self.by_target.remove(target);
    }

    pub(crate) fn written_by_owners(&mut self, target: &TableName, rows: &[Vec<Cell>]) {
        let all = self.of_owners.entry(target.clone()).or_default();
        all.extend_from_slice(rows);
        all.sort_unstable();
    }

    pub(crate) fn of_owners(&self, target: &TableName) -> &[Vec<Cell>] {
        self.of_owners.get(target).map_or(&[], Vec::as_slice)
    }

    fn of(&self, target: &TableName) -> &[Expectation] {
        self.by_target.get(target).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn is_adopted(&self, target: &TableName) -> bool {
        self.of(target).iter().any(|one| one.arrival == Arrival::Adopted)
    }

    /// The rows that a target with these `rows` has when it is in step, and those of its table of rejects.
    pub(crate) fn in_step(&self, target: &TableName, rows: &[Vec<Cell>], sources: &Sources) -> (Rows, Rows) {
        let (mut wanted, mut rejected) = (split(rows).0, Vec::new());
        for one in self.of(target) {
            let source = &sources[&one.dataset];
            let mut contents = one.contents(source, source.versions().len() - 1);
            if one.is_upsert() {
                contents.rows.retain(|row| !wanted.iter().any(|theirs| beats(theirs, row, 1)));
                wanted.retain(|theirs| !contents.rows.iter().any(|row| beats(row, theirs, 0)));
            }
            wanted.append(&mut contents.rows);
            rejected.append(&mut contents.rejected);
        }
        wanted.sort_unstable();
        rejected.sort_unstable();
        (wanted, rejected)
    }

    /// What is wrong with a commit that leaves `table` with the rows `after`.
    pub(crate) fn judge(
        &mut self,
        target: &TableName,
        table: &Metadata,
        before: &[Vec<Cell>],
        after: &[Vec<Cell>],
        sources: &Sources,
    ) -> Option<String> {
        if self.of_several_ledgers.contains(target) {
            return after.windows(2).find(|pair| pair[0] == pair[1]).map(|pair| format!("has {:?} twice", pair[0]));
        }
        let (dataset, version) = table.source.as_ref()?;
        let mut expected = self.of(target).to_vec();
        expected.retain(|one| one.dataset == *dataset || one.arrival == Arrival::Merged);
        if is_undo(table) {
            self.shown.retain(|(uuid, ..), _| *uuid != table.uuid.to_string());
            self.held.retain(|(uuid, ..), _| *uuid != table.uuid.to_string());
            return (after != self.of_owners(target))
                .then(|| "is a rollback, and has other rows than its owners wrote".to_owned());
        }
        if let Arrival::Change(mode) = expected.first()?.arrival
            && let Some(harm) = self.harm_to_owners(target, mode, table, before, after)
        {
            return Some(harm);
        }
        let mut rest = split(after).1;
        // Where one row of each key stays, a late row may take the place of an earlier one.
        let replaces_by_key = expected.iter().any(|one| one.recipe.keep_one || one.is_upsert());
        if is_cut_over(table)
            && !replaces_by_key
            && let Some(row) = without(&split(before).1, &rest).first()
        {
            return Some(format!("has lost a row after its cut-over: {row:?}"));
        }
        if !table.history.is_followed {
            return differs(&expected, table, &rest, sources.get(dataset).zip(*version));
        }
        expected.dedup_by(|one, other| one.dataset == other.dataset);
        for one in &expected {
            let source = sources.get(&one.dataset)?;
            let is_its = |row: &Vec<Cell>| {
                one.arrival != Arrival::Merged || cells::value_of(row).is_some_and(|value| source.has_had(value))
            };
            let rows: Rows;
            (rows, rest) = rest.into_iter().partition(is_its);
            if let Some(difference) = self.partition_that_differs(target, one, table, &rows, source) {
                return Some(difference);
            }
        }
        rest.first().map(|row| format!("shows {row:?}, which none of its sources has had"))
    }

    /// A commit may take only those rows of the owners that its mode displaces, and only a rollback brings one back.
    fn harm_to_owners(
        &self,
        target: &TableName,
        mode: ChangeMode,
        table: &Metadata,
        before: &[Vec<Cell>],
        after: &[Vec<Cell>],
    ) -> Option<String> {
        let ((theirs_before, own_before), (theirs, own)) = (split(before), split(after));
        let is_rollback = table.history.held.1;
        let allowed = if is_rollback { self.of_owners(target) } else { &theirs_before };
        if let Some(row) = without(&theirs, allowed).first() {
            return Some(format!("brings back or doubles {row:?} of its owners"));
        }
        let partition = |row: &[Cell]| row.get(cells::columns(false).len()).cloned();
        let is_written = |rows: &Rows, lost: &[Cell]| rows.iter().any(|row| partition(row) == partition(lost));
        let is_displaced = |lost: &Vec<Cell>| match mode {
            ChangeMode::Append => false,
            ChangeMode::ReplacePartitions => is_written(&own, lost) && (is_rollback || !is_written(&own_before, lost)),
            ChangeMode::Upsert => after.iter().any(|row| beats(row, lost, 0)),
        };
        let lost = without(&theirs_before, &theirs).into_iter().find(|row| !is_displaced(row));
        lost.map(|row| format!("has lost {row:?} of its owners"))
    }

    /// Each partition of a followed table must be as the source had it once, with no job half done, and never go back in time.
    fn partition_that_differs(
        &mut self,
        target: &TableName,
        expected: &Expectation,
        table: &Metadata,
        rows: &[Vec<Cell>],
        source: &Source,
    ) -> Option<String> {
        let versions: Vec<Rows> = (0..source.versions().len()).map(|at| expected.contents(source, at).rows).collect();
        let rivals = if expected.is_upsert() { self.of_owners(target).to_vec() } else { Vec::new() };
        let column = table.columns.iter().position(|column| column == "part");
        for part in source.versions().iter().flatten().map(|file| file.part).collect::<BTreeSet<_>>() {
            let within = |rows: &[Vec<Cell>]| -> Rows {
                rows.iter()
                    .filter(|row| column.is_none_or(|at| row[at] == part.map(cells::part_name)))
                    .cloned()
                    .collect()
            };
            let key = (table.uuid.to_string(), expected.dataset.clone(), part);
            let (held, is_rollback) = &table.history.held;
            let now = within(rows);
            let is_held = held.contains(&cells::partition(part));
            match self.held.remove(&key).filter(|_| is_held && !is_rollback) {
                Some(before) if before != now => {
                    return Some(format!("changes partition {part:?}, which was rolled back"));
                }
                // A rollback may go back in time, and out of the table.
                _ if is_held => {
                    self.shown.remove(&key);
                    self.held.insert(key.clone(), now.clone());
                }
                _ => {}
            }
            let since = self.shown.get(&key).copied();
            if since.is_none() && now.is_empty() {
                continue;
            }
            let is_shown = |version: &usize| {
                let then = within(&versions[*version]);
                let has_lost = |row: &Vec<Cell>| rivals.iter().any(|rival| beats(rival, row, 1));
                !source.was_busy(*version, part)
                    && without(&now, &then).is_empty()
                    && without(&then, &now).iter().all(has_lost)
            };
            let Some(version) = (since.unwrap_or(0)..versions.len()).find(is_shown) else {
                let (count, dataset) = (now.len(), &expected.dataset);
                return Some(format!(
                    "shows {count} rows in partition {part:?}, which {dataset} has not had since version {since:?}"
                ));
            };
            self.shown.insert(key, version);
        }
        None
    }
}

/// Why a table is not what the `planned` version of its source becomes by any of the `expected` recipes.
fn differs(
    expected: &[Expectation],
    table: &Metadata,
    rows: &[Vec<Cell>],
    planned: Option<(&Source, usize)>,
) -> Option<String> {
    let dataset = &expected.first()?.dataset;
    let Some((source, version)) = planned else {
        return Some(format!("was planned for a version that {dataset} never had"));
    };
    let must: Vec<_> = expected.iter().map(|one| one.contents(source, version)).collect();
    if must.iter().any(|must| must.columns == table.columns && must.rows == rows) {
        return None;
    }
    let counts: Vec<usize> = must.iter().map(|must| must.rows.len()).collect();
    Some(format!(
        "has {} rows that are not the transformed ones of {dataset}, of which there are {counts:?}",
        rows.len()
    ))
}
