//! Polls this node's tables that are followed, or in the quiet time of a cut-over. A poll that finds nothing new records nothing.

mod queue;
pub(crate) mod spread;

use std::sync::Arc;

use skein_decisions::index::small_files::Occasion;
use skein_decisions::index::{CopiedPartitions, SourceTables, TableIndex};
use skein_decisions::round::{Observation, Settled, TableWatch, compaction, next_slot};
use skein_ledger::cutover::CutoverStep;
use skein_ledger::entry::Fence;
use skein_ledger::following::Lag;
use skein_ledger::{Entry, Migration, State};
use skein_model::ids::{Generation, MigrationId, TableName, TableUuid};
use skein_model::problem::{Code, Problem};
use skein_model::round::PartitionScope;
use skein_model::shown::partitions;
use skein_model::time::backoff::Backoff;
use skein_policy::{Follow, Policy, Revision};
use skein_rpc::calls::PollTime;

use crate::core::{Core, DocumentError};
use crate::planning::sources::JoinedSources;
use crate::published::pages::{page_size, store_index, with_sections};
use crate::published::{FollowError, Published};
pub(crate) use queue::poll_all;

#[derive(Clone, Copy, PartialEq, Eq)]
struct KnownState {
    uuid: TableUuid,
    rounds: u64,
    source_tables: usize,
}

/// What is remembered of a table between its polls.
#[derive(Default)]
struct Memory {
    watch: TableWatch,
    /// The state of the table that `watch` knows, and its sources.
    learned: Option<(KnownState, SourceTables)>,
    /// The partitions of that state, while the node has room for them. Otherwise each poll reads the index.
    copied: Option<Arc<CopiedPartitions>>,
    next_at: u64,
    /// The policy's generation by which `next_at` was set.
    generation: Generation,
    failures: u32,
    /// Whether settled partitions wait for a compaction, so that the next poll follows it at once.
    awaits_compaction: bool,
    /// Whether the last poll left changed partitions waiting, which a shorter `settle` may release.
    has_unsettled: bool,
    /// When this node began to poll it. A lag from before may be no more than a poll that was not recorded.
    since: u64,
}

