//! The calls and commits that a table of the scripted world gets after its publication.

pub(super) mod checks;
pub(super) mod entries;
pub(super) mod existing;
pub(super) mod footprints;
pub(super) mod owners;
pub(super) mod purge;
pub(super) mod rounds;
