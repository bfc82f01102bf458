//! `verify`: compares published tables with their sources.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use anyhow::Result;
use serde::Serialize;
use skein_decisions::verify::{Finding, VerificationReport};
use skein_ledger::tasks::Comparison;
use skein_model::ids::{MigrationId, TableName};
use skein_model::problem::Code;
use skein_model::shown;
use skein_protocol::api::{FollowStatus, MigrationRow, VerifyRequest};

use super::super::act::refusals;
use super::super::rounds::{print_share, share, within_windows};
use super::super::selection::{Selection, SkippedTable, skipped_text, unless_published};
use super::{TaskOutcome, handover, run_tasks};
use crate::args::VerifyArgs;
use crate::client::Client;
use crate::exit::Exit;
use crate::next_step;
use crate::output::{self, Table, Tone, field, note, one_line, warnings};

/// The lines of the results of all tables, of the findings of one table, and of the sample rows of one finding.
const RESULT_LINES: usize = 8;
const FINDING_LINES: usize = 12;
const SAMPLE_LINES: usize = 8;

#[derive(Debug, Serialize)]
struct VerifiedTable {
    migration: MigrationId,
    dataset: TableName,
    verification: Option<VerificationReport>,
}

pub(crate) fn run(client: &Client, arguments: &VerifyArgs) -> Result<Exit> {
    let VerifyArgs { choice, quick, repair, last } = arguments;
    let why_skipped = |row: &MigrationRow| {
        unless_published(row).or_else(|| (!*last && handover(row).is_some()).then(|| "it is cut over".to_owned()))
    };
    let none = "none of these tables can be verified: they are cut over, or not published\nnext: `skein list` shows how far they are";
    let Selection { tables, skipped } = Selection::read(client, choice, why_skipped)?.required(none)?;
    let missing_rows = warnings::missing_rows(&tables);
    // A verification ends this pause, but the next round meets the same files again, as after a recovery from a backup.
    let modified: BTreeSet<MigrationId> =
        tables.iter().filter(|row| row.problem == Some(Code::TargetModified)).map(|row| row.id).collect();
    let TaskOutcome { done, refused } = if *last {
        TaskOutcome { done: tables, refused: Vec::new() }
    } else {
        run_tasks(client, "/v1/verify", tables, |migrations| VerifyRequest {
            migrations,
            quick: *quick,
            repair: *repair,
        })?
    };
    let read = |row: &MigrationRow| -> Result<VerifiedTable> {
        let verification = client.part_of(row.id, "verification")?;
        Ok(VerifiedTable { migration: row.id, dataset: row.dataset.clone(), verification })
    };
    let result = |row: &MigrationRow| Some(row.follow.as_ref()?.verified.as_ref()?.result);
    let mut unequal: Vec<&MigrationRow> = done.iter().filter(|row| result(row) != Some(Comparison::Equal)).collect();
    unequal.sort_by_key(|row| Reverse(result(row)));
    let mut has_own_rows = false;
    if output::is_text() {
        let state = within_windows("equal to the source", &done);
        print_verdict(done.len() - unequal.len(), done.len() + refused.len(), &state, &skipped)?;
        // The next step concerns the worst table, so that one is explained.
        let explained = if output::is_verbose() { &unequal[..] } else { &unequal[..unequal.len().min(1)] };
        if explained.len() < unequal.len() {
            let results = unequal.iter().map(|row| (in_words(result(row)).to_owned(), &row.dataset));
            output::print(&(output::findings(RESULT_LINES, "table", results) + "\n"))?;
        }
        let lists_all = output::is_verbose() || *last || done.len() == 1;
        let equal = done.iter().filter(|row| lists_all && result(row) == Some(Comparison::Equal));
        output::print(&verdicts(explained.iter().copied().chain(equal)))?;
        if done.len() > 1 && !quick && !output::is_verbose() {
            print_archived(&done.iter().map(read).collect::<Result<Vec<_>>>()?)?;
        }
        for table in explained.iter().map(|row| read(row)) {
            let VerifiedTable { dataset, verification, .. } = table?;
            let mut samples = verification.iter().flat_map(|report| &report.findings).flat_map(|one| &one.samples);
            has_own_rows |= samples.any(|sample| !sample.is_source);
            output::print(&verification.map(|report| findings(&dataset, &report)).unwrap_or_default())?;
        }
    } else {
        let tables: Vec<VerifiedTable> = done.iter().map(read).collect::<Result<_>>()?;
        output::document(&serde_json::json!({ "tables": tables, "refused": refused, "skipped": skipped }))?;
    }
    output::tell(&(missing_rows + &refusals(&refused) + &skipped_text(&skipped)));
    match unequal.first().map(|row| (result(row), *row)) {
        _ if !output::is_text() => {}
        Some((Some(Comparison::Differs), row)) if !repair => suggest_repair(client, row, has_own_rows),
        Some((Some(Comparison::Behind), row)) if !repair && modified.contains(&row.id) => {
            output::next("let it sync again", &["verify", &next_step::name_of(client, row), "--repair"]);
        }
        Some((Some(Comparison::Behind), row)) if row.follow.as_ref().is_some_and(can_catch_up) => {
            output::next("copy what has changed in the source", &["sync", &next_step::name_of(client, row), "--wait"]);
        }
        Some((None, row)) => output::next("verify it now", &["verify", &next_step::name_of(client, row)]),
        _ => match done.iter().find(|row| !repair && unequal.is_empty() && modified.contains(&row.id)) {
            Some(row) => output::next("let it sync again", &["verify", &next_step::name_of(client, row), "--repair"]),
            None => next_step::after(client, &done),
        },
    }
    let is_whole = unequal.is_empty() && !skipped.iter().any(|table| table.lacks_rows);
    Ok(if refused.is_empty() { Exit::NotCommitted.unless(is_whole) } else { Exit::Failure })
}

