//! How fast migrations get through, and when the rest will be.
//!
//! In: migrations as the ledger has them, the time, the slots that there are. Out: an estimate in seconds. Pure: the same on every
//! node, at once after a start too. Work is counted in planned seconds of one slot, so tables of different sizes can be
//! compared; the pace says how many of them really get through in a second. Not here: what waits for a person.

use itertools::Itertools;
use skein_ledger::entry::PlanSummary;
use skein_ledger::migration::{Migration, Phase};

use super::load::UNPLANNED_SECONDS;
use crate::machine::outcome::ESTIMATED_BYTES_PER_SECOND;

/// The pace is that of the last so many milliseconds: long enough for some tables to get through, short enough to follow
/// nodes that come and go.
const WINDOW_MILLIS: u64 = 10 * 60 * 1000;
/// Less work than this tells nothing.
const LEAST_MILLIS: u64 = 2000;
/// Planned seconds that a table costs whatever its size: entries, manifests, the catalog. The whole second that a plan adds for the
/// scheduler would make a thousand small tables look like twenty times their work.
const TABLE_SECONDS: f64 = 0.02;
/// The share of a table's work that comes after its last batch: manifests, checks and publication. Batches verify their own rows.
const FINAL_SHARE: f64 = 0.1;
/// What runs longer than expected is taken to be this far.
const ALMOST_DONE: f64 = 0.8;

/// A batch, or the validation and publication of a table.
#[derive(Debug, Clone, Copy, PartialEq)]
struct Step {
    /// Planned seconds.
    work: f64,
    /// Its beginning, milliseconds since 1970.
    from: u64,
    /// Its end, or the present time.
    to: u64,
}

impl Step {
    fn seconds(&self) -> f64 {
        self.to.saturating_sub(self.from).max(1) as f64 / 1000.0
    }

    /// The part of it after `start`.
    fn since(self, start: u64) -> Self {
        let part = Self { from: self.from.max(start), ..self };
        Self { work: self.work * part.seconds() / self.seconds(), ..part }
    }
}

/// Adds migrations up.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Outlook {
    now: u64,
    /// Planned seconds that are not done, the running ones included.
    left: f64,
    /// Migrations that will run and have no plan yet.
    unplanned: u32,
    /// The number of plans and their planned seconds: the others are taken to be like them.
    planned: (u32, f64),
    /// What ended within the window.
    done: Vec<Step>,
    running: Vec<Step>,
}

impl Outlook {
    /// Nothing yet, at this time, milliseconds since 1970.
    #[must_use]
    pub fn at(now: u64) -> Self {
        Self { now, ..Self::default() }
    }

    /// Counts one migration.
    pub fn add(&mut self, migration: &Migration) {
        let goes_on = migration.phase.is_active() && migration.phase != Phase::RollingBack;
        if !goes_on && migration.changed_at < self.start() {
            return;
        }
        let Some(plan) = &migration.plan else {
            if goes_on && migration.approval_required && migration.approved.is_none() {
                // It goes as far as its approval.
                self.left += TABLE_SECONDS;
            } else if goes_on {
                self.unplanned += 1;
            }
            return;
        };
        let work = work(plan);
        self.planned = (self.planned.0 + 1, self.planned.1 + work);
        let (done, all) = migration.batch_counts();
        let each = work * (1.0 - FINAL_SHARE) / f64::from(all.max(1));
        if goes_on {
            self.left += each * f64::from(all - done) + work * FINAL_SHARE;
        }
        for batch in migration.stages.iter().flatten().filter(|batch| batch.started_at > 0) {
            if batch.done.is_some() {
                self.ended(Step { work: each, from: batch.started_at, to: batch.ended_at });
            } else if goes_on && batch.running.is_some() {
                self.running.push(Step { work: each, from: batch.started_at, to: self.now });
            }
        }
        let from = if migration.executed_at == 0 { migration.changed_at } else { migration.executed_at };
        let last = |to| Step { work: work * FINAL_SHARE, from, to };
        match (migration.phase, migration.committed_at) {
            (Phase::Committed, Some(at)) => self.ended(last(at)),
            (Phase::Validation | Phase::Commit, _) => self.running.push(last(self.now)),
            _ => {}
        }
    }

