//! What people may ask of a migration as it is now. `apply` asks here, and so does whoever shows a button.
//!
//! In: the state, a migration, what is asked. Out: yes, or a problem that says why not. Not here: whose rights allow it
//! (`crate::access`).

use skein_model::defects::{self, Defect};
use skein_model::hash::Hash256;
use skein_model::problem::{Code, Problem};
use skein_policy::Approval;

use super::wrong_phase;
use crate::access::{Approval as Given, forbidden};
use crate::entry::Request;
use crate::fold::Fold;
use crate::migration::{Migration, Phase};
use crate::state::{Claim, State};
use crate::tasks::Task;

impl Request {
    /// Whether a migration in `phase` can allow it. [`State::allows`] has further conditions.
    #[must_use]
    pub fn fits(self, phase: Phase) -> bool {
        match self {
            Self::Pause if defects::is(Defect::PauseAfterEnd) => true,
            Self::Pause => phase.is_active() && phase != Phase::RollingBack || phase == Phase::Approval,
            Self::Resume => phase == Phase::Paused,
            Self::Cancel => !matches!(
                phase,
                Phase::Committed | Phase::RolledBack | Phase::Cancelled | Phase::RollingBack | Phase::Compared
            ),
            Self::Retry => matches!(
                phase,
                Phase::Quarantined | Phase::Paused | Phase::Cancelled | Phase::RolledBack | Phase::Compared
            ),
            Self::Rollback => phase == Phase::Committed,
        }
    }

    fn verb(self) -> &'static str {
        match self {
            Self::Pause => "pause",
            Self::Resume => "resume",
            Self::Cancel => "cancel",
            Self::Retry => "retry",
            Self::Rollback => "rollback",
        }
    }
}

impl State {
    /// Refuses what a migration's phase, or what became of its target and policy, does not allow.
    ///
    /// # Errors
    /// `WRONG_PHASE`, `TARGET_COLLISION` or `DOCUMENT_MISSING`.
    pub fn allows(&self, migration: &Migration, request: Request) -> Result<(), Problem> {
        let needs_documents = match request {
            // The proof is done, and the tag and the renames need nothing but the ledger.
            Request::Resume | Request::Retry => migration.task() != Some(&Task::HandOver),
            Request::Rollback => true,
            Request::Pause | Request::Cancel => false,
        };
        if needs_documents {
            self.has_essential_documents(migration, request.verb())?;
        }
        // A table that was paused while it was followed stays paused when its policy loses `follow`.
        let has_rounds =
            migration.following.is_some() || migration.phase != Phase::Committed || self.follows(migration);
        if migration.is_published() && has_rounds {
            return self.allows_of_published(migration, request);
        }
        if request == Request::Resume && migration.is_purge_blocked() {
            return Ok(());
        }
        if !request.fits(migration.phase) {
            return Err(wrong_phase(migration, request.verb()));
        }
        match request {
            Request::Resume => resumable(migration),
            Request::Retry => self.retryable(migration),
            Request::Pause | Request::Cancel | Request::Rollback => Ok(()),
        }
    }

    /// Requests about a followed or synced table are about its rounds. Only a rollback touches what is published.
    fn allows_of_published(&self, migration: &Migration, request: Request) -> Result<(), Problem> {
        let (phase, has_round) = (migration.phase, migration.round().is_some());
        let fits = match request {
            Request::Pause => {
                matches!(phase, Phase::Committed | Phase::Approval) && (has_round || self.follows(migration))
            }
            Request::Resume => {
                phase == Phase::Paused
                    || phase == Phase::Committed && migration.held() > 0 && migration.task().is_none()
            }
            Request::Retry => matches!(phase, Phase::Paused | Phase::Quarantined),
            Request::Cancel => phase != Phase::Committed || migration.open_task().is_some(),
            Request::Rollback => true,
        };
        let refuse = |why, next| Err(Problem::new(Code::WrongPhase, request.verb(), why, next).of(&migration.dataset));
        match request {
            _ if !fits => Err(wrong_phase(migration, request.verb())),
            Request::Cancel if migration.copies_late() && migration.intent.is_none() => Ok(()),
            Request::Pause | Request::Cancel | Request::Rollback if migration.is_handed_over() => {
                Err(handed_over(migration, request.verb()))
            }
            Request::Cancel if self.follows(migration) && migration.open_task().is_none() => refuse(
                "the table is published, and its policy follows it",
                "pause it, stop following it with `skein unfollow`, or roll it back",
            ),
            Request::Retry | Request::Cancel if has_round && migration.intent.is_some() => {
                refuse("the round's commit may have been applied", "resume it: that finds out")
            }
            _ => Ok(()),
        }
    }

