//! What pages are made of: the frame, badges, tables of facts, errors.

use axum::response::{IntoResponse, Response};
use maud::{DOCTYPE, Markup, html};
use skein_ledger::Phase;
use skein_model::problem::{Code, Problem};
use skein_model::shown;
use skein_node_api::error::ApiError;
use skein_protocol::api::MigrationRow;
use skein_protocol::readiness::{ReadinessItem, ReadinessState};

use super::navigation;
use super::notice::Notice;
use crate::{Visitor, assets};
pub(crate) use skein_protocol::api::encoded;

/// What waits for a visitor is counted up to this number: beyond it nobody asks how many more there are.
pub(crate) const MOST_COUNTED: usize = 1000;

/// A page for somebody who is signed in. `at` is the place in the navigation that it belongs to.
pub(crate) fn inside(visitor: &Visitor, at: &str, title: &str, content: Markup) -> Markup {
    frame(
        title,
        html! { body.framed {
            a.skip href="#content" { "Skip to content" }
            (navigation::header(visitor, at))
            main #content tabindex="-1" {
                (navigation::parent(at, title))
                h1 { (title) }
                @if let Some(notice) = Notice::pending() { (notice.shown()) }
                (content)
            }
        } },
    )
}

/// A page for anybody.
pub(crate) fn outside(title: &str, content: Markup) -> Markup {
    let name = html! { p { a.name href="/console" { (navigation::logo()) "Skein" } } };
    frame(title, html! { body.outside { main #content { (name) h1 { (title) } (content) } } })
}

fn frame(title: &str, body: Markup) -> Markup {
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { (title) " · Skein" }
                link rel="stylesheet" href=(assets::STYLE.address);
                link rel="icon" type="image/svg+xml" href=(assets::ICON.address);
                @for script in assets::SCRIPTS.iter() { script defer src=(script.address) {} }
            }
            (body)
        }
    }
}

/// A refused or failed request, as a page.
#[derive(Debug)]
pub(crate) struct ErrorPage(Box<(ApiError, Option<Visitor>)>);

impl ErrorPage {
    pub(crate) fn new(visitor: &Visitor, error: ApiError) -> Self {
        Self(Box::new((error, Some(visitor.clone()))))
    }

    /// For somebody who is not signed in.
    pub(crate) fn outside(error: ApiError) -> Self {
        Self(Box::new((error, None)))
    }
}

impl IntoResponse for ErrorPage {
    fn into_response(self) -> Response {
        let (error, visitor) = *self.0;
        let (status, problem) = (error.status, error.into_problem());
        let (title, content) = (format!("{} {}", status.as_u16(), problem.code), explained(&problem));
        let page = match visitor {
            Some(visitor) => inside(&visitor, "", &title, content),
            None => outside(&title, content),
        };
        (status, page).into_response()
    }
}

/// Warnings that must be read before anything else on a page.
pub(crate) fn warnings(all: &[String]) -> Markup {
    html! { @for warning in all { p.notice { strong { "Warning: " } (warning) } } }
}

/// A problem: what, why, what next.
pub(crate) fn explained(problem: &Problem) -> Markup {
    html! {
        div.problem role="alert" {
            p { strong { (code(problem.code)) } " " (problem.what) @if let Some(dataset) = &problem.dataset { " (" (dataset) ")" } }
            p { (problem.why) }
            p.next { strong { "What to do: " } (problem.next) }
        }
    }
}

/// The colour of a phase, as a word of the stylesheets, and the sign that means the same.
pub(crate) fn look(phase: Phase) -> (&'static str, &'static str) {
    match phase {
        Phase::Queued | Phase::Ready => ("waits", "○"),
        Phase::Preparation | Phase::Execution | Phase::Validation | Phase::Commit => ("runs", "▶"),
        Phase::Approval => ("asks", "?"),
        Phase::Committed | Phase::Compared => ("good", "✓"),
        Phase::RollingBack | Phase::RolledBack => ("back", "↶"),
        Phase::Paused => ("held", "‖"),
        Phase::Quarantined => ("bad", "✕"),
        Phase::Cancelled => ("over", "–"),
    }
}

/// A phase in words, with a sign and a colour that mean the same.
pub(crate) fn badge(phase: Phase) -> Markup {
    let (kind, sign) = look(phase);
    html! { span class={ "badge " (kind) } { span aria-hidden="true" { (sign) " " } (phase.as_str().replace('_', " ")) } }
}

/// A table's main badge: its stage once it is published, and its phase while that says more.
pub(crate) fn table_badge(row: &MigrationRow) -> Markup {
    if let Some(missing) = row.missing_rows().filter(|_| row.phase == Phase::Committed) {
        return html! { span.badge.bad { span aria-hidden="true" { "! " } (missing.label()) } };
    }
    match (row.phase, row.stage) {
        (Phase::Committed, Some(stage)) => {
            html! { span.badge.(stage.as_str()) { span aria-hidden="true" { "✓ " } (stage.name()) } }
        }
        (phase, _) => badge(phase),
    }
}

/// The list of what should hold before a cut-over.
pub(crate) fn readiness(items: &[ReadinessItem]) -> Markup {
    let tone = |state| match state {
        ReadinessState::Met => "good",
        ReadinessState::Unknown => "waits",
        ReadinessState::Open => "asks",
    };
    html! { @if !items.is_empty() { section.card.needs aria-labelledby="readiness" {
        h2 #readiness { "Ready to cut over?" }
        ul { @for item in items { li {
            span.badge.(tone(item.state)) { (item.state.name()) }
            p { strong { (item.name) } @if item.is_required { " (required)" } @if !item.cure.is_empty() { ": " (item.cure) } }
        } } }
    } } }
}

/// How far something is.
pub(crate) fn progress(done: u64, all: u64, of: &str) -> Markup {
    html! {
        @if all == 0 { "–" } @else {
            progress value=(done) max=(all) aria-label={ (of) ": " (done) " of " (all) } {}
            " " (shown::number(done)) " of " (shown::number(all))
        }
    }
}

/// A moment whose distance matters: "3 min ago". The node writes UTC, because only the browser knows the reader's zone (`script/times.js`).
pub(crate) fn time(millis: u64) -> Markup {
    let text = shown::time(millis);
    html! { time datetime=(text.replace(' ', "T")) { (text) } }
}

/// A moment that is compared with others, as in a log: the reader's day and time.
pub(crate) fn local_time(millis: u64) -> Markup {
    let text = shown::time(millis);
    html! { time.local datetime=(text.replace(' ', "T")) { (text) } }
}

/// A number with its noun.
pub(crate) fn counted(count: u64, one: &str, many: &str) -> String {
    format!("{} {}", shown::number(count), if count == 1 { one } else { many })
}

/// Names and values beside each other.
pub(crate) fn facts(facts: Vec<(&str, Markup)>) -> Markup {
    html! { dl.facts { @for (name, value) in facts { div { dt { (name) } dd { (value) } } } } }
}

/// A code, which leads to its page.
pub(crate) fn code(code: Code) -> Markup {
    html! { a href={ "/console/errors/" (code) } { code { (code) } } }
}
