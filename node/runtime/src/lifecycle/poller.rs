//! Polls the followed tables that this node owns. A poll that finds nothing new records nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{FuturesUnordered, StreamExt};
use skein_decisions::lifecycle::compaction::{self, Occasion};
use skein_decisions::lifecycle::{CopiedPartitions, Observation, Packed, Settled, SourceTables, TableWatch, next_slot};
use skein_ledger::entry::Fence;
use skein_ledger::following::Lag;
use skein_ledger::{Entry, Migration, Phase, State};
use skein_model::ids::{Generation, MigrationId, TableName, TableUuid};
use skein_model::problem::{Code, Problem};
use skein_model::shown::partitions;
use skein_policy::{Follow, Policy, Revision};
use skein_protocol::rpc::calls::PollTime;
use tokio::time::{Instant, sleep, sleep_until};

use super::FollowError;
use super::published::Published;
use crate::core::Core;

/// Polls at once for each slot. They mostly wait for metastores and stores.
const POLLS_PER_SLOT: usize = 4;
/// The followed tables are scanned for due ones at most this often.
const SHORTEST_PAUSE: Duration = Duration::from_millis(100);
/// Wall clocks jump, and a node's session can begin without an entry.
const LONGEST_PAUSE_MILLIS: u64 = 60_000;
/// The first polls of a new owner are spread over this time.
const FIRST_POLL_MILLIS: u64 = 60_000;
/// A table that was published or resumed within this time is polled at once.
const RECENT_MILLIS: u64 = 10_000;

#[derive(Clone, Copy, PartialEq, Eq)]
struct KnownState {
    uuid: TableUuid,
    rounds: u64,
    merged_tables: usize,
}

/// What is remembered of a table between its polls.
#[derive(Default)]
struct Memory {
    watch: TableWatch,
    /// The state of the table that `watch` knows, and its sources.
    learned: Option<(KnownState, SourceTables)>,
    /// The partitions of that state, while the node has room for them. Otherwise each poll reads the index.
    copied: Option<Packed<CopiedPartitions>>,
    next_at: u64,
    /// The policy's generation by which `next_at` was set.
    generation: Generation,
    failures: u32,
    /// Whether settled partitions wait for a compaction, so that the next poll follows it at once.
    awaits_compaction: bool,
    /// When this node began to poll it. A lag from before may be no more than a poll that was not recorded.
    since: u64,
}

impl Memory {
    /// Takes the room for the table's partitions from `room`, or forgets them if they do not fit.
    fn fit_into(&mut self, room: &mut usize) {
        match room.checked_sub(self.copied.as_ref().map_or(0, Packed::bytes)) {
            Some(left) => *room = left,
            None => self.copied = None,
        }
    }
}

/// One poll's copy of the ledger's facts.
struct Poll {
    fence: Fence,
    dataset: TableName,
    policy: Arc<Policy>,
    follow: Follow,
    published: Published,
    state: KnownState,
    lag: Lag,
    committed_at: u64,
    /// Whether a round is open, so that only the lag's age is checked.
    is_busy: bool,
}

impl Poll {
    fn of(core: &Core, state: &State, migration: &Migration) -> Option<Self> {
        let policy =
            core.policy_of(migration, state).filter(|policy| policy.spec.source.selects(&migration.dataset))?;
        let following = migration.following.as_deref();
        let first = migration.first_publication().map(|first| &first.intent).or(migration.intent.as_deref())?;
        Some(Self {
            fence: migration.fence(),
            dataset: migration.dataset.clone(),
            follow: policy.spec.follow?,
            policy,
            published: Published::of(migration)?,
            state: KnownState {
                uuid: first.table.uuid,
                rounds: following.map_or(0, |following| following.rounds),
                merged_tables: migration.merged.len(),
            },
            lag: following.map(|following| following.lag.clone()).unwrap_or_default(),
            committed_at: migration.committed_at?,
            is_busy: !migration.can_open_round() || state.is_frozen(migration),
        })
    }

