//! On the leader: sends one catalog's milestones in their order. One may be sent twice, which changes nothing in the catalog.

use std::sync::Arc;
use std::time::Duration;

use skein_protocol::alert::retry_after;
use skein_protocol::ledger::Entry;
use skein_protocol::ledger::exports::{ExportStep, Milestone};
use skein_protocol::ledger::fold::Fold;
use skein_protocol::wire::Format;
use tokio::time::sleep;

use super::{CatalogError, datahub, events, post};
use crate::config::{DataCatalog, DataCatalogKind};
use crate::core::Core;
use crate::host::OutboundMethod;

const PAUSE: Duration = Duration::from_secs(1);
/// Milestones whose delivery one entry records.
const PER_ENTRY: usize = 50;
/// A milestone is given up after so many refusals in a row. DataHub also refuses a write that lost against a person's.
const REFUSALS: u32 = 3;

pub(super) async fn run(core: Arc<Core>, catalog: DataCatalog) {
    let (mut failures, mut refusals, mut pause) = (0, 0, Duration::ZERO);
    loop {
        sleep(pause).await;
        // Rounds that end before the catalog has an outbox are never told, so it gets one at once.
        let has_outbox = core.ledger.read(|state| state.exports().contains_key(&catalog.name));
        pause = if has_outbox { PAUSE } else { PAUSE / 20 };
        if !core.ledger.is_leader() || !core.may_act() || core.ledger.read(Fold::format) < Format::DATA_CATALOGS {
            continue;
        }
        let due = core.ledger.read(|state| {
            let queue = state.exports().get(&catalog.name)?;
            Some((
                queue.first,
                queue.waiting.iter().take(PER_ENTRY).cloned().collect::<Vec<_>>(),
                queue.failure.clone(),
            ))
        });
        let Some((first, waiting, known_failure)) = due else {
            record(&core, &catalog, ExportStep::Subscribed).await;
            pause = PAUSE;
            continue;
        };
        let (mut next, mut outcome) = (first, Ok(()));
        for milestone in &waiting {
            outcome = send(&core, &catalog, milestone).await;
            if outcome.is_err() || !core.ledger.is_leader() {
                break;
            }
            (next, failures, refusals) = (next + 1, 0, 0);
        }
        if next > first && record(&core, &catalog, ExportStep::Sent(next)).await {
            pause = Duration::ZERO;
        }
        let Err(error) = outcome else { continue };
        (failures, refusals) = (failures + 1, if matches!(error, CatalogError::Refused(_)) { refusals + 1 } else { 0 });
        tracing::warn!(catalog = catalog.name, failures, %error, "a data catalog was not told");
        if refusals >= REFUSALS {
            tracing::error!(catalog = catalog.name, %error, "a data catalog refuses an update, which is given up");
            record(&core, &catalog, ExportStep::Refused(next, error.to_string())).await;
            (failures, refusals) = (0, 0);
            continue;
        }
        if known_failure != Some(error.to_string()) {
            record(&core, &catalog, ExportStep::Failed(error.to_string())).await;
        }
        pause = Duration::from_millis(retry_after(failures, core.random()));
    }
}

/// Whether the step was recorded.
async fn record(core: &Core, catalog: &DataCatalog, step: ExportStep) -> bool {
    let recorded = core.record(Entry::Exported { catalog: catalog.name.clone(), step }).await;
    recorded
        .inspect_err(|error| tracing::warn!(%error, "a data catalog's outbox was not updated; the leader tries again"))
        .is_ok()
}

async fn send(core: &Core, catalog: &DataCatalog, milestone: &Milestone) -> Result<(), CatalogError> {
    let settings = match &catalog.kind {
        DataCatalogKind::DataHub(settings) => return datahub::Hub { core, catalog, settings }.tell(milestone).await,
        DataCatalogKind::OpenLineage(settings) => settings,
    };
    let mut plan = core.document("the plan", milestone.plan).await?;
    for event in events(core, milestone, &mut plan, settings).await? {
        post(core, catalog, (OutboundMethod::Deliver, ""), &event).await?;
    }
    Ok(())
}
