//! What happened: a page of events, or a stream that goes on.

use std::collections::BTreeSet;

use axum::http::HeaderMap;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use skein_ledger::access::Rights;
use skein_node_runtime::journal::Oldest;
use skein_protocol::api::{Event, EventFilter, EventKind, EventPage};
use skein_protocol::events::Selection;

use super::migrations;
use crate::Api;
use crate::error::ApiError;
use crate::request::extract::{Call, Params};
use crate::request::paging;
use crate::server::serve::Hangup;
use crate::streaming::{self, StreamContent, Wanted};

/// Events that are looked at in one go while a page is filled.
const CHUNK: usize = 1024;

pub(crate) async fn list(
    Call(api, caller): Call,
    hangup: Option<Extension<Hangup>>,
    headers: HeaderMap,
    Params(filter): Params<EventFilter>,
) -> Result<Response, ApiError> {
    let selection = selection(&api, &caller.rights, &filter)?;
    if !streaming::is_wanted(&headers) {
        return Ok(Json(page(&api, &caller.rights, &selection, &filter)?).into_response());
    }
    if filter.before.is_some() || filter.limit.is_some() {
        let why = "a stream has no end";
        return Err(ApiError::invalid("the parameters before and limit", why, "leave them out, or ask for JSON"));
    }
    let after = streaming::last_event(&headers)?.or(filter.after);
    let after = after.unwrap_or_else(|| api.core.ledger.read_at(|index, _| index));
    // A token may expire or be revoked while its holder listens.
    let standing = move |api: &Api| {
        let now = api.core.now();
        let caller = api.core.ledger.read(|state| api.tokens.caller(&headers, &api.core.config, state, now));
        caller.ok().map(|caller| caller.rights)
    };
    let (tells, hangup) = (StreamContent::Events, hangup.map(|Extension(hangup)| hangup));
    Ok(streaming::answer(&api, Wanted { tells, selection, after, standing: Box::new(standing), hangup }))
}

/// Which events a filter selects for a caller.
pub fn selection(api: &Api, rights: &Rights, filter: &EventFilter) -> Result<Selection, ApiError> {
    let migration = filter.migration.as_deref().filter(|name| !name.is_empty());
    Ok(Selection {
        policy: filter.policy.clone().filter(|policy| !policy.0.is_empty()),
        migration: migration.map(|name| migrations::id_of(api, rights, name)).transpose()?,
        kinds: kinds(filter.kind.as_deref().unwrap_or_default())?,
    })
}

fn kinds(given: &str) -> Result<BTreeSet<EventKind>, ApiError> {
    let named = |name: &str| {
        let found = EventKind::from_name(name);
        found.ok_or_else(|| {
            let known: Vec<&str> = EventKind::ALL.iter().map(|kind| kind.as_str()).collect();
            paging::wrong("kind", format!("{name:?} is none"), &format!("write some of {}", known.join(", ")))
        })
    };
    given.split(',').map(str::trim).filter(|name| !name.is_empty()).map(named).collect()
}

/// The events that a filter selects: the first after an index, or the newest.
pub fn page(api: &Api, rights: &Rights, selection: &Selection, filter: &EventFilter) -> Result<EventPage, ApiError> {
    let limit = paging::limit(filter.limit)?;
    let before = filter.before.unwrap_or(u64::MAX);
    Ok(match filter.after {
        Some(after) => onward(api, rights, selection, (after, before), limit),
        None => newest(api, rights, selection, before, limit),
    })
}

fn onward(api: &Api, rights: &Rights, selection: &Selection, (after, before): (u64, u64), limit: usize) -> EventPage {
    let mut page = EventPage { events: Vec::new(), next: after, gap: None };
    loop {
        let chunk = api.core.journal.after(page.next, CHUNK);
        page.gap = page.gap.or(chunk.gap);
        let full = api.core.ledger.read(|state| {
            for event in chunk.events.iter().take_while(|event| event.index < before) {
                if page.events.len() == limit {
                    return true;
                }
                page.next = event.index;
                page.events.extend(event.seen(state, rights, selection));
            }
            false
        });
        if full {
            return page;
        }
        page.next = chunk.upto.min(before.saturating_sub(1)).max(after);
        if !chunk.more || chunk.upto >= before {
            return page;
        }
    }
}

fn newest(api: &Api, rights: &Rights, selection: &Selection, mut before: u64, limit: usize) -> EventPage {
    // What comes while this is put together is for the next call.
    let next = api.core.ledger.read_at(|index, _| index).min(before.saturating_sub(1));
    let (mut events, mut gap): (Vec<Event>, _) = (Vec::new(), None);
    loop {
        let (chunk, oldest) = api.core.journal.before(before.min(next + 1), CHUNK);
        let missing = limit - events.len();
        api.core.ledger.read(|state| {
            events.extend(chunk.iter().filter_map(|event| event.seen(state, rights, selection)).take(missing));
        });
        match (oldest, chunk.last()) {
            _ if events.len() >= limit => break,
            (Oldest::More, Some(last)) => before = last.index,
            (Oldest::Reached(unknown), _) => {
                gap = unknown;
                break;
            }
            (Oldest::More, None) => break,
        }
    }
    events.reverse();
    EventPage { events, next, gap }
}
