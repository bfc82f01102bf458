//! The scanned commits on which a cut-over relies. The node reaches no repository, so a person confirms them.

use maud::{Markup, html};
use skein_protocol::consumers::{JudgedScan, SeenCommits};

use crate::parts::form::Fields;

/// The field of a form with the confirmed commits, between spaces.
pub(crate) const FIELD: &str = "commits";

pub(super) fn list(scans: &[JudgedScan]) -> Markup {
    html! { @if !scans.is_empty() {
        h2 { "Scanned code" }
        ul { @for scan in scans { li { (scan.summary) } } }
    } }
}

pub(super) fn question(scans: &[JudgedScan]) -> Markup {
    let ids: Vec<&str> = scans.iter().map(|scan| scan.id.as_str()).collect();
    html! {
        (list(scans))
        @if !ids.is_empty() {
            p { label { input type="checkbox" name=(FIELD) value=(ids.join(" ")) required; " This is the code that will run, and there is no newer commit" } }
        }
    }
}

pub(super) fn confirmed(fields: &Fields) -> SeenCommits {
    SeenCommits {
        confirmed: fields.one(FIELD).split_whitespace().map(str::to_owned).collect(),
        ..SeenCommits::default()
    }
}
