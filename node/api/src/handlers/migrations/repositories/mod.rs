//! The repositories that the fleet follows for a policy, and people's answers to the questions about their code.

use axum::Json;
use axum::extract::Path;
use skein_ledger::Entry;
use skein_node_runtime::core::recording;
use skein_protocol::consumers::{AnswerRequest, RepositoryView};

use super::consumers::policy;
use crate::Api;
use crate::error::{ApiError, JsonResult};
use crate::request::auth::Caller;
use crate::request::extract::{Call, JsonBody, reason};

const ANSWERING: Option<&str> = Some("answering a question");

pub(crate) async fn list(Call(api, caller): Call, Path(name): Path<String>) -> JsonResult<Vec<RepositoryView>> {
    of_policy(&api, &caller, &name).map(Json)
}

/// The repositories that a policy names, in its order.
///
/// # Errors
/// When the caller sees no such policy.
pub fn of_policy(api: &Api, caller: &Caller, name: &str) -> Result<Vec<RepositoryView>, ApiError> {
    let name = policy(api, caller, name.to_owned(), None)?;
    Ok(api.core.ledger.read(|state| RepositoryView::all(state, &name)))
}

pub(crate) async fn post_answer(
    Call(api, caller): Call,
    Path(name): Path<String>,
    body: Result<JsonBody<AnswerRequest>, ApiError>,
) -> JsonResult<RepositoryView> {
    // A caller without the right is told so, whatever the body is.
    policy(&api, &caller, name.clone(), ANSWERING)?;
    answer(&api, &caller, &name, body?.0).await.map(Json)
}

/// Records the answer to a question.
///
/// # Errors
/// When the caller may not operate the policy, or the repository has no such question or choice.
pub async fn answer(api: &Api, caller: &Caller, name: &str, asked: AnswerRequest) -> Result<RepositoryView, ApiError> {
    let entry = Entry::CodeQuestionAnswered {
        policy: policy(api, caller, name.to_owned(), ANSWERING)?,
        repository: asked.repository.clone(),
        question: asked.question,
        choice: asked.choice,
        reason: reason(&asked.reason)?,
    };
    recording::record(&api.core, entry, &caller.name).await?;
    let answered = of_policy(api, caller, name)?.into_iter().find(|one| one.name == asked.repository);
    answered.ok_or_else(|| ApiError::not_found(format!("repository {}", asked.repository), "list the repositories"))
}
