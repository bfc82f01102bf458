//! The listener: tells the actors what was applied.
//!
//! In: the ledger's notices. Out: messages to the supervisor. Holds: which entries may end work that is under way;
//! of all others the dispatcher alone is woken, once for many.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ractor::ActorRef;
use skein_ledger::{Answer, Entry, State};
use skein_model::ids::{BatchId, MigrationId};
use skein_node_cluster::ledger::{Applied, Notice, Subscription};

use super::supervisor::SupervisorMessage;

/// What an entry means for work under way.
enum Touched {
    /// Nothing.
    None,
    /// Nobody need look whose work it is.
    All,
    /// Work of these may be pointless now.
    Some(Vec<MigrationId>),
    /// A hand-out was recorded.
    Started(MigrationId, BatchId),
}

/// Listens until the ledger closes or the supervisor is gone. `awake` is set while the dispatcher has been woken and
/// has not looked yet.
pub(super) async fn listen(
    mut notices: Subscription<State>,
    supervisor: ActorRef<SupervisorMessage>,
    awake: Arc<AtomicBool>,
) {
    while let Some(notice) = notices.next().await {
        let told = match notice {
            Notice::Missed => supervisor.cast(SupervisorMessage::AllChanged),
            Notice::Applied(applied) => match touched(&applied) {
                Touched::None => Ok(()),
                Touched::All => supervisor.cast(SupervisorMessage::AllChanged),
                Touched::Some(ids) => supervisor.cast(SupervisorMessage::Changed(ids)),
                Touched::Started(id, batch) => supervisor.cast(SupervisorMessage::Started(id, batch)),
            },
        };
        let woken = awake.swap(true, Ordering::AcqRel) || supervisor.cast(SupervisorMessage::Wake).is_ok();
        if told.is_err() || !woken {
            return;
        }
    }
}

fn touched(applied: &Applied<State>) -> Touched {
    if matches!(applied.answer, Answer::Refused(_) | Answer::Unchanged) {
        return Touched::None;
    }
    match &applied.proposal.entry {
        Entry::Requested { migrations, .. }
        | Entry::TaskRequested { migrations, .. }
        | Entry::CutoverDecided { migrations, .. }
        | Entry::CutoverAdvanced { migrations, .. } => Touched::Some(migrations.clone()),
        Entry::Differs { fence, .. }
        | Entry::Replanned { fence, .. }
        | Entry::WrittenLate { fence, .. }
        | Entry::Outage(fence, _)
        | Entry::BatchFailed { fence, .. }
        | Entry::WorkFailed { fence, .. } => Touched::Some(vec![fence.migration]),
        Entry::PolicyApplied { .. } => match &applied.answer {
            Answer::PolicyApplied { superseded, kept, .. } => {
                Touched::Some(superseded.iter().chain(kept).copied().collect())
            }
            _ => Touched::None,
        },
        Entry::BatchStarted { fence, batch, .. } => Touched::Started(fence.migration, *batch),
        Entry::Transferred { items, .. } => Touched::Some(items.iter().map(|fence| fence.migration).collect()),
        Entry::SessionOpened { .. }
        | Entry::SessionClosed { .. }
        | Entry::SessionsExpired { .. }
        | Entry::Declared(..)
        | Entry::FaultsFound(..)
        | Entry::Rejected { .. }
        | Entry::VersionDecided { .. }
        | Entry::DrainRequested { .. }
        | Entry::MemberRemoved { .. }
        | Entry::MemberReplaced { .. } => Touched::All,
        _ => Touched::None,
    }
}
