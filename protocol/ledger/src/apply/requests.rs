//! What people ask for: approvals, rejections, pause, resume, cancel, retry, rollback.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::defects::{self, Defect};
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, PolicyName};
use skein_model::problem::{Code, Problem};
use skein_policy::Approval;
use skein_wire::Format;

use super::{
    Stamp, each, end_unpublished, enter, next_run_afresh, next_run_keeping, pause, progress, protection, rounds, tasks,
    unknown, versions,
};
use crate::access::Approval as Given;
use crate::entry::{Answer, Request};
use crate::migration::history::{HistoryEvent, RequestOutcome, with_reason};
use crate::migration::{Migration, Phase, WithdrawReason};
use crate::state::{Claim, State};
use crate::tasks::Task;

pub(super) fn approved(
    state: &mut State,
    stamp: Stamp<'_>,
    items: &[(MigrationId, Hash256)],
    reason: &str,
    teams: &[String],
) -> Answer {
    // Thousands of plans of one policy may be approved at once: what it wants is read once.
    let mut rules: BTreeMap<PolicyName, Approval> = BTreeMap::new();
    let answer = each(state, items, |state, (id, hash)| {
        let migration = state.existing(*id)?;
        let record = state.policies.get(&migration.policy).ok_or_else(|| unknown(*id))?;
        let rule = match rules.get(&migration.policy) {
            Some(rule) => *rule,
            None => {
                let rule = record.readable_approval().map_err(|problem| problem.of(&migration.dataset))?;
                rules.insert(migration.policy.clone(), rule);
                rule
            }
        };
        let is_own = state.allows_approval_for(migration, hash, rule, stamp.actor, teams)?;
        protection::approve(state, stamp, *id, teams);
        if !is_own {
            protection::settle(state, stamp, *id);
            let wanted = if state.existing(*id)?.phase == Phase::Approval { 2 } else { 1 };
            state.tell(*id, stamp, HistoryEvent::Approved { plan: *hash, given: 1, wanted, reason: reason.to_owned() });
            return Ok(());
        }
        let migration = state.existing(*id)?;
        let policy = migration.policy.clone();
        let is_proposed = migration.is_proposed;
        let has_new_rules =
            migration.plan.as_ref().and_then(|plan| plan.rules.as_ref()).is_none_or(|rules| rules.are_new);
        let given = state.access.approvals.entry(*id).or_default();
        given.retain(|approval| approval.plan == *hash);
        given.push(Given { plan: *hash, actor: stamp.actor.to_owned(), at_millis: stamp.at_millis });
        let approvals = given.clone();
        let given = approvals.len();
        let wanted = usize::from(rule.count);
        if is_proposed {
            versions::count_approval(state, stamp, &policy, &approvals);
        } else if given >= wanted && has_new_rules {
            versions::plan_approved(state, stamp, &policy, &approvals);
        }
        if given >= wanted {
            state.access.approvals.remove(id);
        }
        state.change(*id, stamp, |migration| {
            if given >= wanted {
                migration.approved = Some(Box::new((*hash, stamp.actor.to_owned(), stamp.at_millis)));
                let rules = migration.plan.as_ref().and_then(|plan| plan.rules.as_ref());
                migration.approved_rules = rules.map(|rules| Box::new(rules.key));
                migration.has_answer =
                    stamp.format >= Format::LAPSING_ANSWERS && rules.is_some_and(|rules| rules.question.is_some());
                if let Some(removal) = rules.and_then(|rules| rules.removal.clone()) {
                    migration.approved_removal = Some(Box::new(removal));
                }
                if is_proposed {
                    migration.revised_in = None;
                }
                progress::begin(migration);
            }
            Some(HistoryEvent::Approved { plan: *hash, given, wanted, reason: reason.to_owned() })
        });
        protection::settle(state, stamp, *id);
        Ok(())
    });
    // Only now, so that one rule judges all plans of the entry.
    for (policy, rule) in &rules {
        if !state.policies[policy].is_deferred() {
            versions::enact_if_approved(state, stamp, policy, rule.count);
        }
    }
    answer
}

