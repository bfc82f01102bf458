//! Plans a round: which changed partitions it takes, which published files they replace, and whether a person must approve it.

mod verification;

use std::collections::{BTreeMap, BTreeSet};

use super::coupling::{Coupling, Sets};
use super::index::{Known, differences};
use super::poll::hold;
use super::rules::{self, Outdated, RulesChange};
use super::{
    FileGroup, FileId, Fingerprint, GroupChange, GroupId, Partition, PartitionChanges, PartitionFiles, PartitionScope,
    PlannedRound, SourceListing, TableIndex, TargetHead, partition_name,
};
use crate::ids::Generation;
use crate::inspection::{DescribedBy, Inspection, TargetState};
use crate::ledger::entry::RulesApproval;
use crate::plan::{Plan, Planned, Refusal};
use crate::planner;
use crate::policy::{NewColumns, Policy, Revision};
use crate::problem::{Code, Problem};

pub use verification::add_target_batches;

/// Everything that a round's plan depends on, but for the source.
#[derive(Debug)]
pub struct RoundPlanner {
    /// The migration's policy as it is now.
    pub policy: std::sync::Arc<Policy>,
    /// Its generation.
    pub generation: Generation,
    /// The round's number.
    pub number: u64,
    /// The index, with `regrouped` applied.
    pub index: TableIndex,
    /// A compaction that is not recorded yet.
    pub regrouped: GroupChange,
    /// The published table.
    pub base: TargetHead,
    /// Whether `base` has another version than is recorded.
    pub is_base_new: bool,
    /// The partitions that the round may take, if they still have these fingerprints. A sync takes all that no job is writing.
    pub settled: Option<BTreeMap<Partition, Fingerprint>>,
    /// Partitions that were behind when the round began.
    pub behind: u32,
    /// Groups that a repair replaces, all or none.
    pub broken: BTreeSet<GroupId>,
    /// Milliseconds since 1970.
    pub now: u64,
}

/// The outcome of planning a round.
#[derive(Debug)]
pub enum RoundPlanning {
    /// There is nothing to do now. So many partitions still differ.
    Nothing(u32),
    /// Every partition must be inspected before the round can be planned.
    NeedsAll,
    /// The plan, and the approval that it needs.
    Ready(Box<Plan>, RulesApproval),
    /// The source cannot be migrated as it is now.
    Refused(Refusal),
}

/// The partitions that differ, by whether this round takes them.
#[derive(Debug, Default)]
struct Choice {
    ready: BTreeMap<Partition, Fingerprint>,
    /// Those that are not ready, and those that must be copied together with one of them.
    blocked: BTreeSet<Partition>,
    /// The ready ones, and those that may have to be copied with them.
    involved: BTreeSet<Partition>,
    postponed: u32,
}

/// A partition, or a class of partitions.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Link<'a> {
    Partition(&'a Partition),
    Class(Partition),
}

impl RoundPlanner {
    /// Applies a further change that leaves the table's rows alone.
    pub fn regroup(&mut self, change: GroupChange) {
        self.index.change(&change);
        self.regrouped.added.retain(|group| !change.removed.contains(&group.id));
        self.regrouped.removed.extend(change.removed);
        self.regrouped.added.extend(change.added);
    }

    /// Applies a compaction, and leaves `survey` with the changes that it does not explain.
    pub fn accept(&mut self, compaction: GroupChange, survey: &mut super::Survey) {
        self.regroup(compaction);
        let known: BTreeSet<&String> = self.index.files().map(|file| &file.location).collect();
        survey.missing.retain(|location| known.contains(location));
        survey.unknown.retain(|file| !known.contains(&file.location));
    }

    /// Makes the round replace all files that the table shares with its source. False if there are none.
    pub fn detach(&mut self) -> bool {
        let shared = self.index.groups.iter().filter(|group| group.files.iter().any(|file| self.index.is_shared(file)));
        self.broken = shared.map(|group| group.id).collect();
        let mut change = GroupChange::default();
        self.taint(&self.broken, &mut change);
        // With equal sums, a node of format 7 would keep the files that it has.
        change.added.iter_mut().for_each(|group| group.sum = None);
        self.regroup(change);
        !self.broken.is_empty()
    }

