//! `retire`: ends the probation of tables, and prints how to set their sources aside and delete them later.

use std::collections::BTreeSet;

use anyhow::Result;
use skein_decisions::lifecycle::retire::Retirement;
use skein_ledger::Phase;
use skein_model::ids::MigrationId;
use skein_protocol::api::{HandoverRequest, MigrationDetail, MigrationRow, NOT_RETIRED, NextKind, RemovalStep};

use super::super::act::refusals;
use super::super::rounds::print_share;
use super::super::selection::Selection;
use super::{ask, handover, run_tasks, select};
use crate::args::RetireArgs;
use crate::client::Client;
use crate::commands::{next_step, warnings};
use crate::exit::Exit;
use crate::output::Format;
use crate::output::{self, Table, note};

pub(crate) fn run(client: &Client, arguments: &RetireArgs, format: Format) -> Result<Exit> {
    let Selection { tables, skipped } =
        select(client, &arguments.choice, format, "cut over", |row| handover(row).is_some())?;
    output::tell(&warnings::missing_rows(&tables));
    let chosen = tables.clone();
    // The statements of a table that is retired already are proved and printed again.
    let is_shown = |row: &MigrationRow| arguments.dry_run || handover(row).is_some_and(|one| one.retired_at.is_some());
    let (mut shown, open): (Vec<_>, Vec<_>) = tables.into_iter().partition(is_shown);
    let mut refused = Vec::new();
    if !open.is_empty() {
        if !arguments.yes {
            let general = "After this, late writes are no longer noticed and the cut-over cannot be reverted.";
            let own = next_step::matching(client, NextKind::Retire, &open).and_then(|step| step.confirmation);
            note!("{}", own.as_deref().unwrap_or(general));
        }
        ask("retire", &open, arguments.yes)?;
        let stopped: BTreeSet<MigrationId> =
            open.iter().filter(|row| row.phase != Phase::Committed).map(|row| row.id).collect();
        let outcome = run_tasks(client, "/v1/retire", open, |migrations| HandoverRequest {
            migrations,
            reason: arguments.reason.clone(),
        })?;
        shown.extend(outcome.done);
        refused = outcome.refused;
        for one in refused.iter_mut().filter(|one| stopped.contains(&one.migration)) {
            let detail: MigrationDetail = client.get(&format!("/v1/migrations/{}", one.migration), &[])?;
            if let Some(cause) = detail.problem {
                one.problem.why = format!("{} with {}: {}", one.problem.why, cause.code, cause.why);
                one.problem.next = cause.next;
            }
        }
    }
    let sources = read_advice(client, &shown)?;
    let retired = sources.iter().filter(|source| source.retired_at.is_some()).count();
    if !output::document(format, &serde_json::json!({ "tables": sources, "refused": refused, "skipped": skipped }))? {
        print_share(retired, chosen.len(), if arguments.dry_run { "retired (dry run)" } else { "retired" })?;
    }
    output::tell(&refusals(&refused));
    if format == Format::Table {
        if !sources.is_empty() {
            output::print(&format!("\n{}", text(&sources)))?;
        }
        if retired > 0 {
            note!(
                "\nAlso run ALTER TABLE … DROP TAG `skein-handover` on the new tables that have the tag. Until then, \
                 rows that your jobs delete stay on disk."
            );
        }
        next_step::after(client, &chosen);
    }
    Ok(if refused.is_empty() { Exit::Success } else { Exit::Failure })
}

/// The first answer makes the node read where all tables are stored, and the others reuse that.
pub(crate) fn read_advice(client: &Client, tables: &[MigrationRow]) -> Result<Vec<Retirement>> {
    let mut sources = Vec::new();
    let mut query = Vec::new();
    while let Some(row) = tables.get(sources.len()) {
        let mut source: Retirement = client.get(&format!("/v1/migrations/{}/retirement", row.id), &query)?;
        if let Some(since) = source.since {
            query = vec![("since", since.to_string())];
        } else {
            source.drop = None;
            source.commands.clear();
            source.withheld.push("the node's release does not prove a removal; upgrade it".to_owned());
        }
        if source.statements.is_empty()
            && source.withheld.is_empty()
            && (source.drop.is_some() || !source.commands.is_empty())
        {
            source.set_aside_limits.push("The node's release cannot print this step. Upgrade the node.".to_owned());
        }
        if source.is_pending {
            note!("the node is still reading the locations of all tables");
        } else {
            sources.push(source);
        }
    }
    Ok(sources)
}

fn text(sources: &[Retirement]) -> String {
    let mut table = Table::new(&["SOURCE", ">FILES", ">SIZE", "~STATE"]);
    for source in sources {
        let state = source
            .retired_at
            .map_or_else(|| "on probation".to_owned(), |at| format!("retired at {}", output::time(at)));
        let state = if source.is_dropped { state + "; its entry is dropped" } else { state };
        let state = if source.withheld.is_empty() { state } else { state + "; keep its files" };
        table.row(vec![
            source.dataset.to_string().into(),
            output::number(source.files).into(),
            output::bytes(source.bytes).into(),
            state.into(),
        ]);
    }
    let bytes =
        output::bytes(sources.iter().filter(|source| source.withheld.is_empty()).map(|source| source.bytes).sum());
    let mut text = format!("{}\n{bytes} can be freed. Skein deletes no source file.\n", table.render());
    for source in sources {
        for (heading, lines) in source.findings() {
            let heading = output::one_line(&format!("{}: {}", source.dataset, heading.to_lowercase()));
            text.push_str(&format!("\n{}\n", output::bold(&heading)));
            lines.iter().for_each(|line| text.push_str(&format!("  {}\n", output::one_line(line))));
        }
    }
    let premature: Vec<String> =
        sources.iter().filter(|source| source.is_premature()).map(|source| source.dataset.to_string()).collect();
    if !premature.is_empty() {
        text.push_str(&output::fitted(&format!("\n{}: {NOT_RETIRED}\n", output::bold("warning"))));
        premature.iter().for_each(|name| text.push_str(&format!("  {}\n", output::one_line(name))));
    }
    for step in RemovalStep::all(sources) {
        text.push_str(&format!("\n{}\n", output::bold(step.title)));
        step.advice.iter().for_each(|sentence| text.push_str(&output::hanging("  ", sentence)));
        let sql: Vec<String> = step.sql.iter().map(|statement| output::sql(statement)).collect();
        let shell: Vec<String> = step.shell.iter().map(|command| output::shell(command)).collect();
        for (head, lines) in [("in Hive or Spark", sql), ("in a shell", shell)] {
            if !lines.is_empty() {
                text.push_str(&format!("\n{head}\n"));
            }
            lines.iter().for_each(|line| text.push_str(&format!("{line}\n")));
        }
    }
    text
}
