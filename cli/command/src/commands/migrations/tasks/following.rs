//! `detach`, `sync --late` and `unfollow`: each asks one thing of each table, and tells for how many it was done.

use anyhow::Result;
use skein_model::problem::Code;
use skein_protocol::api::{HandoverRequest, LateRequest, RefusedAction, Verb};

use super::super::act::refusals;
use super::super::selection::{Selection, SkippedTable, WithSkipped, skipped_text};
use super::{TaskOutcome, run_tasks, select};
use crate::args::Choice;
use crate::client::{Client, ids};
use crate::exit::Exit;
use crate::next_step;
use crate::output::{self, note, warnings};

pub(crate) fn detach(client: &Client, choice: &Choice, reason: &str) -> Result<Exit> {
    let Selection { tables, skipped } = allowing(client, choice, Verb::Detach, "can be detached")?;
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
    let (verb, wanted) = if undo { (Verb::Follow, "is left out") } else { (Verb::Unfollow, "is followed") };
    let Selection { tables, skipped } = allowing(client, choice, verb, wanted)?;
    let path = if undo { "/v1/follow" } else { "/v1/unfollow" };
    let answer = client
        .post_in_parts(path, &tables, |part| HandoverRequest { migrations: ids(part), reason: reason.to_owned() })?;
    if !output::document(&WithSkipped { answer: &answer, skipped: &skipped })? && answer.done > 0 {
        let state = if undo { "no longer left out" } else { "kept, and left out from now on" };
        note!("{}: {state}", output::counted(answer.done.into(), "table"));
    }
    Ok(end(&answer.refused, &skipped))
}

fn allowing(client: &Client, choice: &Choice, verb: Verb, wanted: &str) -> Result<Selection> {
    let none = format!("none of these tables {wanted}\nnext: `skein list` shows how far they are");
    Selection::allowing(client, choice, verb)?.required(&none)
}

/// Prints the outcome of `command`, with a `remark` on the tables that are done.
pub(super) fn tell(command: &str, outcome: &TaskOutcome, skipped: &[SkippedTable], remark: &str) -> Result<Exit> {
    let document = serde_json::json!({ "tables": outcome.done, "refused": outcome.refused, "skipped": skipped });
    if !output::document(&document)? && !outcome.done.is_empty() {
        note!("{command}: done for {}; {remark}", output::counted(outcome.done.len() as u64, "table"));
    }
    Ok(end(&outcome.refused, skipped))
}

fn end(refused: &[RefusedAction], skipped: &[SkippedTable]) -> Exit {
    output::tell(&(refusals(refused) + &skipped_text(skipped)));
    Exit::Failure.unless(refused.is_empty())
}