    fn start(&self) -> u64 {
        self.now.saturating_sub(WINDOW_MILLIS)
    }

    fn ended(&mut self, step: Step) {
        if step.to >= self.start() {
            self.done.push(step.since(self.start()));
        }
    }

    /// Seconds until all is through if it goes on like this; without a pace yet, by the slots. `None` when nothing is left, or
    /// nobody works.
    #[must_use]
    pub fn ends_in(&self, slots: u32) -> Option<u64> {
        let usual = match self.planned {
            (0, _) => UNPLANNED_SECONDS as f64,
            (plans, work) => work / f64::from(plans),
        };
        let left = self.left + usual * f64::from(self.unplanned);
        if left <= 0.0 || slots == 0 {
            return None;
        }
        // What runs counts as far as the finished steps had come after the same time; else the estimate would jump at each end.
        let done: f64 = self.done.iter().map(|step| step.work).sum();
        let speed = if done > 0.0 { done / self.done.iter().map(Step::seconds).sum::<f64>() } else { 1.0 };
        let so_far = |step: &Step| Step { work: (speed * step.seconds()).min(step.work * ALMOST_DONE), ..*step };
        let begun: Vec<Step> = self.running.iter().map(so_far).collect();
        let left = left - begun.iter().map(|step| step.work).sum::<f64>();
        let steps: Vec<Step> =
            self.done.iter().copied().chain(begun.iter().map(|step| step.since(self.start()))).collect();
        let pace = match busy_millis(&steps) {
            ..LEAST_MILLIS => f64::from(slots),
            millis => steps.iter().map(|step| step.work).sum::<f64>() / (millis as f64 / 1000.0),
        };
        // A cast that would not fit gives the greatest number.
        Some((left / pace).ceil() as u64)
    }
}

/// Planned seconds of one slot, finer than the plan's whole seconds.
fn work(plan: &PlanSummary) -> f64 {
    let once = plan.bytes as f64 / ESTIMATED_BYTES_PER_SECOND as f64;
    TABLE_SECONDS + once.max(plan.seconds.saturating_sub(1) as f64)
}

/// For how long at least one of the steps ran: the time in which everything waited for a person says nothing of the pace.
fn busy_millis(steps: &[Step]) -> u64 {
    let spans = steps.iter().map(|step| (step.from, step.to)).sorted_unstable();
    let (mut busy, mut end) = (0, 0);
    for (from, to) in spans {
        busy += to.saturating_sub(from.max(end));
        end = end.max(to);
    }
    busy
}

#[cfg(test)]
mod tests {
    use std::ops::RangeInclusive;

    use skein_ledger::entry::{Entry, Request};
    use skein_ledger::scenario::Scenario;
    use skein_model::ids::MigrationId;

    use super::*;

    /// The estimate at the time of the last entry.
    fn ends_in(scenario: &Scenario, slots: u32) -> Option<u64> {
        let mut outlook = Outlook::at(scenario.entries * 1000);
        scenario.state.migrations().values().for_each(|migration| outlook.add(migration));
        outlook.ends_in(slots)
    }

    #[track_caller]
    fn assert_ends_in(scenario: &Scenario, slots: u32, expected: RangeInclusive<u64>) {
        let found = ends_in(scenario, slots);
        assert!(found.is_some_and(|found| expected.contains(&found)), "{found:?}");
    }

    /// Takes a planned migration of one batch to its end, in so many seconds (at least three).
    fn commit(scenario: &mut Scenario, id: MigrationId, seconds: u64) {
        let started = scenario.start(id, 0);
        scenario.entries += seconds - 3;
        scenario.finish(id, started);
        let metadata_location = scenario.intend(id).metadata_location;
        scenario.fact(Entry::Committed { fence: scenario.fence(id), metadata_location });
    }

