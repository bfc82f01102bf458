//! The pull requests of GitHub, GitLab and Gitea: find one, open one, describe one. Nothing here merges.

use anyhow::{Context, Result, bail};
use base64::Engine;
use serde_json::{Value, json};
use skein_protocol::consumers::{PullRequest, PullState};
use skein_protocol::shown::shortened;

/// Gitea cannot filter by branch, so this many pages of its newest pull requests are searched. It refuses a second open one itself.
const MAX_PAGES: u32 = 40;

/// The software of a forge.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ForgeKind {
    /// github.com, or GitHub Enterprise Server.
    GitHub,
    /// GitLab.
    GitLab,
    /// Gitea or Forgejo.
    Gitea,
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
        format!("{}/{}", self.origin.split_once("://").map_or("", |(_, host)| host), self.path)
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
}

pub(super) struct Pull {
    number: u64,
    description: String,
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
            ForgeKind::GitHub if origin == "https://github.com" => format!("https://api.github.com/repos/{path}/pulls"),
            ForgeKind::GitHub => format!("{origin}/api/v3/repos/{path}/pulls"),
            ForgeKind::GitLab => format!("{origin}/api/v4/projects/{}/merge_requests", path.replace('/', "%2F")),
            ForgeKind::Gitea => {
                // It may be served below a path.
                let (base, name) = path.split_at(path.rmatch_indices('/').nth(1).map_or(0, |(at, _)| at + 1));
                format!("{origin}/{base}api/v1/repos/{name}/pulls")
            }
        }
    }

    fn call(&self, method: &str, url: &str, body: &Value) -> Result<Value> {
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
        if !response.status().is_success() {
            let (status, said) = (response.status(), shortened(&text.replace(&self.token, "(token)"), 300));
            bail!(
                "{method} {url} gives {status}: {said}\nnext: check --forge, and that the token may open pull requests there"
            );
        }
        serde_json::from_str(&text).with_context(|| format!("the response of {url} is no JSON\nnext: check --forge"))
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
        Ok(Pull { number, description, request: PullRequest { url: url.to_owned(), state } })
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

    pub(super) fn open(&self, repository: &Repository, [head, base, title, description]: [&str; 4]) -> Result<Pull> {
        let body = match self.kind {
            ForgeKind::GitLab => {
                json!({ "source_branch": head, "target_branch": base, "title": title, "description": description })
            }
            _ => json!({ "head": head, "base": base, "title": title, "body": description }),
        };
        self.pull(&self.call("POST", &self.pulls(repository), &body)?)
    }

    /// Gives a pull request this description, and says whether it had another.
    pub(super) fn describe(&self, repository: &Repository, pull: &Pull, description: &str) -> Result<bool> {
        let (method, key) = if self.kind == ForgeKind::GitLab { ("PUT", "description") } else { ("PATCH", "body") };
        let differs = pull.description.trim() != description.trim();
        if differs {
            self.call(method, &format!("{}/{}", self.pulls(repository), pull.number), &json!({ key: description }))?;
        }
        Ok(differs)
    }
}
