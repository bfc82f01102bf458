//! `retire`: ends the probation of tables, and prints what frees the space of their sources.

use anyhow::Result;
use skein_protocol::api::{HandoverRequest, MigrationRow, Retirement};

use super::super::act::refusals;
use super::{ask, handover, run_tasks, select};
use crate::args::{Format, RetireArgs};
use crate::client::Client;
use crate::exit::Exit;
use crate::output::{self, Table, note};

pub(crate) fn run(client: &Client, arguments: &RetireArgs, format: Format) -> Result<Exit> {
    let tables = select(client, &arguments.choice, "handed over", |row| handover(row).is_some())?;
    // The statements of a table that is retired already are printed again.
    let is_shown = |row: &MigrationRow| arguments.dry_run || handover(row).is_some_and(|one| one.retired_at.is_some());
    let (mut shown, open): (Vec<_>, Vec<_>) = tables.into_iter().partition(is_shown);
    let mut refused = Vec::new();
    if !open.is_empty() {
        note!("after this, late writes are no longer noticed and the hand-over cannot be reverted");
        ask("retire", &open, arguments.yes)?;
        let outcome = run_tasks(client, "/v1/retire", open, |migrations| HandoverRequest {
            migrations,
            reason: arguments.reason.clone(),
        })?;
        shown.extend(outcome.done);
        refused = outcome.refused;
    }
    let read = |row: &MigrationRow| client.get::<Retirement>(&format!("/v1/migrations/{}/retirement", row.id), &[]);
    let sources: Vec<Retirement> = shown.iter().map(read).collect::<Result<_>>()?;
    if !output::document(format, &serde_json::json!({ "tables": sources, "refused": refused }))? && !sources.is_empty()
    {
        output::print(&text(&sources))?;
    }
    eprint!("{}", refusals(&refused));
    Ok(if refused.is_empty() { Exit::Success } else { Exit::Failure })
}

fn text(sources: &[Retirement]) -> String {
    let mut table = Table::new(&["SOURCE", ">FILES", ">SIZE", "~STATE"]);
    for source in sources {
        let state = source
            .retired_at
            .map_or_else(|| "on probation".to_owned(), |at| format!("retired at {}", output::time(at)));
        let state = if source.is_dropped { state + "; its entry is dropped" } else { state };
        let state =
            if source.shared_files > 0 { state + "; keep it: the new table has adopted its files" } else { state };
        table.row(vec![
            source.dataset.to_string().into(),
            output::number(source.files).into(),
            output::bytes(source.bytes).into(),
            state.into(),
        ]);
    }
    let bytes =
        output::bytes(sources.iter().filter(|source| source.shared_files == 0).map(|source| source.bytes).sum());
    let mut text = format!("{}\n{bytes} can be freed. Skein deletes no source file.\n", table.render());
    let statements: Vec<&String> =
        sources.iter().filter(|source| !source.is_dropped).flat_map(|source| &source.drop).collect();
    let commands: Vec<&String> = sources.iter().flat_map(|source| &source.commands).collect();
    for (head, lines) in [("in Hive or Spark", statements), ("in a shell", commands)] {
        if !lines.is_empty() {
            text.push_str(&format!("\n{}\n", output::bold(head)));
            lines.iter().for_each(|line| text.push_str(&format!("{}\n", line.replace(char::is_control, "\u{fffd}"))));
        }
    }
    text
}
