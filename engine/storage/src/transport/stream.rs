//! A TCP connection, with or without TLS, whose reads and writes end at a deadline.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::Instant;

use rustls::pki_types::ServerName;
use rustls::{ClientConnection, StreamOwned};
use skein_trust::Authorities;

use crate::sockets;

/// A connection whose reads and writes end at a time.
#[derive(Debug)]
pub struct Timed {
    stream: TcpStream,
    until: Instant,
}

impl Read for Timed {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        sockets::read(&self.stream, into, self.until)
    }
}

impl Write for Timed {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        sockets::write(&self.stream, bytes, self.until)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.stream.flush()
    }
}

/// A connection, encrypted or not.
#[derive(Debug)]
pub enum Stream {
    /// Plain TCP.
    Open(Timed),
    /// TLS over TCP.
    Encrypted(Box<StreamOwned<ClientConnection, Timed>>),
}

impl Stream {
    /// Connects by `until`. With TLS, the authorities in `ca_file` are trusted besides the system's.
    pub fn open((host, port): (&str, u16), tls: bool, ca_file: Option<&str>, until: Instant) -> io::Result<Self> {
        let mut timed = Timed { stream: sockets::connect(host, port, until)?, until };
        if !tls {
            return Ok(Self::Open(timed));
        }
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        let config = Authorities::with_file(ca_file).map_err(io::Error::other)?.tls();
        let mut connection = ClientConnection::new(Arc::new(config), name).map_err(io::Error::other)?;
        let failed = |error: io::Error| io::Error::new(error.kind(), format!("the TLS handshake failed: {error}"));
        connection.complete_io(&mut timed).map_err(failed)?;
        Ok(Self::Encrypted(Box::new(StreamOwned::new(connection, timed))))
    }

    /// Sets the deadline of all further reads and writes.
    pub fn until(&mut self, until: Instant) {
        match self {
            Self::Open(stream) => stream.until = until,
            Self::Encrypted(stream) => stream.sock.until = until,
        }
    }
}

impl Read for Stream {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        match self {
            Self::Open(stream) => stream.read(into),
            Self::Encrypted(stream) => stream.read(into),
        }
    }
}

impl Write for Stream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Self::Open(stream) => stream.write(bytes),
            Self::Encrypted(stream) => stream.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match self {
            Self::Open(stream) => stream.flush(),
            Self::Encrypted(stream) => stream.flush(),
        }
    }
}
