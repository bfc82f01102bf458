//! Judges a table: its condition, since when it holds, and the problem that explains it.
//!
//! The inbox, the lists, the status, the next step and the alerts only map this result, so they cannot disagree.

pub mod actions;
mod dependants;
mod fixes;
mod groups;
mod policy;

use std::borrow::Cow;
use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use skein_decisions::cutover::blocker::{Blocker, missing_source};
use skein_ledger::cutover::{Cutover, CutoverDecision, CutoverStep};
use skein_ledger::fitness::Fitness;
use skein_ledger::policies::PolicyRecord;
use skein_ledger::{Migration, Phase, State};
use skein_model::ids::PolicyName;
use skein_model::problem::{Code, Problem};

pub use crate::api::{Actor, Condition};
use crate::api::{MissingRows, WorkOutcome};
pub(crate) use dependants::Dependants;
pub(crate) use fixes::OpenFix;
pub use fixes::OpenFixes;
pub use groups::ConditionGroups;
pub use policy::PolicyFacts;
pub(crate) use policy::{RepositoryWork, cutover_rules};

/// Judges tables at one moment. It works out once what they share, so keep one for a whole answer.
pub struct Judge<'a> {
    /// The ledger's state.
    pub state: &'a State,
    /// Milliseconds since 1970.
    pub now: u64,
    /// The agent's fixes.
    pub fixes: OpenFixes<'a>,
    fitness: Fitness<'a>,
    dependants: OnceCell<Dependants<'a>>,
    policies: RefCell<BTreeMap<&'a PolicyName, Rc<PolicyFacts<'a>>>>,
    cutovers: RefCell<BTreeMap<u64, (Condition, Option<Problem>)>>,
}

/// The judgement of one table.
#[derive(Debug, Clone)]
pub struct Judgement<'a> {
    /// The ledger's state.
    pub state: &'a State,
    /// The table.
    pub table: &'a Migration,
    /// Milliseconds since 1970.
    pub now: u64,
    /// Its most urgent condition.
    pub condition: Condition,
    /// When that condition began, in milliseconds since 1970.
    pub since: u64,
    /// The problem that explains the condition.
    pub problem: Option<Cow<'a, Problem>>,
    /// The facts of its policy.
    pub policy: Rc<PolicyFacts<'a>>,
}

/// A condition, its beginning, and its problem.
pub(crate) type Finding<'a> = (Condition, u64, Option<Cow<'a, Problem>>);

impl<'a> Judge<'a> {
    /// A judge of the tables in `state`.
    #[must_use]
    pub fn new(state: &'a State, now: u64) -> Self {
        Self {
            state,
            now,
            fixes: OpenFixes::of(state),
            fitness: Fitness::of(state),
            dependants: OnceCell::new(),
            policies: RefCell::default(),
            cutovers: RefCell::default(),
        }
    }

