//! Calls of functions: what they take, and the operation that they are.

use skein_model::types::DataType;

use super::arithmetic::{number, rounded};
use super::casts::{as_text, as_time, as_whole, cast, folded};
use super::compare::{Family, alternatives, case, comparable, compare, family, ordered};
use super::pattern::Pattern;
use super::term::{Constant, Form, Operation, Term, TimePart};
use super::{Objection, Typed, times};
use crate::functions::MEAN;

pub(super) fn wrong(name: &str, what: impl std::fmt::Display, next: &str) -> Objection {
    Objection::new(format!("{name}: {what}"), next)
}

/// The function `name` of these arguments; their number has been checked.
pub(super) fn call(name: &str, mut arguments: Vec<Term>) -> Typed {
    let last = if arguments.len() > 1 { arguments.pop() } else { None };
    let Some(first) = arguments.first().cloned() else {
        return Err(wrong(name, "it has no argument", "give it one"));
    };
    match (name, last) {
        ("lower" | "upper" | "initcap" | "reverse", None) => {
            let operation = match name {
                "lower" => Operation::Lower,
                "upper" => Operation::Upper,
                "initcap" => Operation::InitCap,
                _ => Operation::Reverse,
            };
            texts(operation, vec![first])
        }
        ("trim" | "ltrim" | "rtrim", characters) => {
            let operation = Operation::Trim { start: name != "rtrim", end: name != "ltrim" };
            texts(operation, std::iter::once(first).chain(characters).collect())
        }
        ("concat", last) => texts(Operation::Concat, arguments.into_iter().chain(last).collect()),
        ("replace" | "translate" | "concat_ws", Some(last)) => {
            arguments.push(last);
            texts(
                match name {
                    "replace" => Operation::Replace,
                    "translate" => Operation::Translate,
                    _ => Operation::ConcatWithSeparator,
                },
                arguments,
            )
        }
        ("substr" | "left" | "right" | "split_part", Some(last)) => {
            arguments.push(last);
            places(name, arguments)
        }
        ("length", None) if first.data_type == DataType::Binary => {
            Ok(Term::call(DataType::Int, Operation::Length, vec![first]))
        }
        ("length", None) => Ok(Term::call(DataType::Int, Operation::Length, vec![as_text(first)?])),
        ("octet_length", None) if first.data_type == DataType::Binary => {
            Ok(Term::call(DataType::Int, Operation::ByteLength, vec![first]))
        }
        ("octet_length", None) => Ok(Term::call(DataType::Int, Operation::ByteLength, vec![as_text(first)?])),
        ("instr", Some(part)) => Ok(Term::call(DataType::Int, Operation::Find, vec![as_text(first)?, as_text(part)?])),
        ("startswith" | "endswith" | "contains", Some(part)) => {
            let operation = match name {
                "startswith" => Operation::StartsWith,
                "endswith" => Operation::EndsWith,
                _ => Operation::Contains,
            };
            Ok(Term::truth(operation, vec![as_text(first)?, as_text(part)?]))
        }
        ("regexp_like" | "regexp_count" | "regexp_replace", Some(last)) => {
            arguments.push(last);
            patterns(name, arguments)
        }
        ("coalesce", last) => {
            let values = alternatives(arguments.into_iter().chain(last).collect())?;
            Ok(Term::call(values[0].data_type.clone(), Operation::Coalesce, values))
        }
        ("nullif", Some(other)) => {
            let equal = compare(first.clone(), Operation::Equal, other)?;
            // A value that cannot be converted for the comparison is not equal, and is returned as it is.
            let equal = Term::truth(Operation::TryCast, vec![equal]);
            case(vec![equal], vec![Term::null(DataType::Boolean), first])
        }
        ("greatest" | "least", last) => {
            let values = ordered(arguments.into_iter().chain(last).collect())?;
            let operation = if name == "least" { Operation::Least } else { Operation::Greatest };
            Ok(Term::call(values[0].data_type.clone(), operation, values))
        }
        ("date_trunc" | "date_part", Some(value)) => unit(name, &first, value),
        ("to_date" | "to_timestamp", pattern) => time(name, first, pattern),
        ("timestamp_seconds" | "timestamp_millis" | "timestamp_micros", None) => {
            let per_second = match name {
                "timestamp_seconds" => 1,
                "timestamp_millis" => 1_000,
                _ => 1_000_000,
            };
            Ok(Term::call(DataType::Timestamp, Operation::TimeOf(per_second), vec![as_whole(first, name)?]))
        }
        ("from_unixtime", None) => {
            let time = Term::call(DataType::Timestamp, Operation::TimeOf(1), vec![as_whole(first, name)?]);
            Ok(cast(time, DataType::String))
        }
        ("unix_timestamp", None) if family(&first) == Family::Text && !first.is_null() => {
            let next = "use unix_timestamp(to_timestamp(x))";
            Err(wrong(name, "versions of Hive disagree on which texts are times", next))
        }
        ("unix_timestamp", None) => Ok(Term::call(DataType::BigInt, Operation::Seconds, vec![as_time(first)?])),
        ("make_date", Some(day)) => {
            arguments.push(day);
            let numbers = arguments.into_iter().map(|value| as_whole(value, name)).collect::<Result<_, _>>()?;
            Ok(Term::call(DataType::Date, Operation::MakeDate, numbers))
        }
        ("size", None) => match first.data_type {
            DataType::Array(_) | DataType::Map(..) => Ok(Term::call(DataType::Int, Operation::Size, vec![first])),
            ref other => Err(wrong(name, format!("{other} has no entries"), "use length(x) for texts")),
        },
        ("array_contains", Some(value)) => has(first, value),
        (MEAN, Some(count)) => super::aggregate::mean(first, count),
        (name, last) => numeric(name, first, last),
    }
}

