//! The pull requests of GitHub, GitLab and Gitea: find one, open one, describe one, mark one as a draft. Nothing here merges.

use std::time::{Duration, SystemTime};

use anyhow::{Context, Result, bail};
use base64::Engine;
use serde_json::{Value, json};
use skein_ledger::consumers::{PullRequest, PullState};
use skein_model::shown::shortened;
use ureq::http::Response;

/// Gitea cannot filter by branch, so this many pages of its newest pull requests are searched. It refuses a second open one itself.
const MAX_PAGES: u32 = 40;
/// Waits of one call at a rate limit. Doubling from a minute, they outlast a limit by the hour.
const MAX_WAITS: u32 = 6;
const LONGEST_WAIT: Duration = Duration::from_secs(3_700);

/// The software of a forge.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ForgeKind {
    /// github.com, ghe.com, or GitHub Enterprise Server.
    GitHub,
    /// GitLab.
    GitLab,
    /// Gitea or Forgejo.
    Gitea,
}

impl ForgeKind {
    /// The software of a hosted service, by its scheme and host.
    #[must_use]
    pub fn of_cloud(origin: &str) -> Option<Self> {
        match origin.to_lowercase().strip_prefix("https://")? {
            "gitlab.com" => Some(Self::GitLab),
            host if host == "github.com" || host.ends_with(".ghe.com") => Some(Self::GitHub),
            _ => None,
        }
    }
}

/// A repository's address.
#[derive(Debug, Clone)]
pub struct Repository {
    /// Scheme, host and port.
    pub origin: String,
    /// The repository's path on the forge, without `.git`.
    pub path: String,
}

impl std::str::FromStr for Repository {
    type Err = String;

    fn from_str(url: &str) -> Result<Self, String> {
        // The URL is not repeated: it may hold a password.
        let uri: ureq::http::Uri = url.parse().map_err(|_| "it is no URL; expected https://HOST/OWNER/NAME")?;
        let authority = uri.authority().map_or("", |authority| authority.as_str());
        let is_local = matches!(uri.host(), Some("localhost" | "127.0.0.1" | "[::1]"));
        let path = uri.path().trim_matches('/').trim_end_matches(".git");
        let is_plain =
            path.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/._-".contains(&byte)) && !path.contains("..");
        match uri.scheme_str() {
            _ if authority.contains('@') => {
                Err(format!("it holds a user or a token; put the token into {}", super::TOKEN_VARIABLE))
            }
            _ if !path.contains('/') || !is_plain || uri.query().is_some() => {
                Err("expected https://HOST/OWNER/NAME".to_owned())
            }
            Some(scheme @ ("https" | "http")) if scheme == "https" || is_local => {
                Ok(Self { origin: format!("{scheme}://{authority}"), path: path.to_owned() })
            }
            _ => Err("the token is sent only over https, or to this machine".to_owned()),
        }
    }
}

impl Repository {
    /// Its name in reports: host and path.
    #[must_use]
    pub fn name(&self) -> String {
        super::naming::name_of_remote(&format!("{}/{}", self.origin, self.path))
    }
}

/// A forge, and the token for it.
pub struct Forge {
    /// Its software.
    pub kind: ForgeKind,
    /// A token that may push branches and open pull requests.
    pub token: String,
    /// The HTTP client. It must not take a status for an error.
    pub agent: ureq::Agent,
    /// The authorities that git trusts instead of its own, as PEM.
    pub authorities: Option<String>,
    /// The path below which GitLab is served, with a slash at its end, or empty. A URL does not tell it from a group.
    pub root: String,
    /// Waits at a rate limit.
    pub wait: fn(Duration),
}

/// How long to wait, if a response tells of a rate limit. `now` is in seconds since 1970.
fn rate_limit(response: &Response<String>, waits: u32, now: u64) -> Option<Duration> {
    let status = response.status().as_u16();
    if !matches!(status, 403 | 429) {
        return None;
    }
    let number = |name: &str| response.headers().get(name)?.to_str().ok()?.parse::<u64>().ok();
    let seconds = match (number("retry-after"), number("x-ratelimit-remaining"), number("x-ratelimit-reset")) {
        (Some(seconds), ..) => seconds,
        (None, Some(0), Some(reset)) if reset >= now => (reset - now).saturating_add(1),
        _ if status == 429 || response.body().to_lowercase().contains("rate limit") => 60 << waits,
        _ => return None,
    };
    Some(Duration::from_secs(seconds))
}

pub(super) struct Pull {
    number: u64,
    /// Its id in GitHub's GraphQL.
    node_id: String,
    title: String,
    description: String,
    is_draft: bool,
    pub(super) request: PullRequest,
}

impl Forge {
    /// The header with which git pushes.
    pub(super) fn git_header(&self) -> String {
        let user = if self.kind == ForgeKind::GitLab { "oauth2" } else { "x-access-token" };
        format!(
            "Authorization: Basic {}",
            base64::engine::general_purpose::STANDARD.encode(format!("{user}:{}", self.token))
        )
    }

