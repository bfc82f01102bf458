//! The one who watches: fed with every applied entry, it says what is not as it should be.
//!
//! In: entries with their answers, in order, and the state right after each. Out: [`Violation`]s. Holds: each migration as the
//! last entry left it, what earlier requests were answered, who waits. An entry costs what it touched; [`Watch::whole`] costs
//! everything. Not here: the sentences themselves; folding (`follower`).

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use skein_ledger::audit::Head;
use skein_ledger::entry::{Answer, Entry};
use skein_ledger::fold::Proposal;
use skein_ledger::migration::Migration;
use skein_ledger::state::State;
use skein_model::hash::Hash256;
use skein_model::ids::{Generation, MigrationId, PolicyName};
use skein_model::problem::Code;

use super::list::{APPLIED_ONCE, CHANGES_AUDITED, KEYS_HONOURED, steps, wholes};
use super::protected::ProtectedTables;
use super::rules::audit::{Audited, changes_are_audited};
use super::rules::protection::{self, SOURCES_PROTECTED};
use super::rules::requests::{Applied, Keyed, keys_are_honoured};
use super::rules::whole::Whole;
use super::step::{AppliedChange, Fleet, is_about_nodes, named};
use super::view::{MigrationView, Seen};
use super::waiting::Waiting;
use super::{Verdict, Violation, ensure};

/// Answers to requests with a key that are remembered: as many as the ledger does.
const ANSWERS_KEPT: usize = 1000;
/// Sessions of proposers whose numbers are remembered.
const SESSIONS_KEPT: usize = 4096;

/// Checks entries as they are applied.
#[derive(Debug, Clone, Default)]
pub struct Watch {
    index: u64,
    /// Boxed: a tree keeps a third of its room free.
    known: BTreeMap<MigrationId, Box<MigrationView>>,
    fleet: Fleet,
    generations: BTreeMap<PolicyName, Generation>,
    /// The policies with a pending version.
    pending: BTreeSet<PolicyName>,
    protected: ProtectedTables,
    answers: BTreeMap<String, (Hash256, Answer)>,
    /// Keys, the oldest first.
    keys: VecDeque<String>,
    proposals: BTreeMap<u64, Applied>,
    /// The newest record of the audit log.
    audited: Head,
    waiting: Waiting,
}

impl Watch {
    /// Begins with a state; what was before it is not known.
    #[must_use]
    pub fn from_state(index: u64, state: &State) -> Self {
        let mut watch = Self::default();
        watch.take(index, state);
        watch
    }

    /// The index of the last entry.
    #[must_use]
    pub fn index(&self) -> u64 {
        self.index
    }

    /// Looks at an entry that was applied; `state` is as it was right after that.
    pub fn feed(&mut self, index: u64, proposal: &Proposal<Entry>, answer: &Answer, state: &State) -> Vec<Violation> {
        let mut found = Found { index, violations: Vec::new() };
        found.note(APPLIED_ONCE, None, self.in_order(index, proposal));
        self.index = index;
        let about_nodes = is_about_nodes(&proposal.entry);
        let fleet_before = about_nodes.then(|| std::mem::replace(&mut self.fleet, fleet_of(state)));
        if let Entry::SessionOpened { node, .. } = &proposal.entry {
            self.waiting.starts_anew(*node);
        }
        let touched = self.touched(&proposal.entry, answer, state);
        self.keyed(proposal, answer, &mut found);
        self.audited(index, proposal, answer, state, &mut found);
        self.stopped_readers(index, &proposal.entry, state, &touched, &mut found);
        self.renewed_purges(&proposal.entry, state, &touched);
        for id in touched {
            match state.migration(id) {
                Some(migration) => {
                    self.step(index, proposal, answer, (state, fleet_before.as_ref()), migration, &mut found)
                }
                None if self.known.contains_key(&id) => {
                    found.note("submits-survive", Some(id), Err("it is gone".to_owned()));
                }
                None => {}
            }
        }
        if let Entry::PolicyApplied { policy, .. } = &proposal.entry
            && let Some(record) = state.policies().get(&policy.name)
        {
            self.generations.insert(policy.name.clone(), record.generation);
            self.waiting.recount(index, state, &policy.name);
            if record.pending().is_some() {
                self.pending.insert(policy.name.clone());
            } else {
                self.pending.remove(&policy.name);
            }
        }
        if is_decision(&proposal.entry) {
            for name in self.pending.iter().filter(|name| !has_pending_version(state, name)) {
                self.waiting.recount(index, state, name);
            }
            self.pending.retain(|name| has_pending_version(state, name));
        }
        if let Entry::TablesFound { policy, .. } = &proposal.entry {
            self.waiting.recount(index, state, policy);
        }
        found.violations
    }

