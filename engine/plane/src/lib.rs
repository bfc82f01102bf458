//! Implements the `DataPlane` traits, through which a node inspects sources, runs batches, and stages and publishes Iceberg tables.
//! [`engine::Engine`] hands each request to the crates beside this one, and decodes source files in [`worker`] processes, so that a
//! crashing decoder does not end the node. The engine makes no decisions, and knows nothing of the ledger or the fleet.

pub mod engine;
pub mod sample;
pub mod settings;
pub mod worker;

// BEGIN ALIASES
pub use skein_engine_batches::{SqlSession, batch};
use skein_engine_batches::{checks, hiveserver2, metrics, spark};
use skein_engine_catalogs::{iceberg, metastore};
pub use skein_engine_rows::{encode, transform, types};
pub use skein_engine_sources as source;
pub use skein_engine_storage::files;
use skein_engine_storage::{blocking, cancel, failure, io_runtime, kerberos, progress, sockets};
// END ALIASES
