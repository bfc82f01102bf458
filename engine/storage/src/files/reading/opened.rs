//! An open file on a disk, in memory, in an object store or on HDFS.

use std::fs::File;
use std::io::{self, Read};
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::{Buf, Bytes};
use skein_model::data_plane::Failure;
use skein_model::sums::Sum128;

use super::pieces::{MIN_PIECE_BYTES, length};
use super::plan::{PrefixHash, Progress, ReadPlan};
use super::remote::{RemoteFile, TAIL_BYTES};
use crate::files::{Stat, Throttle};
use crate::threads::lock;

/// The first bytes of a remote file, which all of its cursors share.
const HEAD_BYTES: u64 = 256 << 10;
/// A cursor's pieces are cut as if this were its budget, because it may stop within any of them.
const CURSOR_WINDOW_BYTES: u64 = 16 << 20;
/// Bytes that are read at once when a file is hashed: large enough that system calls do not count.
const HASH_BUFFER_BYTES: u64 = 256 << 10;

/// A file that can be read at any position. Clones share what was stated and downloaded.
#[derive(Debug, Clone)]
pub struct Opened {
    kind: Kind,
    length: u64,
}

#[derive(Debug, Clone)]
enum Kind {
    Local(Arc<File>, Option<Arc<Throttle>>),
    Loaded(Bytes),
    Remote(RemoteReader),
}

#[derive(Debug, Clone)]
struct RemoteReader {
    file: Arc<RemoteFile>,
    plan: Arc<Mutex<ReadPlan>>,
    is_preview: bool,
}

impl RemoteReader {
    fn new(file: Arc<RemoteFile>, range: Range<u64>) -> Self {
        let plan = ReadPlan::new(&file, &[vec![range]], file.limits.window());
        Self { file, plan: Arc::new(Mutex::new(plan)), is_preview: false }
    }

    fn plan(&self) -> MutexGuard<'_, ReadPlan> {
        lock(&self.plan)
    }

    /// The bytes from `at` on that the tail or a stated range has. The caller has then consumed those before `consumed`.
    fn known(&self, at: u64, consumed: u64) -> io::Result<Option<Bytes>> {
        match at.checked_sub(self.file.tail_start()) {
            Some(within) => Ok(Some(self.file.tail.slice(within as usize..))),
            None => self.plan().read(at, if self.is_preview { Progress::Preview } else { Progress::UpTo(consumed) }),
        }
    }

    fn range(&self, wanted: Range<u64>) -> io::Result<Bytes> {
        let mut parts = Vec::new();
        let mut at = wanted.start;
        while at < wanted.end {
            let mut part = match self.known(at, wanted.end)? {
                Some(part) => part,
                None => Self::new(Arc::clone(&self.file), at..wanted.end).range(at..wanted.end)?,
            };
            part.truncate((wanted.end - at) as usize);
            at += part.len() as u64;
            parts.push(part);
        }
        Ok(if parts.len() == 1 { parts.remove(0) } else { parts.concat().into() })
    }
}

impl Opened {
    /// A file on a disk.
    ///
    /// # Errors
    /// When its length cannot be told.
    pub fn local(file: File) -> io::Result<Self> {
        let length = file.metadata()?.len();
        Ok(Self { kind: Kind::Local(Arc::new(file), None), length })
    }

    pub(in crate::files) fn loaded(bytes: Bytes) -> Self {
        Self { length: bytes.len() as u64, kind: Kind::Loaded(bytes) }
    }

    pub(super) fn remote(file: RemoteFile) -> Self {
        Self { length: file.stat.bytes, kind: Kind::Remote(RemoteReader::new(Arc::new(file), 0..0)) }
    }

    /// The same for a caller that reads all of it. Parquet's decoder would make two system calls for each page of a small file.
    pub(in crate::files) fn loaded_if_small(self) -> io::Result<Self> {
        let (Kind::Local(file, _), ..=TAIL_BYTES) = (&self.kind, self.length) else { return Ok(self) };
        let mut bytes = Vec::with_capacity(usize::try_from(self.length).expect("the file is small"));
        file.as_ref().take(self.length).read_to_end(&mut bytes)?;
        Ok(Self { kind: Kind::Loaded(bytes.into()), ..self })
    }

