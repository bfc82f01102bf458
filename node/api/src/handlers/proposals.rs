//! The agent's proposals: ask for one, list, show, accept and dismiss them.

use std::sync::Arc;

use axum::Json;
use axum::extract::Path;
use parking_lot::Mutex;
use skein_agent::{Advice, Endpoint, MAX_TRIED_TABLES, PolicyText, Tables, Workbench, policy_problem};
use skein_ledger::access::Permission;
use skein_ledger::entry::AppliedPolicy;
use skein_ledger::proposals::{AgentProposal, ProposalKind, ProposalRecord, ProposalState};
use skein_ledger::{Entry, State as LedgerState};
use skein_model::plan::Planned;
use skein_model::plan::trial::{Scan, Trial};
use skein_model::problem::{Code, Problem};
use skein_node_runtime::agent::accept::{self, Acceptor, Present};
use skein_node_runtime::agent::workbench::PolicyTables;
use skein_node_runtime::core::{Core, recording};
use skein_node_runtime::task::Task;
use skein_planner::withheld::withheld_paths;
use skein_policy::Policy;
use skein_protocol::api::{
    AgentRequest, ApplyAnswer, MAX_WISH_CHARS, ProposalDecision, ProposalDetail, ProposalFilter, ProposalRow,
};

use super::{edits, policies, preview};
use crate::Api;
use crate::disclosure::{self, Disclosure, check_rows};
use crate::error::{ApiError, JsonResult};
use crate::request::auth::Caller;
use crate::request::extract::{self, Call, JsonBody, Params};

/// Wishes that a node works on at once.
const WISHES_AT_ONCE: usize = 4;
/// A wish that has no answer after this time has lost its node.
const WISH_MILLIS: u64 = 30 * 60 * 1000;
const SHOWN_ROWS: usize = 5;

/// The work on wishes. It ends with the node.
#[derive(Debug, Default)]
pub(crate) struct Wishes(Mutex<Vec<Task>>);

fn row(core: &Core, state: &LedgerState, number: u64, record: &ProposalRecord) -> ProposalRow {
    let made = record.made.clone();
    let state = match record.shown_state(state) {
        ProposalState::Working if core.now() > record.at_millis + WISH_MILLIS => ProposalState::Obsolete,
        state => state,
    };
    ProposalRow {
        number,
        policy: made.policy,
        team: made.team,
        kind: made.kind,
        state,
        summary: made.summary,
        effect: made.effect,
        tables: made.tables,
        model: made.model,
        at_millis: record.at_millis,
        decided_by: record.decided_by.clone(),
        generation: record.generation,
    }
}

/// The proposals that the caller sees: those that help the most tables first, or with `all` the newest.
#[must_use]
pub fn rows(core: &Core, caller: &Caller, filter: &ProposalFilter) -> Vec<ProposalRow> {
    let mut rows: Vec<ProposalRow> = core.ledger.read(|state| {
        let is_wanted = |made: &AgentProposal| {
            caller.rights.cover(&made.team) && filter.policy.as_ref().is_none_or(|policy| *policy == made.policy)
        };
        let all = state.proposals().iter().rev().filter(|(_, record)| is_wanted(&record.made));
        all.map(|(number, record)| row(core, state, *number, record)).collect()
    });
    if !filter.all {
        rows.retain(|row| matches!(row.state, ProposalState::Open | ProposalState::Working));
        rows.sort_by_key(|row| (row.effect.is_none(), std::cmp::Reverse(row.tables.len())));
    }
    rows
}

fn find(core: &Core, caller: &Caller, number: &str) -> Result<(ProposalRow, ProposalRecord), ApiError> {
    let found = core.ledger.read(|state| {
        let (number, record) = state.proposals().get_key_value(&number.parse().ok()?)?;
        caller.rights.cover(&record.made.team).then(|| (row(core, state, *number, record), record.clone()))
    });
    found.ok_or_else(|| {
        ApiError::not_found(format!("proposal {number}"), "list the proposals; a newer one may have replaced it")
    })
}

/// The text of a policy file, and its tables, if the caller may apply it.
async fn of_file(core: &Core, caller: &Caller, text: String) -> Result<(PolicyText, AppliedPolicy), ApiError> {
    let policy = skein_policy::parse(&text).map_err(ApiError::policy)?;
    policies::may_apply(core, caller, &policy)?;
    let applied = policies::select(core, caller, &policy).await?;
    Ok((PolicyText { text, policy: Arc::new(policy) }, applied))
}

