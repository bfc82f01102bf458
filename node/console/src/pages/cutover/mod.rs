//! Cut-overs and their reverts.

pub(crate) mod commits;
pub(crate) mod cutovers;
pub(crate) mod revert;
pub(crate) mod whole_policy;