    /// A new version or a publication ends the problem of an earlier copy's purge without naming that copy.
    fn renewed_purges(&mut self, entry: &Entry, state: &State, named: &[MigrationId]) {
        if !matches!(entry, Entry::PolicyApplied { .. } | Entry::Committed { .. }) {
            return;
        }
        let copies = named.iter().filter_map(|id| state.migration(*id)).flat_map(|table| state.earlier_copies(table));
        for copy in copies.filter(|copy| copy.problem.is_none()) {
            if let Some(known) = self.known.get_mut(&copy.id) {
                known.problem.take_if(|code| *code == Code::ClearValuesRemain);
            }
        }
    }

    /// Follows the plans that an entry has stopped without naming them, because it protects their sources.
    fn stopped_readers(&mut self, index: u64, entry: &Entry, state: &State, named: &[MigrationId], found: &mut Found) {
        let known = self.protected.count();
        // The entries of jobs can only move the protections of their own tables.
        let suspected: Vec<usize> = if named.is_empty() || is_decision(entry) || names_sources(entry) {
            (0..known).collect()
        } else {
            let plans = named.iter().filter_map(|id| state.migration(*id)?.plan.as_ref());
            let tables = plans.flat_map(|plan| &plan.source).flat_map(|source| &source.tables);
            tables.flat_map(|table| self.protected.named(&table.dataset)).collect()
        };
        if !self.protected.follow(state, suspected) && !matches!(entry, Entry::SourcesFound(_)) {
            return;
        }
        let are_kept = self.protected.count() >= known;
        found.note(SOURCES_PROTECTED, None, ensure(are_kept, || "a protection is gone".to_owned()));
        for migration in self.protected.changed_migrations(state) {
            let id = &migration.id;
            let is_unnamed_reader = migration.review.is_some() && named.binary_search(id).is_err();
            let Some(before) = self.known.get(id).filter(|_| is_unnamed_reader) else { continue };
            let after = MigrationView::of(migration);
            if **before != after {
                found.note(SOURCES_PROTECTED, Some(*id), protection::is_only_stopped(before, &after));
                self.waiting.moved((index, state), *id, Some(before.as_ref()), &after);
                self.known.insert(*id, Box::new(after));
            }
        }
    }

    fn in_order(&mut self, index: u64, proposal: &Proposal<Entry>) -> Verdict {
        ensure(index == self.index + 1, || format!("entry {index} was applied after entry {}", self.index))?;
        if self.proposals.len() >= SESSIONS_KEPT && !self.proposals.contains_key(&proposal.session) {
            self.proposals.pop_first();
        }
        self.proposals.entry(proposal.session).or_default().once(proposal.session, proposal.sequence)
    }

    /// The migrations that an entry may have changed.
    fn touched(&self, entry: &Entry, answer: &Answer, state: &State) -> Vec<MigrationId> {
        if is_about_nodes(entry) {
            let changed = |id: &MigrationId, migration: &Migration| match self.known.get(id) {
                None => true,
                Some(known) => {
                    (known.owner, known.epoch, known.phase) != (migration.owner, migration.epoch, migration.step())
                        || known.runs()
                }
            };
            let owned = |migration: &Migration| match entry {
                Entry::SessionOpened { node, .. } => migration.owner == *node,
                _ => false,
            };
            let all = state.migrations().iter();
            return all.filter(|(id, one)| owned(one) || changed(id, one)).map(|(id, _)| *id).collect();
        }
        let mut ids = match (entry, answer) {
            (
                Entry::PolicyApplied { .. } | Entry::TablesFound { .. },
                Answer::PolicyApplied { created, superseded, kept, .. },
            ) => [created.as_slice(), superseded, kept].concat(),
            (entry, _) => named(entry),
        };
        if is_decision(entry) {
            for name in self.pending.iter().filter(|name| !has_pending_version(state, name)) {
                ids.extend(state.policies().get(name).into_iter().flat_map(|record| &record.migrations));
            }
        }
        ids.sort_unstable();
        ids.dedup();
        ids
    }

