//! The result of `copy`: its verdict, the tables that stopped, the published tables with their notes, and a next step.

use std::path::{Path, PathBuf};

use anyhow::Result;
use itertools::Itertools;
use serde_json::json;
use skein_decisions::verify::VerificationReport;
use skein_ledger::Phase;
use skein_model::evidence::TableEvidence;
use skein_model::ids::TableName;
use skein_model::plan::PlanSource;
use skein_model::plan::trial::Scan;
use skein_model::problem::{Code, Problem};
use skein_model::source::with_window;
use skein_policy::UnusedMask;
use skein_protocol::api::{Condition, MigrationRow, PlannedDataset, Report};

use super::recheck::{Checked, Recheck, Rechecks};
use crate::args::CopyArgs;
use crate::client::Client;
use crate::commands::migrations::{anomalies, rounds};
use crate::commands::plan::ready;
use crate::exit::Exit;
use crate::local::advice;
use crate::local::tables::{Outlines, is_published};
use crate::local::understood::{self, LISTED};
use crate::output::removals::{self, TableRemoval};
use crate::output::{self, Table, Tone, counted, counted_as, note, number};

const SHOWN_ANOMALIES: usize = 3;
/// The lines that each part of the result may take.
const PART_LINES: usize = 8;

/// One selected table, at the end of the command.
pub(super) struct CopiedTable {
    row: MigrationRow,
    /// Absent if the result needs nothing from it. For small tables, the reports would be a large share of the whole run.
    report: Option<Report>,
    /// The folder of the ledger that records it.
    ledger: PathBuf,
    /// Present if an earlier command has published it.
    recheck: Option<Recheck>,
    /// Present for the first [`LISTED`] tables that this command has copied.
    source: Option<PlanSource>,
    /// Whether it may have rows that are not from this source.
    is_shared: bool,
    /// Why it could not be updated, although an earlier command with another SOURCE has published it.
    pub(super) obstacle: Option<String>,
}

impl CopiedTable {
    pub(super) fn row(&self) -> &MigrationRow {
        &self.row
    }

    fn problem(&self) -> Option<&Problem> {
        self.report.as_ref()?.migration.problem.as_ref()
    }

    /// Whether its first copy is by this command, or by the interrupted one that this command continues.
    fn is_new(&self) -> bool {
        self.recheck.as_ref().is_none_or(|recheck| recheck.is_unreported)
    }

    /// The evidence of its first copy, if that is new.
    fn new_evidence(&self) -> Option<&TableEvidence> {
        self.report.as_ref()?.table.as_ref().filter(|_| self.is_new())
    }

    /// The source, or the target if that has several sources.
    fn name(&self) -> &TableName {
        let is_merge = self.report.as_ref().is_some_and(|report| report.migration.merged.len() > 1);
        if is_merge { &self.row().target } else { &self.row().dataset }
    }

    /// The table's rows. A first load into an existing table counts only those that it has added.
    fn rows_cell(&self) -> String {
        match (self.new_evidence(), self.row().rows) {
            (Some(evidence), None) if evidence.change.is_some() => format!("+{}", number(evidence.found.rows)),
            _ => self.row().rows_cell(),
        }
    }

    /// The rows that the rules have removed from a new copy, if it has such rules.
    fn removed_by_rules(&self) -> Option<u64> {
        let removed = &self.new_evidence()?.removed;
        (!removed.is_empty()).then(|| removed.iter().map(|rule| rule.rows.rows).sum())
    }

    /// Whether the table of its name in the catalog is unknown to its ledger.
    pub(super) fn is_foreign(&self) -> bool {
        matches!(self.row().problem, Some(Code::TargetExists | Code::TargetModified | Code::TargetCollision))
    }

    fn checked(&self) -> Checked {
        self.recheck.as_ref().map_or(Checked::Rows, |recheck| recheck.checked)
    }

    fn is_done(&self) -> bool {
        let row = self.row();
        row.phase == Phase::Committed
            // A proved table is done, even if the removal of its staged files waits for an outage.
            && row.problem.is_none_or(|code| code == Code::ConnectionResting)
            && matches!(self.checked(), Checked::Rows | Checked::Metadata | Checked::PartlyArchived)
            && row.follow.as_ref().is_none_or(rounds::is_complete)
    }

