//! Decides what happens next, as pure functions of the ledger's state and of facts that the node has gathered. [`machine`]
//! gives a migration's next step, [`schedule`] chooses the steps that a node starts, and [`fleet`] and [`scaling`] spread the
//! work. [`judge`], [`anomaly`] and [`guard`] say whether a result may be published, and [`lifecycle`] covers everything after
//! that.
//!
//! The crate has no clocks, randomness, tasks, sockets or files. The node records each decision and then acts on it.

pub mod anomaly;
pub mod checking;
pub mod fleet;
pub mod guard;
pub mod judge;
pub mod lifecycle;
pub mod losses;
pub mod machine;
pub mod packing;
pub mod scaling;
pub mod schedule;
