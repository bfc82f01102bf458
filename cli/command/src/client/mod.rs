//! The HTTP client: one request, one answer; problem documents become errors.

pub(crate) mod names;
mod pages;
pub(crate) mod sessions;
mod stream;
mod subjects;
#[cfg(test)]
pub(crate) mod tests;
pub(crate) mod trust;

use std::io::{BufRead, BufReader, Read};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, bail};
use serde::Serialize;
use serde::de::DeserializeOwned;
use skein_model::problem::Code;
use skein_protocol::api::{AGE_HEADER, CURRENT_PARAMETER, ProblemDocument};
use ureq::http::{Response, StatusCode};
use ureq::{Agent, Body, RequestBuilder};

use crate::args::Connection;
use crate::node_process::{self, NodeProcess};
use crate::output::{one_line, shortened};
pub(crate) use names::Names;
pub(crate) use stream::Message;
pub(crate) use subjects::{ITEMS_PER_REQUEST, ids, is_table, refused_ids};
pub(crate) use trust::ca_file;

/// A node that does not answer within this time is taken for unreachable. Plans stream and have no limit as a whole.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// While an answer takes longer than this, the node must pass a liveness probe within the same time, or it counts as stalled.
const STALL_TIMEOUT: Duration = Duration::from_secs(4);
/// The longest answer that is read: lists are paged, plans of tables with a hundred thousand files have some tens of megabytes.
const MAX_ANSWER_BYTES: u64 = 256 << 20;
/// A read that must be current is repeated for this long while the fleet has no leader.
const ELECTION_PATIENCE: Duration = Duration::from_secs(60);
const ELECTION_INTERVAL: Duration = Duration::from_millis(250);

/// The cure for an answer of another release.
const UPGRADE: &str = "next: install the `skein` of the node's release";

/// A problem that the node reported.
#[derive(Debug)]
pub(crate) struct Refused(pub(crate) ProblemDocument);

impl std::fmt::Display for Refused {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let ProblemDocument { title, code, detail, next, dataset, errors, conflict, .. } = &self.0;
        let dataset = dataset.as_ref().map(|dataset| format!(" ({dataset})")).unwrap_or_default();
        f.write_str(&one_line(&format!("{title}{dataset}: {detail} [{code}]")))?;
        for error in errors {
            write!(f, "\n  {}", one_line(&error.to_string()))?;
        }
        for line in conflict.iter().flat_map(|conflict| &conflict.changes.lines) {
            write!(f, "\n  {}", one_line(&format!("{} {}  {}", line.sign.symbol(), line.name, line.text)))?;
        }
        if !next.is_empty() {
            write!(f, "\nnext: {}", one_line(next))?;
        }
        write!(f, "\nmore: skein explain {code}")
    }
}

impl std::error::Error for Refused {}

/// Speaks to the nodes that the arguments name: to one of them, until it cannot be reached.
#[derive(Debug, Clone)]
pub(crate) struct Client {
    agent: Agent,
    servers: Arc<[String]>,
    /// Which of them is asked.
    present: Arc<AtomicUsize>,
    token: Option<String>,
    /// What helps when the node does not take the token; its own advice is for programs.
    sign_in_advice: Option<&'static str>,
    deadline: Option<Duration>,
    /// Whether a node must catch up with the leader before it answers a read.
    reads_current: bool,
    /// The nodes that this command has started.
    own_nodes: Vec<Arc<NodeProcess>>,
}

/// A request that is ready to be sent. It owns its data, so that it can be abandoned on another thread.
trait Call: FnOnce() -> Result<Response<Body>, ureq::Error> + Send + 'static {}

impl<F: FnOnce() -> Result<Response<Body>, ureq::Error> + Send + 'static> Call for F {}

/// A document and how current it is.
#[derive(Debug, Clone)]
pub(crate) struct Dated<T> {
    /// The document.
    pub(crate) document: T,
    /// Milliseconds since the answering node last knew that it was up to date, if it says so.
    pub(crate) age_millis: Option<u64>,
}

