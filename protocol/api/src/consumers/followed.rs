//! The repositories that the fleet follows, as the API shows them.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_decisions::cutover::deployed::early_moves;
use skein_decisions::repositories::ScanInputs;
use skein_ledger::State;
use skein_ledger::consumers::{PullRequest, PullState};
use skein_ledger::repositories::{CodeAnswer, CodeQuestion, FollowedRepository, RepositoryReading};
use skein_model::ids::PolicyName;
use skein_model::problem::Problem;

/// A repository that a policy names.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RepositoryView {
    /// Its name in the policy.
    pub name: String,
    /// The head of its open pull request, or else of its base branch, at the last scan. Null before the first.
    pub commit: Option<String>,
    /// The newest pull request of Skein's branch.
    pub pull_request: Option<PullRequest>,
    /// Whether the last scan had the present tables, rules and answers, and no attempt has failed since.
    pub is_current: bool,
    /// Why it could not be read, why its edits could not be delivered, or where its base branch writes a new table too early.
    pub problem: Option<Problem>,
    /// Whether the problem is an outage of the forge, which ends without a person.
    pub is_outage: bool,
    /// The questions that have no answer.
    pub questions: Vec<CodeQuestion>,
    /// The answers that are in force, by the ids of their questions.
    pub answers: BTreeMap<String, CodeAnswer>,
}

impl RepositoryView {
    /// The repositories of a policy's version in force, in its order.
    #[must_use]
    pub fn all(state: &State, policy: &PolicyName) -> Vec<Self> {
        let Some(record) = state.policies().get(policy) else { return Vec::new() };
        let Some(section) = record.repositories() else { return Vec::new() };
        let inputs = ScanInputs::of(state, record);
        let unread = FollowedRepository::default();
        let mut early = early_moves(state, record);
        let mut views = Vec::new();
        for repository in &section.include {
            let followed = state.followed(policy, &repository.name).unwrap_or(&unread);
            let reading = followed.reading.as_ref();
            views.push(Self {
                name: repository.name.clone(),
                commit: reading.map(head),
                pull_request: reading.and_then(|reading| reading.pull.clone()),
                is_current: inputs.is_current(Some(followed)),
                problem: followed.problem.clone().or(early.remove(repository.name.as_str())),
                is_outage: followed.is_outage,
                questions: followed.open_questions().cloned().collect(),
                answers: followed.answers.clone(),
            });
        }
        views
    }
}

fn head(reading: &RepositoryReading) -> String {
    match (&reading.heads.branch, &reading.pull) {
        (Some(commit), Some(PullRequest { state: PullState::Open, .. })) => commit.clone(),
        _ => reading.heads.base.clone(),
    }
}

/// Answers a question about the code of a followed repository.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AnswerRequest {
    /// The repository's name in the policy.
    pub repository: String,
    /// The question's id.
    pub question: String,
    /// The position of the answer in the question's `choices`, from 0.
    pub choice: u32,
    /// Why, for the audit log.
    #[serde(default)]
    pub reason: String,
}
