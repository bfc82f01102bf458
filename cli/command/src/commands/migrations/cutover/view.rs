//! Cut-overs in a terminal.

use anyhow::Result;
use itertools::Itertools;
use skein_ledger::cutover::CutoverStep;
use skein_protocol::api::{CutoverView, NextKind};

use crate::client::Client;
use crate::commands::plan::readiness_table;
use crate::next_step;
use crate::output::{self, Table, Tone, note};

pub(crate) fn list(client: &Client) -> Result<()> {
    let cutovers: Vec<CutoverView> = client.get("/v1/cutovers", &[])?;
    if !output::document(&cutovers)? {
        let mut table = Table::new(&[">NUMBER", "POLICY", ">TABLES", "?BY", "~STATE", "PROBLEM"]);
        let mut problems = Vec::new();
        for CutoverView { number, policy, tables, requested_by, summary, step, problem, .. } in &cutovers {
            let problem = if step.is_end() { None } else { problem.as_ref() };
            problems.extend(problem.map(|problem| (number, problem)));
            let code = problem.map_or("", |problem| problem.code.as_str());
            table.row(&[number, policy, &tables.len(), requested_by, summary, &code]);
        }
        output::print(&table.render())?;
        for (number, problem) in problems {
            output::print(&format!("\ncut-over {number} is held up\n{}", output::explained(problem, false)))?;
        }
        if cutovers.is_empty() {
            output::none("cut-overs", false);
        }
    }
    Ok(())
}

pub(super) fn suggest(cutover: &CutoverView) {
    // The step of the probation says the same, but a more urgent step may take its place.
    let is_in_step = cutover.next.as_ref().is_some_and(|step| step.kind == NextKind::Probation);
    if cutover.step == CutoverStep::Done && !cutover.settings.has_command && !is_in_step {
        note!("\nStart the writers on the new tables, if you have not done so.");
    }
    let policy = Some(cutover.policy.0.as_str());
    match (&cutover.next, cutover.waits_for) {
        (None, None) if !cutover.step.is_end() => {
            output::next("watch the cut-over", &["cutovers", &cutover.number.to_string(), "--wait"]);
        }
        (step, _) => next_step::print(step.as_ref(), policy),
    }
}

pub(super) fn print(cutover: &CutoverView) -> Result<()> {
    if output::document(cutover)? {
        return Ok(());
    }
    let can_begin = cutover.number == 0 && cutover.problem.is_none();
    let tone = match cutover.step {
        _ if can_begin => Tone::Good,
        CutoverStep::Done => Tone::Good,
        _ if cutover.problem.is_some() => Tone::Bad,
        _ => Tone::Attention,
    };
    output::verdict(tone, &verdict(cutover))?;
    output::print(&text(cutover, can_begin))
}

pub(super) fn verdict(cutover: &CutoverView) -> String {
    let name = if cutover.number == 0 { "cut-over".to_owned() } else { format!("cut-over {}", cutover.number) };
    format!("{name} of {}: {}", cutover.policy, cutover.summary)
}

fn steps(cutover: &CutoverView) -> String {
    let mut steps = Table::new(&["STEP", "BEGAN", "~WHAT"]);
    for step in &cutover.steps {
        steps.row(&[&step.name, &step.began_at.map(output::time).unwrap_or_default(), &step.what]);
    }
    steps.render()
}

/// Every table is named, because people must know whose writers to stop.
pub(super) fn tables(cutover: &CutoverView) -> String {
    // With a swap of names, a table's state can have a warning about its folder.
    let has_swapped = cutover.settings.rename && cutover.step == CutoverStep::Done;
    let needs_states = cutover.number == 0 || has_swapped || cutover.step == CutoverStep::PartlyReverted;
    if !needs_states && !output::is_verbose() {
        return output::field("tables", 8, &cutover.tables.iter().map(|table| &table.dataset).join(", "));
    }
    let mut tables = Table::new(&["TABLE", "NEW NAME", "~STATE"]);
    for table in &cutover.tables {
        tables.row(&[&table.dataset, &table.target, &table.summary]);
    }
    tables.render()
}

/// Everything below the verdict, with the failures first.
pub(super) fn text(cutover: &CutoverView, with_steps: bool) -> String {
    let of_tables = cutover.tables.iter().filter_map(|table| Some((&table.dataset, table.problem.as_ref()?)));
    let skipped = cutover.skipped.iter().filter_map(|table| Some((&table.dataset, table.problem.as_ref()?)));
    let is_own = cutover.number > 0 || cutover.tables.iter().all(|table| table.problem.is_none());
    let own = cutover.problem.as_ref().filter(|_| is_own).map(|problem| output::explained(problem, false));
    let writers = cutover.unmoved_writers.iter().map(|writer| format!("has not moved: {}\n", output::one_line(writer)));
    let scans = cutover.scans.iter().map(|scan| format!("scanned: {}\n", output::one_line(&scan.summary)));
    let parts = [
        own.unwrap_or_default(),
        output::by_cause("held up", of_tables),
        output::by_cause("left out", skipped),
        writers.chain(scans).collect(),
        tables(cutover),
        readiness_table(&cutover.readiness),
        if with_steps || output::is_verbose() { steps(cutover) } else { String::new() },
    ];
    parts.iter().map(|part| output::section(part)).collect()
}
