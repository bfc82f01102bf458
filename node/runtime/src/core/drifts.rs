//! Remembers how tables compare with their policies, so that a list does not read every plan each time.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use skein_decisions::round::drift::PublishedTable;
use skein_ledger::{Migration, Phase};
use skein_model::hash::Hash256;
use skein_model::ids::MigrationId;

/// Everything of a migration that the comparison depends on.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct DriftKey {
    document: Hash256,
    plan: Option<Hash256>,
    phase: Phase,
    rounds: u64,
    /// Absent unless it is handed over.
    is_retired: Option<bool>,
}

impl DriftKey {
    pub(crate) fn of(migration: &Migration, document: Hash256) -> Self {
        Self {
            document,
            plan: migration.plan_hash(),
            phase: migration.phase,
            rounds: migration.round_count(),
            is_retired: migration.handover().map(|handover| handover.retired.is_some()),
        }
    }
}

/// The last comparison of each table with its applied policy.
#[derive(Debug, Default)]
pub(crate) struct DriftCache(Mutex<BTreeMap<MigrationId, (DriftKey, PublishedTable)>>);

impl DriftCache {
    pub(crate) fn get(&self, id: MigrationId, key: &DriftKey) -> Option<PublishedTable> {
        let all = self.0.lock();
        all.get(&id).filter(|(known, _)| known == key).map(|(_, table)| table.clone())
    }

    pub(crate) fn insert(&self, id: MigrationId, key: DriftKey, table: PublishedTable) {
        self.0.lock().insert(id, (key, table));
    }
}
