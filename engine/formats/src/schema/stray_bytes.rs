//! Strings with bytes that are not UTF-8. Hive shows U+FFFD in their place, and so does the new table.

use std::borrow::Cow;
use std::sync::Arc;

use arrow::array::{Array, ArrayData, ArrayRef, AsArray, StringArray, make_array};
use arrow::datatypes::DataType as ArrowType;
use arrow::error::ArrowError;
use skein_model::evidence::ColumnReading;

/// `bytes` as Java decodes them. It is borrowed exactly if they are UTF-8.
#[inline]
pub(crate) fn decoded(bytes: &[u8]) -> Cow<'_, str> {
    std::str::from_utf8(bytes).map_or_else(|_| Cow::Owned(replaced(bytes)), Cow::Borrowed)
}

#[cold]
fn replaced(mut bytes: &[u8]) -> String {
    let mut text = String::with_capacity(bytes.len() + 2);
    while let Some(chunk) = bytes.utf8_chunks().next() {
        text.push_str(chunk.valid());
        bytes = &bytes[chunk.valid().len()..];
        // Unlike Rust, Java takes an encoded surrogate for one fault.
        let length = match bytes {
            [0xed, 0xa0..=0xbf, 0x80..=0xbf, ..] => 3,
            [0xed, 0xa0..=0xbf, ..] => 2,
            _ => chunk.invalid().len(),
        };
        text.extend((length > 0).then_some(char::REPLACEMENT_CHARACTER));
        bytes = &bytes[length..];
    }
    text
}

/// Strings of `values`; `count` grows by those that are not UTF-8.
pub(crate) fn strings<B: AsRef<[u8]>>(values: impl Iterator<Item = Option<B>>, count: &mut u64) -> ArrayRef {
    let mut string = |bytes: B| {
        let text = decoded(bytes.as_ref());
        *count += u64::from(matches!(text, Cow::Owned(_)));
        text.into_owned()
    };
    Arc::new(values.map(|bytes| bytes.map(&mut string)).collect::<StringArray>())
}

/// `array` as a `wanted`: where that type has strings, at any depth, `leaf` makes them of what the array has there.
pub(crate) fn with_strings(
    array: &ArrayRef,
    wanted: &ArrowType,
    leaf: &mut dyn FnMut(&ArrayRef) -> ArrayRef,
) -> Result<ArrayRef, ArrowError> {
    let parts: Vec<&ArrowType> = match wanted {
        ArrowType::Utf8 => return Ok(leaf(array)),
        ArrowType::List(part) | ArrowType::Map(part, _) => vec![part.data_type()],
        ArrowType::Struct(fields) => fields.iter().map(|field| field.data_type()).collect(),
        ArrowType::Union(fields, _) => fields.iter().map(|(_, field)| field.data_type()).collect(),
        _ => return Ok(Arc::clone(array)),
    };
    let data = array.to_data();
    let child =
        |(child, part): (&ArrayData, &ArrowType)| Ok(with_strings(&make_array(child.clone()), part, leaf)?.to_data());
    let children = data.child_data().iter().zip(parts).map(child).collect::<Result<_, ArrowError>>()?;
    Ok(make_array(data.into_builder().data_type(wanted.clone()).child_data(children).build()?))
}

/// Decodes a column that has bytes where `wanted` has strings, and counts its values.
pub fn decoded_column(
    column: &ArrayRef,
    wanted: &ArrowType,
    reading: &mut ColumnReading,
) -> Result<ArrayRef, ArrowError> {
    reading.fitting += super::decoding::values(column);
    with_strings(column, wanted, &mut |leaf| {
        let bytes = leaf.as_binary::<i32>();
        match StringArray::try_from_binary(bytes.clone()) {
            Ok(valid) => Arc::new(valid),
            Err(_) => strings(bytes.iter(), &mut reading.replaced),
        }
    })
}

/// How many strings within the value at `row` have a U+FFFD.
pub(crate) fn count_in(array: &dyn Array, row: usize) -> u64 {
    let all = |parts: &dyn Array| (0..parts.len()).map(|row| count_in(parts, row)).sum();
    match array.data_type() {
        _ if array.is_null(row) => 0,
        ArrowType::Utf8 => array.as_string::<i32>().value(row).contains(char::REPLACEMENT_CHARACTER).into(),
        ArrowType::List(_) => all(&array.as_list::<i32>().value(row)),
        ArrowType::Map(..) => all(&array.as_map().value(row)),
        ArrowType::Struct(_) => array.as_struct().columns().iter().map(|part| count_in(part, row)).sum(),
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_fault_becomes_one_replacement_character_as_in_java() {
        for (bytes, text) in [
            (&b"caf\xe9 noir"[..], "caf\u{fffd} noir"),
            (b"\xe2\x82", "\u{fffd}"),
            (b"\xed\xa0\x80\xed\xb0a", "\u{fffd}\u{fffd}a"),
            (b"\xc0\x80", "\u{fffd}\u{fffd}"),
        ] {
            assert_eq!(decoded(bytes), text);
        }
    }
}