    /// The same local file at a rate. Bytes that are already loaded count now.
    pub(in crate::files) fn throttled(mut self, throttle: Option<&Arc<Throttle>>) -> Self {
        match (&mut self.kind, throttle) {
            (Kind::Local(_, own), _) => *own = throttle.cloned(),
            (Kind::Loaded(bytes), Some(throttle)) => throttle.take(bytes.len() as u64),
            _ => {}
        }
        self
    }

    /// States the ranges that this file and its clones will read, in place of any earlier statement. The steps are read one after
    /// another. The ranges of one step may be read together, each from its start to its end.
    pub fn will_read(&self, steps: impl IntoIterator<Item = Vec<Range<u64>>>) {
        if let Kind::Remote(reader) = &self.kind
            && !self.is_in_memory()
        {
            let steps: Vec<_> = steps.into_iter().collect();
            *reader.plan() = ReadPlan::new(&reader.file, &steps, reader.file.limits.window());
        }
    }

    /// The same file for a reader of one range. Other statements stay as they are.
    #[must_use]
    pub fn for_range(&self, range: Range<u64>) -> Self {
        let Kind::Remote(reader) = &self.kind else { return self.clone() };
        Self { kind: Kind::Remote(RemoteReader::new(Arc::clone(&reader.file), range)), length: self.length }
    }

    /// The same file for a first pass over a stated range. The range is kept for its main reader, unless it is too large for that.
    #[must_use]
    pub fn previewing(&self, range: Range<u64>) -> Self {
        match &self.kind {
            Kind::Remote(reader) if length(&range) <= reader.file.limits.window() / 2 => {
                Self { kind: Kind::Remote(RemoteReader { is_preview: true, ..reader.clone() }), length: self.length }
            }
            _ => self.for_range(range),
        }
    }

    /// Hashes the stated ranges as they are downloaded, so that [`Opened::hash`] need not download them again.
    pub fn hash_while_reading(&self) {
        if let Kind::Remote(reader) = &self.kind {
            reader.plan().begin_hash();
        }
    }

