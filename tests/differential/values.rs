//! Values as bytes: equal bytes are equal values, whoever wrote them. `oracle/Values.java` says the form.
//!
//! In: Arrow arrays. Out: a row's bytes, and bytes as text for people.

use arrow::array::{Array, AsArray};
use arrow::datatypes::{
    DataType as ArrowType, Date32Type, Decimal128Type, Float32Type, Float64Type, Int8Type, Int16Type, Int32Type,
    Int64Type, TimestampMicrosecondType,
};
use skein_model::time::civil::date_parts;
use skein_model::types::DataType;

/// Appends the value at `row` of `array`.
pub(crate) fn write(array: &dyn Array, row: usize, out: &mut Vec<u8>) {
    if array.is_null(row) {
        out.push(0);
        return;
    }
    out.push(1);
    let mut whole = |value: i64| out.extend(value.to_be_bytes());
    match array.data_type() {
        ArrowType::Boolean => out.push(u8::from(array.as_boolean().value(row))),
        ArrowType::Int8 => whole(array.as_primitive::<Int8Type>().value(row).into()),
        ArrowType::Int16 => whole(array.as_primitive::<Int16Type>().value(row).into()),
        ArrowType::Int32 => whole(array.as_primitive::<Int32Type>().value(row).into()),
        ArrowType::Int64 => whole(array.as_primitive::<Int64Type>().value(row)),
        ArrowType::Date32 => whole(array.as_primitive::<Date32Type>().value(row).into()),
        ArrowType::Timestamp(..) => whole(array.as_primitive::<TimestampMicrosecondType>().value(row)),
        ArrowType::Float32 => {
            let value = array.as_primitive::<Float32Type>().value(row);
            out.extend(if value.is_nan() { 0x7fc0_0000 } else { value.to_bits() }.to_be_bytes());
        }
        ArrowType::Float64 => {
            let value = array.as_primitive::<Float64Type>().value(row);
            out.extend(if value.is_nan() { 0x7ff8_0000_0000_0000 } else { value.to_bits() }.to_be_bytes());
        }
        ArrowType::Decimal128(_, scale) => {
            bytes(decimal(array.as_primitive::<Decimal128Type>().value(row), *scale).as_bytes(), out);
        }
        ArrowType::Utf8 => bytes(array.as_string::<i32>().value(row).as_bytes(), out),
        ArrowType::Binary => bytes(array.as_binary::<i32>().value(row), out),
        ArrowType::List(_) => {
            let items = array.as_list::<i32>().value(row);
            count(items.len(), out);
            (0..items.len()).for_each(|item| write(&items, item, out));
        }
        ArrowType::Map(..) => {
            let entries = array.as_map().value(row);
            let mut pairs: Vec<Vec<u8>> = Vec::with_capacity(entries.len());
            for entry in 0..entries.len() {
                let mut pair = Vec::new();
                entries.columns().iter().for_each(|part| write(part, entry, &mut pair));
                pairs.push(pair);
            }
            pairs.sort();
            count(pairs.len(), out);
            out.extend(pairs.concat());
        }
        ArrowType::Struct(_) => array.as_struct().columns().iter().for_each(|part| write(part, row, out)),
        other => panic!("no source has columns of {other}"),
    }
}

fn count(count: usize, out: &mut Vec<u8>) {
    out.extend(u32::try_from(count).expect("tests' values are small").to_be_bytes());
}

fn bytes(value: &[u8], out: &mut Vec<u8>) {
    count(value.len(), out);
    out.extend(value);
}

/// Digits without zeros at the end of a fraction.
fn decimal(value: i128, scale: i8) -> String {
    let scale = usize::try_from(scale).expect("scales are not negative");
    let digits = format!("{:0>width$}", value.unsigned_abs(), width = scale + 1);
    let (whole, fraction) = digits.split_at(digits.len() - scale);
    let fraction = fraction.trim_end_matches('0');
    let (sign, point) = (if value < 0 { "-" } else { "" }, if fraction.is_empty() { "" } else { "." });
    format!("{sign}{whole}{point}{fraction}")
}

/// The value of `data_type` that `row` begins with, as people read it; it is taken off.
pub(crate) fn shown(data_type: &DataType, row: &mut &[u8]) -> String {
    if take(row, 1) == [0] {
        return "null".to_owned();
    }
    let list = |row: &mut &[u8], one: &dyn Fn(&mut &[u8]) -> String| {
        let count = length(row);
        (0..count).map(|_| one(row)).collect::<Vec<_>>().join(", ")
    };
    match data_type {
        DataType::Time | DataType::Uuid => unreachable!("Hive has no such type"),
        DataType::Boolean => (take(row, 1) == [1]).to_string(),
        DataType::TinyInt | DataType::SmallInt | DataType::Int | DataType::BigInt => whole(row).to_string(),
        DataType::Float => {
            format!("{:?}", f32::from_bits(u32::from_be_bytes(take(row, 4).try_into().expect("4 bytes"))))
        }
        DataType::Double => format!("{:?}", f64::from_bits(whole(row).cast_unsigned())),
        DataType::Date => day(whole(row)),
        DataType::Timestamp | DataType::TimestampTz => {
            let micros = whole(row);
            let (days, clock) = (micros.div_euclid(86_400_000_000), micros.rem_euclid(86_400_000_000));
            let seconds = clock / 1_000_000;
            let (hour, minute, second) = (seconds / 3_600, seconds / 60 % 60, seconds % 60);
            format!("{} {hour:02}:{minute:02}:{second:02}.{:06}", day(days), clock % 1_000_000)
        }
        DataType::Decimal { .. } => {
            let length = length(row);
            String::from_utf8_lossy(take(row, length)).into_owned()
        }
        DataType::String | DataType::Char { .. } | DataType::Varchar { .. } | DataType::Binary => {
            let length = length(row);
            let bytes = take(row, length);
            match std::str::from_utf8(bytes) {
                Ok(text) => format!("{text:?}"),
                Err(_) => format!("bytes {}", hex(bytes)),
            }
        }
        DataType::Array(element) => format!("[{}]", list(row, &|row| shown(element, row))),
        DataType::Map(key, value) => {
            format!("{{{}}}", list(row, &|row| format!("{}: {}", shown(key, row), shown(value, row))))
        }
        DataType::Struct(fields) => {
            let parts: Vec<String> =
                fields.iter().map(|field| format!("{}: {}", field.name, shown(&field.data_type, row))).collect();
            format!("({})", parts.join(", "))
        }
    }
}

/// Two digits a byte.
pub(crate) fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().join(" ")
}

fn take<'a>(row: &mut &'a [u8], length: usize) -> &'a [u8] {
    let (taken, rest) = row.split_at(length);
    *row = rest;
    taken
}

fn whole(row: &mut &[u8]) -> i64 {
    i64::from_be_bytes(take(row, 8).try_into().expect("8 bytes"))
}

fn length(row: &mut &[u8]) -> usize {
    usize::try_from(u32::from_be_bytes(take(row, 4).try_into().expect("4 bytes"))).expect("32 bits fit")
}

/// The date of a day since 1970, in a calendar without a gap.
fn day(days: i64) -> String {
    let (year, month, day) = date_parts(days);
    format!("{year:04}-{month:02}-{day:02}")
}
