//! Cut-overs in a terminal.

use anyhow::Result;
use itertools::Itertools;
use skein_ledger::consumers::writers_in_words;
use skein_ledger::cutover::CutoverStep;
use skein_model::ids::TableName;
use skein_model::problem::Problem;
use skein_policy::ReadinessKey;
use skein_protocol::api::{CutoverTable, CutoverView, NextKind};

use crate::client::Client;
use crate::commands::plan::readiness_within;
use crate::next_step;
use crate::output::{self, Table, Tone, field, note, some_of, warnings};

/// The lines of a cut-over between its verdict and its next step.
const CUTOVER_LINES: usize = 22;
/// The same of a preview, which has no warnings above it.
const PREVIEW_LINES: usize = 31;
const KEYS: usize = 10;

pub(crate) fn list(client: &Client) -> Result<()> {
    let cutovers: Vec<CutoverView> = client.get("/v1/cutovers", &[])?;
    if output::document(&cutovers)? {
        return Ok(());
    }
    if cutovers.is_empty() {
        output::none("cut-overs", false);
    }
    let mut table = Table::new(&[">NUMBER", "POLICY", ">TABLES", "?BY", "~STATE"]);
    for CutoverView { number, policy, tables, requested_by, summary, .. } in &cutovers {
        table.row(&[number, policy, &tables.len(), requested_by, summary]);
    }
    let open = cutovers.iter().filter(|one| !one.step.is_end());
    let problems = open.filter_map(|one| Some((format!("cut-over {}", one.number), one.problem.as_ref()?)));
    output::print(&(table.limited(22, "cut-overs") + &output::section(&output::by_cause("held up", problems))))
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
    output::print(&text(cutover))
}

pub(super) fn verdict(cutover: &CutoverView) -> String {
    let name = if cutover.number == 0 { "cut-over".to_owned() } else { format!("cut-over {}", cutover.number) };
    format!("{name} of {}: {}", cutover.policy, cutover.summary)
}

/// The course of a cut-over that can begin. Verbose output has each step with its time.
fn steps(cutover: &CutoverView) -> String {
    if output::is_verbose() {
        let mut steps = Table::new(&["STEP", "BEGAN", "~WHAT"]);
        for step in &cutover.steps {
            steps.row(&[&step.name, &step.began_at.map(output::time).unwrap_or_default(), &step.what]);
        }
        return steps.render();
    }
    if cutover.problem.is_some() || cutover.number > 0 { String::new() } else { course(cutover) }
}

/// The main steps in a paragraph, for a person who is asked to agree to them.
pub(super) fn course(cutover: &CutoverView) -> String {
    use CutoverStep as S;
    let main =
        cutover.steps.iter().filter(|one| matches!(one.step, S::Verify | S::Stop | S::Quiet | S::HandOver | S::Merge));
    output::fitted(&main.map(|one| &one.what).join(" ")) + "\n"
}

/// The tables whose writers must be stopped. Their states matter only if a revert has left them in different ones.
pub(super) fn tables(lines: usize, cutover: &CutoverView) -> String {
    if cutover.step != CutoverStep::PartlyReverted && !output::is_verbose() {
        let name = |CutoverTable { dataset, target, .. }: &CutoverTable| {
            if dataset == target { dataset.to_string() } else { format!("{dataset} -> {target}") }
        };
        return field("tables", KEYS, &some_of(cutover.tables.iter().map(name)));
    }
    let mut tables = Table::new(&["TABLE", "NEW NAME", "~STATE"]);
    for table in &cutover.tables {
        tables.row(&[&table.dataset, &table.target, &table.summary]);
    }
    tables.limited(lines, "tables")
}

/// The slot, and every pull request with its commit. An approval covers them all, so none is cut.
pub(super) fn delivery(cutover: &CutoverView) -> String {
    let mut text = String::new();
    if let Some(slot) = &cutover.slot {
        let times = format!("{} to {}", output::time(slot.begins_millis), output::time(slot.ends_millis));
        text += &field("slot", KEYS, &times);
    }
    let key = if cutover.settings.merges { "merges" } else { "reviewed" };
    for pull in &cutover.pull_requests {
        let commit = pull.commit.get(..12).unwrap_or(&pull.commit);
        text += &field(key, KEYS, &format!("{} at commit {commit}: {}", pull.repository, pull.url));
    }
    text
}

fn problems(tables: &[CutoverTable]) -> impl Iterator<Item = (&TableName, &Problem)> {
    tables.iter().filter_map(|table| Some((&table.dataset, table.problem.as_ref()?)))
}

