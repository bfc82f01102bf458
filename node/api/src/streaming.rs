//! Streams of server-sent events: what happens, told for as long as somebody listens.
//!
//! In: the journal, who listens. Out: the body of an answer that does not end by itself. Holds: how much a stream may make the node
//! keep, how often it is served, and when it ends: with the token, with the node, or when its reader does not read. Not here: what an
//! event is (`skein_protocol::events`).
//!
//! A reader that was cut off comes back with the last id that it has, to any node, and goes on there. So nothing is lost by ending
//! a stream, and each may be ended at any time.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE, RETRY_AFTER};
use axum::http::{HeaderMap, HeaderName, HeaderValue};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures::stream;
use skein_ledger::State;
use skein_ledger::access::Rights;
use skein_ledger::proposals::ProposalState;
use skein_model::problem::{Code, Problem};
use skein_protocol::api::{EVENT_STREAM, GAP_EVENT, LAST_EVENT_ID};
use skein_protocol::events::Selection;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch};
use tokio::time::{sleep, timeout};

use super::Api;
use super::error::ApiError;
use super::request::visibility::sees_policy;
use super::server::serve::Hangup;

/// Streams at once; a quarter of the connections stays free for other calls.
const MAX_STREAMS: usize = 768;
/// Events that are looked at in one go.
const CHUNK: usize = 64;
/// Texts that wait for a reader, of one chunk each; the journal keeps what comes after them.
const WAITING: usize = 2;
/// A reader that takes nothing for so long is cut off.
const SLOW: Duration = Duration::from_secs(30);
/// Something is sent at least so often: proxies and readers take a silent connection for a dead one.
const HEARTBEAT: Duration = Duration::from_secs(15);
/// Between two looks: entries come in swarms, and one look serves them all.
const GATHERING: Duration = Duration::from_millis(50);
/// A page is told of changes this often at most: people do not read faster.
const GLANCE: Duration = Duration::from_secs(2);
/// Each further reader of pages lets all of them wait so much longer. Every notice makes a browser ask for its page again, so this
/// bounds what all of them together ask for: 50 pages a second.
const TURN: Duration = Duration::from_millis(20);

/// The places of a node's streams.
#[derive(Debug)]
pub(super) struct Streams(Arc<Semaphore>);

impl Default for Streams {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(MAX_STREAMS)))
    }
}

impl Streams {
    fn open(&self) -> u32 {
        u32::try_from(MAX_STREAMS - self.0.available_permits()).unwrap_or(u32::MAX)
    }
}

/// What a stream tells.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StreamContent {
    /// Every event, as a JSON document.
    Events,
    /// That something changed (`changed`), and now and then that the node is there (`beat`).
    Changes,
}

/// What the reader may see at this moment; nothing once its token or session is over.
type Standing = Box<dyn Fn(&Api) -> Option<Rights> + Send + Sync>;

/// A stream that is going to be opened.
pub struct Wanted {
    pub tells: StreamContent,
    pub selection: Selection,
    /// The stream begins after this entry.
    pub after: u64,
    pub standing: Standing,
    /// How the reader's connection is ended.
    pub hangup: Option<Hangup>,
}

/// Whether a caller asks for a stream.
pub(super) fn is_wanted(headers: &HeaderMap) -> bool {
    let accepted = headers.get_all(axum::http::header::ACCEPT).iter().filter_map(|value| value.to_str().ok());
    accepted.flat_map(|value| value.split(',')).any(|kind| kind.trim().starts_with(EVENT_STREAM))
}

/// The last event that a reader has, if it comes back.
pub fn last_event(headers: &HeaderMap) -> Result<Option<u64>, ApiError> {
    let Some(given) = headers.get(LAST_EVENT_ID) else { return Ok(None) };
    let read = given.to_str().ok().and_then(|text| text.trim().parse().ok());
    let wrong =
        || ApiError::invalid("Last-Event-ID", "it is not the id of an event", "send the id of an event, or none");
    read.ok_or_else(wrong).map(Some)
}

/// The answer that goes on.
pub fn answer(api: &Arc<Api>, wanted: Wanted) -> Response {
    let Ok(place) = api.streams.0.clone().try_acquire_owned() else {
        let why = format!("it serves {MAX_STREAMS} streams already");
        let problem = Problem::new(Code::NodeBusy, "the stream", why, "try again in a while, or ask another node");
        return ([(RETRY_AFTER, "10")], ApiError::from(problem)).into_response();
    };
    let (to, from) = mpsc::channel::<Bytes>(WAITING);
    let telling = OpenStream {
        api: api.clone(),
        at: wanted.after,
        wanted,
        closed: api.core.journal.closed(),
        to,
        eventless: EventlessFacts::default(),
        _place: place,
    };
    tokio::spawn(telling.run());
    let body = stream::unfold(from, async |mut from| Some((Ok::<_, Infallible>(from.recv().await?), from)));
    let headers = [
        (CONTENT_TYPE, HeaderValue::from_static(EVENT_STREAM)),
        (CACHE_CONTROL, HeaderValue::from_static("no-store")),
        // Some proxies hold answers back until they are complete.
        (HeaderName::from_static("x-accel-buffering"), HeaderValue::from_static("no")),
    ];
    (headers, Body::from_stream(body)).into_response()
}

/// One open stream.
struct OpenStream {
    api: Arc<Api>,
    wanted: Wanted,
    /// Everything up to this entry was told, or does not concern the reader.
    at: u64,
    closed: watch::Receiver<bool>,
    to: mpsc::Sender<Bytes>,
    eventless: EventlessFacts,
    _place: OwnedSemaphorePermit,
}

