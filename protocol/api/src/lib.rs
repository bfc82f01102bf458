//! Everything that Skein tells others: the types of the HTTP [API](api), and the events,
//! reports, alerts, messages and lineage that are computed from the ledger. Like the crates below it, it has no clocks,
//! randomness, tasks, sockets or files.

pub mod alert;
pub mod api;
pub mod assess;
pub mod bottleneck;
pub mod consumers;
pub mod course;
pub mod events;
pub mod judgement;
pub mod lake;
pub mod lineage;
pub mod messages;
pub mod next_step;
pub mod notes;
pub mod programme;
pub mod readiness;
pub mod redaction;
pub mod report;
pub mod search;
pub mod stage;
pub mod testing;
#[cfg(test)]
mod tests;
pub mod usage;
