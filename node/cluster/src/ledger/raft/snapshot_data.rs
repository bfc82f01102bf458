//! The bytes of a snapshot, as openraft reads them for a peer and writes them when they come from one.

use std::io::{self, Cursor, SeekFrom};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::task::{Context, Poll, ready};

use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::io::{AsyncRead, AsyncSeek, AsyncWrite, ReadBuf};

use crate::ledger::LedgerError;
use crate::ledger::store::Store;
use crate::ledger::store::streams::{self, Stream};

/// While it exists, no stream from this number on is removed.
pub(super) type StreamLease = Arc<AtomicU64>;

pub(crate) enum SnapshotData {
    /// A snapshot of one frame, or one that is being received.
    InMemory(Cursor<Vec<u8>>),
    /// A large snapshot, of which only the piece that is being sent is in memory.
    Stored(StreamReader),
}

pub(crate) struct StreamReader {
    store: Store,
    stream: Stream,
    position: u64,
    reading: Option<BoxFuture<'static, Result<Vec<u8>, LedgerError>>>,
    _lease: StreamLease,
}

impl StreamReader {
    pub(super) fn new(store: Store, stream: Stream, lease: StreamLease) -> Self {
        Self { store, stream, position: 0, reading: None, _lease: lease }
    }

    fn poll_read(&mut self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let reading = self.reading.get_or_insert_with(|| {
            let store = self.store.clone();
            let Stream { number, length } = self.stream;
            let range = self.position..length.min(self.position + buffer.remaining() as u64);
            async move { store.read(move |transaction| streams::read(transaction, number, range)).await }.boxed()
        });
        let outcome = ready!(reading.poll_unpin(context));
        self.reading = None;
        let mut bytes = outcome.map_err(io::Error::other)?;
        bytes.truncate(buffer.remaining());
        buffer.put_slice(&bytes);
        self.position += bytes.len() as u64;
        Poll::Ready(Ok(()))
    }

    fn seek(&mut self, to: SeekFrom) -> io::Result<()> {
        let position = match to {
            SeekFrom::Start(offset) => Some(offset),
            SeekFrom::End(offset) => self.stream.length.checked_add_signed(offset),
            SeekFrom::Current(offset) => self.position.checked_add_signed(offset),
        };
        self.position = position.ok_or(io::ErrorKind::InvalidInput)?;
        self.reading = None;
        Ok(())
    }
}

impl AsyncRead for SnapshotData {
    fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::InMemory(bytes) => Pin::new(bytes).poll_read(context, buffer),
            Self::Stored(reader) => reader.poll_read(context, buffer),
        }
    }
}

impl AsyncSeek for SnapshotData {
    fn start_seek(self: Pin<&mut Self>, to: SeekFrom) -> io::Result<()> {
        match self.get_mut() {
            Self::InMemory(bytes) => Pin::new(bytes).start_seek(to),
            Self::Stored(reader) => reader.seek(to),
        }
    }

    fn poll_complete(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<u64>> {
        Poll::Ready(Ok(match self.get_mut() {
            Self::InMemory(bytes) => bytes.position(),
            Self::Stored(reader) => reader.position,
        }))
    }
}

impl AsyncWrite for SnapshotData {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, piece: &[u8]) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::InMemory(bytes) => Pin::new(bytes).poll_write(context, piece),
            Self::Stored(_) => Poll::Ready(Err(io::Error::other("a stored snapshot cannot be changed"))),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        // An earlier leader may have begun to send a longer encoding of the same state.
        if let Self::InMemory(bytes) = self.get_mut() {
            let end = bytes.position() as usize;
            bytes.get_mut().truncate(end);
        }
        Poll::Ready(Ok(()))
    }
}
