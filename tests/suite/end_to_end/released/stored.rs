//! Reads the ledger of a released node into today's types, without starting a node.

use std::collections::BTreeMap;
use std::path::Path;

use redb::{Database, ReadableDatabase, ReadableTable, TableDefinition};
use serde::Deserialize;
use skein_ledger::fold::{Folded, Proposal};
use skein_ledger::{Entry, State};
use skein_wire::Kind;

const LOG: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("log");
const BLOBS: TableDefinition<'_, [u8; 32], &[u8]> = TableDefinition::new("blobs");
const SNAPSHOT: TableDefinition<'_, u32, &[u8]> = TableDefinition::new("snapshot");

/// Openraft's entry. Frames hold no names, so only the order of fields counts.
#[derive(Deserialize)]
struct LogEntry {
    _term_leader_and_index: (u64, u64, u64),
    payload: Payload,
}

#[derive(Deserialize)]
enum Payload {
    Blank,
    Normal(Vec<Batch>),
    Membership { _voters: Vec<Vec<u64>>, _addresses: BTreeMap<u64, String> },
}

#[derive(Deserialize)]
struct Batch {
    _session: u64,
    _settled_below: u64,
    proposals: Vec<Proposal<Entry>>,
    _piece: Option<skein_ledger::fold::ProposalPiece>,
}

/// The snapshot and the log behind it, from the folder of a node that does not run.
pub(super) fn read(data: &Path) -> (Folded<State>, Vec<Proposal<Entry>>) {
    let database = Database::open(data.join("ledger/ledger.redb")).expect("it is a ledger");
    let transaction = database.begin_read().expect("it can be read");
    let (log, snapshot) = (transaction.open_table(LOG), transaction.open_table(SNAPSHOT));
    let (log, snapshot) = (log.expect("it has a log"), snapshot.expect("it has a snapshot"));
    let mut frame = Vec::new();
    for piece in snapshot.iter().expect("it can be read") {
        frame.extend_from_slice(piece.expect("it can be read").1.value());
    }
    let folded = skein_wire::decode(Kind::Snapshot, &frame).expect("the snapshot is of a format that this build reads");
    let mut proposals = Vec::new();
    for entry in log.iter().expect("it can be read") {
        let frame = entry.expect("it can be read").1.value().to_vec();
        let entry: LogEntry =
            skein_wire::decode(Kind::LogEntry, &frame).expect("the entry is of a format that this build reads");
        if let Payload::Normal(batches) = entry.payload {
            proposals.extend(batches.into_iter().flat_map(|batch| batch.proposals));
        }
    }
    (folded, proposals)
}

/// The documents in the folder of a node that does not run.
pub(super) fn blobs(data: &Path) -> Vec<Vec<u8>> {
    let database = Database::open(data.join("ledger/ledger.redb")).expect("it is a ledger");
    let blobs = database.begin_read().expect("it can be read").open_table(BLOBS).expect("it has blobs");
    let stored = blobs.iter().expect("it can be read").map(|entry| entry.expect("it can be read").1.value().to_vec());
    let piece = |hash: &[u8; 32]| {
        let piece = blobs.get(hash).expect("it can be read").expect("a list names only stored pieces");
        piece.value().strip_prefix(b"\0piece\0").expect("it is a piece").to_vec()
    };
    let whole = |blob: Vec<u8>| {
        // A list has a checksum, the number of pieces, the hash of the document, and the hashes of the pieces.
        let Some(list) = blob.strip_prefix(b"\0list of pieces\0") else { return blob };
        let (count, hashes) = list[32..].split_first_chunk().expect("it has a number");
        let count = usize::try_from(u64::from_le_bytes(*count)).expect("it is small");
        hashes.as_chunks().0[1..=count].iter().flat_map(piece).collect()
    };
    stored.map(whole).collect()
}
