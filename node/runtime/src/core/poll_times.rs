//! When followed tables were last found in step. Idle polls are not recorded, so these times are in memory only.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use skein_model::ids::MigrationId;
use skein_protocol::api::MigrationRow;
use skein_protocol::rpc::calls::PollTime;

/// The newest poll of each table that this node knows of.
#[derive(Debug, Default)]
pub struct PollTimes(Mutex<Known>);

#[derive(Debug, Default)]
struct Known {
    /// Each with the number of this node's poll that found it, or 0 if another node did.
    times: BTreeMap<MigrationId, (u64, PollTime)>,
    polls: u64,
}

impl PollTimes {
    fn lock(&self) -> MutexGuard<'_, Known> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The last poll of this table that the node knows of.
    pub fn of(&self, id: MigrationId) -> Option<PollTime> {
        self.lock().times.get(&id).map(|(_, time)| *time)
    }

    /// Notes a poll of this node.
    pub(crate) fn note(&self, time: PollTime) {
        let mut known = self.lock();
        known.polls += 1;
        let number = known.polls;
        known.times.insert(time.migration, (number, time));
    }

    /// Notes the polls of another node.
    pub(crate) fn hear(&self, times: Vec<PollTime>) {
        let mut known = self.lock();
        for time in times {
            let (_, ours) = known.times.entry(time.migration).or_insert((0, time));
            (ours.as_of, ours.scanned_at) = (ours.as_of.max(time.as_of), ours.scanned_at.max(time.scanned_at));
        }
    }

    /// The number of this node's last poll, and the results of its polls after number `after`.
    pub(crate) fn since(&self, after: u64) -> (u64, Vec<PollTime>) {
        let known = self.lock();
        // The caller's number is of an earlier start of this node.
        let after = if after > known.polls { 0 } else { after };
        (known.polls, known.times.values().filter(|(number, _)| *number > after).map(|(_, time)| *time).collect())
    }

    /// Adds the last poll to a row that was made from the ledger.
    #[must_use]
    pub fn refresh(&self, mut row: MigrationRow) -> MigrationRow {
        if let Some(time) = row.follow.as_ref().and_then(|_| self.of(row.id)) {
            row.follow = row.follow.map(|status| status.polled(row.phase, time.as_of, time.scanned_at));
        }
        row
    }
}