    /// Whether this command has copied it under a policy that compares no checksums.
    fn is_only_counted(&self) -> bool {
        self.recheck.is_none() && self.report.as_ref().is_some_and(|report| report.rows.skipped.checksums)
    }

    fn removals(&self) -> Vec<TableRemoval> {
        let options = format!(" --ledger {}", output::quoted_path(&self.ledger));
        let rounds = self.recheck.iter().flat_map(|recheck| &recheck.removals);
        rounds.filter_map(|round| TableRemoval::of(&self.row().target, round, &options)).collect()
    }

    /// The rows of an existing table that a first load has replaced, and the rows that took their place.
    fn replaced_rows(&self) -> Option<(u64, u64)> {
        let evidence = self.new_evidence()?;
        let replaced = evidence.change.as_ref()?.replaced_rows();
        (replaced > 0).then_some((replaced, evidence.found.rows))
    }

    /// Suggests a command that acts on this table.
    fn suggest(&self, purpose: &str, verb: &str) {
        output::next(purpose, &[verb, &self.row().id.to_string(), "--ledger", &self.ledger.to_string_lossy()]);
    }
}

/// Reads all that [`show`] needs, so that the node can stop.
pub(super) fn gather(
    client: &Client,
    ledger: &Path,
    rows: &[MigrationRow],
    mut rechecks: Rechecks,
    copied: &Outlines,
) -> Result<Vec<CopiedTable>> {
    let mut tables = Vec::new();
    let mut has_earlier_example = false;
    let mut has_new_example = false;
    for row in rows {
        let mut recheck = rechecks.remove(&row.id);
        let (is_unremarkable, has_example) = match &recheck {
            Some(recheck) => (recheck.is_unremarkable && !recheck.is_unreported, &mut has_earlier_example),
            None => (is_plain_copy(row, copied) && !output::is_verbose(), &mut has_new_example),
        };
        // The first of each kind stands for the others in the remarks, and may be the example of how to read a table.
        let needs_report = !is_unremarkable || !*has_example || !output::is_text();
        *has_example |= is_unremarkable;
        let report: Option<Report> = if needs_report { Some(client.part_of(row.id, "report")?) } else { None };
        let mut is_shared = row.is_change;
        if let Some(recheck) = recheck.as_mut().filter(|recheck| recheck.checked == Checked::Rows) {
            let verified: Option<VerificationReport> = client.part_of(row.id, "verification")?;
            is_shared |= verified.as_ref().is_some_and(|report| report.has_other_rows);
            if let Some(verified) = verified.filter(|report| report.archived.is_some()) {
                recheck.checked = Checked::PartlyArchived;
                recheck.events.push(verified.summary);
            }
        }
        tables.push(CopiedTable {
            row: report.as_ref().map_or(row, |report| &report.migration.row).clone(),
            report,
            ledger: ledger.to_owned(),
            recheck,
            is_shared,
            source: None,
            obstacle: None,
        });
    }
    for table in tables.iter_mut().filter(|table| table.is_done() && table.recheck.is_none()).take(LISTED) {
        let planned: PlannedDataset = client.part_of(table.row().id, "plan")?;
        table.source = ready(&planned).map(|plan| plan.source.clone());
    }
    Ok(tables)
}

/// The tables that `--anew` has not rolled back, each with the problem of its trial copy. The ledger does not have that problem.
pub(super) fn gather_kept(
    client: &Client,
    ledger: &Path,
    kept: &[(MigrationRow, Problem)],
) -> Result<Vec<CopiedTable>> {
    let mut tables = Vec::new();
    for (row, problem) in kept {
        let mut report: Report = client.part_of(row.id, "report")?;
        report.migration.row.problem = Some(problem.code);
        report.migration.problem = Some(problem.clone());
        tables.push(CopiedTable {
            row: report.migration.row.clone(),
            report: Some(report),
            ledger: ledger.to_owned(),
            recheck: None,
            is_shared: false,
            source: None,
            obstacle: None,
        });
    }
    Ok(tables)
}

/// Whether the row of a table that this command has `copied` has all that a brief result says of it.
fn is_plain_copy(row: &MigrationRow, copied: &Outlines) -> bool {
    row.phase == Phase::Committed
        && row.follow.is_none()
        && row.warnings.is_empty()
        && row.problem.is_none()
        && copied.get(&row.id).is_some_and(|outline| outline.is_plain)
}

