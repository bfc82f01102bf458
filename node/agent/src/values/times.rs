//! Formats of dates and times. Values are tried with the parsers that a migration uses.

use std::cmp::Reverse;
use std::sync::LazyLock;

use itertools::Itertools;
use skein_expr::typed::times::{Piece, by_pattern, pattern};
use skein_model::text::sql::quote_text;
use skein_model::time::civil::date_parts;
use skein_model::time::pattern::{TimeLibrary, TimePattern};
use skein_model::types::DataType;

use super::Reading;
use super::ambiguity::Ambiguity;
use super::numbers::is_digits;

/// Each of these may have one of `CLOCKS` behind it, and that one of `ZONES`.
const DATES: [&str; 22] = [
    "yyyy-M-d",
    "d/M/yyyy",
    "M/d/yyyy",
    "d.M.yyyy",
    "M.d.yyyy",
    "d-M-yyyy",
    "M-d-yyyy",
    "yyyy/M/d",
    "yyyy.M.d",
    "yyyy_M_d",
    "yyyyMMdd",
    "d MMM yyyy",
    "d-MMM-yyyy",
    "d/MMM/yyyy",
    "ddMMMyyyy",
    "yyyy-MMM-d",
    "MMM d, yyyy",
    "MMM d yyyy",
    "d MMMM yyyy",
    "MMMM d, yyyy",
    "EEE, d MMM yyyy",
    "EEEE, MMMM d, yyyy",
];
const CLOCKS: [&str; 18] = [
    " H:mm",
    " H:mm:ss",
    " H:mm:ss.SSS",
    " H:mm:ss,SSS",
    " H:mm:ss.SSSSSS",
    " h:mm a",
    " h:mm:ss a",
    ":HH:mm:ss",
    "'T'HH:mm",
    "'T'HH:mm:ss",
    "'T'HHmmss",
    " HHmmss",
    "_HHmmss",
    "-HHmmss",
    "-HH.mm.ss",
    "-HH.mm.ss.SSSSSS",
    "-HH",
    " HH",
];
const ZONES: [&str; 7] = ["", " Z", " XXX", "XX", "XXX", " 'UTC'", " 'GMT'"];
const OTHERS: [&str; 16] = [
    "yyyyMMddHH",
    "yyyyMMddHHmm",
    "yyyyMMddHHmmss",
    "yyyyMMddHHmmssSSS",
    "ddMMyyyy",
    "MMddyyyy",
    "yyyyMM",
    "yyyy-MM",
    "M/yyyy",
    "MMM yyyy",
    "'['d/MMM/yyyy:HH:mm:ss Z']'",
    "EEE MMM d HH:mm:ss yyyy",
    "EEE MMM  d HH:mm:ss yyyy",
    "EEE MMM d HH:mm:ss Z yyyy",
    "EEE MMM d HH:mm:ss 'UTC' yyyy",
    "EEE MMM d HH:mm:ss 'GMT' yyyy",
];
const OPEN_ENDS: [(&str, &str); 2] = [("infinity", "9999-12-31"), ("-infinity", "0001-01-01")];
/// The units of times since 1970: the most digits of such a number today, the function that reads it, and its name.
const EPOCH_UNITS: [(usize, &str, &str); 3] = [
    (10, "timestamp_seconds", "seconds"),
    (13, "timestamp_millis", "milliseconds"),
    (16, "timestamp_micros", "microseconds"),
];
/// Most formats in one column, besides the ISO form.
const MAX_FORMATS: usize = 3;
/// A format is tried on all values only if it reads one of so many.
const PROBES: usize = 24;
/// So many counts of seconds do not all look like dates by chance.
const CONVINCING_KEYS: usize = 8;
const DAY_MICROS: i64 = 86_400_000_000;

static FORMATS: LazyLock<Vec<TimeFormat>> = LazyLock::new(|| {
    let mut all: Vec<String> = DATES.into_iter().chain(OTHERS).map(str::to_owned).collect();
    for date in DATES {
        all.extend(CLOCKS.into_iter().flat_map(|clock| ZONES.map(|zone| format!("{date}{clock}{zone}"))));
    }
    all.iter().map(|text| TimeFormat::of(text).expect("the built-in formats are valid")).collect()
});

/// The forms that a cast reads without a format.
static ISO: LazyLock<Vec<TimeFormat>> = LazyLock::new(|| {
    let mut all = vec!["yyyy-M-d".to_owned()];
    for clock in [" HH:mm:ss", "'T'HH:mm:ss", " HH:mm:ss.SSSSSSSSS", "'T'HH:mm:ss.SSSSSSSSS"] {
        all.extend(["", "X", "XXX"].map(|zone| format!("yyyy-MM-dd{clock}{zone}")));
    }
    all.iter().map(|text| TimeFormat::of(text).expect("the built-in formats are valid")).collect()
});

