//! Cut-overs are requested, decided on and moved on. Each step begins its work on every table in the same entry.

pub(super) mod reverts;

use std::collections::{BTreeMap, BTreeSet};

use skein_model::ids::MigrationId;
use skein_model::problem::{Code, Problem};
use skein_policy::window_of_document;
use skein_wire::Format;

use super::{Applied, Stamp, allowed, rounds, tasks, wrong_phase};
use crate::access::forbidden;
use crate::access::tables::is_same_person;
use crate::cutover::{Cutover, CutoverDecision, CutoverSettings, CutoverStep};
use crate::entry::{Answer, AppliedPolicy};
use crate::migration::history::{HistoryEvent, with_reason};
use crate::migration::{Migration, Phase};
use crate::policies::PolicyRecord;
use crate::state::State;
use crate::tasks::{Depth, Task};

impl State {
    /// Refuses a table that cannot be part of a new cut-over.
    ///
    /// # Errors
    /// `WRONG_PHASE`.
    pub fn allows_cutover(&self, migration: &Migration) -> Result<(), Problem> {
        let refuse =
            |why: String, next| Err(Problem::new(Code::WrongPhase, "the cut-over", why, next).of(&migration.dataset));
        self.has_rounds(migration, "the cut-over")?;
        self.has_essential_documents(migration, "the cut-over")?;
        let mut open = self.cutover_of(migration).filter(|cutover| !cutover.step.is_end());
        // A repository has one pull request at a time, which two cut-overs cannot share.
        if self.record_of(migration).is_some_and(|record| record.repositories().is_some()) {
            open = self.cutovers.values().find(|cutover| cutover.policy == migration.policy && !cutover.step.is_end());
        }
        if let Some(open) = open {
            return refuse(format!("cut-over {} is under way", open.number), "`skein cutovers` shows it");
        }
        if let Some(record) = self.record_of(migration).filter(|record| record.pending().is_some()) {
            return Err(awaits_version(record).of(&migration.dataset));
        }
        match migration.held() {
            _ if migration.is_handed_over() => Err(allowed::handed_over(migration, "the cut-over")),
            _ if migration.phase != Phase::Committed => Err(wrong_phase(migration, "the cut-over")),
            0 => Ok(()),
            held => refuse(format!("{held} of its partitions are rolled back"), "`skein resume` copies them again"),
        }
    }

    /// The pending version of its policy that keeps a cut-over from stopping the writers of `table`.
    #[must_use]
    pub fn version_awaited_by(&self, cutover: &Cutover, table: MigrationId) -> Option<Problem> {
        let record = self.policies.get(&cutover.policy)?;
        (cutover.step <= CutoverStep::Stop && record.pending()?.tables.contains(&table)).then(|| awaits_version(record))
    }
}

/// After its hand-over, a table could no longer take the rules of a pending version.
fn awaits_version(record: &PolicyRecord) -> Problem {
    let why = format!("{} awaits approval", record.newest_name());
    Problem::new(Code::WrongPhase, "the cut-over", why, "have it approved or rejected first: `skein approvals --all`")
}

/// Refuses a policy with another window while it has an open cut-over, whose requester was asked only about the present window.
pub(super) fn keeps_window(state: &State, policy: &AppliedPolicy) -> Result<(), Problem> {
    let is_open = |cutover: &&Cutover| cutover.policy == policy.name && !cutover.step.is_end();
    let Some(open) = state.cutovers.values().find(is_open) else { return Ok(()) };
    if state.window_of(&policy.name) == window_of_document(&policy.document) {
        return Ok(());
    }
    Err(Problem::new(
        Code::WrongPhase,
        format!("spec.source.partitions of policy {}", policy.name),
        format!("the window cannot change while cut-over {} is under way", open.number),
        "finish or abort the cut-over first: `skein cutovers` shows it",
    ))
}

