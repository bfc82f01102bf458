//! `cutover --revert`: shows what a revert would give up, begins it, and waits until every table is back.

use anyhow::Result;
use serde_json::json;
use skein_ledger::cutover::CutoverStep;
use skein_model::problem::Problem;
use skein_protocol::api::{MigrationRow, OtherTables, RevertRequest, RevertView};

use super::{await_rest, read, view};
use crate::args::CutoverArgs;
use crate::client::{Client, ids};
use crate::commands::migrations::act::refusals;
use crate::commands::migrations::rounds::await_tables;
use crate::commands::migrations::selection::{Selection, skipped_text};
use crate::commands::migrations::tasks::{handover, select, subject};
use crate::exit::Exit;
use crate::input::{is_dialogue, require_consent};
use crate::next_step;
use crate::output::{self, Tone, note};

const LOSS_LINES: usize = 16;

pub(super) fn run(client: &Client, arguments: &CutoverArgs) -> Result<Exit> {
    let is_unfinished = |row: &MigrationRow| {
        let cutover = row.follow.as_ref().and_then(|follow| follow.cutover);
        cutover.is_some_and(|(_, step)| step == CutoverStep::HandOver || step.is_reverting())
    };
    let Selection { tables, skipped } = select(client, &arguments.choice, "on probation", |row| {
        handover(row).map_or(is_unfinished(row), |one| one.retired_at.is_none())
    })?;
    let mut request = RevertRequest {
        migrations: ids(&tables),
        dry_run: true,
        others: if arguments.split { OtherTables::Stay } else { OtherTables::Refuse },
        give_up: arguments.give_up.clone(),
        reason: arguments.reason.clone(),
    };
    let preview: RevertView = client.post("/v1/revert", &request)?;
    let asks = is_dialogue() && !arguments.yes && !arguments.dry_run && request.give_up.is_none();
    if asks {
        request.give_up.clone_from(&preview.give_up);
    }
    let refusal = preview.refusal(request.give_up.as_deref());
    if arguments.dry_run || refusal.is_some() {
        let can_begin = arguments.dry_run && preview.problem.is_none();
        print_preview(&preview, refusal.filter(|_| !can_begin))?;
        output::tell(&skipped_text(&skipped));
        return Ok(Exit::Failure.unless(can_begin));
    }
    output::tell(&skipped_text(&skipped));
    if !arguments.yes {
        output::tell(&(details(&preview) + &notes(&preview)));
    }
    let loss = preview.total_loss().map(|loss| format!(", and give up {loss}? The old tables never get them."));
    let question = format!("revert the cut-over of {}{}", subject(&tables), loss.as_deref().unwrap_or("?"));
    require_consent(&question, arguments.yes)?;
    let begun: RevertView = client.post("/v1/revert", &RevertRequest { dry_run: false, ..request })?;
    for number in &begun.cutovers {
        let cutover = await_rest(client, read(client, *number)?)?;
        if cutover.step.is_reverting() {
            view::print(&cutover)?;
            return Ok(Exit::NotCommitted);
        }
    }
    let tables = await_tables(client, tables, |_, follow| follow.task.is_some())?;
    let refused = tables.iter().filter_map(|row| {
        let problem = row.follow.as_ref()?.task_problem.as_ref()?;
        Some((&row.dataset, problem))
    });
    let open = output::some_of(tables.iter().filter(|row| handover(row).is_some()).map(|row| &row.dataset));
    let is_back = open.is_empty() && refused.clone().next().is_none();
    if !output::document(&json!({ "tables": tables, "revert": begun, "skipped": skipped }))? {
        if is_back {
            let count = output::counted(tables.len() as u64, "table");
            note!("revert: done for {count}; their writers must use the sources again");
            output::tell(&details(&begun));
            next_step::after(client, &tables);
        } else {
            let open = if open.is_empty() { "none" } else { &open };
            note!("revert: it has failed, so do not move the writers. Still cut over: {open}");
            output::tell(&output::by_cause("refused", refused));
        }
    }
    Ok(Exit::Failure.unless(is_back))
}

fn print_preview(preview: &RevertView, refusal: Option<Problem>) -> Result<()> {
    if output::document(&RevertView { problem: refusal.clone(), ..preview.clone() })? {
        return Ok(());
    }
    let (tone, state) = match (&refusal, preview.total_loss()) {
        (Some(_), _) => (Tone::Bad, "it cannot begin, and no table was changed".to_owned()),
        (None, Some(loss)) => (Tone::Attention, format!("it would give up {loss}")),
        (None, None) => (Tone::Good, "it can begin, and gives up no rows".to_owned()),
    };
    output::verdict(tone, &format!("revert of {}: {state}", output::counted(preview.tables.len() as u64, "table")))?;
    let problems = match refusal {
        Some(problem) if preview.answer.refused.is_empty() => output::explained(&problem, false),
        _ => refusals(&preview.answer.refused),
    };
    output::print(&(output::section(&problems) + &details(preview) + &notes(preview)))?;
    if let Some(code) = preview.give_up.as_ref().filter(|_| preview.problem.is_none()) {
        output::print(&format!("\nTo give these writes up, revert with --give-up {code}\n"))?;
    }
    Ok(())
}

fn notes(revert: &RevertView) -> String {
    output::section(&revert.notes.iter().map(|note| output::hanging("", note)).collect::<String>())
}

/// The writes that the old tables lack, the largest first, and the tables that stay cut over.
fn details(revert: &RevertView) -> String {
    let mut losses = Vec::from_iter(revert.losses());
    losses.sort_by_key(|(_, loss)| std::cmp::Reverse(loss.rows));
    let lines_of_one = (LOSS_LINES / losses.len().max(1)).saturating_sub(2).max(3);
    let losses = losses.into_iter().map(|(table, loss)| {
        let changes = loss.changes.iter().map(|change| output::hanging("  ", change));
        let mut text =
            output::fitted(&format!("{}\n", table.dataset)) + &output::limited(lines_of_one, "changes", changes);
        text.extend(
            loss.tag.iter().map(|tag| output::hanging("  ", &format!("kept under the tag {tag} of {}", table.target))),
        );
        text
    });
    let mut text = output::limited(LOSS_LINES, "tables", losses);
    if !revert.staying.is_empty() {
        text += &output::fitted(&format!("These tables stay cut over: {}\n", output::some_of(&revert.staying)));
    }
    output::section(&text)
}
