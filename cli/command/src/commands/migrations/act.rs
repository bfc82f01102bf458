//! `pause`, `resume`, `cancel`, `retry`, `rollback`.

use std::io::IsTerminal;

use anyhow::Result;
use skein_ledger::Phase;
use skein_model::ids::MigrationId;
use skein_model::shown;
use skein_protocol::api::{
    Action, ActionAnswer, ActionRequest, BulkAction, Filter, MigrationRow, Preview, PreviewRequest, RefusedAction,
};

use super::outcome::await_ends;
use super::selection::{Selection, SkippedTable, WithSkipped, filter_of, is_published};
use crate::args::ActionArgs;
use crate::client::{Client, ITEMS_PER_REQUEST};
use crate::exit::Exit;
use crate::input::require_consent;
use crate::next_step;
use crate::output::{self, note, warnings};

pub(crate) fn run(client: &Client, action: Action, arguments: &ActionArgs) -> Result<Exit> {
    carry_out(client, action, &chosen(client, action, arguments)?, arguments)
}

/// The migrations that an action is about; at least one.
pub(super) fn chosen(client: &Client, action: Action, arguments: &ActionArgs) -> Result<Selection> {
    let selection = match (&arguments.phase, filter_of(&arguments.choice)) {
        (None, Some(filter)) => {
            let phases = allowed_phases(client, action, &filter)?;
            Selection::read(client, &arguments.choice, |row| why_skipped(action, &phases, row))?
        }
        (phases, _) => Selection::read_in_phases(client, &arguments.choice, phases.clone(), |_| None)?,
    };
    let verb = BulkAction::from(action).as_str();
    selection.announced(&format!("no migration is chosen: none of these is in a phase that allows {verb}"))
}

/// `phases` are those in which a first copy allows the action. A published table has rules of its own.
fn why_skipped(action: Action, phases: &[Phase], row: &MigrationRow) -> Option<String> {
    let running = row.follow.as_ref().filter(|follow| row.phase == Phase::Committed && follow.handover.is_none());
    let by_name = |why: &str| Some(format!("{why}; give its name to the command if you mean it"));
    match action {
        _ if phases.contains(&row.phase) => None,
        Action::Rollback if is_published(row) => None,
        Action::Rollback if !row.phase.is_end() && row.phase != Phase::RollingBack => {
            Some(format!("it is not published yet (phase {}); `skein cancel` keeps it from being published", row.phase))
        }
        Action::Pause if running.is_some_and(|follow| follow.is_followed) => None,
        Action::Pause if running.is_some_and(|follow| follow.step.is_some()) => {
            by_name("it is published, and a round is open")
        }
        Action::Resume if running.is_some_and(|follow| follow.held > 0) => {
            by_name("a resume would copy the partitions again that were rolled back")
        }
        Action::Cancel if running.is_some_and(|follow| follow.task.is_some()) => {
            by_name("it is published, and only its task could be cancelled")
        }
        _ => Some(format!("it is in phase {}, which does not allow {}", row.phase, BulkAction::from(action).as_str())),
    }
}

pub(super) fn carry_out(
    client: &Client,
    action: Action,
    selection: &Selection,
    arguments: &ActionArgs,
) -> Result<Exit> {
    let chosen = selection.tables.as_slice();
    if action == Action::Resume && chosen.iter().any(|row| row.missing_rows().is_some()) {
        output::tell(&warnings::missing_rows(chosen));
        note!("resume copies nothing, so these rows stay missing");
    }
    let verb = BulkAction::from(action).as_str();
    let ids: Vec<MigrationId> = chosen.iter().map(|row| row.id).collect();
    let ends = matches!(action, Action::Cancel | Action::Rollback);
    // Scripts that end one migration have never been asked.
    let asks = ids.len() > 1 || (ends && std::io::stdin().is_terminal());
    let question = match chosen {
        [row] => format!("{verb} {}?", row.dataset),
        several => format!("{verb} {} tables?", several.len()),
    };
    if asks && !arguments.yes {
        tell_effect(client, action.into(), chosen)?;
    }
    require_consent(&question, !asks || arguments.yes)?;
    let mut whole = client.post_in_parts("/v1/actions", &ids, |part| ActionRequest {
        action,
        migrations: part.to_vec(),
        seen: Vec::new(),
        reason: arguments.reason.clone(),
    })?;
    if ends {
        await_ends(client, &mut whole, chosen)?;
    }
    let goes_on = matches!(action, Action::Resume | Action::Retry);
    finish(&whole, verb, if goes_on { Then::Wait } else { Then::List }, chosen, &selection.skipped)
}

