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
mod expectations;
mod faults;
mod faulty;
mod hosts;
mod inner;
mod lifecycle;
mod outside;
mod plane;
mod publication;
mod source;
mod spark;
mod store;
mod tables;
#[cfg(test)]
mod tests;
mod world;

pub use clock::VirtualClock;
pub use data::recipe::{Contents, Recipe};
pub use expectations::Arrival;
pub use faults::fault::{Call, Effect, Fault, Hold};
pub use faults::outage::Outage;
pub use faults::weather::{Storm, Weather};
pub use faulty::{CallWatcher, Faulty};
pub use hosts::HostTrouble;
pub use lifecycle::owners::ForeignCommit;
pub use outside::{Author, Happening, Seen, What};
pub use plane::ScriptedPlane;
pub use source::Change;
pub use spark::{SPARK, spark_connection};
pub use world::{LAKE, LEGACY, Poison, World, connections};
