//! A migration's report: folded from the ledger's record and the blobs that it names.
//!
//! In: a migration. Out: [`Report`]. Not here: its sentences (`skein_protocol::report`).

use futures::stream::{self, StreamExt, TryStreamExt};
use skein_decisions::index::omissions;
use skein_decisions::packing;
use skein_decisions::verify::{Verification, VerificationReport};
use skein_ledger::{BatchState, Migration, Phase};
use skein_model::data_plane::{BatchResult, Failure};
use skein_model::evidence::{BatchEvidence, Difference, TableEvidence};
use skein_model::hash::Hash256;
use skein_model::ids::{BatchId, MigrationId, TableName};
use skein_model::plan::{Batch, Plan, StageKind};
use skein_model::problem::Code;
use skein_model::round::TargetHead;
use skein_model::witness::Scope;
use skein_node_runtime::core::{Core, DocumentError};
use skein_node_runtime::planning::drift;
use skein_node_runtime::published::documents;
use skein_planner::script::printable::printable_script;
use skein_protocol::api::{EvidenceRows, ReaderHint, Report, SkippedComparisons, TableOutline, TrafficReport};
use skein_protocol::notes::notable;

use super::anomalies::anomalies;
use super::disclosure::Disclosure;
use super::request::auth::Caller;
use super::rows::{self, migration_detail};
use super::selecting::iceberg;
pub use skein_decisions::judge;
pub use skein_protocol::report;

/// Most batches whose evidence a report shows one by one; the table's evidence adds up all of them.
const MAX_BATCHES: usize = 1000;
/// Blobs that are read at once.
const READS_AT_ONCE: usize = 16;

/// The report of a migration as it is now.
pub async fn report(core: &Core, caller: &Caller, migration: &Migration) -> Result<Report, DocumentError> {
    let mut detail = core.ledger.read(|state| migration_detail(state, &core.config, migration, core.now()));
    detail.row = core.poll_times.refresh(detail.row);
    drift::annotate(core, &mut detail.row).await;
    let (whole, migration) = (migration, &*migration.as_published());
    let plan = match migration.table_plan() {
        Some(plan) => Some(core.document::<Plan>("the plan", plan.hash).await?),
        None => None,
    };
    let Differing { mut table, batch, difference } = match migration.difference {
        Some(blob) => differing(core, migration, plan.as_ref(), blob).await?,
        None => Differing::default(),
    };
    let is_round = plan.as_ref().is_some_and(|plan| plan.kind().is_round());
    if let Some(intent) = migration.intent.as_ref().filter(|_| !is_round) {
        table = Some(core.commit_record(intent.evidence).await?.evidence);
    }
    // The query for outsiders is about the rows of the first copy.
    let is_first = migration.following.as_ref().is_none_or(|following| following.rounds == 0);
    let outsider =
        plan.as_ref().zip(table.as_ref()).filter(|_| is_first).and_then(|(plan, table)| report::outsider(plan, table));
    let mut report = Report {
        rows: Default::default(),
        migration: detail,
        strategy: plan.as_ref().map_or_else(String::new, strategy),
        notes: plan.iter().flat_map(|plan| plan.notes.iter().cloned()).collect(),
        omissions: plan.as_ref().map(|plan| plan.omissions.clone()).unwrap_or_default(),
        verdict: report::verdict(migration, table.as_ref()),
        window: whole.published_window().map(str::to_owned),
        // What differs comes first.
        batches: batch.into_iter().chain(batches(core, migration, plan.as_ref()).await?).collect(),
        difference,
        outsider,
        comparison: comparison(core, migration).await?,
        readers: readers(core, migration).await,
        undo: report::undo(migration, plan.as_ref()),
        anomalies: anomalies(core, whole, plan.as_ref()).await?,
        grants: plan
            .iter()
            .flat_map(|plan| report::grants(plan, published_name(migration)))
            // A caller may print them as they are.
            .map(|grant| printable_script(&grant, char::is_control, &[]).text)
            .collect(),
        traffic: traffic(core, whole, plan.as_ref()),
        table,
    };
    // The rest is derived from the evidence, so it must see only what the caller may.
    let disclosure = Disclosure::of_migration(core, whole).await?;
    report = disclosure.serve(core, caller, "the report", report).await.map_err(DocumentError::Bad)?;
    if let Some(first) = plan.as_ref().filter(|plan| !plan.kind().is_round()) {
        let index = drift::index_after_rounds(core, whole).await?;
        let list = omissions::of_table(first, report.table.as_ref(), index.as_ref());
        report::later::set_omissions(&mut report, list);
        let rules = drift::rules_of(core, first.clone(), index).await?;
        if rules.is_revised {
            report.strategy = strategy(&rules.plan);
            report::later::note_new_rules(&mut report, &rules.plan);
        }
    }
    report::later::lead_with_warnings(&mut report);
    report.rows = report.table.as_ref().map(|table| EvidenceRows::of(table, plan.as_ref())).unwrap_or_default();
    Ok(report)
}

