//! What an action did, said once on the page that it leads to.
//!
//! A cookie carries it there, so the address stays as it was and loading the page again repeats nothing. The cookie holds a word of a
//! fixed list and two numbers, never text that a page would show.

use axum::extract::Request;
use axum::http::header::{COOKIE, SET_COOKIE};
use axum::http::{HeaderMap, HeaderValue, Method};
use axum::middleware::Next;
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use skein_model::shown::counted;
use skein_protocol::api::BulkAction;

use super::page::local_time;

const COOKIE_NAME: &str = "skein_notice";
/// Takes the cookie away.
const DELIVERED: &str = "skein_notice=; HttpOnly; SameSite=Strict; Path=/console; Max-Age=0";
/// The browser follows the redirect at once; a notice that was not shown by then would confuse.
const LIFE_SECONDS: u32 = 30;

tokio::task_local! {
    /// The notice of the page that is being made. Any page can be led back to, so the frame shows it and no handler knows of it.
    static PENDING: Notice;
}

/// What was done.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Done {
    Action(BulkAction),
    Discarded,
    Submitted,
    /// A version of a policy was submitted, and waits for an approval.
    VersionPending,
    VersionApproved,
    VersionRejected,
    /// A policy was submitted as it is applied already.
    Unchanged,
    Drained,
    Restored,
    Revoked,
    Synced,
    /// A task of published tables was requested.
    Requested,
    /// A decision about a cut-over was recorded.
    Decided,
}

impl Done {
    fn as_str(self) -> &'static str {
        match self {
            Self::Action(action) => action.as_str(),
            Self::Discarded => "discarded",
            Self::Submitted => "submitted",
            Self::VersionPending => "version-pending",
            Self::VersionApproved => "version-approved",
            Self::VersionRejected => "version-rejected",
            Self::Unchanged => "unchanged",
            Self::Drained => "drained",
            Self::Restored => "restored",
            Self::Revoked => "revoked",
            Self::Synced => "synced",
            Self::Requested => "requested",
            Self::Decided => "decided",
        }
    }

    fn all() -> impl Iterator<Item = Self> {
        let others = [
            Self::Discarded,
            Self::Submitted,
            Self::VersionPending,
            Self::VersionApproved,
            Self::VersionRejected,
            Self::Unchanged,
            Self::Drained,
            Self::Restored,
            Self::Revoked,
            Self::Synced,
            Self::Requested,
            Self::Decided,
        ];
        BulkAction::ALL.into_iter().map(Self::Action).chain(others)
    }

    /// The notice of something that was done once.
    pub(crate) fn once(self) -> Notice {
        Notice { done: self, count: 1, empty_until: None }
    }
}

/// What was done, and to how many.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Notice {
    pub(crate) done: Done,
    pub(crate) count: u32,
    /// Until when readers find an empty table where one was rolled back, milliseconds since 1970.
    pub(crate) empty_until: Option<u64>,
}

impl Notice {
    /// Leads to a page of the console, which then shows this.
    pub(crate) fn at(self, address: &str) -> Response {
        let value = self.written();
        let cookie = format!("{COOKIE_NAME}={value}; HttpOnly; SameSite=Strict; Path=/console; Max-Age={LIFE_SECONDS}");
        ([(SET_COOKIE, cookie)], Redirect::to(address)).into_response()
    }

    /// The notice for the page that is being made.
    pub(crate) fn pending() -> Option<Self> {
        PENDING.try_with(|notice| *notice).ok()
    }

    fn written(self) -> String {
        format!("{}.{}.{}", self.done.as_str(), self.count, self.empty_until.unwrap_or_default())
    }

    fn read(text: &str) -> Option<Self> {
        let (word, numbers) = text.split_once('.')?;
        let (count, until) = numbers.split_once('.')?;
        Some(Self {
            done: Done::all().find(|done| done.as_str() == word)?,
            count: count.parse().ok()?,
            empty_until: Some(until.parse().ok()?).filter(|until| *until > 0),
        })
    }

