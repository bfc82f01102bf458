//! Cut-overs: request one, see them, decide on one.

mod blockers;
pub(crate) mod scheduled;

use std::collections::{BTreeMap, BTreeSet};

use axum::Json;
use axum::extract::Path;
use futures::stream::{self, StreamExt};
use skein_decisions::cutover::blocker::{Blocker, BlockerKind, difference_of};
use skein_decisions::cutover::groups::split_group;
use skein_decisions::repositories::unread_repository;
use skein_ledger::access::Permission;
use skein_ledger::cutover::{Cutover, CutoverDecision, CutoverSettings, CutoverStep};
use skein_ledger::{Entry, Migration, State as LedgerState};
use skein_model::connection::Connection;
use skein_model::ids::{ConnectionName, MigrationId, TableName};
use skein_model::problem::{Code, Problem};
use skein_model::round::{EntryChange, EntryRequest};
use skein_model::source::with_window;
use skein_node_runtime::cutover::readiness::{self, Freshness, ServiceFacts};
use skein_node_runtime::fleet::view::source;
use skein_node_runtime::published::Published;
use skein_policy::{Policy, ReadinessKey};
use skein_protocol::api::{CutoverDecisionRequest, CutoverRequest, CutoverView, SlotView};
use skein_protocol::consumers::CodeGate;
use skein_protocol::next_step;
use skein_protocol::readiness::{ReadinessTable, commit_obstacle, rename_obstacle, source_obstacle};

use super::actions::MAX_ITEMS;
use super::{Api, ApiError, Caller};
use crate::error::JsonResult;
use crate::request::deciders::check_decision;
use crate::request::extract::{Call, JsonBody, reason};
use crate::request::visibility::visible_policy;
use blockers::{check_confirmation, check_request, skip_blocked};
use skein_node_runtime::core::recording;

pub(crate) async fn create(
    Call(api, caller): Call,
    JsonBody(asked): JsonBody<CutoverRequest>,
) -> JsonResult<CutoverView> {
    request(&api, &caller, asked).await.map(Json)
}

/// Requests a cut-over. A dry run only tells its steps, and what is in the way of each table.
///
/// # Errors
/// When the caller may not, the tables are not of one policy, or one of them cannot be handed over.
pub async fn request(api: &Api, caller: &Caller, asked: CutoverRequest) -> Result<CutoverView, ApiError> {
    let core = &api.core;
    let given = reason(&asked.reason)?;
    let mut preview = preview(api, caller, &asked).await?;
    let mut migrations: Vec<MigrationId> = preview.tables.iter().map(|table| table.migration).collect();
    migrations.sort_unstable();
    let mut code = core.ledger.read(|state| CodeGate::of(state, &preview.policy, &migrations, &asked.commits));
    code.unmoved_writers.append(&mut preview.unmoved_writers);
    let of_code = if asked.dry_run { code.obstacle(asked.ignore_writers) } else { code.refusal(asked.ignore_writers) };
    let split = core.ledger.read(|state| split_group(state, &preview.policy, &migrations));
    let mut problem = preview.tables.iter().find_map(|table| table.problem.clone()).or(split).or(of_code);
    let mut reason = code.noted(&given);
    preview.unmoved_writers = code.unmoved_writers;
    preview.scans = code.scans;
    preview.settings.checks_writers = !asked.ignore_writers;
    if let Some(refusal) = preview.window.as_deref().map(window_problem) {
        reason = format!("{reason} ({})", refusal.why).trim_start().to_owned();
        if asked.accepted_window == preview.window {
            preview.settings.accepted_window = preview.window.as_deref().map(CutoverSettings::window_hash);
        } else {
            problem = problem.or(Some(refusal));
        }
    }
    if asked.dry_run {
        let summary = if problem.is_some() { "it cannot begin" } else { "it can begin" };
        let summary = with_window(summary, preview.window.as_deref());
        return Ok(CutoverView { summary, problem, waits_for: None, ..preview });
    }
    problem.map_or(Ok(()), Err)?;
    let migrations = check_request(core, &mut preview, asked.skip_blocked).await?;
    let first = migrations.first().copied();
    recording::record(core, Entry::CutoverRequested { migrations, settings: preview.settings, reason }, &caller.name)
        .await?;
    let number = core.ledger.read(|state| Some(state.cutover_of(state.migration(first?)?)?.number));
    Ok(CutoverView { skipped: preview.skipped, ..one(api, caller, number.unwrap_or_default())? })
}

