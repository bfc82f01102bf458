//! A data plane in memory that follows a script: sources that others change, an object store and a catalog, honest until a
//! fault or the weather says otherwise.
//!
//! In: tables of numbers, changes, faults, weather. Out: a [`DataPlane`](skein_model::data_plane::DataPlane). Holds:
//! [`World`], which outlives the starts of nodes, writes down everything that happens, and sees what a node must never do
//! ([`World::violations`]). Not here: the node's own environment (`testing::memory`).
//!
//! Used by tests and simulations; public for that reason, never by a node in production.

mod batch;
mod clock;
mod data;
mod faults;
mod faulty;
mod operations;
mod plane;
mod state;
mod statements;
#[cfg(test)]
mod tests;
mod world;

pub use clock::VirtualClock;
pub use data::recipe::{Contents, Recipe};
pub use data::{LAKE, LEGACY};
pub use faults::fault::{Call, Effect, Fault, Hold};
pub use faults::outage::Outage;
pub use faults::weather::{Storm, Weather};
pub use faulty::{CallWatcher, Faulty};
pub use operations::owners::ForeignCommit;
pub use plane::ScriptedPlane;
pub use state::expectations::Arrival;
pub use state::hosts::HostTrouble;
pub use state::outside::{Author, Happening, Seen, What};
pub use state::source::Change;
pub use statements::{SPARK, spark_connection};
pub use world::{Poison, World, connections};
