//! On the leader: requests the verifications that policies schedule.

use std::sync::Arc;
use std::time::Duration;

use skein_ledger::tasks::{Depth, Task};
use skein_ledger::{Entry, Migration, Phase, State};
use skein_model::ids::MigrationId;
use tokio::time::sleep;

use crate::core::Core;

const PAUSE: Duration = Duration::from_secs(1);
const TABLES_PER_ENTRY: usize = 1_000;

/// Requests verifications for as long as the node runs.
pub(super) async fn verify(core: Arc<Core>) {
    loop {
        // A search of the canonical document spares most fleets the parsing of every policy.
        super::until(&core, |state| {
            state.policies().values().any(|record| record.policy.document.contains("\"verify\":"))
        })
        .await;
        sleep(PAUSE).await;
        if !core.ledger.is_leader() || !core.may_act() {
            continue;
        }
        for entry in core.ledger.read(|state| due(&core, state)) {
            if let Err(error) = core.record(entry).await {
                tracing::warn!(%error, "scheduled verifications were not recorded; they are requested again");
            }
        }
    }
}

fn due(core: &Core, state: &State) -> Vec<Entry> {
    let now = core.now();
    let entries = state.policies().values().filter_map(|record| {
        let schedule = core.parsed_policy(record)?.spec.verify?;
        let task = Task::Verify { depth: if schedule.quick { Depth::Quick } else { Depth::Full }, repair: false };
        let is_due = |table: &&Migration| {
            // One that a person cancelled has no result, and counts from its line in the history.
            let was_cancelled = table.following.as_ref().is_some_and(|following| following.task_problem.is_some());
            let cancelled_at = table.history.last().filter(|_| was_cancelled).map(|line| line.at_millis);
            let last = table.verified().map(|verified| verified.at_millis).max(table.committed_at).max(cancelled_at);
            table.phase == Phase::Committed
                && last.is_some_and(|last| now >= last + schedule.every.millis())
                && table
                    .following
                    .as_ref()
                    .is_none_or(|one| one.syncs_answered == one.syncs_requested && one.round.is_none())
                && !table.is_handed_over()
                && table.left_out().is_none()
                && state.cutover_of(table).is_none_or(|cutover| cutover.step.is_end())
                && state.allows_task(table, &task, now).is_ok()
        };
        let tables = record.migrations.iter().filter_map(|id| state.migration(*id)).filter(is_due);
        let migrations: Vec<MigrationId> = tables.map(|table| table.id).take(TABLES_PER_ENTRY).collect();
        (!migrations.is_empty()).then(|| Entry::TaskRequested {
            migrations,
            task,
            reason: "the policy's schedule".to_owned(),
        })
    });
    entries.collect()
}
