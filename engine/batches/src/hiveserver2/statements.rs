//! A session for statements that the caller writes.

use std::sync::Arc;
use std::time::{Duration, Instant};

use skein_engine_storage::cancel::Cancel;
use skein_model::connection::{HiveServer2, LegacyEngine};

use super::error::ServerError;
use super::session::{QueryDeadline, Rows, Session};

/// An open session with a HiveServer2 or Spark's Thrift server.
pub struct SqlSession(Session);

impl SqlSession {
    /// Opens it, and tells which engine answers.
    ///
    /// # Errors
    /// Why it cannot be opened.
    pub fn open(config: &HiveServer2) -> Result<(Self, LegacyEngine), String> {
        let mut session = Session::open(config, &Arc::default()).map_err(|error| error.to_string())?;
        let (engine, _) = session.engine().map_err(|error| error.to_string())?;
        Ok((Self(session), config.engine.unwrap_or(engine)))
    }

    /// Runs a statement. The inner result has its rows of strings if they are wanted, or why it is refused or cancelled.
    ///
    /// # Errors
    /// When the server does not answer.
    pub fn run(&mut self, sql: &str, wants_rows: bool, limit: Duration) -> Result<Result<Rows, String>, String> {
        let (cancel, until) = (Cancel::default(), Instant::now() + limit);
        match self.0.execute(sql, wants_rows, QueryDeadline { until, seconds: limit.as_secs(), cancel: &cancel }) {
            Ok(rows) => Ok(Ok(rows)),
            Err(ServerError::Refused { why, .. } | ServerError::Failed { why, .. }) => Ok(Err(why)),
            Err(late @ ServerError::Late { .. }) => Ok(Err(late.to_string())),
            Err(error) => Err(error.to_string()),
        }
    }
}