    /// Judges a table.
    #[must_use]
    pub fn table(&self, table: &'a Migration) -> Judgement<'a> {
        let policy = self.policy(&table.policy);
        let found = self.interruption(table, &policy).unwrap_or_else(|| self.progress(table, &policy));
        let (condition, since, problem) = self.missing_documents(table, &found).unwrap_or(found);
        Judgement { state: self.state, table, now: self.now, condition, since, problem, policy }
    }

    /// The tables of a policy that wait for a person, oldest first. It judges only those that the ledger's indexes point to.
    #[must_use]
    pub fn waiting(&self, record: &'a PolicyRecord) -> Vec<Judgement<'a>> {
        let state = self.state;
        let name = &record.policy.name;
        let mut tables = state.flagged(record);
        if state.has_missing_documents() || self.policy(name).lacks_node || self.dependants().wait_for(name) {
            tables.extend(state.all_migrations_of(record));
        }
        let consumers = state.repositories(name).flat_map(|one| &one.scan.consumers);
        let written = consumers.filter(|one| one.writes).flat_map(|one| state.named(&one.table));
        tables.extend(written.filter(|table| table.policy == *name));
        let cutovers = state.cutovers().values().filter(|one| one.policy == *name && one.step != CutoverStep::Done);
        tables.extend(cutovers.flat_map(|cutover| cutover.migrations(state)));
        tables.sort_by_key(|table| (table.created_at, &table.dataset, table.id));
        tables.dedup_by_key(|table| table.id);
        tables.into_iter().map(|table| self.table(table)).filter(|judged| judged.condition.needs_person()).collect()
    }

    pub(crate) fn dependants(&self) -> &Dependants<'a> {
        self.dependants.get_or_init(|| Dependants::of(self.state))
    }

    fn policy(&self, name: &'a PolicyName) -> Rc<PolicyFacts<'a>> {
        let mut policies = self.policies.borrow_mut();
        policies.entry(name).or_insert_with(|| Rc::new(PolicyFacts::of(self.state, name))).clone()
    }

    /// The condition that takes a table off its usual course, if there is one.
    fn interruption(&self, table: &'a Migration, policy: &PolicyFacts<'a>) -> Option<Finding<'a>> {
        let state = self.state;
        let stopped = |condition| Some((condition, table.changed_at, table.problem.as_deref().map(Cow::Borrowed)));
        if table.is_purge_blocked() {
            return stopped(Condition::ClearValues);
        }
        if state.is_superseded(table) {
            return None;
        }
        if let Some(cutover) = state.cutover_of(table).filter(|cutover| !cutover.step.is_end())
            && table.is_published()
            && (table.phase == Phase::Committed || cutover.step.is_reverting())
        {
            let mut cutovers = self.cutovers.borrow_mut();
            let (condition, problem) =
                cutovers.entry(cutover.number).or_insert_with(|| of_cutover(state, cutover, self.now));
            let found = (*condition, cutover.since(), problem.clone().map(Cow::Owned));
            if condition.needs_person() {
                return Some(found);
            } else if table.phase == Phase::Committed {
                return self.stranded(table, policy).or(Some(found));
            }
        }
        if table.phase == Phase::Approval {
            return Some((Condition::Approval, table.changed_at, None));
        }
        if let Some(missing) = MissingRows::of(table).filter(|_| !table.phase.is_abandoned()) {
            let since = missing.files.map_or(table.changed_at, |files| files.since);
            let problem = Problem::new(Code::LateWrite, table.dataset.to_string(), missing.summary, missing.next);
            return Some((Condition::MissingRows, since, Some(Cow::Owned(problem))));
        }
        match table.phase {
            Phase::Quarantined if has_no_rows(table) => return None,
            Phase::Quarantined => return stopped(Condition::Quarantined),
            Phase::Paused if table.has_problem(Code::ByRequest) => return stopped(Condition::PausedByRequest),
            Phase::Paused => return stopped(Condition::Paused),
            _ => {}
        }
        if let Some(warning) = table.lost_partitions() {
            return Some((Condition::LostPartitions, table.handover()?.at_millis, Some(Cow::Borrowed(warning))));
        }
        if let Some(found) = self.stranded(table, policy) {
            return Some(found);
        }
        let outage = state.outage_of(table).filter(|_| table.phase != Phase::Cancelled)?;
        Some((Condition::Outage, outage.since, Some(Cow::Owned(outage.problem()))))
    }

    fn stranded(&self, table: &'a Migration, policy: &PolicyFacts<'a>) -> Option<Finding<'a>> {
        if !policy.lacks_node || !self.fitness.is_stranded(table) {
            return None;
        }
        let since = self.state.members().values().map(|member| member.changed_at).fold(table.created_at, u64::max);
        Some((Condition::NoQualifiedNode, since, self.state.stranded(table).map(Cow::Owned)))
    }

