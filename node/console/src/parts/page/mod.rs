//! What pages are made of: the frame, badges, tables of facts, errors.

mod blocks;
mod navigation;

use std::cmp::Reverse;

use axum::response::{IntoResponse, Response};
use maud::{DOCTYPE, Markup, Render, html};
use skein_ledger::Phase;
use skein_model::ids::{MigrationId, PolicyName, TableName};
use skein_model::problem::{Code, Problem};
use skein_model::shown;
use skein_node_api::error::{ApiError, explain};
use skein_protocol::api::{Condition, MigrationRow};
use skein_protocol::readiness::{ReadinessItem, ReadinessState};
use skein_protocol::stage::TableStage;

use super::notice::Notice;
use crate::{Visitor, assets};
pub(crate) use blocks::{bullets, commit, page_links, phase_links, some_names, tile, titled_list, web_link};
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
                (navigation::filters(visitor, at))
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
                script defer src=(assets::SCRIPT.address) {}
            }
            (body)
        }
    }
}

/// Turns the error of a handler, a guard or an extractor into a page. A visitor gets it within the navigation.
pub(crate) fn error_as_page(response: Response, visitor: Option<&Visitor>) -> Response {
    let mut response = explain(response);
    let Some(error) = response.extensions_mut().remove::<ApiError>() else { return response };
    let title = format!("{} {}", error.status.as_u16(), error.clone().into_problem().code);
    (error.status, framed(visitor, &title, error_box(error))).into_response()
}

/// A page that belongs to no section, and that anybody may read.
pub(crate) fn framed(visitor: Option<&Visitor>, title: &str, content: Markup) -> Markup {
    match visitor {
        Some(visitor) => inside(visitor, "", title, content),
        None => outside(title, content),
    }
}

/// The problem, and for a stale edit the changes that it lacks. A form with a draft gets the button that merges them.
pub(crate) fn error_box(mut error: ApiError) -> Markup {
    let conflict = error.conflict.take();
    let problem = error.into_problem();
    let Some(conflict) = conflict else { return explained(&problem) };
    html! { section.card aria-label="Changes since your edit began" {
        (problem_box(&problem, conflict.merged.is_none().then_some(&problem.next)))
        (super::diff::lines(&conflict.changes, "The document is unchanged."))
        @if conflict.merged.is_some() { p {
            button.primary type="submit" name="go" value="merge" { "Add these changes to my draft" }
        } }
    } }
}

/// Warnings that must be read before anything else on a page.
pub(crate) fn warnings(all: &[String]) -> Markup {
    html! { @for warning in all { p.notice { strong { "Warning: " } (prose(warning)) } } }
}

/// A message of the API, with its `backticks` as code.
pub(crate) fn prose(text: &str) -> Markup {
    let parts: Vec<&str> = text.split('`').collect();
    if parts.len().is_multiple_of(2) {
        return html! { (text) };
    }
    html! { @for pair in parts.chunks(2) { (pair[0]) @if let Some(quoted) = pair.get(1) { code { (quoted) } } } }
}

/// A problem: what, why, what next.
pub(crate) fn explained(problem: &Problem) -> Markup {
    problem_box(problem, Some(&problem.next))
}