pub(super) fn show(
    arguments: &CopyArgs,
    tables: &[CopiedTable],
    unused_masks: &[UnusedMask],
    folder: &Path,
) -> Result<Exit> {
    let (done, stopped): (Vec<_>, Vec<_>) = tables.iter().partition(|table| table.is_done());
    let exit = Exit::NotCommitted.unless(stopped.is_empty() && !done.is_empty());
    let removals: Vec<TableRemoval> = tables.iter().flat_map(CopiedTable::removals).collect();
    let masked_nothing =
        unused_masks.iter().map(|mask| format!("The mask of {} masked nothing: {}.", mask.column, mask.reason()));
    if !output::is_text() {
        let reports: Vec<_> = tables.iter().flat_map(|table| &table.report).collect();
        let rechecks: Vec<_> = tables.iter().flat_map(|table| &table.recheck).collect();
        let document = json!({
            "tables": reports, "publishedEarlier": rechecks, "removals": removals, "unusedMasks": unused_masks,
        });
        output::document(&document)?;
        removals::tell(&removals);
        masked_nothing.for_each(|sentence| note!("{sentence}"));
        tell_obstacles(&stopped);
        return Ok(exit);
    }
    let mut caveats: Vec<String> = masked_nothing.chain(removals::verdict(&removals)).collect();
    caveats.extend(replacements(&done));
    if done.iter().flat_map(|table| &table.report).any(|report| !report.omissions.is_empty()) {
        caveats.push("The notes below list what was omitted or changed in reading.".to_owned());
    }
    let tone = Tone::Attention.unless(caveats.is_empty());
    let sentences = [vec![verdict(&done, &stopped)], caveats].concat();
    output::verdict(if stopped.is_empty() { tone } else { Tone::Bad }, &sentences.join(" "))?;
    output::print(&removals::details(&removals))?;
    tell_failures(&stopped, advice::anew(arguments.anew));
    let sources: Vec<&PlanSource> = done.iter().flat_map(|table| &table.source).collect();
    if output::is_verbose() {
        output::say(&format!(
            "\n{}",
            understood::tables(&arguments.source, tables.iter().map(|table| &table.row().dataset))
        ))?;
        output::print(&understood::sources(&sources))?;
    }
    let lines = if stopped.is_empty() { 14 } else { PART_LINES };
    output::print(&output::section(&listing(&done, lines)))?;
    output::print(&output::section(&(remarks(tables, lines) + &understood::layout_warning(&sources))))?;
    let reports = done.iter().flat_map(|table| &table.report);
    let unusual = reports.filter(|report| !report.anomalies.causes.is_empty()).map(|report| {
        let title = format!("anomalies of {}", report.migration.row.target);
        output::titled(&title, &anomalies::render(&report.anomalies, SHOWN_ANOMALIES))
    });
    output::print(&output::limited(PART_LINES, "tables with anomalies", unusual))?;
    if output::is_verbose() {
        output::say(&format!("\nThe node's log is {}\n", folder.join("node.log").display()))?;
    }
    if let Some(first) = done.iter().find_map(|table| table.report.as_ref())
        && (stopped.is_empty() || output::is_verbose())
    {
        show_readers(first)?;
    }
    let has_own_step = |row: &MigrationRow| row.question.is_some() || row.phase == Phase::RolledBack;
    if stopped.iter().any(|table| table.obstacle.is_none() && !has_own_step(table.row())) {
        note!("\nnext: fix the causes above, and run the same command again");
    }
    Ok(exit)
}

/// The sentence on the first loads that have replaced rows of existing tables.
fn replacements(done: &[&CopiedTable]) -> Option<String> {
    let loads: Vec<_> = done.iter().filter_map(|table| Some((table.replaced_rows()?, &table.row().target))).collect();
    let replaced: u64 = loads.iter().map(|((replaced, _), _)| replaced).sum();
    let added: u64 = loads.iter().map(|((_, added), _)| added).sum();
    let names = output::some_of(loads.iter().map(|(_, name)| name));
    (replaced > 0).then(|| format!("The copy replaced {} of {names} by {}.", counted(replaced, "row"), number(added)))
}

