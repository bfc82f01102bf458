//! One session with a HiveServer2: the calls of TCLIService that a question takes.
//!
//! In: SQL. Out: the one row that it gives. Holds: handles that the server gave out. Everything blocks and has a deadline; a query that is
//! given up is cancelled, so that nothing goes on computing for nobody.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use skein_engine_catalogs::metastore::tree::{Tree, Value, structure, text, text_map};
use skein_engine_storage::cancel::Cancel;
use skein_engine_storage::io_runtime::IoRuntime;
use skein_model::connection::{HiveServer2, LegacyEngine};

use super::error::ServerError;
use super::message;
use super::transport::Transport;

/// The protocol's version that is spoken: the first whose results come by columns, which Hive 0.14 and every later one knows.
const PROTOCOL_VERSION: i32 = 5;
/// How long one call may take. Hive compiles a query, and waits for others that it compiles, before it answers.
const CALL_TIME: Duration = Duration::from_secs(120);
/// Kyuubi answers `GetInfo` once its engine has started. It waits three minutes for that by default, and sites often allow more.
const ENGINE_START_TIME: Duration = Duration::from_secs(600);
/// How long the calls may take that clean up.
const FAREWELL_TIME: Duration = Duration::from_secs(5);
/// The first pause before a query is asked after, and the longest.
const FIRST_PAUSE: Duration = Duration::from_millis(20);
const LONGEST_PAUSE: Duration = Duration::from_secs(2);

/// States of an operation.
const FINISHED: i32 = 2;
const CANCELED: i32 = 3;
const CLOSED: i32 = 4;
const FAILED: i32 = 5;
const TIMED_OUT: i32 = 8;
/// Statuses of an answer that is no refusal.
const SUCCESS: [i32; 3] = [0, 1, 2];
/// What `GetInfo` is asked for: the engine's name, its version.
const ENGINE_NAME: i32 = 17;
const ENGINE_VERSION: i32 = 18;
/// Most rows that are fetched: the description of a wide table.
const ROWS: i64 = 10_000;

/// Rows of strings and nulls.
pub(crate) type Rows = Vec<Vec<Option<String>>>;

/// An open session.
pub(crate) struct Session {
    address: String,
    transport: Transport,
    sequence: i32,
    handle: Value,
    open: bool,
}

/// Until when a question may take, and who waits for it.
#[derive(Clone, Copy)]
pub(crate) struct QueryDeadline<'a> {
    pub(crate) until: Instant,
    pub(crate) seconds: u64,
    pub(crate) cancel: &'a Cancel,
}

impl Session {
    /// Connects and opens a session.
    pub(super) fn open(config: &HiveServer2, runtime: &Arc<IoRuntime>) -> Result<Self, ServerError> {
        let address = config.address.clone();
        let transport = Transport::open(config, runtime).map_err(|error| broken(&address, "a connection", &error))?;
        let mut session = Self { address, transport, sequence: 0, handle: structure([]), open: false };
        let (user, password) = config.credentials();
        let mut request = vec![(1, Value::Int(PROTOCOL_VERSION))];
        if config.kerberos().is_none() {
            request.extend([(2, text(user)), (3, text(password))]);
        }
        // As JDBC sends the settings behind the `?` of its URL.
        if !config.settings.is_empty() {
            let keys: Vec<String> = config.settings.keys().map(|name| format!("set:hiveconf:{name}")).collect();
            let settings = keys.iter().zip(config.settings.values());
            request.push((4, text_map(settings.map(|(key, value)| (key.as_str(), value.as_str())))));
        }
        let answer = session.call("OpenSession", &structure(request), CALL_TIME)?;
        let handle = answer.at(&[3]).cloned();
        session.handle = handle.ok_or_else(|| session.malformed("OpenSession", "it gives no session"))?;
        session.open = true;
        Ok(session)
    }

