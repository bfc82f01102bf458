//! TCP connections whose every step ends at a time.
//!
//! In: names of machines, deadlines. Out: connections, and bytes over them. Not here: TLS, and what the bytes mean.

use std::io::{self, Read as _, Write as _};
use std::net::{TcpStream, ToSocketAddrs};
use std::time::{Duration, Instant};

use crate::outgoing::meant;

/// Connects to the first address of `host` that answers.
pub fn connect(host: &str, port: u16, until: Instant) -> io::Result<TcpStream> {
    let mut last = io::Error::new(io::ErrorKind::NotFound, "the name has no address");
    for socket in meant(host, (host, port).to_socket_addrs()?)? {
        let Ok(left) = time_left(until) else { break };
        match TcpStream::connect_timeout(&socket, left) {
            Ok(stream) => {
                stream.set_nodelay(true)?;
                return Ok(stream);
            }
            Err(error) => last = error,
        }
    }
    Err(last)
}

/// Reads what there is; an error if there is nothing by `until`.
pub(crate) fn read(mut stream: &TcpStream, into: &mut [u8], until: Instant) -> io::Result<usize> {
    loop {
        stream.set_read_timeout(Some(time_left(until)?))?;
        match stream.read(into) {
            // Any signal interrupts a read with a timeout, and Thrift's buffer would then serve its old bytes again.
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            read => return read.map_err(timed_out),
        }
    }
}

/// Writes what the connection takes; an error if it takes nothing by `until`.
pub(crate) fn write(mut stream: &TcpStream, bytes: &[u8], until: Instant) -> io::Result<usize> {
    stream.set_write_timeout(Some(time_left(until)?))?;
    stream.write(bytes).map_err(timed_out)
}

fn time_left(until: Instant) -> io::Result<Duration> {
    let left = until.saturating_duration_since(Instant::now());
    if left.is_zero() { Err(io::ErrorKind::TimedOut.into()) } else { Ok(left) }
}

/// A socket whose time is over says "would block".
fn timed_out(error: io::Error) -> io::Error {
    if error.kind() == io::ErrorKind::WouldBlock { io::ErrorKind::TimedOut.into() } else { error }
}
