//! The requests that finish migrations in seeds: verifications, partial rollbacks, cut-overs and detachments.

use serde_json::{Value, json};
use skein_ledger::cutover::{Cutover, CutoverDecision, CutoverStep};
use skein_ledger::migration::history::{HistoryEvent, TaskName};
use skein_ledger::{Migration, Phase, State};

use super::outside::Question;

fn post(path: impl Into<String>, body: Value) -> Option<Question> {
    Some(Question::Post { path: path.into(), body })
}

/// The request of an order about a table.
pub(super) fn question(name: &str, table: &Migration, state: &State) -> Option<Question> {
    let (ids, rollback) = ([table.id], format!("/v1/migrations/{}/rollback", table.id));
    let cutover = state.cutovers().values().find(|cutover| cutover.policy == table.policy && !cutover.step.is_end());
    match name {
        "verify" | "repair" => post("/v1/verify", json!({ "migrations": ids, "repair": name == "repair" })),
        "partition rollback" | "partition removal" => {
            post(rollback, json!({ "partitions": ["part=p0"], "remove": name == "partition removal" }))
        }
        "round rollback" => post(rollback, json!({ "round": table.following.as_ref()?.rounds })),
        "cutover" => {
            let free = state
                .migrations()
                .values()
                .filter(|one| one.policy == table.policy && state.allows_cutover(one).is_ok());
            post("/v1/cutovers", json!({ "migrations": free.map(|one| one.id).collect::<Vec<_>>() }))
        }
        "detach" => post("/v1/detach", json!({ "migrations": ids })),
        // The orders of a seed are fixed, so one that its table would refuse does something else.
        "revert" if !table.is_handed_over() => post("/v1/unfollow", json!({ "migrations": ids })),
        "revert" => post("/v1/revert", json!({ "migrations": ids, "others": "revert" })),
        "abort" => decide(cutover?, CutoverDecision::Abort),
        _ => go_on(cutover?),
    }
}

/// The request for the cut-over of one table.
pub(super) fn cut_over(table: &Migration) -> Question {
    Question::Post { path: "/v1/cutovers".to_owned(), body: json!({ "migrations": [table.id] }) }
}

/// The request to copy the late writes of one table.
pub(super) fn copy_late(table: &Migration) -> Question {
    Question::Post { path: "/v1/late".to_owned(), body: json!({ "migrations": [table.id] }) }
}

fn decide(cutover: &Cutover, decision: CutoverDecision) -> Option<Question> {
    post(format!("/v1/cutovers/{}/decision", cutover.number), json!({ "decision": decision }))
}

/// The decision that a cut-over waits for.
pub(super) fn go_on(cutover: &Cutover) -> Option<Question> {
    match cutover.step {
        CutoverStep::Approval if cutover.approved_by.len() < cutover.settings.approvals.into() => {
            decide(cutover, CutoverDecision::Approve)
        }
        CutoverStep::Stop => decide(cutover, CutoverDecision::Confirm),
        _ => None,
    }
}

/// What the caretaker does about a table that was handed over or rolled back in part, so that it ends equal to its source.
pub(super) fn concern(table: &Migration, state: &State) -> Option<Question> {
    let (ids, is_idle) =
        (json!({ "migrations": [table.id] }), table.step() == Phase::Committed && table.task().is_none());
    let is_over = state.cutover_of(table).is_none_or(|cutover| cutover.step.is_end());
    let revert_alone = || post("/v1/revert", json!({ "migrations": [table.id], "others": "stay" }));
    let is_refused = |other: &Migration| other.revert_problem().is_some() && other.task().is_none();
    let has_refused_tables = state.cutover_of(table).is_some_and(|cutover| cutover.migrations(state).any(is_refused));
    match table.handover() {
        // The tables that were written during the revert stay cut over.
        None if has_refused_tables && table.is_back() => revert_alone(),
        Some(handover) if handover.retired.is_some() => None,
        // Only a revert brings a removal over, so it follows if late changes are alerted again.
        Some(handover) if handover.late != 0 && is_over && table.task().is_none() => {
            let was_tried = table
                .history
                .iter()
                .any(|item| matches!(item.event(), Some(HistoryEvent::TaskRequested { task: TaskName::LateCopy, .. })));
            if was_tried { revert_alone() } else { post("/v1/late", ids) }
        }
        None if table.left_out().is_some() && is_over => post("/v1/follow", ids),
        // A retirement lists the source too. The other tables depend on the watch over their probation.
        Some(_) if is_idle && table.dataset.table.ends_with("_0") => post("/v1/retire", ids),
        None if is_idle && table.held() > 0 => {
            post("/v1/actions", json!({ "action": "resume", "migrations": [table.id] }))
        }
        _ => None,
    }
}
