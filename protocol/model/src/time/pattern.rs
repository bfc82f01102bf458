//! Java's patterns of dates and times (`dd/MM/yyyy HH:mm`), as table properties have them: reading and writing.

use std::fmt::Write as _;
use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::civil::{date_parts, days_of, is_date, month_length};

const MONTHS: [&str; 12] = [
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];
/// From Thursday, the weekday of 1970-01-01.
const WEEKDAYS: [&str; 7] = ["Thursday", "Friday", "Saturday", "Sunday", "Monday", "Tuesday", "Wednesday"];
const DAY_SECONDS: i64 = 86_400;

/// A pattern whose letters are all supported.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema, derive_more::Display)]
#[serde(try_from = "String", into = "String")]
#[schemars(with = "String")]
#[display("{text}")]
pub struct TimePattern {
    text: String,
    parts: Vec<PatternPart>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PatternPart {
    Literal(char),
    /// A letter and how often it is repeated.
    Field(char, usize),
}

/// Which of Java's two libraries reads a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TimeLibrary {
    /// Joda-Time (Hive 2 and 3): fields may have fewer digits than letters, and case does not count.
    Joda,
    /// `java.time` (Hive 4): fields have their width, and a day past the end of its month is the month's last.
    JavaTime,
    /// `java.time` as Spark uses it: case does not count, a fraction may be shorter, and the day must exist.
    Spark,
}

/// A time that was read by a pattern.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ParsedTime {
    /// The wall clock in the text, in microseconds since 1970.
    pub micros: i64,
    /// Seconds ahead of UTC, if the text says.
    pub offset: Option<i64>,
}

impl TimePattern {
    /// Splits a pattern whose fields, as a letter and its count, `is_supported` accepts.
    fn of(text: &str, is_supported: fn(char, usize) -> bool) -> Result<Self, String> {
        let (mut parts, mut quoted, mut rest) = (Vec::new(), false, text.chars().peekable());
        while let Some(letter) = rest.next() {
            if letter == '\'' && rest.next_if_eq(&'\'').is_none() {
                quoted = !quoted;
            } else if quoted || !(letter.is_ascii_alphabetic() || "[]{}#".contains(letter)) {
                parts.push(PatternPart::Literal(letter));
            } else {
                let count = 1 + std::iter::from_fn(|| rest.next_if_eq(&letter)).count();
                if !is_supported(letter, count) {
                    return Err(format!("{} in {text:?} is not supported", letter.to_string().repeat(count)));
                }
                parts.push(PatternPart::Field(letter, count));
            }
        }
        if quoted {
            return Err(format!("a quote in {text:?} is not closed"));
        }
        Ok(Self { text: text.to_owned(), parts })
    }

    /// A pattern that every version of Hive and Spark writes alike. It may lack the year.
    ///
    /// # Errors
    /// Names the first field that is not supported.
    pub fn for_writing(text: &str) -> Result<Self, String> {
        Self::of(text, |letter, count| {
            matches!(
                (letter, count),
                ('y', 2 | 4) | ('M' | 'E', 1..=4) | ('d' | 'H' | 'h' | 'm' | 's', 1..=2) | ('S', 3) | ('a', 1)
            )
        })
    }
}

impl FromStr for TimePattern {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        // The century of a year with two digits depends on the library and on the day of reading.
        let pattern = Self::of(text, |letter, count| {
            matches!(
                (letter, count),
                ('y' | 'u', 4)
                    | ('M' | 'E', 1..=4)
                    | ('d' | 'H' | 'h' | 'm' | 's', 1..=2)
                    | ('S', 1..=9)
                    | ('a', 1)
                    | ('Z', 1..=2)
                    | ('X', 1..=3)
            )
        })?;
        if !(pattern.has('y') || pattern.has('u')) || pattern.has('h') != pattern.has('a') {
            return Err(format!("{text:?} lacks the year, or has only one of h and a"));
        }
        Ok(pattern)
    }
}

impl TryFrom<String> for TimePattern {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<TimePattern> for String {
    fn from(pattern: TimePattern) -> Self {
        pattern.text
    }
}

impl TimePattern {
    /// Whether it has a field of this letter.
    #[must_use]
    pub fn has(&self, letter: char) -> bool {
        self.parts.iter().any(|part| matches!(part, PatternPart::Field(own, _) if *own == letter))
    }

