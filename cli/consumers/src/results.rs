//! Carries the results of verifications to the node, and from there into later scans of the same statements.

use skein_ledger::consumers::{ProofLevel, StatementResult, StatementResults};

use crate::{Finding, Scan};

/// The evidence of a result that comes from the node.
const RECORDED: &str =
    "an earlier `skein consumers verify` has shown this, and only a run that compares rows can end it";

impl Finding {
    /// The result that the engine has just shown. A level without evidence comes from a `skein:verified` comment.
    fn compared(&self) -> Option<StatementResult> {
        self.evidence.as_ref().filter(|evidence| *evidence != RECORDED)?;
        match self.consumer.level? {
            ProofLevel::SameResult => Some(StatementResult::Same),
            ProofLevel::Differs if self.causes.is_empty() => Some(StatementResult::Differs),
            ProofLevel::Differs => Some(StatementResult::ChangedByRule),
            ProofLevel::Parses | ProofLevel::Binds => None,
        }
    }
}

impl Scan {
    /// The results of the statements of this new code. Those of Skein's own edits also hold for the old code, which is still in the files.
    #[must_use]
    pub fn results(&self, edited_by_skein: Option<&Self>) -> StatementResults {
        let mut results = StatementResults::new();
        self.add_results_to(&mut results);
        if let Some(old) = edited_by_skein {
            old.add_results_to(&mut results);
        }
        results
    }

    /// Adds the results of its verification. Where equal statements have several, the worst counts.
    pub fn add_results_to(&self, results: &mut StatementResults) {
        for one in &self.uses {
            let Some((statement, session)) = one.consumer.statement.zip(one.consumer.session) else { continue };
            let Some(result) = one.compared() else { continue };
            let known = results.entry(statement).or_default().entry(session).or_insert(result);
            *known = result.max(*known);
        }
    }

    /// Gives each statement the result that has just been shown, or else its recorded difference.
    #[must_use]
    pub fn with_differences(mut self, differences: &StatementResults) -> Self {
        for one in &mut self.uses {
            one.consumer.result = one.compared();
            if one.consumer.result.is_none() && one.consumer.has_difference_in(differences) {
                one.consumer.take_result(differences);
                one.evidence = Some(RECORDED.to_owned());
                one.offer_rule_review();
            }
        }
        self
    }
}
