//! `plan`: what a policy would do.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Result, bail};
use skein_decisions::lifecycle::drift::PublishedTable;
use skein_model::note::{NoteKind, Warning};
use skein_model::plan::{Plan, Planned, Refusal};
use skein_model::problem::Problem;
use skein_model::shown::partitions;
use skein_protocol::api::{BehindTable, PlanLine, PlanTotals, PlannedDataset};
use skein_protocol::readiness::ReadinessItem;
use skein_protocol::report;

use super::warnings;
use crate::client::Client;
use crate::exit::Exit;
use crate::input::{again, read_policy};
use crate::output::Format;
use crate::output::{self, Cell, Table};
use crate::progress::Progress;

/// The parts of a plan's answer that are not about tables to migrate.
#[derive(Default)]
pub(crate) struct PlanRemarks {
    /// Whether the policy is a new version of an applied one.
    revises: bool,
    pub(crate) warnings: Vec<String>,
    pub(crate) published: Vec<PublishedTable>,
    behind: Vec<BehindTable>,
    readiness: Vec<ReadinessItem>,
}

pub(crate) fn run(client: &Client, file: &Path, dataset: Option<&str>, format: Format) -> Result<Exit> {
    let (planned, totals, remarks) = ask(client, &read_policy(file)?, dataset.is_none())?;
    let PlanRemarks { revises, mut warnings, published, behind, readiness } = remarks;
    let outdated = warnings::outdated(&published);
    let changes_published = revises && outdated > 0;
    // Only `apply` counts as something to do: scripts apply whenever the exit code says so.
    let code = match (totals.ready, totals.refused) {
        _ if changes_published => Exit::Changes,
        (0, 0) => Exit::Success,
        (0, _) => Exit::Failure,
        _ => Exit::Changes,
    };
    if let Some(wanted) = dataset {
        if let Some(table) = published.iter().find(|table| table.dataset.to_string().eq_ignore_ascii_case(wanted)) {
            if !output::document(format, table)? {
                output::print(&warnings::of_policy(&[], std::slice::from_ref(table)))?;
            }
            return Ok(code);
        }
        let Some(one) = planned.iter().find(|one| name(one).eq_ignore_ascii_case(wanted)) else {
            bail!("{wanted} is not among the {} tables that would be planned", planned.len());
        };
        if !output::document(format, one)? {
            output::print(&whole(one))?;
            if matches!(one.planned, Planned::Ready(_)) {
                output::next("submit the policy", &["apply", &again(file), "--wait"]);
            }
        }
        return Ok(code);
    }
    add_lost_masks(&mut warnings, &planned);
    // As a tree of JSON values, a plan takes several times its own memory.
    let answer = || {
        serde_json::json!({
            "warnings": warnings, "datasets": planned, "totals": totals, "published": published, "behind": behind,
            "readiness": readiness,
        })
    };
    if format == Format::Table || !output::document(format, &answer())? {
        output::print(&warnings::of_policy(&warnings, &published))?;
        output::print(&table(&planned))?;
        if !readiness.is_empty() {
            output::print(&format!("\n{}", super::migrations::lifecycle::cutover::readiness(&readiness)))?;
        }
        output::say_lines(&summary(&PlanTotals { settled: totals.settled.saturating_sub(outdated), ..totals }))?;
        for count in warnings::counts(&published) {
            output::say(&format!("{count}\n"))?;
        }
        for BehindTable { dataset, partitions: count, problem } in &behind {
            output::say(&match problem {
                None => format!("{dataset} is published, and {} behind its source\n", partitions(*count)),
                Some(problem) => format!("{dataset} is published; its source cannot be compared: {}\n", problem.why),
            })?;
        }
        if let Some(first) = behind.iter().find(|table| table.problem.is_none()) {
            output::next("catch up", &["sync", &first.dataset.to_string(), "--wait"]);
        }
        if let Some(first) = planned.iter().find(|one| matches!(one.planned, Planned::Ready(_))) {
            let file = again(file);
            output::next("read a whole plan, with its notes and script", &["plan", &file, "--dataset", &name(first)]);
            output::next("submit the policy", &["apply", &file, "--wait"]);
        } else if changes_published {
            output::next("submit the policy", &["apply", &again(file)]);
        }
    }
    Ok(code)
}

