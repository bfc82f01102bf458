//! Records the readings of followed repositories, and people's answers to their questions.

use std::collections::BTreeSet;

use skein_model::ids::PolicyName;
use skein_model::problem::{Code, Problem};

use super::consumers;
use crate::consumers::{ConsumersReport, MAX_TEXT_CHARS, RepositoryScan};
use crate::policies::PolicyRecord;
use crate::repositories::{
    CodeAnswer, CodeQuestion, MAX_CHOICES, MAX_QUESTION_CHARS, MAX_QUESTIONS, RepositoryOutcome, RepositoryReading,
};
use crate::{Answer, Entry, State};

/// Most answers for one repository. They are part of the ledger's state.
const MAX_ANSWERS: usize = 1_000;

impl CodeQuestion {
    fn fits(&self) -> bool {
        let of_choices = self.choices.iter().flat_map(|choice| [&choice.label, &choice.line]);
        let of_table = self.table.iter().flat_map(|table| [&table.database, &table.table]);
        let mut strings = [&self.id, &self.file, &self.why].into_iter().chain(of_choices).chain(of_table);
        self.choices.len() <= MAX_CHOICES && strings.all(|text| text.chars().count() <= MAX_QUESTION_CHARS)
    }
}

impl RepositoryReading {
    fn fits(&self) -> bool {
        let mut names = [&self.branch, &self.heads.base_branch, &self.heads.base].into_iter().chain(&self.heads.branch);
        let mut of_uses = self.deployed.iter().flat_map(|one| [&one.file, &one.table.database, &one.table.table]);
        names.all(|name| name.chars().count() <= MAX_TEXT_CHARS)
            && self.deployed.len() <= consumers::MAX_OF_REPOSITORY
            && of_uses.all(|text| text.chars().count() <= MAX_QUESTION_CHARS)
            && self.questions.len() <= MAX_QUESTIONS
            && self.questions.iter().all(CodeQuestion::fits)
    }
}

fn names_in(record: Option<&PolicyRecord>) -> impl Iterator<Item = &str> {
    let section = record.and_then(PolicyRecord::repositories);
    section.into_iter().flat_map(|section| &section.include).map(|repository| repository.name.as_str())
}

fn stale(repository: &str, why: &str) -> Problem {
    Problem::new(Code::Stale, format!("repository {repository}"), why, "read it again")
}

/// Applies [`Entry::RepositoryFollowed`].
pub(in crate::apply) fn followed(
    state: &mut State,
    at_millis: u64,
    policy: &PolicyName,
    repository: &str,
    turn: u64,
    outcome: &RepositoryOutcome,
) -> Result<Answer, Problem> {
    if !names_in(state.policies.get(policy)).any(|name| name == repository) {
        return Err(stale(repository, "the policy does not name it"));
    }
    let mut record = state.followed(policy, repository).cloned().unwrap_or_default();
    if record.turn != turn {
        return Err(stale(repository, "another outcome was recorded first"));
    }
    if let RepositoryOutcome::Read { reading, report } = outcome {
        record_scan(state, at_millis, policy, repository, reading, report)?;
        record.answers.retain(|_, answer| !reading.lapsed_answers.contains(&answer.line));
        record.reading = Some(RepositoryReading { lapsed_answers: Vec::new(), ..reading.clone() });
    }
    if let RepositoryOutcome::Failed { problem, is_outage } = outcome {
        record.problem = Some(problem.clone());
        record.is_outage = *is_outage;
    } else {
        record.problem = record.reading.as_ref().and_then(|reading| reading.refusal.clone());
        record.is_outage = false;
    }
    record.turn += 1;
    record.since_millis = at_millis;
    state.followed.entry(policy.clone()).or_default().insert(repository.to_owned(), record);
    Ok(Answer::Applied)
}

