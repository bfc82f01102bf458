//! The node at a glance: status, health, metrics, documents about the API itself.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use futures::FutureExt;
use schemars::JsonSchema;
use serde::Deserialize;
use skein_decisions::fleet::outlook::Outlook;
use skein_ledger::access::Rights;
use skein_ledger::outage::{Outage, Resource};
use skein_ledger::tasks::Task;
use skein_ledger::{Migration, Phase, State as LedgerState};
use skein_model::ids::PolicyName;
use skein_model::problem::{Code, Problem};
use skein_model::shown;
use skein_node_runtime::core::Core;
use skein_node_runtime::fleet::certificates;
use skein_node_runtime::fleet::view::source;
use skein_node_runtime::metrics::prometheus::{self, Scrape};
use skein_protocol::api::{Condition, FleetBottleneck, FleetCause, FleetCauseKind, Status, WorkOutcome};
use skein_protocol::judgement::{ConditionGroups, Judge};
use skein_protocol::lake::LakeCounter;

use crate::Api;
use crate::error::{ApiError, JsonResult};
use crate::request::auth::Caller;
use crate::request::extract::{Call, Params};
use crate::request::visibility::{seen_policy, sees, sees_policy, visible_policies, visible_policy};

/// What a status is about.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct StatusQuery {
    /// A policy; by default all.
    #[serde(default)]
    policy: Option<PolicyName>,
}

fn check_policy(api: &Api, caller: &Caller, query: &StatusQuery) -> Result<(), ApiError> {
    if let Some(name) = &query.policy {
        api.core.ledger.read(|state| seen_policy(state, &caller.rights, name).map(drop))?;
    }
    Ok(())
}

pub(crate) async fn bottleneck(
    Call(api, caller): Call,
    Params(query): Params<StatusQuery>,
) -> JsonResult<FleetBottleneck> {
    check_policy(&api, &caller, &query)?;
    Ok(Json(bottleneck_of(&api.core, query.policy.as_ref(), &caller.rights).await))
}

/// The bottleneck of one policy, or of all that `rights` let one see.
pub async fn bottleneck_of(core: &Core, policy: Option<&PolicyName>, rights: &Rights) -> FleetBottleneck {
    source::bottleneck(core, |record| {
        sees_policy(rights, record) && policy.is_none_or(|name| *name == record.policy.name)
    })
    .await
}

pub(crate) async fn status(Call(api, caller): Call, Params(query): Params<StatusQuery>) -> JsonResult<Status> {
    check_policy(&api, &caller, &query)?;
    let status = status_of(&api.core, query.policy.as_ref(), &caller.rights);
    let next = api.core.ledger.read(|state| {
        let seen = visible_policies(state, &caller.rights);
        let asked = seen.filter(|record| query.policy.as_ref().is_none_or(|name| *name == record.policy.name));
        skein_protocol::next_step::of_policies(state, asked, api.core.now())
    });
    Ok(Json(Status { next, ..status }))
}

