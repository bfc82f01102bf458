//! Everything that Skein tells others: the types of the HTTP [API](api), the [calls between nodes](rpc), and the events,
//! reports, alerts, messages and lineage that are computed from the ledger. Like the crates below it, it has no clocks,
//! randomness, tasks, sockets or files.

pub mod alert;
pub mod api;
pub mod assess;
pub mod consumers;
pub mod course;
pub mod events;
#[cfg(any(test, feature = "fuzzing"))]
pub mod fuzzing;
pub mod lineage;
pub mod messages;
pub mod programme;
pub mod readiness;
pub mod report;
pub mod rpc;
pub mod stage;
#[cfg(test)]
mod tests;

// BEGIN ALIASES
pub use skein_decisions::{anomaly, fleet, guard, judge, lifecycle, machine, packing, scaling, schedule};
pub use skein_invariants as invariant;
pub use skein_ledger as ledger;
pub use skein_ledger::{access, audit};
pub use skein_model::{
    connection, data_plane, defects, diff, error_pages, evidence, expr, hash, ids, inspection, omission, outgoing,
    partitioning, plan, printable, problem, random, secret, shown, text, time, transactional, types, witness,
};
pub use skein_planner as planner;
pub use skein_policy as policy;
pub use skein_wire as wire;
// END ALIASES