    /// Which engine it is, and its version.
    pub(crate) fn engine(&mut self) -> Result<(LegacyEngine, String), ServerError> {
        let mut info = |what: i32| {
            let request = structure([(1, self.handle.clone()), (2, Value::Int(what))]);
            let answer = self.call("GetInfo", &request, ENGINE_START_TIME)?;
            Ok(answer.inner(2).and_then(|value| value.text(1)).unwrap_or_default())
        };
        let (name, version) = (info(ENGINE_NAME)?, info(ENGINE_VERSION)?);
        if name.to_lowercase().contains("impala") {
            return Err(self.refused("to be a witness", "it is Impala; expected Hive or Spark"));
        }
        let engine = if name.to_lowercase().contains("spark") { LegacyEngine::Spark } else { LegacyEngine::Hive };
        Ok((engine, version))
    }

    /// Runs a query that gives one row of texts.
    pub(super) fn row(&mut self, sql: &str, patience: QueryDeadline<'_>) -> Result<Vec<Option<String>>, ServerError> {
        let one = <[_; 1]>::try_from(self.execute(sql, true, patience)?);
        one.map(|[row]| row).map_err(|_| self.malformed("FetchResults", "expected exactly one row of strings"))
    }

    /// Runs a statement, and fetches its first rows if they are wanted. They must be strings.
    pub(crate) fn execute(
        &mut self,
        sql: &str,
        wants_rows: bool,
        patience: QueryDeadline<'_>,
    ) -> Result<Rows, ServerError> {
        let left =
            i64::try_from(patience.until.saturating_duration_since(Instant::now()).as_secs() + 1).unwrap_or(i64::MAX);
        let request =
            structure([(1, self.handle.clone()), (2, text(sql)), (4, Value::Bool(true)), (5, Value::Long(left))]);
        let answer = self.call("ExecuteStatement", &request, CALL_TIME)?;
        let Some(operation) = answer.at(&[2]).cloned() else {
            return Err(self.malformed("ExecuteStatement", "it gives no operation"));
        };
        let row = self
            .wait(&operation, patience)
            .and_then(|()| if wants_rows { self.fetch(&operation) } else { Ok(Rows::new()) });
        if matches!(row, Err(ServerError::Late { .. } | ServerError::Stopped)) {
            self.farewell("CancelOperation", &operation);
        }
        self.farewell("CloseOperation", &operation);
        row
    }

