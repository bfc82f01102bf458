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
mod lookup;
mod observation;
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
mod window;

pub use any::Source;
pub use footprint::ConnectionStorage;
pub use hive::HiveSource;
pub use iceberg::{IcebergSource, exact_partition_label};
pub use inspection::large_text::surveys::survey_inputs;
pub use location::location_of;
pub use read::read_input_as;
pub use read::{DEFAULT_BATCH_ROWS, InputReader, read_input};
pub use skein_engine_formats::text::BadLine;
pub use table_roots::{is_vacant_root, vacant_root};