struct TimeFormat {
    text: String,
    fields: TimePattern,
    /// Expressions read a pattern of only numbers with a stricter parser.
    pieces: Option<Vec<Piece>>,
}

impl TimeFormat {
    fn of(text: &str) -> Option<Self> {
        Some(Self { text: text.to_owned(), fields: text.parse().ok()?, pieces: pattern(text).ok() })
    }

    fn year(&self, value: &str) -> Option<i64> {
        let micros = match &self.pieces {
            Some(pieces) => by_pattern(value, pieces)?,
            None => self.fields.parse(value, TimeLibrary::Spark)?.micros,
        };
        Some(date_parts(micros.div_euclid(DAY_MICROS)).0)
    }

    fn reads(&self, value: &str) -> bool {
        let may_be_any_year = || self.text == "yyyyMMdd" || !is_digits(value);
        self.year(value).is_some_and(|year| is_likely(year) || may_be_any_year())
    }

    fn count(&self, values: &[&str]) -> usize {
        values.iter().filter(|value| self.reads(value)).count()
    }

    /// The same with day and month swapped, if both are numbers that come before the year.
    fn opposite(&self) -> Option<Self> {
        if !self.text.starts_with(['d', 'M']) || self.text.contains("MMM") || !self.fields.has('d') {
            return None;
        }
        let (date, rest) = self.text.split_at(self.text.find('y')?);
        let swap = |letter| match letter {
            'd' => 'M',
            'M' => 'd',
            other => other,
        };
        Self::of(&(date.chars().map(swap).collect::<String>() + rest))
    }

    /// Another meaning of the values that it reads.
    fn doubt(&self, values: &[&str], wanted: &DataType) -> Option<String> {
        let text = &self.text;
        let values: Vec<&str> = values.iter().copied().filter(|value| self.reads(value)).collect();
        if let Some(other) = self.opposite().filter(|other| other.count(&values) == values.len()) {
            let meanings = Ambiguity::DayAndMonth.meanings();
            Some(format!(
                "no day in the sample is above 12, so the format could be {text}, as proposed, or {}: {meanings}",
                other.text
            ))
        } else if text == "yyyyMMdd" && !values.iter().filter_map(|value| self.year(value)).all(is_likely) {
            Some("some years would be before 1900 or after 2099, so the digits may mean something else, such as yyMMddHH".to_owned())
        } else if text == "yyyyMMddHH" && values.len() < CONVINCING_KEYS {
            Some(format!("the digits are read as {text}, and could also be seconds since 1970"))
        } else if text == "yyyyMM" {
            Some("a value like 201203 is read as 1 March 2012, and could also be 3 December 2020".to_owned())
        } else if !self.fields.has('d') {
            Some("the values have no day, and get the first of their month".to_owned())
        } else if (self.fields.has('Z') || self.fields.has('X')) && *wanted != DataType::TimestampTz {
            Some(
                "the times are converted to UTC and lose their offset: 12:00 +0200 becomes 10:00, and not 12:00"
                    .to_owned(),
            )
        } else {
            None
        }
    }
}

/// The year 9999 commonly stands for an open end.
fn is_likely(year: i64) -> bool {
    matches!(year, 1900..=2099 | 9999)
}

/// The first of the formats that read most values.
fn best<'a>(values: &[&str], stated: Option<&'a TimeFormat>) -> Option<&'a TimeFormat> {
    let probes: Vec<&str> = values.iter().copied().step_by(values.len() / PROBES + 1).collect();
    let formats = stated.into_iter().chain(FORMATS.iter()).filter(|format| format.count(&probes) > 0);
    formats.min_by_key(|format| Reverse(format.count(values)))
}

/// A value with a time of day makes the type a timestamp. The open ends that PostgreSQL writes become the last and the first day.
pub(super) fn read(text: &str, values: &[&str], wanted: &DataType, stated: Option<&str>) -> Option<Reading> {
    let is_open_end = |value: &str| OPEN_ENDS.iter().any(|(word, _)| value.eq_ignore_ascii_case(word));
    let finite: Vec<&str> = values.iter().copied().filter(|value| !is_open_end(value)).collect();
    let mut reading = read_finite(text, &finite, wanted, stated)?;
    for (word, day) in OPEN_ENDS {
        if values.iter().any(|value| value.eq_ignore_ascii_case(word)) {
            reading.sql = format!("if(lower({text}) = '{word}', '{day}', {})", reading.sql);
            reading.format = None;
            reading.what += &format!(", or {word}");
            reading.add_doubt(&format!("the rows with {word} are kept as {day}, because Iceberg has no infinite time"));
        }
    }
    Some(reading)
}

