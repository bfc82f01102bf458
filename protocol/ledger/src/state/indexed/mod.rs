//! Questions about many migrations that the tally answers without a scan.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use skein_model::ids::{ConnectionName, Generation, MigrationId, NodeId, PolicyName, TableName};

use super::State;
use crate::fold::Fold;
use crate::migration::{Migration, Phase};
use crate::policies::PolicyRecord;
use crate::tally::{PolicyTally, Tally};

impl State {
    /// The migrations that have a source or a target of this name, in any connection, in the order of their ids.
    pub fn named<'a>(&'a self, name: &TableName) -> impl Iterator<Item = &'a Migration> + use<'a> {
        let candidates = self.tally.maybe_named(name).filter_map(|id| self.migration(id));
        let name = name.clone();
        candidates.filter(move |one| one.target == name || one.datasets().any(|dataset| *dataset == name))
    }

    /// The migrations that have this target, in the order of their ids.
    pub fn with_target<'a>(
        &'a self,
        connection: &ConnectionName,
        target: &TableName,
    ) -> impl Iterator<Item = &'a Migration> {
        let candidates = self.tally.maybe_named(target).filter_map(|id| self.migration(id));
        candidates.filter(move |one| one.target == *target && one.target_connection == *connection)
    }

    /// The migrations that have published a table in a connection, even if that was rolled back, in the order of their ids.
    pub fn published_in(&self, connection: &ConnectionName) -> impl Iterator<Item = &Migration> {
        self.tally.published.get(connection).into_iter().flatten().filter_map(|id| self.migrations.get(id))
    }

    /// The migrations that Skein [follows](Self::follows).
    pub fn followed_tables(&self) -> impl Iterator<Item = &Migration> {
        self.with_rounds(self.following_policies().flat_map(|policy| policy.followable.values()))
    }

    /// The followed migrations of one owner.
    pub fn followed_by(&self, owner: NodeId) -> impl Iterator<Item = &Migration> {
        self.with_rounds(self.following_policies().filter_map(move |policy| policy.followable.get(&owner)))
    }

    /// How many followed migrations a node owns. Before format 8, this includes tables that can have no rounds yet.
    #[must_use]
    pub fn count_followed_by(&self, owner: NodeId) -> usize {
        self.following_policies().filter_map(|policy| policy.followable.get(&owner)).map(BTreeSet::len).sum()
    }

    fn following_policies(&self) -> impl Iterator<Item = &PolicyTally> {
        let following = self.policies.iter().filter(|(_, record)| record.policy.follows);
        following.filter_map(|(name, _)| self.tally.policies.get(name))
    }

    fn with_rounds<'a>(
        &'a self,
        sets: impl Iterator<Item = &'a BTreeSet<MigrationId>>,
    ) -> impl Iterator<Item = &'a Migration> {
        let migrations = sets.flatten().filter_map(|id| self.migrations.get(id));
        migrations.filter(|migration| migration.without_rounds(self.format()).is_none())
    }

    /// A policy's migrations that wait for an approval, are paused or quarantined, have met an outage, are behind their source,
    /// have rolled-back partitions, lack late rows, or are on probation. The oldest comes first, and then by name.
    #[must_use]
    pub fn flagged(&self, record: &PolicyRecord) -> Vec<&Migration> {
        let ids = self.tally.policies.get(&record.policy.name).into_iter().flat_map(|policy| &policy.flagged);
        let mut flagged: Vec<&Migration> = ids.filter_map(|id| self.migrations.get(id)).collect();
        flagged.sort_by_key(|migration| (migration.created_at, &migration.dataset));
        flagged
    }

    /// A policy's committed, compared and cancelled migrations, each with the time of that end. The latest comes first.
    pub fn latest_ends(&self, policy: &PolicyName) -> impl Iterator<Item = (u64, &Migration)> {
        let ended = self.tally.policies.get(policy).into_iter().flat_map(|policy| policy.ended.iter().rev());
        ended.filter_map(|(at, id)| Some((*at, self.migrations.get(id)?)))
    }

    /// The phases in which a policy has migrations, each with the generation that these stand for.
    pub fn phases_of(&self, policy: &PolicyName) -> impl Iterator<Item = (Phase, Generation)> {
        self.tally.policies.get(policy).into_iter().flat_map(|policy| policy.phases.keys().copied())
    }

    /// How many migrations of a policy are committed, those of its earlier generations too.
    #[must_use]
    pub fn committed_of(&self, policy: &PolicyName) -> u64 {
        let counts = self.tally.policies.get(policy).into_iter().flat_map(|policy| &policy.phases);
        counts.filter(|((phase, _), _)| *phase == Phase::Committed).map(|(_, count)| u64::from(*count)).sum()
    }

    /// How many migrations in `phase` a node owns.
    #[must_use]
    pub fn count_owned(&self, owner: NodeId, phase: Phase) -> u32 {
        self.tally.owned.get(&(owner, phase)).copied().unwrap_or_default()
    }

    /// How many batches run, by policy and target connection.
    pub fn running_batches(&self) -> impl Iterator<Item = (&PolicyName, &ConnectionName, u32)> {
        self.tally.running.iter().map(|((policy, connection), count)| (policy, connection, *count))
    }

    /// Whether the counts and indexes that the fold has kept equal those of a scan. This is for the invariants.
    #[must_use]
    pub fn indexes_match_scan(&self) -> bool {
        self.tally == Tally::of(self.migrations.values())
    }
}
