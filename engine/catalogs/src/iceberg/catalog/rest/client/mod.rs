//! Requests to a REST catalog, and what its answers and silences mean.
//!
//! In: paths and bodies. Out: [`Answer`], failures that say whether the thing may have happened. Holds: the connection
//! pool, the prefix and the endpoints that the catalog told. Not here: what is asked, tokens (`token`).

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, OnceLock};

use reqwest::{Method, RequestBuilder, StatusCode, Url};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use skein_engine_storage::classify::{FailureCause, RequestEffect, classify};
use skein_engine_storage::files::{Encryption, KeyName};
use skein_engine_storage::io_runtime::IoRuntime;
use skein_engine_storage::outgoing::{self, MAX_ANSWER_BYTES, Retries, body_of};
use skein_engine_storage::threads::lock;
use skein_model::connection::{HostedCatalog, RestCatalog as Config, StorageOptions};
use skein_model::data_plane::Failure;
use skein_model::outgoing::destination;
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_trust::Authorities;

use super::endpoints::{Endpoint, Offered};

mod cloud;
mod token;

use cloud::CloudIdentity;
use token::Token;

/// How many new tokens one request is worth: each may end before its time.
const MOST_RENEWALS: usize = 8;
/// Characters of an answer that are shown.
const SHOWN_CHARACTERS: usize = 300;

/// A table's metadata without the snapshots that no branch has.
const REFERENCES: [(&str, &str); 1] = [("snapshots", "refs")];
/// The wish for credentials.
const DELEGATION: [(&str, &str); 1] = [("X-Iceberg-Access-Delegation", "vended-credentials")];

/// What a request does if it is carried out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Effect {
    /// Nothing that matters, or what may be done twice.
    Repeatable,
    /// Something that must not be taken for undone when no answer comes.
    Changes,
    /// Nothing: it asks whether something would be allowed, so a refusal is final.
    Probe,
    /// Nothing: it asks for something that Skein is known to be allowed, so a refusal is an outage.
    KnownRight,
}

/// An answer that means something.
#[derive(Debug)]
pub(super) enum Answer {
    /// It was done.
    Ok(Vec<u8>),
    /// Namespace or table do not exist.
    NotFound(String),
    /// It exists already, or something else is in the way; with what the catalog said.
    Conflict(String),
}

/// A client for one catalog.
#[derive(Debug)]
pub(super) struct Client {
    config: Config,
    runtime: Arc<IoRuntime>,
    http: OnceLock<reqwest::Client>,
    told: OnceLock<ServerConfig>,
    token: Mutex<Option<Token>>,
    cloud: Option<Result<CloudIdentity, String>>,
}

/// What a catalog says of itself before anything else is asked.
#[derive(Debug)]
struct ServerConfig {
    /// The root of all paths, `…/v1/<prefix>`.
    root: Url,
    endpoints: Offered,
    encryption: Encryption,
    is_nessie: bool,
}

#[derive(Deserialize)]
struct CatalogConfig {
    #[serde(default)]
    defaults: BTreeMap<String, String>,
    #[serde(default)]
    overrides: BTreeMap<String, String>,
    endpoints: Option<Vec<String>>,
}

/// A response as the catalog sent it.
struct Response {
    status: StatusCode,
    /// The exception that a service of AWS names in a header.
    aws_error: Option<String>,
    body: Vec<u8>,
    /// The AWS keys of its request.
    signed_with: Option<KeyName>,
}

/// The facts in the response to a failed request.
struct ResponseError {
    /// The exception or OAuth's error code; empty if there is none.
    code: String,
    text: String,
}

impl Response {
    fn error(&self) -> ResponseError {
        let body: Value = serde_json::from_slice(&self.body).unwrap_or_default();
        let error = &body["error"];
        let code = self.aws_error.as_deref().or(error["type"].as_str()).or(error.as_str()).unwrap_or_default();
        let text = match error["message"].as_str() {
            Some(message) => format!("{code} {message}"),
            None => String::from_utf8_lossy(&self.body).chars().take(SHOWN_CHARACTERS).collect(),
        };
        ResponseError { code: code.to_owned(), text }
    }

