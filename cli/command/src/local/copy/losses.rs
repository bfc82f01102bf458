//! Puts the answers of `--accept` into the policy of a copy.

use anyhow::Result;
use skein_model::loss::LossAnswer;
use skein_policy::Policy;
use skein_protocol::programme::InboxItem;

use crate::client::Client;
use crate::local::rules::COPY_POLICY;

/// Adds the `flags` to the policy's answers. Call it before the stopped rounds are discarded, which ends their questions.
///
/// A flag that the previous command lacked answers that command's question, even if it was about a larger share. A flag that is
/// in every command does not, or a nightly job would accept each growing loss on its second night.
pub(super) fn add_answers(client: &Client, policy: &mut Policy, flags: &[LossAnswer]) -> Result<()> {
    if flags.is_empty() {
        return Ok(());
    }
    let inbox: Vec<InboxItem> = client.get("/v1/inbox", &[])?;
    let mut asked: Vec<LossAnswer> = inbox.iter().filter_map(|item| Some(item.loss?.answer)).collect();
    if !asked.is_empty() {
        let previous: Policy = serde_json::from_value(client.policy(COPY_POLICY)?.document)?;
        asked.retain(|answer| previous.spec.accept.iter().all(|earlier| earlier.kind != answer.kind));
    }
    for flag in flags {
        let question = asked.iter().find(|answer| answer.kind == flag.kind && flag.percent.is_none());
        question.unwrap_or(flag).add_to(&mut policy.spec.accept);
    }
    Ok(())
}