    /// Polls, records what is new, and sets the time of the next poll.
    async fn run(self, core: &Core, mut memory: Box<Memory>) -> (MigrationId, Box<Memory>) {
        let (id, began) = (self.fence.migration, core.now());
        let known = core.poll_times.of(id).map_or(0, |time| time.as_of).max(self.lag.as_of);
        let mut lag = Lag { as_of: known, ..self.lag.clone() };
        let (mut settled, mut again_at, mut waiting) = (None, None, None);
        if !self.is_busy {
            memory.awaits_compaction = false;
            let observed = self.observe(core, &mut memory, (known.max(self.committed_at), began)).await;
            core.note_poll(self.fence, observed.as_ref().err().and_then(FollowError::failure)).await;
            match observed {
                Ok(found) => {
                    memory.failures = 0;
                    lag = Lag { behind: found.behind, as_of: found.as_of, problem: None, ..lag };
                    (settled, again_at, waiting) = (found.settled, found.again_at, found.waiting);
                    core.poll_times.note(PollTime {
                        migration: id,
                        as_of: lag.as_of,
                        scanned_at: memory.watch.scanned_at,
                    });
                }
                Err(error) => {
                    let problem = error.into_problem().of(&self.dataset);
                    tracing::warn!(migration = %id, code = %problem.code, why = %problem.why, "a poll failed");
                    memory.failures += 1;
                    again_at = Some(core.now() + (1_000 << memory.failures.min(8)));
                    // One failure is no news, and its words may differ each time.
                    if memory.failures > 1 && lag.problem.as_ref().is_none_or(|told| told.code != problem.code) {
                        lag.problem = Some(Box::new(problem));
                    }
                }
            }
            core.metrics.count(|stats| {
                (stats.polls, stats.polls_failed) =
                    (stats.polls + 1, stats.polls_failed + u64::from(memory.failures > 0))
            });
        }
        let now = core.now();
        if memory.awaits_compaction {
            again_at = Some(now + 1_000);
        }
        self.judge_age(&mut lag, memory.since, waiting, now);
        memory.next_at = next_slot(id, self.follow.every.millis(), now).min(again_at.unwrap_or(u64::MAX));
        if let Err(error) = self.record(core, settled, lag, began).await {
            tracing::warn!(migration = %id, %error, "a poll's result was not recorded");
            memory.next_at = memory.next_at.min(now + self.follow.settle.millis());
        }
        (id, memory)
    }

    async fn observe(
        &self,
        core: &Core,
        memory: &mut Memory,
        (in_step_at, began): (u64, u64),
    ) -> Result<Observation, FollowError> {
        let mut has_piles = false;
        let sources = match memory.learned.as_ref().filter(|(state, _)| *state == self.state) {
            Some((_, sources)) => sources.clone(),
            None => {
                let index = self.published.index(core).await?;
                memory.copied = Some(Packed::new(&CopiedPartitions::of(&index)));
                memory.watch.learn(&index);
                has_piles = core.may_pack() && !compaction::bins(&index, &self.policy, Occasion::Following).is_empty();
                let known = self.published.sources(core, &index);
                let migration = core.ledger.read(|state| state.migration(self.fence.migration).cloned());
                match migration.filter(|_| !known.joining().is_empty()) {
                    // The partitions of a joining table must settle too. The round that this poll opens reports a refusal.
                    Some(merge) => {
                        self.published.all_sources(core, &merge, &self.policy, &index).await?.unwrap_or(known)
                    }
                    None => memory.learned.insert((self.state, known)).1.clone(),
                }
            }
        };
        let copied = match &memory.copied {
            Some(packed) => packed.unpack(),
            None => {
                let copied = CopiedPartitions::of(&self.published.index(core).await?);
                memory.copied = Some(Packed::new(&copied));
                copied
            }
        };
        let (scope, known_version) = memory.watch.scope(&copied, &self.follow, began);
        let team = &self.policy.metadata.owner;
        let listing = super::list_all(core, team, &sources.under(&self.policy), scope, known_version.as_ref()).await?;
        let is_target_known = self.published.head(core).await?.is_some_and(|head| {
            self.published.is_as_recorded(&head) && self.published.forgotten_handover(core, &head).is_none()
        });
        if !is_target_known {
            core.require_lake(&self.published.connection).await?;
        }
        let rules = (&self.follow, Revision::key(&self.policy, &self.dataset));
        let mut found = memory.watch.observe(&copied, &listing, rules, in_step_at, (began, core.now()));
        if has_piles {
            memory.awaits_compaction = found.settled.is_some();
            found.settled.get_or_insert_default();
        }
        if !is_target_known {
            found.settled.get_or_insert_default();
            found.as_of = found.as_of.min(in_step_at);
        }
        Ok(found)
    }

