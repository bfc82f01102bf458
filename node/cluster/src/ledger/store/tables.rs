//! The tables of the ledger's database, and every access to them, apart from `links` and `streams`.
//!
//! `log`: index to entry. `meta`: vote, positions, identity, what the snapshot covers. `snapshot`: the
//! snapshot in pieces. `blobs`: hash to content. All values but blobs and the lineage are frames of `protocol::wire`.

use std::ops::Bound;

use redb::{Database, ReadTransaction, ReadableTable, ReadableTableMetadata, TableDefinition, WriteTransaction};
use skein_model::hash::Hash256;

use super::streams::{self, Stream};
use super::{Lineage, NamedBlob, Purge, Write, links};

const LOG: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("log");
const META: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("meta");
const SNAPSHOT: TableDefinition<'_, u32, &[u8]> = TableDefinition::new("snapshot");
const BLOBS: TableDefinition<'_, [u8; 32], &[u8]> = TableDefinition::new("blobs");

const VOTE: &str = "vote";
const PURGED: &str = "purged";
const COMMITTED: &str = "committed";
const IDENTITY: &str = "identity";
const LINEAGE: &str = "lineage";
const SNAPSHOT_META: &str = "snapshot";
const SNAPSHOT_STREAM: &str = "snapshot stream";

/// redb keeps a value in adjacent pages: a snapshot in pieces of this size never asks for a large gap.
const PIECE_BYTES: usize = 1 << 20;

/// What a ledger remembers from its last start, as frames.
#[derive(Debug, Default)]
pub(crate) struct Stored {
    pub(crate) identity: Option<Vec<u8>>,
    pub(crate) vote: Option<Vec<u8>>,
    pub(crate) purged: Option<Vec<u8>>,
    pub(crate) committed: Option<Vec<u8>>,
    pub(crate) lineage: Lineage,
    /// The last log entry.
    pub(crate) last: Option<Vec<u8>>,
}

/// A snapshot, and the frame that says what it covers.
#[derive(Debug)]
pub(crate) struct StoredSnapshot {
    pub(crate) meta: Vec<u8>,
    pub(crate) data: SnapshotBytes,
}

#[derive(Debug)]
pub(crate) enum SnapshotBytes {
    /// The whole state in one frame, as all releases store it.
    Frame(Vec<u8>),
    /// Several frames, which are read when they are needed.
    Stream(Stream),
}

/// Opens a table that is created by its first write, because the ledgers of earlier releases lack it.
pub(super) fn optional<K: redb::Key, V: redb::Value>(
    transaction: &ReadTransaction,
    table: TableDefinition<'_, K, V>,
) -> Result<Option<redb::ReadOnlyTable<K, V>>, redb::Error> {
    match transaction.open_table(table) {
        Err(redb::TableError::TableDoesNotExist(_)) => Ok(None),
        opened => Ok(Some(opened?)),
    }
}

/// Creates the tables of a new database.
pub(super) fn create(database: &Database) -> Result<(), redb::Error> {
    let transaction = database.begin_write()?;
    transaction.open_table(LOG)?;
    transaction.open_table(META)?;
    transaction.open_table(SNAPSHOT)?;
    transaction.open_table(BLOBS)?;
    Ok(transaction.commit()?)
}

pub(super) fn stored(transaction: &ReadTransaction) -> Result<Stored, redb::Error> {
    let meta = transaction.open_table(META)?;
    let get = |key| -> Result<_, redb::Error> { Ok(meta.get(key)?.map(|frame| frame.value().to_vec())) };
    let lineage: Option<Lineage> =
        get(LINEAGE)?.map(|json| serde_json::from_slice(&json)).transpose().map_err(std::io::Error::from)?;
    Ok(Stored {
        lineage: lineage.unwrap_or_default(),
        identity: get(IDENTITY)?,
        vote: get(VOTE)?,
        purged: get(PURGED)?,
        committed: get(COMMITTED)?,
        last: transaction.open_table(LOG)?.last()?.map(|(_, frame)| frame.value().to_vec()),
    })
}

pub(super) fn log(transaction: &ReadTransaction, start: u64, end: u64) -> Result<Vec<Vec<u8>>, redb::Error> {
    let log = transaction.open_table(LOG)?;
    let mut frames = Vec::new();
    for entry in log.range(start..end)? {
        frames.push(entry?.1.value().to_vec());
    }
    Ok(frames)
}

pub(super) fn snapshot(transaction: &ReadTransaction) -> Result<Option<StoredSnapshot>, redb::Error> {
    let Some(meta) = transaction.open_table(META)?.get(SNAPSHOT_META)?.map(|frame| frame.value().to_vec()) else {
        return Ok(None);
    };
    if let Some(stream) = transaction.open_table(META)?.get(SNAPSHOT_STREAM)? {
        return Ok(Some(StoredSnapshot { meta, data: SnapshotBytes::Stream(Stream::from_bytes(stream.value())?) }));
    }
    let mut data = Vec::new();
    for piece in transaction.open_table(SNAPSHOT)?.iter()? {
        data.extend_from_slice(piece?.1.value());
    }
    Ok(Some(StoredSnapshot { meta, data: SnapshotBytes::Frame(data) }))
}

