//! The payloads of calls between nodes, and the facts about their certificates and connections.

pub mod calls;
pub mod certificates;
pub mod dial;
#[cfg(any(test, feature = "fuzzing"))]
pub mod fuzzing;
pub mod observe;
pub mod peer;
