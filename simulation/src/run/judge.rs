//! What must be true of a seed in the end, and what came up in it.
//!
//! In: the course, when it is over. Out: failures, counts, marks. Holds: which checks there are. Not here: the invariants
//! (`skein_invariants`), the auditor's rules.

use std::collections::{BTreeMap, BTreeSet};

use futures::FutureExt;
use skein_invariants::{check_world, end};
use skein_ledger::migration::history::HistoryEvent;
use skein_ledger::tasks::Comparison;
use skein_ledger::{Migration, Phase, State};
use skein_model::ids::TableName;
use skein_model::pages;
use skein_testing::scripted::{Arrival, Call, What};

use super::course::Course;
use super::inflict::is_strange;
use super::{survey, warnings};
use crate::machine::Machine;
use crate::marks::of_history;
use crate::plan::{PolicyPlan, TablePlan};

impl Course {
    /// Everything that went wrong, worst first.
    pub(super) fn judge(&mut self) -> Vec<String> {
        self.world.deliver();
        let now = self.now();
        self.outside.look(&self.world, now);
        let mut failures: Vec<String> =
            self.world.violations().into_iter().map(|violation| format!("world: {violation}")).collect();
        failures.extend(self.tape.contradictions());
        failures.extend(self.tape.violations());
        failures.extend(self.outside.finish(now).into_iter().map(|complaint| format!("auditor: {complaint}")));
        failures.extend(self.minds());
        failures.extend(self.targets());
        failures.extend(self.comparisons());
        failures.extend(self.names());
        failures.extend(self.ends());
        failures.extend(self.lineage());
        failures.extend(self.pages());
        failures.extend(self.traffic());
        if self.outside.is_quiet() {
            failures.extend(self.fleet.machines.iter().flat_map(warnings::judge));
            failures
                .extend(self.world.staging_tables().iter().map(|table| format!("no-staging-table-is-left: {table}")));
        }
        failures
    }

    /// What must be true when nothing happens any more.
    fn ends(&self) -> Vec<String> {
        let node = self.fleet.machines.iter().find_map(Machine::node);
        let Some(node) = node.filter(|_| self.outside.is_quiet()) else { return Vec::new() };
        node.read(|state| {
            let found = [
                ("everything-ends", end::everything_ended(state)),
                ("drained-owns-nothing", end::drained_own_nothing(state)),
            ];
            let found = found.into_iter().filter_map(|(name, verdict)| Some(format!("{name}: {}", verdict.err()?)));
            let world = check_world(&survey::view(&self.world, &self.plan, state));
            found.chain(world.into_iter().map(|violation| violation.to_string())).collect()
        })
    }

    /// A data catalog has heard of every published table, or its outbox still has the table.
    fn lineage(&self) -> Vec<String> {
        let Some(node) = self.fleet.machines.iter().find_map(Machine::node) else { return Vec::new() };
        let calls = self.fleet.machines.iter().flat_map(|machine| machine.host.outbound.calls());
        let events: Vec<String> = calls.map(|call| String::from_utf8_lossy(&call.body).into_owned()).collect();
        node.read(|state| {
            let Some(queue) = state.exports().values().next() else { return Vec::new() };
            let is_told = |one: &&Migration| {
                let is_its_end = |event: &String| event.contains("\"COMPLETE\"") && event.contains(&one.id.to_string());
                events.iter().any(is_its_end) || queue.waiting.iter().any(|waiting| waiting.migration == one.id)
            };
            let untold = state.migrations().values().filter(|one| one.is_published() && !is_told(one));
            untold
                .map(|one| format!("lineage: no event tells of {}; the last loss: {:?}", one.target, queue.loss))
                .collect()
        })
    }

