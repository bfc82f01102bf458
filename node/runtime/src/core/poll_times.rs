//! When followed tables were last found in step. Idle polls are not recorded, so these times are in memory only.

use std::collections::{BTreeMap, BTreeSet};

use parking_lot::Mutex;
use skein_ledger::{ChangeCursor, Migration, State};
use skein_model::ids::{MigrationId, PolicyName};
use skein_protocol::api::MigrationRow;
use skein_rpc::calls::PollTime;

use skein_decisions::schedule::timetable::Timetable;

/// Keeps an answer to another node near 1 MB. That node gets the rest with its next question.
const POLLS_PER_ANSWER: usize = 25_000;

/// The newest poll of each table that this node knows of.
#[derive(Debug, Default)]
pub struct PollTimes(Mutex<Known>);

#[derive(Debug, Default)]
struct Known {
    /// Each with the number of this node's poll that found it, or 0 if another node did.
    times: BTreeMap<MigrationId, (u64, PollTime)>,
    /// The tables that this node has polled, by the number of their last poll.
    own: BTreeMap<u64, MigrationId>,
    polls: u64,
    /// Each policy's followed tables, by the time at which they were last in step.
    in_step: BTreeMap<PolicyName, Timetable>,
    /// The tables with a poll that `in_step` does not have yet.
    polled: BTreeSet<MigrationId>,
    cursor: ChangeCursor,
}

impl PollTimes {
    /// The last poll of this table that the node knows of.
    pub fn of(&self, id: MigrationId) -> Option<PollTime> {
        self.0.lock().times.get(&id).map(|(_, time)| *time)
    }

    /// Notes a poll of this node.
    pub(crate) fn note(&self, time: PollTime) {
        let mut known = self.0.lock();
        known.polled.insert(time.migration);
        known.polls += 1;
        let number = known.polls;
        if let Some((earlier, _)) = known.times.insert(time.migration, (number, time)) {
            known.own.remove(&earlier);
        }
        known.own.insert(number, time.migration);
    }

    /// Notes the polls of another node.
    pub(crate) fn hear(&self, times: Vec<PollTime>) {
        let mut known = self.0.lock();
        for time in times {
            known.polled.insert(time.migration);
            let (_, ours) = known.times.entry(time.migration).or_insert((0, time));
            (ours.as_of, ours.scanned_at) = (ours.as_of.max(time.as_of), ours.scanned_at.max(time.scanned_at));
        }
    }

    /// The results of this node's polls after number `after`, and the number of the last one among them.
    pub(crate) fn since(&self, after: u64) -> (u64, Vec<PollTime>) {
        let known = self.0.lock();
        // The caller's number is of an earlier start of this node.
        let after = if after > known.polls { 0 } else { after };
        let mut last = after;
        let mut times = Vec::new();
        for (number, id) in known.own.range(after + 1..).take(POLLS_PER_ANSWER) {
            last = *number;
            times.extend(known.times.get(id).map(|(_, time)| *time));
        }
        (last, times)
    }

    /// For each policy with followed tables, the time at which its most lagging table was last in step.
    pub fn oldest_by_policy(&self, state: &State) -> Vec<(PolicyName, u64)> {
        let Known { times, in_step, cursor, polled, .. } = &mut *self.0.lock();
        let in_step_at = |table: &Migration| {
            let recorded = table.following.as_ref().map_or(0, |following| following.lag.as_of);
            let polled = times.get(&table.id).map(|(_, time)| time.as_of.min(time.scanned_at));
            state.follows(table).then(|| recorded.max(polled.or(table.committed_at).unwrap_or(0)))
        };
        let polled = std::mem::take(polled).into_iter().filter_map(|id| state.migration(id));
        for table in state.migrations().changed_since(cursor).into_iter().chain(polled) {
            in_step.entry(table.policy.clone()).or_default().set(table.id, in_step_at(table));
        }
        in_step.iter().filter_map(|(policy, tables)| Some((policy.clone(), tables.first()?.0))).collect()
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

#[cfg(test)]
mod tests {
    use skein_ledger::entry::Request;
    use skein_ledger::scenario::{NODE, Scenario};
    use skein_ledger::{Entry, Seat};
    use skein_model::ids::{Generation, SessionNo, TableName};
    use skein_wire::Format;

    use super::*;

    fn poll(migration: MigrationId, as_of: u64) -> PollTime {
        PollTime { migration, as_of, scanned_at: as_of }
    }

    #[test]
    fn another_node_gets_the_last_poll_of_each_table_in_pieces() {
        let id = |number| MigrationId::derive(&"p".into(), Generation(1), &TableName::new("d", format!("t{number}")));
        let times = PollTimes::default();
        (0..=POLLS_PER_ANSWER).for_each(|number| times.note(poll(id(number), 1)));
        times.note(poll(id(0), 2));
        let (last, first_piece) = times.since(0);
        assert_eq!(first_piece.len(), POLLS_PER_ANSWER);
        let (last, rest) = times.since(last);
        assert_eq!(rest, [poll(id(0), 2)]);
        assert_eq!(times.since(last), (last, Vec::new()));
    }

    #[test]
    fn the_lag_of_a_policy_is_that_of_its_oldest_followed_table() {
        let mut scenario = Scenario::default();
        let seat = Seat { slots: 2, version: Seat::version_of("0", Format::NEWEST), ..Seat::default() };
        scenario.fact(Entry::SessionOpened { node: NODE, session: SessionNo(1), seat });
        let ids = scenario.policy("p", &["a", "b"], |policy| policy.follows = true);
        let times = PollTimes::default();
        let oldest = |state: &State| times.oldest_by_policy(state).pop().map(|(_, at)| at);
        assert_eq!(oldest(&scenario.state), None);
        ids.iter().for_each(|id| scenario.commit(*id));
        let published_at = scenario.migration(ids[0]).committed_at.unwrap();
        assert_eq!(oldest(&scenario.state), Some(published_at));
        times.note(poll(ids[0], published_at + 70_000));
        times.hear(vec![poll(ids[1], published_at + 50_000)]);
        assert_eq!(oldest(&scenario.state), Some(published_at + 50_000));
        scenario.request(ids[1], Request::Rollback);
        assert_eq!(oldest(&scenario.state), Some(published_at + 70_000));
        times.note(PollTime { as_of: published_at + 90_000, ..poll(ids[0], published_at + 70_000) });
        assert_eq!(oldest(&scenario.state), Some(published_at + 70_000), "that poll skipped partitions");
    }
}
