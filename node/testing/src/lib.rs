//! A machine and a data plane in memory, for tests and the simulation. No shipped program depends on this crate.

pub mod memory;
pub mod scripted;
