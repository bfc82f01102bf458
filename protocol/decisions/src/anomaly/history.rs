//! The profiles that a published table keeps, so that a round's partitions can be scored before they are published.

use std::collections::BTreeSet;

use itertools::Itertools;
use skein_model::anomaly::PartitionProfile;
use skein_model::round::Partition;
use skein_model::source::SourceColumn;

use super::by_series;

/// The newest partitions of each series that are kept.
const KEPT_PER_SERIES: usize = 120;
/// Partitions times columns that are kept. Every round reads them.
const KEPT_CELLS: usize = 30_000;

/// Puts changed profiles into a table's history, and drops its oldest.
pub fn update(history: &mut Vec<PartitionProfile>, columns: &[SourceColumn], changed: &[PartitionProfile]) {
    let touched: BTreeSet<&Partition> = changed.iter().map(|profile| &profile.partition).collect();
    let all = history.iter().filter(|profile| !touched.contains(&profile.partition)).chain(changed);
    let series = by_series(columns, all.filter(|profile| profile.rows > 0));
    let newest = series.flat_map(|series| series.into_iter().rev().take(KEPT_PER_SERIES));
    let mut cells = 0;
    let kept = newest.sorted_by_key(|(day, _)| std::cmp::Reverse(*day)).take_while(|(_, profile)| {
        cells += profile.columns.len().max(1);
        cells <= KEPT_CELLS
    });
    *history = kept.map(|(_, profile)| profile.clone()).collect();
}
