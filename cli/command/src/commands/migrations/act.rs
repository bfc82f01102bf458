//! `pause`, `resume`, `cancel`, `retry`, `rollback`.

use std::io::IsTerminal;

use anyhow::Result;
use skein_model::shown;
use skein_protocol::api::{
    Action, ActionAnswer, ActionRequest, MigrationRow, Preview, PreviewRequest, RefusedAction, Verb,
};

use super::outcome::await_ends;
use super::selection::{Selection, SkippedTable, WithSkipped, skipped_text};
use crate::args::ActionArgs;
use crate::client::{Client, ITEMS_PER_REQUEST, ids};
use crate::exit::Exit;
use crate::input::require_consent;
use crate::next_step;
use crate::output::{self, note, warnings};

pub(crate) fn run(client: &Client, action: Action, arguments: &ActionArgs) -> Result<Exit> {
    carry_out(client, action, &chosen(client, action, arguments)?, arguments)
}

/// The migrations that an action is about; at least one.
pub(super) fn chosen(client: &Client, action: Action, arguments: &ActionArgs) -> Result<Selection> {
    let selection = match &arguments.phase {
        None => Selection::allowing(client, &arguments.choice, action.into())?,
        phases => Selection::read_in_phases(client, &arguments.choice, phases.clone(), |_| None)?,
    };
    selection.required(&format!("none of these tables allows {} now", Verb::from(action)))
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
    let verb = Verb::from(action).as_str();
    let ends = matches!(action, Action::Cancel | Action::Rollback);
    // Scripts that end one migration have never been asked.
    let asks = chosen.len() > 1 || (ends && std::io::stdin().is_terminal());
    let question = match chosen {
        [row] => format!("{verb} {}?", row.dataset),
        several => format!("{verb} {} tables?", several.len()),
    };
    if asks && !arguments.yes {
        tell_effect(client, action.into(), chosen)?;
    }
    require_consent(&question, !asks || arguments.yes)?;
    let mut whole = client.post_in_parts("/v1/actions", chosen, |part| ActionRequest {
        action,
        migrations: ids(part),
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
pub(super) fn tell_effect(client: &Client, action: Verb, rows: &[MigrationRow]) -> Result<()> {
    for part in rows.chunks(ITEMS_PER_REQUEST) {
        let request = PreviewRequest { action, migrations: ids(part), filter: None };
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
        output::tell(&(refusals(&answer.refused) + &skipped_text(skipped)));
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
