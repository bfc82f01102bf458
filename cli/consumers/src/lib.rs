//! Finds the code that uses a policy's tables, rewrites it by position, verifies it on the engine, and delivers it as pull requests.
//!
//! Scanning and rewriting are pure functions of files and a [`Mapping`]. They execute none of the code.

/// A regular expression, compiled at its first use.
macro_rules! pattern {
    ($text:literal) => {{
        static PATTERN: std::sync::LazyLock<regex::Regex> =
            std::sync::LazyLock::new(|| regex::Regex::new($text).expect("the pattern is valid"));
        &*PATTERN
    }};
}

mod aside;
mod checks;
mod code;
pub mod delivery;
mod edit;
mod jobs;
mod languages;
mod lexer;
mod mentions;
mod model;
mod model_proof;
mod names;
mod reader;
pub mod report;
mod repository;
mod results;
mod scan;
mod sharing;
mod sql;
mod surroundings;
pub mod verify;
pub mod views;

use std::collections::BTreeMap;

use skein_model::connection::LegacyEngine;
use skein_model::glob::Glob;
use skein_protocol::consumers::Mapping;

pub use aside::{AsideReason, SetAside};
pub use repository::{File, Files, Question, Unread};
pub use scan::{Finding, OpenDoubt, Scan};
pub use sql::rules::{APPLIES_RULE, NAMES_TABLE};

/// Settings of a scan that the scanned code does not state.
#[derive(Debug, Clone)]
pub struct Options {
    /// The policy's tables before and after.
    pub mapping: Mapping,
    /// The engine that verifies. Hive is also the user's word for code that shows no engine.
    pub engine: LegacyEngine,
    /// The database of names that have none.
    pub database: Option<String>,
    /// Values of variables. They outrank those in files.
    pub variables: BTreeMap<String, String>,
    /// Set if the engine runs the code with a node's rights: the tables that it may read beside the mapping's.
    pub readable: Option<Vec<Glob>>,
}

impl Options {
    /// For Spark, with nothing else known.
    #[must_use]
    pub fn new(mapping: Mapping) -> Self {
        Self { mapping, engine: LegacyEngine::Spark, database: None, variables: BTreeMap::new(), readable: None }
    }
}
