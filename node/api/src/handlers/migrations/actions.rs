//! What people ask of migrations: actions, and decisions about plans.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::Json;
use futures::stream::{self, StreamExt};
use skein_decisions::commit::guest::empty_until;
use skein_ledger::access::{Permission, forbidden};
use skein_ledger::policies::PolicyRecord;
use skein_ledger::{Answer, Entry, Migration, Phase};
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, PolicyName};
use skein_model::problem::Problem;
use skein_node_runtime::fleet::view::source;
use skein_node_runtime::round::unchanged::unchanged_table;
use skein_policy::{Approval, Approver};
use skein_protocol::api::{
    ActionAnswer, ActionRequest, DecisionRequest, RefusedAction, Seen, SyncRequest, TableOutline, UnchangedTable,
};

use super::versions;
use crate::Api;
use crate::error::{ApiError, JsonResult};
use crate::report::outline;
use crate::request::auth::Caller;
use crate::request::deciders::{check_team, of_policy};
use crate::request::extract::{Call, JsonBody, reason};
use crate::request::visibility::{sort_out, visible_policy};

/// Most migrations in one action or decision: all are looked at in one step of the ledger.
pub const MAX_ITEMS: usize = 10_000;
/// Most versions in one decision. Each is an entry of the ledger.
const MAX_VERSIONS: usize = 1_000;
/// Well within a client's timeout.
const SEARCH_TIME: Duration = Duration::from_secs(20);

pub(crate) async fn act(
    Call(api, caller): Call,
    JsonBody(request): JsonBody<ActionRequest>,
) -> JsonResult<ActionAnswer> {
    act_on(&api, &caller, request).await.map(Json)
}

/// A migration that is asked for; its plan, where that is decided about; and how it was when somebody looked.
type Asked = (MigrationId, Hash256, Option<Seen>);

/// Does what is asked with migrations that the caller sees.
pub async fn act_on(api: &Api, caller: &Caller, request: ActionRequest) -> Result<ActionAnswer, ApiError> {
    let (migrations, refused) = operable(api, caller, request.migrations, request.seen, "the action").await?;
    let reason = reason(&request.reason)?;
    let entry = Entry::Requested { migrations: migrations.clone(), request: request.action.into(), reason };
    let mut answer = ActionAnswer { refused, ..ActionAnswer::default() };
    answer.add(propose(api, caller, entry, &migrations).await?);
    let (now, millis) = (api.core.now(), api.core.config.tombstone_millis);
    let empty_until = api.core.ledger.read(|state| {
        let acted_on = migrations.iter().filter_map(|id| state.migration(*id));
        acted_on.filter_map(|migration| empty_until(migration, now, millis)).max()
    });
    Ok(ActionAnswer { empty_until, ..answer })
}

pub(crate) async fn sync(
    Call(api, caller): Call,
    JsonBody(request): JsonBody<SyncRequest>,
) -> JsonResult<ActionAnswer> {
    sync_on(&api, &caller, request).await.map(Json)
}

/// Asks for a round of each table now.
///
/// # Errors
/// When the request names no migration or too many, or the ledger fails.
pub async fn sync_on(api: &Api, caller: &Caller, request: SyncRequest) -> Result<ActionAnswer, ApiError> {
    operate(api, caller, request.migrations, "the sync", |migrations| Entry::SyncRequested {
        migrations,
        only_settled: false,
    })
    .await
}

/// Those of the migrations that need neither a sync nor a quick verification. One that is not judged in time is not among them.
pub(crate) async fn unchanged(
    Call(api, caller): Call,
    JsonBody(request): JsonBody<SyncRequest>,
) -> JsonResult<Vec<UnchangedTable>> {
    let (migrations, _) = operable(&api, &caller, request.migrations, Vec::new(), "the search for changes").await?;
    let core = &*api.core;
    let judge = |id: MigrationId| async move {
        let source =
            core.ledger.read(|state| Some(state.record_of(state.migration(id)?)?.policy.source_connection.clone()))?;
        match core.budget.run_for_caller(&source, unchanged_table(core, id)).await {
            Ok(found) => found,
            Err(error) => {
                tracing::info!(migration = %id, problem = %error.into_problem(), "a table may have changed");
                None
            }
        }
    };
    let judged = stream::iter(migrations).map(judge).buffer_unordered(core.budget.size());
    let judged: Vec<_> = judged.take_until(tokio::time::sleep(SEARCH_TIME)).collect().await;
    Ok(Json(judged.into_iter().flatten().collect()))
}

pub(crate) async fn outlines(
    Call(api, caller): Call,
    JsonBody(request): JsonBody<SyncRequest>,
) -> JsonResult<Vec<TableOutline>> {
    let (migrations, _) = operable(&api, &caller, request.migrations, Vec::new(), "the outlines").await?;
    let mut outlines = Vec::new();
    for id in migrations {
        outlines.extend(outline(&api.core, id).await?);
    }
    Ok(Json(outlines))
}

