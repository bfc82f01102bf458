//! Thrift's messages as data: requests are written from it, answers are read into it.
//!
//! In: numbered fields. Out: bytes, and back. Holds: the limits of an answer. Not here: what fields mean (`session`).
//!
//! TCLIService nests a handful of small structs in each call, so a tree of values says a request in one line. Fields that nobody asks for
//! are kept for the moment and dropped with the answer, which is small.

use std::collections::BTreeMap;
use std::io::Read;

use thrift::protocol::{
    TBinaryInputProtocol, TBinaryOutputProtocol, TFieldIdentifier, TInputProtocol, TListIdentifier, TMapIdentifier,
    TMessageIdentifier, TMessageType, TOutputProtocol, TStructIdentifier, TType,
};
use thrift::transport::TBufferedReadTransport;
use thrift::{ProtocolErrorKind, TConfiguration, new_protocol_error};

/// Longest answer, bytes: one row of aggregates over a hundred columns has less than one megabyte.
pub(super) const MAX_ANSWER_BYTES: u64 = 16 << 20;
/// Most elements of a list: an answer has one row.
const MAX_ELEMENTS: usize = 100_000;
/// Deepest nesting; results are five deep.
const MAX_DEPTH: usize = 16;
/// Bytes that are read from a connection at once.
const READ_BYTES: usize = 16 << 10;

/// A value of Thrift's.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Value {
    Flag(bool),
    /// A number of 32 bits, as enumerations are.
    Int(i32),
    Long(i64),
    /// A text or binary.
    Bytes(Vec<u8>),
    List(Vec<Value>),
    /// A map of strings. It is only written.
    Map(BTreeMap<String, String>),
    Struct(Struct),
    /// Of a type that nothing here has: read, and left out of what is written.
    Other,
}

/// Fields by their numbers.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Struct(pub(super) BTreeMap<i16, Value>);

/// A struct of these fields.
pub(super) fn fields<const N: usize>(fields: [(i16, Value); N]) -> Value {
    Value::Struct(Struct(BTreeMap::from(fields)))
}

/// A text.
pub(super) fn text(text: &str) -> Value {
    Value::Bytes(text.as_bytes().to_vec())
}

impl Struct {
    pub(super) fn int(&self, field: i16) -> Option<i32> {
        if let Some(Value::Int(number)) = self.0.get(&field) { Some(*number) } else { None }
    }

    pub(super) fn text(&self, field: i16) -> Option<String> {
        let Some(Value::Bytes(bytes)) = self.0.get(&field) else { return None };
        Some(String::from_utf8_lossy(bytes).into_owned())
    }

    pub(super) fn inner(&self, field: i16) -> Option<&Self> {
        if let Some(Value::Struct(inner)) = self.0.get(&field) { Some(inner) } else { None }
    }

    pub(super) fn list(&self, field: i16) -> &[Value] {
        if let Some(Value::List(list)) = self.0.get(&field) { list } else { &[] }
    }
}

/// The bytes of a call whose one argument is a struct.
pub(super) fn request(call: &str, sequence: i32, argument: &Value) -> thrift::Result<Vec<u8>> {
    written(TMessageType::Call, call, sequence, &fields([(1, argument.clone())]))
}

fn written(kind: TMessageType, call: &str, sequence: i32, content: &Value) -> thrift::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let mut output = TBinaryOutputProtocol::new(&mut bytes, true);
    output.write_message_begin(&TMessageIdentifier::new(call, kind, sequence))?;
    write(&mut output, content)?;
    output.write_message_end()?;
    Ok(bytes)
}

fn kind(value: &Value) -> TType {
    match value {
        Value::Flag(_) => TType::Bool,
        Value::Int(_) => TType::I32,
        Value::Long(_) => TType::I64,
        Value::Bytes(_) => TType::String,
        Value::List(_) => TType::List,
        Value::Map(_) => TType::Map,
        Value::Struct(_) => TType::Struct,
        Value::Other => TType::Void,
    }
}

fn write(output: &mut dyn TOutputProtocol, value: &Value) -> thrift::Result<()> {
    match value {
        Value::Flag(flag) => output.write_bool(*flag),
        Value::Int(number) => output.write_i32(*number),
        Value::Long(number) => output.write_i64(*number),
        Value::Bytes(bytes) => output.write_bytes(bytes),
        Value::Struct(Struct(fields)) => {
            output.write_struct_begin(&TStructIdentifier::new(""))?;
            // What a server put into a handle of its own and nobody here knows, it does not miss.
            for (number, value) in fields.iter().filter(|(_, value)| **value != Value::Other) {
                output.write_field_begin(&TFieldIdentifier::new("", kind(value), *number))?;
                write(output, value)?;
                output.write_field_end()?;
            }
            output.write_field_stop()?;
            output.write_struct_end()
        }
        Value::List(list) => {
            let size = i32::try_from(list.len()).expect("what is sent is short");
            output.write_list_begin(&TListIdentifier::new(list.first().map_or(TType::String, kind), size))?;
            list.iter().try_for_each(|value| write(output, value))?;
            output.write_list_end()
        }
        Value::Map(map) => {
            let size = i32::try_from(map.len()).expect("what is sent is short");
            output.write_map_begin(&TMapIdentifier::new(TType::String, TType::String, size))?;
            map.iter().flat_map(|(key, value)| [key, value]).try_for_each(|text| output.write_string(text))?;
            output.write_map_end()
        }
        Value::Other => Err(new_protocol_error(ProtocolErrorKind::NotImplemented, "its type is not known")),
    }
}