pub(super) fn blob(transaction: &ReadTransaction, hash: Hash256) -> Result<Option<Vec<u8>>, redb::Error> {
    Ok(transaction.open_table(BLOBS)?.get(hash.0)?.map(|blob| blob.value().to_vec()))
}

pub(super) fn blob_hashes(
    transaction: &ReadTransaction,
    after: Option<Hash256>,
    limit: usize,
) -> Result<Vec<Hash256>, redb::Error> {
    let start = after.map_or(Bound::Unbounded, |hash| Bound::Excluded(hash.0));
    let blobs = transaction.open_table(BLOBS)?;
    blobs.range((start, Bound::Unbounded))?.take(limit).map(|entry| Ok(Hash256(entry?.0.value()))).collect()
}

pub(super) fn missing_blobs(transaction: &ReadTransaction, hashes: Vec<Hash256>) -> Result<Vec<Hash256>, redb::Error> {
    let blobs = transaction.open_table(BLOBS)?;
    let mut missing = Vec::new();
    // Looking a blob up reads all of its bytes, so the short rows of pages are asked first.
    for hash in links::without_row(transaction, hashes)? {
        if blobs.get(hash.0)?.is_none() {
            missing.push(hash);
        }
    }
    Ok(missing)
}

pub(super) fn note_committed(transaction: &WriteTransaction, position: &[u8]) -> Result<(), redb::Error> {
    put_meta(transaction, COMMITTED, position)
}

pub(super) fn note_lineage(transaction: &WriteTransaction, lineage: &Lineage) -> Result<(), redb::Error> {
    put_meta(transaction, LINEAGE, &serde_json::to_vec(lineage).map_err(std::io::Error::from)?)
}

/// Makes one write part of a transaction.
pub(super) fn apply(transaction: &WriteTransaction, write: &Write) -> Result<(), redb::Error> {
    match write {
        Write::Append(entries) => {
            let mut log = transaction.open_table(LOG)?;
            for (index, frame) in entries {
                log.insert(index, frame.as_slice())?;
            }
        }
        Write::Truncate { from } => transaction.open_table(LOG)?.retain_in(*from.., |_, _| false)?,
        Write::Purge(purge) => purge_log(transaction, purge)?,
        Write::Lineage => {}
        Write::Vote(frame) => put_meta(transaction, VOTE, frame)?,
        Write::Identity(frame) => put_meta(transaction, IDENTITY, frame)?,
        Write::StreamBytes { stream, offset, bytes } => streams::write(transaction, *stream, *offset, bytes)?,
        Write::TrimStreams { below } => streams::trim(transaction, *below)?,
        Write::Snapshot { snapshot, purge } => {
            replace_snapshot(transaction, snapshot)?;
            if let Some(purge) = purge {
                purge_log(transaction, purge)?;
            }
        }
        Write::RemoveBlobs(hashes, doomed) => {
            let mut table = transaction.open_table(BLOBS)?;
            for hash in hashes {
                if doomed.lock().remove(hash) {
                    table.remove(hash.0)?;
                    links::remove(transaction, *hash)?;
                }
            }
        }
        Write::Blobs(blobs) => {
            let mut table = transaction.open_table(BLOBS)?;
            for NamedBlob { hash, bytes, links } in blobs {
                if table.get(hash.0)?.is_none_or(|stored| stored.value() != bytes.as_slice()) {
                    table.insert(hash.0, bytes.as_slice())?;
                    if let Some(named) = links {
                        links::insert(transaction, *hash, named)?;
                    }
                }
            }
        }
    }
    Ok(())
}

fn purge_log(transaction: &WriteTransaction, purge: &Purge) -> Result<(), redb::Error> {
    transaction.open_table(LOG)?.retain_in(..=purge.upto, |_, _| false)?;
    put_meta(transaction, PURGED, &purge.position)
}

fn replace_snapshot(transaction: &WriteTransaction, snapshot: &StoredSnapshot) -> Result<(), redb::Error> {
    match &snapshot.data {
        SnapshotBytes::Stream(stream) => {
            transaction.open_table(SNAPSHOT)?.retain(|_, _| false)?;
            put_meta(transaction, SNAPSHOT_STREAM, &stream.to_bytes())?;
        }
        SnapshotBytes::Frame(data) => {
            transaction.open_table(META)?.remove(SNAPSHOT_STREAM)?;
            let mut pieces = transaction.open_table(SNAPSHOT)?;
            let (mut number, before) = (0_u32, pieces.len()?);
            for piece in data.chunks(PIECE_BYTES) {
                pieces.insert(number, piece)?;
                number += 1;
            }
            if u64::from(number) < before {
                pieces.retain_in(number.., |_, _| false)?;
            }
        }
    }
    put_meta(transaction, SNAPSHOT_META, &snapshot.meta)
}

fn put_meta(transaction: &WriteTransaction, key: &str, frame: &[u8]) -> Result<(), redb::Error> {
    transaction.open_table(META)?.insert(key, frame)?;
    Ok(())
}
