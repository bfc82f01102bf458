//! The rows of scripted tables, and what rules make of them.

pub(crate) mod cells;
pub(crate) mod recipe;
pub(crate) mod rows;

/// The source connection.
pub const LEGACY: &str = "legacy";

/// The target connection.
pub const LAKE: &str = "lake";
