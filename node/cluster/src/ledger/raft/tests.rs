//! openraft's own suite for storages, over a ledger in a temporary folder; golden bytes of what openraft stores.

use std::collections::BTreeMap;
use std::sync::Arc;

use openraft::storage::RaftLogStorage;
use openraft::testing::{StoreBuilder, Suite};
use openraft::{BasicNode, CommittedLeaderId, EntryPayload, Membership, StorageIOError, Vote};
use serde::{Deserialize, Serialize};
use skein_ledger::fold::{Fold, Folded, Proposal};
use skein_wire::{Format, Kind};
use tempfile::TempDir;
use tokio::io::AsyncReadExt;

use super::coverage::Coverage;
use super::*;
use crate::env::system::SystemEnv;
use crate::ledger::store::{Purge, Store, Write, streams};
use crate::ledger::{
    Boot, FormatInUse, LEDGER_NAME, Ledger, LedgerConfig, LedgerError, LedgerMetrics, make_only_voter,
};

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct Sum(u64);

impl Fold for Sum {
    type Entry = u64;
    type Answer = u64;
    type Part = ();

    fn apply(&mut self, _: u64, proposal: &Proposal<u64>) -> u64 {
        self.0 += proposal.entry;
        self.0
    }
}

struct Builder;

impl StoreBuilder<Types<Sum>, LogStore<Sum>, Machine<Sum>, TempDir> for Builder {
    async fn build(&self) -> Result<(TempDir, LogStore<Sum>, Machine<Sum>), StorageError> {
        let folder = TempDir::new().unwrap();
        let env = SystemEnv::open(folder.path()).unwrap().env_without_data_plane();
        let metrics = Arc::new(LedgerMetrics::default());
        let failed = |error| StorageIOError::read(openraft::AnyError::new(&error));
        let (store, stored) = Store::open(&env, "ledger", metrics.clone()).await.map_err(failed)?;
        let format = FormatInUse::default();
        format.raise(Format::NEWEST);
        // The suite purges the log without storing snapshots.
        let log = LogStore::new(store.clone(), &stored, format.clone(), Coverage::unlimited()).map_err(failed)?;
        let view = Arc::new(View::new(None, Vec::new(), format));
        let snapshots = Snapshots::new(store, env.blocking.clone(), 1);
        Ok((folder, log, Machine::new(view, snapshots, env.blocking.clone(), metrics)))
    }
}

#[test]
fn log_and_state_machine_pass_openrafts_suite() {
    Suite::test_all(Builder).unwrap();
}

fn entry(payload: EntryPayload<Types<Sum>>) -> Entry<Sum> {
    Entry::<Sum> { log_id: position(300), payload }
}

fn position(index: u64) -> LogId {
    LogId::new(CommittedLeaderId::new(2, 9), index)
}

#[tokio::test]
async fn entries_that_were_truncated_do_not_come_back_with_the_next_start() {
    let folder = TempDir::new().unwrap();
    let env = SystemEnv::open(folder.path()).unwrap().env_without_data_plane();
    assert_eq!(truncation::last_after_it(&env).await.unwrap(), Some(2));
}

#[tokio::test]
async fn a_ledger_that_an_earlier_release_purged_beyond_its_snapshot_counts_as_lost() {
    let folder = TempDir::new().unwrap();
    let env = SystemEnv::open(folder.path()).unwrap().env_without_data_plane();
    let ledger = Ledger::<Sum>::open(&env, LedgerConfig::default()).await.unwrap();
    ledger.propose(1, "test").await.unwrap();
    ledger.shutdown().await.unwrap();
    let (store, _) = Store::open(&env, LEDGER_NAME, Arc::default()).await.unwrap();
    let position = skein_wire::encode(Kind::LogPosition, &position(40)).unwrap();
    store.write(Write::Purge(Purge { upto: 40, position })).await.unwrap();
    store.close().await.unwrap();

    let refusal = Ledger::<Sum>::open(&env, LedgerConfig::default()).await.unwrap_err();
    assert!(matches!(refusal, LedgerError::Incomplete { first: 0, last: 40 }), "{refusal}");
    assert!(refusal.is_loss());

    // The node rejoins, and crashes before it has moved the ledger aside.
    Boot::replace(&env, Boot::new(&env).node).unwrap();
    let refusal = Ledger::<Sum>::open(&env, LedgerConfig::default()).await.unwrap_err();
    assert!(refusal.is_loss(), "{refusal}");
}

#[tokio::test]
async fn a_ledger_whose_log_ends_before_its_snapshot_can_be_recovered() {
    let folder = TempDir::new().unwrap();
    let env = SystemEnv::open(folder.path()).unwrap().env_without_data_plane();
    let ledger = Ledger::<Sum>::open(&env, LedgerConfig::default()).await.unwrap();
    let node = ledger.boot().node;
    ledger.shutdown().await.unwrap();
    let (store, _) = Store::open(&env, LEDGER_NAME, Arc::default()).await.unwrap();
    let voters = Membership::new(vec![[node.0, 8, 9].into()], ());
    let meta = snapshots::Meta {
        last_log_id: Some(position(40)),
        last_membership: openraft::StoredMembership::new(Some(position(30)), voters),
        ..Default::default()
    };
    let snapshots = Snapshots::new(store.clone(), env.blocking.clone(), 1);
    snapshots.write(Format::NEWEST, &meta, Folded::<Sum>::default()).await.unwrap();
    store.close().await.unwrap();

    make_only_voter(&env, &LedgerConfig::default(), node).await.unwrap();
    let ledger = Ledger::<Sum>::open(&env, LedgerConfig::default()).await.unwrap();
    assert_eq!(ledger.raft_view().voters, [node].into());
    assert_eq!(ledger.propose(5, "test").await.unwrap().1, 5);
}

