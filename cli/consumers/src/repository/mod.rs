//! The files of a repository, the programs that run them, and the variables that they set for each other.

pub(crate) mod calls;
pub(crate) mod dbt;
pub(crate) mod dialect;
pub(crate) mod engine;
pub(crate) mod files;
mod notebook;
pub(crate) mod runner;
pub(crate) mod settings;
pub(crate) mod source;
pub(crate) mod stated;
pub(crate) mod variables;
pub(crate) mod versions;
pub(crate) mod yaml;
