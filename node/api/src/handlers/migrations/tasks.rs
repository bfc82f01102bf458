//! Tasks of published tables: verifications, partial rollbacks and retirements.

use std::collections::BTreeSet;
use std::pin::pin;

use axum::Json;
use axum::extract::Path;
use skein_decisions::retire::Retirement;
use skein_decisions::verify::VerificationReport;
use skein_ledger::access::Permission;
use skein_ledger::tasks::{Depth, Restore, Task};
use skein_ledger::{Entry, Migration};
use skein_model::data_plane::activity::ActivityGauge;
use skein_model::ids::MigrationId;
use skein_model::note::RetirementNote;
use skein_model::plan::StrategyKind;
use skein_model::problem::{Code, Problem};
use skein_node_runtime::published::{FollowError, Published, RollbackPlanning};
use skein_node_runtime::retire::{advise, facts_for_request, inventory, is_read_by_request, stored_advice};
use skein_protocol::api::{
    ActionAnswer, LateRequest, NOT_RETIRED, RetirementQuery, RetirementResultsRequest, RollbackPreview,
    RollbackRequest, VerificationStatus, VerifyRequest,
};
use skein_protocol::usage::UsageEvidence;

use super::actions::{MAX_ITEMS, operate};
use super::{Api, ApiError, Caller, named, none};
use crate::disclosure::Disclosure;
use crate::error::JsonResult;
use crate::request::extract::{Call, JsonBody, Params, reason};
use crate::request::visibility::sees;

/// Partitions of one rollback. Its entry names them all.
const MAX_PARTITIONS: usize = 1_000;

/// Asks for a task of each table.
///
/// # Errors
/// When the request names no migration or too many, or the ledger fails.
pub async fn request(
    api: &Api,
    caller: &Caller,
    migrations: Vec<MigrationId>,
    task: Task,
    why: &str,
) -> Result<ActionAnswer, ApiError> {
    let (what, reason) = (format!("the {}", task.name()), reason(why)?);
    if matches!(task, Task::Retire) {
        require_undisputed(api, caller, &migrations).await?;
    }
    if let Task::Verify { .. } = task {
        sync_adopted(api, caller, &migrations, &what).await?;
    }
    operate(api, caller, migrations, &what, |migrations| Entry::TaskRequested { migrations, task, reason }).await
}

/// Refuses a final step while the nodes disagree about these tables' connections. It skips tables that the caller does not see.
pub(super) async fn require_undisputed(api: &Api, caller: &Caller, migrations: &[MigrationId]) -> Result<(), Problem> {
    let policies: BTreeSet<_> = api.core.ledger.read(|state| {
        let tables = migrations.iter().filter_map(|id| state.migration(*id));
        tables.filter(|table| sees(state, &caller.rights, table)).map(|table| table.policy.clone()).collect()
    });
    for policy in &policies {
        api.core.require_undisputed(policy).await?;
    }
    Ok(())
}

/// Lets followed tables that share files with their sources catch up. An overwritten source file is a difference until its round,
/// and a verification that found it would pause the rounds that mend it.
async fn sync_adopted(api: &Api, caller: &Caller, migrations: &[MigrationId], what: &str) -> Result<(), ApiError> {
    let adopted: Vec<MigrationId> = api.core.ledger.read(|state| {
        let is_adopted =
            |one: &Migration| one.first_plan().is_some_and(|plan| plan.strategy == StrategyKind::Adopt.as_str());
        let tables = migrations.iter().filter_map(|id| state.migration(*id));
        tables.filter(|one| state.follows(one) && is_adopted(one)).map(|one| one.id).collect()
    });
    if !adopted.is_empty() {
        // A table that refuses the sync is verified as it is, or refuses that too.
        operate(api, caller, adopted, what, |migrations| Entry::SyncRequested { migrations, only_settled: false })
            .await?;
    }
    Ok(())
}

pub(crate) async fn verify(
    Call(api, caller): Call,
    JsonBody(asked): JsonBody<VerifyRequest>,
) -> JsonResult<ActionAnswer> {
    let VerifyRequest { migrations, quick, repair } = asked;
    let task = Task::Verify { depth: if quick { Depth::Quick } else { Depth::Full }, repair };
    request(&api, &caller, migrations, task, "").await.map(Json)
}

