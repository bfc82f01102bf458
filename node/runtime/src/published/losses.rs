//! Gathers the facts about a table's losses. `skein_decisions::losses` judges them.

use skein_decisions::index::{TableIndex, omissions};
use skein_ledger::Migration;
use skein_model::evidence::TableEvidence;
use skein_model::loss::LossAnswer;
use skein_model::plan::Plan;

use crate::core::{Core, DocumentError};

/// The answers in the version of the table's policy that is in force. A policy that cannot be read accepts nothing.
pub fn answers(core: &Core, table: &Migration) -> Vec<LossAnswer> {
    let policy = core.ledger.read(|state| core.parsed_policy(state.policies().get(&table.policy)?));
    policy.map(|policy| policy.spec.accept.clone()).unwrap_or_default()
}

/// The plan and the evidence of a published table's first copy.
pub struct FirstCopy {
    plan: Plan,
    evidence: TableEvidence,
    answers: Vec<LossAnswer>,
}

impl FirstCopy {
    /// Reads the documents of a table's first copy, if it has an intent.
    pub async fn of(core: &Core, table: &Migration) -> Result<Option<Self>, DocumentError> {
        let Some(intent) = table.first_intent() else { return Ok(None) };
        let plan = core.document("the plan", intent.plan).await?;
        let evidence = core.commit_record(intent.evidence).await?.evidence;
        Ok(Some(Self { plan, evidence, answers: answers(core, table) }))
    }

    /// Adds its omissions and all consent to an index, which has only those of the rounds.
    pub fn complete(&self, index: &mut TableIndex) {
        index.omissions = omissions::of_table(&self.plan, Some(&self.evidence), Some(index));
        index.accepted_losses = omissions::consent(&self.evidence, &index.accepted_losses, &self.answers);
    }
}
