//! Finds the partitions that a series lacks. Its schedule is learned from the partitions around each gap.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::anomaly::{Anomaly, MIN_HISTORY, PartitionProfile, Period, Statistic};
use skein_model::round::{Partition, partition_name};
use skein_model::source::SourceColumn;
use skein_model::time::civil::{date_parts, days_of};

use super::model::Dated;
use super::{MAX_GAP_DAYS, whole_signal};

/// Partitions on each side of a gap from which the schedule is learned.
const NEAR: usize = 60;
/// A weekday is due if this share of the weeks has it.
const DUE_SHARE: f32 = 0.6;
/// A longer gap is one finding, at its first partition.
const LISTED: usize = 7;
/// Where partitions have so few rows, some have none by chance.
const FEW_ROWS: u64 = 2;

/// The days of a series as consecutive numbers, called slots.
#[derive(Clone, Copy)]
enum Calendar {
    Days,
    /// This day of each month, or the last of a shorter one.
    Months(i64),
}

impl Calendar {
    fn of(days: &[i64]) -> Self {
        let months = Self::Months(days.iter().map(|day| date_parts(*day).2).max().unwrap_or(1));
        if days.iter().all(|day| months.day(months.slot(*day)) == *day) { months } else { Self::Days }
    }

    fn slot(self, day: i64) -> i64 {
        let Self::Months(_) = self else { return day };
        let (year, month, _) = date_parts(day);
        year * 12 + month - 1
    }

    fn day(self, slot: i64) -> i64 {
        let Self::Months(day) = self else { return slot };
        let first = |slot: i64| days_of(slot / 12, slot % 12 + 1, 1);
        (first(slot) + day).min(first(slot + 1)) - 1
    }

    /// The days that are due strictly between `from` and `to`, by the schedule of the days `near` them.
    fn due_between(self, near: &[i64], from: i64, to: i64) -> Vec<i64> {
        let slots: Vec<i64> = near.iter().map(|day| self.slot(*day)).collect();
        let gap = self.slot(from) + 1..self.slot(to);
        let steps = || slots.windows(2).map(|pair| pair[1] - pair[0]);
        let least = steps().min().unwrap_or(1);
        let is_even = least > 1 && steps().all(|step| step % least == 0);
        let cycle = if is_even || matches!(self, Self::Months(_)) { least } else { 7 };
        let phase = |slot: i64| slot.rem_euclid(cycle) as usize;

        let mut present = vec![0.0; cycle as usize];
        let mut absent = present.clone();
        slots.iter().for_each(|slot| present[phase(*slot)] += 1.0);
        let others = || slots.windows(2).map(|pair| pair[0] + 1..pair[1]).filter(|other| *other != gap);
        // A long outage says no more about the schedule than one cycle does.
        others().flat_map(|other| other.take(cycle as usize)).for_each(|slot| absent[phase(slot)] += 1.0);
        let is_due = |slot: i64| present[phase(slot)] > DUE_SHARE * (present[phase(slot)] + absent[phase(slot)]);

        let other_gaps = others().filter(|other| other.clone().any(is_due)).count();
        let unscheduled = slots.iter().filter(|slot| !is_due(**slot)).count();
        if other_gaps > (slots.len() / 25).max(2) || unscheduled * 10 > slots.len() {
            return Vec::new();
        }
        gap.clone().filter(|slot| is_due(*slot)).map(|slot| self.day(slot)).collect()
    }
}

/// The days of a table's series, as a first copy or a round leaves them.
pub(super) struct Gaps<'a> {
    columns: &'a [SourceColumn],
    /// By series, the days that exist whether or not they have a profile.
    present: BTreeMap<Partition, BTreeSet<i64>>,
    /// By series, the days that the run has added, changed or dropped.
    changed: BTreeMap<Partition, BTreeSet<i64>>,
    /// The run's latest day and time, for series that differ only by their time of day.
    latest: BTreeMap<Partition, (i64, u64)>,
}

