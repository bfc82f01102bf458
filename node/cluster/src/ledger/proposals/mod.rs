//! The way of proposals into the leader's log.

pub(crate) mod funnel;
pub(crate) mod gate;
mod gather;
pub(crate) mod proposer;
