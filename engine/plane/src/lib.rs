//! Implements the `DataPlane` traits, through which a node inspects sources, runs batches, and stages and publishes Iceberg tables.
//! [`engine::Engine`] hands each request to the crates beside this one, and decodes source files in [`worker`] processes, so that a
//! crashing decoder does not end the node. The engine makes no decisions, and knows nothing of the ledger or the fleet.

pub mod engine;
pub mod sample;
pub mod settings;
pub mod worker;
