//! SASL's negotiation as Thrift frames it, with the mechanisms PLAIN (RFC 4616) and GSSAPI (RFC 4752).

use std::io::{self, Read, Write};
use std::time::{Duration, Instant};

use skein_gssapi::Context;
use skein_model::connection::{KerberosService, Qop};

use super::stream::Stream;
use crate::kerberos::{self, KerberosError};

const START: u8 = 1;
const OK: u8 = 2;
const COMPLETE: u8 = 5;
/// Longest message of the negotiation.
const MAX_BYTES: usize = 64 << 10;
/// The bit of each security layer, strongest first.
const LAYERS: [(u8, Qop); 3] = [(4, Qop::AuthConf), (2, Qop::AuthInt), (1, Qop::Auth)];

pub(super) fn plain(stream: &mut Stream, user: &str, password: &str) -> io::Result<()> {
    send(stream, &[(START, b"PLAIN"), (OK, format!("\0{user}\0{password}").as_bytes())])?;
    while receive(stream)?.0 != COMPLETE {
        send(stream, &[(COMPLETE, &[])])?;
    }
    Ok(())
}

/// Authenticates both sides, and agrees on the strongest protection that the service offers.
pub(super) fn gssapi(
    stream: &mut Stream,
    service: KerberosService<'_>,
    host: &str,
    time: Duration,
) -> io::Result<(Context, Qop)> {
    let principal = service.principal_on(host);
    let failed = |error: skein_gssapi::Error| KerberosError::rejected(&principal, &error.0);
    let answer = |stream: &mut Stream| {
        receive(stream).map_err(|error| match error.kind() {
            io::ErrorKind::PermissionDenied => KerberosError::rejected(&principal, &error.to_string()).into(),
            kind => io::Error::new(kind, format!("it does not answer a Kerberos login: {error}")),
        })
    };
    let (mut context, token) = kerberos::initiate(service.client, &principal)?;
    stream.until(Instant::now() + time);
    send(stream, &[(START, b"GSSAPI"), (OK, &token)])?;
    while !context.is_established() {
        let token = context.step(&answer(stream)?.1).map_err(failed)?;
        send(stream, &[(OK, &token)])?;
    }
    let offer = context.unwrap(&answer(stream)?.1, false).map_err(failed)?;
    let strongest = LAYERS.into_iter().find(|(bit, _)| offer.first().is_some_and(|offered| offered & bit != 0));
    let (bit, qop) = strongest.ok_or_else(|| malformed("it offers no security layer"))?;
    if qop < service.least {
        let why = format!("it offers {qop}, and the connection's qop requires {}", service.least);
        return Err(io::Error::new(io::ErrorKind::PermissionDenied, why));
    }
    let size = if qop == Qop::Auth { 0 } else { u8::MAX };
    send(stream, &[(COMPLETE, &context.wrap(&[bit, size, size, size], false).map_err(failed)?)])?;
    if answer(stream)?.0 == COMPLETE { Ok((context, qop)) } else { Err(malformed("it does not complete the login")) }
}

fn send(stream: &mut Stream, messages: &[(u8, &[u8])]) -> io::Result<()> {
    let mut bytes = Vec::new();
    for (status, payload) in messages {
        bytes.push(*status);
        bytes.extend(super::frame(payload)?);
    }
    stream.write_all(&bytes)?;
    stream.flush()
}

/// Status and payload of the next message; a refusal is `PermissionDenied` with the server's words.
fn receive(stream: &mut Stream) -> io::Result<(u8, Vec<u8>)> {
    let mut head = [0; 5];
    stream.read_exact(&mut head)?;
    let [status, length @ ..] = head;
    let length = u32::from_be_bytes(length) as usize;
    if length > MAX_BYTES {
        return Err(malformed("the answer is not a SASL message"));
    }
    let mut payload = vec![0; length];
    stream.read_exact(&mut payload)?;
    match status {
        OK | COMPLETE => Ok((status, payload)),
        _ => Err(io::Error::new(io::ErrorKind::PermissionDenied, String::from_utf8_lossy(&payload))),
    }
}

fn malformed(why: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why)
}
