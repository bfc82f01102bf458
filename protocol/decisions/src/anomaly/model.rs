//! The model of one series of partitions: nearest neighbours over profiles, with limits from the series' own deviations.
//!
//! A partition is expected to be like the five earlier ones that are most like it, so weekdays and seasons find their own kind.
//! Each deviation is measured against the largest usual one of its figure. `bench/anomalies` measures every change of a constant.

use itertools::Itertools;
use skein_model::anomaly::{ColumnProfile, MIN_HISTORY, PartitionProfile, Pattern, Signal, Statistic, ValueKind};

use super::dips;
use super::features::{self, Feature};

/// Earlier partitions among which neighbours are chosen.
pub(super) const WINDOW: usize = 42;
const NEIGHBOURS: usize = 5;
/// One figure adds at most this many usual steps to a distance, so that a faulty column does not choose the neighbours.
const DISTANCE_CAP: f32 = 3.0;
/// A score below the first is never a finding, and one above the second always.
const LIMITS: (f32, f32) = (2.5, 10.0);
/// Share of the partitions that may be findings although their scores are not far above the others'.
const MODERATE_SHARE: f32 = 0.01;
/// The limit for signs, case and usual values. They get no share of moderate findings.
const CONTENT_LIMIT: f32 = 1.8;
const MAX_SIGNALS: usize = 5;
/// Partitions in a chart, before and after the odd one.
pub(super) const CHART: (usize, usize) = (21, 7);

/// A partition with its day.
pub(super) type Dated<'a> = (i64, &'a PartitionProfile);

/// One figure of every partition of the series.
struct Track<'a> {
    column: Option<(&'a str, u32, ValueKind)>,
    statistic: Statistic,
    /// The hash of the value that [`Statistic::UsualValue`] counts.
    usual: Option<u16>,
    features: Vec<Feature>,
    /// The feature less its expectation; NaN where one of them is absent.
    residuals: Vec<f32>,
    scores: Vec<f32>,
}

pub(super) struct Model<'a> {
    series: &'a [Dated<'a>],
    /// The first counts the rows.
    tracks: Vec<Track<'a>>,
    /// Signs, case and usual values. They neither choose the neighbours nor raise the limit of the others.
    content: Vec<Track<'a>>,
    neighbours: Vec<Vec<usize>>,
    limit: f32,
    /// Too few rows have a limit of their own: they are the commonest fault, and the hardest to tell from a holiday.
    rows_limit: f32,
    dips: Vec<f32>,
}

