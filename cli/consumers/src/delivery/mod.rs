//! Delivers the edits of a repository as one branch and one pull request for each policy.

mod commit;
mod forge;
mod git;
mod heads;
mod naming;

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Result, anyhow, bail};
use serde::Serialize;
use skein_ledger::consumers::{ConsumerState, PullState, RepositoryScan, ScannedCommit, StatementResult, UseStanding};
use skein_model::ids::TableName;

use crate::{Files, Scan, report};
use commit::OwnCommit;
pub use commit::{Author, CommitSettings, default_message};
pub use forge::{Forge, ForgeKind, Repository};
use git::Git;
pub use heads::{continues_default_branch, remote_heads};
pub use naming::RecordName;

/// The environment variable with the forge's token.
pub const TOKEN_VARIABLE: &str = "SKEIN_FORGE_TOKEN";
/// How many commits of a branch are fetched, to see whether it contains the head of the default branch.
const BRANCH_DEPTH: &str = "--depth=200";

/// The outcome for one repository.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Delivery {
    /// No rule has an edit for it.
    NothingToEdit,
    /// A pull request was opened.
    Opened,
    /// Its branch, its description or its state as a draft was brought up to date.
    Updated,
    /// Its pull request is as it should be.
    Unchanged,
    /// A person has committed to the branch, or has closed the pull request, so its code is left as it is.
    LeftToPeople,
}

/// A repository after its delivery.
#[derive(Debug)]
pub struct Delivered {
    /// What was done.
    pub done: Delivery,
    /// The name of the default branch.
    pub base: String,
    /// The scan of the default branch.
    pub scan: Scan,
    /// The code that will run: the branch of an open pull request, or else the default branch.
    pub recorded: RepositoryScan,
    /// Whether it has an open pull request that is a draft.
    pub is_draft: bool,
    /// Why nothing was pushed, if an edit was shown to change a result. The scan must be recorded even then.
    pub refusal: Option<String>,
}

/// Scans the default branch and the new code, which is a person's if there is any, and else has the first scan's edits.
pub type ScanPair<'a> = &'a dyn Fn(&Files, Option<&Files>) -> Result<(Scan, Scan)>;

/// Clones the default branch into `folder`. `bundle` is a file for the forge's authorities.
fn clone(forge: &Forge, repository: &Repository, commit: &CommitSettings, folder: &Path, bundle: &Path) -> Result<Git> {
    let url = format!("{}/{}.git", repository.origin, repository.path);
    let header = (format!("http.{}/.extraHeader", repository.origin), forge.git_header());
    let fixed = [
        ("http.followRedirects", "false"),
        ("core.hooksPath", "/dev/null"),
        ("core.autocrlf", "false"),
        ("commit.gpgSign", if commit.signs { "true" } else { "false" }),
        ("credential.helper", ""),
    ];
    let mut settings = Vec::from(fixed.map(|(key, value)| (key.to_owned(), value.to_owned())));
    settings.push(header);
    if let Some(pem) = &forge.authorities {
        std::fs::write(bundle, pem)?;
        settings.push((format!("http.{}/.sslCAInfo", repository.origin), bundle.display().to_string()));
    }
    let git = Git { folder: folder.to_owned(), settings, author: commit.author.clone() };
    git.run(&["clone", "--quiet", "--depth", "1", "--origin", "origin", "--", &url, "."])?;
    Ok(git)
}

/// Commits the edited files, and pushes them unless the branch's `tip` is that commit already. Says whether it has pushed.
fn push(git: &Git, commit: &CommitSettings, tip: Option<&str>, pushed: Option<&OwnCommit<'_>>) -> Result<bool> {
    let CommitSettings { policy, branch, message, .. } = commit;
    git.run(&["checkout", "--quiet", "-b", branch])?;
    git.run(&["add", "--update"])?;
    let trailer = commit::trailer(policy, &git.run(&["write-tree"])?);
    git.run(&["commit", "--quiet", "--cleanup=whitespace", "--message", message, "--message", &trailer])?;
    let made = git.run(&["cat-file", "commit", "HEAD"])?;
    if pushed.is_some() && pushed == OwnCommit::read(&made, policy).as_ref() {
        return Ok(false);
    }
    let lease = format!("--force-with-lease=refs/heads/{branch}:{}", tip.unwrap_or_default());
    git.run(&["push", "--quiet", &lease, "origin", &format!("HEAD:refs/heads/{branch}")]).map_err(|error| {
        anyhow!("{error:#}\nnext: check that the token may push; meet push rules with --author, --branch, --message or --sign")
    })?;
    Ok(true)
}

/// Whether a merge of the new code could do harm now: a use differs, or the writers of one of its tables still run.
fn stays_draft(new: &Scan, mergeable: &BTreeSet<TableName>) -> bool {
    new.uses.iter().map(|one| &one.consumer).any(|one| {
        one.standing() == UseStanding::Differs || one.state != ConsumerState::Fine && !mergeable.contains(&one.table)
    })
}

