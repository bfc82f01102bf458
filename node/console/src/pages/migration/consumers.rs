//! The code that reads and writes a table, by repository, and its readers in the imported query histories.

use axum::extract::Path;
use maud::{Markup, html};
use skein_decisions::repositories::unread_repository;
use skein_ledger::access::Permission;
use skein_ledger::consumers::{ProofLevel, ScannedRepository};
use skein_model::shown::{self, counted};
use skein_node_api::handlers::migrations::{consumers as handlers, usage};
use skein_protocol::usage::{TableUsage, day};

use super::Subject;
use crate::parts::page::{explained, local_time, policy_address, prose, web_link};
use crate::parts::table::Table;
use crate::{Page, Visit};

pub(crate) async fn consumers(Visit(api, visitor): Visit, Path(name): Path<String>) -> Page {
    let subject = Subject::find(&api, &visitor, &name).await?;
    let repositories = handlers::of_table(&api, &visitor.caller, &name)?;
    let usage = usage::of_table(&api, &visitor.caller, &name)?;
    let row = &subject.detail.row;
    let is_handed_over = row.follow.as_ref().is_some_and(|follow| follow.handover.is_some());
    let is_followed = api.core.ledger.read(|state| state.follows_repositories(&row.policy));
    // The fleet stops scanning when the tables are retired, so a scan that is due then means nothing.
    let unread =
        if is_handed_over { None } else { api.core.ledger.read(|state| unread_repository(state, &row.policy)) };
    let content = html! {
        @if is_handed_over && visitor.may_in(&row.team, Permission::Operate) {
            p { a href={ (super::AT) "/" (row.id) "/retirement" } { "How to remove the old data" } }
        }
        @if is_followed {
            p {
                "Skein scans " a href={ (policy_address(&row.policy)) "#repositories" } { "the policy's repositories" } " after each commit."
                @if repositories.is_empty() { " So far, it has found no code that uses this table." }
            }
            @if let Some(problem) = &unread { (explained(problem)) }
        } @else if repositories.is_empty() {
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
            (Table::new("Readers in query histories", &usage.readers)
                .wrapped_heading("Reader", |one| html! { (one.reader) })
                .wrapped("Table", |one| html! { (one.table) })
                .column("Import", |one| html! { (one.import) })
                .number("Reads", |one| shown::number(one.count))
                .column("Last read", |one| day(one.last_read_millis))
                .column("State", |one| one.recency()))
        }
        @if usage.more > 0 { p.hint { "And " (counted(usage.more, "more reader")) "." } }
    }
}

fn repository(ScannedRepository { repository, at_millis, scan, .. }: &ScannedRepository) -> Markup {
    html! {
        h2 { (repository) }
        p {
            "Scanned " (local_time(*at_millis)) ". "
            @if let Some(pull) = &scan.pull_request { "The " (web_link(&pull.url, "pull request")) " is " (pull.state) ". " }
            @if scan.unread_files > 0 { "Not understood: " (counted(scan.unread_files.into(), "file")) ", which may hold further uses." }
        }
        @if !scan.consumers.is_empty() {
            (Table::new(format!("Consumers in {repository}"), &scan.consumers)
                .wrapped_heading("Place", |one| html! { (one.file) ":" (one.line) })
                .column("Access", |one| html! { @if one.writes { "writes" } @else { "reads" } })
                .column("State", |one| html! { (one.label()) @if one.by_model { ", by a model" } })
                .column("Proof", |one| one.level.map_or("–", ProofLevel::name))
                .wrapped("Note", |one| html! { (one.note) }))
        }
    }
}
