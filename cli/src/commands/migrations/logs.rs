//! `logs`: what all nodes wrote into their logs about one migration.

use anyhow::Result;
use skein_protocol::api::MigrationLog;

use crate::args::Format;
use crate::client::Client;
use crate::exit::Exit;
use crate::output;

pub(crate) fn run(client: &Client, migration: &str, limit: u32, format: Format) -> Result<Exit> {
    let log: MigrationLog = client.get(&format!("/v1/migrations/{migration}/logs"), &[("limit", limit.to_string())])?;
    if output::document(format, &log)? {
        return Ok(Exit::Success);
    }
    for line in &log.lines {
        let (time, level) = (output::time(line.line.at_millis), line.line.level.as_str());
        output::print(&format!("{time}  node {}  {level:<5}  {}\n", line.node, line.line.text))?;
    }
    for silent in &log.silent {
        eprintln!("lines of node {} are missing: {}", silent.node, silent.why);
    }
    Ok(Exit::Success)
}
