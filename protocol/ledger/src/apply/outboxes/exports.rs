//! Queues milestones for data catalogs, and records their delivery.

use skein_wire::Format;

use crate::exports::{ExportQueue, ExportStep, Milestone, MilestoneKind, stop_of};
use crate::fold::Fold;
use crate::migration::WithdrawReason;
use crate::tasks::TaskEnd;
use crate::{Answer, Entry, State};

/// The outbox of a catalog that has taken nothing for so long is removed. It may have left the configuration.
const FORGOTTEN_MILLIS: u64 = 30 * 24 * 60 * 60 * 1000;

pub(in crate::apply) fn reached(state: &mut State, milestone: &Milestone) {
    let now = milestone.at_millis;
    state.exports.retain(|_, queue| queue.waiting.is_empty() || now < queue.since.saturating_add(FORGOTTEN_MILLIS));
    state.exports.values_mut().for_each(|queue| queue.push(milestone.clone(), now));
}

pub(in crate::apply) fn stepped(
    state: &mut State,
    (index, now): (u64, u64),
    catalog: &str,
    step: &ExportStep,
) -> Answer {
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

impl Milestone {
    /// The milestone that an entry may reach, from the state before it. [`Self::confirmed`] tells whether it did.
    pub(crate) fn ahead(state: &State, entry: &Entry, now: u64) -> Option<Self> {
        let (fence, kind, evidence) = match entry {
            Entry::Committed { fence, .. } => (fence, MilestoneKind::Published, None),
            // A cancellation came too late: the table was visible, and others have written it.
            Entry::WithdrawRefused { fence, .. }
                if state.format() >= Format::LATE_CANCELLATIONS
                    && state.migration(fence.migration)?.committed_at.is_none() =>
            {
                (fence, MilestoneKind::Published, None)
            }
            Entry::RoundClosed { fence, recorded: Some(round), .. } if round.is_committed => {
                (fence, MilestoneKind::Round, Some(round.record))
            }
            Entry::Differs { fence, batch, evidence, .. } => {
                (fence, MilestoneKind::Stopped(String::new()), evidence.filter(|_| batch.is_none()))
            }
            Entry::BatchFailed { fence, .. } | Entry::WorkFailed { fence, .. } => {
                (fence, MilestoneKind::Stopped(String::new()), None)
            }
            Entry::Withdrawn { fence, .. } => (fence, MilestoneKind::RolledBack, None),
            Entry::TaskEnded { fence, end } if **end == TaskEnd::HandedOver => (fence, MilestoneKind::HandedOver, None),
            Entry::TaskEnded { fence, end } if **end == TaskEnd::Reverted => (fence, MilestoneKind::Reverted, None),
            _ => return None,
        };
        let milestone = Self::of(state.migration(fence.migration)?, kind, now)?;
        Some(Self { evidence: evidence.or(milestone.evidence), ..milestone })
    }

    /// The milestone as the state after its entry has it, if that has it.
    pub(crate) fn confirmed(mut self, state: &State) -> Option<Self> {
        let migration = state.migration(self.migration)?;
        match &mut self.kind {
            MilestoneKind::Stopped(why) => *why = stop_of(migration)?,
            MilestoneKind::RolledBack if migration.withdrawing != Some(WithdrawReason::Rollback) => return None,
            _ => self.is_renamed |= migration.is_renamed(),
        }
        Some(self)
    }
}
