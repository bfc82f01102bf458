//! `show`: one migration.

use anyhow::Result;
use itertools::Itertools;
use skein_ledger::Phase;
use skein_ledger::migration::HistoryItem;
use skein_model::problem::Code;
use skein_model::shown;
use skein_planner::difference::PlanDifference;
use skein_protocol::api::{
    ApprovalRow, BatchRow, Condition, MigrationDetail, MigrationRow, PlanDiff, PlannedDataset, StoryItem, Verb,
};
use skein_protocol::readiness::ReadinessItem;
use skein_protocol::stage::TableStage;

use crate::client::{Client, Names};
use crate::commands::plan::whole;
use crate::next_step;
use crate::output::{self, Table, Tone, warnings};

/// Batches that are shown one by one to people.
const SHOWN_BATCHES: usize = 20;
/// The lines that the open gates of a cut-over may take.
const READINESS_LINES: usize = 12;
/// The width of the keys.
const KEYS: usize = 12;

pub(crate) fn run(client: &Client, migration: &str, plan: bool, script: bool) -> Result<()> {
    if script {
        let script = client.get_text(&format!("/v1/migrations/{migration}/script"), &[])?;
        output::print(&output::sql(&script))?;
        return Ok(());
    }
    if plan {
        let planned: PlannedDataset = client.part_of(migration, "plan")?;
        if !output::document(&planned)? {
            output::print(&whole(&planned))?;
            let detail = client.migration(migration)?;
            if let Some(hash) = planned.hash.filter(|_| detail.offers(Verb::Approve)) {
                output::print(&for_approver(client, &detail.row)?)?;
                output::next("approve exactly this plan", &["approve", migration, "--plan", &hash.short()]);
            }
        }
        return Ok(());
    }
    let detail = client.migration(migration)?;
    if !output::document(&detail)? {
        print_verdict(&detail.row)?;
        output::print(&warnings::of_row(&detail.row))?;
        output::print(&text(&detail))?;
        if detail.row.stage.is_some_and(|stage| (TableStage::Copied..TableStage::HandedOver).contains(&stage)) {
            let mut items: Vec<ReadinessItem> = client.part_of(detail.row.id, "readiness")?;
            items.retain(|item| item.is_required || output::is_verbose());
            let readiness = crate::commands::plan::readiness_table(&items);
            let lines = readiness.split_inclusive('\n').map(str::to_owned);
            output::print(&output::section(&output::limited(READINESS_LINES, "lines", lines)))?;
        }
        if output::is_verbose() {
            output::print(&format!("\n{}", details(&detail, &Names::get(client))))?;
        }
        next_step::print(detail.next.as_ref(), Some(&detail.row.policy.0));
    }
    Ok(())
}

/// A plan alone does not show a rule that was removed, such as a mask.
fn for_approver(client: &Client, row: &MigrationRow) -> Result<String> {
    let mut text = warnings::of_row(row);
    let waiting: Option<ApprovalRow> = client.part_of(row.id, "approval")?;
    let Some(waiting) = waiting else { return Ok(text) };
    let since = output::diff::grouped(waiting.changes_since_approval(), PlanDiff::AS_APPROVED);
    if !since.is_empty() {
        text += &format!("\nSince the last approval:\n{since}");
    } else if waiting.approved_before.is_some() {
        text += "\nAn earlier plan was approved. --diff shows what has changed since.\n";
    }
    if waiting.approved_before.is_some() {
        let PlanDifference { partitions, .. } = client.part_of(row.id, "difference")?;
        for (change, names) in output::by_key(partitions.each()) {
            text += &output::field(change, 10, &output::some_of(names));
        }
    }
    if waiting.version.is_some() {
        let versions = super::approvals::pending_versions(client, Some(&row.policy.0), None)?;
        text.extend(versions.iter().map(super::approvals::of_version));
    }
    text.extend(row.question.iter().map(|question| output::field("question", 10, question)));
    Ok(text)
}

fn print_verdict(row: &MigrationRow) -> Result<()> {
    let mut state = vec![row.state()];
    state.extend(row.old_rules.clone());
    output::verdict(Tone::of_table(row), &format!("{}: {}", row.dataset, state.join(", ")))
}

