//! Groups the tables of a merge into one migration. Tables that its policy selects after it was published join that migration,
//! and its next round copies them.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::ids::{MigrationId, TableName};
use skein_policy::Policy;
use skein_wire::Format;

use super::{Stamp, kept, rounds};
use crate::entry::AppliedPolicy;
use crate::fold::Fold;
use crate::migration::Migration;
use crate::migration::history::HistoryEvent;
use crate::policies::PolicyRecord;
use crate::state::State;

/// The merge that a later table belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Joining {
    /// The table joins it.
    Now(MigrationId),
    /// It is not published yet, or is being cut over.
    Later(MigrationId),
    /// It is handed over.
    Never(MigrationId),
}

impl AppliedPolicy {
    /// The migrations of the datasets that `wanted` accepts: each one's first dataset, its target, and all its datasets if it is a
    /// merge.
    #[must_use]
    pub fn migrations(&self, wanted: impl Fn(&TableName) -> bool) -> Vec<(&TableName, &TableName, Vec<TableName>)> {
        let (mut all, mut by_target) = (Vec::new(), BTreeMap::new());
        for (dataset, target) in self.datasets.iter().filter(|(dataset, _)| wanted(dataset)) {
            let position = if self.merges { *by_target.entry(target).or_insert(all.len()) } else { all.len() };
            if position == all.len() {
                all.push((dataset, target, Vec::new()));
            }
            all[position].2.extend(self.merges.then(|| dataset.clone()));
        }
        all
    }
}

impl State {
    /// The migrations that `policy` asks for as another version of `record`. A table that has settled is in no further merge.
    pub(super) fn wanted_migrations<'a>(
        &self,
        record: &PolicyRecord,
        policy: &'a AppliedPolicy,
    ) -> Vec<(&'a TableName, &'a TableName, Vec<TableName>)> {
        let settled = self.all_migrations_of(record).filter(|one| policy.merges && one.is_settled());
        let settled: BTreeSet<&TableName> = settled.flat_map(Migration::datasets).collect();
        policy.migrations(|dataset| !settled.contains(dataset))
    }

    /// The merge that further tables with this target belong to, under `policy`.
    #[must_use]
    pub fn joining(&self, policy: &AppliedPolicy, target: &TableName) -> Option<Joining> {
        if !policy.merges || self.format() < Format::ROUNDS_FOR_ALL {
            return None;
        }
        let same = self.with_target(&policy.target_connection, target);
        let merges: Vec<&Migration> = same.filter(|one| one.claims_target() && !one.merged.is_empty()).collect();
        if merges.is_empty() {
            return None;
        }
        let mut by_age = self.policies.get(&policy.name)?.migrations.iter();
        let merge = by_age.find_map(|id| merges.iter().find(|merge| merge.id == *id))?;
        // Released policies with `ifExists` give each later table a migration of its own. Only cleaning rules must see all tables.
        let cleans =
            || serde_json::from_str::<Policy>(&policy.document).is_ok_and(|policy| !policy.spec.clean.is_empty());
        if policy.changes_tables && !policy.follows && !cleans() {
            return None;
        }
        Some(if merge.is_handed_over() {
            Joining::Never(merge.id)
        } else if merge.is_published() && self.cutover_of(merge).is_none_or(|cutover| cutover.step.is_end()) {
            Joining::Now(merge.id)
        } else {
            Joining::Later(merge.id)
        })
    }

    /// A table of an abandoned merge that its policy does not select. A published merge keeps such a table, but a new copy must not
    /// have it, so the policy has to be applied again before a retry.
    pub(crate) fn unselected_in_merge<'a>(&self, merge: &'a Migration) -> Option<&'a TableName> {
        let is_abandoned = !merge.merged.is_empty() && merge.phase.is_abandoned() && !merge.is_proposed;
        if !is_abandoned || self.format() < Format::LASTING_ROLLBACKS {
            return None;
        }
        let policy = kept::read(&self.record_of(merge)?.policy)?;
        merge.datasets().find(|table| !policy.spec.source.selects(table))
    }

    /// Whether a table that a search has found must wait for its merge. One that was cancelled or rolled back still has the other
    /// tables, so the new one must not take its name alone.
    #[must_use]
    pub fn waits_to_join(&self, record: &PolicyRecord, target: &TableName) -> bool {
        if !record.policy.merges {
            return false;
        }
        let is_its_merge =
            |one: &Migration| one.stands_for == record.generation && one.target == *target && !one.merged.is_empty();
        match self.joining(&record.policy, target) {
            Some(joining) => matches!(joining, Joining::Later(_)),
            None => self.named(target).any(|one| is_its_merge(one) && record.migrations.contains(&one.id)),
        }
    }
}

/// Adds tables to a published merge. One that is not followed gets a sync.
pub(super) fn join(state: &mut State, stamp: Stamp<'_>, id: MigrationId, tables: Vec<TableName>, is_followed: bool) {
    let names: Vec<String> = tables.iter().map(ToString::to_string).collect();
    state.change(id, stamp, |migration| {
        migration.merged.extend(tables);
        if !is_followed {
            rounds::request_sync(migration, stamp);
        }
        None
    });
    let tables = skein_model::shown::shortened(&names.join(", "), 400);
    state.tell(id, stamp, HistoryEvent::MergeJoined { tables });
}
