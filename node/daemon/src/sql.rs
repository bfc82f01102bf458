//! One session with a HiveServer2 for `skein consumers`, which has no client of its own.
//!
//! Each line is JSON. The first is the connection, and is answered with the engine's name. Each further one is a statement, and is
//! answered with `{"Ok": rows}` or `{"Err": why}`.

use std::time::Duration;

use anyhow::{Context, anyhow};
use serde_json::json;
use skein_engine_batches::SqlSession;

use crate::output;

pub(crate) fn serve(seconds: u64) -> anyhow::Result<()> {
    let mut lines = std::io::stdin().lines();
    let config = serde_json::from_str(&lines.next().context("no connection is given")??)?;
    let (mut session, engine) = SqlSession::open(&config).map_err(|why| anyhow!(why))?;
    output::json(&json!(engine).to_string())?;
    for line in lines {
        let (sql, wants_rows): (String, bool) = serde_json::from_str(&line?)?;
        // A lost connection is no verdict on the statement, so it ends the session.
        let outcome = session.run(&sql, wants_rows, Duration::from_secs(seconds)).map_err(|why| anyhow!(why))?;
        output::json(&json!(outcome).to_string())?;
    }
    Ok(())
}
