//! What people ask for: actions on migrations, decisions on plans, and the answers.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::entry::Request;
use skein_model::hash::Hash256;
use skein_model::ids::{Generation, MigrationId};
use skein_model::loss::LossAnswer;
use skein_model::problem::Problem;

use super::{DecidedVersion, Seen, VersionDecision};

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

impl Action {
    /// All of them.
    pub const ALL: [Self; 5] = [Self::Pause, Self::Resume, Self::Cancel, Self::Retry, Self::Rollback];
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
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ActionAnswer {
    /// For how many it was done.
    pub done: u32,
    /// For which it was refused, and why.
    pub refused: Vec<RefusedAction>,
    /// The time until which readers may find an empty table in the place of a rolled-back one, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub empty_until: Option<u64>,
    /// Rollbacks and cancellations that had not ended when `skein` stopped waiting. A node does not wait, and counts them as done.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub pending: u32,
    /// The result for each version that a decision named. `done` and `refused` are about migrations only.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub versions: Vec<DecidedVersion>,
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