    /// None if it succeeded.
    fn cause(&self) -> Option<FailureCause> {
        if self.status.is_success() {
            return None;
        }
        // The specification says that a request with a server error may have been carried out, whatever its exception.
        let code = if self.status.is_server_error() { String::new() } else { self.error().code };
        Some(FailureCause::of_http(self.status.as_u16(), &code))
    }
}

impl Client {
    pub(super) fn new(config: Config, storage: &StorageOptions, runtime: Arc<IoRuntime>) -> Self {
        let cloud = config.login.as_ref().map(|login| CloudIdentity::of(login, storage));
        Self { config, runtime, http: OnceLock::new(), told: OnceLock::new(), token: Mutex::default(), cloud }
    }

    /// The encryption that the catalog's configuration asks for.
    pub(super) fn encryption(&self) -> Result<&Encryption, Failure> {
        Ok(&self.told()?.encryption)
    }

    /// Whether the catalog says that it is Nessie.
    pub(super) fn is_nessie(&self) -> Result<bool, Failure> {
        Ok(self.told()?.is_nessie)
    }

    /// Whether the catalog chooses the locations of new tables.
    pub(super) fn places_tables(&self) -> Result<bool, Failure> {
        Ok(self.config.managed_locations || self.is_s3_tables() || !self.offers(Endpoint::RegisterTable)?)
    }

    pub(super) fn hosted(&self) -> Option<HostedCatalog> {
        self.config.hosted()
    }

    pub(super) fn is_s3_tables(&self) -> bool {
        self.hosted() == Some(HostedCatalog::S3Tables)
    }

    /// Whether the catalog gives out the keys of its store.
    pub(super) fn vends(&self) -> bool {
        self.config.vended_credentials
    }

    #[cfg(test)]
    pub(super) fn config(&self) -> &Config {
        &self.config
    }

    pub(super) fn get(&self, path: &[&str]) -> Result<Answer, Failure> {
        self.get_as(path, Effect::Repeatable)
    }

    /// Like [`Client::get`], where a refusal has another meaning.
    pub(super) fn get_as(&self, path: &[&str], effect: Effect) -> Result<Answer, Failure> {
        self.call(Method::GET, path, &REFERENCES, None, effect, &[])
    }

    /// Asks for the catalog's configuration, which every caller with a valid identity gets.
    pub(super) fn get_config(&self) -> Result<Answer, Failure> {
        let mut url = self.base(&self.config.uri)?;
        extend(&mut url, &["config"]);
        let request = || {
            let warehouse = self.config.warehouse.iter().map(|warehouse| ("warehouse", warehouse));
            Ok(self.http()?.get(url.clone()).query(&warehouse.collect::<Vec<_>>()))
        };
        self.ask("GET config", request, Effect::Repeatable)
    }

    /// Like [`Client::get`] of a table, with the wish for credentials of its folder.
    pub(super) fn get_delegated(&self, path: &[&str]) -> Result<Answer, Failure> {
        self.call(Method::GET, path, &REFERENCES, None, Effect::Repeatable, &DELEGATION)
    }

    /// Stages the creation of a table, with the wish for credentials of its folder. Nothing is created by that.
    pub(super) fn post_delegated(&self, path: &[&str], body: &Value) -> Result<Answer, Failure> {
        self.call(Method::POST, path, &[], Some(body), Effect::Repeatable, &DELEGATION)
    }

    /// All pages of a list, of which `keep` keeps what it wants and tells the next page's token; false if there is no such list.
    pub(super) fn pages<T: DeserializeOwned>(
        &self,
        path: &[&str],
        filter: &[(&str, &str)],
        mut keep: impl FnMut(T) -> Option<String>,
    ) -> Result<bool, Failure> {
        let mut token: Option<String> = None;
        loop {
            let mut query = filter.to_vec();
            query.extend(token.iter().map(|token| ("pageToken", token.as_str())));
            let next = match self.call(Method::GET, path, &query, None, Effect::Repeatable, &[])? {
                Answer::Ok(body) => keep(self.parsed(&body)?).filter(|token| !token.is_empty()),
                Answer::NotFound(_) => return Ok(false),
                Answer::Conflict(why) => return Err(self.refused(&why)),
            };
            if next.is_none() {
                return Ok(true);
            }
            if next == token {
                return Err(self.refused("its paged list repeats a page"));
            }
            token = next;
        }
    }

