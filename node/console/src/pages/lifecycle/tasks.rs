//! The forms that verify, repair, roll back in part, revert and retire published tables.

use axum::extract::Path;
use axum::response::IntoResponse;
use maud::html;
use skein_ledger::tasks::{Depth, Task};
use skein_model::shown::partitions;
use skein_node_api::handlers::migrations::tasks;
use skein_protocol::api::RollbackRequest;

use crate::pages::migration::Subject;
use crate::parts::confirm::{CONFIRMED, Question};
use crate::parts::form::{Fields, hidden, invalid};
use crate::parts::notice::Done;
use crate::{Reply, Visit};

/// The task of a button, its name, and what it does if that must be confirmed.
pub(crate) fn of_verb(verb: &str) -> Option<(Task, &'static str, Option<&'static str>)> {
    let verify = |depth, repair| Task::Verify { depth, repair };
    Some(match verb {
        "verify" => (verify(Depth::Full, false), "Verify", None),
        "verify-quick" => (verify(Depth::Quick, false), "Verify", None),
        "repair" => {
            let does = "Both sides are compared, and the partitions that differ are copied again. Rows that others wrote there are removed.";
            (verify(Depth::Full, true), "Repair", Some(does))
        }
        "revert" => {
            let does = "The source counts again, and writers must go back to it. This is refused if the new table has writes of its own.";
            (Task::Revert, "Revert", Some(does))
        }
        "detach" => (
            Task::Detach,
            "Detach",
            Some("The files that the table shares with its source are copied, in one snapshot."),
        ),
        "late" => {
            let does = "Partitions of the old table that got new files are copied and proved. This is refused if the new table's writers have changed one of them.";
            (Task::CopyLate(Vec::new()), "Copy late writes", Some(does))
        }
        "unfollow" => {
            let does = "The published table stays as it is. Polls, scheduled verifications and the cut-over of its policy leave it out.";
            (Task::Unfollow, "Stop following", Some(does))
        }
        "follow" => (Task::Follow, "Follow again", None),
        "retire" => {
            let does = "Late writes are no longer noticed, and the cut-over cannot be reverted. The source's entry is dropped if its \
                        connection allows that and its removal is proved safe. No source file is deleted.";
            (Task::Retire, "Retire", Some(does))
        }
        _ => return None,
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
        partitions: fields
            .one("partitions")
            .lines()
            .map(str::trim)
            .filter(|line| !line.is_empty())
            .map(str::to_owned)
            .collect(),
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
