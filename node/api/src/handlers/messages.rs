//! Tries the receivers of messages.

use axum::Json;
use futures::future::join_all;
use skein_ledger::outbox::{QueuedMessage, Recipient};
use skein_model::hash::Hash256;
use skein_node_runtime::messages::send;
use skein_protocol::api::{MessageTest, MessageTests, ReceiverTest};
use skein_protocol::messages::{self, Rule};

use crate::error::{ApiError, JsonResult};
use crate::request::auth;
use crate::request::extract::{Call, JsonBody};

/// Sends from this node at once, without the outbox.
pub(crate) async fn test(
    Call(api, caller): Call,
    JsonBody(request): JsonBody<MessageTest>,
) -> JsonResult<MessageTests> {
    let core = &api.core;
    let receiver = request.receiver;
    let wanted = |rule: &&Rule| receiver.as_ref().is_none_or(|name| *name == rule.receiver);
    let Some(config) = core.config.messages.as_ref().filter(|config| config.rules.iter().any(|rule| wanted(&rule)))
    else {
        let what = receiver.as_ref().map_or("a receiver of messages".to_owned(), |name| format!("receiver {name}"));
        return Err(ApiError::not_found(what, "add it to the section messages; see `skein docs messages`"));
    };
    // An address with `{team}` is tried for one team.
    let any_team = core.ledger.read(|state| state.policies().values().next().map(|one| one.policy.owner.clone()));
    let tried = async |to: Recipient| {
        let (id, text) = (Hash256::of(auth::random(&core.env).as_bytes()), messages::test(&to.receiver, &caller.name));
        let message = QueuedMessage { id, to, at_millis: core.now(), text };
        let why = send(core, config, &message).await.err().map(|undelivered| undelivered.why);
        ReceiverTest { receiver: message.to.to_string(), delivered: why.is_none(), why }
    };
    let (mut attempts, mut untried) = (Vec::new(), Vec::new());
    for rule in config.rules.iter().filter(wanted) {
        let team = rule.teams.as_ref().map_or(any_team.as_ref(), |teams| teams.first());
        let recipients = rule.addressed(team.map(String::as_str));
        if recipients.is_empty() {
            let why = Some("its addresses need a team, and there is no policy yet".to_owned());
            untried.push(ReceiverTest { receiver: rule.receiver.clone(), delivered: false, why });
        }
        attempts.extend(recipients.into_iter().map(&tried));
    }
    Ok(Json(MessageTests { receivers: [join_all(attempts).await, untried].concat() }))
}
