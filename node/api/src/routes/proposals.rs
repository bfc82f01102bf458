//! The routes of the agent's proposals.

use axum::routing::{get, post};
use skein_protocol::api::{AgentRequest, ApplyAnswer, ProposalDecision, ProposalDetail, ProposalFilter, ProposalRow};

use super::{Route, json, of};
use crate::handlers::proposals;

pub(super) fn of_proposals() -> Vec<Route> {
    vec![
        Route::get(
            "/v1/proposals",
            "List the agent's open proposals, or all",
            json::<Vec<ProposalRow>>(),
            get(proposals::list),
        )
        .query(of::<ProposalFilter>),
        Route::post(
            "/v1/proposals",
            "Ask the agent for suggestions, or give it a wish, whose proposal is `working` until it has an answer",
            (json::<AgentRequest>(), json::<Vec<ProposalRow>>()),
            post(proposals::post),
        ),
        Route::get(
            "/v1/proposals/{number}",
            "One proposal with its diff, evidence and sample rows",
            json::<ProposalDetail>(),
            get(proposals::show),
        ),
        Route::post(
            "/v1/proposals/{number}/accept",
            "Make a proposal the next generation of its policy",
            (json::<ProposalDecision>(), json::<ApplyAnswer>()),
            post(proposals::accept),
        ),
        Route::post(
            "/v1/proposals/{number}/dismiss",
            "Dismiss a proposal",
            (json::<ProposalDecision>(), json::<ProposalRow>()),
            post(proposals::dismiss),
        ),
    ]
}
