//! Records the scan of a repository.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::ids::PolicyName;
use skein_model::problem::{Code, Problem};

use crate::consumers::{
    ConsumerState, ConsumersReport, MAX_TEXT_CHARS, PullState, RepositoryScan, ScannedRepository, StatementResults,
    has_difference, view_file,
};
use crate::{Answer, State};

/// Most consumers of one repository, and of all repositories together. They are part of the ledger's state.
pub(super) const MAX_OF_REPOSITORY: usize = 5_000;

const MAX_IN_ALL: usize = 100_000;
const MAX_OF_COMMIT: usize = 100;
/// Most names of jobs, added up over the uses of one repository.
const MAX_JOB_NAMES: usize = 50_000;

impl RepositoryScan {
    /// Uncommitted files have no id, so they never count as the same.
    fn has_files_of(&self, earlier: &Self) -> bool {
        let Some((own, other)) = self.commit.as_ref().zip(earlier.commit.as_ref()) else { return false };
        !own.has_changes && !other.has_changes && own.tree == other.tree && own.paths == other.paths
    }

    fn would_hide_uses_of(&self, earlier: &Self) -> bool {
        let commits = self.commit.as_ref().zip(earlier.commit.as_ref());
        commits.is_some_and(|(own, earlier)| !own.covers_paths_of(earlier))
            && earlier.consumers.iter().any(|one| !one.has_moved())
    }

    fn check(&self, repository: &str, others: usize) -> Result<(), String> {
        let url = self.pull_request.as_ref().map(|pull| pull.url.as_str());
        let texts = self.consumers.iter().flat_map(|one| [&one.file, &one.note, &one.table.database, &one.table.table]);
        let of_commit: Vec<&String> = match &self.commit {
            Some(one) => {
                [&one.id, &one.tree].into_iter().chain(&one.branch).chain(&one.remote).chain(&one.contains).collect()
            }
            None => Vec::new(),
        };
        if of_commit.len() > MAX_OF_COMMIT {
            return Err("its commit contains too many heads".to_owned());
        }
        let paths = self.commit.as_ref().map_or(&[][..], |commit| &commit.paths);
        if paths.len() > MAX_OF_REPOSITORY {
            return Err(format!("it names more than {MAX_OF_REPOSITORY} paths"));
        }
        let jobs = self.consumers.iter().flat_map(|one| &one.run_by);
        if jobs.clone().count() > MAX_JOB_NAMES {
            return Err(format!("its uses name their jobs more than {MAX_JOB_NAMES} times"));
        }
        let mut texts =
            texts.chain(jobs).chain(of_commit).chain(paths).map(String::as_str).chain(url).chain([repository]);
        if repository.is_empty() || texts.any(|text| text.chars().count() > MAX_TEXT_CHARS) {
            return Err(format!("its name is empty, or a string has more than {MAX_TEXT_CHARS} characters"));
        }
        if url.is_some_and(|url| !url.starts_with("https://") && !url.starts_with("http://")) {
            return Err("the pull request's URL does not begin with https:// or http://".to_owned());
        }
        if self.consumers.len() > MAX_OF_REPOSITORY || others + self.consumers.len() >= MAX_IN_ALL {
            let found = self.consumers.len();
            return Err(format!(
                "it has {found} uses; a repository can have {MAX_OF_REPOSITORY}, and all {MAX_IN_ALL}"
            ));
        }
        Ok(())
    }
}

/// Applies [`crate::Entry::ConsumersReported`].
pub(in crate::apply) fn reported(
    state: &mut State,
    at_millis: u64,
    policy: &PolicyName,
    report: &ConsumersReport,
) -> Result<Answer, Problem> {
    let has_only_results = report.scan.is_none() && !report.results.is_empty();
    let remote = report.scan.as_ref().and_then(RepositoryScan::remote_name);
    let followed = state
        .followed_scans(policy)
        .find(|(name, scan, _)| *name == report.repository || remote.is_some() && scan.remote_name() == remote);
    if !has_only_results && let Some((name, ..)) = followed {
        let why = format!("policy {policy} names it, so the fleet scans it at each commit");
        let next = "push your changes, or take it out of the policy's `repositories`";
        return Err(Problem::new(Code::WrongPhase, format!("repository {name}"), why, next));
    }
    record(state, at_millis, policy, report)
}

