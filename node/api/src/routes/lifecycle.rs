//! The routes that finish a migration: verifications, partial rollbacks, cut-overs and retirements.

use axum::routing::{get, post};
use skein_decisions::lifecycle::retire::Retirement;
use skein_decisions::lifecycle::verify::VerificationReport;
use skein_ledger::access::Permission;
use skein_ledger::tasks::Task;
use skein_protocol::api::{
    ActionAnswer, CutoverDecisionRequest, CutoverRequest, CutoverView, HandoverRequest, LateRequest, RetirementQuery,
    RollbackPreview, RollbackRequest, VerifyRequest,
};
use skein_protocol::programme::{InboxItem, ProgrammeOverview};
use skein_protocol::readiness::ReadinessItem;

use super::{Route, json, of};
use crate::handlers::migrations::{cutovers, programme, tasks};

pub(super) fn of_lifecycle() -> Vec<Route> {
    let of_handovers = || (json::<HandoverRequest>(), json::<ActionAnswer>());
    vec![
        Route::get(
            "/v1/programme",
            "Tables by stage, wave, team and time, with the largest blockers",
            json::<ProgrammeOverview>(),
            get(programme::show),
        ),
        Route::get(
            "/v1/inbox",
            "Everything that waits for a person; isMine marks what waits for the caller",
            json::<Vec<InboxItem>>(),
            get(programme::show_inbox),
        ),
        Route::get(
            "/v1/migrations/{id}/readiness",
            "What should hold before a table's cut-over",
            json::<Vec<ReadinessItem>>(),
            get(programme::show_readiness),
        ),
        Route::post(
            "/v1/unfollow",
            "Stop following published tables, and keep them",
            of_handovers(),
            tasks::plain(Task::Unfollow),
        ),
        Route::post("/v1/follow", "Follow them again", of_handovers(), tasks::plain(Task::Follow)),
        Route::post(
            "/v1/late",
            "Copy what was written to the sources of tables after their hand-over",
            (json::<LateRequest>(), json::<ActionAnswer>()),
            post(tasks::copy_late),
        ),
        Route::post(
            "/v1/verify",
            "Compare published tables with their sources; each is done when its follow.task is null",
            (json::<VerifyRequest>(), json::<ActionAnswer>()),
            post(tasks::verify),
        ),
        Route::get(
            "/v1/migrations/{id}/verification",
            "A table's last verification with its findings, or null",
            json::<Option<VerificationReport>>(),
            get(tasks::show_verification),
        ),
        Route::post(
            "/v1/migrations/{id}/rollback",
            "Roll partitions or a round of a table back, or preview that",
            (json::<RollbackRequest>(), json::<RollbackPreview>()),
            post(tasks::roll_back),
        ),
        Route::get(
            "/v1/cutovers",
            "Open cut-overs, then the last hundred others",
            json::<Vec<CutoverView>>(),
            get(cutovers::list),
        ),
        Route::post(
            "/v1/cutovers",
            "Request a cut-over of tables of one policy, or preview it",
            (json::<CutoverRequest>(), json::<CutoverView>()),
            post(cutovers::create),
        ),
        Route::get("/v1/cutovers/{number}", "One cut-over", json::<CutoverView>(), get(cutovers::show)),
        Route::post(
            "/v1/cutovers/{number}/decision",
            "Approve a cut-over (approvers), confirm that its writers are stopped, or give it up (operators)",
            (json::<CutoverDecisionRequest>(), json::<CutoverView>()),
            post(cutovers::decision),
        )
        .needs(Permission::Read),
        Route::post(
            "/v1/revert",
            "Undo the hand-over of tables that have no writes of their own",
            of_handovers(),
            tasks::plain(Task::Revert),
        ),
        Route::post(
            "/v1/detach",
            "Copy the files that adopted tables share with their sources",
            of_handovers(),
            tasks::plain(Task::Detach),
        ),
        Route::post(
            "/v1/retire",
            "Retire the sources of tables whose probation is over",
            of_handovers(),
            tasks::plain(Task::Retire),
        ),
        Route::get(
            "/v1/migrations/{id}/retirement",
            "The space that a table's source takes, and the statements that free it or the reasons against them",
            json::<Retirement>(),
            get(tasks::show_retirement),
        )
        .query(of::<RetirementQuery>)
        .needs(Permission::Operate),
    ]
}
