//! The one table of routes: the router and the OpenAPI document are both made of it.

mod access;
mod connections;
mod data;
mod lifecycle;
mod openapi;
mod proposals;

use std::sync::Arc;

use axum::http::Method;
use axum::routing::{MethodRouter, delete, get, post};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use skein_ledger::access::Permission;
use skein_ledger::audit::{Head, Record};
use skein_planner::difference::PlanDifference;
use skein_policy::Policy;
use skein_protocol::api::{
    AcceptLossRequest, ActionAnswer, ActionRequest, ApplyAnswer, ApplyQuery, ApprovalFilter, ApprovalRow, AuditFilter,
    AuditHeadQuery, AuditPage, CauseRow, DecisionRequest, DifferenceQuery, Digest, DrainRequest, EventFilter,
    EventPage, Facets, Filter, FleetBottleneck, FleetDemand, FleetHistory, FleetView, HistoryQuery, JoinToken,
    LintAnswer, LogQuery, MessageTest, MessageTests, MigrationDetail, MigrationLog, MigrationRow, NodeDetail, NodeRow,
    Page, PendingVersion, PlanFiles, PlanFilesQuery, PlanLine, PlanQuery, PlannedDataset, PolicyDetail, PolicyFilter,
    PolicyRow, Preview, PreviewQuery, PreviewRequest, QuarantineFilter, QuarantineRequest, QuarantineRow, RemoveQuery,
    Report, ReportQuery, RevokeQuery, RevokedToken, RoundRow, RoundsQuery, RowsPreview, Status, Summary, SyncRequest,
    TokenRequest, TokenRow, ViewRequest, ViewRow,
};

use super::Api;
use super::disclosure::blobs;
use super::handlers::migrations::{self, actions, approvals, bulk, logs, quarantine, versions};
use super::handlers::overview::{self, StatusQuery};
use super::handlers::{audit, events, fleet, messages, plans, policies, preview, reports, views};

type SchemaOf = fn(&mut SchemaGenerator) -> Schema;

