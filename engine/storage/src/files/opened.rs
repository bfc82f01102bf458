//! A file or an object that is read, wherever it lies.
//!
//! In: a place. Out: bytes at positions. Holds: [`Opened`]; blocks of an object that were fetched. Not here: writing.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, BufReader, Read};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use bytes::Bytes;
use parquet::errors::{ParquetError, Result as ParquetResult};
use parquet::file::reader::{ChunkReader, Length};

use super::objects::{Object, ObjectStores};
use super::{Stat, Throttle};

/// Bytes that are fetched at once: a request costs some ten milliseconds, the time in which about this much is sent.
const BLOCK_BYTES: u64 = 2 * 1024 * 1024;
/// Blocks of one object that are kept: readers of Parquet go on in many columns side by side.
const MAX_BLOCKS: usize = 24;
/// The end of an object comes with the request that opens it: the footer, or all of a small file.
pub(super) const TAIL_BYTES: u64 = 256 * 1024;
/// A file that is read whole is fetched at once if it has at most so many blocks.
const EAGER_BLOCKS: u64 = 4;
/// Requests for more than this do not go through the blocks.
const DIRECT_BYTES: u64 = 4 * 1024 * 1024;
/// Bytes read at once for the header of a Parquet page. The page itself is read apart.
const HEADER_BYTES: usize = 1024;

/// Something that is read at any position. Clones share what was fetched.
#[derive(Debug, Clone)]
pub struct Opened {
    kind: Kind,
    length: u64,
    /// Whether the next block is fetched while one is read.
    reads_ahead: bool,
}

#[derive(Debug, Clone)]
enum Kind {
    Local(Arc<File>, Option<Arc<Throttle>>),
    /// A small local file that was read at once.
    Loaded(Bytes),
    Object(Arc<Remote>),
}

/// A remote file as it was when it was opened.
pub(super) trait Ranges: std::fmt::Debug + Send + Sync + 'static {
    fn stat(&self) -> &Stat;

    /// Bytes `start..end`, which lie within its length; never those of a file that has replaced it.
    fn range(&self, start: u64, end: u64) -> io::Result<Bytes>;
}

#[derive(Debug)]
struct ObjectRanges {
    stores: Arc<ObjectStores>,
    object: Object,
    tag: Option<String>,
    stat: Stat,
}

impl Ranges for ObjectRanges {
    fn stat(&self) -> &Stat {
        &self.stat
    }

    fn range(&self, start: u64, end: u64) -> io::Result<Bytes> {
        self.stores.range(&self.object, start, end, self.tag.as_ref())
    }
}

/// A remote file with the blocks that were fetched of it.
#[derive(Debug)]
struct Remote {
    file: Box<dyn Ranges>,
    /// Its last bytes. Blocks end where they begin.
    tail: Bytes,
    /// Latest last.
    blocks: Mutex<VecDeque<(u64, Arc<Block>)>>,
    throttle: OnceLock<Arc<Throttle>>,
}

/// It is locked while it is fetched, and empty after a failure.
type Block = Mutex<Option<Bytes>>;

impl Opened {
    /// A file.
    ///
    /// # Errors
    /// When its length cannot be told.
    pub fn local(file: File) -> io::Result<Self> {
        let length = file.metadata()?.len();
        Ok(Self { kind: Kind::Local(Arc::new(file), None), length, reads_ahead: false })
    }

    /// The same for a caller that reads all of it. Parquet's decoder would make two system calls for each page of a small file.
    pub(super) fn loaded_if_small(self) -> io::Result<Self> {
        let (Kind::Local(file, _), ..=TAIL_BYTES) = (&self.kind, self.length) else { return Ok(self) };
        let mut bytes = Vec::with_capacity(usize::try_from(self.length).expect("the file is small"));
        file.as_ref().take(self.length).read_to_end(&mut bytes)?;
        Ok(Self { kind: Kind::Loaded(bytes.into()), ..self })
    }