/// Records `entry` for those of the migrations that the caller may operate.
pub(super) async fn operate(
    api: &Api,
    caller: &Caller,
    migrations: Vec<MigrationId>,
    what: &str,
    entry: impl FnOnce(Vec<MigrationId>) -> Entry,
) -> Result<ActionAnswer, ApiError> {
    let (migrations, refused) = operable(api, caller, migrations, Vec::new(), what).await?;
    let mut answer = ActionAnswer { refused, ..ActionAnswer::default() };
    answer.add(propose(api, caller, entry(migrations.clone()), &migrations).await?);
    Ok(answer)
}

/// Divides migrations into those that the caller may operate, and refusals of the others.
async fn operable(
    api: &Api,
    caller: &Caller,
    named: Vec<MigrationId>,
    looked_at: Vec<Seen>,
    what: &str,
) -> Result<(Vec<MigrationId>, Vec<RefusedAction>), ApiError> {
    let named = named.into_iter().map(|id| (id, Hash256::default(), None));
    let asked = named.chain(looked_at.into_iter().map(seen)).collect();
    let may = |record: &PolicyRecord, _: &Migration| {
        caller.rights_in(&record.policy.owner, Permission::Operate, what).map(drop)
    };
    let (asked, refused) = choose(api, caller, asked, may).await?;
    Ok((asked.iter().map(|(id, ..)| *id).collect(), refused))
}

pub(crate) async fn decide(
    Call(api, caller): Call,
    JsonBody(request): JsonBody<DecisionRequest>,
) -> JsonResult<ActionAnswer> {
    decide_on(&api, &caller, request).await.map(Json)
}

/// Approves or rejects the plans and versions that the caller may decide about.
pub async fn decide_on(api: &Api, caller: &Caller, mut request: DecisionRequest) -> Result<ActionAnswer, ApiError> {
    if request.versions.is_empty() {
        return decide_plans(api, caller, request).await;
    }
    if request.versions.len() > MAX_VERSIONS {
        let why = format!("it names {} versions", request.versions.len());
        return Err(ApiError::invalid("the request", why, format!("name at most {MAX_VERSIONS}")));
    }
    let reason = reason(&request.reason)?;
    source::read_current(&api.core).await?;
    // Versions come first, so that no plan starts without a mask that is approved together with it.
    let mut answer = ActionAnswer::default();
    for version in std::mem::take(&mut request.versions) {
        let decided = versions::decide(api, caller, version, request.approve, reason.clone()).await?;
        let pending = api
            .core
            .ledger
            .read(|state| of_policy(state, caller, visible_policy(state, &caller.rights, &decided.policy)?));
        if let Some(pending) = pending {
            answer.count_approvals(pending.given.len(), pending.wanted);
        }
        answer.versions.push(decided);
    }
    if !request.items.is_empty() || !request.seen.is_empty() {
        answer.add(decide_plans(api, caller, request).await?);
    }
    Ok(answer)
}

async fn decide_plans(api: &Api, caller: &Caller, request: DecisionRequest) -> Result<ActionAnswer, ApiError> {
    let named = request.items.into_iter().map(|item| (item.migration, item.plan, None));
    let asked = named.chain(request.seen.into_iter().map(seen)).collect();
    let mut rules = Rules::default();
    let mut deciding = BTreeMap::new();
    let may = |record: &PolicyRecord, migration: &Migration| {
        let rule = rules.of(record)?;
        deciding.insert(migration.id, deciding_teams(caller, record, rule, migration, request.approve)?);
        Ok(())
    };
    let (asked, refused) = choose(api, caller, asked, may).await?;
    let mut by_teams: BTreeMap<Vec<String>, Vec<Asked>> = BTreeMap::new();
    for one in asked {
        by_teams.entry(deciding.get(&one.0).cloned().unwrap_or_default()).or_default().push(one);
    }
    let reason = reason(&request.reason)?;
    let mut answer = ActionAnswer { refused, ..ActionAnswer::default() };
    for (teams, asked) in by_teams {
        let items = asked.iter().map(|(id, plan, _)| (*id, *plan)).collect();
        let reason = reason.clone();
        let entry = if request.approve {
            Entry::Approved { items, reason, teams }
        } else {
            Entry::Rejected { items, reason, teams }
        };
        let migrations: Vec<MigrationId> = asked.iter().map(|(id, ..)| *id).collect();
        answer.add(propose(api, caller, entry, &migrations).await?);
        api.core.ledger.read(|state| {
            for (id, plan, _) in &asked {
                if let Some(table) = state.migration(*id).filter(|table| table.phase == Phase::Approval)
                    && let Some(rule) = rules.0.get(&table.policy)
                {
                    answer.count_approvals(state.approvals_of(table, plan).count(), rule.count);
                }
            }
        });
    }
    Ok(answer)
}

