//! The outbox of each data catalog. A milestone enters it with the entry that makes it a fact, so none is lost between leaders.

mod milestone;

use std::collections::{BTreeMap, VecDeque};

use serde::{Deserialize, Serialize};

pub use milestone::{Milestone, MilestoneKind};

use super::{Answer, State};

/// Milestones that wait for one catalog. Beyond that the oldest is dropped.
pub const MAX_WAITING: usize = 100_000;
/// The outbox of a catalog that has taken nothing for so long is removed. It may have left the configuration.
const FORGOTTEN_MILLIS: u64 = 30 * 24 * 60 * 60 * 1000;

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
    fn push(&mut self, milestone: Milestone, now: u64) {
        if self.waiting.is_empty() {
            self.since = now;
        }
        self.waiting.push_back(milestone);
        if self.waiting.len() > MAX_WAITING {
            self.lose(&format!("more than {MAX_WAITING} were waiting"));
        }
    }

    fn lose(&mut self, why: &str) {
        self.waiting.pop_front();
        (self.first, self.lost, self.loss) = (self.first + 1, self.lost + 1, Some(why.to_owned()));
    }
}

impl State {
    /// The outboxes of data catalogs, by their names in the configuration.
    #[must_use]
    pub fn exports(&self) -> &BTreeMap<String, ExportQueue> {
        &self.exports
    }
}

pub(super) fn reached(state: &mut State, milestone: &Milestone) {
    let now = milestone.at_millis;
    state.exports.retain(|_, queue| queue.waiting.is_empty() || now < queue.since.saturating_add(FORGOTTEN_MILLIS));
    state.exports.values_mut().for_each(|queue| queue.push(milestone.clone(), now));
}

pub(super) fn stepped(state: &mut State, (index, now): (u64, u64), catalog: &str, step: &ExportStep) -> Answer {
    let Some(queue) = state.exports.get_mut(catalog) else {
        if *step != ExportStep::Subscribed {
            return Answer::Unchanged;
        }
        let mut queue = ExportQueue { first: index << 24, ..ExportQueue::default() };
        let published = state.migrations.values().filter(|migration| migration.is_published());
        let is_lasting = |one: &Milestone| matches!(one.kind, MilestoneKind::Published | MilestoneKind::HandedOver);
        published.flat_map(Milestone::all_of).filter(is_lasting).for_each(|milestone| queue.push(milestone, now));
        state.exports.insert(catalog.to_owned(), queue);
        return Answer::Applied;
    };
    match step {
        ExportStep::Sent(end) if *end > queue.first => {
            let count = (end - queue.first).min(queue.waiting.len() as u64);
            queue.waiting.drain(..count as usize);
            (queue.first, queue.sent, queue.since, queue.failure) =
                (queue.first + count, queue.sent + count, now, None);
        }
        ExportStep::Refused(position, why) if *position == queue.first && !queue.waiting.is_empty() => {
            queue.lose(why);
            (queue.since, queue.failure) = (now, None);
        }
        ExportStep::Failed(why) => queue.failure = Some(why.clone()),
        _ => return Answer::Unchanged,
    }
    Answer::Applied
}
