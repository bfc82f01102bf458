//! `sync` and `rounds`: published tables whose sources are still written.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::time::Instant;

use anyhow::Result;
use skein_ledger::Phase;
use skein_model::ids::MigrationId;
use skein_model::problem::Code;
use skein_protocol::api::{ActionAnswer, FollowStatus, MigrationRow, RoundRow, SyncRequest};

use super::act::refusals;
use super::list::brief_table;
use super::outages::OutageNotices;
use super::selection::{Selection, WithSkipped, read_again, skipped_text, unless_published};
use crate::args::Choice;
use crate::client::Client;
use crate::commands::wait::poll_interval;
use crate::exit::Exit;
use crate::next_step;
use crate::output::removals::{self, TableRemoval};
use crate::output::{self, Table, Tone, note, warnings};
use crate::progress::Progress;

/// The lines that the tables which are not in sync may take.
const LAG_LINES: usize = 10;
const DEFAULT_ROUNDS: u64 = 20;

pub(crate) fn sync(client: &Client, choice: &Choice, wait: bool) -> Result<Exit> {
    let Selection { tables, skipped } = published(client, choice)?;
    let remarks = warnings::missing_rows(&tables) + &skipped_text(&skipped);
    let skipped_lacking = skipped.iter().filter(|table| table.lacks_rows).count();
    let lacks_rows = skipped_lacking > 0 || tables.iter().any(|row| row.missing_rows().is_some());
    let rounds_before = round_counts(&tables);
    let (rows, answer) = request(client, tables, wait)?;
    let accepted = Exit::Failure.unless(answer.refused.is_empty());
    if !wait {
        if !output::document(&WithSkipped { answer: &answer, skipped: &skipped })? && answer.done > 0 {
            note!("sync: requested for {}", output::counted(answer.done.into(), "table"));
        }
        output::tell(&(refusals(&answer.refused) + &remarks));
        if output::is_text() {
            next_step::after(client, &rows);
        }
        return Ok(accepted);
    }
    let removals = removals_since(client, &rows, &rounds_before)?;
    let behind = rows.iter().find(|row| !is_in_sync(row));
    let document =
        serde_json::json!({ "tables": rows, "refused": answer.refused, "skipped": skipped, "removals": removals });
    if output::document(&document)? {
        removals::tell(&removals);
    } else {
        let in_sync = rows.iter().filter(|row| is_in_sync(row)).count();
        let all = rows.len() + answer.refused.len() + skipped_lacking;
        let state = within_windows("in sync", &rows);
        match removals::verdict(&removals) {
            Some(removed) => output::verdict(Tone::Attention, &format!("{} {state}. {removed}", share(in_sync, all)))?,
            None => print_share(in_sync, all, &state)?,
        }
        output::print(&removals::details(&removals))?;
        output::tell(&warnings::of_rows(&rows));
        let lists_all = output::is_verbose() || rows.len() == 1;
        let listed = Vec::from_iter(rows.iter().filter(|row| lists_all || !is_in_sync(row)).cloned());
        output::print(&brief_table(&listed).limited(LAG_LINES, "tables"))?;
    }
    output::tell(&(refusals(&answer.refused) + &remarks));
    behind.into_iter().for_each(explain_lag);
    match behind {
        _ if !output::is_text() => {}
        Some(row) if row.phase == Phase::Committed => next_step::of_table(client, &row.id.to_string()),
        _ => next_step::after(client, &rows),
    }
    Ok(if behind.is_some() || lacks_rows { Exit::NotCommitted } else { accepted })
}

