//! Sources of kind `hive-files`, `hive-metastore` and `iceberg`: what tables there are, what is known of each, and reading them.
//!
//! In: a connection's configuration, folders and files. Out: names, inspections, listings, record batches.
//! Not here: planning (the protocol), rules and sums (`transform`, `checksum`).
//!
//! Start at [`Source`] and [`read_input`]. Everything blocks; callers hold threads for it.

mod any;
mod columns;
mod delta;
mod description;
mod entries;
mod findings;
mod footprint;
pub(crate) mod formats;
#[cfg(any(test, feature = "fuzzing"))]
pub mod fuzzing;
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
mod schema;
mod seen;
mod seen_files;
mod table_roots;
#[cfg(test)]
mod tests;
mod unlisted;

pub use any::Source;
pub(crate) use footprint::ConnectionStorage;
pub(crate) use formats::parquet::audit::{Audited, AuditedFile};
pub use hive::{HiveSource, table_locations};
pub use iceberg::IcebergSource;
pub use location::location_of;
pub(crate) use read::read_input_as;
pub use read::{DEFAULT_BATCH_ROWS, InputReader, read_input};
pub(crate) use schema::calendar::{day_from_julian, micros_from_julian};
pub(crate) use schema::stray_bytes;
pub(crate) use table_roots::{is_vacant_root, vacant_root};
