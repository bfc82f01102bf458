//! One migration: where it is and what one can do, above a tab for each thing that one may want to see of it.
//!
//! In: the record, plan and report that the API gives. Out: pages. Each tab has an address of its own.

pub(crate) mod anomalies;
pub(crate) mod consumers;
mod evidence;
mod head;
mod lifecycle;
mod log;
mod plan;
mod raw;
mod rounds;
mod sample;
mod schema;
mod timeline;

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use maud::{Markup, html};
use skein_ledger::Phase;
use skein_ledger::access::Permission;
use skein_ledger::migration::HistoryItem;
use skein_model::problem::Code;
use skein_model::shown;
use skein_node_api::Api;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::migrations::{self, approvals};
use skein_protocol::api::{ApprovalRow, BatchRow, MigrationDetail, NextKind};
use skein_protocol::stage::TableStage;

use crate::live::{About, live};
use crate::pages::policies::versions;
use crate::parts::nodes::NodeNames;
use crate::parts::page::{ErrorPage, badge, code, inside, local_time, readiness};
use crate::{Page, Visitor};
pub(crate) use plan::{changes, whole};
pub(crate) use raw::{blob, document};
pub(crate) use sample::{SHOWN, sample, sample_beside_plan, sample_rows};

/// Where migrations stand in the navigation.
const AT: &str = "/console/migrations";
/// The tabs: what follows the migration's address, and their names.
const TABS: [(&str, &str); 11] = [
    ("", "Overview"),
    ("/plan", "Plan"),
    ("/preview", "Sample rows"),
    ("/report", "Evidence"),
    ("/anomalies", "Anomalies"),
    ("/consumers", "Consumers"),
    ("/rounds", "Rounds"),
    ("/verification", "Verification"),
    ("/retirement", "Retirement"),
    ("/logs", "Logs"),
    ("/json", "JSON"),
];

/// A migration as a visitor sees it.
pub(crate) struct Subject {
    pub(crate) detail: MigrationDetail,
    /// Its plan, if that waits for an approval.
    pub(crate) waiting: Option<ApprovalRow>,
    /// Whether the visitor may approve that plan or, without one, the policy's pending version.
    may_approve: bool,
    /// The number of places in code and of recent readers that use it, if any are reported.
    consumers: Option<u64>,
}

impl Subject {
    /// The migration that is called `name`, if the visitor sees it.
    pub(crate) async fn find(api: &Api, visitor: &Visitor, name: &str) -> Result<Self, ApiError> {
        let detail = migrations::detail(api, &visitor.caller.rights, name).await?;
        let waiting = api.core.ledger.read(|state| approvals::one(state, &visitor.caller, detail.row.id))?;
        let scans = migrations::consumers::of_table(api, &visitor.caller, name)?;
        let places: u64 = scans.iter().map(|one| one.scan.consumers.len() as u64).sum();
        let readers = migrations::usage::of_table(api, &visitor.caller, name)?.recent_readers;
        let consumers = (!scans.is_empty() || readers > 0).then_some(places + readers);
        let may_approve = match &waiting {
            Some(plan) => plan.refused.is_none(),
            None => versions::pending(api, visitor, &detail.row.policy).is_some_and(|one| one.refused.is_none()),
        };
        Ok(Self { detail, waiting, may_approve, consumers })
    }

    fn next_kind(&self) -> Option<NextKind> {
        self.detail.next.as_ref().map(|step| step.kind)
    }

    /// The number or word beside a tab's name, which tells whether the tab is worth opening.
    fn tab_mark(&self, tab: &str) -> Option<String> {
        let row = &self.detail.row;
        match tab {
            "/anomalies" if row.problem == Some(Code::Anomaly) => Some("found".to_owned()),
            "/consumers" => self.consumers.map(shown::number),
            "/rounds" => Some(shown::number(row.follow.as_ref().map_or(0, |follow| follow.rounds))),
            "/verification" if row.missing_rows().is_none() => {
                Some(row.follow.as_ref()?.verified.as_ref()?.result.name().to_owned())
            }
            _ => None,
        }
    }

    /// The page of a tab.
    fn page(&self, visitor: &Visitor, tab: &str, content: Markup) -> Markup {
        let row = &self.detail.row;
        let name = TABS.iter().find(|(known, _)| *known == tab).map_or("", |(_, name)| *name);
        let title = if tab.is_empty() { row.dataset.to_string() } else { format!("{}: {name}", row.dataset) };
        let about = About::Migration(row.id);
        let has = |place: &str| match place {
            "/anomalies" | "/consumers" => !row.compares,
            "/rounds" | "/verification" => row.follow.is_some() || row.phase == Phase::Committed,
            "/retirement" => {
                row.follow.as_ref().is_some_and(|follow| follow.handover.is_some())
                    && visitor.may_in(&row.team, Permission::Operate)
            }
            _ => true,
        };
        let tabs = html! {
            nav aria-label="About this migration" { ul.tabs { @for (place, name) in TABS.into_iter().filter(|(place, _)| has(place)) {
                li.apart[place == "/logs"] { a href={ (AT) "/" (row.id) (place) } aria-current=[(place == tab).then_some("page")] {
                    (name) @if let Some(mark) = self.tab_mark(place) { " " span.count { (mark) } }
                } }
            } } }
        };
        // Plans and evidence are read as they were when the page was asked for; where the migration is, changes above them.
        let content = match tab {
            "" | "/rounds" | "/verification" => {
                live(visitor, about, html! { (head::head(visitor, self, tab)) (tabs) (content) })
            }
            _ => html! { (live(visitor, about, head::head(visitor, self, tab))) (tabs) (content) },
        };
        inside(visitor, AT, &title, content)
    }
}