/// Waits for the rounds that have begun since the tables were read as `before`, and tells of their removals and questions.
/// Returns whether a problem has stopped one of them.
pub(crate) fn finish(client: &Client, before: Vec<MigrationRow>) -> Result<bool> {
    let were_stopped: BTreeSet<MigrationId> =
        before.iter().filter(|row| row.phase.is_stopped()).map(|row| row.id).collect();
    let rounds_before = round_counts(&before);
    let rows = await_tables(client, before, |_, follow| follow.task.is_some() || follow.step.is_some())?;
    removals::tell(&removals_since(client, &rows, &rounds_before)?);
    let asking = Vec::from_iter(rows.iter().filter(|row| row.question.is_some()));
    let questions = asking.iter().filter_map(|row| {
        let run = if row.follow.is_some() { "round" } else { "load" };
        Some(output::fitted(&format!("the {run} of {} waits: {}\n", row.dataset, row.question.as_ref()?)))
    });
    output::tell(&output::limited(10, "questions", questions));
    let mut problems = Vec::new();
    for row in rows.iter().filter(|row| row.phase.is_stopped() && !were_stopped.contains(&row.id)) {
        let problem = client.migration(row.id)?.problem.filter(|problem| problem.code != Code::ByRequest);
        problems.extend(problem.map(|problem| (&row.dataset, problem)));
    }
    output::tell(&output::by_cause("stopped", problems.iter().map(|(table, problem)| (table, problem))));
    if let Some(row) = asking.first() {
        output::next("if that is intended, approve it", &["approve", &row.id.to_string()]);
    }
    Ok(!problems.is_empty())
}

fn removals_since(
    client: &Client,
    rows: &[MigrationRow],
    rounds_before: &BTreeMap<MigrationId, u64>,
) -> Result<Vec<TableRemoval>> {
    let mut removals = Vec::new();
    for row in rows {
        let rounds = rounds_after(client, row, rounds_before[&row.id])?;
        removals.extend(
            rounds.iter().filter_map(|round| TableRemoval::of(&row.target, round, &output::repeated_options())),
        );
    }
    Ok(removals)
}

fn is_in_sync(row: &MigrationRow) -> bool {
    row.phase == Phase::Committed && row.follow.as_ref().is_some_and(is_complete)
}

/// Whether the table has every change of its source, as far as the ledger knows.
pub(crate) fn is_complete(follow: &FollowStatus) -> bool {
    follow.behind == 0 && follow.held == 0 && follow.missing_rows.is_none()
}

fn round_count(row: &MigrationRow) -> u64 {
    row.follow.as_ref().map_or(0, |follow| follow.rounds)
}

/// How many rounds each table has had.
pub(crate) fn round_counts(rows: &[MigrationRow]) -> BTreeMap<MigrationId, u64> {
    rows.iter().map(|row| (row.id, round_count(row))).collect()
}

/// A table's rounds after the one with this number, the oldest first.
pub(crate) fn rounds_after(client: &Client, row: &MigrationRow, number: u64) -> Result<Vec<RoundRow>> {
    let mut newest = round_count(row);
    while newest > number {
        let rounds = self::newest(client, row.id, newest - number)?;
        match rounds.first() {
            // A poll has added a round since, which pushes an earlier one out of the answer.
            Some(round) if round.number > newest => newest = round.number,
            _ => return Ok(rounds.into_iter().rev().collect()),
        }
    }
    Ok(Vec::new())
}

pub(super) fn share(part: usize, all: usize) -> String {
    format!("{} of {}", output::number(part as u64), output::counted(all as u64, "table"))
}

/// A verdict about these tables, followed by each window of partitions that limits it.
pub(super) fn within_windows(verdict: &str, rows: &[MigrationRow]) -> String {
    output::with_windows(verdict, rows.iter().filter_map(|row| row.follow.as_ref()?.window.as_deref()))
}

/// Prints a verdict such as "2 of 3 tables in sync".
pub(super) fn print_share(part: usize, all: usize, state: &str) -> Result<()> {
    output::verdict(Tone::Attention.unless(part == all), &format!("{} {state}", share(part, all)))
}

fn explain_lag(behind: &MigrationRow) {
    let table = &behind.dataset;
    match &behind.follow {
        _ if behind.phase != Phase::Committed => {}
        Some(FollowStatus { problem: Some(problem), .. }) => output::tell(&output::explained(problem, true)),
        Some(follow) if follow.missing_rows.is_some() => {}
        Some(follow) if follow.held > 0 => {
            note!("{table} has partitions that a rollback holds, or that a job is still writing");
        }
        _ => note!("a job is still writing {table}; sync again when it has ended"),
    }
}

