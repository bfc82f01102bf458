//! What became of many migrations in a period: a pure function of the ledger's state.
//!
//! In: the state, a period, whose policies. Out: [`Summary`], without the parts that need documents (`proofs`). A migration
//! counts where it stood at the end of the period, if it came there within it or was still under way; so a report on a month
//! that is over says the same later, except for the rows that its tables hold now.
//! Rows and problems that a later run has replaced are no longer known, and are left out.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use skein_ledger::entry::PlanSummary;
use skein_ledger::migration::history::HistoryEvent;
use skein_ledger::migration::{HistoryItem, Migration, Phase};
use skein_ledger::policies::PolicyRecord;
use skein_ledger::state::State;
use skein_model::ids::{PolicyName, Run};
use skein_model::problem::Code;
use skein_model::shown;

use super::proved_source;
use crate::api::{
    DatasetLine, Durations, Ends, Failures, MissingRows, Moved, OverTime, PolicyTotals, Summary, Totals,
    VerificationStatus,
};
use crate::lake::{LakeCounter, TableRows, published_before};

/// Lines of a report; further migrations are counted only. More would be an answer of a hundred megabytes.
pub const MAX_LINES: usize = 100_000;
/// Steps over time: as many bars as one can tell apart on a sheet of paper.
const MAX_STEPS: u64 = 60;
/// Steps that people can think in, seconds: from a minute to four weeks.
const STEPS: [u64; 8] = [60, 600, 3600, 6 * 3600, 24 * 3600, 7 * 24 * 3600, 28 * 24 * 3600, 364 * 24 * 3600];
/// The windows that a verdict names. The lines of the tables have all.
const NAMED_WINDOWS: usize = 3;
/// What differences are called.
const DIFFERENCES: [Code; 4] = [Code::Difference, Code::CheckFailed, Code::ToleranceExceeded, Code::StagedFileChanged];

/// What a report is about. Times are milliseconds since 1970.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Wanted {
    /// One policy.
    pub policy: Option<PolicyName>,
    /// One team's policies.
    pub team: Option<String>,
    /// When the period begins.
    pub from: Option<u64>,
    /// When it ends.
    pub to: u64,
}

/// Adds up what became of the migrations of those policies that `sees` lets through.
pub fn summary(state: &State, wanted: &Wanted, sees: impl Fn(&PolicyRecord) -> bool) -> Summary {
    let is_wanted = |record: &&PolicyRecord| {
        wanted.policy.as_ref().is_none_or(|name| *name == record.policy.name)
            && wanted.team.as_ref().is_none_or(|team| *team == record.policy.owner)
            && sees(record)
    };
    let (mut all, mut policies, mut datasets) = (Sum::default(), Vec::new(), Vec::new());
    for record in state.policies().values().filter(is_wanted) {
        let mut own = Sum::default();
        let mut lines = Vec::new();
        for migration in state.all_migrations_of(record) {
            let Some(line) = line(state, record, migration, wanted) else { continue };
            own.add(state, migration, &line);
            all.add(state, migration, &line);
            lines.push(line);
        }
        if !lines.is_empty() {
            policies.push(PolicyTotals {
                policy: record.policy.name.clone(),
                team: record.policy.owner.clone(),
                totals: own.totals(),
            });
        }
        lines.sort_by(|one, other| (&one.dataset, one.generation).cmp(&(&other.dataset, other.generation)));
        datasets.extend(lines);
    }
    let left_out = datasets.len().saturating_sub(MAX_LINES) as u64;
    let over_time = over_time(&datasets);
    datasets.truncate(MAX_LINES);
    Summary {
        policy: wanted.policy.clone(),
        team: wanted.team.clone(),
        from: wanted.from,
        to: wanted.to,
        verdict: all.verdict(),
        failures: all.failures(),
        totals: all.totals(),
        policies,
        over_time,
        proofs: None,
        datasets,
        left_out,
        programme: crate::programme::programme(state, state.policies().values().filter(is_wanted), wanted.to),
    }
}

/// Where a migration stood at some time.
struct Stood {
    phase: Phase,
    since: u64,
    run: Run,
}