    fn pulls(&self, Repository { origin, path }: &Repository) -> String {
        match self.kind {
            ForgeKind::GitHub if ForgeKind::of_cloud(origin) == Some(ForgeKind::GitHub) => {
                format!("{}/repos/{path}/pulls", origin.replacen("://", "://api.", 1))
            }
            ForgeKind::GitHub => format!("{origin}/api/v3/repos/{path}/pulls"),
            ForgeKind::GitLab => {
                let project = path.strip_prefix(&self.root).unwrap_or(path).replace('/', "%2F");
                format!("{origin}/{}api/v4/projects/{project}/merge_requests", self.root)
            }
            ForgeKind::Gitea => {
                // It may be served below a path.
                let (base, name) = path.split_at(path.rmatch_indices('/').nth(1).map_or(0, |(at, _)| at + 1));
                format!("{origin}/{base}api/v1/repos/{name}/pulls")
            }
        }
    }

    fn send(&self, method: &str, url: &str, body: &Value) -> Result<Response<String>> {
        let request = ureq::http::Request::builder()
            .method(method)
            .uri(url)
            .header("authorization", format!("Bearer {}", self.token));
        let request = request.header("content-type", "application/json").header("accept", "application/json");
        let sent = if body.is_null() {
            self.agent.run(request.body(())?)
        } else {
            self.agent.run(request.body(body.to_string())?)
        };
        let mut response = sent.with_context(|| format!("{url} does not answer"))?;
        let text =
            response.body_mut().read_to_string().with_context(|| format!("the response of {url} cannot be read"))?;
        Ok(response.map(|_| text))
    }

    fn call(&self, method: &str, url: &str, body: &Value) -> Result<Value> {
        let check = match self.kind {
            ForgeKind::GitLab => "check --forge and --gitlab-root",
            ForgeKind::GitHub | ForgeKind::Gitea => "check --forge",
        };
        let mut waits = 0;
        loop {
            let response = self.send(method, url, body)?;
            if response.status().is_success() {
                return serde_json::from_str(response.body())
                    .with_context(|| format!("the response of {url} is no JSON\nnext: {check}"));
            }
            let said = shortened(&response.body().replace(&self.token, "(token)"), 300);
            let refusal = format!("{method} {url} gives {}: {said}", response.status());
            match rate_limit(&response, waits, SystemTime::UNIX_EPOCH.elapsed()?.as_secs()) {
                Some(pause) if waits < MAX_WAITS && pause <= LONGEST_WAIT => (self.wait)(pause),
                Some(_) => bail!("{refusal}\nnext: run it again when the forge's rate limit has ended"),
                None => bail!("{refusal}\nnext: {check}, and that the token may open pull requests there"),
            }
            waits += 1;
        }
    }

