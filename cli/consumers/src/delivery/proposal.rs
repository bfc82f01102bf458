//! Finds the code that will run, which is the merge of the base branch and the pull request's branch, and brings both up to date.
//!
//! Say that `main` is at A, and Skein's commit on it is S. When `main` moves to B, Skein edits B. If that gives the tree of the
//! merge of B and S, nothing is pushed, and an approval of S still holds. Otherwise S is replaced by a commit on B. That also
//! happens on the command line, and where the forge would not merge S because it lacks B. Once the branch has a person's commit, it
//! is only read.

use std::collections::BTreeSet;

use anyhow::{Result, bail};
use serde::Serialize;
use skein_decisions::consumers::NewPull;
use skein_ledger::consumers::{PullState, RepositoryScan, ScannedCommit, StatementResult, StatementResults};
use skein_ledger::repositories::RepositoryHeads;
use skein_model::hash::Hash256;
use skein_model::ids::TableName;

use super::checkout::{Checkout, Machine};
use super::commit::{ModelFiles, OwnCommit};
use super::editing::{Compared, Editor};
use super::forge::Pull;
use super::questions;
use super::workshop::Workshop;
use crate::{Files, Options, Scan, report};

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
    /// The outcome.
    pub done: Delivery,
    /// The name of the base branch.
    pub base: String,
    /// The scan of the base branch.
    pub scan: Scan,
    /// The code that will run.
    pub recorded: RepositoryScan,
    /// Whether it has an open pull request that is a draft.
    pub is_draft: bool,
    /// Why the edits cannot be merged: one is wrong, or a person's branch has a conflict. The scan must be recorded even then.
    pub refusal: Option<String>,
    /// The likely mistakes in `.skein-engines`.
    pub warnings: Vec<String>,
    /// Why needed edits have no pull request, where people have decided that.
    pub(super) why_left: Option<String>,
    pub(super) heads: RepositoryHeads,
    pub(super) to_open: Option<NewPull>,
}

/// The job of a delivery.
pub(super) struct Order<'a> {
    pub(super) machine: Machine,
    /// The base branch, unless it is the default branch.
    pub(super) base: Option<&'a str>,
    pub(super) options: &'a Options,
    /// The tables whose uses are edited. Without any, nothing is pushed or run.
    pub(super) moving: &'a BTreeSet<TableName>,
    pub(super) answers: &'a [String],
    pub(super) agent_tried: Option<Hash256>,
}

/// Skein's branch as the forge has it.
struct Branch {
    tip: String,
    /// The newest of Skein's commits that the base branch lacks.
    own: Option<OwnCommit>,
    has_people: bool,
    /// Whether it lacks the head of the base branch.
    is_behind: bool,
    /// The tree and the files of its merge into the base branch, unless that has a conflict.
    merged: Option<(String, Files)>,
}

impl Branch {
    /// Leaves the checkout with the files of the base branch.
    fn read(checkout: &Checkout, tip: String, policy: &str, answers: &[String]) -> Result<Self> {
        checkout.fetch_history(&tip)?;
        let forks = checkout.forks(&checkout.base, &tip)?;
        let mut branch =
            Self { tip, own: None, has_people: true, is_behind: !forks.contains(&checkout.base), merged: None };
        if forks.is_empty() {
            return Ok(branch);
        }
        branch.has_people = false;
        for commit in checkout.history.run(&["rev-list", &format!("{}..{}", checkout.base, branch.tip)])?.lines() {
            match OwnCommit::read(&checkout.history.run(&["cat-file", "commit", commit])?, policy) {
                Some(own) => branch.own = branch.own.or(Some(own)),
                None => branch.has_people = true,
            }
        }
        if let Some(tree) = checkout.merge(&forks, &branch.tip)? {
            branch.merged = Some((tree, checkout.files(answers)?));
            checkout.reset()?;
        }
        Ok(branch)
    }

    fn by_model(&self) -> ModelFiles {
        self.own.as_ref().map(|own| own.by_model.clone()).unwrap_or_default()
    }
}

/// The fate of the branch.
enum Action {
    /// The base branch is the code that will run.
    NothingToEdit,
    /// The same, although it needs edits, because of a person's decision.
    Leave(String),
    /// The same, because of a fault.
    Refuse(String),
    /// The branch stays as it is, and its merge has this tree.
    Keep { tree: String, is_own: bool },
    /// The branch becomes one commit on the base branch.
    Push { tree: String, message: String },
}

/// A repository that has been read and edited. Nothing has been changed on the forge yet.
pub(super) struct Proposal<'a> {
    workshop: &'a Workshop<'a>,
    checkout: Checkout,
    pull: Option<Pull>,
    tip: Option<String>,
    action: Action,
    scans: Compared,
    warnings: Vec<String>,
    pub(super) results: StatementResults,
    pub(super) agent_tried: Option<Hash256>,
    /// The answers about files that neither branch has.
    pub(super) unused_answers: Vec<String>,
}

