//! Refuses a cut-over's request and its confirmation if the sources, as they are now, would keep it from finishing.

use std::time::Duration;

use skein_decisions::cutover::blocker::{Blocker, BlockerKind};
use skein_decisions::cutover::groups::split_tables;
use skein_ledger::State;
use skein_ledger::cutover::Cutover;
use skein_model::ids::MigrationId;
use skein_model::problem::{Code, Problem};
use skein_node_runtime::core::Core;
use skein_node_runtime::cutover::{Writers, forges, sync_tables};
use skein_protocol::api::{CutoverDecisionRequest, CutoverView};

use super::{ApiError, check_code};

/// The caller waits for the sync. A longer one goes on, and the cut-over's driver judges its result.
const SYNC_LIMIT: Duration = Duration::from_secs(30);

/// Syncs the tables of a preview, and returns those that can be cut over. With `skips`, the others are left out of it.
pub(super) async fn check_request(
    core: &Core,
    preview: &mut CutoverView,
    skips: bool,
) -> Result<Vec<MigrationId>, Problem> {
    let ids = |preview: &CutoverView| Vec::from_iter(preview.tables.iter().map(|table| table.migration));
    sync_tables(core, &ids(preview), Writers::Running, SYNC_LIMIT).await?;
    core.ledger.read(|state| {
        for table in &mut preview.tables {
            let blocker = state.migration(table.migration).and_then(|table| Blocker::of_table(state, table, None));
            table.problem = blocker.filter(|one| one.kind != BlockerKind::Doubt).map(|one| one.problem);
        }
        if skips {
            skip_blocked(state, preview);
        }
    });
    preview.tables.iter().find_map(|table| table.problem.clone()).map_or_else(|| Ok(ids(preview)), Err)
}

/// Leaves out the tables that have a problem, and those that share a job with them, unless no table would be left.
pub(super) fn skip_blocked(state: &State, preview: &mut CutoverView) {
    let free = preview.tables.iter().filter(|table| table.problem.is_none());
    let mut split = split_tables(state, &preview.policy, &Vec::from_iter(free.map(|table| table.migration)));
    for table in &mut preview.tables {
        if let Some(problem) = split.remove(&table.migration) {
            table.problem = Some(problem.of(&table.dataset));
        }
    }
    if preview.tables.iter().any(|table| table.problem.is_none()) {
        preview.skipped.extend(preview.tables.extract_if(.., |table| table.problem.is_some()));
    }
}

/// Syncs the tables of a cut-over whose writers are said to be stopped, and asks the forges. Returns the reason for the history.
pub(super) async fn check_confirmation(
    core: &Core,
    cutover: &Cutover,
    asked: &CutoverDecisionRequest,
) -> Result<String, ApiError> {
    sync_tables(core, &cutover.tables, Writers::Stopped, SYNC_LIMIT).await?;
    judge_stop(core, cutover, asked)?;
    if let Err(unsettled) = forges::settle(core, cutover).await {
        let next = "remove the cause, and confirm again; or let the writers go on with the old tables";
        return Err(Problem::new(Code::WrongPhase, unsettled.problem.what, unsettled.problem.why, next).into());
    }
    // The slot may have ended, or a new scan may have been recorded, while the forges were asked.
    judge_stop(core, cutover, asked)
}

/// Judges the blocker and the code in one read of the ledger, so that no scan falls between them.
fn judge_stop(core: &Core, cutover: &Cutover, asked: &CutoverDecisionRequest) -> Result<String, ApiError> {
    let now = core.now();
    core.ledger.read(|state| match Blocker::of_cutover(state, cutover, now) {
        Some(blocker) if blocker.kind != BlockerKind::UnmovedCode => {
            let next = format!("let the writers go on with the old tables; {}", blocker.problem.next);
            Err(Problem::new(Code::WrongPhase, format!("cut-over {}", cutover.number), blocker.cause(), next).into())
        }
        // The confirmation's own commits and `ignoreWriters` count for the code.
        _ => check_code(state, cutover, asked),
    })
}
