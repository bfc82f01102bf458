//! Requests to a forge: their addresses, their pages, and the meaning of their failures.

use std::time::{Duration, SystemTime};

use anyhow::{Context, Result, anyhow, bail};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;
use skein_decisions::consumers::ForgeFailure;
use skein_model::connection::ForgeKind;
use ureq::http::{Request, Response};

use super::{Forge, ForgeCaller, Repository, forge_of_cloud};

/// The longest list that is read, in pages.
pub(super) const MAX_PAGES: u32 = 40;
/// Waits of one call at a rate limit. Doubling from a minute, they outlast a limit by the hour.
const MAX_WAITS: u32 = 6;
const LONGEST_WAIT: Duration = Duration::from_secs(3_700);
/// Enough for the references of a repository with 200,000 pull requests.
const MAX_RESPONSE_BYTES: u64 = 32 << 20;

/// How long to wait, if a response tells of a rate limit. `now` is in seconds since 1970.
fn rate_limit(response: &Response<Vec<u8>>, waits: u32, now: u64) -> Option<Duration> {
    let status = response.status().as_u16();
    if !matches!(status, 403 | 429) {
        return None;
    }
    let number = |name: &str| response.headers().get(name)?.to_str().ok()?.parse::<u64>().ok();
    // GitHub's headers have the prefix, and GitLab's do not.
    let quota = |name: &str| number(&format!("x-ratelimit-{name}")).or_else(|| number(&format!("ratelimit-{name}")));
    let seconds = match (number("retry-after"), quota("remaining"), quota("reset")) {
        (Some(seconds), ..) => seconds,
        (None, Some(0), Some(reset)) if reset >= now => (reset - now).saturating_add(1),
        _ if status == 429 || String::from_utf8_lossy(response.body()).to_lowercase().contains("rate limit") => {
            60 << waits
        }
        _ => return None,
    };
    Some(Duration::from_secs(seconds))
}

/// A branch's name as part of a URL.
pub(super) fn encoded(name: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'/');
    utf8_percent_encode(name, RESERVED).to_string()
}

fn outage(why: String, retry_after: Option<Duration>) -> anyhow::Error {
    let millis = |pause: Duration| pause.min(LONGEST_WAIT).as_secs() * 1_000;
    anyhow!(ForgeFailure::Outage { why, retry_after_millis: retry_after.map(millis) })
}

impl Forge {
    /// The URL of the API, and the repository's path below it.
    fn api_parts(&self, Repository { origin, path }: &Repository) -> (String, String) {
        match self.kind {
            ForgeKind::GitHub if forge_of_cloud(origin) == Some(ForgeKind::GitHub) => {
                (origin.replacen("://", "://api.", 1), format!("repos/{path}"))
            }
            ForgeKind::GitHub => (format!("{origin}/api/v3"), format!("repos/{path}")),
            ForgeKind::GitLab => {
                let project = path.strip_prefix(&self.root).unwrap_or(path).replace('/', "%2F");
                (format!("{origin}/{}api/v4", self.root), format!("projects/{project}"))
            }
            ForgeKind::Gitea => {
                // It may be served below a path.
                let (base, name) = path.split_at(path.rmatch_indices('/').nth(1).map_or(0, |(at, _)| at + 1));
                (format!("{origin}/{base}api/v1"), format!("repos/{name}"))
            }
        }
    }

    /// The repository's URL in the API.
    pub(super) fn api(&self, repository: &Repository) -> String {
        let (api, path) = self.api_parts(repository);
        format!("{api}/{path}")
    }

    /// The name of the token's user, from one request to the forge of `repository`, which need not exist. `None` if the forge
    /// withholds it, as it does from an app's token and from one that is limited to repositories.
    ///
    /// # Errors
    /// When the forge does not answer, does not know the token, or is of another kind.
    pub fn user(&self, repository: &Repository) -> Result<Option<String>> {
        let request = self.api_request("GET", &format!("{}/user", self.api_parts(repository).0), &Value::Null)?;
        let response = self.send(&request)?;
        let user: Value = serde_json::from_slice(response.body()).unwrap_or_default();
        let name = user[if self.kind == ForgeKind::GitLab { "username" } else { "login" }].as_str();
        match (response.status().as_u16(), name) {
            (200, Some(name)) => Ok(Some(self.quote(name))),
            (403, _) => Ok(None),
            (401, _) => bail!("the token is wrong or has expired: {}", self.refusal(&request, &response)),
            _ => bail!("this is not the API of that kind of forge: {}", self.refusal(&request, &response)),
        }
    }

    pub(super) fn pulls(&self, repository: &Repository) -> String {
        let collection = if self.kind == ForgeKind::GitLab { "merge_requests" } else { "pulls" };
        format!("{}/{collection}", self.api(repository))
    }

    pub(super) fn pull_url(&self, repository: &Repository, number: u64) -> String {
        format!("{}/{number}", self.pulls(repository))
    }

    fn send_once(&self, request: &Request<String>) -> Result<Response<Vec<u8>>, ureq::Error> {
        let mut response = if request.body().is_empty() {
            self.agent.run(request.clone().map(drop))?
        } else {
            self.agent.run(request.clone())?
        };
        let body = response.body_mut().with_config().limit(MAX_RESPONSE_BYTES).read_to_vec()?;
        Ok(response.map(|_| body))
    }