/// Prints what an action would do to these tables, in the node's words.
pub(super) fn tell_effect(client: &Client, action: BulkAction, rows: &[MigrationRow]) -> Result<()> {
    for part in rows.chunks(ITEMS_PER_REQUEST) {
        let request = PreviewRequest { action, migrations: part.iter().map(|row| row.id).collect(), filter: None };
        let Preview { effect, .. } = client.post("/v1/actions/preview", &request)?;
        note!("{effect}");
    }
    Ok(())
}

/// What a person does after an action.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Then {
    /// The migrations go on.
    Wait,
    /// They stop or end.
    List,
    /// The same command goes on, and ends with a step of its own.
    Continue,
}

/// Shows what was done with the `chosen` and what was refused.
pub(crate) fn finish(
    answer: &ActionAnswer,
    verb: &str,
    then: Then,
    chosen: &[MigrationRow],
    skipped: &[SkippedTable],
) -> Result<Exit> {
    if !output::document(&WithSkipped { answer, skipped })? {
        let migrations = |count: u32| output::counted(count.into(), "table");
        if answer.done > 0 || answer.pending == 0 && answer.versions.is_empty() {
            note!("{verb}: done for {}", migrations(answer.done));
        }
        if answer.pending > 0 {
            note!(
                "{verb}: still pending for {}; `skein list --phase rolling_back` shows them",
                migrations(answer.pending)
            );
        }
        if let Some(until) = answer.empty_until.filter(|_| answer.done + answer.pending > 0) {
            note!("{}", shown::empty_until(until));
        }
        if let Some(approvals) = answer.approvals {
            note!("{approvals}");
        }
        output::tell(&refusals(&answer.refused));
        for version in &answer.versions {
            note!("{}", output::one_line(&version.summary));
            if let Some(problem) = &version.refused {
                output::tell(&output::explained(problem, true));
            }
        }
        // A preview holds only the first of those that a filter chose.
        let all_known = chosen.len() >= answer.done as usize;
        // The team that protects a source decides about a policy that it cannot open.
        let is_foreign = chosen.iter().any(|row| row.awaited_teams.iter().any(|team| *team != row.team));
        match (then, next_step::only_policy(chosen).filter(|_| all_known && !is_foreign)) {
            _ if answer.done == 0 => {}
            (Then::Continue, _) => {}
            (Then::Wait, Some(policy)) => {
                output::next("follow it until it is done or needs a person", &["wait", policy])
            }
            (Then::List, Some(policy)) => output::next("see where they are", &["list", "--policy", policy]),
            (_, None) => output::next("see how things stand", &["status"]),
        }
    }
    let is_done = answer.refused.is_empty() && answer.versions.iter().all(|version| version.refused.is_none());
    Ok(Exit::Failure.unless(is_done))
}

/// Refusals with each cause once, and the name of every table.
pub(crate) fn refusals(refused: &[RefusedAction]) -> String {
    let name = |one: &RefusedAction| one.problem.dataset.clone().unwrap_or_else(|| one.migration.to_string());
    output::by_cause("refused", refused.iter().map(|one| (name(one), &one.problem)))
}

/// Asks the node in which phases it allows `action`, whatever else is true of a migration.
fn allowed_phases(client: &Client, action: Action, filter: &Filter) -> Result<Vec<Phase>> {
    let request = PreviewRequest { action: action.into(), migrations: Vec::new(), filter: Some(filter.clone()) };
    let Preview { allowed_phases, .. } = client.post("/v1/actions/preview", &request)?;
    Ok(allowed_phases)
}
