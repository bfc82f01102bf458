//! Compares a string with an integer by all their digits. Hive converts both to doubles, in which 9007199254740993 equals its
//! predecessor. Also finds the integers that such a conversion would publish rounded.

use skein_expr::typed::{Form, Operation, Term, numbers};
use skein_model::types::DataType;

use super::results::Fault;
use super::{Failed, Failures};
use crate::expression::evaluate::{Call, Run};
use crate::expression::numbers::scale;
use crate::expression::values::{Value, Why, reals};

/// From here on, a double stands for several integers.
const INEXACT: f64 = (1_u64 << f64::MANTISSA_DIGITS) as f64;

/// The string or exact number that a term converts to a double.
fn converted_number(term: &Term) -> Option<&Term> {
    let (Form::Call(Operation::Cast, terms), DataType::Double) = (&term.form, &term.data_type) else { return None };
    terms
        .first()
        .filter(|from| matches!(from.data_type, DataType::String | DataType::BigInt | DataType::Decimal { .. }))
}

/// The string or integer that a term converts to a double.
fn converted(term: &Term) -> Option<&Term> {
    converted_number(term).filter(|from| scale(&from.data_type) == 0)
}

fn digits(value: &Value, row: usize) -> Option<i128> {
    value.whole(row).map(i128::from).or(value.decimal(row)).or_else(|| numbers::decimal(value.text(row)?, 0))
}

fn compares(operation: &Operation) -> bool {
    matches!(operation, Operation::Equal | Operation::Less | Operation::LessOrEqual | Operation::Same | Operation::In)
}

/// Where an argument of a comparison equals the first only as a double, moves it to the next double on the right side.
pub(in crate::expression) fn separate_integers(
    run: &Run<'_>,
    operation: &Operation,
    terms: &[Term],
    arguments: &mut [Value],
) -> Result<(), Why> {
    if !compares(operation) || !terms.iter().filter_map(converted).any(|term| term.data_type == DataType::String) {
        return Ok(());
    }
    for place in 1..terms.len() {
        let (Some(first), Some(other)) = (converted(&terms[0]), converted(&terms[place])) else { continue };
        let is_tie = |row: usize| {
            arguments[0].real(row).is_some_and(|real| real.abs() >= INEXACT && arguments[place].real(row) == Some(real))
        };
        if !(0..run.rows).any(is_tie) {
            continue;
        }
        let (first, _) = run.value(first, None)?;
        let (other, _) = run.value(other, None)?;
        let column = reals(run.rows, |row| {
            let real = arguments[place].real(row);
            let exact = if is_tie(row) { digits(&first, row).zip(digits(&other, row)) } else { None };
            Ok(match exact {
                Some((first, other)) if other > first => real.map(f64::next_up),
                Some((first, other)) if other < first => real.map(f64::next_down),
                _ => real,
            })
        })?;
        arguments[place] = Value { column, once: false };
    }
    Ok(())
}

/// Adds a failure to each alternative whose integer became the result only as a rounded double, as in `coalesce(id, 0.5e0)`, and
/// to each integer that equals a double only when it is rounded.
pub(in crate::expression) fn find_rounded<'t>(
    run: &Run<'_>,
    operation: &Operation,
    terms: &'t [Term],
    call: &Call<'_>,
    result: &Value,
    failures: &mut [Failures<'t>],
) -> Result<(), Why> {
    let chooses = matches!(operation, Operation::Case | Operation::Coalesce | Operation::Greatest | Operation::Least);
    if !chooses && !compares(operation) {
        return Ok(());
    }
    for (place, term) in terms.iter().enumerate() {
        let Some(integer) = converted_number(term) else { continue };
        let mut doubles = vec![result];
        if !chooses {
            // Two converted integers have been compared by their digits.
            let stored = terms.iter().zip(call.arguments).filter(|(other, _)| converted_number(other).is_none());
            doubles = stored.map(|(_, value)| value).collect();
        }
        let large_result = |row: usize| {
            let real = call.arguments[place].real(row).filter(|real| real.abs() >= INEXACT)?;
            doubles.iter().any(|double| double.real(row) == Some(real)).then_some(real)
        };
        if (0..call.rows).all(|row| large_result(row).is_none()) {
            continue;
        }
        let (integers, _) = run.value(integer, None)?;
        let unit = 10_i128.pow(scale(&integer.data_type).into());
        let mut all = Vec::new();
        for row in 0..call.rows {
            let is_integer = integers.text(row).is_none_or(|text| text.trim().parse::<i128>().is_ok());
            let pair = large_result(row).zip(digits(&integers, row));
            let is_rounded =
                is_integer && pair.is_some_and(|(real, exact)| (real as i128).checked_mul(unit) != Some(exact));
            all.push(failures[place].at(row).or(is_rounded.then_some(Failed { term, fault: Fault::Rounded })));
        }
        failures[place] = Failures(all);
    }
    Ok(())
}
