//! The owner's entries up to validation: plans, batches, failures, differences.

use std::collections::BTreeSet;

use skein_model::data_plane::Class;
use skein_model::defects::{self, Defect};
use skein_model::hash::Hash256;
use skein_model::ids::{Attempt, BatchId, NodeId};
use skein_model::plan::{BatchTotals, KeptBatch};
use skein_model::problem::{Code, Problem, ProblemKind};

use super::{Applied, Stamp, close_batches, enter, next_run_keeping, pause, quarantine, wrong_phase};
use crate::entry::{Answer, Fence, PlanSummary, RulesApproval, Work};
use crate::migration::history::{ApprovalNeed, HistoryEvent};
use crate::migration::{BatchCounts, BatchState, Batches, Migration, Phase};
use crate::state::State;
use crate::tasks::Task;

pub(super) fn preparation_started(state: &mut State, stamp: Stamp<'_>, fences: &[Fence]) -> Answer {
    let mut refused = Vec::new();
    for fence in fences {
        match state.fenced(*fence) {
            Ok(migration) if migration.step() == Phase::Queued => {
                state.change(fence.migration, stamp, |migration| {
                    enter(migration, Phase::Preparation);
                    None
                });
            }
            Ok(migration) => refused.push((fence.migration, wrong_phase(migration, "preparation"))),
            Err(problem) => refused.push((fence.migration, problem)),
        }
    }
    if refused.is_empty() { Answer::Applied } else { Answer::Partly(refused) }
}

pub(super) fn planned(
    state: &mut State,
    stamp: Stamp<'_>,
    fence: Fence,
    plan: &PlanSummary,
    kept: &[KeptBatch],
) -> Applied {
    let migration = state.fenced_at(fence, Phase::Preparation, "plan")?;
    let of_version = state.policies.get(&migration.policy).and_then(|record| record.approvals.last()).cloned();
    state.change(fence.migration, stamp, |migration| {
        migration.stages = plan.batches.iter().copied().map(Batches::new).collect();
        if !plan.is_inference {
            migration.inferred = Vec::new();
            keep_batches(migration, plan.hash, kept);
        }
        let kept_batches = kept.len().max(migration.batch_counts().0 as usize);
        // The approval of a version answers for its rules, but not for a change of the source.
        if let Some(rules) = plan.rules.as_ref().filter(|rules| rules.are_new && !migration.is_proposed)
            && migration.revised_in.take().is_some()
            && rules.question.is_none()
            && let Some(given) = of_version
        {
            migration.approved = Some(Box::new((plan.hash, given.actor, given.at_millis)));
            migration.approved_rules = Some(Box::new(rules.key));
        }
        let approves = |hash: Hash256| hash == plan.hash || defects::is(Defect::ApprovalCarriesOver);
        let (required, approved) = match &plan.rules {
            _ if migration.is_proposed && !plan.is_inference => (true, false),
            None => (migration.approval_required, migration.approved.as_ref().is_some_and(|given| approves(given.0))),
            Some(rules) => (
                rules.question.is_some() || rules.are_new && migration.approval_required,
                migration.approved_rules.as_deref() == Some(&rules.key),
            ),
        };
        let planned =
            |approval, question| Some(HistoryEvent::Planned { plan: plan.hash, kept_batches, approval, question });
        migration.plan = Some(Box::new(plan.clone()));
        if required && !approved && !defects::is(Defect::ApprovalForgotten) {
            migration.phase = Phase::Approval;
            let question = plan.rules.as_ref().and_then(|rules| rules.question.clone());
            return planned(ApprovalNeed::Awaited, question);
        }
        begin(migration);
        let approval = match (required, &plan.rules) {
            (true, None) => ApprovalNeed::SamePlan,
            (true, Some(_)) => ApprovalNeed::SameRules,
            (false, _) => ApprovalNeed::NotRequired,
        };
        planned(approval, None)
    });
    Ok(Answer::Applied)
}

