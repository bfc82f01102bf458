//! Days before the Gregorian reform, in files of writers that counted them in the Julian calendar.
//!
//! In: a Parquet footer's keys; day and microsecond numbers. Out: the same labels (year, month, day, time of day)
//! as numbers of the proleptic Gregorian calendar, which Iceberg means.
//!
//! Java's old date classes, and with them Hive and early Spark, count days before 1582-10-15 in the Julian calendar.
//! What such a writer calls 1500-03-01 is stored as the number of another day; what counts is its label.

use parquet::file::metadata::{FileMetaData, KeyValue};
use skein_model::time::civil::days_of;
use skein_model::time::zone::{Classes, Zone};

use super::other_writers;

/// Day number of 1582-10-15, the first day of the Gregorian calendar.
pub(crate) const REFORM_DAY: i32 = -141_427;
/// Microseconds since 1970 at the start of that day.
pub(crate) const REFORM_MICROS: i64 = REFORM_DAY as i64 * 86_400_000_000;
/// Julian years repeat after 4 years of 1461 days.
const FOUR_JULIAN_YEARS: i64 = 1_461;
/// Days from 0000-03-01 of the Julian calendar to 1970-01-01 of the Gregorian.
const JULIAN_MARCH_ZERO: i64 = 719_470;
/// Spark writes proleptic dates from this version on.
const SPARK_PROLEPTIC: (u32, u32) = (3, 0);
/// Spark writes proleptic INT96 from this version on.
const SPARK_PROLEPTIC_INT96: (u32, u32) = (3, 1);

/// In which calendar and zone a file's writer put dates and timestamps.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WriterCalendar {
    /// `date` before the reform is Julian.
    pub julian_dates: bool,
    /// 64-bit timestamps before the reform are Julian.
    pub julian_timestamps: bool,
    /// INT96 timestamps before the reform are Julian.
    pub julian_int96: bool,
    /// Whether the file says so itself; otherwise it is known of its writer.
    pub(crate) is_named: bool,
    /// Whether Spark's own writer made the file.
    pub is_spark: bool,
    /// The zone whose wall clock was turned to UTC.
    pub zone: WriterZone,
}

/// In which calendar a table's old days are counted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Calendar {
    /// In that of each file's writer.
    #[default]
    Writers,
    /// In the one that a file names, else in the Julian.
    NamedOrJulian,
    /// Always in the Julian calendar.
    Julian,
    /// Always in the proleptic Gregorian calendar.
    Gregorian,
}

impl Calendar {
    /// Whether days of a file are Julian, of which its `writer` `counted_julian` or not.
    pub fn is_julian(self, writer: &WriterCalendar, counted_julian: bool) -> bool {
        match self {
            Self::Writers => counted_julian,
            Self::NamedOrJulian => counted_julian || !writer.is_named,
            Self::Julian => true,
            Self::Gregorian => false,
        }
    }
}

/// What a file tells of its writer's zone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum WriterZone {
    /// Nothing, though its writer turned times to UTC: Hive 1 and 2, and Spark.
    Unsaid,
    /// Its writer kept wall clocks: Hive takes the INT96 times of all but Java's own library as they are.
    Kept,
    /// Its name, and the classes that it was counted with.
    Said(String, Classes),
}

impl WriterCalendar {
    /// What a Parquet footer tells of its writer.
    pub(crate) fn of_footer(about: &FileMetaData) -> Self {
        Self::of(about.created_by(), about.key_value_metadata())
            .unless_of_other_writer(|| other_writers::wrote_parquet(about))
    }

    /// What an Avro header with these keys and this schema tells of its writer.
    pub(crate) fn of_avro_header(keys: &[(String, String)], schema: &[u8]) -> Self {
        Self::of_avro(keys).unless_of_other_writer(|| other_writers::wrote_avro(keys, schema))
    }

    /// Withdraws the assumption that a file which names no calendar is Hive's, if the rest of the file shows another writer.
    fn unless_of_other_writer(self, is_of_other: impl FnOnce() -> bool) -> Self {
        if self.julian_dates && !self.is_named && is_of_other() { Self::all(false, false, self.zone) } else { self }
    }

