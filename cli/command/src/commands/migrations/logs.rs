//! `logs`: what all nodes wrote into their logs about one migration.

use anyhow::Result;
use skein_protocol::api::MigrationLog;

use crate::client::{Client, Names};
use crate::output::{self, note};

pub(crate) fn run(client: &Client, migration: &str, limit: u32, warnings: bool) -> Result<()> {
    let mut query = vec![("limit", limit.to_string())];
    if warnings {
        query.push(("warnings", true.to_string()));
    }
    let log: MigrationLog = client.get(&format!("/v1/migrations/{migration}/logs"), &query)?;
    if output::document(&log)? {
        return Ok(());
    }
    if log.lines.is_empty() {
        note!("no log lines; recent warnings and errors are stored, but other lines are lost when their node stops");
    }
    let names = Names::get(client);
    for line in &log.lines {
        let (time, level) = (output::time(line.line.at_millis), line.line.level.as_str());
        let node = line.node_name.as_deref().map_or_else(|| names.label(line.node), output::one_line);
        let head = format!("{time}  node {node}  {level:<5}  ");
        output::print(&output::hanging(&head, &line.line.text))?;
    }
    for silent in &log.silent {
        note!("only the stored warnings and errors of node {} are shown: {}", names.label(silent.node), silent.why);
    }
    if log.lines.len() == limit as usize {
        note!("--limit {limit} is reached, so there may be older lines");
    }
    if log.dropped {
        note!("some warnings and errors were dropped because of the size limits of the stored log");
    }
    Ok(())
}
