//! Builds structs, arrays and maps.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, ListArray, MapArray, StringBuilder, StructArray};
use arrow::buffer::{NullBuffer, OffsetBuffer};
use arrow::datatypes::{DataType as ArrowType, Field};
use skein_expr::typed::Operation;

use super::compare::equal;
use super::evaluate::Call;
use super::values::{Column, Why};
use crate::types::arrow_type;

pub(super) fn result(call: &Call<'_>, operation: &Operation) -> Result<Column, Why> {
    if *operation == Operation::Split {
        return split(call);
    }
    let arguments =
        call.arguments.iter().zip(&call.from).map(|(value, from)| value.clone().into_arrow(call.rows, from));
    let arguments: Vec<ArrayRef> = arguments.collect::<Result<_, _>>()?;
    match arrow_type(call.to) {
        ArrowType::Struct(fields) => nested(StructArray::try_new(fields, arguments, None)),
        ArrowType::Map(entries, _) => {
            let ArrowType::Struct(fields) = entries.data_type() else { return Err("a map has no entries".to_owned()) };
            let (places, lengths) = entries_of(call)?;
            let side = |side: usize| interleave(arguments.iter().skip(side).step_by(2), &places);
            let pairs = StructArray::try_new(fields.clone(), vec![side(0)?, side(1)?], None);
            nested(pairs.and_then(|pairs| {
                MapArray::try_new(entries.clone(), OffsetBuffer::from_lengths(lengths), pairs, None, false)
            }))
        }
        _ => {
            let places: Vec<(usize, usize)> =
                (0..call.rows).flat_map(|row| (0..arguments.len()).map(move |at| (at, row))).collect();
            list(interleave(arguments.iter(), &places)?, std::iter::repeat_n(arguments.len(), call.rows), None)
        }
    }
}

/// A pair's position among the arguments, and a row.
type EntryPlace = (usize, usize);

/// The entries of all maps, and how many each map has.
fn entries_of(call: &Call<'_>) -> Result<(Vec<EntryPlace>, Vec<usize>), Why> {
    let (keys, types): (Vec<_>, _) = (call.arguments.iter().step_by(2).collect(), (call.from[0], call.from[0]));
    let (mut places, mut lengths) = (Vec::<EntryPlace>::new(), Vec::new());
    for row in 0..call.rows {
        let first = places.len();
        for (pair, key) in keys.iter().enumerate() {
            if key.is_null(row) {
                return Err("a map's key is null, which Iceberg does not allow".to_owned());
            }
            match places[first..]
                .iter_mut()
                .find(|(earlier, _)| equal(keys[*earlier], key, types, (row, row)) == Some(true))
            {
                Some(earlier) => earlier.0 = pair,
                None => places.push((pair, row)),
            }
        }
        lengths.push(places.len() - first);
    }
    Ok((places, lengths))
}

fn split(call: &Call<'_>) -> Result<Column, Why> {
    let (value, matcher) = (call.at(0)?, call.patterns.get(call.at(1)?.text(0).unwrap_or_default())?);
    let (mut parts, mut lengths) = (StringBuilder::new(), vec![0; call.rows]);
    for (length, text) in lengths.iter_mut().enumerate().filter_map(|(row, length)| Some((length, value.text(row)?))) {
        matcher.split(text, |part| {
            parts.append_value(part);
            *length += 1;
        });
    }
    list(Arc::new(parts.finish()), lengths, value.column.array().logical_nulls())
}

pub(super) fn list(
    elements: ArrayRef,
    lengths: impl IntoIterator<Item = usize>,
    nulls: Option<NullBuffer>,
) -> Result<Column, Why> {
    let field = Arc::new(Field::new("element", elements.data_type().clone(), true));
    nested(ListArray::try_new(field, OffsetBuffer::from_lengths(lengths), elements, nulls))
}

fn interleave<'a>(arrays: impl Iterator<Item = &'a ArrayRef>, places: &[(usize, usize)]) -> Result<ArrayRef, Why> {
    let arrays: Vec<&dyn Array> = arrays.map(AsRef::as_ref).collect();
    arrow::compute::interleave(&arrays, places).map_err(|error| error.to_string())
}

fn nested(array: Result<impl Array + 'static, arrow::error::ArrowError>) -> Result<Column, Why> {
    Ok(Column::Nested(Arc::new(array.map_err(|error| error.to_string())?)))
}
