//! Which type a value can take, as people write it (`cast`) and as Hive does it by itself.

use skein_model::types::DataType;

use super::compare::{Family, family};
use super::term::{Constant, Form, Operation, Term};
use super::{Objection, Typed, numbers, times};

/// From here on, a double stands for several integers. Such constants keep their digits, so that comparisons can be exact.
const INEXACT: u64 = 1 << f64::MANTISSA_DIGITS;

/// The value in another type; both have been found to fit.
pub(super) fn cast(value: Term, to: DataType) -> Term {
    if value.data_type == to {
        return value;
    }
    if value.is_null() {
        return Term::null(to);
    }
    if let (Form::Constant(Constant::Whole(whole)), DataType::Double) = (&value.form, &to)
        && whole.unsigned_abs() < INEXACT
    {
        return Term::constant(to, Constant::Real(*whole as f64));
    }
    Term::call(to, Operation::Cast, vec![value])
}

/// The same, where a text that stands in the expression itself must have such a value: for any other Hive gives null, and
/// nobody writes that on purpose.
pub(super) fn folded(value: Term, to: &DataType) -> Typed {
    let Some(text) = value.as_constant_text() else { return Ok(cast(value, to.clone())) };
    let found = match to {
        DataType::Date => times::date(text).map(|date| date.map(Constant::Date)),
        DataType::Timestamp | DataType::TimestampTz => {
            times::timestamp(text).map(|timestamp| timestamp.map(Constant::Timestamp))
        }
        DataType::Float | DataType::Double => Ok(numbers::real(text).map(|value| {
            let value = if *to == DataType::Float { f64::from(value as f32) } else { value };
            Constant::Real(value)
        })),
        _ => return Ok(cast(value, to.clone())),
    };
    match found {
        Ok(Some(Constant::Real(real))) if real.abs() >= INEXACT as f64 => Ok(cast(value, to.clone())),
        Ok(Some(constant)) => Ok(Term::constant(to.clone(), constant)),
        Ok(None) => {
            let noun = if matches!(to, DataType::Float | DataType::Double) { "number" } else { "date or timestamp" };
            let next = "write the value as the column's type has it, or cast the column to string";
            Err(Objection::new(
                format!("{text:?} is not a valid {noun}, and is compared with one or used as one"),
                next,
            ))
        }
        Err(doubt) => Err(Objection::new(doubt.to_string(), "write a full date or timestamp: 2024-02-29 12:30:00")),
    }
}

/// The value as a text, as functions of texts take it.
pub(super) fn as_text(value: Term) -> Typed {
    if value.is_null() {
        return Ok(Term::null(DataType::String));
    }
    match family(&value) {
        Family::Text => Ok(value),
        Family::Whole | Family::Real | Family::Date | Family::Time => Ok(cast(value, DataType::String)),
        Family::Decimal => decimal_text(value),
        Family::Truth => Err(Objection::new(
            "a boolean is used as a text: some versions of Hive write TRUE, others and Spark true",
            "write: case when x then 'true' when not x then 'false' end",
        )),
        Family::Binary | Family::Nested => {
            let why = format!("{} is used as a text", value.data_type);
            Err(Objection::new(why, "use a value that has a text"))
        }
    }
}

fn decimal_text(value: Term) -> Typed {
    if matches!(value.data_type, DataType::Decimal { scale: 0, .. }) {
        return Ok(cast(value, DataType::String));
    }
    Err(Objection::new(
        "a decimal is used as a text: Hive up to 3 writes 1.5 where later versions and Spark write 1.50",
        "compare it as a number, or cast it to double before",
    ))
}

/// A whole number, for places and counts.
pub(super) fn as_whole(value: Term, what: &str) -> Typed {
    if value.is_null() {
        return Ok(Term::null(DataType::BigInt));
    }
    match family(&value) {
        Family::Whole => Ok(cast(value, DataType::BigInt)),
        _ => Err(Objection::new(
            format!("{what} takes a whole number, and this is {}", value.data_type),
            "cast it to int",
        )),
    }
}

/// A time: of a text, a date or a timestamp.
pub(super) fn as_time(value: Term) -> Typed {
    if value.is_null() {
        return Ok(Term::null(DataType::Timestamp));
    }
    match family(&value) {
        Family::Time => Ok(value),
        Family::Date => Ok(cast(value, DataType::Timestamp)),
        Family::Text => folded(value, &DataType::Timestamp),
        _ => Err(Objection::new(format!("{} is not a date or timestamp", value.data_type), "use to_timestamp(x)")),
    }
}

/// `cast(value as to)` and `try_cast`, as people write them.
pub(super) fn explicit(value: Term, to: &DataType, lenient: bool) -> Typed {
    if value.is_null() {
        return Ok(Term::null(to.clone()));
    }
    let refused =
        |why: &str, next: &str| Err(Objection::new(format!("cast({} as {to}): {why}", value.data_type), next));
    let target = Family::of(to);
    match (family(&value), target) {
        _ if value.data_type.has_time_or_uuid() || to.has_time_or_uuid() => {
            return refused("expressions do not convert time and uuid", "use schema.cast");
        }
        (Family::Nested, _) => return refused("lists, maps and structs have no such value", "cast a part of it"),
        (Family::Whole | Family::Real | Family::Decimal, Family::Date | Family::Time) => {
            return refused(
                "Hive takes a number for milliseconds, Spark for seconds",
                "use to_timestamp_seconds(x) or to_timestamp_millis(x)",
            );
        }
        (Family::Truth, Family::Date | Family::Time) => return refused("it is not a time", "use a column with a time"),
        (Family::Date, Family::Whole | Family::Real | Family::Decimal | Family::Truth) => {
            return refused("it is null in Hive", "use unix_timestamp(x), year(x), …");
        }
        (Family::Time, Family::Whole | Family::Real | Family::Decimal | Family::Truth)
            if !matches!(to, DataType::BigInt | DataType::Double) =>
        {
            return refused("versions of Hive disagree", "use unix_timestamp(x)");
        }
        (Family::Decimal, Family::Text) => return decimal_text(value),
        (Family::Binary, other) if other != Family::Text => {
            return refused("it has no such value", "cast it to string");
        }
        _ => {}
    }
    if matches!(target, Family::Date | Family::Time) && !lenient {
        return folded(value, to);
    }
    if lenient {
        return Ok(Term::call(to.clone(), Operation::TryCast, vec![value]));
    }
    Ok(cast(value, to.clone()))
}
