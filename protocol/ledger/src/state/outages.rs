//! Outages, and the migrations that wait for their end.

use super::State;
use crate::migration::Migration;
use crate::migration::outage::{LONG_OUTAGE_MILLIS, Outage, OutageSpell, Resource};

/// An outage is over when no migration has waited for this long. A shorter gap may be a table between two steps.
const QUIET_MILLIS: u64 = 60_000;

impl OutageSpell {
    /// The migrations that wait, with their outages.
    pub fn waiting<'a>(&'a self, state: &'a State) -> impl Iterator<Item = (&'a Migration, &'a Outage)> {
        let migrations = self.migrations.iter().filter_map(|id| state.migration(*id));
        migrations.filter_map(|migration| Some((migration, state.outage_of(migration)?)))
    }

    /// Whether it has ended at `now`.
    #[must_use]
    pub fn is_over(&self, state: &State, now: u64) -> bool {
        now >= self.changed_at + QUIET_MILLIS && self.waiting(state).next().is_none()
    }

    /// The error of one migration that waits, if the outage has lasted long enough to tell people.
    #[must_use]
    pub fn long_outage(&self, state: &State, now: u64) -> Option<Outage> {
        if now < self.since + LONG_OUTAGE_MILLIS {
            return None;
        }
        let (_, outage) = self.waiting(state).next()?;
        Some(Outage { cause: outage.cause.clone(), since: self.since })
    }
}

impl State {
    /// The outage that a migration waits for. A table that is no longer polled waits for none, whatever its last poll met.
    #[must_use]
    pub fn outage_of<'a>(&self, migration: &'a Migration) -> Option<&'a Outage> {
        let outage = migration.outage.as_deref()?;
        let has_job = migration.step().is_active() || migration.collects() || migration.tombstone.is_some();
        let is_on_probation = migration.awaits_retirement();
        (has_job || is_on_probation || self.follows(migration)).then_some(outage)
    }

    /// The last outage of each resource that has had one.
    pub fn outages(&self) -> impl Iterator<Item = (&Resource, &OutageSpell)> {
        self.outages.iter()
    }
}
