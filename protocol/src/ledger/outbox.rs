//! Messages for people, from the decision to send them until their receiver has taken them.
//!
//! A message is recorded before it is sent, so whichever node leads sends the same one.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::entry::Answer;
use super::state::State;
use crate::hash::Hash256;
use crate::ids::{MigrationId, NodeId, PolicyName};
use crate::problem::{Code, Problem};

/// Messages that wait for one receiver. Beyond that the oldest is dropped.
pub const WAITING_PER_RECEIVER: usize = 1000;
/// A message that no receiver took within a week is dropped.
pub const WAITING_MILLIS: u64 = 7 * 24 * 60 * 60 * 1000;

/// What an incident is about.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Topic {
    /// A migration.
    Migration(MigrationId),
    /// A node.
    Node(NodeId),
    /// A policy.
    Policy(PolicyName),
    /// A cut-over.
    Cutover(u64),
    /// A connection or a disk that is unavailable.
    Outage(super::outage::Resource),
}

/// Where one message goes.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Recipient {
    /// The receiver's name in the configuration.
    pub receiver: String,
    /// One e-mail address; none for a webhook, whose address is a secret.
    pub address: Option<String>,
}

impl std::fmt::Display for Recipient {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.receiver)?;
        self.address.iter().try_for_each(|address| write!(f, " ({address})"))
    }
}

/// What a message says, as plain text.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageText {
    /// What happened, in one line.
    pub title: String,
    /// Counts, examples and reasons.
    pub details: Vec<String>,
    /// What to do.
    pub next: String,
    /// The console's page, as path and query.
    pub page: String,
}

/// A message that its receiver has not taken yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueuedMessage {
    /// The same on every attempt.
    pub id: Hash256,
    /// Where it goes.
    pub to: Recipient,
    /// When it was written, milliseconds since 1970.
    pub at_millis: u64,
    /// What it says.
    pub text: MessageText,
}

/// What people were told, and what waits to be sent.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Outbox {
    /// For each topic, the time of its last incident that was queued.
    told: BTreeMap<Topic, u64>,
    /// The oldest first.
    waiting: Vec<QueuedMessage>,
    dropped: u64,
}

impl Outbox {
    /// The time of the topic's last incident that was queued.
    #[must_use]
    pub fn told(&self, topic: &Topic) -> Option<u64> {
        self.told.get(topic).copied()
    }

    /// The messages that wait, the oldest first.
    #[must_use]
    pub fn waiting(&self) -> &[QueuedMessage] {
        &self.waiting
    }

    /// How many messages were dropped unsent.
    #[must_use]
    pub fn dropped(&self) -> u64 {
        self.dropped
    }
}

/// Two leaders may each propose messages about one incident. The later proposal is refused whole.
pub(super) fn queued(
    state: &mut State,
    now: u64,
    incidents: &[(Topic, u64)],
    messages: &[QueuedMessage],
) -> Result<Answer, Problem> {
    let (outbox, members) = (&mut state.outbox, &state.members);
    if incidents.iter().any(|(topic, since)| outbox.told(topic) == Some(*since)) {
        let why = "one of their incidents is in an earlier message";
        return Err(Problem::new(Code::WrongPhase, "the messages", why, "nothing: the leader queues the others"));
    }
    outbox.told.extend(incidents.iter().cloned());
    if incidents.iter().any(|(topic, _)| matches!(topic, Topic::Node(_))) {
        outbox.told.retain(|topic, _| !matches!(topic, Topic::Node(node) if !members.contains_key(node)));
    }
    if incidents.iter().any(|(topic, _)| matches!(topic, Topic::Cutover(_))) {
        outbox.told.retain(|topic, _| !matches!(topic, Topic::Cutover(number) if !state.cutovers.contains_key(number)));
    }
    outbox.waiting.extend_from_slice(messages);
    let mut left: BTreeMap<String, usize> = BTreeMap::new();
    for message in &outbox.waiting {
        *left.entry(message.to.receiver.clone()).or_default() += 1;
    }
    let before = outbox.waiting.len();
    outbox.waiting.retain(|message| {
        let later = left.entry(message.to.receiver.clone()).or_insert(1);
        *later -= 1;
        *later < WAITING_PER_RECEIVER && now < message.at_millis.saturating_add(WAITING_MILLIS)
    });
    outbox.dropped += (before - outbox.waiting.len()) as u64;
    Ok(Answer::Applied)
}

pub(super) fn refused(state: &mut State, id: Hash256) -> Answer {
    let answer = sent(state, id);
    state.outbox.dropped += u64::from(answer == Answer::Applied);
    answer
}

pub(super) fn sent(state: &mut State, id: Hash256) -> Answer {
    let before = state.outbox.waiting.len();
    state.outbox.waiting.retain(|message| message.id != id);
    if state.outbox.waiting.len() < before { Answer::Applied } else { Answer::Unchanged }
}
