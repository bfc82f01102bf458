//! The world outside of the nodes: sources, an object store, a catalog, and whoever watches them.
//!
//! In: tables, changes, faults, weather. Out: what a reader sees, what happened, what must never happen. Holds: [`World`], a
//! handle. Outlives nodes. Not here: calls on behalf of nodes (`plane`).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use skein_model::connection::{Connection, Connections, HiveFiles, IcebergTarget};
use skein_model::ids::{ConnectionName, TableName, TableUuid};
use skein_model::inspection::Inspection;
use tokio::time::sleep;

use super::data::recipe::{Contents, Recipe};
use super::data::{LAKE, LEGACY};
use super::faults::fault::{Call, Effect, Fault, Hold};
use super::faults::outage::Outage;
use super::faults::weather::Storm;
use super::operations::owners::{self, ForeignCommit};
use super::operations::rounds;
use super::state::expectations::{Arrival, Expectation};
use super::state::hosts::HostTrouble;
use super::state::outside::{Happening, Seen};
use super::state::source::{Change, Source};
use super::state::store::{Metadata, Object};
use super::state::{Ambush, Inner, Name};

/// A hanging call continues within this time after its mount works again.
const HANG_POLL: Duration = Duration::from_millis(200);

/// The connections of a scripted world, for a node's configuration.
#[must_use]
pub fn connections() -> Connections {
    let legacy = HiveFiles::at("/legacy");
    let lake =
        IcebergTarget { scratch: Some("/scratch".to_owned()), ..IcebergTarget::sqlite("/lake/catalog.db", "/lake") };
    Connections::from([
        (ConnectionName::from(LEGACY), Connection::HiveFiles(legacy)),
        (ConnectionName::from(LAKE), Connection::Iceberg(lake)),
    ])
}

/// How batches of a dataset are bad for whoever runs them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Poison {
    /// They panic.
    Panics,
    /// They take their machine down: see [`World::take_kills`].
    KillsNode,
}

/// The world outside of the nodes. Clones are the same world.
#[derive(Debug, Clone)]
pub struct World(Arc<Mutex<Inner>>);

fn in_lake(target: &TableName) -> Name {
    (ConnectionName::from(LAKE), target.clone())
}

/// The name of a target, which a cut-over may have changed.
fn present_name(inner: &Inner, target: &TableName) -> Name {
    in_lake(inner.entries.moved.get(target).unwrap_or(target))
}

