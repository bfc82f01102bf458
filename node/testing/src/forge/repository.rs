//! One repository: its jobs, its branches and its pull requests.

use std::collections::{BTreeMap, BTreeSet};

use skein_decisions::consumers::{DeliveryRequest, ForgeFailure, NewPull, PreparedDelivery, PullStatus};
use skein_ledger::consumers::{
    Consumer, ConsumerState, ConsumersReport, PullRequest, PullState, RepositoryScan, ScannedCommit,
};
use skein_ledger::repositories::{CodeChoice, CodeQuestion, DeployedUse, RepositoryHeads};
use skein_model::hash::Hash256;
use skein_model::ids::TableName;

use super::HOST;
use super::history::{Event, Merger};

const BASE: &str = "main";

/// A file that writes some tables.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Job {
    file: String,
    tables: Vec<TableName>,
    has_doubt: bool,
}

impl Job {
    /// A job that the rules can edit.
    #[must_use]
    pub fn writing(file: &str, tables: &[TableName]) -> Self {
        Self { file: file.to_owned(), tables: tables.to_vec(), has_doubt: false }
    }

    /// The same job, which needs a person until its question is answered with the first choice.
    #[must_use]
    pub fn with_doubt(self) -> Self {
        Self { has_doubt: true, ..self }
    }

    fn question(&self, answers: &[String]) -> Option<CodeQuestion> {
        let id = format!("cluster-mode-{}", &Hash256::of(self.file.as_bytes()).to_string()[..12]);
        let line = format!("# skein:checked {id} {}", self.file);
        if !self.has_doubt || answers.contains(&line) {
            return None;
        }
        Some(CodeQuestion {
            id,
            file: self.file.clone(),
            line: 1,
            table: self.tables.first().cloned(),
            why: "it would erase all other partitions, unless the cluster sets the dynamic mode".to_owned(),
            choices: vec![CodeChoice { label: "I have checked this".to_owned(), line }],
        })
    }
}

/// A pull request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pull {
    /// Its number, from 1.
    pub number: u64,
    /// Its branch.
    pub branch: String,
    /// The newest commit of that branch while it was open.
    pub head: String,
    /// Its state.
    pub state: PullState,
    /// Whether it is a draft.
    pub is_draft: bool,
}

/// A file and one table that it uses.
type Use = (String, TableName);

#[derive(Debug, Default)]
struct Branch {
    head: String,
    /// The uses that it points at the new tables.
    moves: BTreeSet<Use>,
    /// The uses that its last merge has moved.
    merged: BTreeSet<Use>,
    /// The uses that it points at the old tables again.
    reverts: BTreeSet<Use>,
}

#[derive(Debug, Default)]
pub(super) struct Repository {
    name: String,
    commits: u64,
    head: String,
    jobs: BTreeMap<String, Job>,
    /// The uses that name the new tables on the base branch.
    moved: BTreeSet<Use>,
    branches: BTreeMap<String, Branch>,
    pub(super) pulls: Vec<Pull>,
    pub(super) has_failing_checks: bool,
    pub(super) refuses_merges: bool,
    /// Whether a merged branch keeps commits that the base branch lacks.
    pub(super) squashes: bool,
    /// The record of the source's views that its scans give.
    pub(super) views: Option<ConsumersReport>,
    /// The number of requests that would have run a coding agent.
    pub(super) agent_runs: usize,
    /// The effects of the present call.
    pub(super) new_events: Vec<Event>,
}

pub(super) fn refused(why: &str) -> ForgeFailure {
    ForgeFailure::Refused { why: why.to_owned() }
}

fn commit_id(contents: &str) -> String {
    Hash256::of(contents.as_bytes()).to_string()[..40].to_owned()
}

fn new_pull(branch: &str, is_draft: bool) -> NewPull {
    let title = format!("Merge {branch}");
    NewPull { base: BASE.to_owned(), branch: branch.to_owned(), description: title.clone(), title, is_draft }
}

impl Repository {
    pub(super) fn new(name: &str) -> Self {
        Self { name: name.to_owned(), head: commit_id(name), ..Self::default() }
    }

    fn next_commit(&mut self) -> String {
        self.commits += 1;
        commit_id(&format!("{} {}", self.name, self.commits))
    }

    pub(super) fn commit(&mut self, jobs: &[Job]) {
        self.jobs.extend(jobs.iter().map(|job| (job.file.clone(), job.clone())));
        self.head = self.next_commit();
    }

