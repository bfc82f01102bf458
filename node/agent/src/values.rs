//! Finds out from sample values what a column of strings holds: dates in some format, or numbers in some notation.

use chrono::{Datelike, NaiveDate, NaiveDateTime};
use skein_protocol::expr::{quote_identifier, quote_text};
use skein_protocol::inspection::SourceColumn;
use skein_protocol::policy::{CastColumn, PolicyEdit};
use skein_protocol::types::DataType;

use crate::ambiguity::{Ambiguity, Clue};

/// Patterns as a policy writes them, and as chrono does. The first is the ISO form, which needs no format.
const DATES: [(&str, &str); 12] = [
    ("yyyy-M-d", "%Y-%m-%d"),
    ("d/M/yyyy", "%d/%m/%Y"),
    ("M/d/yyyy", "%m/%d/%Y"),
    ("d.M.yyyy", "%d.%m.%Y"),
    ("d-M-yyyy", "%d-%m-%Y"),
    ("M-d-yyyy", "%m-%d-%Y"),
    ("yyyy/M/d", "%Y/%m/%d"),
    ("yyyy.M.d", "%Y.%m.%d"),
    ("yyyyMMdd", "%Y%m%d"),
    ("d MMM yyyy", "%d %b %Y"),
    ("d-MMM-yyyy", "%d-%b-%Y"),
    ("MMM d, yyyy", "%b %d, %Y"),
];
const TIMES: [(&str, &str); 5] = [
    ("", ""),
    (" H:mm", " %H:%M"),
    (" H:mm:ss", " %H:%M:%S"),
    (" h:mm a", " %I:%M %p"),
    (" h:mm:ss a", " %I:%M:%S %p"),
];
/// What people write for a missing value, in lower case.
const MARKERS: [&str; 11] = ["", "-", "--", "?", "n/a", "na", "null", "none", "nil", "unknown", "0000-00-00"];
const CURRENCIES: [char; 4] = ['$', '€', '£', '¥'];

pub(crate) fn same_name(one: &str, other: &str) -> bool {
    one.to_lowercase() == other.to_lowercase()
}

pub(crate) fn find<'a>(columns: &'a [SourceColumn], name: &str) -> Option<&'a SourceColumn> {
    columns.iter().find(|column| same_name(&column.name, name))
}

pub(crate) fn is_string(data_type: &DataType) -> bool {
    matches!(data_type, DataType::String | DataType::Char { .. } | DataType::Varchar { .. })
}

pub(crate) fn is_time(data_type: &DataType) -> bool {
    matches!(data_type, DataType::Date | DataType::Timestamp | DataType::TimestampTz)
}

/// `name`, or with a number behind it if a column has that name.
pub(crate) fn free_name(columns: &[SourceColumn], name: &str) -> String {
    let numbered = (2..).map(|number| format!("{name}_{number}"));
    std::iter::once(name.to_owned()).chain(numbered).find(|name| find(columns, name).is_none()).unwrap_or_default()
}

/// A column in SQL, in backticks only where it needs them.
pub(crate) fn in_sql(column: &str) -> String {
    let expression = skein_protocol::expr::Expression::parse(column, skein_protocol::expr::Kind::Row);
    let is_plain = column.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
        && expression.is_ok_and(|one| one.columns().len() == 1);
    if is_plain { column.to_owned() } else { quote_identifier(column) }
}

/// A way to read a column's values as a type.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Reading {
    pub(crate) edit: PolicyEdit,
    /// How many of the values it reads.
    pub(crate) fitting: usize,
    /// Completes "the values are …".
    pub(crate) what: String,
    pub(crate) doubt: Option<String>,
    /// Present if other rows could mean something else by the same notation.
    pub(crate) ambiguity: Option<Ambiguity>,
    /// Whether some values become null.
    pub(crate) has_markers: bool,
}

/// The values without padding and markers, and the SQL that makes them so.
struct Cleaned<'a> {
    values: Vec<&'a str>,
    markers: Vec<&'a str>,
    sql: String,
    is_changed: bool,
}

fn clean<'a>(column: &SourceColumn, values: &[&'a str]) -> Cleaned<'a> {
    let is_padded = values.iter().any(|value| value.trim_matches(' ') != *value);
    let (mut markers, values): (Vec<&str>, Vec<&str>) = values
        .iter()
        .map(|value| value.trim_matches(' '))
        .partition(|value| MARKERS.contains(&value.to_lowercase().as_str()));
    markers.sort_unstable();
    markers.dedup();
    let name = in_sql(&column.name);
    let text = if is_string(&column.data_type) { name } else { format!("cast({name} as string)") };
    let trimmed = if is_padded { format!("trim({text})") } else { text };
    let sql = markers.iter().fold(trimmed, |sql, marker| format!("nullif({sql}, {})", quote_text(marker)));
    Cleaned { is_changed: is_padded || !markers.is_empty(), values, markers, sql }
}

