//! Which value is less, and which are the same. NaN equals itself and is greater than all numbers; -0.0 equals 0.0.

use std::cmp::Ordering;
use std::collections::HashSet;

use skein_expr::typed::Operation;
use skein_model::types::DataType;

use super::decimals;
use super::evaluate::Call;
use super::numbers::scale;
use super::values::{Column, Value, Why, truths};

/// Doubles in the order of Hive and Spark.
pub(super) fn reals(one: f64, other: f64) -> Ordering {
    one.partial_cmp(&other).unwrap_or_else(|| one.is_nan().cmp(&other.is_nan()))
}

/// Compares values of one family; `None` if one is null.
fn order(one: &Value, other: &Value, scales: (u8, u8), rows: (usize, usize)) -> Option<Ordering> {
    match &one.column {
        Column::Truth(_) => Some(one.truth(rows.0)?.cmp(&other.truth(rows.1)?)),
        Column::Whole(_) => Some(one.whole(rows.0)?.cmp(&other.whole(rows.1)?)),
        Column::Real(_) => Some(reals(one.real(rows.0)?, other.real(rows.1)?)),
        Column::Decimal(_) => {
            Some(decimals::compare((one.decimal(rows.0)?, scales.0), (other.decimal(rows.1)?, scales.1)))
        }
        Column::Text(_) => Some(one.text(rows.0)?.as_bytes().cmp(other.text(rows.1)?.as_bytes())),
        Column::Binary(_) => Some(one.binary(rows.0)?.cmp(other.binary(rows.1)?)),
        Column::Nested(_) => None,
    }
}

/// Whether the value in one row equals that in another.
pub(super) fn equal(one: &Value, other: &Value, types: (&DataType, &DataType), rows: (usize, usize)) -> Option<bool> {
    order(one, other, (scale(types.0), scale(types.1)), rows).map(Ordering::is_eq)
}

/// A value that can be looked up.
#[derive(PartialEq, Eq, Hash)]
enum Key<'a> {
    Truth(bool),
    Whole(i64),
    Bits(u64),
    Decimal(i128),
    Bytes(&'a [u8]),
}

fn key(value: &Value, row: usize) -> Option<Key<'_>> {
    match &value.column {
        Column::Truth(_) => value.truth(row).map(Key::Truth),
        Column::Whole(_) => value.whole(row).map(Key::Whole),
        Column::Real(_) => value.real(row).map(|real| Key::Bits(if real.is_nan() { f64::NAN } else { real }.to_bits())),
        Column::Decimal(_) => value.decimal(row).map(Key::Decimal),
        Column::Text(_) => value.text(row).map(|text| Key::Bytes(text.as_bytes())),
        Column::Binary(_) => value.binary(row).map(Key::Bytes),
        Column::Nested(_) => None,
    }
}

fn within(call: &Call<'_>) -> Result<Column, Why> {
    let Some((value, list)) = call.arguments.split_first() else { return Err("there is no list".to_owned()) };
    let fixed: HashSet<Key<'_>> = list.iter().filter(|item| item.once).filter_map(|item| key(item, 0)).collect();
    let has_null = list.iter().any(|item| item.once && item.is_null(0));
    let others: Vec<&Value> = list.iter().filter(|item| !item.once).collect();
    truths(call.rows, |row| {
        let Some(wanted) = key(value, row) else { return Ok(None) };
        if fixed.contains(&wanted) || others.iter().any(|item| key(item, row).as_ref() == Some(&wanted)) {
            return Ok(Some(true));
        }
        let unknown = has_null || others.iter().any(|item| item.is_null(row));
        Ok(if unknown { None } else { Some(false) })
    })
}

pub(super) fn result(call: &Call<'_>, operation: &Operation) -> Result<Column, Why> {
    if *operation == Operation::In {
        return within(call);
    }
    if matches!(operation, Operation::Greatest | Operation::Least) {
        let wanted = if *operation == Operation::Least { Ordering::Less } else { Ordering::Greater };
        let scale = scale(call.to);
        return Column::picked(call.rows, call.arguments, |row| {
            let mut best = 0;
            for place in 0..call.arguments.len() {
                if call.arguments[place].is_null(row) {
                    return None;
                }
                let order = order(&call.arguments[place], &call.arguments[best], (scale, scale), (row, row));
                if order == Some(wanted) {
                    best = place;
                }
            }
            Some(best)
        });
    }
    let (one, other) = (call.at(0)?, call.at(1)?);
    let scales = (scale(call.from[0]), scale(call.from[1]));
    let holds = |order: Ordering| match operation {
        Operation::Less => order.is_lt(),
        Operation::LessOrEqual => order.is_le(),
        _ => order.is_eq(),
    };
    if *operation == Operation::Same {
        return truths(call.rows, |row| {
            let same = order(one, other, scales, (row, row)).map(Ordering::is_eq);
            Ok(Some(same.unwrap_or_else(|| one.is_null(row) && other.is_null(row))))
        });
    }
    truths(call.rows, |row| Ok(order(one, other, scales, (row, row)).map(holds)))
}
