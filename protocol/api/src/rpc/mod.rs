//! The payloads of calls between nodes.

pub mod calls;
pub mod observe;
pub mod peer;
