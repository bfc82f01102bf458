//! Entries about everything that waits to be sent to other systems.

pub(super) mod exports;
pub(super) mod outbox;
