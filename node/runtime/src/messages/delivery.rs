//! Hands one message to a chat's webhook or to the mail server.

use std::time::Duration;

use skein_ledger::outbox::QueuedMessage;
use skein_model::secret::Secrets;
use skein_node_cluster::host::{Mail, MailError, OutboundCall, OutboundMethod};
use skein_protocol::messages::render;

use crate::alert::DELIVERY_HEADER;
use crate::core::Core;
use crate::courier::{Undelivered, refusal};
use skein_node_config::MessagesConfig;

/// A receiver that has not answered after this time did not get the message.
pub(super) const TIMEOUT: Duration = Duration::from_secs(10);

/// Sends a message once.
pub async fn send(core: &Core, config: &MessagesConfig, message: &QueuedMessage) -> Result<(), Undelivered> {
    let QueuedMessage { id, to, at_millis, text } = message;
    let is_configured = config.rules.iter().any(|rule| rule.receiver == to.receiver);
    match (&to.address, &config.smtp, config.webhooks.get(&to.receiver)) {
        (Some(address), Some(server), None) if is_configured => {
            let (subject, body) = render::email(text, &config.public_url);
            let mail = Mail {
                id: id.to_string(),
                to: address.clone(),
                subject,
                body,
                at_millis: *at_millis,
                timeout: TIMEOUT,
            };
            let secrets = Secrets::new(server.login.iter().map(|(_, password)| password.as_str()));
            core.env.outbound.mail(server, mail).await.map_err(|error| Undelivered {
                is_lasting: matches!(error, MailError::Refused(_)),
                ..secrets.hide(&error.to_string()).into()
            })?;
        }
        (None, _, Some((chat, url))) => {
            let call = OutboundCall {
                method: OutboundMethod::Deliver,
                url: url.expose().to_owned(),
                headers: vec![
                    ("content-type".to_owned(), "application/json".to_owned()),
                    (DELIVERY_HEADER.to_owned(), id.to_string()),
                ],
                body: chat.body(text, &config.public_url).to_string().into_bytes(),
                authorities: config.authorities.clone(),
                timeout: TIMEOUT,
            };
            let answer = core.env.outbound.call(call).await.map_err(|error| error.to_string())?;
            if let Some(refused) = refusal(&answer, url.expose(), "") {
                let is_lasting = (400..500).contains(&answer.status) && ![408, 409, 425, 429].contains(&answer.status);
                return Err(Undelivered { is_lasting, ..refused });
            }
        }
        _ => return Err("this node's configuration has no such receiver".to_owned().into()),
    }
    tracing::info!(receiver = %to, delivery = %id, "message delivered");
    Ok(())
}
