//! Notices the changes that need a round: polls of followed tables, and the search for new ones.

pub mod discovery;
pub(super) mod gather;
pub(super) mod poller;
pub mod unchanged;