/// A problem whose general advice is left out if the page has a better remedy.
pub(crate) fn problem_box(problem: &Problem, advice: Option<&str>) -> Markup {
    html! {
        div.problem role="alert" {
            p { strong { (code(problem.code)) } " " (problem.what) @if let Some(dataset) = &problem.dataset { " (" (dataset) ")" } }
            p { (prose(&problem.why)) }
            @if let Some(advice) = advice { p.next { strong { "What to do: " } (prose(advice)) } }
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
    signed_badge(kind, sign, phase.label())
}

/// A table's main badge. It has the stage once the table is published, in a colour that tells whether somebody must act.
pub(crate) fn table_badge(row: &MigrationRow) -> Markup {
    use Condition as C;
    match row.condition {
        C::Working | C::Approval | C::Paused | C::PausedByRequest | C::Quarantined | C::Ended | C::Compared => {
            badge(row.phase)
        }
        condition if condition.is_grave() => signed_badge("bad", "!", &row.state()),
        condition if condition.needs_person() => signed_badge("asks", "!", &row.state()),
        _ => row.stage.map_or_else(|| badge(row.phase), stage_badge),
    }
}

pub(crate) fn stage_badge(stage: TableStage) -> Markup {
    html! { span.badge.(stage.as_str()) { span aria-hidden="true" { "✓ " } (stage.name()) } }
}

/// The list of what should hold before a cut-over. Items that block it come first, and those that are met share one line.
pub(crate) fn readiness(items: &[ReadinessItem]) -> Markup {
    let tone = |state| match state {
        ReadinessState::Met => "good",
        ReadinessState::Unknown => "waits",
        ReadinessState::Open => "asks",
    };
    let (met, mut unmet): (Vec<&ReadinessItem>, Vec<&ReadinessItem>) =
        items.iter().partition(|item| item.state == ReadinessState::Met);
    unmet.sort_by_key(|item| Reverse((item.is_required, item.state)));
    let met: Vec<&str> = met.iter().map(|item| item.name.as_str()).collect();
    html! { @if !items.is_empty() { section.card.needs aria-labelledby="readiness" {
        h2 #readiness { "Ready to cut over?" }
        ul {
            @for item in unmet { li {
                span.badge.(tone(item.state)) { (item.state) }
                p { strong { (item.name) } @if item.is_required { " (required)" } ": " (prose(&item.cure)) }
            } }
            @if !met.is_empty() { li { span.badge.(tone(ReadinessState::Met)) { "met" } p { (met.join(", ")) } } }
        }
        @for statement in items.iter().flat_map(|item| &item.statements) { (script(statement)) }
    } } }
}

/// The time left until a deadline. `script/clocks.js` keeps it running, and updates the page when it ends.
pub(crate) fn countdown(until: u64, now: u64) -> Markup {
    let left = until.saturating_sub(now);
    html! { span role="timer" data-left=(left) { (shown::seconds(left.div_ceil(1000))) } }
}

/// The time since a moment, kept running in the same way.
pub(crate) fn stopwatch(since: u64, now: u64) -> Markup {
    let elapsed = now.saturating_sub(since);
    html! { span role="timer" data-elapsed=(elapsed) { (shown::seconds(elapsed / 1000)) } }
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
    moment(&shown::time(millis), false)
}

/// A moment that is compared with others, as in a log: the reader's day and time.
pub(crate) fn local_time(millis: u64) -> Markup {
    moment(&shown::time(millis), true)
}

fn moment(text: &str, is_local: bool) -> Markup {
    html! { time class=[is_local.then_some("local")] datetime=(text.replace(' ', "T")) { (text) } }
}

/// A summary of the API whose UTC time is shown in the reader's zone, like the page's other times. Not for text that quotes data.
pub(crate) fn dated(text: &str) -> Markup {
    const SHAPE: &[u8] = b"0000-00-00 00:00:00Z";
    let fits = |(byte, wanted): (&u8, &u8)| if *wanted == b'0' { byte.is_ascii_digit() } else { byte == wanted };
    let start = text.as_bytes().windows(SHAPE.len()).position(|window| window.iter().zip(SHAPE).all(fits));
    let Some(start) = start else { return prose(text) };
    let (before, rest) = text.split_at(start);
    let (time, after) = rest.split_at(SHAPE.len());
    html! { (prose(before)) (moment(time, true)) (prose(after)) }
}

/// Names and values beside each other.
pub(crate) fn facts(facts: Vec<(&str, Markup)>) -> Markup {
    html! { dl.facts { @for (name, value) in facts { div { dt { (name) } dd { (value) } } } } }
}

/// A code, which leads to its page.
pub(crate) fn code(code: Code) -> Markup {
    html! { a href={ "/console/errors/" (code) } { code { (code) } } }
}

/// A state in the colour of its `kind`. The sign shows the same to people who cannot tell the colours apart.
pub(crate) fn signed_badge(kind: &str, sign: &str, word: &str) -> Markup {
    html! { span.badge.(kind) { span aria-hidden="true" { (sign) " " } (word) } }
}

/// Code in a box that scrolls, also by keyboard.
pub(crate) fn script(code: impl Render) -> Markup {
    html! { pre.script tabindex="0" { code { (code) } } }
}

pub(crate) fn policy_address(policy: &PolicyName) -> String {
    format!("/console/policies/{}", encoded(&policy.0))
}

pub(crate) fn policy_link(policy: &PolicyName) -> Markup {
    html! { a href=(policy_address(policy)) { (policy) } }
}

/// The name of a table, as a link to its migration.
pub(crate) fn migration_link(id: MigrationId, dataset: &TableName) -> Markup {
    html! { a href={ "/console/migrations/" (id) } { (dataset) } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_in_a_summary_is_shown_like_any_other() {
        let at = 1_700_000_000_000;
        assert_eq!(dated(&format!("é at {}.", shown::time(at))).0, format!("é at {}.", local_time(at).0));
        assert_eq!(dated("dt=2025-01-01 is behind").0, "dt=2025-01-01 is behind");
    }

    #[test]
    fn paired_backticks_become_code_and_everything_stays_text() {
        assert_eq!(prose("run `skein <b>` now").0, "run <code>skein &lt;b&gt;</code> now");
        assert_eq!(prose("a ` <b>").0, "a ` &lt;b&gt;");
    }
}