/// Everything below the verdict, with the failures first.
pub(super) fn text(cutover: &CutoverView) -> String {
    let is_own = cutover.number > 0 || problems(&cutover.tables).next().is_none();
    let own = cutover.problem.as_ref().filter(|_| is_own);
    // The problem of unmoved writers names them too, and so does the checklist.
    let of_writers = own.filter(|problem| problem.why == writers_in_words(&cutover.unmoved_writers));
    let checklist =
        cutover.readiness.iter().filter(|item| of_writers.is_none() || item.key != ReadinessKey::WritersMoved);
    let mut blockers =
        own.filter(|_| of_writers.is_none()).map(|own| output::explained(own, false)).unwrap_or_default();
    if !cutover.unmoved_writers.is_empty() {
        let writers = some_of(cutover.unmoved_writers.iter().unique());
        blockers += &output::fitted(&format!("Writers have not moved: {writers}\n"));
    }
    blockers.extend(of_writers.map(|problem| field("  to do", KEYS, &problem.next)));
    // A table that only lacks a required item quotes the checklist, which says the same for all tables.
    let items = Vec::from_iter(cutover.readiness.iter().map(|item| format!("\"{}\" is ", item.name)));
    let (unready, held): (Vec<_>, Vec<_>) =
        problems(&cutover.tables).partition(|(_, problem)| items.iter().any(|item| problem.why.starts_with(item)));
    if let Some((_, problem)) = unready.first() {
        let count = output::number(unready.len() as u64);
        let names = some_of(unready.iter().map(|(table, _)| table));
        blockers += &output::fitted(&format!("{count} held up by a required item below: {names}\n"));
        blockers += &field("  to do", KEYS, &problem.next);
    }
    let has_pull = |repository: &String| cutover.pull_requests.iter().any(|pull| pull.repository == *repository);
    let scans = some_of(cutover.scans.iter().filter(|scan| !has_pull(&scan.repository)).map(|scan| &scan.summary));
    let mut scans = if scans.is_empty() { scans } else { field("scanned", KEYS, &scans) };
    scans += &delivery(cutover);
    let risks = cutover.tables.iter().filter_map(|table| Some((table.warning.as_ref()?, &table.dataset)));
    output::sections(
        if cutover.number == 0 { PREVIEW_LINES } else { CUTOVER_LINES },
        &[
            &|lines| output::by_cause_within(lines, "held up", held.iter().copied()),
            &|_| blockers.clone(),
            &|lines| output::by_cause_within(lines, "left out", problems(&cutover.skipped)),
            &|_| warnings::of_tables(risks.clone()),
            &|lines| tables(lines.saturating_sub(scans.lines().count()), cutover) + &scans,
            &|lines| readiness_within(lines, checklist.clone()),
            &|_| steps(cutover),
        ],
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use skein_ledger::cutover::CutoverSettings;
    use skein_model::ids::{Generation, MigrationId};
    use skein_model::problem::Code;

    use super::*;

    #[test]
    fn a_dry_run_of_ten_thousand_tables_with_many_causes_fits_and_names_each_writer_once() {
        let table = |number: u32| {
            let name = TableName::new("db", format!("t{number}"));
            let cause: String = number.to_string().bytes().map(|digit| char::from(digit - b'0' + b'a')).collect();
            CutoverTable {
                migration: MigrationId::derive(&"p".into(), Generation(1), &name),
                summary: "in sync".to_owned(),
                warning: None,
                problem: Some(Problem::new(Code::Io, "it", cause, "mend it").of(&name)),
                target: name.clone(),
                dataset: name,
            }
        };
        let item = |number: u32| {
            json!({ "key": "grants", "name": format!("item {number}"), "state": "open", "isRequired": number == 10,
                    "cure": "do this and that, ".repeat(8), "tables": [] })
        };
        let settings = CutoverSettings::of(&Default::default(), Default::default());
        let mut preview: CutoverView = serde_json::from_value(json!({
            "number": 0, "policy": "p", "team": "t", "step": CutoverStep::Approval, "summary": "it cannot begin",
            "steps": [], "tables": [], "settings": settings, "requestedBy": "ann", "approvedBy": [], "allowed": [],
            "unmovedWriters": Vec::from_iter((0..5_000).map(|number| format!("etl: job{number}.sql:1"))),
            "readiness": Vec::from_iter((0..11).map(item)), "skipped": [], "now": 0,
        }))
        .unwrap();
        preview.tables = (0..10_000).map(table).collect();
        preview.problem.clone_from(&preview.tables[0].problem);
        let text = text(&preview);
        assert!(text.lines().count() <= PREVIEW_LINES, "{text}");
        assert!(text.contains("--verbose shows all 10,000 causes"), "{text}");
        assert!(text.contains("item 10 (required)"), "{text}");
        assert_eq!(text.matches("job0.sql").count(), 1, "{text}");
    }
}
