//! Types the functions that computed columns mostly need: hashes, patterns, formats of times, and nested values.

use skein_model::text::sql::KEYED_HASH;
use skein_model::time::pattern::TimePattern;
use skein_model::types::{DataType, StructField};

use super::calls::{self, as_time_or_date, wrong};
use super::casts::{as_text, as_time, as_whole, cast, folded};
use super::compare::{Family, alternatives, family};
use super::pattern::Pattern;
use super::term::{Constant, Digest, Form, JsonStep, Operation, Term};
use super::{Objection, Typed};

/// The call, if `name` with these arguments is one of them.
pub(super) fn call(name: &str, arguments: &[Term]) -> Option<Typed> {
    Some(match (name, arguments) {
        ("md5" | "sha1" | "sha2" | "crc32" | KEYED_HASH, [value, further @ ..]) => hash(name, value, further.first()),
        ("regexp_extract" | "split", [value, pattern, group @ ..]) => matches(name, value, pattern, group.first()),
        ("lpad" | "rpad" | "repeat", [value, length, fill @ ..]) => filled(name, value, length, fill.first()),
        ("get_json_object", [value, path]) => json(name, value, path),
        ("date_format" | "from_unixtime" | "unix_timestamp", [value, pattern]) => by_pattern(name, value, pattern),
        ("from_utc_timestamp" | "to_utc_timestamp", [value, zone]) => zoned(name, value, zone),
        ("date_add" | "date_sub" | "datediff", [date, other]) => days(name, date, other),
        ("named_struct", _) => named_struct(name, arguments),
        ("array", _) => alternatives(arguments.iter().map(string_if_null).collect()).map(|values| {
            Term::call(DataType::Array(Box::new(values[0].data_type.clone())), Operation::MakeArray, values)
        }),
        ("map", _) => map(name, arguments),
        ("[]", [value, position]) => subscript(value, position),
        ("map_keys" | "map_values", [value]) => match (name, &value.data_type) {
            ("map_keys", DataType::Map(part, _)) | ("map_values", DataType::Map(_, part)) => {
                let operation = if name == "map_keys" { Operation::Keys } else { Operation::Values };
                Ok(Term::call(DataType::Array(part.clone()), operation, vec![value.clone()]))
            }
            (_, other) => Err(wrong(name, format!("{other} is not a map"), "use it with a map")),
        },
        ("concat_ws", [separator, list @ Term { data_type: DataType::Array(element), .. }])
            if Family::of(element) == Family::Text =>
        {
            as_text(separator.clone())
                .map(|separator| Term::call(DataType::String, Operation::Join, vec![separator, list.clone()]))
        }
        _ => return None,
    })
}

/// An array of nothing but nulls is one of strings.
fn string_if_null(value: &Term) -> Term {
    if value.is_null() && value.data_type == DataType::Boolean { Term::null(DataType::String) } else { value.clone() }
}

fn literal<'a>(name: &str, what: &str, value: &'a Term) -> Result<&'a str, Objection> {
    value
        .as_constant_text()
        .ok_or_else(|| wrong(name, format!("{what} is not a string literal"), "write it in single quotes"))
}

fn whole(value: &Term) -> Option<i64> {
    if let Form::Constant(Constant::Whole(number)) = value.form { Some(number) } else { None }
}

fn hash(name: &str, value: &Term, further: Option<&Term>) -> Typed {
    let value = match family(value) {
        Family::Text | Family::Binary => value.clone(),
        _ if value.is_null() => Term::null(DataType::String),
        _ => {
            return Err(wrong(
                name,
                format!("it takes a string or binary, and this is {}", value.data_type),
                "write cast(x as string)",
            ));
        }
    };
    let operation = match (name, further) {
        ("crc32", _) => return Ok(Term::call(DataType::BigInt, Operation::Crc32, vec![value])),
        ("md5", _) => Operation::Digest(Digest::Md5),
        (KEYED_HASH, Some(key)) => Operation::KeyedHash(literal(name, "the key's name", key)?.to_owned()),
        (_, None) => Operation::Digest(Digest::Sha1),
        (_, Some(bits)) => match whole(bits).and_then(|bits| u16::try_from(bits).ok()) {
            Some(0) => Operation::Digest(Digest::Sha2(256)),
            Some(bits @ (224 | 256 | 384 | 512)) => Operation::Digest(Digest::Sha2(bits)),
            _ => return Err(wrong(name, "Hive gives null for this number of bits", "write 224, 256, 384 or 512")),
        },
    };
    Ok(Term::call(DataType::String, operation, vec![value]))
}