    /// Reads fields until one does not fit.
    fn read(&self, input: &mut PatternInput<'_>, time: &mut TimeFields) -> Option<()> {
        for part in &self.parts {
            match *part {
                PatternPart::Literal(character) => input.literal(character.encode_utf8(&mut [0; 4]))?,
                PatternPart::Field('y' | 'u', count) => time.year = input.number(count, 4)?,
                PatternPart::Field('M', count @ 3..) => time.month = input.name(&MONTHS, count)? + 1,
                PatternPart::Field('M', count) => time.month = input.number(count, 2)?,
                PatternPart::Field('E', count) => time.weekday = Some(input.name(&WEEKDAYS, count)?),
                PatternPart::Field('d', count) => time.day = input.number(count, 2)?,
                PatternPart::Field('H', count) => time.hour = input.number(count, 2)?,
                PatternPart::Field('h', count) => {
                    time.hour = input.number(count, 2).filter(|hour| (1..=12).contains(hour))? % 12;
                }
                PatternPart::Field('a', _) => time.afternoon = 12 * input.name(&["AM", "PM"], 4)?,
                PatternPart::Field('m', count) => time.minute = input.number(count, 2)?,
                PatternPart::Field('s', count) => time.second = input.number(count, 2)?,
                PatternPart::Field('S', count) => time.nanos = input.fraction(count)?,
                PatternPart::Field(letter, count) => time.offset = Some(input.offset(letter, count)?),
            }
        }
        Some(())
    }

    /// Whether `text` begins with a month, day or hour that does not exist. Joda-Time throws at it even if the rest does not fit.
    #[must_use]
    pub fn begins_out_of_range(&self, text: &str) -> bool {
        let mut time = TimeFields::EPOCH;
        self.read(&mut PatternInput { rest: text, library: TimeLibrary::Joda }, &mut time);
        let TimeFields { year, month, day, hour, .. } = time;
        !(is_date(year, month, day) && hour < 24)
    }

    /// The time in `text`, if all of it fits the pattern. Fields that the pattern lacks are those of 1970-01-01 00:00.
    #[must_use]
    pub fn parse(&self, text: &str, library: TimeLibrary) -> Option<ParsedTime> {
        let (mut input, mut time) = (PatternInput { rest: text, library }, TimeFields::EPOCH);
        self.read(&mut input, &mut time)?;
        let TimeFields { year, month, day, hour, minute, second, nanos, afternoon, offset, weekday } = time;
        let is_midnight = library == TimeLibrary::JavaTime && (hour, minute, second, nanos) == (24, 0, 0, 0);
        let is_clock = (hour < 24 || is_midnight) && minute < 60 && second < 60;
        if !(input.rest.is_empty() && is_clock && (1..=12).contains(&month) && (1..=31).contains(&day)) {
            return None;
        }
        let last = days_of(year, month, month_length(year, month));
        let days = days_of(year, month, 1) + day - 1;
        if (days > last && library != TimeLibrary::JavaTime)
            || weekday.is_some_and(|weekday| days.rem_euclid(7) != weekday)
        {
            return None;
        }
        let seconds = days.min(last) * DAY_SECONDS + (hour + afternoon) * 3_600 + minute * 60 + second;
        Some(ParsedTime { micros: seconds * 1_000_000 + nanos / 1_000, offset })
    }

    /// The text of a time in UTC, given in seconds since 1970.
    #[must_use]
    pub fn format(&self, seconds: i64) -> String {
        self.format_with_millis(seconds, 0)
    }

    /// The same with the milliseconds that `SSS` shows.
    #[must_use]
    pub fn format_with_millis(&self, seconds: i64, millis: i64) -> String {
        let (days, clock) = (seconds.div_euclid(DAY_SECONDS), seconds.rem_euclid(DAY_SECONDS));
        let (year, month, day) = date_parts(days);
        let name = |names: &[&'static str], index: i64, count: usize| {
            let name = names[usize::try_from(index).expect("months and weekdays are not negative")];
            if count == 4 { name } else { &name[..3] }
        };
        let mut text = String::new();
        for part in &self.parts {
            let written = match *part {
                PatternPart::Literal(character) => text.write_char(character),
                PatternPart::Field('M', count @ 3..) => text.write_str(name(&MONTHS, month - 1, count)),
                PatternPart::Field('E', count) => text.write_str(name(&WEEKDAYS, days.rem_euclid(7), count)),
                PatternPart::Field('a', _) => text.write_str(if clock < DAY_SECONDS / 2 { "AM" } else { "PM" }),
                PatternPart::Field('X', _) => text.write_char('Z'),
                PatternPart::Field('Z', _) => text.write_str("+0000"),
                PatternPart::Field(letter, count) => {
                    let number = match letter {
                        'y' if count == 2 => year.rem_euclid(100),
                        'y' | 'u' => year,
                        'M' => month,
                        'd' => day,
                        'H' => clock / 3_600,
                        'h' => (clock / 3_600 + 11) % 12 + 1,
                        'm' => clock / 60 % 60,
                        's' => clock % 60,
                        _ => millis,
                    };
                    write!(text, "{number:0count$}")
                }
            };
            written.expect("a string takes any text");
        }
        text
    }
}

/// The numbers in a text, unchecked.
struct TimeFields {
    year: i64,
    month: i64,
    day: i64,
    hour: i64,
    minute: i64,
    second: i64,
    nanos: i64,
    /// 12 for PM.
    afternoon: i64,
    offset: Option<i64>,
    weekday: Option<i64>,
}

impl TimeFields {
    const EPOCH: Self = Self {
        year: 1970,
        month: 1,
        day: 1,
        hour: 0,
        minute: 0,
        second: 0,
        nanos: 0,
        afternoon: 0,
        offset: None,
        weekday: None,
    };
}

/// The part of a text that is still to be read.
struct PatternInput<'a> {
    rest: &'a str,
    library: TimeLibrary,
}

