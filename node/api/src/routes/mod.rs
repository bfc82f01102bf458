//! The one table of routes: the router and the OpenAPI document are both made of it.

mod access;
mod connections;
mod data;
mod lifecycle;
mod openapi;
mod proposals;
mod signature;

use std::sync::Arc;

use axum::http::Method;
use axum::routing::{MethodRouter, delete, get, post};
use skein_ledger::access::Permission;
use skein_ledger::audit::Record;
use skein_policy::Policy;
use skein_protocol::api::{EventPage, PlanLine};

use super::Api;
use super::disclosure::blobs;
use super::handlers::migrations::{self, actions, approvals, bulk, logs, quarantine, versions};
use super::handlers::overview;
use super::handlers::{audit, events, fleet, messages, plans, policies, preview, reports, views};

pub use signature::Media;
use signature::{Endpoint, Signature, of};

/// One route.
pub struct Route {
    pub(super) method: Method,
    pub(super) path: &'static str,
    pub(super) summary: &'static str,
    /// What a caller needs; none: it may be called without a token.
    pub(super) needs: Option<Permission>,
    pub(super) signature: Signature,
    pub(super) handler: MethodRouter<Arc<Api>>,
}

impl Route {
    /// A route that needs the permission to read.
    #[must_use]
    pub fn get<T: 'static, H: Endpoint<T>>(path: &'static str, summary: &'static str, handler: H) -> Self {
        let needs = Some(Permission::Read);
        Self { method: Method::GET, path, summary, needs, signature: H::signature(), handler: get(handler) }
    }

    fn post<T: 'static, H: Endpoint<T>>(path: &'static str, summary: &'static str, handler: H) -> Self {
        let needs = Some(Permission::Operate);
        Self { method: Method::POST, path, summary, needs, signature: H::signature(), handler: post(handler) }
    }

    fn delete<T: 'static, H: Endpoint<T>>(path: &'static str, summary: &'static str, handler: H) -> Self {
        let needs = Some(Permission::Administer);
        Self { method: Method::DELETE, path, summary, needs, signature: H::signature(), handler: delete(handler) }
    }

    /// Names the media of a body that the handler reads itself.
    fn body(mut self, media: Media) -> Self {
        self.signature.body = media;
        self
    }

    /// Names the media of a response that the handler builds itself.
    #[must_use]
    pub fn answer(mut self, media: Media) -> Self {
        self.signature.answer = media;
        self
    }

    fn open(self) -> Self {
        Self { needs: None, ..self }
    }

    /// The same route for callers with `permission`.
    #[must_use]
    pub fn needs(self, permission: Permission) -> Self {
        Self { needs: Some(permission), ..self }
    }
}

/// All routes.
pub(super) fn all() -> Vec<Route> {
    [
        of_policies(),
        connections::of_connections(),
        connections::of_usage(),
        of_migrations(),
        lifecycle::of_lifecycle(),
        proposals::of_proposals(),
        data::of_data(),
        of_views(),
        of_reports(),
        of_quarantine(),
        access::of_access(),
        access::of_sign_in(),
        of_audit(),
        of_fleet(),
        of_node(),
    ]
    .into_iter()
    .flatten()
    .collect()
}

fn of_policies() -> Vec<Route> {
    let policy = Media::Policy(of::<Policy>);
    vec![
        Route::post("/v1/lint", "Check a policy document", policies::lint).body(policy).needs(Permission::Read),
        Route::post("/v1/plan", "Plan what applying a policy would do; nothing is recorded", plans::plan)
            .body(policy)
            .answer(Media::Lines(of::<PlanLine>)),
        Route::post(
            "/v1/preview",
            "Sample rows of one table before and after a policy's rules; nothing is recorded",
            preview::post,
        )
        .body(policy),
        Route::post(
            "/v1/policies",
            "Apply a policy; with a header Idempotency-Key, a repeated call gets its first answer",
            policies::apply,
        )
        .body(policy),
        Route::get("/v1/policies", "List policies", policies::list),
        Route::get("/v1/policies/{name}", "One policy", policies::show),
        Route::post(
            "/v1/policies/{name}/accept",
            "Accept a kind of loss: apply the policy with one more entry in `spec.accept`",
            policies::accept,
        ),
    ]
}

fn of_migrations() -> Vec<Route> {
    let text = Media::Text("text/plain");
    vec![
        Route::get("/v1/migrations", "List migrations", migrations::list),
        Route::get("/v1/migrations/facets", "Count the migrations that match a filter, by facet", migrations::facets),
        Route::get(
            "/v1/migrations/{id}",
            "One migration, by id, or by dataset or target if that names one alone",
            migrations::show,
        ),
        Route::get("/v1/migrations/{id}/plan", "A migration's plan or refusal", migrations::plan),
        Route::get(
            "/v1/migrations/{id}/preview",
            "Sample rows before and after a plan's rules, for the operators and approvers of its team",
            preview::get,
        ),
        Route::get("/v1/migrations/{id}/files", "The source files of a migration's plan", migrations::files),
        Route::get("/v1/migrations/{id}/script", "A migration's SQL script", migrations::script).answer(text),
        Route::get("/v1/migrations/{id}/report", "A migration's report", migrations::show_report),
        Route::get("/v1/migrations/{id}/logs", "A migration's log lines from all nodes", logs::show),
        Route::get(
            "/v1/migrations/{id}/difference",
            "The differences between an earlier plan and the current one",
            approvals::compare,
        ),
        Route::get(
            "/v1/migrations/{id}/approval",
            "The approvals that a migration's plan needs, and whether the caller may; null unless the plan waits",
            approvals::show,
        ),
        Route::get(
            "/v1/approvals",
            "Plans that wait for an approval, and whether they wait for the caller",
            approvals::list,
        ),
        Route::get(
            "/v1/approvals/versions",
            "Versions of policies that wait for an approval, with their changes; the list has no pages",
            versions::list,
        ),
        Route::post("/v1/actions", "Pause, resume, cancel, retry or roll back migrations", actions::act),
        Route::post(
            "/v1/sync",
            "Run a round of published tables now; each is done when its syncsAnswered reaches its present syncsRequested",
            actions::sync,
        ),
        Route::post(
            "/v1/unchanged",
            "Those of these tables that certainly need neither a sync nor a quick verification; records nothing",
            actions::unchanged,
        ),
        Route::post("/v1/outlines", "The sources of published tables, and which are plain copies", actions::outlines),
        Route::get(
            "/v1/migrations/{id}/rounds",
            "The rounds of a published table with their evidence, the newest first",
            migrations::rounds::list,
        ),
        Route::post("/v1/actions/preview", "Preview an action or a decision on many migrations", bulk::preview)
            .needs(Permission::Read),
        Route::post(
            "/v1/decisions",
            "Approve or reject plans by their hashes, and pending versions of policies by their numbers",
            actions::decide,
        )
        .needs(Permission::Decide),
        Route::get("/v1/events", "A page of events, or a stream with `Accept: text/event-stream`", events::list)
            .answer(Media::Json(of::<EventPage>)),
    ]
}