fn stood(migration: &Migration, to: u64) -> Option<Stood> {
    if migration.created_at >= to {
        return None;
    }
    if migration.changed_at < to {
        return Some(Stood { phase: migration.phase, since: migration.changed_at, run: migration.run });
    }
    let mut stood: Option<Stood> = None;
    for HistoryItem { at_millis, run, phase, .. } in migration.history.iter().filter(|item| item.at_millis < to) {
        if stood.as_ref().is_none_or(|stood| (stood.phase, stood.run) != (*phase, *run)) {
            stood = Some(Stood { phase: *phase, since: *at_millis, run: *run });
        }
    }
    stood
}

/// The line of a migration, if it belongs to the period.
fn line(state: &State, record: &PolicyRecord, migration: &Migration, wanted: &Wanted) -> Option<DatasetLine> {
    let Stood { phase, mut since, run } = stood(migration, wanted.to)?;
    let stands = run == migration.run && phase == migration.phase;
    let is_withdrawn = phase == Phase::RollingBack || stands && migration.withdrawing.is_some();
    let mut published_at = if is_withdrawn { None } else { published_before(migration, wanted.to) };
    if phase == Phase::Committed {
        // Neither a resume nor a refused rollback publishes anew.
        since = *published_at.get_or_insert(since);
    }
    let superseded = phase == Phase::Cancelled && state.is_superseded(migration);
    if superseded || phase.is_end() && wanted.from.is_some_and(|from| since < from) {
        return None;
    }
    // Rounds are later runs, but the ledger keeps the first copy beside them.
    let first_run = migration.first_intent().map_or(migration.run, |intent| intent.run);
    let present = run >= first_run;
    let plan = migration.first_plan().filter(|_| present);
    let began = migration.worked_since(first_run).filter(|_| present);
    let rows = TableRows::of(state, migration);
    let problem = migration.problem.as_ref().filter(|_| stands).map(|problem| problem.code);
    let handed_over_at = migration.handover().map(|handover| handover.at_millis);
    let missing_since = migration.late_files().map(|files| files.since).or(handed_over_at);
    let missing_rows = MissingRows::of(migration).filter(|_| missing_since.is_some_and(|since| since < wanted.to));
    let verified = match missing_rows {
        Some(_) => VerificationStatus::of(migration),
        None => migration.verified().map(VerificationStatus::from),
    };
    Some(DatasetLine {
        migration: migration.id,
        dataset: migration.dataset.clone(),
        target: migration.target.clone(),
        policy: migration.policy.clone(),
        generation: migration.generation,
        team: record.policy.owner.clone(),
        phase,
        since,
        seconds: began.zip(published_at).map(|(began, published_at)| published_at.saturating_sub(began) / 1000),
        published_at: published_at.filter(|at| wanted.from.is_none_or(|from| *at >= from)),
        rows: rows.count(),
        rows_note: rows.note().map(str::to_owned),
        moved: plan.map(|plan| moved(migration, plan.bytes)),
        differences: differences(migration, wanted),
        problem: problem.or(missing_rows.as_ref().map(|_| Code::LateWrite)),
        approved_by: plan.and_then(|plan| approver(record, migration, plan, wanted.to)),
        plan: plan.map(|plan| plan.hash),
        evidence: migration.first_intent().filter(|_| present).map(|intent| intent.evidence),
        verified: verified.filter(|verified| verified.at_millis < wanted.to),
        missing_rows,
        window: migration.published_window().map(str::to_owned),
    })
}

