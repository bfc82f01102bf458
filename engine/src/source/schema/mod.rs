//! Column types and values: how what a file holds becomes what the table declares.

pub(crate) mod adapted;
pub(crate) mod adapter;
pub(crate) mod avro_schema;
pub(crate) mod calendar;
pub(crate) mod char_length;
pub(crate) mod charsets;
pub(crate) mod conversion;
pub(crate) mod decimals;
pub(crate) mod decoding;
pub(crate) mod file_schema;
pub(crate) mod java_numbers;
mod map_keys;
pub(crate) mod odd_days;
mod other_writers;
pub(crate) mod partitions;
pub(crate) mod reading;
pub(crate) mod scalars;
pub(crate) mod stray_bytes;
