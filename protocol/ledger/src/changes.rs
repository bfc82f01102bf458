//! Tells readers which migrations have changed, so that they can keep their own queues without scanning all migrations.
//!
//! The list is not part of the replicated state: it is not stored, not compared, and no entry's result depends on it.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use skein_model::ids::MigrationId;

/// A reader's position among the changes of one state. With a new cursor, every migration counts as changed.
#[derive(Debug, Default)]
pub struct ChangeCursor {
    origin: Arc<()>,
    seen: u64,
}

/// The most recent changes.
#[derive(Debug, Default)]
pub(super) struct RecentChanges {
    /// Its address identifies this list. A cursor thus notices when a snapshot has replaced the state.
    origin: Arc<()>,
    count: u64,
    ids: VecDeque<MigrationId>,
}

impl RecentChanges {
    /// Notes a change, and keeps the last `capacity` ones.
    pub(super) fn note(&mut self, id: MigrationId, capacity: usize) {
        if self.ids.len() >= capacity {
            self.ids.pop_front();
        }
        self.ids.push_back(id);
        self.count += 1;
    }

    /// Moves `cursor` to the end, and returns what has changed on the way. `None` if that is not known.
    pub(super) fn since(&self, cursor: &mut ChangeCursor) -> Option<BTreeSet<MigrationId>> {
        let before = std::mem::replace(cursor, ChangeCursor { origin: self.origin.clone(), seen: self.count });
        if !Arc::ptr_eq(&before.origin, &self.origin) {
            return None;
        }
        let unseen = usize::try_from(self.count - before.seen).ok()?;
        let first = self.ids.len().checked_sub(unseen)?;
        Some(self.ids.range(first..).copied().collect())
    }
}

/// A copy of a state goes its own way, so the cursors of the original are not valid for it.
impl Clone for RecentChanges {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl PartialEq for RecentChanges {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for RecentChanges {}
