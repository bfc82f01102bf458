//! What an action did, said once on the page that it leads to.
//!
//! A cookie carries it there, so the address stays as it was and loading the page again repeats nothing. The cookie holds a word of a
//! fixed list and some numbers, never text that a page would show.

use axum::extract::Request;
use axum::http::header::{COOKIE, SET_COOKIE};
use axum::http::{HeaderMap, HeaderValue, Method};
use axum::middleware::Next;
use axum::response::{IntoResponse, Redirect, Response};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use maud::{Markup, html};
use serde::{Deserialize, Serialize};
use skein_model::shown::counted;
use skein_protocol::api::{ApprovalCount, Verb};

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
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Done {
    Action(Verb),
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
    /// A decision about a cut-over or about code was recorded.
    Decided,
}

impl Done {
    /// The notice of something that was done once.
    pub(crate) fn once(self) -> Notice {
        Notice { done: self, count: 1, empty_until: None, approvals: None }
    }
}

/// What was done, and to how many.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Notice {
    pub(crate) done: Done,
    pub(crate) count: u32,
    /// Until when readers find an empty table where one was rolled back, milliseconds since 1970.
    pub(crate) empty_until: Option<u64>,
    pub(crate) approvals: Option<ApprovalCount>,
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
        URL_SAFE_NO_PAD.encode(serde_json::json!(self).to_string())
    }

    fn read(text: &str) -> Option<Self> {
        serde_json::from_slice(&URL_SAFE_NO_PAD.decode(text).ok()?).ok()
    }

    fn sentence(self) -> String {
        let count = u64::from(self.count);
        let (plans, migrations) = (counted(count, "plan"), counted(count, "migration"));
        match self.done {
            Done::Action(Verb::Approve) => format!("Approved {plans}."),
            Done::Action(Verb::Reject) => format!("Rejected {plans}."),
            Done::Action(Verb::Pause) => format!("Paused {migrations}."),
            Done::Action(Verb::Resume) => format!("Resumed {migrations}."),
            Done::Action(Verb::Retry | Verb::Replay) => format!("Restarted {migrations}."),
            Done::Action(Verb::Cancel) => format!("Cancelled {migrations}."),
            Done::Action(Verb::Rollback) => format!("Started to roll back {migrations}."),
            Done::Action(Verb::Sync) => "Requested a round: it copies what has changed in the source.".to_owned(),
            Done::Action(_) => format!("Requested for {}.", counted(count, "table")),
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
                @if let Some(approvals) = self.approvals { " " (approvals) }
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
        let approvals = Some(ApprovalCount { given: 1, wanted: 2 });
        for done in [Done::Action(Verb::Pause), Done::Drained] {
            let notice = Notice { done, count: 19, empty_until: Some(1_700_000_000_000), approvals };
            assert_eq!(Notice::read(&notice.written()), Some(notice));
            assert_eq!(Notice::read(&done.once().written()), Some(done.once()));
        }
        for wrong in ["", "{}", r#"{"done":"<b>","count":1}"#, r#"{"done":"Drained","count":"many"}"#] {
            assert_eq!(Notice::read(wrong), None, "{wrong}");
            assert_eq!(Notice::read(&URL_SAFE_NO_PAD.encode(wrong)), None, "{wrong}");
        }
    }
}
