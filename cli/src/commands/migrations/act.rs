//! `pause`, `resume`, `cancel`, `retry`, `rollback`.

use std::io::IsTerminal;

use anyhow::{Result, bail};
use skein_protocol::api::{
    Action, ActionAnswer, ActionRequest, BulkAction, Filter, MigrationDetail, MigrationRow, Preview, PreviewRequest,
    RefusedAction,
};
use skein_protocol::ids::MigrationId;
use skein_protocol::shown;

use super::list;
use super::outcome::await_ends;
use crate::args::{ActionArgs, Choice, Format};
use crate::client::Client;
use crate::exit::Exit;
use crate::input::confirm;
use crate::output::{self, note};

/// Migrations in one request: keeps an entry of the ledger under a megabyte.
pub(crate) const MIGRATIONS_PER_REQUEST: usize = 5_000;

pub(crate) fn run(client: &Client, action: Action, arguments: &ActionArgs, format: Format) -> Result<Exit> {
    carry_out(client, action, &chosen(client, action, arguments)?, arguments, format)
}

/// The migrations that an action is about; at least one.
pub(super) fn chosen(client: &Client, action: Action, arguments: &ActionArgs) -> Result<Vec<MigrationRow>> {
    let phases = |filter: &Filter| match &arguments.phase {
        Some(phases) => Ok(phases.clone()),
        None => allowed_phases(client, action, filter),
    };
    let chosen = choose(client, &arguments.choice, phases)?;
    if chosen.is_empty() {
        bail!("no migration is chosen: none of these is in a phase that allows {}", BulkAction::from(action).as_str());
    }
    Ok(chosen)
}

pub(super) fn carry_out(
    client: &Client,
    action: Action,
    chosen: &[MigrationRow],
    arguments: &ActionArgs,
    format: Format,
) -> Result<Exit> {
    let verb = BulkAction::from(action).as_str();
    let ids: Vec<MigrationId> = chosen.iter().map(|row| row.id).collect();
    let ends = matches!(action, Action::Cancel | Action::Rollback);
    // Scripts that end one migration have never been asked.
    let asks = ids.len() > 1 || (ends && std::io::stdin().is_terminal());
    let question = match chosen {
        [row] => format!("{verb} {}?", row.dataset),
        several => format!("{verb} {} migrations?", several.len()),
    };
    if asks && !confirm(&question, arguments.yes)? {
        bail!("nothing was done");
    }
    let mut whole = ActionAnswer::default();
    for part in ids.chunks(MIGRATIONS_PER_REQUEST) {
        let request =
            ActionRequest { action, migrations: part.to_vec(), seen: Vec::new(), reason: arguments.reason.clone() };
        whole.add(client.post("/v1/actions", &request)?);
    }
    if ends {
        await_ends(client, &mut whole, chosen)?;
    }
    let goes_on = matches!(action, Action::Resume | Action::Retry);
    finish(&whole, verb, if goes_on { Then::Wait } else { Then::List }, chosen, format)
}

/// What a person does after an action.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Then {
    /// The migrations go on.
    Wait,
    /// They stop or end.
    List,
}

/// Shows what was done with the `chosen` and what was refused.
pub(crate) fn finish(
    answer: &ActionAnswer,
    verb: &str,
    then: Then,
    chosen: &[MigrationRow],
    format: Format,
) -> Result<Exit> {
    if !output::document(format, answer)? {
        let migrations = |count: u32| output::counted(count.into(), "migration", "migrations");
        if answer.done > 0 || answer.pending == 0 {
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
        eprint!("{}", refusals(&answer.refused));
        // A preview holds only the first of those that a filter chose.
        let all_known = chosen.len() >= answer.done as usize;
        match (then, list::only_policy(chosen).filter(|_| all_known)) {
            _ if answer.done == 0 => {}
            (Then::Wait, Some(policy)) => {
                output::next("follow it until it is done or needs a person", &["wait", policy])
            }
            (Then::List, Some(policy)) => output::next("see where they are", &["list", "--policy", policy]),
            (_, None) => output::next("see how things stand", &["status"]),
        }
    }
    Ok(if answer.refused.is_empty() { Exit::Success } else { Exit::Failure })
}

/// Refusals with each cause once.
pub(crate) fn refusals(refused: &[RefusedAction]) -> String {
    let name = |one: &RefusedAction| one.problem.dataset.clone().unwrap_or_else(|| one.migration.to_string());
    output::by_cause("refused", refused.iter().map(|one| (name(one), &one.problem)))
}

/// Asks the node in which phases it allows `action`, as the value of a filter.
fn allowed_phases(client: &Client, action: Action, filter: &Filter) -> Result<String> {
    let request = PreviewRequest { action: action.into(), migrations: Vec::new(), filter: Some(filter.clone()) };
    let Preview { mut allowed_phases, phases, .. } = client.post("/v1/actions/preview", &request)?;
    if allowed_phases.is_empty() {
        // An older node tells only the phases of the migrations that it would touch.
        allowed_phases.extend(phases.into_keys());
    }
    Ok(allowed_phases.iter().map(|phase| phase.as_str()).collect::<Vec<_>>().join(","))
}

/// The migrations that are named, or that the filters select among those in `phases`.
pub(crate) fn choose(
    client: &Client,
    choice: &Choice,
    phases: impl FnOnce(&Filter) -> Result<String>,
) -> Result<Vec<MigrationRow>> {
    let mut rows = Vec::new();
    for name in &choice.migrations {
        let detail: MigrationDetail = client.get(&format!("/v1/migrations/{name}"), &[])?;
        rows.push(detail.row);
    }
    let Choice { migrations: _, policy, team, code, label, text } = choice.clone();
    let filter = Filter { policy, team, code, label, text, ..Filter::default() };
    if filter == Filter::default() {
        return Ok(rows);
    }
    let phases = phases(&filter)?;
    // A filter without phases would select all.
    if !phases.is_empty() {
        rows.extend(client.migrations(&Filter { phase: Some(phases), ..filter }.parameters(), u32::MAX)?.items);
    }
    Ok(rows)
}
