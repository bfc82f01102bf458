//! Decides whether the code that uses some tables lets their cut-over go on, at its request and at its confirmation.
//!
//! A scan speaks only for its commit. The fleet checks the repositories that it follows. For the others, the caller says
//! which commits it has seen.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_decisions::cutover::blocker::first_difference;
use skein_ledger::State;
use skein_ledger::consumers::{
    NAMED_PLACES, PullState, ScannedCommit, ScannedRepository, VIEWS_REPOSITORY, writers_in_words,
};
use skein_ledger::repositories::ReviewedCommit;
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, PolicyName};
use skein_model::note::NameList;
use skein_model::problem::{Code, Problem};

const IGNORE: &str = "Or go on with --ignore-writers (`ignoreWriters` in the API)";

/// The caller's knowledge of the code that will run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct SeenCommits {
    /// For each repository that was reached, the heads of its default branch and of the scanned branch.
    pub heads: BTreeMap<String, Vec<BranchHead>>,
    /// The ids of the scans that a person confirms as the code that will run.
    pub confirmed: Vec<String>,
}

impl SeenCommits {
    /// The answer of a caller who vouches for all of `scans`.
    #[must_use]
    pub fn confirming(scans: &[JudgedScan]) -> Self {
        Self { confirmed: scans.iter().map(|scan| scan.id.clone()).collect(), ..Self::default() }
    }
}

/// The newest commit of a branch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct BranchHead {
    /// The branch.
    pub branch: String,
    /// The commit's id.
    pub commit: String,
    /// The id of its tree, if that was read.
    pub tree: Option<String>,
}

/// A scan on which a cut-over relies.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct JudgedScan {
    /// The id by which a person confirms it: that of its commit, or one of its own if no commit has exactly its files.
    /// For a followed repository with an open pull request it is that request's head, which an approval must name.
    pub id: String,
    /// The repository's name.
    pub repository: String,
    /// The commit that was scanned; null without git.
    pub commit: Option<ScannedCommit>,
    /// The repository, its commit and its open pull request, in words.
    pub summary: String,
    /// Whether its files were first scanned after the request of an open cut-over, so that its approvers may not know them.
    pub is_newer_than_request: bool,
    /// Whether the fleet follows the repository, and so checks its commits itself.
    #[serde(default)]
    pub is_followed: bool,
}

/// How a scanned commit stands to the heads of its repository.
enum Currency<'a> {
    Current,
    /// Only a person can tell, for this reason.
    Unknown(&'static str),
    Stale(&'a BranchHead),
}

/// Say that `main` is at A, and its branch `edits` was scanned at B. The scan is current while the heads are A and B, and also
/// once `main` is at a merge with B's tree. Any other commit on either branch has code that the scan has not read.
fn currency<'a>(scanned: &ScannedCommit, heads: &'a [BranchHead]) -> Currency<'a> {
    let is_same = |head: &BranchHead| head.commit == scanned.id || head.tree.as_ref() == Some(&scanned.tree);
    match heads.iter().find(|head| !is_same(head) && !scanned.contains.contains(&head.commit)) {
        Some(head) => Currency::Stale(head),
        None if scanned.has_changes => Currency::Unknown("its changes are not committed"),
        None if heads.iter().any(is_same) => Currency::Current,
        None => Currency::Unknown("that commit is not pushed"),
    }
}

fn short(commit: &str) -> &str {
    commit.get(..12).unwrap_or(commit)
}

impl JudgedScan {
    /// The scans of a policy's repositories that were recorded until this time.
    #[must_use]
    pub fn all(state: &State, policy: &PolicyName, until: u64) -> Vec<Self> {
        let scans = state.repositories(policy).filter(|one| one.repository != VIEWS_REPOSITORY);
        let open = state.cutovers().values().filter(|one| one.policy == *policy && !one.step.is_end());
        let requested_at = open.filter_map(|cutover| cutover.began.values().min().copied()).min();
        let reviewed = state.reviewed_commits(policy);
        let judge = |one: &ScannedRepository| match state.followed(policy, &one.repository) {
            Some(_) => Self::of_followed(one, reviewed.get(&one.repository)),
            None => Self::of(one, requested_at),
        };
        scans.filter(|one| one.at_millis <= until).map(judge).collect()
    }

    /// The scanned commit is a merge with the base branch, so it changes with commits that leave the pull request as it is.
    fn of_followed(scanned: &ScannedRepository, pull: Option<&ReviewedCommit>) -> Self {
        let mut scan = Self { is_followed: true, ..Self::of(scanned, None) };
        if let Some(ReviewedCommit { branch, commit, url, .. }) = pull {
            scan.id.clone_from(commit);
            scan.summary = format!("{} at commit {} of {branch} ({url})", scan.repository, short(commit));
        }
        scan
    }

