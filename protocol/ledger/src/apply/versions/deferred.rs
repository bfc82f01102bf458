//! A pending version leaves the tables of its policy alone. Its approval does what its apply would have done.

use std::collections::BTreeMap;

use skein_model::ids::{Generation, MigrationId, PolicyName, TableName};

use super::{current_migrations, discard_round};
use crate::apply::rounds::pending_mut;
use crate::apply::{Kept, Stamp, end_unpublished, kept, policy, rounds};
use crate::entry::{Answer, AppliedPolicy};
use crate::migration::Phase;
use crate::migration::history::HistoryEvent;
use crate::policies::versions::VersionEffect;
use crate::policies::{DeferredApply, PolicyRecord};
use crate::state::State;

/// Stores `record`, whose pending version is `policy`.
pub(in crate::apply) fn submit(
    state: &mut State,
    stamp: Stamp<'_>,
    mut record: PolicyRecord,
    policy: &AppliedPolicy,
    mut apply: DeferredApply,
) -> Answer {
    let generation = record.generation;
    if let Some(earlier) = state.policies.get(&policy.name).and_then(PolicyRecord::pending) {
        apply.is_narrow &= earlier.deferred.is_some_and(|earlier| earlier.is_narrow);
    }
    if let Some(pending) = &mut record.proposed {
        pending.policy.datasets.clone_from(&policy.datasets);
        pending.deferred = Some(apply);
    }
    let current = current_migrations(state, &policy.name);
    state.policies.insert(policy.name.clone(), record);

    let mut kept = Vec::new();
    let mut superseded = Vec::new();
    for id in current {
        let Some(migration) = state.migration(id) else { continue };
        // Proposed plans belong to the version from before format 11 that this one replaces.
        if migration.is_proposed && !migration.is_published() {
            state.change(id, stamp, |migration| {
                migration.is_proposed = false;
                (!migration.phase.is_abandoned()).then(|| {
                    end_unpublished(migration, Phase::Cancelled);
                    HistoryEvent::Superseded { generation }
                })
            });
            superseded.push(id);
            continue;
        }
        if migration.is_proposed {
            state.change(id, stamp, discard_round);
            rounds::open_if_requested(state, stamp, id);
        }
        stand_for(state, stamp, id, generation);
        kept.push(id);
    }
    Answer::PolicyApplied { generation, created: Vec::new(), superseded, kept }
}

pub(in crate::apply) fn stand_for(state: &mut State, stamp: Stamp<'_>, id: MigrationId, generation: Generation) {
    state.change(id, stamp, |migration| {
        migration.stands_for = generation;
        None
    });
}

/// A sync during the wait runs under the version in force, although its caller expects the new rules.
pub(in crate::apply) fn repeat_sync_after_approval(state: &mut State, id: MigrationId) {
    if let Some(name) = state.migration(id).map(|migration| migration.policy.clone())
        && let Some(pending) = pending_mut(state, &name)
        && pending.deferred.is_some()
    {
        pending.due.insert(id);
    }
}

/// Replaces the migrations that an approved version changes. The version is then in the state in which an apply before
/// format 11 left it, and is put in force in the same way.
pub(super) fn carry_out(state: &mut State, stamp: Stamp<'_>, name: &PolicyName) {
    let Some(known) = state.policies.get(name) else { return };
    let mut record = PolicyRecord { cached: Default::default(), ..known.clone() };
    let Some(pending) = &mut record.proposed else { return };
    let Some(DeferredApply { owner, is_narrow }) = pending.deferred.take() else { return };
    let policy = pending.policy.clone();
    pending.policy.datasets.clear();
    // Further tables may have been published during the wait.
    pending.tables = kept::revised_tables(state, known, &policy);
    for id in std::mem::take(&mut pending.due).intersection(&pending.tables) {
        if state.migration(*id).is_some_and(|table| state.allows_sync(table).is_ok()) {
            state.change(*id, stamp, |migration| {
                rounds::request_sync(migration, stamp);
                None
            });
        }
    }
    record.datasets = PolicyRecord::hash_of(&policy.datasets);
    policy::replace_migrations(state, stamp, record, &policy, owner, is_narrow);
}

impl State {
    /// What the approval of a policy's pending version would do now, by source table. Tables that it leaves alone are absent.
    #[must_use]
    pub fn effects_of<'a>(&'a self, record: &'a PolicyRecord) -> BTreeMap<&'a TableName, VersionEffect> {
        let mut effects = BTreeMap::new();
        let Some(pending) = record.pending() else { return effects };
        let revised = kept::revised_tables(self, record, &pending.policy);
        let stays = pending.deferred.map(|apply| self.staying(&pending.policy, apply.is_narrow));
        let next = kept::read(&pending.policy);
        effects.extend(pending.policy.datasets.iter().map(|(dataset, _)| (dataset, VersionEffect::Added)));
        for table in self.current_migrations(record) {
            let kept = stays.as_ref().map_or(Some(&Kept::Unchanged), |stays| stays.get(&table.id));
            for dataset in table.datasets() {
                let is_listed = effects.remove(dataset).is_some();
                let is_excluded = next.as_ref().is_some_and(|next| !next.spec.source.selects(dataset));
                let effect = match kept {
                    _ if revised.contains(&table.id) => VersionEffect::NewRules,
                    Some(Kept::Settled) if is_excluded && table.left_out().is_none() => VersionEffect::LeftOut,
                    None if is_listed && table.phase != Phase::RolledBack => VersionEffect::Replanned,
                    None if !table.phase.is_abandoned() => VersionEffect::Cancelled,
                    _ => continue,
                };
                effects.insert(dataset, effect);
            }
        }
        effects
    }
}