    pub(super) fn post(&self, path: &[&str], body: &Value, effect: Effect) -> Result<Answer, Failure> {
        self.call(Method::POST, path, &[], Some(body), effect, &[])
    }

    pub(super) fn delete(&self, path: &[&str]) -> Result<Answer, Failure> {
        let purge = if self.is_s3_tables() { "true" } else { "false" };
        self.call(Method::DELETE, path, &[("purgeRequested", purge)], None, Effect::Changes, &[])
    }

    /// The body of an answer.
    pub(super) fn parsed<T: DeserializeOwned>(&self, body: &[u8]) -> Result<T, Failure> {
        serde_json::from_slice(body).map_err(|error| self.refused(&format!("its answer cannot be read: {error}")))
    }

    /// The failure of a request that the catalog refuses for good.
    pub(super) fn refused(&self, why: &str) -> Failure {
        let next = "Check the connection's uri, warehouse and credential, and what the catalog allows them";
        Failure::permanent(self.problem(why, next))
    }

    /// The failure of a request that another try may mend.
    pub(super) fn passing(&self, why: &str) -> Failure {
        Failure::transient(self.unavailable(why))
    }

    fn call(
        &self,
        method: Method,
        path: &[&str],
        query: &[(&str, &str)],
        body: Option<&Value>,
        effect: Effect,
        headers: &[(&str, &str)],
    ) -> Result<Answer, Failure> {
        let mut url = self.told()?.root.clone();
        url.path_segments_mut().map_err(|()| self.refused("its uri has no path"))?.pop_if_empty().extend(path);
        let request = || {
            let mut request = self.http()?.request(method.clone(), url.clone()).query(query);
            if let Some(body) = body {
                request = request.json(body);
            }
            Ok(headers.iter().fold(request, |request, (name, value)| request.header(*name, *value)))
        };
        self.ask(&format!("{method} {}", path.join("/")), request, effect)
    }

    /// Sends a request with a token. It is repeated with a new token if that is refused, and after a pause if it is throttled.
    fn ask(
        &self,
        what: &str,
        request: impl Fn() -> Result<RequestBuilder, Failure>,
        effect: Effect,
    ) -> Result<Answer, Failure> {
        let mut renewals = 0;
        let mut retries = Retries::default();
        loop {
            let token = self.token()?;
            let request = match &token {
                Some(token) => request()?.bearer_auth(token.expose()),
                None => request()?,
            };
            let response = self.send(request, effect)?;
            let repeats = match response.cause() {
                Some(FailureCause::Credentials) => {
                    renewals += 1;
                    renewals <= MOST_RENEWALS && self.give_up(token.as_ref(), response.signed_with.clone())?
                }
                // A drop has no condition, so a change must follow closely on its caller's check. The job repeats both.
                Some(FailureCause::Throttled) if effect != Effect::Changes => self.wait(retries.back_off())?,
                _ => false,
            };
            if !repeats {
                return self.meaning(what, response, effect);
            }
        }
    }

    fn meaning(&self, what: &str, response: Response, effect: Effect) -> Result<Answer, Failure> {
        let Some(cause) = response.cause() else { return Ok(Answer::Ok(response.body)) };
        let ResponseError { code, text } = response.error();
        let said = format!("{what}: {}: {text}", response.status);
        match (response.status, cause) {
            (StatusCode::NOT_FOUND, _) => Ok(Answer::NotFound(said)),
            (StatusCode::CONFLICT, _) => Ok(Answer::Conflict(said)),
            (StatusCode::FORBIDDEN, FailureCause::Rejected) => {
                let cause = match effect {
                    Effect::Probe => FailureCause::Rejected,
                    Effect::KnownRight => FailureCause::Unavailable,
                    Effect::Repeatable | Effect::Changes => FailureCause::Passing,
                };
                let failure = self.failure(cause, effect, &said);
                Err(Failure { problem: failure.problem.with_kind(ProblemKind::CatalogForbids), ..failure })
            }
            (StatusCode::BAD_REQUEST, _) if code == "invalid_scope" => {
                Err(Failure::permanent(self.problem(&said, "Set rest.scope; Polaris takes PRINCIPAL_ROLE:ALL")))
            }
            (StatusCode::BAD_REQUEST, FailureCause::Rejected) if self.hosted() == Some(HostedCatalog::BigLake) => {
                let next = "Check the connection's uri and warehouse. A BigLake catalog that vends credentials also needs \
                    rest.headers: { X-Iceberg-Access-Delegation: vended-credentials }";
                Err(Failure::permanent(self.problem(&said, next)))
            }
            (_, FailureCause::Credentials) if !self.has_login() => {
                Err(self.failure(FailureCause::LoginNeeded, effect, &said))
            }
            _ => Err(self.failure(cause, effect, &said)),
        }
    }

