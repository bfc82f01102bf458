//! Starts and stops a whole node: its ledger, its background work and its HTTP API, in the order that they depend on. It also has
//! the steps that come before a start, which are to found a fleet, to join one, and to recover one that has lost its quorum.
//!
//! The caller provides the tokio runtime, the configuration and the environment, so several nodes can run in one process.
//! `node/daemon` turns this library into the program `skein-node`.

pub mod founding;
mod node;
pub mod recovery;

pub use node::{Node, NodeError, NodeHandle};
