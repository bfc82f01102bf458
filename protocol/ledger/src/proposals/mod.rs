//! The agent's proposals as the ledger keeps them. Diff, evidence and what was sent to a model are in a blob.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;
use skein_model::ids::{Generation, MigrationId, PolicyName, Run, TableName};
use skein_model::named_enum;
use skein_model::problem::Code;

use super::{Migration, Phase};

/// Most proposals that are kept. Closed ones make room, the oldest first.
pub const MAX_PROPOSALS: usize = 2_000;
/// Most tables of one proposal.
pub const MAX_PROPOSAL_TABLES: usize = 500;

/// The occasion of a proposal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ProposalKind {
    /// Tables are refused, quarantined or paused.
    Stuck,
    /// A person asked for it in words.
    Wish,
    /// The data suggests it.
    Suggestion,
}

/// What a change does to the data, from harmless to harmful.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ProposalEffect {
    /// No row and no value is lost.
    Lossless,
    /// Values are rewritten.
    ChangesValues,
    /// It drops rows, columns or values, or loosens a check.
    Loses,
}

impl ProposalEffect {
    /// In words.
    #[must_use]
    pub fn label(effect: Option<Self>) -> &'static str {
        match effect {
            Some(Self::Lossless) => "lossless",
            Some(Self::ChangesValues) => "changes values",
            Some(Self::Loses) => "drops or loosens",
            None => "no change",
        }
    }
}

named_enum! {
    /// The state of a proposal.
    pub enum ProposalState {
        /// The agent is working on a wish.
        Working = "working",
        /// It waits for a person.
        Open = "open",
        /// The agent found no change, or the wish was about a policy file. There is nothing to accept.
        Answered = "answered",
        /// It has become a generation of the policy.
        Accepted = "accepted",
        /// A person does not want it.
        Dismissed = "dismissed",
        /// One of its tables has moved on.
        Obsolete = "obsolete",
    }
}

/// A proposal as it is made.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AgentProposal {
    /// Its policy, which need not be applied.
    pub policy: PolicyName,
    /// The policy's team.
    pub team: String,
    /// Its occasion.
    pub kind: ProposalKind,
    /// Equal for proposals that say the same.
    pub key: Hash256,
    /// The key of the cause of stuck tables.
    pub cause: String,
    /// The runs that are stuck. It holds for as long as all of them are.
    pub runs: Vec<(MigrationId, Run)>,
    /// The tables that it helps, or was tried on.
    pub tables: Vec<TableName>,
    /// What it says, in one line.
    pub summary: String,
    /// Absent if it has no change.
    pub effect: Option<ProposalEffect>,
    /// Whether it rests on a guess that a person must confirm.
    pub has_doubt: bool,
    /// The model that was asked.
    pub model: Option<String>,
    /// Whether a model might do better than the rules did.
    pub wants_model: bool,
    /// Whether it is about a file and not about the applied policy.
    pub is_of_file: bool,
    /// Its blob. Absent while the agent works.
    pub body: Option<Hash256>,
}

/// A proposal and what became of it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProposalRecord {
    /// The proposal.
    pub made: AgentProposal,
    /// Who asked for it.
    pub by: String,
    /// When, milliseconds since 1970.
    pub at_millis: u64,
    /// Who accepted or dismissed it.
    pub decided_by: Option<String>,
    /// The generation that it became.
    pub generation: Option<Generation>,
}

/// Says that a new generation of a policy is an accepted proposal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Acceptance {
    /// Its number.
    pub proposal: u64,
    /// The generation that was changed. The entry is refused if there is a newer one.
    pub generation: Generation,
    /// Whether no person accepted it. The policy's submitter then stays who it was.
    pub is_unattended: bool,
}

impl Migration {
    /// Whether it has stopped by itself and waits for help.
    #[must_use]
    pub fn is_stuck(&self) -> bool {
        matches!(self.phase, Phase::Quarantined | Phase::Paused)
            && self.compared.is_none()
            && self.problem.as_ref().is_some_and(|problem| problem.code != Code::ByRequest)
    }
}

impl ProposalRecord {
    /// Whether a policy can let it be accepted without a person.
    #[must_use]
    pub fn is_certain(&self) -> bool {
        let made = &self.made;
        made.kind == ProposalKind::Stuck
            && made.effect == Some(ProposalEffect::Lossless)
            && !made.has_doubt
            && made.model.is_none()
    }
}
