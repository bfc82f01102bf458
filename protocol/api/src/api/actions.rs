//! What people ask for: actions on migrations, decisions on plans, and the answers.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::access::Permission;
use skein_ledger::entry::Request;
use skein_ledger::tasks::{Depth, Task};
use skein_ledger::{Migration, Phase};
use skein_model::hash::Hash256;
use skein_model::ids::{Generation, MigrationId, PolicyName, Run};
use skein_model::loss::LossAnswer;
use skein_model::named_enum;
use skein_model::problem::{Code, Problem};

named_enum! {
    /// Everything that a person can do with a table.
    pub enum Verb {
        /// Approve its present plan.
        Approve = "approve",
        /// Reject its present plan.
        Reject = "reject",
        /// Copy the rows that were written to its source after the cut-over.
        CopyLate = "copyLate",
        /// Copy the changes of its source.
        Sync = "sync",
        /// Compare it with its source.
        Verify = "verify",
        /// Copy the partitions again that differ from the source.
        Repair = "repair",
        /// Move its writers to the new table.
        CutOver = "cutOver",
        /// End its probation.
        Retire = "retire",
        /// Undo its cut-over.
        Revert = "revert",
        /// Copy the files that it shares with its source.
        Detach = "detach",
        /// Include it again in polls and in its policy's cut-over.
        Follow = "follow",
        /// Leave it out of polls and of its policy's cut-over.
        Unfollow = "unfollow",
        /// Start no more work on it.
        Pause = "pause",
        /// Continue after a pause.
        Resume = "resume",
        /// Open its next run.
        Retry = "retry",
        /// Retry it only if it is in quarantine. A table offers `retry` instead.
        Replay = "replay",
        /// End its migration, or its open round.
        Cancel = "cancel",
        /// Undo its publication.
        Rollback = "rollback",
    }
}

impl Verb {
    /// The permission that it needs in the table's team.
    #[must_use]
    pub fn permission(self) -> Permission {
        match self {
            Self::Approve | Self::Reject => Permission::Decide,
            _ => Permission::Operate,
        }
    }

    /// Its name on a button.
    #[must_use]
    pub fn label(self) -> &'static str {
        match self {
            Self::Approve => "Approve",
            Self::Reject => "Reject",
            Self::CopyLate => "Copy late writes",
            Self::Sync => "Sync now",
            Self::Verify => "Verify",
            Self::Repair => "Repair",
            Self::CutOver => "Cut over",
            Self::Retire => "Retire",
            Self::Revert => "Revert",
            Self::Detach => "Detach",
            Self::Follow => "Follow again",
            Self::Unfollow => "Stop following",
            Self::Pause => "Pause",
            Self::Resume => "Resume",
            Self::Retry | Self::Replay => "Retry",
            Self::Cancel => "Cancel",
            Self::Rollback => "Roll back",
        }
    }

    /// Whether it can remove rows, or end something for good.
    #[must_use]
    pub fn is_destructive(self) -> bool {
        matches!(self, Self::Reject | Self::Repair | Self::Retire | Self::Revert | Self::Cancel | Self::Rollback)
    }

    /// The action of `POST /v1/actions` that carries it out, if one does.
    #[must_use]
    pub fn action(self) -> Option<Action> {
        match self {
            Self::Pause => Some(Action::Pause),
            Self::Resume => Some(Action::Resume),
            Self::Retry | Self::Replay => Some(Action::Retry),
            Self::Cancel => Some(Action::Cancel),
            Self::Rollback => Some(Action::Rollback),
            _ => None,
        }
    }

    /// The task that carries it out, if one does.
    #[must_use]
    pub fn task(self) -> Option<Task> {
        match self {
            Self::CopyLate => Some(Task::CopyLate(Vec::new())),
            Self::Verify | Self::Repair => Some(Task::Verify { depth: Depth::Full, repair: self == Self::Repair }),
            Self::Retire => Some(Task::Retire),
            Self::Detach => Some(Task::Detach),
            Self::Follow => Some(Task::Follow),
            Self::Unfollow => Some(Task::Unfollow),
            _ => None,
        }
    }
}

/// An action that a table allows now, with the words to offer it in.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct OfferedAction {
    /// The action.
    pub verb: Verb,
    /// The text of its button.
    pub label: String,
    /// Its effect on this table, in sentences.
    pub effect: String,
    /// Whether it can remove rows, or end something for good.
    pub is_destructive: bool,
    /// The permission that it needs in the table's team.
    pub permission: Permission,
}

/// An action on migrations.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Action {
    /// Stop handing out work.
    Pause,
    /// Go on.
    Resume,
    /// End it.
    Cancel,
    /// Open the next run.
    Retry,
    /// Take the published target back.
    Rollback,
}

impl From<Action> for Verb {
    fn from(action: Action) -> Self {
        match action {
            Action::Pause => Self::Pause,
            Action::Resume => Self::Resume,
            Action::Retry => Self::Retry,
            Action::Cancel => Self::Cancel,
            Action::Rollback => Self::Rollback,
        }
    }
}

impl From<Action> for Request {
    fn from(action: Action) -> Self {
        match action {
            Action::Pause => Self::Pause,
            Action::Resume => Self::Resume,
            Action::Cancel => Self::Cancel,
            Action::Retry => Self::Retry,
            Action::Rollback => Self::Rollback,
        }
    }
}

/// Asks for an action.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ActionRequest {
    /// The action.
    pub action: Action,
    /// With which.
    #[serde(default)]
    pub migrations: Vec<MigrationId>,
    /// With which, as a preview saw them: those that have moved on since are refused.
    #[serde(default)]
    pub seen: Vec<Seen>,
    /// The reason, for the history.
    #[serde(default)]
    pub reason: String,
}

