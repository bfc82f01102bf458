//! What happens to every request: authentication, authorization, limits, paging.

mod assertion;
pub mod attempts;
pub mod auth;
pub(crate) mod compatibility;
pub mod deciders;
pub mod extract;
pub(crate) mod headers;
pub(crate) mod middleware;
pub(crate) mod paging;
pub mod visibility;
