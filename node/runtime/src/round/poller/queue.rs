//! Starts the polls in the order of their due times. A step costs the tables that are due or have changed in the ledger.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{FuturesUnordered, StreamExt};
use skein_decisions::cutover::quiet_poll_at;
use skein_decisions::round::next_slot;
use skein_ledger::cutover::CutoverStep;
use skein_ledger::fitness::Fitness;
use skein_ledger::{ChangeCursor, Migration, Phase, State};
use skein_model::ids::{ConnectionName, MigrationId};
use tokio::time::{Instant, sleep, sleep_until};

use super::{Memory, Poll};
use crate::core::Core;
use crate::core::idle::until;
use skein_decisions::schedule::timetable::Timetable;

/// Polls that are due within this time start together.
const SHORTEST_PAUSE: Duration = Duration::from_millis(100);
/// Wall clocks jump, and a node's session can begin without an entry.
const LONGEST_PAUSE_MILLIS: u64 = 60_000;
/// The first polls of a new owner are spread over this time.
const FIRST_POLL_MILLIS: u64 = 60_000;
/// A table that was published or resumed within this time is polled at once.
pub(super) const RECENT_MILLIS: u64 = 10_000;
/// A poll is put off by this time while the node may not run it, or its source has no room.
const DELAY_MILLIS: u64 = 1_000;

/// The polls of one source. Each source has its own budget, so a stalled one holds up no other.
#[derive(Default)]
struct SourcePolls {
    timetable: Timetable,
    running: BTreeSet<MigrationId>,
}

/// The tables of this node that are followed, or in the quiet time of a cut-over.
#[derive(Default)]
struct PollQueue {
    /// `None` while the table's poll runs.
    memories: BTreeMap<MigrationId, Option<Box<Memory>>>,
    sources: BTreeMap<ConnectionName, SourcePolls>,
    cursor: ChangeCursor,
    /// The tables whose polls have ended since the last step.
    returned: Vec<MigrationId>,
    /// The sum of [`Memory::cached_bytes`] over `memories`.
    cached_bytes: usize,
}

impl PollQueue {
    /// Takes the polls that are due, until each source runs `most`. Also returns when the next one is.
    fn due(&mut self, core: &Core, state: &State, most: usize) -> (Vec<(Poll, Box<Memory>)>, u64) {
        let now = core.now();
        let returned = std::mem::take(&mut self.returned).into_iter().filter_map(|id| state.migration(id));
        for migration in state.migrations().changed_since(&mut self.cursor).into_iter().chain(returned) {
            self.schedule(core, state, migration, now);
        }
        let fitness = Fitness::of(state);
        let mut polls = Vec::new();
        let mut next_at = now + LONGEST_PAUSE_MILLIS;
        for source in self.sources.values_mut() {
            while source.running.len() < most
                && let Some(id) = source.timetable.pop_due(now)
            {
                // A table that cannot be polled is scheduled again when it or its policy changes.
                if state.migration(id).is_some_and(|migration| !fitness.may_run(core.node, migration)) {
                    source.timetable.set(id, Some(now + DELAY_MILLIS));
                } else if let Some(poll) = state.migration(id).and_then(|migration| Poll::of(core, state, migration)) {
                    source.running.insert(id);
                    polls.push((id, poll));
                }
            }
            if let Some((at, _)) = source.timetable.first() {
                next_at = next_at.min(if at > now { at } else { now + DELAY_MILLIS });
            }
        }
        (polls.into_iter().filter_map(|(id, poll)| Some((poll, self.take(id)?))).collect(), next_at)
    }

    /// Brings a table's place in the queue up to date with the ledger.
    fn schedule(&mut self, core: &Core, state: &State, migration: &Migration, now: u64) {
        let id = migration.id;
        for source in self.sources.values_mut() {
            source.timetable.set(id, None);
        }
        let is_followed = state.follows(migration);
        let quiet_at = quiet_poll_at(state, migration, now);
        if migration.owner != core.node || migration.phase != Phase::Committed || !is_followed && quiet_at.is_none() {
            // A running poll keeps its place, so that no second one starts if the table comes back.
            if self.take(id).is_some() {
                self.memories.remove(&id);
            }
            return;
        }
        let every = || core.policy_of(migration, state)?.spec.follow.map(|follow| follow.every.millis());
        let generation = state.generation_for(migration);
        let memory = self.memories.entry(id).or_insert_with(|| {
            let is_recent = now < migration.changed_at + RECENT_MILLIS;
            let spread = every().unwrap_or(u64::MAX).min(FIRST_POLL_MILLIS);
            let next_at = if is_recent { now } else { next_slot(id, spread, now) };
            Some(Box::new(Memory { next_at, generation, since: now, ..Memory::default() }))
        });
        let Some(memory) = memory else { return };
        if memory.generation != generation {
            memory.generation = generation;
            memory.next_at = memory.next_at.min(every().map_or(u64::MAX, |every| next_slot(id, every, now)));
            if memory.has_unsettled {
                memory.next_at = memory.next_at.min(now);
            }
        }
        // The collection after a run takes a moment, and its entry schedules the table again.
        let awaits_collection = migration.round().is_none() && migration.collects();
        let next_at = is_followed.then_some(memory.next_at).into_iter().chain(quiet_at).min();
        if !awaits_collection && let Some(version) = state.version_of(migration) {
            let source = self.sources.entry(version.source_connection.clone()).or_default();
            source.timetable.set(id, next_at);
        }
    }

