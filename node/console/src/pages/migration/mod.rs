//! One migration: where it is and what one can do, above a tab for each thing that one may want to see of it.
//!
//! In: the record, plan and report that the API gives. Out: pages. Each tab has an address of its own.

pub(crate) mod anomalies;
pub(crate) mod consumers;
mod evidence;
mod head;
mod lifecycle;
mod log;
pub(crate) mod losses;
mod plan;
mod raw;
mod rounds;
mod sample;
mod schema;
mod timeline;

use axum::extract::Path;
use maud::{Markup, html};
use skein_ledger::policies::PolicyRecord;
use skein_model::ids::Generation;
use skein_model::shown;
use skein_node_api::Api;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::migrations::{self, approvals};
use skein_protocol::api::{ApprovalRow, BatchRow, MigrationDetail, NextKind};
use skein_protocol::stage::TableStage;

use super::versions;
use crate::live::{About, live};
use crate::parts::nodes::NodeNames;
use crate::parts::page::{code, inside, local_time, readiness, signed_badge};
use crate::parts::table::Table;
use crate::{Page, Visit, Visitor};
pub(crate) use plan::{changes, whole};
pub(crate) use raw::document;
pub(crate) use sample::{SHOWN, sample, sample_beside_plan, sample_rows};

/// Where migrations stand in the navigation.
const AT: &str = "/console/migrations";

/// A tab of a table's page.
struct Tab {
    name: &'static str,
    /// What follows the migration's address. The tab leads to the first, and stays marked on the others.
    places: &'static [&'static str],
}

const TABS: [Tab; 5] = [
    Tab { name: "Overview", places: &[""] },
    Tab { name: "Plan", places: &["/plan", "/preview"] },
    Tab { name: "Evidence", places: &["/report"] },
    Tab { name: "Cut-over", places: &["/consumers", "/retirement"] },
    Tab { name: "History", places: &["/rounds", "/logs", "/json"] },
];

/// A migration as a visitor sees it.
pub(crate) struct Subject {
    pub(crate) detail: MigrationDetail,
    /// Its plan, if that waits for an approval.
    pub(crate) waiting: Option<ApprovalRow>,
    /// Whether the visitor may approve that plan or, without one, the policy's pending version.
    may_approve: bool,
    /// The version of its policy that an answer to a loss would change.
    base: Generation,
}

impl Subject {
    /// The migration that is called `name`, if the visitor sees it.
    pub(crate) async fn find(api: &Api, visitor: &Visitor, name: &str) -> Result<Self, ApiError> {
        let detail = migrations::detail(api, &visitor.caller.rights, name).await?;
        let waiting = api.core.ledger.read(|state| approvals::one(state, &visitor.caller, detail.row.id))?;
        let may_approve = match &waiting {
            Some(plan) => plan.refused.is_none(),
            None => versions::pending(api, visitor, &detail.row.policy).is_some_and(|one| one.refused.is_none()),
        };
        let base = api.core.ledger.read(|state| state.policies().get(&detail.row.policy).map(PolicyRecord::base));
        Ok(Self { detail, waiting, may_approve, base: base.unwrap_or_default() })
    }

    fn next_kind(&self) -> Option<NextKind> {
        self.detail.next.as_ref().map(|step| step.kind)
    }

    /// The page at `place`. Its `changing` part follows the table, and the `fixed` part stays as it was read.
    fn page(&self, visitor: &Visitor, place: &str, changing: Markup, fixed: Markup) -> Markup {
        let row = &self.detail.row;
        let current = TABS.iter().find(|tab| tab.places.contains(&place)).unwrap_or(&TABS[0]);
        let title =
            if place.is_empty() { row.dataset.to_string() } else { format!("{}: {}", row.dataset, current.name) };
        let shown = TABS.iter().filter(|tab| !(row.compares && tab.places.contains(&"/consumers")));
        let above = html! {
            (head::head(visitor, self, place))
            nav aria-label="About this migration" { ul.tabs { @for tab in shown { li {
                a href={ (AT) "/" (row.id) (tab.places[0]) } aria-current=[(tab.name == current.name).then_some("page")] { (tab.name) }
            } } } }
            (changing)
        };
        inside(visitor, AT, &title, html! { (live(visitor, About::Migration(row.id), above)) (fixed) })
    }

    /// A page on which only the table's state changes by itself.
    fn fixed_page(&self, visitor: &Visitor, place: &str, content: Markup) -> Markup {
        self.page(visitor, place, html! {}, content)
    }
}

pub(crate) async fn show(Visit(api, visitor): Visit, Path(name): Path<String>) -> Page {
    let subject = Subject::find(&api, &visitor, &name).await?;
    let (detail, now) = (&subject.detail, api.core.now());
    let names = NodeNames::read(&api);
    let ready = migrations::programme::readiness_of(&api, &visitor.caller, &name).await?;
    let content = html! {
        div.card { (head::facts_of(detail, &names)) }
        @if detail.row.stage >= Some(TableStage::Copied) && !detail.row.compares { (readiness(&ready)) }
        (timeline::timeline(detail, &names, now))
        (batches(&detail.batches, &names, now))
    };
    Ok(subject.page(&visitor, "", content, html! {}))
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
            (Table::new("Batches", sorted)
                .ids(|row| format!("batch-{}", row.id))
                .heading("Batch", |row| html! { (row.id) })
                .column("State", state)
                .column("Node", |row| html! { @if let Some(node) = row.node { (names.of(node)) } })
                .column("Began", |row| html! { @if let Some(began) = row.started_at { (local_time(began)) } })
                .number("Took", |row| html! { @if let Some(began) = row.started_at { (lasted(row, began, now)) } })
                .number("Failures", |row| html! { (row.failures) })
                .number("Rows read", |row| shown::number(row.rows_in))
                .number("Removed", |row| shown::number(row.rows_removed))
                .number("Written", |row| shown::number(row.rows_out))
                .number("Size", |row| shown::bytes(row.bytes_out))
                .wrapped("Last failure", |row| html! { @if let Some(problem) = &row.problem { (code(problem.code)) " " (problem.why) } }))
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
    signed_badge(kind, sign, &row.state)
}

pub(crate) use evidence::{evidence, report};
use lifecycle::findings;
pub(crate) use lifecycle::{retirement, roll_back};
pub(crate) use log::log;
pub(crate) use plan::plan;
pub(crate) use raw::json;
pub(crate) use rounds::{rounds, rounds_table};