    /// Refuses a sync of a table that is not published, or that waits for a person.
    ///
    /// # Errors
    /// `WRONG_PHASE`.
    pub fn allows_sync(&self, migration: &Migration) -> Result<(), Problem> {
        self.has_rounds(migration, "sync")?;
        self.has_essential_documents(migration, "sync")?;
        match migration.phase {
            _ if migration.is_handed_over() && self.is_frozen(migration) => Err(handed_over(migration, "sync")),
            _ if self.is_frozen(migration) => {
                let next = "wait for the cut-over; it copies what its final proof finds";
                Err(Problem::new(Code::WrongPhase, "sync", "the table is being handed over", next)
                    .of(&migration.dataset))
            }
            Phase::Committed => Ok(()),
            _ => Err(wrong_phase(migration, "sync")),
        }
    }

    /// Refuses an approval of `plan` by `actor`, where the migration's policy wants this of approvals.
    ///
    /// # Errors
    /// `WRONG_PHASE`, `PLAN_CHANGED`, or `FORBIDDEN` where it must be somebody else.
    pub fn allows_approval(
        &self,
        migration: &Migration,
        plan: &Hash256,
        rule: Approval,
        actor: &str,
    ) -> Result<(), Problem> {
        waits_for(migration, plan, "approval")?;
        if rule.not_by_submitter && self.is_author_of_plan(migration, actor) {
            let why = format!("{actor} applied the policy, which wants somebody else to approve its plans");
            return Err(another(migration, why));
        }
        let given: Vec<&Given> = self.approvals_of(migration, plan).collect();
        if given.iter().any(|approval| self.is_same_person(&approval.actor, actor)) {
            let why = format!("{actor} has approved it already; it has {} approvals of {}", given.len(), rule.count);
            return Err(another(migration, why));
        }
        Ok(())
    }

    /// Refuses a rejection of `plan`.
    ///
    /// # Errors
    /// `WRONG_PHASE` or `PLAN_CHANGED`.
    pub fn allows_rejection(&self, migration: &Migration, plan: &Hash256) -> Result<(), Problem> {
        waits_for(migration, plan, "rejection")
    }

    /// Whether a migration's policy changes or compares tables that exist, which may be the targets of other migrations.
    pub(super) fn shares_target(&self, migration: &Migration) -> bool {
        self.version_of(migration).is_some_and(|policy| policy.changes_tables || policy.compares)
    }

    /// Refuses what needs a round of a table that can have none.
    pub(super) fn has_rounds(&self, migration: &Migration, what: &str) -> Result<(), Problem> {
        let Some(why) = migration.without_rounds(self.format()) else { return Ok(()) };
        let next = "upgrade or remove the nodes of earlier versions, which `skein fleet show` names";
        Err(Problem::new(Code::WrongPhase, what, why, next).of(&migration.dataset))
    }

    fn retryable(&self, migration: &Migration) -> Result<(), Problem> {
        // An open intent must be fulfilled or taken back first: its table may still become visible.
        let open_intent =
            migration.phase == Phase::Paused && migration.intent.is_some() && !defects::is(Defect::RetryDropsIntent);
        if open_intent {
            return Err(wrong_phase(migration, "retry"));
        }
        let record = self.record_of(migration);
        if record.is_none_or(|record| record.generation != migration.stands_for) {
            let why = "a newer generation of its policy has its own migration of this dataset";
            return Err(Problem::new(Code::WrongPhase, "retry", why, "retry that one").of(&migration.dataset));
        }
        if let Some(table) = self.unselected_in_merge(migration) {
            let why = format!("the merge has {table}, which its policy no longer selects");
            let next = "apply the policy again, then retry";
            return Err(Problem::new(Code::WrongPhase, "retry", why, next).of(&migration.dataset));
        }
        if migration.is_proposed
            && let Some(record) = record
        {
            record.require_pending().map_err(|problem| problem.of(&migration.dataset))?;
        }
        match self.claims.get(&Claim::of(&migration.target_connection, &migration.target)) {
            Some(other) if *other != migration.id && !self.shares_target(migration) => Err(Problem::new(
                Code::TargetCollision,
                format!("target {}", migration.target),
                format!("it belongs to migration {other}"),
                "cancel or roll back the other first",
            )
            .of(&migration.dataset)),
            _ => Ok(()),
        }
    }
}