    /// The same at a rate. The bytes that came with the opening count now.
    pub(super) fn throttled(mut self, throttle: Option<&Arc<Throttle>>) -> Self {
        let Some(throttle) = throttle else { return self };
        match &mut self.kind {
            Kind::Local(_, own) => *own = Some(Arc::clone(throttle)),
            Kind::Loaded(bytes) => throttle.take(bytes.len() as u64),
            Kind::Object(remote) => remote.throttle.get_or_init(|| Arc::clone(throttle)).take(remote.tail.len() as u64),
        }
        self
    }

    /// These bytes without a copy, if they are in memory.
    pub fn in_memory(&self, start: u64, length: usize) -> Option<Bytes> {
        let (held, from) = match &self.kind {
            Kind::Local(..) => return None,
            Kind::Loaded(bytes) => (bytes, start),
            Kind::Object(remote) => (&remote.tail, start.checked_sub(remote.tail_start())?),
        };
        Some(held.slice_ref(held.get(usize::try_from(from).ok()?..)?.get(..length)?))
    }

    pub(super) fn object(stores: Arc<ObjectStores>, object: Object) -> io::Result<Self> {
        let (found, tail) = stores.tail(&object, TAIL_BYTES)?;
        let stat = Stat::of(&found);
        Ok(Self::with_tail(ObjectRanges { stores, object, tag: found.e_tag, stat }, tail))
    }

    pub(super) fn remote(file: impl Ranges) -> Self {
        Self::with_tail(file, Bytes::new())
    }

    pub(super) fn with_tail(file: impl Ranges, tail: Bytes) -> Self {
        let length = file.stat().bytes;
        let remote = Remote { file: Box::new(file), tail, blocks: Mutex::default(), throttle: OnceLock::new() };
        Self { kind: Kind::Object(Arc::new(remote)), length, reads_ahead: false }
    }

    /// The same for a caller that goes on reading where it is.
    #[must_use]
    pub(super) fn reading_ahead(self) -> Self {
        if let Kind::Object(remote) = &self.kind
            && self.length <= EAGER_BLOCKS * BLOCK_BYTES
        {
            (0..EAGER_BLOCKS).for_each(|block| remote.fetch_ahead(block * BLOCK_BYTES));
        }
        Self { reads_ahead: true, ..self }
    }

    /// Length in bytes when it was opened.
    #[must_use]
    pub fn length(&self) -> u64 {
        self.length
    }

