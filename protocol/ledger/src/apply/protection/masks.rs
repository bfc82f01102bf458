//! Gives a published table the task of applying its policy's masks, once a version with new ones is in force.
//!
//! The ledger only notices that the masks may have changed. The table's owner compares the plans, and ends the task at once if
//! the table has them already.
//!
//! A copy that was rolled back or cancelled has no rounds, so its purge is a part of its collection. Of a policy's migrations of
//! one table, only the newest that has files is marked, and it also purges the earlier ones.

use std::collections::BTreeMap;

use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, PolicyName};
use skein_model::problem::{Code, Problem};
use skein_policy::{Policy, Spec};
use skein_wire::Format;

use crate::apply::{Stamp, rounds};
use crate::entry::{Answer, Entry};
use crate::migration::Migration;
use crate::migration::history::{HistoryEvent, RequestOutcome, TaskName};
use crate::state::State;
use crate::tasks::MaskStatus;

/// The documents in force of the policies that `entry` may give another version.
pub(in crate::apply) fn documents_before(
    state: &State,
    stamp: Stamp<'_>,
    entry: &Entry,
) -> BTreeMap<PolicyName, String> {
    let mut names = match entry {
        _ if stamp.format < Format::LATE_MASKS => Vec::new(),
        Entry::PolicyApplied { policy, .. } => vec![&policy.name],
        Entry::VersionDecided { policy, .. } => vec![policy],
        Entry::Approved { items, .. } => {
            items.iter().filter_map(|(id, _)| Some(&state.migration(*id)?.policy)).collect()
        }
        _ => Vec::new(),
    };
    names.dedup();
    names
        .into_iter()
        .filter_map(|name| Some((name.clone(), state.policies.get(name)?.policy.document.clone())))
        .collect()
}

/// Marks the tables that have masks, and other masks or computed columns than under the documents `before` the entry.
pub(in crate::apply) fn after_entry(state: &mut State, stamp: Stamp<'_>, before: &BTreeMap<PolicyName, String>) {
    for (name, document) in before {
        let Some(record) = state.policies.get(name).filter(|record| record.policy.document != *document) else {
            continue;
        };
        let Some((before, after)) = read(document).zip(read(&record.policy.document)) else { continue };
        let has_new_rules = |table: &&Migration| {
            table.datasets().filter(|dataset| after.spec.source.selects(dataset)).any(|dataset| {
                let rules = |spec: &Spec| (spec.masks_of(dataset), spec.schema_of(dataset).compute.clone());
                // A table that was not selected has missed the versions in between.
                !after.spec.masks_of(dataset).is_empty()
                    && (rules(&after.spec) != rules(&before.spec) || !before.spec.source.selects(dataset))
            })
        };
        let written = state.all_migrations_of(record).filter(|table| table.is_settled() || table.has_left_files());
        for id in written.filter(has_new_rules).map(|table| table.id).collect::<Vec<_>>() {
            make_due(state, stamp, id);
        }
    }
}

/// After a first publication, the table may lack the masks of a version that came during its commit. It may also have them,
/// while the files of an earlier copy do not.
pub(in crate::apply) fn published(state: &mut State, stamp: Stamp<'_>, id: MigrationId) {
    let Some(table) = state.migration(id).filter(|_| stamp.format >= Format::LATE_MASKS) else { return };
    let has_masks = || {
        let policy = state.record_of(table).and_then(|record| read(&record.policy.document));
        policy.is_some_and(|policy| !policy.spec.masks_of(&table.dataset).is_empty())
    };
    if table.mask_status.is_some() || state.earlier_copies(table).next().is_some() && has_masks() {
        // The end of the collection opens the round, so that the entry of a publication does nothing else.
        state.change(id, stamp, |migration| {
            migration.uncollected = true;
            None
        });
        make_due(state, stamp, id);
    }
}

fn read(document: &str) -> Option<Policy> {
    serde_json::from_str(document).ok()
}

