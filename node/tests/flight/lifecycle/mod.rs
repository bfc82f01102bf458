//! The life of a table after its publication.

mod missing_rows;
mod programme;
pub(crate) mod rounds;
mod spread;
mod tasks;
mod wording;
