//! Carries Thrift messages over TCP, with or without TLS and SASL. Every read and write has a deadline.

mod sasl;
mod stream;

use std::io::{self, Cursor, Read, Write};
use std::time::{Duration, Instant};

use skein_gssapi::Context;
use skein_model::connection::{KerberosService, Qop};

pub use stream::Stream;

/// Longest signed or encrypted frame, which is held whole. Java's servers put each answer into one.
const MAX_WRAPPED_BYTES: u64 = 256 << 20;

/// A connection that is ready for calls.
#[derive(Debug)]
pub struct Link {
    stream: Stream,
    layer: Layer,
}

#[derive(Debug)]
enum Layer {
    /// No SASL.
    Bare,
    /// Frames in the clear; `left` bytes of the current one are unread.
    Frames { left: u64 },
    /// Frames that are signed, and perhaps encrypted.
    Wrapped { context: Context, encrypt: bool, unread: Cursor<Vec<u8>> },
}

impl Link {
    /// A link without authentication, whose bytes are sent as they are.
    pub fn bare(stream: Stream) -> Self {
        Self { stream, layer: Layer::Bare }
    }

    /// Logs in with SASL PLAIN. All later messages are framed.
    pub fn with_password(mut stream: Stream, user: &str, password: &str) -> io::Result<Self> {
        sasl::plain(&mut stream, user, password)?;
        Ok(Self { stream, layer: Layer::Frames { left: 0 } })
    }

    /// The service has `time` to answer, counted from when the KDC has issued the ticket.
    pub fn with_kerberos(
        mut stream: Stream,
        service: KerberosService<'_>,
        host: &str,
        time: Duration,
    ) -> io::Result<Self> {
        let layer = match sasl::gssapi(&mut stream, service, host, time)? {
            (_, Qop::Auth) => Layer::Frames { left: 0 },
            (context, qop) => Layer::Wrapped { context, encrypt: qop == Qop::AuthConf, unread: Cursor::default() },
        };
        Ok(Self { stream, layer })
    }

    /// The protection that SASL agreed on; none without SASL.
    pub fn qop(&self) -> Option<Qop> {
        match self.layer {
            Layer::Bare => None,
            Layer::Frames { .. } => Some(Qop::Auth),
            Layer::Wrapped { encrypt, .. } => Some(if encrypt { Qop::AuthConf } else { Qop::AuthInt }),
        }
    }

    /// Sends a request, whose answer must be read by `until`.
    pub fn send(&mut self, request: &[u8], until: Instant) -> io::Result<()> {
        self.stream.until(until);
        match &mut self.layer {
            Layer::Bare => self.stream.write_all(request)?,
            Layer::Frames { .. } => self.stream.write_all(&frame(request)?)?,
            Layer::Wrapped { context, encrypt, .. } => {
                self.stream.write_all(&frame(&context.wrap(request, *encrypt).map_err(io::Error::other)?)?)?;
            }
        }
        self.stream.flush()
    }
}

impl Read for Link {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let stream = &mut self.stream;
        match &mut self.layer {
            _ if into.is_empty() => Ok(0),
            Layer::Bare => stream.read(into),
            Layer::Frames { left } => {
                while *left == 0 {
                    *left = frame_length(stream)?;
                }
                let read = stream.take(*left).read(into)?;
                *left -= read as u64;
                Ok(read)
            }
            Layer::Wrapped { context, encrypt, unread } => {
                while unread.position() == unread.get_ref().len() as u64 {
                    *unread = Cursor::new(context.unwrap(&whole_frame(stream)?, *encrypt).map_err(io::Error::other)?);
                }
                unread.read(into)
            }
        }
    }
}

/// The bytes with their length before them.
pub fn frame(bytes: &[u8]) -> io::Result<Vec<u8>> {
    Ok([&u32::try_from(bytes.len()).map_err(io::Error::other)?.to_be_bytes()[..], bytes].concat())
}

/// Reads the four big-endian bytes that precede a frame.
pub fn frame_length(from: &mut impl Read) -> io::Result<u64> {
    let mut length = [0; 4];
    from.read_exact(&mut length)?;
    Ok(u32::from_be_bytes(length).into())
}

fn whole_frame(stream: &mut Stream) -> io::Result<Vec<u8>> {
    let length = frame_length(stream)?;
    if length > MAX_WRAPPED_BYTES {
        let why = format!("a frame has {length} bytes; the limit is {MAX_WRAPPED_BYTES}");
        return Err(io::Error::new(io::ErrorKind::InvalidData, why));
    }
    let mut bytes = Vec::new();
    let read = stream.take(length).read_to_end(&mut bytes)?;
    if read as u64 == length { Ok(bytes) } else { Err(io::ErrorKind::UnexpectedEof.into()) }
}