    /// What the store said of the object when it was opened; none for a file. Reading on fails once the object is another one.
    #[must_use]
    pub fn stat(&self) -> Option<&Stat> {
        match &self.kind {
            Kind::Local(..) | Kind::Loaded(_) => None,
            Kind::Object(remote) => Some(remote.file.stat()),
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
            Kind::Object(remote) => {
                if at >= self.length || buffer.is_empty() {
                    return Ok(0);
                }
                let wanted = (buffer.len() as u64).min(self.length - at);
                let bytes = if wanted > DIRECT_BYTES && !self.reads_ahead {
                    remote.fetch(at, at + wanted)?
                } else {
                    remote.bytes_at(at, self.reads_ahead)?
                };
                let read = bytes.len().min(buffer.len());
                buffer[..read].copy_from_slice(&bytes[..read]);
                Ok(read)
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

    /// Exactly these bytes. None of an object's are kept, for a caller that reads in many files at once.
    ///
    /// # Errors
    /// As [`Opened::read_exact_at`].
    pub fn range(&self, bytes: std::ops::Range<u64>) -> io::Result<Bytes> {
        let length = usize::try_from(bytes.end - bytes.start).ok().filter(|_| bytes.end <= self.length);
        let length = length.ok_or(io::ErrorKind::UnexpectedEof)?;
        match (self.in_memory(bytes.start, length), &self.kind) {
            (Some(held), _) => Ok(held),
            (None, Kind::Object(remote)) => remote.fetch(bytes.start, bytes.end),
            (None, _) => {
                let mut read = vec![0; length];
                self.read_exact_at(&mut read, bytes.start)?;
                Ok(read.into())
            }
        }
    }

    /// Reads on from a position.
    #[must_use]
    pub fn from(&self, at: u64) -> Cursor {
        Cursor { opened: self.clone(), at }
    }
}

impl Remote {
    fn fetch(&self, start: u64, end: u64) -> io::Result<Bytes> {
        if let Some(throttle) = self.throttle.get() {
            throttle.take(end - start);
        }
        let bytes = self.file.range(start, end)?;
        if bytes.len() as u64 == end - start {
            return Ok(bytes);
        }
        let why = format!("{} bytes came instead of {}", bytes.len(), end - start);
        Err(io::Error::new(io::ErrorKind::UnexpectedEof, why))
    }

    fn tail_start(&self) -> u64 {
        self.file.stat().bytes.saturating_sub(self.tail.len() as u64)
    }

    /// The rest, from `at` on, of the tail or the block that has it.
    fn bytes_at(self: &Arc<Self>, at: u64, reads_ahead: bool) -> io::Result<Bytes> {
        let within = |start: u64| usize::try_from(at - start).expect("a block fits into memory");
        if at >= self.tail_start() {
            return Ok(self.tail.slice(within(self.tail_start())..));
        }
        let start = at - at % BLOCK_BYTES;
        let (block, _) = self.block(start);
        if reads_ahead {
            self.fetch_ahead(start + BLOCK_BYTES);
        }
        Ok(self.filled(start, &block)?.slice(within(start)..))
    }

    /// The block at `start`, and whether it is new.
    fn block(&self, start: u64) -> (Arc<Block>, bool) {
        let mut blocks = self.blocks.lock().unwrap_or_else(PoisonError::into_inner);
        let known = blocks.iter().position(|(known, _)| *known == start).and_then(|position| blocks.remove(position));
        let (is_new, (_, block)) = (known.is_none(), known.unwrap_or_default());
        if blocks.len() == MAX_BLOCKS {
            blocks.pop_front();
        }
        blocks.push_back((start, Arc::clone(&block)));
        (block, is_new)
    }

    fn filled(&self, start: u64, block: &Block) -> io::Result<Bytes> {
        match &mut *block.lock().unwrap_or_else(PoisonError::into_inner) {
            Some(bytes) => Ok(bytes.clone()),
            empty => Ok(empty.insert(self.fetch(start, (start + BLOCK_BYTES).min(self.tail_start()))?).clone()),
        }
    }

    fn fetch_ahead(self: &Arc<Self>, start: u64) {
        if let Some((block, true)) = (start < self.tail_start()).then(|| self.block(start)) {
            let remote = Arc::clone(self);
            // If this fails, the reader fetches the block itself, and gets the error.
            drop(std::thread::Builder::new().spawn(move || drop(remote.filled(start, &block))));
        }
    }
}

/// Reads on from a position.
#[derive(Debug)]
pub struct Cursor {
    opened: Opened,
    at: u64,
}

impl Read for Cursor {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.opened.read_at(buffer, self.at)?;
        self.at += read as u64;
        Ok(read)
    }
}

impl Length for Opened {
    fn len(&self) -> u64 {
        self.length
    }
}

impl ChunkReader for Opened {
    type T = BufReader<Cursor>;

    fn get_read(&self, start: u64) -> ParquetResult<Self::T> {
        Ok(BufReader::with_capacity(HEADER_BYTES, self.from(start)))
    }

    fn get_bytes(&self, start: u64, length: usize) -> ParquetResult<Bytes> {
        // Checked before anything is allocated: a damaged footer may promise any length.
        if start.checked_add(length as u64).is_none_or(|end| end > self.length) {
            return Err(ParquetError::EOF(format!("{length} bytes at {start} are wanted of {}", self.length)));
        }
        if let Some(bytes) = self.in_memory(start, length) {
            return Ok(bytes);
        }
        let mut bytes = vec![0; length];
        self.read_exact_at(&mut bytes, start)?;
        Ok(bytes.into())
    }
}
