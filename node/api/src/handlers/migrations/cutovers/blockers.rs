//! Refuses a cut-over's request and its confirmation if the sources, as they are now, would keep it from finishing.

use std::time::Duration;

use skein_decisions::cutover::blocker::{Blocker, BlockerKind};
use skein_ledger::cutover::{Cutover, CutoverStep};
use skein_model::ids::MigrationId;
use skein_model::problem::{Code, Problem};
use skein_node_runtime::core::Core;
use skein_node_runtime::cutover::sync_tables;
use skein_protocol::api::CutoverView;

/// The caller waits for the sync. A longer one goes on, and the cut-over's driver judges its result.
const SYNC_LIMIT: Duration = Duration::from_secs(30);

/// Syncs the tables of a preview, and returns those that can be cut over. With `skips`, the others are left out of it.
pub(super) async fn check_request(
    core: &Core,
    preview: &mut CutoverView,
    skips: bool,
) -> Result<Vec<MigrationId>, Problem> {
    let ids = |preview: &CutoverView| Vec::from_iter(preview.tables.iter().map(|table| table.migration));
    sync_tables(core, &ids(preview), SYNC_LIMIT).await?;
    core.ledger.read(|state| {
        for table in &mut preview.tables {
            let blocker = state.migration(table.migration).and_then(|table| Blocker::of_table(state, table, None));
            table.problem = blocker.filter(|one| one.kind != BlockerKind::Doubt).map(|one| one.problem);
        }
    });
    if skips && preview.tables.iter().any(|table| table.problem.is_none()) {
        preview.skipped.extend(preview.tables.extract_if(.., |table| table.problem.is_some()));
    }
    preview.tables.iter().find_map(|table| table.problem.clone()).map_or_else(|| Ok(ids(preview)), Err)
}

/// Syncs the tables of a cut-over whose writers are said to be stopped. Other confirmations only say that writers were started.
pub(super) async fn check_confirmation(core: &Core, cutover: &Cutover) -> Result<(), Problem> {
    if cutover.step != CutoverStep::Stop {
        return Ok(());
    }
    sync_tables(core, &cutover.tables, SYNC_LIMIT).await?;
    let blocker = core.ledger.read(|state| Blocker::of_cutover(state, cutover));
    // The confirmation has judged the code already, together with its own commits and `ignoreWriters`.
    let Some(blocker) = blocker.filter(|blocker| blocker.kind != BlockerKind::UnmovedCode) else { return Ok(()) };
    let next = format!("let the writers go on with the old tables; {}", blocker.problem.next);
    Err(Problem::new(Code::WrongPhase, format!("cut-over {}", cutover.number), blocker.cause(), next))
}