    pub(super) fn commit_moved(&mut self, job: &Job) {
        self.moved.extend(job.tables.iter().map(|table| (job.file.clone(), table.clone())));
        self.commit(std::slice::from_ref(job));
    }

    pub(super) fn restore_old_code(&mut self) {
        self.moved.clear();
        self.commit(&[]);
    }

    pub(super) fn moved_jobs(&self) -> Vec<String> {
        self.moved.iter().map(|(file, _)| file.clone()).collect()
    }

    /// Adds a commit to a branch, and so to its open pull request.
    fn push(&mut self, name: &str) -> &mut Branch {
        let head = self.next_commit();
        if let Some(pull) = self.open_pull(name) {
            pull.head.clone_from(&head);
        }
        let branch = self.branches.entry(name.to_owned()).or_default();
        branch.head = head;
        branch
    }

    fn open_pull(&mut self, branch: &str) -> Option<&mut Pull> {
        self.pulls.iter_mut().find(|pull| pull.branch == branch && pull.state == PullState::Open)
    }

    fn newest_open_branch(&self) -> Option<String> {
        self.pulls.last().filter(|pull| pull.state == PullState::Open).map(|pull| pull.branch.clone())
    }

    pub(super) fn amend(&mut self) -> bool {
        self.newest_open_branch().map(|branch| self.push(&branch)).is_some()
    }

    fn uses(&self) -> impl Iterator<Item = Use> {
        self.jobs.values().flat_map(|job| job.tables.iter().map(|table| (job.file.clone(), table.clone())))
    }

    pub(super) fn unmoved_jobs(&self) -> Vec<String> {
        self.uses().filter(|one| !self.moved.contains(one)).map(|(file, _)| file).collect()
    }

    pub(super) fn heads(&self, branch: &str) -> RepositoryHeads {
        let branch = self.branches.get(branch).map(|one| one.head.clone());
        RepositoryHeads { base_branch: BASE.to_owned(), base: self.head.clone(), branch }
    }

    /// Whether a use names the new table in the merge of the base branch and `branch`.
    fn is_moved(&self, one: &Use, branch: &str) -> bool {
        self.moved.contains(one) || self.branches.get(branch).is_some_and(|branch| branch.moves.contains(one))
    }

    pub(super) fn prepare(&mut self, request: &DeliveryRequest) -> PreparedDelivery {
        let branch = &request.branch;
        self.agent_runs += usize::from(request.agent_tried.is_none());
        let delivers = !request.moving.is_empty();
        let is_mapped = |(_, table): &Use| request.mapping.tables.iter().any(|mapped| mapped.old == *table);
        let uses: Vec<Use> = self.uses().filter(is_mapped).collect();
        let needs_edit = |one: &&Use| request.moving.contains(&one.1) && !self.is_moved(one, branch);
        let edits: Vec<Use> = uses.iter().filter(needs_edit).cloned().collect();
        if delivers && !edits.is_empty() {
            self.push(branch).moves.extend(edits);
        }
        let pull = self.status(branch, delivers.then_some(request.is_draft)).map(|status| status.pull);
        let is_open = pull.as_ref().is_some_and(|pull| pull.state == PullState::Open);
        let has_changes = self.branches.get(branch).is_some_and(|branch| !branch.moves.is_subset(&self.moved));

        let deployed = uses.iter().filter(|one| self.moved.contains(one));
        let deployed = deployed.map(|(file, table)| DeployedUse { table: table.clone(), file: file.clone(), line: 1 });
        let deployed = deployed.collect();
        let mut questions = BTreeMap::new();
        let mut consumers = Vec::new();
        for one in uses {
            let question = self.jobs[&one.0].question(&request.answers);
            let state = match question {
                Some(_) => ConsumerState::NeedsPerson,
                None if self.is_moved(&one, branch) => ConsumerState::Moved,
                None => ConsumerState::NeedsEdit,
            };
            questions.extend(question.map(|question| (question.id.clone(), question)));
            consumers.push(Consumer { writes: true, ..Consumer::new(one.1, one.0, state) });
        }
        let heads = self.heads(branch);
        let commit = ScannedCommit {
            id: heads.branch.clone().filter(|_| has_changes).unwrap_or_else(|| heads.base.clone()),
            tree: commit_id(&format!("{heads:?}")),
            branch: Some(if has_changes { branch.clone() } else { BASE.to_owned() }),
            remote: Some(format!("https://{HOST}/{}", self.name)),
            contains: vec![heads.base.clone()],
            ..ScannedCommit::default()
        };
        PreparedDelivery {
            heads,
            scan: RepositoryScan { consumers, unread_files: 0, pull_request: pull, commit: Some(commit) },
            deployed,
            questions: questions.into_values().collect(),
            to_open: (delivers && has_changes && !is_open).then(|| new_pull(branch, request.is_draft)),
            views: self.views.clone(),
            ..PreparedDelivery::default()
        }
    }

