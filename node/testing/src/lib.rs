//! A machine and a data plane in memory, for tests and the simulation. No shipped program depends on this crate.

#[macro_use]
pub mod calls;
pub mod forge;
pub mod memory;
pub mod scripted;
