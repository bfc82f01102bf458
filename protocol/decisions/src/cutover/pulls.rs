//! Judges a forge's answers about the pull requests of a cut-over.

use skein_ledger::consumers::{MAX_TEXT_CHARS, NAMED_PLACES, PullState};
use skein_ledger::cutover::{Cutover, CutoverStep};
use skein_ledger::policies::PolicyRecord;
use skein_ledger::repositories::ReviewedCommit;
use skein_ledger::{Migration, State};
use skein_model::note::NameList;
use skein_model::problem::{Code, Problem};
use skein_model::shown;

use crate::consumers::PullStatus;

/// A final proof that has waited this long for the repositories is made again, because a source may have been written since.
const PROOF_KEPT_MILLIS: u64 = 10 * 60 * 1_000;

/// The reason why one repository keeps a step from ending.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PullFinding {
    /// It may pass, so the forge is asked again.
    Obstacle(String),
    /// The approved commit can no longer be merged.
    Unapproved(String),
}

impl PullFinding {
    /// The reason in words.
    #[must_use]
    pub fn why(&self) -> &str {
        let (Self::Obstacle(why) | Self::Unapproved(why)) = self;
        why
    }
}

/// The next action on an approved pull request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PullAction {
    /// It is merged at the approved commit.
    Nothing,
    /// The pull request with this number may be merged at the approved commit.
    Merge(u64),
}

/// Compares a pull request with its approval. The checks before the hand-over and the merge after it all ask here.
///
/// # Errors
/// When it is not merged at the approved commit, and cannot be now.
pub fn judge(
    cutover: &Cutover,
    approved: &ReviewedCommit,
    found: Option<&PullStatus>,
) -> Result<PullAction, PullFinding> {
    let url = &approved.url;
    let Some(found) = found else { return Err(PullFinding::Obstacle(format!("{url} was not found"))) };
    let is_approved = found.head == approved.commit;
    let has_other_base = found.base_branch != approved.base_branch;
    let other_base = || format!("{url} has the target branch {}, not {}", found.base_branch, approved.base_branch);
    let own_obstacle = if cutover.settings.merges { found.own_obstacle.as_ref() } else { None };
    match (found.pull.state, found.obstacle.as_ref().or(own_obstacle)) {
        (PullState::Merged, _) if has_other_base => Err(PullFinding::Unapproved(other_base())),
        (PullState::Open, _) if has_other_base => Err(PullFinding::Obstacle(other_base())),
        (PullState::Merged, _) if is_approved => Ok(PullAction::Nothing),
        (PullState::Merged, _) => {
            Err(PullFinding::Unapproved(format!("{url} was merged with a commit that is not approved")))
        }
        // Stopped writers do not wait for a person to reopen it.
        (PullState::Closed, _) if cutover.stopped_at.is_some() => {
            Err(PullFinding::Unapproved(format!("{url} is closed")))
        }
        (PullState::Closed, _) => Err(PullFinding::Obstacle(format!("{url} is closed"))),
        (PullState::Open, _) if !is_approved => {
            Err(PullFinding::Obstacle(format!("{url} has a commit that is not approved")))
        }
        (PullState::Open, Some(why)) => Err(PullFinding::Obstacle(format!("{url} cannot be merged: {why}"))),
        (PullState::Open, None) => Ok(PullAction::Merge(found.number)),
    }
}

/// Decides whether Skein itself merges a pull request that [`judge`] allows. `base` is the present head of its base branch.
///
/// # Errors
/// When the merge is left to a person.
pub fn may_merge(state: &State, cutover: &Cutover, repository: &str, base: &str) -> Result<(), PullFinding> {
    let url = cutover.commits.get(repository).map_or(repository, |approved| &approved.url);
    // Nothing is scanned from the hand-over on.
    let reading = state.followed(&cutover.policy, repository).and_then(|followed| followed.reading.as_ref());
    if reading.is_none_or(|reading| reading.heads.base != base) {
        let why = format!("the base branch of {url} has a commit that is not scanned, so a person must merge it");
        return Err(PullFinding::Obstacle(why));
    }
    let in_force = state.policies().get(&cutover.policy).and_then(PolicyRecord::cutover_terms);
    let is_allowed = cutover.settings.merges && in_force.is_some_and(|terms| terms.merges);
    // A table that was taken out of a failing hand-over has edits in these pull requests too.
    if is_allowed && cutover.migrations(state).all(Migration::is_handed_over) {
        Ok(())
    } else {
        Err(PullFinding::Obstacle(format!("{url} waits for a person to merge it")))
    }
}

