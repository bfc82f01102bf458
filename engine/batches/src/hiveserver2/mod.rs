//! A client of HiveServer2 (and of Spark's Thrift server): the legacy engine is asked to compute what its tables hold.
//!
//! In: a plan with a witness. Out: the engine's [`Answer`]. Holds: how many queries run at once on each connection, and since when nobody
//! could reach it. `witness_query` makes the queries.

mod dialect;
mod error;
mod message;
mod session;
mod statements;
#[cfg(test)]
mod tests;
mod transport;
mod turns;
mod witness_query;
#[cfg(test)]
mod witness_tests;

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use skein_engine_storage::blocking::blocking_on;
use skein_engine_storage::cancel::Cancel;
use skein_engine_storage::failure::internal;
use skein_engine_storage::io_runtime::IoRuntime;
use skein_engine_storage::threads::lock;
use skein_model::connection::{HiveServer2, LegacyEngine};
use skein_model::data_plane::activity::Activity;
use skein_model::data_plane::{Failure, WitnessRequest};
use skein_model::plan::Plan;
use skein_model::problem::{Code, Problem};
use skein_model::time::backoff::Backoff;
use skein_model::witness::{Answer, Facts, Scope};

pub(crate) use error::ServerError;
pub(crate) use session::{QueryDeadline, Rows, Session};
pub use statements::{SqlSession, StatementOutcome};
use turns::Turns;
use witness_query::{Query, queries, strict_queries};

/// Words with which Hive's strict mode refuses a query over all partitions.
const STRICT_MODE: [&str; 2] = ["without a partition filter", "No partition predicate"];
/// The first pause after nobody answered, and the longest.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_secs(30);

/// A connection to a legacy engine.
#[derive(Debug)]
pub struct LegacyServer {
    config: HiveServer2,
    runtime: Arc<IoRuntime>,
    turns: Turns,
    /// Since when nobody could reach it, when that was tried last, and what went wrong then.
    silence: Mutex<Option<Silence>>,
    /// Which engine it is, where the configuration does not say and it was asked.
    engine: Mutex<Option<(Instant, Option<LegacyEngine>)>>,
}

#[derive(Debug, Clone)]
struct Silence {
    since: Instant,
    tried: Instant,
    error: ServerError,
}

impl LegacyServer {
    /// Nothing is opened until the first statement.
    pub fn new(config: HiveServer2, runtime: Arc<IoRuntime>) -> Self {
        Self { config, runtime, turns: Turns::default(), silence: Mutex::default(), engine: Mutex::default() }
    }

    /// Asks the engine about a table, when it is its turn. Whoever cannot reach it tries again until nobody could for as long as the
    /// policy gives.
    pub async fn ask(self: Arc<Self>, request: WitnessRequest) -> Result<Answer, Failure> {
        let limit = Duration::from_secs(request.seconds);
        let mut backoff = Backoff::new(FIRST_PAUSE, LONGEST_PAUSE);
        loop {
            let turn = self.turns.take(request.at_once).await;
            if let Some(error) = self.given_up(limit) {
                return Err(error.into_failure());
            }
            let (server, asked) = (Arc::clone(&self), request.clone());
            let answer = blocking_on(Activity::Engine, "asking the legacy engine", move |cancel| {
                Ok(server.compute(&asked, cancel))
            });
            let error = match answer.await? {
                Ok(answer) => {
                    *lock(&self.silence) = None;
                    return Ok(answer);
                }
                Err(error @ ServerError::Silent { .. }) => error,
                Err(error) => return Err(error.into_failure()),
            };
            drop(turn);
            let dataset = &request.plan.source.dataset;
            tracing::warn!(%dataset, %error, "the witness does not answer; it is asked again");
            self.note(error);
            if let Some(error) = self.given_up(limit) {
                return Err(error.into_failure());
            }
            tokio::time::sleep(backoff.next_delay().min(limit)).await;
        }
    }

    /// The connection's settings, as they were configured.
    pub fn config(&self) -> &HiveServer2 {
        &self.config
    }

