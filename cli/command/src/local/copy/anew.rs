//! Rolls back tables that an earlier `copy` published, so that this one copies them from the beginning. A published table may be
//! the only copy that is left, so `--anew` first proves the new copy in a trial.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use anyhow::{Context, Result, bail};
use serde_json::Value;
use skein_ledger::Phase;
use skein_ledger::migration::created_local_folder;
use skein_ledger::migration::history::{HistoryEvent, RequestOutcome};
use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_policy::Policy;
use skein_protocol::api::{Action, MigrationRow, PlanDecision, Report};

use crate::client::Client;
use crate::commands::migrations::decide;
use crate::commands::migrations::outcome::await_ends;
use crate::commands::wait;
use crate::local::advice::within_copy;
use crate::local::merge::sources_of;
use crate::local::node::OwnNode;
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

/// The published tables whose new copy has failed its trial.
#[derive(Default)]
pub(super) struct KeptTables {
    pub(super) tables: Vec<(MigrationRow, Problem)>,
    pub(super) sources: BTreeSet<TableName>,
    /// Whether the policy selects further sources.
    pub(super) has_others: bool,
}

/// Copies the selected tables into a scratch target, and returns those of the published `rows` whose new copy is not proved there.
/// Refuses if new rules lack a mask, because the table would be empty while a person decides.
pub(super) fn try_copy(
    client: &Client,
    ledger: &LedgerFolder,
    rows: &[MigrationRow],
    connections: &Value,
    policy: &Policy,
    settings: &Settings,
) -> Result<KeptTables> {
    let mut published = Vec::new();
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
        published.push((row, sources));
    }

    let folder = trial_folder(ledger);
    note!("trial copy before the rollback, in {}", folder.display());
    let node = OwnNode::with_empty_target(&folder, connections, &ledger.trial_arguments(connections)?)?;
    let trial = &node.client;
    trial.apply(&serde_json::to_string(policy)?, "skein copy")?;
    wait::until(trial, COPY_POLICY, wait::at_rest)?;
    repeat_approvals(trial, ledger, rows, &RecordedSettings::read(client, ledger)?, settings)?;
    wait::until(trial, COPY_POLICY, wait::at_rest)?;

    let copies = trial.all_migrations(&[])?;
    let mut copy_of = BTreeMap::new();
    for copy in &copies {
        copy_of.extend(sources_of(trial, copy)?.into_iter().map(|source| (source, copy)));
    }
    let mut kept = KeptTables::default();
    for (row, sources) in published {
        let stopped =
            sources.iter().filter_map(|source| copy_of.get(source)).find(|copy| copy.phase != Phase::Committed);
        let problem = if let Some(copy) = stopped {
            trial.migration(copy.id)?.problem.with_context(|| {
                format!("nothing was rolled back, because the trial of {} ended in phase {}", copy.dataset, copy.phase)
            })?
        } else if let Some(missing) = sources.iter().find(|source| !copy_of.contains_key(*source)) {
            let next = "restore it, or select the other tables with --include. To publish a merge without that source, \
                        give it another name and a new --state folder";
            Problem::new(Code::NotFound, "the new copy", format!("the source of {missing} is gone or refused"), next)
        } else {
            continue;
        };
        kept.tables.push((row.clone(), problem));
        kept.sources.extend(sources);
    }
    kept.has_others = copy_of.keys().any(|source| !kept.sources.contains(source));
    node.stop().map(|()| kept)
}

/// Approves the `trial` of each protected table that is published with the same rules: a person has approved those before.
fn repeat_approvals(
    trial: &Client,
    ledger: &LedgerFolder,
    published: &[MigrationRow],
    recorded: &RecordedSettings,
    settings: &Settings,
) -> Result<()> {
    let mut approvals = Vec::new();
    for copy in trial.all_migrations(&[])?.iter().filter(|copy| !copy.awaited_teams.is_empty()) {
        let (Some(question), Some(plan)) = (&copy.question, copy.plan) else { continue };
        let sources = sources_of(trial, copy)?;
        let Some(row) = published.iter().find(|row| sources.contains(&row.dataset)) else { continue };
        if recorded.has_other_rules(row, settings) {
            let folder = ledger.path.display().to_string();
            bail!(NeedsConsent {
                question: format!("{}: {question}. Pass the --policy with its masks to keep them.", row.dataset),
                rollback: ["rollback".to_owned(), row.id.to_string(), "--ledger".to_owned(), folder],
            });
        }
        approvals.push(PlanDecision { migration: copy.id, plan });
    }
    // A trial whose approval is refused stays unproved, so its table is kept.
    decide::send(trial, true, &approvals, "skein copy").map(drop)
}

/// The ledger's folder is private and locked. Unlike a temporary folder, it is usually on the target's disk.
fn trial_folder(ledger: &LedgerFolder) -> PathBuf {
    ledger.path.join("trial")
}

pub(super) fn remove_trial(ledger: &LedgerFolder) -> Result<()> {
    let folder = trial_folder(ledger);
    if folder.exists() {
        std::fs::remove_dir_all(&folder).with_context(|| format!("{} cannot be removed", folder.display()))?;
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
