//! Old records of the audit log leave the state: the leader writes them into a blob, then the ledger forgets them.
//!
//! In: the ledger's word that it is time. Out: a blob at a quorum of the voters, and the entry that names it. Not here: when it is
//! time, and whether the blob holds what is forgotten (the ledger's `apply` makes sure).

use std::sync::Arc;
use std::time::Duration;

use skein_ledger::Entry;
use tokio::time::sleep;

use crate::core::{Core, DocumentError};

/// Whether it is time is looked at this often: people do not change thousands of things meanwhile.
const LOOK: Duration = Duration::from_secs(5);

/// Seals old records while this node leads, for as long as it runs.
pub(super) async fn keep(core: Arc<Core>) {
    loop {
        sleep(LOOK).await;
        while core.ledger.raft_view().leader == Some(core.node) {
            match seal(&core).await {
                Ok(true) => {}
                Ok(false) => break,
                Err(error) => {
                    tracing::warn!(%error, "records of the audit log cannot be sealed now");
                    break;
                }
            }
        }
    }
}

/// Seals the oldest records; false when it is not time.
async fn seal(core: &Core) -> Result<bool, DocumentError> {
    let due = core.ledger.read(|state| state.audit().due().map(<[_]>::to_vec));
    let Some(records) = due else { return Ok(false) };
    let (blob, records) = core.store(records).await?;
    let Some(last) = records.last().map(|record| record.sequence) else { return Ok(false) };
    core.record(Entry::AuditSealed { last, blob }).await?;
    tracing::info!(records = records.len(), last, %blob, "records of the audit log were sealed");
    Ok(true)
}