fn matches(name: &str, value: &Term, pattern: &Term, group: Option<&Term>) -> Typed {
    let text = literal(name, "the pattern", pattern)?;
    let next = "write another pattern for the same strings";
    let read = Pattern::new(text).map_err(|why| wrong(name, format!("the pattern cannot be used: {why}"), next))?;
    let arguments = vec![as_text(value.clone())?, pattern.clone()];
    if name == "split" {
        return if text.is_empty() {
            Err(wrong(name, "Hive and Spark split differently at an empty pattern", next))
        } else {
            Ok(Term::call(DataType::Array(Box::new(DataType::String)), Operation::Split, arguments))
        };
    }
    match group
        .map_or(Some(1), whole)
        .and_then(|group| usize::try_from(group).ok())
        .filter(|group| *group <= read.groups.len())
    {
        Some(group) => Ok(Term::call(DataType::String, Operation::ExtractMatch(group), arguments)),
        None => Err(wrong(
            name,
            format!("the group is not a number from 0 to {}", read.groups.len()),
            "write 0 for the whole match",
        )),
    }
}

fn filled(name: &str, value: &Term, length: &Term, fill: Option<&Term>) -> Typed {
    let mut arguments = vec![as_text(value.clone())?, as_whole(length.clone(), name)?];
    arguments.extend(fill.cloned().map(as_text).transpose()?);
    let operation = if fill.is_some() { Operation::Pad { start: name == "lpad" } } else { Operation::Repeat };
    Ok(Term::call(DataType::String, operation, arguments))
}

fn json(name: &str, value: &Term, path: &Term) -> Typed {
    let text = literal(name, "the path", path)?;
    let steps = json_steps(text).ok_or_else(|| {
        wrong(
            name,
            format!("{text:?} is not a path that Hive and Spark share"),
            "write $, then .name, [0] or [*]: $.items[0].id",
        )
    })?;
    Ok(Term::call(DataType::String, Operation::JsonPath(steps), vec![as_text(value.clone())?]))
}

fn json_steps(path: &str) -> Option<Vec<JsonStep>> {
    let (mut steps, mut rest) = (Vec::new(), path.strip_prefix('$')?);
    while !rest.is_empty() {
        if let Some(after) = rest.strip_prefix('.') {
            // Hive ends a name at any other character, and ignores the rest of it.
            let end = after.find(|c: char| !(c.is_ascii_alphanumeric() || "_-: ".contains(c))).unwrap_or(after.len());
            steps.push(JsonStep::Key(Some(&after[..end]).filter(|key| !key.is_empty())?.to_owned()));
            rest = &after[end..];
        } else {
            let (position, after) = rest.strip_prefix('[')?.split_once(']')?;
            let is_number = position.bytes().all(|byte| byte.is_ascii_digit());
            steps.push(if position == "*" {
                JsonStep::Every
            } else {
                JsonStep::Position(position.parse().ok().filter(|_| is_number)?)
            });
            rest = after;
        }
    }
    Some(steps)
}

