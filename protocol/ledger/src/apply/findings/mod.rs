//! Entries that record what scans, assessments and people have found out about tables.

pub(super) mod assessments;
pub(super) mod consumers;
pub(super) mod expected;
pub(super) mod repositories;
pub(super) mod usage;
pub(super) mod warnings;
