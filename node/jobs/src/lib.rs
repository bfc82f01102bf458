//! The jobs that plan, copy, publish and undo a migration, and the [actors] that run them.
//!
//! A job gathers facts, asks `skein_decisions`, records the result in the ledger, and then acts through the data plane.

pub mod actors;
mod context;
mod job;
mod work;
