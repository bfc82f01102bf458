//! Sample rows before and after the rules. Each row is a column of the table, since tables are wide and samples are short.

use std::time::Duration;

use axum::extract::Path;
use maud::{Markup, html};
use skein_ledger::access::Permission;
use skein_model::ids::MigrationId;
use skein_model::plan::trial::{MASKED, RowFate, TrialRow};
use skein_model::shown;
use skein_node_api::Api;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::preview;
use skein_protocol::api::{PreviewColumn, PreviewQuery, RowsPreview};
use tokio::time::timeout;

use super::Subject;
use crate::parts::page::explained;
use crate::{Page, Visit, Visitor};

/// As many as fit beside each other.
pub(crate) const SHOWN: PreviewQuery = PreviewQuery { dataset: None, rows: Some(5) };
/// A page that is about a plan waits this long for its sample.
const SAMPLE_TIMEOUT: Duration = Duration::from_secs(5);
const ROWS_BESIDE_PLAN: u32 = 3;
/// Longer values, such as hashes, are cut.
const VALUE_CHARS: usize = 40;

pub(crate) async fn sample(Visit(api, visitor): Visit, Path(name): Path<String>) -> Page {
    let subject = Subject::find(&api, &visitor, &name).await?;
    let preview = preview::of_migration(&api.core, &visitor.caller, &name, &SHOWN).await;
    Ok(subject.fixed_page(&visitor, "/preview", sample_rows(preview)))
}

/// The sample beside a plan, for a visitor who may see rows. A slow source must not keep the approver from the plan.
pub(crate) async fn sample_beside_plan(api: &Api, visitor: &Visitor, id: MigrationId) -> Markup {
    if !api.core.config.row_samples || !visitor.may(Permission::Decide) && !visitor.may(Permission::Operate) {
        return html! {};
    }
    let name = id.to_string();
    let query = PreviewQuery { rows: Some(ROWS_BESIDE_PLAN), ..SHOWN };
    let preview = Box::pin(preview::of_migration(&api.core, &visitor.caller, &name, &query));
    let why = match timeout(SAMPLE_TIMEOUT, preview).await {
        Ok(Ok(preview)) => return sample_rows(Ok(preview)),
        Ok(Err(error)) => error.into_problem().why,
        Err(_) => "the source is slow to read".to_owned(),
    };
    html! { p.hint { "No sample rows are shown: " (why) ". " a href={ "/console/migrations/" (id) "/preview" } { "Read the sample again" } } }
}

/// The rows, or why there are none.
pub(crate) fn sample_rows(preview: Result<RowsPreview, ApiError>) -> Markup {
    let preview = match preview {
        Ok(preview) => preview,
        Err(error) => return explained(&error.into_problem()),
    };
    html! {
        h2 { "Sample rows of " (preview.dataset) }
        p { (preview.summary()) }
        @if !preview.rows.is_empty() {
            div.scrolls tabindex="0" role="region" aria-label="Sample rows" { table.sample {
                thead { tr {
                    th scope="col" { "Column" }
                    @for row in &preview.rows { th scope="col" title=(row.file) { "Row " (row.row) " " small { (row.fate.as_str()) } } }
                } }
                tbody { @for column in preview.columns() { tr {
                    th scope="row" { (column.label) }
                    @for row in &preview.rows { (cell(row, &column)) }
                } } }
            } }
        }
        @for row in &preview.rows { @if let Some(reason) = &row.reason {
            p { "Row " (row.row) " of " code { (row.file) } ": " (reason) }
        } }
    }
}

fn cell(row: &TrialRow, column: &PreviewColumn) -> Markup {
    let value = |value: &Option<String>| {
        html! { @match value {
            Some(text) if text.chars().count() > VALUE_CHARS => { span title=(text) { (shown::shortened(text, VALUE_CHARS)) } }
            Some(text) => { (text) }
            None => { em { "null" } }
        } }
    };
    let (before, after) =
        (column.before.and_then(|at| row.before.get(at)), column.after.and_then(|at| row.after.get(at)));
    // Struck through, the placeholder of a masked value would read as if the mask were removed.
    let replaced = before.filter(|value| value.as_deref() != Some(MASKED));
    let is_changed = after.is_some_and(|cell| cell.changed);
    html! { td.wrap.add[is_changed].del[row.fate != RowFate::Written || after.is_none()] data-label={ "Row " (row.row) " " (row.fate.as_str()) } {
        @match after.filter(|_| is_changed) {
            Some(cell) => { @if let Some(before) = replaced { del { (value(before)) } " → " } ins { (value(&cell.value)) } }
            None => { (before.map(value).unwrap_or_default()) }
        }
    } }
}
