//! openraft's own suite for storages, over a ledger in a temporary folder; golden bytes of what openraft stores.

use std::collections::BTreeMap;
use std::sync::Arc;

use openraft::testing::{StoreBuilder, Suite};
use openraft::{BasicNode, CommittedLeaderId, EntryPayload, Membership, StorageIOError, Vote};
use serde::{Deserialize, Serialize};
use skein_ledger::fold::{Fold, Proposal};
use skein_wire::{Format, Kind};
use tempfile::TempDir;

use super::*;
use crate::env::NoDataPlane;
use crate::env::system::SystemEnv;
use crate::ledger::store::Store;
use crate::ledger::{FormatInUse, LedgerMetrics};

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct Sum(u64);

impl Fold for Sum {
    type Entry = u64;
    type Answer = u64;

    fn apply(&mut self, _: u64, proposal: &Proposal<u64>) -> u64 {
        self.0 += proposal.entry;
        self.0
    }
}

struct Builder;

impl StoreBuilder<Types<Sum>, LogStore<Sum>, Machine<Sum>, TempDir> for Builder {
    async fn build(&self) -> Result<(TempDir, LogStore<Sum>, Machine<Sum>), StorageError> {
        let folder = TempDir::new().unwrap();
        let env = SystemEnv::open(folder.path()).unwrap().env(Arc::new(NoDataPlane));
        let metrics = Arc::new(LedgerMetrics::default());
        let failed = |error| StorageIOError::read(openraft::AnyError::new(&error));
        let (store, stored) = Store::open(&env, "ledger", metrics.clone()).await.map_err(failed)?;
        let format = FormatInUse::default();
        format.raise(Format::NEWEST);
        let log = LogStore::new(store.clone(), &stored, format.clone()).map_err(failed)?;
        let view = Arc::new(View::new(None, Vec::new(), format).map_err(failed)?);
        Ok((folder, log, Machine { view, store, blocking: env.blocking.clone(), metrics }))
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
    let env = SystemEnv::open(folder.path()).unwrap().env(Arc::new(NoDataPlane));
    assert_eq!(truncation::last_after_it(&env).await.unwrap(), Some(2));
}

#[test]
fn the_bytes_of_stored_entries_and_votes_never_change() {
    let id: &[u8] = &[2, 9, 251, 44, 1];
    let blank = skein_wire::check_storable(Kind::LogEntry, &entry(EntryPayload::Blank)).unwrap();
    assert_eq!(blank, [&[9, 1, 0], id, &[0]].concat());

    let proposal = Proposal { session: 5, sequence: 6, at_millis: 7, actor: "a".to_owned(), entry: 8 };
    let batch = Batch { session: 5, settled_below: 6, proposals: vec![Arc::new(proposal)] };
    let normal = skein_wire::check_storable(
        Kind::LogEntry,
        &entry(EntryPayload::Normal(Arc::new(Group { batches: vec![Arc::new(batch)] }))),
    )
    .unwrap();
    assert_eq!(normal, [&[9, 1, 0], id, &[1, 1, 5, 6, 1, 5, 6, 7, 1], b"a", &[8]].concat());

    let members = Membership::new(vec![[9].into()], BTreeMap::from([(9, BasicNode::new("x"))]));
    let membership = skein_wire::check_storable(Kind::LogEntry, &entry(EntryPayload::Membership(members))).unwrap();
    assert_eq!(membership, [&[9, 1, 0], id, &[2, 1, 1, 9, 1, 9, 1], b"x".as_slice()].concat());

    assert_eq!(skein_wire::check_storable(Kind::Vote, &Vote::new_committed(2, 9_u64)).unwrap(), [9, 2, 0, 2, 9, 1]);
    assert_eq!(skein_wire::check_storable(Kind::LogPosition, &position(300)).unwrap(), [&[9, 3, 0], id].concat());
}
