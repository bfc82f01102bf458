//! The scanned commits on which a cut-over relies. The node reaches no repository, so a person confirms them.

use maud::{Markup, html};
use skein_protocol::consumers::{JudgedScan, SeenCommits};

use crate::parts::form::{Fields, consent};
use crate::parts::page::titled_list;

/// The field of a form with the confirmed commits, between spaces.
pub(crate) const FIELD: &str = "commits";

pub(super) fn list(scans: &[JudgedScan]) -> Markup {
    titled_list("Scanned code", scans.iter().map(|scan| &scan.summary))
}

pub(super) fn question(scans: &[JudgedScan]) -> Markup {
    let ids: Vec<&str> = scans.iter().map(|scan| scan.id.as_str()).collect();
    html! {
        (list(scans))
        @if !ids.is_empty() {
            (consent(FIELD, ids.join(" "), "This is the code that will run, and there is no newer commit"))
        }
    }
}

pub(super) fn confirmed(fields: &Fields) -> SeenCommits {
    SeenCommits {
        confirmed: fields.one(FIELD).split_whitespace().map(str::to_owned).collect(),
        ..SeenCommits::default()
    }
}