    fn judge_age(&self, lag: &mut Lag, polled_since: u64, waiting: Option<String>, now: u64) {
        let is_old = |since: u64| now > since + self.follow.max_lag_millis();
        let is_behind = lag.behind > 0 || lag.problem.is_some();
        let is_overdue = is_behind && is_old(lag.as_of) && (lag.overdue_since.is_some() || is_old(polled_since));
        lag.overdue_since = lag.overdue_since.or(Some(now)).filter(|_| is_overdue);
        if is_overdue && lag.problem.is_none() {
            let what =
                format!("the table is {} behind its source, for longer than maxLag", partitions(lag.behind.into()));
            let why = waiting.unwrap_or_else(|| "its rounds take longer than that".to_owned());
            let next = "check the jobs that write it and the fleet's load; `skein sync` does not wait for settle";
            lag.problem = Some(Box::new(Problem::new(Code::Lagging, what, why, next).of(&self.dataset)));
        }
    }

    async fn record(
        &self,
        core: &Core,
        settled: Option<Settled>,
        lag: Lag,
        polled_at: u64,
    ) -> Result<(), crate::core::DocumentError> {
        let (fence, before) = (self.fence, &self.lag);
        let code = |lag: &Lag| lag.problem.as_ref().map(|problem| problem.code);
        let is_news =
            (lag.behind, code(&lag), lag.overdue_since) != (before.behind, code(before), before.overdue_since);
        let entry = match settled {
            Some(settled) => Entry::RoundOpened { fence, settled: core.store(settled).await?.0, polled_at, lag },
            None if is_news || before.as_of == 0 && lag.as_of > 0 => Entry::LagChanged { fence, lag },
            None => return Ok(()),
        };
        // If it comes too late, the next poll sees what has happened.
        core.record(entry).await?;
        Ok(())
    }
}

/// The tables of this node. A table whose poll runs has no memory here.
#[derive(Default)]
struct Tables(BTreeMap<MigrationId, Option<Box<Memory>>>);

impl Tables {
    /// Keeps the partitions of as many tables as fit. The same tables win each time: polls come in a cycle, so a cache that
    /// dropped its oldest entry would never have the next one.
    fn fit_into(&mut self, mut room: usize) {
        self.0.values_mut().flatten().for_each(|memory| memory.fit_into(&mut room));
    }

