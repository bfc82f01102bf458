//! The parts of a plan that go with its rules: masked columns, the table of rejects, orders, and the names of the rules.

pub(super) mod masking;
mod names;
mod order;
pub mod rejects;
