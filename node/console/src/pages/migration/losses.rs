//! The buttons that accept the losses for which a table is paused.

use axum::extract::Path;
use axum::response::{IntoResponse, Redirect};
use maud::{Markup, html};
use skein_ledger::access::Permission;
use skein_model::ids::Generation;
use skein_model::loss::{LossAnswer, LossQuestion, UnknownLoss};
use skein_model::problem::Problem;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::policies::accept_loss;
use skein_protocol::api::{AcceptLossRequest, MigrationRow};

use super::{AT, Subject};
use crate::parts::confirm::{CONFIRMED, Question, ask_for_comment};
use crate::parts::form::{Fields, hidden};
use crate::{Reply, Visit, Visitor};

pub(super) fn buttons(visitor: &Visitor, row: &MigrationRow, problem: &Problem, base: Generation) -> Markup {
    let questions = LossQuestion::of(problem);
    html! { @if !questions.is_empty() && visitor.may_in(&row.team, Permission::Operate) {
        form method="post" action={ (AT) "/" (row.id) "/accept" } {
            (ask_for_comment())
            (hidden("base", base))
            (visitor.csrf_input())
            div.row { @for question in questions {
                button.danger type="submit" name="answer" value=(question.answer) { "Accept " (question.answer) }
            } }
        }
    } }
}

pub(crate) async fn accept(Visit(api, visitor): Visit, Path(name): Path<String>, fields: Fields) -> Reply {
    fields.only(&["answer", "reason", "base", CONFIRMED])?;
    let row = Subject::find(&api, &visitor, &name).await?.detail.row;
    let invalid = |error: UnknownLoss| ApiError::invalid("the answer", error.to_string(), "use the table's buttons");
    let answer: LossAnswer = fields.one("answer").parse().map_err(invalid)?;
    let back = format!("{AT}/{}", row.id);
    let question = Question {
        at: AT,
        address: &format!("{back}/accept"),
        title: format!("Accept {answer} for all tables of policy {}?", row.policy),
        does: &format!(
            "The tables lose {}. The answer becomes a new version of the policy, which may need an approval.",
            LossQuestion { answer, count: 0 }
        ),
        button: "Accept the loss",
        ends: true,
        back: &back,
    };
    if let Some(page) = question.page(&visitor, &fields) {
        return Ok(page.into_response());
    }
    let generation = fields.one("base").parse().ok().map(Generation);
    let request = AcceptLossRequest { answer, reason: fields.one("reason").to_owned(), generation };
    let applied = accept_loss(&api, &visitor.caller, &row.policy, request).await?;
    let next = if applied.pending.is_some() { format!("/console/policies/{}", row.policy) } else { back };
    Ok(Redirect::to(&next).into_response())
}
