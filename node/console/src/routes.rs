//! The one table of the console's pages and forms: the router is made of it, and nothing is in the router that is not in here.
//!
//! Who may ask for a page or send a form is decided before its handler runs, as for the API. Handlers check teams, and forms that do
//! different things (`act`) what each of them needs.

use std::sync::Arc;

use axum::extract::DefaultBodyLimit;
use axum::http::{Method, Uri};
use axum::response::Redirect;
use axum::routing::{MethodRouter, get, post};
use skein_ledger::access::Permission;
use skein_node_api::Api;
use skein_node_api::disclosure::blobs;
use skein_node_api::error::ApiError;

use super::pages::fleet::{self, node};
use super::pages::migrations::{self, filters};
use super::pages::{
    act, activity, approvals, assessment, audit, bulk, errors, migration, new, policies, programme, quarantine,
    reports, tokens, usage,
};
use super::place::{Needs, Place};
use super::{assets, bundle, live, session};
use crate::pages::cutover::cutovers;

pub(super) type Handler = MethodRouter<Arc<Api>>;

fn page(path: &'static str, what: &'static str, handler: Handler) -> (Place, Handler) {
    (Place { method: Method::GET, path, needs: Needs::SignedIn(&[Permission::Read]), what }, handler)
}

fn form(path: &'static str, what: &'static str, needs: &'static [Permission], handler: Handler) -> (Place, Handler) {
    (Place { method: Method::POST, path, needs: Needs::SignedIn(needs), what }, handler)
}

/// A page for those who may send its form.
fn form_page(
    path: &'static str,
    what: &'static str,
    needs: &'static [Permission],
    handler: Handler,
) -> (Place, Handler) {
    (Place { method: Method::GET, path, needs: Needs::SignedIn(needs), what }, handler)
}

fn open(method: Method, path: &'static str, what: &'static str, handler: Handler) -> (Place, Handler) {
    (Place { method, path, needs: Needs::Nothing, what }, handler)
}

/// A page for who mistyped an address.
async fn nowhere(uri: Uri) -> ApiError {
    ApiError::not_found(format!("the page {}", uri.path()), "choose a page from the navigation")
}