    /// Some node has each page of the ledger's documents. This reads the documents, and not the nodes' own tables of links.
    fn pages(&self) -> Vec<String> {
        let nodes: Vec<_> = self.fleet.machines.iter().filter_map(Machine::node).collect();
        let Some(first) = nodes.first().filter(|_| self.outside.is_quiet()) else { return Vec::new() };
        let read = |hash| nodes.iter().find_map(|node| node.ledger().blobs().get_here(hash).now_or_never()?.ok()?);
        let mut documents: Vec<Vec<u8>> = first.read(State::documents).into_iter().filter_map(read).collect();
        let mut seen = BTreeSet::new();
        let mut failures = Vec::new();
        while let Some(document) = documents.pop() {
            for page in pages::named_by(&document).into_iter().filter(|page| seen.insert(*page)) {
                match read(page.hash()) {
                    Some(bytes) => documents.push(bytes),
                    None => failures.push(format!("pages-are-kept: no node has page {}", page.hash().short())),
                }
            }
        }
        failures
    }

    /// Faults may lose counts, but never repeat them. Each scripted batch costs one write.
    fn traffic(&self) -> Option<String> {
        let node = self.fleet.machines.iter().find_map(Machine::node)?;
        let writes = |migration: &Migration| migration.traffic.as_ref().map_or(0, |traffic| traffic.target.writes);
        let recorded: u64 = node.read(|state| state.migrations().values().map(writes).sum());
        let made = self.world.calls(Call::RunBatch);
        (recorded > made).then(|| format!("traffic-counts-once: {recorded} writes are recorded, and {made} were made"))
    }

    /// All machines must have the same state at the same index.
    fn minds(&self) -> Vec<String> {
        let mut digests = Vec::new();
        for node in self.fleet.machines.iter().filter_map(Machine::node) {
            match node.digest() {
                Ok(digest) => digests.push(digest),
                Err(error) => return vec![format!("replicas-agree: machine without a digest: {error}")],
            }
        }
        self.tape.note(0, &format!("digests {digests:?}"));
        end::replicas_agree(&digests).err().into_iter().map(|why| format!("replicas-agree: {why}")).collect()
    }

    /// Readers see the tables of those migrations that are committed, and no others.
    fn targets(&self) -> Vec<String> {
        let Some(node) = self.fleet.machines.iter().find_map(Machine::node) else { return Vec::new() };
        let mut failures = Vec::new();
        for table in self.plan.tables() {
            let committed = |one: &&Migration| one.target == table.target && one.phase == Phase::Committed;
            let at_rest = |one: &Migration| one.target != table.target || one.phase.is_end();
            let (committed, at_rest) = node.read(|state| {
                let all = || state.migrations().values();
                (all().filter(committed).count(), all().all(at_rest))
            });
            if self.world.points_at(&table.target).is_some_and(|location| is_strange(&location)) {
                continue;
            }
            let visible = match table.existing {
                // A published change may have no row.
                Some(_) => committed == 1 || !self.world.is_as_its_owners_wrote_it(&table.target),
                None => self.world.read(&table.target).is_some_and(|seen| !seen.tombstone),
            };
            if at_rest && visible != (committed == 1) {
                failures
                    .push(format!("visible-is-committed: {}: {committed} committed, visible: {visible}", table.target));
            }
        }
        failures
    }

    /// A comparison writes nothing to the lake, and finds a table equal exactly if both recipes give the same rows.
    fn comparisons(&self) -> Vec<String> {
        let Some(node) = self.fleet.machines.iter().find_map(Machine::node) else { return Vec::new() };
        let all: Vec<Migration> =
            node.read(|state| state.migrations().values().filter(|one| one.compares).cloned().collect());
        let mut failures = Vec::new();
        for one in all {
            let is_written =
                |location: &String| !location.starts_with("/scratch/") && location.contains(&one.id.to_string());
            let written = self.world.objects().into_iter().find(is_written);
            failures.extend(written.map(|location| format!("comparisons: {} has written {location}", one.id)));
            let is_disturbed = self.world.happenings().iter().any(|happening| match &happening.what {
                What::SourceChanged { dataset, .. } => *dataset == one.dataset,
                What::Named { target, to: Some(location), .. } => *target == one.target && is_strange(location),
                _ => false,
            });
            let policies = &self.plan.policies;
            let own = policies.iter().find(|policy| policy.name() == one.policy.0).expect("it was submitted");
            let copy = policies.iter().find(|policy| own.compares == Some(policy.number)).expect("it compares one");
            let rows = |policy: &PolicyPlan| self.world.transformed(&one.dataset, &policy.recipe).map(|all| all.rows);
            if let Some(verdict) = &one.compared
                && !is_disturbed
                && (verdict.result == Comparison::Equal) != (rows(own) == rows(copy))
            {
                failures.push(format!("comparisons: {} is wrongly called {}", one.target, verdict.summary));
            }
        }
        failures
    }

