//! The node as a library: actors, ledger and HTTP API round the decisions of `skein-protocol`.
//!
//! In: a configuration and an [`env::Env`]; the runtime is the caller's. Out: a running node.
//! Holds: nothing process-wide; several nodes run in one process. Not here: decisions (`skein-protocol`), moving
//! bytes (`skein-engine`), the process (`skein-node`).

mod actors;
mod agent;
pub mod alert;
pub mod api;
pub mod checks;
pub mod config;
#[doc(hidden)]
pub mod core;
mod courier;
mod data_catalogs;
pub mod env;
pub mod fabric;
pub mod fleet;
pub mod founding;
pub mod host;
mod journal;
pub mod ledger;
mod lifecycle;
mod messages;
pub mod metrics;
mod node;
pub mod pki;
mod policies;
pub mod recovery;
mod task;

pub use actors::TreeError;
pub use node::{Node, NodeError, NodeHandle};
