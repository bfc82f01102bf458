//! Values that are compared with each other, or stand for each other, and the types in which Hive does that.

use skein_model::types::DataType;

use super::arithmetic::{decimal_of, wider_decimal};
use super::casts::{as_text, cast, folded};
use super::term::{Constant, Form, Operation, Term};
use super::{Objection, Typed};

/// A family of types whose values have one order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Family {
    Truth,
    Whole,
    Real,
    Decimal,
    Text,
    Binary,
    Date,
    Time,
    Nested,
}

impl Family {
    pub(super) fn of(data_type: &DataType) -> Self {
        match data_type {
            DataType::Boolean => Self::Truth,
            DataType::TinyInt | DataType::SmallInt | DataType::Int | DataType::BigInt => Self::Whole,
            DataType::Float | DataType::Double => Self::Real,
            DataType::Decimal { .. } => Self::Decimal,
            DataType::String | DataType::Char { .. } | DataType::Varchar { .. } => Self::Text,
            DataType::Binary => Self::Binary,
            DataType::Date => Self::Date,
            DataType::Timestamp | DataType::TimestampTz => Self::Time,
            DataType::Array(_) | DataType::Map(..) | DataType::Struct(_) => Self::Nested,
            // Hive has no operations on them, so expressions can only ask whether they are null.
            DataType::Time | DataType::Uuid => Self::Nested,
        }
    }

    pub(super) fn is_number(self) -> bool {
        matches!(self, Self::Whole | Self::Real | Self::Decimal)
    }
}

pub(super) fn family(term: &Term) -> Family {
    Family::of(&term.data_type)
}

/// A comparison, with both sides in one family.
pub(super) fn compare(left: Term, operation: Operation, right: Term) -> Typed {
    let (left, right) = comparable(left, right)?;
    Ok(Term::truth(operation, vec![left, right]))
}

pub(super) fn comparable(left: Term, right: Term) -> Result<(Term, Term), Objection> {
    if left.is_null() || right.is_null() {
        let data_type = if left.is_null() { right.data_type.clone() } else { left.data_type.clone() };
        let typed = |term: Term| if term.is_null() { Term::null(data_type.clone()) } else { term };
        return Ok((typed(left), typed(right)));
    }
    let families = (family(&left), family(&right));
    Ok(match families {
        (Family::Nested, _) | (_, Family::Nested) => {
            return Err(Objection::new(
                format!("{} and {} cannot be compared", left.data_type, right.data_type),
                "compare a field, an entry, or size(x); a time or a uuid can only be tested for null",
            ));
        }
        (one, other) if one == other => (left, right),
        (Family::Truth, Family::Text) | (Family::Text, Family::Truth) => {
            return Err(Objection::new(
                "a boolean is compared with a text, which Hive takes for null",
                "write: x is true, x is false",
            ));
        }
        (Family::Truth, other) if other.is_number() => return comparable(cast(left, DataType::Int), right),
        (other, Family::Truth) if other.is_number() => return comparable(left, cast(right, DataType::Int)),
        (Family::Text, other) if other.is_number() => {
            let (right, left) = numbers(right, left)?;
            (left, right)
        }
        (other, Family::Text) if other.is_number() => numbers(left, right)?,
        (Family::Text, Family::Date | Family::Time) => (folded(left, &plain_time(&right))?, right),
        (Family::Date | Family::Time, Family::Text) => {
            let right = folded(right, &plain_time(&left))?;
            (left, right)
        }
        (Family::Text, Family::Binary) => (cast(left, DataType::Binary), right),
        (Family::Binary, Family::Text) => (left, cast(right, DataType::Binary)),
        (Family::Date, Family::Time) => (cast(left, DataType::Timestamp), right),
        (Family::Time, Family::Date) => (left, cast(right, DataType::Timestamp)),
        (Family::Whole, Family::Decimal) => (cast(left, whole_decimal()), right),
        (Family::Decimal, Family::Whole) => (left, cast(right, whole_decimal())),
        (Family::Whole | Family::Decimal, Family::Real) => {
            let to = right.data_type.clone();
            (cast(left, to), right)
        }
        (Family::Real, Family::Whole | Family::Decimal) => {
            let to = left.data_type.clone();
            (left, cast(right, to))
        }
        _ => {
            return Err(Objection::new(
                format!("{} is compared with {}", left.data_type, right.data_type),
                "cast one of them to the type of the other",
            ));
        }
    })
}

fn whole_decimal() -> DataType {
    DataType::Decimal { precision: 19, scale: 0 }
}

fn plain_time(other: &Term) -> DataType {
    if other.data_type == DataType::Date { DataType::Date } else { DataType::Timestamp }
}

/// A number and a text, which Hive compares as doubles.
fn numbers(number: Term, text: Term) -> Result<(Term, Term), Objection> {
    // A text in the expression takes the type of the column that it is compared with.
    let to = match (&number.data_type, text.as_constant_text()) {
        (DataType::Float, Some(_)) => DataType::Float,
        _ => DataType::Double,
    };
    Ok((cast(number, to.clone()), folded(text, &to)?))
}