/// Who gave the last approval before `to` that covers the first plan or a round.
fn approver(record: &PolicyRecord, migration: &Migration, plan: &PlanSummary, to: u64) -> Option<String> {
    let (approved_plan, actor, at) = migration.approved.as_deref()?;
    let has_same_rules =
        plan.rules.as_ref().is_some_and(|rules| migration.approved_rules.as_deref() == Some(&rules.key));
    let is_of_round = migration.first_publication().is_some_and(|first| first.intent.at_millis <= *at);
    if *approved_plan != plan.hash && !has_same_rules && !is_of_round {
        return None;
    }
    // Once approvals are turned off, later versions change the table without one.
    let is_revised_alone =
        !migration.approval_required && record.approvals.is_empty() && (*at..to).contains(&record.applied_at);
    let last_round = migration.following.as_ref().and_then(|following| following.table);
    if is_revised_alone && last_round.is_some_and(|round| round.at_millis > *at) {
        return None;
    }
    if *at < to {
        return Some(actor.clone());
    }
    let mut earlier = migration.history.iter().filter(|item| item.at_millis < to);
    let last = earlier
        .rfind(|item| matches!(item.event(), Some(HistoryEvent::Approved { given, wanted, .. }) if given >= wanted));
    last.map(|item| item.actor.clone())
}

fn moved(migration: &Migration, bytes: u64) -> Moved {
    let stages = migration.first_stages();
    let totals = migration.totals_of(stages);
    Moved {
        rows_read: totals.rows_in,
        rows_removed: totals.rows_removed,
        rows_written: totals.rows_out,
        bytes_read: bytes,
        bytes_written: totals.bytes_out,
        files: u64::from(totals.files),
        batches: stages.iter().flatten().count() as u64,
        repeated: stages.iter().flatten().map(|batch| u64::from(batch.failures)).sum(),
    }
}

/// Differences that stopped a migration within the period: its history says each with its code.
fn differences(migration: &Migration, wanted: &Wanted) -> u64 {
    let within =
        |item: &&HistoryItem| item.at_millis < wanted.to && wanted.from.is_none_or(|from| item.at_millis >= from);
    let found = |item: &&HistoryItem| match item.event() {
        Some(HistoryEvent::Compared { .. }) => item.phase == Phase::Quarantined,
        Some(HistoryEvent::Paused { code, .. }) => item.phase == Phase::Paused && DIFFERENCES.contains(&code),
        _ => false,
    };
    migration.history.iter().filter(within).filter(found).count() as u64
}

/// Adds lines up.
#[derive(Debug, Default)]
struct Sum {
    totals: Totals,
    lake: LakeCounter,
    seconds: Vec<u64>,
    failures: BTreeMap<Option<Code>, u64>,
    /// The published tables that have a window, or had one in their first copy.
    windowed: u64,
    windows: BTreeSet<String>,
}

impl Sum {
    fn add(&mut self, state: &State, migration: &Migration, line: &DatasetLine) {
        let totals = &mut self.totals;
        *totals.phases.entry(line.phase).or_default() += 1;
        totals.differences += line.differences;
        if line.phase == Phase::Quarantined {
            *self.failures.entry(line.problem).or_default() += 1;
        }
        if line.published_at.is_none() {
            return;
        }
        totals.published += 1;
        self.lake.add(state, migration);
        totals.proven += u64::from(line.evidence.is_some());
        if let Some(window) = line.window.as_ref().or_else(|| migration.first_plan()?.window.as_ref()) {
            self.windowed += 1;
            self.windows.insert(window.clone());
        }
        self.seconds.extend(line.seconds);
        if let Some(moved) = &line.moved {
            totals.rows_read += moved.rows_read;
            totals.rows_removed += moved.rows_removed;
            totals.rows_written += moved.rows_written;
            totals.bytes_read += moved.bytes_read;
            totals.bytes_written += moved.bytes_written;
            totals.files += moved.files;
            totals.repeated += moved.repeated;
        }
    }

    fn verdict(&self) -> String {
        let Totals { published, proven, .. } = self.totals;
        if published == 0 {
            return "No table was published.".to_owned();
        }
        let named: Vec<&str> = self.windows.iter().take(NAMED_WINDOWS).map(String::as_str).collect();
        let windows = shown::and_more(named.join("; "), (self.windows.len() - named.len()) as u64);
        let source = match self.windowed {
            0 => proved_source(None),
            all if all == published => proved_source(Some(&windows)),
            some => {
                format!("its source or, for {} of them, only {}", shown::number(some), proved_source(Some(&windows)))
            }
        };
        let each = if proven == published { "each".to_owned() } else { format!("each of {}", shown::number(proven)) };
        let tables = shown::counted_as(published, "table was", "tables were");
        format!("{tables} published; {each} was read back and equalled {source} under its plan when it was published.")
    }

