//! Rolls back tables that an earlier `copy` published, so that this one copies them from the beginning.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;

use anyhow::{Result, bail};
use serde_json::Value;
use skein_decisions::losses::{self, LossVerdict};
use skein_ledger::Phase;
use skein_ledger::migration::created_local_folder;
use skein_ledger::migration::history::{HistoryEvent, RequestOutcome};
use skein_model::ids::TableName;
use skein_model::omission::OmissionKind;
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_policy::Policy;
use skein_protocol::api::{Action, DiffLine, MigrationRow, Report};

use crate::client::Client;
use crate::commands::migrations::outcome::await_ends;
use crate::commands::{plan, wait};
use crate::local::advice::within_copy;
use crate::local::merge::sources_of;
use crate::local::node::{OwnNode, plan_afresh, scratch};
use crate::local::rules::COPY_POLICY;
use crate::local::state::{LedgerFolder, RecordedSettings, Settings};
use crate::local::tables::{act, reason_of};
use crate::output::{self, note};

/// The refusal to roll a table back before a person has answered a question about its new copy.
#[derive(Debug, thiserror::Error)]
#[error("nothing was rolled back, because the new copy needs your consent\n{question}")]
pub(super) struct NeedsConsent {
    question: String,
    /// The arguments of a rollback, after which the new copy can be approved.
    rollback: [String; 4],
}

impl NeedsConsent {
    pub(super) fn suggest(&self) {
        let purpose = "to lift the masks, roll the table back, repeat this command, and approve its plan";
        output::next(purpose, &self.rollback.each_ref().map(String::as_str));
    }
}

/// The published tables whose new copy would not run.
#[derive(Default)]
pub(super) struct KeptTables {
    pub(super) tables: Vec<(MigrationRow, Problem)>,
    pub(super) sources: BTreeSet<TableName>,
    /// Whether the policy selects further sources.
    pub(super) has_others: bool,
}

/// Finds the tables that must not be rolled back, because their plans are refused or show a loss that is not accepted: a published
/// table may be the only copy that is left. Refuses if new rules lack a mask, or the table would be empty while a person decides.
pub(super) fn check_plans(
    client: &Client,
    ledger: &LedgerFolder,
    rows: &[MigrationRow],
    connections: &Value,
    policy: &Policy,
    settings: &Settings,
) -> Result<KeptTables> {
    let arguments = ledger.trial_arguments(connections)?;
    let planned = plan_afresh(connections, policy, &[], &arguments)?;
    let mut problems: BTreeMap<TableName, Problem> =
        plan::refusals(&planned).map(|(name, problem)| (name.clone(), problem.clone())).collect();
    let mut found: BTreeSet<TableName> = problems.keys().cloned().collect();
    let mut has_staging = false;
    for plan in planned.iter().filter_map(plan::ready) {
        let sources = plan.sources().iter().map(|source| source.dataset.clone());
        found.extend(sources.clone());
        if let LossVerdict::Ask(problem) | LossVerdict::Refuse(problem) =
            losses::before_first_copy(plan, &policy.spec.accept)
        {
            problems.extend(sources.map(|source| (source, problem.clone())));
        }
        has_staging |= plan.omissions.entries().iter().any(|one| one.kind == OmissionKind::UncommittedFiles);
    }
    if has_staging {
        problems.extend(being_written(connections, policy, &arguments)?);
    }
    let mut kept = KeptTables::default();
    for row in rows {
        let (sources, others): (Vec<_>, Vec<_>) =
            sources_of(client, row)?.into_iter().partition(|source| policy.spec.source.selects(source));
        if !others.is_empty() {
            bail!(
                "nothing was rolled back, because {} also has the rows of {}, which this command does not select\n\
                 next: select all of its sources, or publish a table of another name with a new --state folder",
                row.target,
                output::some_of(others)
            );
        }
        let problem = if let Some(problem) = sources.iter().find_map(|source| problems.get(source)) {
            problem.clone()
        } else if let Some(missing) = sources.iter().find(|source| !found.contains(*source)) {
            let next = "restore it, or select the other tables with --include. To publish a merge without that source, \
                        give it another name and a new --state folder";
            Problem::new(Code::NotFound, "the new copy", format!("the source of {missing} is gone or refused"), next)
        } else {
            continue;
        };
        kept.tables.push((row.clone(), problem));
        kept.sources.extend(sources);
    }
    kept.has_others = !found.is_subset(&kept.sources);
    // The rules that a table has already were approved, if they had to be.
    let recorded = RecordedSettings::read(client, ledger)?;
    for one in &planned {
        let mut lines = one.diff.iter().flat_map(|diff| &diff.lines);
        if let Some(question) = lines.find(|line| line.name == DiffLine::PROTECTED)
            && let Some(plan) = plan::ready(one)
            && let Some(row) = rows.iter().find(|row| plan.sources().iter().any(|table| table.dataset == row.dataset))
            && !kept.sources.contains(&row.dataset)
            && recorded.has_other_rules(row, settings)
        {
            let folder = ledger.path.display().to_string();
            bail!(NeedsConsent {
                question: format!("{}: {}. Pass the --policy with its masks to keep them.", row.dataset, question.text),
                rollback: ["rollback".to_owned(), row.id.to_string(), "--ledger".to_owned(), folder],
            });
        }
    }
    Ok(kept)
}

/// The sources that a job is writing. Only the plan of an applied policy tells a running job's staging folder from an abandoned
/// one. The policy requires an approval here, so no row is copied.
fn being_written(connections: &Value, policy: &Policy, arguments: &[OsString]) -> Result<BTreeMap<TableName, Problem>> {
    let mut document = serde_json::to_value(policy)?;
    document["spec"]["approval"]["required"] = Value::Bool(true);
    let folder = scratch()?;
    let node = OwnNode::with_empty_target(folder.path(), connections, arguments)?;
    node.client.apply(&document.to_string(), "skein copy")?;
    wait::until(&node.client, COPY_POLICY, wait::at_rest)?;
    let mut problems = BTreeMap::new();
    for row in node.client.all_migrations(&[])? {
        if row.problem == Some(Code::SourceChanged)
            && let Some(problem) = node.client.migration(row.id)?.problem
        {
            problems.extend(sources_of(&node.client, &row)?.into_iter().map(|source| (source, problem.clone())));
        }
    }
    node.stop().map(|()| problems)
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