/// Names an edit that was shown to change a result. A difference that a rule causes is no fault of the edit, and only keeps the
/// pull request a draft until it is reviewed.
fn wrong_edit(new: &Scan) -> Option<String> {
    let one = new.uses.iter().find(|one| one.consumer.result == Some(StatementResult::Differs))?;
    let (file, line, why) = (&one.consumer.file, one.consumer.line, one.evidence.as_deref().unwrap_or_default());
    Some(format!(
        "the edit of {file}:{line} is wrong, so nothing is pushed: {why}\nnext: rewrite that statement by hand"
    ))
}

/// Clones a repository, lets `scan` find its edits, and delivers them. The pull request is a draft until its tables are `mergeable`.
///
/// # Errors
/// When git or the forge refuses.
pub fn deliver(
    forge: &Forge,
    repository: &Repository,
    commit: &CommitSettings,
    mergeable: &BTreeSet<TableName>,
    scan: ScanPair<'_>,
) -> Result<Delivered> {
    let CommitSettings { policy, branch, message, .. } = commit;
    let folder = tempfile::tempdir()?;
    let bundle = tempfile::NamedTempFile::new()?;
    let git = clone(forge, repository, commit, folder.path(), bundle.path())?;
    let base = git.run(&["symbolic-ref", "--short", "HEAD"])?;
    if base == *branch {
        bail!("{branch} is the default branch, to which Skein never pushes\nnext: name another with --branch");
    }
    let read = || Files::read(folder.path(), &[".".into()]);
    let files = read()?;
    let pull = forge.find(repository, branch)?;
    let known = pull.as_ref().map(|pull| pull.request.clone());
    let open = pull.filter(|pull| pull.request.state == PullState::Open);
    let reference = format!("refs/heads/{branch}");
    let tip = git.run(&["ls-remote", "origin", &reference])?.split_whitespace().next().map(str::to_owned);
    let mut object = String::new();
    if tip.is_some() {
        git.run(&["fetch", "--quiet", BRANCH_DEPTH, "origin", &reference])?;
        object = git.run(&["cat-file", "commit", "FETCH_HEAD"])?;
    }
    let pushed = OwnCommit::read(&object, policy);
    let is_foreign = tip.is_some() && pushed.is_none();
    let mut finished = None;
    if is_foreign && open.is_some() {
        git.run(&["checkout", "--quiet", "-b", branch, "FETCH_HEAD"])?;
        finished = Some(read()?);
    }
    let (old, new) = scan(&files, finished.as_ref())?;
    let is_draft = stays_draft(&new, mergeable);
    let set_draft = || open.as_ref().map_or(Ok(false), |pull| forge.set_draft(repository, pull, is_draft));
    let of_checkout =
        |scan: &Scan| files.commit().map(|commit| RepositoryScan { commit, ..scan.recorded(known.clone()) });
    let rewritten = old.rewritten(&files);
    let has_edits = report::changed(&files, &rewritten).next().is_some();
    let is_left = is_foreign || !has_edits || known.as_ref().is_some_and(|pull| pull.state == PullState::Closed);
    let refusal = if is_left { None } else { wrong_edit(&new) };
    if is_left || refusal.is_some() {
        set_draft()?;
        let done = if has_edits || finished.is_some() { Delivery::LeftToPeople } else { Delivery::NothingToEdit };
        let recorded = of_checkout(if finished.is_some() { &new } else { &old })?;
        return Ok(Delivered { done, base, scan: old, recorded, is_draft: is_draft && open.is_some(), refusal });
    }
    // It becomes a draft before anything can fail, and ready only once it has the edits.
    let became_draft = is_draft && set_draft()?;
    report::changed(&files, &rewritten).try_for_each(|(_, file)| file.save())?;
    let has_pushed = push(&git, commit, tip.as_deref(), pushed.as_ref())?;
    let mut recorded = of_checkout(&new)?;
    if !has_pushed {
        recorded.commit = recorded.commit.zip(tip).map(|(made, id)| ScannedCommit { id, ..made });
    }
    let description = old.description(policy);
    let done = if let Some(pull) = &open {
        let is_described = forge.describe(repository, pull, &description)?;
        let became_ready = !is_draft && set_draft()?;
        if has_pushed || is_described || became_draft || became_ready { Delivery::Updated } else { Delivery::Unchanged }
    } else {
        let title = message.lines().next().unwrap_or_default();
        recorded.pull_request = Some(forge.open(repository, [branch, &base, title, &description], is_draft)?.request);
        Delivery::Opened
    };
    Ok(Delivered { done, base, scan: old, recorded, is_draft, refusal: None })
}
