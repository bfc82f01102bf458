//! Decides what follows from the poll of one repository, and turns the replies of its forge into outcomes for the ledger.

use skein_ledger::consumers::ConsumersReport;
use skein_ledger::repositories::{
    CodeQuestion, FollowedRepository, MAX_CHOICES, MAX_QUESTION_CHARS, MAX_QUESTIONS, RepositoryHeads,
    RepositoryOutcome, RepositoryReading,
};
use skein_model::hash::Hash256;
use skein_model::problem::{Code, Problem};
use skein_model::shown::truncated;

use super::ScanInputs;
use crate::consumers::{ForgeFailure, PreparedDelivery};

/// The first pause before a refused attempt is repeated. It doubles up to [`LONGEST_RETRY_MILLIS`].
const FIRST_RETRY_MILLIS: u64 = 5 * 60_000;
const LONGEST_RETRY_MILLIS: u64 = 60 * 60_000;

/// An attempt that needs a person. Only its follower remembers it, so a node that takes over tries once more.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RefusedAttempt {
    heads: RepositoryHeads,
    inputs: Hash256,
    at_millis: u64,
    pause_millis: u64,
}

impl RefusedAttempt {
    /// An attempt that was refused at `now`, perhaps after an `earlier` one.
    #[must_use]
    pub fn new(heads: RepositoryHeads, inputs: Hash256, now: u64, earlier: Option<&Self>) -> Self {
        let repeated = earlier.filter(|earlier| earlier.heads == heads && earlier.inputs == inputs);
        let pause_millis = repeated.map_or(FIRST_RETRY_MILLIS, |earlier| 2 * earlier.pause_millis);
        Self { heads, inputs, at_millis: now, pause_millis: pause_millis.min(LONGEST_RETRY_MILLIS) }
    }

    /// Whether it is too early to try these heads and inputs.
    fn postpones(&self, heads: &RepositoryHeads, inputs: Hash256, now: u64) -> bool {
        self.heads == *heads && self.inputs == inputs && now.abs_diff(self.at_millis) < self.pause_millis
    }
}

/// The step after a poll.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PollStep {
    /// Clone and scan the repository.
    Scan,
    /// The last reading still holds.
    Keep,
    /// The last attempt was refused, and nothing has changed since.
    Wait,
}

/// Decides from the heads that a poll has found, and from the present inputs.
#[must_use]
pub fn after_poll(
    followed: &FollowedRepository,
    heads: &RepositoryHeads,
    inputs: Hash256,
    refused: Option<&RefusedAttempt>,
    now: u64,
) -> PollStep {
    let same = followed.reading.as_ref().filter(|reading| reading.heads == *heads && reading.inputs == inputs);
    let is_postponed = refused.is_some_and(|refused| refused.postpones(heads, inputs, now));
    match same {
        Some(reading) if reading.refusal.is_none() && refused.is_none() => PollStep::Keep,
        // Its pull request is still watched, because reopening that may be the cure.
        Some(reading) if is_postponed && reading.refusal == followed.problem => PollStep::Keep,
        _ if is_postponed => PollStep::Wait,
        _ => PollStep::Scan,
    }
}

fn refusal(repository: &str, why: &str) -> Problem {
    let next = "remove the cause. Skein tries again at the next commit, and otherwise within an hour";
    Problem::new(Code::WrongPhase, format!("repository {repository}"), why, next)
}

/// The outcome of a failure, unless the record has it already. An outage is recorded once, whatever its later messages say.
#[must_use]
pub fn failure_outcome(
    repository: &str,
    followed: &FollowedRepository,
    failure: &ForgeFailure,
) -> Option<RepositoryOutcome> {
    let (mut problem, is_outage) = match failure {
        ForgeFailure::Outage { .. } if followed.is_outage => return None,
        ForgeFailure::Outage { why, .. } => {
            let next = "wait: Skein tries again by itself";
            (Problem::new(Code::ConnectionResting, format!("repository {repository}"), why, next), true)
        }
        ForgeFailure::Refused { why } => (refusal(repository, why), false),
    };
    problem.shorten();
    (followed.problem.as_ref() != Some(&problem)).then_some(RepositoryOutcome::Failed { problem, is_outage })
}

/// The outcome of a delivery. `inputs` and `followed` are those from before it began.
#[must_use]
pub fn reading_outcome(
    repository: &str,
    inputs: &ScanInputs,
    followed: &FollowedRepository,
    prepared: PreparedDelivery,
) -> RepositoryOutcome {
    // An answer whose question is asked again would otherwise hide that question for good.
    let mut lapsed_answers = Vec::new();
    for (id, answer) in &followed.answers {
        if prepared.unused_answers.contains(&answer.line) || prepared.questions.iter().any(|one| one.id == *id) {
            lapsed_answers.push(answer.line.clone());
        }
    }
    let reading = RepositoryReading {
        branch: inputs.branch.clone(),
        heads: prepared.heads,
        inputs: inputs.digest_for(Some(followed)),
        pull: prepared.scan.pull_request.clone(),
        questions: prepared.questions.into_iter().take(MAX_QUESTIONS).map(limited).collect(),
        agent_tried: prepared.agent_tried,
        refusal: prepared.refusal.map(|why| refusal(repository, &why)),
        rules_changed_at: inputs.rules_changed_at,
        lapsed_answers,
        deployed: prepared.deployed,
    };
    let report = ConsumersReport {
        repository: repository.to_owned(),
        scan: Some(prepared.scan),
        results: prepared.results,
        ..ConsumersReport::default()
    };
    RepositoryOutcome::Read { reading, report }
}

/// Cuts a question to the ledger's limits. A line that was cut or has a line break would state something else, so its choice goes.
fn limited(mut question: CodeQuestion) -> CodeQuestion {
    question
        .choices
        .retain(|one| one.line.chars().count() <= MAX_QUESTION_CHARS && !one.line.contains(char::is_control));
    question.choices.truncate(MAX_CHOICES);
    let labels = question.choices.iter_mut().map(|choice| &mut choice.label);
    for text in [&mut question.file, &mut question.why].into_iter().chain(labels) {
        *text = truncated(text, MAX_QUESTION_CHARS);
    }
    question
}
