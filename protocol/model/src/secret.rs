//! Values that nobody may see: passwords, keys, tokens.
//!
//! Holds: [`Secret`]. Not here: where they come from (the binary resolves `${env:NAME}` and `${file:PATH}`).

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::Problem;

/// A text that is not shown: `Debug` and `Display` write a placeholder. It is serialised as it is, because workers of a
/// node get their connections that way; nothing else ever serialises a connection.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema, derive_more::Display, derive_more::Debug)]
#[serde(transparent)]
#[display("…")]
#[debug("Secret(…)")]
pub struct Secret(String);

impl Secret {
    /// A secret.
    #[must_use]
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    /// The text, for the one place that needs it.
    #[must_use]
    pub fn expose(&self) -> &str {
        &self.0
    }
}

/// Shorter texts are words that stand everywhere: hiding them would hide what went wrong.
const LEAST_BYTES: usize = 8;
/// Stands where a secret was.
const HIDDEN: &str = "(secret)";

/// Texts that are taken out of whatever others say: some services repeat a request, with its token, when they refuse it.
#[derive(Clone, Default, PartialEq, Eq, derive_more::Debug)]
#[debug("{} secrets", _0.len())]
pub struct Secrets(Vec<String>);

impl Secrets {
    /// These, also as they stand in forms and addresses.
    #[must_use]
    pub fn new<'a>(secrets: impl IntoIterator<Item = &'a str>) -> Self {
        let long = secrets.into_iter().filter(|secret| secret.len() >= LEAST_BYTES);
        let mut all: Vec<String> = long.flat_map(|secret| [secret.to_owned(), encoded(secret)]).collect();
        // What has another one in it goes first.
        all.sort_by(|one, other| (other.len(), one).cmp(&(one.len(), other)));
        all.dedup();
        Self(all)
    }

    /// Whether `text` contains one of them.
    #[must_use]
    pub fn are_in(&self, text: &str) -> bool {
        self.0.iter().any(|secret| text.contains(secret.as_str()))
    }

    /// The text without them.
    #[must_use]
    pub fn hide(&self, text: &str) -> String {
        let found = self.0.iter().filter(|secret| text.contains(secret.as_str()));
        found.fold(text.to_owned(), |text, secret| text.replace(secret.as_str(), HIDDEN))
    }

    /// The problem without them.
    #[must_use]
    pub fn hide_in(&self, problem: Problem) -> Problem {
        let Problem { what, why, next, .. } = &problem;
        Problem { what: self.hide(what), why: self.hide(why), next: self.hide(next), ..problem }
    }
}

/// As browsers and HTTP clients write a text into a form.
fn encoded(text: &str) -> String {
    form_urlencoded::byte_serialize(text.as_bytes()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_service_repeats_is_shown_without_secrets() {
        let secrets = Secrets::new(["hunter2+hunter2", "hunter2+hunter2 and more", "true"]);
        let said = "403: Bearer hunter2+hunter2 and more; client_secret=hunter2%2Bhunter2&x=true";
        assert_eq!(secrets.hide(said), "403: Bearer (secret); client_secret=(secret)&x=true");
        assert!(!format!("{secrets:?}").contains("hunter2"));
    }

    #[test]
    fn a_secret_is_not_shown() {
        let secret = Secret::new("hunter2");
        assert!(!format!("{secret:?} {secret}").contains("hunter2"));
        assert_eq!(secret.expose(), "hunter2");
    }
}
