//! Finds, opens and describes pull requests, and marks them as drafts.

use anyhow::{Context, Result, bail};
use serde_json::{Value, json};
use skein_decisions::consumers::{ForgeFailure, NewPull};
use skein_ledger::consumers::{PullRequest, PullState};
use skein_model::connection::ForgeKind;

use super::http::{MAX_PAGES, encoded};
use super::refs::is_commit_id;
use super::{Forge, Repository, forge_of_cloud};

const MAX_URL_BYTES: usize = 500;

pub(in crate::delivery) struct Pull {
    pub(in crate::delivery) number: u64,
    /// Its id in GitHub's GraphQL.
    node_id: String,
    title: String,
    description: String,
    pub(super) is_draft: bool,
    pub(in crate::delivery) request: PullRequest,
    /// The branch into which it is merged.
    pub(in crate::delivery) base: String,
    /// The last commit of its branch.
    pub(in crate::delivery) head: String,
    /// The base branch's head right after the merge: a merge commit, a squashed commit, or the last rebased one.
    pub(in crate::delivery) merge_commit: Option<String>,
}

impl Forge {
    /// Reads a pull request from the API's JSON. Its commit ids are checked, because they become arguments of git.
    pub(super) fn pull(&self, found: &Value) -> Result<Pull> {
        let [number, url, description, base, head] = if self.kind == ForgeKind::GitLab {
            ["/iid", "/web_url", "/description", "/target_branch", "/sha"]
        } else {
            ["/number", "/html_url", "/body", "/base/ref", "/head/sha"]
        };
        let string = |pointer: &str| found.pointer(pointer).and_then(Value::as_str).unwrap_or_default().to_owned();
        let commit = |pointer: &str| Some(string(pointer)).filter(|id| is_commit_id(id));
        let state = match found["state"].as_str() {
            Some("open" | "opened" | "locked") => PullState::Open,
            _ if found["merged_at"].is_string() || found["state"] == "merged" => PullState::Merged,
            _ => PullState::Closed,
        };
        let number = found.pointer(number).and_then(Value::as_u64).context("the forge's pull request has no number")?;
        let url = string(url);
        if !url.starts_with("https://") && !url.starts_with("http://") || url.len() > MAX_URL_BYTES {
            bail!("the forge's pull request {number} has no usable URL");
        }
        // Before the merge, GitHub names a trial merge here. After a fast-forward, GitLab names no new commit.
        let merge_commit = match state {
            PullState::Merged => ["/merge_commit_sha", "/squash_commit_sha", "/sha"].into_iter().find_map(commit),
            PullState::Open | PullState::Closed => None,
        };
        let title = string("/title");
        Ok(Pull {
            number,
            node_id: string("/node_id"),
            description: string(description),
            is_draft: if self.kind == ForgeKind::GitHub {
                found["draft"] == true
            } else {
                self.titled(&title, false) != title
            },
            title,
            request: PullRequest { url, state },
            base: string(base),
            // GitLab has none while it prepares a new merge request.
            head: commit(head).unwrap_or_default(),
            merge_commit,
        })
    }

    /// GitLab and Gitea know a draft by the beginning of its title.
    fn titled(&self, title: &str, is_draft: bool) -> String {
        let (prefix, known) = match self.kind {
            ForgeKind::GitHub => return title.to_owned(),
            ForgeKind::GitLab => ("Draft: ", pattern!(r"(?i)^(?:(?:draft:|\[draft\]|\(draft\))\s*)+")),
            ForgeKind::Gitea => ("WIP: ", pattern!(r"(?i)^(?:(?:wip:|\[wip\])\s*)+")),
        };
        format!("{}{}", if is_draft { prefix } else { "" }, known.replace(title, ""))
    }

    /// The newest pull request of a branch of the repository itself.
    pub(in crate::delivery) fn find(&self, repository: &Repository, branch: &str) -> Result<Option<Pull>> {
        self.find_where(repository, branch, |_| true)
    }

    /// The newest of a branch's pull requests that `is_wanted`.
    ///
    /// Gitea cannot filter by branch, so its newest pull requests are searched. It refuses a second open one itself.
    pub(in crate::delivery) fn find_where(
        &self,
        repository: &Repository,
        branch: &str,
        is_wanted: impl Fn(&Pull) -> bool,
    ) -> Result<Option<Pull>> {
        let owner = repository.path.split('/').next().unwrap_or_default();
        for page in 1..=if self.kind == ForgeKind::Gitea { MAX_PAGES } else { 1 } {
            let query = match self.kind {
                ForgeKind::GitHub => format!("state=all&head={owner}:{}", encoded(branch)),
                ForgeKind::GitLab => format!("source_branch={}&per_page=100", encoded(branch)),
                ForgeKind::Gitea => format!("state=all&limit=50&page={page}"),
            };
            let listed = self.get(&format!("{}?{query}", self.pulls(repository)))?;
            let listed = listed.as_array().context("the forge gives no list of pull requests")?;
            let is_own = |one: &&Value| match self.kind {
                ForgeKind::GitHub => true,
                ForgeKind::GitLab => one["source_project_id"] == one["target_project_id"],
                ForgeKind::Gitea => one["head"]["label"] == branch && one["head"]["repo_id"] == one["base"]["repo_id"],
            };
            if listed.is_empty() {
                break;
            }
            for found in listed.iter().filter(is_own) {
                let pull = self.pull(found)?;
                if is_wanted(&pull) {
                    return Ok(Some(pull));
                }
            }
        }
        Ok(None)
    }

