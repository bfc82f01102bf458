//! Chooses the changed partitions that a round takes. One that is being written or is held blocks all that are tied to it.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::inspection::Inspection;
use skein_model::problem::{Code, Problem};
use skein_model::round::{Fingerprint, Partition, SourceListing};
use skein_model::source::SourceColumn;
use skein_planner::coupling::Coupling;

use super::RoundPlanner;
use super::poll::RunningJobs;
use crate::index::sets::Sets;
use crate::index::sources::can_share_rows;
use crate::index::{Known, differences};

/// The partitions that differ, by whether this round takes them.
#[derive(Debug, Default)]
pub(super) struct Choice {
    pub(super) ready: BTreeMap<Partition, Fingerprint>,
    /// Those that are not ready, and those that must be copied together with one of them.
    pub(super) blocked: BTreeSet<Partition>,
    /// The ready ones, and those that may have to be copied with them.
    pub(super) involved: BTreeSet<Partition>,
    pub(super) postponed: u32,
    /// Whether a blocked partition is more than a held one without rows.
    pub(super) blocks_rewrite: bool,
    /// A changed partition that is tied to the rows of a held one.
    pub(super) tied_to_held: Option<Partition>,
    /// The held partitions with rows, and all that are tied to them.
    pub(super) by_held: BTreeSet<Partition>,
    /// The held partitions that others wait for: those with rows, and those that rows may have moved into or out of.
    pub(super) awaited: BTreeSet<Partition>,
}

/// The ends of the moves between partition specs that may have taken rows into or out of held partitions.
#[derive(Default)]
struct MoveEnds<'a> {
    held: BTreeSet<&'a Partition>,
    others: BTreeSet<&'a Partition>,
}

/// A partition, or a class of partitions.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Link<'a> {
    Partition(&'a Partition),
    Class(Partition),
}

