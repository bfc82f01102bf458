//! Many migrations at once: what an action would do, and then exactly that.
//!
//! In: an action, migrations by id or by a filter. Out: those that it would touch, as they are now, and why it leaves the others alone.
//! The checks are the ledger's own.

use std::collections::BTreeMap;

use axum::Json;
use skein_ledger::entry::Request;
use skein_ledger::policies::PolicyRecord;
use skein_ledger::{Migration, Phase, State as LedgerState};
use skein_model::ids::{MigrationId, TableName};
use skein_model::problem::{Code, Problem};
use skein_protocol::api::{
    ActionAnswer, ActionRequest, BulkAction, DecisionRequest, IncompleteTable, MissingRows, Preview, PreviewRequest,
    Refusals, Seen,
};
use skein_protocol::next_step;

use super::actions::{MAX_ITEMS, Rules, act_on, decide_on};
use crate::Api;
use crate::error::{ApiError, JsonResult};
use crate::lists::listing::Wanted;
use crate::request::auth::Caller;
use crate::request::extract::{Call, JsonBody};
use crate::request::visibility::{awaits, sees_policy};

/// Datasets that a preview names: a few screens.
const MAX_DATASETS: usize = 200;

pub(crate) async fn preview(
    Call(api, caller): Call,
    JsonBody(request): JsonBody<PreviewRequest>,
) -> JsonResult<Preview> {
    preview_of(&api, &caller, request).map(Json)
}

/// What an action would do; nothing is recorded.
pub fn preview_of(api: &Api, caller: &Caller, request: PreviewRequest) -> Result<Preview, ApiError> {
    let PreviewRequest { action, migrations, filter } = request;
    caller.check(action.permission(), action.as_str())?;
    let ids = match filter {
        Some(filter) if migrations.is_empty() => Wanted::new(filter, &caller.rights)?.all(api),
        None if !migrations.is_empty() => migrations,
        _ => {
            let next = "name migrations, or give a filter ({} for all)";
            return Err(ApiError::invalid(
                "the request",
                "expected either migrations or a filter, but found both or neither",
                next,
            ));
        }
    };
    Ok(preview_named(api, caller, action, &ids))
}

/// The same of migrations that are named. There may be none.
pub fn preview_named(api: &Api, caller: &Caller, action: BulkAction, ids: &[MigrationId]) -> Preview {
    api.core.ledger.read(|state| Examination { state, caller, action, rules: Rules::default() }.of(ids))
}

/// Looks at migrations with an action in mind.
struct Examination<'a> {
    state: &'a LedgerState,
    caller: &'a Caller,
    action: BulkAction,
    rules: Rules,
}

impl Examination<'_> {
    fn of(mut self, ids: &[MigrationId]) -> Preview {
        let fits = |phase: &Phase| match self.action.action() {
            _ if self.action == BulkAction::Replay => *phase == Phase::Quarantined,
            Some(action) => Request::from(action).fits(*phase),
            None => *phase == Phase::Approval,
        };
        let mut preview = Preview {
            action: self.action,
            effect: String::new(),
            allowed_phases: Phase::ALL.into_iter().filter(fits).collect(),
            seen: Vec::with_capacity(ids.len()),
            phases: BTreeMap::new(),
            policies: BTreeMap::new(),
            bytes: 0,
            datasets: Vec::new(),
            refused: Vec::new(),
            still_missing: Vec::new(),
        };
        let mut refused = BTreeMap::new();
        let mut affected = Vec::new();
        for id in ids {
            let policies = self.state.policies();
            let rights = &self.caller.rights;
            let is_seen = |&(migration, record): &(&Migration, &PolicyRecord)| {
                sees_policy(rights, record) || awaits(rights, migration)
            };
            let found = self.state.migration(*id).and_then(|found| Some((found, policies.get(&found.policy)?)));
            let Some((migration, record)) = found.filter(is_seen) else {
                let problem =
                    Problem::new(Code::NotFound, "a migration", "no migration has this id", "list the migrations");
                refuse(&mut refused, problem, None);
                continue;
            };
            if let Err(problem) = self.check(record, migration) {
                refuse(&mut refused, problem, Some(&migration.dataset));
                continue;
            }
            if self.action == BulkAction::Resume
                && let Some(missing_rows) = MissingRows::of(migration)
            {
                preview.still_missing.push(IncompleteTable { dataset: migration.dataset.clone(), missing_rows });
            }
            affected.push(migration);
            preview.seen.push(Seen::of(migration, self.action));
            *preview.phases.entry(migration.phase).or_default() += 1;
            match preview.policies.get_mut(&migration.policy) {
                Some(count) => *count += 1,
                None => drop(preview.policies.insert(migration.policy.clone(), 1)),
            }
            preview.bytes += migration.plan.as_ref().map_or(0, |plan| plan.bytes);
            if preview.datasets.len() < MAX_DATASETS {
                preview.datasets.push(migration.dataset.clone());
            }
        }
        preview.effect = next_step::effect(self.state, self.action, &affected);
        preview.refused = refused.into_values().collect();
        preview.refused.sort_by_key(|refusals| std::cmp::Reverse(refusals.count));
        preview
    }

    fn check(&mut self, record: &PolicyRecord, migration: &Migration) -> Result<(), Problem> {
        let (state, caller) = (self.state, self.caller);
        if self.action.action().is_some() {
            caller.rights_in(&record.policy.owner, self.action.permission(), self.action.as_str())?;
        }
        let plan = migration.plan_hash().unwrap_or_default();
        match (self.action, self.action.action()) {
            (BulkAction::Replay, _) if migration.phase != Phase::Quarantined => {
                let why = format!("it is not in quarantine but in phase {}", migration.phase);
                Err(Problem::new(Code::WrongPhase, "replay", why, "retry it, if it has stopped"))
            }
            (_, Some(action)) => state.allows(migration, Request::from(action)),
            (BulkAction::Approve, None) => {
                super::approvals::refusal(state, caller, (record, self.rules.of(record)?), migration)
                    .map_or(Ok(()), Err)
            }
            (_, None) => {
                super::actions::deciding_teams(caller, record, self.rules.of(record)?, migration, false)?;
                state.allows_rejection(migration, &plan)
            }
        }
    }
}

/// Puts a refusal with those of the same reason.
fn refuse(refused: &mut BTreeMap<(Code, String), Refusals>, problem: Problem, dataset: Option<&TableName>) {
    let problem = problem.shown();
    let refusals = refused.entry((problem.code, problem.why.clone())).or_insert_with(|| {
        // The problem stands for all tables of the group, so it names none.
        Refusals { count: 0, problem: Problem { dataset: None, ..problem }, datasets: Vec::new() }
    });
    refusals.count += 1;
    refusals.datasets.extend(dataset.cloned());
}

/// Does what a preview said, with what is still as it was then.
pub async fn carry_out(
    api: &Api,
    caller: &Caller,
    action: BulkAction,
    seen: &[Seen],
    reason: &str,
) -> Result<ActionAnswer, ApiError> {
    let mut whole = ActionAnswer::default();
    for part in seen.chunks(MAX_ITEMS) {
        let (seen, reason) = (part.to_vec(), reason.to_owned());
        whole.add(match action.action() {
            Some(action) => act_on(api, caller, ActionRequest { action, migrations: Vec::new(), seen, reason }).await?,
            None => {
                let approve = action == BulkAction::Approve;
                decide_on(
                    api,
                    caller,
                    DecisionRequest { approve, items: Vec::new(), versions: Vec::new(), seen, reason },
                )
                .await?
            }
        });
    }
    Ok(whole)
}