impl Client {
    /// A client for the nodes that the arguments name.
    pub(crate) fn new(connection: &Connection) -> Result<Self> {
        let token = match (&connection.token, &connection.token_file) {
            (Some(token), _) => Some(bare_token(token, "--token or SKEIN_TOKEN")?),
            (None, Some(file)) => {
                let origin = format!("the token file {}", file.display());
                let text = std::fs::read_to_string(file).with_context(|| format!("{origin} cannot be read"))?;
                Some(bare_token(&text, &origin)?)
            }
            (None, None) => None,
        };
        let sign_in_advice = match token {
            None => Some(
                "run skein login, or name a token's file with --token-file or SKEIN_TOKEN_FILE: an administrator's is `token` in a node's data folder",
            ),
            Some(_) if connection.signed_in => Some("run skein login: your session has ended"),
            Some(_) => Some(
                "ask an administrator for another token, or unset SKEIN_TOKEN and SKEIN_TOKEN_FILE and use `skein login`",
            ),
        };
        Ok(Self { token, sign_in_advice, ..Self::without_token(connection)? })
    }

    /// A client for nodes that this command has started. No proxy can reach them, or may see their token. Once one of them has
    /// ended by itself, every request fails with the cause.
    pub(crate) fn of_own_nodes(connection: &Connection, own_nodes: Vec<Arc<NodeProcess>>) -> Result<Self> {
        let agent = Agent::config_builder().http_status_as_error(false).proxy(None).build().into();
        Ok(Self { agent, own_nodes, ..Self::new(connection)? })
    }

    /// The same client, whose reads fail if a node takes longer than `deadline` to answer.
    pub(crate) fn with_deadline(&self, deadline: Option<Duration>) -> Self {
        Self { deadline: deadline.map(|deadline| deadline.clamp(CONNECT_TIMEOUT, 6 * CONNECT_TIMEOUT)), ..self.clone() }
    }

    /// The same client, whose reads include every change that any node has acknowledged. A verdict needs that: a node that has not
    /// heard of a request yet would show the outcome of the previous one.
    pub(crate) fn current(&self) -> Self {
        Self { reads_current: true, ..self.clone() }
    }

    /// A client that sends no token, whatever the arguments name.
    pub(crate) fn without_token(connection: &Connection) -> Result<Self> {
        let servers: Arc<[String]> = addresses(&connection.server).into();
        if servers.is_empty() {
            bail!("no node is named\nnext: name one with --server or SKEIN_SERVER, for example https://127.0.0.1:7400");
        }
        let mut config = Agent::config_builder()
            .timeout_connect(Some(CONNECT_TIMEOUT))
            .http_status_as_error(false)
            .user_agent(concat!("skein/", env!("CARGO_PKG_VERSION")));
        if servers.iter().any(|server| server.starts_with("https://")) {
            config = config.tls_config(trust::config(connection)?);
        }
        Ok(Self {
            agent: config.build().into(),
            servers,
            present: Arc::default(),
            token: None,
            sign_in_advice: None,
            deadline: None,
            reads_current: false,
            own_nodes: Vec::new(),
        })
    }

    /// The address of the node that is asked.
    pub(crate) fn server(&self) -> &str {
        &self.servers[self.present.load(Ordering::Relaxed) % self.servers.len()]
    }

    /// From now on the next node is asked.
    fn turn(&self) {
        self.present.fetch_add(1, Ordering::Relaxed);
    }

    /// True when the node says that it is ready.
    pub(crate) fn is_ready(&self) -> bool {
        self.says_yes("/readyz")
    }

    /// True when there is a node, ready or not.
    pub(crate) fn is_alive(&self) -> bool {
        self.says_yes("/healthz")
    }

    fn says_yes(&self, path: &str) -> bool {
        let request = self.agent.get(format!("{}{path}", self.server()));
        let answer = request.config().timeout_global(Some(STALL_TIMEOUT)).build().call();
        matches!(answer, Ok(answer) if answer.status().is_success())
    }

    /// Gets a document.
    pub(crate) fn get<T: DeserializeOwned>(&self, path: &str, query: &[(&str, String)]) -> Result<T> {
        Ok(self.get_dated(path, query)?.document)
    }

