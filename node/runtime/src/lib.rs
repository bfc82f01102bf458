//! The work that a running node does by itself: it keeps its place in the fleet, watches published tables, gathers the facts
//! for their jobs, and sends alerts, messages and lineage events. All of these share one [`core::Core`], which is made from a
//! [`skein_node_config::Config`].
//!
//! The decisions are pure functions in `protocol/`. This crate gathers the facts for them, records their results in the ledger, and
//! then acts through the data plane. It serves no HTTP requests.

pub mod agent;
pub mod alert;
pub mod background;
pub mod checks;
pub mod core;
pub mod courier;
pub mod cutover;
pub mod data_catalogs;
pub mod fleet;
pub mod journal;
pub mod messages;
pub mod metrics;
pub mod planning;
pub mod policies;
pub mod published;
pub mod repositories;
pub mod retire;
pub mod round;
pub mod task;
pub mod verify;