impl Migration {
    /// Gives a refusal for the wrong phase its cause and cure. The ledger's own answers are stored, so their words cannot change.
    #[must_use]
    pub fn explain(&self, refusal: Problem) -> Problem {
        if refusal.next != Problem::WRONG_PHASE_ADVICE {
            return refusal;
        }
        let state = format!("it is {}", self.phase.label());
        let (why, next) = match (self.phase, &self.problem) {
            (_, Some(problem)) if self.is_stuck() => {
                (format!("{state} with {}", problem.code), "`skein show TABLE` has the problem and its cure")
            }
            (Phase::Paused, _) => (state, "`skein resume` ends the pause"),
            (Phase::Approval, _) => (state, "approve or reject its plan, which `skein approvals` lists"),
            (Phase::Cancelled | Phase::RolledBack, _) => (state, "`skein retry` migrates it again"),
            (phase, _) if phase.is_end() => (state, "`skein show TABLE` has its next step"),
            _ => (format!("it is still in progress ({})", self.phase.label()), "`skein wait` waits for it"),
        };
        Problem { why, next: next.to_owned(), ..refusal }
    }
}

fn another(migration: &Migration, why: String) -> Problem {
    forbidden("approval of a plan", why, "let another approver look at it").of(&migration.dataset)
}

pub(super) fn waits_for(migration: &Migration, hash: &Hash256, what: &str) -> Result<(), Problem> {
    if migration.phase != Phase::Approval {
        return Err(wrong_phase(migration, what));
    }
    let present = migration.plan_hash();
    if present == Some(*hash) || defects::is(Defect::ApprovalNotBound) {
        return Ok(());
    }
    Err(Problem::new(
        Code::PlanChanged,
        format!("{what} of plan {}", hash.short()),
        format!("the present plan is {}", present.map(|hash| hash.short()).unwrap_or_default()),
        "review the present plan and approve that one",
    )
    .of(&migration.dataset))
}

fn resumable(migration: &Migration) -> Result<(), Problem> {
    // Nothing looks at an intended table again before it gets its name. So what differs after its intent (a second look may
    // overtake the answer to the first) must never go on: the name is taken back, and the next run makes another table.
    let problem = migration.problem.as_ref().map(|problem| problem.code);
    if migration.intent.is_some() && problem == Some(Code::Difference) {
        return Err(Problem::new(
            Code::WrongPhase,
            "resume",
            "the table that it was about to publish differs from what was recorded",
            "cancel it, which takes its name back, and retry it",
        )
        .of(&migration.dataset));
    }
    Ok(())
}