impl Cleaned<'_> {
    fn reading(&self, edit: PolicyEdit, fitting: usize, what: &str, doubt: Option<String>) -> Reading {
        let markers: Vec<String> = self.markers.iter().map(|marker| format!("{marker:?}")).collect();
        let what = if markers.is_empty() {
            what.to_owned()
        } else {
            format!("{what}, with {} for a missing value", markers.join(" or "))
        };
        Reading {
            edit,
            fitting: fitting + self.markers.len(),
            what,
            doubt,
            ambiguity: None,
            has_markers: !markers.is_empty(),
        }
    }
}

fn is_in_format(value: &str, date: &str, time: &str) -> bool {
    let day = match time {
        "" => NaiveDate::parse_from_str(value, date),
        _ => NaiveDateTime::parse_from_str(value, &format!("{date}{time}")).map(|moment| moment.date()),
    };
    // The century of a year with two digits is a guess.
    day.is_ok_and(|day| (1000..=9999).contains(&day.year()))
        && (date != "%Y%m%d" || value.split(' ').next().is_some_and(|day| day.len() == 8))
}

/// The format that reads most values as dates or times. A value with a time of day makes the type a timestamp.
pub(crate) fn as_time(column: &SourceColumn, values: &[&str], wanted: &DataType) -> Option<Reading> {
    let cleaned = clean(column, values);
    let formats = DATES.iter().flat_map(|date| TIMES.iter().map(move |time| (date, time)));
    let is_iso = |value: &&str| is_in_format(value, DATES[0].1, "") || is_in_format(value, DATES[0].1, " %H:%M:%S%.f");
    let (iso, others): (Vec<&str>, Vec<&str>) = cleaned.values.iter().copied().partition(is_iso);
    let fitting = |date: &str, time: &str| others.iter().filter(|value| is_in_format(value, date, time)).count();
    let mut counts: Vec<(String, usize)> =
        formats.map(|(date, time)| (format!("{}{}", date.0, time.0), fitting(date.1, time.1))).collect();
    counts.retain(|(_, count)| *count > 0);
    counts.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    let (format, count) = counts.first().cloned().unwrap_or_default();
    if count == 0 && iso.is_empty() {
        return as_epoch(column, &cleaned, wanted);
    }
    let doubt = counts.get(1).map(|(other, tie)| match *tie == count {
        true => format!("no day in the sample is above 12, so the format could as well be {other}"),
        false => format!("some values fit {other}"),
    });
    // A rival that reads only values which the best one reads too is ruled out by the others.
    let doubt = doubt.filter(|_| counts[1].1 == count || count < others.len());
    let doubt = doubt.or_else(|| doubt_of_years(&format, &others));
    let ambiguity = (format.starts_with(['d', 'M']) && !format.contains("MMM")).then_some(Ambiguity::DayAndMonth);
    let has_time = format.contains(':') || iso.iter().any(|value| value.contains(':'));
    let data_type = if has_time && *wanted == DataType::Date { DataType::Timestamp } else { wanted.clone() };
    let kind = if has_time { "times" } else { "dates" };
    let what = if format.is_empty() { kind.to_owned() } else { format!("{kind} in the format {format}") };
    let sql = if format.is_empty() {
        cleaned.sql.clone()
    } else {
        CastColumn::in_iso_form(&cleaned.sql, &format, &data_type)
    };
    let (column, data_type) = (column.name.clone(), data_type.to_string());
    let edit = if cleaned.is_changed {
        PolicyEdit::Compute { column, sql, data_type }
    } else {
        PolicyEdit::Cast { column, data_type, format }
    };
    Some(Reading { ambiguity, ..cleaned.reading(edit, count + iso.len(), &what, doubt) })
}

/// Eight digits can also be a key, or `yyMMddHH`. The year 9999 commonly stands for an open end.
fn doubt_of_years(format: &str, values: &[&str]) -> Option<String> {
    let is_likely = |value: &&str| ["19", "20", "9999"].iter().any(|century| value.starts_with(century));
    (format.starts_with("yyyyMMdd") && !values.iter().all(is_likely))
        .then(|| "some years would be before 1900 or after 2099, so the digits may mean something else".to_owned())
}

