//! `logs`: what all nodes wrote into their logs about one migration.

use anyhow::Result;
use skein_protocol::api::MigrationLog;

use crate::client::Client;
use crate::client::names::Names;
use crate::exit::Exit;
use crate::output::Format;
use crate::output::{self, note};

pub(crate) fn run(client: &Client, migration: &str, limit: u32, format: Format) -> Result<Exit> {
    let log: MigrationLog = client.get(&format!("/v1/migrations/{migration}/logs"), &[("limit", limit.to_string())])?;
    if output::document(format, &log)? {
        return Ok(Exit::Success);
    }
    if log.lines.is_empty() {
        output::none("log lines", false);
    }
    let names = Names::get(client);
    for line in &log.lines {
        let (time, level) = (output::time(line.line.at_millis), line.line.level.as_str());
        let head = format!("{time}  node {}  {level:<5}  ", names.label(line.node));
        output::print(&output::hanging(&head, &line.line.text))?;
    }
    for silent in &log.silent {
        note!("lines of node {} are missing: {}", names.label(silent.node), silent.why);
    }
    Ok(Exit::Success)
}