/// Asks for a round of each table. Returns those that accepted, after their rounds if `wait`.
pub(crate) fn request(
    client: &Client,
    mut chosen: Vec<MigrationRow>,
    wait: bool,
) -> Result<(Vec<MigrationRow>, ActionAnswer)> {
    let answer = client.post_for("/v1/sync", &mut chosen, |migrations| SyncRequest { migrations })?;
    if wait {
        // Only the syncs that were requested by now are awaited.
        let mut wanted = BTreeMap::new();
        chosen = await_tables(client, chosen, |id, follow| {
            follow.syncs_answered < *wanted.entry(id).or_insert(follow.syncs_requested)
        })?;
    }
    Ok((chosen, answer))
}

/// The tables that are named, and the published ones that the filters select.
pub(super) fn published(client: &Client, choice: &Choice) -> Result<Selection> {
    // A published table that waits for a person is asked for too: a pipeline must hear that it is not in step.
    Selection::read(client, choice, unless_published)?
        .required("none of these tables is published\nnext: `skein list` shows their phases")
}

/// Waits until no table is busy any more. One that needs a person is not waited for.
pub(super) fn await_tables(
    client: &Client,
    mut open: Vec<MigrationRow>,
    mut is_busy: impl FnMut(MigrationId, &FollowStatus) -> bool,
) -> Result<Vec<MigrationRow>> {
    let (mut progress, mut done) = (Progress::new(), Vec::new());
    let mut outages = OutageNotices::default();
    let began = Instant::now();
    let current = client.current();
    while !open.is_empty() {
        for row in read_again(&current, &std::mem::take(&mut open))? {
            let is_open =
                row.phase == Phase::Committed && row.follow.as_ref().is_some_and(|follow| is_busy(row.id, follow));
            if is_open { open.push(row) } else { done.push(row) }
        }
        if !open.is_empty() {
            outages.tell(client, &open, &mut progress)?;
            let all = done.len() + open.len();
            progress.show_share(done.len() as u64, all as u64, &format!("{} done", share(done.len(), all)));
            std::thread::sleep(poll_interval(began, u32::try_from(open.len()).unwrap_or(u32::MAX)));
        }
    }
    progress.end("");
    done.sort_by(|one, other| one.dataset.cmp(&other.dataset));
    Ok(done)
}

pub(crate) fn list(client: &Client, migration: &str, limit: Option<u32>) -> Result<()> {
    let rounds = newest(client, migration, limit.map_or(DEFAULT_ROUNDS, u64::from))?;
    if !output::document(&rounds)? {
        output::print(&table(&rounds).limited(limit.map_or(output::LIST_LINES, |_| usize::MAX), "rounds"))?;
        if let Some(removal) = rounds.first().and_then(|round| round.removal.as_ref()) {
            note!("the last round {}", removal.summary);
            if let Some(command) = &removal.undo {
                output::tell(&removals::undo_lines(&format!("{command}{}", output::repeated_options())));
            }
        }
        if rounds.is_empty() {
            note!("no round has changed this table");
            output::next("copy what has changed in its source", &["sync", migration, "--wait"]);
        }
    }
    Ok(())
}

/// One line for each round. Only a round whose rows were read back with the expected checksum has a record.
pub(crate) fn table(rounds: &[RoundRow]) -> Table {
    let mut table = Table::new(&[
        ">ROUND",
        "??TIME",
        "~CHANGE",
        ">ADDED",
        ">REMOVED",
        "?>ROWS",
        "CHECKSUM",
        "???BY",
        "????SNAPSHOT",
    ]);
    for round in rounds {
        table.row(&[
            &round.number,
            &output::time(round.validated_at),
            &round.summary,
            &output::number(round.rows_added),
            &output::number(round.rows_removed),
            &output::number(round.rows),
            &round.checksum(),
            &round.requested_by.clone().unwrap_or_default(),
            &round.snapshot.clone().unwrap_or_default(),
        ]);
    }
    table
}

/// The last rounds of a table, the newest first.
pub(crate) fn newest(client: &Client, migration: impl Display, limit: u64) -> Result<Vec<RoundRow>> {
    client.get(&format!("/v1/migrations/{migration}/rounds"), &[("limit", limit.to_string())])
}
