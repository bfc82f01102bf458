//! `plan`: what a policy would do.

use std::cmp::Reverse;
use std::path::Path;

use anyhow::{Result, bail};
use skein_decisions::round::drift::PublishedTable;
use skein_model::ids::TableName;
use skein_model::plan::{Plan, Planned, Refusal};
use skein_model::problem::Problem;
use skein_model::shown::partitions;
use skein_policy::UnusedMask;
use skein_protocol::api::{BehindTable, DiffGroup, PlanDiff, PlanLine, PlanTotals, PlannedDataset};
use skein_protocol::readiness::{ReadinessItem, ReadinessState};

use crate::client::Client;
use crate::exit::Exit;
use crate::fixes;
use crate::input::{again, read_policy};
use crate::output::{self, Table, Tone, warnings};
use crate::progress::Progress;

/// The lines of a plan between its verdict and its next step.
const PLAN_LINES: usize = 35;
const READINESS_LINES: usize = 14;
const DOWNSTREAM_LINES: usize = 6;

/// The parts of a plan's answer that are not about tables to migrate.
#[derive(Default)]
pub(crate) struct PlanRemarks {
    /// Whether the policy is a new version of an applied one.
    revises: bool,
    /// The changes that would wait for an approval.
    pending: Option<PlanDiff>,
    pub(crate) warnings: Vec<String>,
    pub(crate) unused_masks: Vec<UnusedMask>,
    pub(crate) published: Vec<PublishedTable>,
    behind: Vec<BehindTable>,
    readiness: Vec<ReadinessItem>,
}

pub(crate) fn run(client: &Client, file: &Path, dataset: Option<&str>) -> Result<Exit> {
    let document = read_policy(file)?;
    let with_readiness = dataset.is_none().to_string();
    let (planned, totals, remarks) =
        planned_with(client, &document, &[("lag", "true"), ("readiness", &with_readiness)])?;
    let lacking = fixes::warn_of_lacking(client, &document, file);
    let PlanRemarks { revises, pending, warnings, unused_masks, published, behind, readiness } = remarks;
    let outdated = warnings::outdated(&published);
    let changes_published = revises && outdated > 0;
    // Only `apply` counts as something to do: scripts apply whenever the exit code says so.
    let code = match (totals.ready, totals.refused) {
        _ if changes_published => Exit::Changes,
        // Settings that no plan shows, such as a tolerance, take effect only when they are applied.
        (0, 0) if revises => Exit::Changes,
        (0, 0) => Exit::Success,
        (0, _) => Exit::Failure,
        _ => Exit::Changes,
    };
    if let Some(wanted) = dataset {
        if let Some(table) = published.iter().find(|table| table.dataset.to_string().eq_ignore_ascii_case(wanted)) {
            if !output::document(table)? {
                output::print(&warnings::of_policy(&[], std::slice::from_ref(table)))?;
            }
            return Ok(code);
        }
        let Some(one) = planned.iter().find(|one| name(one).eq_ignore_ascii_case(wanted)) else {
            bail!("{wanted} is not among the {} that would be planned", output::counted(planned.len() as u64, "table"));
        };
        if !output::document(one)? {
            output::print(&whole(one))?;
            if ready(one).is_some() {
                output::next("submit the policy", &["apply", &again(file), "--wait"]);
            }
        }
        return Ok(code);
    }
    if !output::is_text() {
        // As a tree of JSON values, a plan takes several times its own memory, so text output builds none.
        output::document(&serde_json::json!({
            "warnings": warnings,
            "datasets": planned,
            "totals": totals,
            "published": published,
            "behind": behind,
            "readiness": readiness,
            "unusedMasks": unused_masks,
            "pending": pending,
        }))?;
        return Ok(code);
    }
    let totals = PlanTotals { settled: totals.settled.saturating_sub(outdated), ..totals };
    let has_failures = totals.refused > 0 || behind.iter().any(|table| table.problem.is_some());
    let tone = Tone::Bad.unless(!has_failures);
    let mut headline = format!("Plan: {}", verdict(&totals, warnings::counts(&published)));
    if revises && totals.ready == 0 && !changes_published {
        headline += " The policy or its selection of tables has changed.";
    }
    print_verdict(tone, &headline, &unused_masks)?;
    let warned =
        warnings::of_policy(&warnings, &published) + &pending.as_ref().map(warnings::of_pending).unwrap_or_default();
    output::print(&warned)?;
    let failed = || behind.iter().filter_map(|table| Some((&table.dataset, table.problem.as_ref()?)));
    let diffs = diffs(&planned);
    output::print(&output::sections(
        PLAN_LINES.saturating_sub(warned.lines().count()),
        &[
            &|lines| output::by_cause_within(lines, "refused", refusals(&planned)),
            &|lines| output::by_cause_within(lines, "could not be compared with the source, and failed", failed()),
            &|lines| output::diff::within(lines, &diffs, PlanDiff::UNCHANGED),
            &|lines| downstream(lines, planned.iter().filter_map(of_downstream)),
            &|_| lag(&behind) + &before_copy(&readiness, &totals) + &costs(&totals),
        ],
    ))?;
    if output::is_verbose() {
        output::print(&(output::section(&sizes(&planned)) + &output::section(&readiness_table(&readiness))))?;
    }
    if let Some(fix) = lacking.first() {
        fix.suggest(file);
    } else if totals.ready > 0 {
        let has_findings = totals.refused > 0 || readiness.iter().any(ReadinessItem::is_due_before_copy);
        let purpose = if has_findings { "edit the policy, or submit it as it is" } else { "submit the policy" };
        output::next(purpose, &["apply", &again(file), "--wait"]);
    } else if revises {
        output::next("submit the policy", &["apply", &again(file)]);
    } else if let Some(first) = behind.iter().find(|table| table.problem.is_none()) {
        output::next("catch up", &["sync", &first.dataset.to_string(), "--wait"]);
    }
    Ok(code)
}