    fn failure(&self, cause: FailureCause, effect: Effect, why: &str) -> Failure {
        let problem = if cause == FailureCause::Rejected { self.refused(why).problem } else { self.unavailable(why) };
        let effect = if effect == Effect::Changes { RequestEffect::Change } else { RequestEffect::Harmless };
        classify(cause, effect, problem)
    }

    fn send(&self, request: RequestBuilder, effect: Effect) -> Result<Response, Failure> {
        let headers = self.config.headers.iter();
        let (client, request) =
            headers.fold(request, |all, (name, value)| all.header(name, value.expose())).build_split();
        let mut request =
            request.map_err(|error| self.refused(&format!("{}; check rest.headers", sentence(&error))))?;
        let mut secrets = None;
        let mut signed_with = None;
        if let Some(cloud) = &self.cloud {
            let cloud = cloud.as_ref().map_err(|why| self.refused(why))?;
            let authorised = self.wait(cloud.authorise(&mut request))?;
            let (quotable, keys) = authorised.map_err(|error| self.failure(error.cause, effect, &error.why))?;
            secrets = Some(quotable);
            signed_with = keys;
        }
        let done = self.wait(async {
            let response = client.execute(request).await?;
            let aws_error = response.headers().get("x-amzn-errortype");
            let aws_error = aws_error.and_then(|value| Some(value.to_str().ok()?.split(':').next()?.to_owned()));
            Ok::<_, reqwest::Error>((response.status(), aws_error, body_of(response).await?))
        })?;
        let (status, aws_error, body) =
            done.map_err(|error| self.failure(FailureCause::of_request(&error), effect, &sentence(&error)))?;
        let mut body =
            body.ok_or_else(|| self.refused(&format!("its answer has more than {MAX_ANSWER_BYTES} bytes")))?;
        if let Some(secrets) = secrets
            && !status.is_success()
        {
            body = secrets.hide(&String::from_utf8_lossy(&body)).into_bytes();
        }
        Ok(Response { status, aws_error, body, signed_with })
    }

    fn wait<T>(&self, work: impl Future<Output = T>) -> Result<T, Failure> {
        self.runtime.wait(work).map_err(|error: io::Error| self.passing(&error.to_string()))
    }

    fn http(&self) -> Result<&reqwest::Client, Failure> {
        if let Some(client) = self.http.get() {
            return Ok(client);
        }
        let authorities = Authorities::with_file(self.config.ca_file.as_ref()).map_err(|why| self.refused(&why))?;
        let made = outgoing::client(&authorities).build().map_err(|error| self.refused(&sentence(&error)))?;
        Ok(self.http.get_or_init(|| made))
    }

    /// Whether the catalog has an endpoint.
    pub(super) fn offers(&self, endpoint: Endpoint) -> Result<bool, Failure> {
        Ok(self.told()?.endpoints.has(endpoint))
    }

    /// Refuses what the catalog has no endpoints for.
    pub(super) fn require(&self, endpoints: &[Endpoint], purpose: &str) -> Result<(), Failure> {
        let offered = &self.told()?.endpoints;
        let lacking: Vec<&str> =
            endpoints.iter().filter(|one| !offered.has(**one)).map(|endpoint| endpoint.spelt()).collect();
        if lacking.is_empty() {
            return Ok(());
        }
        let why = format!("{purpose} needs {}, which is not among the catalog's endpoints", lacking.join(", "));
        let next = "Use a catalog that has this endpoint; `skein docs catalogs` lists the endpoints that Skein needs";
        Err(Failure::permanent(self.problem(&why, next)))
    }