/// The node at a glance; of one policy's migrations, or of all that `rights` let one see.
pub fn status_of(core: &Core, policy: Option<&PolicyName>, rights: &Rights) -> Status {
    let up = core.monotonic().saturating_sub(core.started);
    let mut status = Status {
        node: core.node,
        version: core.config.version.clone(),
        up_millis: u64::try_from(up.as_millis()).unwrap_or(u64::MAX),
        slots: u32::try_from(core.config.slots).unwrap_or(u32::MAX),
        slots_busy: u32::try_from(core.metrics.stats().slots_busy).unwrap_or(u32::MAX),
        ..Status::default()
    };
    let mut causes = source::view(core).causes;
    if policy.is_some() {
        // It holds up no table.
        causes.retain(|cause| cause.kind != FleetCauseKind::NoSpareVoter);
    }
    // Missing documents come first, because other trouble may advise removing the node that has the last copies.
    let mut troubles = Vec::from_iter(missing_documents(core, policy, rights));
    troubles.extend(FleetCause::line(&causes));
    let (mut outlook, mut failing) = (Outlook::at(core.now()), Failing::default());
    core.ledger.read_at(|index, state| {
        status.applied_index = index;
        if core.config.scaling.is_some() {
            troubles.extend(state.pool().target.trouble.as_ref().map(|trouble| format!("scaling: {trouble}")));
        }
        for record in visible_policies(state, rights) {
            status.policies += 1;
            if policy.is_none_or(|name| *name == record.policy.name) {
                status.pending_versions += u32::from(record.pending().is_some());
                status.rejected_versions += u32::from(record.rejection().is_some());
                status.rejections.extend(skein_protocol::api::policy_rejection(state, record));
                if let Some(policy) = core.parsed_policy(record) {
                    status.accepted_losses.extend(policy.spec.accept.iter().map(ToString::to_string));
                }
            }
        }
        let mut lake = LakeCounter::default();
        let mut blocked = std::collections::BTreeMap::new();
        let judge = Judge::new(state, core.now());
        let mut groups = ConditionGroups::default();
        let mut outcome = WorkOutcome::Committed;
        let tables: Vec<&Migration> = match policy {
            None => state.migrations().values().filter(|one| sees(state, rights, one)).collect(),
            Some(name) => state.migrations_of_policy(name).collect(),
        };
        for migration in tables {
            status.syncing += u32::from(migration.awaits_purge());
            let judged = judge.table(migration);
            if judged.condition.needs_person() || !state.is_superseded(migration) {
                groups.add(&judged);
            }
            if state.is_superseded(migration) {
                continue;
            }
            outcome = outcome.min(judged.outcome());
            // Like a plan that needs an approval, a table behind a blocked policy has no foreseeable end.
            let is_blocked = migration.phase == Phase::Ready
                && *blocked.entry(&migration.policy).or_insert_with(|| state.blocker_of(&migration.policy).is_some());
            if !is_blocked {
                outlook.add(migration);
            }
            failing.add(state, migration);
            status.waiting_for_outages += u32::from(state.outage_of(migration).is_some());
            add(&mut status, migration);
            lake.add(state, migration);
        }
        status.conditions = groups.finish(&judge);
        conclude(&mut status, outcome);
        status.lake = Some(lake.total());
        let workers = state.active().filter(|member| !member.draining);
        status.ends_in_seconds = outlook.ends_in(workers.map(|member| member.seat.slots).fold(0, u32::saturating_add));
        let now = core.now();
        let planning = state.in_phase(Phase::Preparation).filter(|one| sees(state, rights, one));
        let asked = planning.filter(|one| policy.is_none_or(|name| *name == one.policy));
        let settled_at = asked.filter_map(|one| skein_protocol::course::settles_until(state, one, now)).max();
        status.ends_in_seconds = status.ends_in_seconds.max(settled_at.map(|at| (at - now).div_ceil(1_000)));
    });
    let stranded = status.tables_in(|condition| condition == Condition::NoQualifiedNode);
    if stranded > 0 {
        troubles.push(Condition::NoQualifiedNode.sentence(stranded));
    }
    troubles.extend(failing.told());
    if core.now() < core.actor_dying_until.load(std::sync::atomic::Ordering::Relaxed) {
        let trouble = "INTERNAL: a part of this node keeps crashing; search its log for \"died\", and report this bug";
        troubles.push(trouble.to_owned());
    }
    if !troubles.is_empty() {
        status.trouble = Some(core.ledger.read(|state| state.with_node_names(&troubles.join(". Also, "))));
    }
    status
}

fn missing_documents(core: &Core, policy: Option<&PolicyName>, rights: &Rights) -> Option<String> {
    core.ledger.read(|state| {
        let seen = state.migrations().values().filter(|one| sees(state, rights, one));
        let of_tables = state.documents_trouble(seen.filter(|one| policy.is_none_or(|name| *name == one.policy)));
        let of_audit = if policy.is_none() { state.audit_trouble(core.now()) } else { None };
        of_tables.into_iter().chain(of_audit).reduce(|first, second| format!("{first}. Also, {second}"))
    })
}

