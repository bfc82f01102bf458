//! The files of a repository, and the variables that they set for each other.

pub(crate) mod dbt;
pub(crate) mod files;
pub(crate) mod reader;
pub(crate) mod sharing;
pub(crate) mod variables;