/// `None` unless the migration is committed. An outline has no value of the table, so it needs no [`Disclosure`].
pub(crate) async fn outline(core: &Core, id: MigrationId) -> Result<Option<TableOutline>, DocumentError> {
    let documents = core.ledger.read(|state| {
        let migration = state.migration(id).filter(|one| one.phase == Phase::Committed)?;
        let is_whole_copy = migration.round_count() == 0 && migration.published_window().is_none();
        let intent = if is_whole_copy { migration.first_intent() } else { None };
        Some((migration.first_plan()?.hash, intent.map(|intent| intent.evidence)))
    });
    let Some((plan, evidence)) = documents else { return Ok(None) };
    let plan = drift::plan_in_force(core, plan).await?;
    let is_plain = match evidence {
        // Evidence that cannot be read is left to the report, which names the problem.
        Some(blob) => core.commit_record(blob).await.is_ok_and(|record| is_plain_copy(&plan, &record.evidence)),
        None => false,
    };
    let sources = plan.sources().iter().map(|source| (source.dataset.clone(), source.location.clone())).collect();
    Ok(Some(TableOutline { migration: id, sources, is_plain }))
}

fn is_plain_copy(plan: &Plan, evidence: &TableEvidence) -> bool {
    evidence.removed.is_empty()
        && evidence.rejects.is_none()
        && evidence.change.is_none()
        && evidence.anomalies.as_ref().is_none_or(|scoring| scoring.findings.is_empty())
        && !SkippedComparisons::of(plan).checksums
        && notable(&plan.notes).is_empty()
        && omissions::of_table(plan, Some(evidence), None).is_empty()
}

/// Everybody who sees a migration gets its report, so it has no sample rows.
async fn comparison(core: &Core, migration: &Migration) -> Result<Option<VerificationReport>, DocumentError> {
    let Some(compared) = &migration.compared else { return Ok(None) };
    let Verification { mut report, .. } = core.document("the comparison", compared.document).await?;
    report.findings.iter_mut().for_each(|finding| finding.samples.clear());
    Ok(Some(report))
}

fn published_name(migration: &Migration) -> &TableName {
    if migration.is_renamed() { &migration.dataset } else { &migration.target }
}

/// A published table as its catalog has it now. Rounds and changes write metadata files that only the catalog knows.
pub async fn present_head(core: &Core, migration: &Migration) -> Result<Option<TargetHead>, Failure> {
    core.act(|plane| plane.target_head(migration.target_connection.clone(), published_name(migration).clone())).await
}

fn traffic(core: &Core, migration: &Migration, plan: Option<&Plan>) -> Option<TrafficReport> {
    let source = match plan {
        Some(plan) => plan.source.connection.clone(),
        None => core.ledger.read(|state| Some(state.record_of(migration)?.policy.source_connection.clone()))?,
    };
    TrafficReport::of(migration, &source)
}

fn strategy(plan: &Plan) -> String {
    format!("{}: {}", plan.strategy.kind.as_str(), plan.strategy.reason)
}

