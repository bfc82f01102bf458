//! The commands: each reads its arguments, asks the node, shows the answer.

mod attention;
pub(crate) mod audit;
pub(crate) mod bundle;
pub(crate) mod connections;
pub(crate) mod consumers;
pub(crate) mod events;
pub(crate) mod fleet;
pub(crate) mod inbox;
pub(crate) mod login;
pub(crate) mod manual;
pub(crate) mod migrations;
pub(crate) mod plan;
pub(crate) mod policy;
pub(crate) mod preview;
pub(crate) mod report;
pub(crate) mod reports;
pub(crate) mod status;
pub(crate) mod token;
pub(crate) mod wait;
