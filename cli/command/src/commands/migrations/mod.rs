//! Commands that show migrations or act on them.

pub(crate) mod act;
pub(crate) mod anomalies;
pub(crate) mod approvals;
pub(crate) mod cutover;
pub(crate) mod decide;
pub(crate) mod lineage;
pub(crate) mod list;
pub(crate) mod logs;
mod outages;
pub(crate) mod outcome;
pub(crate) mod quarantine;
pub(crate) mod rounds;
pub(crate) mod selection;
pub(crate) mod show;
pub(crate) mod tasks;
pub(crate) mod view;
