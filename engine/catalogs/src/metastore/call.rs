//! One call: its request as bytes, its answer read to the end.
//!
//! In: a name, arguments, how the result is read. Out: the result, or why there is none.

use std::cell::Cell;
use std::io::{self, BufRead, BufReader, Read};
use std::time::Instant;

use skein_engine_storage::transport::{Link, frame, frame_length};
use thrift::protocol::{TBinaryInputProtocol, TInputProtocol, TMessageType, TType};

use super::tree::{self, Field};
use super::wire::{self, MAX_ANSWER_BYTES};
use super::{MetastoreError, Session};

/// Bytes that are read from the connection at once.
const READ_BYTES: usize = 64 << 10;

/// What an answer is, once it could be read.
pub(super) enum Answer<T> {
    Result(T),
    /// An exception that the call declares: number of its field, message.
    Exception(i16, String),
    /// An exception of the protocol itself.
    Refused(thrift::ApplicationError),
}

#[cfg(any(test, feature = "fuzzing"))]
impl<T> Answer<T> {
    /// The result, if it is one.
    pub(super) fn found(self) -> Option<T> {
        if let Self::Result(found) = self { Some(found) } else { None }
    }
}

impl Session {
    /// Calls `name`. `read` reads the result, which is a `result_type`; the exception in field `declared` is one
    /// that the caller expects.
    ///
    /// The metastore may have closed a pooled connection. A read is then sent again. A change must not be, because it may have been
    /// applied, so it never uses a connection that has not answered in this session.
    pub(super) fn call<T>(
        &mut self,
        name: &'static str,
        arguments: &[Field],
        declared: Option<i16>,
        result_type: TType,
        read: impl FnOnce(&mut dyn TInputProtocol) -> thrift::Result<T>,
    ) -> Result<T, MetastoreError> {
        let mut read = Some(read);
        loop {
            if self.may_be_closed && !name.starts_with("get_") {
                self.open = None;
            }
            let may_repeat = std::mem::take(&mut self.may_be_closed) && self.open.is_some();
            let read_once = |input: &mut dyn TInputProtocol| read.take().expect("a result is read only once")(input);
            self.sequence = self.sequence.wrapping_add(1);
            let left = Cell::new(MAX_ANSWER_BYTES);
            let open = self.open.take().map_or_else(|| self.endpoint.connect(), Ok);
            let mut open = open.inspect_err(|_| self.has_failed = true)?;
            self.address.clone_from(&open.address);
            let answer = self.exchange(&mut open.link, name, arguments, &left, result_type, read_once);
            match answer {
                Ok(_) => self.open = Some(open),
                Err(_) => self.endpoint.close_idle(),
            }
            match self.meaning(answer, name, declared, left.get()) {
                Err(MetastoreError::Broken { .. }) if may_repeat && read.is_some() => {}
                answer => {
                    self.has_failed |=
                        !matches!(answer, Ok(_) | Err(MetastoreError::Declared | MetastoreError::UnknownCall { .. }));
                    return answer;
                }
            }
        }
    }

    /// `bytes_left` is 0 if the answer was cut off at its limit.
    fn meaning<T>(
        &self,
        answer: thrift::Result<Answer<T>>,
        name: &'static str,
        declared: Option<i16>,
        bytes_left: u64,
    ) -> Result<T, MetastoreError> {
        let address = || self.address.to_string();
        match answer {
            Ok(Answer::Result(result)) => Ok(result),
            Ok(Answer::Exception(number, _)) if Some(number) == declared => Err(MetastoreError::Declared),
            Ok(Answer::Exception(_, why)) => Err(MetastoreError::Told { address: address(), call: name, why }),
            Ok(Answer::Refused(error)) if error.kind == thrift::ApplicationErrorKind::UnknownMethod => {
                Err(MetastoreError::UnknownCall { address: address(), call: name, why: error.message })
            }
            Ok(Answer::Refused(error)) => {
                Err(MetastoreError::Failed { address: address(), call: name, why: error.message })
            }
            Err(thrift::Error::Transport(error)) if bytes_left > 0 => {
                Err(MetastoreError::Broken { address: address(), call: name, why: error.message })
            }
            Err(thrift::Error::Transport(_)) => {
                let why = format!("it has more than {MAX_ANSWER_BYTES} bytes, or than its frame");
                Err(MetastoreError::Malformed { address: address(), call: name, why })
            }
            Err(thrift::Error::Protocol(error)) => Err(MetastoreError::Malformed {
                address: address(),
                call: name,
                why: format!("{error} ({})", error.message),
            }),
            Err(error) => Err(MetastoreError::Malformed { address: address(), call: name, why: error.to_string() }),
        }
    }

