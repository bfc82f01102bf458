//! Where a person was before an action: forms carry that address, and the answer leads there.

use std::collections::BTreeMap;

use axum::response::Response;
use maud::{Markup, html};
use skein_model::problem::Code;
use skein_model::shown::number;
use skein_protocol::api::{ActionAnswer, RefusedAction};

use super::form::Fields;
use super::notice::{Done, Notice, empty_until};
use super::page::explained;
use crate::parts::form::hidden;

/// The field with the address.
pub(crate) const BACK: &str = "back";
/// Longer addresses are not followed: proxies refuse such headers.
const MAX_BYTES: usize = 2048;

/// Lets a form lead back to `address`.
pub(crate) fn field(address: &str) -> Markup {
    hidden(BACK, address)
}

/// The page that a form was on, if it names one of the console.
pub(crate) fn address(fields: &Fields) -> Option<&str> {
    Some(fields.one(BACK)).filter(|address| is_local(address))
}

/// The way back after an action on migrations. None where some were refused, because a notice has no room for the reasons.
pub(crate) fn after(fields: &Fields, done: Done, answer: &ActionAnswer) -> Option<Response> {
    if !answer.refused.is_empty() || answer.versions.iter().any(|version| version.refused.is_some()) {
        return None;
    }
    let address = address(fields)?;
    Some(Notice { done, count: answer.done, empty_until: answer.empty_until, approvals: answer.approvals }.at(address))
}

/// The page after an action that could not simply lead back. Refusals with the same reason are told once.
pub(crate) fn outcome(answer: &ActionAnswer, back: &str) -> Markup {
    let asked = u64::from(answer.done) + answer.refused.len() as u64;
    let mut by_reason: BTreeMap<(Code, &str), Vec<&RefusedAction>> = BTreeMap::new();
    for refused in &answer.refused {
        by_reason.entry((refused.problem.code, &refused.problem.why)).or_default().push(refused);
    }
    html! {
        @for version in &answer.versions {
            p role="status" { (version.summary) }
            @if let Some(problem) = &version.refused { (explained(problem)) }
        }
        @if asked > 0 { p role="status" { "Accepted for " (number(answer.done.into())) " of " (number(asked)) "." } }
        @if let Some(approvals) = answer.approvals { p { (approvals) } }
        @if let Some(until) = answer.empty_until { p { (empty_until(until)) } }
        @for alike in by_reason.values() {
            (explained(&alike[0].problem))
            ul.names { @for refused in alike { @if let Some(name) = &refused.problem.dataset {
                li { a href={ "/console/migrations/" (refused.migration) } { (name) } }
            } } }
        }
        p { a.button href=(back) { "Back" } }
    }
}

/// Browsers read `\` as `/`, drop tabs and line ends, and resolve `..` also where it is encoded.
pub(crate) fn is_local(address: &str) -> bool {
    let path = address.split(['?', '#']).next().unwrap_or_default();
    let is_name = |part: &str| !matches!(part.to_ascii_lowercase().replace("%2e", ".").as_str(), "" | "." | "..");
    address.len() <= MAX_BYTES
        && address.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'\\')
        && (path == "/console" || path.strip_prefix("/console/").is_some_and(|rest| rest.split('/').all(is_name)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_pages_of_the_console_are_led_back_to() {
        for local in ["/console", "/console?span=days", "/console/migrations/db.a/plan", "/console/audit?text=a/../b"] {
            assert!(is_local(local), "{local}");
        }
        for other in [
            "",
            "//example.com/console",
            "https://example.com/console",
            "/consoles",
            "/v1/status",
            "/console/../v1/status",
            "/console/%2E%2e//example.com",
            "/console//example.com",
            "/console/\\example.com",
            "/console/a\r\nset-cookie: a=b",
            "/console/\u{e4}",
            &format!("/console/{}", "a".repeat(MAX_BYTES)),
        ] {
            assert!(!is_local(other), "{other}");
        }
    }
}