/// Proposals and scans change a page's next step, but have no events. A stream of changes compares them instead.
#[derive(Default, PartialEq, Eq)]
struct EventlessFacts {
    open_proposals: Vec<u64>,
    /// Only for a stream about one policy or table.
    scan_times: Vec<u64>,
}

impl EventlessFacts {
    fn of(state: &State, rights: &Rights, selection: &Selection) -> Self {
        let policy = selection.policy.as_ref().or_else(|| Some(&state.migration(selection.migration?)?.policy));
        let open = state.proposals().iter().filter(|(_, one)| {
            policy.is_none_or(|policy| *policy == one.made.policy)
                && rights.cover(&one.made.team)
                && one.state(state) == ProposalState::Open
        });
        let record =
            policy.and_then(|policy| state.policies().get(policy)).filter(|record| sees_policy(rights, record));
        let scans = record.into_iter().flat_map(|record| state.repositories(&record.policy.name));
        Self {
            open_proposals: open.map(|(number, _)| *number).collect(),
            scan_times: scans.map(|scan| scan.at_millis).collect(),
        }
    }
}

impl OpenStream {
    /// Tells until the reader goes, its token ends, or the node stops.
    async fn run(mut self) {
        let clock = self.api.core.env.clock.clone();
        let mut applied = self.api.core.ledger.watch();
        // The answer's head goes out with the first bytes.
        let mut text = self.pulse();
        let mut told = clock.monotonic();
        loop {
            applied.mark_unchanged();
            let Some(rights) = (self.wanted.standing)(&self.api) else { return };
            let more = self.look(&rights, &mut text);
            if text.is_empty() && clock.monotonic().saturating_sub(told) >= HEARTBEAT {
                text = self.pulse();
            }
            let news = !text.is_empty();
            if news && !self.send(std::mem::take(&mut text)).await {
                return;
            }
            told = if news { clock.monotonic() } else { told };
            let goes_on = more || self.rest(self.pause(news)).await && self.wait(&mut applied).await;
            if !goes_on {
                return;
            }
        }
    }

    /// Writes what came since; whether there is more.
    fn look(&mut self, rights: &Rights, text: &mut String) -> bool {
        let (core, selection) = (&self.api.core, &self.wanted.selection);
        let mut changed = false;
        loop {
            let chunk = core.journal.after(self.at, CHUNK);
            self.at = self.at.max(chunk.upto);
            match self.wanted.tells {
                StreamContent::Events => {
                    if let Some(gap) = chunk.gap {
                        text.push_str(&message(GAP_EVENT, gap.to, &gap));
                    }
                    core.ledger.read(|state| {
                        let seen = chunk.events.iter().filter_map(|event| event.seen(state, rights, selection));
                        seen.for_each(|event| text.push_str(&message("", event.index, &event)));
                    });
                    return chunk.more;
                }
                StreamContent::Changes => {
                    let concerns = || {
                        core.ledger.read(|state| chunk.events.iter().any(|one| one.concerns(state, rights, selection)))
                    };
                    changed = changed || chunk.gap.is_some() || concerns();
                }
            }
            if !chunk.more {
                break;
            }
        }
        if matches!(self.wanted.tells, StreamContent::Changes) {
            let (index, facts) =
                core.ledger.read_at(|index, state| (index, EventlessFacts::of(state, rights, selection)));
            changed |= index > self.wanted.after && facts != self.eventless;
            self.eventless = facts;
        }
        if changed {
            text.push_str(&message("changed", self.at, &self.at));
        }
        false
    }

    /// Says that the node is there, and how far the reader is, though nothing concerned it.
    fn pulse(&self) -> String {
        match self.wanted.tells {
            StreamContent::Events => format!(": the node is there\nid: {}\n\n", self.at),
            StreamContent::Changes => message("beat", self.at, &self.at),
        }
    }

    async fn send(&self, text: String) -> bool {
        match timeout(SLOW, self.to.send(text.into())).await {
            Ok(sent) => sent.is_ok(),
            Err(_) => {
                tracing::debug!(at = self.at, "a reader takes no events: it is cut off");
                if let Some(hangup) = &self.wanted.hangup {
                    hangup.now();
                }
                false
            }
        }
    }

    /// How long nothing is looked at after this.
    fn pause(&self, news: bool) -> Duration {
        match self.wanted.tells {
            StreamContent::Changes if news => GLANCE.max(TURN * self.api.streams.open()),
            _ => GATHERING,
        }
    }

    /// Waits until there may be something to tell.
    async fn wait(&mut self, applied: &mut watch::Receiver<u64>) -> bool {
        let go_on = tokio::select! {
            biased;
            _ = self.closed.wait_for(|closed| *closed) => false,
            () = self.to.closed() => false,
            applied = applied.changed() => applied.is_ok(),
            () = sleep(HEARTBEAT) => true,
        };
        // One entry concerns many pages at once: they do not come back all at once.
        let turns = TURN.as_millis() as u64 * u64::from(self.api.streams.open());
        match self.wanted.tells {
            StreamContent::Changes if go_on => {
                self.rest(Duration::from_millis(self.api.core.random() % turns.max(1))).await
            }
            _ => go_on,
        }
    }

    /// Does nothing for a while; false if the stream is over meanwhile.
    async fn rest(&mut self, duration: Duration) -> bool {
        tokio::select! {
            biased;
            _ = self.closed.wait_for(|closed| *closed) => false,
            () = self.to.closed() => false,
            () = sleep(duration) => true,
        }
    }
}

/// One message of a stream. JSON has no line breaks outside of its texts, which escape them.
fn message(name: &str, id: u64, data: &impl serde::Serialize) -> String {
    let data = serde_json::to_string(data).unwrap_or_default();
    let name = if name.is_empty() { String::new() } else { format!("event: {name}\n") };
    format!("{name}id: {id}\ndata: {data}\n\n")
}
