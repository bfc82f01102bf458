//! Scans, views and repositories in a terminal.

use std::collections::BTreeSet;

use anyhow::Result;
use itertools::Itertools;
use skein_consumers::views::NewView;
use skein_consumers::{Finding, Scan, SetAside};
use skein_ledger::consumers::{Consumer, ConsumerState, ProofLevel, ScannedRepository, UseStanding};

use crate::output::{self, Table, counted, field, one_line};

/// Most files that a group of mentions names.
const MAX_GROUPED_FILES: usize = 5;
const STATES: [ConsumerState; 4] =
    [ConsumerState::NeedsEdit, ConsumerState::NeedsPerson, ConsumerState::Fine, ConsumerState::Moved];

pub(super) fn scan(scan: &Scan) -> Result<()> {
    if output::document(scan)? {
        return Ok(());
    }
    let mut text: String = scan.uses.iter().filter(|one| !one.is_done()).map(finding).collect();
    if !scan.new_code.is_empty() {
        text += "\nIn the new code:\n";
        text.extend(scan.new_code.iter().map(finding));
    }
    for one in &scan.unread {
        text += &format!("{}  not understood\n", output::bold(&one_line(&format!("{}:{}", one.file, one.line))));
        text += &field("", 2, &one.why);
        text.extend(one.mark.as_deref().map(person_mark));
    }
    // Many uses have the same note, which is about their engine.
    let fine = scan.uses.iter().filter(|one| one.consumer.state == ConsumerState::Fine);
    let notes: BTreeSet<&str> =
        fine.flat_map(|one| one.consumer.note.split("; ")).filter(|note| !note.is_empty()).collect();
    text.extend(notes.into_iter().map(|note| output::hanging("note: ", note)));
    let levels = output::by_key(
        scan.uses.iter().filter(|one| !one.is_done()).filter_map(|one| Some((one.consumer.level?, one))),
    );
    text += &set_aside(&scan.set_aside);
    text += &questions(scan);
    let states = STATES.map(|state| format!("{}: {}", state.name(), scan.count(state))).join(", ");
    let (uses, files) = (counted(scan.uses.len() as u64, "use"), counted(scan.files as u64, "file"));
    let mut summary = format!("{uses} in {files} ({states}); files not understood: {}\n", scan.unread_files());
    if !levels.is_empty() {
        summary += &format!(
            "verified: {}\n",
            levels.iter().rev().map(|(level, uses)| format!("{}: {}", level.name(), uses.len())).join(", ")
        );
    }
    summary.extend(scan.coverage.map(|coverage| format!("{coverage}\n")));
    output::print(&format!("{text}{}{}", if text.is_empty() { "" } else { "\n" }, output::fitted_lines(&summary)))
}

fn finding(Finding { consumer: one, open, evidence, engine, doubts, mark, .. }: &Finding) -> String {
    let access = match (one.writes, open) {
        (true, true) => "may write",
        (true, false) => "writes",
        (false, _) => "reads",
    };
    let mut text = format!(
        "{}  {access} {}: {}{}\n",
        output::bold(&one_line(&place(one))),
        one_line(&one.table.to_string()),
        if *open { "open mention, needs a person" } else { one.label() },
        if one.by_model { ", by a model" } else { "" }
    );
    let proof = one.level.zip(evidence.as_ref()).map(|(level, evidence)| format!("{}: {evidence}", level.name()));
    let engine = if one.state == ConsumerState::NeedsEdit { engine.as_deref() } else { None };
    let note = if one.state == ConsumerState::Fine { "" } else { &one.note };
    let is_doubt = |note: &str| doubts.iter().any(|doubt| doubt.why.split("; ").contains(&note));
    for doubt in doubts {
        text += &(field("", 2, &doubt.why) + &person_mark(&doubt.mark));
    }
    let notes =
        note.split("; ").filter(|note| !note.is_empty() && !is_doubt(note)).chain(engine).chain(proof.as_deref());
    text.extend(notes.map(|note| field("", 2, note)));
    text.extend(mark.iter().map(|mark| format!("  for later scans, add the comment:\n    {mark}\n")));
    text
}

/// The mark has a line of its own, so that no line break divides it.
fn person_mark(mark: &str) -> String {
    format!("    if you have checked this, add the comment:\n    {mark}\n")
}

