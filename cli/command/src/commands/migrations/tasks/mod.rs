//! Commands that give published tables a task, such as a verification, a rollback or a retirement.

pub(crate) mod following;
pub(crate) mod retire;
pub(crate) mod rollback;
pub(crate) mod verify;

use anyhow::Result;
use serde::Serialize;
use skein_model::ids::MigrationId;
use skein_model::problem::{Code, Problem};
use skein_protocol::api::{HandoverStatus, MigrationRow, RefusedAction};

use super::rounds::await_tables;
use super::selection::{Selection, unless_published};
use crate::args::Choice;
use crate::client::Client;
use crate::input::require_consent;
use crate::output;

/// The tables whose task has ended, and why that of the others has not.
#[derive(Debug, Default)]
pub(crate) struct TaskOutcome {
    pub(crate) done: Vec<MigrationRow>,
    pub(crate) refused: Vec<RefusedAction>,
}

/// Posts a task for each table, and waits for their ends.
pub(crate) fn run_tasks<T: Serialize>(
    client: &Client,
    path: &str,
    mut tables: Vec<MigrationRow>,
    request: impl Fn(Vec<MigrationId>) -> T,
) -> Result<TaskOutcome> {
    let answer = client.post_for(path, &mut tables, request)?;
    let mut outcome = await_tasks(client, tables)?;
    outcome.refused.extend(answer.refused);
    Ok(outcome)
}

fn await_tasks(client: &Client, tables: Vec<MigrationRow>) -> Result<TaskOutcome> {
    let mut outcome = TaskOutcome::default();
    for row in await_tables(client, tables, |_, follow| follow.task.is_some())? {
        let problem = match &row.follow {
            Some(follow) if follow.task.is_none() => follow.task_problem.clone(),
            _ => {
                let detail = client.migration(row.id)?;
                let why = format!("the table is {}", row.state());
                detail.problem.or_else(|| {
                    Some(Problem::new(Code::WrongPhase, "its task", why, "`skein show` tells what it waits for"))
                })
            }
        };
        match problem {
            Some(problem) => {
                outcome.refused.push(RefusedAction { migration: row.id, problem: problem.of(&row.dataset) })
            }
            None => outcome.done.push(row),
        }
    }
    Ok(outcome)
}

pub(crate) fn handover(row: &MigrationRow) -> Option<&HandoverStatus> {
    row.follow.as_ref()?.handover.as_ref()
}

/// The tables that are named, and those of the filters' published tables that are `wanted`, which `described` puts in words.
pub(super) fn select(
    client: &Client,
    choice: &Choice,
    described: &str,
    wanted: impl Fn(&MigrationRow) -> bool,
) -> Result<Selection> {
    let why_skipped =
        |row: &MigrationRow| unless_published(row).or_else(|| (!wanted(row)).then(|| format!("it is not {described}")));
    Selection::read(client, choice, why_skipped)?
        .required(&format!("none of these tables is {described}\nnext: `skein list` shows how far they are"))
}

/// The name of one table, or the number of several.
pub(super) fn subject(tables: &[MigrationRow]) -> String {
    match tables {
        [row] => row.dataset.to_string(),
        several => output::counted(several.len() as u64, "table"),
    }
}

/// Ends the command unless the caller agrees to `verb` the tables.
pub(super) fn ask(verb: &str, tables: &[MigrationRow], yes: bool) -> Result<()> {
    require_consent(&format!("{verb} {}?", subject(tables)), yes)
}
