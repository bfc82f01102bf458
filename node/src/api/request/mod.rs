//! What happens to every request: authentication, authorization, limits, paging.

mod assertion;
pub(crate) mod attempts;
pub(crate) mod auth;
pub(crate) mod extract;
pub(crate) mod middleware;
pub(crate) mod paging;
pub(crate) mod visibility;
