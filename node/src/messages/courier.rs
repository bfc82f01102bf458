//! Sends what is in the outbox: each recipient's messages in their order, and no recipient waits for another.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use skein_protocol::alert::retry_after;
use skein_protocol::hash::Hash256;
use skein_protocol::ledger::outbox::{QueuedMessage, Recipient};
use skein_protocol::ledger::{Entry, State};
use tokio::sync::watch;
use tokio::time::{MissedTickBehavior, interval, timeout};

use super::delivery::{TIMEOUT, send};
use crate::config::MessagesConfig;
use crate::core::Core;

/// Slack takes one message a second on each webhook.
const PACE: Duration = Duration::from_secs(1);
const DELIVERIES_AT_ONCE: usize = 8;
/// A new leader sends nothing for this long: its predecessor may have a delivery under way, and must record it first.
const HANDOVER: Duration = Duration::from_secs(TIMEOUT.as_secs() + 5);

/// How one attempt ended.
enum Attempt {
    /// The receiver has the message, and the ledger knows.
    Recorded,
    /// The receiver has it, and the ledger does not know yet.
    Unrecorded,
    /// This node could not confirm that it leads.
    Skipped,
    Failed(String),
}

#[derive(Default)]
struct Courier {
    /// Monotonic time since which this node leads.
    leads_since: Option<Duration>,
    busy: BTreeSet<Recipient>,
    /// Failures in a row, and the monotonic time of the next attempt.
    resting: BTreeMap<Recipient, (u32, Duration)>,
    /// Delivered messages that must be recorded, and not sent again.
    unrecorded: BTreeSet<Hash256>,
}

pub(super) async fn run(core: Arc<Core>, config: Arc<MessagesConfig>, mut stops: watch::Receiver<bool>) {
    let (mut courier, mut under_way, mut ticks) = (Courier::default(), FuturesUnordered::new(), interval(PACE));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            biased;
            _ = stops.changed() => break,
            Some((message, outcome)) = under_way.next() => courier.ended(&core, message, outcome),
            _ = ticks.tick() => {
                for message in courier.due(&core) {
                    let delivered = courier.unrecorded.contains(&message.id);
                    under_way.push(attempt(&core, &config, message, delivered));
                }
            }
        }
    }
    if timeout(HANDOVER, under_way.count()).await.is_err() {
        tracing::warn!("a delivery was not recorded before this node stopped; the message may be sent again");
    }
}

impl Courier {
    /// The oldest message of each recipient whose turn it is.
    fn due(&mut self, core: &Core) -> Vec<QueuedMessage> {
        let now = core.env.clock.monotonic();
        self.leads_since = core.ledger.is_leader().then(|| self.leads_since.unwrap_or(now));
        let may_send = self.leads_since.is_some_and(|since| core.fleet.session.alone || now >= since + HANDOVER);
        let due: Vec<QueuedMessage> = core.ledger.read(|state| {
            let waiting = state.outbox().waiting();
            self.unrecorded.retain(|id| waiting.iter().any(|message| message.id == *id));
            let mut seen = BTreeSet::new();
            let oldest = waiting.iter().filter(|message| seen.insert(&message.to));
            let rests = |to: &Recipient| self.resting.get(to).is_some_and(|(_, until)| now < *until);
            let ready = oldest.filter(|message| !self.busy.contains(&message.to) && !rests(&message.to));
            let allowed = ready.filter(|message| may_send || self.unrecorded.contains(&message.id));
            allowed.take(DELIVERIES_AT_ONCE - self.busy.len()).cloned().collect()
        });
        self.busy.extend(due.iter().map(|message| message.to.clone()));
        due
    }

    fn ended(&mut self, core: &Core, message: QueuedMessage, outcome: Attempt) {
        self.busy.remove(&message.to);
        match outcome {
            Attempt::Recorded => drop(self.resting.remove(&message.to)),
            Attempt::Unrecorded => drop(self.unrecorded.insert(message.id)),
            Attempt::Skipped => {}
            Attempt::Failed(why) => {
                let failures = self.resting.get(&message.to).map_or(1, |(failures, _)| failures.saturating_add(1));
                let pause = retry_after(failures, core.random());
                tracing::warn!(receiver = %message.to, failures, pause_millis = pause, %why, "a message was not delivered");
                self.resting.insert(message.to, (failures, core.env.clock.monotonic() + Duration::from_millis(pause)));
            }
        }
    }
}

async fn attempt(
    core: &Core,
    config: &MessagesConfig,
    message: QueuedMessage,
    delivered: bool,
) -> (QueuedMessage, Attempt) {
    if !delivered {
        // A leader that is cut off believes that it leads for a while, and its outbox may be out of date.
        let waits = |_, state: &State| state.outbox().waiting().iter().any(|one| one.id == message.id);
        if !core.ledger.read_current(waits).await.is_ok_and(|waits| waits && core.ledger.is_leader()) {
            return (message, Attempt::Skipped);
        }
        if let Err(why) = send(core, config, &message).await {
            return (message, Attempt::Failed(why));
        }
    }
    match core.record(Entry::MessageSent { message: message.id }).await {
        Ok(_) => (message, Attempt::Recorded),
        Err(error) => {
            tracing::warn!(%error, "a delivery was not recorded; this node tries again");
            (message, Attempt::Unrecorded)
        }
    }
}
