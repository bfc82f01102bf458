//! The repositories that the fleet follows for a policy, and the answers to its questions about their code.

use axum::extract::Path;
use axum::response::IntoResponse;
use maud::{Markup, html};
use skein_ledger::access::Permission;
use skein_ledger::repositories::CodeQuestion;
use skein_node_api::handlers::migrations::repositories;
use skein_protocol::consumers::{AnswerRequest, RepositoryView};
use skein_protocol::programme::{InboxItem, InboxQuestion};

use crate::parts::confirm::{CONFIRMED, Question, ask_for_comment};
use crate::parts::form::{Fields, hidden, invalid};
use crate::parts::notice::Done;
use crate::parts::page::{commit, explained, policy_address, prose, web_link};
use crate::parts::table::Table;
use crate::{Reply, Visit, Visitor, place};

pub(super) fn card(followed: &[RepositoryView]) -> Markup {
    html! { @if !followed.is_empty() { section.card aria-labelledby="repositories" {
        h2 #repositories { "Repositories" }
        (Table::new("Repositories", followed)
            .ids(|one| format!("repository-{}", one.name))
            .wrapped_heading("Repository", |one| &one.name)
            .column("Commit", |one| html! { @if let Some(id) = &one.commit { (commit(id)) } @else { "–" } })
            .column("Pull request", |one| html! {
                @if let Some(pull) = &one.pull_request { (web_link(&pull.url, maud::display(pull.state))) } @else { "–" }
            })
            .wrapped("State", state))
    } } }
}

fn state(repository: &RepositoryView) -> Markup {
    html! {
        @if let Some(problem) = &repository.problem { (explained(problem)) }
        @else if !repository.is_current { "waits for a scan" }
        @else if repository.questions.is_empty() { "scanned" }
        @for question in &repository.questions { p { a href=(place::INBOX) { "Question" } " about " (describe(question)) } }
    }
}

fn describe(question: &CodeQuestion) -> Markup {
    html! { code { (question.file) ":" (question.line) } ": " (prose(&question.why)) }
}

/// The question of an item in the inbox, with a button for each choice.
pub(crate) fn question(visitor: &Visitor, item: &InboxItem, asked: &InboxQuestion) -> Markup {
    let InboxQuestion { repository, question } = asked;
    html! {
        div.reason { (describe(question)) }
        @if question.choices.is_empty() { div.reason { "Only a commit to the pull request can settle this." } }
        @else if visitor.may_in(&item.team, Permission::Operate) {
            form.reason.row method="post" action={ (policy_address(&item.policy)) "/answers" } {
                (visitor.csrf_input())
                (hidden("repository", repository))
                (hidden("question", &question.id))
                (ask_for_comment())
                @for (index, choice) in question.choices.iter().enumerate() {
                    button type="submit" name="choice" value=(index) { (choice.label) }
                }
            }
        }
    }
}

pub(crate) async fn answer(Visit(api, visitor): Visit, Path(name): Path<String>, fields: Fields) -> Reply {
    fields.only(&["repository", "question", "choice", "reason", CONFIRMED])?;
    let request = AnswerRequest {
        repository: fields.one("repository").to_owned(),
        question: fields.one("question").to_owned(),
        choice: fields.one("choice").parse().map_err(|_| invalid("it names no choice".to_owned()))?,
        reason: fields.one("reason").to_owned(),
    };
    if !fields.has(CONFIRMED) {
        let followed = repositories::of_policy(&api, &visitor.caller, &name)?;
        let of_repository = followed.iter().filter(|one| one.name == request.repository);
        let asked = of_repository.flat_map(|one| &one.questions).find(|one| one.id == request.question);
        let asked = asked.ok_or_else(|| invalid("its question is no longer open".to_owned()))?;
        let choice = asked.choices.get(request.choice as usize);
        let choice = choice.ok_or_else(|| invalid("its question has no such choice".to_owned()))?;
        let confirmation = Question {
            at: place::INBOX,
            address: &format!("{}/answers", policy_address(&name.as_str().into())),
            title: format!("Answer the question about {}?", request.repository),
            does: "Skein records the answer, and scans the repository again.",
            button: "Answer",
            ends: false,
            back: place::INBOX,
        };
        let preview = html! { p { (describe(asked)) } p { "Your answer: " strong { (choice.label) } } };
        if let Some(page) = confirmation.page_with(&visitor, &fields, preview) {
            return Ok(page.into_response());
        }
    }
    repositories::answer(&api, &visitor.caller, &name, request).await?;
    Ok(Done::Decided.once().at(place::INBOX))
}
