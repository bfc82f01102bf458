//! The form that reverts a table together with the rest of its cut-over.

use axum::response::{IntoResponse, Redirect};
use maud::html;
use skein_model::ids::MigrationId;
use skein_model::shown;
use skein_node_api::Api;
use skein_node_api::handlers::migrations::{bulk, reverts};
use skein_protocol::api::{OtherTables, RevertRequest, Verb};

use crate::parts::confirm::{CONFIRMED, Question};
use crate::parts::form::{Fields, consent};
use crate::parts::page::{bullets, explained, inside};
use crate::{Reply, Visitor};

/// The checkbox that gives up the writes that its page has shown.
pub(crate) const GIVE_UP: &str = "giveUp";

pub(crate) async fn request(
    api: &Api,
    visitor: &Visitor,
    fields: &Fields,
    migrations: Vec<MigrationId>,
    back: &str,
) -> Reply {
    let request = RevertRequest {
        migrations,
        dry_run: !fields.has(CONFIRMED),
        others: OtherTables::Revert,
        give_up: fields.has(GIVE_UP).then(|| fields.one(GIVE_UP).to_owned()),
        reason: fields.one("reason").to_owned(),
    };
    let view = reverts::request(api, &visitor.caller, request).await?;
    if view.problem.is_some() {
        let content = html! {
            p { "A revert takes all tables of a cut-over back, or none." }
            @for refused in &view.answer.refused { (explained(&refused.problem)) }
            p { a.button href=(back) { "Back" } }
        };
        return Ok(inside(visitor, "", "The revert cannot begin", content).into_response());
    }
    let ids = Vec::from_iter(view.tables.iter().map(|table| table.migration));
    let question = Question {
        at: "/console/migrations",
        address: "/console/act",
        title: format!("Revert the cut-over of {}?", shown::counted(view.tables.len() as u64, "table")),
        does: &bulk::effect_of(api, &visitor.caller, Verb::Revert, &ids),
        button: "Revert",
        ends: true,
        back,
    };
    let details = html! {
        ul { @for table in &view.tables { li { (table.dataset) @if let Some(loss) = &table.loss {
            (bullets(&loss.changes))
            @if let Some(tag) = &loss.tag { p { "These writes stay under the tag " code { (tag) } " of " (table.target) "." } }
        } } } }
        @if let Some(split) = view.split() { p { "Some tables are retired, so " (split) "." } }
        @for note in &view.notes { p { (note) } }
        @if let Some((code, loss)) = view.give_up.as_ref().zip(view.total_loss()) {
            (consent(GIVE_UP, code, &format!("Give up {loss}. The old tables never get them.")))
        }
    };
    if let Some(page) = question.page_with(visitor, fields, details) {
        return Ok(page.into_response());
    }
    let address = view.cutovers.first().map_or_else(|| back.to_owned(), |number| format!("/console/cutovers/{number}"));
    Ok(Redirect::to(&address).into_response())
}
