//! The names that an unconditional drop may still hit, because a request for it has had no answer. They outlive the job that sent
//! the drop, because a pause or a retry ends that job.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use skein_ledger::entry::Fence;
use skein_model::ids::{ConnectionName, Epoch, MigrationId, TableName};

/// All times are monotonic.
#[derive(Debug, Default)]
pub(crate) struct DropsInFlight {
    /// For each name that this process has tried to drop, the time until which that drop may still arrive.
    names: Mutex<BTreeMap<(ConnectionName, TableName), Duration>>,
    /// The same for the drops of each migration's earlier owners, as of the epoch in which this process got the migration.
    inherited: Mutex<BTreeMap<MigrationId, (Epoch, Duration)>>,
}

impl DropsInFlight {
    pub(crate) fn note(&self, connection: &ConnectionName, table: &TableName, until: Duration) {
        let mut drops = self.names.lock();
        drops.insert((connection.clone(), table.clone()), until);
    }

    /// For how much longer a drop of this name may arrive.
    pub(crate) fn remaining(&self, connection: &ConnectionName, table: &TableName, now: Duration) -> Option<Duration> {
        let mut drops = self.names.lock();
        drops.retain(|_, until| *until > now);
        drops.get(&(connection.clone(), table.clone())).map(|until| *until - now)
    }

    /// Notes until when a drop of an earlier owner may arrive. Only the first call of an epoch counts.
    pub(crate) fn inherit(&self, fence: Fence, until: Duration) {
        let mut inherited = self.inherited.lock();
        if inherited.get(&fence.migration).is_none_or(|(epoch, _)| *epoch < fence.epoch) {
            inherited.insert(fence.migration, (fence.epoch, until));
        }
    }

    /// Notes that no drop of an earlier owner is under way.
    pub(crate) fn clear_inherited(&self, fence: Fence) {
        let mut inherited = self.inherited.lock();
        if let Some((_, until)) = inherited.get_mut(&fence.migration) {
            *until = Duration::ZERO;
        }
    }

    pub(crate) fn inherited_until(&self, migration: MigrationId) -> Duration {
        let inherited = self.inherited.lock();
        inherited.get(&migration).map_or(Duration::ZERO, |(_, until)| *until)
    }
}