/// Makes suggestions, or begins the work on a wish.
///
/// # Errors
/// When the caller may not apply the policy, or no table can be read.
pub async fn ask(api: &Api, caller: &Caller, request: AgentRequest) -> Result<Vec<ProposalRow>, ApiError> {
    let (core, wish, document) = (&api.core, request.wish.trim().to_owned(), request.document.clone());
    if wish.chars().count() > MAX_WISH_CHARS {
        return Err(ApiError::invalid(
            "the wish",
            format!("it has more than {MAX_WISH_CHARS} characters"),
            "split it into several",
        ));
    }
    let (policy, applied) = match (request.policy, request.document) {
        (None, Some(text)) => of_file(core, caller, text).await?,
        (Some(name), None) => {
            policies::detail(core, &caller.rights, &name)?;
            let present = Present::of(core, &name)?;
            policies::may_apply(core, caller, &present.text.policy)?;
            (present.text, present.applied)
        }
        _ => {
            return Err(ApiError::invalid(
                "the request",
                "it has both or neither of `policy` and `document`",
                "give one of them",
            ));
        }
    };
    let bench = PolicyTables::of(core, &applied);
    let step = bench.subjects.len().div_ceil(MAX_TRIED_TABLES).max(1);
    let tried = request
        .dataset
        .clone()
        .map_or_else(|| bench.subjects.keys().step_by(step).cloned().collect(), |dataset| vec![dataset]);
    let tables = Tables { tried, selected: bench.subjects.len(), is_named: request.dataset.is_some() };
    let blank = |kind, key: &str| AgentProposal {
        is_of_file: document.is_some(),
        ..skein_node_runtime::agent::blank(&policy.policy, kind, key, &wish)
    };
    let mut numbers = Vec::new();
    if wish.is_empty() {
        for mut advice in skein_agent::suggest(&bench, &policy, &tables).await? {
            let proposal = blank(
                ProposalKind::Suggestion,
                &format!("{} {:?} {}", advice.summary, advice.tables, document.is_some()),
            );
            let is_same = |record: &ProposalRecord| record.made.key == proposal.key && record.decided_by.is_none();
            let earlier = core
                .ledger
                .read(|state| state.proposals().iter().find(|(_, record)| is_same(record)).map(|(number, _)| *number));
            advice.body.document.clone_from(&document);
            numbers
                .push(skein_node_runtime::agent::record(core, proposal, Some(advice), (earlier, &caller.name)).await?);
        }
    } else {
        let running = || api.wishes.0.lock();
        running().retain(|task| !task.is_finished());
        if running().len() >= WISHES_AT_ONCE {
            return Err(Problem::new(
                Code::NodeBusy,
                "the wish",
                format!("this node works on {WISHES_AT_ONCE} others"),
                "try again later",
            )
            .into());
        }
        let (proposal, name) = (blank(ProposalKind::Wish, &wish), caller.name.clone());
        let number = skein_node_runtime::agent::record(core, proposal.clone(), None, (None, &name)).await?;
        numbers.push(number);
        running().push(Task::start(async move {
            let core = &bench.core;
            let model = core.model.as_ref().map(|model| (model, core.as_ref() as &dyn Endpoint));
            let mut advice: Advice = skein_agent::fulfil(&bench, model, &policy, &tables, &wish).await;
            advice.body.document = document;
            if let Err(problem) =
                skein_node_runtime::agent::record(core, proposal, Some(advice), (Some(number), &name)).await
            {
                tracing::warn!(number, %problem, "the answer to a wish was not recorded");
            }
        }));
    }
    numbers.into_iter().map(|number| Ok(find(core, caller, &number.to_string())?.0)).collect()
}

/// One proposal, with rows before and after for the operators and approvers of its team.
///
/// # Errors
/// When the caller does not see it.
pub async fn detail(core: &Arc<Core>, caller: &Caller, number: &str) -> Result<ProposalDetail, ApiError> {
    let (row, record) = find(core, caller, number)?;
    let body = accept::body(core, &record).await?;
    let mut detail = ProposalDetail { row, body, generation: None, replanned: 0, rows: None, trouble: None };
    if let Err(error) = renew(core, caller, &record, &mut detail).await {
        detail.trouble = Some(error.into_problem());
    }
    let exchanges = std::mem::take(&mut detail.body.exchanges);
    if !exchanges.is_empty() && check_rows(core, caller, &record.made.team).is_ok() && !may_predate_mask(core, &record)?
    {
        let disclosure =
            Disclosure::new(core, &record.made.team, &record.made.policy, format!("proposal {}", detail.row.number));
        match disclosure.serve(core, caller, "calls to the model", exchanges).await {
            Ok(exchanges) => detail.body.exchanges = exchanges,
            Err(problem) => detail.trouble = Some(problem),
        }
    }
    Ok(detail)
}

/// Whether the rows that the model got may have a column that was masked or dropped since.
fn may_predate_mask(core: &Core, proposal: &ProposalRecord) -> Result<bool, ApiError> {
    let AgentProposal { policy, tables, .. } = &proposal.made;
    core.ledger.read(|state| {
        let is_newer = state.policies().get(policy).is_some_and(|record| record.applied_at > proposal.at_millis);
        let versions = disclosure::versions(core, state, policy)?;
        let withholds = |version: &Arc<Policy>| {
            !withheld_paths(&version.spec.schema).is_empty()
                || tables.iter().any(|table| disclosure::withholds(version, table))
        };
        Ok((is_newer || versions.len() > 1) && versions.iter().any(withholds))
    })
}

