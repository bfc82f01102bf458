//! Rolls back tables that an earlier `copy` published, so that this one copies them from the beginning.

use std::collections::BTreeSet;

use anyhow::{Result, bail};
use serde_json::Value;
use skein_decisions::losses::{self, LossVerdict};
use skein_ledger::Phase;
use skein_ledger::migration::created_local_folder;
use skein_ledger::migration::history::{HistoryEvent, RequestOutcome};
use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_policy::Policy;
use skein_protocol::api::{Action, DiffLine, MigrationRow, Report};

use crate::client::Client;
use crate::commands::migrations::outcome::await_ends;
use crate::commands::plan;
use crate::local::advice::within_copy;
use crate::local::merge::sources_of;
use crate::local::node::plan_afresh;
use crate::local::state::{LedgerFolder, RecordedSettings, Settings};
use crate::local::tables::{act, reason_of};
use crate::output::{self, note};

/// The refusal to roll a table back before a person has answered a question about its new copy.
#[derive(Debug, thiserror::Error)]
#[error("nothing was rolled back, because the new copy needs your consent\n{question}")]
pub(super) struct NeedsConsent {
    question: String,
    /// The arguments of a rollback, after which the new copy can be approved.
    rollback: Option<[String; 4]>,
}

impl NeedsConsent {
    pub(super) fn suggest(&self) {
        if let Some(arguments) = &self.rollback {
            let purpose = "to lift the masks, roll the table back, repeat this command, and approve its plan";
            output::next(purpose, &arguments.each_ref().map(String::as_str));
        }
    }
}

/// Refuses unless each table can be planned from its sources: a published table may be the only copy that is left. The losses that
/// a plan shows must be accepted too, and new rules must keep the masks, or the table would be empty while a person
/// decides.
pub(super) fn check_plans(
    client: &Client,
    ledger: &LedgerFolder,
    rows: &[MigrationRow],
    connections: &Value,
    policy: &Policy,
    settings: &Settings,
) -> Result<()> {
    let mut missing = BTreeSet::new();
    for row in rows {
        let (selected, others): (Vec<_>, Vec<_>) =
            sources_of(client, row)?.into_iter().partition(|source| policy.spec.source.selects(source));
        if !others.is_empty() {
            bail!(
                "nothing was rolled back, because {} also has the rows of {}, which this command does not select\n\
                 next: select all of its sources, or publish a table of another name with a new --state folder",
                row.target,
                output::some_of(others)
            );
        }
        missing.extend(selected.iter().map(TableName::to_string));
    }
    let planned = plan_afresh(connections, policy, &[], &ledger.trial_arguments(connections)?)?;
    let mut questions = Vec::new();
    for plan in planned.iter().filter_map(plan::ready) {
        let mut is_published = false;
        for source in plan.sources() {
            is_published |= missing.remove(&source.dataset.to_string());
        }
        if is_published && let LossVerdict::Ask(problem) = losses::before_first_copy(plan, &policy.spec.accept) {
            questions.push((&plan.source.dataset, problem));
        }
    }
    if !missing.is_empty() {
        let problems = plan::refusals(&planned).filter(|(name, _)| missing.contains(&name.to_string()));
        bail!(
            "nothing was rolled back, because the source of {} is gone or refused\n{}next: mend that, or select the other tables with --include. \
             To publish a merge without that source, give it another name and a new --state folder",
            output::some_of(&missing),
            output::by_cause("refused", problems)
        );
    }
    if !questions.is_empty() {
        let questions = output::losses_of_copy(questions.iter().map(|(name, problem)| (*name, problem)));
        bail!(NeedsConsent { question: questions.trim_end().to_owned(), rollback: None });
    }
    // The rules that a table has already were approved, if they had to be.
    let recorded = RecordedSettings::read(client, ledger)?;
    for one in &planned {
        let mut lines = one.diff.iter().flat_map(|diff| &diff.lines);
        if let Some(question) = lines.find(|line| line.name == DiffLine::PROTECTED)
            && let Some(plan) = plan::ready(one)
            && let Some(row) = rows.iter().find(|row| plan.sources().iter().any(|table| table.dataset == row.dataset))
            && recorded.has_other_rules(row, settings)
        {
            let folder = ledger.path.display().to_string();
            bail!(NeedsConsent {
                question: format!("{}: {}. Pass the --policy with its masks to keep them.", row.dataset, question.text),
                rollback: Some(["rollback".to_owned(), row.id.to_string(), "--ledger".to_owned(), folder]),
            });
        }
    }
    Ok(())
}

