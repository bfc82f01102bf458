//! The agent's proposals: requests, rows and details.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};
use skein_ledger::proposals::{ProposalEffect, ProposalKind, ProposalState};
use skein_model::ids::{Generation, PolicyName, TableName};
use skein_model::problem::Problem;
use skein_policy::PolicyChange;

use super::RowsPreview;

/// Most characters of a wish.
pub const MAX_WISH_CHARS: usize = 1_000;

/// Asks the agent about an applied policy, or about a policy's text.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct AgentRequest {
    /// The wish in plain words. Without one, the agent makes suggestions from the data.
    pub wish: String,
    /// The name of an applied policy.
    pub policy: Option<PolicyName>,
    /// The text of a policy, in place of `policy`.
    pub document: Option<String>,
    /// Limits it to one table.
    pub dataset: Option<TableName>,
}

/// Selects proposals.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct ProposalFilter {
    /// Those of one policy.
    pub policy: Option<PolicyName>,
    /// Also those that wait for nobody.
    pub all: bool,
}

/// Accepts or dismisses a proposal.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct ProposalDecision {
    /// The reason, for the audit log.
    pub reason: String,
    /// The generation whose diff the caller has seen. Accepting is refused if the policy has a newer one.
    pub generation: Option<Generation>,
}

/// A proposal in a list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ProposalRow {
    /// Its number.
    pub number: u64,
    /// Its policy.
    pub policy: PolicyName,
    /// The policy's team.
    pub team: String,
    /// Its occasion.
    pub kind: ProposalKind,
    /// Its state.
    pub state: ProposalState,
    /// What it says, in one line.
    pub summary: String,
    /// Absent if it has no change.
    pub effect: Option<ProposalEffect>,
    /// The tables that it helps, or was tried on.
    pub tables: Vec<TableName>,
    /// The model that was asked. Absent if the agent's rules sufficed.
    pub model: Option<String>,
    /// When it was made, milliseconds since 1970.
    pub at_millis: u64,
    /// Who accepted or dismissed it.
    pub decided_by: Option<String>,
    /// The generation that it became.
    pub generation: Option<Generation>,
}

/// What the agent found and verified. It holds no rows, unless some were sent to a model.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ProposalBody {
    /// The wish that it answers.
    pub wish: Option<String>,
    /// The problem of its first table.
    #[serde(default, deserialize_with = "without_quoted_values")]
    #[schemars(!default)]
    pub problem: Option<Problem>,
    /// The change, if the agent has one that passed verification.
    pub change: Option<PolicyChange>,
    /// The change as a unified diff of the policy.
    pub diff: String,
    /// The text of the policy file that it is about.
    pub document: Option<String>,
    /// The evidence for it.
    pub findings: Vec<String>,
    /// What the agent cannot know, and a person must confirm.
    pub doubts: Vec<String>,
    /// Whether the stuck table would keep the names, types and partitioning that the policy states. Release 0.5 did not check this.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keeps_policy: bool,
    /// Who must do what, where a change of the policy does not help.
    pub next: Option<String>,
    /// The checks that it has passed.
    pub verified: Vec<String>,
    /// What nobody has checked yet.
    pub unverified: Vec<String>,
    /// Rows that broke a rule before the change, by file and number.
    pub offenders: Vec<(String, u64)>,
    /// Every call to the model. Only the team's operators and approvers get them.
    pub exchanges: Vec<ModelExchange>,
}

/// One call to a model.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ModelExchange {
    /// The body of the request, exactly.
    pub sent: String,
    /// The model's reply. Empty if there was none.
    pub reply: String,
    /// Tokens of request and reply, as the endpoint counts them.
    pub tokens: u64,
    /// What became of it.
    pub outcome: String,
}

/// One proposal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ProposalDetail {
    /// Its row.
    pub row: ProposalRow,
    /// Its change and evidence. The diff of an open proposal is against the present generation.
    pub body: ProposalBody,
    /// The policy's present generation, while the proposal is open.
    pub generation: Option<Generation>,
    /// Other tables that accepting it would plan again.
    pub replanned: u32,
    /// Rows before and after, read just now. Only the team's operators and approvers get them.
    pub rows: Option<RowsPreview>,
    /// Why the change no longer applies, or its rows cannot be read.
    pub trouble: Option<Problem>,
}

/// Releases up to 0.6 quoted a table's values in a problem.
fn without_quoted_values<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Problem>, D::Error> {
    let mut problem = Option::deserialize(deserializer)?;
    problem.iter_mut().for_each(Problem::hide_quoted_values);
    Ok(problem)
}

#[cfg(test)]
mod tests {
    use skein_model::problem::Code;

    use super::*;

    #[test]
    fn a_stored_proposal_loses_its_quoted_values_when_it_is_decoded() {
        let problem = Problem::new(Code::Difference, "a batch", r#"no value is an int, for instance "secret""#, "");
        let stored = serde_json::to_string(&ProposalBody { problem: Some(problem), ..ProposalBody::default() });
        let decoded: ProposalBody = serde_json::from_str(&stored.unwrap()).unwrap();
        assert_eq!(decoded.problem.unwrap().why, r#"no value is an int, for instance "aaaaaa""#);
    }
}