impl<'a> Proposal<'a> {
    pub(super) fn of(workshop: &'a Workshop<'a>, order: &Order<'_>) -> Result<Self> {
        let settings = &workshop.commit;
        // If the pull request is merged by now, the later fetch has its edits, and they are not proposed again.
        let pull = workshop.forge.find(workshop.repository, &settings.branch)?;
        let state = pull.as_ref().map(|pull| pull.request.state);
        let checkout = Checkout::of(workshop, order.machine, order.base)?;
        if checkout.base_branch == settings.branch {
            let branch = &settings.branch;
            bail!("{branch} is the default branch, to which Skein never pushes\nnext: name another with --branch");
        }
        if let Some(pull) = pull.as_ref().filter(|pull| is_open(pull) && pull.base != checkout.base_branch) {
            let base = &checkout.base_branch;
            bail!("{} would be merged into another branch than {base}\nnext: change its target", pull.request.url);
        }
        checkout.reset()?;
        let base = checkout.files(order.answers)?;
        let tip = checkout.tip(&settings.branch)?;
        let read = |tip: &String| Branch::read(&checkout, tip.clone(), &settings.policy, order.answers);
        let branch = tip.as_ref().map(read).transpose()?;
        let unused_answers = match &branch {
            None => questions::unused(order.answers, &[&base]),
            Some(Branch { merged: Some((_, files)), .. }) => questions::unused(order.answers, &[&base, files]),
            Some(_) => Vec::new(),
        };
        let mut editor = Editor::new(workshop, order.options, order.moving, &base, order.agent_tried);
        let (action, scans) = match (branch, state) {
            (Some(branch), Some(PullState::Open)) if branch.has_people || order.moving.is_empty() => {
                keep(&editor, &checkout, branch)?
            }
            _ if order.moving.is_empty() => (Action::NothingToEdit, editor.unedited()),
            // The answer to the request that opens it was lost, and a person has found the branch since.
            (Some(branch), None) if branch.has_people && branch.own.is_some() => keep(&editor, &checkout, branch)?,
            (_, Some(PullState::Closed)) => {
                let why = "a person has closed the pull request\nnext: reopen it, or make its edits on the base branch";
                leave(&editor, why.to_owned())
            }
            (Some(branch), _) if branch.has_people => {
                let name = &settings.branch;
                let why = format!(
                    "{name} has a person's commits, and no open pull request\nnext: open one, or delete that branch"
                );
                leave(&editor, why)
            }
            (branch, _) => edit(workshop, &mut editor, &checkout, branch, pull.as_ref())?,
        };
        let is_by_people = matches!(action, Action::Keep { is_own: false, .. });
        Ok(Self {
            results: scans.new.results((!is_by_people).then_some(&scans.old)),
            agent_tried: editor.tried,
            warnings: base.warnings(),
            unused_answers,
            workshop,
            checkout,
            pull,
            tip,
            action,
            scans,
        })
    }

    /// The scan of the code that will run.
    pub(super) fn running(&self) -> &Scan {
        match self.action {
            Action::Keep { .. } | Action::Push { .. } => &self.scans.new,
            Action::NothingToEdit | Action::Leave(_) | Action::Refuse(_) => &self.scans.old,
        }
    }

    /// Pushes the branch, and updates its open pull request.
    pub(super) fn publish(self, is_draft: bool) -> Result<Delivered> {
        let Workshop { forge, repository, commit: settings, .. } = self.workshop;
        let Checkout { base, base_branch, .. } = &self.checkout;
        let open = self.pull.as_ref().filter(|pull| is_open(pull));
        let is_draft = is_draft || matches!(self.action, Action::Refuse(_));
        let set_draft = || open.map_or(Ok(false), |pull| forge.set_draft(repository, pull, is_draft));
        // It becomes a draft before anything can fail, and ready only once it has the edits.
        let mut is_updated = is_draft && set_draft()?;
        let mut tip = self.tip.clone();
        if let Action::Push { tree, message } = &self.action {
            let commit = self.checkout.commit_on(base, tree, message, settings.signs)?;
            self.checkout.push(&settings.branch, tip.as_deref(), &commit)?;
            tip = Some(commit);
            is_updated = true;
        }
        let description = self.scans.old.description(&settings.policy);
        if let (Some(pull), Action::Push { .. } | Action::Keep { is_own: true, .. }) = (open, &self.action) {
            is_updated |= forge.describe(repository, pull, &description)?;
        }
        is_updated |= !is_draft && set_draft()?;

        let done = match &self.action {
            Action::NothingToEdit => Delivery::NothingToEdit,
            Action::Leave(_) | Action::Refuse(_) => Delivery::LeftToPeople,
            _ if open.is_none() => Delivery::Opened,
            Action::Keep { is_own: false, .. } => Delivery::LeftToPeople,
            _ if is_updated => Delivery::Updated,
            _ => Delivery::Unchanged,
        };
        let (id, tree, branch) = match (&self.action, &tip) {
            (Action::Keep { tree, .. } | Action::Push { tree, .. }, Some(tip)) => (tip, tree.clone(), &settings.branch),
            _ => (base, self.checkout.tree_of(base)?, base_branch),
        };
        let commit = ScannedCommit {
            id: id.clone(),
            tree,
            branch: Some(branch.clone()),
            remote: Some(repository.url()),
            contains: vec![base.clone()],
            ..ScannedCommit::default()
        };
        let known = self.pull.as_ref().map(|pull| pull.request.clone());
        let to_open = (done == Delivery::Opened).then(|| NewPull {
            base: base_branch.clone(),
            branch: settings.branch.clone(),
            title: settings.title().to_owned(),
            description,
            is_draft,
        });
        Ok(Delivered {
            done,
            base: base_branch.clone(),
            recorded: RepositoryScan { commit: Some(commit), ..self.running().recorded(known) },
            is_draft: is_draft && (open.is_some() || to_open.is_some()),
            refusal: if let Action::Refuse(why) = &self.action { Some(why.clone()) } else { None },
            why_left: if let Action::Leave(why) = &self.action { Some(why.clone()) } else { None },
            heads: RepositoryHeads { base_branch: base_branch.clone(), base: base.clone(), branch: tip },
            to_open,
            scan: self.scans.old,
            warnings: self.warnings,
        })
    }
}

