//! The life of a table after its publication.

pub(crate) mod rounds;
mod tasks;
