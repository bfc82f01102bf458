//! Messages for people, from the decision to send them until their receiver has taken them.
//!
//! A message is recorded before it is sent, so whichever node leads sends the same one.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, NodeId, PolicyName};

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
    pub(crate) told: BTreeMap<Topic, u64>,
    /// The oldest first.
    pub(crate) waiting: Vec<QueuedMessage>,
    pub(crate) dropped: u64,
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
