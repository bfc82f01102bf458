//! `show`: one migration.

use anyhow::Result;
use skein_ledger::Phase;
use skein_ledger::migration::HistoryItem;
use skein_model::problem::Code;
use skein_model::shown;
use skein_protocol::api::{Action, BatchRow, MigrationDetail, PlannedDataset};
use skein_protocol::stage::TableStage;

use crate::client::Client;
use crate::client::names::Names;
use crate::commands::plan::whole;
use crate::commands::warnings;
use crate::exit::Exit;
use crate::output::Format;
use crate::output::{self, Table};

/// Batches that are shown one by one to people.
const SHOWN_BATCHES: usize = 20;

pub(crate) fn run(client: &Client, migration: &str, plan: bool, script: bool, format: Format) -> Result<Exit> {
    if script {
        let script = client.get_text(&format!("/v1/migrations/{migration}/script"), &[])?;
        output::print(&output::sql(&script))?;
        return Ok(Exit::Success);
    }
    if plan {
        let planned: PlannedDataset = client.get(&format!("/v1/migrations/{migration}/plan"), &[])?;
        if !output::document(format, &planned)? {
            output::print(&whole(&planned))?;
            let detail: MigrationDetail = client.get(&format!("/v1/migrations/{migration}"), &[])?;
            if let Some(hash) = planned.hash.filter(|_| detail.row.phase == Phase::Approval) {
                output::next("approve exactly this plan", &["approve", migration, "--plan", &hash.short()]);
            }
        }
        return Ok(Exit::Success);
    }
    let detail: MigrationDetail = client.get(&format!("/v1/migrations/{migration}"), &[])?;
    if !output::document(format, &detail)? {
        output::print(&warnings::of_row(&detail.row))?;
        output::print(&text(&detail, &Names::get(client)))?;
        if detail.row.stage.is_some_and(|stage| (TableStage::Copied..TableStage::HandedOver).contains(&stage)) {
            let items: Vec<_> = client.get(&format!("/v1/migrations/{}/readiness", detail.row.id), &[])?;
            output::print(&format!("\n{}", super::lifecycle::cutover::readiness(&items)))?;
        }
        suggest(&detail, migration);
    }
    Ok(Exit::Success)
}

/// What its phase asks for; `name` is how the caller named it.
fn suggest(detail: &MigrationDetail, name: &str) {
    let row = &detail.row;
    match (row.phase, row.plan) {
        _ if row.missing_rows().is_some() && row.problem == Some(Code::LateWrite) => {
            output::next("copy the missing rows", &["sync", name, "--late"]);
        }
        (Phase::Approval, Some(plan)) => {
            output::next("read its plan", &["show", name, "--plan"]);
            output::next("approve exactly that plan", &["approve", name, "--plan", &plan.short()]);
        }
        (Phase::Paused, _) if row.problem == Some(Code::ByRequest) && detail.allowed.contains(&Action::Resume) => {
            output::next("let it go on", &["resume", name]);
        }
        (Phase::Paused, _) if row.problem == Some(Code::Anomaly) => {
            output::next("see the findings", &["anomalies", name])
        }
        (Phase::Paused | Phase::Quarantined, _) => {
            if detail.difference.is_some() {
                output::next("see what differs", &["report", name]);
            }
            if detail.allowed.contains(&Action::Retry) {
                output::next("once the cause is gone, begin anew", &["retry", name]);
            }
        }
        (Phase::Committed, _) if row.follow.as_ref().is_some_and(|follow| follow.rounds > 0) => {
            output::next("see its rounds, with their evidence", &["rounds", name]);
        }
        (Phase::Committed, _) => output::next("see the evidence, and how to read the table", &["report", name]),
        (phase, _) if phase.is_active() => output::next("follow its policy", &["wait", &row.policy.0]),
        _ => {}
    }
}