    fn take(&mut self, id: MigrationId) -> Option<Box<Memory>> {
        let memory = self.memories.get_mut(&id)?.take()?;
        self.cached_bytes -= memory.cached_bytes();
        Some(memory)
    }

    /// Takes a table back after its poll. It keeps its partitions only if they fit, and pushes no others out: polls come in a
    /// cycle, so a cache that dropped its oldest entry would never have the next one.
    fn finished(&mut self, id: MigrationId, mut memory: Box<Memory>, cache_bytes: usize) {
        if self.cached_bytes + memory.cached_bytes() > cache_bytes {
            memory.copied = None;
        }
        self.cached_bytes += memory.cached_bytes();
        self.memories.insert(id, Some(memory));
        self.returned.push(id);
        for source in self.sources.values_mut() {
            source.running.remove(&id);
        }
    }
}

/// A poll that is dropped loses what the earlier ones had learned.
async fn run(core: &Core, poll: Poll, memory: Box<Memory>) -> (MigrationId, Box<Memory>) {
    let id = poll.fence.migration;
    let policy = poll.policy.clone();
    let polling = core.budget.run(&policy.spec.source.connection, poll.run(core, memory));
    let ended = core.while_qualified(&policy.metadata.name, polling).await;
    ended.unwrap_or_else(|| (id, Box::new(Memory { since: core.now(), ..Memory::default() })))
}

fn may_have_polls(state: &State) -> bool {
    state.policies().values().any(|record| record.policy.follows)
        || state.cutovers().values().any(|cutover| cutover.step == CutoverStep::Quiet)
}

/// Polls for as long as the node runs.
pub(crate) async fn poll_all(core: Arc<Core>) {
    let (mut tables, mut running, mut changes) = (PollQueue::default(), FuturesUnordered::new(), core.ledger.watch());
    loop {
        if running.is_empty() && tables.memories.is_empty() {
            until(&core, may_have_polls).await;
        }
        changes.mark_unchanged();
        let most = if core.may_act() { core.budget.size() } else { 0 };
        let (polls, wake_at) = core.ledger.read(|state| tables.due(&core, state, most));
        running.extend(polls.into_iter().map(|(poll, memory)| run(&core, poll, memory)));
        let earliest = Instant::now() + SHORTEST_PAUSE;
        let pause = Duration::from_millis(wake_at.saturating_sub(core.now()));
        let mut wake = earliest.max(Instant::now() + pause);
        loop {
            tokio::select! {
                biased;
                Some((id, memory)) = running.next() => {
                    // Changes of the table during its poll have not been acted on.
                    wake = earliest;
                    tables.finished(id, memory, core.config.poll_cache_bytes);
                    if tables.returned.len() >= core.budget.size() / 2 {
                        break;
                    }
                }
                () = sleep_until(wake) => break,
                Ok(()) = changes.changed(), if wake > earliest => wake = earliest,
            }
        }
        if tables.memories.is_empty() {
            sleep(SHORTEST_PAUSE).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use skein_model::ids::{Generation, TableName};

    use super::*;

    #[test]
    fn only_as_many_tables_keep_their_partitions_as_fit() {
        let ids = ["a", "b", "c", "d"]
            .map(|name| MigrationId::derive(&"p".into(), Generation(1), &TableName::new("d", name)));
        let polled = || Box::new(Memory { copied: Some(Default::default()), ..Memory::default() });
        let mut queue = PollQueue::default();
        for id in ids.into_iter().chain(ids) {
            queue.take(id);
            queue.finished(id, polled(), 2 * polled().cached_bytes());
        }
        assert_eq!(ids.map(|id| queue.take(id).unwrap().copied.is_some()), [true, true, false, false]);
        assert_eq!(queue.cached_bytes, 0);
    }
}
