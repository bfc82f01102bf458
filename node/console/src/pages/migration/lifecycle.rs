//! A published table's last verification, its partial rollbacks, and the retirement of its source.

use axum::extract::Path;
use axum::response::IntoResponse;
use maud::{Markup, html};
use skein_decisions::verify::VerificationReport;
use skein_ledger::access::Permission;
use skein_model::ids::MigrationId;
use skein_model::shown::{self, counted};
use skein_node_api::handlers::migrations::tasks;
use skein_protocol::api::{NextKind, RemovalStep, RollbackRequest, Verb};

use super::{AT, Subject};
use crate::parts::back;
use crate::parts::confirm::{CONFIRMED, Question};
use crate::parts::form::{Fields, hidden, invalid};
use crate::parts::notice::Done;
use crate::parts::page::{bullets, explained, inside, local_time, prose, script};
use crate::{Page, Reply, Visit, Visitor};

/// The last verification of a published table, with the buttons that begin another.
pub(super) fn verification(visitor: &Visitor, subject: &Subject, report: Option<&VerificationReport>) -> Markup {
    let row = &subject.detail.row;
    html! {
        h2 { "Verification" }
        @if subject.detail.offers(Verb::Verify) && visitor.may_in(&row.team, Permission::Operate) {
            form.row method="post" action="/console/act" {
                (visitor.csrf_input())
                (hidden("chosen", row.id))
                (back::field(&format!("{}/{}/report", AT, row.id)))
                button type="submit" name="verb" value="verify" { "Verify every row" }
                button type="submit" name="verb" value="verify-quick" { "Verify by metadata" }
                @if subject.detail.offers(Verb::Repair) {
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

/// The form of a partial rollback, with the values that were `sent`.
pub(super) fn rollback_form(visitor: &Visitor, migration: MigrationId, sent: &Fields) -> Markup {
    html! { form.card method="post" action={ (AT) "/" (migration) "/rollback" } {
        (visitor.csrf_input())
        label for="partitions" { "Partitions, one a line" }
        textarea #partitions name="partitions" rows="3" placeholder="dt=2026-01-02" { (sent.one("partitions")) }
        p { label { input type="checkbox" name="remove" checked[sent.has("remove")]; " Take them out of the table, whatever they held before" } }
        div.row {
            div { label for="round" { "Or a round" } input #round name="round" type="number" min="1" value=(sent.one("round")); }
            div.grows { label for="why" { "Comment, for the history" } input #why name="reason" maxlength="1000" value=(sent.one("reason")); }
            button type="submit" { "Preview" }
        }
    } }
}

pub(crate) async fn roll_back(Visit(api, visitor): Visit, Path(name): Path<String>, fields: Fields) -> Reply {
    fields.only(&["partitions", "remove", "round", "seen", "reason", CONFIRMED])?;
    let row = Subject::find(&api, &visitor, &name).await?.detail.row;
    let number = |name: &str| match fields.one(name) {
        "" => Ok(None),
        text => text.parse().map(Some).map_err(|_| invalid(format!("{text:?} is not a number"))),
    };
    let request = RollbackRequest {
        partitions: fields.lines("partitions"),
        remove: fields.has("remove"),
        round: number("round")?,
        dry_run: !fields.has(CONFIRMED),
        seen: number("seen")?,
        reason: fields.one("reason").to_owned(),
    };
    let preview = match tasks::rollback(&api, &visitor.caller, &name, request).await {
        Ok(preview) => preview,
        Err(error) => {
            let status = error.status;
            let content = html! { (explained(&error.into_problem())) (rollback_form(&visitor, row.id, &fields)) };
            let title = format!("Roll back a part of {}", row.dataset);
            return Ok((status, inside(&visitor, AT, &title, content)).into_response());
        }
    };
    let back = format!("{AT}/{}/rounds", row.id);
    let question = Question {
        at: AT,
        address: &format!("{AT}/{}/rollback", row.id),
        title: format!("Roll back {} of {}?", shown::partitions(preview.partitions.len() as u64), row.dataset),
        does: "This is one commit. Rounds leave these partitions alone until the migration is resumed.",
        button: "Roll back",
        ends: true,
        back: &back,
    };
    let details = html! {
        (hidden("seen", preview.rounds))
        ul { @for one in &preview.partitions { li { code { (one.partition) } " goes " (one.summary()) } } }
    };
    let page = question.page_with(&visitor, &fields, details);
    Ok(page.map_or_else(|| Done::Action(Verb::Rollback).once().at(&back), IntoResponse::into_response))
}

pub(crate) async fn retirement(Visit(api, visitor): Visit, Path(name): Path<String>) -> Page {
    let subject = Subject::find(&api, &visitor, &name).await?;
    let source = tasks::retirement(&api, &visitor.caller, &name, Default::default()).await?;
    let content = html! {
        p {
            "The source has " (counted(source.files, "file")) " with " strong { (shown::bytes(source.bytes)) } ". Skein deletes none of them."
            @if source.is_dropped { " Its entry is dropped." }
        }
        @for (heading, lines) in source.findings() { h2 { (heading) } (bullets(lines)) }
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