    /// Gets a document together with its age.
    pub(crate) fn get_dated<T: DeserializeOwned>(&self, path: &str, query: &[(&str, String)]) -> Result<Dated<T>> {
        let answer = self.fetch(path, query)?;
        let age = answer.headers().get(AGE_HEADER).and_then(|age| age.to_str().ok()?.parse().ok());
        Ok(Dated { document: self.understood(path, answer)?, age_millis: age })
    }

    /// Gets a text.
    pub(crate) fn get_text(&self, path: &str, query: &[(&str, String)]) -> Result<String> {
        self.text(self.fetch(path, query)?)
    }

    /// Gets a file of any length, as it comes.
    pub(crate) fn download(&self, path: &str) -> Result<impl Read> {
        Ok(self.fetch(path, &[])?.into_body().into_reader())
    }

    fn fetch(&self, path: &str, query: &[(&str, String)]) -> Result<Response<Body>> {
        let call = |server: &str| {
            let mut request = self.agent.get(format!("{server}{path}")).query_pairs(query.iter().cloned());
            if self.reads_current {
                request = request.query(CURRENT_PARAMETER, "true");
            }
            let request = self.authorized(request).config().timeout_global(self.deadline).build();
            move || request.call()
        };
        let give_up = Instant::now() + self.deadline.unwrap_or(ELECTION_PATIENCE);
        loop {
            // Asking twice changes nothing, whatever became of the first time.
            match self.with_another(true, call) {
                Err(error)
                    if self.reads_current
                        && refusal_code(&error) == Some(Code::LedgerUnavailable)
                        && Instant::now() < give_up =>
                {
                    std::thread::sleep(ELECTION_INTERVAL);
                }
                answer => return answer,
            }
        }
    }

    /// Posts a document and gets one.
    pub(crate) fn post<T: DeserializeOwned>(&self, path: &str, body: &impl Serialize) -> Result<T> {
        let body = serde_json::to_vec(body)?;
        self.understood(path, self.send(path, &[], ("application/json", &body), None)?)
    }

    /// Posts a CSV file and gets a document.
    pub(crate) fn post_csv<T: DeserializeOwned>(&self, path: &str, query: &[(&str, &str)], file: &[u8]) -> Result<T> {
        self.understood(path, self.send(path, query, ("text/csv", file), None)?)
    }

    /// Posts no document and gets one.
    pub(crate) fn post_nothing<T: DeserializeOwned>(&self, path: &str) -> Result<T> {
        self.understood(path, self.send(path, &[], ("application/json", &[]), None)?)
    }

    /// Deletes something and gets a document.
    pub(crate) fn delete<T: DeserializeOwned>(&self, path: &str, query: &[(&str, String)]) -> Result<T> {
        let answer = self.with_another(false, |server| {
            let request = self.authorized(self.agent.delete(format!("{server}{path}")));
            let request = request.query_pairs(query.iter().cloned());
            move || request.call()
        })?;
        self.understood(path, answer)
    }

    /// Posts a policy document and gets an answer. With a key the request may be sent again without being done twice.
    pub(crate) fn post_policy<T: DeserializeOwned>(
        &self,
        path: &str,
        query: &[(&str, &str)],
        document: &str,
        key: Option<&str>,
    ) -> Result<T> {
        self.understood(path, self.send(path, query, ("application/yaml", document.as_bytes()), key)?)
    }

    /// Posts a policy document and gets lines of JSON, one after the other as they come.
    pub(crate) fn stream_policy<T: DeserializeOwned>(
        &self,
        path: &str,
        query: &[(&str, &str)],
        document: &str,
        each: impl FnMut(T) -> Result<()>,
    ) -> Result<()> {
        self.each_line(self.send(path, query, ("application/yaml", document.as_bytes()), None)?, each)
    }

    /// Gets lines of JSON, one after the other as they come.
    pub(crate) fn lines<T: DeserializeOwned>(
        &self,
        path: &str,
        query: &[(&str, String)],
        each: impl FnMut(T) -> Result<()>,
    ) -> Result<()> {
        self.each_line(self.fetch(path, query)?, each)
    }