/// Prints the verdict of some plans, which is not green if a mask masks nothing.
pub(crate) fn print_verdict(tone: Tone, verdict: &str, unused_masks: &[UnusedMask]) -> Result<()> {
    if unused_masks.is_empty() {
        return output::verdict(tone, verdict);
    }
    let masks = output::some_of(unused_masks.iter().map(|mask| &mask.column));
    let tone = if matches!(tone, Tone::Good) { Tone::Attention } else { tone };
    output::verdict(tone, &format!("{}. The mask of {masks} masks nothing.", verdict.trim_end().trim_end_matches('.')))
}

/// The published tables that are behind their sources.
fn lag(behind: &[BehindTable]) -> String {
    let lagging: Vec<&BehindTable> = behind.iter().filter(|table| table.problem.is_none()).collect();
    if lagging.len() > 1 && !output::is_verbose() {
        let names = output::some_of(lagging.iter().map(|table| &table.dataset));
        return output::fitted(&format!("Published, and behind their sources: {names}\n"));
    }
    let line = |BehindTable { dataset, partitions: count, .. }: &BehindTable| {
        output::fitted(&format!("{dataset} is published, and {} behind its source\n", partitions(*count)))
    };
    lagging.into_iter().map(line).collect()
}

/// The items of the readiness list that would take a second copy to meet later.
fn before_copy(readiness: &[ReadinessItem], totals: &PlanTotals) -> String {
    // Without a new plan, the tables are copied already, or an unknown item may only mean that they are still being planned.
    let applies = |item: &ReadinessItem| totals.ready > 0 || totals.unchanged > 0 && item.state == ReadinessState::Open;
    let due = readiness.iter().filter(|item| item.is_due_before_copy() && applies(item));
    due.map(|item| output::fitted(&format!("Before the first copy: {}\n", item.cure))).collect()
}

/// The estimated time, and what adopting the files would save.
fn costs(totals: &PlanTotals) -> String {
    let mut text = String::new();
    if output::is_verbose() && totals.ready > 0 {
        text += &format!("Copying takes about {} on one core.\n", output::seconds(totals.seconds));
    }
    if totals.adoptable_bytes > 0 {
        let saved = output::bytes(totals.adoptable_bytes);
        text += &output::fitted(&format!("`strategy: adopt` would not copy {saved}; see `skein docs adopt`\n"));
    }
    text
}

