//! The team: it answers questions, approves, merges where Skein does not, and may revert. Each request goes to any node, and can be lost.

use serde_json::{Value, json};
use skein_ledger::consumers::PullState;
use skein_ledger::cutover::{CutoverDecision, CutoverStep};
use skein_protocol::api::CutoverView;
use skein_protocol::consumers::{RepositoryView, SeenCommits};
use skein_testing::forge::{Event, Job, MemoryForge};

use super::story::REPOSITORIES;
use crate::client::Call;
use crate::hosts::Course;

/// A person merges a pull request that Skein has not merged within this time.
const MERGE_PATIENCE_MILLIS: u64 = 60_000;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Progress {
    /// The team waits, for this reason.
    Waiting(String),
    Finished,
}

#[allow(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct People {
    forge: MemoryForge,
    pub(super) lets_skein_merge: bool,
    pub(super) reverts: bool,
    has_approved: bool,
    has_begun_revert: bool,
}

fn ask(course: &mut Course, call: Call) -> Result<Value, String> {
    let machine = course.draw.index(course.fleet.machines.len());
    course.ask(machine, call)
}

fn decide(course: &mut Course, cutover: &CutoverView, body: &Value) -> Result<(), String> {
    ask(course, Call::post(format!("/v1/cutovers/{}/decision", cutover.number), body.to_string())).map(drop)
}

fn read<T: serde::de::DeserializeOwned>(course: &mut Course, path: &str) -> Result<T, String> {
    serde_json::from_value(ask(course, Call::get(path.to_owned()))?).map_err(|error| format!("{path}: {error}"))
}

impl People {
    pub(super) fn new(forge: MemoryForge, lets_skein_merge: bool, reverts: bool) -> Self {
        Self { forge, lets_skein_merge, reverts, has_approved: false, has_begun_revert: false }
    }

    pub(super) fn act(&mut self, course: &mut Course) -> Progress {
        self.try_to_act(course).unwrap_or_else(Progress::Waiting)
    }

    fn try_to_act(&mut self, course: &mut Course) -> Result<Progress, String> {
        let cutovers: Vec<CutoverView> = read(course, "/v1/cutovers")?;
        let newest = cutovers.into_iter().max_by_key(|cutover| cutover.number);
        let Some(cutover) = newest.filter(|cutover| cutover.step != CutoverStep::Aborted) else {
            return answer_questions(course);
        };
        match cutover.step {
            CutoverStep::Approval if cutover.waits_for == Some(CutoverDecision::Approve) => {
                self.approve(course, &cutover)?;
            }
            CutoverStep::Merge => self.help_to_merge(course, &cutover)?,
            CutoverStep::MergeBack => self.restore_old_code(course, &cutover),
            CutoverStep::Done if self.reverts => {
                if !std::mem::replace(&mut self.has_begun_revert, true) && course.seed.is_multiple_of(4) {
                    self.forge.commit_moved(REPOSITORIES[0], &Job::writing("probation.sql", &course.tables[..1]));
                }
                let migrations = Vec::from_iter(cutover.tables.iter().map(|table| table.migration));
                ask(course, Call::post("/v1/revert", json!({ "migrations": migrations }).to_string()))?;
            }
            CutoverStep::Done | CutoverStep::Reverted => return Ok(Progress::Finished),
            _ => {}
        }
        Ok(Progress::Waiting(format!("cut-over {}: {}; {:?}", cutover.number, cutover.summary, cutover.problem)))
    }

    /// Merges the opposite pull requests, and then undoes by hand what they have left.
    fn restore_old_code(&self, course: &mut Course, cutover: &CutoverView) {
        // The view may be old, so an open pull request can also be the draft for the next cut-over.
        let has_opposite = |repository: &&str| {
            let newest = self.forge.pulls(repository).pop();
            newest.is_some_and(|pull| pull.state == PullState::Open && pull.branch.contains("_revert_"))
        };
        if let Some(repository) = REPOSITORIES.into_iter().find(has_opposite) {
            self.forge.merge_by_hand(repository);
        } else if cutover.problem.is_some() {
            course.wait_between(30_000, 40_000);
            for repository in REPOSITORIES {
                if !has_opposite(&repository) && !self.forge.moved_jobs(repository).is_empty() {
                    self.forge.restore_old_code(repository);
                    course.tape.mark("old code restored by hand");
                }
            }
        }
    }

    /// Skein neither merges nor accepts a head that is not approved, so a person does both. A person also merges what is overdue.
    fn help_to_merge(&self, course: &mut Course, cutover: &CutoverView) -> Result<(), String> {
        let mut has_amended = false;
        let mut has_open = false;
        let began = cutover.steps.iter().filter_map(|step| step.began_at).max().unwrap_or(cutover.now);
        let is_overdue = cutover.problem.is_some() && cutover.now > began + MERGE_PATIENCE_MILLIS;
        for approved in &cutover.pull_requests {
            let pulls = self.forge.pulls(&approved.repository);
            let pull = pulls
                .iter()
                .rfind(|pull| !pull.branch.contains("_revert_"))
                .ok_or("the forge lacks an approved pull request")?;
            let is_amended = pull.head != approved.commit;
            has_amended |= is_amended;
            has_open |= pull.state == PullState::Open;
            let needs_person = is_amended || is_overdue || !self.lets_skein_merge;
            if pull.state == PullState::Open && needs_person && course.draw.chance(30) {
                self.forge.merge_by_hand(&approved.repository);
            }
        }
        if has_amended && !has_open {
            decide(course, cutover, &json!({ "decision": "confirm" }))?;
        }
        Ok(())
    }

    fn approve(&mut self, course: &mut Course, seen: &CutoverView) -> Result<(), String> {
        // A commit can arrive between the review and the approval, and must not get that approval.
        if course.draw.chance(20) {
            self.forge.amend(course.draw.one_of(&REPOSITORIES));
        }
        course.wait_between(0, 4_000);
        for pull in &seen.pull_requests {
            self.forge.note(Event::Approved { commit: pull.commit.clone() });
        }
        let body = json!({ "decision": "approve", "commits": SeenCommits::confirming(&seen.scans) });
        decide(course, seen, &body)?;
        if std::mem::replace(&mut self.has_approved, true) {
            course.tape.mark("approval of other commits");
        }
        Ok(())
    }
}

fn answer_questions(course: &mut Course) -> Result<Progress, String> {
    let repositories: Vec<RepositoryView> = read(course, "/v1/policies/db0/repositories")?;
    for repository in &repositories {
        for question in repository.questions.iter().filter(|question| !repository.answers.contains_key(&question.id)) {
            let body = json!({ "repository": repository.name, "question": question.id, "choice": 0, "reason": "" });
            ask(course, Call::post("/v1/policies/db0/answers", body.to_string()))?;
            course.tape.mark("question answered");
        }
    }
    Ok(Progress::Waiting(format!("no cut-over is open: {repositories:?}")))
}