/// Adds an answer to a policy's `spec.accept`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AcceptLossRequest {
    /// The answer, as a question names it.
    pub answer: LossAnswer,
    /// The reason, for the audit log.
    #[serde(default)]
    pub reason: String,
    /// The version of the policy that the caller has seen. The answer is refused if the policy has changed since.
    pub generation: Option<Generation>,
}

/// A plan, approved or rejected by its hash.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PlanDecision {
    /// The migration.
    pub migration: MigrationId,
    /// The plan that was reviewed.
    pub plan: Hash256,
}

/// Approves or rejects plans, and pending versions of policies.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct DecisionRequest {
    /// True to approve, false to reject.
    pub approve: bool,
    /// The migrations, each with its plan.
    #[serde(default)]
    pub items: Vec<PlanDecision>,
    /// The versions. They are decided before the plans, so a plan that an approved version replaces is refused.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub versions: Vec<VersionDecision>,
    /// The migrations as a preview saw them. Those that have changed since are refused.
    #[serde(default)]
    pub seen: Vec<Seen>,
    /// The reason, for the history.
    #[serde(default)]
    pub reason: String,
}

/// The answer to actions and decisions.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ActionAnswer {
    /// For how many it was done.
    pub done: u32,
    /// For which it was refused, and why.
    pub refused: Vec<RefusedAction>,
    /// The time until which readers may find an empty table in the place of a rolled-back one, in milliseconds since 1970.
    pub empty_until: Option<u64>,
    /// Rollbacks and cancellations that had not ended when `skein` stopped waiting. A node does not wait, and counts them as done.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub pending: u32,
    /// The result for each version that a decision named. `done` and `refused` are about migrations only.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub versions: Vec<DecidedVersion>,
    /// Set if an approved plan or version needs further approvals. Of several, it is the one with the fewest.
    pub approvals: Option<ApprovalCount>,
}

/// How far the approval of a plan or version is.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema, derive_more::Display,
)]
#[display("Approvals so far: {given} of {wanted}.")]
pub struct ApprovalCount {
    /// The approvals that it has.
    pub given: usize,
    /// The approvals that it needs.
    pub wanted: usize,
}

fn is_zero(number: &u32) -> bool {
    *number == 0
}

impl ActionAnswer {
    /// Takes in the answer to another part of the same question.
    pub fn add(&mut self, part: Self) {
        self.done += part.done;
        self.refused.extend(part.refused);
        self.versions.extend(part.versions);
        self.empty_until = self.empty_until.max(part.empty_until);
        self.approvals = self.approvals.into_iter().chain(part.approvals).min();
    }

    /// Records the approvals of a plan or version that still waits.
    pub fn count_approvals(&mut self, given: usize, wanted: u8) {
        let count = ApprovalCount { given, wanted: wanted.into() };
        if (1..count.wanted).contains(&given) {
            self.add(Self { approvals: Some(count), ..Self::default() });
        }
    }
}

/// One refused action.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RefusedAction {
    /// The migration.
    pub migration: MigrationId,
    /// The reason.
    pub problem: Problem,
}

/// A migration as a preview saw it. An action on it is refused once it has changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Seen {
    /// The migration.
    pub migration: MigrationId,
    /// Its run.
    pub run: Run,
    /// Its phase.
    pub phase: Phase,
    /// Its plan; absent where the plan is of no matter.
    #[serde(default)]
    pub plan: Option<Hash256>,
}

impl Seen {
    /// A migration as it is now, for an action.
    #[must_use]
    pub fn of(migration: &Migration, action: Verb) -> Self {
        let plan = migration.plan.as_ref().filter(|_| action.permission() == Permission::Decide);
        Self { migration: migration.id, run: migration.run, phase: migration.phase, plan: plan.map(|plan| plan.hash) }
    }

    /// Refuses what is not any more as it was.
    ///
    /// # Errors
    /// `PLAN_CHANGED` or `WRONG_PHASE`, with what it was and what it is.
    pub fn check(&self, migration: &Migration) -> Result<(), Problem> {
        let refused = |code, why: String| {
            let what = format!("migration {}", migration.id);
            Err(Problem::new(code, what, why, "review it and decide again").of(&migration.dataset))
        };
        // Rounds begin all the time, and change nothing about a published table that a person decides on.
        let is_same_run = migration.run == self.run
            || self.phase == Phase::Committed
                && migration.first_publication().is_some_and(|first| first.intent.run <= self.run);
        if !is_same_run || migration.phase != self.phase {
            let run = if migration.run == self.run { String::new() } else { format!(" of run {}", migration.run) };
            let why = format!("it was in phase {} and is in phase {}{run} by now", self.phase, migration.phase);
            return refused(Code::WrongPhase, why);
        }
        if self.plan.is_some() && self.plan != migration.plan_hash() {
            return refused(Code::PlanChanged, "it has another plan by now".to_owned());
        }
        Ok(())
    }
}

/// A pending version, approved or rejected by its number.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct VersionDecision {
    /// The policy.
    pub policy: PolicyName,
    /// The version that was reviewed.
    pub generation: Generation,
}

/// The result of a decision on a version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DecidedVersion {
    /// The policy.
    pub policy: PolicyName,
    /// The version.
    pub generation: Generation,
    /// Why the decision was refused; null if it counts.
    pub refused: Option<Problem>,
    /// The state of the policy afterwards, in sentences.
    pub summary: String,
}