/// An operation from texts to a text.
fn texts(operation: Operation, arguments: Vec<Term>) -> Typed {
    let arguments = arguments.into_iter().map(as_text).collect::<Result<_, _>>()?;
    Ok(Term::call(DataType::String, operation, arguments))
}

/// Functions whose last arguments are places or counts.
fn places(name: &str, arguments: Vec<Term>) -> Typed {
    let (operation, count) = match name {
        "substr" => (Operation::Substring, arguments.len() - 1),
        "left" => (Operation::Left, 1),
        "right" => (Operation::Right, 1),
        _ => (Operation::SplitPart, 1),
    };
    let texts = arguments.len() - count;
    let arguments = arguments
        .into_iter()
        .enumerate()
        .map(|(place, argument)| if place < texts { as_text(argument) } else { as_whole(argument, name) });
    let arguments: Vec<Term> = arguments.collect::<Result<_, _>>()?;
    if let (Operation::SplitPart, Some(Form::Constant(Constant::Whole(0)))) =
        (&operation, arguments.last().map(|a| &a.form))
    {
        return Err(wrong(name, "parts are counted from 1", "the first part is split_part(x, ',', 1)"));
    }
    Ok(Term::call(DataType::String, operation, arguments))
}

/// Functions of regular expressions, whose patterns are read now if they stand in the expression.
fn patterns(name: &str, arguments: Vec<Term>) -> Typed {
    let mut arguments = arguments.into_iter();
    let mut taken: Vec<Term> =
        arguments.by_ref().take(if name == "regexp_replace" { 3 } else { 2 }).map(as_text).collect::<Result<_, _>>()?;
    let refused = |why: String| {
        wrong(name, format!("the pattern cannot be used: {why}"), "write another pattern for the same texts")
    };
    if let Some(text) = taken[1].as_constant_text() {
        let pattern = Pattern::new(text).map_err(refused)?;
        if let Some(replacement) = taken.get(2).and_then(Term::as_constant_text) {
            pattern.replacement(replacement).map_err(refused)?;
        }
    }
    let further = arguments.next();
    match (name, further) {
        ("regexp_replace", from) => {
            if let Some(from) = from {
                taken.push(as_whole(from, name)?);
            }
            Ok(Term::call(DataType::String, Operation::ReplaceMatches, taken))
        }
        (_, Some(_)) => Err(wrong(name, "it takes a text and a pattern", "write flags into the pattern: (?i)abc")),
        ("regexp_count", None) => Ok(Term::call(DataType::Int, Operation::CountMatches, taken)),
        (_, None) => Ok(Term::truth(Operation::HasMatch, taken)),
    }
}

/// `date_trunc` and `date_part`.
fn unit(name: &str, unit: &Term, value: Term) -> Typed {
    let value = as_time(value)?;
    let part = match unit.as_constant_text().unwrap_or_default() {
        "year" => TimePart::Year,
        "quarter" => TimePart::Quarter,
        "month" => TimePart::Month,
        "week" => TimePart::Week,
        "day" => TimePart::Day,
        "hour" => TimePart::Hour,
        "minute" => TimePart::Minute,
        "second" if name == "date_part" => {
            let data_type = DataType::Decimal { precision: 8, scale: 6 };
            return Ok(Term::call(data_type, Operation::Part(TimePart::SecondWithFraction), vec![value]));
        }
        "second" => TimePart::Second,
        "millisecond" => TimePart::Millisecond,
        "microsecond" => TimePart::Microsecond,
        other => {
            return Err(wrong(
                name,
                format!("a time cannot be truncated to {other}"),
                "use year, quarter, month, week, day, hour, minute, second",
            ));
        }
    };
    Ok(Term::call(DataType::Timestamp, Operation::Begin(part), vec![value]))
}

