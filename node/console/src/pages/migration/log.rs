//! What all nodes wrote into their logs about one migration.

use axum::extract::{Path, RawQuery};
use maud::html;
use skein_model::shown;
use skein_node_runtime::fleet;
use skein_protocol::api::DEFAULT_LOG_LINES;

use super::{AT, Subject};
use crate::parts::nodes::NodeNames;
use crate::parts::page::local_time;
use crate::parts::table::Table;
use crate::{Page, Visit};

pub(crate) async fn log(Visit(api, visitor): Visit, Path(name): Path<String>, RawQuery(query): RawQuery) -> Page {
    let subject = Subject::find(&api, &visitor, &name).await?;
    let id = subject.detail.row.id;
    let only_warnings = query.is_some_and(|query| query.split('&').any(|pair| pair == "warnings=true"));
    let log = fleet::log_of(&api.core, id, DEFAULT_LOG_LINES, only_warnings).await;
    let names = NodeNames::read(&api);
    let content = html! {
        @for silent in &log.silent { p.notice { "Node " (names.of(silent.node)) " did not answer, so only its stored warnings and errors are shown: " (silent.why) } }
        @if log.dropped { p.notice { "Some warnings and errors were dropped because of the size limits of the stored log." } }
        p { @if only_warnings {
            a href={ (AT) "/" (id) "/logs" } { "Show all lines" }
        } @else {
            a href={ (AT) "/" (id) "/logs?warnings=true" } { "Show only warnings and errors" }
        } }
        @if log.lines.is_empty() { p.empty { "There are no lines to show. Recent warnings and errors are stored; other lines are lost when their node stops." } } @else {
            p.hint { (shown::counted(log.lines.len() as u64, "recent line")) ", newest first. " code { "skein logs " (id) @if only_warnings { " --warnings" } } " gives the same." }
            (Table::new("Log lines", log.lines.iter().rev())
                .column("Time", |line| local_time(line.line.at_millis))
                .column("Node", |line| names.of(line.node))
                .column("Level", |line| line.line.level.as_str())
                .wrapped("Line", |line| html! { code { (line.line.text) } }))
        }
    };
    Ok(subject.fixed_page(&visitor, "/logs", content))
}