/// A migration for people.
fn text(detail: &MigrationDetail, names: &Names) -> String {
    let row = &detail.row;
    let mut text = output::fitted(&format!("{} -> {}\n", output::bold(&row.dataset.to_string()), row.present_name()));
    let mut line = |key: &str, value: &str| text.push_str(&output::field(key, 10, value));
    line("id", &row.id.to_string());
    line("policy", &format!("{}, generation {}", row.policy, row.generation));
    let from = row.from.map(|from| format!(" (from {from})")).unwrap_or_default();
    let phase = output::phase_of(row);
    line("phase", &format!("{phase}{from}, since {}", output::time(row.changed_at)));
    row.stage.iter().for_each(|stage| line("stage", &stage.name()));
    if let Some(waits_for) = &detail.waits_for {
        line("waits for", waits_for);
    }
    line("run", &format!("{}, epoch {}, node {}", row.run, detail.epoch, names.label(detail.owner)));
    if let Some(plan) = &row.plan {
        let strategy = row.strategy.as_deref().unwrap_or_default();
        line("plan", &format!("{} ({strategy})", plan.short()));
    }
    if let Some(engine) = &detail.engine {
        line("engine", engine);
    }
    if let Some((plan, actor, at)) = &detail.approved {
        line("approved", &format!("{} by {actor}, {}", plan.short(), output::time(*at)));
    }
    line("batches", &format!("{} of {}", row.batches_done, row.batches));
    line("rows", &format!("{} read, {} written", output::number(row.rows_in), output::number(row.rows_out)));
    if let Some(follow) = &row.follow {
        let scanned = follow.scanned_at.map(|at| format!("; all partitions listed at {}", output::time(at)));
        line("lag", &format!("{}{}", follow.summary, scanned.unwrap_or_default()));
        let open = follow.step.map(|step| format!("; one is in {step}")).unwrap_or_default();
        line(
            "rounds",
            &format!("{}{open}; the table has {} rows", output::number(follow.rounds), output::number(follow.rows)),
        );
        follow.question.iter().for_each(|question| line("question", question));
        if let Some(verified) = &follow.verified {
            line("verified", &format!("{}: {}", output::time(verified.at_millis), verified.summary));
        }
        follow.task.iter().for_each(|task| line("task", task));
        follow.task_problem.iter().for_each(|problem| line("not done", &format!("{}: {}", problem.what, problem.why)));
        follow.cutover.iter().for_each(|(number, step)| line("cut-over", &format!("{number}: {}", step.name())));
        if let Some(handover) = follow.handover.as_ref().filter(|handover| handover.retired_at.is_none()) {
            line("probation", &format!("until {}", output::time(handover.probation_until)));
        }
    }
    if let Some(location) = &detail.metadata_location {
        line("visible", location);
    }
    if let Some(until) = detail.empty_until {
        line("readers", &shown::empty_until(until));
    }
    if let Some(problem) = detail.problem.as_ref().or_else(|| row.follow.as_ref()?.problem.as_ref()) {
        line("problem", &format!("{}: {}", problem.code, problem.what));
        line("  why", &problem.why);
        line("  to do", &problem.next);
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
        batches.row(vec![
            batch.id.clone().into(),
            batch.state.clone().into(),
            batch.node.map(|node| names.label(node)).unwrap_or_default().into(),
            batch.started_at.map(output::time).unwrap_or_default().into(),
            took(batch).unwrap_or_default().into(),
            batch.failures.to_string().into(),
            output::number(batch.rows_in).into(),
            output::number(batch.rows_removed).into(),
            output::number(batch.rows_out).into(),
            output::bytes(batch.bytes_out).into(),
            batch.problem.as_ref().map(|problem| problem.code.to_string()).unwrap_or_default().into(),
        ]);
    }
    let parts = [text, batches.render(), history(&detail.history)];
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("\n")
}

/// How long a batch took that is done.
fn took(batch: &BatchRow) -> Option<String> {
    let (from, to) = batch.started_at.zip(batch.ended_at).filter(|_| batch.state == "done")?;
    Some(shown::took(to.saturating_sub(from)))
}

/// What happened to a migration, a line each.
pub(crate) fn history(items: &[HistoryItem]) -> String {
    let mut history = Table::new(&["TIME", "?RUN", "PHASE", "WHO", "~WHAT"]);
    for item in items {
        history.row(vec![
            output::time(item.at_millis).into(),
            item.run.to_string().into(),
            item.phase.as_str().into(),
            item.actor.clone().into(),
            item.what.clone().into(),
        ]);
    }
    history.render()
}