    /// How far a table has come on its usual course.
    pub(crate) fn progress(&self, table: &'a Migration, policy: &PolicyFacts<'a>) -> Finding<'a> {
        let state = self.state;
        let plain = |condition| (condition, table.changed_at, None);
        match table.phase {
            Phase::Committed => {}
            Phase::Compared => return plain(Condition::Compared),
            Phase::Cancelled | Phase::RolledBack | Phase::Quarantined => {
                let is_open = table.is_unfinished() && !state.is_superseded(table);
                let is_awaited = is_open && self.dependants().wait_for(&table.policy);
                let ended = if has_no_rows(table) { Condition::LeftOut } else { Condition::Ended };
                return plain(if is_awaited { Condition::Blocking } else { ended });
            }
            _ => return plain(Condition::Working),
        }
        if table.has_retired_source() {
            return plain(Condition::Retired);
        }
        if table.left_out().is_some() && (!table.is_handed_over() || state.lacks_essential_documents(table)) {
            return plain(Condition::LeftOut);
        }
        if let Some(following) = table.following.as_deref().filter(|_| !table.is_handed_over()) {
            if let Some(rolled_back) = following.table.filter(|one| one.held > 0) {
                return (Condition::Held, rolled_back.at_millis, None);
            }
            let aborted = state.cutover_of(table).filter(|cutover| cutover.step == CutoverStep::Aborted);
            let missing_since = missing_source(table).and(aborted).map(Cutover::since);
            if let Some(since) = following.lag.overdue_since.or(missing_since) {
                return (Condition::Overdue, since, following.lag.problem.as_deref().map(Cow::Borrowed));
            }
        }
        match table.handover() {
            // The fleet is still moving its writers. Questions and failures have their own items in the inbox.
            None if policy.repository_work(state).is_some() => plain(Condition::Published),
            _ if policy.scans.has_unmoved_writers(table) => plain(Condition::UnmovedWriters),
            Some(handover) if handover.probation_until <= self.now => {
                (Condition::ProbationEnded, handover.probation_until, None)
            }
            Some(handover) => (Condition::Probation, handover.at_millis, None),
            None => plain(Condition::Published),
        }
    }

    /// Missing documents replace a condition that they cause or hold up, and one that asks nothing of people.
    fn missing_documents(&self, table: &'a Migration, (condition, _, problem): &Finding<'a>) -> Option<Finding<'a>> {
        let state = self.state;
        if !state.has_missing_documents() || condition.is_cutover() && condition.needs_person() {
            return None;
        }
        let is_cause = problem.as_ref().is_some_and(|problem| problem.code == Code::DocumentMissing);
        let is_approval = *condition == Condition::Approval;
        // Before its publication, the document that it lacks is the plan to approve.
        let lacks_plan = is_approval && !table.is_published();
        let is_due =
            is_approval || condition.is_cutover() || (Condition::Overdue..=Condition::Probation).contains(condition);
        let is_essential = is_due && state.lacks_essential_documents(table);
        let since = state.lacks_documents_since(table).or(is_essential.then_some(table.changed_at))?;
        let replaces = is_cause || lacks_plan || is_essential || !condition.needs_person();
        replaces.then(|| (Condition::MissingDocuments, since, state.documents_problem(table).map(Cow::Owned)))
    }
}

/// Whether it was refused as a view or an index. Earlier releases gave every view a migration.
fn has_no_rows(table: &Migration) -> bool {
    table.has_problem(Code::NotATable) && !table.is_published()
}

/// The condition of an open cut-over's tables, and its problem.
fn of_cutover(state: &State, cutover: &Cutover, now: u64) -> (Condition, Option<Problem>) {
    let blocker = Blocker::of_cutover(state, cutover, now);
    match Blocker::awaited_decision(cutover, blocker.as_ref()) {
        Some(CutoverDecision::Approve) => return (Condition::CutoverApproval, None),
        Some(_) => return (Condition::CutoverConfirmation, None),
        None => {}
    }
    let blocker = blocker.filter(|blocker| !blocker.is_routine);
    let blocked = blocker.map(|blocker| Problem { why: blocker.cause(), dataset: None, ..blocker.problem });
    let problem = blocked.or_else(|| cutover.stalling_problem().cloned());
    let is_held_up = problem.is_some() || cutover.revert_warning(state).is_some();
    (if is_held_up { Condition::CutoverHeldUp } else { Condition::CutoverRuns }, problem)
}

impl Judgement<'_> {
    /// Who must act.
    #[must_use]
    pub fn actor(&self) -> Actor {
        self.condition.actor()
    }

    /// The code of its problem.
    #[must_use]
    pub fn code(&self) -> Option<Code> {
        self.problem.as_ref().map(|problem| problem.code)
    }

    /// How its work has ended, once it has. A more urgent condition does not hide a stop or a rollback from a script.
    #[must_use]
    pub fn outcome(&self) -> WorkOutcome {
        match self.table.phase {
            _ if has_no_rows(self.table) => WorkOutcome::Committed,
            Phase::Quarantined => WorkOutcome::Quarantined,
            Phase::Paused => WorkOutcome::Paused,
            Phase::Approval => WorkOutcome::Approval,
            Phase::Cancelled | Phase::RolledBack => WorkOutcome::Ended,
            Phase::Compared => WorkOutcome::Compared,
            _ if self.table.lacks_rows() => WorkOutcome::MissingRows,
            _ if self.table.held() > 0 => WorkOutcome::Held,
            _ => WorkOutcome::Committed,
        }
    }
}
