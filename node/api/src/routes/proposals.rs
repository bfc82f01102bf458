//! The routes of the agent's proposals.

use super::Route;
use crate::handlers::proposals;

pub(super) fn of_proposals() -> Vec<Route> {
    vec![
        Route::get("/v1/proposals", "List the agent's open proposals, or all", proposals::list),
        Route::post(
            "/v1/proposals",
            "Ask the agent for suggestions, or give it a wish, whose proposal is `working` until it has an answer",
            proposals::post,
        ),
        Route::get("/v1/proposals/{number}", "One proposal with its diff, evidence and sample rows", proposals::show),
        Route::post(
            "/v1/proposals/{number}/accept",
            "Make a proposal the next generation of its policy",
            proposals::accept,
        ),
        Route::post("/v1/proposals/{number}/dismiss", "Dismiss a proposal", proposals::dismiss),
    ]
}
