//! The handlers of the API's routes, one module for each resource.

pub(crate) mod audit;
pub(crate) mod connections;
pub(crate) mod events;
pub(crate) mod fleet;
pub(crate) mod messages;
pub(crate) mod migrations;
pub(crate) mod overview;
pub(crate) mod plans;
pub(crate) mod policies;
pub(crate) mod reports;
pub(crate) mod sign_in;
pub(crate) mod tokens;
pub(crate) mod views;
