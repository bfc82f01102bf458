//! Decides what keeps a cut-over from finishing. Its request, its confirmation, its driver and all that show it ask here.

use std::collections::BTreeSet;

use skein_ledger::consumers::{MOVE_FOLLOWED_CODE, NAMED_PLACES, ScannedRepository, UseStanding, writers_in_words};
use skein_ledger::cutover::{Cutover, CutoverDecision, CutoverStep};
use skein_ledger::tasks::Comparison;
use skein_ledger::{Migration, Phase, State};
use skein_model::ids::{PolicyName, TableName};
use skein_model::note::NameList;
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::shown;

use super::groups::split_group;
use super::slot;
use crate::repositories::unread_repository;

/// How a blocker ends, the gravest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum BlockerKind {
    /// Only a person can help. The cut-over is aborted, because writers never wait for one.
    NeedsPerson,
    /// The source is gone. A job may create it again, but not once the writers are stopped.
    MissingSource,
    /// A node, a service, a scan, the slot or a decision on the policy is awaited. No writer is stopped meanwhile.
    Wait,
    /// A scan or a verification since the request has found code that must not run. No writer is stopped meanwhile.
    UnmovedCode,
    /// The cut-over may fail. Only a request that skips blocked tables heeds this.
    Doubt,
}

/// The reason why one table cannot be cut over.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Blocker {
    /// How it ends.
    pub kind: BlockerKind,
    /// The cause and its remedy. It has the table's name as its dataset.
    pub problem: Problem,
    /// Whether it only waits for the slot or for a repository's scan. A scan that fails has its own item in the inbox.
    pub is_routine: bool,
}

impl Blocker {
    /// The blocker of a table in `cutover`, or else of a new request for it.
    #[must_use]
    pub fn of_table(state: &State, table: &Migration, cutover: Option<&Cutover>) -> Option<Self> {
        let blocker = |kind, problem: Problem| Self { kind, problem: problem.of(&table.dataset), is_routine: false };
        let outage = || {
            let problem = state.outage_of(table)?.problem();
            Some(blocker(BlockerKind::Wait, refusal(problem.brief(), &problem.next)))
        };
        let stopped = match cutover {
            Some(cutover) if cutover.step == CutoverStep::HandOver => return outage(),
            Some(cutover) if cutover.step > CutoverStep::HandOver => return None,
            Some(cutover) => needs_person(table, cutover),
            None => state.allows_cutover(table).err().map(|refusal| table.explain(refusal)),
        };
        if let Some(problem) = stopped {
            return Some(blocker(BlockerKind::NeedsPerson, problem));
        }
        if let Some(problem) = missing_source(table) {
            let why = format!("its source is missing: {}", problem.brief());
            let next = "restore the source and run `skein sync`. To go on without the table, end any open cut-over with --abort, \
                        and request one with --except TABLE";
            return Some(blocker(BlockerKind::MissingSource, refusal(why, next)));
        }
        if let Some(problem) = state.absence_from_proof(table) {
            let why = format!("{}, so the final proof cannot finish", problem.why);
            return Some(blocker(BlockerKind::Wait, refusal(why, &problem.next)));
        }
        outage().or_else(|| match cutover {
            Some(cutover) => Some(blocker(BlockerKind::Wait, state.version_awaited_by(cutover, table.id)?)),
            None => Some(blocker(BlockerKind::Doubt, doubt(table)?)),
        })
    }

    /// The gravest blocker among the tables of a cut-over, or else that of its code or of the time.
    #[must_use]
    pub fn of_cutover(state: &State, cutover: &Cutover, now: u64) -> Option<Self> {
        let blockers = cutover.migrations(state).filter_map(|table| Self::of_table(state, table, Some(cutover)));
        let of_tables = blockers.min_by_key(|blocker| blocker.kind);
        of_tables.or_else(|| Self::of_code(state, cutover)).or_else(|| Self::of_slot(state, cutover, now))
    }

    fn of_code(state: &State, cutover: &Cutover) -> Option<Self> {
        if cutover.step >= CutoverStep::HandOver {
            return None;
        }
        let policy = &cutover.policy;
        if let Some(problem) = unread_repository(state, policy) {
            return Some(Self { kind: BlockerKind::Wait, problem, is_routine: true });
        }
        if let Some(stopped_at) = cutover.stopped_at {
            // The code was judged at the stop. Only a followed repository can bring other code before the hand-over.
            let is_newer = |one: &ScannedRepository| {
                one.files_since() > stopped_at && state.followed(policy, &one.repository).is_some()
            };
            if !state.repositories(policy).any(is_newer) {
                return None;
            }
        } else if let Some(problem) = split_group(state, policy, &cutover.tables) {
            return Some(Self { kind: BlockerKind::Wait, problem, is_routine: false });
        }
        let mut problem = first_difference(state, &cutover.policy, cutover.migrations(state));
        if problem.is_none() && cutover.settings.checks_writers {
            let writers = state.unmoved_writers(&cutover.policy, &cutover.tables);
            problem =
                (!writers.is_empty()).then(|| refusal(writers_in_words(&writers), state.advice_for_writers(policy)));
        }
        Some(Self { kind: BlockerKind::UnmovedCode, problem: problem?, is_routine: false })
    }