/// Marks the batches of a new `plan` that the earlier run has finished: all of them if it continues with the same plan, and
/// otherwise those that the planner has `kept`.
fn keep_batches(migration: &mut Migration, plan: Hash256, kept: &[KeptBatch]) {
    let Some(earlier) = &mut migration.earlier else { return };
    let stages = std::mem::take(&mut earlier.stages);
    if earlier.plan == plan {
        for (stage, results) in migration.stages.iter_mut().zip(stages) {
            for (number, done) in results.into_iter().enumerate() {
                stage.update(number, |batch| batch.done = done);
            }
        }
    }
    let results: BTreeSet<Hash256> = earlier.results.drain(..).flatten().map(|(hash, _)| hash).collect();
    for (number, result, totals) in kept.iter().filter(|(_, result, _)| results.contains(result)) {
        if let Some(stage) = migration.stages.last_mut().filter(|stage| *number < stage.counts().all) {
            stage.update(*number as usize, |batch| batch.done = Some((*result, *totals)));
        }
    }
}

pub(super) fn approval_asked(state: &mut State, stamp: Stamp<'_>, fence: Fence, approval: &RulesApproval) -> Applied {
    let migration = state.fenced(fence)?;
    let is_approved = migration.approved_rules.as_deref() == Some(&approval.key);
    if migration.step() != Phase::Validation || is_approved {
        return Err(wrong_phase(migration, "request for an approval"));
    }
    state.change(fence.migration, stamp, |migration| {
        let plan = migration.plan.as_mut()?;
        plan.rules = Some(Box::new(approval.clone()));
        migration.phase = Phase::Approval;
        let question = approval.question.clone();
        Some(HistoryEvent::Planned { plan: plan.hash, kept_batches: 0, approval: ApprovalNeed::Awaited, question })
    });
    Ok(Answer::Applied)
}

pub(super) fn replanned(
    state: &mut State,
    stamp: Stamp<'_>,
    fence: Fence,
    batch: Option<(BatchId, Attempt)>,
    why: &str,
) -> Applied {
    let migration = state.fenced(fence)?;
    let tolerates = migration.plan.as_ref().is_some_and(|plan| plan.rules.is_some());
    let fits = match (batch, migration.step()) {
        (Some((id, attempt)), _) => migration.is_running(id, attempt),
        (None, step) => step == Phase::Validation || step == Phase::Commit && migration.may_give_up_intent(),
    };
    if !tolerates || !fits {
        return Err(wrong_phase(migration, "new plan"));
    }
    state.change(fence.migration, stamp, |migration| {
        next_run_keeping(migration);
        Some(HistoryEvent::Replanned { why: why.to_owned() })
    });
    Ok(Answer::Applied)
}

pub(super) fn postponed(state: &mut State, stamp: Stamp<'_>, fence: Fence, until: u64, why: &str) -> Applied {
    state.fenced_at(fence, Phase::Preparation, "postponement")?;
    state.change(fence.migration, stamp, |migration| {
        migration.outage = None;
        let is_first = std::mem::replace(&mut migration.work.not_before, until) == 0;
        is_first.then(|| HistoryEvent::Postponed { why: why.to_owned() })
    });
    Ok(Answer::Applied)
}

/// An approved plan: to the batches, or, when it has none, straight to validation.
pub(super) fn begin(migration: &mut Migration) {
    if migration.open_stage().is_some() {
        migration.set_step(Phase::Ready);
    } else {
        enter(migration, Phase::Validation);
    }
}

pub(super) fn refused(
    state: &mut State,
    stamp: Stamp<'_>,
    fence: Fence,
    refusal: Hash256,
    problem: &Problem,
) -> Applied {
    state.fenced_at(fence, Phase::Preparation, "refusal")?;
    state.change(fence.migration, stamp, |migration| {
        migration.refusal = Some(refusal);
        quarantine(migration, problem.clone());
        Some(HistoryEvent::Refused { code: problem.code })
    });
    Ok(Answer::Applied)
}

pub(super) fn batch_started(
    state: &mut State,
    stamp: Stamp<'_>,
    fence: Fence,
    (id, attempt): (BatchId, Attempt),
    runner: NodeId,
) -> Applied {
    let migration = state.fenced(fence)?;
    if !matches!(migration.step(), Phase::Ready | Phase::Execution) {
        return Err(wrong_phase(migration, "batch start"));
    }
    let batch = migration.batch(id).ok_or_else(|| no_batch(migration, id))?;
    let open = migration.open_stage() == Some(id.stage.0 as usize);
    if attempt != migration.next_attempt || batch.running.is_some() || batch.done.is_some() || !open {
        return Err(stale_attempt(migration, id, attempt));
    }
    state.change(fence.migration, stamp, |migration| {
        if !defects::is(Defect::AttemptNumberReused) {
            migration.next_attempt = migration.next_attempt.next();
        }
        let first = migration.step() == Phase::Ready;
        migration.set_step(Phase::Execution);
        migration.update_batch(id, |batch| {
            batch.running = Some(attempt);
            batch.runner = Some(runner);
            batch.started_at = stamp.at_millis;
        });
        first.then_some(HistoryEvent::ExecutionBegan)
    });
    Ok(Answer::Applied)
}

