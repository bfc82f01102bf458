//! The requests and replies between a node and the code that works on a repository. They are never stored.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};
use skein_ledger::consumers::{ConsumersReport, PullRequest, RepositoryScan, ScannedRepository, StatementResults};
use skein_ledger::repositories::{CodeQuestion, DeployedUse, RepositoryHeads};
use skein_model::glob::Glob;
use skein_model::hash::Hash256;
use skein_model::ids::{ConnectionName, TableName};
use skein_policy::{PolicyRepository, Repositories};

use super::Mapping;

/// A repository on a forge.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RepositoryRef {
    /// The forge's connection.
    pub connection: ConnectionName,
    /// Its name in the policy, such as `data/etl`.
    pub name: String,
}

/// Asks to scan and edit one repository.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DeliveryRequest {
    /// The policy's section, with an empty `include`.
    pub repositories: Repositories,
    /// The repository.
    pub repository: PolicyRepository,
    /// The name of Skein's branch.
    pub branch: String,
    /// The policy's tables, all of which are scanned for.
    pub mapping: Mapping,
    /// The sources whose uses are edited. Without any, nothing is pushed, and no engine or agent is asked.
    pub moving: BTreeSet<TableName>,
    /// People's answers, as further lines of `.skein-engines`.
    pub answers: Vec<String>,
    /// The tables that the policy's team may read on the verifying engine, beside the policy's own.
    pub readable: Vec<Glob>,
    /// The last record of the source's views.
    pub views: Option<ScannedRepository>,
    /// Whether the pull request is to be a draft.
    pub is_draft: bool,
    /// A digest of the task that the coding agent was last given.
    pub agent_tried: Option<Hash256>,
}

/// A pull request that is to be opened.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewPull {
    /// The branch to merge into.
    pub base: String,
    /// The branch with the edits.
    pub branch: String,
    /// Its title.
    pub title: String,
    /// Its description, in Markdown.
    pub description: String,
    /// Whether it begins as a draft.
    pub is_draft: bool,
}

/// The result of a [`DeliveryRequest`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PreparedDelivery {
    /// The heads after the push.
    pub heads: RepositoryHeads,
    /// The scan of their merge, with the newest pull request of Skein's branch.
    pub scan: RepositoryScan,
    /// The uses on the base branch that need a cut-over.
    pub deployed: Vec<DeployedUse>,
    /// The results of the verification.
    pub results: StatementResults,
    /// The doubts that are left.
    pub questions: Vec<CodeQuestion>,
    /// A digest of the uses that the model and the coding agent have left open; none if their edits are not on the branch.
    pub agent_tried: Option<Hash256>,
    /// The new record of the source's views, unless they are not known or there is nothing to record.
    pub views: Option<ConsumersReport>,
    /// Present if the branch has edits and no open pull request.
    pub to_open: Option<NewPull>,
    /// Why a person is needed: a wrong edit, a conflict, or a closed pull request.
    pub refusal: Option<String>,
    /// The request's answers that are about code which no longer exists.
    pub unused_answers: Vec<String>,
}

/// A pull request as its forge has it now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PullStatus {
    /// Its page and its state.
    pub pull: PullRequest,
    /// Its number in its repository.
    pub number: u64,
    /// The branch into which it is merged.
    pub base_branch: String,
    /// The id of its head commit.
    pub head: String,
    /// Why the forge's checks, reviews or conflicts forbid a merge now.
    pub obstacle: Option<String>,
    /// Why Skein cannot merge it although a person may, such as a merge queue.
    pub own_obstacle: Option<String>,
}

/// Why a call to a forge failed. It holds no secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ForgeFailure {
    /// The same call may succeed later. It may also have taken effect.
    Outage {
        /// The cause.
        why: String,
        /// How long the forge has asked to wait.
        retry_after_millis: Option<u64>,
    },
    /// The same call fails until a person changes something.
    Refused {
        /// The cause.
        why: String,
    },
}

impl fmt::Display for ForgeFailure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Outage { why, .. } | Self::Refused { why }) = self;
        formatter.write_str(why)
    }
}

impl std::error::Error for ForgeFailure {}
