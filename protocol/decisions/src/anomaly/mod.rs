//! Scores partitions against their table's history, and decides whether a finding holds a publication.

mod dips;
mod features;
mod gaps;
pub mod history;
mod model;
mod repeats;
#[cfg(test)]
mod tests;
mod wording;

use std::collections::{BTreeMap, BTreeSet};

use skein_model::anomaly::{
    Anomaly, ColumnProfile, MIN_HISTORY, PartitionProfile, Pattern, Period, Scoring, Signal, Statistic,
};
use skein_model::data_plane::BatchResult;
use skein_model::plan::{Plan, PlanKind};
use skein_model::problem::{Code, Problem};
use skein_model::round::{Partition, partition_name};
use skein_model::source::SourceColumn;

use gaps::Gaps;
use model::{CHART, Dated, Model, WINDOW};
use skein_expr::plan::profiled_columns;
pub use wording::{sentence, summary};

/// Findings that are kept of a first copy or of a round.
const MAX_FINDINGS: usize = 100;
/// Partitions of a series that share their limits. A table changes too much over more.
const BLOCK: usize = 400;
/// A longer gap begins a new series.
const MAX_GAP_DAYS: i64 = 92;
/// The score of a missing or repeated partition, which has no degrees.
const WHOLE_SCORE: f64 = 2.0;

fn partitions(plan: &Plan) -> BTreeSet<&Partition> {
    plan.source.files.partitions()
}

fn profiled_names(plan: &Plan) -> impl Iterator<Item = &String> {
    profiled_columns(plan).map(|(_, column)| &column.name)
}

/// Takes the profiles out of batches' results: one for each partition, sorted. There are none if a node of an earlier release ran
/// one of the batches, because its partitions would seem to lack rows.
pub fn take_profiles(results: &mut [BatchResult]) -> Vec<PartitionProfile> {
    let own = results.iter_mut().filter(|result| result.replaced.is_none());
    let all: Option<Vec<_>> = own.map(|result| result.profiles.take()).collect();
    merged(all.into_iter().flatten().flatten().collect())
}

fn merged(mut profiles: Vec<PartitionProfile>) -> Vec<PartitionProfile> {
    profiles.sort_by(|one, other| one.partition.cmp(&other.partition));
    profiles.dedup_by(|next, first| (next.partition == first.partition).then(|| first.merge(next)).is_some());
    profiles
}

/// Profiles by series, each sorted by day.
fn by_series<'a>(
    columns: &[SourceColumn],
    profiles: impl Iterator<Item = &'a PartitionProfile>,
) -> impl Iterator<Item = Vec<Dated<'a>>> {
    let mut all: BTreeMap<Partition, Vec<Dated<'a>>> = BTreeMap::new();
    for (period, profile) in profiles.filter_map(|profile| Some((Period::of(columns, &profile.partition)?, profile))) {
        all.entry(period.series).or_default().push((period.day, profile));
    }
    all.into_values().map(|mut series| {
        series.sort_by_key(|(day, _)| *day);
        series
    })
}

/// The partitions of a table after a first copy or a round.
#[derive(Debug, Clone, Copy, Default)]
pub struct ScoredTable<'a> {
    /// The profiles of those that it changed, sorted.
    pub new: &'a [PartitionProfile],
    /// The profiles that the table had before.
    pub history: &'a [PartitionProfile],
    /// Partitions that are not missing, even if they have no profile.
    pub present: &'a [&'a Partition],
}

