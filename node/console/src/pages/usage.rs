//! The imports of usage, with the forms that add and forget one.

use axum::body::Bytes;
use axum::extract::rejection::BytesRejection;
use axum::http::HeaderMap;
use axum::response::{IntoResponse, Redirect};
use maud::{Markup, html};
use skein_model::ids::ConnectionName;
use skein_model::shown;
use skein_node_api::Api;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::connections;
use skein_node_api::handlers::migrations::usage;
use skein_protocol::usage::{DateOrder, MAX_FILE_BYTES, NOT_IMPORTED, RECENT_DAYS, UsageImportQuery, UsageImportRow};

use crate::parts::confirm::Question;
use crate::parts::form::{Fields, hidden, invalid};
use crate::parts::page::{bullets, inside, local_time, warnings};
use crate::parts::upload::{FILE, Upload};
use crate::session::check_form;
use crate::{Page, Reply, Visit, Visitor};

pub(crate) const AT: &str = "/console/usage";
pub(crate) const MAX_FORM_BYTES: usize = MAX_FILE_BYTES + (64 << 10);
const FORGET: &str = "/console/usage/forget";
/// The entry of the navigation that leads here.
const SECTION: &str = "/console/assessments";
const UNMATCHED_SHOWN: usize = 1000;

pub(crate) async fn list(Visit(api, visitor): Visit) -> Page {
    let rows = usage::rows(&api, &visitor.caller);
    let may_change = visitor.caller.rights.teams.is_none();
    let content = html! {
        p.about {
            "An engine's query history shows the dashboards and ad hoc queries that a scan of code misses. Skein uses it "
            "to order the waves of an assessment, and to name a table's readers before its cut-over and its retirement."
        }
        @if rows.is_empty() { p.empty { (NOT_IMPORTED) } }
        @for row in &rows { (card(&visitor, row, may_change)) }
        @if may_change { (form(&api, &visitor)) } @else { p { "An administrator or an operator of all teams can import a file." } }
    };
    Ok(inside(&visitor, SECTION, "Usage", content))
}

fn card(visitor: &Visitor, row: &UsageImportRow, may_change: bool) -> Markup {
    html! { section.card {
        h2 { (row.name) " on " (row.connection) }
        p { (row.summary) " Imported " (local_time(row.at_millis)) "." }
        (warnings(&row.warnings))
        @if !row.unmatched.is_empty() { details {
            summary { "Names that matched no table" }
            (bullets(row.unmatched.iter().take(UNMATCHED_SHOWN)))
            @if row.unmatched.len() > UNMATCHED_SHOWN { p.hint { code { "skein usage list -o json" } " has the others." } }
        } }
        @if may_change { form.below method="post" action=(FORGET) {
            (visitor.csrf_input())
            (hidden("connection", &row.connection))
            (hidden("import", &row.name))
            button type="submit" { "Forget " (row.name) }
        } }
    } }
}

/// The connections that can be read. Those that cannot be written come first.
pub(super) fn source_names(api: &Api) -> Vec<ConnectionName> {
    let mut rows = connections::rows(&api.core.config);
    rows.sort_by_key(|row| row.target);
    rows.into_iter().filter(|row| row.source).map(|row| row.name).collect()
}

pub(super) fn source_field(names: &[ConnectionName]) -> Markup {
    html! { div { label for="connection" { "Connection" } select #connection name="connection" { @for name in names { option { (name) } } } } }
}

fn form(api: &Api, visitor: &Visitor) -> Markup {
    html! {
        h2 { "Import a file" }
        p {
            "The file needs the columns " code { "table, reader, count, last_read" } ", and replaces the import of the same name. "
            code { "skein docs usage" } " has the queries for Trino and Athena."
        }
        form.filter method="post" action=(AT) enctype="multipart/form-data" {
            (visitor.form_start())
            div { label for="file" { "CSV file" } input #file type="file" name=(FILE) required; }
            (source_field(&source_names(api)))
            div { label for="import" { "Name" } input #import name="import" placeholder="trino" required; }
            div { label for="ignored" { "Catalogs to ignore" } input #ignored name="ignored" placeholder="iceberg"; }
            div { label for="dates" { "Order in dates" } select #dates name="dates" {
                option value="detect" { "Detect" }
                option value="day-first" { "Day first" }
                option value="month-first" { "Month first" }
            } }
            div { label for="days" { "Recent days" } input #days type="number" name="days" min="1" value=(RECENT_DAYS) required; }
            button.primary type="submit" { "Import" }
        }
    }
}

pub(crate) async fn import(
    Visit(api, visitor): Visit,
    headers: HeaderMap,
    body: Result<Bytes, BytesRejection>,
) -> Result<Redirect, ApiError> {
    let body = body.map_err(|error| {
        let next = format!("send a file of at most {}", shown::bytes(MAX_FILE_BYTES as u64));
        ApiError::invalid("the usage file", error.body_text(), next)
    })?;
    let Upload { fields, file } = Upload::read(&headers, &body)?;
    check_form(&visitor, fields.one("csrf"))?;
    let days = fields.one("days").parse().map_err(|_| invalid("the recent days are not a number".to_owned()))?;
    let query = UsageImportQuery {
        import: fields.one("import").to_owned(),
        dates: match fields.one("dates") {
            "day-first" => Some(DateOrder::DayFirst),
            "month-first" => Some(DateOrder::MonthFirst),
            _ => None,
        },
        ignore_catalogs: Some(fields.one("ignored").to_owned()),
        recent_days: Some(days),
    };
    usage::import(&api, &visitor.caller, fields.one("connection").into(), query, file.to_vec()).await?;
    Ok(Redirect::to(AT))
}

pub(crate) async fn forget(Visit(api, visitor): Visit, fields: Fields) -> Reply {
    let name = fields.one("import");
    let question = Question {
        at: SECTION,
        address: FORGET,
        title: format!("Forget the import {name}?"),
        does: "Its readers no longer appear in assessments, in readiness or before a retirement.",
        button: "Forget it",
        ends: true,
        back: AT,
    };
    if let Some(page) = question.page(&visitor, &fields) {
        return Ok(page.into_response());
    }
    usage::forget(&api, &visitor.caller, fields.one("connection").into(), name).await?;
    Ok(Redirect::to(AT).into_response())
}