    /// The common ancestor of a merged pull request and its base branch, as the forge recorded it before the merge.
    pub(in crate::delivery) fn recorded_fork(&self, repository: &Repository, pull: &Pull) -> Result<Option<String>> {
        let pointer = match self.kind {
            // Its `base.sha` can be older than that ancestor.
            ForgeKind::GitHub => return Ok(None),
            ForgeKind::GitLab => "/diff_refs/base_sha",
            ForgeKind::Gitea => "/merge_base",
        };
        let found = self.get(&self.pull_url(repository, pull.number))?;
        Ok(found.pointer(pointer).and_then(Value::as_str).filter(|id| is_commit_id(id)).map(str::to_owned))
    }

    /// Opens a pull request. The forge refuses a second open one for the same branches.
    ///
    /// # Errors
    /// When the forge refuses or does not answer.
    pub fn open(&self, repository: &Repository, pull: &NewPull) -> Result<PullRequest> {
        let NewPull { base, branch: head, title, description, is_draft } = pull;
        let title = self.titled(title, *is_draft);
        let body = match self.kind {
            ForgeKind::GitLab => {
                json!({ "source_branch": head, "target_branch": base, "title": title, "description": description })
            }
            ForgeKind::GitHub => {
                json!({ "head": head, "base": base, "title": title, "body": description, "draft": is_draft })
            }
            ForgeKind::Gitea => json!({ "head": head, "base": base, "title": title, "body": description }),
        };
        Ok(self.pull(&self.call("POST", &self.pulls(repository), &body)?)?.request)
    }

    /// Gives a pull request this description, and says whether it had another.
    pub(in crate::delivery) fn describe(
        &self,
        repository: &Repository,
        pull: &Pull,
        description: &str,
    ) -> Result<bool> {
        let key = if self.kind == ForgeKind::GitLab { "description" } else { "body" };
        let differs = pull.description.trim() != description.trim();
        if differs {
            self.change(repository, pull, &json!({ key: description }))?;
        }
        Ok(differs)
    }

    /// Makes a pull request a draft or marks it ready, and says whether that changed it.
    pub(in crate::delivery) fn set_draft(&self, repository: &Repository, pull: &Pull, is_draft: bool) -> Result<bool> {
        if pull.is_draft == is_draft {
            return Ok(false);
        }
        if self.kind != ForgeKind::GitHub {
            self.change(repository, pull, &json!({ "title": self.titled(&pull.title, is_draft) }))?;
            return Ok(true);
        }
        // GitHub's REST API cannot change this. Its GraphQL reports a refusal with the status 200.
        let origin = &repository.origin;
        let url = match forge_of_cloud(origin) {
            Some(_) => format!("{}/graphql", origin.replacen("://", "://api.", 1)),
            None => format!("{origin}/api/graphql"),
        };
        let mutation = if is_draft { "convertPullRequestToDraft" } else { "markPullRequestReadyForReview" };
        let query = format!(
            "mutation($id: ID!) {{ {mutation}(input: {{ pullRequestId: $id }}) {{ pullRequest {{ isDraft }} }} }}"
        );
        let answer = self.call("POST", &url, &json!({ "query": query, "variables": { "id": pull.node_id } }))?;
        if answer["data"][mutation]["pullRequest"]["isDraft"] != is_draft {
            let why = format!("GitHub refuses {mutation}: {}", self.quote(&answer["errors"].to_string()));
            if answer["errors"][0]["type"] == "RATE_LIMITED" {
                bail!(ForgeFailure::Outage { why, retry_after_millis: Some(60_000) });
            }
            bail!("{why}\nnext: change {} by hand", pull.request.url);
        }
        Ok(true)
    }

    fn change(&self, repository: &Repository, pull: &Pull, fields: &Value) -> Result<()> {
        let method = if self.kind == ForgeKind::GitLab { "PUT" } else { "PATCH" };
        self.call(method, &self.pull_url(repository, pull.number), fields).map(drop)
    }
}
