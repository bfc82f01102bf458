//! Finds single partitions with too few rows, also where the daily counts vary.
//!
//! A count is expected from the days on both sides and from its weekday. That is steadier than three earlier weekdays.

use super::model::{Dated, limit, quantile, sorted};

/// Partitions on each side from which the level is taken.
const NEAR: usize = 4;
/// Partitions on each side among which equal weekdays are sought.
const SEASON: usize = 63;
/// The level is at most this far above that of the lower side, so the days beside a lasting shift are no dips.
const MOST_ABOVE_LOWER_SIDE: f32 = 0.15;
/// A dip lacks at least a third of its rows, and is at least so many standard deviations deep.
const LEAST: (f32, f32) = (0.4, 2.2);
/// Share of the partitions that may be dips although they are not far below the others.
const SHARE: f32 = 0.011;

/// The depth of each partition's dip, in multiples of the series' limit.
pub(super) fn scores(series: &[Dated<'_>]) -> Vec<f32> {
    let around = |at: usize, reach: usize| at.saturating_sub(reach)..series.len().min(at + reach + 1);
    let logs: Vec<f32> = series.iter().map(|(_, profile)| (profile.rows.max(1) as f32).ln()).collect();
    let above_week: Vec<f32> =
        (0..series.len()).map(|at| logs[at] - middle(logs[around(at, 3)].iter().copied()).unwrap_or(0.0)).collect();
    let without_weekday = |at: usize| {
        let equal = around(at, SEASON).filter(|other| *other != at && (series[*other].0 - series[at].0) % 7 == 0);
        logs[at] - middle(equal.map(|other| above_week[other])).unwrap_or(0.0)
    };
    let adjusted: Vec<f32> = (0..series.len()).map(without_weekday).collect();
    let depth = |at: usize| {
        let near = around(at, NEAR);
        let sides = [near.start..at, at + 1..near.end].map(|side| middle(adjusted[side].iter().copied()));
        let lower = sides.into_iter().flatten().fold(f32::INFINITY, f32::min);
        let level = middle(near.filter(|other| *other != at).map(|other| adjusted[other])).unwrap_or(adjusted[at]);
        level.min(lower + MOST_ABOVE_LOWER_SIDE) - adjusted[at]
    };
    let depths: Vec<f32> = (0..series.len()).map(depth).collect();
    // Four in five values of a normal distribution are within 1.28 standard deviations.
    let deviation = quantile(&sorted(depths.iter().map(|depth| depth.abs())), 0.8) / 1.28;
    let scale = deviation.max(LEAST.0 / LEAST.1);
    let limit = limit(&sorted(depths.iter().map(|depth| depth / scale)), LEAST.1, SHARE);
    depths.into_iter().map(|depth| depth / scale / limit).collect()
}

/// The mean of the middle half: nearly as steady as the mean, and an odd day does not move it.
fn middle(values: impl Iterator<Item = f32>) -> Option<f32> {
    let values = sorted(values);
    let cut = (values.len() + 1) / 4;
    let middle = &values[cut..values.len() - cut];
    (!middle.is_empty()).then(|| middle.iter().sum::<f32>() / middle.len() as f32)
}
