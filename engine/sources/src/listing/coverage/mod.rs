//! The parts of a walk that depend on how much of the table it covers.

pub(super) mod ahead;
mod window;