impl RoundPlanner {
    /// `seeds`, and those of `all` that share a data file or a class with one of them.
    pub(super) fn linked<'a>(
        &'a self,
        seeds: impl Iterator<Item = &'a Partition> + Clone,
        all: impl Iterator<Item = &'a Partition> + Clone,
    ) -> BTreeSet<Partition> {
        let coupling = self.coupling();
        let mut mixed = self.index.groups.loaded().iter().filter(|group| group.sources.len() > 1).peekable();
        // Without a rule that ties partitions, late rows are only added, and no shared data file is replaced.
        if coupling.is_none() && (self.is_late || mixed.peek().is_none()) {
            return seeds.cloned().collect();
        }
        let mut sets = Sets::new();
        for pair in mixed.flat_map(|group| group.sources.windows(2)) {
            sets.join(Link::Partition(&pair[0].partition), Link::Partition(&pair[1].partition));
        }
        let all = all.chain(seeds.clone());
        if let Some(coupling) = coupling {
            all.clone().for_each(|one| sets.join(Link::Class(coupling.class(one)), Link::Partition(one)));
        }
        let wanted: BTreeSet<usize> = seeds.map(|seed| sets.find(Link::Partition(seed))).collect();
        all.filter(|one| wanted.contains(&sets.find(Link::Partition(one)))).cloned().collect()
    }

    pub(super) fn coupling(&self) -> Option<Coupling> {
        let rules = &self.index.rules;
        let witness = self.policy.spec.validate.witness.as_ref();
        let is_witnessed = witness.is_some_and(|one| one.is_about(&rules.source.dataset));
        match Coupling::of(&rules.source.columns, &rules.rules, is_witnessed) {
            // Spark exports partitions by value, so the planner must see all spellings of a value.
            None if rules.sources().iter().any(|table| table.format.is_opaque()) => {
                Some(Coupling::equal_values(&rules.source.columns))
            }
            by_rules => by_rules,
        }
    }

    /// `moved` are the partitions that changed between the listing and the inspection.
    pub(super) fn choose(
        &self,
        listing: &SourceListing,
        known: &BTreeMap<Partition, Known>,
        moved: &BTreeSet<Partition>,
    ) -> Choice {
        let follow = self.policy.spec.follow.unwrap_or_default();
        let held = self.index.left_alone();
        let mut differing = differences(known, listing);
        assert!(
            differing.keys().all(|one| self.index.groups.covers(one)),
            "a listed partition's section is not loaded"
        );
        differing.retain(|partition, _| !held.contains(partition));
        let jobs = RunningJobs::of(listing, &follow, self.now);
        let mut unsettled = BTreeSet::new();
        if self.awaits_settling {
            // The listing ends after `now`. A time that is further ahead says nothing about a file's age.
            let recent = self.now.saturating_sub(follow.settle.millis()) + 1..self.now + follow.max_lag_millis();
            let files = listing.files.iter().filter(|file| recent.contains(&(file.modified_nanos / 1_000_000)));
            unsettled.extend(files.map(|file| file.partition));
            // An overwrite begins by emptying its partition.
            unsettled.extend(listing.emptied.iter().cloned());
        }
        let is_ready = |partition: &Partition, fingerprint: Fingerprint| {
            let is_settled = self.settled.as_ref().map(|settled| settled.get(partition) == Some(&fingerprint));
            let is_written = jobs.hold(partition, fingerprint, is_settled.is_none()).is_some();
            if listing.is_atomic {
                !self.is_late || is_settled == Some(true)
            } else {
                is_settled.unwrap_or(!unsettled.contains(partition)) && !is_written
            }
        };
        let all = known.keys().chain(differing.keys());
        let held_rows = held.iter().filter(|one| known.contains_key(*one));
        let mut awaited: BTreeSet<Partition> = held_rows.clone().cloned().collect();
        let moves = self.moves_across_hold(listing);
        awaited.extend(moves.held.into_iter().cloned());
        let other_ends = differing.keys().filter(|one| moves.others.contains(*one));
        let by_held = self.linked(held_rows.chain(other_ends), all.clone());
        let waiting = differing.iter().filter(|(partition, fingerprint)| !is_ready(partition, **fingerprint));
        let mut blocked = self.linked(waiting.map(|(partition, _)| partition).chain(moved), all.clone());
        let tied_to_held = differing.keys().find(|partition| by_held.contains(*partition)).cloned();
        blocked.extend(by_held.iter().cloned());
        if tied_to_held.is_some() && self.splits_moved_rows(listing, &differing, &by_held) {
            blocked.extend(differing.keys().cloned());
        }
        let blocks_rewrite = !blocked.is_empty();
        blocked.extend(held.iter().cloned());
        let mut ready = differing.clone();
        ready.retain(|partition, _| !blocked.contains(partition));
        let count = |partitions: usize| u32::try_from(partitions).unwrap_or(u32::MAX);
        let seen =
            count(differing.len() - ready.len() + moved.iter().filter(|one| !differing.contains_key(*one)).count());
        let unseen = if listing.skipped.is_empty() { 0 } else { self.behind.saturating_sub(count(ready.len())) };
        let involved = self.linked(ready.keys(), all);
        Choice { ready, blocked, involved, postponed: seen.max(unseen), blocks_rewrite, tied_to_held, by_held, awaited }
    }

    /// Rows may have moved from any partition that has lost a file to any that has gained one and can hold the same rows.
    fn moves_across_hold<'a>(&'a self, listing: &'a SourceListing) -> MoveEnds<'a> {
        let held = self.index.left_alone();
        let mut ends = MoveEnds::default();
        if held.is_empty() {
            return ends;
        }
        let source = self.index.source_as_listed(listing);
        let by_hold =
            |all: BTreeSet<&'a Partition>| -> (Vec<_>, Vec<_>) { all.into_iter().partition(|one| held.contains(*one)) };
        let (shrunk_held, shrunk_others) = by_hold(self.index.shrunk_labels(listing, |_| true));
        let (grown_held, grown_others) = by_hold(self.index.grown_labels(listing));
        for (held_ends, other_ends) in [(shrunk_held, grown_others), (grown_held, shrunk_others)] {
            for held_end in held_ends {
                for other in other_ends.iter().copied().filter(|other| can_share_rows(&source, held_end, other)) {
                    ends.held.insert(held_end);
                    ends.others.insert(other);
                }
            }
        }
        ends
    }

    /// Whether rows may have moved between a partition that is `waiting` and one of another partition spec that is not. A round
    /// that took only one of the two would lose or double those rows.
    fn splits_moved_rows(
        &self,
        listing: &SourceListing,
        differing: &BTreeMap<Partition, Fingerprint>,
        waiting: &BTreeSet<Partition>,
    ) -> bool {
        let source = self.index.source_as_listed(listing);
        let shrunk = self.index.shrunk_labels(listing, |partition| differing.contains_key(partition));
        shrunk.into_iter().any(|from| {
            differing
                .keys()
                .any(|to| waiting.contains(from) != waiting.contains(to) && can_share_rows(&source, from, to))
        })
    }

    /// The problem of a table whose held rows keep it from following. `change` says what cannot be applied.
    pub(super) fn held_back(&self, choice: &Choice, change: &str) -> Option<Problem> {
        self.waits_for(&choice.awaited, change)
    }

    /// The problem of a source with other partition columns, under which the held rows would pass for new partitions.
    pub(super) fn repartitioned_while_held(&self, inspection: &Inspection) -> Option<Problem> {
        let keys = |columns: &[SourceColumn]| -> Vec<String> {
            columns.iter().filter(|column| column.partition).map(|column| column.name.clone()).collect()
        };
        if inspection.files.is_empty() || keys(&inspection.columns) == keys(&self.index.rules.source.columns) {
            return None;
        }
        self.waits_for(&self.index.held, "the source's new partition columns")
    }

    fn waits_for(&self, held: &BTreeSet<Partition>, change: &str) -> Option<Problem> {
        let names: Vec<String> = held.iter().map(|partition| self.index.name(partition)).collect();
        let names = Some(names).filter(|names| !names.is_empty())?.join(", ");
        let why = format!(
            "{change} would change the rows of {}, which a rollback holds",
            skein_model::shown::shortened(&names, 300)
        );
        let next = "`skein resume` copies the held partitions again from the source, and following goes on";
        Some(Problem::new(Code::Lagging, "the table cannot follow its source", why, next))
    }
}
