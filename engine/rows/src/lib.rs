//! Computes on Arrow record batches in memory. This crate maps Skein's column types to Arrow's, hashes rows for the checksums,
//! evaluates expressions as Hive does, applies a plan's transforms, and encodes and decodes Parquet. It opens no file and no connection.

pub mod batch_size;
pub mod checksum;
pub mod decode;
pub mod dictionaries;
pub mod encode;
pub mod expression;
pub mod extremes;
pub mod held;
pub mod spelled;
pub mod transform;
pub mod types;
