//! The console's pages, with the handlers of their forms.

pub(crate) mod act;
pub(crate) mod activity;
pub(crate) mod approvals;
mod approvers;
pub(crate) mod assessment;
pub(crate) mod audit;
pub(crate) mod bulk;
pub(crate) mod cutover;
pub(crate) mod errors;
pub(crate) mod fleet;
pub(crate) mod migration;
pub(crate) mod migrations;
pub(crate) mod missing_rows;
pub(crate) mod new;
pub(crate) mod policies;
pub(crate) mod programme;
pub(crate) mod quarantine;
pub(crate) mod reports;
pub(crate) mod tokens;
pub(crate) mod usage;
pub(crate) mod versions;