    /// What the catalog says of itself, asked for once.
    fn told(&self) -> Result<&ServerConfig, Failure> {
        if let Some(told) = self.told.get() {
            return Ok(told);
        }
        let base = self.base(&self.config.uri)?;
        let config: CatalogConfig = match self.get_config()? {
            Answer::Ok(body) => self.parsed(&body)?,
            Answer::NotFound(why) | Answer::Conflict(why) => return Err(self.refused(&why)),
        };
        let told = |name: &str| config.overrides.get(name).or_else(|| config.defaults.get(name));
        let mut root = match config.overrides.get("uri") {
            Some(uri) if self.is_own(uri) => self.base(uri)?,
            // It would get the token, and everything that is written.
            Some(uri) => {
                let why = format!("it sends its callers to {uri:?}, another machine");
                return Err(self.refused(&format!("{why}; if that is meant, write it as the connection's uri")));
            }
            None => base,
        };
        if let Some(prefix) = told("prefix") {
            // It is made for addresses already: what is encoded in it stays as it is.
            let path = format!("{}/{}", root.path().trim_end_matches('/'), prefix.trim_matches('/'));
            root.set_path(&path);
        }
        let is_nessie = told("nessie.is-nessie-catalog").is_some_and(|value| value == "true");
        let encryption = Encryption::new(&config.defaults, &config.overrides);
        Ok(self.told.get_or_init(|| ServerConfig {
            root,
            is_nessie,
            endpoints: Offered::of(config.endpoints),
            encryption,
        }))
    }

    /// Whether an address that the catalog tells is one of the machine that the configuration names.
    pub(super) fn is_own(&self, address: &str) -> bool {
        let host = |address: &str| destination(address, &["http", "https"]).map(|destination| destination.host);
        host(address).is_ok_and(|host_told| host(&self.config.uri) == Ok(host_told))
    }

    /// `…/v1` of a catalog's uri.
    fn base(&self, uri: &str) -> Result<Url, Failure> {
        let mut url: Url = uri.parse().map_err(|error| self.refused(&format!("{uri:?} is not a URL: {error}")))?;
        if !matches!(url.scheme(), "http" | "https") || url.cannot_be_a_base() {
            return Err(self.refused(&format!("{uri:?} is not an http or https URL")));
        }
        extend(&mut url, &["v1"]);
        Ok(url)
    }

    fn held_token(&self) -> std::sync::MutexGuard<'_, Option<Token>> {
        lock(&self.token)
    }

    pub(super) fn unavailable(&self, why: &str) -> Problem {
        self.problem(why, "Check that the catalog runs and that the node can reach it; Skein retries automatically")
    }

    fn problem(&self, why: &str, next: &str) -> Problem {
        let why = format!("{}: {why}", self.config.uri);
        Problem::new(Code::CatalogUnavailable, "using the catalog failed", why, next)
    }
}

fn extend(url: &mut Url, parts: &[&str]) {
    if let Ok(mut segments) = url.path_segments_mut() {
        segments.pop_if_empty().extend(parts);
    }
}

/// An error with its causes; reqwest's own sentence tells only that something failed. URLs are left out: they are
/// named already.
fn sentence(error: &reqwest::Error) -> String {
    let mut text = String::from("the request failed");
    for cause in skein_engine_storage::failure::chain(error).skip(1) {
        text.push_str(": ");
        text.push_str(&cause.to_string());
    }
    if error.is_timeout() {
        text.push_str(" (no answer in time)");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bad_request_to_biglake_names_the_header_that_it_may_demand() {
        let config = serde_json::from_value(serde_json::json!({"uri": "http://127.0.0.1:1"})).unwrap();
        let mut client = Client::new(config, &StorageOptions::new(), Arc::default());
        let names_header = |client: &Client| {
            let response =
                Response { status: StatusCode::BAD_REQUEST, aws_error: None, body: Vec::new(), signed_with: None };
            let failure = client.meaning("GET", response, Effect::Repeatable).unwrap_err();
            failure.problem.next.contains(DELEGATION[0].0)
        };
        assert!(!names_header(&client));
        client.config.login = Some(skein_model::connection::CloudLogin::Google);
        assert!(names_header(&client));
    }
}