    fn send(
        &self,
        path: &str,
        query: &[(&str, &str)],
        (kind, body): (&str, &[u8]),
        key: Option<&str>,
    ) -> Result<Response<Body>> {
        self.with_another(key.is_some(), |server| {
            let mut request = self
                .agent
                .post(format!("{server}{path}"))
                .header("content-type", kind)
                .query_pairs(query.iter().copied());
            if let Some(key) = key {
                request = request.header("idempotency-key", key);
            }
            let request = self.authorized(request);
            let body = body.to_vec();
            move || request.send(&body)
        })
    }

    /// Says who calls.
    fn authorized<B>(&self, request: RequestBuilder<B>) -> RequestBuilder<B> {
        match &self.token {
            Some(token) => request.header("authorization", format!("Bearer {token}")),
            None => request,
        }
    }

    /// Calls the present node; when it cannot be reached or does nothing any more, the others in turn. A call that may be
    /// repeated goes on to the next node whatever became of it; another one only where it was surely not carried out.
    fn with_another<C: Call>(&self, repeatable: bool, prepare: impl Fn(&str) -> C) -> Result<Response<Body>> {
        self.own_nodes.iter().try_for_each(|node| node.check())?;
        let mut left = self.servers.len();
        let mut refusal = None;
        loop {
            left -= 1;
            let call = prepare(self.server());
            let answer = if repeatable && left > 0 { self.unless_stalled(call) } else { call() };
            match answer {
                Ok(answer) if answer.status() != StatusCode::SERVICE_UNAVAILABLE => return self.accept(answer),
                Ok(answer) => match self.accept(answer) {
                    Err(error) if left > 0 && (repeatable || !is_doubtful(&error)) => refusal = Some(error),
                    // The only node may be failing, and its last words say more than its refusal.
                    Err(error) if self.servers.len() == 1 && may_be_ending(&error) => {
                        return Err(self.lost(error));
                    }
                    outcome => return outcome,
                },
                Err(error) if repeatable || surely_not_sent(&error) => {
                    if left == 0 {
                        // A node that has answered knows more than one that is away.
                        return Err(refusal.unwrap_or_else(|| self.unreachable(&error)));
                    }
                }
                Err(error) => return Err(self.unreachable(&error)),
            }
            self.turn();
        }
    }

    /// Waits for the answer for as long as the node is alive. A fixed timeout would also end slow answers, such as a large report.
    fn unless_stalled(&self, call: impl Call) -> Result<Response<Body>, ureq::Error> {
        let (sender, receiver) = mpsc::channel();
        // Sending fails only if the call has been abandoned.
        std::thread::spawn(move || drop(sender.send(call())));
        loop {
            match receiver.recv_timeout(STALL_TIMEOUT) {
                Ok(answer) => return answer,
                Err(mpsc::RecvTimeoutError::Timeout) if self.is_alive() => {}
                Err(_) => return Err(ureq::Error::Timeout(ureq::Timeout::RecvResponse)),
            }
        }
    }

    fn accept(&self, answer: Response<Body>) -> Result<Response<Body>> {
        let status = answer.status();
        if status.is_success() {
            return Ok(answer);
        }
        let body = self.text(answer)?;
        match serde_json::from_slice::<ProblemDocument>(body.as_bytes()) {
            Ok(mut problem) => {
                if let Some(advice) = self.sign_in_advice.filter(|_| problem.code == Code::Unauthorized) {
                    advice.clone_into(&mut problem.next);
                }
                Err(Refused(problem).into())
            }
            _ if status == StatusCode::NOT_FOUND => bail!("{} does not have this part of the API", self.server()),
            _ => bail!("{} answered {status}: {}", self.server(), shortened(&body, 300)),
        }
    }

    fn unreachable(&self, error: &ureq::Error) -> anyhow::Error {
        if let Some(trouble) = trust::trouble(error) {
            return anyhow!(trust::explained(self.server(), trouble));
        }
        if let Some(node) = self.own_nodes.first() {
            return self.lost(anyhow!("the command's own node does not answer: {error}{}", node.last_words()));
        }
        let tried = self.servers.join(", ");
        anyhow!(
            "no node answers at {tried}: {error}\nnext: start one (skein-node --config FILE), or name others with --server or SKEIN_SERVER. For the tables of `skein copy`, add --ledger TARGET"
        )
    }

    /// The cause of a lost connection: the end of one of the command's own nodes, or else the `error` itself.
    fn lost(&self, error: anyhow::Error) -> anyhow::Error {
        node_process::await_end(&self.own_nodes).err().unwrap_or(error)
    }