fn read_finite(text: &str, values: &[&str], wanted: &DataType, stated: Option<&str>) -> Option<Reading> {
    let stated_format = stated.and_then(TimeFormat::of);
    let (iso, mut misfits): (Vec<&str>, Vec<&str>) =
        values.iter().partition(|value| ISO.iter().any(|format| format.reads(value)));
    let mut formats: Vec<&TimeFormat> = Vec::new();
    let mut is_contested = false;
    while formats.len() < MAX_FORMATS
        && !is_contested
        && let Some(format) = best(&misfits, stated_format.as_ref())
    {
        misfits.retain(|value| !format.reads(value));
        is_contested = format.opposite().is_some_and(|other| other.count(&misfits) > 0);
        formats.push(format);
    }
    let with_time = if *wanted == DataType::Date { &DataType::Timestamp } else { wanted };
    if misfits.len() * 2 > values.len()
        && let Some(reading) = since_1970(text, values, with_time)
    {
        return Some(reading);
    }
    if misfits.len() == values.len() {
        return None;
    }

    let has_clock = formats.iter().any(|format| format.fields.has('H') || format.fields.has('h'));
    let has_time = has_clock || iso.iter().any(|value| value.contains(':'));
    let data_type = if has_time { with_time } else { wanted };
    let names: Vec<&str> = formats.iter().map(|format| format.text.as_str()).collect();
    let kind = if has_time { "times" } else { "dates" };
    let what = if names.is_empty() { kind.to_owned() } else { format!("{kind} in the format {}", names.join(" or ")) };
    let replaced = stated.filter(|stated| !names.contains(stated));
    let replaced =
        replaced.map(|format| format!("the policy states the format {format}, and values in it may be read otherwise"));
    formats.retain(|format| is_contested || Some(format.text.as_str()) != stated);
    Some(Reading {
        format: (names.len() <= 1 && names.iter().all(|name| Some(*name) == stated || !name.starts_with('E')))
            .then(|| names.concat()),
        doubt: replaced.or_else(|| formats.iter().find_map(|format| format.doubt(values, wanted))),
        ambiguity: formats.iter().any(|format| format.opposite().is_some()).then_some(Ambiguity::DayAndMonth),
        is_contested,
        could_be_numbers: names.last().is_some_and(|format| format.ends_with("yyyyMM")),
        ..Reading::new(in_iso_form(text, &names, data_type), data_type.clone(), what, &misfits)
    })
}

fn in_iso_form(text: &str, formats: &[&str], data_type: &DataType) -> String {
    if formats.is_empty() {
        return text.to_owned();
    }
    let parse = if *data_type == DataType::Date { "to_date" } else { "to_timestamp" };
    let arguments = |format: &str| match format.split_once(' ') {
        // Spark, which runs a plan's script, parses no weekdays.
        Some((first, rest)) if first.starts_with('E') => {
            format!("regexp_replace({text}, '^[A-Za-z]+,? ', ''), {}", quote_text(rest))
        }
        _ => format!("{text}, {}", quote_text(format)),
    };
    let parsed = formats.iter().map(|format| format!("cast({parse}({}) as string)", arguments(format))).join(", ");
    format!("coalesce({parsed}, {text})")
}

/// The count of its digits tells the unit of each number, so a column may have several units.
fn since_1970(text: &str, values: &[&str], data_type: &DataType) -> Option<Reading> {
    let mut misfits = values.to_vec();
    let mut sql = text.to_owned();
    let mut units = Vec::new();
    let mut meanings = Vec::new();
    for (most, function, unit) in EPOCH_UNITS {
        let least = most - 1;
        let unread = misfits.len();
        misfits.retain(|value| !(is_digits(value) && (least..=most).contains(&value.len())));
        if misfits.len() < unread {
            let time = format!("cast({function}(cast({text} as bigint)) as string)");
            sql = format!("if({text} rlike '^[0-9]{{{least},{most}}}$', {time}, {sql})");
            units.push(unit);
            meanings.push(format!("those of {least} or {most} digits as {unit}"));
        }
    }
    let doubt = match units.as_slice() {
        [unit] => format!("the numbers are taken for {unit} since 1970, in UTC"),
        _ => format!("the numbers are taken for times since 1970, in UTC, and are kept: {}", meanings.join(", and ")),
    };
    (misfits.len() * 2 < values.len()).then(|| Reading {
        doubt: Some(doubt),
        could_be_numbers: true,
        ..Reading::new(sql, data_type.clone(), format!("{} since 1970", units.join(" or ")), &misfits)
    })
}
