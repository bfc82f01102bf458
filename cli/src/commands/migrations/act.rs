//! `pause`, `resume`, `cancel`, `retry`, `rollback`.

use std::io::IsTerminal;

use anyhow::{Result, bail};
use skein_protocol::api::{Action, ActionAnswer, ActionRequest, Filter, MigrationDetail, MigrationRow, RefusedAction};
use skein_protocol::ids::MigrationId;
use skein_protocol::ledger::Phase;
use skein_protocol::shown;

use super::list;
use crate::args::{ActionArgs, Choice, Format};
use crate::client::Client;
use crate::commands::{all, confirm};
use crate::exit::Exit;
use crate::output::{self, note};

/// Migrations in one request: keeps an entry of the ledger under a megabyte.
const MIGRATIONS_PER_REQUEST: usize = 5_000;

/// An action and the phases that allow it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Verb {
    action: Action,
    name: &'static str,
    phases: &'static [Phase],
}

const ACTIVE: [Phase; 7] = [
    Phase::Queued,
    Phase::Preparation,
    Phase::Approval,
    Phase::Ready,
    Phase::Execution,
    Phase::Validation,
    Phase::Commit,
];

pub(crate) const PAUSE: Verb = Verb { action: Action::Pause, name: "pause", phases: &ACTIVE };
pub(crate) const RESUME: Verb = Verb { action: Action::Resume, name: "resume", phases: &[Phase::Paused] };
pub(crate) const CANCEL: Verb = Verb {
    action: Action::Cancel,
    name: "cancel",
    phases: &[
        Phase::Queued,
        Phase::Preparation,
        Phase::Approval,
        Phase::Ready,
        Phase::Execution,
        Phase::Validation,
        Phase::Commit,
        Phase::Paused,
        Phase::Quarantined,
    ],
};
pub(crate) const RETRY: Verb = Verb {
    action: Action::Retry,
    name: "retry",
    phases: &[Phase::Quarantined, Phase::Paused, Phase::Cancelled, Phase::RolledBack],
};
pub(crate) const ROLLBACK: Verb = Verb { action: Action::Rollback, name: "rollback", phases: &[Phase::Committed] };

pub(crate) fn run(client: &Client, verb: Verb, arguments: &ActionArgs, format: Format) -> Result<Exit> {
    let phases = arguments.phase.clone().unwrap_or_else(|| join(verb.phases));
    let chosen = choose(client, &arguments.choice, &phases)?;
    let ids: Vec<MigrationId> = chosen.iter().map(|row| row.id).collect();
    if ids.is_empty() {
        bail!("no migration is chosen: none of these is in a phase that allows {} ({phases})", verb.name);
    }
    let ends = matches!(verb.action, Action::Cancel | Action::Rollback);
    // Scripts that end one migration have never been asked.
    let asks = ids.len() > 1 || (ends && std::io::stdin().is_terminal());
    let question = match chosen.as_slice() {
        [row] => format!("{} {}?", verb.name, row.dataset),
        several => format!("{} {} migrations?", verb.name, several.len()),
    };
    if asks && !confirm(&question, arguments.yes)? {
        bail!("nothing was done");
    }
    let mut whole = ActionAnswer::default();
    for part in ids.chunks(MIGRATIONS_PER_REQUEST) {
        let request = ActionRequest {
            action: verb.action,
            migrations: part.to_vec(),
            seen: Vec::new(),
            reason: arguments.reason.clone(),
        };
        whole.add(client.post("/v1/actions", &request)?);
    }
    let goes_on = matches!(verb.action, Action::Resume | Action::Retry);
    finish(&whole, verb.name, if goes_on { Then::Wait } else { Then::List }, &chosen, format)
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
        note!("{verb}: done for {}", output::counted(answer.done.into(), "migration", "migrations"));
        if let Some(until) = answer.empty_until {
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

pub(crate) fn join(phases: &[Phase]) -> String {
    phases.iter().map(|phase| phase.as_str()).collect::<Vec<_>>().join(",")
}

/// The migrations that are named, or that the filters select among those in `phases`.
pub(crate) fn choose(client: &Client, choice: &Choice, phases: &str) -> Result<Vec<MigrationRow>> {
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
    let filter = Filter { phase: Some(phases.to_owned()), ..filter };
    rows.extend(all(client, &filter.parameters(), u32::MAX)?.items);
    Ok(rows)
}