/// `to_date` and `to_timestamp`.
pub(super) fn time(name: &str, value: Term, pattern: Option<Term>) -> Typed {
    let to = if name == "to_date" { DataType::Date } else { DataType::Timestamp };
    let Some(pattern) = pattern else {
        return match family(&value) {
            _ if value.is_null() => Ok(Term::null(to)),
            Family::Whole if to == DataType::Timestamp => {
                Ok(Term::call(to, Operation::TimeOf(1), vec![as_whole(value, name)?]))
            }
            _ => Ok(cast(as_time_or_date(value, &to)?, to)),
        };
    };
    let Some(text) = pattern.as_constant_text() else {
        return Err(wrong(name, "the pattern is not a string literal", "write the pattern itself"));
    };
    let operation = match (times::pattern(text), text.parse()) {
        (Ok(pieces), _) => Operation::ReadTime(pieces),
        (_, Ok(pattern)) => Operation::ParseTime(pattern),
        (Err(part), Err(_)) => {
            let why = format!("`{part}` in the pattern {text:?} is not known");
            return Err(wrong(name, why, "use yyyy, MM, MMM, dd, EEE, HH, hh with a, mm, ss, SSS, Z and XXX"));
        }
    };
    let read = Term::call(DataType::Timestamp, operation, vec![as_text(value)?]);
    Ok(cast(read, to))
}

/// Texts are read as what is wanted: a date may have anything behind it.
pub(super) fn as_time_or_date(value: Term, to: &DataType) -> Typed {
    if family(&value) == Family::Text { folded(value, to) } else { as_time(value) }
}

/// `array_contains`.
fn has(list: Term, value: Term) -> Typed {
    let DataType::Array(element) = &list.data_type else {
        return Err(wrong("array_contains", format!("{} is not a list", list.data_type), "use it with an array"));
    };
    let element = Term { data_type: (**element).clone(), form: Form::Column(usize::MAX) };
    let (element, value) = comparable(element, value)?;
    // The list's own values are not converted.
    if !matches!(element.form, Form::Column(_)) {
        let why = format!("{} is looked for in {}", value.data_type, list.data_type);
        return Err(wrong("array_contains", why, "cast the value to the type of the list's"));
    }
    Ok(Term::truth(Operation::Has, vec![list, value]))
}

/// Functions of numbers, and parts of times.
fn numeric(name: &str, value: Term, digits: Option<Term>) -> Typed {
    let part = match name {
        "year" => Some(TimePart::Year),
        "quarter" => Some(TimePart::Quarter),
        "month" => Some(TimePart::Month),
        "weekofyear" => Some(TimePart::Week),
        "day" => Some(TimePart::Day),
        "dayofweek" => Some(TimePart::DayOfWeek),
        "dayofyear" => Some(TimePart::DayOfYear),
        "hour" => Some(TimePart::Hour),
        "minute" => Some(TimePart::Minute),
        "second" => Some(TimePart::Second),
        _ => None,
    };
    if let Some(part) = part {
        return Ok(Term::call(DataType::Int, Operation::Part(part), vec![as_time(value)?]));
    }
    if let (Some(unit), "trunc") = (digits.as_ref().and_then(Term::as_constant_text), name) {
        return begin(unit, value);
    }
    let digits = match digits.as_ref().map(|digits| &digits.form) {
        None => 0,
        Some(Form::Constant(Constant::Whole(digits))) => (*digits).clamp(-400, 400),
        Some(_) => return Err(wrong(name, "the number of digits depends on the row", "write the number itself")),
    };
    let value = number(value)?;
    if value.is_null() {
        return Ok(if name == "isnan" {
            Term::truth(Operation::IsNan, vec![cast(value, DataType::Double)])
        } else {
            value
        });
    }
    let data_type = value.data_type.clone();
    let (data_type, operation) = match name {
        "round" | "bround" => (rounded(&data_type, digits), Operation::Round { to_even: name == "bround" }),
        "trunc" => (data_type, Operation::Truncate),
        "floor" | "ceil" => {
            let operation = if name == "floor" { Operation::Floor } else { Operation::Ceiling };
            (if family(&value) == Family::Decimal { rounded(&data_type, 0) } else { DataType::BigInt }, operation)
        }
        "abs" if matches!(data_type, DataType::TinyInt | DataType::SmallInt) => (DataType::Int, Operation::Absolute),
        "abs" => (data_type, Operation::Absolute),
        "sign" => return Ok(Term::call(DataType::Double, Operation::Sign, vec![cast(value, DataType::Double)])),
        "isnan" => return Ok(Term::truth(Operation::IsNan, vec![cast(value, DataType::Double)])),
        other => {
            return Err(wrong(other, "it is on the list of functions, but nothing is known of it", "report this bug"));
        }
    };
    let mut arguments = vec![value];
    if matches!(operation, Operation::Round { .. } | Operation::Truncate) {
        arguments.push(Term::constant(DataType::BigInt, Constant::Whole(digits)));
    }
    Ok(Term::call(data_type, operation, arguments))
}

/// `trunc(date, unit)`: the first day of it.
fn begin(unit: &str, value: Term) -> Typed {
    let part = match unit.to_uppercase().as_str() {
        "YEAR" | "YYYY" | "YY" => TimePart::Year,
        "Q" | "QUARTER" => TimePart::Quarter,
        "MONTH" | "MON" | "MM" => TimePart::Month,
        _ => return Err(wrong("trunc", format!("{unit:?} is not a unit of dates"), "use YEAR, QUARTER or MONTH")),
    };
    Ok(cast(Term::call(DataType::Timestamp, Operation::Begin(part), vec![as_time(value)?]), DataType::Date))
}
