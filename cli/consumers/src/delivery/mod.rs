//! Delivers the edits of a repository as one branch and one pull request for each policy.

mod commit;
mod forge;
mod git;

use anyhow::{Result, anyhow, bail};
use serde::Serialize;
use skein_ledger::consumers::{ProofLevel, PullRequest, PullState};

use crate::{Files, Scan, report};
use commit::OwnCommit;
pub use commit::{Author, CommitSettings, default_message};
pub use forge::{Forge, ForgeKind, Repository};
use git::Git;

/// The environment variable with the forge's token.
pub const TOKEN_VARIABLE: &str = "SKEIN_FORGE_TOKEN";

/// The outcome for one repository.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Delivery {
    /// No rule has an edit for it.
    NothingToEdit,
    /// A pull request was opened.
    Opened,
    /// Its branch or its description was brought up to date.
    Updated,
    /// Its pull request is as it should be.
    Unchanged,
    /// A person has committed to the branch, or has closed the pull request, so it is left as it is.
    LeftToPeople,
}

/// Clones a repository, lets `scan` find its edits, and delivers them.
///
/// # Errors
/// When git or the forge refuses, or an edit was shown to change a result.
pub fn deliver(
    forge: &Forge,
    repository: &Repository,
    commit: &CommitSettings,
    scan: &dyn Fn(&Files) -> Result<Scan>,
) -> Result<(Delivery, Scan, Option<PullRequest>)> {
    let CommitSettings { policy, branch, message, author, signs } = commit;
    let folder = tempfile::tempdir()?;
    let url = format!("{}/{}.git", repository.origin, repository.path);
    let header = (format!("http.{}/.extraHeader", repository.origin), forge.git_header());
    let fixed = [
        ("http.followRedirects", "false"),
        ("core.hooksPath", "/dev/null"),
        ("core.autocrlf", "false"),
        ("commit.gpgSign", if *signs { "true" } else { "false" }),
        ("credential.helper", ""),
    ];
    let mut settings = Vec::from(fixed.map(|(key, value)| (key.to_owned(), value.to_owned())));
    settings.push(header);
    let bundle = tempfile::NamedTempFile::new()?;
    if let Some(pem) = &forge.authorities {
        std::fs::write(&bundle, pem)?;
        settings.push((format!("http.{}/.sslCAInfo", repository.origin), bundle.path().display().to_string()));
    }
    let git = Git { folder: folder.path().to_owned(), settings, author: author.clone() };
    git.run(&["clone", "--quiet", "--depth", "1", "--origin", "origin", "--", &url, "."])?;
    let (base, files) = (git.run(&["symbolic-ref", "--short", "HEAD"])?, Files::read(folder.path(), &[".".into()])?);
    if base == *branch {
        bail!("{branch} is the default branch, to which Skein never pushes\nnext: name another with --branch");
    }
    let (scan, pull) = (scan(&files)?, forge.find(repository, branch)?);
    let (rewritten, known) = (scan.rewritten(&files), pull.as_ref().map(|pull| pull.request.clone()));
    if let Some(one) = scan.uses.iter().find(|one| one.consumer.level == Some(ProofLevel::Differs)) {
        let (file, line, why) = (&one.consumer.file, one.consumer.line, one.evidence.as_deref().unwrap_or_default());
        bail!("the edit of {file}:{line} is wrong, so nothing is pushed: {why}\nnext: rewrite that statement by hand");
    }
    if report::changed(&files, &rewritten).next().is_none() {
        return Ok((Delivery::NothingToEdit, scan, known));
    }
    let reference = format!("refs/heads/{branch}");
    let tip = git.run(&["ls-remote", "origin", &reference])?.split_whitespace().next().map(str::to_owned);
    let state = known.as_ref().map(|pull| pull.state);
    let mut object = String::new();
    if tip.is_some() {
        git.run(&["fetch", "--quiet", "--depth", "1", "origin", &reference])?;
        object = git.run(&["cat-file", "commit", "FETCH_HEAD"])?;
    }
    let pushed = OwnCommit::read(&object, policy);
    let is_foreign = tip.is_some() && pushed.is_none();
    if state == Some(PullState::Closed) || is_foreign {
        return Ok((Delivery::LeftToPeople, scan, known));
    }
    report::changed(&files, &rewritten).try_for_each(|(_, file)| file.save())?;
    git.run(&["add", "--update"])?;
    let trailer = commit::trailer(policy, &git.run(&["write-tree"])?);
    git.run(&["commit", "--quiet", "--cleanup=whitespace", "--message", message, "--message", &trailer])?;
    let made = git.run(&["cat-file", "commit", "HEAD"])?;
    let is_same = pushed.is_some() && pushed == OwnCommit::read(&made, policy);
    if !is_same {
        let lease = format!("--force-with-lease={reference}:{}", tip.unwrap_or_default());
        git.run(&["push", "--quiet", &lease, "origin", &format!("HEAD:{reference}")]).map_err(|error| {
            anyhow!("{error:#}\nnext: check that the token may push; meet push rules with --author, --branch, --message or --sign")
        })?;
    }
    let title = message.lines().next().unwrap_or_default();
    let description = scan.description(policy);
    Ok(match pull.filter(|_| state == Some(PullState::Open)) {
        Some(pull) if forge.describe(repository, &pull, &description)? || !is_same => (Delivery::Updated, scan, known),
        Some(_) => (Delivery::Unchanged, scan, known),
        None => (Delivery::Opened, scan, Some(forge.open(repository, [branch, &base, title, &description])?.request)),
    })
}