/// Scores the new profiles against each other and the history. `now` is in milliseconds since 1970.
#[must_use]
pub fn score(plan: &Plan, table: ScoredTable<'_>, expected: &[Pattern], now: u64) -> Scoring {
    let ScoredTable { new, history, present } = table;
    let is_new = |profile: &PartitionProfile| new.binary_search_by(|one| one.partition.cmp(&profile.partition)).is_ok();
    let names: Vec<(String, u32)> =
        profiled_names(plan).map(|name| (name.clone(), ColumnProfile::id_of(name))).collect();
    let (columns, today) = (&plan.source.columns, (now / 86_400_000).cast_signed());
    let profiles = new.iter().filter(|profile| profile.rows > 0).chain(history.iter().filter(|one| !is_new(one)));
    let mut scoring = Scoring::default();
    let all: Vec<Vec<Dated<'_>>> = by_series(columns, profiles).collect();
    let mut repeats = repeats::find(columns, &all);
    for series in &all {
        let runs = series.chunk_by(|before, after| after.0 - before.0 <= MAX_GAP_DAYS);
        for run in runs.filter(|run| run.len() > MIN_HISTORY) {
            let block = run.len().div_ceil(run.len().div_ceil(BLOCK));
            for start in (0..run.len()).step_by(block) {
                let context = start.min(WINDOW);
                let part = &run[start - context..run.len().min(start + block)];
                let wanted: Vec<usize> = (context..part.len()).filter(|at| is_new(part[*at].1)).collect();
                let Some(mut model) = wanted.first().map(|_| Model::fit(part, &names)) else { continue };
                model.fit_content();
                scoring.scored += wanted.len() as u64;
                for at in wanted {
                    let (day, profile) = part[at];
                    let mut signals = Vec::from_iter(repeats.remove(&profile.partition));
                    signals.extend(model.signals(at, day == today));
                    let finding =
                        || Anomaly { partition: partition_name(columns, &profile.partition), signals: Vec::new() };
                    scoring.findings.extend((!signals.is_empty()).then(|| Anomaly { signals, ..finding() }));
                }
                keep_oddest(&mut scoring, expected);
            }
        }
    }
    scoring.unscored = (partitions(plan).len() as u64).saturating_sub(scoring.scored);
    let is_rollback = matches!(plan.kind(), PlanKind::Rollback { .. });
    if !is_rollback {
        let gaps = Gaps::of(columns, new, present);
        for missing in all.iter().map(|series| gaps.find(series)).filter(|missing| !missing.is_empty()) {
            scoring.scored += missing.len() as u64;
            scoring.findings.extend(missing);
            keep_oddest(&mut scoring, expected);
        }
    }
    scoring
}

/// The signal of a missing or repeated partition, which is one of `run` in a row. Its figures are rows.
fn whole_signal(statistic: Statistic, series: &[Dated<'_>], day: i64, run: usize) -> Signal {
    let (before, rest) = series.split_at(series.partition_point(|(other, _)| *other < day));
    let (own, after) = rest.split_at(rest.partition_point(|(other, _)| *other == day));
    let rows = |(_, profile): &Dated<'_>| profile.rows as f64;
    let before = before[before.len().saturating_sub(CHART.0)..].iter().map(rows);
    let after = after.iter().take(CHART.1).map(rows);
    let around = before.clone().chain(after.clone());
    let value = own.first().map_or(0.0, rows);
    Signal {
        pattern: Pattern { column: None, statistic, is_higher: false, size: run as u32 * 1000 },
        score: WHOLE_SCORE,
        value,
        low: around.clone().reduce(f64::min).unwrap_or(value),
        high: around.reduce(f64::max).unwrap_or(value),
        lasts: 0,
        at: before.len() as u32,
        chart: before.chain([value]).chain(after).map(Some).collect(),
        repeats: None,
    }
}

/// Expected findings make room first, so that no other is published unseen.
fn keep_oddest(scoring: &mut Scoring, expected: &[Pattern]) {
    let rank = |finding: &Anomaly| unexpected(finding, expected).map_or(0.0, |signal| signal.score);
    scoring.findings.sort_by(|one, other| rank(other).total_cmp(&rank(one)));
    scoring.more += scoring.findings.len().saturating_sub(MAX_FINDINGS) as u64;
    scoring.findings.truncate(MAX_FINDINGS);
}

/// The oddest signal of a finding that nobody has marked as expected.
#[must_use]
pub fn unexpected<'a>(finding: &'a Anomaly, expected: &[Pattern]) -> Option<&'a Signal> {
    finding.signals.iter().find(|signal| !expected.iter().any(|pattern| pattern.covers(&signal.pattern)))
}

/// Why a table or round is held, if it is.
#[must_use]
pub fn problem(plan: &Plan, scoring: &Scoring, expected: &[Pattern]) -> Option<Problem> {
    plan.anomalies.filter(|planned| planned.pauses)?;
    let mut open = scoring.findings.iter().filter_map(|one| Some((&one.partition, unexpected(one, expected)?)));
    let (partition, signal) = open.next()?;
    let others = Some(open.count()).filter(|count| *count > 0).map(|count| format!("; {count} more"));
    let next = "readers see none of it. Correct the source and retry, or publish it with `skein anomalies TABLE --expect PARTITION`";
    let why = wording::stored_sentence(partition, signal) + &others.unwrap_or_default();
    Some(Problem::new(Code::Anomaly, "a partition is unlike its history", why, next).of(&plan.source.dataset))
}
