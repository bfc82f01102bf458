//! The code that reads and writes a table, by repository, and its readers in the imported query histories.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use maud::{Markup, html};
use skein_ledger::access::Permission;
use skein_ledger::consumers::{ProofLevel, ScannedRepository};
use skein_model::shown::{self, counted};
use skein_node_api::Api;
use skein_node_api::handlers::migrations::{consumers as handlers, usage};
use skein_protocol::usage::{TableUsage, day};

use super::Subject;
use crate::parts::page::{local_time, prose};
use crate::{Page, Visitor};

pub(crate) async fn consumers(
    State(api): State<Arc<Api>>,
    Extension(visitor): Extension<Visitor>,
    Path(name): Path<String>,
) -> Page {
    let subject = Subject::find(&api, &visitor, &name).await?;
    let repositories = handlers::of_table(&api, &visitor.caller, &name)?;
    let usage = usage::of_table(&api, &visitor.caller, &name)?;
    let row = &subject.detail.row;
    let is_handed_over = row.follow.as_ref().is_some_and(|follow| follow.handover.is_some());
    let content = html! {
        @if is_handed_over && visitor.may_in(&row.team, Permission::Operate) {
            p { a href={ (super::AT) "/" (row.id) "/retirement" } { "How to remove the old data" } }
        }
        @if repositories.is_empty() {
            p { "No scan has reported code that uses this table. Scan a repository where it is checked out:" }
            p { code { "skein consumers scan . --policy " (row.policy) " --report NAME" } }
        }
        @for one in &repositories { (repository(one)) }
        (readers(&usage))
        @if visitor.may_in(&row.team, Permission::Operate) { p { a href=(crate::pages::usage::AT) { "Imports of usage" } } }
    };
    Ok(subject.fixed_page(&visitor, "/consumers", content))
}

fn readers(usage: &TableUsage) -> Markup {
    html! {
        h2 { "Readers in query histories" }
        p { (usage.summary) }
        @for caveat in &usage.caveats { p.notice { (prose(caveat)) } }
        @if !usage.readers.is_empty() {
            div.scrolls tabindex="0" role="region" aria-label="Readers in query histories" { table {
                thead { tr { @for head in ["Reader", "Table", "Import", "Reads", "Last read", "State"] { th.number[head == "Reads"] scope="col" { (head) } } } }
                tbody { @for one in &usage.readers { tr {
                    th.wrap scope="row" { (one.reader) }
                    td.wrap data-label="Table" { (one.table) }
                    td data-label="Import" { (one.import) }
                    td.number data-label="Reads" { (shown::number(one.count)) }
                    td data-label="Last read" { (day(one.last_read_millis)) }
                    td data-label="State" { (one.recency()) }
                } } }
            } }
        }
        @if usage.more > 0 { p.hint { "And " (counted(usage.more, "more reader")) "." } }
    }
}

fn repository(ScannedRepository { repository, at_millis, scan, .. }: &ScannedRepository) -> Markup {
    html! {
        h2 { (repository) }
        p {
            "Scanned " (local_time(*at_millis)) ". "
            @if let Some(pull) = &scan.pull_request { "The " a href=(pull.url) rel="noreferrer" { "pull request" } " is " (pull.state.name()) ". " }
            @if scan.unread_files > 0 { "Not understood: " (counted(scan.unread_files.into(), "file")) ", which may hold further uses." }
        }
        @if !scan.consumers.is_empty() {
            div.scrolls tabindex="0" role="region" aria-label={ "Consumers in " (repository) } { table {
                thead { tr { @for head in ["Place", "Access", "State", "Proof", "Note"] { th scope="col" { (head) } } } }
                tbody { @for one in &scan.consumers { tr {
                    th.wrap scope="row" { (one.file) ":" (one.line) }
                    td data-label="Access" { @if one.writes { "writes" } @else { "reads" } }
                    td data-label="State" { (one.state.name()) @if one.by_model { ", by a model" } }
                    td data-label="Proof" { (one.level.map_or("–", ProofLevel::name)) }
                    td.wrap data-label="Note" { (one.note) }
                } } }
            } }
        }
    }
}