/// The cut-over of a request's tables, with the obstacle of each. Its readiness leaves out the skipped ones.
///
/// The catalog and the metastore are asked about every table only for a checklist, or to choose the tables that are left out.
/// Otherwise the first table stands for its connections, and the others are checked by their tasks.
async fn preview(api: &Api, caller: &Caller, asked: &CutoverRequest) -> Result<CutoverView, ApiError> {
    let core = &api.core;
    let migrations: Vec<MigrationId> = BTreeSet::from_iter(asked.migrations.iter().copied()).into_iter().collect();
    super::tasks::require_undisputed(api, caller, &migrations).await?;
    let probes_each = (asked.dry_run || asked.skip_blocked) && !asked.quick;
    let (mut preview, policy, renamed) = core.ledger.read(|state| {
        let found = |id: &MigrationId| super::named(state, &caller.rights, &id.to_string());
        let tables: Vec<&Migration> =
            migrations.iter().take(MAX_ITEMS + 1).map(found).collect::<Result<_, ApiError>>()?;
        let first = tables
            .first()
            .filter(|first| tables.len() <= MAX_ITEMS && tables.iter().all(|table| table.policy == first.policy));
        let Some(record) = first.and_then(|first| state.policies().get(&first.policy)) else {
            return Err(ApiError::invalid(
                "the cut-over",
                "it names no table, too many, or tables of several policies",
                format!("name 1 to {MAX_ITEMS} tables of one policy"),
            ));
        };
        caller.rights_in(&record.policy.owner, Permission::Operate, "the cut-over")?;
        let unreadable = || Problem::bug("the cut-over", "its policy does not read back");
        let policy = core.parsed_policy(record).ok_or_else(unreadable)?;
        let connection = &policy.spec.source.connection;
        let rules = policy.spec.cutover.clone().unwrap_or_default();
        core.config.rules_of(connection).check_cutover(connection, &rules)?;
        core.check_approval(&policy)?;
        let settings = CutoverSettings::of(&rules, policy.spec.approval);
        let cutover = Cutover::new(0, record.policy.name.clone(), migrations.clone(), settings, &caller.name);
        let mut preview = CutoverView::of(state, &cutover, 0);
        preview.slot = SlotView::of(state, &cutover, core.now());
        for table in &mut preview.tables {
            table.problem = state.migration(table.migration).and_then(|migration| obstacle(state, migration, asked));
        }
        let renamed = tables
            .into_iter()
            .filter(|_| settings.rename)
            .filter_map(|table| Some((table.id, (table.dataset.clone(), Published::of(table)?))))
            .take(if probes_each { MAX_ITEMS } else { 1 });
        Ok((preview, policy, renamed.collect::<BTreeMap<_, _>>()))
    })?;
    let mut tables = readiness::tables(core, migrations.clone()).await;
    let (facts, mut unswappable) = futures::future::join(
        service_facts(api, &policy, migrations, &tables, probes_each),
        check_renames(api, &policy.spec.source.connection, renamed),
    )
    .await;
    let mut ready = facts.judge(core, &policy, &tables, Freshness::Now).await;
    for table in preview.tables.iter_mut().filter(|table| table.problem.is_none()) {
        let of_source = source_obstacle(core.config.connections.get(&policy.spec.source.connection));
        let refused = of_source.or(facts.commits.get(&table.migration).and_then(commit_obstacle));
        let unmet =
            refused.or(ready.obstacle(table.migration, asked.ignore_writers)).map(|problem| problem.of(&table.dataset));
        table.problem = unmet.or(unswappable.remove(&table.migration));
    }
    if asked.skip_blocked {
        core.ledger.read(|state| skip_blocked(state, &mut preview));
    }
    if !preview.skipped.is_empty() {
        let remaining: BTreeSet<MigrationId> = preview.tables.iter().map(|table| table.migration).collect();
        tables.retain(|table| table.migration.is_some_and(|id| remaining.contains(&id)));
        ready = facts.judge(core, &policy, &tables, Freshness::Now).await;
    }
    if !probes_each {
        ready.items.retain(|item| item.key != ReadinessKey::Grants || item.is_required);
    }
    // Forms ask about these writers, and the history names them.
    if ready.lacks_scan_of_writers() {
        preview.unmoved_writers.push("any job that writes the old tables, because no scan has covered them".to_owned());
    }
    Ok(CutoverView { readiness: ready.items, ..preview })
}

