//! Finds, inspects, lists and reads the tables that are to be migrated: Hive tables in folders, a metastore or Glue, and Delta
//! and Iceberg tables. This crate decides which files belong to a table and how they must be read, and leaves their decoding to
//! `skein-engine-formats`.
//!
//! Start at [`Source`] and [`read_input`]. Every call blocks, so callers run them on threads that may block.

mod any;
mod columns;
mod delta;
mod description;
mod entries;
mod findings;
mod footprint;
mod hive;
mod iceberg;
mod inspection;
mod listing;
mod location;
mod opaque;
mod poll;
mod probe;
mod read;
mod relisting;
mod seen;
mod seen_files;
mod table_roots;
#[cfg(test)]
mod tests;
mod unlisted;

pub use any::Source;
pub use footprint::ConnectionStorage;
pub use hive::{HiveSource, table_locations};
pub use iceberg::IcebergSource;
pub use location::location_of;
pub use read::read_input_as;
pub use read::{DEFAULT_BATCH_ROWS, InputReader, read_input};
pub use table_roots::{is_vacant_root, vacant_root};

// BEGIN ALIASES
use crate as source;
use skein_engine_catalogs::{glue, metastore};
use skein_engine_formats as formats;
pub use skein_engine_formats::parquet::audit::{Audited, AuditedFile};
use skein_engine_formats::schema;
pub use skein_engine_formats::schema::calendar::{day_from_julian, micros_from_julian};
pub use skein_engine_formats::schema::stray_bytes;
use skein_engine_rows::{dictionaries, types};
use skein_engine_storage::{cancel, failure, files, fingerprint, io_runtime, kerberos, places, progress};
// END ALIASES
