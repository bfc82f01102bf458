//! What a released node stored, read into types as a later release might have them: with fields and variants more.

use std::collections::BTreeMap;
use std::path::Path;

use redb::{Database, ReadableDatabase, ReadableTable, TableDefinition};
use serde::Deserialize;
use skein_protocol::wire::{self, Kind};

const LOG: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("log");
const BLOBS: TableDefinition<'_, [u8; 32], &[u8]> = TableDefinition::new("blobs");
const SNAPSHOT: TableDefinition<'_, u32, &[u8]> = TableDefinition::new("snapshot");

/// What a snapshot holds, but for what no later release has changed here.
#[derive(Debug, Deserialize)]
pub(super) struct Folded {
    pub(super) index: u64,
    pub(super) state: State,
}

#[derive(Debug, Deserialize)]
pub(super) struct State {
    pub(super) regions: Vec<String>,
    pub(super) migrations: BTreeMap<uuid::Uuid, Migration>,
    pub(super) members: BTreeMap<u64, Member>,
}

#[derive(Debug, Deserialize)]
pub(super) struct Migration {
    pub(super) history: Vec<Line>,
}

#[derive(Debug, Deserialize)]
pub(super) struct Line {
    pub(super) told_to: Option<String>,
    pub(super) what: String,
}

#[derive(Debug, Deserialize)]
pub(super) struct Member {
    pub(super) standing: Standing,
    pub(super) weight: u32,
}

#[derive(Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Standing {
    Suspended {
        since: u64,
    },
    Active,
    #[serde(other)]
    Another,
}

#[derive(Debug, Deserialize)]
struct LogEntry {
    payload: Payload,
}

#[derive(Debug, Deserialize)]
enum Payload {
    Normal(Group),
    #[serde(other)]
    Another,
}

#[derive(Debug, Deserialize)]
struct Group {
    batches: Vec<Batch>,
}

#[derive(Debug, Deserialize)]
struct Batch {
    proposals: Vec<Proposal>,
}

#[derive(Debug, Deserialize)]
pub(super) struct Proposal {
    pub(super) actor: String,
    pub(super) on_behalf_of: Option<String>,
    pub(super) entry: Entry,
}

#[derive(Debug, Deserialize)]
pub(super) enum Entry {
    Suspended {
        node: u64,
    },
    ViewSaved {
        region: String,
        query: String,
    },
    #[serde(other)]
    Another,
}

/// The snapshot and the log behind it, from the folder of a node that does not run.
pub(super) fn read(data: &Path) -> (Folded, Vec<Proposal>) {
    let database = Database::open(data.join("ledger/ledger.redb")).expect("it is a ledger");
    let transaction = database.begin_read().expect("it can be read");
    let (log, snapshot) = (transaction.open_table(LOG), transaction.open_table(SNAPSHOT));
    let (log, snapshot) = (log.expect("it has a log"), snapshot.expect("it has a snapshot"));
    let mut frame = Vec::new();
    for piece in snapshot.iter().expect("it can be read") {
        frame.extend_from_slice(piece.expect("it can be read").1.value());
    }
    let folded = wire::decode(Kind::Snapshot, &frame).expect("the snapshot is of a format that this build reads");
    let mut proposals = Vec::new();
    for entry in log.iter().expect("it can be read") {
        let frame = entry.expect("it can be read").1.value().to_vec();
        let entry: LogEntry =
            wire::decode(Kind::LogEntry, &frame).expect("the entry is of a format that this build reads");
        if let Payload::Normal(group) = entry.payload {
            proposals.extend(group.batches.into_iter().flat_map(|batch| batch.proposals));
        }
    }
    (folded, proposals)
}

/// The documents in the folder of a node that does not run.
pub(super) fn blobs(data: &Path) -> Vec<Vec<u8>> {
    let database = Database::open(data.join("ledger/ledger.redb")).expect("it is a ledger");
    let blobs = database.begin_read().expect("it can be read").open_table(BLOBS).expect("it has blobs");
    blobs.iter().expect("it can be read").map(|entry| entry.expect("it can be read").1.value().to_vec()).collect()
}
