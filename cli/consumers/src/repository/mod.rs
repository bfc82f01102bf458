//! The files of a repository, the programs that run them, and the variables that they set for each other.

mod calls;
pub(crate) mod dbt;
pub(crate) mod dialect;
pub(crate) mod engine;
mod files;
pub(crate) mod mode;
mod notebook;
pub(crate) mod runner;
pub(crate) mod settings;
mod source;
mod stated;
mod variables;
pub(crate) mod versions;
pub(crate) mod yaml;

pub(crate) use calls::{Calls, Nearby, Place, command_around};
pub use engine::Question;
pub(crate) use engine::{Choice, Engine, Evidence};
pub(crate) use files::Language;
pub use files::{File, Files, Unread};
pub(crate) use mode::DynamicReach;
pub(crate) use notebook::Cell;
pub(crate) use runner::Runner;
pub(crate) use settings::{Definition, is_comment, is_name_char};
pub(crate) use source::Source;
pub(crate) use stated::{MODE, NAMES};
pub(crate) use variables::{Setting, UNKNOWN, Value, Variables};
