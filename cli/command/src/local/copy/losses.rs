//! Puts the answers of `--accept` into the policy of a copy.

use anyhow::Result;
use serde_json::{Value, json};
use skein_model::loss::LossAnswer;
use skein_protocol::programme::InboxItem;

use crate::client::Client;
use crate::local::rules::COPY_POLICY;

/// The document with the `flags` among its answers. Call it before the stopped rounds are discarded, which ends their questions.
///
/// A flag that the previous command lacked answers that command's question, even if it was about a larger share. A flag that is
/// in every command does not, or a nightly job would accept each growing loss on its second night.
pub(super) fn with_answers(client: &Client, document: &str, flags: &[LossAnswer]) -> Result<String> {
    if flags.is_empty() {
        return Ok(document.to_owned());
    }
    let inbox: Vec<InboxItem> = client.get("/v1/inbox", &[])?;
    let mut asked: Vec<LossAnswer> = inbox.iter().filter_map(|item| Some(item.loss?.answer)).collect();
    if !asked.is_empty() {
        let previous = answers_of(&client.policy(COPY_POLICY)?.document)?;
        asked.retain(|answer| previous.iter().all(|earlier| earlier.kind != answer.kind));
    }
    let mut document: Value = serde_json::from_str(document)?;
    let mut answers = answers_of(&document)?;
    for flag in flags {
        let question = asked.iter().find(|answer| answer.kind == flag.kind && flag.percent.is_none());
        question.unwrap_or(flag).add_to(&mut answers);
    }
    document["spec"]["accept"] = json!(answers);
    Ok(document.to_string())
}

fn answers_of(document: &Value) -> Result<Vec<LossAnswer>> {
    let answers: Option<Vec<LossAnswer>> = serde_json::from_value(document["spec"]["accept"].clone())?;
    Ok(answers.unwrap_or_default())
}
