//! Plans a round: which changed partitions it takes, which published files they replace, and whether a person must approve it.

mod choice;
pub mod compaction;
pub mod drift;
pub mod first;
mod guest;
mod narrowing;
mod outcome;
mod poll;
mod recorded;
mod relocation;
pub mod removal;
mod replacement;
pub(super) mod rules_change;
mod sections;
#[cfg(test)]
mod tests;
mod verification;

pub use outcome::RoundOutcome;
pub use poll::{Observation, Settled, TableWatch, next_slot};

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::Migration;
use skein_ledger::entry::RulesApproval;
use skein_model::data_plane::Survey;
use skein_model::hash::Hash256;
use skein_model::ids::Generation;
use skein_model::inspection::{Inspection, TargetState};
use skein_model::note::{IdentifierLoss, RoundNote, Warning};
use skein_model::plan::change::ExistingTable;
use skein_model::plan::{Plan, PlanTarget, Planned, Refusal, StrategyKind};
use skein_model::problem::{Code, Problem};
use skein_model::round::{
    FileId, Fingerprint, GroupChange, GroupId, Output, Partition, PartitionChanges, PartitionFiles, PartitionScope,
    PlannedRound, SourceListing, TargetHead, partition_name,
};
use skein_model::source::DescribedBy;
use skein_model::types::NameIndex;
use skein_policy::{NewColumns, Policy, Recreated, Revision, Strategy};

use super::index::Known;
use super::rules;
use crate::commit::guest::{changes_schema, has_columns_of_owners};
use crate::index::groups::tainted;
use crate::index::small_files::Occasion;
use crate::index::{CopiedPartitions, TableIndex, record, sources};
use crate::rules::reading;
use choice::Choice;
use replacement::Replacement;
use rules_change::{Outdated, RulesChange};
use skein_expr::plan::orders_before_casts;
pub use verification::{UnreadGroups, add_target_batches};

/// Everything that a round's plan depends on, but for the source.
#[derive(Debug, Clone)]
pub struct RoundPlanner {
    /// The migration's policy as it is now.
    pub policy: std::sync::Arc<Policy>,
    /// Its generation.
    pub generation: Generation,
    /// The round's number.
    pub number: u64,
    /// The index, with `regrouped` applied.
    pub index: TableIndex,
    /// The accepted changes of others that are not recorded yet.
    pub regrouped: GroupChange,
    /// The published table.
    pub base: TargetHead,
    /// The same with its form and files, if it existed before its migration.
    pub existing: Option<ExistingTable>,
    /// The highest field id that the table of rejects ever had; 0 if that is not known.
    pub last_rejects_field: i32,
    /// Whether the round is recorded even if it takes no partition, as when `base` has another version than is recorded.
    pub is_always_recorded: bool,
    /// The partitions that the round may take, if they still have these fingerprints. A sync takes all that no job is writing.
    pub settled: Option<BTreeMap<Partition, Fingerprint>>,
    /// Whether it is a sync that leaves the partitions which, by their files' times, have not settled.
    pub awaits_settling: bool,
    /// Whether it copies late writes. It then takes only `settled`, even from a source whose writes are atomic.
    pub is_late: bool,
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
    /// The round would change rows that must stay as they are, until a person decides.
    Paused(Problem),
}

impl RoundPlanner {
    /// Applies a further change that leaves the table's rows alone.
    pub fn regroup(&mut self, change: GroupChange) {
        self.index.change(&change);
        self.regrouped.then(change);
    }