    /// The policy and the target of some migrations.
    fn chosen(&self, is_wanted: impl Fn(&Migration) -> bool) -> Vec<(&PolicyPlan, TableName)> {
        let Some(node) = self.fleet.machines.iter().find_map(Machine::node) else { return Vec::new() };
        node.read(|state| {
            let wanted = state.migrations().values().filter(|one| is_wanted(one));
            let policy = |one: &Migration| self.plan.policies.iter().find(|policy| policy.name() == one.policy.0);
            wanted.filter_map(|one| Some((policy(one)?, one.target.clone()))).collect()
        })
    }

    /// Both names of a table are swapped if it is handed over, and neither is if it is not.
    fn names(&self) -> Vec<String> {
        let handed_over = self.chosen(|one| one.handover().is_some());
        let renaming = self.plan.policies.iter().filter(|policy| policy.renames && self.outside.is_quiet());
        let judge = |table: &TablePlan| {
            let is_handed_over = handed_over.iter().any(|(_, target)| *target == table.target);
            let renames = self.world.renames(&table.name, &table.target);
            (renames != (is_handed_over, is_handed_over))
                .then(|| format!("names: {} is handed over: {is_handed_over}; renamed: {renames:?}", table.name))
        };
        renaming.flat_map(|policy| &policy.tables).filter_map(judge).collect()
    }

    /// How often each kind of fault took effect.
    pub(super) fn inflicted(&self) -> BTreeMap<String, u64> {
        let mut all = BTreeMap::new();
        let people = self.people.counts.iter().map(|(wish, times)| (format!("operator: {wish}"), *times));
        let here = self.inflicting.counts().iter().map(|(kind, times)| ((*kind).to_owned(), *times));
        let world = self.world.inflicted().into_iter().map(|(kind, times)| (kind.to_owned(), times));
        let fleet = self.fleet.inflicted().into_iter().map(|(kind, times)| (kind.to_owned(), times));
        for (kind, times) in people.chain(here).chain(world).chain(fleet) {
            *all.entry(kind).or_default() += times;
        }
        all
    }

    /// The situations that came up.
    pub(super) fn marks(&self) -> BTreeMap<String, u64> {
        let mut marks: BTreeMap<String, u64> =
            self.tape.marks().into_iter().map(|(mark, times)| (mark.to_owned(), times)).collect();
        for (mark, times) in self.world.marks() {
            *marks.entry(mark.to_owned()).or_default() += times;
        }
        if let Some(node) = self.fleet.machines.iter().find_map(Machine::node) {
            let of_all = node.read(|state| state.migrations().values().map(of_history).collect::<Vec<_>>());
            for mark in of_all.into_iter().flatten() {
                *marks.entry(mark.to_owned()).or_default() += 1;
            }
        }
        for (policy, _) in self
            .chosen(|one| one.history.iter().any(|item| matches!(item.event(), Some(HistoryEvent::HandedOver { .. }))))
        {
            let kind = match policy.arrival {
                Arrival::Alone => None,
                Arrival::Adopted => Some("adopt"),
                Arrival::Merged => Some("merge"),
                Arrival::Change(mode) => Some(mode.as_str()),
            };
            for kind in kind.into_iter().chain(policy.recipe.rejects_below.map(|_| "rejects")) {
                *marks.entry(format!("handed over: {kind}")).or_default() += 1;
            }
        }
        let mut stats: BTreeMap<&str, u64> = BTreeMap::new();
        for node in self.fleet.machines.iter().filter_map(Machine::node) {
            let counted = node.stats();
            *stats.entry("batch lent").or_default() += counted.batches_lent;
            *stats.entry("batch tried again").or_default() += counted.batch_retries;
            *stats.entry("work given up").or_default() += counted.aborted;
        }
        for (mark, times) in stats.into_iter().filter(|(_, times)| *times > 0) {
            *marks.entry(mark.to_owned()).or_default() += times;
        }
        marks
    }
}