/// Work that failed and will be tried again.
#[derive(Default)]
struct Failing {
    /// How many migrations wait for each resource, and the outage that began first.
    outages: BTreeMap<Resource, (u32, Outage)>,
    /// How many batches failed with each code, and one of their problems.
    batches: BTreeMap<Code, (u32, Problem)>,
}

impl Failing {
    fn add(&mut self, state: &LedgerState, migration: &Migration) {
        if let Some(outage) = state.outage_of(migration) {
            let (count, first) =
                self.outages.entry(outage.cause.resource.clone()).or_insert_with(|| (0, outage.clone()));
            *count += 1;
            first.since = first.since.min(outage.since);
        } else if migration.step() == Phase::Execution {
            let waiting =
                migration.stages.iter().flatten().filter(|batch| batch.done.is_none() && batch.running.is_none());
            for problem in waiting.filter_map(|batch| batch.problem.as_deref()) {
                let (count, _) = self.batches.entry(problem.code).or_insert_with(|| (0, problem.clone()));
                *count += 1;
            }
        }
    }

    /// Every outage, or else the most frequent problem of batches, in a line.
    fn told(self) -> Option<String> {
        if !self.outages.is_empty() {
            let lines = self.outages.into_values().map(|(count, outage)| {
                let Problem { what, why, next, .. } = outage.problem();
                let tables = shown::counted_as(count.into(), "table waits", "tables wait");
                format!("{tables}: {what} ({why}). {next}")
            });
            return Some(lines.collect::<Vec<_>>().join(". "));
        }
        let (count, Problem { code, why, next, .. }) = self.batches.into_values().max_by_key(|(count, _)| *count)?;
        let batches = shown::counted_as(count.into(), "batch waits", "batches wait");
        Some(format!("{batches} for another try ({code}: {why}); {next}"))
    }
}

/// Fills in the outcome, given that of the tables.
fn conclude(status: &mut Status, mut outcome: WorkOutcome) {
    if status.pending_versions > 0 {
        outcome = outcome.min(WorkOutcome::Approval);
    } else if status.rejected_versions > 0 {
        outcome = outcome.min(WorkOutcome::Ended);
    }
    let is_at_rest = status.syncing == 0 && !status.phases.keys().any(|phase| phase.is_active());
    status.outcome = is_at_rest.then_some(outcome);
}

fn add(status: &mut Status, migration: &Migration) {
    *status.phases.entry(migration.phase).or_default() += 1;
    status.comparisons += u32::from(migration.compares);
    if migration.phase.is_abandoned() {
        return;
    }
    // Rounds and verifications have batches of their own, by which the totals would shrink.
    let totals = migration.totals_of(migration.first_stages());
    for batch in migration.first_stages().iter().flatten() {
        status.batches += 1;
        status.batches_done += u64::from(batch.done.is_some());
    }
    let has_open_sync = migration.following.as_ref().is_some_and(|one| one.syncs_answered < one.syncs_requested);
    status.cut_over += u32::from(migration.handover().is_some());
    status.retired += u32::from(migration.has_retired_source());
    status.windows.extend(migration.published_window().map(str::to_owned));
    status.rows_removed_from_tables += migration.removed_rows();
    // These count facts, which a more urgent condition must not hide.
    status.held += u32::from(migration.held() > 0);
    status.lacking_rows += u32::from(migration.lacks_rows());
    status.lacking_partitions += u32::from(migration.lost_partitions().is_some());
    let catches_up = matches!(migration.task(), Some(Task::Release | Task::CopyLate(_) | Task::Mask))
        || migration.mask_status == Some(skein_ledger::tasks::MaskStatus::Due) && !migration.is_handed_over();
    let is_syncing = has_open_sync && !migration.is_handed_over() || catches_up;
    status.syncing += u32::from(is_syncing && migration.phase == Phase::Committed);
    if let Some(plan) = migration.first_plan() {
        status.rows_planned += plan.rows.unwrap_or_default();
        status.uncounted += u32::from(plan.rows.is_none());
        status.bytes_planned += plan.bytes;
    }
    status.rows_in += totals.rows_in;
    status.rows_removed += totals.rows_removed;
    status.rows_out += totals.rows_out;
    status.bytes_out += totals.bytes_out;
}