impl Cutover {
    /// Refuses a decision that its step does not allow, or that another person must make.
    ///
    /// # Errors
    /// `WRONG_PHASE` or `FORBIDDEN`.
    pub fn allows(&self, state: &State, decision: CutoverDecision, actor: &str) -> Result<(), Problem> {
        use CutoverStep as S;
        let what = format!("cut-over {}", self.number);
        let fits = match decision {
            CutoverDecision::Approve => {
                self.step == S::Approval && self.approved_by.len() < self.settings.approvals.into()
            }
            CutoverDecision::Confirm if matches!(self.step, S::Merge | S::MergeBack) => self.problem.is_some(),
            CutoverDecision::Confirm if self.settings.has_command => {
                matches!(self.step, S::Stop | S::Switch | S::Resume | S::StopBack | S::SwitchBack)
                    && self.problem.is_some()
            }
            CutoverDecision::Confirm => self.step == S::Stop,
            CutoverDecision::Abort => self.step < S::HandOver,
        };
        if !fits {
            let why = format!("it is at the step `{}`, which does not wait for this", self.step.name());
            return Err(Problem::new(Code::WrongPhase, what, why, "`skein cutovers` shows what it waits for"));
        }
        if decision == CutoverDecision::Approve { self.needs_another(state, actor) } else { Ok(()) }
    }

    /// Refuses an approval by a person who has requested or approved the cut-over. All authors of a policy with a slot have
    /// requested it.
    fn needs_another(&self, state: &State, actor: &str) -> Result<(), Problem> {
        let wants_another = self.settings.not_by_requester;
        let mut barred = self.approved_by.iter().chain(wants_another.then_some(&self.requested_by));
        let is_author = || state.policies.get(&self.policy).is_some_and(|one| state.is_author_in_force(one, actor));
        let why = if barred.any(|name| is_same_person(name, actor) || state.access.share_account(name, actor)) {
            format!("{actor} has requested or approved it already, and the policy wants somebody else")
        } else if wants_another && self.settings.has_slot && is_author() {
            format!("{actor} is an author of the policy that schedules it, and the policy wants somebody else")
        } else {
            return Ok(());
        };
        Err(forbidden(&format!("cut-over {}", self.number), why, "let another approver look at it"))
    }
}

pub(super) fn requested(
    state: &mut State,
    stamp: Stamp<'_>,
    migrations: &[MigrationId],
    settings: CutoverSettings,
    reason: &str,
) -> Applied {
    let (tables, mut policies): (BTreeSet<MigrationId>, _) = (migrations.iter().copied().collect(), BTreeSet::new());
    for id in &tables {
        let migration = state.existing(*id)?;
        state.allows_cutover(migration)?;
        policies.insert(migration.policy.clone());
    }
    let Some(policy) = policies.pop_first().filter(|_| policies.is_empty()) else {
        let why = "its tables are not those of one policy";
        return Err(Problem::new(Code::RequestInvalid, "the cut-over", why, "ask for one cut-over for each policy"));
    };
    if settings.accepted_window != state.window_of(&policy).as_deref().map(CutoverSettings::window_hash) {
        let why = format!("policy {policy} got another window of partitions while the request was checked");
        return Err(Problem::new(Code::PlanChanged, "the cut-over", why, "request it again"));
    }
    let number = state.cutovers.last_key_value().map_or(1, |(last, _)| last + 1);
    let mut cutover = Cutover::new(number, policy, tables.iter().copied().collect(), settings, stamp.actor);
    cutover.began.insert(CutoverStep::Approval, stamp.at_millis);
    state.cutovers.insert(number, cutover);
    let mut earlier = BTreeSet::new();
    for id in tables {
        state.change(id, stamp, |migration| {
            earlier.extend(migration.following.get_or_insert_default().cutover.replace(number));
            None
        });
        state.tell(id, stamp, HistoryEvent::CutoverRequested { number, reason: reason.to_owned() });
    }
    // Earlier formats forgot a cut-over that was no table's last one.
    if stamp.format < Format::COMPLETE_RECORD {
        for old in earlier {
            if state.cutovers.get(&old).is_some_and(|old| !old.migrations(state).any(|table| old.is_last_of(table))) {
                state.cutovers.remove(&old);
            }
        }
    }
    Ok(Answer::Applied)
}

