//! The properties that must hold whatever happens, with one function for each. They check the state before and after an entry,
//! or a whole simulated world, and return [`Violation`]s. Running nodes and the simulator both call them, and
//! `docs/internals/invariants.md` shows [the list](ALL).
//!
//! They are written from the specification. This crate does not depend on `skein-decisions`, so a mistake there cannot be
//! repeated here.

pub mod end;
mod follower;
mod list;
mod protected;
mod rules;
mod step;
mod view;
mod waiting;
mod watch;
pub mod world;

#[cfg(test)]
pub(crate) mod tests;

use std::fmt;

use skein_model::ids::MigrationId;

pub use follower::{Fed, Follower};
pub use list::{ALL, Check, Invariant, Level, check_world};
pub use rules::audit::Audited;
pub use rules::requests::{Applied, Keyed};
pub use rules::whole::Whole;
pub use step::{AppliedChange, Fleet};
pub use view::{IntentView, MigrationView, Seen};
pub use watch::Watch;

/// Holds, or why it does not.
pub type Verdict = Result<(), String>;

/// A sentence that is not true.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// The invariant's name.
    pub invariant: &'static str,
    /// The entry after which it does not hold.
    pub index: Option<u64>,
    /// The migration that it is about, if it is about one.
    pub migration: Option<MigrationId>,
    /// What is the case instead.
    pub why: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "invariant {}", self.invariant)?;
        if let Some(index) = self.index {
            write!(f, " at entry {index}")?;
        }
        if let Some(migration) = self.migration {
            write!(f, " for migration {migration}")?;
        }
        write!(f, ": {}", self.why)
    }
}

fn ensure(holds: bool, why: impl FnOnce() -> String) -> Verdict {
    if holds { Ok(()) } else { Err(why()) }
}
