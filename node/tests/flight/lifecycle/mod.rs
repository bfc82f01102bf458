//! The life of a table after its publication.

mod check_batches;
mod inference;
mod missing_rows;
mod programme;
pub(crate) mod rounds;
mod spread;
mod tasks;
mod wording;
