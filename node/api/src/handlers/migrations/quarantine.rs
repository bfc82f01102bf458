//! The quarantine: what failed for good, to be replayed or discarded, one by one or all that a filter selects.

use std::collections::BTreeMap;

use axum::Json;
use axum::extract::Path;
use skein_ledger::access::{Permission, Rights};
use skein_ledger::cause::Cause;
use skein_ledger::entry::Request;
use skein_ledger::{Entry, Migration, Phase, State as LedgerState};
use skein_model::ids::MigrationId;
use skein_model::problem::{Code, Problem};
use skein_protocol::api::{
    ActionAnswer, CauseRow, EvidenceBlob, FailedBatch, Page, QuarantineFilter, QuarantineRequest, QuarantineRow,
    RefusedAction, SHOWN_BATCHES, SHOWN_HISTORY,
};

use super::actions::{MAX_ITEMS, propose};
use super::find_among;
use crate::Api;
use crate::error::{ApiError, JsonResult};
use crate::lists::in_phase::InPhase;
use crate::request::auth::Caller;
use crate::request::extract::{Call, JsonBody, Params, reason};
use crate::request::visibility::sort_out;
use crate::rows::{batches, stopped_row};

pub(crate) async fn list(
    Call(api, caller): Call,
    Params(filter): Params<QuarantineFilter>,
) -> JsonResult<Page<QuarantineRow>> {
    let wanted = InPhase::quarantined(&filter, &caller.rights)?;
    Ok(Json(api.core.ledger.read(|state| wanted.page(state, |migration| row(state, migration)))))
}

pub(crate) async fn causes(
    Call(api, caller): Call,
    Params(filter): Params<QuarantineFilter>,
) -> JsonResult<Vec<CauseRow>> {
    let wanted = InPhase::quarantined(&filter, &caller.rights)?;
    Ok(Json(api.core.ledger.read(|state| by_cause(state, &wanted).into_iter().map(|(row, _)| row).collect())))
}

