//! `detach`, `sync --late` and `unfollow`: each asks one thing of each table, and tells for how many it was done.

use anyhow::Result;
use skein_model::problem::Code;
use skein_protocol::api::{HandoverRequest, LateRequest, MigrationRow, RefusedAction};

use super::super::act::refusals;
use super::super::selection::{Selection, SkippedTable, WithSkipped, is_published, unless_published};
use super::{TaskOutcome, handover, run_tasks, select};
use crate::args::Choice;
use crate::client::{Client, ids};
use crate::exit::Exit;
use crate::next_step;
use crate::output::{self, note, warnings};

pub(crate) fn detach(client: &Client, choice: &Choice, reason: &str) -> Result<Exit> {
    let Selection { tables, skipped } =
        select(client, choice, "adopted", |row| row.strategy.as_deref() == Some("adopt"))?;
    let outcome = run_tasks(client, "/v1/detach", tables, |migrations| HandoverRequest {
        migrations,
        reason: reason.to_owned(),
    })?;
    tell("detach", &outcome, &skipped, "earlier snapshots still read the sources' files")
}

pub(crate) fn copy_late(client: &Client, choice: &Choice, partitions: &[String]) -> Result<Exit> {
    let Selection { tables, skipped } = select(client, choice, "known to have late writes", |row| {
        row.problem == Some(Code::LateWrite) || row.missing_rows().is_some()
    })?;
    let request = |migrations| LateRequest { migrations, partitions: partitions.to_vec(), reason: String::new() };
    let outcome = run_tasks(client, "/v1/late", tables, request)?;
    let remark = "`skein rounds` has the evidence, and any other late change is alerted again";
    let exit = tell("sync --late", &outcome, &skipped, remark)?;
    output::tell(&warnings::missing_rows(&outcome.done));
    if output::is_text() && outcome.refused.is_empty() {
        next_step::after(client, &outcome.done);
    }
    Ok(exit)
}

pub(crate) fn unfollow(client: &Client, choice: &Choice, undo: bool, reason: &str) -> Result<Exit> {
    let wanted = if undo { "left out" } else { "followed" };
    let why_skipped = |row: &MigrationRow| {
        let is_left_out = row.follow.as_ref().is_some_and(|follow| follow.is_left_out);
        if !is_published(row) {
            unless_published(row)
        } else if handover(row).is_some() {
            Some("it is cut over".to_owned())
        } else {
            (is_left_out != undo).then(|| format!("it is not {wanted}"))
        }
    };
    let none = format!("none of these tables is {wanted}\nnext: `skein list` shows how far they are");
    let Selection { tables, skipped } = Selection::read(client, choice, why_skipped)?.announced(&none)?;
    let path = if undo { "/v1/follow" } else { "/v1/unfollow" };
    let answer = client
        .post_in_parts(path, &tables, |part| HandoverRequest { migrations: ids(part), reason: reason.to_owned() })?;
    if !output::document(&WithSkipped { answer: &answer, skipped: &skipped })? && answer.done > 0 {
        let state = if undo { "no longer left out" } else { "kept, and left out from now on" };
        note!("{}: {state}", output::counted(answer.done.into(), "table"));
    }
    Ok(end(&answer.refused))
}

/// Prints the outcome of `command`, with a `remark` on the tables that are done.
pub(super) fn tell(command: &str, outcome: &TaskOutcome, skipped: &[SkippedTable], remark: &str) -> Result<Exit> {
    let document = serde_json::json!({ "tables": outcome.done, "refused": outcome.refused, "skipped": skipped });
    if !output::document(&document)? && !outcome.done.is_empty() {
        note!("{command}: done for {}; {remark}", output::counted(outcome.done.len() as u64, "table"));
    }
    Ok(end(&outcome.refused))
}

fn end(refused: &[RefusedAction]) -> Exit {
    output::tell(&refusals(refused));
    Exit::Failure.unless(refused.is_empty())
}