/// Rejecting a proposed round rejects its version, which would otherwise reach the table later. So does rejecting the last of
/// the proposed first copies.
pub(super) fn rejected(
    state: &mut State,
    stamp: Stamp<'_>,
    items: &[(MigrationId, Hash256)],
    reason: &str,
    teams: &[String],
) -> Answer {
    let mut with_rounds = BTreeSet::new();
    let mut with_first_copies = BTreeSet::new();
    let answer = each(state, items, |state, (id, hash)| {
        state.allows_rejection(state.existing(*id)?, hash)?;
        protection::reject(state, stamp, *id, teams);
        let migration = state.existing(*id)?;
        if migration.is_proposed && migration.is_published() {
            with_rounds.insert(migration.policy.clone());
            return Ok(());
        }
        if migration.is_proposed {
            with_first_copies.insert(migration.policy.clone());
        }
        state.access.approvals.remove(id);
        state.change(*id, stamp, |migration| {
            let event = HistoryEvent::Rejected { plan: *hash, reason: reason.to_owned() };
            if migration.is_published() {
                let next = "change the source or the policy, then retry; the published table stays as it is";
                pause(migration, Problem::new(Code::ByRequest, "the round", event.sentence(), next));
            } else {
                end_unpublished(migration, Phase::Cancelled);
            }
            migration.revised_in = None;
            Some(event)
        });
        Ok(())
    });
    with_first_copies.retain(|policy| !versions::has_open_proposals(state, policy));
    for policy in with_rounds.union(&with_first_copies) {
        versions::reject(state, stamp, policy, reason);
    }
    answer
}

pub(super) fn requested(
    state: &mut State,
    stamp: Stamp<'_>,
    migrations: &[MigrationId],
    request: Request,
    reason: &str,
) -> Answer {
    each(state, migrations, |state, id| {
        let migration = state.existing(*id)?;
        state.allows(migration, request)?;
        // A table that starts again may have been created under an earlier version.
        let starts_again =
            request == Request::Retry && !migration.is_published() && stamp.format >= Format::POLICY_VERSIONS;
        let is_required = state.policies.get(&migration.policy).is_some_and(|record| record.policy.approval_required);
        let is_revised = rounds::may_propose(state, migration);
        if request == Request::Retry && !state.shares_target(migration) {
            let key = Claim::of(&migration.target_connection, &migration.target);
            state.claims.insert(key, *id);
        }
        state.change(*id, stamp, |migration| {
            if starts_again {
                migration.approval_required |= is_required;
                migration.is_proposed |= is_revised;
            }
            let outcome = match request {
                Request::Pause => {
                    let problem = Problem::new(
                        Code::ByRequest,
                        "pause",
                        with_reason("a person asked for it", reason),
                        "resume it",
                    );
                    pause(migration, problem);
                    RequestOutcome::Paused
                }
                Request::Resume if migration.phase == Phase::Committed || is_held_back(migration) => {
                    if migration.phase == Phase::Paused {
                        rounds::discard(migration);
                    }
                    rounds::begin_task(migration, stamp, Task::Release);
                    RequestOutcome::HeldReleased
                }
                Request::Resume if migration.is_purge_blocked() => {
                    migration.problem = None;
                    RequestOutcome::Resumed
                }
                // The usual answer to a round's question is to correct the source, so its plan is not offered again.
                Request::Resume
                    if migration.is_published()
                        && migration.from == Some(Phase::Approval)
                        && stamp.format >= Format::DEFERRED_VERSIONS =>
                {
                    rounds::discard(migration);
                    RequestOutcome::RoundRetried
                }
                Request::Resume => resume(migration),
                Request::Cancel => cancel(migration),
                Request::Retry if stamp.format >= Format::CONTINUED_RUNS && migration.can_continue() => {
                    next_run_keeping(migration);
                    RequestOutcome::Retried
                }
                Request::Retry if migration.is_published() => {
                    rounds::discard(migration);
                    RequestOutcome::RoundRetried
                }
                Request::Retry
                    if stamp.format >= Format::KEPT_BATCHES
                        && is_paused_by_source(migration)
                        && !migration.compares =>
                {
                    next_run_keeping(migration);
                    RequestOutcome::Retried
                }
                Request::Retry => {
                    next_run_afresh(migration, stamp.format);
                    RequestOutcome::Retried
                }
                Request::Rollback => {
                    withdraw(migration, WithdrawReason::Rollback);
                    RequestOutcome::RollbackBegan
                }
            };
            (!defects::is(Defect::HistoryWithoutRequests))
                .then(|| HistoryEvent::Requested { outcome, reason: reason.to_owned() })
        });
        rounds::open_if_requested(state, stamp, *id);
        Ok(())
    })
}

