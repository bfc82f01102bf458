//! The listener: tells the actors what was applied.
//!
//! In: the ledger's notices. Out: messages to the supervisor. Holds: which entries may end work that is under way;
//! of all others the dispatcher alone is woken, once for many.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ractor::ActorRef;
use skein_ledger::{Answer, Entry, State};
use skein_node_cluster::ledger::{Applied, Notice, Subscription};

use super::supervisor::SupervisorMessage;

/// Listens until the ledger closes or the supervisor is gone. `awake` is set while the dispatcher has been woken and
/// has not looked yet.
pub(super) async fn listen(
    mut notices: Subscription<State>,
    supervisor: ActorRef<SupervisorMessage>,
    awake: Arc<AtomicBool>,
) {
    while let Some(notice) = notices.next().await {
        let message = match notice {
            Notice::Missed => Some(SupervisorMessage::AllChanged),
            Notice::Applied(applied) => message_about(&applied),
        };
        let told = message.map_or(Ok(()), |message| supervisor.cast(message));
        let woken = awake.swap(true, Ordering::AcqRel) || supervisor.cast(SupervisorMessage::Wake).is_ok();
        if told.is_err() || !woken {
            return;
        }
    }
}

/// The parts of an entry that the supervisor is told, because they affect work that is under way.
fn message_about(applied: &Applied<State>) -> Option<SupervisorMessage> {
    if matches!(applied.answer, Answer::Refused(_) | Answer::Unchanged) {
        return None;
    }
    Some(match &applied.proposal.entry {
        Entry::Requested { migrations, .. }
        | Entry::TaskRequested { migrations, .. }
        | Entry::RevertRequested { migrations, .. }
        | Entry::CutoverDecided { migrations, .. }
        | Entry::CutoverAdvanced { migrations, .. } => SupervisorMessage::Changed(migrations.clone()),
        Entry::Differs { fence, .. }
        | Entry::Replanned { fence, .. }
        | Entry::WrittenLate { fence, .. }
        | Entry::Outage(fence, _)
        | Entry::BatchFailed { fence, .. }
        | Entry::WorkFailed { fence, .. } => SupervisorMessage::Changed(vec![fence.migration]),
        Entry::PolicyApplied { .. } => match &applied.answer {
            Answer::PolicyApplied { superseded, kept, .. } => {
                SupervisorMessage::Changed(superseded.iter().chain(kept).copied().collect())
            }
            _ => return None,
        },
        Entry::BatchStarted { fence, batch, .. } => SupervisorMessage::Started(fence.migration, *batch),
        Entry::Transferred { items, .. } => {
            SupervisorMessage::Changed(items.iter().map(|fence| fence.migration).collect())
        }
        Entry::SessionOpened { .. }
        | Entry::SessionClosed { .. }
        | Entry::SessionsExpired { .. }
        | Entry::Declared(..)
        | Entry::FaultsFound(..)
        | Entry::Rejected { .. }
        | Entry::SourcesFound(_)
        | Entry::MasksInherited(_)
        | Entry::VersionDecided { .. }
        | Entry::DrainRequested { .. }
        | Entry::MemberRemoved { .. }
        | Entry::MemberReplaced { .. } => SupervisorMessage::AllChanged,
        _ => return None,
    })
}
