//! Decides from a forge's answers whether a pull request can be merged now, and by which method.
//!
//! An administrator's token can pass a branch's protection, so Skein does not leave the decision to the merge call. A failed or
//! pending check and a request for changes are obstacles even where the branch does not enforce them.

use std::collections::BTreeMap;

use regex::Regex;
use serde_json::{Value, json};

/// Why a pull request cannot be merged now.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Obstacle {
    /// The forge has not finished testing the merge.
    Computing,
    /// A check, a review, a conflict or a rule forbids it.
    Forbidden(String),
    /// Only a person can merge it. This is tested last, so that it hides no other obstacle.
    LeftToPeople(&'static str),
}

const LACKS_RIGHT: &str = "the token's user may not merge into its base branch";

/// The body of the request that merges a pull request at its present head.
pub(super) type MergeRequest = Result<Value, Obstacle>;

fn forbid<T>(why: impl Into<String>) -> Result<T, Obstacle> {
    Err(Obstacle::Forbidden(why.into()))
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn string(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Checks the last verdict of each reviewer on GitHub or Gitea. Reviews are listed oldest first, and a comment is no verdict.
fn check_reviews(reviews: &[Value], required: u64, counts: impl Fn(&Value) -> bool) -> Result<(), Obstacle> {
    let mut verdicts = BTreeMap::new();
    for review in reviews {
        if matches!(string(&review["state"]), "APPROVED" | "CHANGES_REQUESTED" | "REQUEST_CHANGES" | "DISMISSED") {
            verdicts.insert(string(&review["user"]["login"]), review);
        }
    }
    let mut approvals = 0;
    for (reviewer, review) in verdicts {
        match string(&review["state"]) {
            _ if review["dismissed"] == true => {}
            "APPROVED" => approvals += u64::from(counts(review)),
            "DISMISSED" => {}
            _ => return forbid(format!("{reviewer} has requested changes")),
        }
    }
    if approvals < required {
        return forbid(format!("it has {approvals} of {required} required approvals"));
    }
    Ok(())
}

/// `rules` are those of the rulesets that apply to the base branch.
pub(super) fn github(pull: &Value, repository: &Value, rules: &Value, reviews: &[Value]) -> MergeRequest {
    let rules_of = |kind: &'static str| items(rules).filter(move |rule| rule["type"] == kind);
    let review_rules = || rules_of("pull_request").map(|rule| &rule["parameters"]);
    let required = review_rules().filter_map(|rule| rule["required_approving_review_count"].as_u64()).max();
    check_reviews(reviews, required.unwrap_or(0), |_| true)?;
    match string(&pull["mergeable_state"]) {
        "dirty" => return forbid("it conflicts with its base branch"),
        "behind" => return forbid("its branch must be brought up to date with its base branch"),
        "blocked" => return forbid("a required review, a required check or another protection is not satisfied"),
        "unstable" => return forbid("a check has failed or is still running"),
        _ if pull["mergeable"].is_null() => return Err(Obstacle::Computing),
        "unknown" => return Err(Obstacle::Computing),
        "clean" | "has_hooks" if pull["mergeable"] == true => {}
        other => return forbid(format!("GitHub gives its state as {other}")),
    }
    if rules_of("merge_queue").next().is_some() {
        return Err(Obstacle::LeftToPeople("its base branch takes changes only through a merge queue"));
    }
    // A merge commit comes last: a protection may demand a linear history, and only administrators can read that.
    let methods = [("squash", "allow_squash_merge"), ("rebase", "allow_rebase_merge"), ("merge", "allow_merge_commit")];
    for (method, setting) in methods {
        let mut lists = review_rules().filter_map(|rule| rule["allowed_merge_methods"].as_array());
        let is_allowed = repository[setting] != false && lists.all(|list| list.iter().any(|one| one == method));
        if is_allowed && (method != "merge" || rules_of("required_linear_history").next().is_none()) {
            return Ok(json!({ "sha": pull["head"]["sha"], "merge_method": method }));
        }
    }
    forbid("the repository allows no merge method")
}

/// The project's settings choose the method, except for squashing.
pub(super) fn gitlab(pull: &Value, project: &Value, reviewers: &Value) -> MergeRequest {
    match string(&pull["detailed_merge_status"]) {
        "mergeable" => {}
        "unchecked" | "checking" | "preparing" | "approvals_syncing" => return Err(Obstacle::Computing),
        "conflict" => return forbid("it conflicts with its base branch"),
        "need_rebase" => return forbid("its branch must be rebased on its base branch"),
        "not_approved" => return forbid("it lacks a required approval"),
        "ci_must_pass" | "ci_still_running" => return forbid("its pipeline has failed or is still running"),
        "" => return forbid("GitLab reports whether it can be merged only from version 15.6"),
        other => return forbid(format!("GitLab gives its state as {other}")),
    }
    if let Some(status) = pull["head_pipeline"]["status"].as_str()
        && !matches!(status, "success" | "skipped")
    {
        return forbid(format!("its pipeline has the status {status}"));
    }
    if let Some(reviewer) = items(reviewers).find(|reviewer| reviewer["state"] == "requested_changes") {
        return forbid(format!("{} has requested changes", string(&reviewer["user"]["username"])));
    }
    if pull["user"]["can_merge"] == false {
        return Err(Obstacle::LeftToPeople(LACKS_RIGHT));
    }
    if project["merge_trains_enabled"] == true {
        return Err(Obstacle::LeftToPeople("its base branch takes changes only through a merge train"));
    }
    Ok(json!({ "sha": pull["sha"], "squash": pull["squash_on_merge"] == true }))
}

/// Whether the name of a check matches one of Gitea's patterns. `*`, `?` and `{a,b}` are understood.
fn matches_pattern(pattern: &str, name: &str) -> bool {
    let expression = regex::escape(pattern).replace(r"\*", ".*").replace(r"\?", ".");
    let expression = pattern!(r"\\\{(.*?)\\\}")
        .replace_all(&expression, |group: &regex::Captures<'_>| format!("(?:{})", group[1].replace(',', "|")));
    pattern == name || Regex::new(&format!("^{expression}$")).is_ok_and(|expression| expression.is_match(name))
}

/// Gitea's answers about a pull request.
pub(super) struct GiteaAnswers {
    pub(super) repository: Value,
    /// The base branch, with the main parts of its protection.
    pub(super) branch: Value,
    /// The whole protection. Null unless the token is an administrator's; Gitea then enforces the rest at the merge.
    pub(super) protection: Value,
    /// The last status of each check.
    pub(super) checks: Vec<Value>,
    pub(super) reviews: Vec<Value>,
}

/// Gitea's `mergeable` covers only conflicts. It is also false while Gitea still tests the merge.
pub(super) fn gitea(pull: &Value, answers: &GiteaAnswers) -> MergeRequest {
    let GiteaAnswers { repository, branch, protection, checks, reviews } = answers;
    if let Some(check) = checks.iter().find(|check| !matches!(string(&check["status"]), "success" | "skipped")) {
        return forbid(format!("the check {} has the status {}", string(&check["context"]), string(&check["status"])));
    }
    if branch["enable_status_check"] == true {
        let has_run = |pattern: &str| checks.iter().any(|check| matches_pattern(pattern, string(&check["context"])));
        if let Some(pattern) = items(&branch["status_check_contexts"]).map(string).find(|pattern| !has_run(pattern)) {
            return forbid(format!("the required check {pattern} has not run"));
        }
        if checks.is_empty() {
            return forbid("its base branch requires checks, and none has run");
        }
    }
    let counts = |review: &Value| {
        review["official"] == true && !(review["stale"] == true && protection["ignore_stale_approvals"] == true)
    };
    check_reviews(reviews, branch["required_approvals"].as_u64().unwrap_or(0), counts)?;
    let is_awaited = |review: &Value| review["state"] == "REQUEST_REVIEW" && review["official"] == true;
    if protection["block_on_official_review_requests"] == true && reviews.iter().any(is_awaited) {
        return forbid("a requested review is missing");
    }
    if protection["block_on_outdated_branch"] == true && pull["merge_base"] != branch["commit"]["id"] {
        return forbid("its branch must be brought up to date with its base branch");
    }
    if pull["mergeable"] != true {
        return Err(Obstacle::Computing);
    }
    match gitea_method(repository) {
        Some("fast-forward-only") if pull["merge_base"] != branch["commit"]["id"] => {
            forbid("its branch must be rebased on its base branch")
        }
        Some(_) if branch["user_can_merge"] == false => Err(Obstacle::LeftToPeople(LACKS_RIGHT)),
        Some(method) => Ok(json!({ "Do": method, "head_commit_id": pull["head"]["sha"] })),
        None => forbid("the repository allows no merge method"),
    }
}

/// The repository's default merge method, or else the first that it allows.
pub(super) fn gitea_method(repository: &Value) -> Option<&'static str> {
    let methods = [
        ("merge", "allow_merge_commits"),
        ("squash", "allow_squash_merge"),
        ("rebase-merge", "allow_rebase_explicit"),
        ("rebase", "allow_rebase"),
        ("fast-forward-only", "allow_fast_forward_only_merge"),
    ];
    let allowed = methods.into_iter().filter(|(_, setting)| repository[setting] == true).map(|(method, _)| method);
    allowed.min_by_key(|method| repository["default_merge_style"] != *method)
}
