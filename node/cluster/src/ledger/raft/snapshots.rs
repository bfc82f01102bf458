//! Writes and reads snapshots.
//!
//! A small state is one frame. A large one is a stream of frames, each behind its length: the state without its bulk, and then the
//! bulk in parts. Only one part is encoded or decoded at a time. A stream becomes the snapshot with one last, small commit.

use std::io::Cursor;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use openraft::{BasicNode, SnapshotMeta};
use parking_lot::{Mutex, MutexGuard};
use serde::Serialize;
use serde::de::DeserializeOwned;
use skein_ledger::fold::{Fold, Folded};
use skein_wire::{Format, Kind, WireError};

use super::LogId;
use super::coverage::{Coverage, CoverageSender};
use super::snapshot_data::{SnapshotData, StreamLease, StreamReader};
use crate::host::Blocking;
use crate::ledger::LedgerError;
use crate::ledger::store::streams::{self, Stream};
use crate::ledger::store::{Purge, SnapshotBytes, Store, StoredSnapshot, Write};

pub(super) type Meta = SnapshotMeta<u64, BasicNode>;

/// No snapshot of one frame begins like this.
const STREAM_START: [u8; 2] = [Format::PAGES.0, Kind::SnapshotPart as u8];
const LENGTH_BYTES: u64 = 8;
/// An append to the log may have to wait for one such commit, and must still be answered within a heartbeat.
const COMMIT_BYTES: usize = 2 << 20;

/// A snapshot that was read.
pub(crate) struct Restored<F: Fold> {
    pub(super) meta: Meta,
    pub(super) folded: Folded<F>,
    pub(super) bytes: u64,
}

/// The snapshots of one ledger. The caller writes only one at a time.
pub(crate) struct Snapshots {
    store: Store,
    blocking: Arc<dyn Blocking>,
    items_per_part: usize,
    leases: Mutex<Vec<Weak<AtomicU64>>>,
    coverage: CoverageSender,
}

impl Snapshots {
    pub(crate) fn new(store: Store, blocking: Arc<dyn Blocking>, items_per_part: usize) -> Self {
        Self { store, blocking, items_per_part, leases: Mutex::default(), coverage: CoverageSender::new() }
    }

    /// Follows how much of the log the stored snapshot covers. That is known once [`Self::restore`] has returned.
    pub(crate) fn coverage(&self) -> Coverage {
        self.coverage.subscribe()
    }

    /// Decodes the stored snapshot.
    pub(crate) async fn restore<F: Fold>(&self) -> Result<Option<Restored<F>>, LedgerError> {
        let Some(StoredSnapshot { meta, data }) = self.store.snapshot().await? else { return Ok(None) };
        let meta: Meta = skein_wire::decode(Kind::SnapshotMeta, &meta).map_err(damaged)?;
        self.coverage.stored(meta.last_log_id);
        let bytes = length(&data);
        let folded = match data {
            SnapshotBytes::Frame(frame) => self.decode(Kind::Snapshot, frame).await?,
            SnapshotBytes::Stream(stream) => self.decode_stream(stream).await?,
        };
        Ok(Some(Restored { meta, folded, bytes }))
    }

    /// The last entry that the stored snapshot covers.
    pub(crate) async fn last_covered(store: &Store) -> Result<Option<LogId>, LedgerError> {
        let Some(snapshot) = store.snapshot().await? else { return Ok(None) };
        Ok(skein_wire::decode::<Meta>(Kind::SnapshotMeta, &snapshot.meta).map_err(damaged)?.last_log_id)
    }

    /// The stored snapshot for a peer. It stays readable when a newer one replaces it.
    pub(super) async fn open(&self) -> Result<Option<(Meta, SnapshotData)>, LedgerError> {
        // The lease covers all streams until it is known which one is read.
        let lease = StreamLease::default();
        self.leases().push(Arc::downgrade(&lease));
        let Some(StoredSnapshot { meta, data }) = self.store.snapshot().await? else { return Ok(None) };
        let data = match data {
            SnapshotBytes::Frame(frame) => SnapshotData::InMemory(Cursor::new(frame)),
            SnapshotBytes::Stream(stream) => {
                lease.store(stream.number, Ordering::Release);
                SnapshotData::Stored(StreamReader::new(self.store.clone(), stream, lease))
            }
        };
        Ok(Some((skein_wire::decode(Kind::SnapshotMeta, &meta).map_err(damaged)?, data)))
    }

    /// Makes `folded` the stored snapshot, and returns its length.
    pub(super) async fn write<F: Fold>(
        &self,
        format: Format,
        meta: &Meta,
        mut folded: Folded<F>,
    ) -> Result<u64, LedgerError> {
        let items = self.items_per_part;
        let (parts, rest) = self.blocking.call(move || (folded.split(items), folded)).await?;
        let first = self.encode(format, Kind::Snapshot, rest).await?;
        if parts.is_empty() {
            return self.replace(format, meta, SnapshotBytes::Frame(first), None).await;
        }
        let mut stream = self.new_stream().await?;
        let mut unwritten = STREAM_START.to_vec();
        push_frame(&mut unwritten, first);
        for part in parts {
            push_frame(&mut unwritten, self.encode(format, Kind::SnapshotPart, part).await?);
            if unwritten.len() >= COMMIT_BYTES {
                self.append(&mut stream, std::mem::take(&mut unwritten)).await?;
            }
        }
        self.append(&mut stream, unwritten).await?;
        self.replace(format, meta, SnapshotBytes::Stream(stream), None).await
    }

