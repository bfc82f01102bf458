//! Finds out why a table's next step does not begin.

use std::collections::BTreeMap;

use skein_decisions::machine::{Step, next};
use skein_decisions::schedule::{self, BatchLimit, BatchLimits};
use skein_ledger::migration::{Migration, Phase};
use skein_ledger::outage::Resource;
use skein_ledger::state::State;
use skein_model::ids::{ConnectionName, PolicyName};

/// The reason why a table, or the rest of its batches, cannot go on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Obstacle {
    Outage(Resource),
    /// Until this time, milliseconds since 1970.
    Settling(u64),
    /// Until this time, milliseconds since 1970.
    Retry(u64),
    Dependency(Vec<PolicyName>),
    /// Its turn to be planned.
    Planning,
    Limit(BatchLimit),
    /// With its tightest limit, which is not reached at this moment.
    Slot(Option<BatchLimit>),
}

/// Answers for many tables at one moment, and works out only once what they share.
pub(crate) struct Obstacles<'a> {
    state: &'a State,
    now: u64,
    limits: BatchLimits<'a>,
    /// Circuit breakers also hold back the tables that have not met these connections' outages themselves.
    down: Vec<&'a ConnectionName>,
    awaited: BTreeMap<&'a PolicyName, Option<Vec<PolicyName>>>,
}

impl<'a> Obstacles<'a> {
    pub(crate) fn new(state: &'a State, connection_limits: &'a BTreeMap<ConnectionName, u32>, now: u64) -> Self {
        let down = state.outages().filter_map(|(resource, spell)| match resource {
            Resource::Connection(name) if spell.waiting(state).any(|(_, outage)| outage.cause.is_total) => Some(name),
            _ => None,
        });
        Self {
            state,
            now,
            limits: BatchLimits::new(state, connection_limits),
            down: down.collect(),
            awaited: BTreeMap::new(),
        }
    }

    /// None if all of the table's open work is under way, or it has none, or it waits for a person.
    pub(crate) fn of(&mut self, migration: &'a Migration) -> Option<Obstacle> {
        if let Some(outage) = self.state.outage_of(migration) {
            return Some(Obstacle::Outage(outage.cause.resource.clone()));
        }
        if let Some(until) = settles_until(self.state, migration, self.now) {
            return Some(Obstacle::Settling(until));
        }
        if migration.phase == Phase::Ready {
            let state = self.state;
            let awaited =
                self.awaited.entry(&migration.policy).or_insert_with(|| schedule::waits_for(state, migration));
            if let Some(policies) = awaited {
                return Some(Obstacle::Dependency(policies.clone()));
            }
        }
        match migration.step() {
            Phase::Queued => Some(Obstacle::Planning),
            step if !step.is_active() => None,
            _ => match next(migration, self.now) {
                Step::WaitUntil(time) => Some(Obstacle::Retry(time)),
                Step::Batches => Some(self.of_batches(migration)),
                _ => None,
            },
        }
    }

    fn of_batches(&self, migration: &Migration) -> Obstacle {
        let Some(record) = self.state.record_of(migration) else { return Obstacle::Slot(None) };
        let connections = [&record.policy.source_connection, &record.policy.target_connection];
        if let Some(name) = connections.into_iter().find(|name| self.down.contains(name)) {
            return Obstacle::Outage(Resource::Connection(name.clone()));
        }
        match self.limits.tightest(record) {
            Some(limit) if limit.is_reached => Obstacle::Limit(limit),
            limit => Obstacle::Slot(limit),
        }
    }
}

/// The time until which the first plan of a followed table waits, because its source was written a moment ago.
#[must_use]
pub fn settles_until(state: &State, migration: &Migration, now: u64) -> Option<u64> {
    let is_deferred = migration.phase == Phase::Preparation
        && migration.work.failures == 0
        && migration.work.not_before > now
        && state.outage_of(migration).is_none()
        && state.record_of(migration).is_some_and(|record| record.policy.follows);
    is_deferred.then_some(migration.work.not_before)
}