/// The process lives.
pub(crate) async fn alive() -> &'static str {
    "alive\n"
}

/// The node can record facts and act. Single connections do not count, because nodes differ in them during a rolling restart.
pub(crate) async fn ready(State(api): State<Arc<Api>>) -> Result<&'static str, ApiError> {
    let stopped = api.core.ledger.stopped().now_or_never();
    let why = match stopped {
        Some(error) => error.to_string(),
        // The details can name paths, and this route needs no token.
        None if api.core.ledger.read(|state| api.core.host_obstacle(state).is_some()) => {
            "its host has a fault, which `skein fleet show` names".to_owned()
        }
        None if !source::has_quorum(&api.core) => {
            "it knows of no leader that a majority of the voters follows".to_owned()
        }
        // A node that waits for the upgrade of others is ready, or an orchestrator would never go on to them.
        None if !api.core.has_session() => "it has no session yet, or lost it".to_owned(),
        None => return Ok("ready\n"),
    };
    Err(Problem::new(Code::LedgerUnavailable, "the node", why, "look at the node's log").into())
}

pub(crate) async fn metrics(Call(api, caller): Call) -> Response {
    let core = &api.core;
    let load = *core.fleet.load.borrow();
    let causes = source::view(core).causes;
    let now = core.env.clock.wall_millis();
    let own =
        certificates::own(core).into_iter().map(|one| (one.kind.as_str(), one.not_after.saturating_sub(now) / 1_000));
    let mut scrape = Scrape {
        is_healthy: causes.is_empty(),
        signers: certificates::signers(core) as u64,
        certificate_warnings: causes.iter().filter(|cause| cause.kind == FleetCauseKind::Certificate).count() as u64,
        certificates: own.collect(),
        node: core.metrics.stats(),
        ledger: core.ledger.metrics().stats(),
        slots: core.config.slots as u64,
        leads: core.ledger.is_leader(),
        backlog_seconds: load.backlog_seconds,
        open_seconds: load.open_seconds,
        voters: core.ledger.raft_view().voters.len() as u64,
        quorum: source::has_quorum(core),
        age_millis: source::age_millis(core),
        demand: core.config.scaling.is_some().then(|| source::demand(core)),
        invariants_broken: core.broken.count(),
        ..Scrape::default()
    };
    core.ledger.read_at(|index, state| {
        scrape.applied_index = index;
        for (policy, as_of) in core.poll_times.oldest_by_policy(state) {
            let Some(record) = visible_policy(state, &caller.rights, &policy) else {
                continue;
            };
            let [seconds, behind, overdue] = scrape.lags.entry(policy).or_default();
            *seconds = core.now().saturating_sub(as_of) / 1_000;
            let followed = state.flagged(record).into_iter().filter(|migration| state.follows(migration));
            for following in followed.filter_map(|migration| migration.following.as_ref()) {
                *behind += u64::from(following.lag.behind);
                *overdue += u64::from(following.lag.overdue_since.is_some());
            }
        }
        scrape.policies = state.policies().len() as u64;
        scrape.messages_waiting = state.outbox().waiting().len() as u64;
        scrape.messages_dropped = state.outbox().dropped();
        scrape.nodes_active = state.active().count() as u64;
        scrape.phases = Phase::ALL.into_iter().map(|phase| (phase, state.count(phase) as u64)).collect();
    });
    ([(header::CONTENT_TYPE, prometheus::MEDIA_TYPE)], prometheus::render(&scrape)).into_response()
}

pub(crate) async fn policy_schema() -> Json<serde_json::Value> {
    Json(skein_policy::json_schema())
}