async fn readers(core: &Core, migration: &Migration) -> Vec<ReaderHint> {
    let visible = migration.phase == Phase::Committed;
    if !visible || migration.intent.is_none() {
        return Vec::new();
    }
    let is_agreed = core.ledger.read(|state| core.has_fleet_settings(state, &migration.target_connection));
    let Some(connection) = iceberg(&core.config, &migration.target_connection).filter(|_| is_agreed) else {
        return report::unknown_target(&migration.target_connection);
    };
    let name = published_name(migration);
    let hints = |location: &str| report::readers(connection, name, location);
    if migration.first_publication().is_none()
        && let Some(table) = migration.registered_metadata()
    {
        return hints(&table.metadata_location);
    }
    match present_head(core, migration).await {
        Ok(head) => head.map(|head| hints(&head.metadata_location)).unwrap_or_default(),
        Err(failure) => {
            tracing::warn!(dataset = %migration.dataset, %failure, "a report cannot say how to read the table");
            Vec::new()
        }
    }
}

/// The evidence of the batches that are done, stage by stage. A packed unit counts as one batch, once all units are done.
async fn batches(
    core: &Core,
    migration: &Migration,
    plan: Option<&Plan>,
) -> Result<Vec<(String, BatchEvidence)>, DocumentError> {
    // A batch of a comparison has one side only.
    if migration.compares {
        return Ok(Vec::new());
    }
    let is_shown = |id: BatchId| {
        let Some(plan) = plan else { return true };
        let is_unit = plan.batch(id).is_some_and(|batch| batch.pack.is_some());
        let is_repeated = plan.packs()
            && plan.stage(id.stage).is_some_and(|stage| matches!(stage.kind, StageKind::Write | StageKind::Merge));
        !is_repeated && (!is_unit || migration.open_stage().is_none() || migration.checking.is_some())
    };
    let done =
        rows::batches(migration.planned_stages()).filter_map(|(id, state)| state.done.map(|(blob, _)| (id, blob)));
    let mut shown: Vec<(BatchId, Vec<Hash256>)> = Vec::new();
    for (id, blob) in done.filter(|(id, _)| is_shown(*id)) {
        let continues = plan.and_then(|plan| plan.batch(id)).is_some_and(Batch::continues_unit);
        let is_full = shown.len() == MAX_BATCHES;
        match shown.last_mut() {
            Some((_, parts)) if continues => parts.push(blob),
            _ if is_full => break,
            _ => shown.push((id, vec![blob])),
        }
    }
    let reads = shown.into_iter().map(|(id, parts)| async move {
        let parts: Vec<BatchResult> = documents(core, "a batch's result", parts).await?;
        Ok((id.to_string(), packing::unit_of(parts, plan.and_then(Scope::of).as_ref()).evidence))
    });
    stream::iter(reads).buffered(READS_AT_ONCE).try_collect().await
}

/// The batch whose difference made the migration pause, if it was a batch's.
fn stopped_batch(migration: &Migration) -> Option<BatchId> {
    let code = migration.problem.as_ref()?.code;
    let stopped =
        |state: &BatchState| state.done.is_none() && state.problem.as_ref().is_some_and(|one| one.code == code);
    rows::batches(migration.planned_stages()).find(|(_, state)| stopped(state)).map(|(id, _)| id)
}

/// What made a migration pause.
#[derive(Default)]
struct Differing {
    table: Option<TableEvidence>,
    batch: Option<(String, BatchEvidence)>,
    difference: Option<Difference>,
}

/// The blob is a batch's result, or the table's evidence.
async fn differing(
    core: &Core,
    migration: &Migration,
    plan: Option<&Plan>,
    blob: Hash256,
) -> Result<Differing, DocumentError> {
    if let Some(id) = stopped_batch(migration)
        && let Ok(result) = core.document::<BatchResult>("a batch's result", blob).await
    {
        let difference = plan.and_then(|plan| judge::batch(plan, id, &result.evidence));
        return Ok(Differing { table: None, batch: Some((id.to_string(), result.evidence)), difference });
    }
    let evidence: TableEvidence = core.document("the table's evidence", blob).await?;
    let mut difference = plan.and_then(|plan| judge::whole(plan, &evidence));
    if migration.problem_code() == Some(Code::ToleranceExceeded) {
        difference = difference.or_else(|| judge::beyond_tolerance(plan?, &evidence, false));
    }
    Ok(Differing { table: Some(evidence), batch: None, difference })
}
