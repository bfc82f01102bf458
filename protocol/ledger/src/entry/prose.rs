//! Finds the prose in an entry, so that quoted input cannot make the entry too large to propose.

use skein_model::problem::{Problem, shorten};

use super::Entry;
use crate::exports::ExportStep;
use crate::outage::OutageChange;
use crate::repositories::RepositoryOutcome;
use crate::tasks::TaskEnd;

impl Entry {
    /// Shortens its problems and explanations. Names and locations identify something, and stay whole.
    pub(crate) fn shorten_prose(&mut self) {
        match self {
            Self::Refused { problem, .. }
            | Self::BatchFailed { problem, .. }
            | Self::WorkFailed { problem, .. }
            | Self::Differs { problem, .. }
            | Self::WithdrawRefused { problem, .. }
            | Self::WrittenLate { problem, .. } => problem.shorten(),
            Self::Outage(_, OutageChange::Met { cause, .. }) => cause.problem.shorten(),
            Self::CutoverAdvanced { problem, .. } | Self::CutoverPostponed { problem, .. } => {
                problem.iter_mut().for_each(Problem::shorten);
            }
            Self::RepositoryFollowed { outcome, .. } => match &mut **outcome {
                RepositoryOutcome::Read { reading, .. } => reading.refusal.iter_mut().for_each(Problem::shorten),
                RepositoryOutcome::Failed { problem, .. } => problem.shorten(),
                RepositoryOutcome::Recovered => {}
            },
            Self::RoundOpened { lag, .. } | Self::LagChanged { lag, .. } => {
                lag.problem.iter_mut().for_each(|problem| problem.shorten());
            }
            Self::Planned { plan, .. } => {
                plan.rules.iter_mut().flat_map(|rules| &mut rules.question).for_each(shorten);
            }
            Self::Replanned { why, .. }
            | Self::Postponed { why, .. }
            | Self::Exported { step: ExportStep::Refused(_, why) | ExportStep::Failed(why), .. } => shorten(why),
            Self::ProposalMade { proposal, .. } => shorten(&mut proposal.summary),
            Self::Compared { verified, problem, .. } => {
                shorten(&mut verified.summary);
                problem.iter_mut().for_each(Problem::shorten);
            }
            Self::TaskEnded { end, .. } => match &mut **end {
                TaskEnd::Verified(verified, problem) => {
                    shorten(&mut verified.summary);
                    problem.iter_mut().for_each(Problem::shorten);
                }
                TaskEnd::Refused(problem) => problem.shorten(),
                _ => {}
            },
            // The API limits the reasons that people give.
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use skein_model::problem::Code;
    use skein_wire::Kind;

    use super::*;
    use crate::State;
    use crate::fold::Fold;
    use crate::following::Lag;
    use crate::scenario::Scenario;

    #[test]
    fn entries_that_quote_megabytes_fit_into_a_proposal() {
        let mut scenario = Scenario::default();
        let id = scenario.policy("p", &["t"], |_| ())[0];
        let fence = scenario.fence(id);
        let long = || "x".repeat(5 << 20);
        let problem = || Problem::new(Code::FileDamaged, long(), "it is damaged", "restore it");
        let lag =
            Lag { behind: 0, as_of: 0, problem: Some(Box::new(problem())), overdue_since: None, is_partial: false };
        for mut entry in [
            Entry::Differs { fence, batch: None, problem: problem(), evidence: None },
            Entry::Replanned { fence, batch: None, why: long() },
            Entry::LagChanged { fence, lag },
            Entry::TaskEnded { fence, end: Box::new(TaskEnd::Refused(problem())) },
        ] {
            assert!(skein_wire::encode(Kind::Proposal, &entry).is_err());
            State::shorten(&mut entry);
            assert!(skein_wire::encode(Kind::Proposal, &entry).unwrap().len() < 2_000);
        }
    }
}
