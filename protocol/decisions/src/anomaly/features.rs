//! The figures that the model compares, on scales where equal steps matter equally.

use std::collections::BTreeMap;

use skein_model::anomaly::{ColumnProfile, PartitionProfile, SAMPLE_ROWS, Statistic, ValueKind};

/// More distinct values count as this many: their number then depends on the size of the sample.
const MANY_VALUES: f32 = 500.0;
/// A usual value has at least this share of its column, over the whole series.
const USUAL_SHARE: f32 = 0.1;

/// A figure of one partition on the model's scale.
#[derive(Debug, Clone, Copy)]
pub(super) struct Feature {
    /// NaN if the partition has no such figure.
    pub(super) value: f32,
    /// A smaller deviation is chance, or too small to matter, however steady the history is.
    pub(super) noise: f32,
}

impl Feature {
    pub(super) const ABSENT: Self = Self { value: f32::NAN, noise: 1.0 };
}

/// The statistics that are scored for a column.
pub(super) fn scored(kind: ValueKind) -> &'static [Statistic] {
    use Statistic::{Commonest, Distinct, Earliest, Empty, Garbled, Latest, Magnitude, MeanTime, NonAscii, Nulls};
    match kind {
        ValueKind::Opaque => &[Nulls],
        ValueKind::Number => &[Nulls, Statistic::Zeros, Commonest, Distinct, Statistic::Spread, Magnitude],
        ValueKind::Text => &[Nulls, Empty, Commonest, Distinct, Statistic::Spread, Magnitude, NonAscii, Garbled],
        ValueKind::Time => &[Nulls, Commonest, Distinct, MeanTime, Earliest, Latest],
    }
}

/// The statistics of a column's content that are scored, beside its [`usual_values`]. The plainest comes first.
pub(super) fn scored_content(kind: ValueKind) -> &'static [Statistic] {
    match kind {
        ValueKind::Number => &[Statistic::Negative, Statistic::Mean],
        ValueKind::Text => &[Statistic::UpperCase, Statistic::LowerCase],
        ValueKind::Opaque | ValueKind::Time => &[],
    }
}

pub(super) fn is_of_content(statistic: Statistic) -> bool {
    use Statistic::{LowerCase, Mean, Negative, UpperCase, UsualValue};
    matches!(statistic, Negative | Mean | UpperCase | LowerCase | UsualValue)
}

/// The hashes of the values that are common in the partitions of a series.
pub(super) fn usual_values<'a>(columns: impl Iterator<Item = &'a ColumnProfile>) -> Vec<u16> {
    let mut partitions = 0.0;
    let mut beside_others: BTreeMap<u16, f32> = BTreeMap::new();
    let mut alone: BTreeMap<u16, f32> = BTreeMap::new();
    for content in columns.filter(|column| column.kind != ValueKind::Time).filter_map(|column| column.content) {
        partitions += 1.0;
        for (hash, share) in content.common.each().filter(|(_, share)| *share >= USUAL_SHARE / 2.0) {
            let sums = if share > 0.999 { &mut alone } else { &mut beside_others };
            *sums.entry(hash).or_default() += share;
        }
    }
    beside_others.retain(|_, sum| *sum >= USUAL_SHARE * partitions);
    // A value that fills some partitions and then gives way, such as the month, is not usual.
    beside_others.extend(alone.into_iter().filter(|(_, sum)| *sum >= 0.8 * partitions));
    beside_others.into_keys().collect()
}

/// Whether a deviation in this direction is worth a finding. Fewer nulls are no fault, and missing hours show in the rows.
pub(super) fn matters(statistic: Statistic, is_higher: bool) -> bool {
    use Statistic::{Commonest, Earliest, Empty, Garbled, Latest, Nulls, Zeros};
    match statistic {
        Nulls | Zeros | Empty | Commonest | Garbled | Latest => is_higher,
        Earliest | Statistic::UsualValue => !is_higher,
        _ => true,
    }
}

/// Whether a statistic changes while a partition fills up over its day.
pub(super) fn needs_whole_day(statistic: Statistic) -> bool {
    matches!(statistic, Statistic::Rows | Statistic::Distinct | Statistic::MeanTime | Statistic::UsualValue)
}