fn by_pattern(name: &str, value: &Term, pattern: &Term) -> Typed {
    if name == "unix_timestamp" {
        let time = if family(value) == Family::Text {
            calls::time(name, value.clone(), Some(pattern.clone()))?
        } else {
            as_time(value.clone())?
        };
        return Ok(Term::call(DataType::BigInt, Operation::Seconds, vec![time]));
    }
    let next = "use yyyy, yy, MM, MMM, dd, EEE, HH, hh, a, mm, ss and SSS";
    let pattern =
        TimePattern::for_writing(literal(name, "the pattern", pattern)?).map_err(|why| wrong(name, why, next))?;
    let time = if name == "date_format" {
        as_time(value.clone())?
    } else {
        Term::call(DataType::Timestamp, Operation::TimeOf(1), vec![as_whole(value.clone(), name)?])
    };
    Ok(Term::call(DataType::String, Operation::FormatTime(pattern), vec![time]))
}

fn zoned(name: &str, value: &Term, zone: &Term) -> Typed {
    let zone = literal(name, "the zone", zone)?.parse().map_err(|why| wrong(name, why, "correct the zone"))?;
    let operation = Operation::ChangeZone { zone, to_utc: name == "to_utc_timestamp" };
    Ok(Term::call(DataType::Timestamp, operation, vec![as_time(value.clone())?]))
}

fn days(name: &str, date: &Term, other: &Term) -> Typed {
    let as_date = |value: &Term| as_time_or_date(value.clone(), &DataType::Date).map(|time| cast(time, DataType::Date));
    Ok(if name == "datediff" {
        Term::call(DataType::Int, Operation::DaysBetween, vec![as_date(date)?, as_date(other)?])
    } else {
        let sign = if name == "date_add" { 1 } else { -1 };
        Term::call(DataType::Date, Operation::AddDays(sign), vec![as_date(date)?, as_whole(other.clone(), name)?])
    })
}

fn pairs<'a>(name: &str, arguments: &'a [Term]) -> Result<&'a [[Term; 2]], Objection> {
    match arguments.as_chunks() {
        (pairs, []) => Ok(pairs),
        _ => Err(wrong(name, "its last value is missing", "give it an even number of arguments")),
    }
}

fn named_struct(name: &str, arguments: &[Term]) -> Typed {
    let (mut fields, mut values) = (Vec::<StructField>::new(), Vec::new());
    for [field, value] in pairs(name, arguments)? {
        let (field, value) = (literal(name, "a field's name", field)?, string_if_null(value));
        if field.is_empty() || fields.iter().any(|earlier| earlier.name.to_lowercase() == field.to_lowercase()) {
            return Err(wrong(
                name,
                format!("the name {field:?} is empty or used twice"),
                "give each field its own name",
            ));
        }
        fields.push(StructField { name: field.to_owned(), data_type: value.data_type.clone() });
        values.push(value);
    }
    Ok(Term::call(DataType::Struct(fields), Operation::MakeStruct, values))
}

fn map(name: &str, arguments: &[Term]) -> Typed {
    let pairs = pairs(name, arguments)?;
    let side = |side: usize| alternatives(pairs.iter().map(|pair| string_if_null(&pair[side])).collect());
    let (keys, values) = (side(0)?, side(1)?);
    if family(&keys[0]) == Family::Nested {
        return Err(wrong(name, format!("{} cannot be a key", keys[0].data_type), "use strings or numbers"));
    }
    let data_type = DataType::Map(Box::new(keys[0].data_type.clone()), Box::new(values[0].data_type.clone()));
    Ok(Term::call(data_type, Operation::MakeMap, keys.into_iter().zip(values).flat_map(<[Term; 2]>::from).collect()))
}

fn subscript(value: &Term, position: &Term) -> Typed {
    match &value.data_type {
        DataType::Array(element) => Ok(Term::call(
            (**element).clone(),
            Operation::Element,
            vec![value.clone(), as_whole(position.clone(), "an array's position")?],
        )),
        DataType::Map(key, item) if position.is_null() || Family::of(key) == family(position) => {
            let position =
                if family(position) == Family::Whole { position.clone() } else { folded(position.clone(), key)? };
            Ok(Term::call((**item).clone(), Operation::Entry, vec![value.clone(), position]))
        }
        other => Err(Objection::new(
            format!("{other} has no entry of type {}", position.data_type),
            "use a position in an array, or a key of the map's type",
        )),
    }
}
