//! All migrations by id.
//!
//! Each lies in a place of its own: a tree whose nodes hold them would keep a third of its room free, and there may be a million.

use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use skein_model::ids::MigrationId;

use crate::changes::{ChangeCursor, RecentChanges};
use crate::migration::{BatchCounts, Migration};

/// In a snapshot, this many batches take about as much room as a small table with its history.
const BATCHES_PER_TABLE: usize = 64;

/// All migrations by id.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Migrations {
    by_id: BTreeMap<MigrationId, SharedMigration>,
    #[serde(skip)]
    changes: RecentChanges,
}

impl Migrations {
    /// One of them.
    #[must_use]
    pub fn get(&self, id: &MigrationId) -> Option<&Migration> {
        self.by_id.get(id).map(Deref::deref)
    }

    /// All of them in the order of their ids.
    pub fn values(&self) -> impl Iterator<Item = &Migration> + Clone {
        self.by_id.values().map(Deref::deref)
    }

    /// Their ids in order.
    pub fn keys(&self) -> impl Iterator<Item = &MigrationId> + Clone {
        self.by_id.keys()
    }

    /// All of them with their ids, in order.
    pub fn iter(&self) -> impl Iterator<Item = (&MigrationId, &Migration)> + Clone {
        self.by_id.iter().map(|(id, migration)| (id, &**migration))
    }

    /// How many there are.
    #[must_use]
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Whether there are none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// Those that may have changed since the last call with `cursor`, in the order of their ids. A new generation of its
    /// policy and a new format of the fleet count as changes of a migration.
    pub fn changed_since(&self, cursor: &mut ChangeCursor) -> Vec<&Migration> {
        match self.changes.since(cursor) {
            Some(ids) => ids.iter().filter_map(|id| self.get(id)).collect(),
            None => self.values().collect(),
        }
    }

    pub(super) fn mark_changed(&mut self, id: MigrationId) {
        // For a reader that has missed more changes than there are migrations, a scan is cheaper.
        self.changes.note(id, self.by_id.len());
    }

    pub(super) fn mark_all_changed(&mut self) {
        self.changes = RecentChanges::default();
    }

    /// Takes all of them out, in parts of the size of so many small `tables`. If they do not fill one part, they stay.
    pub(super) fn split(&mut self, tables: usize) -> Vec<Vec<SharedMigration>> {
        let mut parts: Vec<Vec<SharedMigration>> = Vec::new();
        let mut room = 0_usize;
        for migration in self.by_id.values() {
            match parts.last_mut() {
                Some(part) if room > 0 => part.push(migration.clone()),
                _ => {
                    parts.push(vec![migration.clone()]);
                    room = tables;
                }
            }
            let batches = BatchCounts::of_stages(migration.first_stages()).all.max(migration.batch_counts().1);
            room = room.saturating_sub(1 + batches as usize / BATCHES_PER_TABLE);
        }
        // One huge table is a part too, so that it is not written in a single commit.
        if parts.len() == 1 && room > 0 {
            return Vec::new();
        }
        *self = Self::default();
        parts
    }

    /// For tests that break something.
    pub(super) fn doctor(&mut self) -> &mut BTreeMap<MigrationId, SharedMigration> {
        self.mark_all_changed();
        &mut self.by_id
    }

    pub(super) fn get_mut(&mut self, id: &MigrationId) -> Option<&mut Migration> {
        self.mark_changed(*id);
        self.by_id.get_mut(id).map(DerefMut::deref_mut)
    }

    pub(super) fn insert(&mut self, migration: Migration) {
        let id = migration.id;
        self.by_id.insert(id, migration.into());
        self.mark_changed(id);
    }
}

impl FromIterator<SharedMigration> for Migrations {
    fn from_iter<I: IntoIterator<Item = SharedMigration>>(all: I) -> Self {
        Self { by_id: all.into_iter().map(|migration| (migration.id, migration)).collect(), ..Self::default() }
    }
}

/// A migration that clones of the state share until one of them changes it. So a snapshot needs no copy of the migrations.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SharedMigration(Arc<Migration>);

impl From<Migration> for SharedMigration {
    fn from(migration: Migration) -> Self {
        Self(Arc::new(migration))
    }
}

impl Deref for SharedMigration {
    type Target = Migration;

    fn deref(&self) -> &Migration {
        &self.0
    }
}

impl DerefMut for SharedMigration {
    fn deref_mut(&mut self) -> &mut Migration {
        Arc::make_mut(&mut self.0)
    }
}
