//! Proposals are made, replaced, dismissed and accepted.

use skein_model::ids::PolicyName;
use skein_model::problem::{Code, Problem};

use super::Stamp;
use crate::proposals::{Acceptance, AgentProposal, MAX_PROPOSALS, ProposalKind, ProposalRecord, ProposalState};
use crate::{Answer, State};

const LIST: &str = "list the proposals: skein proposals";

fn undecided(state: &State, number: u64) -> Result<&ProposalRecord, Problem> {
    let refused = |code, why: String| Err(Problem::new(code, format!("proposal {number}"), why, LIST));
    match state.proposals.get(&number) {
        None => refused(Code::NotFound, "there is none of this number; a newer one may have replaced it".to_owned()),
        Some(record) if record.decided_by.is_some() => {
            refused(Code::WrongPhase, format!("it is {}", record.state(state)))
        }
        Some(record) => Ok(record),
    }
}

/// A proposal that replaces another gets a new number, so that nobody accepts what they have not seen. An answer keeps its wish's.
pub(super) fn made(
    state: &mut State,
    stamp: Stamp<'_>,
    made: &AgentProposal,
    replaces: Option<u64>,
) -> Result<Answer, Problem> {
    let (by, at_millis) = (stamp.actor.to_owned(), stamp.at_millis);
    let record = ProposalRecord { made: made.clone(), by, at_millis, decided_by: None, generation: None };
    let earlier = replaces.map(|number| undecided(state, number)).transpose()?;
    let number = replaces.filter(|_| earlier.is_some_and(|earlier| earlier.made.body.is_none())).unwrap_or(stamp.index);
    let others = || state.proposals.iter().filter(|(number, _)| Some(**number) != replaces);
    let is_open = |other: &ProposalRecord| other.state(state) == ProposalState::Open;
    let shares_a_run = |other: &ProposalRecord| {
        other.made.cause == made.cause && other.made.runs.iter().any(|run| made.runs.contains(run))
    };
    if others().any(|(_, other)| shares_a_run(other) && is_open(other)) {
        return Ok(Answer::Unchanged);
    }
    let mut removed = replaces;
    if replaces.is_none() && state.proposals.len() >= MAX_PROPOSALS {
        // An open proposal for stuck tables would be made again at once.
        let spare = others()
            .find(|(_, other)| !is_open(other))
            .or_else(|| others().find(|(_, other)| other.made.kind != ProposalKind::Stuck));
        let full = || {
            Problem::new(
                Code::NodeBusy,
                "the proposal",
                format!("{MAX_PROPOSALS} others are open"),
                "accept or dismiss some",
            )
        };
        removed = Some(*spare.ok_or_else(full)?.0);
    }
    state.proposals.retain(|number, _| Some(*number) != removed);
    state.proposals.insert(number, record);
    Ok(Answer::Applied)
}

pub(super) fn dismissed(state: &mut State, stamp: Stamp<'_>, number: u64) -> Result<Answer, Problem> {
    undecided(state, number)?;
    state.proposals.entry(number).and_modify(|record| record.decided_by = Some(stamp.actor.to_owned()));
    Ok(Answer::Applied)
}

/// Refuses an acceptance that comes too late, and an unattended one of a proposal that needs a person.
pub(super) fn may_accept(state: &State, policy: &PolicyName, acceptance: Acceptance) -> Result<(), Problem> {
    let record = undecided(state, acceptance.proposal)?;
    let (code, why) = match record.state(state) {
        ProposalState::Open if record.made.effect.is_none() || record.made.policy != *policy => {
            (Code::WrongPhase, "it has no change of this policy".to_owned())
        }
        ProposalState::Open if acceptance.is_unattended && !record.is_certain() => {
            (Code::Forbidden, "it needs a person".to_owned())
        }
        ProposalState::Open
            if state.policies.get(policy).map(|policy| policy.generation) == Some(acceptance.generation) =>
        {
            return Ok(());
        }
        ProposalState::Open => {
            (Code::PlanChanged, format!("the policy has changed since generation {}", acceptance.generation))
        }
        other => (Code::WrongPhase, format!("it is {other}")),
    };
    Err(Problem::new(code, format!("proposal {}", acceptance.proposal), why, LIST))
}
