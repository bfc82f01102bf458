//! Whether truncated entries stay away: for the test of the log, and for the same test of nodes with a known mistake.

use std::sync::Arc;

use openraft::storage::RaftLogStorage;
use openraft::{CommittedLeaderId, EntryPayload};
use skein_ledger::State;
use skein_wire::Kind;

use super::coverage::Coverage;
use super::{Entry, LogId, LogStore};
use crate::env::Env;
use crate::ledger::store::{Store, Write};
use crate::ledger::{FormatInUse, LedgerError, LedgerMetrics};

/// Writes five entries, truncates the log from the third on, and opens it again: the last entry that it has then.
///
/// # Errors
/// When the storage does not work.
pub async fn last_after_it(env: &Env) -> Result<Option<u64>, LedgerError> {
    let metrics = Arc::new(LedgerMetrics::default());
    let position = |index| LogId::new(CommittedLeaderId::new(1, 1), index);
    let frame = |index| {
        let entry = Entry::<State> { log_id: position(index), payload: EntryPayload::Blank };
        skein_wire::encode(Kind::LogEntry, &entry).map(|frame| (index, frame))
    };
    let frames: Result<Vec<_>, _> = (1..=5).map(frame).collect();
    let (store, stored) = Store::open(env, "truncated", metrics.clone()).await?;
    store.write(Write::Append(frames.map_err(|source| LedgerError::NotStorable { source })?)).await?;
    let mut log = LogStore::<State>::new(store.clone(), &stored, FormatInUse::default(), Coverage::unlimited())?;
    log.truncate(position(3)).await.map_err(LedgerError::storage)?;
    store.close().await?;
    let (store, stored) = Store::open(env, "truncated", metrics).await?;
    let last =
        LogStore::<State>::new(store.clone(), &stored, FormatInUse::default(), Coverage::unlimited())?.last_index();
    store.close().await?;
    Ok(last)
}