/// What a body is.
#[derive(Clone, Copy)]
pub enum Media {
    /// None.
    Nothing,
    /// A JSON document.
    Json(SchemaOf),
    /// A policy document, in YAML or JSON.
    Policy(SchemaOf),
    /// A form, as browsers encode it.
    Form(SchemaOf),
    /// Lines of JSON.
    Lines(SchemaOf),
    /// Text of this media type.
    Text(&'static str),
    /// Some JSON document.
    AnyJson,
    /// A file of this media type.
    File(&'static str),
}

impl Media {}

/// One route.
pub struct Route {
    pub(super) method: Method,
    pub(super) path: &'static str,
    pub(super) summary: &'static str,
    /// What a caller needs; none: it may be called without a token.
    pub(super) needs: Option<Permission>,
    pub(super) query: Option<SchemaOf>,
    pub(super) body: Media,
    pub(super) answer: Media,
    pub(super) handler: MethodRouter<Arc<Api>>,
}

impl Route {
    /// A route that needs the permission to read.
    #[must_use]
    pub fn get(path: &'static str, summary: &'static str, answer: Media, handler: MethodRouter<Arc<Api>>) -> Self {
        let (method, query, body) = (Method::GET, None, Media::Nothing);
        Self { method, path, summary, needs: Some(Permission::Read), query, body, answer, handler }
    }

    fn post(
        path: &'static str,
        summary: &'static str,
        (body, answer): (Media, Media),
        handler: MethodRouter<Arc<Api>>,
    ) -> Self {
        let needs = Some(Permission::Operate);
        Self { method: Method::POST, body, needs, ..Self::get(path, summary, answer, handler) }
    }

    fn delete(path: &'static str, summary: &'static str, answer: Media, handler: MethodRouter<Arc<Api>>) -> Self {
        let needs = Some(Permission::Administer);
        Self { method: Method::DELETE, needs, ..Self::get(path, summary, answer, handler) }
    }

    fn query(self, query: SchemaOf) -> Self {
        Self { query: Some(query), ..self }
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

fn of<T: JsonSchema>(generator: &mut SchemaGenerator) -> Schema {
    generator.subschema_for::<T>()
}

fn json<T: JsonSchema>() -> Media {
    Media::Json(of::<T>)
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
        Route::post("/v1/lint", "Check a policy document", (policy, json::<LintAnswer>()), post(policies::lint))
            .needs(Permission::Read),
        Route::post(
            "/v1/plan",
            "Plan what applying a policy would do; nothing is recorded",
            (policy, Media::Lines(of::<PlanLine>)),
            post(plans::plan),
        )
        .query(of::<PlanQuery>),
        Route::post(
            "/v1/preview",
            "Sample rows of one table before and after a policy's rules; nothing is recorded",
            (policy, json::<RowsPreview>()),
            post(preview::post),
        )
        .query(of::<PreviewQuery>),
        Route::post(
            "/v1/policies",
            "Apply a policy; with a header Idempotency-Key, a repeated call gets its first answer",
            (policy, json::<ApplyAnswer>()),
            post(policies::apply),
        )
        .query(of::<ApplyQuery>),
        Route::get("/v1/policies", "List policies", json::<Page<PolicyRow>>(), get(policies::list))
            .query(of::<PolicyFilter>),
        Route::get("/v1/policies/{name}", "One policy", json::<PolicyDetail>(), get(policies::show)),
        Route::post(
            "/v1/policies/{name}/accept",
            "Accept a kind of loss: apply the policy with one more entry in `spec.accept`",
            (json::<AcceptLossRequest>(), json::<ApplyAnswer>()),
            post(policies::accept),
        ),
    ]
}

fn of_migrations() -> Vec<Route> {
    let text = Media::Text("text/plain");
    vec![
        Route::get("/v1/migrations", "List migrations", json::<Page<MigrationRow>>(), get(migrations::list))
            .query(of::<Filter>),
        Route::get(
            "/v1/migrations/facets",
            "Count the migrations that match a filter, by facet",
            json::<Facets>(),
            get(migrations::facets),
        )
        .query(of::<Filter>),
        Route::get(
            "/v1/migrations/{id}",
            "One migration, by id, or by dataset or target if that names one alone",
            json::<MigrationDetail>(),
            get(migrations::show),
        ),
        Route::get(
            "/v1/migrations/{id}/plan",
            "A migration's plan or refusal",
            json::<PlannedDataset>(),
            get(migrations::plan),
        ),
        Route::get(
            "/v1/migrations/{id}/preview",
            "Sample rows before and after a plan's rules, for the operators and approvers of its team",
            json::<RowsPreview>(),
            get(preview::get),
        )
        .query(of::<PreviewQuery>),
        Route::get(
            "/v1/migrations/{id}/files",
            "The source files of a migration's plan",
            json::<PlanFiles>(),
            get(migrations::files),
        )
        .query(of::<PlanFilesQuery>),
        Route::get("/v1/migrations/{id}/script", "A migration's SQL script", text, get(migrations::script)),
        Route::get(
            "/v1/migrations/{id}/report",
            "A migration's report",
            json::<Report>(),
            get(migrations::show_report),
        ),
        Route::get(
            "/v1/migrations/{id}/logs",
            "A migration's log lines from all nodes",
            json::<MigrationLog>(),
            get(logs::show),
        )
        .query(of::<LogQuery>),
        Route::get(
            "/v1/migrations/{id}/difference",
            "The differences between an earlier plan and the current one",
            json::<PlanDifference>(),
            get(approvals::compare),
        )
        .query(of::<DifferenceQuery>),
        Route::get(
            "/v1/migrations/{id}/approval",
            "The approvals that a migration's plan needs, and whether the caller may; null unless the plan waits",
            json::<Option<ApprovalRow>>(),
            get(approvals::show),
        ),
        Route::get(
            "/v1/approvals",
            "Plans that wait for an approval, and whether they wait for the caller",
            json::<Page<ApprovalRow>>(),
            get(approvals::list),
        )
        .query(of::<ApprovalFilter>),
        Route::get(
            "/v1/approvals/versions",
            "Versions of policies that wait for an approval, with their changes; the list has no pages",
            json::<Vec<PendingVersion>>(),
            get(versions::list),
        )
        .query(of::<ApprovalFilter>),
        Route::post(
            "/v1/actions",
            "Pause, resume, cancel, retry or roll back migrations",
            (json::<ActionRequest>(), json::<ActionAnswer>()),
            post(actions::act),
        ),
        Route::post(
            "/v1/sync",
            "Run a round of published tables now; each is done when its syncsAnswered reaches its present syncsRequested",
            (json::<SyncRequest>(), json::<ActionAnswer>()),
            post(actions::sync),
        ),
        Route::get(
            "/v1/migrations/{id}/rounds",
            "The rounds of a published table with their evidence, the newest first",
            json::<Vec<RoundRow>>(),
            get(migrations::rounds::list),
        )
        .query(of::<RoundsQuery>),
        Route::post(
            "/v1/actions/preview",
            "Preview an action or a decision on many migrations",
            (json::<PreviewRequest>(), json::<Preview>()),
            post(bulk::preview),
        )
        .needs(Permission::Read),
        Route::post(
            "/v1/decisions",
            "Approve or reject plans by their hashes, and pending versions of policies by their numbers",
            (json::<DecisionRequest>(), json::<ActionAnswer>()),
            post(actions::decide),
        )
        .needs(Permission::Decide),
        Route::get(
            "/v1/events",
            "A page of events, or a stream with `Accept: text/event-stream`",
            json::<EventPage>(),
            get(events::list),
        )
        .query(of::<EventFilter>),
    ]
}

fn of_reports() -> Vec<Route> {
    vec![
        Route::get(
            "/v1/reports",
            "The outcomes of migrations in a period, by policy and table",
            json::<Summary>(),
            get(reports::show),
        )
        .query(of::<ReportQuery>),
        Route::get(
            "/v1/reports.csv",
            "The report as CSV, with a line for each table",
            Media::Text(reports::CSV),
            get(reports::table),
        )
        .query(of::<ReportQuery>),
    ]
}

fn of_views() -> Vec<Route> {
    vec![
        Route::get(
            "/v1/views",
            "Saved views of the list of migrations: the caller's own and those shared with it",
            json::<Vec<ViewRow>>(),
            get(views::list),
        ),
        Route::post(
            "/v1/views",
            "Save a view for oneself, a team or everybody",
            (json::<ViewRequest>(), json::<ViewRow>()),
            post(views::save),
        )
        .needs(Permission::Read),
        Route::delete("/v1/views/{id}", "Delete a saved view", json::<ViewRow>(), delete(views::delete))
            .needs(Permission::Read),
    ]
}

fn of_quarantine() -> Vec<Route> {
    vec![
        Route::get(
            "/v1/quarantine",
            "List quarantined migrations with their problems",
            json::<Page<QuarantineRow>>(),
            get(quarantine::list),
        )
        .query(of::<QuarantineFilter>),
        Route::get(
            "/v1/quarantine/causes",
            "Group quarantined migrations by cause, the most frequent first",
            json::<Vec<CauseRow>>(),
            get(quarantine::causes),
        )
        .query(of::<QuarantineFilter>),
        Route::get(
            "/v1/quarantine/{id}",
            "One quarantined migration, by id, dataset or target",
            json::<QuarantineRow>(),
            get(quarantine::show),
        ),
        Route::post(
            "/v1/quarantine/replay",
            "Open the next run of quarantined migrations, by ids or all that a filter selects",
            (json::<QuarantineRequest>(), json::<ActionAnswer>()),
            post(quarantine::replay),
        ),
        Route::post(
            "/v1/quarantine/discard",
            "End quarantined migrations, by ids or all that a filter selects",
            (json::<QuarantineRequest>(), json::<ActionAnswer>()),
            post(quarantine::discard),
        ),
    ]
}

fn of_audit() -> Vec<Route> {
    vec![
        Route::get("/v1/audit", "The audit log, the newest record first", json::<AuditPage>(), get(audit::list))
            .query(of::<AuditFilter>),
        Route::get(
            "/v1/audit/export",
            "Export the audit log as JSON lines, the oldest record first",
            Media::Lines(of::<Record>),
            get(audit::export),
        )
        .query(of::<AuditFilter>),
        Route::get(
            "/v1/audit/head",
            "The audit log's newest record by its number and hash, which vouches for all before it",
            json::<Head>(),
            get(audit::head),
        )
        .query(of::<AuditHeadQuery>),
    ]
}

fn of_fleet() -> Vec<Route> {
    vec![
        Route::get("/v1/fleet", "The fleet as this node sees it", json::<FleetView>(), get(fleet::show)),
        Route::get(
            "/v1/fleet/bottleneck",
            "Where the fleet's time went in the last minutes, and what would help",
            json::<FleetBottleneck>(),
            get(overview::bottleneck),
        )
        .query(of::<StatusQuery>),
        Route::get(
            "/v1/fleet/demand",
            "How many nodes the work needs and why; autoscalers read `machines`",
            json::<FleetDemand>(),
            get(fleet::demand),
        ),
        Route::get(
            "/v1/fleet/history",
            "How many slots were in use, as this node heard it",
            json::<FleetHistory>(),
            get(fleet::history),
        )
        .query(of::<HistoryQuery>),
        Route::post(
            "/v1/fleet/tokens",
            "Make a token with which one node may join, or many into the pool",
            (json::<TokenRequest>(), json::<JoinToken>()),
            post(fleet::issue_token),
        )
        .needs(Permission::Administer),
        Route::get(
            "/v1/fleet/tokens",
            "List join tokens, by hashes of their secrets",
            json::<Vec<TokenRow>>(),
            get(fleet::tokens),
        )
        .needs(Permission::Administer),
        Route::delete(
            "/v1/fleet/tokens/{hash}",
            "Revoke a join token, by the SHA-256 of its secret",
            json::<RevokedToken>(),
            delete(fleet::revoke_token),
        )
        .query(of::<RevokeQuery>),
        Route::get("/v1/nodes/{id}", "One node, by id or address", json::<NodeDetail>(), get(fleet::node)),
        Route::delete(
            "/v1/nodes/{id}",
            "Remove a node for good; what it owned goes to others",
            json::<NodeRow>(),
            delete(fleet::remove),
        )
        .query(of::<RemoveQuery>),
        Route::post(
            "/v1/nodes/{id}/drain",
            "Let a node hand over its work, or take work again",
            (json::<DrainRequest>(), json::<NodeRow>()),
            post(fleet::drain),
        )
        .needs(Permission::Administer),
        Route::get("/v1/debug/digest", "A digest of this node's ledger state", json::<Digest>(), get(fleet::digest)),
    ]
}

fn of_node() -> Vec<Route> {
    let text = Media::Text("text/plain");
    vec![
        Route::get("/v1/status", "The node at a glance", json::<Status>(), get(overview::status))
            .query(of::<StatusQuery>),
        Route::get("/v1/blobs/{hash}", "A document by its hash: plans, evidence", Media::AnyJson, get(blobs::show)),
        Route::get("/v1/openapi.json", "This document", Media::AnyJson, get(openapi::serve)),
        Route::get(
            "/v1/policy-schema.json",
            "JSON Schema of policy documents",
            Media::AnyJson,
            get(overview::policy_schema),
        ),
        Route::post(
            "/v1/messages/test",
            "Send a test message from this node to one receiver, or to all",
            (json::<MessageTest>(), json::<MessageTests>()),
            post(messages::test),
        )
        .needs(Permission::Administer),
        Route::get("/healthz", "Liveness probe", text, get(overview::alive)).open(),
        Route::get("/readyz", "Readiness probe: the node has a session and a quorum", text, get(overview::ready))
            .open(),
        Route::get("/metrics", "Prometheus metrics", text, get(overview::metrics)),
    ]
}
