//! `rollback`: whole tables, or a part of one. Either is shown before it is done.

use std::collections::BTreeMap;

use anyhow::{Result, bail};
use skein_ledger::migration::Undo;
use skein_model::shown::partitions;
use skein_protocol::api::{Action, MigrationRow, RollbackPreview, RollbackRequest};

use super::super::act::{self, refusals};
use super::super::rounds::published;
use super::super::selection::skipped_text;
use super::{ask, await_tasks};
use crate::args::RollbackArgs;
use crate::client::Client;
use crate::exit::Exit;
use crate::next_step;
use crate::output::{self, Table, Tone, note};

/// The lines that the tables of one kind of rollback may take.
const TABLE_LINES: usize = 10;

pub(crate) fn run(client: &Client, arguments: &RollbackArgs) -> Result<Exit> {
    if arguments.round.is_some() || !arguments.partition.is_empty() {
        return partly(client, arguments);
    }
    let selection = act::chosen(client, Action::Rollback, &arguments.action)?;
    let chosen = &selection.tables;
    if arguments.dry_run {
        if !output::document(chosen)? {
            let tables = output::counted(chosen.len() as u64, "table");
            output::verdict(Tone::Attention, &format!("{tables} would be rolled back"))?;
            output::print(&targets(chosen))?;
            note!("a table that somebody else has written since would be refused; no source is touched");
        }
        output::tell(&skipped_text(&selection.skipped));
        return Ok(Exit::Success);
    }
    if output::is_text() && (!arguments.action.yes || output::is_verbose()) {
        output::tell(&targets(chosen));
    }
    act::carry_out(client, Action::Rollback, &selection, &arguments.action)
}

fn targets(rows: &[MigrationRow]) -> String {
    let mut tables = BTreeMap::new();
    for row in rows {
        let undo = Undo::of(row.is_change);
        let table = tables.entry(undo).or_insert_with(|| Table::new(&[undo.heading(), ">ROWS", "?SOURCE"]));
        table.row(&[&row.target, &row.rows_cell(), &row.dataset]);
    }
    tables.values().map(|table| table.limited(TABLE_LINES, "tables")).collect()
}

fn partly(client: &Client, arguments: &RollbackArgs) -> Result<Exit> {
    let RollbackArgs { action, partition, remove, round, dry_run } = arguments;
    let tables = published(client, &action.choice)?.tables;
    let [table] = tables.as_slice() else {
        bail!("--partition and --round are about one table, and {} are chosen\nnext: name one table", tables.len())
    };
    let path = format!("/v1/migrations/{}/rollback", table.id);
    let id = table.id.to_string();
    let request = RollbackRequest {
        partitions: partition.clone(),
        remove: *remove,
        round: *round,
        dry_run: true,
        seen: None,
        reason: action.reason.clone(),
    };
    let preview: RollbackPreview = client.post(&path, &request)?;
    let count = partitions(preview.partitions.len() as u64);
    if !output::document(&preview)? {
        output::verdict(Tone::Attention, &format!("{count} of {} would be rolled back", table.dataset))?;
        let mut lines = Table::new(&["PARTITION", "~GOES"]);
        preview.partitions.iter().for_each(|one| lines.row(&[&one.partition, &one.summary()]));
        output::print(&lines.limited(3 * TABLE_LINES, "partitions"))?;
    }
    if *dry_run {
        return Ok(Exit::Success);
    }
    ask(&format!("roll back {count} of"), &tables, action.yes)?;
    client
        .post::<RollbackPreview>(&path, &RollbackRequest { dry_run: false, seen: Some(preview.rounds), ..request })?;
    let refused = await_tasks(client, tables)?.refused;
    if !refused.is_empty() {
        output::tell(&refusals(&refused));
        return Ok(Exit::Failure);
    }
    note!("rollback: done for {count}, which rounds now leave alone");
    next_step::of_table(client, &id);
    Ok(Exit::Success)
}
