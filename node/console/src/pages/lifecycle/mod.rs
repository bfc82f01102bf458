//! The end of a migration: cut-overs, the tasks of published tables, and the progress of the whole programme.

pub(crate) mod cutovers;
pub(crate) mod programme;
pub(crate) mod tasks;
