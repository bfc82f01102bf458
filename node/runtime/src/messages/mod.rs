//! Messages for people: the leader records them in the ledger's outbox, and sends what is there.
//!
//! Not here: who is told what and when (`skein_protocol::messages`), the signed webhook (`alert`), sockets (`Env::outbound`).

mod delivery;
mod outbox;

use std::sync::Arc;
use std::time::Duration;

use skein_ledger::State;
use skein_protocol::messages;
use tokio::time::sleep;

use crate::core::Core;
use crate::courier::Courier;
use crate::task::Task;
pub use delivery::send;
use skein_node_config::MessagesConfig;

/// How often the leader looks for incidents. A look reads every migration that waits or is done.
const LOOK: Duration = Duration::from_secs(3);

/// Starts to queue and to deliver messages, if there is somebody to tell.
pub fn start(core: &Arc<Core>) -> Option<(Task, Courier)> {
    let config = Arc::new(core.config.messages.clone()?);
    let courier = Courier::start(core, outbox::MessageOutbox::new(core, config.clone()));
    Some((Task::start(queue(core.clone(), config)), courier))
}

/// Records the messages that are due, while this node leads.
async fn queue(core: Arc<Core>, config: Arc<MessagesConfig>) {
    let (mut settled_at, mut dropped) = (None, core.ledger.read(|state| state.outbox().dropped()));
    loop {
        sleep(LOOK).await;
        let decide = |index: u64, state: &State| {
            let is_news = settled_at != Some(index) && core.ledger.is_upgraded();
            is_news.then(|| (index, messages::decide(state, &config.rules, config.gather_millis, core.now())))
        };
        let Some((index, decision)) = core.ledger.is_leader().then(|| core.ledger.read_at(decide)).flatten() else {
            continue;
        };
        settled_at = (decision.entries.is_empty() && !decision.gathering).then_some(index);
        for entry in decision.entries {
            if let Err(error) = core.record(entry).await {
                tracing::warn!(%error, "messages were not queued; the leader tries again");
                break;
            }
        }
        let total = core.ledger.read(|state| state.outbox().dropped());
        if total > std::mem::replace(&mut dropped, total) {
            tracing::error!(
                total,
                "messages were dropped because their receiver takes none; run `skein messages test`"
            );
        }
    }
}
