//! Messages for people: the leader records them in the ledger's outbox, and sends what is there.
//!
//! Not here: who is told what and when (`skein_protocol::messages`), the signed webhook (`alert`), sockets (`Env::outbound`).

mod courier;
mod delivery;

use std::sync::Arc;
use std::time::Duration;

use skein_protocol::alert::{QuorumWatch, retry_after};
use skein_protocol::hash::Hash256;
use skein_protocol::ledger::State;
use skein_protocol::ledger::fold::Fold;
use skein_protocol::ledger::outbox::{QueuedMessage, Recipient};
use skein_protocol::messages::{self, Event};
use skein_protocol::wire::Format;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::sleep;

use crate::config::MessagesConfig;
use crate::core::Core;
use crate::fleet::view::source;
use crate::task::Task;
pub(crate) use delivery::send;

/// How often the leader looks for incidents. A look reads every migration that waits or is done.
const LOOK: Duration = Duration::from_secs(3);

/// The tasks that tell people.
pub(crate) struct Messages {
    stopping: watch::Sender<bool>,
    courier: JoinHandle<()>,
    _watching: [Task; 2],
}

impl Messages {
    /// Starts them, if there is somebody to tell.
    pub(crate) fn start(core: &Arc<Core>) -> Option<Self> {
        let config = Arc::new(core.config.messages.clone()?);
        let (stopping, stops) = watch::channel(false);
        Some(Self {
            stopping,
            courier: tokio::spawn(courier::run(core.clone(), config.clone(), stops)),
            _watching: [
                Task::start(queue(core.clone(), config.clone())),
                Task::start(tell_quorum(core.clone(), config)),
            ],
        })
    }

    /// Waits for the deliveries under way. Ended half-way, they would be repeated by the next leader.
    pub(crate) async fn stop(self) {
        self.stopping.send_replace(true);
        if let Err(error) = self.courier.await {
            tracing::error!(%error, "the task that sends messages failed");
        }
    }
}

/// Records the messages that are due, while this node leads.
async fn queue(core: Arc<Core>, config: Arc<MessagesConfig>) {
    let (mut settled_at, mut dropped) = (None, core.ledger.read(|state| state.outbox().dropped()));
    loop {
        sleep(LOOK).await;
        let decide = |index: u64, state: &State| {
            let is_news = settled_at != Some(index) && state.format() >= Format::MESSAGES;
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

/// Without a quorum nothing can be queued, so each voter that notices sends by itself.
async fn tell_quorum(core: Arc<Core>, config: Arc<MessagesConfig>) {
    let mut quorum = QuorumWatch::new(source::name(&core), core.node);
    let (mut unsent, mut failures, mut next_attempt) = (Vec::new(), 0, 0);
    loop {
        sleep(LOOK).await;
        let votes = core.ledger.raft_view().voters.contains(&core.node);
        quorum.look(source::has_quorum(&core) || !votes, core.now());
        if let Some(incident) = quorum.opened(core.now()) {
            let text = messages::no_quorum(&core.ledger.read(|state| state.node_label(core.node)), incident.since);
            let message = |to: Recipient| {
                let id = Hash256::of(format!("{}\n{to}", incident.id).as_bytes());
                QueuedMessage { id, to, at_millis: core.now(), text: text.clone() }
            };
            // The newest incident replaces one that a receiver never took.
            unsent = config.rules.iter().flat_map(|rule| rule.recipients(Event::NodeDown, None)).map(message).collect();
            (failures, next_attempt) = (0, 0);
            quorum.told(Some(incident));
        } else if quorum.resolved().is_some() {
            quorum.told(None);
        }
        if unsent.is_empty() || core.now() < next_attempt {
            continue;
        }
        for message in std::mem::take(&mut unsent) {
            if let Err(why) = send(&core, &config, &message).await {
                tracing::warn!(receiver = %message.to, %why, "a message was not delivered");
                unsent.push(message);
            }
        }
        failures += 1;
        next_attempt = core.now() + retry_after(failures, core.random());
    }
}