pub(crate) async fn copy_late(
    Call(api, caller): Call,
    JsonBody(asked): JsonBody<LateRequest>,
) -> JsonResult<ActionAnswer> {
    let LateRequest { migrations, partitions, reason } = asked;
    if partitions.len() > MAX_PARTITIONS || !partitions.is_empty() && migrations.len() > 1 {
        let next = format!("name up to {MAX_PARTITIONS} partitions of one table");
        return Err(ApiError::invalid(
            "the copy of late writes",
            "it names too many partitions, or those of several tables",
            next,
        ));
    }
    request(&api, &caller, migrations, Task::CopyLate(partitions), &reason).await.map(Json)
}

/// A migration that the caller sees, and whether the caller may operate it.
pub(crate) fn table(
    api: &Api,
    caller: &Caller,
    name: &str,
    what: &str,
) -> Result<(Migration, Result<(), Problem>), ApiError> {
    api.core.ledger.read(|state| {
        let migration = named(state, &caller.rights, name)?;
        let team = &state.record_of(migration).ok_or_else(|| none(name))?.policy.owner;
        Ok((migration.clone(), caller.rights_in(team, Permission::Operate, what).map(drop)))
    })
}

pub(crate) async fn show_verification(
    Call(api, caller): Call,
    Path(name): Path<String>,
) -> JsonResult<Option<VerificationReport>> {
    verification(&api, &caller, &name).await.map(Json)
}

/// A table's last verification. Sample rows are data of the table, so only its operators get them.
///
/// # Errors
/// When the caller sees no such migration, or the document cannot be read.
pub async fn verification(api: &Api, caller: &Caller, name: &str) -> Result<Option<VerificationReport>, ApiError> {
    let (migration, may_operate) = table(api, caller, name, "sample rows")?;
    let Some(verified) = migration.verified() else { return Ok(None) };
    let mut report = api.core.verification(verified.document).await?.report;
    if let Some(status) = VerificationStatus::of(&migration).filter(|_| migration.lacks_rows()) {
        report.result = status.result;
        report.summary = status.summary;
    }
    let rules = api.core.ledger.read(|state| {
        let policy = &state.record_of(&migration)?.policy;
        let connections = [&policy.source_connection, &migration.target_connection];
        if !connections.into_iter().all(|connection| api.core.has_fleet_settings(state, connection)) {
            return None;
        }
        let source = api.core.check_table(&policy.owner, &policy.source_connection, &migration.dataset);
        Some(source.and_then(|()| api.core.check_table(&policy.owner, &migration.target_connection, &migration.target)))
    });
    let disclosure = Disclosure::of_migration(&api.core, &migration).await?;
    if may_operate.is_ok() && matches!(rules, Some(Ok(()))) && api.core.config.row_samples {
        match disclosure.serve(&api.core, caller, "the verification", report.clone()).await {
            Ok(served) => return Ok(Some(served)),
            Err(problem) => tracing::warn!(%problem, "a verification is shown without its sample rows"),
        }
    }
    report.findings.iter_mut().for_each(|finding| finding.samples.clear());
    Ok(Some(disclosure.serve(&api.core, caller, "the verification", report).await?))
}

pub(crate) async fn roll_back(
    Call(api, caller): Call,
    Path(name): Path<String>,
    JsonBody(asked): JsonBody<RollbackRequest>,
) -> JsonResult<RollbackPreview> {
    rollback(&api, &caller, &name, asked).await.map(Json)
}

/// Tells what a partial rollback does, and requests it unless it is a dry run.
///
/// # Errors
/// When the caller may not, or the table does not allow it.
pub async fn rollback(
    api: &Api,
    caller: &Caller,
    name: &str,
    asked: RollbackRequest,
) -> Result<RollbackPreview, ApiError> {
    let (migration, may_operate) = table(api, caller, name, "the rollback")?;
    may_operate?;
    if asked.round.is_some() != asked.partitions.is_empty()
        || asked.round.is_some() && asked.remove
        || asked.partitions.len() > MAX_PARTITIONS
    {
        let next = format!("name 1 to {MAX_PARTITIONS} partitions, or a round without `remove`");
        return Err(ApiError::invalid(
            "the rollback",
            "it names neither partitions nor a round, both, or too many",
            next,
        ));
    }
    let rounds = migration.round_count();
    let mut wanted = Restore {
        partitions: Vec::new(),
        remove: asked.remove,
        round: asked.round,
        seen: asked.seen.unwrap_or(rounds),
    };
    let core = &api.core;
    let allowed = core.ledger.read(|state| state.allows_task(&migration, &Task::Restore(wanted.clone()), core.now()));
    allowed.map_err(|refusal| migration.explain(refusal))?;
    let published = Published::of(&migration).ok_or_else(|| none(name))?;
    let index = published.index(core).await?;
    wanted.partitions = asked.partitions_in(&index);
    let partitions = match published.rollback(core, index, Default::default(), &wanted).await? {
        RollbackPlanning::Ready(rollback) => rollback.preview(),
        RollbackPlanning::Impossible(why) => {
            let next = "`skein rounds` lists what each round changed";
            return Err(Problem::new(Code::WrongPhase, "the rollback", why, next).of(&migration.dataset).into());
        }
    };
    if wanted.round.is_some() {
        wanted.partitions.extend(partitions.iter().take(MAX_PARTITIONS).map(|one| one.partition.clone()));
    }
    if !asked.dry_run
        && let Some(refused) =
            request(api, caller, vec![migration.id], Task::Restore(wanted), &asked.reason).await?.refused.pop()
    {
        return Err(refused.problem.into());
    }
    Ok(RollbackPreview { rounds, partitions })
}