/// The cut-over with this number and these tables.
fn named(state: &State, number: u64, tables: &[MigrationId]) -> Result<Cutover, Problem> {
    let missing =
        || Problem::new(Code::NotFound, format!("cut-over {number}"), "there is none", "`skein cutovers` lists them");
    state.cutovers.get(&number).filter(|cutover| cutover.tables == tables).cloned().ok_or_else(missing)
}

pub(super) fn decided(
    state: &mut State,
    stamp: Stamp<'_>,
    (number, tables): (u64, &[MigrationId]),
    decision: CutoverDecision,
    commits: &BTreeMap<String, String>,
    reason: &str,
) -> Applied {
    let mut cutover = named(state, number, tables)?;
    cutover.allows(state, decision, stamp.actor)?;
    if decision != CutoverDecision::Abort
        && let Some(problem) = tables.iter().find_map(|id| state.version_awaited_by(&cutover, *id))
    {
        return Err(problem);
    }
    match decision {
        CutoverDecision::Approve => cover_commits(state, &mut cutover, commits)?,
        CutoverDecision::Confirm => {
            let changed = cutover.changed_repositories(state);
            if !changed.is_empty() {
                let why = format!("the pull request of {} has changed since the approval", changed.join(", "));
                let next = "let the writers go on with the old tables, and have it approved again";
                return Err(Problem::new(Code::PlanChanged, format!("cut-over {number}"), why, next));
            }
        }
        CutoverDecision::Abort => cutover.is_declined = cutover.settings.has_slot,
    }
    let given = reason.to_owned();
    let (event, to) = match (decision, cutover.step) {
        (CutoverDecision::Approve, _) => (HistoryEvent::CutoverApproved { number, reason: given }, None),
        (CutoverDecision::Abort, _) => {
            (HistoryEvent::CutoverGivenUp { number, reason: given }, Some(cutover.way_out(state)))
        }
        (CutoverDecision::Confirm, CutoverStep::Stop) => {
            (HistoryEvent::WritersStopped { number, reason: given }, Some(CutoverStep::LastRound))
        }
        (CutoverDecision::Confirm, CutoverStep::StopBack) => {
            (HistoryEvent::WritersStopped { number, reason: given }, Some(CutoverStep::Revert))
        }
        (CutoverDecision::Confirm, CutoverStep::Merge | CutoverStep::MergeBack) => {
            (HistoryEvent::MergesConfirmed { number, reason: given }, Some(cutover.after_merges()))
        }
        (CutoverDecision::Confirm, CutoverStep::Switch | CutoverStep::SwitchBack) => {
            (HistoryEvent::WritersStarted { number, reason: given }, Some(CutoverStep::Done))
        }
        (CutoverDecision::Confirm, _) => {
            (HistoryEvent::WritersStarted { number, reason: given }, Some(CutoverStep::Aborted))
        }
    };
    tables.iter().for_each(|id| state.tell(*id, stamp, event.clone()));
    let Some(to) = to else {
        cutover.approved_by.push(stamp.actor.to_owned());
        if cutover.waits_for().is_none() {
            cutover.problem = None;
        }
        state.cutovers.insert(number, cutover);
        return Ok(Answer::Applied);
    };
    let problem = (decision == CutoverDecision::Abort).then(|| {
        let why = with_reason(&format!("{} gave it up", stamp.actor), reason);
        Problem::new(Code::ByRequest, format!("cut-over {number}"), why, "let the writers go on with the old tables")
    });
    enter(state, stamp, cutover, to, problem);
    Ok(Answer::Applied)
}

