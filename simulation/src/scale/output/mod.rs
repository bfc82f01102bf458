//! Results of the model, for people.

pub(crate) mod picture;
pub(crate) mod table;
