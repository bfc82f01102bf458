//! Sends what is in the outbox: each recipient's messages in their order, and no recipient waits for another.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use skein_protocol::alert::retry_after;
use skein_protocol::hash::Hash256;
use skein_protocol::ledger::fold::Fold;
use skein_protocol::ledger::outbox::{QueuedMessage, Recipient};
use skein_protocol::ledger::{Entry, State};
use skein_protocol::wire::Format;
use tokio::sync::watch;
use tokio::time::{MissedTickBehavior, interval, timeout};

use super::delivery::{TIMEOUT, Undelivered, send};
use crate::config::MessagesConfig;
use crate::core::Core;

/// Slack takes one message a second on each webhook.
const PACE: Duration = Duration::from_secs(1);
const DELIVERIES_AT_ONCE: usize = 8;
/// A new leader sends nothing for this long: its predecessor may have a delivery under way, and must record it first.
const HANDOVER: Duration = Duration::from_secs(TIMEOUT.as_secs() + 5);
/// The pause after a lasting refusal, and the longest that a receiver can ask for. A wrong password must not lock an account.
const AFTER_REFUSAL: Duration = Duration::from_secs(900);
/// From this refusal in a row on, a refused message is dropped.
const REFUSALS: u32 = 3;

/// How one attempt ended.
enum Attempt {
    /// The receiver has the message, and the ledger knows.
    Recorded,
    /// The receiver has it, and the ledger does not know yet.
    Unrecorded,
    /// This node could not confirm that it leads.
    Skipped,
    Failed(Undelivered),
}

#[derive(Default)]
struct Courier {
    /// Monotonic time since which this node leads.
    leads_since: Option<Duration>,
    busy: BTreeSet<Recipient>,
    /// Failures in a row, and the monotonic time of the next attempt.
    resting: BTreeMap<Recipient, (u32, Duration)>,
    /// Lasting refusals in a row.
    refusals: BTreeMap<Recipient, u32>,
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
                    let is_last = courier.refusals.get(&message.to).is_some_and(|count| count + 1 >= REFUSALS);
                    under_way.push(attempt(&core, &config, message, (delivered, is_last)));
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
        if matches!(outcome, Attempt::Recorded | Attempt::Unrecorded) {
            self.refusals.remove(&message.to);
        }
        match outcome {
            Attempt::Recorded => drop(self.resting.remove(&message.to)),
            Attempt::Unrecorded => drop(self.unrecorded.insert(message.id)),
            Attempt::Skipped => {}
            Attempt::Failed(Undelivered { why, is_lasting, retry_after: asked }) => {
                let failures = self.resting.get(&message.to).map_or(1, |(failures, _)| failures.saturating_add(1));
                *self.refusals.entry(message.to.clone()).or_default() += u32::from(is_lasting);
                let least = if is_lasting { AFTER_REFUSAL } else { asked.unwrap_or_default().min(AFTER_REFUSAL) };
                let pause = retry_after(failures, core.random()).max(least.as_secs() * 1000);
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
    (delivered, is_last): (bool, bool),
) -> (QueuedMessage, Attempt) {
    if !delivered {
        // A leader that is cut off believes that it leads for a while, and its outbox may be out of date.
        let waits = |_, state: &State| state.outbox().waiting().iter().any(|one| one.id == message.id);
        if !core.ledger.read_current(waits).await.is_ok_and(|waits| waits && core.ledger.is_leader()) {
            return (message, Attempt::Skipped);
        }
        if let Err(undelivered) = send(core, config, &message).await {
            if is_last && undelivered.is_lasting && core.ledger.read(Fold::format) >= Format::DROPPED_MESSAGES {
                match core.record(Entry::MessageRefused { message: message.id }).await {
                    Ok(_) => {
                        tracing::error!(receiver = %message.to, why = undelivered.why, "a refused message was dropped")
                    }
                    Err(error) => tracing::warn!(%error, "a refusal was not recorded; the message is sent again"),
                }
            }
            return (message, Attempt::Failed(undelivered));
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
