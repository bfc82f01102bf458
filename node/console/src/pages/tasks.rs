//! The forms that verify, repair, roll back in part and retire published tables.

use axum::extract::Path;
use axum::response::IntoResponse;
use maud::{Markup, html};
use skein_decisions::retire::Retirement;
use skein_ledger::tasks::{Depth, Task};
use skein_model::ids::MigrationId;
use skein_model::shown::partitions;
use skein_node_api::Api;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::migrations::tasks;
use skein_protocol::api::{RetirementQuery, RollbackRequest};

use crate::pages::migration::Subject;
use crate::parts::confirm::{CONFIRMED, Question};
use crate::parts::form::{Fields, hidden, invalid};
use crate::parts::notice::Done;
use crate::{Reply, Visit, Visitor};

/// Tables whose checks the confirmation of a retirement shows. Each takes dozens of requests to the store and the catalog.
const MAX_CHECKED: usize = 10;

/// The task of a button, its name, and what it does if the API has no sentence for that.
pub(crate) fn of_verb(verb: &str, fields: &Fields) -> Option<(Task, &'static str, Option<&'static str>)> {
    let verify = |depth, repair| Task::Verify { depth, repair };
    Some(match verb {
        "verify" => (verify(Depth::Full, false), "Verify", None),
        "verify-quick" => (verify(Depth::Quick, false), "Verify", None),
        "repair" => {
            let does = "Both sides are compared, and the partitions that differ are copied again. Rows that others wrote there are removed.";
            (verify(Depth::Full, true), "Repair", Some(does))
        }
        "detach" => (
            Task::Detach,
            "Detach",
            Some("The files that the table shares with its source are copied, in one snapshot."),
        ),
        "late" => (Task::CopyLate(named_partitions(fields)), "Copy late writes", None),
        "unfollow" => {
            let does = "The published table stays as it is. Polls, scheduled verifications and the cut-over of its policy leave it out.";
            (Task::Unfollow, "Stop following", Some(does))
        }
        "follow" => (Task::Follow, "Follow again", None),
        "retire" => (Task::Retire, "Retire", None),
        _ => return None,
    })
}

fn named_partitions(fields: &Fields) -> Vec<String> {
    fields.one("partitions").lines().map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned).collect()
}

/// The part of a task's confirmation that follows its sentence.
pub(crate) async fn details(
    api: &Api,
    visitor: &Visitor,
    task: &Task,
    chosen: &[MigrationId],
    fields: &Fields,
) -> Result<Markup, ApiError> {
    Ok(match (task, chosen) {
        (Task::CopyLate(names), [_]) if names.is_empty() => html! { div.field {
            label for="partitions" { "Only these partitions, one a line (optional)" }
            textarea #partitions name="partitions" rows="3" placeholder="dt=2026-01-02" {}
        } },
        (Task::Retire, _) if !fields.has(CONFIRMED) => {
            let mut sources: Vec<Retirement> = Vec::new();
            for id in chosen.iter().take(MAX_CHECKED) {
                let query = RetirementQuery { since: sources.last().and_then(|source| source.since) };
                sources.push(tasks::retirement(api, &visitor.caller, &id.to_string(), query).await?);
            }
            html! {
                @for source in &sources { @for (heading, lines) in source.findings() {
                    h2 { (source.dataset) ": " (heading) }
                    ul { @for line in lines { li { (line) } } }
                } }
                @if chosen.len() > MAX_CHECKED { p.notice {
                    "These are the checks of " (MAX_CHECKED) " tables only. " code { "skein retire --dry-run" } " shows those of all."
                } }
            }
        }
        _ => html! {},
    })
}

pub(crate) async fn roll_back(Visit(api, visitor): Visit, Path(name): Path<String>, fields: Fields) -> Reply {
    fields.only(&["partitions", "remove", "round", "seen", "reason", CONFIRMED])?;
    let row = Subject::find(&api, &visitor, &name).await?.detail.row;
    let number = |name: &str| match fields.one(name) {
        "" => Ok(None),
        text => text.parse().map(Some).map_err(|_| invalid(format!("{text:?} is not a number"))),
    };
    let request = RollbackRequest {
        partitions: named_partitions(&fields),
        remove: fields.has("remove"),
        round: number("round")?,
        dry_run: !fields.has(CONFIRMED),
        seen: number("seen")?,
        reason: fields.one("reason").to_owned(),
    };
    let preview = tasks::rollback(&api, &visitor.caller, &name, request).await?;
    let (address, back) =
        (format!("/console/migrations/{}/rollback", row.id), format!("/console/migrations/{}/rounds", row.id));
    let question = Question {
        at: "/console/migrations",
        address: &address,
        title: format!("Roll back {} of {}?", partitions(preview.partitions.len() as u64), row.dataset),
        does: "This is one commit. Rounds leave these partitions alone until the migration is resumed.",
        button: "Roll back",
        ends: true,
        back: &back,
    };
    let details = html! {
        (hidden("seen", preview.rounds))
        ul { @for one in &preview.partitions { li { code { (one.partition) } " goes " (one.summary()) } } }
    };
    Ok(question
        .page_with(&visitor, &fields, details)
        .map_or_else(|| Done::Requested.once().at(&back), IntoResponse::into_response))
}