impl Memory {
    fn cached_bytes(&self) -> usize {
        self.copied.as_ref().map_or(0, |copied| copied.bytes())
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
    /// A table that is not followed is polled only in a quiet time. No later poll would clear an outage or a problem of it.
    is_followed: bool,
    /// Whether this poll directly follows the publication of a new table, which has just loaded and confirmed that table.
    follows_publication: bool,
}

impl Poll {
    fn of(core: &Core, state: &State, migration: &Migration) -> Option<Self> {
        let policy =
            core.policy_of(migration, state).filter(|policy| policy.spec.source.selects(&migration.dataset))?;
        let following = migration.following.as_deref();
        let first = migration.first_intent()?;
        Some(Self {
            fence: migration.fence(),
            dataset: migration.dataset.clone(),
            follow: policy.spec.follow.unwrap_or_default(),
            policy,
            published: Published::of(migration)?,
            state: KnownState {
                uuid: first.table.uuid,
                rounds: migration.round_count(),
                source_tables: migration.datasets().count(),
            },
            lag: following.map(|following| following.lag.clone()).unwrap_or_default(),
            committed_at: migration.committed_at?,
            is_busy: !migration.can_open_round() || state.is_frozen(migration),
            is_followed: state.follows(migration),
            follows_publication: following.is_none()
                && migration.as_guest().is_none()
                && core.now() < migration.committed_at? + queue::RECENT_MILLIS,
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
            if self.is_followed {
                core.note_poll(self.fence, observed.as_ref().err().and_then(FollowError::failure)).await;
            }
            match observed {
                Ok(found) => {
                    memory.failures = 0;
                    memory.has_unsettled = found.waiting.is_some();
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
                    again_at = Some(core.now() + Backoff::from_millis(1_000, 256_000).millis(memory.failures));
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
        // The age above is that of the changes that polls have seen. The ledger claims only what holds for every partition.
        lag.is_partial = memory.watch.scanned_at < memory.watch.polled_at;
        lag.as_of = lag.as_of.min(memory.watch.scanned_at.max(self.lag.as_of));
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
                let mut index = self.published.outlined_index(core).await?;
                if core.config.packs_files {
                    let wanted = index.sections_to_compact(&self.policy, Occasion::Following);
                    index = with_sections(core, index, |_| wanted).await?;
                    has_piles = !compaction::bins(&index, &self.policy, Occasion::Following).is_empty();
                }
                memory.copied = Some(Arc::new(CopiedPartitions::of(&index)));
                memory.watch.learn(&index);
                let known = self.published.sources(&index);
                let migration = core.ledger.read(|state| state.migration(self.fence.migration).cloned());
                let sources = match migration.filter(|_| !known.joining().is_empty()) {
                    // The partitions of a joining table must settle too. The round that this poll opens reports a refusal.
                    Some(merge) => match self.published.all_sources(core, &merge, &self.policy, &index).await? {
                        JoinedSources::All(sources) => *sources,
                        JoinedSources::Refused(_) => known,
                    },
                    None => memory.learned.insert((self.state, known)).1.clone(),
                };
                // Otherwise the next round would read the first copy's plan and results, or one large document.
                if !index.groups.is_paged()
                    && page_size(core, &index).is_some()
                    && let Err(error) = self.store_in_pages(core, index).await
                {
                    tracing::warn!(dataset = %self.dataset, %error, "a later round must store the index in pages");
                }
                sources
            }
        };
        let copied = match &memory.copied {
            Some(copied) => copied.clone(),
            None => {
                let index = self.published.outlined_index(core).await?;
                memory.copied.insert(Arc::new(CopiedPartitions::of(&index))).clone()
            }
        };
        let (mut scope, known_version) = memory.watch.scope(&copied, &self.follow, began);
        // Only the final proof would find a backfill, and the writers would wait for a second quiet time after it.
        if core.ledger.read(|state| is_quiet(state, self.fence.migration)) {
            scope = PartitionScope::All;
        }
        let team = &self.policy.metadata.owner;
        let listing = crate::published::listing::list_all(
            core,
            team,
            &sources.under(&self.policy),
            scope,
            known_version.as_ref(),
        )
        .await?;
        let is_target_known = self.follows_publication || self.published.known_head(core).await?.is_some();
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

    async fn store_in_pages(&self, core: &Core, index: TableIndex) -> Result<(), DocumentError> {
        let root = store_index(core, index).await?;
        // If a round has begun meanwhile, the entry is refused, and that round stores the index.
        core.record(Entry::IndexStored(self.fence, root)).await?;
        Ok(())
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
    ) -> Result<(), DocumentError> {
        let (fence, before) = (self.fence, &self.lag);
        let code = |lag: &Lag| lag.problem.as_ref().map(|problem| problem.code);
        let is_news =
            (lag.behind, code(&lag), lag.overdue_since) != (before.behind, code(before), before.overdue_since);
        let entry = match settled {
            // The cut-over sees the lag, and syncs the table.
            _ if !self.is_followed && lag.behind > 0 => Entry::LagChanged { fence, lag },
            _ if !self.is_followed => return Ok(()),
            Some(settled) => Entry::RoundOpened { fence, settled: core.store(settled).await?.0, polled_at, lag },
            None if is_news || before.as_of == 0 && lag.as_of > 0 => Entry::LagChanged { fence, lag },
            None => return Ok(()),
        };
        // If it comes too late, the next poll sees what has happened.
        core.record(entry).await?;
        Ok(())
    }
}

fn is_quiet(state: &State, id: MigrationId) -> bool {
    let cutover = state.migration(id).and_then(|table| state.cutover_of(table));
    cutover.is_some_and(|cutover| cutover.step == CutoverStep::Quiet)
}