    fn keyed(&mut self, proposal: &Proposal<Entry>, answer: &Answer, found: &mut Found) {
        let Entry::PolicyApplied { key: Some(key), .. } = &proposal.entry else { return };
        let created = match answer {
            Answer::PolicyApplied { created, .. } => created.as_slice(),
            _ => &[],
        };
        let changed = created.iter().any(|id| !self.known.contains_key(id));
        let earlier = self.answers.get(&key.key);
        let keyed = Keyed { key: &key.key, document: key.document, earlier, answer, changed };
        found.note(KEYS_HONOURED, None, keys_are_honoured(&keyed));
        if matches!(answer, Answer::Refused(_)) || earlier.is_some() {
            return;
        }
        self.answers.insert(key.key.clone(), (key.document, answer.clone()));
        self.keys.push_back(key.key.clone());
        if self.keys.len() > ANSWERS_KEPT
            && let Some(oldest) = self.keys.pop_front()
        {
            self.answers.remove(&oldest);
        }
    }

    fn audited(&mut self, index: u64, proposal: &Proposal<Entry>, answer: &Answer, state: &State, found: &mut Found) {
        let new_generation = match &proposal.entry {
            Entry::PolicyApplied { policy, .. } => {
                state.policies().get(&policy.name).map(|record| record.generation)
                    > self.generations.get(&policy.name).copied()
            }
            _ => false,
        };
        let (before, recent) = (self.audited, state.audit().recent());
        let new = recent.iter().rev().take_while(|record| record.sequence > before.sequence).count();
        let records = &recent[recent.len() - new..];
        let after = state.audit().head();
        let audited = Audited { index, proposal, answer, new_generation, state, before, records, after };
        found.note(CHANGES_AUDITED, None, changes_are_audited(&audited));
        self.audited = after;
    }

    fn step(
        &mut self,
        index: u64,
        proposal: &Proposal<Entry>,
        answer: &Answer,
        (state, fleet_before): (&State, Option<&Fleet>),
        migration: &Migration,
        found: &mut Found,
    ) {
        let (id, after) = (migration.id, MigrationView::of(migration));
        let before = self.known.get(&id).map(Box::as_ref);
        let lines = migration.history.iter().rev().take_while(|line| line.index == index).count();
        let (mut unmet, mut passed_by, mut inverted) = (Vec::new(), 0, 0);
        if let (Entry::BatchStarted { .. }, Some(before)) = (&proposal.entry, before)
            && before != &after
        {
            unmet = self.waiting.unmet(state, id, before);
            passed_by = self.waiting.passed_by(state, &proposal.entry, before, proposal.at_millis);
            let slots = self.fleet.get(&before.owner).map_or(0, |owner| owner.slots);
            inverted = self.waiting.inverted(state, &proposal.entry, (before, slots), proposal.at_millis);
        }
        let had_pending_version = self.pending.contains(&after.policy);
        let step = AppliedChange {
            index,
            at_millis: proposal.at_millis,
            actor: &proposal.actor,
            entry: &proposal.entry,
            answer,
            id,
            before,
            after: &after,
            told: &migration.history[migration.history.len() - lines..],
            fleet_before: fleet_before.unwrap_or(&self.fleet),
            fleet: &self.fleet,
            unmet: &unmet,
            passed_by,
            inverted,
            lacks_documents: state.lacks_essential_documents(migration),
            had_pending_version,
            decides_version: had_pending_version
                && is_decision(&proposal.entry)
                && !has_pending_version(state, &after.policy),
            // The history of versions came with that format.
            must_spare_tables: state.record_of(migration).is_some_and(|record| !record.versions.is_empty())
                && match proposal.entry {
                    Entry::PolicyApplied { .. } => has_pending_version(state, &after.policy),
                    Entry::VersionDecided { approve, .. } => !approve,
                    _ => false,
                },
        };
        for (name, check) in steps() {
            found.note(name, Some(id), check(&step));
        }
        found.note(SOURCES_PROTECTED, Some(id), protection::source_is_protected(state, &self.protected, migration));
        self.waiting.moved((index, state), id, before, &after);
        self.known.insert(id, Box::new(after));
    }

