//! The documents behind the pages, as the API gives them: for programs, and for whoever reports a defect.

use axum::extract::Path;
use axum::http::header;
use axum::response::IntoResponse;
use maud::html;
use serde::Serialize;
use skein_model::problem::Problem;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::migrations;
use skein_node_api::request::extract::Call;

use super::{AT, Subject};
use crate::parts::highlight;
use crate::parts::page::script;
use crate::{Page, Reply, Visit};

/// Longest part of a document that a page shows; all of it is behind a link.
const SHOWN_BYTES: usize = 100_000;

pub(crate) async fn json(Visit(api, visitor): Visit, Path(name): Path<String>) -> Page {
    let subject = Subject::find(&api, &visitor, &name).await?;
    let row = &subject.detail.row;
    let text = pretty(&subject.detail)?;
    let shown = &text[..text.floor_char_boundary(SHOWN_BYTES)];
    let content = html! {
        ul.links {
            @for (document, name, there) in [
                ("migration", "The migration", true),
                ("plan", "Its plan", row.plan.is_some()),
                ("report", "Its report with the evidence", true),
            ] { @if there { li { a href={ (AT) "/" (row.id) "/json/" (document) } { (name) } } } }
        }
        p.hint { "The same as " code { "GET /v1/migrations/" (row.id) } " of the API, or " code { "skein show " (row.id) " -o json" } "." }
        (script(highlight::json(shown)))
        @if shown.len() < text.len() { p { "The first link has the whole document." } }
    };
    Ok(subject.fixed_page(&visitor, "/json", content))
}

/// One of the documents, whole.
pub(crate) async fn document(Visit(api, visitor): Visit, Path((name, document)): Path<(String, String)>) -> Reply {
    let call = Call(api, visitor.caller.clone());
    let path = Path(name);
    let text = match document.as_str() {
        "migration" => pretty(&migrations::show(call, path).await?.0),
        "plan" => pretty(&migrations::plan(call, path).await?.0),
        "report" => pretty(&migrations::show_report(call, path).await?.0),
        "lineage" => pretty(&migrations::lineage::events(call, path).await?.0),
        other => {
            Err(ApiError::not_found(format!("the document {other}"), "ask for migration, plan, report or lineage"))
        }
    }?;
    Ok(([(header::CONTENT_TYPE, "application/json")], text).into_response())
}

fn pretty(document: &impl Serialize) -> Result<String, ApiError> {
    serde_json::to_string_pretty(document).map_err(|error| Problem::bug("the document", error.to_string()).into())
}