/// Names each table that loses a mask: the policy's own warnings name only patterns.
fn add_lost_masks(warnings: &mut Vec<String>, planned: &[PlannedDataset]) {
    for one in planned {
        let Planned::Ready(plan) = &one.planned else { continue };
        for kind in plan.notes.kinds() {
            let NoteKind::Warning(Warning::LostMask { mask }) = kind else { continue };
            let warning = format!("{}: {mask}", plan.source.dataset);
            if !warnings.contains(&warning) {
                warnings.push(warning);
            }
        }
    }
}

/// Asks the node for plans and shows how far it is.
pub(crate) fn planned(client: &Client, document: &str) -> Result<(Vec<PlannedDataset>, PlanTotals, PlanRemarks)> {
    ask(client, document, false)
}

fn ask(
    client: &Client,
    document: &str,
    with_readiness: bool,
) -> Result<(Vec<PlannedDataset>, PlanTotals, PlanRemarks)> {
    let mut progress = Progress::new();
    let (mut planned, mut totals, mut selected) = (Vec::new(), None, 0);
    let mut failed = None;
    let mut remarks = PlanRemarks::default();
    client.stream_policy(
        "/v1/plan",
        &[("lag", "true"), ("readiness", &with_readiness.to_string())],
        document,
        |line: PlanLine| {
            match line {
                PlanLine::Selected { datasets, revises, warnings, published, .. } => {
                    selected = datasets;
                    remarks = PlanRemarks { revises, warnings, published, ..PlanRemarks::default() };
                }
                PlanLine::Dataset(one) => {
                    planned.push(*one);
                    progress.show(&format!("planned {} of {selected} tables", planned.len()));
                }
                PlanLine::Behind(table) => remarks.behind.push(table),
                PlanLine::Readiness { items } => remarks.readiness = items,
                PlanLine::Failed(problem) => failed = Some(problem),
                PlanLine::End(end) => totals = Some(end),
            }
            Ok(())
        },
    )?;
    progress.end("");
    if let Some(problem) = failed {
        return Err(problem.into());
    }
    let Some(totals) = totals else { bail!("the node's answer broke off: {} of {selected} tables", planned.len()) };
    planned.sort_by_key(name);
    Ok((planned, totals, remarks))
}

fn name(one: &PlannedDataset) -> String {
    match &one.planned {
        Planned::Ready(plan) => plan.source.dataset.to_string(),
        Planned::Refused(refusal) => refusal.dataset.to_string(),
    }
}

/// One line for each dataset; below them each reason once.
pub(crate) fn table(planned: &[PlannedDataset]) -> String {
    let is_renamed = |one: &PlannedDataset| match &one.planned {
        Planned::Ready(plan) => plan.target.name != plan.source.dataset,
        Planned::Refused(refusal) => refusal.target.as_ref().is_some_and(|target| *target != refusal.dataset),
    };
    let target = if planned.iter().any(is_renamed) { "TARGET" } else { "????TARGET" };
    let mut table = Table::new(&[
        "TABLE",
        target,
        "STRATEGY",
        "??>FILES",
        "?>ROWS",
        "?>SIZE",
        "???>BATCHES",
        "??>NOTES",
        "???PLAN",
    ]);
    for one in planned {
        table.row(match &one.planned {
            Planned::Ready(plan) => row(one, plan),
            Planned::Refused(refusal) => refused_row(refusal),
        });
    }
    if planned.is_empty() { String::new() } else { format!("{}\n{}", table.render(), reasons(planned)) }
}

