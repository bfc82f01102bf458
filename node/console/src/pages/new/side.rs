//! The document beside the form, at all times: each line with its number, and what is wrong below the line that it is about.

use maud::{Markup, html};
use skein_policy::PolicyError;

use super::sheet::{Sheet, is_missing};
use crate::parts::highlight;

/// What stands in the column beside the form. `writes`: the document is being edited as it is.
pub(super) fn side(sheet: &Sheet, writes: bool) -> Markup {
    let (kind, said) = match sheet.errors.len() {
        0 => ("good", "✓ no errors".to_owned()),
        faults if sheet.errors.iter().all(is_missing) => ("asks", format!("… {faults} still missing")),
        1 => ("bad", "✕ one error".to_owned()),
        faults => ("bad", format!("✕ {faults} errors")),
    };
    html! {
        h2 { "The document" }
        p role="status" { span class={ "badge " (kind) } { (said) } }
        noscript { button type="submit" { "Check" } }
        (document(sheet))
        @if !writes {
            @if sheet.has_remarks() {
                p.hint { "This document has comments or references. They are lost as soon as something is changed in the form; if you edit the YAML, they stay." }
            }
            button type="submit" name="go" value="yaml" { "Edit the YAML" }
        }
    }
}

/// The document with its errors where they are.
fn document(sheet: &Sheet) -> Markup {
    let lines: Vec<&str> = sheet.text.lines().collect();
    let at = |number: usize| sheet.errors.iter().filter(move |error| error.line as usize == number);
    html! {
        pre.script.numbered tabindex="0" role="region" aria-label="The document, line by line" { code {
            @for (index, line) in lines.iter().enumerate() {
                span.line { (highlight::yaml(line)) }
                @for error in at(index + 1) { (fault(error)) }
            }
            // An empty document has no line that an error could stand below.
            @for error in sheet.errors.iter().filter(|error| error.line as usize > lines.len()) { (fault(error)) }
        } }
    }
}

fn fault(error: &PolicyError) -> Markup {
    let before = " ".repeat(error.column.saturating_sub(1).min(60) as usize);
    html! {
        span.fault.open[is_missing(error)] {
            (before) "^ " span.unseen { "line " (error.line) ", column " (error.column) ": " } (error.message)
            @if let Some(hint) = &error.hint { " (" (hint) ")" }
        }
    }
}