fn is_open(pull: &Pull) -> bool {
    pull.request.state == PullState::Open
}

/// Judges a branch that must not be changed.
fn keep(editor: &Editor<'_>, checkout: &Checkout, branch: Branch) -> Result<(Action, Compared)> {
    let by_model = branch.by_model();
    let Some((tree, files)) = branch.merged else {
        let base = &checkout.base_branch;
        let why = format!("the pull request has a conflict with {base}\nnext: merge {base} into its branch");
        return Ok((Action::Refuse(why), editor.unedited()));
    };
    Ok((Action::Keep { tree, is_own: false }, editor.compared(&files, &by_model)?))
}

/// Judges the base branch where no edit can be proposed.
fn leave(editor: &Editor<'_>, why: String) -> (Action, Compared) {
    let has_edits = report::changed(editor.base, &editor.by_rules(editor.base)).next().is_some();
    (if has_edits { Action::Leave(why) } else { Action::NothingToEdit }, editor.unedited())
}

/// Makes the edits for a branch that is Skein's own, or does not exist.
fn edit(
    workshop: &Workshop<'_>,
    editor: &mut Editor<'_>,
    checkout: &Checkout,
    branch: Option<Branch>,
    pull: Option<&Pull>,
) -> Result<(Action, Compared)> {
    let state = pull.map(|pull| pull.request.state);
    let base_tree = checkout.tree_of(&checkout.base)?;
    let rules = editor.rules_digest();
    let mut start = editor.base;
    let mut start_tree = &base_tree;
    let mut by_model = ModelFiles::default();
    // The rules' edits are made anew each time. A model would not repeat its own, so they are the start while they still fit.
    if let Some(Branch { own: Some(own), merged: Some((tree, files)), .. }) = &branch
        && own.rules == rules
        && state != Some(PullState::Merged)
    {
        checkout.git.run(&["read-tree", "--reset", "-u", tree])?;
        start = files;
        start_tree = tree;
        by_model = own.by_model.clone();
    }
    let files = editor.edited(start, &mut by_model, &checkout.git.folder)?;
    let tree = checkout.edited_tree(start_tree, start, &files)?;
    // An open pull request must lose the edits that are no longer needed.
    if tree == base_tree && state != Some(PullState::Open) {
        return Ok((Action::NothingToEdit, editor.unedited()));
    }
    let scans = editor.compared(&files, &by_model)?;
    let is_current = |branch: &Branch| {
        let fits = |own: &OwnCommit| own.follows(&workshop.commit) && (by_model.is_empty() || own.rules == rules);
        branch.merged.as_ref().is_some_and(|(merged, _)| *merged == tree) && branch.own.as_ref().is_none_or(fits)
    };
    // A new commit loses the approvals of the old one, so a node rebases an open pull request only if it must.
    let needs_rebase = |branch: &Branch| match (checkout.machine, pull) {
        (Machine::Node { .. }, Some(pull)) if branch.is_behind && is_open(pull) => {
            workshop.forge.demands_rebase(workshop.repository, pull)
        }
        _ => Ok(branch.is_behind),
    };
    let stays = match &branch {
        Some(branch) => is_current(branch) && !needs_rebase(branch)?,
        None => false,
    };
    let action = match wrong_edit(&scans.new) {
        Some(why) => Action::Refuse(why),
        None if stays => Action::Keep { tree, is_own: true },
        None => Action::Push { message: workshop.commit.full_message(&tree, &rules, &by_model), tree },
    };
    Ok((action, scans))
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