fn reasons(planned: &[PlannedDataset]) -> String {
    let mut strategies: BTreeMap<(String, &str), Vec<String>> = BTreeMap::new();
    let mut engines: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    let mut problems = Vec::new();
    for one in planned {
        match &one.planned {
            Planned::Ready(plan) => {
                if let Some(role) = plan.strategy.spark_role() {
                    engines.entry(report::engine(role)).or_default().push(name(one));
                }
                strategies.entry((strategy(plan), &plan.strategy.reason)).or_default().push(name(one))
            }
            Planned::Refused(refusal) => problems.extend(refusal.problems.first().map(|problem| (name(one), problem))),
        }
    }
    let mut text = String::new();
    for ((strategy, reason), names) in &strategies {
        let which = if strategies.len() > 1 { format!(" ({})", output::some_of(names)) } else { String::new() };
        text += &output::fitted(&format!("{} by {strategy}: {reason}{which}\n", output::number(names.len() as u64)));
    }
    for (engine, names) in &engines {
        text += &output::fitted(&format!("{engine} ({})\n", output::some_of(names)));
    }
    let plans = planned.iter().filter_map(|one| match &one.planned {
        Planned::Ready(plan) => Some((&plan.source.dataset, &plan.omissions)),
        Planned::Refused(_) => None,
    });
    text + &output::omissions(plans) + &output::by_cause("refused", problems)
}

fn strategy(plan: &Plan) -> String {
    format!("{:?}", plan.strategy.kind).to_lowercase()
}

fn row(one: &PlannedDataset, plan: &Plan) -> Vec<Cell> {
    let batches: usize = plan.stages.iter().map(|stage| stage.batches.len()).sum();
    vec![
        plan.source.dataset.to_string().into(),
        plan.target.name.to_string().into(),
        strategy(plan).into(),
        output::number(plan.source.files.len() as u64).into(),
        plan.source_rows().map_or_else(|| "?".to_owned(), output::number).into(),
        output::bytes(plan.source_bytes()).into(),
        output::number(batches as u64).into(),
        output::number(plan.notes.len() as u64).into(),
        one.hash.map(|hash| hash.short()).unwrap_or_default().into(),
    ]
}

fn refused_row(refusal: &Refusal) -> Vec<Cell> {
    let target = refusal.target.as_ref().map(ToString::to_string).unwrap_or_default();
    vec![refusal.dataset.to_string().into(), target.into(), "refused".into()]
}

/// The last line.
pub(crate) fn summary(totals: &PlanTotals) -> String {
    let PlanTotals { ready, refused, settled, unchanged, rows, uncounted, bytes, seconds, .. } = totals;
    let mut text = format!(
        "\n{} to migrate ({}, {}, about {} of one slot)",
        output::bold(&output::counted((*ready).into(), "table", "tables")),
        skein_model::shown::rows_but(*rows, *uncounted),
        output::bytes(*bytes),
        output::seconds(*seconds)
    );
    if *refused > 0 {
        text.push_str(&format!(", {refused} refused"));
    }
    if *settled > 0 {
        text.push_str(&format!(", {settled} migrated already"));
    }
    if *unchanged > 0 {
        text.push_str(&format!(", {unchanged} for which nothing changes"));
    }
    text.push('\n');
    if totals.adoptable_bytes > 0 {
        text.push_str(&format!(
            "`strategy: adopt` would not copy {}; see `skein docs adopt`\n",
            output::bytes(totals.adoptable_bytes)
        ));
    }
    text
}

/// A whole plan for people.
pub(crate) fn whole(one: &PlannedDataset) -> String {
    let plan = match &one.planned {
        Planned::Ready(plan) => plan,
        Planned::Refused(refusal) => {
            let mut text = output::fitted(&format!("{} is refused:\n", refusal.dataset));
            for problem in &refusal.problems {
                let Problem { code, what, why, next, .. } = problem;
                text += &output::fitted(&format!("  {code}: {what}: {why}. {next}\n"));
            }
            return text;
        }
    };
    let mut text = output::fitted(&format!("{} -> {}\n", plan.source.dataset, plan.target.name));
    let mut line = |key: &str, value: &str| text.push_str(&output::field(key, 10, value));
    // The plan of a later release has another hash once this one has read it.
    line("plan", &one.hash.unwrap_or_else(|| plan.hash()).to_string());
    line("strategy", &format!("{}: {}", strategy(plan), plan.strategy.reason));
    line("source", &plan.source.location.to_string());
    line("target", &plan.target.location.to_string());
    for sentence in plan.omissions.sentences() {
        line("omitted", &output::one_line(&sentence));
    }
    for note in &plan.notes.sentences_beside(&plan.omissions) {
        line("note", note);
    }
    line("undo", &plan.undo);
    format!("{text}\n{}", output::sql(&plan.script))
}
