//! Places a partition in time, by its keys.

use crate::round::Partition;
use crate::source::SourceColumn;
use crate::time::civil::{date_parts, days_of, is_date};

const YEAR: &[&str] = &["year", "yyyy", "yr", "y"];
const MONTH: &[&str] = &["month", "mm", "mo", "m"];
const DAY: &[&str] = &["day", "dd", "d"];
const HOUR: &[&str] = &["hour", "hh", "hr", "h"];

/// The day of a partition, and the partitions that it can be compared with.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Period {
    /// What its keys say beside the day, such as an hour or a country.
    pub series: Partition,
    /// Days since 1970. A month counts as its first day.
    pub day: i64,
}

impl Period {
    /// `None` if no key of the partition is a date.
    #[must_use]
    pub fn of(columns: &[SourceColumn], partition: &Partition) -> Option<Self> {
        let mut series = partition.clone();
        if let Some((at, (day, rest))) = dated_key(partition) {
            series[at] = Some(rest.to_owned());
            return Some(Self { series, day });
        }
        let mut take = |names: &[&str]| {
            let at = key_named(columns, names)?;
            Some(series.get_mut(at)?.take().and_then(|value| value.parse::<i64>().ok()))
        };
        let (year, month) = (take(YEAR)??, take(MONTH)??);
        let day = valid_day(year, month, take(DAY).unwrap_or(Some(1))?)?;
        Some(Self { series, day })
    }

    /// The series of a partition without its time of day, and a number that orders those times. `None` if it has no time of day.
    #[must_use]
    pub fn time_of_day(columns: &[SourceColumn], partition: &Partition) -> Option<(Partition, u64)> {
        let mut series = Self::of(columns, partition)?.series;
        let at = key_named(columns, HOUR).or_else(|| Some(dated_key(partition)?.0))?;
        let digits: String = series.get_mut(at)?.take()?.chars().filter(char::is_ascii_digit).collect();
        Some((series, digits.parse().ok()?))
    }

    /// The partition that a series would have on `day`, spelled as its `others` are.
    #[must_use]
    pub fn partition_on(columns: &[SourceColumn], others: &[&Partition], day: i64) -> Option<Partition> {
        let (year, month, day) = date_parts(day);
        let example = *others.first()?;
        let mut partition = example.clone();
        if let Some((at, (_, rest))) = dated_key(example) {
            let value = example[at].as_deref()?;
            let separator = value[4..5].trim_matches(|one: char| one.is_ascii_digit());
            let mut spelled = format!("{year}{separator}{month:02}{separator}{day:02}{rest}");
            spelled.truncate(value.len());
            partition[at] = Some(spelled);
            return Some(partition);
        }
        let width_of = |names: &[&str]| {
            let at = key_named(columns, names)?;
            let mut values = others.iter().filter_map(|other| other.get(at)?.as_deref());
            values.find(|value| value.len() == 1 || value.starts_with('0')).map(str::len)
        };
        for (names, number) in [(YEAR, year), (MONTH, month), (DAY, day)] {
            if let Some(at) = key_named(columns, names) {
                let width = [names, DAY, MONTH].into_iter().find_map(width_of).unwrap_or(2);
                *partition.get_mut(at)? = Some(format!("{number:0width$}"));
            }
        }
        Some(partition)
    }
}

/// The position of the partition key whose last word is one of `names`.
fn key_named(columns: &[SourceColumn], names: &[&str]) -> Option<usize> {
    let is_named = |key: &SourceColumn| {
        names.iter().any(|name| key.name.rsplit('_').next().is_some_and(|last| last.eq_ignore_ascii_case(name)))
    };
    columns.iter().filter(|column| column.partition).position(is_named)
}

/// The position of the first key that is a date, and its [`date`].
fn dated_key(partition: &Partition) -> Option<(usize, (i64, &str))> {
    partition.iter().enumerate().find_map(|(at, value)| Some((at, date(value.as_deref()?)?)))
}

/// The day with which a value begins, and what follows it.
fn date(value: &str) -> Option<(i64, &str)> {
    let number = |at: usize, digits: usize| {
        value.get(at..at + digits).filter(|text| text.bytes().all(|byte| byte.is_ascii_digit()))?.parse::<i64>().ok()
    };
    let separator = value.as_bytes().get(4).filter(|byte| b"-/_.".contains(byte));
    let gap = usize::from(separator.is_some());
    let (year, month) = (number(0, 4)?, number(4 + gap, 2)?);
    if value.len() == 6 + gap {
        return Some((valid_day(year, month, 1)?, ""));
    }
    let (day, rest) = (number(6 + 2 * gap, 2)?, &value[8 + 2 * gap..]);
    // A longer number is a date only with an hour, and perhaps a minute.
    let fits = match separator {
        Some(_) => value.as_bytes().get(7) == separator,
        None => !rest.starts_with(|c: char| c.is_ascii_digit()) || matches!(rest.len(), 2 | 4) && number(8, 2)? < 24,
    };
    Some((valid_day(year, month, day).filter(|_| fits)?, rest))
}

fn valid_day(year: i64, month: i64, day: i64) -> Option<i64> {
    ((1900..2200).contains(&year) && is_date(year, month, day)).then(|| days_of(year, month, day))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Random;
    use crate::types::DataType;

    fn period(path: &str) -> Option<(i64, String)> {
        let (names, values): (Vec<_>, Partition) = path
            .split('&')
            .filter_map(|key| key.split_once('='))
            .map(|(name, value)| (name, Some(value.into())))
            .unzip();
        let column = |name: &str| SourceColumn { name: name.into(), data_type: DataType::String, partition: true };
        let period = Period::of(&names.into_iter().map(column).collect::<Vec<_>>(), &values)?;
        Some((period.day, period.series.into_iter().flatten().collect()))
    }

    #[test]
    fn every_day_is_found_in_each_usual_spelling_and_other_keys_name_the_series() {
        for day in (-20_000..80_000).step_by(97) {
            let (y, m, d) = date_parts(day);
            for (path, series) in [
                (format!("dt={y}-{m:02}-{d:02}"), ""),
                (format!("country=se&ds={y}{m:02}{d:02}"), "se"),
                (format!("at={y}/{m:02}/{d:02} 13:00"), " 13:00"),
                (format!("dth={y}{m:02}{d:02}07"), "07"),
                (format!("p_year={y}&p_month={m}&p_day={d}&hour=5"), "5"),
            ] {
                assert_eq!(period(&path), Some((day, series.to_owned())), "{path}");
            }
            for path in [format!("month={y}-{m:02}"), format!("year={y}&month={m:02}")] {
                assert_eq!(period(&path).map(|period| period.0), Some(day - d + 1), "{path}");
            }
        }
    }

    #[test]
    fn other_values_have_no_day_and_none_panics() {
        for path in ["dt=2026-02-30", "id=202601019", "dt=2026-01/02", "year=2026", "year=2026&month=1&day=x", "c=se"] {
            assert_eq!(period(path), None, "{path}");
        }
        let mut random = Random(7);
        for _ in 0..20_000 {
            let mut value = "2026-01-02".to_owned();
            let at = random.place(10);
            value.replace_range(at..=at, random.pick(&["", "é", "9", "-", "+"]));
            assert!(period(&format!("dt={value}")).is_none_or(|(day, _)| date_parts(day).0 < 2200), "{value}");
        }
    }
}
