//! The way of proposals into the leader's log.

pub(crate) mod funnel;
mod gather;
pub(crate) mod proposer;
