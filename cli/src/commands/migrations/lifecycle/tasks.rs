//! `detach`, `sync --late` and `unfollow`: each asks one thing of each table, and tells for how many it was done.

use anyhow::{Result, bail};
use skein_protocol::api::{ActionAnswer, HandoverRequest, LateRequest, MigrationRow, RefusedAction};
use skein_protocol::ledger::Phase;
use skein_protocol::problem::Code;

use super::super::act::{MIGRATIONS_PER_REQUEST, choose, refusals};
use super::{TaskOutcome, run_tasks, select};
use crate::args::{Choice, Format};
use crate::client::Client;
use crate::exit::Exit;
use crate::output::{self, note};

pub(crate) fn detach(client: &Client, choice: &Choice, reason: &str, format: Format) -> Result<Exit> {
    let tables = select(client, choice, "adopted", |row| row.strategy.as_deref() == Some("adopt"))?;
    let outcome = run_tasks(client, "/v1/detach", tables, |migrations| HandoverRequest {
        migrations,
        reason: reason.to_owned(),
    })?;
    tell("detach", &outcome, "earlier snapshots still read the sources' files", format)
}

pub(crate) fn copy_late(client: &Client, choice: &Choice, partitions: &[String], format: Format) -> Result<Exit> {
    let tables = select(client, choice, "paused for a late write", |row| row.problem == Some(Code::LateWrite))?;
    let request = |migrations| LateRequest { migrations, partitions: partitions.to_vec(), reason: String::new() };
    let outcome = run_tasks(client, "/v1/late", tables, request)?;
    tell("sync --late", &outcome, "`skein rounds` has the evidence, and any other late change is alerted again", format)
}

pub(crate) fn unfollow(client: &Client, choice: &Choice, undo: bool, reason: &str, format: Format) -> Result<Exit> {
    let mut tables = choose(client, choice, |_| Ok("committed,approval,paused,quarantined".to_owned()))?;
    let filtered = tables.split_off(choice.migrations.len());
    let fits = |row: &MigrationRow| match &row.follow {
        Some(follow) => follow.handover.is_none() && follow.is_left_out == undo,
        None => !undo && row.phase == Phase::Committed,
    };
    tables.extend(filtered.into_iter().filter(fits));
    if tables.is_empty() {
        bail!(
            "none of these tables is {}\nnext: `skein list` shows how far they are",
            if undo { "left out" } else { "followed" }
        );
    }
    let mut answer = ActionAnswer::default();
    for part in tables.chunks(MIGRATIONS_PER_REQUEST) {
        let request =
            HandoverRequest { migrations: part.iter().map(|row| row.id).collect(), reason: reason.to_owned() };
        answer.add(client.post(if undo { "/v1/follow" } else { "/v1/unfollow" }, &request)?);
    }
    if !output::document(format, &answer)? && answer.done > 0 {
        let state = if undo { "no longer left out" } else { "kept, and left out from now on" };
        note!("{}: {state}", output::counted(answer.done.into(), "table", "tables"));
    }
    Ok(end(&answer.refused))
}

/// Prints the outcome of `command`, with a `remark` on the tables that are done.
pub(super) fn tell(command: &str, outcome: &TaskOutcome, remark: &str, format: Format) -> Result<Exit> {
    let document = serde_json::json!({ "tables": outcome.done, "refused": outcome.refused });
    if !output::document(format, &document)? && !outcome.done.is_empty() {
        note!("{command}: done for {}; {remark}", output::counted(outcome.done.len() as u64, "table", "tables"));
    }
    Ok(end(&outcome.refused))
}

fn end(refused: &[RefusedAction]) -> Exit {
    eprint!("{}", refusals(refused));
    if refused.is_empty() { Exit::Success } else { Exit::Failure }
}
