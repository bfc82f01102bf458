//! Tells whether a pull request can be merged, and merges it.

use std::time::Duration;

use anyhow::{Result, bail};
use serde_json::Value;
use skein_decisions::consumers::{ForgeFailure, PullStatus};
use skein_ledger::consumers::PullState;
use skein_model::connection::ForgeKind;

use super::http::encoded;
use super::obstacles::{self, GiteaAnswers, MergeRequest, Obstacle};
use super::pulls::Pull;
use super::{Forge, Repository};

/// Reading a pull request makes the forge test its merge in the background. These are the pauses before it is read again.
const POLL_MILLIS: [u64; 5] = [250, 750, 2_000, 4_000, 8_000];

impl Forge {
    /// Reads whatever decides about the merge of an open pull request.
    fn judge(&self, repository: &Repository, pull: &Pull, found: &Value) -> Result<MergeRequest> {
        let api = self.api(repository);
        let url = self.pull_url(repository, pull.number);
        let base = encoded(&pull.base);
        let settings = self.get(&api)?;
        let reviews = || self.list(&format!("{url}/reviews"), "");
        Ok(match self.kind {
            ForgeKind::GitHub => {
                let rules = self.get_if_offered(&format!("{api}/rules/branches/{base}?per_page=100"))?;
                obstacles::github(found, &settings, &rules, &reviews()?)
            }
            ForgeKind::GitLab => {
                obstacles::gitlab(found, &settings, &self.get_if_offered(&format!("{url}/reviewers?per_page=100"))?)
            }
            ForgeKind::Gitea => {
                let branch = self.get(&format!("{api}/branches/{base}"))?;
                let protection = self.gitea_protection(&api, &branch)?;
                let checks = self.list(&format!("{api}/commits/{}/status", pull.head), "/statuses")?;
                let answers = GiteaAnswers { repository: settings, branch, protection, checks, reviews: reviews()? };
                obstacles::gitea(found, &answers)
            }
        })
    }

    /// Null if the branch has no protection, or the token may not read it.
    fn gitea_protection(&self, api: &str, branch: &Value) -> Result<Value> {
        match branch["effective_branch_protection_name"].as_str() {
            None | Some("") => Ok(Value::Null),
            Some(name) => {
                self.get_if_offered(&format!("{api}/branch_protections/{}", encoded(name).replace('/', "%2F")))
            }
        }
    }

    /// Whether the forge refuses to merge an open pull request, which lacks the head of its base branch, for that reason.
    ///
    /// The settings are read where possible, because a pull request's own state names only one obstacle, such as being a draft.
    pub(in crate::delivery) fn demands_rebase(&self, repository: &Repository, pull: &Pull) -> Result<bool> {
        let api = self.api(repository);
        let base = encoded(&pull.base);
        match self.kind {
            ForgeKind::GitLab => Ok(matches!(self.get(&api)?["merge_method"].as_str(), Some("ff" | "rebase_merge"))),
            ForgeKind::Gitea => {
                let protection = self.gitea_protection(&api, &self.get(&format!("{api}/branches/{base}"))?)?;
                Ok(protection["block_on_outdated_branch"] == true
                    || obstacles::gitea_method(&self.get(&api)?) == Some("fast-forward-only"))
            }
            ForgeKind::GitHub => {
                let rules = self.get_if_offered(&format!("{api}/rules/branches/{base}?per_page=100"))?;
                let is_strict = |rule: &Value| rule["parameters"]["strict_required_status_checks_policy"] == true;
                if rules.as_array().is_some_and(|rules| rules.iter().any(is_strict)) {
                    return Ok(true);
                }
                // Only administrators can read a classic branch protection.
                let mut pauses = POLL_MILLIS.into_iter();
                loop {
                    let found = self.get(&self.pull_url(repository, pull.number))?;
                    match pauses.next() {
                        Some(millis) if found["mergeable"].is_null() => {
                            std::thread::sleep(Duration::from_millis(millis))
                        }
                        _ => return Ok(found["mergeable_state"] == "behind"),
                    }
                }
            }
        }
    }