    /// Sends a request. No answer, a server's error and a rate limit are outages; every other response is returned.
    pub(super) fn send(&self, request: &Request<String>) -> Result<Response<Vec<u8>>> {
        let url = request.uri();
        let mut waits = 0;
        loop {
            let response = self.send_once(request).map_err(|error| match error {
                ureq::Error::BodyExceedsLimit(bytes) => anyhow!("the response of {url} has more than {bytes} bytes"),
                error => outage(format!("{url} does not answer: {error}"), None),
            })?;
            let status = response.status();
            if status.is_server_error() || status.as_u16() == 408 {
                let seconds = response.headers().get("retry-after").and_then(|value| value.to_str().ok()?.parse().ok());
                return Err(outage(self.refusal(request, &response), seconds.map(Duration::from_secs)));
            }
            let Some(pause) = rate_limit(&response, waits, SystemTime::UNIX_EPOCH.elapsed()?.as_secs()) else {
                return Ok(response);
            };
            let why = self.refusal(request, &response);
            match self.caller {
                ForgeCaller::CommandLine(wait) if waits < MAX_WAITS && pause <= LONGEST_WAIT => wait(pause),
                ForgeCaller::CommandLine(_) => bail!("{why}\nnext: run it again when the forge's rate limit has ended"),
                ForgeCaller::Node => return Err(outage(why, Some(pause))),
            }
            waits += 1;
        }
    }

    fn refusal(&self, request: &Request<String>, response: &Response<Vec<u8>>) -> String {
        let said = self.quote(&String::from_utf8_lossy(response.body()));
        format!("{} {} gives {}: {said}", request.method(), request.uri(), response.status())
    }

    /// The settings that decide where requests go.
    pub(super) fn settings(&self) -> &'static str {
        match (self.caller, self.kind) {
            (ForgeCaller::Node, _) => "the repository's name, the connection's kind and url",
            (ForgeCaller::CommandLine(_), ForgeKind::GitLab) => "--forge and --gitlab-root",
            (ForgeCaller::CommandLine(_), ForgeKind::GitHub | ForgeKind::Gitea) => "--forge",
        }
    }

    /// The body of a successful response.
    pub(super) fn accepted(&self, request: &Request<String>, response: Response<Vec<u8>>) -> Result<Vec<u8>> {
        let why = match response.status().as_u16() {
            200..300 => return Ok(response.into_body()),
            _ => self.refusal(request, &response),
        };
        // These refuse the change itself, and the forge has said why.
        if matches!(response.status().as_u16(), 409 | 422) || request.uri().path().ends_with("/merge") {
            bail!(why);
        }
        bail!("{why}\nnext: check {}, and that the token may open pull requests there", self.settings())
    }

    fn api_request(&self, method: &str, url: &str, body: &Value) -> Result<Request<String>> {
        let request = Request::builder()
            .method(method)
            .uri(url)
            .header("authorization", format!("Bearer {}", self.token))
            .header("content-type", "application/json")
            .header("accept", "application/json");
        Ok(request.body(if body.is_null() { String::new() } else { body.to_string() })?)
    }

    fn json(&self, request: &Request<String>, response: Response<Vec<u8>>) -> Result<Value> {
        let body = self.accepted(request, response)?;
        // Gitea confirms a merge without a body.
        if body.is_empty() {
            return Ok(Value::Null);
        }
        serde_json::from_slice(&body)
            .with_context(|| format!("the response of {} is no JSON\nnext: check {}", request.uri(), self.settings()))
    }

    pub(super) fn call(&self, method: &str, url: &str, body: &Value) -> Result<Value> {
        let request = self.api_request(method, url, body)?;
        self.json(&request, self.send(&request)?)
    }

    pub(super) fn get(&self, url: &str) -> Result<Value> {
        self.call("GET", url, &Value::Null)
    }

    /// Null if the forge's version or edition lacks the resource, or only administrators may read it.
    pub(super) fn get_if_offered(&self, url: &str) -> Result<Value> {
        let request = self.api_request("GET", url, &Value::Null)?;
        let response = self.send(&request)?;
        if matches!(response.status().as_u16(), 403 | 404) { Ok(Value::Null) } else { self.json(&request, response) }
    }

    /// All items of a list, which is at the JSON pointer `at` of each page. A forge may give fewer items than were asked for, so only
    /// an empty page ends the list.
    pub(super) fn list(&self, url: &str, at: &str) -> Result<Vec<Value>> {
        let size = if self.kind == ForgeKind::Gitea { "limit=50" } else { "per_page=100" };
        let mut items = Vec::new();
        for page in 1..=MAX_PAGES {
            match self.get(&format!("{url}?{size}&page={page}"))?.pointer_mut(at) {
                Some(Value::Array(more)) if !more.is_empty() => items.append(more),
                Some(Value::Array(_) | Value::Null) => return Ok(items),
                _ => bail!("{url} gives no list"),
            }
        }
        bail!("{url} has more than {MAX_PAGES} pages")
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
            let forge = Forge::new(kind, String::new(), root.to_owned(), None, ForgeCaller::Node).unwrap();
            assert_eq!(forge.pulls(&url.parse().unwrap()), api);
        }
    }

    #[test]
    fn a_rate_limit_is_waited_for_and_a_missing_right_is_not() {
        let seconds = |status: u16, name: &str, value: &str, body: &str| {
            let response = Response::builder().status(status).header("x-ratelimit-reset", "1500").header(name, value);
            rate_limit(&response.body(body.as_bytes().to_vec()).unwrap(), 1, 1_000).map(|pause| pause.as_secs())
        };
        assert_eq!(seconds(429, "retry-after", "7", ""), Some(7));
        assert_eq!(seconds(403, "x-ratelimit-remaining", "0", ""), Some(501));
        assert_eq!(seconds(403, "x-ratelimit-remaining", "9", "a secondary rate limit"), Some(120));
        assert_eq!(seconds(403, "x-ratelimit-remaining", "9", "not allowed"), None);
        assert_eq!(seconds(429, "ratelimit-remaining", "0", ""), Some(501));
        assert_eq!(seconds(404, "x-ratelimit-remaining", "0", ""), None);
    }
}