    /// What a footer's keys and the name of its library tell.
    ///
    /// Spark says its version, and whether it kept the old calendar. Hive says `writer.date.proleptic`, where it says
    /// anything; Hive without that word used the old calendar. Other writers never had it.
    pub fn of(created_by: Option<&str>, keys: Option<&Vec<KeyValue>>) -> Self {
        let key = |name: &str| {
            keys.into_iter().flatten().find(|pair| pair.key == name).map(|pair| pair.value.as_deref().unwrap_or(""))
        };
        let by_java = created_by.is_some_and(|created_by| created_by.starts_with("parquet-mr"));
        let silent = if by_java { WriterZone::Unsaid } else { WriterZone::Kept };
        let zone = WriterZone::of(key).unwrap_or(silent);
        let all = |julian, is_named| Self::all(julian, is_named, zone.clone());
        if let Some(version) = key("org.apache.spark.version").or_else(|| key("com.databricks.spark.version")) {
            let version = numbers(version);
            let dates = version < SPARK_PROLEPTIC || key("org.apache.spark.legacyDateTime").is_some();
            let int96 = version < SPARK_PROLEPTIC_INT96 || key("org.apache.spark.legacyINT96").is_some();
            return Self {
                julian_dates: dates,
                julian_timestamps: dates,
                julian_int96: int96,
                is_named: true,
                is_spark: true,
                zone,
            };
        }
        if let Some(proleptic) = key("writer.date.proleptic") {
            return all(!proleptic.eq_ignore_ascii_case("true"), true);
        }
        // Trino, Impala and the Arrow family name themselves; a bare parquet-mr may be Hive's.
        let created_by = created_by.unwrap_or_default().to_ascii_lowercase();
        let hive = created_by.is_empty()
            || (created_by.starts_with("parquet-mr")
                && !created_by.contains("trino")
                && !created_by.contains("presto"));
        all(hive, false)
    }

    /// What the keys of an Avro header tell, by the same reasoning.
    fn of_avro(keys: &[(String, String)]) -> Self {
        let key = |name: &str| keys.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str());
        let julian = match (key("org.apache.spark.version"), key("writer.proleptic")) {
            (Some(version), _) => {
                numbers(version) < SPARK_PROLEPTIC || key("org.apache.spark.legacyDateTime").is_some()
            }
            (None, Some(proleptic)) => !proleptic.eq_ignore_ascii_case("true"),
            (None, None) => true,
        };
        let zone = WriterZone::of(key).unwrap_or(WriterZone::Unsaid);
        let is_spark = key("org.apache.spark.version").is_some();
        Self { is_spark, ..Self::all(julian, is_spark || key("writer.proleptic").is_some(), zone) }
    }

    /// One calendar for all types.
    pub(crate) const fn all(julian: bool, is_named: bool, zone: WriterZone) -> Self {
        Self { julian_dates: julian, julian_timestamps: julian, julian_int96: julian, is_named, is_spark: false, zone }
    }

    /// Whether a column's times were turned to UTC: INT96 ones by most writers, instants by all.
    pub fn turned(&self, int96: bool, instants: bool) -> bool {
        instants || (int96 && self.zone != WriterZone::Kept)
    }

    /// The clock that times in UTC mean: the writer's own, else that of the plan. None for UTC; an error names a zone that is not known.
    pub fn clock(&self, planned: Option<&Zone>) -> Result<Option<(Zone, Classes)>, String> {
        let clock = match &self.zone {
            WriterZone::Said(name, classes) => {
                let zone = name.parse().map_err(|_| format!("its writer's time zone {name:?} is not known"))?;
                Some((zone, *classes))
            }
            WriterZone::Unsaid | WriterZone::Kept => planned.cloned().map(|zone| (zone, Classes::Old)),
        };
        Ok(clock.filter(|(zone, _)| !zone.is_utc()))
    }
}

impl WriterZone {
    /// The zone that a file's properties name, if they do.
    fn of<'a>(key: impl Fn(&str) -> Option<&'a str>) -> Option<Self> {
        let named = |name: &str| key(name).filter(|zone| !zone.is_empty());
        if let Some(zone) = named("writer.time.zone") {
            let old = key("writer.zone.conversion.legacy").is_some_and(|legacy| legacy.eq_ignore_ascii_case("true"));
            return Some(Self::Said(zone.to_owned(), if old { Classes::Old } else { Classes::New }));
        }
        named("org.apache.spark.timeZone").map(|zone| Self::Said(zone.to_owned(), Classes::Old))
    }
}

