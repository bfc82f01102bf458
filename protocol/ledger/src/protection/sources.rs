//! Finds the approved migrations of a source, whatever name it is read under.

use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet};

use skein_model::hash::Hash256;
use skein_model::ids::{ConnectionName, MigrationId, TableName};
use skein_model::lifecycle::{LocationKey, original_name};

use crate::changes::ChangeCursor;
use crate::migration::Migration;
use crate::state::State;

/// The sources of approved migrations by location. Only plans have locations, so each node fills this index from them.
#[derive(Debug, Default)]
pub struct SourceLocations {
    cursor: ChangeCursor,
    unread_plans: BTreeSet<Hash256>,
    read_plans: BTreeSet<Hash256>,
    sources: BTreeMap<LocationKey, BTreeSet<(MigrationId, TableName)>>,
}

impl SourceLocations {
    /// The plans of `wanted` migrations that the index lacks.
    pub fn unread_plans(&mut self, state: &State, wanted: impl Fn(&Migration) -> bool) -> Vec<Hash256> {
        for migration in state.migrations().changed_since(&mut self.cursor) {
            if let Some(plan) = migration.first_plan()
                && !self.read_plans.contains(&plan.hash)
                && (migration.is_settled() || migration.approved.is_some())
                && wanted(migration)
            {
                self.unread_plans.insert(plan.hash);
            }
        }
        self.unread_plans.iter().copied().collect()
    }

    /// Adds one source of a plan.
    pub fn insert(&mut self, plan: Hash256, migration: MigrationId, dataset: TableName, location: &str) {
        self.unread_plans.remove(&plan);
        self.read_plans.insert(plan);
        self.sources.entry(LocationKey::of(location)).or_default().insert((migration, dataset));
    }

    /// Leaves out a plan that is lost, until its migration changes.
    pub fn skip(&mut self, plan: Hash256) {
        self.unread_plans.remove(&plan);
    }

    /// The migrations that [protect](State::protects) a source of this name, or one in, at or around this location. Each comes with
    /// its own name for that source.
    #[must_use]
    pub fn protectors<'a>(
        &self,
        state: &'a State,
        connection: &ConnectionName,
        dataset: &TableName,
        location: &str,
    ) -> Vec<(&'a Migration, TableName)> {
        let key = LocationKey::of(location);
        let path: &str = key.borrow();
        let around = path.match_indices('/').filter_map(|(end, _)| self.sources.get(&path[..=end]));
        let mut found: BTreeSet<(MigrationId, TableName)> = around.flatten().cloned().collect();
        for (inner, sources) in self.sources.range::<LocationKey, _>(&key..) {
            let inner: &str = inner.borrow();
            if !inner.starts_with(path) {
                break;
            }
            found.extend(sources.iter().cloned());
        }
        let name = original_name(dataset);
        for migration in state.named(&name) {
            let source = state.record_of(migration).map(|record| &record.policy.source_connection);
            if source == Some(connection) && migration.datasets().any(|one| *one == name) {
                found.insert((migration.id, name.clone()));
            }
        }
        let found = found.into_iter().filter_map(|(id, name)| Some((state.migration(id)?, name)));
        found.filter(|(migration, _)| state.protects(migration)).collect()
    }
}
