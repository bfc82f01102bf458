//! What gives a table's files their meaning, as explicit lists: classes, properties, and formats that keep lists of files of their own.
//!
//! In: what a description or a metastore says, names in folders. Out: what is known of it, or a refusal that names what is not.
//! Not here: what a property's value does (`properties`, the formats' readers).

pub(crate) mod classes;
pub(crate) mod keepers;
pub(crate) mod own_properties;
pub(crate) mod properties;
