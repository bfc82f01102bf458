//! Decides what happens next, as pure functions of the ledger's state and of facts that the node has gathered.
//!
//! [`machine`] gives a migration's next step, [`schedule`] chooses the steps that a node starts, and [`fleet`] and [`scaling`]
//! spread the work. A [`round`] is planned from a table's [`rules`] and its [`index`]. [`judge`], [`anomaly`], [`ownership`] and
//! [`guard`] say whether its result may be published, and [`commit`] whether it was. [`verify`], [`rollback`], [`cutover`] and
//! [`retire`] follow the publication, and [`repositories`] keeps the edits of the tables' jobs up to date.
//!
//! The crate has no clocks, randomness, tasks, sockets or files. The node records each decision and then acts on it.

pub mod anomaly;
pub mod checking;
pub mod commit;
pub mod consumers;
pub mod cutover;
#[cfg(test)]
mod fixture;
pub mod fleet;
pub mod guard;
pub mod index;
pub mod judge;
pub mod losses;
pub mod machine;
pub mod ownership;
pub mod packing;
pub mod repositories;
pub mod retire;
pub mod rollback;
pub mod round;
pub mod rules;
pub mod scaling;
pub mod schedule;
#[cfg(test)]
mod tests;
pub mod verify;