/// Applies the change to the policy as it is now, and reads the rows. These are never stored: a later rule may mask them.
async fn renew(
    core: &Arc<Core>,
    caller: &Caller,
    record: &ProposalRecord,
    detail: &mut ProposalDetail,
) -> Result<(), ApiError> {
    let (Some(change), Some(table)) = (&detail.body.change, record.made.tables.first()) else { return Ok(()) };
    let (changed, applied) = match &detail.body.document {
        Some(text) if record.by == caller.name => (
            change.apply(text).map_err(|errors| policy_problem(&errors))?,
            of_file(core, caller, text.clone()).await?.1,
        ),
        None if detail.row.state == ProposalState::Open => {
            let present = Present::of(core, &record.made.policy)?;
            if present.applied.owner != record.made.team {
                return Err(ApiError::invalid("the policy", "it belongs to another team now", "dismiss the proposal"));
            }
            let (changed, applied) = present.changed(core, change)?;
            (detail.generation, detail.replanned) = (Some(present.base), present.replanned(core, record, &applied));
            detail.body.diff.clone_from(&changed.diff);
            (changed, applied)
        }
        _ => return Ok(()),
    };
    if check_rows(core, caller, &record.made.team).is_ok() {
        let policy = Arc::new(changed.policy);
        let scan = Scan { shown: SHOWN_ROWS, wanted: detail.body.offenders.clone(), ..Scan::default() };
        let planned = PolicyTables::of(core, &applied).plan(policy.clone(), table, !scan.wanted.is_empty()).await;
        match planned.map_err(|failure| failure.problem)?.1 {
            Planned::Ready(plan) => {
                detail.rows = Some(preview::rows_of(core, caller, *plan, Some(policy), Trial::Scan(scan)).await?)
            }
            Planned::Refused(refusal) => detail.trouble = refusal.problems.into_iter().next(),
        }
    }
    Ok(())
}

/// Accepts a proposal, if the caller may apply its policy.
///
/// # Errors
/// When it is not open, has no change, or no longer passes.
pub async fn accept_as(
    api: &Api,
    caller: &Caller,
    number: &str,
    decision: ProposalDecision,
) -> Result<ApplyAnswer, ApiError> {
    let (row, record) = find(&api.core, caller, number)?;
    caller.rights_in(&row.team, Permission::Operate, &format!("proposal {number}"))?;
    if row.state != ProposalState::Open {
        let next = if record.made.is_of_file {
            "write it into the file with `skein proposals patch`, and apply that"
        } else {
            "list the proposals"
        };
        return Err(
            Problem::new(Code::WrongPhase, format!("proposal {number}"), format!("it is {}", row.state), next).into()
        );
    }
    policies::may_apply(&api.core, caller, &Present::of(&api.core, &row.policy)?.text.policy)?;
    if let Some(seen) = decision.generation {
        edits::check_base(&api.core, caller, &row.policy, seen, None)?;
    }
    let by =
        Acceptor::Person { name: &caller.name, reason: extract::reason(&decision.reason)?, seen: decision.generation };
    Ok(accept::accept(&api.core, (row.number, &record), by).await?)
}

/// Dismisses a proposal. The agent makes no other for its tables and cause.
///
/// # Errors
/// When the caller is no operator of its team, or it is decided already.
pub async fn dismiss_as(
    api: &Api,
    caller: &Caller,
    number: &str,
    decision: ProposalDecision,
) -> Result<ProposalRow, ApiError> {
    let (row, _) = find(&api.core, caller, number)?;
    caller.rights_in(&row.team, Permission::Operate, &format!("proposal {number}"))?;
    let entry = Entry::ProposalDismissed { proposal: row.number, reason: extract::reason(&decision.reason)? };
    recording::record(&api.core, entry, &caller.name).await?;
    Ok(find(&api.core, caller, number)?.0)
}

pub(crate) async fn list(Call(api, caller): Call, Params(filter): Params<ProposalFilter>) -> Json<Vec<ProposalRow>> {
    Json(rows(&api.core, &caller, &filter))
}

pub(crate) async fn post(
    Call(api, caller): Call,
    JsonBody(request): JsonBody<AgentRequest>,
) -> JsonResult<Vec<ProposalRow>> {
    ask(&api, &caller, request).await.map(Json)
}

pub(crate) async fn show(Call(api, caller): Call, Path(number): Path<String>) -> JsonResult<ProposalDetail> {
    detail(&api.core, &caller, &number).await.map(Json)
}

pub(crate) async fn accept(
    Call(api, caller): Call,
    Path(number): Path<String>,
    JsonBody(decision): JsonBody<ProposalDecision>,
) -> JsonResult<ApplyAnswer> {
    accept_as(&api, &caller, &number, decision).await.map(Json)
}

pub(crate) async fn dismiss(
    Call(api, caller): Call,
    Path(number): Path<String>,
    JsonBody(decision): JsonBody<ProposalDecision>,
) -> JsonResult<ProposalRow> {
    dismiss_as(&api, &caller, &number, decision).await.map(Json)
}
