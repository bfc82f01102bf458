//! From YAML text to typed values, with the line and column of every error.

pub(crate) mod decode;
pub(super) mod deserializer;
pub(super) mod document;
mod fields;
pub(crate) mod keys;
mod lenient;
pub(super) mod mismatch;
pub(crate) mod names;
pub(crate) mod scalar;
pub(crate) mod section;
pub(crate) mod stored;
pub(crate) mod tree;
pub(crate) mod values;