    fn broke_off(&self, error: &std::io::Error) -> anyhow::Error {
        self.lost(anyhow!("the answer of {} broke off: {error}", self.server()))
    }

    fn text(&self, answer: Response<Body>) -> Result<String> {
        let mut text = String::new();
        let mut body = answer.into_body().into_reader().take(MAX_ANSWER_BYTES);
        body.read_to_string(&mut text).map_err(|error| self.broke_off(&error))?;
        Ok(text)
    }

    fn understood<T: DeserializeOwned>(&self, path: &str, answer: Response<Body>) -> Result<T> {
        parse(&format!("the answer of {path}"), &self.text(answer)?)
    }

    fn each_line<T: DeserializeOwned>(
        &self,
        answer: Response<Body>,
        mut each: impl FnMut(T) -> Result<()>,
    ) -> Result<()> {
        for line in BufReader::new(answer.into_body().into_reader()).lines() {
            let line = line.map_err(|error| self.broke_off(&error))?;
            if !line.trim().is_empty() {
                each(parse("a line of the node's answer", &line)?)?;
            }
        }
        Ok(())
    }
}

/// Reads one document of an answer. A value that this release does not know is an error, so that it is never taken for a success.
pub(crate) fn parse<T: DeserializeOwned>(what: &str, json: &str) -> Result<T> {
    // `from_str` would compile each decoder again, beside those that `from_slice` shares with the crates below.
    serde_json::from_slice(json.as_bytes()).map_err(|error| anyhow!("{what} is not understood: {error}\n{UPGRADE}"))
}

/// A token without the white space and the byte order mark that editors add.
fn bare_token(text: &str, origin: &str) -> Result<String> {
    let token = text.trim_start_matches('\u{feff}').trim();
    if token.chars().any(|character| !character.is_ascii() || character.is_ascii_control()) {
        bail!("{origin} has several lines, or characters that no token has\nnext: give the token alone, as plain text");
    }
    Ok(token.to_owned())
}

/// Addresses in the form in which they are called and compared.
pub(crate) fn addresses(servers: &[String]) -> Vec<String> {
    servers.iter().map(|server| address(server)).filter(|server| !server.is_empty()).collect()
}

/// An address as people write it: without a scheme it is HTTPS, as nodes speak unless they are told otherwise.
fn address(text: &str) -> String {
    let text = text.trim().trim_end_matches('/');
    if text.is_empty() || text.contains("://") { text.to_owned() } else { format!("https://{text}") }
}

/// Whether a call has surely not reached the node.
fn surely_not_sent(error: &ureq::Error) -> bool {
    match error {
        ureq::Error::ConnectionFailed | ureq::Error::HostNotFound => true,
        ureq::Error::Timeout(timeout) => matches!(timeout, ureq::Timeout::Connect | ureq::Timeout::Resolve),
        ureq::Error::Io(io) if io.kind() == std::io::ErrorKind::ConnectionRefused => true,
        // A node that is not trusted is told nothing.
        other => trust::trouble(other).is_some_and(|trouble| matches!(trouble, rustls::Error::InvalidCertificate(_))),
    }
}

/// Whether what was asked for may have been done although the answer is an error: of those that ask for another try, a
/// node that is stopping alone says that it did nothing.
fn is_doubtful(error: &anyhow::Error) -> bool {
    refusal_code(error).is_some_and(|code| code != Code::ShuttingDown)
}

fn may_be_ending(error: &anyhow::Error) -> bool {
    matches!(refusal_code(error), Some(Code::LedgerUnavailable | Code::ShuttingDown))
}

/// The code of the error, if it is a node's refusal.
pub(crate) fn refusal_code(error: &anyhow::Error) -> Option<Code> {
    error.downcast_ref::<Refused>().map(|refused| refused.0.code)
}

/// A query of the parameters that have a value.
pub(crate) fn given<const N: usize>(
    parameters: [(&'static str, &Option<impl ToString>); N],
) -> Vec<(&'static str, String)> {
    parameters.into_iter().filter_map(|(key, value)| Some((key, value.as_ref()?.to_string()))).collect()
}