#[tokio::test]
async fn a_received_snapshot_replaces_the_log_only_if_it_can_be_decoded() {
    let folder = TempDir::new().unwrap();
    let env = SystemEnv::open(folder.path()).unwrap().env_without_data_plane();
    let (store, stored) = Store::open(&env, LEDGER_NAME, Arc::default()).await.unwrap();
    let frame = skein_wire::encode(Kind::LogEntry, &entry(EntryPayload::Blank)).unwrap();
    store.write(Write::Append(vec![(300, frame.clone())])).await.unwrap();
    let snapshots = Snapshots::new(store.clone(), env.blocking.clone(), 1);
    let mut log = LogStore::<Sum>::new(store.clone(), &stored, FormatInUse::default(), snapshots.coverage()).unwrap();

    let meta = snapshots::Meta { last_log_id: Some(position(400)), ..Default::default() };
    let (purged, installed) =
        tokio::join!(log.purge(position(400)), snapshots.install::<Sum>(meta.clone(), vec![9; 20]));
    let reported = purged.unwrap_err().to_string();
    assert!(reported.contains(&installed.err().unwrap().to_string()), "{reported}");
    assert_eq!(store.log(0, 400).await.unwrap(), [frame]);

    let whole = skein_wire::encode(Kind::Snapshot, &Folded::<Sum>::default()).unwrap();
    snapshots.install::<Sum>(meta, whole).await.unwrap();
    assert!(store.log(0, 400).await.unwrap().is_empty());
}

#[test]
fn the_bytes_of_stored_entries_and_votes_never_change() {
    let id: &[u8] = &[2, 9, 251, 44, 1];
    let blank = skein_wire::check_storable(Kind::LogEntry, &entry(EntryPayload::Blank)).unwrap();
    assert_eq!(blank, [&[11, 1, 0], id, &[0]].concat());

    let proposal = Proposal { session: 5, sequence: 6, at_millis: 7, actor: "a".to_owned(), entry: 8, traffic: None };
    let batch = Batch { session: 5, settled_below: 6, proposals: vec![Arc::new(proposal)], piece: None };
    let normal = skein_wire::check_storable(
        Kind::LogEntry,
        &entry(EntryPayload::Normal(Arc::new(Group { batches: vec![Arc::new(batch)] }))),
    )
    .unwrap();
    assert_eq!(normal, [&[11, 1, 0], id, &[1, 1, 5, 6, 1, 5, 6, 7, 1], b"a", &[8, 0, 0]].concat());

    let members = Membership::new(vec![[9].into()], BTreeMap::from([(9, BasicNode::new("x"))]));
    let membership = skein_wire::check_storable(Kind::LogEntry, &entry(EntryPayload::Membership(members))).unwrap();
    assert_eq!(membership, [&[11, 1, 0], id, &[2, 1, 1, 9, 1, 9, 1], b"x".as_slice()].concat());

    assert_eq!(skein_wire::check_storable(Kind::Vote, &Vote::new_committed(2, 9_u64)).unwrap(), [11, 2, 0, 2, 9, 1]);
    assert_eq!(skein_wire::check_storable(Kind::LogPosition, &position(300)).unwrap(), [&[11, 3, 0], id].concat());
}

/// Each text is a part of the snapshot.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Texts(Vec<String>);

impl Fold for Texts {
    type Entry = String;
    type Answer = ();
    type Part = String;

    fn apply(&mut self, _: u64, proposal: &Proposal<String>) {
        self.0.push(proposal.entry.clone());
    }

    fn split(&mut self, _: usize) -> Vec<String> {
        std::mem::take(&mut self.0)
    }

    fn join(&mut self, parts: Vec<String>) {
        self.0 = parts;
    }
}

#[tokio::test]
async fn a_large_snapshot_stays_readable_for_a_peer_while_newer_ones_replace_it_and_is_removed_afterwards() {
    let folder = TempDir::new().unwrap();
    let env = SystemEnv::open(folder.path()).unwrap().env_without_data_plane();
    let (store, _) = Store::open(&env, "ledger", Arc::default()).await.unwrap();
    let snapshots = Snapshots::new(store.clone(), env.blocking.clone(), 1);
    let write = async |texts: &[String]| {
        let mut folded = Folded::<Texts>::default();
        folded.join(texts.to_vec());
        snapshots.write(Format::NEWEST, &Default::default(), folded).await.unwrap()
    };
    let restored = async || snapshots.restore::<Texts>().await.unwrap().unwrap().folded.state().0.clone();
    let texts = [1, 500_000, 2, 50_000, 900_000].map(|count| "1234567".repeat(count));

    let length = write(&texts).await;
    let (meta, mut reader) = snapshots.open().await.unwrap().unwrap();
    write(&texts[..1]).await;
    write(&[]).await;
    assert!(restored().await.is_empty());
    let mut received = Vec::new();
    assert_eq!(reader.read_to_end(&mut received).await.unwrap() as u64, length);
    drop(reader);

    assert!(snapshots.install::<Texts>(meta.clone(), received[..1_000].to_vec()).await.is_err());
    assert!(restored().await.is_empty(), "a snapshot that is cut off replaces nothing");
    snapshots.install::<Texts>(meta, received).await.unwrap();
    assert!(restored().await == texts);
    assert_eq!(store.read(streams::numbers).await.unwrap().count(), 1);
}
