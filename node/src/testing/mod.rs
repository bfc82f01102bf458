//! A machine and a data plane in memory, for tests and the simulation. Releases are built without them.

pub mod memory;
pub mod scripted;