pub(crate) async fn show_retirement(
    Call(api, caller): Call,
    Path(name): Path<String>,
    Params(query): Params<RetirementQuery>,
) -> JsonResult<Retirement> {
    retirement(&api, &caller, &name, query).await.map(Json)
}

/// The statements that remove a table's source, if that is safe now. Those of a retired table are proved again too.
///
/// # Errors
/// When the caller may not operate the table, or it is not handed over.
pub async fn retirement(
    api: &Api,
    caller: &Caller,
    name: &str,
    query: RetirementQuery,
) -> Result<Retirement, ApiError> {
    let (migration, may_operate) = table(api, caller, name, "the retirement")?;
    may_operate?;
    let Some(published) = migration.handover().and(Published::of(&migration)) else {
        let problem = Problem::new(
            Code::WrongPhase,
            "the retirement",
            "the table is not handed over",
            "`skein cutover` hands it over",
        );
        return Err(problem.of(&migration.dataset).into());
    };
    let core = &api.core;
    core.require_undisputed(&migration.policy).await?;
    let (inventory, since) = inventory::for_request(core, migration.id, query.since).await;
    let withheld = |why: String| Retirement { withheld: vec![why], ..Retirement::of(migration.dataset.clone()) };
    let advice = if let Some(inventory) = inventory {
        let record = async {
            let facts = facts_for_request(core, &migration, &published).await?;
            let is_read = is_read_by_request(&facts);
            let mut record = advise(core, &migration, facts, &inventory, &caller.rights).await?;
            if !is_read {
                record.advice.notes.push(RetirementNote::OnlyLengthsChecked);
            }
            Ok::<_, FollowError>(record)
        };
        let record = pin!(core.budget.run_for_caller(&migration.target_connection, record));
        ActivityGauge::for_job().observe(record).await.map(|record| record.advice).unwrap_or_else(|error| {
            let Problem { what, why, .. } = error.into_problem();
            withheld(format!("the source or the new table cannot be checked now: {what}: {why}"))
        })
    } else {
        let why = "the locations of the other tables are still being read; ask again in a few minutes";
        Retirement { is_pending: true, ..withheld(why.to_owned()) }
    };
    Ok(with_ledger_facts(api, &migration, Retirement { since: Some(since), ..advice }))
}

pub(crate) async fn retirement_results(
    Call(api, caller): Call,
    JsonBody(asked): JsonBody<RetirementResultsRequest>,
) -> JsonResult<Vec<Option<Retirement>>> {
    if asked.migrations.len() > MAX_ITEMS {
        return Err(ApiError::invalid("the retirement", "it names too many tables", format!("name up to {MAX_ITEMS}")));
    }
    let mut results = Vec::new();
    for id in asked.migrations {
        let (migration, may_operate) = table(&api, &caller, &id.to_string(), "the retirement")?;
        may_operate?;
        let advice = stored_advice(&api.core, &migration, &caller.name).await?;
        results.push(advice.map(|advice| with_ledger_facts(&api, &migration, advice)));
    }
    Ok(Json(results))
}

fn with_ledger_facts(api: &Api, migration: &Migration, mut advice: Retirement) -> Retirement {
    let now = api.core.now();
    advice.retired_at = migration.handover().and_then(|handover| handover.retired).map(|(at, _)| at);
    advice.is_dropped = migration.handover().is_some_and(|handover| handover.is_dropped);
    advice.recent_readers = api.core.ledger.read(|state| UsageEvidence::of_migration(state, migration).sentences(now));
    advice.warning = advice.is_premature().then(|| NOT_RETIRED.to_owned());
    advice
}