impl<'a> Model<'a> {
    /// `series` is sorted by day, and is longer than [`MIN_HISTORY`]. `names` are the columns with their ids.
    pub(super) fn fit(series: &'a [Dated<'a>], names: &'a [(String, u32)]) -> Self {
        let mut tracks = vec![Track::of(series, None, Statistic::Rows, None)];
        for (name, id) in names {
            let kind = series.iter().rev().find_map(|(_, profile)| Some(column(profile, *id)?.kind));
            let statistics =
                kind.into_iter().flat_map(|kind| features::scored(kind).iter().map(move |one| (kind, *one)));
            tracks.extend(statistics.map(|(kind, one)| Track::of(series, Some((name, *id, kind)), one, None)));
        }
        let neighbours = neighbours(&tracks, series.len());
        let mut model = Self {
            series,
            tracks,
            content: Vec::new(),
            neighbours,
            limit: 0.0,
            rows_limit: 0.0,
            dips: dips::scores(series),
        };
        let weekdays: Vec<Vec<usize>> = (0..series.len()).map(|at| model.comparable(Statistic::Rows, at)).collect();
        for track in &mut model.tracks {
            track.score(if track.column.is_none() { &weekdays } else { &model.neighbours });
        }
        let highest = |of_rows: bool, at: usize| {
            let tracks = model.tracks.iter().filter(|track| track.lacks_rows(at) == of_rows);
            tracks.map(|track| track.scores[at]).fold(0.0, f32::max)
        };
        let [others, rows] = [false, true].map(|of_rows| sorted((0..series.len()).map(|at| highest(of_rows, at))));
        (model.limit, model.rows_limit) = (limit(&others, LIMITS.0, MODERATE_SHARE), limit(&rows, 2.0, 0.0));
        model
    }

    /// Scores the columns' signs, case and usual values too.
    pub(super) fn fit_content(&mut self) {
        let mut columns: Vec<_> = self.tracks.iter().filter_map(|track| track.column).collect();
        columns.dedup();
        for of @ (_, id, kind) in columns {
            let usual = features::usual_values(self.series.iter().filter_map(|(_, profile)| column(profile, id)));
            let usual = usual.into_iter().map(|hash| (Statistic::UsualValue, Some(hash)));
            for (statistic, usual) in features::scored_content(kind).iter().map(|one| (*one, None)).chain(usual) {
                let mut track = Track::of(self.series, Some(of), statistic, usual);
                track.score(&self.neighbours);
                self.content.push(track);
            }
        }
    }

    /// The odd figures of a partition, the oddest first. `is_filling` says that its day is not over.
    pub(super) fn signals(&self, at: usize, is_filling: bool) -> Vec<Signal> {
        let score = |track: &Track<'_>| match track.lacks_rows(at) {
            true => (track.scores[at] / self.rows_limit).max(self.dips[at]),
            false => track.scores[at] / self.limit,
        };
        let mut odd: Vec<&Track<'_>> = self.tracks.iter().filter(|track| score(track) > 1.0).collect();
        let has_other_rows = odd.first().is_some_and(|track| track.column.is_none());
        odd.retain(|track| {
            !(is_filling && features::needs_whole_day(track.statistic)
                || has_other_rows && track.statistic == Statistic::Distinct)
        });
        odd.sort_by(|one, other| score(other).total_cmp(&score(one)));
        let mut seen = std::collections::BTreeSet::new();
        odd.retain(|track| seen.insert(track.column.map(|(_, id, _)| id)));
        let mut signals: Vec<Signal> =
            odd.into_iter().filter_map(|track| self.signal(track, at, score(track))).collect();
        // Most faults also displace a usual value, so the content speaks only for a column without another signal.
        for track in self.content.iter().filter(|track| track.scores[at] > CONTENT_LIMIT) {
            let is_early = is_filling && features::needs_whole_day(track.statistic);
            if !is_early && seen.insert(track.column.map(|(_, id, _)| id)) {
                signals.extend(self.signal(track, at, track.scores[at] / CONTENT_LIMIT));
            }
        }
        signals.sort_by(|one, other| other.score.total_cmp(&one.score));
        signals.truncate(MAX_SIGNALS);
        signals
    }

    /// Rows are compared with the same weekday, because a day with half its rows finds weekends as its neighbours.
    fn comparable(&self, statistic: Statistic, at: usize) -> Vec<usize> {
        let apart = |other: &usize| (self.series[*other].0 - self.series[at].0).abs();
        let mut weekdays: Vec<usize> = candidates(at, self.series.len())
            .filter(|other| statistic == Statistic::Rows && apart(other) % 7 == 0 && apart(other) <= 42)
            .collect();
        weekdays.sort_by_key(apart);
        weekdays.truncate(3);
        if weekdays.is_empty() { self.neighbours[at].clone() } else { weekdays }
    }

    fn signal(&self, track: &Track<'_>, at: usize, score: f32) -> Option<Signal> {
        let figure = |statistic: Statistic, at: usize| {
            let profile = self.series[at].1;
            features::figure(
                statistic,
                track.usual,
                profile.rows,
                track.column.and_then(|(_, id, _)| column(profile, id)),
            )
        };
        let (own, residual) = (track.features[at].value, track.residuals[at]);
        // An earlier partition with the same fault is a near neighbour, and must not widen the usual range.
        let is_usual = |other: &usize| (track.features[*other].value - (own - residual)).abs() <= residual.abs() / 2.0;
        let comparable: Vec<usize> = self.comparable(track.statistic, at).into_iter().filter(is_usual).collect();
        let figures = |statistic: Statistic| {
            let usual = sorted(comparable.iter().filter_map(|other| figure(statistic, *other)));
            Some((figure(statistic, at)?, *usual.first()?, *usual.last()?))
        };
        // The mean is the figure that people know, so it is shown wherever it shows the deviation too.
        let stands_out = |(value, low, high): (f32, f32, f32)| (value - high).max(low - value) > high - low;
        let statistic = match (track.statistic, track.column) {
            (Statistic::Spread | Statistic::Magnitude, Some((_, _, kind))) => {
                let mean = if kind == ValueKind::Text { Statistic::Length } else { Statistic::Mean };
                if kind == ValueKind::Text || figures(mean).is_some_and(stands_out) { mean } else { track.statistic }
            }
            (statistic, _) => statistic,
        };
        let (value, low, high) = figures(statistic)?;
        let alike = track.features[at + 1..].iter().take_while(|next| (next.value - own).abs() < residual.abs() / 3.0);
        let around = at.saturating_sub(CHART.0)..(at + CHART.1 + 1).min(self.series.len());
        Some(Signal {
            pattern: Pattern {
                column: track.column.map(|(name, ..)| name.to_owned()),
                statistic,
                is_higher: value > low.midpoint(high),
                size: (residual.abs() * 1000.0) as u32,
            },
            score: (f64::from(score) * 10.0).round() / 10.0,
            value: shortest(value),
            low: shortest(low),
            high: shortest(high),
            lasts: alike.count() as u32,
            at: (at - around.start) as u32,
            chart: around.map(|other| figure(statistic, other).map(shortest)).collect(),
            repeats: None,
        })
    }
}

