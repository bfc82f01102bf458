//! Scans, views and repositories in a terminal.

use anyhow::Result;
use itertools::Itertools;
use skein_consumers::views::NewView;
use skein_consumers::{Finding, Scan};
use skein_ledger::consumers::{Consumer, ConsumerState, ProofLevel, ScannedRepository, UseStanding};

use super::findings::{self, access, place};
use crate::output::{self, Table, Tone, counted, one_line};

const STATES: [ConsumerState; 4] =
    [ConsumerState::NeedsEdit, ConsumerState::NeedsPerson, ConsumerState::Fine, ConsumerState::Moved];
/// The lines of a table, with its head.
const TABLE_LINES: usize = 15;

/// The uses by their states, as in "3 uses (needs an edit: 2, moved: 1)".
fn states<'a>(uses: impl Iterator<Item = &'a Consumer>) -> String {
    let states: Vec<ConsumerState> = uses.map(Consumer::counted_as).collect();
    let counts = states.iter().sorted().rev().dedup_with_count();
    let counts = counts.map(|(count, state)| format!("{}: {count}", state.name())).join(", ");
    if states.is_empty() { "no uses".to_owned() } else { format!("{} ({counts})", counted(states.len() as u64, "use")) }
}

/// Whether the code of a scan has moved, and its uses.
pub(super) fn standing(scan: &Scan) -> String {
    let verdict = if scan.is_clean() { "nothing is left to move" } else { "not moved yet" };
    let uses = states(scan.uses.iter().map(|one| &one.consumer));
    format!("{verdict}: {uses} in {}", counted(scan.files as u64, "file"))
}

/// Prints a verdict, and the findings of `scan`.
pub(super) fn scan(scan: &Scan, tone: Tone, verdict: &str) -> Result<()> {
    with_open(scan, tone, verdict, &scan.uses.iter().collect_vec())
}

fn with_open(scan: &Scan, tone: Tone, verdict: &str, open: &[&Finding]) -> Result<()> {
    if output::document(scan)? {
        return Ok(());
    }
    output::verdict(tone, verdict)?;
    output::print(&output::section(&findings::text(scan, open)))
}

/// Prints the results of the `old` code's uses. With `is_edited`, the files have the `new` code, and otherwise the old.
pub(super) fn verification(old: &Scan, new: &Scan, is_edited: bool, is_proved: bool) -> Result<()> {
    let levels = old.uses.iter().filter(|one| !one.is_done()).filter_map(|one| one.consumer.level);
    let levels = levels.sorted().dedup_with_count().map(|(count, level)| format!("{}: {count}", level.name()));
    let results = levels.chain(old.coverage.filter(|one| one.not_run > 0).map(|one| one.to_string())).join(", ");
    let uses = states(new.uses.iter().map(|one| &one.consumer));
    let verdict = format!("{} ({results}). The new code has {uses}", if is_proved { "proved" } else { "not proved" });
    let mut open = old.new_code.iter().collect_vec();
    if !is_edited {
        open.extend(old.uses.iter().filter(|one| one.consumer.state == ConsumerState::NeedsPerson));
    }
    with_open(old, Tone::Attention.unless(is_proved), &verdict, &open)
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
    if views.is_empty() {
        return output::print("-- The policy selects no views.\n");
    }
    let created = views.iter().filter(|view| view.is_created).count();
    let left = views.iter().filter(|view| view.statement.is_none()).count();
    let mut text = format!("-- {} (created: {created}, needs a person: {left})\n", counted(views.len() as u64, "view"));
    text += "-- These views are in Spark's dialect. Trino refuses such an Iceberg view, and needs one of its own.\n\n";
    let is_shown =
        |view: &&NewView| !view.is_created || view.level != Some(ProofLevel::SameResult) || output::is_verbose();
    text.extend(views.iter().filter(is_shown).map(one));
    output::print(&text)
}

pub(super) fn repositories(repositories: &[ScannedRepository]) -> Result<()> {
    if output::document(&repositories)? {
        return Ok(());
    }
    if repositories.is_empty() {
        return output::print("No scan is recorded for this policy.\n");
    }
    let open = repositories.iter().filter(|one| is_open(one)).count();
    let all = output::counted_as(repositories.len() as u64, "repository", "repositories");
    let uses = states(repositories.iter().flat_map(|one| &one.scan.consumers));
    output::verdict(
        Tone::Attention.unless(open == 0),
        &format!("{} of {all} moved: {uses}", repositories.len() - open),
    )?;
    let mut table =
        Table::new(&["REPOSITORY", "?SCANNED", ">EDITS", ">PEOPLE", ">FINE", ">MOVED", ">UNREAD", "~PULL REQUEST"]);
    for ScannedRepository { repository, at_millis, scan, .. } in repositories.iter().sorted_by_key(|one| !is_open(one))
    {
        let [edits, people, fine, moved] =
            STATES.map(|state| scan.consumers.iter().filter(|one| one.counted_as() == state).count());
        let pull = scan.pull_request.as_ref().map(|pull| format!("{} ({})", pull.url, pull.state)).unwrap_or_default();
        table.row(&[repository, &output::time(*at_millis), &edits, &people, &fine, &moved, &scan.unread_files, &pull]);
    }
    output::print(&(cut(&table, "repositories") + &cut(&unmoved_uses(repositories), "uses")))
}

/// Whether a repository has a use that has not moved, or a file that may have one.
pub(super) fn is_open(repository: &ScannedRepository) -> bool {
    repository.scan.unread_files > 0 || !repository.scan.consumers.iter().all(Consumer::has_moved)
}

/// The first rows of a table, after an empty line.
pub(super) fn cut(table: &Table, things: &str) -> String {
    output::section(&table.limited(TABLE_LINES, things))
}

/// The uses that have not moved. Those that block a cut-over come first.
fn unmoved_uses(repositories: &[ScannedRepository]) -> Table {
    let uses = repositories.iter().flat_map(|whole| whole.scan.consumers.iter().map(|one| (&whole.repository, one)));
    let left = uses.filter(|(_, one)| !one.has_moved());
    let mut table = Table::new(&["NOT MOVED", "REPOSITORY", "USE", "~STATE"]);
    for (repository, one) in left.sorted_by_key(|(_, one)| (one.standing() != UseStanding::Differs, !one.writes)) {
        table.row(&[&place(one), repository, &access(one), &one.label()]);
    }
    table
}