/// Records a report of a person, or of the node that follows the repository.
pub(super) fn record(
    state: &mut State,
    at_millis: u64,
    policy: &PolicyName,
    ConsumersReport { repository, scan, views, results }: &ConsumersReport,
) -> Result<Answer, Problem> {
    if !state.policies().contains_key(policy) {
        return Err(Problem::new(Code::NotFound, format!("policy {policy}"), "there is none", "list the policies"));
    }
    let all_results = results.values().chain(state.differences.get(policy).into_iter().flat_map(BTreeMap::values));
    if all_results.map(|by_session| by_session.len().max(1)).sum::<usize>() > MAX_IN_ALL {
        let why = format!("a policy can have the results of {MAX_IN_ALL} statements");
        return Err(Problem::new(Code::RequestInvalid, "the verification", why, "verify fewer files at once"));
    }
    let Some(mut scan) = scan.clone() else {
        if !results.is_empty() {
            record_results(state, policy, results);
            return Ok(Answer::Applied);
        }
        let known = state.consumers.get_mut(policy).and_then(|scans| scans.remove(repository));
        return Ok(if known.is_some() { Answer::Applied } else { Answer::Unchanged });
    };
    let last = state.consumers.get(policy).and_then(|scans| scans.get(repository));
    let repeats_millis = last.filter(|last| scan.has_files_of(&last.scan)).map(ScannedRepository::files_since);
    let last = last.map(|last| &last.scan);
    let size = |scan: &RepositoryScan| 1 + scan.consumers.len();
    let all: usize = state.consumers.values().flat_map(|scans| scans.values()).map(|one| size(&one.scan)).sum();
    let next = "report its folders under names of their own, or forget repositories that have moved";
    let checked = scan.check(repository, all - last.map_or(0, size));
    checked.map_err(|why| Problem::new(Code::RequestInvalid, "the scan", why, next))?;
    if last.is_some_and(|last| scan.would_hide_uses_of(last)) {
        let why =
            format!("the last scan of {repository} found uses that have not moved, and this one reads less of it");
        let next = "scan the same paths again or the whole checkout, or report these paths under another name";
        return Err(Problem::new(Code::RequestInvalid, "the scan", why, next));
    }
    // A scan without a forge does not know the pull request. Without git, an open one is dropped once nothing is left to edit.
    let keeps_open = scan.commit.is_some() || scan.consumers.iter().any(|one| one.state == ConsumerState::NeedsEdit);
    let known =
        last.and_then(|last| last.pull_request.clone()).filter(|pull| keeps_open || pull.state != PullState::Open);
    if let Some(differences) = state.differences.get(policy) {
        scan.consumers.iter_mut().for_each(|one| one.take_result(differences));
    }
    scan.pull_request = scan.pull_request.or(known);
    // The limits on the uses then hold for the fingerprints too.
    let files: BTreeSet<&String> = scan.consumers.iter().map(|one| &one.file).collect();
    let mut views = views.clone();
    views.retain(|name, _| files.contains(&view_file(name)));
    let scanned = ScannedRepository { repository: repository.clone(), at_millis, scan, views, repeats_millis };
    state.consumers.entry(policy.clone()).or_default().insert(repository.clone(), scanned);
    record_results(state, policy, results);
    Ok(Answer::Applied)
}

/// Gives the results to the recorded uses, and keeps the differences for later scans.
fn record_results(state: &mut State, policy: &PolicyName, results: &StatementResults) {
    if results.is_empty() {
        return;
    }
    let differences = state.differences.entry(policy.clone()).or_default();
    for (statement, by_session) in results {
        let known = differences.entry(*statement).or_default();
        // An older result of another session does not outweigh a worse one that is new.
        let worst = by_session.values().max();
        known.retain(|_, result| Some(&*result) >= worst);
        known.extend(by_session);
    }
    for scanned in state.consumers.get_mut(policy).into_iter().flat_map(|scans| scans.values_mut()) {
        scanned.scan.consumers.iter_mut().for_each(|one| one.take_result(differences));
    }
    differences.retain(|_, by_session| has_difference(by_session));
}