    fn exchange<T>(
        &self,
        link: &mut Link,
        name: &str,
        arguments: &[Field],
        left: &Cell<u64>,
        result_type: TType,
        read: impl FnOnce(&mut dyn TInputProtocol) -> thrift::Result<T>,
    ) -> thrift::Result<Answer<T>> {
        let mut request = tree::message(name, TMessageType::Call, self.sequence, arguments)?;
        if self.endpoint.framed {
            request = frame(&request)?;
        }
        link.send(&request, Instant::now() + self.call_time)?;
        if self.endpoint.framed {
            left.set(frame_length(link)?.min(MAX_ANSWER_BYTES));
        }
        let channel = Channel { link, left };
        let mut buffered = BufReader::with_capacity(READ_BYTES, channel);
        if let Some(service) = other_service(buffered.fill_buf()?) {
            let why = format!("the service at this port speaks {service}, and not plain Thrift");
            return Err(thrift::new_protocol_error(thrift::ProtocolErrorKind::BadVersion, why));
        }
        let mut input = TBinaryInputProtocol::with_config(buffered, true, wire::limits());
        if let Some(error) = tree::begin_reply(&mut input, name, self.sequence)? {
            return Ok(Answer::Refused(error));
        }
        let answer = result(&mut input, result_type, read)?;
        input.read_message_end()?;
        Ok(answer)
    }
}

/// The protocol of an answer that no metastore gave. Thrift would call it an invalid version.
fn other_service(answer: &[u8]) -> Option<&'static str> {
    match answer {
        [b'H', b'T', b'T', b'P', ..] => Some("HTTP"),
        [0x15, 0x03, ..] => Some("TLS"),
        _ => None,
    }
}

/// The result's struct: field 0 is the result, any other one an exception with its message in field 1.
pub(super) fn result<T>(
    input: &mut dyn TInputProtocol,
    result_type: TType,
    read: impl FnOnce(&mut dyn TInputProtocol) -> thrift::Result<T>,
) -> thrift::Result<Answer<T>> {
    let (mut read, mut answer) = (Some(read), None);
    wire::fields(input, |input, number, kind| {
        if number == 0 && kind == result_type {
            let Some(read) = read.take() else { return Ok(false) };
            answer = Some(Answer::Result(read(input)?));
            return Ok(true);
        }
        if number == 0 || kind != TType::Struct {
            return Ok(false);
        }
        let message = wire::optional_field(input, (1, TType::String), |input| input.read_string())?;
        answer = Some(Answer::Exception(number, message.unwrap_or_default()));
        Ok(true)
    })?;
    if answer.is_none() && result_type == TType::Void {
        answer = read.take().map(|read| read(input)).transpose()?.map(Answer::Result);
    }
    answer.ok_or_else(|| wire::invalid("it has neither result nor exception"))
}

/// Reads one response, and never more bytes than it may have.
struct Channel<'a> {
    link: &'a mut Link,
    /// Bytes that may still be read.
    left: &'a Cell<u64>,
}

impl Read for Channel<'_> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let most = usize::try_from(self.left.get()).unwrap_or(usize::MAX).min(into.len());
        if most == 0 {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "the answer is too long"));
        }
        let read = self.link.read(&mut into[..most])?;
        self.left.set(self.left.get() - read as u64);
        Ok(read)
    }
}