fn seen(seen: Seen) -> Asked {
    (seen.migration, seen.plan.unwrap_or_default(), Some(seen))
}

/// Those that the caller sees and `may` do this with, and that are as somebody saw them; refusals of the others.
async fn choose(
    api: &Api,
    caller: &Caller,
    asked: Vec<Asked>,
    mut may: impl FnMut(&PolicyRecord, &Migration) -> Result<(), Problem>,
) -> Result<(Vec<Asked>, Vec<RefusedAction>), ApiError> {
    if asked.is_empty() || asked.len() > MAX_ITEMS {
        let why = format!("it names {} migrations", asked.len());
        return Err(ApiError::invalid("the request", why, format!("name 1 to {MAX_ITEMS}")));
    }
    if asked.iter().any(|(.., seen)| seen.is_some()) {
        // What has moved on is to be noticed, and another node may know of it already.
        source::read_current(&api.core).await?;
    }
    let check = |(.., seen): &Asked, record: &PolicyRecord, migration: &Migration| {
        seen.map_or(Ok(()), |seen| seen.check(migration))?;
        may(record, migration)
    };
    let (asked, refused) = api.core.ledger.read(|state| sort_out(state, &caller.rights, asked, |(id, ..)| *id, check));
    refused.iter().for_each(|one| crate::refusals::note(&one.problem));
    Ok((asked, refused))
}

/// What policies want of approvals: each document is read once, however many migrations it has.
#[derive(Default)]
pub(crate) struct Rules(BTreeMap<PolicyName, Approval>);

impl Rules {
    pub(crate) fn of(&mut self, record: &PolicyRecord) -> Result<Approval, Problem> {
        Ok(match self.0.get(&record.policy.name) {
            Some(rule) => *rule,
            None => *self.0.entry(record.policy.name.clone()).or_insert(record.readable_approval()?),
        })
    }
}

/// The teams for which the caller decides about a plan, as [`Entry::Approved`] names them.
///
/// # Errors
/// When the caller's rights allow the decision for no team.
pub(super) fn deciding_teams(
    caller: &Caller,
    record: &PolicyRecord,
    rule: Approval,
    migration: &Migration,
    approve: bool,
) -> Result<Vec<String>, Problem> {
    let what = if approve { "approval of a plan" } else { "rejection of a plan" };
    let owner = &record.policy.owner;
    let mut own = check_team(caller, owner, rule.by, what);
    if approve {
        // A plan of a version that gives the policy to another team also needs that team's approval.
        own = own.and_then(|()| check_team(caller, &record.version_of(migration).owner, rule.by, what));
    }
    let Some(review) = migration.open_review() else {
        return own.map(|()| Vec::new()).map_err(|problem| problem.of(&migration.dataset));
    };
    let mut teams = Vec::new();
    for (team, admits_any) in &review.awaited {
        let by = if *admits_any { Approver::Any } else { Approver::Owner };
        if check_team(caller, team, by, what).is_ok() && (team != owner || own.is_ok()) {
            teams.push(team.clone());
        }
    }
    if own.is_ok() && !review.awaited.contains_key(owner) {
        teams.push(owner.clone());
    }
    if teams.is_empty() {
        let next = format!("ask an approver of {}", Vec::from_iter(review.awaited.keys().cloned()).join(" and "));
        return Err(forbidden(what, &review.question, &next).of(&migration.dataset));
    }
    Ok(teams)
}

/// Records an entry that names `migrations`, and reports those that the ledger refuses. Without migrations, it records nothing.
pub(super) async fn propose(
    api: &Api,
    caller: &Caller,
    entry: Entry,
    migrations: &[MigrationId],
) -> Result<ActionAnswer, ApiError> {
    let Some(&first) = migrations.first() else { return Ok(ActionAnswer::default()) };
    let refused = match api.core.ledger.propose(entry, &caller.name).await?.1 {
        Answer::Partly(refused) => refused,
        // The ledger refuses a whole entry only when it names one migration.
        Answer::Refused(problem) => vec![(first, problem)],
        Answer::Applied | Answer::Unchanged | Answer::PolicyApplied { .. } => Vec::new(),
    };
    let refused: Vec<RefusedAction> = api.core.ledger.read(|state| {
        let explain = |(migration, problem): (MigrationId, Problem)| match state.migration(migration) {
            Some(table) => RefusedAction { migration, problem: table.explain(problem) },
            None => RefusedAction { migration, problem },
        };
        refused.into_iter().map(explain).collect()
    });
    refused.iter().for_each(|one| crate::refusals::note(&one.problem));
    let done = u32::try_from(migrations.len().saturating_sub(refused.len())).unwrap_or(u32::MAX);
    Ok(ActionAnswer { done, refused, ..ActionAnswer::default() })
}
