//! The messages that wait: those of the ledger's outbox, and those about this node's lost quorum, which nothing can queue.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use skein_ledger::outbox::{QueuedMessage, Recipient};
use skein_ledger::{Entry, State};
use skein_model::hash::Hash256;
use skein_protocol::alert::QuorumWatch;
use skein_protocol::messages::{self, Event};

use super::delivery::{TIMEOUT, send};
use crate::core::Core;
use crate::courier::{LONGEST_PAUSE, Outbox, Parcel, Undelivered};
use crate::fleet::view::source;
use skein_node_config::MessagesConfig;

pub(super) struct MessageOutbox {
    config: Arc<MessagesConfig>,
    quorum: Mutex<QuorumMessages>,
}

struct QuorumMessages {
    watch: QuorumWatch,
    unsent: Vec<QueuedMessage>,
}

impl MessageOutbox {
    pub(super) fn new(core: &Core, config: Arc<MessagesConfig>) -> Self {
        let watch = QuorumWatch::new(core.fleet_name(), core.node);
        Self { config, quorum: Mutex::new(QuorumMessages { watch, unsent: Vec::new() }) }
    }

    /// The messages that a voter without a quorum has not delivered yet.
    fn about_quorum(&self, core: &Core) -> Vec<QueuedMessage> {
        let QuorumMessages { watch, unsent } = &mut *self.quorum.lock();
        let votes = core.ledger.raft_view().voters.contains(&core.node);
        watch.look(source::has_quorum(core) || !votes, core.now());
        if let Some(incident) = watch.opened(core.now()) {
            let text = messages::no_quorum(&core.ledger.read(|state| state.node_label(core.node)), incident.since);
            let message = |to: Recipient| {
                let id = Hash256::of(format!("{}\n{to}", incident.id).as_bytes());
                QueuedMessage { id, to, at_millis: core.now(), text: text.clone() }
            };
            // The newest incident replaces one that a receiver never took.
            let recipients = self.config.rules.iter().flat_map(|rule| rule.recipients(Event::NodeDown, None));
            *unsent = recipients.map(message).collect();
            watch.told(Some(incident));
        } else if watch.resolved().is_some() {
            watch.told(None);
        }
        unsent.clone()
    }

    fn is_about_quorum(&self, message: &QueuedMessage) -> bool {
        self.quorum.lock().unsent.iter().any(|one| one.id == message.id)
    }
}

impl Outbox for MessageOutbox {
    type Contents = QueuedMessage;
    const NOUN: &str = "a message";
    const TAKEOVER: Duration = Duration::from_secs(TIMEOUT.as_secs() + 5);
    const IS_PACED: bool = true;
    const FORGETS_REFUSALS: bool = false;

    fn due(&self, core: &Core, leads: bool) -> Vec<Parcel<QueuedMessage>> {
        let local = |message: QueuedMessage| Parcel {
            receiver: format!("{} (quorum)", message.to),
            is_queued: false,
            contents: message,
        };
        let mut parcels: Vec<_> = self.about_quorum(core).into_iter().map(local).collect();
        if leads {
            core.ledger.read(|state| {
                let mut seen = BTreeSet::new();
                for message in state.outbox().waiting().iter().filter(|message| seen.insert(&message.to)) {
                    parcels.push(Parcel {
                        receiver: message.to.to_string(),
                        is_queued: true,
                        contents: message.clone(),
                    });
                }
            });
        }
        parcels
    }

    fn is_waiting(&self, state: &State, message: &QueuedMessage) -> bool {
        state.outbox().waiting().iter().any(|one| one.id == message.id)
    }

    async fn send(&self, core: &Core, message: &QueuedMessage) -> Result<Vec<Entry>, Undelivered> {
        send(core, &self.config, message).await.map_err(|undelivered| match undelivered.is_lasting {
            // A wrong password must not lock an account.
            true => Undelivered { retry_after: Some(LONGEST_PAUSE), ..undelivered },
            false => undelivered,
        })?;
        if self.is_about_quorum(message) {
            self.quorum.lock().unsent.retain(|one| one.id != message.id);
            return Ok(Vec::new());
        }
        Ok(vec![Entry::MessageSent { message: message.id }])
    }

    fn failed(&self, _: &Core, message: &QueuedMessage, _: &str, is_given_up: bool) -> Option<Entry> {
        let may_drop = !self.is_about_quorum(message);
        (is_given_up && may_drop).then_some(Entry::MessageRefused { message: message.id })
    }
}
