//! A session for statements that the caller writes.

use std::sync::Arc;
use std::time::{Duration, Instant};

use skein_engine_storage::cancel::Cancel;
use skein_model::connection::{HiveServer2, LegacyEngine};

use super::error::ServerError;
use super::session::{QueryDeadline, Rows, Session};

/// An open session with a HiveServer2 or Spark's Thrift server.
pub struct SqlSession(Session);

/// The server's answer to a statement.
#[derive(Debug, serde::Serialize)]
pub enum StatementOutcome {
    /// Its rows of strings, if they are wanted.
    #[serde(rename = "Ok")]
    Done(Rows),
    /// Why it was refused or cancelled.
    #[serde(rename = "Err")]
    Refused(String),
}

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

    /// Runs a statement.
    ///
    /// # Errors
    /// When the server does not answer.
    pub fn run(&mut self, sql: &str, wants_rows: bool, limit: Duration) -> Result<StatementOutcome, String> {
        let (cancel, until) = (Cancel::default(), Instant::now() + limit);
        match self.0.execute(sql, wants_rows, QueryDeadline { until, seconds: limit.as_secs(), cancel: &cancel }) {
            Ok(rows) => Ok(StatementOutcome::Done(rows)),
            Err(ServerError::Refused { why, .. } | ServerError::Failed { why, .. }) => {
                Ok(StatementOutcome::Refused(why))
            }
            Err(late @ ServerError::Late { .. }) => Ok(StatementOutcome::Refused(late.to_string())),
            Err(error) => Err(error.to_string()),
        }
    }
}
