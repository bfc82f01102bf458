//! A message for a chat, and for e-mail. Names and reasons come from users' files, so they must stay text in both.

use itertools::Itertools;
use serde_json::{Value, json};
use skein_ledger::outbox::MessageText;

/// A chat with incoming webhooks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Chat {
    /// Slack, or a chat that reads the same.
    Slack,
    /// A workflow of Microsoft Teams.
    MsTeams,
    /// Google Chat.
    Google,
}

impl Chat {
    /// The body of a call to its webhook. `site` is the console's origin.
    #[must_use]
    pub fn body(self, text: &MessageText, site: &str) -> Value {
        match self {
            Self::Slack => slack(text, site),
            Self::MsTeams => adaptive_card(text, site),
            Self::Google => google_chat(text, site),
        }
    }
}

/// A workflow accepts any body and delivers only cards. A `TextRun` is never read as Markdown.
fn adaptive_card(text: &MessageText, site: &str) -> Value {
    let block = |line: &str, weight: &str| json!({ "type": "RichTextBlock", "inlines": [{ "type": "TextRun", "text": one_line(line), "weight": weight }] });
    let mut body = vec![block(&text.title, "Bolder")];
    body.extend(text.details.iter().chain([&format!("Next: {}", text.next)]).map(|line| block(line, "Default")));
    let open = json!({ "type": "Action.OpenUrl", "title": "Open in Skein", "url": format!("{site}{}", text.page) });
    let card = json!({ "type": "AdaptiveCard", "version": "1.4", "body": body, "actions": [open] });
    json!({ "type": "message", "attachments": [{ "contentType": "application/vnd.microsoft.card.adaptive", "content": card }] })
}

/// Google Chat refuses unknown fields, and has no escapes for the brackets of its links and mentions.
fn google_chat(text: &MessageText, site: &str) -> Value {
    let inert = |line: &String| one_line(line).replace('<', "‹").replace('>', "›").replace('`', "'");
    let (details, page) = (text.details.iter().map(inert).join("\n"), &text.page);
    json!({ "text": format!("<{site}{page}|{}>\n```\n{details}\n```\nNext: {}", inert(&text.title), inert(&text.next)) })
}

/// The body for Slack.
#[must_use]
pub fn slack(text: &MessageText, site: &str) -> Value {
    let details = text.details.iter().map(|line| inert(line).replace('`', "'")).join("\n");
    let (title, next, page) = (inert(&text.title), inert(&text.next), text.page.replace('&', "&amp;"));
    let body = format!("<{site}{page}|{title}>\n```\n{details}\n```\nNext: {next}");
    json!({ "text": body, "unfurl_links": false })
}

/// The subject and the plain text of an e-mail.
#[must_use]
pub fn email(text: &MessageText, site: &str) -> (String, String) {
    let details = text.details.iter().map(|line| format!("  {}", one_line(line))).join("\n");
    let (title, next) = (one_line(&text.title), one_line(&text.next));
    let body = format!("{title}\n\n{details}\n\nNext: {next}\n\n{site}{}\n", text.page);
    (format!("[Skein] {title}"), body)
}

/// Text that makes no link of its own choosing and mentions nobody. Mattermost reads `@name` and Markdown's `[…](…)`.
fn inert(text: &str) -> String {
    let escaped = one_line(text).replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    escaped.replace('@', "@\u{200b}").replace("](", "]\u{200b}(")
}

fn one_line(text: &str) -> String {
    text.replace(char::is_control, " ")
}