/// Claims equality only if this command has read every row.
fn verdict(done: &[&CopiedTable], stopped: &[&CopiedTable]) -> String {
    let are_read = done.iter().all(|table| table.checked() == Checked::Rows && !table.is_only_counted());
    let are_equal = are_read && !done.iter().any(|table| table.is_shared);
    let published = match done {
        [] => String::new(),
        [only] if are_equal => format!("{} is published and equals its source", only.row().target),
        [only] => format!("{} is published", only.row().target),
        _ if are_equal => format!("{} tables are published and equal their sources", number(done.len() as u64)),
        _ => format!("{} tables are published", number(done.len() as u64)),
    };
    let has_rules =
        done.iter().any(|table| table.row().strategy.as_deref().is_some_and(|one| !["copy", "adopt"].contains(&one)));
    let rules = if are_equal && has_rules { " under the rules" } else { "" };
    let rows: Option<u64> = done.iter().map(|table| table.row().rows).sum();
    let rows = rows.map(|rows| format!(": {}", counted(rows, "row"))).unwrap_or_default();
    let rows = with_window(rows, done.iter().find_map(|table| table.report.as_ref()?.window.as_deref()));
    let removed: u64 = done.iter().filter_map(|table| table.removed_by_rules()).sum();
    let removed = if removed > 0 { format!(" Rules removed {}.", counted(removed, "row")) } else { String::new() };
    let failed = counted_as(stopped.len() as u64, "table needs", "tables need");
    match (done, stopped) {
        ([], []) => "No table is selected.".to_owned(),
        (_, []) => format!("{published}{rules}{rows}.{removed}"),
        ([], _) => format!("{failed} attention."),
        _ => format!("{failed} attention. {published}{rules}{rows}.{removed}"),
    }
}

fn tell_failures(stopped: &[&CopiedTable], anew: &str) {
    const APPROVE: (&str, &str) = ("if that is intended, approve it", "approve");
    let mut problems = Vec::new();
    let mut sentences = Vec::new();
    let mut first_step = None;
    for table in stopped.iter().filter(|table| table.obstacle.is_none() || is_published(table.row())) {
        let row = table.row();
        let name = table.name();
        let (sentence, step) = match (table.problem(), &row.follow) {
            (Some(problem), _) => {
                problems.push((name, advice::within_copy(problem.clone(), is_published(row).then_some(anew))));
                continue;
            }
            (None, None) if row.phase == Phase::RolledBack => (
                format!("{} was rolled back, and is not copied again", row.target),
                Some(("to publish it again, retry it", "retry")),
            ),
            (None, None) if let Some(question) = &row.question => {
                let mut sentence = format!("{} is not loaded into {}: {question}", row.dataset, row.target);
                if !row.is_change && !row.awaited_teams.is_empty() {
                    let target = &row.target;
                    sentence += &format!(
                        ". {target} has no rows until you approve this plan, or copy it with the earlier masks"
                    );
                }
                (sentence, Some(APPROVE))
            }
            (None, Some(follow)) if !rounds::is_complete(follow) || follow.question.is_some() => {
                let step = match row.condition {
                    Condition::Approval => Some(APPROVE),
                    Condition::Held => Some(("once the source is right, let the table follow it again", "resume")),
                    _ => None,
                };
                (format!("{name} is behind its source: {}", follow.question.as_ref().unwrap_or(&follow.summary)), step)
            }
            (None, _) => (format!("{name} is not verified"), None),
        };
        sentences.push(output::fitted(&format!("{sentence}\n")));
        first_step = first_step.or(step.map(|step| (table, step)));
    }
    output::tell(&output::limited(PART_LINES, "tables", sentences));
    if let Some((table, (purpose, verb))) = first_step {
        table.suggest(purpose, verb);
    }
    // Copying anew would discard the rows that a rollback has restored, and a question has its own answer.
    let is_held = |row: &MigrationRow| row.follow.as_ref().is_some_and(|follow| follow.held > 0);
    let rows = stopped.iter().map(|table| table.row());
    if rows.filter(|row| row.question.is_none()).any(|row| is_published(row) && row.problem.is_none() && !is_held(row))
    {
        note!("Skein waits while a partition is empty, or a job has a staging folder such as _temporary in the table.");
        note!("if no job is running, and you want the source as it is now, however many rows that removes, {anew}");
    }
    let named = problems.iter().map(|(name, problem)| (*name, problem));
    output::tell(&output::losses_of_copy(named));
    problems.retain(|(_, problem)| problem.code != Code::LossNotAccepted);
    let named = problems.iter().map(|(name, problem)| (name, problem));
    output::tell(&output::section(&output::by_cause("stopped", named)));
    let names_row = |table: &&&CopiedTable| table.problem().and_then(Scan::of_problem).is_some();
    if let Some(table) = stopped.iter().find(names_row) {
        let (id, ledger) = (table.row().id.to_string(), table.ledger.to_string_lossy());
        output::next("see the row", &["show", &id, "--rows", "--ledger", &ledger]);
    }
    tell_obstacles(stopped);
}

