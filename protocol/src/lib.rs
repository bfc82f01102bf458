//! Every decision of Skein as a pure function: the policy language, the planner, the migration's state machine, the ledger's
//! fold and the scheduler, with the types that are stored and sent.
//!
//! It has no clocks, randomness, tasks, sockets or files. It re-exports `skein-model`, so the control plane needs one import.

pub mod access;
pub mod alert;
pub mod anomaly;
pub mod api;
pub mod assess;
pub mod audit;
pub mod consumers;
pub mod course;
pub mod events;
pub mod fleet;
#[cfg(any(test, feature = "fuzzing"))]
pub mod fuzzing;
pub mod guard;
pub mod invariant;
pub mod judge;
pub mod ledger;
pub mod lifecycle;
pub mod lineage;
pub mod machine;
pub mod messages;
pub mod packing;
pub mod planner;
pub mod policy;
pub mod programme;
pub mod report;
pub mod rpc;
pub mod scaling;
pub mod schedule;
pub mod wire;

pub use skein_model::{
    connection, data_plane, defects, diff, error_pages, evidence, expr, hash, ids, inspection, omission, outgoing,
    partitioning, plan, printable, problem, random, secret, shown, text, time, transactional, types, witness, wording,
};
