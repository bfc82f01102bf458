//! Random tables of each format.

pub(crate) mod avro;
pub(crate) mod files;
pub(crate) mod json;
pub(crate) mod records;
pub(crate) mod serdes;
pub(crate) mod text;
pub(crate) mod value;
