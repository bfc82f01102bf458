//! On the leader: requests the verifications that policies schedule.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use skein_ledger::tasks::{Depth, Task};
use skein_ledger::{ChangeCursor, Entry, Migration, Phase, State};
use skein_model::ids::{MigrationId, PolicyName};
use tokio::time::sleep;

use crate::core::Core;
use skein_decisions::schedule::timetable::Timetable;

const PAUSE: Duration = Duration::from_secs(1);
const TABLES_PER_ENTRY: usize = 1_000;

/// Requests verifications for as long as the node runs.
pub(crate) async fn verify(core: Arc<Core>) {
    let mut schedule = Schedule::default();
    loop {
        // A search of the canonical document spares most fleets the parsing of every policy.
        crate::core::idle::until(&core, |state| {
            state.policies().values().any(|record| record.policy.document.contains("\"verify\":"))
        })
        .await;
        sleep(PAUSE).await;
        if !core.ledger.is_leader() || !core.may_act() {
            continue;
        }
        for entry in core.ledger.read(|state| schedule.due(&core, state)) {
            if let Err(error) = core.record(entry).await {
                tracing::warn!(%error, "scheduled verifications were not recorded; they are requested again");
            }
        }
    }
}

/// When the tables of each policy are next verified.
#[derive(Default)]
struct Schedule {
    by_policy: BTreeMap<PolicyName, Timetable>,
    cursor: ChangeCursor,
}

impl Schedule {
    /// The requests that are due. A table stays due until the ledger has its request.
    fn due(&mut self, core: &Core, state: &State) -> Vec<Entry> {
        let schedule_of = |policy: &PolicyName| core.parsed_policy(state.policies().get(policy)?)?.spec.verify;
        for table in state.migrations().changed_since(&mut self.cursor) {
            let due_at = schedule_of(&table.policy).and_then(|one| Some(unverified_since(table)? + one.every.millis()));
            self.by_policy.entry(table.policy.clone()).or_default().set(table.id, due_at);
        }
        let now = core.now();
        let entries = self.by_policy.iter().filter_map(|(policy, timetable)| {
            let depth = if schedule_of(policy)?.quick { Depth::Quick } else { Depth::Full };
            let task = Task::Verify { depth, repair: false };
            let tables = timetable.due(now).filter_map(|id| state.migration(id)).filter(|table| {
                state.cutover_of(table).is_none_or(|cutover| cutover.step.is_end())
                    && state.allows_task(table, &task, now).is_ok()
            });
            let migrations: Vec<MigrationId> = tables.map(|table| table.id).take(TABLES_PER_ENTRY).collect();
            let reason = "the policy's schedule".to_owned();
            (!migrations.is_empty()).then_some(Entry::TaskRequested { migrations, task, reason })
        });
        entries.collect()
    }
}

/// The time from which the schedule counts. `None` while the table is busy, or not Skein's to verify.
fn unverified_since(table: &Migration) -> Option<u64> {
    let following = table.following.as_deref();
    let is_busy = following.is_some_and(|one| one.syncs_answered != one.syncs_requested || one.round.is_some());
    if table.phase != Phase::Committed || is_busy || table.is_handed_over() || table.left_out().is_some() {
        return None;
    }
    // One that a person cancelled has no result, and counts from its line in the history.
    let was_cancelled = following.is_some_and(|following| following.task_problem.is_some());
    let cancelled_at = if was_cancelled { table.history.last().map(|line| line.at_millis) } else { None };
    table.verified().map(|verified| verified.at_millis).max(table.committed_at).max(cancelled_at)
}
