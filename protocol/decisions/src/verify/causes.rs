//! Recognises the usual mistakes of migrations by the sums of both sides. A cause is a hint, and never changes a verdict.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use skein_model::data_plane::{RowDetails, TimeSums};
use skein_model::plan::TargetColumn;
use skein_model::source::HIVE_NULL_PARTITION;
use skein_model::sums::{RowSum, Sum128};
use skein_model::types::DataType;

const MINUTE_MICROS: i128 = 60_000_000;
/// The offsets of today's zones are multiples of this many minutes.
const ZONE_STEP: i128 = 15;
/// The greatest distance between two zones, in minutes.
const WIDEST_SHIFT: i128 = 26 * 60;
/// Summer time and old local times keep a zone's offset within this many minutes.
const OFFSET_SPREAD: i128 = 90;

/// The rows that one side has in a partition.
#[derive(Debug, Default)]
pub(super) struct SideRows {
    pub(super) all: RowSum,
    pub(super) by_file: BTreeMap<u32, RowSum>,
}

/// Source and table, by partition.
pub(super) type PartitionSides<'a> = BTreeMap<&'a str, [SideRows; 2]>;

/// A cause that has to do with whole files.
pub(super) fn of_files([source, table]: &[SideRows; 2], name: impl Fn(u32) -> String) -> Option<String> {
    let file_with =
        |side: &SideRows, rows: RowSum| side.by_file.iter().find(|(_, own)| **own == rows).map(|(file, _)| name(*file));
    if table.all.rows <= source.all.rows {
        let file = file_with(source, source.all.without(table.all))?;
        return Some(format!("a lost file: the table lacks exactly the rows of {file}"));
    }
    let times = table.all.rows.checked_div(source.all.rows)?;
    if table.all == (RowSum { rows: source.all.rows * times, sum: Sum128(source.all.sum.0.wrapping_mul(times.into())) })
    {
        return Some(format!("doubled files: the table has every row {times} times"));
    }
    let surplus = table.all.without(source.all);
    let mut seen = BTreeSet::new();
    let twins: Vec<_> = table.by_file.iter().filter(|(_, rows)| !seen.insert(rows.sum)).collect();
    if twins.iter().map(|(_, rows)| **rows).sum::<RowSum>() == surplus {
        return Some(format!("doubled files: {} has the same rows as another data file", name(*twins.first()?.0)));
    }
    match file_with(source, surplus) {
        Some(file) => Some(format!("doubled files: the table has the rows of {file} twice")),
        None => {
            file_with(table, surplus).map(|file| format!("a further write: the surplus is exactly the rows of {file}"))
        }
    }
}

/// The cause of partitions with other counts, if their rows have only moved between them.
pub(super) fn of_moved_rows(differing: &PartitionSides<'_>) -> Option<&'static str> {
    let rows = |side: usize| differing.values().map(|sides| sides[side].all.rows).sum::<u64>();
    let grown: Vec<_> = differing.iter().filter(|(_, [source, table])| table.all.rows > source.all.rows).collect();
    if grown.is_empty() || rows(0) != rows(1) {
        return None;
    }
    let has = |partition: &str, value: Value| {
        serde_json::from_str::<Vec<Value>>(partition).is_ok_and(|all| all.contains(&value))
    };
    if grown.iter().any(|(partition, _)| has(partition, Value::Null) || has(partition, "".into())) {
        Some("a lost partition value: the table has as many rows without one")
    } else if grown.iter().any(|(partition, _)| has(partition, HIVE_NULL_PARTITION.into())) {
        Some("a changed partition value: the table has the name of Hive's null folder in place of null")
    } else if grown.iter().all(|(_, [source, _])| source.all.rows == 0) {
        Some("a changed partition value: the table has as many rows under a value that the source lacks")
    } else {
        None
    }
}

/// The causes of differences in dates and timestamps.
pub(super) fn of_times(columns: &[TargetColumn], source: &RowDetails, table: &RowDetails) -> Option<String> {
    let cause = |TargetColumn { name, data_type, .. }: &TargetColumn| {
        let source = source.times.get(name)?;
        let table = table.times.get(name).filter(|table| table.count == source.count && table.sum != source.sum)?;
        if table.rebased == source.sum || source.rebased == table.sum {
            return Some(format!("an old calendar: one side counts the days of {name} before 1582 as Julian ones"));
        }
        if *data_type == DataType::Date {
            return None;
        }
        let minutes = zone_shift(source, table)?;
        let direction = if minutes > 0 { "later" } else { "earlier" };
        let minutes = minutes.abs();
        Some(format!(
            "a shifted time zone: {name} is {}:{:02} hours {direction} in the table",
            minutes / 60,
            minutes % 60
        ))
    };
    let causes: Vec<String> = columns.iter().filter_map(cause).collect();
    (!causes.is_empty()).then(|| causes.join("; "))
}

/// The shift in minutes, if the first, the last and the mean value have all moved as by a zone's offset.
fn zone_shift(source: &TimeSums, table: &TimeSums) -> Option<i128> {
    let first = i128::from(table.least) - i128::from(source.least);
    let last = i128::from(table.greatest) - i128::from(source.greatest);
    let mean = (table.sum.0 - source.sum.0) / i128::from(source.count);
    let is_offset = |shift: &i128| {
        *shift != 0 && shift % (ZONE_STEP * MINUTE_MICROS) == 0 && shift.abs() <= WIDEST_SHIFT * MINUTE_MICROS
    };
    let shift = [last, first].into_iter().find(is_offset)?;
    let agree = [first, last, mean].iter().all(|other| (other - shift).abs() <= OFFSET_SPREAD * MINUTE_MICROS);
    (agree && mean.abs() >= ZONE_STEP * MINUTE_MICROS).then_some(shift / MINUTE_MICROS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_zone_with_summer_time_is_recognised_and_one_changed_value_is_not_taken_for_a_zone() {
        let moved = |minutes: fn(i64) -> i64| {
            let values = (0..100).map(|day| (day * 1440 + minutes(day)) * 60_000_000);
            values.map(|value| TimeSums::of(value, value)).reduce(TimeSums::and).unwrap()
        };
        let shift = |minutes| zone_shift(&moved(|_| 0), &moved(minutes));
        assert_eq!(shift(|_| -330), Some(-330));
        assert_eq!(shift(|day| if day < 50 { 60 } else { 120 }), Some(120));
        assert_eq!(shift(|day| if day == 50 { 6000 } else { 0 }), None);
        assert_eq!(shift(|day| if day == 99 { 60 } else { 0 }), None);
        assert_eq!(shift(|_| 20), None);
    }
}