    /// Looks at everything.
    #[must_use]
    pub fn whole(&self, state: &State) -> Vec<Violation> {
        let mut found = Found { index: self.index, violations: Vec::new() };
        let whole = Whole { state, known: &self.known, generations: &self.generations };
        for (name, check) in wholes() {
            found.note(name, None, check(&whole));
        }
        found.violations
    }

    /// Goes on with a state that came without its entries, as from a snapshot. What only grows has not shrunk meanwhile.
    pub fn rebase(&mut self, index: u64, state: &State) -> Vec<Violation> {
        let mut found = Found { index, violations: Vec::new() };
        found.note(
            APPLIED_ONCE,
            None,
            ensure(index >= self.index, || format!("after entry {} came a state of entry {index}", self.index)),
        );
        let whole = Whole { state, known: &self.known, generations: &self.generations };
        found.note("submits-survive", None, super::rules::whole::submits_survive(&whole));
        for (id, known) in &self.known {
            let Some(migration) = state.migration(*id) else { continue };
            let grows = (migration.run, migration.epoch) >= (known.run, known.epoch) && migration.epoch >= known.epoch;
            found.note(
                "epochs-grow",
                Some(*id),
                ensure(grows, || {
                    let (run, epoch) = (known.run, known.epoch);
                    format!(
                        "it was at run {run}, epoch {epoch}, and is at run {}, epoch {}",
                        migration.run, migration.epoch
                    )
                }),
            );
        }
        let (before, after) = (self.audited.sequence, state.audit().head().sequence);
        found.note(
            CHANGES_AUDITED,
            None,
            ensure(after >= before, || format!("the log was at record {before}, and is at {after}")),
        );
        self.take(index, state);
        found.violations
    }

    fn take(&mut self, index: u64, state: &State) {
        self.index = index;
        self.audited = state.audit().head();
        self.known =
            state.migrations().iter().map(|(id, migration)| (*id, Box::new(MigrationView::of(migration)))).collect();
        self.protected = ProtectedTables::of(state);
        self.fleet = fleet_of(state);
        self.waiting = Waiting::default();
        self.pending = state.policies().keys().filter(|name| has_pending_version(state, name)).cloned().collect();
        for (name, record) in state.policies() {
            self.generations.insert(name.clone(), record.generation);
            self.waiting.recount(index, state, name);
        }
    }
}

fn is_decision(entry: &Entry) -> bool {
    matches!(entry, Entry::Approved { .. } | Entry::Rejected { .. } | Entry::VersionDecided { .. })
}

fn names_sources(entry: &Entry) -> bool {
    matches!(entry, Entry::SourcesFound(_) | Entry::MasksInherited(_) | Entry::PolicyApplied { .. })
}

fn has_pending_version(state: &State, policy: &PolicyName) -> bool {
    state.policies().get(policy).is_some_and(|record| record.pending().is_some())
}

fn fleet_of(state: &State) -> Fleet {
    state.members().iter().map(|(node, member)| (*node, Seen::of(member))).collect()
}

/// What was found at an entry.
struct Found {
    index: u64,
    violations: Vec<Violation>,
}

impl Found {
    fn note(&mut self, invariant: &'static str, migration: Option<MigrationId>, verdict: Verdict) {
        if let Err(why) = verdict {
            self.violations.push(Violation { invariant, index: Some(self.index), migration, why });
        }
    }
}
