//! Makes the commit that rolls a merged pull request back.

use anyhow::{Context, Result, bail};
use itertools::Itertools;
use skein_decisions::consumers::NewPull;
use skein_ledger::consumers::PullState;

use super::checkout::{Checkout, NODE};
use super::commit::ModelFiles;
use super::forge::Pull;
use super::workshop::Workshop;

/// Pushes the opposite of the merged pull request of `merged_branch` to `branch`, unless that exists already.
///
/// # Errors
/// When git or the forge fails, the changes to roll back are not known exactly, or later commits conflict with the roll-back.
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
        let Some(start) = start_of(workshop, &checkout, &pull)? else {
            bail!("neither git nor the forge tells at which commit the pull request began\n{by_hand}");
        };
        checkout.reset()?;
        let Some(tree) = checkout.merge(std::slice::from_ref(&pull.head), &start)? else {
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
            "The cut-over was reverted or given up, so this rolls back {url}. Merge it before the jobs start again.\n"
        ),
        is_draft: false,
    })
}

/// The last commit of the base branch that the pull request contained before its merge, if exactly one is known.
fn start_of(workshop: &Workshop<'_>, checkout: &Checkout, pull: &Pull) -> Result<Option<String>> {
    let head = &pull.head;
    checkout.fetch_history(head)?;
    // After a squash or a rebase, the base branch lacks the head, and this is the answer.
    let mut forks = checkout.forks(&checkout.base, head)?;
    if let Some(merge) = pull.merge_commit.as_ref().filter(|merge| *merge != head && forks.contains(head)) {
        forks = checkout.forks(&format!("{merge}^"), head)?;
    }
    // A fast-forward leaves no trace in git.
    if forks.contains(head)
        && let Some(recorded) = workshop.forge.recorded_fork(workshop.repository, pull)?
    {
        forks = checkout.forks(&recorded, head)?;
    }
    Ok(forks.into_iter().exactly_one().ok().filter(|fork| fork != head))
}
