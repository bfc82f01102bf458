//! Makes a stopped node the only voter of its ledger, after the other voters are lost for good.
//!
//! This breaks Raft's promise on purpose: entries that only the lost nodes had are forgotten, and entries of this node's log that
//! were never acknowledged become facts.

use std::collections::BTreeSet;
use std::sync::Arc;

use openraft::{CommittedLeaderId, EntryPayload, Membership, Vote};
use skein_ledger::State;
use skein_model::ids::NodeId;
use skein_wire::{Format, Kind};

use super::raft::{Entry, LogId, Snapshots};
use super::store::{Purge, Store, Stored, Write};
use super::{LedgerConfig, LedgerError};
use crate::env::Env;

/// The new term is far ahead of any that a lost node can have reached, so that none is ever followed again.
const TERM_JUMP: u64 = 1 << 20;

/// Appends a membership of `node` alone. Repeating it does no harm.
pub async fn make_only_voter(env: &Env, config: &LedgerConfig, node: NodeId) -> Result<(), LedgerError> {
    let (store, stored) = Store::open(env, &config.name, Arc::default()).await?;
    let written = append(&store, &stored, node).await;
    written.and(store.close().await)
}

async fn append(store: &Store, stored: &Stored, node: NodeId) -> Result<(), LedgerError> {
    let damaged = |error| LedgerError::damaged("end of the log", error);
    let (frame, mut last) = match (&stored.last, &stored.purged) {
        (Some(frame), _) => (frame, skein_wire::decode::<Entry<State>>(Kind::LogEntry, frame).map_err(damaged)?.log_id),
        (None, Some(frame)) => (frame, skein_wire::decode::<LogId>(Kind::LogPosition, frame).map_err(damaged)?),
        (None, None) => {
            return Err(LedgerError::Identity { why: "its ledger is empty; recover a node that has one".to_owned() });
        }
    };
    let (format, unstorable) = (Format::of(frame), |source| LedgerError::NotStorable { source });
    // Before release 0.5, a crash could leave a log that ends before the snapshot. Raft would ignore an entry that is added there.
    if let Some(covered) = Snapshots::last_covered(store).await?
        && covered.index > last.index
    {
        let position = format.encode(Kind::LogPosition, &covered).map_err(unstorable)?;
        store.write(Write::Purge(Purge { upto: covered.index, position })).await?;
        last = covered;
    }
    let vote = stored
        .vote
        .as_deref()
        .map(|frame| skein_wire::decode::<Vote<u64>>(Kind::Vote, frame))
        .transpose()
        .map_err(damaged)?;
    let term = vote.map_or(0, |vote| vote.leader_id.term).max(last.leader_id.term) + TERM_JUMP;
    let entry = Entry::<State> {
        log_id: LogId::new(CommittedLeaderId::new(term, node.0), last.index + 1),
        payload: EntryPayload::Membership(Membership::new(vec![BTreeSet::from([node.0])], ())),
    };
    // The vote first: a log must never be ahead of it.
    store.write(Write::Vote(format.encode(Kind::Vote, &Vote::new(term, node.0)).map_err(unstorable)?)).await?;
    store.lineage().become_original();
    store
        .write(Write::Append(vec![(entry.log_id.index, format.encode(Kind::LogEntry, &entry).map_err(unstorable)?)]))
        .await
}