pub(super) fn batch_returned(
    state: &mut State,
    stamp: Stamp<'_>,
    fence: Fence,
    id: BatchId,
    attempt: Attempt,
) -> Applied {
    require_running(state.fenced(fence)?, id, attempt)?;
    state.change(fence.migration, stamp, |migration| {
        migration.update_batch(id, BatchState::close);
        // It may have begun to write all the same.
        migration.uncollected = true;
        None
    });
    Ok(Answer::Applied)
}

pub(super) fn batch_done(
    state: &mut State,
    stamp: Stamp<'_>,
    fence: Fence,
    id: BatchId,
    attempt: Attempt,
    done: (Hash256, BatchTotals),
) -> Applied {
    let migration = state.fenced_at(fence, Phase::Execution, "batch end")?;
    let of_another = migration.batch(id).is_some() && defects::is(Defect::StaleBatchEnd);
    if !migration.is_running(id, attempt) && !of_another {
        return Err(stale_attempt(migration, id, attempt));
    }
    state.change(fence.migration, stamp, |migration| {
        migration.update_batches(|counts| counts.with_deaths > 0, |batch| batch.deaths.clear());
        migration.update_batch(id, |batch| {
            batch.running = None;
            batch.done = Some(done);
            batch.ended_at = stamp.at_millis;
            batch.problem = None;
        });
        // A batch that began before an outage, or that is small enough for a full disk, does not end it for the others.
        if migration.outage.is_some() && BatchCounts::of_stages(&migration.stages).with_problem == 0 {
            migration.outage = None;
        }
        if migration.open_stage().is_some() {
            return None;
        }
        if let Some(checking) = &mut migration.checking {
            checking.is_open = false;
            enter(migration, Phase::Validation);
            return None;
        }
        migration.executed_at = stamp.at_millis;
        enter(migration, Phase::Validation);
        Some(HistoryEvent::BatchesDone { batches: migration.batch_counts().1 })
    });
    Ok(Answer::Applied)
}

pub(super) fn batch_failed(
    state: &mut State,
    stamp: Stamp<'_>,
    fence: Fence,
    (id, attempt): (BatchId, Attempt),
    problem: &Problem,
    class: Class,
    retry_at: u64,
) -> Applied {
    require_running(state.fenced(fence)?, id, attempt)?;
    state.change(fence.migration, stamp, |migration| {
        migration.uncollected = true;
        migration.outage = None;
        let attempts = match migration.attempts {
            _ if defects::is(Defect::QuarantineTooEarly) => 1,
            attempts => attempts + u32::from(defects::is(Defect::OneAttemptMore)),
        };
        let failures = migration.update_batch(id, |batch| {
            batch.close();
            batch.failures += u32::from(!defects::is(Defect::RetryWithoutCounting));
            batch.not_before = retry_at;
            batch.ended_at = stamp.at_millis;
            batch.problem = Some(Box::new(problem.clone()));
            batch.failures
        });
        if problem.code == Code::SourceChanged || problem.kind() == Some(ProblemKind::CredentialsRefused) {
            pause(migration, problem.clone());
            return Some(HistoryEvent::Paused { code: problem.code, why: None });
        }
        Some(match class {
            Class::Permanent => {
                quarantine(migration, problem.clone());
                HistoryEvent::BatchFailed { batch: id, code: problem.code }
            }
            Class::Transient if failures >= attempts => {
                quarantine(migration, exhausted(stamp, problem, &format!("batch {id}"), failures));
                HistoryEvent::BatchExhausted { batch: id, code: problem.code, failures }
            }
            Class::Transient => HistoryEvent::BatchRetried { batch: id, code: problem.code, failures, attempts },
        })
    });
    Ok(Answer::Applied)
}

