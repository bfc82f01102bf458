//! The effects of calls and of other writers on the tables of the scripted world, each in one step.

pub(super) mod checks;
pub(super) mod existing;
pub(super) mod footprints;
pub(super) mod owners;
pub(super) mod purge;
pub(super) mod rounds;
pub(super) mod tables;
