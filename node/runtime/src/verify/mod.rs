//! Requests scheduled verifications, and asks a second node whether it sees the same data.

pub(super) mod schedule;
pub mod second_node;
