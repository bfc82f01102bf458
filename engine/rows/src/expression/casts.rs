//! `cast`, as Hive does it, and `try_cast`, as Spark does: what does not fit the type is cut off by the first and null for the
//! second.

use skein_expr::typed::{numbers, times};
use skein_model::types::DataType;

use super::decimals;
use super::evaluate::Call;
use super::numbers::{rounded_real, scale};
use super::values::{Column, Value, Why, binaries, decimals as digits, reals, texts, truths, wholes};
use crate::types::{integer_range, narrow};

pub(super) fn result(call: &Call<'_>, lenient: bool) -> Result<Column, Why> {
    let (value, from, to) = (call.at(0)?, call.from[0], call.to);
    let rows = call.rows;
    match to {
        DataType::Boolean => truths(rows, |row| Ok(truth(value, row, lenient))),
        DataType::TinyInt | DataType::SmallInt | DataType::Int | DataType::BigInt => {
            wholes(rows, |row| Ok(whole(value, row, (from, to), lenient)))
        }
        DataType::Float | DataType::Double => {
            reals(rows, |row| Ok(real(value, row, from).map(|value| rounded_real(value, to))))
        }
        DataType::Decimal { .. } => digits(rows, |row| Ok(decimal(value, row, from, to))),
        DataType::String | DataType::Char { .. } | DataType::Varchar { .. } => {
            texts(rows, |row| Ok(text(value, row, from)))
        }
        DataType::Binary => binaries(rows, |row| Ok(value.text(row).map(|text| text.as_bytes().to_vec()))),
        DataType::Date | DataType::Timestamp | DataType::TimestampTz => {
            wholes(rows, |row| Ok(time(value, row, from, to)))
        }
        DataType::Time | DataType::Uuid | DataType::Array(_) | DataType::Map(..) | DataType::Struct(_) => {
            Err(format!("nothing is cast to {to}"))
        }
    }
}

fn truth(value: &Value, row: usize, lenient: bool) -> Option<bool> {
    match &value.column {
        Column::Truth(_) => value.truth(row),
        Column::Whole(_) => value.whole(row).map(|value| value != 0),
        Column::Real(_) => value.real(row).map(|value| value != 0.0),
        Column::Decimal(_) => value.decimal(row).map(|value| value != 0),
        _ if lenient => match value.text(row)?.trim().to_lowercase().as_str() {
            "t" | "true" | "y" | "yes" | "1" => Some(true),
            "f" | "false" | "n" | "no" | "0" => Some(false),
            _ => None,
        },
        _ => Some(!matches!(value.text(row)?.to_lowercase().as_str(), "" | "false" | "no" | "off" | "0")),
    }
}

fn whole(value: &Value, row: usize, (from, to): (&DataType, &DataType), lenient: bool) -> Option<i64> {
    let (least, greatest) = integer_range(to).into_inner();
    let within = |value: &i64| (least..=greatest).contains(value);
    match &value.column {
        Column::Truth(_) => value.truth(row).map(i64::from),
        Column::Whole(_) if matches!(from, DataType::Timestamp | DataType::TimestampTz) => {
            value.whole(row).map(|micros| micros.div_euclid(1_000_000))
        }
        Column::Whole(_) if lenient => value.whole(row).filter(within),
        Column::Whole(_) => value.whole(row).map(|value| narrow(value, to)),
        Column::Real(_) => {
            let value = value.real(row)?;
            // Java saturates in the same way.
            let (long, int) = (value as i64, i64::from(value as i32));
            if lenient {
                // The bounds are powers of two or far from them.
                let fits = value.trunc() >= least as f64 && value.trunc() <= greatest as f64;
                return fits.then_some(long).filter(within);
            }
            // Java goes over int to the shorter types.
            Some(if *to == DataType::BigInt { long } else { narrow(int, to) })
        }
        Column::Decimal(_) => {
            let scale = scale(from);
            let value = decimals::truncated(value.decimal(row)?, scale, 0) / 10_i128.pow(u32::from(scale.min(38)));
            i64::try_from(value).ok().filter(within)
        }
        _ => {
            let text = value.text(row)?;
            if lenient && text.contains('.') {
                return None;
            }
            numbers::whole(text).filter(within)
        }
    }
}

fn real(value: &Value, row: usize, from: &DataType) -> Option<f64> {
    // The nearest double is meant.
    match &value.column {
        Column::Truth(_) => value.truth(row).map(f64::from),
        Column::Whole(_) if matches!(from, DataType::Timestamp | DataType::TimestampTz) => {
            value.whole(row).map(|micros| micros as f64 / 1e6)
        }
        Column::Whole(_) => value.whole(row).map(|value| value as f64),
        Column::Real(_) => value.real(row),
        Column::Decimal(_) => value.decimal(row).map(|value| decimals::real(value, scale(from))),
        _ => numbers::real(value.text(row)?),
    }
}

fn decimal(value: &Value, row: usize, from: &DataType, to: &DataType) -> Option<i128> {
    let read = |text: &str| {
        let digits = numbers::decimal(text, scale(to))?;
        decimals::rescaled(digits, scale(to), to)
    };
    match &value.column {
        Column::Truth(_) => decimals::rescaled(i128::from(value.truth(row)?), 0, to),
        Column::Whole(_) => decimals::rescaled(i128::from(value.whole(row)?), 0, to),
        Column::Real(_) => read(&numbers::real_text(value.real(row)?, *from == DataType::Float)),
        Column::Decimal(_) => decimals::rescaled(value.decimal(row)?, scale(from), to),
        _ => read(value.text(row)?),
    }
}

fn text(value: &Value, row: usize, from: &DataType) -> Option<String> {
    Some(match (&value.column, from) {
        (Column::Truth(_), _) => if value.truth(row)? { "TRUE" } else { "FALSE" }.to_owned(),
        (Column::Whole(_), DataType::Date) => times::date_text(i32::try_from(value.whole(row)?).ok()?),
        (Column::Whole(_), DataType::Timestamp | DataType::TimestampTz) => times::timestamp_text(value.whole(row)?),
        (Column::Whole(_), _) => value.whole(row)?.to_string(),
        (Column::Real(_), _) => numbers::real_text(value.real(row)?, *from == DataType::Float),
        // Others than whole ones are refused: versions of Hive write them in different ways.
        (Column::Decimal(_), _) => value.decimal(row)?.to_string(),
        (Column::Binary(_), _) => String::from_utf8_lossy(value.binary(row)?).into_owned(),
        _ => value.text(row)?.to_owned(),
    })
}

fn time(value: &Value, row: usize, from: &DataType, to: &DataType) -> Option<i64> {
    if let Some(text) = value.text(row) {
        // Only `try_cast` keeps this null: with `cast`, a string in doubt fails its row.
        return parsed_time(text, to).unwrap_or_default();
    }
    let found = value.whole(row)?;
    Some(match (from, *to == DataType::Date) {
        (DataType::Date, false) => found * times::DAY_MICROS,
        (DataType::Timestamp | DataType::TimestampTz, true) => found.div_euclid(times::DAY_MICROS),
        _ => found,
    })
}

pub(super) fn parsed_time(text: &str, to: &DataType) -> Result<Option<i64>, times::Doubt> {
    if *to == DataType::Date { times::date(text).map(|days| days.map(i64::from)) } else { times::timestamp(text) }
}
