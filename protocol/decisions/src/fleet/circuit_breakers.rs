//! A circuit breaker for each connection, and the budget of retries. Both forget everything when the node starts.

use std::collections::BTreeMap;

use crate::fleet::breaker::{Allow, Breaker, RetryBudget};
use crate::schedule::Limits;
use skein_ledger::outage::Resource;
use skein_ledger::{Migration, State};
use skein_model::ids::{BatchId, ConnectionName, MigrationId};

/// What went wrong lately.
#[derive(Debug, Default)]
pub struct CircuitBreakers {
    breakers: BTreeMap<ConnectionName, Breaker>,
    retries: RetryBudget,
}

impl CircuitBreakers {
    /// Tells the scheduler; returns the time at which there may be more, milliseconds since 1970.
    pub fn limit(&self, limits: &mut Limits, now: u64) -> Option<u64> {
        let mut wake_at: Option<u64> = None;
        let mut wake = |time: u64| wake_at = Some(wake_at.map_or(time, |earliest| earliest.min(time)));
        for (connection, breaker) in &self.breakers {
            let most = match breaker.allow(now) {
                Allow::Yes => continue,
                Allow::Probe => 1,
                Allow::NotBefore(time) => {
                    wake(time);
                    0
                }
            };
            limits.begin.insert(connection.clone(), most);
        }
        let left = self.retries.left(now);
        limits.retries = Some(left);
        if left == 0 {
            wake(RetryBudget::more_at(now));
        }
        wake_at
    }

    /// A batch begins.
    pub fn began(&mut self, state: &State, id: MigrationId, batch: BatchId, now: u64) {
        let Some(migration) = state.migration(id) else { return };
        self.retries.began(migration.batch(batch).is_some_and(|batch| batch.failures > 0), now);
        for connection in connections(state, id) {
            if let Some(breaker) = self.breakers.get_mut(&connection) {
                breaker.began(now);
            }
        }
    }

    /// A batch came to its end. It counts against a connection only if a probe of that connection failed too. Returns the
    /// connections that this suspends.
    pub fn ended(&mut self, state: &State, id: MigrationId, batch: BatchId, now: u64) -> Vec<ConnectionName> {
        let mut suspended = Vec::new();
        let unavailable = state.migration(id).and_then(|migration| unavailable(migration, batch));
        for connection in connections(state, id) {
            let breaker = self.breakers.entry(connection.clone()).or_default();
            let was_open = breaker.is_open();
            breaker.ended(unavailable != Some(&connection), now);
            if breaker.is_open() && !was_open {
                suspended.push(connection);
            }
        }
        self.breakers.retain(|_, breaker| *breaker != Breaker::default());
        suspended
    }

    /// Connections that are left alone or being tried.
    pub fn resting(&self) -> usize {
        self.breakers.values().filter(|breaker| breaker.is_open()).count()
    }
}

/// The source's and the target's connection.
fn connections(state: &State, id: MigrationId) -> [ConnectionName; 2] {
    let migration = state.migration(id);
    let policy = migration.and_then(|migration| state.version_of(migration));
    [
        policy.map(|policy| policy.source_connection.clone()).unwrap_or_default(),
        migration.map(|migration| migration.target_connection.clone()).unwrap_or_default(),
    ]
}

/// The connection whose total outage has kept a batch from its end.
fn unavailable(migration: &Migration, batch: BatchId) -> Option<&ConnectionName> {
    let cause = &migration.outage.as_ref()?.cause;
    match &cause.resource {
        Resource::Connection(name) if cause.is_total && migration.batch(batch)?.done.is_none() => Some(name),
        _ => None,
    }
}