/// Asks the node for plans and shows how far it is.
pub(crate) fn planned(client: &Client, document: &str) -> Result<(Vec<PlannedDataset>, PlanTotals, PlanRemarks)> {
    planned_with(client, document, &[("lag", "true"), ("readiness", "false")])
}

/// Asks for plans with any parameters of `/v1/plan`.
pub(crate) fn planned_with(
    client: &Client,
    document: &str,
    query: &[(&str, &str)],
) -> Result<(Vec<PlannedDataset>, PlanTotals, PlanRemarks)> {
    let mut progress = Progress::new();
    let (mut planned, mut totals, mut selected) = (Vec::new(), None, 0);
    let mut failed = None;
    let mut remarks = PlanRemarks::default();
    client.stream_policy("/v1/plan", query, document, |line: PlanLine| {
        match line {
            PlanLine::Selected { datasets, revises, pending, warnings, unused_masks, published, .. } => {
                selected = datasets;
                remarks = PlanRemarks { revises, pending, warnings, unused_masks, published, ..PlanRemarks::default() };
            }
            PlanLine::Dataset(one) => {
                planned.push(*one);
                let line = format!("planned {} of {}", planned.len(), output::counted(selected.into(), "table"));
                progress.show_share(planned.len() as u64, selected.into(), &line);
            }
            PlanLine::Behind(table) => remarks.behind.push(table),
            PlanLine::Readiness { items } => remarks.readiness = items,
            PlanLine::Failed(problem) => failed = Some(problem),
            PlanLine::End(end) => totals = Some(end),
        }
        Ok(())
    })?;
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

/// The refusals by cause, then the grouped diffs.
pub(crate) fn table(planned: &[PlannedDataset]) -> String {
    let refused = output::section(&output::by_cause("refused", refusals(planned)));
    let sizes = if output::is_verbose() { sizes(planned) } else { String::new() };
    let downstream = output::section(&downstream(DOWNSTREAM_LINES, planned.iter().filter_map(of_downstream)));
    refused + &output::diff::grouped(diffs(planned), PlanDiff::UNCHANGED) + &downstream + &output::section(&sizes)
}

fn of_downstream(one: &PlannedDataset) -> Option<(&TableName, &[TableName])> {
    Some((&ready(one)?.source.dataset, &one.downstream))
}

/// A line for each table whose rules also change the tables that jobs compute from it.
pub(crate) fn downstream<'a>(lines: usize, tables: impl Iterator<Item = (&'a TableName, &'a [TableName])>) -> String {
    let line = |(table, others): (&TableName, &[TableName])| {
        let others = output::some_of(others);
        output::fitted(&format!("The rules of {table} also reach the tables that jobs compute from it: {others}\n"))
    };
    output::limited(lines, "tables", tables.filter(|(_, others)| !others.is_empty()).map(line))
}

fn diffs(planned: &[PlannedDataset]) -> Vec<DiffGroup> {
    DiffGroup::gather(planned.iter().filter_map(|one| Some(DiffGroup::of_plan(ready(one)?, one.diff.as_ref()))))
}

/// One line for each table.
fn sizes(planned: &[PlannedDataset]) -> String {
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
        "?>SOURCE ROWS",
        "?>SIZE",
        "???>BATCHES",
        "??>NOTES",
        "???PLAN",
    ]);
    for one in planned {
        match &one.planned {
            Planned::Ready(plan) => {
                let batches: usize = plan.stages.iter().map(|stage| stage.batches.len()).sum();
                table.row(&[
                    &plan.source.dataset,
                    &plan.target.name,
                    &plan.strategy.kind.as_str(),
                    &output::number(plan.source.files.len() as u64),
                    &plan.source_rows().map_or_else(|| "?".to_owned(), output::number),
                    &output::bytes(plan.source_bytes()),
                    &output::number(batches as u64),
                    &output::number(plan.notes.len() as u64),
                    &one.hash.map(|hash| hash.short()).unwrap_or_default(),
                ]);
            }
            Planned::Refused(Refusal { dataset, target, .. }) => {
                table.row(&[dataset, &target.as_ref().map(ToString::to_string).unwrap_or_default(), &"refused"]);
            }
        }
    }
    table.render()
}