pub(super) fn handed_over(migration: &Migration, what: &str) -> Problem {
    let next = "`skein sync --late` copies late writes; `skein cutover --revert` takes the table back";
    Problem::new(Code::WrongPhase, what, "the table is handed over to its writers", next).of(&migration.dataset)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::entry::{Answer, Entry};
    use crate::scenario::Scenario;

    const REQUESTS: [Request; 5] =
        [Request::Pause, Request::Resume, Request::Cancel, Request::Retry, Request::Rollback];

    /// One migration in each phase that a ledger can hold it in, and some whose circumstances matter.
    fn everywhere() -> Vec<(Scenario, skein_model::ids::MigrationId)> {
        let made = |name: &str, asks: bool, steps: &dyn Fn(&mut Scenario, skein_model::ids::MigrationId)| {
            let mut scenario = Scenario::default();
            let id = scenario.policy(name, &["t"], |policy| policy.approval_required = asks)[0];
            steps(&mut scenario, id);
            (scenario, id)
        };
        let validated = |scenario: &mut Scenario, id| {
            scenario.plan(id, 1, 1);
            let started = scenario.start(id, 0);
            scenario.finish(id, started);
        };
        vec![
            made("queued", false, &|_, _| ()),
            made("preparation", false, &|scenario, id| {
                scenario.fact(Entry::PreparationStarted(vec![scenario.fence(id)]));
            }),
            made("approval", true, &|scenario, id| scenario.plan(id, 1, 1)),
            made("ready", false, &|scenario, id| scenario.plan(id, 1, 1)),
            made("execution", false, &|scenario, id| {
                scenario.plan(id, 1, 1);
                scenario.start(id, 0);
            }),
            made("validation", false, &validated),
            made("commit", false, &|scenario, id| {
                validated(scenario, id);
                scenario.intend(id);
            }),
            made("committed", false, &|scenario, id| scenario.commit(id)),
            made("rolling back", false, &|scenario, id| {
                scenario.commit(id);
                scenario.request(id, Request::Rollback);
            }),
            made("paused", false, &|scenario, id| scenario.request(id, Request::Pause)),
            made("paused with an intent", false, &|scenario, id| {
                validated(scenario, id);
                scenario.intend(id);
                scenario.request(id, Request::Pause);
            }),
            made("cancelled", false, &|scenario, id| scenario.request(id, Request::Cancel)),
            made("superseded", false, &|scenario, _| {
                scenario.policy("superseded", &["t"], |policy| policy.hash = Hash256::of(b"another"));
            }),
        ]
    }

    #[test]
    fn what_is_allowed_is_done_and_what_is_not_is_refused_with_the_same_words() {
        let (mut done, mut refused) = (0, 0);
        for request in REQUESTS {
            for (mut scenario, id) in everywhere() {
                let said = scenario.state.allows(scenario.migration(id), request);
                let entry = Entry::Requested { migrations: vec![id], request, reason: String::new() };
                match scenario.apply(entry) {
                    Answer::Applied => {
                        assert_eq!(said, Ok(()), "{request:?}: {:?}", scenario.migration(id));
                        done += 1;
                    }
                    Answer::Refused(problem) => {
                        assert_eq!(said, Err(problem));
                        refused += 1;
                    }
                    other => panic!("{other:?}"),
                }
            }
        }
        assert!(done >= 15 && refused >= 15, "{done} were done, {refused} refused");
    }

    #[test]
    fn a_refusal_for_the_phase_is_explained_by_the_state_of_the_table() {
        let mut causes = std::collections::BTreeSet::new();
        for (scenario, id) in everywhere() {
            let table = scenario.migration(id);
            if let Err(refusal) = scenario.state.allows_cutover(table) {
                let explained = table.explain(refusal);
                assert_ne!(explained.next, Problem::WRONG_PHASE_ADVICE);
                causes.insert(explained.why);
            }
        }
        for cause in ["it is awaiting approval", "it is paused", "it is still in progress (copying)"] {
            assert!(causes.contains(cause), "{causes:?}");
        }
    }

    #[test]
    fn an_approval_is_allowed_to_whom_the_ledger_takes_it_from() {
        let rule = r#"{"spec":{"approval":{"required":true,"count":2,"notBySubmitter":true}}}"#;
        let mut scenario = Scenario::default();
        let id = scenario.policy("p", &["t"], |policy| {
            (policy.approval_required, policy.document) = (true, rule.to_owned());
        })[0];
        scenario.plan(id, 1, 1);
        let plan = scenario.migration(id).plan.as_ref().map(|plan| plan.hash).unwrap_or_default();
        let wants = scenario.state.policies()[&"p".into()].approval().expect("the document is one");
        // The first applied the policy, the others come one after the other, and once too often.
        for (actor, hash, taken) in [
            ("test", plan, false),
            ("ann", Hash256::default(), false),
            ("ann", plan, true),
            ("ann", plan, false),
            ("bo", plan, true),
            ("cy", plan, false),
        ] {
            let said = scenario.state.allows_approval(scenario.migration(id), &hash, wants, actor);
            let answer = scenario
                .apply_as(actor, Entry::Approved { items: vec![(id, hash)], reason: String::new(), teams: Vec::new() });
            assert_eq!((said.is_ok(), &answer), (taken, &said.map_or_else(Answer::Refused, |()| Answer::Applied)));
        }
    }
}