    fn link(&self, pull: &Pull) -> PullRequest {
        PullRequest { url: format!("https://{HOST}/{}/pulls/{}", self.name, pull.number), state: pull.state }
    }

    pub(super) fn open(&mut self, new: &NewPull) -> Result<PullRequest, ForgeFailure> {
        if self.open_pull(&new.branch).is_some() {
            return Err(refused("the branch has an open pull request already"));
        }
        let head = self.branches.get(&new.branch).ok_or_else(|| refused("there is no such branch"))?.head.clone();
        if !self.squashes && self.pulls.iter().any(|pull| pull.state == PullState::Merged && pull.head == head) {
            return Err(refused("the branch has no commit that the base branch lacks"));
        }
        let number = self.pulls.len() as u64 + 1;
        let pull = Pull { number, branch: new.branch.clone(), head, state: PullState::Open, is_draft: new.is_draft };
        let link = self.link(&pull);
        self.pulls.push(pull);
        self.new_events.push(Event::Opened { repository: self.name.clone(), branch: new.branch.clone() });
        Ok(link)
    }

    pub(super) fn status(&mut self, branch: &str, draft: Option<bool>) -> Option<PullStatus> {
        if let Some((pull, is_draft)) = self.open_pull(branch).zip(draft) {
            pull.is_draft = is_draft;
        }
        let pull = self.pulls.iter().rfind(|pull| pull.branch == branch)?;
        let is_blocked = self.has_failing_checks && pull.state == PullState::Open;
        let obstacle = is_blocked.then(|| "the check `build` has failed".to_owned());
        Some(PullStatus {
            pull: self.link(pull),
            number: pull.number,
            base_branch: BASE.to_owned(),
            head: pull.head.clone(),
            obstacle,
            own_obstacle: None,
        })
    }

    pub(super) fn merge(&mut self, number: u64, commit: &str) -> Result<(), ForgeFailure> {
        let pull = self.pulls.iter().find(|pull| pull.number == number && pull.state == PullState::Open);
        let pull = pull.ok_or_else(|| refused("the pull request is not open"))?;
        if pull.head != commit {
            return Err(refused("the head of the pull request has changed"));
        }
        if pull.is_draft {
            return Err(refused("the pull request is a draft"));
        }
        if self.refuses_merges {
            return Err(refused("the base branch is protected"));
        }
        let merged = self.merge_branch(&pull.branch.clone());
        self.new_events.extend(merged.map(|pull| Event::merged(&self.name, pull, Merger::Skein)));
        Ok(())
    }

    pub(super) fn merge_newest(&mut self) -> Option<Pull> {
        self.merge_branch(&self.newest_open_branch()?)
    }

    fn merge_branch(&mut self, name: &str) -> Option<Pull> {
        let pull = self.open_pull(name)?;
        pull.state = PullState::Merged;
        let pull = pull.clone();
        let branch = self.branches.get_mut(name)?;
        branch.merged = std::mem::take(&mut branch.moves);
        self.moved.extend(branch.merged.iter().cloned());
        self.moved.retain(|one| !branch.reverts.contains(one));
        self.head = self.next_commit();
        Some(pull)
    }

    pub(super) fn prepare_revert(&mut self, merged_branch: &str, branch: &str) -> Result<NewPull, ForgeFailure> {
        if self
            .pulls
            .iter()
            .rfind(|pull| pull.branch == merged_branch)
            .is_none_or(|pull| pull.state != PullState::Merged)
        {
            return Err(refused("the branch was not merged"));
        }
        if !self.branches.contains_key(branch) {
            let moves = self.branches[merged_branch].merged.clone();
            self.push(branch).reverts = moves;
        }
        Ok(new_pull(branch, false))
    }
}