fn tell_obstacles(stopped: &[&CopiedTable]) {
    let obstacles = stopped.iter().filter_map(|table| Some((table.obstacle.as_ref()?, table.name())));
    for (obstacle, names) in output::by_key(obstacles) {
        output::tell(&output::fitted_lines(&format!("\n{} cannot be updated: {obstacle}\n", output::some_of(&names))));
    }
}

fn listing(done: &[&CopiedTable], lines: usize) -> String {
    let mut listing = Table::new(&["TABLE", ">ROWS", ">REMOVED BY RULES", "CHECKSUM EXPECTED", "READ BACK"]);
    // The listing may be cut off, so the tables with removed rows come first.
    for table in done.iter().sorted_by_key(|table| table.removed_by_rules().unwrap_or(0) == 0) {
        let removed = table.removed_by_rules().map(number).unwrap_or_default();
        let checksum = match table.new_evidence() {
            Some(evidence) if output::is_verbose() => evidence.expected.sum.to_string(),
            _ => String::new(),
        };
        let read_back = if table.checked() == Checked::Metadata {
            let is_updated = table.recheck.as_ref().is_some_and(|recheck| !recheck.events.is_empty());
            format!("{}; in sync, and its files are present", if is_updated { "updated" } else { "earlier" })
        } else if table.checked() == Checked::PartlyArchived {
            output::tinted(Tone::Attention, "archived source files were not read")
        } else if table.is_only_counted() {
            output::tinted(Tone::Attention, "equal row count; no checksum")
        } else {
            output::tinted(Tone::Good, "equal")
        };
        listing.row(&[&table.row().target, &table.rows_cell(), &removed, &checksum, &read_back]);
    }
    listing.limited(lines, "tables")
}

/// The changes to tables that were published earlier, and the omissions of all tables.
fn remarks(tables: &[CopiedTable], lines: usize) -> String {
    let earlier = || tables.iter().filter_map(|table| table.recheck.as_ref().zip(table.report.as_ref()));
    let events =
        earlier().flat_map(|(recheck, _)| recheck.events.iter().map(|event| (event.to_string(), &recheck.target)));
    let mut text = output::findings(PART_LINES, "table", events);
    if earlier().any(|(recheck, _)| recheck.checked == Checked::Metadata) {
        text += &output::fitted("Rows that were copied earlier were not read again; --verify does that.\n");
    }
    let copied: Vec<&Report> =
        tables.iter().filter(|table| table.is_done() && table.is_new()).flat_map(|table| &table.report).collect();
    for report in &copied {
        // Only the report's own verdict counts rejected and replaced rows.
        let has_more = report.table.as_ref().is_some_and(|table| table.rejects.is_some() || table.change.is_some());
        if has_more || output::is_verbose() {
            text += &output::fitted(&format!("{}\n", report.verdict));
        }
    }
    if !copied.is_empty() {
        text += &understood::changed_values(&copied);
        text += &understood::omissions_and_notes(&copied);
    }
    let others = tables.iter().filter(|table| !(table.is_done() && table.is_new()));
    let others = others.filter_map(|table| table.recheck.as_ref().zip(table.report.as_ref()));
    text += &output::omissions(others.map(|(recheck, report)| (&recheck.target, &report.omissions)));
    let of_rounds =
        earlier().map(|(recheck, report)| (&recheck.target, understood::sentences(&recheck.notes, &report.omissions)));
    text += &understood::notes(of_rounds);
    understood::first_lines(lines, &text)
}

fn show_readers(report: &Report) -> Result<()> {
    let target = &report.migration.row.target;
    if output::is_verbose() {
        for hint in &report.readers {
            let title = output::bold(&format!("to read {target} with {}", hint.reader));
            output::print(&format!("\n{title}\n{}\n", output::reader(hint)))?;
        }
    } else if let Some(hint) = report.readers.first() {
        output::say(&format!("\nnext: read {target} with {}\n", hint.reader))?;
        output::print(&format!("{}\n", output::reader(hint)))?;
    }
    Ok(())
}