    /// Applies the accepted changes of others, and leaves the `survey` of their output with the rest.
    pub fn accept(&mut self, accepted: GroupChange, output: Output, survey: &mut Survey) {
        self.regroup(accepted);
        self.index.strike_known(output, survey);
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

    /// The plan of a compaction, if one is due before anything else.
    #[must_use]
    pub fn compaction(&self, occasion: Occasion) -> Option<(Box<Plan>, RulesApproval)> {
        let may_copy = self.settled.as_ref().is_none_or(|settled| !settled.is_empty());
        let may_replace_all = may_copy && self.coupling().is_some_and(|coupling| coupling.is_whole_table());
        if occasion == Occasion::Following && may_replace_all
            || has_columns_of_owners(self.existing.as_ref(), &self.index.rules.target)
            || self.index.rules.outdated().is_some()
        {
            return None;
        }
        let bins = compaction::bins(&self.index, &self.policy, occasion);
        if bins.is_empty() {
            return None;
        }
        let round =
            PlannedRound { regrouped: self.regrouped.clone(), ..PlannedRound::empty(self.number, self.base.clone()) };
        let plan = compaction::plan(&self.index, round, bins);
        let approval = rules::approval(&plan, false, None);
        Some((plan, approval))
    }

    /// The partitions that are listed first.
    #[must_use]
    pub fn listing_scope(&self, copied: &CopiedPartitions) -> PartitionScope {
        let Some(settled) = &self.settled else { return PartitionScope::All };
        let known = self.index.loaded_partitions();
        let linked = self.linked(settled.keys(), known.keys());
        copied.scope(&linked)
    }

    /// Whether the source's definition or the policy has changed, so that every partition must be inspected.
    #[must_use]
    pub fn needs_all(&self, listing: &SourceListing) -> bool {
        let policy = Revision::key(&self.policy, &self.index.rules.source.dataset);
        !self.index.rules.follow.as_ref().is_some_and(|planned| planned.describes(listing, policy))
            || has_columns_of_owners(self.existing.as_ref(), &self.index.rules.target)
            || self.has_other_depth(listing)
            || self.is_upsert() && !self.broken.is_empty()
    }

    /// Whether the source has gained or lost a level of partition folders. A scope selects partitions of only one depth.
    fn has_other_depth(&self, listing: &SourceListing) -> bool {
        let source = &self.index.rules.source;
        let keys = source.partition_columns().count();
        !listing.has_labels
            && !source.format.is_opaque()
            && listing.files.partitions().iter().any(|one| one.len() != keys)
    }

    /// The partitions to inspect; `None` if no file needs to be read.
    #[must_use]
    pub fn inspection_scope(&self, listing: &SourceListing, is_complete: bool) -> Option<PartitionScope> {
        let choice = self.choose(listing, &self.index.loaded_partitions(), &BTreeSet::new());
        if is_complete {
            return Some(first::scope(&choice.blocked));
        }
        let is_read = listing.files.iter().any(|file| choice.involved.contains(&file.partition));
        is_read.then_some(PartitionScope::Only(choice.involved))
    }

    /// Plans the round from a listing and the inspection that followed it, which is of every partition that is not blocked if
    /// `is_complete`.
    #[must_use]
    pub fn plan(&self, listing: &SourceListing, inspection: Option<Inspection>, is_complete: bool) -> RoundPlanning {
        let is_beyond = inspection.as_ref().is_some_and(|inspection| self.exceeds_sections(inspection));
        if is_beyond || is_complete && !self.index.groups.is_whole() {
            return RoundPlanning::NeedsAll;
        }
        let known = self.index.loaded_partitions();
        let Some((listing, moved)) = self.reconciled(listing, &known, inspection.as_ref(), is_complete) else {
            return RoundPlanning::NeedsAll;
        };
        let (choice, partitions) = (self.choose(&listing, &known, &moved), listing.partitions());
        let mut inspection = inspection.map(|inspection| self.as_published(inspection));
        let approved = &self.index.rules;
        if !is_complete && inspection.as_ref().is_some_and(|found| reading::shows_something_new(approved, found)) {
            return RoundPlanning::NeedsAll;
        }
        let change = match inspection.as_ref().map(|inspection| self.rules_change(inspection, &listing, is_complete)) {
            None => RulesChange::default(),
            Some(Ok(change)) if change.outdated != Outdated::Nothing && !is_complete => return RoundPlanning::NeedsAll,
            Some(Ok(change)) => change,
            // The other files may settle what these leave open, such as the order of columns.
            Some(Err(_)) if !is_complete => return RoundPlanning::NeedsAll,
            // A table whose files are all in blocked partitions shows no columns.
            Some(Err(refusal))
                if choice.blocks_rewrite && refusal.problems.iter().all(|one| one.code == Code::NoSchema) =>
            {
                return self.postponed_rewrite(&choice, &known);
            }
            Some(Err(refusal)) => return RoundPlanning::Refused(*refusal),
        };
        if let Some(problem) = inspection.as_ref().and_then(|inspection| self.repartitioned_while_held(inspection)) {
            return RoundPlanning::Paused(problem);
        }
        let is_rewritten = change.outdated == Outdated::Everything;
        let has_seen_all = is_complete && !choice.blocked.iter().any(|partition| known.contains_key(partition));
        let may_mix =
            !has_seen_all && inspection.as_ref().is_some_and(|found| reading::replaces_notation(approved, found));
        if may_mix || (is_rewritten || change.outdates_rejects) && choice.blocks_rewrite {
            return self.postponed_rewrite(&choice, &known);
        }
        if self.window_waits(&listing, &choice, &known, &partitions) {
            return self.postponed_rewrite(&choice, &known);
        }
        if let Some(tied) = choice.tied_to_held.as_ref().filter(|_| choice.ready.is_empty())
            && let Some(problem) = self.held_back(&choice, &format!("the change of {}", self.index.shown_name(tied)))
        {
            return RoundPlanning::Paused(problem);
        }
        if choice.ready.is_empty() && !is_complete && !self.is_always_recorded {
            return RoundPlanning::Nothing(choice.postponed);
        }
        let Replacement { replaced, outdated } = self.replacement(&choice, &partitions, &change, inspection.as_ref());
        if !self.broken.is_subset(&replaced) {
            let mut broken = self
                .index
                .groups
                .iter()
                .filter(|group| self.broken.contains(&group.id))
                .flat_map(|group| &group.sources);
            let is_held = broken.any(|source| choice.by_held.contains(&source.partition));
            let held_back = if is_held { self.held_back(&choice, "copying the rows again") } else { None };
            return held_back.map_or(RoundPlanning::Nothing(choice.postponed), RoundPlanning::Paused);
        }
        let mut plan = match &mut inspection {
            None => Box::new(self.index.rules.to_plan()),
            Some(inspection) => {
                let stays = self.index.groups.loaded().iter().filter(|group| !replaced.contains(&group.id));
                let sources =
                    stays.flat_map(|group| &group.sources).filter(|one| partitions.contains_key(&one.partition));
                let copied: BTreeSet<FileId> = sources.flat_map(|source| &source.files).copied().collect();
                sources::restrict(inspection, |file| {
                    !choice.blocked.contains(&file.partition) && !copied.contains(&file.id())
                });
                match self.planned(inspection) {
                    Ok(plan) => plan,
                    Err(refusal) => return RoundPlanning::Refused(*refusal),
                }
            }
        };
        if let Some(file) = self.forgotten_file(&replaced, &listing.files, &plan.source.files) {
            let why = format!("it would remove the rows of {} without copying them again", file.path);
            let problem = Problem::new(Code::Internal, "the round", why, "the table is unchanged; report this defect");
            return if is_complete { RoundPlanning::Paused(problem) } else { RoundPlanning::NeedsAll };
        }
        rules::mark(&mut plan, &self.policy, &listing, &partitions);
        self.omit_outside_window(&mut plan, &listing);
        if !has_seen_all {
            reading::add_published(&mut plan, approved);
        }
        let changes_schema = self.evolve(&mut plan, is_rewritten);
        if let Some(problem) = self.harm_to_others(&plan, &replaced, is_rewritten) {
            return RoundPlanning::Paused(problem);
        }
        let mut regrouped = self.regrouped.clone();
        self.taint(&outdated, &mut regrouped);
        let round = PlannedRound {
            regrouped,
            replaced: replaced.into_iter().collect(),
            partitions: named(&choice, &known, &plan),
            postponed: choice.postponed,
            changes_schema,
            held: self.index.held.iter().cloned().collect(),
            ..PlannedRound::empty(self.number, self.base.clone())
        };
        let copied = known.len() + self.index.unloaded_partitions();
        let is_gone = |(partition, fingerprint): &(&Partition, &Fingerprint)| {
            **fingerprint == 0 && !listing.is_outside_window(partition)
        };
        let of_window = self.window_question(&listing, &choice, &partitions);
        let dropped: BTreeSet<&Partition> = choice.ready.iter().filter(is_gone).map(|(gone, _)| gone).collect();
        let question = self.question(&change, of_window, dropped.len(), round.partitions.added.len(), copied);
        let question = question.map(|question| self.with_rows(question, &dropped));
        plan.notes.extend(question.clone().map(|question| RoundNote::Question { question }));
        if is_rewritten {
            plan.notes.push(RoundNote::CopiesEveryPartition);
            let columns = crate::rules::clear_values::newly_masked(
                &self.policy,
                &self.index.rules,
                &plan,
                &self.index.replaced_columns,
            );
            if !columns.is_empty() {
                plan.notes.push_front(Warning::HistoryRemoved { columns });
            }
        }
        rules::into_round(&mut plan, round);
        let mut approval = rules::approval(&plan, change.by_policy, question);
        // No plan shows the rules for future columns, and before format 10 nobody has approved their version.
        let adds_columns = self.policy.spec.follow.is_some_and(|follow| follow.new_columns == NewColumns::Add);
        if adds_columns && change.by_policy && change.outdated == Outdated::Nothing {
            approval.key = Hash256::of(&[approval.key.0, Revision::key(&self.policy, &plan.source.dataset).0].concat());
        }
        RoundPlanning::Ready(plan, approval)
    }

    /// Makes a round that removes the table's history wait for a person, if the approval of its masks does not cover it.
    pub fn ask_before_purge(
        &self,
        migration: &Migration,
        is_followed: bool,
        plan: &mut Plan,
        approval: &mut RulesApproval,
    ) {
        if !plan.notes.removes_history() {
            return;
        }
        let read: BTreeSet<FileId> = plan.source.files.iter().map(|file| file.id()).collect();
        let mut copied = self.index.groups.loaded().iter().flat_map(|group| group.source_files());
        // A followed table loses such rows anyway, within its limits.
        let question = if !is_followed && copied.any(|file| !read.contains(file)) {
            "source files have changed or are gone since they were copied, so their published rows would be lost for good"
        } else if migration.mask_status.is_none() {
            "the mask was approved under a release that kept the table's earlier snapshots, which are now removed"
        } else {
            return;
        };
        plan.notes.push(RoundNote::Question { question: question.to_owned() });
        let all = approval.question.take().map_or_else(|| question.to_owned(), |other| format!("{other}; {question}"));
        *approval = rules::approval(plan, approval.are_new, Some(all));
    }

    /// The outcome of a round that needs every partition while some are blocked.
    fn postponed_rewrite(&self, choice: &Choice, known: &BTreeMap<Partition, Known>) -> RoundPlanning {
        let copied = known.len() + self.index.unloaded_partitions();
        let behind = u32::try_from(copied.max(choice.blocked.len())).unwrap_or(u32::MAX);
        let held_back = self.held_back(choice, "the new rules or columns");
        held_back.map_or(RoundPlanning::Nothing(behind), RoundPlanning::Paused)
    }

    /// The inspection with the tables that the migration has published.
    fn as_published(&self, mut inspection: Inspection) -> Inspection {
        let approved = &self.index.rules;
        let own = |table: &PlanTarget| TargetState { location: table.location.clone(), occupied_by: None };
        if let Some(rejects) = approved.table(Output::Rejects) {
            inspection.inputs.rejects = Some(own(rejects));
        }
        inspection.target = own(&approved.target);
        inspection.inputs.existing = self.table_to_change().map(Box::new);
        let known = NameIndex::of(approved.source.columns.iter().map(|column| &column.name));
        let is_new = |name: &&String| known.position(name).is_none_or(|at| approved.source.columns[at].name != **name);
        inspection.inputs.new_columns =
            inspection.columns.iter().map(|column| &column.name).filter(is_new).cloned().collect();
        inspection.inputs.is_round = true;
        inspection.inputs.has_partial_duplicates = approved.has_partial_duplicates();
        inspection.inputs.orders_before_casts = orders_before_casts(approved);
        // Giving a table its first identifier fields would rewrite it.
        inspection.inputs.identifier_loss =
            approved.target.identifier_fields.is_empty().then_some(IdentifierLoss::PublishedWithout);
        // Without a description, a column's comment comes from the files that have the column, and a round may see none.
        if inspection.described_by == DescribedBy::Footers {
            for column in &approved.target.columns {
                if let (Some(name), Some(doc)) = (column.origin.source_column(), &column.doc)
                    && inspection.absent_columns.contains_key(name)
                {
                    inspection.documentation.columns.entry(name.to_owned()).or_insert_with(|| doc.clone());
                }
            }
        }
        sources::keep_column_order(&approved.source.columns, &mut inspection);
        inspection
    }

    /// Gives the plan's tables the field ids that follow from the published ones. Returns whether the target's schema changes.
    fn evolve(&self, plan: &mut Plan, is_rewritten: bool) -> bool {
        let evolve = |approved: &PlanTarget, new: &mut PlanTarget, last_field_id: i32, is_rewritten: bool| {
            let ids = rules::evolve_ids(approved, new, last_field_id, is_rewritten);
            new.evolved_ids = if ids == approved.field_ids() { approved.evolved_ids.clone() } else { ids };
        };
        let approved = &self.index.rules;
        evolve(&approved.target, &mut plan.target, self.base.last_field_id, is_rewritten);
        if let Some((approved, new)) = approved.table(Output::Rejects).zip(plan.rejects.as_mut()) {
            evolve(approved, &mut new.target, self.last_rejects_field.max(approved.last_field_id()), true);
            new.target.format_version = approved.format_version;
        }
        changes_schema(self.existing.as_ref(), &approved.target, &plan.target)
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
        if let Some(seen) = sources::listing_as_inspected(listing, inspection) {
            return Some((seen, BTreeSet::new()));
        }
        if listing.is_atomic && is_complete {
            // The inspection leaves out blocked partitions, which have not been dropped for that.
            let blocked = self.choose(listing, known, &BTreeSet::new()).blocked;
            let unread = listing.files.iter().filter(|file| blocked.contains(&file.partition));
            let read = inspection.files.iter().filter(|file| !blocked.contains(&file.partition));
            let seen = SourceListing { files: read.chain(unread).collect(), acid: acid.cloned(), ..listing.clone() };
            // The inspection lacks the delete files of blocked partitions, so `seen` can show such a partition as unchanged.
            let stay_blocked = if self.is_late { blocked } else { BTreeSet::new() };
            return Some((seen, stay_blocked));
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
        if policy.spec.strategy == Strategy::Adopt {
            policy.to_mut().spec.strategy = Strategy::Auto;
        }
        match skein_planner::plan(&policy, approved.migration, self.generation, &approved.target.name, inspection) {
            Planned::Refused(refusal) => Err(Box::new(refusal)),
            Planned::Ready(mut plan) => {
                plan.target.connection = approved.target.connection.clone();
                if approved.strategy.kind == StrategyKind::Adopt {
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
        let relocation = self.relocation(&plan, listing);
        let with_relocation = |change: RulesChange| match relocation {
            None => change,
            of_source => RulesChange { outdated: Outdated::Everything, of_source, is_rebuilt: false, ..change },
        };
        let compared = rules_change::compare(&self.index.rules, &plan, is_complete);
        compared.map(with_relocation).map_err(|why| {
            let next = if self.is_late {
                "undo that change and ask again, or write the missing rows yourself. To migrate the table again, run \
                 `skein cutover TABLE --revert`, then roll the table back and retry"
            } else {
                "undo that change and retry, or roll the table back and retry: that migrates it again"
            };
            let problem = Problem::new(Code::RuleInapplicable, "the round", why, next).of(&plan.source.dataset);
            let (dataset, target) = (plan.source.dataset, Some(plan.target.name));
            Box::new(Refusal { dataset, target, problems: vec![problem], notes: Default::default() })
        })
    }

    /// Gives groups a context that no listing has, so that a later round replaces them.
    fn taint(&self, ids: &BTreeSet<GroupId>, change: &mut GroupChange) {
        change.added.retain(|group| !ids.contains(&group.id));
        for group in self.index.groups.loaded().iter().filter(|group| ids.contains(&group.id)) {
            change.replace(tainted(group));
        }
    }

    /// Adds the rows of the `dropped` partitions to a question.
    fn with_rows(&self, question: String, dropped: &BTreeSet<&Partition>) -> String {
        let groups = self.index.groups.loaded().iter();
        match groups.map(|group| removal::dropped_rows(group, |one| dropped.contains(one))).sum() {
            0 => question,
            rows => format!("{question}; it would remove {}", record::share(rows, self.index.size().0)),
        }
    }

    /// The change that a person must approve.
    fn question(
        &self,
        change: &RulesChange,
        of_window: Option<String>,
        dropped: usize,
        added: usize,
        known: usize,
    ) -> Option<String> {
        let follow = self.policy.spec.follow.unwrap_or_default();
        let is_allowed = matches!(change.outdated, Outdated::FilesWith(_)) && follow.new_columns == NewColumns::Add
            || change.is_rebuilt && follow.recreated == Some(Recreated::Accept);
        // Under a rolling retention, new partitions take the place of the oldest ones, but never of all.
        let lost = if dropped == known { dropped } else { dropped.saturating_sub(added) };
        let is_large = (lost > 1 || lost == known) && !follow.max_drop_percent.allows(lost as u64, known as u64);
        let of_source = change.of_source.clone().filter(|_| !is_allowed);
        // An approval covers the round's dropped partitions, so another question names even a small drop.
        let is_named = is_large || (dropped > 0 && (of_source.is_some() || of_window.is_some()));
        let drop = is_named.then(|| format!("{dropped} of {known} partitions are gone from the source"));
        let all: Vec<String> = of_source.into_iter().chain(drop).chain(of_window).collect();
        (!all.is_empty()).then(|| all.join("; "))
    }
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

/// Runs in a row that may be planned again without finishing a batch. After that, a changed source pauses the migration.
pub const MAX_FRUITLESS_RUNS: u32 = 10;