pub(crate) async fn show(
    State(api): State<Arc<Api>>,
    Extension(visitor): Extension<Visitor>,
    Path(name): Path<String>,
) -> Page {
    let subject = Subject::find(&api, &visitor, &name).await.map_err(|error| ErrorPage::new(&visitor, error))?;
    let (detail, now) = (&subject.detail, api.core.now());
    let names = NodeNames::read(&api);
    let ready = migrations::programme::readiness_of(&api, &visitor.caller, &name)
        .await
        .map_err(|error| ErrorPage::new(&visitor, error))?;
    let content = html! {
        div.card { (head::facts_of(detail, &names)) }
        @if detail.row.stage >= Some(TableStage::Copied) && !detail.row.compares { (readiness(&ready)) }
        (timeline::timeline(detail, &names, now))
        (batches(&detail.batches, &names, now))
        (history(&detail.history))
    };
    Ok(subject.page(&visitor, "", content))
}

fn batches(rows: &[BatchRow], names: &NodeNames, now: u64) -> Markup {
    // What needs a person comes first, then what goes on.
    let mut sorted: Vec<&BatchRow> = rows.iter().collect();
    let rank = |row: &BatchRow| match (row.state.as_str(), row.failures > 0 || row.problem.is_some()) {
        ("done", false) => 3,
        ("done", true) => 2,
        (_, true) => 0,
        (_, false) => 1,
    };
    sorted.sort_by_key(|row| rank(row));
    html! {
        h2 { "Batches" }
        @if rows.is_empty() { p { "None yet: they are made by the plan." } } @else {
            div.scrolls tabindex="0" role="region" aria-label="Batches" { table {
                thead { tr {
                    th scope="col" { "Batch" } th scope="col" { "State" } th scope="col" { "Node" }
                    th scope="col" { "Began" } th.number scope="col" { "Took" } th.number scope="col" { "Failures" }
                    th.number scope="col" { "Rows read" } th.number scope="col" { "Removed" } th.number scope="col" { "Written" }
                    th.number scope="col" { "Size" } th scope="col" { "Last failure" }
                } }
                tbody { @for row in sorted { tr id={ "batch-" (row.id) } {
                    th scope="row" { (row.id) }
                    td data-label="State" { (state(row)) }
                    td data-label="Node" { @if let Some(node) = row.node { (names.of(node)) } }
                    td data-label="Began" { @if let Some(began) = row.started_at { (local_time(began)) } }
                    td.number data-label="Took" { @if let Some(began) = row.started_at { (lasted(row, began, now)) } }
                    td.number data-label="Failures" { (row.failures) }
                    td.number data-label="Rows read" { (shown::number(row.rows_in)) }
                    td.number data-label="Removed" { (shown::number(row.rows_removed)) }
                    td.number data-label="Written" { (shown::number(row.rows_out)) }
                    td.number data-label="Size" { (shown::bytes(row.bytes_out)) }
                    td.wrap data-label="Last failure" { @if let Some(problem) = &row.problem { (code(problem.code)) " " (problem.why) } }
                } } }
            } }
        }
    }
}

/// How long a batch took, or takes so far.
fn lasted(row: &BatchRow, began: u64, now: u64) -> Markup {
    let end = row.ended_at.filter(|_| row.state == "done");
    html! { (shown::took(end.unwrap_or(now).saturating_sub(began))) @if end.is_none() { " so far" } }
}

/// A batch's state with a sign and a colour.
fn state(row: &BatchRow) -> Markup {
    let (kind, sign) = match (row.state.as_str(), row.failures) {
        ("done", _) => ("good", "✓"),
        ("running", _) => ("runs", "▶"),
        (_, 0) => ("waits", "○"),
        _ => ("bad", "✕"),
    };
    html! { span class={ "badge " (kind) } { span aria-hidden="true" { (sign) " " } (row.state) } }
}

fn history(items: &[HistoryItem]) -> Markup {
    html! {
        h2 { "Who did what" }
        ol.history reversed { @for item in items.iter().rev() { li id={ "entry-" (item.index) } {
            (local_time(item.at_millis)) " " (badge(item.phase)) " " span { (item.shown()) " " small { "run " (item.run) ", by " (item.actor) } }
        } } }
    }
}

pub(crate) use evidence::{grants, report, traffic};
pub(crate) use lifecycle::{findings, retirement, verification};
pub(crate) use log::log;
pub(crate) use plan::plan;
pub(crate) use raw::json;
pub(crate) use rounds::rounds;