/// The instant at which clocks in `zone` show `clock`, both in microseconds. As in Java, the offset before a change of the
/// clocks holds for a time that they show twice or never.
pub fn instant_of(clock: i64, zone: &Zone) -> i64 {
    clock.saturating_sub(zone.ahead_at_local(clock.div_euclid(1_000_000)) * 1_000_000)
}

/// The major and minor number of a version.
pub(super) fn numbers(version: &str) -> (u32, u32) {
    let mut parts = version.split(|c: char| !c.is_ascii_digit()).map(|part| part.parse().unwrap_or(0));
    (parts.next().unwrap_or(0), parts.next().unwrap_or(0))
}

/// Days since 1970 of a date of the proleptic Gregorian calendar. The date must exist, and lie within 32 bits of days.
pub(crate) fn days_from_civil(year: i32, month: i32, day: i32) -> i32 {
    i32::try_from(days_of(year.into(), month.into(), day.into()))
        .expect("the caller's date lies within 32 bits of days")
}

/// Whether the date is a 29th of February that only the Julian calendar has, in the time when it was in use.
pub(crate) fn is_julian_leap_day(year: i32, month: i32, day: i32) -> bool {
    (month, day) == (2, 29) && year % 100 == 0 && year % 400 != 0 && year < 1582
}

/// The day that the hybrid calendar shows `later` days after a date, as its proleptic Gregorian number.
pub(crate) fn hybrid_days_after(year: i64, month: i64, day: i64, later: i64) -> Option<i32> {
    i32::try_from(hybrid_day(year, month, day, later)).ok().map(day_from_julian)
}

/// The number that the hybrid calendar gives that day.
pub(crate) fn hybrid_day(year: i64, month: i64, day: i64, later: i64) -> i64 {
    let gregorian = days_of(year, month, day) + later;
    let is_julian = year < 1582 || (year == 1582 && gregorian < REFORM_DAY.into());
    let century = (year - i64::from(month <= 2)).div_euclid(100);
    let more_leap_days = if is_julian { century - century.div_euclid(4) - 2 } else { 0 };
    gregorian + more_leap_days
}

/// The proleptic Gregorian number of the day that the hybrid calendar gives the number `day`.
#[inline]
pub fn day_from_julian(day: i32) -> i32 {
    if day >= REFORM_DAY {
        return day;
    }
    // Wide, because slots of null values may hold any number.
    let shifted = i64::from(day) + JULIAN_MARCH_ZERO;
    let cycle = shifted.div_euclid(FOUR_JULIAN_YEARS);
    let day_of_cycle = shifted.rem_euclid(FOUR_JULIAN_YEARS);
    // The leap day is the last of a cycle that starts in March.
    let year_of_cycle = (day_of_cycle / 365).min(3);
    let day_of_year = day_of_cycle - year_of_cycle * 365;
    let march_month = (5 * day_of_year + 2) / 153;
    let day_of_month = day_of_year - (153 * march_month + 2) / 5 + 1;
    let month = if march_month < 10 { march_month + 3 } else { march_month - 9 };
    let year = cycle * 4 + year_of_cycle + i64::from(month <= 2);
    // Counted from the first of the month: the 29th of February of 1500 becomes the 1st of March.
    i32::try_from(days_of(year, month, 1) + day_of_month - 1).unwrap_or(day)
}

/// The same for microseconds since 1970; the time of day stays.
#[inline]
pub fn micros_from_julian(micros: i64) -> i64 {
    const DAY: i64 = 86_400_000_000;
    if micros >= REFORM_MICROS {
        return micros;
    }
    let day = i32::try_from(micros.div_euclid(DAY)).map(day_from_julian);
    let start = day.ok().and_then(|day| i64::from(day).checked_mul(DAY));
    start.and_then(|start| start.checked_add(micros.rem_euclid(DAY))).unwrap_or(micros)
}

#[cfg(test)]
mod tests;
