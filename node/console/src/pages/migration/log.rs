//! What all nodes wrote into their logs about one migration.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use maud::html;
use skein_model::shown;
use skein_node_api::Api;
use skein_node_runtime::fleet;
use skein_protocol::api::DEFAULT_LOG_LINES;

use super::Subject;
use crate::parts::nodes::NodeNames;
use crate::parts::page::{ErrorPage, local_time};
use crate::{Page, Visitor};

pub(crate) async fn log(
    State(api): State<Arc<Api>>,
    Extension(visitor): Extension<Visitor>,
    Path(name): Path<String>,
) -> Page {
    let subject = Subject::find(&api, &visitor, &name).await.map_err(|error| ErrorPage::new(&visitor, error))?;
    let id = subject.detail.row.id;
    let log = fleet::log_of(&api.core, id, DEFAULT_LOG_LINES).await;
    let names = NodeNames::read(&api);
    let content = html! {
        @for silent in &log.silent { p.notice { "Node " (names.of(silent.node)) " did not answer, so its lines are missing: " (silent.why) } }
        @if log.lines.is_empty() { p.empty { "No node has logged anything about it recently. Logs are kept in memory and are lost when a node stops." } } @else {
            p.hint { "The newest " (shown::number(log.lines.len() as u64)) " lines, newest first. " code { "skein logs " (id) } " gives the same." }
            div.scrolls tabindex="0" role="region" aria-label="Log lines" { table {
                thead { tr { th scope="col" { "Time" } th scope="col" { "Node" } th scope="col" { "Level" } th scope="col" { "Line" } } }
                tbody { @for line in log.lines.iter().rev() { tr {
                    td data-label="Time" { (local_time(line.line.at_millis)) }
                    td data-label="Node" { (names.of(line.node)) }
                    td data-label="Level" { (line.line.level.as_str()) }
                    td.wrap data-label="Line" { code { (line.line.text) } }
                } } }
            } }
        }
    };
    Ok(subject.page(&visitor, "/logs", content))
}
