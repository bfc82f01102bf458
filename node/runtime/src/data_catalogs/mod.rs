//! Calls to data catalogs. The leader empties their outboxes; selections and plans ask DataHub.

pub(crate) mod datahub;
mod outbox;

use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;
use skein_decisions::index::{RoundRecord, TableIndex};
use skein_decisions::rules::TableRules;
use skein_ledger::Migration;
use skein_ledger::exports::{Milestone, MilestoneKind};
use skein_model::evidence::TableEvidence;
use skein_model::plan::Plan;
use skein_model::secret::Secret;
use skein_node_cluster::host::{OutboundCall, OutboundMethod};
use skein_protocol::lineage::open_lineage::{LineageRun, LineageSettings};

use crate::core::{Core, DocumentError};
use crate::courier::{Courier, Undelivered, refusal};
use crate::task::Task;
use skein_node_config::{DataCatalog, DataCatalogKind};

const TIMEOUT: Duration = Duration::from_secs(20);

/// How a milestone left the outbox.
enum Told {
    /// It needed no call.
    Nothing,
    /// The catalog answered its calls.
    Taken,
}

impl From<DocumentError> for Undelivered {
    fn from(error: DocumentError) -> Self {
        match error {
            DocumentError::Bad(problem) => Self { is_lasting: true, ..problem.to_string().into() },
            DocumentError::Ledger(error) => error.to_string().into(),
        }
    }
}

/// Starts to fill and to empty the outbox of each configured catalog.
pub fn start(core: &Arc<Core>) -> (Vec<Task>, Vec<Courier>) {
    let start = |catalog: &DataCatalog| {
        warn_of_unnamed_tables(core, catalog);
        let courier = Courier::start(core, outbox::CatalogOutbox(catalog.clone()));
        (Task::start(outbox::subscribe(core.clone(), catalog.clone())), courier)
    };
    core.config.data_catalogs.iter().map(start).unzip()
}

fn warn_of_unnamed_tables(core: &Core, catalog: &DataCatalog) {
    let DataCatalogKind::OpenLineage(settings) = &catalog.kind else { return };
    for (name, connection) in &core.config.connections {
        if settings.symlinks && connection.glue().is_some() && settings.aws.glue_arn(connection).is_none() {
            tracing::warn!(
                catalog = catalog.name,
                connection = %name,
                "lineage names this connection's tables only by their locations; give it Glue's `region` and `catalogId`"
            );
        }
    }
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
    let Some(refused) = refusal(&answer, url, token.unwrap_or_default()) else { return Ok(answer.body) };
    Err(Undelivered { is_lasting: matches!(answer.status, 400 | 413 | 422), ..refused })
}

/// Whether a milestone names the first plan, although rounds may have changed the columns since.
fn follows_rounds(milestone: &Milestone) -> bool {
    matches!(milestone.kind, MilestoneKind::HandedOver | MilestoneKind::Reverted | MilestoneKind::RolledBack)
}

/// A milestone's plan, with the rules that the table had at that time.
async fn plan_at(core: &Core, milestone: &Milestone) -> Result<Plan, DocumentError> {
    let first: Plan = core.document("the plan", milestone.plan).await?;
    if follows_rounds(milestone)
        && let Some(rules) = changed_rules(core, milestone).await?
    {
        return Ok(Plan { change: first.change, ..rules.into_plan() });
    }
    Ok(first)
}

/// The last rules that a round gave the table before a milestone.
async fn changed_rules(core: &Core, milestone: &Milestone) -> Result<Option<TableRules>, DocumentError> {
    let following = core.ledger.read(|state| state.migration(milestone.migration)?.following.clone());
    let Some(following) = following else { return Ok(None) };
    for blob in following.records.iter().rev() {
        let record = core.commit_record(*blob).await?;
        if record.opened_at <= milestone.at_millis && record.rules.is_some() {
            return Ok(record.rules);
        }
    }
    match following.index {
        // Only the index still has the rules of older rounds.
        Some(blob) if following.rounds > following.records.len() as u64 => {
            let index: TableIndex = core.document("the table's index", blob).await?;
            Ok(Some(index.rules))
        }
        _ => Ok(None),
    }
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
        (Some(blob), MilestoneKind::Round) => round = Some(core.commit_record(blob).await?),
        (Some(blob), _) => evidence = Some(core.commit_record(blob).await?.evidence),
        (None, _) => {}
    }
    if let Some(rules) = round.as_mut().and_then(|round| round.rules.take()) {
        *plan = Plan { anomalies: plan.anomalies, ..rules.into_plan() };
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
pub async fn lineage(core: &Core, migration: &Migration) -> Result<Vec<Value>, DocumentError> {
    let configured = core.config.data_catalogs.iter().find_map(|catalog| match &catalog.kind {
        DataCatalogKind::OpenLineage(settings) => Some(settings.clone()),
        DataCatalogKind::DataHub(_) => None,
    });
    let (settings, mut all) = (configured.unwrap_or_default(), Vec::new());
    for milestones in Milestone::all_of(migration).chunk_by(|one, next| one.plan == next.plan) {
        let mut plan: Plan = core.document("the plan", milestones[0].plan).await?;
        for milestone in milestones {
            if follows_rounds(milestone) {
                plan = plan_at(core, milestone).await?;
            }
            all.extend(events(core, milestone, &mut plan, &settings).await?);
        }
    }
    Ok(all)
}