/// The tables whose local folder was removed, with metadata and data.
pub(super) fn erased(client: &Client, rows: Vec<MigrationRow>) -> Result<Vec<MigrationRow>> {
    let mut erased = Vec::new();
    for row in rows.into_iter().filter(|row| row.phase == Phase::Committed) {
        // After a round or a verification, only the first copy's evidence names a metadata file.
        let report: Report = client.part_of(row.id, "report")?;
        let folder = report.table.as_ref().and_then(created_local_folder);
        if folder.is_some_and(|folder| matches!(folder.try_exists(), Ok(false))) {
            erased.push(row);
        }
    }
    Ok(erased)
}

/// The tables that a sync has not found in the catalog.
pub(super) fn gone(client: &Client, rows: Vec<MigrationRow>) -> Result<Vec<MigrationRow>> {
    let mut gone = Vec::new();
    for row in rows.into_iter().filter(|row| row.problem == Some(Code::TargetModified)) {
        let detail = client.migration(row.id)?;
        let dropped = ProblemKind::TableDropped { table: row.target.to_string() };
        if detail.problem.and_then(|problem| problem.kind()) == Some(dropped) {
            gone.push(row);
        }
    }
    Ok(gone)
}

pub(super) fn roll_back(client: &Client, rows: &[MigrationRow], why: &str) -> Result<()> {
    if rows.is_empty() {
        return Ok(());
    }
    note!("{why}: {}", output::some_of(rows.iter().map(|row| &row.target)));
    let mut answer = act(client, Action::Rollback, rows)?;
    loop {
        answer.pending = 0;
        await_ends(client, &mut answer, rows)?;
        if answer.pending == 0 {
            break;
        }
        note!("waiting for {}", output::counted(answer.pending.into(), "rollback"));
    }
    // The others are copied all the same, and these are checked as every published table is.
    let problems: Vec<Problem> = answer.refused.into_iter().map(|one| within_copy(one.problem, None)).collect();
    output::tell(&output::by_cause(
        "not rolled back",
        problems.iter().map(|one| (one.dataset.clone().unwrap_or_default(), one)),
    ));
    Ok(())
}

/// Those of these rolled-back tables that `copy` has rolled back itself, in order to copy them again. A person's rollback lasts until
/// a person ends it.
pub(super) fn rolled_back_by_copy(client: &Client, rows: Vec<MigrationRow>) -> Result<Vec<MigrationRow>> {
    if rows.is_empty() {
        return Ok(rows);
    }
    // A new version of the policy passes a rollback on to a new migration, without its history.
    let mut all = client.all_migrations(&[("superseded", "true".to_owned())])?;
    all.retain(|one| one.phase == Phase::RolledBack);
    all.sort_by_key(|one| std::cmp::Reverse(one.generation));
    let mut own = Vec::new();
    for row in rows {
        let sources = sources_of(client, &row)?;
        for copy in all.iter().filter(|one| sources.contains(&one.dataset)) {
            let last_request = client.migration(copy.id)?.history.iter().rev().find_map(|item| match item.event()? {
                // A rollback that is paused and resumed still belongs to the caller that began it.
                HistoryEvent::Requested { outcome: RequestOutcome::Paused | RequestOutcome::Resumed, .. } => None,
                HistoryEvent::Requested { outcome, reason } => Some((outcome, reason)),
                _ => None,
            });
            if let Some((outcome, reason)) = last_request {
                if outcome == RequestOutcome::RollbackBegan && reason == reason_of(&row) {
                    own.push(row);
                }
                break;
            }
        }
    }
    Ok(own)
}
