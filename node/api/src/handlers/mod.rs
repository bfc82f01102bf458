//! The handlers of the API's routes, one module for each resource.

pub mod assessments;
pub mod audit;
pub mod connections;
pub mod edits;
pub mod events;
pub mod fleet;
pub(crate) mod messages;
pub mod migrations;
pub mod overview;
pub mod plans;
pub mod policies;
pub mod preview;
pub mod proposals;
pub mod reports;
pub mod sign_in;
pub mod tokens;
pub mod views;
