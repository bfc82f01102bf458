//! The life of a table after its publication.

mod programme;
pub(crate) mod rounds;
mod tasks;