fn of_reports() -> Vec<Route> {
    vec![
        Route::get("/v1/reports", "The outcomes of migrations in a period, by policy and table", reports::show),
        Route::get("/v1/reports.csv", "The report as CSV, with a line for each table", reports::table)
            .answer(Media::Text(reports::CSV)),
    ]
}

fn of_views() -> Vec<Route> {
    vec![
        Route::get(
            "/v1/views",
            "Saved views of the list of migrations: the caller's own and those shared with it",
            views::list,
        ),
        Route::post("/v1/views", "Save a view for oneself, a team or everybody", views::save).needs(Permission::Read),
        Route::delete("/v1/views/{id}", "Delete a saved view", views::delete).needs(Permission::Read),
    ]
}

fn of_quarantine() -> Vec<Route> {
    vec![
        Route::get("/v1/quarantine", "List quarantined migrations with their problems", quarantine::list),
        Route::get(
            "/v1/quarantine/causes",
            "Group quarantined migrations by cause, the most frequent first",
            quarantine::causes,
        ),
        Route::get("/v1/quarantine/{id}", "One quarantined migration, by id, dataset or target", quarantine::show),
        Route::post(
            "/v1/quarantine/replay",
            "Open the next run of quarantined migrations, by ids or all that a filter selects",
            quarantine::replay,
        ),
        Route::post(
            "/v1/quarantine/discard",
            "End quarantined migrations, by ids or all that a filter selects",
            quarantine::discard,
        ),
    ]
}

fn of_audit() -> Vec<Route> {
    vec![
        Route::get("/v1/audit", "The audit log, the newest record first", audit::list),
        Route::get("/v1/audit/export", "Export the audit log as JSON lines, the oldest record first", audit::export)
            .answer(Media::Lines(of::<Record>)),
        Route::get(
            "/v1/audit/head",
            "The audit log's newest record by its number and hash, which vouches for all before it",
            audit::head,
        ),
    ]
}

fn of_fleet() -> Vec<Route> {
    vec![
        Route::get("/v1/fleet", "The fleet as this node sees it", fleet::show),
        Route::get(
            "/v1/fleet/bottleneck",
            "Where the fleet's time went in the last minutes, and what would help",
            overview::bottleneck,
        ),
        Route::get(
            "/v1/fleet/demand",
            "How many nodes the work needs and why; autoscalers read `machines`",
            fleet::demand,
        ),
        Route::get("/v1/fleet/history", "How many slots were in use, as this node heard it", fleet::history),
        Route::post(
            "/v1/fleet/tokens",
            "Make a token with which one node may join, or many into the pool",
            fleet::issue_token,
        )
        .needs(Permission::Administer),
        Route::get("/v1/fleet/tokens", "List join tokens, by hashes of their secrets", fleet::tokens)
            .needs(Permission::Administer),
        Route::delete(
            "/v1/fleet/tokens/{hash}",
            "Revoke a join token, by the SHA-256 of its secret",
            fleet::revoke_token,
        ),
        Route::get("/v1/nodes/{id}", "One node, by id or address", fleet::node),
        Route::delete("/v1/nodes/{id}", "Remove a node for good; what it owned goes to others", fleet::remove),
        Route::post("/v1/nodes/{id}/drain", "Let a node hand over its work, or take work again", fleet::drain)
            .needs(Permission::Administer),
        Route::get("/v1/debug/digest", "A digest of this node's ledger state", fleet::digest),
    ]
}

fn of_node() -> Vec<Route> {
    let text = Media::Text("text/plain");
    vec![
        Route::get("/v1/status", "The node at a glance", overview::status),
        Route::get("/v1/blobs/{hash}", "A document by its hash: plans, evidence", blobs::show).answer(Media::AnyJson),
        Route::get("/v1/openapi.json", "This document", openapi::serve).answer(Media::AnyJson),
        Route::get("/v1/policy-schema.json", "JSON Schema of policy documents", overview::policy_schema)
            .answer(Media::AnyJson),
        Route::post(
            "/v1/messages/test",
            "Send a test message from this node to one receiver, or to all",
            messages::test,
        )
        .needs(Permission::Administer),
        Route::get("/healthz", "Liveness probe", overview::alive).answer(text).open(),
        Route::get("/readyz", "Readiness probe: the node has a session and a quorum", overview::ready)
            .answer(text)
            .open(),
        Route::get("/metrics", "Prometheus metrics", overview::metrics).answer(text),
    ]
}
