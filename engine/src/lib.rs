//! Implements `DataPlane`: inspects sources, moves bytes, computes checksums, stages and publishes Iceberg tables.
//!
//! In: requests of the control plane. Out: staged files, evidence, tables. Not here: decisions, the ledger, clusters.

pub mod batch;
mod batch_size;
mod blocking;
pub mod cancel;
pub mod checks;
pub mod checksum;
mod dictionaries;
pub mod encode;
pub mod engine;
mod expression;
mod extremes;
pub mod failure;
pub mod files;
mod fingerprint;
mod glue;
mod hiveserver2;
pub mod iceberg;
mod io_runtime;
mod kerberos;
pub mod metastore;
pub mod metrics;
mod outgoing;
mod places;
mod progress;
pub mod sample;
pub mod settings;
mod sockets;
pub mod source;
mod spark;
pub mod transform;
mod transport;
pub mod types;
pub mod worker;

pub use hiveserver2::SqlSession;