    fn pull(&self, found: &Value) -> Result<Pull> {
        let [number, url, description] = if self.kind == ForgeKind::GitLab {
            ["iid", "web_url", "description"]
        } else {
            ["number", "html_url", "body"]
        };
        let state = match found["state"].as_str() {
            Some("open" | "opened" | "locked") => PullState::Open,
            _ if found["merged_at"].is_string() || found["state"] == "merged" => PullState::Merged,
            _ => PullState::Closed,
        };
        let (number, url) =
            found[number].as_u64().zip(found[url].as_str()).context("the forge's pull request has no number or URL")?;
        let description = found[description].as_str().unwrap_or_default().to_owned();
        let title = found["title"].as_str().unwrap_or_default();
        Ok(Pull {
            number,
            node_id: found["node_id"].as_str().unwrap_or_default().to_owned(),
            title: title.to_owned(),
            description,
            is_draft: if self.kind == ForgeKind::GitHub {
                found["draft"] == true
            } else {
                self.titled(title, false) != title
            },
            request: PullRequest { url: url.to_owned(), state },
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
    pub(super) fn find(&self, repository: &Repository, branch: &str) -> Result<Option<Pull>> {
        let owner = repository.path.split('/').next().unwrap_or_default();
        for page in 1..=if self.kind == ForgeKind::Gitea { MAX_PAGES } else { 1 } {
            let query = match self.kind {
                ForgeKind::GitHub => format!("state=all&head={owner}:{branch}"),
                ForgeKind::GitLab => format!("source_branch={branch}"),
                ForgeKind::Gitea => format!("state=all&limit=50&page={page}"),
            };
            let listed = self.call("GET", &format!("{}?{query}", self.pulls(repository)), &Value::Null)?;
            let listed = listed.as_array().context("the forge gives no list of pull requests")?;
            let is_own = |one: &&Value| match self.kind {
                ForgeKind::GitHub => true,
                ForgeKind::GitLab => one["source_project_id"] == one["target_project_id"],
                ForgeKind::Gitea => one["head"]["label"] == branch && one["head"]["repo_id"] == one["base"]["repo_id"],
            };
            match listed.iter().find(is_own) {
                None if !listed.is_empty() => {}
                found => return found.map(|found| self.pull(found)).transpose(),
            }
        }
        Ok(None)
    }

    pub(super) fn open(
        &self,
        repository: &Repository,
        [head, base, title, description]: [&str; 4],
        is_draft: bool,
    ) -> Result<Pull> {
        let title = self.titled(title, is_draft);
        let body = match self.kind {
            ForgeKind::GitLab => {
                json!({ "source_branch": head, "target_branch": base, "title": title, "description": description })
            }
            ForgeKind::GitHub => {
                json!({ "head": head, "base": base, "title": title, "body": description, "draft": is_draft })
            }
            ForgeKind::Gitea => json!({ "head": head, "base": base, "title": title, "body": description }),
        };
        self.pull(&self.call("POST", &self.pulls(repository), &body)?)
    }

    /// Gives a pull request this description, and says whether it had another.
    pub(super) fn describe(&self, repository: &Repository, pull: &Pull, description: &str) -> Result<bool> {
        let key = if self.kind == ForgeKind::GitLab { "description" } else { "body" };
        let differs = pull.description.trim() != description.trim();
        if differs {
            self.change(repository, pull, &json!({ key: description }))?;
        }
        Ok(differs)
    }

    /// Makes a pull request a draft or marks it ready, and says whether that changed it.
    pub(super) fn set_draft(&self, repository: &Repository, pull: &Pull, is_draft: bool) -> Result<bool> {
        if pull.is_draft == is_draft {
            return Ok(false);
        }
        if self.kind != ForgeKind::GitHub {
            self.change(repository, pull, &json!({ "title": self.titled(&pull.title, is_draft) }))?;
            return Ok(true);
        }
        // GitHub's REST API cannot change this. Its GraphQL reports a refusal with the status 200.
        let origin = &repository.origin;
        let url = match ForgeKind::of_cloud(origin) {
            Some(_) => format!("{}/graphql", origin.replacen("://", "://api.", 1)),
            None => format!("{origin}/api/graphql"),
        };
        let mutation = if is_draft { "convertPullRequestToDraft" } else { "markPullRequestReadyForReview" };
        let query = format!(
            "mutation($id: ID!) {{ {mutation}(input: {{ pullRequestId: $id }}) {{ pullRequest {{ isDraft }} }} }}"
        );
        let answer = self.call("POST", &url, &json!({ "query": query, "variables": { "id": pull.node_id } }))?;
        if answer["data"][mutation]["pullRequest"]["isDraft"] != is_draft {
            let said = shortened(&answer["errors"].to_string(), 300);
            bail!("GitHub refuses {mutation}: {said}\nnext: change {} by hand", pull.request.url);
        }
        Ok(true)
    }

    fn change(&self, repository: &Repository, pull: &Pull, fields: &Value) -> Result<()> {
        let method = if self.kind == ForgeKind::GitLab { "PUT" } else { "PATCH" };
        self.call(method, &format!("{}/{}", self.pulls(repository), pull.number), fields).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_of_host_has_its_api_at_its_own_address() {
        for (kind, root, url, api) in [
            (ForgeKind::GitHub, "", "https://github.com/a/b", "https://api.github.com/repos/a/b/pulls"),
            (ForgeKind::GitHub, "", "https://acme.ghe.com/a/b", "https://api.acme.ghe.com/repos/a/b/pulls"),
            (ForgeKind::GitHub, "", "https://x.example/a/b", "https://x.example/api/v3/repos/a/b/pulls"),
            (
                ForgeKind::GitLab,
                "",
                "https://x.example/a/b/c",
                "https://x.example/api/v4/projects/a%2Fb%2Fc/merge_requests",
            ),
            (
                ForgeKind::GitLab,
                "a/",
                "https://x.example/a/b/c",
                "https://x.example/a/api/v4/projects/b%2Fc/merge_requests",
            ),
        ] {
            let forge = Forge {
                authorities: None,
                kind,
                token: String::new(),
                agent: ureq::agent(),
                root: root.to_owned(),
                wait: std::thread::sleep,
            };
            assert_eq!(forge.pulls(&url.parse().unwrap()), api);
        }
    }

    #[test]
    fn a_rate_limit_is_waited_for_and_a_missing_right_is_not() {
        let seconds = |status: u16, name: &str, value: &str, body: &str| {
            let response = Response::builder().status(status).header("x-ratelimit-reset", "1500").header(name, value);
            rate_limit(&response.body(body.to_owned()).unwrap(), 1, 1_000).map(|pause| pause.as_secs())
        };
        assert_eq!(seconds(429, "retry-after", "7", ""), Some(7));
        assert_eq!(seconds(403, "x-ratelimit-remaining", "0", ""), Some(501));
        assert_eq!(seconds(403, "x-ratelimit-remaining", "9", "a secondary rate limit"), Some(120));
        assert_eq!(seconds(403, "x-ratelimit-remaining", "9", "not allowed"), None);
        assert_eq!(seconds(404, "x-ratelimit-remaining", "0", ""), None);
    }
}