    /// Makes a peer's snapshot the stored one, if it decodes.
    pub(super) async fn install<F: Fold>(&self, meta: Meta, received: Vec<u8>) -> Result<Restored<F>, LedgerError> {
        self.store_received(meta, received).await.inspect_err(|error| self.coverage.failed(error))
    }

    async fn store_received<F: Fold>(&self, meta: Meta, received: Vec<u8>) -> Result<Restored<F>, LedgerError> {
        let format = Format::of(&received);
        let (folded, data) = if received.starts_with(&STREAM_START) {
            // The bytes leave the memory before the state enters it.
            let mut stream = self.new_stream().await?;
            self.append(&mut stream, received).await?;
            (self.decode_stream(stream).await?, SnapshotBytes::Stream(stream))
        } else {
            let decode = move || skein_wire::decode(Kind::Snapshot, &received).map(|folded| (folded, received));
            let (folded, frame) = self.blocking.call(decode).await?.map_err(damaged)?;
            (folded, SnapshotBytes::Frame(frame))
        };
        // One commit stores the snapshot and purges the log, so that no crash leaves a log that ends before the snapshot does.
        let purge = match meta.last_log_id {
            Some(last) => {
                Some(Purge { upto: last.index, position: self.encode(format, Kind::LogPosition, last).await? })
            }
            None => None,
        };
        let bytes = self.replace(format, &meta, data, purge).await?;
        Ok(Restored { meta, folded, bytes })
    }

    async fn replace(
        &self,
        format: Format,
        meta: &Meta,
        data: SnapshotBytes,
        purge: Option<Purge>,
    ) -> Result<u64, LedgerError> {
        let bytes = length(&data);
        let current = match data {
            SnapshotBytes::Frame(_) => u64::MAX,
            SnapshotBytes::Stream(stream) => stream.number,
        };
        let snapshot = StoredSnapshot { meta: self.encode(format, Kind::SnapshotMeta, meta.clone()).await?, data };
        self.store.write(Write::Snapshot { snapshot, purge }).await?;
        self.coverage.stored(meta.last_log_id);
        let leases: Vec<StreamLease> = self.leases().iter().filter_map(Weak::upgrade).collect();
        let below = leases.iter().map(|lease| lease.load(Ordering::Acquire)).fold(current, u64::min);
        while self.store.read(streams::numbers).await?.next().is_some_and(|oldest| oldest < below) {
            self.store.write(Write::TrimStreams { below }).await?;
        }
        Ok(bytes)
    }

    fn leases(&self) -> MutexGuard<'_, Vec<Weak<AtomicU64>>> {
        let mut leases = self.leases.lock();
        leases.retain(|lease| lease.strong_count() > 0);
        leases
    }

    async fn new_stream(&self) -> Result<Stream, LedgerError> {
        Ok(Stream { number: self.store.read(streams::numbers).await?.end, length: 0 })
    }

    async fn append(&self, stream: &mut Stream, bytes: Vec<u8>) -> Result<(), LedgerError> {
        for bytes in bytes.chunks(COMMIT_BYTES) {
            let write = Write::StreamBytes { stream: stream.number, offset: stream.length, bytes: bytes.to_vec() };
            self.store.write(write).await?;
            stream.length += bytes.len() as u64;
        }
        Ok(())
    }

    async fn decode_stream<F: Fold>(&self, stream: Stream) -> Result<Folded<F>, LedgerError> {
        let mut offset = STREAM_START.len() as u64;
        let mut folded: Folded<F> = self.decode(Kind::Snapshot, self.next_frame(stream, &mut offset).await?).await?;
        let mut parts = Vec::new();
        while offset < stream.length {
            parts.push(self.decode(Kind::SnapshotPart, self.next_frame(stream, &mut offset).await?).await?);
        }
        let join = move || {
            folded.join(parts);
            folded
        };
        Ok(self.blocking.call(join).await?)
    }

    async fn next_frame(&self, stream: Stream, offset: &mut u64) -> Result<Vec<u8>, LedgerError> {
        let start = *offset + LENGTH_BYTES;
        let reading = self.store.read(move |transaction| {
            let length = streams::read(transaction, stream.number, start - LENGTH_BYTES..start)?;
            let length = u64::from_le_bytes(length.try_into().expect("exactly the range was read"));
            streams::read(transaction, stream.number, start..start.saturating_add(length))
        });
        let frame = reading.await?;
        *offset = start + frame.len() as u64;
        Ok(frame)
    }

    /// The log is purged on the word of a snapshot, so each frame must read back.
    async fn encode<T>(&self, format: Format, kind: Kind, value: T) -> Result<Vec<u8>, LedgerError>
    where
        T: Serialize + DeserializeOwned + Send + 'static,
    {
        let encode = move || format.check_storable(kind, &value).map(|(frame, _)| frame);
        self.blocking.call(encode).await?.map_err(|source| LedgerError::NotStorable { source })
    }

    async fn decode<T: DeserializeOwned + Send + 'static>(&self, kind: Kind, frame: Vec<u8>) -> Result<T, LedgerError> {
        self.blocking.call(move || skein_wire::decode(kind, &frame)).await?.map_err(damaged)
    }
}

fn push_frame(stream: &mut Vec<u8>, mut frame: Vec<u8>) {
    stream.extend((frame.len() as u64).to_le_bytes());
    stream.append(&mut frame);
}

fn length(data: &SnapshotBytes) -> u64 {
    match data {
        SnapshotBytes::Frame(frame) => frame.len() as u64,
        SnapshotBytes::Stream(stream) => stream.length,
    }
}

fn damaged(error: WireError) -> LedgerError {
    LedgerError::damaged("snapshot", error)
}
