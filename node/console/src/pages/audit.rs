//! The audit log: who changed what, when and why, with filters in the address.

use maud::{Markup, html};
use skein_ledger::audit::{Action, Head, Record};
use skein_model::shown;
use skein_node_api::handlers::audit::{self, Wanted};
use skein_node_api::request::extract::{Call, Params};
use skein_protocol::api::{AuditFilter, AuditPage};
use skein_protocol::search::Search;

use crate::parts::download::attachment;
use crate::parts::form::{search_field, search_form};
use crate::parts::page::{inside, local_time, page_links, policy_address, signed_badge};
use crate::parts::table::Table;
use crate::parts::with_fields;
use crate::{Page, Reply, Visit};

/// Where the page is.
const PLACE: &str = "/console/audit";
/// Records on a page of the console: a few screens.
const ON_A_PAGE: u32 = 50;
/// The names that one record shows. A search finds the others, and the download has all.
const SHOWN_NAMES: usize = 100;

pub(crate) async fn list(Visit(api, visitor): Visit, Params(filter): Params<AuditFilter>) -> Page {
    let filter = AuditFilter { limit: Some(filter.limit.unwrap_or(ON_A_PAGE)), ..filter };
    let wanted = Wanted::new(filter.clone())?;
    let mut page = audit::page(&api.core, &visitor.caller.rights, &wanted).await?;
    for record in &mut page.items {
        record.subject = api.core.ledger.read(|state| state.with_node_names(&record.subject));
    }
    let head = api.core.ledger.read(|state| state.audit().head());
    let content = html! { (search(&filter)) (table(&filter, &page)) (proof(&filter, head)) };
    Ok(inside(&visitor, PLACE, "Audit", content))
}

/// Everything that the filter selects, as a file.
pub(crate) async fn export(Visit(api, visitor): Visit, filter: Params<AuditFilter>) -> Reply {
    Ok(attachment("audit.jsonl", audit::export(Call(api, visitor.caller), filter).await?))
}

/// An action in words.
fn words(action: Action) -> String {
    action.as_str().replace('_', " ")
}

/// What an action does to what runs, as a colour and a sign.
fn badge(action: Action) -> Markup {
    let (kind, sign) = match action {
        Action::PolicyApplied
        | Action::Resumed
        | Action::Retried
        | Action::NodeRestored
        | Action::RepairRequested
        | Action::LateCopyRequested
        | Action::CutoverRequested => ("runs", "▶"),
        Action::PlansApproved
        | Action::ConsumersReported
        | Action::QuestionAnswered
        | Action::Detached
        | Action::CutoverApproved
        | Action::CutoverConfirmed
        | Action::Retired => ("good", "✓"),
        Action::PlansRejected
        | Action::ProposalDismissed
        | Action::AnomalyExpected
        | Action::AnomalyUnexpected
        | Action::Cancelled
        | Action::NodeRemoved
        | Action::CutoverAborted => ("bad", "✕"),
        Action::Paused | Action::Unfollowed | Action::NodeDrained => ("held", "‖"),
        Action::RolledBack | Action::PartlyRolledBack | Action::Reverted => ("back", "↶"),
        Action::TokenIssued | Action::JoinTokenIssued | Action::NodeAdmitted => ("asks", "+"),
        Action::TokenRevoked | Action::JoinTokenRevoked => ("asks", "−"),
        Action::SignedIn | Action::RowsRead => ("waits", "→"),
        Action::SignedOut => ("over", "←"),
    };
    signed_badge(kind, sign, &words(action))
}

fn search(filter: &AuditFilter) -> Markup {
    let AuditFilter { actor, action, text, since, until, oldest_first, .. } = filter;
    let chosen = action.as_deref().unwrap_or_default();
    let fields = html! {
        div { label for="text" { "Subject or reason" } input #text type="search" name="text" value=[text.as_deref()]; }
        (search_field("Who", "actor", actor.as_deref()))
        div {
            label for="action" { "What" }
            select #action name="action" {
                option value="" { "everything" }
                @for one in Action::ALL { option value=(one.as_str()) selected[one.as_str() == chosen] { (words(one)) } }
                // Several, or one that is written by hand.
                @if chosen.contains(',') { option value=(chosen) selected { (chosen.replace('_', " ")) } }
            }
        }
        div { label for="since" { "From" } input #since type="date" name="since" value=[since.as_deref()]; }
        div { label for="until" { "To" } input #until type="date" name="until" value=[until.as_deref()]; }
        div {
            label for="order" { "Order" }
            select #order name="oldestFirst" {
                option value="false" { "newest first" }
                option value="true" selected[*oldest_first == Some(true)] { "oldest first" }
            }
        }
    };
    search_form(PLACE, fields)
}

fn table(filter: &AuditFilter, page: &AuditPage) -> Markup {
    html! {
        @if page.items.is_empty() {
            p.empty role="status" {
                @if page.next.is_some() { "Nothing yet: earlier records were not searched." } @else { "No change matches." }
            }
        } @else {
            (Table::new("Changes", &page.items)
                .column("When", |record| local_time(record.at_millis))
                .heading("Who", |record| html! {
                    @let by = AuditFilter { actor: Some(record.actor.clone()), ..filter.clone() };
                    a href=(address(PLACE, &by, None)) { (record.actor) }
                })
                .column("What", |record| badge(record.action))
                .wrapped("Subject", |record| subject(record, filter.text.as_deref().unwrap_or_default()))
                .wrapped("Why", |record| &record.reason)
                .number("Record", |record| html! { (record.sequence) " " small { code { (record.hash.short()) } } }))
        }
        (page_links(filter.cursor.is_none(), page.next.as_deref(), |cursor| address(PLACE, filter, cursor)))
    }
}

/// The subject, above the tables and partitions that it leaves out: those that a search has found, or else all, folded.
fn subject(record: &Record, searched: &str) -> Markup {
    let search = Search::new(searched);
    let is_found = !searched.trim().is_empty() && search.names_in(record).next().is_some();
    let search = if is_found { search } else { Search::new("") };
    let names: Vec<&str> = search.names_in(record).map(String::as_str).collect();
    let listed = names.len().min(SHOWN_NAMES);
    html! { div {
        @match &record.policy {
            Some(policy) => { a href=(policy_address(policy)) { (record.subject) } }
            None => { (record.subject) }
        }
        @if record.migrations > 0 { " " small { (shown::counted(record.migrations.into(), "migration")) } }
        @if names.iter().any(|name| !record.subject.contains(name)) {
            details open[is_found] {
                summary { @if is_found { "Matching names" } @else { "All names" } }
                (shown::and_more(names[..listed].join(", "), (names.len() - listed) as u64))
            }
        }
    } }
}

/// How one makes sure that all of this is true.
fn proof(filter: &AuditFilter, head: Head) -> Markup {
    html! {
        ul.links {
            li { a href=(address("/console/audit/export", filter, None)) download { "Download what is selected (JSON lines)" } }
            li { a href="/console/audit/export" download { "Download all" } }
        }
        details {
            summary { "Was anything altered?" }
            p { "Each record has the hash of the one before, so the newest one vouches for all. Now it is record "
                (shown::number(head.sequence)) " with the hash" }
            p { code { (head.hash) } }
            p { "Keep this hash to check later that no record was altered or removed: "
                code { "skein audit verify --head " (head.hash) } }
        }
    }
}

/// The address of a page of records.
fn address(place: &str, filter: &AuditFilter, cursor: Option<&str>) -> String {
    with_fields(place, &AuditFilter { limit: None, cursor: cursor.map(str::to_owned), ..filter.clone() })
}