    /// Opens a session, and waits for a server that is starting.
    pub(crate) fn session(&self, deadline: QueryDeadline<'_>) -> Result<Session, ServerError> {
        const RESTART_TIME: Duration = Duration::from_secs(120);
        let until = deadline.until.min(Instant::now() + RESTART_TIME);
        loop {
            deadline.cancel.check().map_err(|_| ServerError::Stopped)?;
            match Session::open(&self.config, &self.runtime) {
                Err(ServerError::Silent { .. }) if Instant::now() < until => std::thread::sleep(FIRST_PAUSE),
                opened => return opened,
            }
        }
    }

    /// Which engine it is, as far as that can be found out quickly.
    pub fn engine(&self) -> Option<LegacyEngine> {
        /// So long is believed what was found out, and that nothing could be.
        const BELIEVED: Duration = Duration::from_secs(600);
        if self.config.engine.is_some() {
            return self.config.engine;
        }
        let mut known = lock(&self.engine);
        if let Some((at, engine)) = *known
            && at.elapsed() < BELIEVED
        {
            return engine;
        }
        let asked = Session::open(&self.config, &self.runtime).and_then(|mut session| session.engine());
        let engine = asked.ok().map(|(engine, _)| engine);
        *known = Some((Instant::now(), engine));
        engine
    }

    /// Opens a session, and asks for the engine's name and version.
    pub fn version(&self) -> Result<String, Problem> {
        let asked = Session::open(&self.config, &self.runtime).and_then(|mut session| session.engine());
        let next = "Compare the connection's transport, authentication and tls with the server's hive-site.xml";
        let failed = |error: ServerError| {
            Problem::new(Code::CatalogUnavailable, "No session can be opened", error.to_string(), next)
        };
        asked.map(|(engine, version)| format!("{engine} {version}")).map_err(failed)
    }

    /// Asks everything about a table in one session.
    fn compute(&self, request: &WitnessRequest, cancel: &Cancel) -> Result<Answer, ServerError> {
        let until = Instant::now() + Duration::from_secs(request.seconds);
        let patience = QueryDeadline { until, seconds: request.seconds, cancel };
        let mut session = Session::open(&self.config, &self.runtime)?;
        let (said, version) = session.engine()?;
        let engine = self.config.engine.unwrap_or(said);
        let plan: &Plan = &request.plan;
        let malformed = |what: &str, why: String| ServerError::Refused {
            address: self.config.address.clone(),
            what: what.to_owned(),
            why,
        };
        let scope = Scope::of(plan).ok_or_else(|| malformed("a question", "the plan has no witness".to_owned()))?;
        let mut ask = |queries: Vec<Query>| {
            let mut facts = Facts::default();
            for query in &queries {
                let row = session.row(&query.sql, patience)?;
                let part =
                    query.read(&scope, engine, &row).map_err(|why| malformed("an answer that can be compared", why))?;
                facts.merge(&part, &scope);
            }
            Ok((queries, facts))
        };
        let (queries, facts) = match ask(queries(plan, &scope, engine, request.partitions_at_a_time)) {
            Err(ServerError::Refused { why, .. } | ServerError::Failed { why, .. })
                if STRICT_MODE.iter().any(|words| why.contains(words)) =>
            {
                ask(strict_queries(plan, &scope, engine, request.partitions_at_a_time))?
            }
            outcome => outcome?,
        };
        let first = queries.first().map(|query| query.sql.clone()).unwrap_or_default();
        let queries = u32::try_from(queries.len()).unwrap_or(u32::MAX);
        Ok(Answer { engine, version, query: first, queries, facts })
    }

    fn note(&self, error: ServerError) {
        let now = Instant::now();
        let mut silence = lock(&self.silence);
        let since = silence.as_ref().map_or(now, |silence| silence.since);
        *silence = Some(Silence { since, tried: now, error });
    }

    /// Why nobody is asked any more: others tried in vain for long enough, and the last one a moment ago.
    fn given_up(&self, limit: Duration) -> Option<ServerError> {
        let silence = lock(&self.silence);
        let silence = silence.as_ref()?;
        (silence.since.elapsed() >= limit && silence.tried.elapsed() < LONGEST_PAUSE).then(|| silence.error.clone())
    }
}

/// The failure of a plan whose witness is no connection to a legacy engine.
pub fn no_server(name: &skein_model::ids::ConnectionName) -> Failure {
    internal(
        "asking the legacy engine",
        format!("the connection {name} is of another kind, or not configured on this node"),
    )
}
