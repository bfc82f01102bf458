//! Commands that start a node of their own, for as long as they run.

mod address;
mod advice;
pub(crate) mod assess;
pub(crate) mod compare;
mod connections;
pub(crate) mod copy;
mod dry_run;
pub(crate) mod init;
mod masking_keys;
mod merge;
mod node;
pub(crate) mod rules;
mod secrets;
mod source;
pub(crate) mod state;
mod tables;
mod understood;