/// One paragraph for each reason, with the files that have the most lines.
fn set_aside(all: &[SetAside]) -> String {
    let mut text = String::new();
    for (reason, mut files) in output::by_key(all.iter().map(|one| (one.reason, one))) {
        files.sort_by_key(|one| std::cmp::Reverse(one.lines.len()));
        let lines = counted(files.iter().map(|one| one.lines.len() as u64).sum(), "line");
        text += &format!("{}  {}: {lines}\n", output::bold("set aside"), reason.heading());
        for SetAside { file, lines, .. } in files.iter().take(MAX_GROUPED_FILES) {
            let Some(first) = lines.first() else { continue };
            let more = if lines.len() > 1 { format!(" and {} more", lines.len() - 1) } else { String::new() };
            text += &field("", 2, &format!("{file}:{first}{more}"));
        }
        if files.len() > MAX_GROUPED_FILES {
            let more = counted((files.len() - MAX_GROUPED_FILES) as u64, "more file");
            text += &field("", 2, &format!("and {more}; -o json lists every line"));
        }
    }
    text
}

/// Each question once, with the line that answers it.
pub(super) fn questions(scan: &Scan) -> String {
    let mut text = String::new();
    for (question, uses) in scan.questions() {
        let uses = counted(uses as u64, "use");
        text += &format!("{}  {} ({uses})\n", output::bold("question"), one_line(&question.text));
        text += &field("", 2, &format!("add this line to {}, with {}:", question.file, question.answers));
        text += &format!("    {}\n", one_line(&question.line));
    }
    text
}

/// One line for each use.
pub(super) fn briefly(scan: &Scan) -> Result<()> {
    let mut table = Table::new(&["PLACE", "USE", "STATE"]);
    for Finding { consumer: one, .. } in &scan.uses {
        table.row(&[&place(one), &access(one), &one.state.name()]);
    }
    output::print(&table.render())
}

/// Prints a script of the statements that are left to run.
pub(super) fn views(views: &[NewView]) -> Result<()> {
    if output::document(&views)? {
        return Ok(());
    }
    let one = |view: &NewView| {
        let state = match (&view.statement, view.is_created) {
            (None, _) => "needs a person",
            (_, true) => "created",
            (_, false) => view.level.map_or("not verified", ProofLevel::name),
        };
        let statement = view
            .statement
            .as_ref()
            .filter(|_| !view.is_created)
            .map(|statement| format!("{}\n;\n", output::sql(statement)));
        format!(
            "-- {}\n{}\n",
            one_line(format!("{}: {state}. {}", view.view, view.note).trim_end()),
            statement.unwrap_or_default()
        )
    };
    output::print(&if views.is_empty() {
        "-- The policy selects no views.\n".to_owned()
    } else {
        let dialect =
            "-- These views are in Spark's dialect. Trino refuses such an Iceberg view, and needs one of its own.\n";
        views.iter().map(one).collect::<String>() + dialect
    })
}

pub(super) fn repositories(repositories: &[ScannedRepository]) -> Result<()> {
    if output::document(&repositories)? {
        return Ok(());
    }
    let mut table =
        Table::new(&["REPOSITORY", "SCANNED", ">EDITS", ">PEOPLE", ">FINE", ">MOVED", ">UNREAD", "~PULL REQUEST"]);
    for ScannedRepository { repository, at_millis, scan, .. } in repositories {
        let [edits, people, fine, moved] =
            STATES.map(|state| scan.consumers.iter().filter(|one| one.counted_as() == state).count());
        let pull = scan.pull_request.as_ref().map(|pull| format!("{} ({})", pull.url, pull.state)).unwrap_or_default();
        table.row(&[repository, &output::time(*at_millis), &edits, &people, &fine, &moved, &scan.unread_files, &pull]);
    }
    output::print(&if repositories.is_empty() {
        "No scan is recorded for this policy.\n".to_owned()
    } else {
        table.render() + &unmoved_uses(repositories)
    })
}

/// A table of the uses that block a cut-over, after an empty line. With `--verbose`, the other open readers follow.
fn unmoved_uses(repositories: &[ScannedRepository]) -> String {
    let mut uses = Vec::new();
    for ScannedRepository { repository, scan, .. } in repositories {
        let left = scan.consumers.iter().filter(|one| !one.has_moved());
        uses.extend(
            left.filter(|one| one.writes || one.standing() == UseStanding::Differs || output::is_verbose())
                .map(|one| (repository, one)),
        );
    }
    if uses.is_empty() {
        return String::new();
    }
    uses.sort_by_key(|(_, one)| !one.writes);
    let mut table = Table::new(&["NOT MOVED", "REPOSITORY", "USE", "~STATE"]);
    for (repository, one) in uses {
        table.row(&[&place(one), repository, &access(one), &one.label()]);
    }
    let advice = "A scan replaces only the record with the same name. `--forget REPOSITORY` removes an outdated one.\n";
    format!("\n{}\n{}", table.render(), output::fitted(advice))
}

fn place(consumer: &Consumer) -> String {
    format!("{}:{}", consumer.file, consumer.line)
}

fn access(consumer: &Consumer) -> String {
    format!("{} {}", if consumer.writes { "writes" } else { "reads" }, consumer.table)
}