/// Binds an approval to the open pull requests, which must be those that the approver has `seen`.
fn cover_commits(state: &State, cutover: &mut Cutover, seen: &BTreeMap<String, String>) -> Result<(), Problem> {
    let open = state.reviewed_commits(&cutover.policy);
    let differs = |name: &&String| open.get(*name).map(|pull| &pull.commit) != seen.get(*name);
    if let Some(repository) = open.keys().chain(seen.keys()).find(differs) {
        let why = format!("the approval does not name the present commit of the pull request of {repository}");
        let next = "review the pull request, and approve again (with its commit in `commits.confirmed` in the API)";
        return Err(Problem::new(Code::PlanChanged, format!("cut-over {}", cutover.number), why, next));
    }
    if cutover.approved_by.is_empty() || !cutover.changed_repositories(state).is_empty() {
        cutover.approved_by.clear();
        cutover.commits.clear();
    }
    cutover.commits.extend(open);
    Ok(())
}

pub(super) fn advanced(
    state: &mut State,
    stamp: Stamp<'_>,
    (number, tables): (u64, &[MigrationId]),
    (turn, to): (u64, CutoverStep),
    problem: Option<&Problem>,
) -> Applied {
    use CutoverStep as S;
    let mut cutover = named(state, number, tables)?;
    let is_free = |table: &Migration| table.phase == Phase::Committed && table.task().is_none();
    let is_handed_over = || cutover.migrations(state).all(|table| table.task().is_none());
    let fits = match (cutover.step, to) {
        (S::Approval | S::Verify | S::Stop, S::Approval) => cutover.stopped_at.is_none() && problem.is_some(),
        (S::Verify | S::Stop | S::Proof | S::Merge | S::MergeBack, _) if to == cutover.step && problem.is_some() => {
            true
        }
        (S::Stop, S::Verify) => {
            cutover.settings.has_slot && cutover.stopped_at.is_none() && cutover.migrations(state).all(is_free)
        }
        (S::Approval, S::Verify) => {
            cutover.approved_by.len() >= cutover.settings.approvals.into() && cutover.migrations(state).all(is_free)
        }
        (S::Verify, S::Stop) => cutover.migrations(state).all(is_free),
        (S::Stop, S::Stop | S::LastRound) | (S::Switch, S::Switch) | (S::Resume, S::Resume) => {
            cutover.settings.has_command
        }
        (S::Revert, _) => cutover.after_revert(state) == Some(to),
        (S::StopBack, S::StopBack | S::Revert)
        | (S::SwitchBack, S::SwitchBack | S::Done)
        | (S::Quiet, S::LastRound)
        | (S::Switch, S::Done)
        | (S::Resume, S::Aborted) => true,
        (S::LastRound, S::Quiet) | (S::Proof, S::LastRound) => cutover.is_idle(state),
        (S::Quiet, S::Proof) => cutover.is_idle(state) && cutover.rounds == cutover.rounds_now(state),
        (S::Proof, S::HandOver) => cutover.is_proved(state),
        (S::HandOver, S::Switch | S::Done) => cutover.commits.is_empty() && is_handed_over(),
        (S::HandOver, S::Merge) => !cutover.commits.is_empty() && is_handed_over(),
        (S::Merge | S::MergeBack, _) => to == cutover.after_merges(),
        (from, _) => from < S::HandOver && to == cutover.way_out(state),
    };
    let is_there = |table: &Migration| cutover.is_last_of(table) && table.is_published();
    let begins_work = matches!(to, S::Verify | S::LastRound | S::Proof | S::HandOver);
    let is_unapproved = matches!(to, S::Verify | S::Stop | S::HandOver)
        && !cutover.lacks_any_approval()
        && !cutover.changed_repositories(state).is_empty();
    if cutover.turn != turn || !fits || is_unapproved || begins_work && !cutover.migrations(state).all(is_there) {
        let why = format!("it is at the step `{}`, and its tables do not allow `{}`", cutover.step.name(), to.name());
        return Err(Problem::new(
            Code::WrongPhase,
            format!("cut-over {number}"),
            why,
            "nothing: the leader decides again",
        ));
    }
    if to == cutover.step && to != S::Approval {
        cutover.problem = problem.cloned();
        state.cutovers.insert(number, cutover);
    } else {
        enter(state, stamp, cutover, to, problem.cloned());
    }
    Ok(Answer::Applied)
}

