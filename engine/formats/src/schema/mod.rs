//! Column types and values: how what a file holds becomes what the table declares.

pub mod adapted;
pub mod adapter;
pub(crate) mod avro_schema;
pub mod calendar;
pub(crate) mod char_length;
pub mod charsets;
pub mod conversion;
pub(crate) mod decimals;
pub mod decoding;
pub mod file_schema;
pub(crate) mod java_numbers;
mod map_keys;
pub(crate) mod odd_days;
mod other_writers;
pub mod partitions;
pub mod reading;
pub mod scalars;
pub mod stray_bytes;