/// Reads the answer to a call: the result's struct, or an exception of the protocol itself.
pub(super) fn answer(from: impl Read, call: &str, sequence: i32) -> thrift::Result<Result<Struct, String>> {
    let limits = TConfiguration::builder()
        .max_message_size(usize::try_from(MAX_ANSWER_BYTES).ok())
        .max_frame_size(usize::try_from(MAX_ANSWER_BYTES).ok())
        .max_recursion_depth(Some(MAX_DEPTH))
        .max_container_size(Some(MAX_ELEMENTS))
        .max_string_size(usize::try_from(MAX_ANSWER_BYTES).ok())
        .build()?;
    let limited = from.take(MAX_ANSWER_BYTES);
    let mut input =
        TBinaryInputProtocol::with_config(TBufferedReadTransport::with_capacity(READ_BYTES, limited), true, limits);
    let begin = input.read_message_begin()?;
    thrift::protocol::verify_expected_service_call(call, &begin.name)?;
    thrift::protocol::verify_expected_sequence_number(sequence, begin.sequence_number)?;
    if begin.message_type == TMessageType::Exception {
        return Ok(Err(thrift::Error::read_application_error_from_in_protocol(&mut input)?.message));
    }
    thrift::protocol::verify_expected_message_type(TMessageType::Reply, begin.message_type)?;
    let result = read_struct(&mut input, MAX_DEPTH)?;
    input.read_message_end()?;
    match result.inner(0) {
        Some(found) => Ok(Ok(found.clone())),
        None => Err(new_protocol_error(ProtocolErrorKind::InvalidData, "it has no result")),
    }
}

fn read_struct(input: &mut dyn TInputProtocol, depth: usize) -> thrift::Result<Struct> {
    let mut fields = BTreeMap::new();
    input.read_struct_begin()?;
    loop {
        let begin = input.read_field_begin()?;
        if begin.field_type == TType::Stop {
            input.read_struct_end()?;
            return Ok(Struct(fields));
        }
        let number = thrift::protocol::field_id(&begin)?;
        fields.insert(number, read(input, begin.field_type, depth)?);
        input.read_field_end()?;
    }
}

fn read(input: &mut dyn TInputProtocol, kind: TType, depth: usize) -> thrift::Result<Value> {
    let Some(depth) = depth.checked_sub(1) else {
        return Err(new_protocol_error(ProtocolErrorKind::DepthLimit, "it is nested too deeply"));
    };
    Ok(match kind {
        TType::Bool => Value::Flag(input.read_bool()?),
        TType::I32 => Value::Int(input.read_i32()?),
        TType::I64 => Value::Long(input.read_i64()?),
        TType::String => Value::Bytes(input.read_bytes()?),
        TType::Struct => Value::Struct(read_struct(input, depth)?),
        TType::List => {
            let begin = input.read_list_begin()?;
            // What is claimed is not allocated: elements are taken as they come.
            let mut list = Vec::new();
            for _ in 0..begin.size {
                list.push(read(input, begin.element_type, depth)?);
            }
            input.read_list_end()?;
            Value::List(list)
        }
        other => {
            input.skip(other)?;
            Value::Other
        }
    })
}

/// What a server answers.
#[cfg(test)]
pub(super) fn reply(call: &str, sequence: i32, result: &Value) -> Vec<u8> {
    written(TMessageType::Reply, call, sequence, &fields([(0, result.clone())])).unwrap()
}

/// A call as a server reads it: its name, its number, its argument.
#[cfg(test)]
pub(super) fn called(from: impl Read) -> Option<(String, i32, Struct)> {
    let mut input = TBinaryInputProtocol::new(from, true);
    let begin = input.read_message_begin().ok()?;
    let arguments = read_struct(&mut input, MAX_DEPTH).ok()?;
    Some((begin.name, begin.sequence_number, arguments.inner(1)?.clone()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whatever_bytes_come_reading_ends() {
        let result = fields([(1, text("guid")), (2, Value::Flag(true)), (3, Value::List(vec![Value::Long(-1)]))]);
        let bytes = reply("F", 7, &result);
        assert_eq!(answer(&bytes[..], "F", 7).unwrap().map(Value::Struct), Ok(result.clone()));
        assert!(answer(&request("F", 7, &result).unwrap()[..], "F", 7).is_err(), "a call is no answer");
        for end in 0..bytes.len() {
            assert!(answer(&bytes[..end], "F", 7).is_err(), "{end} bytes");
        }
        for at in 0..bytes.len() {
            for value in [0, 1, 2, 11, 12, 15, 127, 255] {
                let mut other = bytes.clone();
                other[at] = value;
                let _ = answer(&other[..], "F", 7);
            }
        }
    }
}