    fn sentence(self) -> String {
        let count = u64::from(self.count);
        let (plans, migrations) = (counted(count, "plan"), counted(count, "migration"));
        match self.done {
            Done::Action(BulkAction::Approve) => format!("Approved {plans}."),
            Done::Action(BulkAction::Reject) => format!("Rejected {plans}."),
            Done::Action(BulkAction::Pause) => format!("Paused {migrations}."),
            Done::Action(BulkAction::Resume) => format!("Resumed {migrations}."),
            Done::Action(BulkAction::Retry | BulkAction::Replay) => format!("Restarted {migrations}."),
            Done::Action(BulkAction::Cancel) => format!("Cancelled {migrations}."),
            Done::Action(BulkAction::Rollback) => format!("Started to roll back {migrations}."),
            Done::Synced => "Requested a round: it copies what has changed in the source.".to_owned(),
            Done::Requested => format!("Requested for {}.", counted(count, "table")),
            Done::Decided => "Your decision is recorded.".to_owned(),
            Done::Discarded => format!("Discarded {migrations}."),
            Done::Submitted => format!("Submitted, with {}.", counted(count, "new migration")),
            Done::VersionPending => "Submitted. The new version takes effect once it is approved.".to_owned(),
            Done::VersionApproved => "Approved the new version.".to_owned(),
            Done::VersionRejected => "Rejected the new version.".to_owned(),
            Done::Unchanged => "Nothing changed: the policy is applied like this already.".to_owned(),
            Done::Drained => "The node is handing over its work.".to_owned(),
            Done::Restored => "The node takes work again.".to_owned(),
            Done::Revoked => "Revoked the token. Whoever signed in with it is signed out.".to_owned(),
        }
    }

    /// As a page shows it.
    pub(crate) fn shown(self) -> Markup {
        html! {
            div #notice.notice.good role="status" { p {
                strong { (self.sentence()) }
                @if let Some(until) = self.empty_until { " " (empty_until(until)) }
            } }
        }
    }
}

/// What readers find where a target was rolled back.
pub(crate) fn empty_until(millis: u64) -> Markup {
    html! { "Until " (local_time(millis)) " readers find an empty table in its place, then none." }
}

/// Hands the browser's notice to the page that it asks for, and takes the cookie away.
pub(crate) async fn deliver(request: Request, next: Next) -> Response {
    // Live pages of other tabs ask all the time, and would take it from the page that it is meant for.
    let is_page = request.method() == Method::GET
        && !request.headers().contains_key("hx-request")
        && request.uri().path() != "/console/events";
    let Some(notice) = carried(request.headers()).filter(|_| is_page) else { return next.run(request).await };
    let mut response = PENDING.scope(notice, next.run(request)).await;
    response.headers_mut().append(SET_COOKIE, HeaderValue::from_static(DELIVERED));
    response
}

fn carried(headers: &HeaderMap) -> Option<Notice> {
    let lines = headers.get_all(COOKIE).iter().filter_map(|value| value.to_str().ok());
    let mut pairs = lines.flat_map(|line| line.split(';'));
    Notice::read(pairs.find_map(|pair| pair.trim().strip_prefix(COOKIE_NAME)?.strip_prefix('='))?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_notice_survives_its_cookie_and_nothing_else_is_read_as_one() {
        for done in Done::all() {
            let notice = Notice { done, count: 19, empty_until: Some(1_700_000_000_000) };
            assert_eq!(Notice::read(&notice.written()), Some(notice));
            assert_eq!(Notice::read(&done.once().written()), Some(done.once()));
        }
        for wrong in ["", "pause", "pause.1", "explode.1.0", "pause.many.0", "pause.1.0.0", "<b>.1.0"] {
            assert_eq!(Notice::read(wrong), None, "{wrong}");
        }
    }
}