    /// The partitions that are listed first.
    #[must_use]
    pub fn listing_scope(&self) -> PartitionScope {
        let Some(settled) = &self.settled else { return PartitionScope::All };
        let known = self.index.partitions();
        let linked = self.linked(settled.keys(), known.keys());
        PartitionScope::Except(known.into_keys().filter(|partition| !linked.contains(partition)).collect())
    }

    /// Whether the source's definition or the policy has changed, so that every partition must be inspected.
    #[must_use]
    pub fn needs_all(&self, listing: &SourceListing) -> bool {
        let policy = Revision::key(&self.policy, &self.index.rules.source.dataset);
        !self.index.rules.follow.as_ref().is_some_and(|planned| planned.describes(listing, policy))
    }

    /// The partitions to inspect; `None` if no file needs to be read.
    #[must_use]
    pub fn inspection_scope(&self, listing: &SourceListing, is_complete: bool) -> Option<PartitionScope> {
        let choice = self.choose(listing, &self.index.partitions(), &BTreeSet::new());
        if is_complete {
            return Some(super::first::scope(&choice.blocked));
        }
        let is_read = listing.files.iter().any(|file| choice.involved.contains(&file.partition));
        is_read.then_some(PartitionScope::Only(choice.involved))
    }

    /// `seeds`, and those of `all` that share a data file or a class with one of them.
    fn linked<'a>(
        &'a self,
        seeds: impl Iterator<Item = &'a Partition> + Clone,
        all: impl Iterator<Item = &'a Partition> + Clone,
    ) -> BTreeSet<Partition> {
        let coupling = self.coupling();
        let mut mixed = self.index.groups.iter().filter(|group| group.sources.len() > 1).peekable();
        if coupling.is_none() && mixed.peek().is_none() {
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

    fn coupling(&self) -> Option<Coupling> {
        let rules = &self.index.rules;
        let witness = self.policy.spec.validate.witness.as_ref();
        Coupling::of(
            &rules.source.columns,
            &rules.rules,
            witness.is_some_and(|one| one.is_about(&rules.source.dataset)),
        )
    }

    /// `moved` are the partitions that changed between the listing and the inspection.
    fn choose(
        &self,
        listing: &SourceListing,
        known: &BTreeMap<Partition, Known>,
        moved: &BTreeSet<Partition>,
    ) -> Choice {
        let follow = self.policy.spec.follow.unwrap_or_default();
        let (mut differing, held) = (differences(known, listing), self.index.left_alone());
        differing.retain(|partition, _| !held.contains(partition));
        let is_ready = |partition: &Partition, fingerprint: Fingerprint| {
            let is_settled = self.settled.as_ref().map(|settled| settled.get(partition) == Some(&fingerprint));
            let is_held = hold(listing, (partition, fingerprint), &follow, self.now, is_settled.is_none()).is_some();
            listing.is_atomic || is_settled.unwrap_or(true) && !is_held
        };
        let waiting = differing.iter().filter(|(partition, fingerprint)| !is_ready(partition, **fingerprint));
        let waiting: BTreeSet<&Partition> = waiting.map(|(partition, _)| partition).chain(moved).chain(held).collect();
        let all = known.keys().chain(differing.keys());
        let blocked = self.linked(waiting.iter().copied(), all.clone());
        let mut ready = differing.clone();
        ready.retain(|partition, _| !blocked.contains(partition));
        let count = |partitions: usize| u32::try_from(partitions).unwrap_or(u32::MAX);
        let seen =
            count(differing.len() - ready.len() + moved.iter().filter(|one| !differing.contains_key(*one)).count());
        let unseen = if listing.skipped.is_empty() { 0 } else { self.behind.saturating_sub(count(ready.len())) };
        Choice { involved: self.linked(ready.keys(), all), ready, blocked, postponed: seen.max(unseen) }
    }

    /// Plans the round from a listing and the inspection that followed it, which is of every partition that is not blocked if
    /// `is_complete`.
    #[must_use]
    pub fn plan(&self, listing: &SourceListing, inspection: Option<Inspection>, is_complete: bool) -> RoundPlanning {
        let known = self.index.partitions();
        let Some((listing, moved)) = self.reconciled(listing, &known, inspection.as_ref(), is_complete) else {
            return RoundPlanning::NeedsAll;
        };
        let (choice, partitions) = (self.choose(&listing, &known, &moved), listing.partitions());
        let mut inspection = inspection.map(|inspection| Inspection {
            target: TargetState { location: self.index.rules.target.location.clone(), occupied_by: None },
            ..inspection
        });
        let change = match inspection.as_ref().map(|inspection| self.rules_change(inspection, &listing, is_complete)) {
            None => RulesChange { outdated: Outdated::Nothing, of_source: None, by_policy: false },
            Some(Ok(change)) if change.outdated != Outdated::Nothing && !is_complete => return RoundPlanning::NeedsAll,
            Some(Ok(change)) => change,
            Some(Err(_)) if !is_complete && inspection.as_ref().is_some_and(|one| one.problems.is_empty()) => {
                return RoundPlanning::NeedsAll;
            }
            Some(Err(refusal)) => return RoundPlanning::Refused(*refusal),
        };
        let is_rewritten = change.outdated == Outdated::Everything;
        if is_rewritten && !choice.blocked.is_empty() {
            return RoundPlanning::Nothing(u32::try_from(known.len().max(choice.blocked.len())).unwrap_or(u32::MAX));
        }
        if choice.ready.is_empty() && !is_complete && !self.is_base_new {
            return RoundPlanning::Nothing(choice.postponed);
        }
        let (replaced, tainted) = self.replaced(&choice, &partitions, &change.outdated, inspection.as_ref());
        if !self.broken.is_subset(&replaced) {
            return RoundPlanning::Nothing(choice.postponed);
        }
        let mut plan = match &mut inspection {
            None => self.index.rules.clone(),
            Some(inspection) => {
                let stays = self.index.groups.iter().filter(|group| !replaced.contains(&group.id));
                let sources =
                    stays.flat_map(|group| &group.sources).filter(|one| partitions.contains_key(&one.partition));
                let copied: BTreeSet<FileId> = sources.flat_map(|source| &source.files).copied().collect();
                rules::restrict(inspection, |file| {
                    !choice.blocked.contains(&file.partition) && !copied.contains(&file.id())
                });
                match self.planned(inspection) {
                    Ok(plan) => plan,
                    Err(refusal) => return RoundPlanning::Refused(*refusal),
                }
            }
        };
        rules::mark(&mut plan, &self.policy, &listing, &partitions);
        let approved = &self.index.rules.target;
        let ids = rules::evolve_ids(approved, &plan.target, self.base.last_field_id, is_rewritten);
        let described = |plan: &crate::plan::PlanTarget| {
            plan.columns
                .iter()
                .map(|one| (one.name.clone(), one.data_type.clone(), one.doc.clone()))
                .collect::<Vec<_>>()
        };
        let changes_schema = described(approved) != described(&plan.target);
        plan.target.evolved_ids = if ids == approved.field_ids() { approved.evolved_ids.clone() } else { ids };
        let mut regrouped = self.regrouped.clone();
        self.taint(&tainted, &mut regrouped);
        let round = PlannedRound {
            regrouped,
            replaced: replaced.into_iter().collect(),
            partitions: named(&choice, &known, &plan),
            postponed: choice.postponed,
            changes_schema,
            held: self.index.held.iter().cloned().collect(),
            ..PlannedRound::empty(self.number, self.base.clone())
        };
        let question = self.question(&change, round.partitions.dropped.len(), known.len());
        plan.notes.extend(question.clone());
        if is_rewritten {
            plan.notes.push("every partition is copied again".to_owned());
            let replaced = super::drift::clear_values::replaced_columns(&self.index.rules, &plan);
            let masked = super::drift::clear_values::masked_among(&self.policy, &plan, &replaced);
            if !masked.is_empty() {
                let warning = super::drift::clear_values::in_history(&self.index.rules, &plan.target.name, &masked);
                plan.notes.insert(0, format!("warning: {warning}"));
            }
        }
        plan.follow.iter_mut().for_each(|follow| follow.round = Some(Box::new(round.clone())));
        let approval = rules::approval(&plan, change.by_policy, question);
        RoundPlanning::Ready(plan, approval)
    }

    /// The listing to plan from, and the partitions that changed between it and the inspection. `None` if a transactional table
    /// got a commit in between, which may have changed partitions that were not inspected.
    fn reconciled(
        &self,
        listing: &SourceListing,
        known: &BTreeMap<Partition, Known>,
        inspection: Option<&Inspection>,
        is_complete: bool,
    ) -> Option<(SourceListing, BTreeSet<Partition>)> {
        let Some(inspection) = inspection.filter(|inspection| inspection.problems.is_empty()) else {
            return Some((listing.clone(), BTreeSet::new()));
        };
        let acid = inspection.described_by.acid();
        let is_iceberg = matches!(inspection.described_by, DescribedBy::Iceberg { .. });
        if listing.is_atomic && (is_complete || is_iceberg) {
            let seen = SourceListing { files: inspection.files.clone(), acid: acid.cloned(), ..listing.clone() };
            return Some((seen, BTreeSet::new()));
        }
        let (listed, inspected) = (listing.partitions(), PartitionFiles::of(&inspection.files, acid, &listing.formats));
        let choice = self.choose(listing, known, &BTreeSet::new());
        let asked = |one: &&Partition| {
            if is_complete { !choice.blocked.contains(*one) } else { choice.involved.contains(*one) }
        };
        let all = listed.keys().chain(inspected.keys()).filter(asked);
        let moved: BTreeSet<Partition> = all.filter(|one| listed.get(*one) != inspected.get(*one)).cloned().collect();
        let states =
            acid.zip(listing.acid.as_ref()).map(|(now, before)| (&now.state.write_ids, &before.state.write_ids));
        let has_commit = states.is_some_and(|(now, before)| now.committed_since(before).is_some());
        (!(listing.is_atomic && (has_commit || !moved.is_empty()))).then(|| (listing.clone(), moved))
    }

    fn planned(&self, inspection: &Inspection) -> Result<Box<Plan>, Box<Refusal>> {
        let approved = &self.index.rules;
        // A round copies, also into a table that began with adopted files.
        let mut policy = std::borrow::Cow::Borrowed(&*self.policy);
        if policy.spec.strategy == crate::policy::Strategy::Adopt {
            policy.to_mut().spec.strategy = crate::policy::Strategy::Auto;
        }
        match planner::plan(&policy, approved.migration, self.generation, &approved.target.name, inspection) {
            Planned::Refused(refusal) => Err(Box::new(refusal)),
            Planned::Ready(mut plan) => {
                plan.target.connection = approved.target.connection.clone();
                if approved.strategy.kind == crate::plan::StrategyKind::Adopt {
                    plan.strategy = approved.strategy.clone();
                }
                Ok(plan)
            }
        }
    }

    fn rules_change(
        &self,
        inspection: &Inspection,
        listing: &SourceListing,
        is_complete: bool,
    ) -> Result<RulesChange, Box<Refusal>> {
        let mut plan = self.planned(inspection)?;
        rules::mark(&mut plan, &self.policy, listing, &BTreeMap::new());
        rules::compare(&self.index.rules, &plan, is_complete).map_err(|why| {
            let next = "undo that change and retry, or roll the table back and retry: that migrates it again";
            let problem = Problem::new(Code::RuleInapplicable, "the round", why, next).of(&plan.source.dataset);
            let (dataset, target) = (plan.source.dataset, Some(plan.target.name));
            Box::new(Refusal { dataset, target, problems: vec![problem], notes: Vec::new() })
        })
    }

    /// The groups that the round replaces, and those that it would replace if their partitions were not blocked.
    fn replaced(
        &self,
        choice: &Choice,
        partitions: &BTreeMap<Partition, PartitionFiles>,
        outdated: &Outdated,
        inspection: Option<&Inspection>,
    ) -> (BTreeSet<GroupId>, BTreeSet<GroupId>) {
        let unaffected = match (outdated, inspection) {
            (Outdated::FilesWith(columns), Some(inspection)) => files_without(inspection, columns),
            _ => BTreeSet::new(),
        };
        let coupling = self.coupling();
        let (mut replaced, mut tainted) = (BTreeSet::new(), BTreeSet::new());
        let mut open: Vec<&FileGroup> = Vec::new();
        for group in &self.index.groups {
            let mut files = group.sources.iter().flat_map(|source| &source.files);
            let is_outdated = match outdated {
                Outdated::Nothing => false,
                Outdated::FilesWith(_) => files.any(|file| !unaffected.contains(file)),
                Outdated::Everything => true,
            };
            let is_changed =
                group.sources.iter().filter(|source| choice.ready.contains_key(&source.partition)).any(|source| {
                    let now = partitions.get(&source.partition).filter(|now| now.context == source.context);
                    now.is_none_or(|now| source.files.iter().any(|file| !now.files.contains(file)))
                });
            if group.sources.iter().any(|source| choice.blocked.contains(&source.partition)) {
                tainted.extend(is_outdated.then_some(group.id));
            } else if is_outdated || is_changed || self.broken.contains(&group.id) {
                replaced.insert(group.id);
            } else if *outdated != Outdated::Nothing
                || group.sources.iter().any(|one| choice.involved.contains(&one.partition))
            {
                open.push(group);
            }
        }
        // A group goes with each replaced one that shares a source file or a class with it.
        let class = |partition: &Partition| coupling.as_ref().map(|coupling: &Coupling| coupling.class(partition));
        let mut classes: BTreeSet<Partition> = choice.ready.keys().filter_map(class).collect();
        let mut files: BTreeSet<FileId> = BTreeSet::new();
        let mut new: Vec<&FileGroup> = self.index.groups.iter().filter(|group| replaced.contains(&group.id)).collect();
        loop {
            for source in new.iter().flat_map(|group| &group.sources) {
                classes.extend(class(&source.partition));
                files.extend(&source.files);
            }
            (new, open) = open.into_iter().partition(|group| {
                group.sources.iter().any(|source| {
                    class(&source.partition).is_some_and(|class| classes.contains(&class))
                        || source.files.iter().any(|file| files.contains(file))
                })
            });
            if new.is_empty() {
                return (replaced, tainted);
            }
            replaced.extend(new.iter().map(|group| group.id));
        }
    }

    /// Gives groups a context that no listing has, so that a later round replaces them.
    fn taint(&self, ids: &BTreeSet<GroupId>, change: &mut GroupChange) {
        change.added.retain(|group| !ids.contains(&group.id));
        for group in self.index.groups.iter().filter(|group| ids.contains(&group.id)) {
            let mut group = group.clone();
            group.sources.iter_mut().for_each(|source| source.context = source.context.wrapping_add(1));
            change.removed.push(group.id);
            change.added.push(group);
        }
    }

    /// The change of the source that a person must approve.
    fn question(&self, change: &RulesChange, dropped: usize, known: usize) -> Option<String> {
        let follow = self.policy.spec.follow.unwrap_or_default();
        let is_allowed = matches!(change.outdated, Outdated::FilesWith(_)) && follow.new_columns == NewColumns::Add;
        let is_large =
            (dropped > 1 || dropped == known) && !follow.max_drop_percent.allows(dropped as u64, known as u64);
        let drop = is_large.then(|| format!("{dropped} of {known} partitions are gone from the source"));
        let all: Vec<String> = change.of_source.clone().filter(|_| !is_allowed).into_iter().chain(drop).collect();
        (!all.is_empty()).then(|| all.join("; "))
    }
}

/// The files that have no value of any of `columns`.
fn files_without(inspection: &Inspection, columns: &[String]) -> BTreeSet<FileId> {
    let lacks = |position: u32| {
        let absent =
            |column| inspection.absent_columns.get(column).is_some_and(|files| files.binary_search(&position).is_ok());
        columns.iter().all(absent)
    };
    (0..).zip(&inspection.files).filter(|(position, _)| lacks(*position)).map(|(_, file)| file.id()).collect()
}

fn named(choice: &Choice, known: &BTreeMap<Partition, Known>, plan: &Plan) -> PartitionChanges {
    let mut changes = PartitionChanges::default();
    for (partition, fingerprint) in &choice.ready {
        let names = match (*fingerprint, known.contains_key(partition)) {
            (0, _) => &mut changes.dropped,
            (_, true) => &mut changes.changed,
            (_, false) => &mut changes.added,
        };
        names.push(partition_name(&plan.source.columns, partition));
    }
    changes
}
