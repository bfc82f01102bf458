//! The end of a migration: cut-overs, and the tasks of published tables.

pub(crate) mod commits;
pub(crate) mod consequence;
pub(crate) mod cutovers;
pub(crate) mod missing_rows;
pub(crate) mod revert;
pub(crate) mod tasks;
pub(crate) mod whole_policy;
