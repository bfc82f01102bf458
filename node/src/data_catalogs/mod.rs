//! Calls to data catalogs. The leader empties their outboxes; selections and plans ask DataHub.

pub(crate) mod datahub;
mod outbox;

use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;
use skein_protocol::evidence::TableEvidence;
use skein_protocol::ledger::Migration;
use skein_protocol::ledger::exports::{Milestone, MilestoneKind};
use skein_protocol::lifecycle::RoundRecord;
use skein_protocol::lineage::open_lineage::{LineageRun, LineageSettings};
use skein_protocol::plan::Plan;
use skein_protocol::secret::Secret;

use crate::alert::refusal;
use crate::config::{DataCatalog, DataCatalogKind};
use crate::core::{Core, DocumentError};
use crate::courier::{Courier, Undelivered};
use crate::host::{OutboundCall, OutboundMethod};
use crate::task::Task;

const TIMEOUT: Duration = Duration::from_secs(20);

impl From<DocumentError> for Undelivered {
    fn from(error: DocumentError) -> Self {
        match error {
            DocumentError::Bad(problem) => Self { why: problem.to_string(), is_lasting: true, retry_after: None },
            DocumentError::Ledger(error) => error.to_string().into(),
        }
    }
}

/// Starts to fill and to empty the outbox of each configured catalog.
pub(crate) fn start(core: &Arc<Core>) -> (Vec<Task>, Vec<Courier>) {
    let start = |catalog: &DataCatalog| {
        let courier = Courier::start(core, outbox::CatalogOutbox(catalog.clone()));
        (Task::start(outbox::subscribe(core.clone(), catalog.clone())), courier)
    };
    core.config.data_catalogs.iter().map(start).unzip()
}

/// Posts a document below the catalog's address, and returns the answer's body.
async fn post(
    core: &Core,
    catalog: &DataCatalog,
    (method, path): (OutboundMethod, &str),
    body: &Value,
) -> Result<Vec<u8>, Undelivered> {
    let (url, token) = (catalog.url.expose(), catalog.token.as_ref().map(Secret::expose));
    let mut headers = vec![("content-type".to_owned(), "application/json".to_owned())];
    headers.extend(token.map(|token| ("authorization".to_owned(), format!("Bearer {token}"))));
    if matches!(catalog.kind, DataCatalogKind::DataHub(_)) {
        headers.push(("x-restli-protocol-version".to_owned(), "2.0.0".to_owned()));
    }
    let (body, authorities) = (body.to_string().into_bytes(), catalog.authorities.clone());
    let call = OutboundCall { method, url: format!("{url}{path}"), headers, body, authorities, timeout: TIMEOUT };
    let answer = core.env.outbound.call(call).await.map_err(|error| error.to_string())?;
    let Some(why) = refusal(&answer, url, token.unwrap_or_default()) else { return Ok(answer.body) };
    Err(Undelivered { why, is_lasting: matches!(answer.status, 400 | 413 | 422), retry_after: answer.retry_after })
}

/// The events of one milestone. A round that changed the rules leaves them in `plan`.
async fn events(
    core: &Core,
    milestone: &Milestone,
    plan: &mut Plan,
    settings: &LineageSettings,
) -> Result<Vec<Value>, DocumentError> {
    let (mut round, mut evidence) = (None::<RoundRecord>, None::<TableEvidence>);
    match (milestone.evidence, &milestone.kind) {
        (Some(blob), MilestoneKind::Round) => round = Some(core.document("the round's record", blob).await?),
        (Some(blob), _) => evidence = Some(core.document("the table's evidence", blob).await?),
        (None, _) => {}
    }
    if let Some(rules) = round.as_mut().and_then(|round| round.rules.take()) {
        *plan = Plan { anomalies: plan.anomalies, ..*rules };
    }
    if round.as_ref().is_some_and(|round| round.staged.is_none()) {
        return Ok(Vec::new());
    }
    let team = core.ledger.read(|state| state.policies().get(&plan.policy).map(|record| record.policy.owner.clone()));
    let (evidence, round, team, connections) =
        (evidence.as_ref(), round.as_ref(), team.as_deref().unwrap_or_default(), &core.config.connections);
    Ok(LineageRun { milestone, plan, evidence, round, team, connections, settings }.events().into())
}

/// The events that a migration's record still tells, as the first configured receiver gets them.
pub(crate) async fn lineage(core: &Core, migration: &Migration) -> Result<Vec<Value>, DocumentError> {
    let configured = core.config.data_catalogs.iter().find_map(|catalog| match &catalog.kind {
        DataCatalogKind::OpenLineage(settings) => Some(settings.clone()),
        DataCatalogKind::DataHub(_) => None,
    });
    let (settings, mut all) = (configured.unwrap_or_default(), Vec::new());
    for milestones in Milestone::all_of(migration).chunk_by(|one, next| one.plan == next.plan) {
        let mut plan: Plan = core.document("the plan", milestones[0].plan).await?;
        for milestone in milestones {
            all.extend(events(core, milestone, &mut plan, &settings).await?);
        }
    }
    Ok(all)
}
