//! The names that an unconditional drop may still hit, because a request for it has had no answer. They outlive the job that sent
//! the drop, because a pause or a retry ends that job.

use std::collections::BTreeMap;
use std::time::Duration;

use skein_ledger::entry::Fence;
use skein_model::ids::{ConnectionName, Epoch, MigrationId, TableName};

/// All times are monotonic.
#[derive(Debug, Default)]
pub struct DropsInFlight {
    /// For each name that this process has tried to drop, the time until which that drop may still arrive.
    names: BTreeMap<(ConnectionName, TableName), Duration>,
    /// The same for the drops of each migration's earlier owners, as of the epoch in which this process got the migration.
    inherited: BTreeMap<MigrationId, (Epoch, Duration)>,
}

impl DropsInFlight {
    /// Notes until when a drop of this name may arrive.
    pub fn note(&mut self, connection: &ConnectionName, table: &TableName, until: Duration) {
        let drops = &mut self.names;
        drops.insert((connection.clone(), table.clone()), until);
    }

    /// For how much longer a drop of this name may arrive.
    pub fn remaining(&mut self, connection: &ConnectionName, table: &TableName, now: Duration) -> Option<Duration> {
        let drops = &mut self.names;
        drops.retain(|_, until| *until > now);
        drops.get(&(connection.clone(), table.clone())).map(|until| *until - now)
    }

    /// Notes until when a drop of an earlier owner may arrive. Only the first call of an epoch counts.
    pub fn inherit(&mut self, fence: Fence, until: Duration) {
        let inherited = &mut self.inherited;
        if inherited.get(&fence.migration).is_none_or(|(epoch, _)| *epoch < fence.epoch) {
            inherited.insert(fence.migration, (fence.epoch, until));
        }
    }

    /// Notes that no drop of an earlier owner is under way.
    pub fn clear_inherited(&mut self, fence: Fence) {
        let inherited = &mut self.inherited;
        if let Some((_, until)) = inherited.get_mut(&fence.migration) {
            *until = Duration::ZERO;
        }
    }

    /// Until when a drop of an earlier owner may arrive.
    pub fn inherited_until(&self, migration: MigrationId) -> Duration {
        self.inherited.get(&migration).map_or(Duration::ZERO, |(_, until)| *until)
    }
}