/// Names the skipped tables too, because a reader of standard output alone would take "1 of 1" for all tables.
fn print_verdict(equal: usize, asked: usize, state: &str, skipped: &[SkippedTable]) -> Result<()> {
    if skipped.is_empty() {
        return print_share(equal, asked, state);
    }
    let all = asked + skipped.iter().filter(|table| table.lacks_rows).count();
    let text = format!(
        "{} {state}. Not verified: {}.",
        share(equal, all),
        output::some_of(skipped.iter().map(|table| &table.dataset))
    );
    output::verdict(Tone::Attention, &text)
}

/// Names the tables with the weaker proof, because the summaries of many tables are not all shown.
fn print_archived(tables: &[VerifiedTable]) -> Result<()> {
    let has_archived = |table: &&VerifiedTable| table.verification.as_ref().is_some_and(|one| one.archived.is_some());
    let names = output::some_of(tables.iter().filter(has_archived).map(|table| &table.dataset));
    if names.is_empty() {
        return Ok(());
    }
    output::print(&output::fitted(&format!(
        "Archived source files of {names} were not read again; --verbose says more.\n"
    )))
}

fn in_words(result: Option<Comparison>) -> &'static str {
    match result {
        Some(Comparison::Differs) => "different from the source",
        Some(Comparison::Behind) => "behind the source",
        _ => "not known to be equal",
    }
}

fn can_catch_up(follow: &FollowStatus) -> bool {
    follow.handover.is_none() && follow.held == 0
}

/// A repair removes the rows that only the new table has, so it is not offered for pasting when some were found.
fn suggest_repair(client: &Client, row: &MigrationRow, has_own_rows: bool) {
    if has_own_rows {
        note!("\nSome rows are only in the new table. Save those that you need, because `--repair` removes them.");
    } else {
        note!("\nA repair also removes any rows that other writers have put into those partitions.");
        output::next("copy those partitions again", &["verify", &next_step::name_of(client, row), "--repair"]);
    }
}

fn verdicts<'a>(rows: impl Iterator<Item = &'a MigrationRow>) -> String {
    let mut table = Table::new(&["TABLE", "TIME", "~RESULT"]);
    for row in rows {
        let verified = row.follow.as_ref().and_then(|follow| follow.verified.as_ref());
        table.row(&[
            &row.dataset,
            &verified.map(|one| output::time(one.at_millis)).unwrap_or_default(),
            &verified.map_or("not verified since it was published", |one| &one.summary),
        ]);
    }
    table.limited(RESULT_LINES, "tables")
}

pub(crate) fn findings(dataset: &TableName, report: &VerificationReport) -> String {
    let block = |Finding { partition, what, cause, columns, samples, .. }: &Finding| {
        let place =
            partition.as_ref().map_or_else(|| dataset.to_string(), |partition| format!("{dataset} {partition}"));
        let mut text = output::titled(&one_line(&place), &field("  found", 10, what));
        if !columns.is_empty() {
            text += &field("  columns", 10, &columns.join(", "));
        }
        if let Some(cause) = cause {
            text += &field("  likely", 10, cause);
        }
        // A column's name must not be read as a mark of the table's head.
        let mut heads = vec!["ONLY IN".to_owned()];
        heads.extend(report.columns.iter().map(|name| one_line(name.trim_start_matches(['>', '~', '?']))));
        let mut rows = Table::new(&heads);
        for sample in samples {
            let side = if sample.is_source { "source" } else { "target" };
            let values = sample.values.iter().map(|value| value.as_deref().map_or("NULL".to_owned(), shown::visible));
            rows.push(std::iter::once(side.to_owned()).chain(values));
        }
        text + &rows.limited(SAMPLE_LINES, "sample rows")
    };
    let mut text = output::limited(FINDING_LINES, "findings", report.findings.iter().map(block));
    if report.more > 0 {
        text += &format!("\nand {}\n", output::counted(report.more, "more finding"));
    }
    text
}