pub(super) fn sync_requested(
    state: &mut State,
    stamp: Stamp<'_>,
    migrations: &[MigrationId],
    only_settled: bool,
) -> Answer {
    each(state, migrations, |state, id| {
        state.allows_sync(state.existing(*id)?)?;
        versions::deferred::repeat_sync_after_approval(state, *id);
        state.change(*id, stamp, |migration| {
            if only_settled {
                rounds::request_settled_sync(migration, stamp);
            } else {
                rounds::request_sync(migration, stamp);
            }
            None
        });
        rounds::open_if_requested(state, stamp, *id);
        Ok(())
    })
}

fn is_paused_by_source(migration: &Migration) -> bool {
    migration.phase == Phase::Paused && migration.has_problem(Code::SourceChanged)
}

/// Whether its held partitions keep it from following. Only nodes of format 8 pause a table for that.
fn is_held_back(migration: &Migration) -> bool {
    migration.phase == Phase::Paused && migration.has_problem(Code::Lagging)
}

pub(super) fn resume(migration: &mut Migration) -> RequestOutcome {
    let from = migration.from.take().unwrap_or(Phase::Queued);
    // A pause may have lasted for weeks, or served to restore a file.
    migration.end_checking();
    migration.problem = None;
    // A round that was found to differ after its intent must not be sent, so its commit needs to know.
    migration.difference = migration.difference.filter(|_| from == Phase::Commit && migration.round().is_some());
    match from {
        Phase::Preparation => migration.set_step(Phase::Queued),
        Phase::Validation | Phase::Commit | Phase::RollingBack => enter(migration, from),
        other => migration.set_step(other),
    }
    migration.update_batches(|_| true, |batch| batch.not_before = 0);
    RequestOutcome::Resumed
}

fn cancel(migration: &mut Migration) -> RequestOutcome {
    if migration.is_published() {
        if migration.open_task().is_some() || migration.phase != Phase::Committed {
            rounds::discard(migration);
        }
        tasks::give_up(migration, "it was cancelled");
        migration.following.iter_mut().for_each(|following| following.syncs_answered = following.syncs_requested);
        RequestOutcome::RoundCancelled
    } else if migration.intent.is_some() && !defects::is(Defect::CancelLeavesTable) {
        withdraw(migration, WithdrawReason::Cancel);
        RequestOutcome::CancelledAfterIntent
    } else {
        end_unpublished(migration, Phase::Cancelled);
        RequestOutcome::Cancelled
    }
}

fn withdraw(migration: &mut Migration, reason: WithdrawReason) {
    // A round with an intent stays: its commit may have been applied, and it goes on if the rollback is refused.
    if migration.round().is_some() && migration.intent.is_none() {
        rounds::discard(migration);
    }
    tasks::give_up(migration, "the table was rolled back");
    migration.withdrawing = Some(reason);
    migration.from = None;
    migration.problem = None;
    migration.tombstone = None;
    if defects::is(Defect::RollbackWithoutWithdrawal) {
        migration.phase = Phase::RolledBack;
        return;
    }
    enter(migration, Phase::RollingBack);
}