    fn totals(&self) -> Totals {
        let mut seconds = self.seconds.clone();
        seconds.sort_unstable();
        let durations = Durations {
            median_seconds: seconds.get(seconds.len().saturating_sub(1) / 2).copied().unwrap_or_default(),
            longest_seconds: seconds.last().copied().unwrap_or_default(),
            total_seconds: seconds.iter().sum(),
        };
        Totals { durations, lake: Some(self.lake.total()), ..self.totals.clone() }
    }

    fn failures(&self) -> Vec<Failures> {
        let all = self.failures.iter().map(|(code, migrations)| Failures { code: *code, migrations: *migrations });
        all.sorted_by_key(|failures| std::cmp::Reverse(failures.migrations)).collect()
    }
}

/// How many ended when, in steps of one length without a gap.
fn over_time(lines: &[DatasetLine]) -> OverTime {
    let ends = || {
        let published = lines.iter().filter_map(|line| Some((Phase::Committed, line.published_at?)));
        let others = lines.iter().filter(|line| matches!(line.phase, Phase::RolledBack | Phase::Quarantined));
        published.chain(others.map(|line| (line.phase, line.since)))
    };
    let Some((first, last)) = ends().map(|(_, at)| at).minmax().into_option() else {
        return OverTime::default();
    };
    let fits = |seconds: &u64| last / 1000 / seconds - first / 1000 / seconds < MAX_STEPS;
    let seconds = STEPS.into_iter().find(fits).unwrap_or(STEPS[STEPS.len() - 1]);
    let number = |at: u64| at / 1000 / seconds;
    let step = |number: u64| Ends { at: number * seconds * 1000, ..Ends::default() };
    let mut steps: Vec<Ends> = (number(first)..=number(last)).map(step).collect();
    for (phase, at) in ends() {
        let place = usize::try_from(number(at) - number(first)).unwrap_or(usize::MAX);
        let Some(step) = steps.get_mut(place) else { continue };
        match phase {
            Phase::Committed => step.committed += 1,
            Phase::RolledBack => step.rolled_back += 1,
            _ => step.failed += 1,
        }
    }
    OverTime { step_seconds: seconds, steps }
}

#[cfg(test)]
mod tests {
    use skein_ledger::entry::{Entry, Request};
    use skein_ledger::scenario::Scenario;
    use skein_model::problem::Problem;

    use super::*;

    fn report(scenario: &Scenario, from: Option<u64>, to: u64) -> Summary {
        summary(&scenario.state, &Wanted { from, to, ..Wanted::default() }, |_| true)
    }

    fn phases(summary: &Summary) -> Vec<(Phase, u64)> {
        summary.totals.phases.iter().map(|(phase, count)| (*phase, *count)).collect()
    }

    fn now(scenario: &Scenario) -> u64 {
        scenario.entries * 1000 + 1
    }

    #[test]
    fn a_report_on_a_period_that_is_over_says_the_same_later() {
        let mut scenario = Scenario::default();
        let ids = scenario.policy("p", &["a", "b"], |_| ());
        scenario.commit(ids[0]);
        let then = now(&scenario);
        let before = report(&scenario, None, then);
        assert_eq!(phases(&before), [(Phase::Queued, 1), (Phase::Committed, 1)]);
        assert_eq!((before.totals.proven, before.datasets[0].seconds), (1, Some(3)));
        scenario.request(ids[0], Request::Rollback);
        let fence = scenario.fence(ids[0]);
        scenario.fact(Entry::Withdrawn { fence, tombstone: false, until: 0 });
        assert_eq!(phases(&report(&scenario, None, then)), phases(&before));
        let after = report(&scenario, Some(then), now(&scenario));
        assert_eq!(phases(&after), [(Phase::Queued, 1), (Phase::RolledBack, 1)]);
        assert_eq!(after.totals.rows_written, 0, "what was taken back is not published");
        scenario.request(ids[0], Request::Retry);
        let later = report(&scenario, None, then);
        assert_eq!(phases(&later), phases(&before));
        assert_eq!((later.datasets[0].moved, later.datasets[0].plan), (None, None), "the next run took its place");
    }