    /// The number and the XXH3-128 of all its bytes.
    ///
    /// # Errors
    /// As [`Opened::read_at`].
    pub fn hash(&self) -> io::Result<(u64, Sum128)> {
        let mut hash = match &self.kind {
            Kind::Remote(reader) => reader.plan().hash.take().unwrap_or_default(),
            _ => PrefixHash::default(),
        };
        let mut rest = self.for_range(hash.bytes..self.length).from(hash.bytes);
        let mut buffer = vec![0; self.length.clamp(1, HASH_BUFFER_BYTES) as usize];
        loop {
            match rest.read(&mut buffer) {
                Ok(0) => return Ok((rest.at, Sum128(hash.hasher.finish_128()))),
                Ok(read) => hash.hasher.write(&buffer[..read]),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
    }

    /// Whether all its bytes are in memory, so that reading them costs no request.
    #[must_use]
    pub fn is_in_memory(&self) -> bool {
        match &self.kind {
            Kind::Local(..) => false,
            Kind::Loaded(_) => true,
            Kind::Remote(reader) => reader.file.tail_start() == 0,
        }
    }

    /// Length in bytes when it was opened.
    #[must_use]
    pub fn length(&self) -> u64 {
        self.length
    }

    /// The length, time and version of a remote file when it was opened. Reading fails once the file is replaced.
    #[must_use]
    pub fn stat(&self) -> Option<&Stat> {
        match &self.kind {
            Kind::Local(..) | Kind::Loaded(_) => None,
            Kind::Remote(reader) => Some(&reader.file.stat),
        }
    }

    /// The failure of a download of this file if there was one, or else that of its decoder. Arrow keeps only the text of an I/O
    /// error, so the store's trouble would look like a damaged file.
    #[must_use]
    pub fn explain(&self, of_decoder: Failure) -> Failure {
        match &self.kind {
            Kind::Remote(reader) => reader.file.failure.get().cloned().unwrap_or(of_decoder),
            Kind::Local(..) | Kind::Loaded(_) => of_decoder,
        }
    }

    /// Reads some bytes at a position; none at the end.
    ///
    /// # Errors
    /// When they cannot be read, or the object is another one now.
    pub fn read_at(&self, buffer: &mut [u8], at: u64) -> io::Result<usize> {
        match &self.kind {
            Kind::Local(file, throttle) => {
                let read = std::os::unix::fs::FileExt::read_at(file.as_ref(), buffer, at)?;
                if let Some(throttle) = throttle {
                    throttle.take(read as u64);
                }
                Ok(read)
            }
            Kind::Loaded(bytes) => {
                usize::try_from(at).ok().and_then(|at| bytes.get(at..)).unwrap_or_default().read(buffer)
            }
            Kind::Remote(reader) => {
                let end = self.length.min(at.saturating_add(buffer.len() as u64));
                reader.range(at..end)?.as_ref().read(buffer)
            }
        }
    }

    /// Fills the buffer from a position.
    ///
    /// # Errors
    /// `UnexpectedEof` when there are fewer bytes; as [`Opened::read_at`].
    pub fn read_exact_at(&self, buffer: &mut [u8], at: u64) -> io::Result<()> {
        let mut filled = 0;
        while filled < buffer.len() {
            match self.read_at(&mut buffer[filled..], at + filled as u64) {
                Ok(0) => return Err(io::ErrorKind::UnexpectedEof.into()),
                Ok(read) => filled += read,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Exactly these bytes, without a copy where that is possible.
    ///
    /// # Errors
    /// As [`Opened::read_exact_at`].
    pub fn range(&self, bytes: Range<u64>) -> io::Result<Bytes> {
        // Checked before anything is allocated: a damaged footer may promise any length.
        if bytes.start > bytes.end || bytes.end > self.length {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        match &self.kind {
            Kind::Remote(reader) => reader.range(bytes),
            Kind::Loaded(all) if bytes.end <= all.len() as u64 => {
                Ok(all.slice(bytes.start as usize..bytes.end as usize))
            }
            _ => {
                let mut read = vec![0; length(&bytes) as usize];
                self.read_exact_at(&mut read, bytes.start)?;
                Ok(read.into())
            }
        }
    }

    /// Reads on from a position. Outside the stated ranges, the cursor downloads further ahead the more it has read.
    #[must_use]
    pub fn from(&self, at: u64) -> Cursor {
        Cursor { opened: self.clone(), at, next: Bytes::new(), own_plan: None }
    }
}

/// Reads on from a position.
#[derive(Debug)]
pub struct Cursor {
    opened: Opened,
    at: u64,
    /// The downloaded bytes from `at` on.
    next: Bytes,
    /// For the rest of the file, once it has read a byte that nobody stated.
    own_plan: Option<Box<ReadPlan>>,
}

impl Cursor {
    fn download(&mut self, reader: &RemoteReader) -> io::Result<Bytes> {
        let at = self.at;
        // The caller's buffer may reach beyond what it consumes, so only the position counts as progress.
        if let Some(bytes) = reader.known(at, at)? {
            return Ok(bytes);
        }
        if let Some(plan) = &mut self.own_plan
            && let Some(bytes) = plan.read(at, Progress::UpTo(at))?
        {
            return Ok(bytes);
        }
        let file = &reader.file;
        let fetch = |start: u64, bytes: u64| file.fetch(start..file.tail_start().min(start + bytes))?.wait();
        let first = match file.head.get() {
            _ if at >= HEAD_BYTES => fetch(at, MIN_PIECE_BYTES)?,
            Some(head) => head.slice(at as usize..),
            None => {
                let head = fetch(0, HEAD_BYTES)?;
                file.head.get_or_init(|| head).slice(at as usize..)
            }
        };
        let rest = at + first.len() as u64..file.tail_start();
        let mut plan = ReadPlan::new(file, &[vec![rest]], file.limits.window().min(CURSOR_WINDOW_BYTES));
        plan.starts_slowly = true;
        self.own_plan = Some(Box::new(plan));
        Ok(first)
    }
}

impl Read for Cursor {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = match &self.opened.kind {
            Kind::Remote(reader) => {
                if self.next.is_empty() && self.at < self.opened.length {
                    self.next = self.download(&reader.clone())?;
                }
                let read = self.next.len().min(buffer.len());
                self.next.copy_to_slice(&mut buffer[..read]);
                read
            }
            _ => self.opened.read_at(buffer, self.at)?,
        };
        self.at += read as u64;
        Ok(read)
    }
}