/// A figure as people read it. `usual` is the hash of the value that [`Statistic::UsualValue`] counts.
pub(super) fn figure(
    statistic: Statistic,
    usual: Option<u16>,
    rows: u64,
    column: Option<&ColumnProfile>,
) -> Option<f32> {
    let of_values = column.filter(|column| column.nulls < 1.0);
    Some(match statistic {
        Statistic::Rows | Statistic::Missing | Statistic::Repeated => rows as f32,
        Statistic::Nulls => column?.nulls,
        Statistic::Zeros | Statistic::Empty => of_values?.zeros,
        Statistic::Commonest => of_values?.commonest,
        Statistic::Distinct => of_values?.distinct.round(),
        Statistic::Mean | Statistic::Length | Statistic::MeanTime => of_values?.mean,
        Statistic::Spread => of_values?.spread,
        Statistic::Magnitude => of_values.filter(|column| column.zeros < 1.0)?.magnitude.exp2(),
        Statistic::NonAscii => of_values?.non_ascii,
        Statistic::Garbled => of_values?.garbled,
        Statistic::Earliest => of_values?.earliest,
        Statistic::Latest => of_values?.latest,
        Statistic::Negative => of_values?.content?.negative,
        Statistic::UpperCase => of_values?.content?.upper_case,
        Statistic::LowerCase => of_values?.content?.lower_case,
        Statistic::UsualValue => of_values?.content?.common.share_at_most(usual?),
    })
}

pub(super) fn feature(
    statistic: Statistic,
    usual: Option<u16>,
    profile: &PartitionProfile,
    column: Option<&ColumnProfile>,
) -> Feature {
    let Some(figure) = figure(statistic, usual, profile.rows, column) else { return Feature::ABSENT };
    let column = column.copied().unwrap_or_default();
    let sampled = (profile.rows as f32).min(SAMPLE_ROWS as f32);
    let values = (sampled * (1.0 - column.nulls)).max(1.0);
    // Hours near the partition's day count fully, and years away hardly.
    let hours = |hours: f32| (hours / 48.0).asinh() * 48.0;
    // The arcsine gives every share the same variance.
    let angle = figure.clamp(0.0, 1.0).sqrt().asin();
    let share = |among: f32| (angle, 0.015, 0.5 / among.sqrt());
    let (value, least, chance) = match statistic {
        Statistic::Rows => (figure.max(1.0).ln(), 0.04, 0.0),
        Statistic::Nulls => share(profile.rows as f32),
        // Among few rows, rare values come and go.
        Statistic::Distinct => (figure.clamp(1.0, MANY_VALUES).ln(), 0.1, 2.0 / values.sqrt()),
        // No such string comes by chance, however few rows there are.
        Statistic::Garbled => share(f32::INFINITY),
        Statistic::Spread | Statistic::Magnitude if column.zeros >= 1.0 => return Feature::ABSENT,
        Statistic::Spread | Statistic::Magnitude => {
            let others = (values * (1.0 - column.zeros)).max(1.0);
            // The root mean square moves with the mean and with the spread, and never passes through zero.
            let size = if statistic == Statistic::Spread { column.mean.hypot(column.spread) } else { figure };
            (size.max(f32::MIN_POSITIVE).log2(), 0.03, column.magnitude_spread / others.sqrt() + 1.0 / others)
        }
        Statistic::MeanTime => (hours(figure), 0.25, column.spread / values.sqrt() / (figure / 48.0).hypot(1.0)),
        // A change of the clocks moves them by an hour.
        Statistic::Earliest => (hours(figure.min(0.0)), 0.6, 0.0),
        Statistic::Latest => (hours(figure.max(24.0)), 0.6, 0.0),
        // A few refunds, or a few strings in capitals, are no fault.
        Statistic::Negative | Statistic::UpperCase | Statistic::LowerCase | Statistic::UsualValue => {
            (angle, 0.12, 1.0 / values.sqrt())
        }
        // From -1 to 1, whatever the unit.
        Statistic::Mean => (figure / figure.hypot(column.spread).max(f32::MIN_POSITIVE), 0.1, 2.0 / values.sqrt()),
        _ => share(values),
    };
    Feature { value, noise: f32::hypot(least, chance) }
}
