//! The code that reads and writes a table, by repository.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use maud::{Markup, html};
use skein_ledger::consumers::{ProofLevel, ScannedRepository};
use skein_node_api::Api;
use skein_node_api::handlers::migrations::consumers as handlers;

use super::Subject;
use crate::parts::page::{ErrorPage, counted, local_time};
use crate::{Page, Visitor};

pub(crate) async fn consumers(
    State(api): State<Arc<Api>>,
    Extension(visitor): Extension<Visitor>,
    Path(name): Path<String>,
) -> Page {
    let oops = |error| ErrorPage::new(&visitor, error);
    let subject = Subject::find(&api, &visitor, &name).await.map_err(oops)?;
    let repositories = handlers::of_table(&api, &visitor.caller, &name).map_err(oops)?;
    let content = html! {
        @if repositories.is_empty() {
            p { "No scan has reported code that uses this table. Scan a repository where it is checked out:" }
            p { code { "skein consumers scan . --policy " (subject.detail.row.policy) " --report NAME" } }
        }
        @for one in &repositories { (repository(one)) }
    };
    Ok(subject.page(&visitor, "/consumers", content))
}

fn repository(ScannedRepository { repository, at_millis, scan }: &ScannedRepository) -> Markup {
    html! {
        h2 { (repository) }
        p {
            "Scanned " (local_time(*at_millis)) ". "
            @if let Some(pull) = &scan.pull_request { "The " a href=(pull.url) rel="noreferrer" { "pull request" } " is " (pull.state.name()) ". " }
            @if scan.unread_files > 0 { "Not understood: " (counted(scan.unread_files.into(), "file", "files")) ", which may hold further uses." }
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