/// Everything that the console answers.
pub(super) fn all() -> Vec<(Place, Handler)> {
    use Permission::{Administer, Decide, Operate};
    vec![
        open(Method::GET, "/", "the way to the console", get(async || Redirect::to("/console"))),
        open(Method::GET, "/console/sign-in", "the way in", get(session::ask)),
        open(Method::POST, "/console/sign-in", "the way in", post(session::sign_in)),
        open(Method::GET, "/console/sign-in/provider", "the identity provider", get(session::provider::start)),
        open(Method::GET, "/console/sign-in/callback", "the provider's answer", get(session::provider::finish)),
        open(Method::GET, "/console/errors", "the codes of problems", get(errors::list)),
        open(Method::GET, "/console/errors/{code}", "a code of problems", get(errors::show)),
        open(Method::GET, "/console/assets/{name}", "a part of pages", get(assets::asset)),
        form("/console/sign-out", "the way out", &[], post(session::sign_out)),
        page("/console", "the programme", get(programme::show)),
        page("/console/inbox", "the inbox", get(programme::inbox::show)),
        page("/console/fleet", "the fleet", get(fleet::show)),
        page("/console/migrations", "the migrations", get(migrations::list)),
        page("/console/migrations/{id}", "a migration", get(migration::show)),
        page("/console/migrations/{id}/plan", "a migration's plan", get(migration::plan)),
        page("/console/migrations/{id}/preview", "a migration's sample rows", get(migration::sample)),
        page("/console/migrations/{id}/report", "a migration's report", get(migration::report)),
        page("/console/migrations/{id}/bundle", "a migration's evidence", get(bundle::of_migration)),
        page("/console/migrations/{id}/anomalies", "a table's anomalies", get(migration::report)),
        form("/console/migrations/{id}/anomalies", "marking anomalies", &[Operate], post(migration::anomalies::expect)),
        page("/console/migrations/{id}/consumers", "a table's consumers", get(migration::consumers::consumers)),
        page("/console/migrations/{id}/rounds", "a table's history", get(migration::rounds)),
        page("/console/migrations/{id}/verification", "a table's verification", get(migration::report)),
        form("/console/migrations/{id}/accept", "accepting a loss", &[Operate], post(migration::losses::accept)),
        form("/console/migrations/{id}/rollback", "a partial rollback", &[Operate], post(migration::roll_back)),
        form_page(
            "/console/migrations/{id}/retirement",
            "a source's retirement",
            &[Operate],
            get(migration::retirement),
        ),
        page("/console/cutovers", "the cut-overs", get(cutovers::list)),
        page("/console/cutovers/{number}", "a cut-over", get(cutovers::show)),
        form("/console/cutovers/{number}", "a decision about a cut-over", &[Operate, Decide], post(cutovers::decide)),
        page("/console/migrations/{id}/logs", "a migration's log", get(migration::log)),
        page("/console/migrations/{id}/json", "a migration as JSON", get(migration::json)),
        page("/console/migrations/{id}/json/{document}", "a migration's documents", get(migration::document)),
        page("/console/blobs/{hash}", "a document", get(blobs::show)),
        page("/console/approvals", "the approvals", get(approvals::list)),
        form("/console/approvals", "a decision about plans", &[Decide], post(approvals::decide)),
        page("/console/approvals/{id}", "a plan to approve", get(approvals::review)),
        page("/console/quarantine", "the quarantine", get(quarantine::list)),
        form("/console/quarantine", "retrying and discarding", &[Operate], post(quarantine::act)),
        form_page("/console/migrations/{id}/mapping", "a migration's mapping", &[Operate], get(new::mapping::show)),
        form("/console/migrations/{id}/mapping", "a change of the mapping", &[Operate], post(new::mapping::change)),
        form_page("/console/assessments", "an assessment", &[Operate], get(assessment::list)),
        form("/console/assessments", "an assessment", &[Operate], post(assessment::start)),
        form_page("/console/assessments/{name}", "an assessment", &[Operate], get(assessment::show)),
        form_page("/console/assessments/{name}/{file}", "an assessment", &[Operate], get(assessment::download)),
        form_page("/console/usage", "the imported usage", &[Operate], get(usage::list)),
        form(
            "/console/usage",
            "importing usage",
            &[Operate],
            post(usage::import).layer(DefaultBodyLimit::max(usage::MAX_FORM_BYTES)),
        ),
        form("/console/usage/forget", "forgetting usage", &[Operate], post(usage::forget)),
        form_page("/console/new", "a new migration", &[Operate], get(new::open)),
        form("/console/new", "a new migration", &[Operate], post(new::turn)),
        page("/console/nodes/{id}", "a node", get(node::show)),
        form("/console/nodes/{id}/drain", "draining a node", &[Administer], post(node::drain)),
        form("/console/act", "an action", &[Operate, Decide], post(act::act)),
        page("/console/events", "the stream of events", get(live::follow)),
        page("/console/activity", "the activity", get(activity::show)),
        form("/console/bulk", "an action on many migrations", &[Operate, Decide], post(bulk::preview)),
        form(
            "/console/bulk/confirm",
            "an action on many migrations",
            &[Operate, Decide],
            post(bulk::confirm).layer(DefaultBodyLimit::max(bulk::MAX_FORM_BYTES)),
        ),
        form("/console/views", "saving a view", &[], post(filters::save)),
        form("/console/views/{id}/delete", "deleting a view", &[], post(filters::delete)),
        page("/console/policies", "the policies", get(policies::list)),
        page("/console/policies/{name}", "a policy", get(policies::show)),
        page("/console/policies/{name}/bundle", "a policy's evidence", get(bundle::of_policy)),
        form(
            "/console/policies/{name}/answers",
            "an answer about code",
            &[Operate],
            post(policies::repositories::answer),
        ),
        page("/console/proposals", "the proposals", get(policies::proposals::list)),
        form("/console/proposals", "a wish", &[Operate], post(policies::proposals::ask)),
        page("/console/proposals/{number}", "a proposal", get(policies::proposals::show)),
        form(
            "/console/proposals/{number}",
            "a decision about a proposal",
            &[Operate],
            post(policies::proposals::decide),
        ),
        page("/console/reports", "the reports", get(reports::show)),
        page("/console/reports.csv", "the reports", get(reports::csv)),
        page("/console/reports.json", "the reports", get(reports::json)),
        page("/console/audit", "the audit log", get(audit::list)),
        page("/console/audit/export", "the audit log", get(audit::export)),
        form_page("/console/tokens", "the access tokens", &[Administer], get(tokens::list)),
        form("/console/tokens", "making an access token", &[Administer], post(tokens::create)),
        form("/console/tokens/{token}/revoke", "revoking an access token", &[Administer], post(tokens::revoke)),
        page("/console/{*rest}", "a page that does not exist", get(nowhere)),
    ]
}