    #[test]
    fn a_paused_table_counts_as_published_in_the_period_of_its_publication() {
        let (mut scenario, id) = crate::lake::tests::published();
        let published = now(&scenario);
        scenario.request(id, Request::Pause);
        let paused = now(&scenario);
        let all = report(&scenario, None, paused);
        assert_eq!((all.totals.published, all.over_time.steps[0].committed), (1, 1));
        assert_eq!(report(&scenario, Some(published), paused).totals.published, 0);

        scenario.request(id, Request::Rollback);
        scenario.fact(Entry::Withdrawn { fence: scenario.fence(id), tombstone: false, until: 0 });
        let later = report(&scenario, None, paused).totals;
        assert_eq!((later.published, later.lake.unwrap().rows), (1, 0), "only the rows are those of now");
    }

    #[test]
    fn failures_are_counted_by_their_codes_and_differences_where_they_were_found() {
        let mut scenario = Scenario::default();
        let ids = scenario.policy("p", &["a", "b", "c"], |_| ());
        let problem = |code| Problem::new(code, "it", "why", "next");
        for id in &ids[..2] {
            let fence = scenario.fence(*id);
            scenario.fact(Entry::PreparationStarted(vec![fence]));
            let refusal = Default::default();
            scenario.fact(Entry::Refused { fence, refusal, problem: problem(Code::FormatUnsupported) });
        }
        scenario.plan(ids[2], 1, 1);
        let batch = Some(scenario.start(ids[2], 0));
        let fence = scenario.fence(ids[2]);
        scenario.fact(Entry::Differs { fence, batch, problem: problem(Code::Difference), evidence: None });
        let found = now(&scenario);
        scenario.request(ids[2], Request::Resume);
        let all = report(&scenario, None, now(&scenario));
        assert_eq!(all.failures, [Failures { code: Some(Code::FormatUnsupported), migrations: 2 }]);
        assert_eq!((all.totals.differences, all.datasets[2].differences), (1, 1), "also when it went on");
        assert_eq!(report(&scenario, Some(found), now(&scenario)).totals.differences, 0);
    }

    #[test]
    fn only_policies_that_are_wanted_and_seen_count() {
        let mut scenario = Scenario::default();
        for (name, team) in [("p", "red"), ("q", "red"), ("r", "blue")] {
            let id = scenario.policy(name, &["a"], |policy| policy.owner = team.to_owned())[0];
            scenario.commit(id);
        }
        let of = |policy: Option<&str>, team: Option<&str>, seen: &str| -> Vec<String> {
            let to = now(&scenario);
            let wanted = Wanted { policy: policy.map(Into::into), team: team.map(str::to_owned), from: None, to };
            let summary = summary(&scenario.state, &wanted, |record| seen.contains(&record.policy.owner));
            assert_eq!(summary.datasets.len(), summary.policies.len());
            summary.policies.into_iter().map(|policy| policy.policy.0).collect()
        };
        assert_eq!(of(None, None, "red blue"), ["p", "q", "r"]);
        assert_eq!(of(None, Some("red"), "red blue"), ["p", "q"]);
        assert_eq!(of(Some("r"), None, "red blue"), ["r"]);
        assert_eq!(of(Some("r"), None, "red"), [""; 0]);
        assert_eq!(of(None, None, "blue"), ["r"]);
    }

    #[test]
    fn time_has_no_gap_and_not_too_many_steps() {
        let mut scenario = Scenario::default();
        let ids = scenario.policy("p", &["a", "b"], |_| ());
        scenario.commit(ids[0]);
        scenario.entries += 5000;
        scenario.commit(ids[1]);
        let course = report(&scenario, None, now(&scenario)).over_time;
        assert_eq!((course.step_seconds, course.steps.len()), (600, 9));
        assert_eq!(course.steps.iter().map(|step| step.committed).collect::<Vec<_>>(), [1, 0, 0, 0, 0, 0, 0, 0, 1]);
        assert_eq!(report(&Scenario::default(), None, 1).over_time, OverTime::default());
    }
}