async fn service_facts(
    api: &Api,
    policy: &Policy,
    migrations: Vec<MigrationId>,
    tables: &[ReadinessTable],
    probes_each: bool,
) -> ServiceFacts {
    let core = &api.core;
    let source = &policy.spec.source.connection;
    let commits = async {
        if probes_each || policy.spec.cutover_gates().contains(&ReadinessKey::Catalog) {
            readiness::commits(core, migrations, Freshness::Now).await
        } else {
            readiness::commits_by_first(core, &migrations, Freshness::Now).await
        }
    };
    // No task judges the items `grants` and `external`, which can refuse the request.
    let needs_entries = policy.spec.renames() || policy.spec.cutover_gates().contains(&ReadinessKey::Grants);
    let entries =
        readiness::entries(core, source, if probes_each || needs_entries { tables } else { &[] }, Freshness::Now);
    let (entries, views, commits) =
        futures::future::join3(entries, readiness::views(core, source, Freshness::Now), commits).await;
    ServiceFacts { entries, views, commits }
}

/// The ledger's obstacles to a table's cut-over. One that may be skipped is also spared where it would probably fail.
fn obstacle(state: &LedgerState, table: &Migration, asked: &CutoverRequest) -> Option<Problem> {
    let blocker =
        Blocker::of_table(state, table, None).filter(|one| asked.skip_blocked || one.kind != BlockerKind::Doubt);
    let refusal = blocker.map(|blocker| blocker.problem).or_else(|| difference_of(state, table));
    if refusal.is_some() || !asked.skip_blocked {
        return refusal;
    }
    let of_code = CodeGate::of(state, &table.policy, &[table.id], &asked.commits).obstacle(asked.ignore_writers);
    of_code.map(|problem| problem.of(&table.dataset))
}

/// Judges the code again when the writers are stopped, and returns the decision's reason for the history.
fn check_code(state: &LedgerState, cutover: &Cutover, asked: &CutoverDecisionRequest) -> Result<String, ApiError> {
    let given = reason(&asked.reason)?;
    if asked.decision != CutoverDecision::Confirm || cutover.step != CutoverStep::Stop {
        return Ok(given);
    }
    let code = CodeGate::of(state, &cutover.policy, &cutover.tables, &asked.commits);
    code.refusal(asked.ignore_writers || !cutover.settings.checks_writers).map_or(Ok(()), Err)?;
    Ok(code.noted(&given))
}

fn window_problem(window: &str) -> Problem {
    let why = format!(
        "the new tables have only the partitions in the window {window}, so jobs will no longer see the others"
    );
    let next = "`skein report TABLE` lists them as omitted. To copy them too, remove source.partitions from the policy. Or go on with \
                --window-only (`acceptedWindow` in the API)";
    Problem::new(Code::WrongPhase, "the cut-over", why, next)
}

/// Why tables cannot take their sources' names.
async fn check_renames(
    api: &Api,
    connection: &ConnectionName,
    tables: BTreeMap<MigrationId, (TableName, Published)>,
) -> BTreeMap<MigrationId, Problem> {
    let checks = tables.into_iter().map(|(id, (dataset, published))| async move {
        // Glue's entries do not show whether the target's connection can find a parked table.
        let connections = &api.core.config.connections;
        if let source @ Some(Connection::Glue(_)) = connections.get(connection)
            && let Some(problem) = rename_obstacle(source, connections.get(&published.connection))
        {
            return Some((id, problem.of(&dataset)));
        }
        let request = EntryRequest {
            connection: connection.clone(),
            dataset: dataset.clone(),
            target: published.name,
            uuid: published.uuid,
            change: EntryChange::CheckSwap,
        };
        let check = api.core.act(|plane| plane.change_entry(request));
        api.core.budget.run_for_caller(connection, check).await.err().map(|failure| (id, failure.problem.of(&dataset)))
    });
    stream::iter(checks).buffered(api.core.budget.size()).collect::<Vec<_>>().await.into_iter().flatten().collect()
}

/// Refuses a decision that the caller's rights or the cut-over's step do not allow. Approvers may also give it up.
pub(super) fn check(
    state: &LedgerState,
    caller: &Caller,
    cutover: &Cutover,
    decision: CutoverDecision,
) -> Result<(), Problem> {
    let what = format!("cut-over {}", cutover.number);
    let known = state.policies().get(&cutover.policy).and_then(|record| Some((record, record.approval().ok()?)));
    let (record, rule) = known.ok_or_else(|| Problem::bug(&what, "its policy does not read back"))?;
    let may_operate = caller.rights_in(&record.policy.owner, Permission::Operate, &what).map(drop);
    match decision {
        CutoverDecision::Approve => check_decision(caller, record, rule, &what),
        CutoverDecision::Abort if cutover.step == CutoverStep::Approval => {
            may_operate.or_else(|_| check_decision(caller, record, rule, &what))
        }
        CutoverDecision::Confirm | CutoverDecision::Abort => may_operate,
    }?;
    cutover.allows(state, decision, &caller.name)
}