    fn of(scanned: &ScannedRepository, requested_at: Option<u64>) -> Self {
        let ScannedRepository { repository, scan, at_millis, .. } = scanned;
        let id = match &scan.commit {
            Some(commit) if !commit.has_changes => commit.id.clone(),
            _ => Hash256::of(format!("{at_millis} {repository}").as_bytes()).to_string(),
        };
        let mut summary = match &scan.commit {
            Some(commit) => {
                let branch = commit.branch.as_ref().map(|branch| format!(" of {branch}")).unwrap_or_default();
                let changes = if commit.has_changes { ", with uncommitted changes" } else { "" };
                let part = match commit.paths.as_slice() {
                    [] => String::new(),
                    paths => format!(", only {}", NameList::first(NAMED_PLACES, paths)),
                };
                format!("{repository} at commit {}{branch}{part}{changes}", short(&commit.id))
            }
            None => format!("{repository} without a git commit"),
        };
        if let Some(pull) = scan.pull_request.as_ref().filter(|pull| pull.state == PullState::Open) {
            summary += &format!(" (its pull request {} was open at the last check)", pull.url);
        }
        let is_newer_than_request = requested_at.is_some_and(|request| scanned.files_since() > request);
        if is_newer_than_request {
            summary += ", scanned after a cut-over was requested";
        }
        Self {
            id,
            repository: repository.clone(),
            commit: scan.commit.clone(),
            summary,
            is_newer_than_request,
            is_followed: false,
        }
    }

    fn currency<'a>(&self, seen: &'a SeenCommits) -> Currency<'a> {
        match (&self.commit, seen.heads.get(&self.repository)) {
            _ if self.is_followed => Currency::Current,
            (Some(commit), Some(heads)) => currency(commit, heads),
            (Some(commit), None) if commit.remote.is_some() => Currency::Unknown("its remote was not reached"),
            _ => Currency::Unknown("it has no remote"),
        }
    }

    /// Why only a person can tell that this is the code that will run, if so.
    #[must_use]
    pub fn why_unchecked(&self, seen: &SeenCommits) -> Option<&'static str> {
        if let Currency::Unknown(why) = self.currency(seen) { Some(why) } else { None }
    }
}

/// The verdict on the code of some tables of one policy.
#[derive(Debug)]
pub struct CodeGate {
    /// The scans that were judged.
    pub scans: Vec<JudgedScan>,
    /// The code that would go on writing the sources.
    pub unmoved_writers: Vec<String>,
    difference: Option<Problem>,
    stale: Vec<String>,
    unconfirmed: Vec<String>,
    advice_for_writers: &'static str,
}

impl CodeGate {
    /// Judges the recorded scans against the commits that the caller has seen.
    #[must_use]
    pub fn of(state: &State, policy: &PolicyName, tables: &[MigrationId], seen: &SeenCommits) -> Self {
        let scans = JudgedScan::all(state, policy, u64::MAX);
        let mut stale = Vec::new();
        let mut unconfirmed = Vec::new();
        for scan in &scans {
            match scan.currency(seen) {
                Currency::Stale(head) => stale.push(format!(
                    "{} was scanned at {}, which lacks commit {} of {}",
                    scan.repository,
                    scan.commit.as_ref().map_or("", |commit| short(&commit.id)),
                    short(&head.commit),
                    head.branch
                )),
                Currency::Unknown(why) if !seen.confirmed.contains(&scan.id) => {
                    unconfirmed.push(format!("{} ({why}; id {})", scan.summary, scan.id));
                }
                Currency::Unknown(_) | Currency::Current => {}
            }
        }
        let difference = first_difference(state, policy, tables.iter().filter_map(|id| state.migration(*id)));
        Self {
            scans,
            unmoved_writers: state.unmoved_writers(policy, tables),
            difference,
            stale,
            unconfirmed,
            advice_for_writers: state.advice_for_writers(policy),
        }
    }

    /// Why the cut-over cannot go on, whatever a person confirms. A stale scan only hides writers, so it is ignored with them.
    #[must_use]
    pub fn obstacle(&self, ignores_writers: bool) -> Option<Problem> {
        self.difference.clone().or(if ignores_writers { None } else { self.writers_problem() })
    }

    /// The obstacle, or else the lack of a person's confirmation.
    #[must_use]
    pub fn refusal(&self, ignores_writers: bool) -> Option<Problem> {
        let obstacle = self.obstacle(ignores_writers);
        if obstacle.is_some() || ignores_writers || self.unconfirmed.is_empty() {
            return obstacle;
        }
        let scans = NameList::first(NAMED_PLACES, &self.unconfirmed);
        let why = format!("nobody has confirmed that the scanned code is the code that will run: {scans}");
        let next = "ask again, and confirm these scans (their ids in `commits.confirmed` in the API)";
        Some(Problem::new(Code::WrongPhase, "the cut-over", why, next))
    }

    /// A caller's reason for the history, with the commits that were judged and with what was ignored.
    #[must_use]
    pub fn noted(&self, reason: &str) -> String {
        let commits: Vec<String> = self.scans.iter().map(|scan| scan.summary.clone()).collect();
        let scanned = (!commits.is_empty()).then(|| format!("scanned: {}", NameList::first(NAMED_PLACES, &commits)));
        let notes = self.writers_problem().map(|problem| problem.why).into_iter().chain(scanned);
        notes.fold(reason.to_owned(), |text, note| format!("{text} ({note})")).trim_start().to_owned()
    }

    fn writers_problem(&self) -> Option<Problem> {
        let (why, next) = if !self.unmoved_writers.is_empty() {
            (writers_in_words(&self.unmoved_writers), self.advice_for_writers)
        } else if !self.stale.is_empty() {
            let why = format!("a scan is stale: {}", NameList::first(NAMED_PLACES, &self.stale));
            (why, "bring that commit into the checkout, and scan again under the same name")
        } else {
            return None;
        };
        Some(Problem::new(Code::WrongPhase, "the cut-over", why, format!("{next}. {IGNORE}")))
    }
}