/// The verdict on plans alone.
pub(crate) fn summary(totals: &PlanTotals) -> String {
    verdict(totals, Vec::new())
}

/// The first line. `outdated` counts the published tables that lack the policy's rules.
fn verdict(totals: &PlanTotals, outdated: Vec<String>) -> String {
    let mut clauses = Vec::new();
    if totals.ready > 0 {
        let tables = output::counted(totals.ready.into(), "table");
        let rows = skein_model::shown::rows_but(totals.rows, totals.uncounted);
        clauses.push(format!("{tables} to migrate ({rows}, {})", output::bytes(totals.bytes)));
    } else if outdated.is_empty() {
        clauses.push("nothing new to migrate".to_owned());
    }
    clauses.extend(outdated);
    for (count, fate) in
        [(totals.refused, "refused"), (totals.settled, "already published"), (totals.unchanged, "unchanged")]
    {
        if count > 0 {
            clauses.push(format!("{} {fate}", output::number(count.into())));
        }
    }
    clauses.join(", ") + "."
}

/// One table's diff and notes. Verbose output adds its locations and its script.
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
    let mut text = output::diff::group(&DiffGroup::of_plan(plan, one.diff.as_ref()), PlanDiff::UNCHANGED) + "\n";
    let mut line = |key: &str, value: &str| text += &output::field(key, 10, value);
    for note in &PlanDiff::further_notes(plan, output::is_verbose()) {
        line("note", note);
    }
    if !one.downstream.is_empty() {
        line("downstream", &output::some_of(&one.downstream));
    }
    // The node may have hidden parts of the plan that its hash covers.
    line("plan", &one.hash.unwrap_or_else(|| plan.hash()).to_string());
    if !output::is_verbose() {
        return text;
    }
    line("strategy", &format!("{}: {}", plan.strategy.kind.as_str(), plan.strategy.reason));
    line("source", &plan.source.location);
    line("target", &plan.target.location);
    line("undo", &plan.undo);
    format!("{text}\n{}", output::sql(&plan.script))
}

/// The table's plan, unless it is refused.
pub(crate) fn ready(one: &PlannedDataset) -> Option<&Plan> {
    match &one.planned {
        Planned::Ready(plan) => Some(plan),
        Planned::Refused(_) => None,
    }
}

/// Each refused table with the first of its problems.
pub(crate) fn refusals(planned: &[PlannedDataset]) -> impl Iterator<Item = (&TableName, &Problem)> {
    planned.iter().filter_map(|one| match &one.planned {
        Planned::Ready(_) => None,
        Planned::Refused(refusal) => Some((&refusal.dataset, refusal.problems.first()?)),
    })
}

/// The readiness items of a cut-over, the most pressing first. Items that are met need `--verbose`.
pub(crate) fn readiness_table(items: &[ReadinessItem]) -> String {
    readiness_within(READINESS_LINES, items)
}

/// The same within `lines`.
pub(crate) fn readiness_within<'a>(lines: usize, items: impl IntoIterator<Item = &'a ReadinessItem>) -> String {
    let mut shown =
        Vec::from_iter(items.into_iter().filter(|item| item.state != ReadinessState::Met || output::is_verbose()));
    shown.sort_by_key(|item| (item.state == ReadinessState::Met, !item.is_required, Reverse(item.state)));
    let mut table = Table::new(&["READY TO CUT OVER?", "STATE", "~WHAT TO DO"]);
    for item in &shown {
        let name = if item.is_required { format!("{} (required)", item.name) } else { item.name.clone() };
        table.row(&[&name, &item.state, &item.cure]);
    }
    let scripts = Vec::from_iter(shown.iter().flat_map(|item| &item.statements));
    let scripts = if output::is_verbose() || scripts.is_empty() {
        scripts.iter().map(|script| format!("\n{script}\n")).collect()
    } else {
        format!("--verbose prints the statements that recreate {}.\n", output::counted(scripts.len() as u64, "view"))
    };
    table.limited(lines.saturating_sub(scripts.lines().count()), "items") + &scripts
}