impl PatternInput<'_> {
    fn literal(&mut self, wanted: &str) -> Option<()> {
        let (found, rest) = self.rest.split_at_checked(wanted.len())?;
        let is_same = found == wanted || (self.library != TimeLibrary::JavaTime && found.eq_ignore_ascii_case(wanted));
        is_same.then(|| self.rest = rest)
    }

    /// The digits and how many there are.
    fn digits(&mut self, least: usize, most: usize) -> Option<(i64, usize)> {
        let length = self.rest.bytes().take(most).take_while(u8::is_ascii_digit).count();
        let (digits, rest) = self.rest.split_at(length);
        self.rest = rest;
        Some((digits.parse().ok().filter(|_| length >= least)?, length))
    }

    fn number(&mut self, count: usize, most: usize) -> Option<i64> {
        Some(self.digits(if self.library == TimeLibrary::Joda { 1 } else { count }, most)?.0)
    }

    fn fraction(&mut self, count: usize) -> Option<i64> {
        let (digits, length) = self.digits(if self.library == TimeLibrary::JavaTime { count } else { 1 }, count)?;
        Some(digits * 10_i64.pow(u32::try_from(9 - length).ok()?))
    }

    /// The position of the name that comes next. Four letters stand for whole names.
    fn name(&mut self, names: &[&str], count: usize) -> Option<i64> {
        let any = self.library == TimeLibrary::Joda;
        (0..).zip(names).find_map(|(index, name)| {
            let is_whole = (any || count == 4) && self.literal(name).is_some();
            (is_whole || ((any || count < 4) && self.literal(name.get(..3)?).is_some())).then_some(index)
        })
    }

    fn offset(&mut self, letter: char, count: usize) -> Option<i64> {
        let any = self.library == TimeLibrary::Joda;
        if (any || letter == 'X') && self.literal("Z").is_some() {
            return Some(0);
        }
        let sign = self.literal("+").map(|()| 1).or_else(|| self.literal("-").map(|()| -1))?;
        let hours = self.digits(2, 2)?.0;
        let has_colon = (any || count == 3) && self.literal(":").is_some();
        let may_end = !has_colon && (any || (letter, count) == ('X', 1));
        let minutes =
            if may_end && !self.rest.starts_with(|c: char| c.is_ascii_digit()) { 0 } else { self.digits(2, 2)?.0 };
        (hours < 24 && minutes < 60 && (has_colon || count < 3)).then_some(sign * (hours * 3_600 + minutes * 60))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Random;

    const LIBRARIES: [TimeLibrary; 3] = [TimeLibrary::Joda, TimeLibrary::JavaTime, TimeLibrary::Spark];

    fn seconds(pattern: &str, text: &str, library: TimeLibrary) -> Option<i64> {
        let time = pattern.parse::<TimePattern>().unwrap().parse(text, library)?;
        Some(time.micros / 1_000_000 - time.offset.unwrap_or(0))
    }

    #[test]
    fn a_time_that_a_pattern_writes_is_read_back_and_no_change_of_its_text_panics() {
        let patterns =
            ["dd/MM/yyyy HH:mm:ss", "yyyyMMddHHmmss", "EEE, d MMM yyyy h:mm:ss a Z", "yyyy-MM-dd'T'HH:mm:ss.SSSXXX"];
        for seed in 0..4_000 {
            let mut random = Random(seed);
            let (pattern, library) = (*random.pick(&patterns.each_ref()), *random.pick(&LIBRARIES.each_ref()));
            let time = (random.bits() % 200_000_000_000).cast_signed() - 30_000_000_000;
            let mut text = pattern.parse::<TimePattern>().unwrap().format(time);
            assert_eq!(seconds(pattern, &text, library), Some(time), "{text} as {pattern}");
            text.insert(random.place(text.len()), *random.pick(&[&'é', &'9', &'-', &':']));
            seconds(pattern, &text, library);
        }
    }

    #[test]
    fn the_libraries_differ_in_short_fields_and_in_days_that_do_not_exist() {
        let read = |text| LIBRARIES.map(|library| seconds("dd/MM/yyyy", text, library).map(|time| time / DAY_SECONDS));
        assert_eq!(read("2/1/1970"), [Some(1), None, None]);
        assert_eq!(read("30/02/1970"), [None, Some(58), None]);
    }

    #[test]
    fn letters_that_are_not_supported_are_named() {
        assert_eq!("dd.MM.yy".parse::<TimePattern>().unwrap_err(), "yy in \"dd.MM.yy\" is not supported");
        assert!("yyyy 'T".parse::<TimePattern>().is_err() && "HH:mm".parse::<TimePattern>().is_err());
    }
}
