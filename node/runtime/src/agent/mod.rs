//! Runs the agent (`skein_agent`) in a node: gives it tables and a model, and records and accepts what it proposes.

pub mod accept;
mod stuck;
pub mod workbench;

use std::sync::Arc;

use skein_agent::Advice;
use skein_ledger::proposals::{AgentProposal, ProposalKind};
use skein_ledger::{Answer, Entry};
use skein_model::hash::Hash256;
use skein_model::problem::Problem;
use skein_model::shown::shortened;
use skein_policy::Policy;

use crate::core::Core;
use crate::task::Task;

/// The agent's name in histories and in the audit log.
pub(crate) const ACTOR: &str = skein_node_config::AGENT_ACTOR;
const MAX_SUMMARY_CHARS: usize = 400;

/// Starts the work on stuck tables. The model has a task of its own, so that nothing waits for it.
pub fn start(core: &Arc<Core>) -> Vec<Task> {
    let rules = core.config.agent.background.then(|| Task::start(stuck::mend_all(core.clone())));
    let model = (rules.is_some() && core.model.is_some()).then(|| Task::start(stuck::ask_model(core.clone())));
    rules.into_iter().chain(model).collect()
}

/// A proposal that says nothing yet.
pub fn blank(policy: &Policy, kind: ProposalKind, key: &str, summary: &str) -> AgentProposal {
    AgentProposal {
        policy: policy.metadata.name.clone(),
        team: policy.metadata.owner.clone(),
        kind,
        key: Hash256::of(format!("{}\n{}\n{key}", policy.metadata.name, policy.metadata.owner).as_bytes()),
        cause: String::new(),
        runs: Vec::new(),
        tables: Vec::new(),
        summary: shortened(summary, MAX_SUMMARY_CHARS),
        effect: None,
        has_doubt: false,
        model: None,
        wants_model: false,
        is_of_file: false,
        body: None,
    }
}

/// Stores the advice, if there is one, and records the proposal. Returns its number.
pub async fn record(
    core: &Core,
    mut proposal: AgentProposal,
    advice: Option<Advice>,
    (replaces, actor): (Option<u64>, &str),
) -> Result<u64, Problem> {
    if let Some(Advice { summary, effect, body, tables, wants_model }) = advice {
        let asked = core.model.as_ref().filter(|_| !body.exchanges.is_empty()).map(|model| model.settings.name.clone());
        let (summary, has_doubt, model) =
            (shortened(&summary, MAX_SUMMARY_CHARS), !body.doubts.is_empty(), asked.or(proposal.model));
        let (hash, _) = core.store(body).await?;
        proposal =
            AgentProposal { summary, effect, has_doubt, model, wants_model, tables, body: Some(hash), ..proposal };
    }
    let is_answer = proposal.kind == ProposalKind::Wish;
    match core.ledger.propose(Entry::ProposalMade { proposal: Box::new(proposal), replaces }, actor).await? {
        (_, Answer::Refused(problem)) => Err(problem),
        (index, _) => Ok(replaces.filter(|_| is_answer).unwrap_or(index)),
    }
}