pub(super) fn work_failed(
    state: &mut State,
    stamp: Stamp<'_>,
    fence: Fence,
    work: Work,
    problem: &Problem,
    class: Class,
    retry_at: u64,
) -> Applied {
    let migration = state.fenced(fence)?;
    if migration.current_work() != Some(work) {
        return Err(wrong_phase(migration, "failure"));
    }
    state.change(fence.migration, stamp, |migration| {
        migration.uncollected = true;
        migration.outage = None;
        migration.work.failures += 1;
        migration.work.not_before = retry_at;
        migration.work.attempt = migration.next_attempt;
        migration.next_attempt = migration.next_attempt.next();
        if problem.kind() == Some(ProblemKind::CredentialsRefused) {
            pause(migration, problem.clone());
            return Some(HistoryEvent::Paused { code: problem.code, why: None });
        }
        let (failures, attempts) = (migration.work.failures, migration.attempts);
        if class == Class::Transient && failures < attempts {
            let says_why =
                stamp.format >= skein_wire::Format::COMPLETE_RECORD && migration.task() == Some(&Task::HandOver);
            let why = says_why.then(|| problem.why.clone());
            return Some(HistoryEvent::WorkRetried {
                phase: migration.phase,
                code: problem.code,
                failures,
                attempts,
                why,
            });
        }
        let phase = migration.step();
        let problem = match class {
            Class::Permanent => problem.clone(),
            Class::Transient => exhausted(stamp, problem, phase.as_str(), failures),
        };
        // With an open intent the table may become visible at any time: a run like that can wait, but not end.
        if migration.intent.is_some() && !defects::is(Defect::UnknownAsFailure) {
            pause(migration, problem);
            Some(HistoryEvent::WorkPaused { phase })
        } else {
            quarantine(migration, problem);
            Some(HistoryEvent::WorkQuarantined { phase })
        }
    });
    Ok(Answer::Applied)
}

pub(super) fn differs(
    state: &mut State,
    stamp: Stamp<'_>,
    fence: Fence,
    batch: Option<(BatchId, Attempt)>,
    problem: &Problem,
    evidence: Option<Hash256>,
) -> Applied {
    let migration = state.fenced(fence)?;
    match batch {
        Some((id, attempt)) => require_running(migration, id, attempt)?,
        None if migration.step() == Phase::Preparation && migration.round().is_some() => {}
        None if !matches!(migration.step(), Phase::Validation | Phase::Commit) => {
            return Err(wrong_phase(migration, "difference"));
        }
        None => {}
    }
    state.change(fence.migration, stamp, |migration| {
        migration.difference = evidence;
        migration.uncollected = true;
        if let Some((id, _)) = batch {
            migration.update_batch(id, |batch| {
                batch.problem = Some(Box::new(problem.clone()));
                batch.ended_at = stamp.at_millis;
            });
        }
        close_batches(migration);
        pause(migration, problem.clone());
        Some(HistoryEvent::paused_by(problem))
    });
    Ok(Answer::Applied)
}

fn exhausted(stamp: Stamp<'_>, last: &Problem, what: &str, failures: u32) -> Problem {
    // Nodes of earlier releases must fold the same text.
    let advice = match stamp.format < skein_wire::Format::PROGRAMME {
        true => &last.next,
        false => last.advice_without_retry(),
    };
    let problem = Problem::new(
        Code::AttemptsExhausted,
        what,
        format!("it failed {failures} times, the last time with {}: {}", last.code, last.why),
        format!("{advice}; then retry the migration"),
    );
    stamp.with_kind(problem, ProblemKind::Exhausted { last: last.code })
}

fn no_batch(migration: &Migration, id: BatchId) -> Problem {
    Problem::new(Code::Stale, format!("batch {id}"), "the present plan has no such batch", "nothing")
        .of(&migration.dataset)
}

pub(super) fn stale_attempt(migration: &Migration, id: BatchId, attempt: Attempt) -> Problem {
    Problem::new(
        Code::Stale,
        format!("attempt {attempt} of batch {id}"),
        "this attempt is not the open one",
        "nothing: the present owner goes on",
    )
    .of(&migration.dataset)
}

fn require_running(migration: &Migration, id: BatchId, attempt: Attempt) -> Result<(), Problem> {
    if migration.is_running(id, attempt) { Ok(()) } else { Err(stale_attempt(migration, id, attempt)) }
}