/// Whether a table is behind, or has had rounds since its verification, whose files the last round may have to compact.
fn has_changed(table: &Migration) -> bool {
    let is_behind = table.following.as_ref().is_some_and(|following| following.lag.behind > 0);
    is_behind || table.verified().is_none_or(|verified| verified.rounds != table.round_count())
}

fn enter(state: &mut State, stamp: Stamp<'_>, mut cutover: Cutover, to: CutoverStep, problem: Option<Problem>) {
    use CutoverStep as S;
    let (number, from) = (cutover.number, cutover.step);
    if from.is_reverting() && to == S::Done {
        return reverts::ended(state, stamp, cutover);
    }
    if to == S::Approval {
        cutover.approved_by.clear();
        cutover.began.clear();
    } else if from == S::Approval && to == S::Verify && cutover.approved_by.is_empty() {
        // It needs no approval, but its writers must still wait for the pull requests.
        cutover.commits = state.reviewed_commits(&cutover.policy);
    }
    let is_first = cutover.began.insert(to, stamp.at_millis).is_none();
    let gives_up = from < S::HandOver && matches!(to, S::MergeBack | S::Resume | S::Aborted);
    // A note on a late writer stays until the proof holds, and the reason for giving up stays for good.
    let keeps = matches!(to, S::Quiet | S::Proof | S::Aborted);
    cutover.problem = problem.or(cutover.abort_reason.take()).or(cutover.problem.filter(|_| keeps));
    if to == S::LastRound || to == S::Stop && cutover.settings.has_command {
        cutover.stopped_at.get_or_insert(stamp.at_millis);
    }
    (cutover.step, cutover.turn, cutover.rounds) = (to, cutover.turn + 1, cutover.rounds_now(state));
    let because = cutover.problem.as_ref().filter(|_| gives_up || to == S::Approval).map_or("", |problem| &problem.why);
    let event = HistoryEvent::CutoverStepBegan { number, step: to, why: because.to_owned() };
    if to == S::MergeBack {
        // It says to let the writers go on, which they must not yet.
        cutover.abort_reason = cutover.problem.take();
    }
    // A confirmation is recorded after a sync, which has listed the sources with their writers stopped.
    let is_synced = stamp.format >= Format::SINGLE_LAST_ROUND && from == S::Stop && !cutover.settings.has_command;
    let parts = cutover.migrations(state).filter(|table| table.is_published() && cutover.is_last_of(table));
    let tables: Vec<MigrationId> = parts.map(|table| table.id).collect();
    state.cutovers.insert(number, cutover);
    for id in tables {
        state.change(id, stamp, |migration| {
            if stamp.format >= Format::PROGRAMME && to.holds_writers() && migration.round().is_some() {
                migration.priority = rounds::WRITERS_WAIT;
            }
            match to {
                S::Verify => rounds::begin_task(migration, stamp, Task::Verify { depth: Depth::Full, repair: false }),
                S::Proof => rounds::begin_task(migration, stamp, Task::Verify { depth: Depth::Final, repair: false }),
                S::HandOver => rounds::begin_task(migration, stamp, Task::HandOver),
                S::LastRound if !is_synced || has_changed(migration) => rounds::request_sync(migration, stamp),
                _ if gives_up && matches!(from, S::Verify | S::Proof) => {
                    // The commit of a compaction may have been applied, so its round goes on.
                    if migration.open_task().is_some()
                        && migration.phase == Phase::Committed
                        && migration.intent.is_none()
                    {
                        rounds::discard(migration);
                    }
                    if migration.open_task().is_none() {
                        tasks::give_up(migration, "its cut-over was given up");
                    }
                }
                _ => {}
            }
            None
        });
        if is_first {
            state.tell(id, stamp, event.clone());
        }
        rounds::open_if_requested(state, stamp, id);
    }
}
