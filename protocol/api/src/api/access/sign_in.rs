//! Signing in from a terminal: OAuth's device flow, which the node carries out with the identity provider.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A sign-in that waits for the person's browser.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema, derive_more::Debug)]
#[serde(rename_all = "camelCase")]
#[debug("DeviceStart {{ .. }}")]
pub struct DeviceStart {
    /// The secret with which the caller polls.
    pub device_code: String,
    /// The code that the person enters at the provider.
    pub user_code: String,
    /// Where they type it.
    pub verification_uri: String,
    /// The same address with the code in it.
    pub verification_uri_complete: Option<String>,
    /// How long the codes are valid.
    pub expires_in_seconds: u64,
    /// How long to wait between two polls.
    pub interval_seconds: u64,
}

/// Asks whether the person has signed in.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema, derive_more::Debug)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[debug("DevicePoll {{ .. }}")]
pub struct DevicePoll {
    /// The code that the start of the sign-in returned.
    pub device_code: String,
}

/// The state of a sign-in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DeviceState {
    /// The person has not finished.
    Pending,
    /// The same; wait five seconds longer between polls.
    SlowDown,
    /// The answer has the session's token.
    SignedIn,
}

/// The answer to a poll.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema, derive_more::Debug)]
#[serde(rename_all = "camelCase")]
#[debug("DeviceAnswer {{ .. }}")]
pub struct DeviceAnswer {
    /// The state of the sign-in.
    pub state: DeviceState,
    /// The session's bearer token: shown once and kept nowhere.
    pub token: Option<String>,
    /// The person, as histories name them.
    pub name: Option<String>,
    /// When the session ends, milliseconds since 1970.
    pub expires_at: Option<u64>,
}

/// The sessions that were ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SignedOut {
    /// The person, as histories name them.
    pub name: String,
}
