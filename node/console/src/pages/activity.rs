//! What happened, the newest first; new lines come in by themselves.

use maud::{Markup, html};
use skein_model::shown;
use skein_node_api::handlers::events;
use skein_node_api::request::extract::Params;
use skein_protocol::api::{Event, EventFilter, EventKind, EventPage};

use crate::live::{About, live};
use crate::parts::form::{hidden, search_field, search_form};
use crate::parts::page::{badge, inside, migration_link, time};
use crate::parts::with_fields;
use crate::{Page, Visit};

/// Where it stands in the navigation.
const AT: &str = "/console/activity";
/// Events on a page: a few screens.
const ON_A_PAGE: u32 = 100;

/// What people look for, and the kinds that it is.
const VIEWS: [(&str, &[EventKind]); 5] = [
    ("Everything", &[]),
    (
        "Troubles",
        &[
            EventKind::Refused,
            EventKind::BatchFailed,
            EventKind::WorkFailed,
            EventKind::Differs,
            EventKind::WithdrawRefused,
            EventKind::NodeExpired,
        ],
    ),
    (
        "People",
        &[
            EventKind::PolicyApplied,
            EventKind::Approved,
            EventKind::Rejected,
            EventKind::Paused,
            EventKind::Resumed,
            EventKind::Cancelled,
            EventKind::Retried,
            EventKind::RollbackRequested,
            EventKind::NodeDrained,
            EventKind::NodeRemoved,
        ],
    ),
    ("Results", &[EventKind::Committed, EventKind::Withdrawn]),
    (
        "Nodes",
        &[
            EventKind::Transferred,
            EventKind::NodeJoined,
            EventKind::NodeStarted,
            EventKind::NodeLeft,
            EventKind::NodeExpired,
            EventKind::NodeDrained,
            EventKind::NodeRemoved,
        ],
    ),
];

pub(crate) async fn show(Visit(api, visitor): Visit, Params(filter): Params<EventFilter>) -> Page {
    // A form sends its empty fields, too.
    let filter = EventFilter {
        limit: Some(filter.limit.unwrap_or(ON_A_PAGE)),
        policy: filter.policy.filter(|policy| !policy.0.is_empty()),
        migration: filter.migration.filter(|name| !name.is_empty()),
        kind: filter.kind.filter(|kind| !kind.is_empty()),
        ..filter
    };
    let selection = events::selection(&api, &visitor.caller.rights, &filter)?;
    let page = events::page(&api, &visitor.caller.rights, &selection, &filter)?;
    let list = lines(&filter, &page);
    // What is past does not change.
    let list = if filter.before.is_some() { list } else { live(&visitor, About::Events(&filter), list) };
    Ok(inside(&visitor, AT, "Activity", html! { (views(&filter)) (search(&filter)) (list) }))
}

fn views(filter: &EventFilter) -> Markup {
    let present = filter.kind.as_deref().unwrap_or_default();
    html! {
        nav aria-label="What is shown" { ul.tabs { @for (name, kinds) in VIEWS {
            @let kinds = kinds.iter().map(|kind| kind.as_str()).collect::<Vec<_>>().join(",");
            @let there = EventFilter { kind: Some(kinds.clone()), before: None, ..filter.clone() };
            li { a href=(address(&there)) aria-current=[(kinds == present).then_some("true")] { (name) } }
        } } }
    }
}

fn search(filter: &EventFilter) -> Markup {
    let fields = html! {
        @if let Some(kind) = &filter.kind { (hidden("kind", kind)) }
        (search_field("Policy", "policy", filter.policy.as_ref().map(|policy| policy.0.as_str())))
        div {
            label for="migration" { "Migration" }
            input #migration name="migration" placeholder="database.table" value=[filter.migration.as_deref()];
        }
    };
    search_form(AT, fields)
}

fn lines(filter: &EventFilter, page: &EventPage) -> Markup {
    let full = filter.limit.is_some_and(|limit| page.events.len() >= limit as usize);
    let older = page.events.first().filter(|_| full).map(|oldest| oldest.index);
    html! {
        @if page.events.is_empty() { p.empty { "No matching events." } }
        ol.events reversed { @for event in page.events.iter().rev() { (line(event)) } }
        @if let (Some(gap), false) = (page.gap, full) {
            p.hint { "What happened before entry " (gap.to + 1) " is not known to this node any more; each migration's page has its history." }
        }
        nav.pages aria-label="Pages" {
            @if filter.before.is_some() { a href=(address(&EventFilter { before: None, ..filter.clone() })) { "Newest" } }
            @if older.is_some() { a rel="next" href=(address(&EventFilter { before: older, ..filter.clone() })) { "Older" } }
        }
    }
}

fn line(event: &Event) -> Markup {
    let named = event.migrations.first().filter(|_| event.migrations_count == 1);
    let linked = named.and_then(|one| Some((one, event.what.strip_prefix(&one.dataset.to_string())?)));
    html! {
        li id={ "event-" (event.index) } {
            span.when { (time(event.at_millis)) }
            span.what {
                @match linked {
                    Some((one, rest)) => { (migration_link(one.id, &one.dataset)) (rest) " " (badge(one.phase)) }
                    None => { (event.what) }
                }
                @if named.is_none() && !event.migrations.is_empty() { (several(event)) }
            }
            small { (event.kind.as_str().replace('_', " ")) " · " (event.actor) }
        }
    }
}

fn several(event: &Event) -> Markup {
    html! {
        details id={ "event-" (event.index) "-migrations" } {
            summary { "Which" }
            ul { @for one in &event.migrations { li { (migration_link(one.id, &one.dataset)) " " (badge(one.phase)) } } }
            @if event.migrations_count > event.migrations.len() as u64 {
                p.hint { "and " (shown::number(event.migrations_count - event.migrations.len() as u64)) " more" }
            }
        }
    }
}

/// The address of the page with this filter.
fn address(filter: &EventFilter) -> String {
    let limit = filter.limit.filter(|limit| *limit != ON_A_PAGE);
    with_fields(AT, &EventFilter { after: None, limit, ..filter.clone() })
}
