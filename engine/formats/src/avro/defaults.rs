//! Values that stand where a file lacks a field.
//!
//! In: a default as the table's schema has it. Out: the same value as a file would hold it, so that it is read like all others.

use serde_json::Value;

use super::header::put_long;
use super::resolve::same;
use super::steps::Constant;
use crate::schema::avro_schema::{Kind, Type};
use skein_model::varint;

/// The value `default` of the type `of`; an error says why it is none.
pub(super) fn constant(default: &Value, of: &Type) -> Result<Constant, String> {
    let mut bytes = Vec::new();
    if write(default, of, &mut bytes) {
        Ok(Constant { bytes, step: same(of) })
    } else {
        Err(format!("{default} is not a valid {}", of.shown()))
    }
}

/// Writes a value; false if it is none of the type.
fn write(value: &Value, of: &Type, bytes: &mut Vec<u8>) -> bool {
    match (&of.kind, value) {
        (Kind::Null, Value::Null) => {}
        (Kind::Boolean, Value::Bool(value)) => bytes.push((*value).into()),
        (Kind::Int | Kind::Long, Value::Number(number)) => {
            let fits = |number: &i64| of.kind == Kind::Long || i32::try_from(*number).is_ok();
            let Some(number) = number.as_i64().filter(fits) else { return false };
            varint::put_signed(bytes, number);
        }
        (Kind::Float, Value::Number(number)) => {
            // By its text: through 64 bits it would be rounded twice.
            let Ok(number) = number.to_string().parse::<f32>() else { return false };
            bytes.extend(number.to_le_bytes());
        }
        (Kind::Double, Value::Number(number)) => {
            let Some(number) = number.as_f64() else { return false };
            bytes.extend(number.to_le_bytes());
        }
        (Kind::String, Value::String(text)) => put_bytes(bytes, text.as_bytes()),
        (Kind::Bytes, Value::String(text)) => match latin(text) {
            Some(value) => put_bytes(bytes, &value),
            None => return false,
        },
        (Kind::Fixed { bytes: length }, Value::String(text)) => {
            match latin(text).filter(|value| value.len() == *length) {
                Some(value) => bytes.extend(value),
                None => return false,
            }
        }
        (Kind::Enum { symbols, .. }, Value::String(symbol)) => {
            let Some(index) = symbols.iter().position(|known| known == symbol) else { return false };
            put_long(bytes, index as u64);
        }
        (Kind::Array(items), Value::Array(list)) => {
            for item in list {
                put_long(bytes, 1);
                if !write(item, items, bytes) {
                    return false;
                }
            }
            put_long(bytes, 0);
        }
        (Kind::Map(values), Value::Object(members)) => {
            for (key, value) in members {
                put_long(bytes, 1);
                put_bytes(bytes, key.as_bytes());
                if !write(value, values, bytes) {
                    return false;
                }
            }
            put_long(bytes, 0);
        }
        (Kind::Record(record), Value::Object(members)) => {
            return record.fields.iter().all(|field| {
                let value = members.get(&field.name).or(field.default.as_ref());
                value.is_some_and(|value| write(value, &field.of, bytes))
            });
        }
        (Kind::Union(branches), value) => {
            let start = bytes.len();
            return branches.iter().enumerate().any(|(index, branch)| {
                bytes.truncate(start);
                put_long(bytes, index as u64);
                write(value, branch, bytes)
            });
        }
        _ => return false,
    }
    true
}

/// Bytes are written as a text of as many characters.
fn latin(text: &str) -> Option<Vec<u8>> {
    text.chars().map(|c| u8::try_from(u32::from(c)).ok()).collect()
}

fn put_bytes(bytes: &mut Vec<u8>, value: &[u8]) {
    put_long(bytes, value.len() as u64);
    bytes.extend_from_slice(value);
}
