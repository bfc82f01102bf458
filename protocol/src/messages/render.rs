//! A message for a chat, and for e-mail. Names and reasons come from users' files, so they must stay text in both.

use serde_json::{Value, json};

use crate::ledger::outbox::MessageText;

/// The body of a call to an incoming webhook of Slack, or of a chat that reads the same. `site` is the console's origin.
#[must_use]
pub fn slack(text: &MessageText, site: &str) -> Value {
    let details: Vec<String> = text.details.iter().map(|line| inert(line).replace('`', "'")).collect();
    let (title, next, page) = (inert(&text.title), inert(&text.next), text.page.replace('&', "&amp;"));
    let body = format!("<{site}{page}|{title}>\n```\n{}\n```\nNext: {next}", details.join("\n"));
    json!({ "text": body, "unfurl_links": false })
}

/// The subject and the plain text of an e-mail.
#[must_use]
pub fn email(text: &MessageText, site: &str) -> (String, String) {
    let details: Vec<String> = text.details.iter().map(|line| format!("  {}", one_line(line))).collect();
    let (title, next) = (one_line(&text.title), one_line(&text.next));
    let body = format!("{title}\n\n{}\n\nNext: {next}\n\n{site}{}\n", details.join("\n"), text.page);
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