impl<'a> Track<'a> {
    fn of(
        series: &[Dated<'_>],
        of: Option<(&'a str, u32, ValueKind)>,
        statistic: Statistic,
        usual: Option<u16>,
    ) -> Self {
        let feature = |(_, profile): &Dated<'_>| {
            let column = of.and_then(|(_, id, kind)| column(profile, id).filter(|column| column.kind == kind));
            features::feature(statistic, usual, profile, column)
        };
        let features = series.iter().map(feature).collect();
        Self { column: of, statistic, usual, features, residuals: Vec::new(), scores: Vec::new() }
    }

    fn lacks_rows(&self, at: usize) -> bool {
        self.column.is_none() && self.residuals[at] < 0.0
    }

    fn score(&mut self, comparable: &[Vec<usize>]) {
        let mut known = Vec::with_capacity(NEIGHBOURS);
        for (own, others) in self.features.iter().zip(comparable) {
            known.clear();
            known.extend(others.iter().map(|other| self.features[*other].value).filter(|value| !value.is_nan()));
            known.sort_unstable_by(f32::total_cmp);
            self.residuals.push(own.value - known.get(known.len().saturating_sub(1) / 2).unwrap_or(&f32::NAN));
        }
        let sizes = sorted(self.residuals.iter().map(|residual| residual.abs()));
        // A figure with a long tail gets a wide scale, but faults in a few partitions cannot hide each other.
        let widest = if features::is_of_content(self.statistic) {
            // These rest for months and then move, as signs do in a frost. A deviation that comes four times is usual.
            sizes.iter().nth_back(3).copied().unwrap_or(0.0).max(1.5 * quantile(&sizes, 0.9))
        } else {
            3.0 * quantile(&sizes, 0.9)
        };
        let usual = quantile(&sizes, 0.99).min(widest);
        let score = |at: usize| {
            let (residual, own) = (self.residuals[at], self.features[at]);
            // A lasting shift is one finding, at its first partition.
            let step = at.checked_sub(1).map_or(f32::NAN, |before| match self.column {
                Some(_) => own.value - self.features[before].value,
                None => residual - self.residuals[before],
            });
            let scale = if self.lacks_rows(at) { 2.0 * quantile(&sizes, 0.8) } else { usual };
            // The size of the mean is scored with the spread.
            let keeps_sign = self.statistic == Statistic::Mean && own.value * (own.value - residual) >= 0.0;
            let counts = !residual.is_nan() && !keeps_sign && features::matters(self.statistic, residual > 0.0);
            if counts { residual.abs().min(step.abs()) / scale.max(own.noise) } else { 0.0 }
        };
        self.scores = (0..self.features.len()).map(score).collect();
    }
}

fn column(profile: &PartitionProfile, id: u32) -> Option<&ColumnProfile> {
    profile.columns.iter().find(|column| column.id == id)
}

/// The partitions before one. The first ones of a series have none, and are compared with those after them too.
fn candidates(at: usize, length: usize) -> impl Iterator<Item = usize> {
    let end = if at < MIN_HISTORY { length.min(2 * MIN_HISTORY) } else { at };
    (at.saturating_sub(WINDOW)..end).filter(move |other| *other != at)
}

fn neighbours(tracks: &[Track<'_>], length: usize) -> Vec<Vec<usize>> {
    let usual_step = |track: &Track<'_>| {
        quantile(&sorted(track.features.windows(2).map(|pair| (pair[1].value - pair[0].value).abs())), 0.8)
    };
    let steps: Vec<f32> = tracks.iter().map(usual_step).collect();
    let nearest = |at: usize| {
        let mut distances: Vec<(f32, usize)> = candidates(at, length).map(|other| (0.0, other)).collect();
        for (track, step) in tracks.iter().zip(&steps) {
            let own = track.features[at];
            let weight = step.hypot(own.noise).recip();
            for (distance, other) in &mut distances {
                *distance += ((track.features[*other].value - own.value) * weight).abs().min(DISTANCE_CAP).powi(2);
            }
        }
        distances.sort_unstable_by(|one, other| one.0.total_cmp(&other.0).then(other.1.cmp(&one.1)));
        distances.into_iter().take(NEIGHBOURS).map(|(_, other)| other).collect()
    };
    (0..length).map(nearest).collect()
}

/// The score above which a partition is a finding: all that are far above the rest, and a `share` of the next highest.
pub(super) fn limit(scores: &[f32], least: f32, share: f32) -> f32 {
    let far = (3.5 * quantile(scores, 0.97)).clamp(least, LIMITS.1);
    let moderate = scores.partition_point(|score| *score < far);
    let position = moderate.checked_sub(1 + (share * scores.len() as f32) as usize);
    position.map_or(least, |position| scores[position].max(least))
}

pub(super) fn sorted(values: impl Iterator<Item = f32>) -> Vec<f32> {
    values.filter(|value| !value.is_nan()).sorted_unstable_by(f32::total_cmp).collect()
}

/// Never the greatest of several values, so that no partition sets its own scale.
pub(super) fn quantile(sorted: &[f32], share: f32) -> f32 {
    sorted.get((sorted.len().saturating_sub(1) as f32 * share) as usize).copied().unwrap_or(0.0)
}

/// Without the digits that widening would add.
fn shortest(figure: f32) -> f64 {
    figure.to_string().parse().unwrap_or(f64::from(figure))
}