/// Whether the newest pull request of a repository, which `is_merged` or not, needs an opposite before the writers go back.
///
/// # Errors
/// When a person has put its code in place in another way, which a scan may not show.
pub fn needs_opposite(
    state: &State,
    cutover: &Cutover,
    repository: &str,
    is_merged: bool,
) -> Result<bool, PullFinding> {
    let approved = cutover.commits.get(repository);
    if let Some(approved) = approved
        && !is_merged
        && cutover.began.contains_key(&CutoverStep::Done)
    {
        let url = &approved.url;
        let why = format!("the code of {url} was put in place without it, so a person must restore the old code");
        return Err(PullFinding::Obstacle(why));
    }
    // An opposite must not roll back the jobs of a table that stays cut over. Without an approval, it may be about any table.
    let keeps_moved_jobs = match approved {
        Some(_) => !cutover.migrations(state).all(Migration::is_back),
        None => state.migrations_of_policy(&cutover.policy).any(Migration::is_handed_over),
    };
    Ok(is_merged && !keeps_moved_jobs)
}

/// The branch of the pull request that rolls back the one with this number.
#[must_use]
pub fn opposite_branch(merged_branch: &str, number: u64) -> String {
    format!("{merged_branch}_revert_{number}")
}

/// The step and the problem to record when repositories keep a step from ending. `None` if there are no `findings`.
#[must_use]
pub fn setback(
    state: &State,
    cutover: &Cutover,
    findings: &[(String, PullFinding)],
    now: u64,
) -> Option<(CutoverStep, Problem)> {
    if findings.is_empty() {
        return None;
    }
    let in_words = |(repository, finding): &(String, PullFinding)| {
        format!("{repository}: {}", shown::shortened(finding.why(), MAX_TEXT_CHARS))
    };
    let unapproved = findings.iter().find(|(_, finding)| matches!(finding, PullFinding::Unapproved(_)));
    if let Some(finding) = unapproved.filter(|_| cutover.step < CutoverStep::HandOver) {
        return Some(after_unapproved_change(state, cutover, in_words(finding)));
    }
    let command = format!("skein cutover --policy {}", cutover.policy);
    let next = match cutover.step {
        CutoverStep::Merge => format!(
            "keep the writers stopped. The cut-over goes on once these pull requests are merged at their approved commits. If you \
             put the code in place in another way, run `{command} --confirm`. To go back, run `{command} --revert`"
        ),
        CutoverStep::MergeBack => format!(
            "keep the writers stopped, merge the opposite pull requests, and undo any other commit that writes the new tables. If \
             you restore the old code in another way, run `{command} --confirm`"
        ),
        _ => "remove the cause, and Skein checks again by itself".to_owned(),
    };
    let why = NameList::first(NAMED_PLACES, &Vec::from_iter(findings.iter().map(in_words))).to_string();
    let step = if has_old_proof(cutover, now) { CutoverStep::LastRound } else { cutover.step };
    Some((step, Problem::new(Code::CutoverFailed, format!("cut-over {}", cutover.number), why, next)))
}

pub(super) fn has_old_proof(cutover: &Cutover, now: u64) -> bool {
    cutover.step == CutoverStep::Proof && now > cutover.since() + PROOF_KEPT_MILLIS
}

/// A cut-over whose code has changed needs a new approval, and stopped writers do not wait for one.
pub(super) fn after_unapproved_change(state: &State, cutover: &Cutover, why: String) -> (CutoverStep, Problem) {
    let what = format!("cut-over {}", cutover.number);
    if cutover.stopped_at.is_some() {
        let next = "let the writers go on with the old tables; the next cut-over needs a new approval";
        (cutover.way_out(state), Problem::new(Code::CutoverFailed, what, why, next))
    } else {
        (CutoverStep::Approval, Problem::new(Code::PlanChanged, what, why, "review the change, and approve again"))
    }
}