    /// Reads a pull request, and waits briefly while the forge tests its merge.
    fn inspect(&self, repository: &Repository, number: u64) -> Result<(Pull, MergeRequest)> {
        let mut pauses = POLL_MILLIS.into_iter();
        loop {
            let found = self.get(&self.pull_url(repository, number))?;
            let pull = self.pull(&found)?;
            let request = match pull.request.state {
                PullState::Open if pull.is_draft => Err(Obstacle::Forbidden("it is a draft".to_owned())),
                PullState::Open if pull.head.is_empty() => Err(Obstacle::Computing),
                PullState::Open => self.judge(repository, &pull, &found)?,
                state => Err(Obstacle::Forbidden(format!("it is {state}"))),
            };
            match (&request, pauses.next()) {
                (Err(Obstacle::Computing), Some(millis)) => std::thread::sleep(Duration::from_millis(millis)),
                _ => return Ok((pull, request)),
            }
        }
    }

    /// An obstacle in words. A test that takes long is an outage, because it ends by itself.
    fn explain(&self, pull: &Pull, obstacle: Obstacle) -> Result<String> {
        match obstacle {
            Obstacle::Forbidden(why) => Ok(self.quote(&why)),
            Obstacle::LeftToPeople(why) => Ok(format!("{why}, so set cutover.merge to false and let a person merge")),
            Obstacle::Computing if self.kind == ForgeKind::Gitea => {
                Ok("it conflicts with its base branch, or Gitea is still testing the merge".to_owned())
            }
            Obstacle::Computing => {
                let why = format!("the forge is still testing whether {} can be merged", pull.request.url);
                bail!(ForgeFailure::Outage { why, retry_after_millis: None })
            }
        }
    }

    /// The newest pull request of a branch. If it is open, it first gets the state `draft`. Only an open one has an obstacle.
    ///
    /// # Errors
    /// When the forge refuses or does not answer.
    pub fn status(&self, repository: &Repository, branch: &str, draft: Option<bool>) -> Result<Option<PullStatus>> {
        let Some(mut pull) = self.find(repository, branch)? else { return Ok(None) };
        let mut obstacle = None;
        let mut own_obstacle = None;
        if pull.request.state == PullState::Open {
            if let Some(is_draft) = draft {
                self.set_draft(repository, &pull, is_draft)?;
            }
            let request;
            (pull, request) = self.inspect(repository, pull.number)?;
            match request {
                Err(own @ Obstacle::LeftToPeople(_)) => own_obstacle = Some(self.explain(&pull, own)?),
                Err(other) if pull.request.state == PullState::Open => obstacle = Some(self.explain(&pull, other)?),
                Ok(_) | Err(_) => {}
            }
        }
        Ok(Some(PullStatus {
            pull: pull.request,
            number: pull.number,
            base_branch: pull.base,
            head: pull.head,
            obstacle,
            own_obstacle,
        }))
    }

    /// Merges a pull request if its head is `commit` and nothing is in the way. The forge compares the head again as it merges.
    /// Repeating a successful call changes nothing.
    ///
    /// # Errors
    /// When it has another head or an obstacle, or the forge refuses or does not answer.
    pub fn merge(&self, repository: &Repository, number: u64, commit: &str) -> Result<()> {
        let (pull, request) = self.inspect(repository, number)?;
        let url = &pull.request.url;
        if pull.head != commit {
            bail!("{url} is at the commit {}, and {commit} was approved", pull.head);
        }
        if pull.request.state == PullState::Merged {
            return Ok(());
        }
        let body = match request {
            Ok(body) => body,
            Err(obstacle) => bail!("{url} cannot be merged: {}", self.explain(&pull, obstacle)?),
        };
        let method = if self.kind == ForgeKind::Gitea { "POST" } else { "PUT" };
        let api = self.pull_url(repository, number);
        self.call(method, &format!("{api}/merge"), &body)?;
        // A forge can accept the request and merge later.
        if self.pull(&self.get(&api)?)?.request.state != PullState::Merged {
            let why = format!("the forge has accepted the merge of {url}, and does not show it yet");
            bail!(ForgeFailure::Outage { why, retry_after_millis: None });
        }
        Ok(())
    }
}