/// What is set up, and what goes wrong.
impl World {
    /// An empty world; how long calls take, and when it storms, follows from `seed`. Its time begins when it is first
    /// looked at.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self(Arc::new(Mutex::new(Inner::new(seed))))
    }

    /// Adds a table of so many files, each with these numbers. Files claim to be large, so that each is a batch.
    pub fn add_table(&self, table: &TableName, files: &[Vec<u64>]) {
        self.add_partitioned(table, files, 0);
    }

    /// Makes a table small enough to run beside a node's slots.
    pub fn make_small(&self, table: &TableName) {
        self.lock().sources.get_mut(table).expect("the table was added").make_small();
    }

    /// Adds a table whose files lie in so many partitions, in turn. Partitions stay apart when duplicates are dropped.
    pub fn add_partitioned(&self, table: &TableName, files: &[Vec<u64>], partitions: u32) {
        self.lock().sources.insert(table.clone(), Source::new(files, partitions));
    }

    /// From now on staged files have at most so many rows.
    pub fn rows_per_file(&self, rows: usize) {
        self.lock().rows_per_file = rows.max(1);
    }

    /// From now on, each reading of the source reports these changes in its first column.
    pub fn misread(&self, table: &TableName, reading: &skein_model::evidence::ColumnReading) {
        self.lock().losses.insert(table.clone(), reading.omissions("id").into_iter().collect());
    }

    /// Makes a source one whose types must be inferred from its rows, in batches if it is large.
    pub fn make_undescribed(&self, table: &TableName) {
        self.lock().sources.get_mut(table).expect("the table was added").needs_inference = true;
    }

    /// From now on `amend` changes every inspection of a source, for example to add what real files would show.
    pub fn amend_inspections(&self, table: &TableName, amend: fn(&mut Inspection)) {
        self.lock().amendments.insert(table.clone(), amend);
    }

    /// From now on the agent can scan a source. Its sample has no rows, so it can mend only what a plan shows.
    pub fn allow_scans(&self) {
        self.lock().allows_scans = true;
    }

    /// From now on the catalog chooses the locations of tables, and registers nothing under a free name.
    pub fn place_tables(&self) {
        self.lock().places_tables = true;
    }

    /// Sets whether the catalog describes other tables to its readers than the metadata files do.
    pub fn misreport_tables(&self, misreports: bool) {
        self.lock().misreports = misreports;
    }

    /// Changes a source, as somebody else would; whether that did anything.
    pub fn change(&self, table: &TableName, change: &Change) -> bool {
        let mut inner = self.lock();
        let by = inner.by(None);
        let changed = inner.sources.get_mut(table).is_some_and(|source| source.change(change));
        if changed {
            inner.faults.count(change.name());
            inner.record.source_changed(by, table, change.name());
        }
        changed
    }

    /// Puts all rows back that a source has lost.
    pub fn restore_rows(&self, table: &TableName) {
        let rows = self.lock().sources.get(table).map(Source::former_rows).unwrap_or_default();
        if !rows.is_empty() {
            self.grow(table, &rows);
        }
    }

    /// Gives a source the files that it began with.
    pub fn put_back(&self, table: &TableName) {
        self.lock().sources.get_mut(table).expect("the table was added").put_back();
    }

    /// Adds a file to a source, as a late writer would.
    pub fn grow(&self, table: &TableName, values: &[u64]) {
        self.change(table, &Change::Append(values.to_vec()));
    }

    /// Lets something go wrong.
    pub fn fault(&self, fault: Fault) {
        self.lock().faults.add(fault);
    }

    /// Makes a connection unavailable until [`World::heal`].
    pub fn begin_outage(&self, outage: Outage) {
        self.lock().faults.begin_outage(outage);
    }

    /// Lets the weather turn bad for a while.
    pub fn storm(&self, storm: Storm) {
        self.lock().faults.storm(storm);
    }

    /// The next batches of a dataset, so many of them, are bad for whoever runs them.
    pub fn poison(&self, table: &TableName, poison: Poison, times: u32) {
        let (effect, name) = match poison {
            Poison::Panics => (Effect::Panic, "poison-panics"),
            Poison::KillsNode => (Effect::Kill, "poison-kills-node"),
        };
        self.fault(Fault { times, name, ..Fault::once(Call::RunBatch, effect).of(table) });
    }

    /// Machines that have to crash because of what they ran, or that fell into an ambush, since this was asked last.
    #[must_use]
    pub fn take_kills(&self) -> Vec<usize> {
        self.lock().take_kills()
    }

    /// Lies in wait for a machine: at a call, counted from 0 from the first call of the kind `from` on (from now on, if there is
    /// none), before it does anything or after it did everything. The machine is named by [`World::take_kills`], and the
    /// call waits for some milliseconds, so that the machine can be stopped right there.
    pub fn ambush(&self, from: Option<Call>, at: Option<(usize, bool)>) {
        self.lock().ambush = Some(Ambush { from, at, calls: Vec::new() });
    }

    /// The calls since the ambush was laid, each with its machine where that is known.
    #[must_use]
    pub fn ambushed_calls(&self) -> Vec<(Call, Option<usize>)> {
        self.lock().ambush.as_ref().map(|ambush| ambush.calls.clone()).unwrap_or_default()
    }

    /// Lets everything go well from now on. What is late still comes.
    pub fn heal(&self) {
        self.lock().faults.heal();
    }

    /// Holds the calls of this kind for one table until it is released.
    #[must_use]
    pub fn hold(&self, call: Call, table: Option<&TableName>) -> Hold {
        let (hold, fault) = Hold::of(call, table);
        self.fault(fault);
        hold
    }

    /// Lets all changes of the catalog happen that are under way; how many did change something.
    pub fn deliver(&self) -> usize {
        self.lock().deliver(|_| true)
    }

    /// Lets the changes of the catalog happen whose time has come.
    pub fn settle(&self) {
        let mut inner = self.lock();
        let now = inner.now();
        inner.settle(now);
    }

    /// The world's time, since its beginning.
    #[must_use]
    pub fn now(&self) -> Duration {
        self.lock().now()
    }

    /// Time goes on from where it was, by the clock of the runtime that looks at it next: for worlds whose nodes start again
    /// in a new runtime, the time of which begins anew.
    pub fn go_on(&self) {
        self.lock().go_on();
    }

    /// From now on calls take up to so long (at least a microsecond), while nothing makes them slow.
    pub fn take_up_to(&self, longest: Duration) {
        self.lock().longest_call_micros = u64::try_from(longest.as_micros()).unwrap_or(u64::MAX).max(1);
    }

    /// Puts a table of somebody else under a name, or another version of the one that stands there.
    pub fn point(&self, target: &TableName, uuid: TableUuid, location: &str) {
        let mut inner = self.lock();
        inner.store.put(location, Object::Metadata(Box::new(Metadata::foreign(uuid, location))));
        inner.catalog.insert(in_lake(target), location.to_owned());
    }

    /// Creates a table that migrations may change. Its files have these numbers, and are in so many partitions in turn.
    pub fn add_existing(&self, target: &TableName, uuid: TableUuid, files: &[Vec<u64>], partitions: u32) {
        owners::create(&mut self.lock(), &in_lake(target), uuid, files, partitions);
    }

    /// Commits to a published table as its owners would; whether that did anything.
    pub fn commit(&self, target: &TableName, commit: ForeignCommit) -> bool {
        let mut inner = self.lock();
        let name = present_name(&inner, target);
        let is_done = owners::commit(&mut inner, &name, commit).is_some();
        if is_done {
            inner.faults.count(commit.name());
        }
        is_done
    }

    /// Renames a table in the catalog, and leaves its files where they are.
    pub fn rename(&self, from: &TableName, to: &TableName) {
        let mut inner = self.lock();
        let location = inner.catalog.remove(&in_lake(from)).expect("the table exists");
        inner.catalog.insert(in_lake(to), location);
        inner.entries.renamed_by_owners.push(in_lake(to));
        // As after the rename of a cut-over, nothing could keep a late registration from the freed name.
        inner.forget_late(&in_lake(from));
        inner.faults.count("table-renamed");
        inner.note(None, &format!("{from} is renamed to {to}"));
    }

    /// Flips a bit in a published data file, and leaves its length, time and version; whether the table had such a file.
    pub fn rot(&self, target: &TableName) -> bool {
        let mut inner = self.lock();
        let is_done = rounds::rot(&mut inner, &in_lake(target)).is_some();
        if is_done {
            inner.faults.count("target-bit-rot");
        }
        is_done
    }

    /// The rotten files that tables had when they were handed over.
    #[must_use]
    pub fn handed_over_rotten(&self) -> BTreeSet<String> {
        self.lock().store.handed_over_rotten.clone()
    }

    /// From now on each publication under this name must show what the recipe makes of the planned version of the dataset;
    /// with several recipes for one name and dataset, what one of them makes.
    pub fn expect(&self, target: &TableName, dataset: &TableName, recipe: Recipe) {
        self.expect_as(Arrival::Alone, target, dataset, recipe);
    }

    /// The same for a table whose rules change.
    pub fn expect_from_now(&self, target: &TableName, dataset: &TableName, recipe: Recipe) {
        self.lock().record.expectations.forget(target);
        self.expect(target, dataset, recipe);
    }

    /// The same of a dataset that may share its target with other datasets, or with the rows of the table's owners.
    pub fn expect_as(&self, arrival: Arrival, target: &TableName, dataset: &TableName, recipe: Recipe) {
        self.lock().record.expectations.add(target, Expectation { dataset: dataset.clone(), recipe, arrival });
    }

    /// Several ledgers may load sources without repeated rows into this table, so no commit may leave a row there twice.
    pub fn expect_several_ledgers(&self, target: &TableName) {
        self.lock().record.expectations.of_several_ledgers.insert(target.clone());
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What can be seen.
impl World {
    /// A target as a reader gets it now; nothing if no table stands under the name.
    #[must_use]
    pub fn read(&self, target: &TableName) -> Option<Seen> {
        self.settle();
        let inner = self.lock();
        let location = inner.catalog.get(&present_name(&inner, target))?;
        let table = inner.store.metadata(location)?;
        Some(Seen {
            uuid: table.uuid.to_string(),
            location: location.clone(),
            tombstone: table.tombstone,
            columns: table.columns.clone(),
            rows: inner.store.rows_of(table),
        })
    }

    /// Whether a target, and its table of rejects if it has one, show the newest versions of its sources.
    #[must_use]
    pub fn is_in_step(&self, target: &TableName) -> bool {
        let rejects = TableName::new(target.database.clone(), format!("{}_rejects", target.table));
        let rejected = self.read(&rejects).map(|seen| seen.rows).unwrap_or_default();
        let Some(Seen { rows, .. }) = self.read(target) else { return false };
        let inner = self.lock();
        inner.record.expectations.in_step(target, &rows, &inner.sources) == (rows, rejected)
    }

    /// Whether an existing table has exactly the rows that its owners have written.
    #[must_use]
    pub fn is_as_its_owners_wrote_it(&self, target: &TableName) -> bool {
        self.read(target).is_some_and(|seen| seen.rows == self.lock().record.expectations.of_owners(target))
    }

    /// Whether a source has its backup name, and whether its target has the source's first.
    #[must_use]
    pub fn renames(&self, dataset: &TableName, target: &TableName) -> (bool, bool) {
        let inner = self.lock();
        (inner.entries.present_name(dataset) != *dataset, inner.entries.moved.contains_key(target))
    }

    /// The numbers that a reader of the target sees, sorted; nothing if there is no table (or a tombstone).
    #[must_use]
    pub fn visible(&self, target: &TableName) -> Option<Vec<u64>> {
        let seen = self.read(target).filter(|seen| !seen.tombstone)?;
        let id = seen.columns.iter().position(|column| column == "id");
        let number = |row: &Vec<Option<String>>| row.get(id?)?.as_ref()?.parse::<u64>().ok();
        let mut values: Vec<u64> = seen.rows.iter().filter_map(number).collect();
        values.sort_unstable();
        Some(values)
    }

    /// What stands under a target's name.
    #[must_use]
    pub fn points_at(&self, target: &TableName) -> Option<String> {
        self.lock().catalog.get(&in_lake(target)).cloned()
    }

    /// The tags of the table under a name.
    #[must_use]
    pub fn tags(&self, target: &TableName) -> Vec<String> {
        let inner = self.lock();
        let table = inner.table(&(LAKE.into(), target.clone()));
        table.into_iter().flat_map(|table| table.history.tags.keys().cloned()).collect()
    }

    /// Every object that a reader of the target may read, its metadata file among them.
    #[must_use]
    pub fn reachable(&self, target: &TableName) -> BTreeSet<String> {
        let inner = self.lock();
        inner.reachable(&present_name(&inner, target))
    }

    /// Protects a table's present files from collections, as the engine does, because its ledger goes back to a backup.
    pub fn expect_forgotten_rounds(&self, target: &TableName) {
        let files = self.reachable(target);
        self.lock().store.forgotten.extend(files);
    }

    /// The numbers of a source, sorted.
    #[must_use]
    pub fn source(&self, table: &TableName) -> Vec<u64> {
        let inner = self.lock();
        let files = inner.sources.get(table).and_then(Source::files).unwrap_or_default();
        let mut values: Vec<u64> = files.iter().flat_map(|one| one.values.clone()).collect();
        values.sort_unstable();
        values
    }

    /// What the recipe makes of a dataset's newest version; rows sorted.
    #[must_use]
    pub fn transformed(&self, dataset: &TableName, recipe: &Recipe) -> Option<Contents> {
        let inner = self.lock();
        let source = inner.sources.get(dataset)?;
        let (columns, rows) = source.rows(source.versions().len().checked_sub(1)?);
        Some(recipe.apply(&columns, &rows))
    }

    /// How many versions a dataset has had.
    #[must_use]
    pub fn versions(&self, dataset: &TableName) -> usize {
        self.lock().sources.get(dataset).map_or(0, |source| source.versions().len())
    }

    /// How often a call was made.
    #[must_use]
    pub fn calls(&self, call: Call) -> u64 {
        self.lock().calls(call)
    }

    /// Locations of everything in the object store.
    #[must_use]
    pub fn objects(&self) -> Vec<String> {
        self.lock().store.locations()
    }

    /// Every call so far with its time and outcome.
    #[must_use]
    pub fn trace(&self) -> Vec<String> {
        self.lock().trace().to_vec()
    }

    /// Every change so far, as somebody outside would have seen it.
    #[must_use]
    pub fn happenings(&self) -> Vec<Happening> {
        self.lock().record.happenings().to_vec()
    }

    /// The changes from this place of the log on.
    #[must_use]
    pub fn happenings_since(&self, place: usize) -> Vec<Happening> {
        self.lock().record.happenings().get(place..).unwrap_or_default().to_vec()
    }

    /// What a node did and must never do.
    #[must_use]
    pub fn violations(&self) -> Vec<String> {
        self.lock().record.violations().to_vec()
    }

    /// How often each kind of thing went wrong, counted when it took effect.
    #[must_use]
    pub fn inflicted(&self) -> BTreeMap<&'static str, u64> {
        self.lock().faults.inflicted().clone()
    }

    /// How often situations came up that a run over many seeds should see.
    #[must_use]
    pub fn marks(&self) -> BTreeMap<&'static str, u64> {
        self.lock().record.marks().clone()
    }

    /// How long the next call takes.
    pub(super) fn duration(&self) -> Duration {
        self.lock().duration()
    }
}

impl World {
    /// Gives a machine a trouble, until [`World::heal_host`].
    pub fn trouble_host(&self, machine: usize, trouble: HostTrouble) {
        self.lock().hosts.troubles.insert(machine, trouble);
    }

    /// Makes a machine like the others again.
    pub fn heal_host(&self, machine: usize) {
        self.lock().hosts.troubles.remove(&machine);
    }

    /// Copies all sources as they are now, for hosts that will see old data.
    pub fn copy_sources(&self) {
        let mut inner = self.lock();
        inner.hosts.copied_sources = inner.sources.clone();
    }

    /// The number of calls with which a machine has tried to change the lake.
    #[must_use]
    pub fn writes_of(&self, machine: usize) -> u64 {
        self.lock().hosts.writes.get(&machine).copied().unwrap_or_default()
    }

    pub(super) async fn wait_for_mounts(&self, machine: Option<usize>) {
        while self.lock().hosts.trouble(machine) == Some(HostTrouble::MountsHang) {
            sleep(HANG_POLL).await;
        }
    }
}
