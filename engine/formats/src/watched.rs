//! A file under a foreign decoder that remembers why the system refused to read, so that a failing disk is not taken
//! for a damaged file, and that allocates nothing for bytes that it does not have.

use std::io::{self, ErrorKind, Read};
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use skein_engine_storage::failure::copy_of;
use skein_engine_storage::files::{Archived, Cursor, Opened};
use skein_engine_storage::threads::lock;

use crate::schema::decoding::DecodeFailure;

/// The file, and the error that it met.
#[derive(Clone)]
pub struct Watched {
    file: Opened,
    failure: Arc<Mutex<Option<io::Error>>>,
}

impl Watched {
    /// Starts to watch `file`, with no failure recorded.
    pub fn new(file: Opened) -> Self {
        Self { file, failure: Arc::default() }
    }

    /// Watches another view of the same file, and records its failures here.
    pub fn through(&self, file: Opened) -> Self {
        Self { file, failure: Arc::clone(&self.failure) }
    }

    /// The file itself.
    pub fn file(&self) -> &Opened {
        &self.file
    }

    /// The system's error, if one was met since the last call.
    pub fn take_failure(&self) -> Option<io::Error> {
        lock(&self.failure).take()
    }

    /// The cause of a decoder's failure: the read that failed, if there was one.
    #[must_use]
    pub fn cause_of(&self, failure: DecodeFailure) -> DecodeFailure {
        self.take_failure().map_or(failure, DecodeFailure::Io)
    }

    /// Its length when it was opened.
    pub fn length(&self) -> u64 {
        self.file.length()
    }

    /// Reads on from `start`.
    pub fn from(&self, start: u64) -> From {
        From { failure: Arc::clone(&self.failure), cursor: self.file.from(start) }
    }

    /// `length` bytes from `start`.
    pub fn bytes(&self, start: u64, length: u64) -> io::Result<Bytes> {
        let end = start.saturating_add(length);
        match self.file.range(start..end) {
            // Within a remote file's length, an early end is a broken connection and no damage.
            Err(error)
                if error.kind() == ErrorKind::UnexpectedEof && (end > self.length() || self.file.stat().is_none()) =>
            {
                let why = format!("bytes {start} to {end} are wanted, and the file ends at {}", self.length());
                Err(io::Error::new(ErrorKind::UnexpectedEof, why))
            }
            read => read.inspect_err(|error| record(&self.failure, error)),
        }
    }
}

fn record(failure: &Mutex<Option<io::Error>>, error: &io::Error) {
    let copy = match error.raw_os_error() {
        Some(number) => io::Error::from_raw_os_error(number),
        None if Archived::caused(error) => io::Error::new(error.kind(), Archived),
        None => copy_of(error),
    };
    *lock(failure) = Some(copy);
}

/// Reads on from a position.
pub struct From {
    failure: Arc<Mutex<Option<io::Error>>>,
    cursor: Cursor,
}

impl Read for From {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            match self.cursor.read(buffer) {
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                read => return read.inspect_err(|error| record(&self.failure, error)),
            }
        }
    }
}