    /// Waits until a query has come to its end.
    fn wait(&mut self, operation: &Value, patience: QueryDeadline<'_>) -> Result<(), ServerError> {
        let mut pause = FIRST_PAUSE;
        loop {
            patience.cancel.check().map_err(|_| ServerError::Stopped)?;
            let answer = self.call("GetOperationStatus", &structure([(1, operation.clone())]), CALL_TIME)?;
            match answer.int(2) {
                Some(FINISHED) => return Ok(()),
                Some(FAILED | CANCELED | CLOSED) => {
                    let why = answer.text(5).unwrap_or_else(|| "the query was ended".to_owned());
                    return Err(self.failed(&why));
                }
                Some(TIMED_OUT) => return Err(self.late(patience)),
                Some(_) => {}
                None => return Err(self.malformed("GetOperationStatus", "it tells no state")),
            }
            let left = patience.until.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return Err(self.late(patience));
            }
            std::thread::sleep(pause.min(left));
            pause = (pause + pause / 4).min(LONGEST_PAUSE);
        }
    }

    fn fetch(&mut self, operation: &Value) -> Result<Rows, ServerError> {
        let request = structure([(1, operation.clone()), (2, Value::Int(0)), (3, Value::Long(ROWS))]);
        let answer = self.call("FetchResults", &request, CALL_TIME)?;
        let columns = answer.inner(3).map(|rows| rows.list(3)).unwrap_or_default();
        let columns: Option<Vec<_>> = columns.iter().map(strings).collect();
        let columns = columns.ok_or_else(|| self.malformed("FetchResults", "expected rows of strings"))?;
        let rows = columns.iter().map(Vec::len).min().unwrap_or(0);
        Ok((0..rows).map(|row| columns.iter().map(|column| column[row].clone()).collect()).collect())
    }

    fn call(&mut self, name: &'static str, argument: &Value, time: Duration) -> Result<Tree, ServerError> {
        self.sequence = self.sequence.wrapping_add(1);
        let until = Instant::now() + time;
        let request = message::request(name, self.sequence, argument)
            .map_err(|error| self.malformed(name, &error.to_string()))?;
        let answer = match self.transport.exchange(&request, until) {
            Ok(answer) => message::answer(answer, name, self.sequence),
            Err(error) => return Err(broken(&self.address, name, &error)),
        };
        let answer = match answer {
            Ok(message::Reply::Result(answer)) => answer,
            Ok(message::Reply::Exception(why)) => return Err(self.refused(name, &why)),
            Err(thrift::Error::Transport(error)) => {
                return Err(ServerError::Silent {
                    address: self.address.clone(),
                    why: format!("{name}: {}", error.message),
                });
            }
            Err(error) => return Err(self.malformed(name, &error.to_string())),
        };
        let status = answer.inner(1).cloned().unwrap_or_default();
        if status.int(1).is_none_or(|code| SUCCESS.contains(&code)) {
            return Ok(answer);
        }
        let why = status.text(5).unwrap_or_else(|| "it gives no reason".to_owned());
        // Statements run asynchronously, so only these calls can fail on a row.
        let reads_rows = matches!(name, "GetOperationStatus" | "FetchResults");
        Err(if reads_rows { self.failed(&why) } else { self.refused(name, &why) })
    }

    /// A call whose answer changes nothing: the server forgets by itself what it is not told to.
    fn farewell(&mut self, name: &'static str, handle: &Value) {
        if let Err(error) = self.call(name, &structure([(1, handle.clone())]), FAREWELL_TIME) {
            tracing::debug!(%error, "a call that cleans up failed");
        }
    }

    fn refused(&self, what: &str, why: &str) -> ServerError {
        ServerError::Refused { address: self.address.clone(), what: what.to_owned(), why: first_lines(why) }
    }

    fn failed(&self, why: &str) -> ServerError {
        ServerError::Failed { address: self.address.clone(), why: first_lines(why) }
    }

    fn malformed(&self, name: &str, why: &str) -> ServerError {
        self.refused(name, &format!("the answer is not a HiveServer2 message: {why}"))
    }

    fn late(&self, patience: QueryDeadline<'_>) -> ServerError {
        ServerError::Late { address: self.address.clone(), seconds: patience.seconds }
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        if self.open {
            let handle = self.handle.clone();
            self.farewell("CloseSession", &handle);
        }
    }
}

/// What a server that cannot be reached said; one that lets nobody in does so the next time, too.
fn broken(address: &str, what: &str, error: &io::Error) -> ServerError {
    let (address, why) = (address.to_owned(), skein_engine_storage::failure::sentence(error));
    match error.kind() {
        io::ErrorKind::PermissionDenied | io::ErrorKind::InvalidInput | io::ErrorKind::InvalidData => {
            ServerError::Refused { address, what: what.to_owned(), why }
        }
        _ => ServerError::Silent { address, why },
    }
}

/// The values of a column, if it is one of strings.
fn strings(column: &Value) -> Option<Vec<Option<String>>> {
    let Value::Struct(column) = column else { return None };
    // A union: only one of its fields is there, and 7 is that of strings.
    let strings = column.inner(7)?;
    let nulls = if let Some(Value::Bytes(nulls)) = strings.at(&[2]) { nulls.as_slice() } else { &[] };
    let value = |(row, value): (usize, &Value)| {
        let Value::Bytes(bytes) = value else { return None };
        let is_null = nulls.get(row / 8).is_some_and(|bits| bits >> (row % 8) & 1 == 1);
        Some((!is_null).then(|| String::from_utf8_lossy(bytes).into_owned()))
    };
    strings.list(1).iter().enumerate().map(value).collect()
}

/// The beginning of what a server says: whole traces of Java follow.
fn first_lines(text: &str) -> String {
    const SHOWN_CHARACTERS: usize = 600;
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with("at "));
    skein_model::shown::shortened(&lines.take(6).collect::<Vec<_>>().join(" "), SHOWN_CHARACTERS)
}
