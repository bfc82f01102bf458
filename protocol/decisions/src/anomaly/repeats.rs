//! Finds partitions that have the rows of an earlier one, unless their series repeats by nature, as snapshots do.

use std::collections::BTreeMap;

use skein_model::anomaly::{ColumnProfile, MIN_HISTORY, PartitionProfile, Period, Signal, Statistic, ValueKind};
use skein_model::random::mix;
use skein_model::round::{Partition, partition_name};
use skein_model::source::SourceColumn;

use super::model::Dated;
use super::whole_signal;

/// Partitions with less information than this can be equal by chance.
const LEAST_BITS: f32 = 20.0;
/// A series repeats by nature if more than one in so many of its partitions do.
const RARE: usize = 10;

/// The columns by which partitions are compared.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Compared {
    All,
    /// Those of which every row was hashed. They are equal in any order of the rows.
    Whole,
}

/// The signal of the first partition of each run of repeats. The original may be in another series, such as the hour before.
pub(super) fn find<'a>(columns: &[SourceColumn], all: &[Vec<Dated<'a>>]) -> BTreeMap<&'a Partition, Signal> {
    let mut in_order: Vec<Dated<'a>> = all.iter().flatten().copied().collect();
    in_order
        .sort_by_cached_key(|(day, one)| (*day, Period::time_of_day(columns, &one.partition).map(|(_, time)| time)));
    let mut signals = BTreeMap::new();
    for compared in [Compared::Whole, Compared::All] {
        let originals = originals(&in_order, compared);
        for series in all.iter().filter(|series| series.len() > MIN_HISTORY) {
            let repeats: Vec<usize> =
                (0..series.len()).filter(|at| originals.contains_key(&series[*at].1.partition)).collect();
            for run in repeats.chunk_by(|before, after| before + 1 == *after) {
                if is_natural(series, &repeats, run) {
                    continue;
                }
                let (day, profile) = series[run[0]];
                let mut signal = whole_signal(Statistic::Repeated, series, day, run.len());
                signal.repeats = Some(partition_name(columns, originals[&profile.partition]));
                signal.lasts = run.len() as u32 - 1;
                signals.insert(&profile.partition, signal);
            }
        }
    }
    signals
}

/// For each partition that repeats another, the first with its rows.
fn originals<'a>(in_order: &[Dated<'a>], compared: Compared) -> BTreeMap<&'a Partition, &'a Partition> {
    let mut first_with = BTreeMap::new();
    let original = |(_, profile): &Dated<'a>| {
        let first = *first_with.entry(fingerprint(profile, compared)?).or_insert(&profile.partition);
        (*first != profile.partition).then_some((&profile.partition, first))
    };
    in_order.iter().filter_map(original).collect()
}

/// Whether a series repeats often, or every week. `run` is a part of `repeats`, which are positions in it.
fn is_natural(series: &[Dated<'_>], repeats: &[usize], run: &[usize]) -> bool {
    let is_same_weekday = |other: &&usize| (series[**other].0 - series[run[0]].0) % 7 == 0 && !run.contains(other);
    let other_weeks = (series.len() / 7).saturating_sub(1).max(1);
    series.len() - repeats.len() < MIN_HISTORY
        || (repeats.len() - run.len()) * RARE > series.len()
        || repeats.iter().filter(is_same_weekday).count() * 2 > other_weeks
}

/// Times and columns with one value are left out: a job that loads old rows again stamps them anew.
fn fingerprint(profile: &PartitionProfile, compared: Compared) -> Option<u64> {
    let varies = |column: &&ColumnProfile| column.kind != ValueKind::Time && column.distinct > 1.5;
    let mut fingerprint = mix(profile.rows);
    let mut bits = Vec::new();
    for column in profile.columns.iter().filter(varies) {
        let content = column.content?;
        if compared == Compared::All || content.is_whole {
            fingerprint ^= mix(u64::from(column.id) << 32 | u64::from(content.digest));
            // The count of each value but one varies by about its square root.
            bits.push((column.distinct - 1.0) * (1.0 + (profile.rows as f32 / column.distinct).log2() / 2.0));
        }
    }
    // One column alone may be a key that every partition has.
    let has_columns = compared == Compared::All || bits.len() > 1;
    (has_columns && bits.iter().sum::<f32>() >= LEAST_BITS).then_some(fingerprint)
}