impl<'a> Gaps<'a> {
    pub(super) fn of(columns: &'a [SourceColumn], new: &[PartitionProfile], present: &[&Partition]) -> Self {
        let mut latest = BTreeMap::new();
        for profile in new.iter().filter(|profile| profile.rows > 0) {
            if let Some((series, time)) = Period::time_of_day(columns, &profile.partition)
                && let Some(Period { day, .. }) = Period::of(columns, &profile.partition)
            {
                let known = latest.entry(series).or_insert((day, time));
                *known = (day, time).max(*known);
            }
        }
        let changed = days_by_series(columns, new.iter().map(|profile| &profile.partition));
        Self { columns, present: days_by_series(columns, present.iter().copied()), changed, latest }
    }

    /// The missing partitions of a series in the gaps that the run has made or touched.
    pub(super) fn find(&self, series: &[Dated<'_>]) -> Vec<Anomaly> {
        if series.len() <= MIN_HISTORY || is_thin(series) {
            return Vec::new();
        }
        let partitions: Vec<&Partition> = series.iter().map(|(_, profile)| &profile.partition).collect();
        let Some(first) = Period::of(self.columns, partitions[0]) else { return Vec::new() };
        let mut days: BTreeSet<i64> = series.iter().map(|(day, _)| *day).collect();
        days.extend(self.present.get(&first.series).into_iter().flat_map(|days| days.range(first.day..)));
        let days: Vec<i64> = days.into_iter().collect();
        let calendar = Calendar::of(&days);
        let changed = self.changed.get(&first.series);
        let mut findings = Vec::new();
        for (at, from) in days.iter().copied().enumerate() {
            let end = match days.get(at + 1).copied() {
                Some(to) => changed.and_then(|days| days.range(from..=to).next()).and(Some(to)),
                None => self.next_due(partitions[0]).filter(|to| to - from <= 2),
            };
            // A day far from the others is a placeholder, or the start of a new series.
            let is_gap = |to: &i64| (2..=MAX_GAP_DAYS).contains(&(calendar.slot(*to) - calendar.slot(from)));
            let Some(to) = end.filter(is_gap) else { continue };
            let near = &days[at.saturating_sub(NEAR)..days.len().min(at + NEAR)];
            let missing = calendar.due_between(near, from, to);
            let listed = if missing.len() > LISTED { 1 } else { missing.len() };
            findings.extend(missing[..listed].iter().filter_map(|day| {
                let partition = Period::partition_on(self.columns, &partitions, *day)?;
                let mut signal = whole_signal(Statistic::Missing, series, *day, missing.len());
                signal.lasts = (missing.len() - listed) as u32;
                Some(Anomaly { partition: partition_name(self.columns, &partition), signals: vec![signal] })
            }));
        }
        findings
    }

    /// The first day on which no later hour than that of `partition` has come.
    fn next_due(&self, partition: &Partition) -> Option<i64> {
        let (series, time) = Period::time_of_day(self.columns, partition)?;
        let (day, latest) = self.latest.get(&series)?;
        Some(day + i64::from(time < *latest))
    }
}

fn days_by_series<'a>(
    columns: &[SourceColumn],
    partitions: impl Iterator<Item = &'a Partition>,
) -> BTreeMap<Partition, BTreeSet<i64>> {
    let mut days: BTreeMap<Partition, BTreeSet<i64>> = BTreeMap::new();
    for period in partitions.filter_map(|partition| Period::of(columns, partition)) {
        days.entry(period.series).or_default().insert(period.day);
    }
    days
}

/// Whether the counts vary so near to zero that a day without rows is chance.
fn is_thin(series: &[Dated<'_>]) -> bool {
    let few = series.iter().filter(|(_, profile)| profile.rows <= FEW_ROWS).count();
    few * 10 > series.len() && series.iter().any(|(_, profile)| profile.rows != series[0].1.rows)
}
