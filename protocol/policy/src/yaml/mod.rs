//! From YAML text to typed values, with the line and column of every error.

pub(super) mod bounded;
pub(crate) mod decode;
mod fields;
pub(crate) mod keys;
pub(crate) mod names;
pub(super) mod places;
pub(crate) mod scalar;
pub(crate) mod tree;
pub(crate) mod values;
