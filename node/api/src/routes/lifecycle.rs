//! The routes that finish a migration: verifications, partial rollbacks, cut-overs and retirements.

use axum::Json;
use skein_ledger::access::Permission;
use skein_ledger::tasks::Task;
use skein_protocol::api::HandoverRequest;

use super::Route;
use crate::handlers::migrations::{cutovers, programme, reverts, tasks};
use crate::request::extract::{Call, JsonBody};

pub(super) fn of_lifecycle() -> Vec<Route> {
    vec![
        Route::get("/v1/programme", "Tables by stage, wave, team and time, with the largest blockers", programme::show),
        Route::get(
            "/v1/inbox",
            "Everything that waits for a person; isMine marks what waits for the caller",
            programme::show_inbox,
        ),
        Route::get(
            "/v1/migrations/{id}/readiness",
            "What should hold before a table's cut-over",
            programme::show_readiness,
        ),
        task("/v1/unfollow", "Stop following published tables, and keep them", Task::Unfollow),
        task("/v1/follow", "Follow them again", Task::Follow),
        Route::post(
            "/v1/late",
            "Copy what was written to the sources of tables after their hand-over",
            tasks::copy_late,
        ),
        Route::post(
            "/v1/verify",
            "Compare published tables with their sources; each is done when its follow.task is null",
            tasks::verify,
        ),
        Route::get(
            "/v1/migrations/{id}/verification",
            "A table's last verification with its findings, or null",
            tasks::show_verification,
        ),
        Route::post(
            "/v1/migrations/{id}/rollback",
            "Roll partitions or a round of a table back, or preview that",
            tasks::roll_back,
        ),
        Route::get("/v1/cutovers", "Open cut-overs, then the last hundred others", cutovers::list),
        Route::post("/v1/cutovers", "Request a cut-over of tables of one policy, or preview it", cutovers::create),
        Route::get("/v1/cutovers/{number}", "One cut-over", cutovers::show),
        Route::post(
            "/v1/cutovers/{number}/decision",
            "Approve a cut-over (approvers), confirm that its writers are stopped, or give it up (operators)",
            cutovers::decision,
        )
        .needs(Permission::Read),
        Route::post(
            "/v1/revert",
            "Revert the cut-over of all of these tables or of none, or preview that",
            reverts::create,
        ),
        task("/v1/detach", "Copy the files that adopted tables share with their sources", Task::Detach),
        task("/v1/retire", "Retire the sources of tables whose probation is over", Task::Retire),
        Route::post(
            "/v1/retire/results",
            "The advice for each table that the caller has just retired, or null where it must be proved again",
            tasks::retirement_results,
        ),
        Route::get(
            "/v1/migrations/{id}/retirement",
            "The space that a table's source takes, and the statements that free it or the reasons against them",
            tasks::show_retirement,
        )
        .needs(Permission::Operate),
    ]
}

/// A route that requests a task without options.
fn task(path: &'static str, summary: &'static str, task: Task) -> Route {
    Route::post(path, summary, |Call(api, caller): Call, JsonBody(asked): JsonBody<HandoverRequest>| async move {
        tasks::request(&api, &caller, asked.migrations, task, &asked.reason).await.map(Json)
    })
}