fn record_scan(
    state: &mut State,
    at_millis: u64,
    policy: &PolicyName,
    repository: &str,
    reading: &RepositoryReading,
    report: &ConsumersReport,
) -> Result<(), Problem> {
    // A scan gets the time of its entry, and would then count as a check against the newer rules.
    if reading.rules_changed_at < state.rules_changed_at(policy) {
        return Err(stale(repository, "a table got new rules during the scan"));
    }
    let Some(scan) = report.scan.clone().filter(|_| reading.fits()) else {
        let why = "it is missing, or its commits or questions exceed the ledger's limits";
        return Err(Problem::new(Code::RequestInvalid, "the scan", why, "report this defect"));
    };
    let remote = scan.remote_name();
    let scan = Some(RepositoryScan { pull_request: reading.pull.clone(), ..scan });
    let report = ConsumersReport { repository: repository.to_owned(), scan, ..report.clone() };
    consumers::record(state, at_millis, policy, &report)?;

    let named: BTreeSet<&str> = names_in(state.policies.get(policy)).collect();
    let scans = state.consumers.entry(policy.clone()).or_default();
    if remote.is_some() {
        scans.retain(|name, other| named.contains(name.as_str()) || other.scan.remote_name() != remote);
    }
    // The forge was asked, so the pull request of an earlier branch does not carry over.
    if let Some(own) = scans.get_mut(repository) {
        own.scan.pull_request.clone_from(&reading.pull);
    }
    Ok(())
}

/// Applies [`Entry::CodeQuestionAnswered`].
pub(in crate::apply) fn answered(
    state: &mut State,
    stamp: crate::apply::Stamp<'_>,
    policy: &PolicyName,
    repository: &str,
    question: &str,
    choice: u32,
    reason: &str,
) -> Result<Answer, Problem> {
    let refusal = |code, why: &str, next| Problem::new(code, format!("question {question} of {repository}"), why, next);
    let unknown =
        || refusal(Code::NotFound, "the last scan did not ask it", "list the open questions with `skein inbox`");
    let record = state.followed.get_mut(policy).and_then(|all| all.get_mut(repository)).ok_or_else(unknown)?;
    let mut questions = record.reading.iter().flat_map(|reading| &reading.questions);
    let asked = questions.find(|asked| asked.id == question).ok_or_else(unknown)?;
    let Some(chosen) = usize::try_from(choice).ok().and_then(|index| asked.choices.get(index)) else {
        let next = "choose one of its answers, or change the code with a commit";
        return Err(refusal(Code::RequestInvalid, "it has no such choice", next));
    };
    if record.answers.get(question).is_some_and(|earlier| earlier.line == chosen.line) {
        return Ok(Answer::Unchanged);
    }
    if record.answers.len() >= MAX_ANSWERS {
        let why = format!("a repository can have {MAX_ANSWERS} answers");
        return Err(refusal(Code::RequestInvalid, &why, "commit its line to the repository's `.skein-engines`"));
    }
    let answer = CodeAnswer {
        line: chosen.line.clone(),
        by: stamp.actor.to_owned(),
        at_millis: stamp.at_millis,
        reason: reason.to_owned(),
    };
    record.answers.insert(question.to_owned(), answer);
    Ok(Answer::Applied)
}

/// Applies [`Entry::CutoverPostponed`].
pub(in crate::apply) fn postponed(state: &mut State, policy: &PolicyName, problem: Option<&Problem>) -> Answer {
    let before = match problem {
        Some(problem) => state.cutover_obstacles.insert(policy.clone(), problem.clone()),
        None => state.cutover_obstacles.remove(policy),
    };
    if before.as_ref() == problem { Answer::Unchanged } else { Answer::Applied }
}

/// Forgets the repositories that the versions in force no longer name, with their scans.
pub(in crate::apply) fn after_entry(state: &mut State, entry: &Entry) {
    if !matches!(entry, Entry::PolicyApplied { .. } | Entry::Approved { .. } | Entry::VersionDecided { .. }) {
        return;
    }
    state.followed.retain(|policy, records| {
        let named: BTreeSet<&str> = names_in(state.policies.get(policy)).collect();
        for (name, record) in records.extract_if(.., |name, _| !named.contains(name.as_str())) {
            if record.reading.is_some()
                && let Some(scans) = state.consumers.get_mut(policy)
            {
                scans.remove(&name);
            }
        }
        !records.is_empty()
    });
}