    /// Takes up to `room` polls that are due. Also returns when the next one is.
    fn due(&mut self, core: &Core, state: &State, room: usize) -> (Vec<(Poll, Box<Memory>)>, u64) {
        let now = core.now();
        let (mut waiting, mut wake_at, mut owned) = (Vec::new(), now + LONGEST_PAUSE_MILLIS, BTreeSet::new());
        for migration in state.followed().filter(|one| one.owner == core.node && one.phase == Phase::Committed) {
            owned.insert(migration.id);
            let memory = self.0.entry(migration.id).or_insert_with(|| {
                let every = Poll::of(core, state, migration).map_or(u64::MAX, |poll| poll.follow.every.millis());
                let is_recent = now < migration.changed_at + RECENT_MILLIS;
                let next_at = if is_recent { now } else { next_slot(migration.id, every.min(FIRST_POLL_MILLIS), now) };
                Some(Box::new(Memory { next_at, generation: migration.stands_for, since: now, ..Memory::default() }))
            });
            if let Some(memory) = memory.as_mut().filter(|memory| memory.generation != migration.stands_for) {
                memory.generation = migration.stands_for;
                let next_at = Poll::of(core, state, migration)
                    .map(|poll| next_slot(migration.id, poll.follow.every.millis(), now));
                memory.next_at = memory.next_at.min(next_at.unwrap_or(u64::MAX));
            }
            match memory.as_ref().map(|memory| memory.next_at) {
                // The collection after a run takes a moment, and its entry wakes the poller.
                Some(at) if at <= now && migration.round().is_none() && migration.collects() => {}
                Some(at) if at <= now => waiting.push((at, migration)),
                at => wake_at = wake_at.min(at.unwrap_or(u64::MAX)),
            }
        }
        self.0.retain(|id, memory| owned.contains(id) || memory.is_none());
        self.fit_into(core.config.poll_cache_bytes);
        waiting.sort_by_key(|(at, _)| *at);
        let polls = waiting.into_iter().filter_map(|(_, migration)| {
            let poll = Poll::of(core, state, migration)?;
            Some((poll, self.0.get_mut(&migration.id)?.take()?))
        });
        (polls.take(room).collect(), wake_at)
    }
}

/// Polls for as long as the node runs.
pub(super) async fn poll_all(core: Arc<Core>) {
    let (mut tables, mut running, mut changes) = (Tables::default(), FuturesUnordered::new(), core.ledger.watch());
    let most = (core.config.slots * POLLS_PER_SLOT).max(1);
    loop {
        if running.is_empty() && tables.0.is_empty() {
            super::until_followed(&core).await;
        }
        changes.mark_unchanged();
        let room = if core.may_act() { most - running.len() } else { 0 };
        let (polls, wake_at) = core.ledger.read(|state| tables.due(&core, state, room));
        let is_full = polls.len() == room;
        running.extend(polls.into_iter().map(|(poll, memory)| poll.run(&core, memory)));
        let earliest = Instant::now() + SHORTEST_PAUSE;
        let pause = Duration::from_millis(if is_full { 1_000 } else { wake_at.saturating_sub(core.now()) });
        let mut wake = earliest.max(Instant::now() + pause);
        loop {
            tokio::select! {
                biased;
                Some((id, memory)) = running.next() => {
                    let pause = Duration::from_millis(memory.next_at.saturating_sub(core.now()));
                    wake = wake.min(earliest.max(Instant::now() + pause));
                    tables.0.insert(id, Some(memory));
                    if is_full && running.len() <= most / 2 {
                        break;
                    }
                }
                () = sleep_until(wake) => break,
                Ok(()) = changes.changed(), if wake > earliest => wake = earliest,
            }
        }
        if tables.0.is_empty() {
            sleep(SHORTEST_PAUSE).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_as_many_tables_keep_their_partitions_as_fit() {
        let table = |number: u32| {
            let id = MigrationId::derive(&"p".into(), Generation(1), &TableName::new("d", format!("t{number}")));
            (id, Some(Box::new(Memory { copied: Some(Packed::default()), ..Memory::default() })))
        };
        let mut tables = Tables((0..5).map(table).collect());
        tables.fit_into(3 * Packed::<CopiedPartitions>::default().bytes());
        let kept: Vec<bool> = tables.0.values().flatten().map(|memory| memory.copied.is_some()).collect();
        assert_eq!(kept, [true, true, true, false, false]);
    }
}