    /// Two planned tables: the second is three times the work of the first.
    fn small_and_large() -> (Scenario, MigrationId) {
        let mut scenario = Scenario::default();
        let ids = scenario.policy("p", &["a", "b"], |_| ());
        scenario.plan(ids[0], 1, 11);
        scenario.plan(ids[1], 1, 31);
        (scenario, ids[0])
    }

    #[test]
    fn before_anything_got_through_the_slots_tell_when_the_rest_will_be() {
        let (scenario, _) = small_and_large();
        assert_ends_in(&scenario, 2, 20..=21);
        assert_eq!(ends_in(&scenario, 0), None, "nobody works");
        assert_eq!(ends_in(&Scenario::default(), 4), None, "nothing is left");
    }

    #[test]
    fn the_pace_of_what_got_through_tells_when_the_rest_will_be() {
        let (mut scenario, small) = small_and_large();
        commit(&mut scenario, small, 20);
        assert_ends_in(&scenario, 100, 59..=61);
    }

    #[test]
    fn time_in_which_nothing_ran_does_not_slow_the_pace_and_old_work_is_forgotten() {
        let (mut scenario, small) = small_and_large();
        commit(&mut scenario, small, 20);
        scenario.entries += 300;
        assert_ends_in(&scenario, 100, 59..=61);
        scenario.entries += WINDOW_MILLIS / 1000;
        assert_ends_in(&scenario, 3, 10..=11);
    }

    #[test]
    fn the_estimate_of_a_large_table_falls_while_a_batch_runs_and_includes_its_validation() {
        let mut scenario = Scenario::default();
        let id = scenario.policy("p", &["a"], |_| ())[0];
        scenario.plan(id, 3, 401);
        let started = scenario.start(id, 0);
        scenario.entries += 49;
        scenario.finish(id, started);
        assert_ends_in(&scenario, 100, 116..=118);
        scenario.start(id, 1);
        scenario.entries += 30;
        assert_ends_in(&scenario, 100, 86..=88);
    }

    #[test]
    fn a_first_batch_that_takes_longer_than_planned_raises_the_estimate() {
        let (mut scenario, small) = small_and_large();
        scenario.start(small, 0);
        scenario.entries += 60;
        assert_ends_in(&scenario, 1, 250..=300);
    }

    #[test]
    fn many_small_tables_after_a_large_one_do_not_count_a_second_each() {
        let mut scenario = Scenario::default();
        let names: Vec<String> = (0..101).map(|number| format!("t{number}")).collect();
        let ids = scenario.policy("p", &names.iter().map(String::as_str).collect::<Vec<_>>(), |_| ());
        scenario.plan(ids[0], 1, 11);
        ids[1..].iter().for_each(|id| scenario.plan(*id, 1, 1));
        commit(&mut scenario, ids[0], 30);
        assert_ends_in(&scenario, 1, 1..=20);
    }

    #[test]
    fn tables_without_a_plan_are_taken_to_be_like_the_planned_ones() {
        let mut scenario = Scenario::default();
        let ids = scenario.policy("p", &["a", "b", "c"], |_| ());
        scenario.plan(ids[0], 1, 2);
        commit(&mut scenario, ids[0], 10);
        assert_ends_in(&scenario, 1, 20..=21);
    }

    #[test]
    fn what_waits_for_a_person_has_no_end_and_what_will_counts_until_then() {
        let mut scenario = Scenario::default();
        let id = scenario.policy("p", &["a"], |policy| policy.approval_required = true)[0];
        assert_eq!(ends_in(&scenario, 1), Some(1));
        scenario.request(id, Request::Pause);
        assert_eq!(ends_in(&scenario, 4), None);
    }
}