/// `value in (list)`.
pub(super) fn within(value: Term, list: Vec<Term>) -> Typed {
    if list.len() == 1 {
        let only = list.into_iter().next().expect("it has one item");
        exact(&value, &only)?;
        return compare(value, Operation::Equal, only);
    }
    let mut all = vec![value];
    all.extend(list);
    let (value, list) = all.split_first().expect("the value is in it");
    let text = family(value) == Family::Text && !value.is_null();
    if text && list.iter().any(|item| !item.is_null() && family(item) != Family::Text) {
        return Err(Objection::new(
            "a text is looked for among other values: Hive 2 and Spark compare texts, later versions of Hive numbers",
            "write the values of the list in quotes, or cast the text",
        ));
    }
    for item in list {
        exact(value, item)?;
    }
    Ok(Term::truth(Operation::In, ordered(all)?))
}

/// Refuses texts that Spark compares as they are written, and Hive as times.
fn exact(value: &Term, item: &Term) -> Result<(), Objection> {
    let to = match family(value) {
        Family::Date => DataType::Date,
        Family::Time => DataType::Timestamp,
        _ => return Ok(()),
    };
    let Some(text) = item.as_constant_text() else { return Ok(()) };
    let written = match folded(item.clone(), &to)?.form {
        Form::Constant(Constant::Date(days)) => super::times::date_text(days),
        Form::Constant(Constant::Timestamp(micros)) => super::times::timestamp_text(micros),
        _ => return Ok(()),
    };
    if written == text {
        return Ok(());
    }
    let why = format!("Hive looks for {written} in the list, Spark for the text {text:?}");
    Err(Objection::new(why, format!("write {to} '{written}'")))
}

/// All in one type in which they have an order.
pub(super) fn ordered(values: Vec<Term>) -> Result<Vec<Term>, Objection> {
    let known: Vec<&Term> = values.iter().filter(|value| !value.is_null()).collect();
    let Some(first) = known.first() else { return Ok(nulls(&values)) };
    let has = |wanted: fn(Family) -> bool| known.iter().any(|value| wanted(family(value)));
    let to = if has(Family::is_number) && has(|family| family == Family::Text) {
        DataType::Double
    } else if has(|family| matches!(family, Family::Date | Family::Time)) && has(|family| family == Family::Text) {
        if has(|family| family == Family::Time) { DataType::Timestamp } else { DataType::Date }
    } else {
        common(&known)?
    };
    if Family::of(&to) == Family::Nested {
        return Err(Objection::new(format!("{} has no order", first.data_type), "compare a field or an entry"));
    }
    values.into_iter().map(|value| folded(value, &to)).collect()
}

/// The type in which Hive gives one of these values. None of them is null, and there is one.
fn common(values: &[&Term]) -> Result<DataType, Objection> {
    let mut to = values[0].data_type.clone();
    for value in &values[1..] {
        let next = &value.data_type;
        if *next == to {
            continue;
        }
        to = match (Family::of(&to), Family::of(next)) {
            (Family::Whole, Family::Whole) => wider_whole(&to, next),
            (Family::Real, Family::Real) => DataType::Double,
            (Family::Real, other) if other.is_number() => to,
            (other, Family::Real) if other.is_number() => next.clone(),
            (one, other) if one.is_number() && other.is_number() => {
                wider_decimal(decimal_of(&Term::null(to)), decimal_of(value))
            }
            (Family::Date, Family::Time) | (Family::Time, Family::Date | Family::Time) => DataType::Timestamp,
            (Family::Nested | Family::Truth | Family::Binary, _)
            | (_, Family::Nested | Family::Truth | Family::Binary) => {
                let why = format!("{to} and {next} have no common type");
                return Err(Objection::new(why, "cast one of them to the type of the other"));
            }
            // Of anything else and a text, Hive makes texts.
            _ => DataType::String,
        };
    }
    Ok(to)
}

pub(super) fn wider_whole(one: &DataType, other: &DataType) -> DataType {
    let rank = |data_type: &DataType| match data_type {
        DataType::TinyInt => 0,
        DataType::SmallInt => 1,
        DataType::Int => 2,
        _ => 3,
    };
    if rank(one) >= rank(other) { one.clone() } else { other.clone() }
}

/// As many nulls, all of one type: a null that was written has none of its own.
fn nulls(values: &[Term]) -> Vec<Term> {
    let to = values.iter().map(|value| &value.data_type).find(|data_type| **data_type != DataType::Boolean);
    vec![Term::null(to.unwrap_or(&DataType::Boolean).clone()); values.len()]
}

/// Values of which one is given, in one type.
pub(super) fn alternatives(values: Vec<Term>) -> Result<Vec<Term>, Objection> {
    let known: Vec<&Term> = values.iter().filter(|value| !value.is_null()).collect();
    if known.is_empty() {
        return Ok(nulls(&values));
    }
    let to = common(&known)?;
    values
        .into_iter()
        .map(|value| match value.is_null() {
            true => Ok(Term::null(to.clone())),
            false if to == DataType::String => as_text(value),
            false => Ok(cast(value, to.clone())),
        })
        .collect()
}

/// `case`, with one value more than conditions.
pub(super) fn case(conditions: Vec<Term>, values: Vec<Term>) -> Typed {
    let mut values = alternatives(values)?.into_iter();
    let mut arguments = Vec::with_capacity(2 * conditions.len() + 1);
    for condition in conditions {
        arguments.push(condition);
        arguments.extend(values.next());
    }
    arguments.extend(values);
    let data_type = arguments.last().map_or(DataType::Boolean, |value| value.data_type.clone());
    Ok(Term::call(data_type, Operation::Case, arguments))
}
