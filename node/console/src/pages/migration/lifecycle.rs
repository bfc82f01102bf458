//! A table's last verification, and the retirement of its source.

use axum::extract::Path;
use maud::{Markup, html};
use skein_decisions::verify::VerificationReport;
use skein_ledger::access::Permission;
use skein_ledger::tasks::Comparison;
use skein_model::shown::{self, counted};
use skein_node_api::handlers::migrations::tasks;
use skein_protocol::api::{NextKind, RemovalStep};

use super::Subject;
use crate::parts::back;
use crate::parts::form::hidden;
use crate::parts::page::{local_time, prose, script};
use crate::{Page, Visit, Visitor};

/// The last verification of a published table, with the buttons that begin another.
pub(super) fn verification(visitor: &Visitor, subject: &Subject, report: Option<&VerificationReport>) -> Markup {
    let row = &subject.detail.row;
    let is_free = row.follow.as_ref().is_none_or(|follow| follow.handover.is_none() && follow.task.is_none());
    html! {
        h2 { "Verification" }
        @if is_free && visitor.may_in(&row.team, Permission::Operate) {
            form.row method="post" action="/console/act" {
                (visitor.csrf_input())
                (hidden("chosen", row.id))
                (back::field(&format!("{}/{}/report", super::AT, row.id)))
                button type="submit" name="verb" value="verify" { "Verify every row" }
                button type="submit" name="verb" value="verify-quick" { "Verify by metadata" }
                @if report.is_some_and(|report| report.result == Comparison::Differs) {
                    button.primary[subject.next_kind() == Some(NextKind::Inspect)] type="submit" name="verb" value="repair" { "Repair" }
                }
            }
        }
        @match report {
            Some(report) => (findings(report)),
            None => p.empty { "It has not been verified since it was published." },
        }
    }
}

pub(crate) fn findings(report: &VerificationReport) -> Markup {
    html! {
        p #verdict {
            (local_time(report.at_millis)) ": " strong { (report.summary) } "."
            @if let Some(snapshot) = &report.snapshot { " " small { "Snapshot " code { (snapshot) } } }
        }
        @for (side, sum) in &report.sums { p { "In the " (side) ": " (counted(sum.rows, "row")) " with the checksum " code { (sum.sum) } } }
        @for check in report.checks.iter().filter(|check| check.holds) { p { "Check " code { (check.rule) } " holds: " (check.checked) } }
        @for (place, finding) in report.findings.iter().enumerate() { section.card id={ "finding-" (place) } {
            h2 { (finding.partition.as_deref().unwrap_or("The whole table")) }
            p { (finding.what) "." @if !finding.columns.is_empty() { " Columns: " strong { (finding.columns.join(", ")) } "." } }
            @if let Some(cause) = &finding.cause { p { "Likely cause: " strong { (cause) } "." } }
                @if !finding.samples.is_empty() {
                div.scrolls tabindex="0" role="region" aria-label={ "Sample rows of finding " (place + 1) } { table.dense {
                    thead { tr { th scope="col" { "Only in" } @for name in &report.columns { th scope="col" { (name) } } } }
                    tbody { @for sample in &finding.samples { tr {
                        th scope="row" { @if sample.is_source { "source" } @else { "target" } }
                        @for (name, value) in report.columns.iter().zip(&sample.values) {
                            td data-label=(name) { @match value { Some(value) => (shown::visible(value)), None => small { "NULL" } } }
                        }
                    } } }
                } }
            }
        } }
        @if report.more > 0 { p { "And " (counted(report.more, "more finding")) "." } }
    }
}

pub(crate) async fn retirement(Visit(api, visitor): Visit, Path(name): Path<String>) -> Page {
    let subject = Subject::find(&api, &visitor, &name).await?;
    let source = tasks::retirement(&api, &visitor.caller, &name, Default::default()).await?;
    let content = html! {
        p {
            "The source has " (counted(source.files, "file")) " with " strong { (shown::bytes(source.bytes)) } ". Skein deletes none of them."
            @if source.is_dropped { " Its entry is dropped." }
        }
        @for (heading, lines) in source.findings() {
            h2 { (heading) }
            ul { @for line in lines { li { (line) } } }
        }
        @if let Some(warning) = &source.warning { p { strong { (warning) } } }
        @for step in RemovalStep::all(std::slice::from_ref(&source)) {
            h2 { (step.title) }
            @for sentence in &step.advice { p { (prose(sentence)) } }
            @if !step.sql.is_empty() { h3 { "In Hive or Spark" } (script(step.sql.join("\n"))) }
            @if !step.shell.is_empty() { h3 { "In a shell" } (script(step.shell.join("\n"))) }
        }
    };
    Ok(subject.fixed_page(&visitor, "/retirement", content))
}