fn view(api: &Api, state: &LedgerState, caller: &Caller, cutover: &Cutover) -> CutoverView {
    let all = [CutoverDecision::Approve, CutoverDecision::Confirm, CutoverDecision::Abort];
    let allowed = all
        .into_iter()
        .filter(|decision| !cutover.step.is_end() && check(state, caller, cutover, *decision).is_ok())
        .collect();
    let mut view = CutoverView { allowed, ..CutoverView::of(state, cutover, api.core.now()) };
    if cutover.waits_for() != view.waits_for {
        view.allowed.retain(|decision| *decision != CutoverDecision::Confirm);
    }
    view
}

fn is_seen(state: &LedgerState, caller: &Caller, cutover: &Cutover) -> bool {
    visible_policy(state, &caller.rights, &cutover.policy).is_some()
}

fn seen<'a>(state: &'a LedgerState, caller: &Caller, number: u64) -> Result<&'a Cutover, ApiError> {
    let found = state.cutovers().get(&number).filter(|cutover| is_seen(state, caller, cutover));
    found.ok_or_else(|| ApiError::not_found(format!("cut-over {number}"), "`skein cutovers` lists them"))
}

/// A cut-over's number from a path.
///
/// # Errors
/// When it is no number.
pub fn number(text: &str) -> Result<u64, ApiError> {
    text.parse().map_err(|_| ApiError::not_found(format!("cut-over {text}"), "`skein cutovers` lists them"))
}

/// One cut-over.
///
/// # Errors
/// When the caller sees none with this number.
pub fn one(api: &Api, caller: &Caller, number: u64) -> Result<CutoverView, ApiError> {
    api.core.ledger.read(|state| {
        let cutover = seen(state, caller, number)?;
        let next = next_step::of_cutover(state, cutover, api.core.now());
        Ok(CutoverView { next, ..view(api, state, caller, cutover) })
    })
}

/// The cut-overs that the caller sees: all open ones, then the hundred that were requested last.
#[must_use]
pub fn all(api: &Api, caller: &Caller) -> Vec<CutoverView> {
    api.core.ledger.read(|state| {
        let seen = state.cutovers().values().rev().filter(|cutover| is_seen(state, caller, cutover));
        let (ended, open): (Vec<_>, Vec<_>) = seen.partition(|cutover| cutover.step.is_end());
        open.into_iter().chain(ended.into_iter().take(100)).map(|cutover| view(api, state, caller, cutover)).collect()
    })
}

pub(crate) async fn list(Call(api, caller): Call) -> Json<Vec<CutoverView>> {
    Json(all(&api, &caller))
}

pub(crate) async fn show(Call(api, caller): Call, Path(name): Path<String>) -> JsonResult<CutoverView> {
    one(&api, &caller, number(&name)?).map(Json)
}

pub(crate) async fn decision(
    Call(api, caller): Call,
    Path(name): Path<String>,
    body: Result<JsonBody<CutoverDecisionRequest>, ApiError>,
) -> JsonResult<CutoverView> {
    decide(&api, &caller, number(&name)?, body?.0).await.map(Json)
}

/// Approves a cut-over, confirms its step, or gives it up.
///
/// # Errors
/// When the caller may not, or its step does not allow it.
pub async fn decide(
    api: &Api,
    caller: &Caller,
    number: u64,
    asked: CutoverDecisionRequest,
) -> Result<CutoverView, ApiError> {
    source::read_current(&api.core).await?;
    let (cutover, mut reason) = api.core.ledger.read(|state| {
        let cutover = seen(state, caller, number)?;
        check(state, caller, cutover, asked.decision)?;
        Ok::<_, ApiError>((cutover.clone(), check_code(state, cutover, &asked)?))
    })?;
    if asked.decision == CutoverDecision::Confirm && cutover.step == CutoverStep::Stop {
        reason = check_confirmation(&api.core, &cutover, &asked).await?;
    }
    let mut commits = BTreeMap::new();
    if asked.decision == CutoverDecision::Approve {
        // The scan may push other commits, which would end the approval at once.
        api.core.ledger.read(|state| unread_repository(state, &cutover.policy)).map_or(Ok(()), Err)?;
        let open = api.core.ledger.read(|state| state.reviewed_commits(&cutover.policy));
        commits.extend(open.into_iter().map(|(repository, pull)| (repository, pull.commit)));
        commits.retain(|_, commit| asked.commits.confirmed.contains(commit));
    }
    let migrations = cutover.tables;
    recording::record(
        &api.core,
        Entry::CutoverDecided { number, migrations, decision: asked.decision, reason, commits },
        &caller.name,
    )
    .await?;
    one(api, caller, number)
}