fn make_due(state: &mut State, stamp: Stamp<'_>, id: MigrationId) {
    let Some(table) = state.migration(id) else { return };
    // A table that is cut over runs no task, so it cannot take over the purge of its earlier copies.
    let is_taken_over =
        |copy: &&Migration| copy.policy == table.policy && copy.mask_status.is_some() && !table.is_handed_over();
    let marked = state.earlier_copies(table).filter(is_taken_over);
    for copy in marked.map(|copy| copy.id).collect::<Vec<_>>() {
        state.change(copy, stamp, |migration| {
            migration.mask_status = None;
            migration.problem = None;
            // A masking round without a status would say that its purge has ended.
            migration.following.iter_mut().for_each(|following| following.masking_round = None);
            None
        });
    }
    state.change(id, stamp, |migration| {
        migration.mask_status = Some(MaskStatus::Due);
        if migration.is_purge_blocked() {
            migration.problem = None;
        }
        None
    });
    rounds::open_if_requested(state, stamp, id);
}

/// Ends the purge of an abandoned copy. With a `problem`, it waits until a person resumes it.
pub(in crate::apply) fn purged(
    state: &mut State,
    stamp: Stamp<'_>,
    id: MigrationId,
    problem: Option<&Problem>,
) -> Answer {
    // A further version may have come while it ran, or a later copy may have taken it over.
    if state.migration(id).is_none_or(|copy| copy.mask_status != Some(MaskStatus::Begun)) {
        return Answer::Unchanged;
    }
    let task = TaskName::Masking;
    state.change(id, stamp, |migration| {
        migration.outage = None;
        migration.problem = problem.cloned().map(Box::new);
        Some(match problem {
            Some(problem) => HistoryEvent::TaskRefused { task, why: problem.why.clone() },
            None => {
                migration.mask_status = None;
                HistoryEvent::TaskDone { task }
            }
        })
    });
    Answer::Applied
}

impl Migration {
    /// Whether it was rolled back or cancelled after it had written files.
    fn has_left_files(&self) -> bool {
        self.phase.is_abandoned()
            && (self.first_intent().is_some() || self.batch_counts().0 > 0 || !self.withdrawn_plans().is_empty())
            && !self.compares
    }

    /// Whether it is abandoned, and its owner has yet to delete the files that a new mask forbids.
    #[must_use]
    pub fn awaits_purge(&self) -> bool {
        self.phase.is_abandoned() && self.mask_status.is_some() && !self.is_purge_blocked()
    }

    /// Whether it is abandoned, and has clear values that only a person can remove.
    #[must_use]
    pub fn is_purge_blocked(&self) -> bool {
        self.phase.is_abandoned() && self.has_problem(Code::ClearValuesRemain)
    }

    /// The plans of its copies that were rolled back or never published, which a retry forgets. Each is followed by the plan of
    /// its last round, because a round can add a table of rejects.
    #[must_use]
    pub fn withdrawn_plans(&self) -> Vec<Hash256> {
        let mut plans = Vec::new();
        let mut published = None;
        let mut last = None;
        for item in &self.history {
            match item.event() {
                Some(HistoryEvent::Planned { plan, .. }) => last = Some(plan),
                Some(HistoryEvent::Published { .. }) => published = last.take(),
                Some(HistoryEvent::Withdrawn { .. }) => plans.extend(published.take().into_iter().chain(last.take())),
                Some(HistoryEvent::Requested { outcome: RequestOutcome::Retried, .. }) => plans.extend(last.take()),
                _ => {}
            }
        }
        plans
    }
}

impl State {
    /// The migrations that have written files for this table's source or target, and were rolled back or cancelled. They include
    /// the loads of other sources into a table that `table` has created, and `table` itself if it is such a migration.
    pub fn earlier_copies<'a>(&'a self, table: &'a Migration) -> impl Iterator<Item = &'a Migration> {
        let has_same_target = move |other: &Migration| {
            (&other.target_connection, &other.target) == (&table.target_connection, &table.target)
        };
        let copies = self.named(&table.dataset).filter(move |other| {
            other.dataset == table.dataset && (other.policy == table.policy || has_same_target(other))
        });
        let loads = table.loaders(self.named(&table.target));
        copies.chain(loads).filter(|other| other.has_left_files())
    }
}
