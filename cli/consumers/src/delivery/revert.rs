//! Makes the commit that rolls a merged pull request back.

use anyhow::{Context, Result, bail};
use itertools::Itertools;
use skein_decisions::consumers::NewPull;
use skein_ledger::consumers::PullState;

use super::checkout::{Checkout, NODE};
use super::commit::{ModelFiles, OwnCommit};
use super::forge::Pull;
use super::workshop::Workshop;

/// Pushes the opposite of the merged pull request of `merged_branch` to `branch`, unless that exists already.
///
/// # Errors
/// When git or the forge fails, or later commits conflict with the roll-back.
pub fn prepare_revert(workshop: &Workshop<'_>, merged_branch: &str, branch: &str) -> Result<NewPull> {
    let pull = workshop.forge.find(workshop.repository, merged_branch)?;
    let pull = pull.filter(|pull| pull.request.state == PullState::Merged);
    let pull = pull.with_context(|| format!("{merged_branch} has no merged pull request"))?;
    let url = &pull.request.url;
    let mut settings = workshop.commit.clone();
    settings.message = format!("Use the Hive tables of {} again", settings.policy);
    let checkout = Checkout::of(workshop, NODE, Some(&pull.base))?;
    if checkout.tip(branch)?.is_none() {
        let by_hand = format!("next: revert {url} by hand");
        let start = start_of(&checkout, &pull, &settings.policy)?;
        let start = start.with_context(|| format!("the commits of the pull request are not found\n{by_hand}"))?;
        checkout.check_size(&start)?;
        checkout.reset()?;
        // However the forge has merged them, this one commit has all changes of the pull request.
        let squashed = checkout.commit_on(&start, &checkout.tree_of(&pull.head)?, url, false)?;
        let Some(tree) = checkout.applied(&["revert", "--no-commit", &squashed])? else {
            bail!("later commits of {} have changed the edited lines\n{by_hand}", pull.base);
        };
        let message = settings.full_message(&tree, "", &ModelFiles::default());
        checkout.push(branch, None, &checkout.commit_on(&checkout.base, &tree, &message, settings.signs)?)?;
    }
    Ok(NewPull {
        base: pull.base.clone(),
        branch: branch.to_owned(),
        title: settings.message,
        description: format!(
            "The cut-over was reverted, so this rolls back {url}. Merge it before the jobs start again.\n"
        ),
        is_draft: false,
    })
}

/// The last commit of the base branch that the pull request contained before its merge.
fn start_of(checkout: &Checkout, pull: &Pull, policy: &str) -> Result<Option<String>> {
    let git = &checkout.git;
    let head = pull.head.as_str();
    let fork = checkout.fetch_since_fork(head)?;
    // A squash or a rebase has made other commits.
    if fork.as_deref() != Some(head) {
        return Ok(fork);
    }
    if let Some(merge) = pull.merge_commit.as_ref().filter(|merge| *merge != head) {
        return git.run(&["merge-base", &format!("{merge}^"), head]).map(Some);
    }
    // A fast-forward leaves no trace, but the branch began with Skein's commit.
    for line in git.run(&["rev-list", "--first-parent", "--parents", "--max-count=50", head])?.lines() {
        let [commit, parent] = line.split(' ').collect_vec()[..] else { break };
        if OwnCommit::read(&git.run(&["cat-file", "commit", commit])?, policy).is_some() {
            return Ok(Some(parent.to_owned()));
        }
    }
    Ok(None)
}