/// What is wanted of the quarantine, alike problems together, the most frequent first; each with its migrations in the order of lists.
pub fn by_cause<'a>(state: &'a LedgerState, wanted: &InPhase) -> Vec<(CauseRow, Vec<&'a Migration>)> {
    let mut causes: BTreeMap<Cause, (CauseRow, Vec<&'a Migration>)> = BTreeMap::new();
    for migration in wanted.all(state) {
        let (problem, since) = (problem(migration), migration.changed_at);
        let (row, all) = causes.entry(Cause::of(&problem)).or_insert_with_key(|cause| {
            let row = CauseRow {
                key: cause.key(),
                code: cause.code,
                why: cause.why.clone(),
                count: 0,
                policies: BTreeMap::new(),
                first: since,
                last: since,
                example: problem.clone(),
            };
            (row, Vec::new())
        });
        all.push(migration);
        row.count += 1;
        *row.policies.entry(migration.policy.clone()).or_default() += 1;
        row.first = row.first.min(since);
        if since > row.last {
            (row.last, row.example) = (since, problem);
        }
    }
    let mut rows: Vec<_> = causes.into_values().collect();
    rows.sort_by_key(|(row, _)| std::cmp::Reverse(row.count));
    rows
}

pub(crate) async fn show(Call(api, caller): Call, Path(name): Path<String>) -> JsonResult<QuarantineRow> {
    api.core.ledger.read(|state| {
        let is_quarantined = |migration: &Migration| migration.phase == Phase::Quarantined;
        match find_among(state, &caller.rights, &name, is_quarantined) {
            Ok(migration) if is_quarantined(migration) => Ok(Json(row(state, migration))),
            Err(error) if error.status != axum::http::StatusCode::NOT_FOUND => Err(error),
            _ => Err(ApiError::not_found(format!("{name} in quarantine"), "list them: skein quarantine list")),
        }
    })
}

pub(crate) async fn replay(
    Call(api, caller): Call,
    JsonBody(asked): JsonBody<QuarantineRequest>,
) -> JsonResult<ActionAnswer> {
    act_on(&api, &caller, asked, Request::Retry).await.map(Json)
}

pub(crate) async fn discard(
    Call(api, caller): Call,
    JsonBody(asked): JsonBody<QuarantineRequest>,
) -> JsonResult<ActionAnswer> {
    act_on(&api, &caller, asked, Request::Cancel).await.map(Json)
}

/// Replays (`Retry`) or discards (`Cancel`) what is asked for and in quarantine.
pub async fn act_on(
    api: &Api,
    caller: &Caller,
    asked: QuarantineRequest,
    request: Request,
) -> Result<ActionAnswer, ApiError> {
    let reason = reason(&asked.reason)?;
    let (chosen, refused) = choose(api, &caller.rights_for(Permission::Operate), asked)?;
    let mut answer = ActionAnswer { refused, ..ActionAnswer::default() };
    for part in chosen.chunks(MAX_ITEMS) {
        let entry = Entry::Requested { migrations: part.to_vec(), request, reason: reason.clone() };
        answer.add(propose(api, caller, entry, part).await?);
    }
    Ok(answer)
}

/// What is asked for, without what is not in quarantine: other phases allow some of it too, but nobody meant that.
fn choose(
    api: &Api,
    rights: &Rights,
    asked: QuarantineRequest,
) -> Result<(Vec<MigrationId>, Vec<RefusedAction>), ApiError> {
    match (asked.filter, asked.migrations) {
        (Some(filter), ids) if ids.is_empty() => {
            let wanted = InPhase::quarantined(&filter, rights)?;
            let all = |state: &LedgerState| wanted.all(state).into_iter().map(|migration| migration.id).collect();
            Ok((api.core.ledger.read(all), Vec::new()))
        }
        (None, ids) if !ids.is_empty() && ids.len() <= MAX_ITEMS => Ok(api.core.ledger.read(|state| {
            sort_out(
                state,
                rights,
                ids,
                |id| *id,
                |_, _, migration| match migration.phase {
                    Phase::Quarantined => Ok(()),
                    _ => Err(elsewhere(migration)),
                },
            )
        })),
        (filter, ids) => {
            let why = match filter {
                Some(_) => "it has both ids and a filter".to_owned(),
                None => format!("it names {} migrations and has no filter", ids.len()),
            };
            let next = format!("name 1 to {MAX_ITEMS} migrations, or give a filter ({{}} for all)");
            Err(ApiError::invalid("the request", why, next))
        }
    }
}

fn elsewhere(migration: &Migration) -> Problem {
    let why = format!("it is not in quarantine but in phase {}", migration.phase);
    let next = "list what is in quarantine: skein quarantine list";
    Problem::new(Code::WrongPhase, format!("migration {}", migration.id), why, next).of(&migration.dataset)
}

/// Why a migration is in quarantine.
fn problem(migration: &Migration) -> Problem {
    migration.problem.as_deref().cloned().unwrap_or_else(|| {
        let why = "the ledger records no problem for it";
        Problem::new(Code::Internal, format!("migration {}", migration.id), why, "look at its history")
    })
}

/// A quarantined migration with everything about it.
pub fn row(state: &LedgerState, migration: &Migration) -> QuarantineRow {
    let failed = batches(&migration.stages).filter(|(_, batch)| batch.failures > 0 || !batch.deaths.is_empty());
    let failed = failed.map(|(id, batch)| FailedBatch {
        id: id.to_string(),
        failures: batch.failures,
        deaths: batch.deaths.clone(),
        problem: batch.problem.as_deref().cloned(),
    });
    let blobs = [
        ("plan", migration.plan_hash()),
        ("refusal", migration.refusal),
        ("difference", migration.difference),
        ("evidence", migration.intent.as_ref().map(|intent| intent.evidence)),
    ];
    let evidence =
        blobs.into_iter().filter_map(|(what, hash)| Some(EvidenceBlob { what: what.to_owned(), hash: hash? }));
    let skipped = migration.history.len().saturating_sub(SHOWN_HISTORY);
    QuarantineRow {
        row: stopped_row(state, migration),
        problem: problem(migration),
        epoch: migration.epoch,
        attempts: migration.attempts,
        work_failures: migration.work.failures,
        batches: failed.take(SHOWN_BATCHES).collect(),
        evidence: evidence.collect(),
        since: migration.changed_at,
        history: state.shown_history(&migration.history[skipped..]),
    }
}