    fn of_slot(state: &State, cutover: &Cutover, now: u64) -> Option<Self> {
        if cutover.step > CutoverStep::Stop || cutover.stopped_at.is_some() || slot::is_open(state, cutover, now) {
            return None;
        }
        // A cut-over whose policy has dropped the slot is aborted.
        let next = slot::present_or_next(state, cutover, now)?;
        let problem = refusal(format!("its slot begins at {}", shown::time(next.start)), "wait for the slot");
        Some(Self { kind: BlockerKind::Wait, problem, is_routine: true })
    }

    /// The decision that people are asked for. Nobody is asked to stop writers for a cut-over that has a blocker.
    #[must_use]
    pub fn awaited_decision(cutover: &Cutover, blocker: Option<&Self>) -> Option<CutoverDecision> {
        cutover.waits_for().filter(|decision| *decision != CutoverDecision::Confirm || blocker.is_none())
    }

    /// The table and the cause, in one clause.
    #[must_use]
    pub fn cause(&self) -> String {
        match &self.problem.dataset {
            Some(table) => format!("{table}: {}", self.problem.why),
            None => self.problem.why.clone(),
        }
    }
}

/// The first [difference](difference_of) among some tables of a policy. It reads the consumers once, not once for each table.
pub fn first_difference<'a>(
    state: &State,
    policy: &PolicyName,
    mut tables: impl Iterator<Item = &'a Migration>,
) -> Option<Problem> {
    let consumers = state.repositories(policy).flat_map(|one| &one.scan.consumers);
    let differing: BTreeSet<&TableName> =
        consumers.filter(|one| one.standing() == UseStanding::Differs).map(|one| &one.table).collect();
    difference_of(state, tables.find(|table| table.datasets().any(|name| differing.contains(name)))?)
}

/// The obstacle of a table that has a use with another result.
#[must_use]
pub fn difference_of(state: &State, table: &Migration) -> Option<Problem> {
    let mut places = Vec::new();
    for ScannedRepository { repository, scan, .. } in state.repositories(&table.policy) {
        let differing = scan.consumers.iter().filter(|one| one.standing() == UseStanding::Differs);
        let own = differing.filter(|one| table.datasets().any(|dataset| *dataset == one.table));
        places.extend(own.map(|one| format!("{repository}: {}:{}", one.file, one.line)));
    }
    if places.is_empty() {
        return None;
    }
    let why = format!("code gives another result on the new table: {}", NameList::first(NAMED_PLACES, &places));
    if state.follows_repositories(&table.policy) {
        return Some(refusal(why, state.advice_for_writers(&table.policy)).of(&table.dataset));
    }
    let next = if state.follows_repositories(&table.policy) {
        MOVE_FOLLOWED_CODE
    } else {
        "correct it, and run `skein consumers verify` and the scan again. If a rule of the policy is meant to change \
         the result, add the review that the scan prints"
    };
    Some(refusal(why, next).of(&table.dataset))
}

/// Whether this problem of a listing says that the table is gone.
#[must_use]
pub fn is_missing_table(problem: &Problem) -> bool {
    problem.code == Code::NotFound || problem.kind() == Some(ProblemKind::NoSuchTable)
}

/// The problem of a source that the last poll or sync did not find.
#[must_use]
pub fn missing_source(table: &Migration) -> Option<&Problem> {
    table.following.as_ref()?.lag.problem.as_deref().filter(|problem| is_missing_table(problem))
}

fn refusal(why: impl Into<String>, next: &str) -> Problem {
    Problem::new(Code::WrongPhase, "the cut-over", why, next)
}

fn needs_person(table: &Migration, cutover: &Cutover) -> Option<Problem> {
    let Some(following) = table.following.as_deref().filter(|_| cutover.is_last_of(table) && table.is_published())
    else {
        return Some(refusal("it was rolled back", "cut over without the table"));
    };
    match table.phase {
        Phase::Approval => {
            let next = "`skein show TABLE` shows what the round would do. Approve or reject it";
            Some(refusal("a round of the table waits for an approval", next))
        }
        Phase::Committed if table.held() > 0 => {
            Some(refusal("it has partitions that are rolled back", "`skein resume` copies them again"))
        }
        Phase::Committed => {
            let is_verified =
                matches!(cutover.step, CutoverStep::Verify | CutoverStep::Proof) && table.task().is_none();
            let unproved = table.verified().filter(|last| last.result > Comparison::Behind).map(|last| &last.summary);
            let why = following.task_problem.as_ref().map(|problem| &problem.why).or(unproved)?;
            is_verified
                .then(|| refusal(format!("it is not proved: {why}"), "remove the cause, then run `skein verify`"))
        }
        phase => Some(match table.problem.as_deref() {
            Some(problem) => Problem { why: format!("it is {phase}: {}", problem.why), ..problem.clone() },
            None => refusal(format!("it is {phase}"), "`skein show TABLE` shows what it waits for"),
        }),
    }
}

fn doubt(table: &Migration) -> Option<Problem> {
    let lag = &table.following.as_ref()?.lag;
    let unproved = table.verified().filter(|last| last.result > Comparison::Behind && last.at_millis >= lag.as_of);
    let next = "remove the cause, then run `skein verify`";
    let unproved = unproved.map(|last| Problem::new(Code::CutoverFailed, "its last verification", &last.summary, next));
    lag.problem.as_deref().cloned().or(unproved)
}
