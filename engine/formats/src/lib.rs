//! Decodes the files of a source into Arrow record batches, with the values that Hive or Spark would read: Parquet, ORC, Avro,
//! text, SequenceFile and RCFile. Each format has a module, and [`schema`] converts the values in a file to the types that its table
//! declares. The decoders work on single files, and know nothing of catalogs or of how a table's files are found.

pub mod avro;
#[cfg(any(test, feature = "fuzzing"))]
pub mod fuzzing;
pub mod kind;
mod live_rows;
pub mod magic;
pub mod orc;
pub mod parquet;
pub mod records;
pub mod repeated_names;
pub mod schema;
pub mod tail;
pub mod tails;
pub mod text;
pub mod vector;
pub mod watched;