fn as_epoch(column: &SourceColumn, cleaned: &Cleaned<'_>, wanted: &DataType) -> Option<Reading> {
    let have = |digits: usize| {
        cleaned.values.iter().all(|value| value.len() == digits && value.bytes().all(|byte| byte.is_ascii_digit()))
    };
    let (_, function, unit) = [(10, "timestamp_seconds", "seconds"), (13, "timestamp_millis", "milliseconds")]
        .into_iter()
        .find(|(digits, ..)| have(*digits))?;
    cleaned.values.first()?;
    let sql = format!("coalesce(cast({function}(cast({0} as bigint)) as string), {0})", cleaned.sql);
    let data_type = if *wanted == DataType::Date { &DataType::Timestamp } else { wanted }.to_string();
    let doubt = format!("the numbers are taken for {unit} since 1970, in UTC");
    let edit = PolicyEdit::Compute { column: column.name.clone(), sql, data_type };
    Some(cleaned.reading(edit, cleaned.values.len(), &format!("{unit} since 1970"), Some(doubt)))
}

/// The digits of a number before and after its point, if it has this separator of thousands and this point.
fn digits(value: &str, thousands: Option<char>, point: char) -> Option<(String, usize)> {
    let unsigned = value.strip_prefix(['-', '+']).unwrap_or(value);
    let (whole, fraction) = unsigned.split_once(point).unwrap_or((unsigned, "0"));
    let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    let groups: Vec<&str> = whole.split(|c| Some(c) == thousands).collect();
    let is_grouped = groups.len() == 1 || groups[0].len() <= 3 && groups[1..].iter().all(|group| group.len() == 3);
    let scale = if unsigned.contains(point) { fraction.len() } else { 0 };
    (is_grouped && is_digits(fraction) && groups.iter().all(|group| is_digits(group))).then(|| (groups.concat(), scale))
}

/// The notation that reads most values as numbers, with `wanted` or a wider type that holds them all.
pub(crate) fn as_number(column: &SourceColumn, values: &[&str], wanted: &DataType) -> Option<Reading> {
    let cleaned = clean(column, values);
    let currency = CURRENCIES.into_iter().find(|sign| cleaned.values.iter().any(|value| value.contains(*sign)));
    let bare = |value: &&str| {
        currency.map_or_else(|| (*value).to_owned(), |sign| value.replace(sign, "").trim_matches(' ').to_owned())
    };
    let bare: Vec<String> = cleaned.values.iter().map(bare).collect();
    let read = |(thousands, point): (Option<char>, char)| {
        (thousands, point, bare.iter().filter_map(|value| digits(value, thousands, point)).collect::<Vec<_>>())
    };
    let mut all = [(None, '.'), (Some(','), '.'), (None, ','), (Some('.'), ',')].map(read);
    all.sort_by_key(|(.., numbers)| std::cmp::Reverse(numbers.len()));
    let [(thousands, point, numbers), ..] = all;
    let data_type = holding(&numbers, wanted)?.to_string();
    let mut sql = currency.map_or(cleaned.sql.clone(), |sign| format!("trim(replace({}, '{sign}', ''))", cleaned.sql));
    let mut traits: Vec<String> = currency.map(|sign| format!("the sign {sign}")).into_iter().collect();
    if let Some(separator) = thousands {
        // Only a separator between groups of three goes, so that a number in another notation is refused and not misread.
        sql = format!("regexp_replace({sql}, '[{separator}]([0-9]{{3}})(\\\\b)', '$1')");
        traits.push(format!("{separator:?} between thousands"));
    }
    if point == ',' {
        sql = format!("translate({sql}, ',.', '.,')");
        traits.push("a decimal comma".to_owned());
    }
    let what = if traits.is_empty() {
        format!("numbers that {data_type} holds")
    } else {
        format!("numbers with {}", traits.join(" and "))
    };
    // In a column that should have integers, one such value is enough, whatever the others show.
    let has_two_meanings = match wanted {
        DataType::Int | DataType::BigInt if thousands.is_none() => {
            cleaned.values.iter().any(|value| Ambiguity::Separator.clue(value) == Clue::TwoMeanings)
        }
        _ if thousands.is_some() => bare.iter().all(|value| value.matches([',', '.']).count() <= 1),
        _ => Ambiguity::Separator.of_all(&cleaned.values) == Clue::TwoMeanings,
    };
    let doubt = has_two_meanings.then(|| match thousands {
        Some(_) => "the separator of thousands could also be a decimal point".to_owned(),
        None => {
            format!("{point:?} before three digits is taken for a decimal point, and could also separate thousands")
        }
    });
    let (column, is_plain) = (column.name.clone(), traits.is_empty() && !cleaned.is_changed);
    let edit = if is_plain {
        PolicyEdit::Cast { column, data_type, format: String::new() }
    } else {
        PolicyEdit::Compute { column, sql, data_type }
    };
    let ambiguity = bare.iter().any(|value| value.contains([',', '.'])).then_some(Ambiguity::Separator);
    Some(Reading { ambiguity, ..cleaned.reading(edit, numbers.len(), &what, doubt) })
}

