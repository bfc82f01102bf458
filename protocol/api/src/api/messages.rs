//! Trying the receivers of messages.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Asks for a test message.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct MessageTest {
    /// The receiver's name; absent: every receiver.
    #[serde(default)]
    pub receiver: Option<String>,
}

/// The results of the test messages.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct MessageTests {
    /// One result for each webhook and each e-mail address.
    pub receivers: Vec<ReceiverTest>,
}

/// The result of one test message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReceiverTest {
    /// The receiver's name, with the address for e-mail.
    pub receiver: String,
    /// Whether the webhook or the mail server took it.
    pub delivered: bool,
    /// Why not.
    pub why: Option<String>,
}
