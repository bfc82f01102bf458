//! The repositories that a policy names and the fleet follows. Their scans are stored with all other
//! [consumers](crate::consumers); this module has the commits that were read, the pull request, and the questions for people.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;
use skein_model::ids::TableName;
use skein_model::problem::Problem;

use crate::consumers::{ConsumersReport, PullRequest, PullState};

/// Most questions that are recorded for a repository. Further ones appear as these are settled.
pub const MAX_QUESTIONS: usize = 100;
/// Most choices of a question.
pub const MAX_CHOICES: usize = 8;
/// Most characters of each string in a question.
pub const MAX_QUESTION_CHARS: usize = 600;

/// The commit ids of a repository's two branches.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RepositoryHeads {
    /// The name of the branch that the policy names, or else of the default branch.
    pub base_branch: String,
    /// The head of the branch that the policy names.
    pub base: String,
    /// The head of Skein's branch, if that exists.
    pub branch: Option<String>,
}

/// One possible answer to a question.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CodeChoice {
    /// The answer in words.
    pub label: String,
    /// The line of `.skein-engines` that it stands for.
    pub line: String,
}

/// A doubt about code that only a person can settle.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CodeQuestion {
    /// Identifies it within its repository, also across scans.
    pub id: String,
    /// The file's path.
    pub file: String,
    /// The line, from 1.
    pub line: u32,
    /// The source table; null if the code may use any.
    pub table: Option<TableName>,
    /// The doubt.
    pub why: String,
    /// The possible answers. If there are none, only a commit settles it.
    pub choices: Vec<CodeChoice>,
}

/// A person's answer to a question.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CodeAnswer {
    /// The line that scans read as if it were in `.skein-engines`.
    pub line: String,
    /// The name of the person who gave it.
    pub by: String,
    /// When, in milliseconds since 1970.
    pub at_millis: u64,
    /// The reason that they gave.
    pub reason: String,
}

/// A use on the base branch that is wrong while its table is not cut over: it writes the new table, or was edited for a new table that
/// takes the old one's name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeployedUse {
    /// The source table.
    pub table: TableName,
    /// The file's path.
    pub file: String,
    /// The line, from 1.
    pub line: u32,
}

/// The result of scanning and editing a repository once.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RepositoryReading {
    /// The name of Skein's branch.
    pub branch: String,
    /// The commits whose merge was scanned.
    pub heads: RepositoryHeads,
    /// A digest of the facts in the ledger on which the result depends, from before the scan began.
    pub inputs: Hash256,
    /// The newest pull request of Skein's branch.
    pub pull: Option<PullRequest>,
    /// The doubts that were left.
    pub questions: Vec<CodeQuestion>,
    /// A digest of the task that the coding agent was last given, so that it does not get the same one again.
    pub agent_tried: Option<Hash256>,
    /// Why the edits could not be delivered without a person.
    pub refusal: Option<Problem>,
    /// When a table of the policy had last got new rules before the scan began, or 0.
    pub rules_changed_at: u64,
    /// The lines of answers that the scan was given, and that settle nothing. The ledger forgets those answers.
    pub lapsed_answers: Vec<String>,
    /// The uses at `heads.base` that need a cut-over, whether or not their tables have had it.
    pub deployed: Vec<DeployedUse>,
}

/// A repository that the fleet follows.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowedRepository {
    /// Counts its outcomes. An entry that was decided at an earlier one is refused.
    pub turn: u64,
    /// The last reading. It stays while later attempts fail.
    pub reading: Option<RepositoryReading>,
    /// Why the last attempt failed, or else the reading's refusal.
    pub problem: Option<Problem>,
    /// Whether the problem ends without a person.
    pub is_outage: bool,
    /// When its last outcome was recorded, in milliseconds since 1970.
    pub since_millis: u64,
    /// The answers that are in force, by the ids of their questions.
    pub answers: BTreeMap<String, CodeAnswer>,
}

impl FollowedRepository {
    /// The lines of its answers, the oldest first.
    #[must_use]
    pub fn answer_lines(&self) -> Vec<String> {
        let mut answers = Vec::from_iter(self.answers.values());
        answers.sort_by_key(|answer| answer.at_millis);
        answers.into_iter().map(|answer| answer.line.clone()).collect()
    }

    /// Whether the pull request of its last reading is merged.
    #[must_use]
    pub fn is_merged(&self) -> bool {
        let pull = self.reading.as_ref().and_then(|reading| reading.pull.as_ref());
        pull.is_some_and(|pull| pull.state == PullState::Merged)
    }

    /// The pull request of its last reading, if that is open and still has its branch.
    pub(crate) fn open_pull(&self) -> Option<ReviewedCommit> {
        let reading = self.reading.as_ref()?;
        let pull = reading.pull.as_ref().filter(|pull| pull.state == PullState::Open)?;
        Some(ReviewedCommit {
            branch: reading.branch.clone(),
            base_branch: reading.heads.base_branch.clone(),
            commit: reading.heads.branch.clone()?,
            url: pull.url.clone(),
        })
    }

    /// The questions of its last reading that have no answer.
    pub fn open_questions(&self) -> impl Iterator<Item = &CodeQuestion> {
        let questions = self.reading.iter().flat_map(|reading| &reading.questions);
        questions.filter(|question| !self.answers.contains_key(&question.id))
    }
}

/// The outcome of an attempt to follow a repository.
#[allow(clippy::large_enum_variant, reason = "the entry boxes the whole outcome")]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RepositoryOutcome {
    /// It was scanned.
    Read {
        /// The commits, the pull request and the questions.
        reading: RepositoryReading,
        /// The scan, and the results of its verification.
        report: ConsumersReport,
    },
    /// It could not be polled or scanned.
    Failed {
        /// The cause.
        problem: Problem,
        /// Whether that ends without a person.
        is_outage: bool,
    },
    /// After a failure, a poll has found that the last reading still holds.
    Recovered,
}

/// The head of an open pull request, which an approval of a cut-over covers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReviewedCommit {
    /// Skein's branch.
    pub branch: String,
    /// The branch into which it must be merged.
    pub base_branch: String,
    /// The commit's id.
    pub commit: String,
    /// The pull request's page.
    pub url: String,
}
