//! The scanned commits and the pull requests on which a cut-over relies, and their confirmation by a person.

use maud::{Markup, html};
use skein_protocol::api::CutoverView;
use skein_protocol::consumers::{JudgedScan, SeenCommits};

use crate::parts::form::{Fields, consent, hidden};
use crate::parts::page::{commit, titled_list, web_link};
use crate::parts::table::Table;

/// The field of a form with the confirmed commits, between spaces.
pub(crate) const FIELD: &str = "commits";

pub(super) fn list(scans: &[JudgedScan]) -> Markup {
    titled_list("Scanned code", scans.iter().map(|scan| &scan.summary))
}

pub(super) fn pull_requests(cutover: &CutoverView) -> Markup {
    html! { @if !cutover.pull_requests.is_empty() {
        h2 { "Pull requests" }
        (Table::new("Pull requests", &cutover.pull_requests)
            .wrapped_heading("Repository", |pull| &pull.repository)
            .wrapped("Pull request", |pull| web_link(&pull.url, &pull.url))
            .column("Commit", |pull| commit(&pull.commit)))
        p { @if cutover.settings.merges { "Skein merges these commits" } @else { "People merge these commits" } " after the tables are cut over, while the writers are stopped." }
    } }
}

fn ids(scans: &[JudgedScan]) -> String {
    SeenCommits::confirming(scans).confirmed.join(" ")
}

/// The part of an approval's form that shows the code. It carries the ids of that code, so that a newer commit is refused.
pub(super) fn for_approval(cutover: &CutoverView) -> Markup {
    html! { (pull_requests(cutover)) (list(&cutover.scans)) (hidden(FIELD, ids(&cutover.scans))) }
}

/// The fleet checks the repositories that it follows by itself, so only other scans need a person.
pub(super) fn question(scans: &[JudgedScan]) -> Markup {
    html! {
        (list(scans))
        @if scans.iter().any(|scan| !scan.is_followed) {
            (consent(FIELD, ids(scans), "This is the code that will run, and there is no newer commit"))
        }
    }
}

pub(super) fn confirmed(fields: &Fields) -> SeenCommits {
    SeenCommits {
        confirmed: fields.one(FIELD).split_whitespace().map(str::to_owned).collect(),
        ..SeenCommits::default()
    }
}