/// The problem of a table, and the facts that its owner needs.
fn text(detail: &MigrationDetail) -> String {
    let row = &detail.row;
    let mut text = output::fitted(&format!("{}\n", output::one_line(&detail.standing)));
    let mut line = |key: &str, value: &str| text += &output::field(key, KEYS, value);
    let is_warned_of = row.missing_rows().is_some() && row.problem == Some(Code::LateWrite) && !output::is_verbose();
    if !is_warned_of && let Some(problem) = detail.problem.as_ref().or_else(|| row.follow.as_ref()?.problem.as_ref()) {
        let problem = next_step::with_fix(problem, detail.next.as_ref());
        line("problem", &format!("{}: {}", problem.code, problem.what));
        line("  why", &problem.why);
        line("  to do", &problem.next);
    }
    line("target", &row.present_name().to_string());
    line("policy", &row.policy.0);
    detail.rejection.iter().for_each(|rejection| line("rejected", rejection));
    detail.window.iter().for_each(|window| line("window", window));
    row.rows_text().iter().for_each(|rows| line("rows", rows));
    detail.engine.iter().for_each(|engine| line("engine", engine));
    if row.condition == Condition::Working && row.batches_done < row.batches {
        line("batches", &format!("{} of {}", row.batches_done, row.batches));
    }
    row.question.iter().for_each(|question| line("question", question));
    if let Some(follow) = &row.follow {
        line("status", &follow.summary);
        if let Some(verified) = &follow.verified {
            line("verified", &format!("{}: {}", output::time(verified.at_millis), verified.summary));
        }
        follow.task.iter().for_each(|task| line("task", task));
        follow.task_problem.iter().for_each(|problem| line("not done", &problem.brief()));
        follow.cutover.iter().for_each(|(number, step)| line("cut-over", &format!("{number}: {}", step.name())));
        if let Some(handover) = follow.handover.as_ref().filter(|handover| handover.retired_at.is_none()) {
            line("probation", &format!("until {}", output::time(handover.probation_until)));
        }
    }
    // Scripts find the table's metadata file by this key.
    if let Some(location) = &detail.metadata_location {
        line("visible", location);
    }
    if let Some(until) = detail.empty_until {
        line("readers", &shown::empty_until(until));
    }
    text
}

/// The node, batches and history of a table, for operators.
fn details(detail: &MigrationDetail, names: &Names) -> String {
    let row = &detail.row;
    let mut text = String::new();
    let mut line = |key: &str, value: &str| text += &output::field(key, KEYS, value);
    line("id", &row.id.to_string());
    line("generation", &row.generation.to_string());
    let from = row.from.map(|from| format!(" (from {})", from.label())).unwrap_or_default();
    line("phase", &format!("{}{from}, since {}", output::phase_of(row), output::time(row.changed_at)));
    line("node", &names.label(detail.owner));
    if let Some(plan) = &row.plan {
        line("plan", &format!("{} ({})", plan.short(), row.strategy.as_deref().unwrap_or_default()));
    }
    if let Some((plan, actor, at)) = &detail.approved {
        line("approved", &format!("{} by {actor}, {}", plan.short(), output::time(*at)));
    }
    // While a round needs a person, the row has the counts of that round.
    let is_round = row.phase != Phase::Committed && row.follow.as_ref().is_some_and(|follow| follow.step.is_some());
    let copied = format!("{} read, {} written", output::counted(row.rows_in, "row"), output::number(row.rows_out));
    line(if is_round { "this round" } else { "first copy" }, &copied);
    if let Some(follow) = &row.follow {
        let open = follow.step.map(|step| format!("; one is {}", step.label())).unwrap_or_default();
        line("rounds", &format!("{}{open}", output::number(follow.rounds)));
        follow.scanned_at.iter().for_each(|at| line("listed", &format!("all partitions at {}", output::time(*at))));
    }
    let columns = [
        "BATCH",
        "STATE",
        "?NODE",
        "???BEGAN",
        "?>TOOK",
        ">FAILURES",
        ">READ",
        "??>REMOVED",
        ">WRITTEN",
        "??>SIZE",
        "PROBLEM",
    ];
    let mut batches = Table::new(&columns);
    for batch in detail.batches.iter().take(SHOWN_BATCHES) {
        batches.row(&[
            &batch.id,
            &batch.state,
            &batch.node.map(|node| names.label(node)).unwrap_or_default(),
            &batch.started_at.map(output::time).unwrap_or_default(),
            &took(batch).unwrap_or_default(),
            &batch.failures,
            &output::number(batch.rows_in),
            &output::number(batch.rows_removed),
            &output::number(batch.rows_out),
            &output::bytes(batch.bytes_out),
            &batch.problem.as_ref().map(|problem| problem.code.as_str()).unwrap_or_default(),
        ]);
    }
    let parts = [text, batches.render(), history(&detail.history)];
    parts.into_iter().filter(|part| !part.is_empty()).join("\n")
}

/// How long a batch took that is done.
fn took(batch: &BatchRow) -> Option<String> {
    let (from, to) = batch.started_at.zip(batch.ended_at).filter(|_| batch.state == "done")?;
    Some(shown::took(to.saturating_sub(from)))
}

/// What happened to a migration, a line each.
fn history(items: &[HistoryItem]) -> String {
    let mut history = Table::new(&["TIME", "WHO", "~WHAT"]);
    for StoryItem { at_millis, actor, what } in StoryItem::all(items) {
        history.row(&[&output::time(at_millis), &actor, &what]);
    }
    history.render()
}
