//! The outbox of each data catalog. A milestone enters it with the entry that makes it a fact, so none is lost between leaders.

mod milestone;

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

pub(crate) use milestone::stop_of;
pub use milestone::{Milestone, MilestoneKind};

/// Milestones that wait for one catalog. Beyond that the oldest is dropped.
pub const MAX_WAITING: usize = 100_000;

/// What one data catalog has yet to be told.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct ExportQueue {
    /// The oldest first.
    pub waiting: VecDeque<Milestone>,
    /// The position of the first that waits. No position is used twice.
    pub first: u64,
    /// Since when it waits for the catalog, milliseconds since 1970.
    pub since: u64,
    /// Milestones that the catalog has taken.
    pub sent: u64,
    /// Milestones that it refused, or that were dropped.
    pub lost: u64,
    /// Why the last of those was lost.
    pub loss: Option<String>,
    /// Why it takes nothing now.
    pub failure: Option<String>,
}

/// A fact about a catalog's outbox.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ExportStep {
    /// The catalog is new. It is told of the tables that are published already.
    Subscribed,
    /// It has taken every milestone before this position.
    Sent(u64),
    /// It will never take the milestone at this position, for this reason.
    Refused(u64, String),
    /// It cannot be reached, for this reason.
    Failed(String),
}

impl ExportQueue {
    pub(crate) fn push(&mut self, milestone: Milestone, now: u64) {
        if self.waiting.is_empty() {
            self.since = now;
        }
        self.waiting.push_back(milestone);
        if self.waiting.len() > MAX_WAITING {
            self.lose(&format!("more than {MAX_WAITING} were waiting"));
        }
    }

    pub(crate) fn lose(&mut self, why: &str) {
        self.waiting.pop_front();
        (self.first, self.lost, self.loss) = (self.first + 1, self.lost + 1, Some(why.to_owned()));
    }
}
