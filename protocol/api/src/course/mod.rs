//! The course of a migration: how long it was in which phase, how fast it goes, and how long it may still take.
//!
//! In: a migration as the ledger has it, the time. Out: [`Span`]s, a [`Pace`], what it waits for. Not here: the times of batches, which are in the
//! ledger's state.

pub(crate) mod obstacle;
mod waiting;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::migration::{Migration, Phase};
use skein_model::ids::Run;

pub use obstacle::settles_until;
pub(crate) use waiting::is_all_drained;
pub use waiting::waits_for;

/// A time that a migration spent in one phase.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Span {
    /// The run.
    pub run: Run,
    /// The phase. The history has no line for the beginning of preparation, so one that is over is a part of `queued`.
    pub phase: Phase,
    /// Its beginning, milliseconds since 1970.
    pub from: u64,
    /// Its end; absent for the present phase.
    pub to: Option<u64>,
}

impl Span {
    /// How long it took, or takes so far, milliseconds.
    #[must_use]
    pub fn millis(&self, now: u64) -> u64 {
        self.to.unwrap_or(now).saturating_sub(self.from)
    }
}

/// The phases of all runs in their order, as far back as the history goes.
#[must_use]
pub fn spans(migration: &Migration) -> Vec<Span> {
    let present = (migration.run, migration.phase, migration.changed_at);
    let told = migration.history.iter().map(|item| (item.run, item.phase, item.at_millis));
    let mut spans: Vec<Span> = Vec::new();
    for (run, phase, at) in told.chain([present]) {
        match spans.last_mut() {
            Some(last) if (last.run, last.phase) == (run, phase) => {}
            last => {
                if let Some(last) = last {
                    last.to = Some(at.max(last.from));
                }
                spans.push(Span { run, phase, from: at, to: None });
            }
        }
    }
    spans
}

/// How fast the batches of a migration are done, by those that are. An estimate: batches differ, and others want slots too.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Pace {
    /// Rows that were read in a second, over all nodes.
    pub rows_per_second: u64,
    /// Seconds until the last batch is done, if it goes on like this.
    pub remaining_seconds: u64,
}

/// The pace of a migration whose batches run, once one of them is done.
#[must_use]
pub fn pace(migration: &Migration, now: u64) -> Option<Pace> {
    if migration.phase != Phase::Execution {
        return None;
    }
    let running = |span: &Span| span.run == migration.run && span.phase == Phase::Execution;
    // Pauses between batches do not count.
    let worked: u64 = spans(migration).iter().filter(|span| running(span)).map(|span| span.millis(now)).sum();
    let (done, all) = migration.batch_counts();
    if done == 0 || worked == 0 {
        return None;
    }
    let read = migration.totals().rows_in;
    Some(Pace {
        rows_per_second: read.saturating_mul(1000) / worked,
        remaining_seconds: (worked.saturating_mul(u64::from(all - done)) / u64::from(done)).div_ceil(1000),
    })
}

#[cfg(test)]
mod tests {
    use skein_ledger::entry::{Entry, Request};
    use skein_ledger::scenario::Scenario;
    use skein_model::plan::BatchTotals;

    use super::*;

    fn done(scenario: &mut Scenario, id: skein_model::ids::MigrationId, batch: u32, rows_in: u64) {
        let (batch, attempt) = scenario.start(id, batch);
        let totals = BatchTotals { rows_in, ..BatchTotals::default() };
        let (fence, result) = (scenario.fence(id), skein_model::hash::Hash256::default());
        scenario.fact(Entry::BatchDone { fence, batch, attempt, result, totals });
    }

    #[test]
    fn phases_follow_each_other_without_a_gap_over_all_runs() {
        let mut scenario = Scenario::default();
        let id = scenario.policy("p", &["t"], |_| ())[0];
        scenario.commit(id);
        scenario.request(id, Request::Rollback);
        scenario.fact(Entry::Withdrawn { fence: scenario.fence(id), tombstone: false, until: 0 });
        scenario.request(id, Request::Retry);
        scenario.fact(Entry::PreparationStarted(vec![scenario.fence(id)]));
        let spans = spans(scenario.migration(id));
        let phases: Vec<(u64, &str)> = spans.iter().map(|span| (u64::from(span.run.0), span.phase.as_str())).collect();
        assert_eq!(
            phases,
            [
                (1, "queued"),
                (1, "ready"),
                (1, "execution"),
                (1, "validation"),
                (1, "commit"),
                (1, "committed"),
                (1, "rolling_back"),
                (1, "rolled_back"),
                (2, "queued"),
                (2, "preparation"),
            ]
        );
        assert!(spans.windows(2).all(|pair| pair[0].to == Some(pair[1].from)), "{spans:?}");
        assert_eq!(spans.last().map(|span| span.to), Some(None));
    }

    #[test]
    fn the_rest_takes_as_long_as_what_is_done_did_and_pauses_do_not_count() {
        let mut scenario = Scenario::default();
        let id = scenario.policy("p", &["t"], |_| ())[0];
        scenario.plan(id, 4, 1);
        assert_eq!(pace(scenario.migration(id), 1_000_000), None, "nothing runs");
        done(&mut scenario, id, 0, 500);
        let began = spans(scenario.migration(id)).last().map(|span| span.from).unwrap_or_default();
        let pace = |scenario: &Scenario, after: u64| super::pace(scenario.migration(id), began + after);
        assert_eq!(pace(&scenario, 10_000), Some(Pace { rows_per_second: 50, remaining_seconds: 30 }));
        scenario.request(id, Request::Pause);
        assert_eq!(pace(&scenario, 10_000), None);
        for _ in 0..100 {
            scenario.apply(Entry::AccessTokensUsed(Vec::new()));
        }
        scenario.request(id, Request::Resume);
        let resumed = scenario.entries * 1000 - began;
        let paced = pace(&scenario, resumed + 8_000).expect("a batch is done");
        assert_eq!(paced.remaining_seconds, 30, "2 s before the pause and 8 s after it");
    }

    #[test]
    fn without_a_finished_batch_nothing_is_estimated() {
        let mut scenario = Scenario::default();
        let id = scenario.policy("p", &["t"], |_| ())[0];
        scenario.plan(id, 2, 1);
        scenario.start(id, 0);
        assert_eq!(pace(scenario.migration(id), u64::MAX), None);
    }
}
