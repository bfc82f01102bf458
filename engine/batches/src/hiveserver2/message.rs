//! Writes the calls to HiveServer2 and reads its answers, within limits. `session` says what the fields mean.

use std::io::Read;

use skein_engine_catalogs::metastore::tree::{self, Tree, Value};
use thrift::protocol::{TBinaryInputProtocol, TInputProtocol, TMessageType};
use thrift::transport::TBufferedReadTransport;
use thrift::{ProtocolErrorKind, TConfiguration, new_protocol_error};

/// Longest answer, bytes: one row of aggregates over a hundred columns has less than one megabyte.
pub(super) const MAX_ANSWER_BYTES: u64 = 16 << 20;
/// Most elements of a list: an answer has one row.
const MAX_ELEMENTS: usize = 100_000;

/// Bytes that are read from a connection at once.
const READ_BYTES: usize = 16 << 10;

/// The bytes of a call whose one argument is a struct.
pub(super) fn request(call: &str, sequence: i32, argument: &Value) -> thrift::Result<Vec<u8>> {
    tree::message(call, TMessageType::Call, sequence, &[(1, argument.clone())])
}

pub(super) enum Reply {
    /// The result's struct.
    Result(Tree),
    /// The message of an exception of the protocol itself.
    Exception(String),
}

/// Reads the answer to a call.
pub(super) fn answer(from: impl Read, call: &str, sequence: i32) -> thrift::Result<Reply> {
    let limits = TConfiguration::builder()
        .max_message_size(usize::try_from(MAX_ANSWER_BYTES).ok())
        .max_frame_size(usize::try_from(MAX_ANSWER_BYTES).ok())
        .max_container_size(Some(MAX_ELEMENTS))
        .max_string_size(usize::try_from(MAX_ANSWER_BYTES).ok())
        .build()?;
    let limited = from.take(MAX_ANSWER_BYTES);
    let mut input =
        TBinaryInputProtocol::with_config(TBufferedReadTransport::with_capacity(READ_BYTES, limited), true, limits);
    if let Some(error) = tree::begin_reply(&mut input, call, sequence)? {
        return Ok(Reply::Exception(error.message));
    }
    let result = Tree::read(&mut input)?;
    input.read_message_end()?;
    match result.inner(0) {
        Some(found) => Ok(Reply::Result(found.clone())),
        None => Err(new_protocol_error(ProtocolErrorKind::InvalidData, "it has no result")),
    }
}

/// What a server answers.
#[cfg(test)]
pub(super) fn reply(call: &str, sequence: i32, result: &Value) -> Vec<u8> {
    tree::message(call, TMessageType::Reply, sequence, &[(0, result.clone())]).unwrap()
}

/// A call as a server reads it: its name, its number, its argument.
#[cfg(test)]
pub(super) fn called(from: impl Read) -> Option<(String, i32, Tree)> {
    let mut input = TBinaryInputProtocol::new(from, true);
    let begin = input.read_message_begin().ok()?;
    let arguments = Tree::read(&mut input).ok()?;
    Some((begin.name, begin.sequence_number, arguments.inner(1)?.clone()))
}

#[cfg(test)]
mod tests {
    use skein_engine_catalogs::metastore::tree::{list, structure, text};
    use thrift::protocol::TType;

    use super::*;

    #[test]
    fn whatever_bytes_come_reading_ends() {
        let result = structure([(1, text("guid")), (2, Value::Bool(true)), (3, list(TType::I64, [Value::Long(-1)]))]);
        let bytes = reply("F", 7, &result);
        let Reply::Result(read) = answer(&bytes[..], "F", 7).unwrap() else { panic!("it is no exception") };
        assert_eq!(Value::Struct(read), result);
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