/// `wanted` if it holds these numbers, or else a wider type with room to spare.
fn holding(numbers: &[(String, usize)], wanted: &DataType) -> Option<DataType> {
    let whole = numbers.iter().map(|(whole, _)| whole.trim_start_matches('0').len()).max()?;
    let scale = numbers.iter().map(|(_, scale)| *scale).max()?;
    let (had_whole, had_scale) = match wanted {
        DataType::Float | DataType::Double => return Some(wanted.clone()),
        DataType::Decimal { precision, scale } => (usize::from(precision - scale), usize::from(*scale)),
        DataType::Int if scale == 0 && numbers.iter().all(|(whole, _)| whole.parse::<i32>().is_ok()) => {
            return Some(DataType::Int);
        }
        _ if scale == 0 && numbers.iter().all(|(whole, _)| whole.parse::<i64>().is_ok()) => {
            return Some(DataType::BigInt);
        }
        _ => (0, 0),
    };
    if whole <= had_whole && scale <= had_scale {
        return Some(wanted.clone());
    }
    let (whole, scale) = (whole.max(had_whole), scale.max(had_scale));
    let precision = [18, 38].into_iter().find(|precision| whole + scale <= usize::from(*precision))?;
    Some(DataType::Decimal { precision, scale: u8::try_from(scale).ok()? })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn column() -> SourceColumn {
        SourceColumn { name: "x".to_owned(), data_type: DataType::String, partition: false }
    }

    #[test]
    fn a_day_above_twelve_decides_the_format_and_without_one_there_is_a_doubt() {
        let read = |values: &[&str]| {
            as_time(&column(), values, &DataType::Date).map(|one| (one.edit.to_string(), one.doubt.is_some()))
        };
        assert_eq!(
            read(&["01/02/2024", "13/02/2024"]),
            Some(("read x as a date in the format d/M/yyyy".to_owned(), false))
        );
        assert_eq!(
            read(&["01/02/2024", "02/13/2024"]),
            Some(("read x as a date in the format M/d/yyyy".to_owned(), false))
        );
        assert!(read(&["01/02/2024", "03/04/2024"]).unwrap().1);
        assert!(read(&["13/02/2024", "14/02/2024", "02/15/2024", "01/02/2024"]).unwrap().1);
        assert_eq!(read(&["01/02/24"]), None);
    }

    #[test]
    fn a_number_gets_the_wanted_type_or_a_wider_one() {
        let read = |values: &[&str]| as_number(&column(), values, &DataType::Int).unwrap().edit.to_string();
        assert_eq!(read(&["1", "-7"]), "cast x to int");
        assert_eq!(read(&["1", "3000000000"]), "cast x to bigint");
        assert_eq!(read(&["1", "2.125"]), "cast x to decimal(18,3)");
    }

    #[test]
    fn a_separator_before_three_digits_is_a_doubt_unless_other_values_explain_it() {
        let money = DataType::Decimal { precision: 9, scale: 2 };
        for (values, wanted, has_doubt) in [
            (["959", "1.147"], &DataType::Int, true),
            (["959", "-1,147"], &DataType::Int, true),
            (["2.5", "1.147"], &DataType::Int, true),
            (["959", "1.147"], &money, true),
            (["2.5", "1.147"], &money, false),
            (["0.147", "1234.147"], &DataType::Int, false),
            (["1.147", "1.147.000"], &DataType::Int, false),
        ] {
            assert_eq!(as_number(&column(), &values, wanted).unwrap().doubt.is_some(), has_doubt, "{values:?}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(38), ..ProptestConfig::default() })]

        #[test]
        fn any_strings_are_read_without_a_panic(values in prop::collection::vec("[-+0-9.,/: €aP]{0,24}", 0..6)) {
            let values: Vec<&str> = values.iter().map(String::as_str).collect();
            for reading in [as_time(&column(), &values, &DataType::Date), as_number(&column(), &values, &DataType::Int)].into_iter().flatten() {
                prop_assert!(reading.fitting <= values.len());
            }
        }
    }
}
