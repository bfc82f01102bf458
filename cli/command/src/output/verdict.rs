//! The first line of a command, its colour, and whether details follow it.

use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::Result;
use skein_protocol::api::{Condition, MigrationRow};

use super::{paint_output, say};

static IS_VERBOSE: AtomicBool = AtomicBool::new(false);

/// How a result is coloured. Its words must say the same, because a pipe and `NO_COLOR` get no colours.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tone {
    Good,
    /// Something waits for a person.
    Attention,
    Bad,
}

impl Tone {
    /// The tone of a verdict about one table.
    pub(crate) fn of_table(row: &MigrationRow) -> Self {
        match row.condition {
            condition if condition.is_grave() => Self::Bad,
            condition if condition.needs_person() || row.old_rules.is_some() || !row.warnings.is_empty() => {
                Self::Attention
            }
            Condition::Working | Condition::CutoverRuns | Condition::Ended => Self::Attention,
            _ => Self::Good,
        }
    }

    /// This tone, or the good one if `is_good`.
    pub(crate) fn unless(self, is_good: bool) -> Self {
        if is_good { Self::Good } else { self }
    }

    fn style(self) -> &'static str {
        match self {
            Self::Good => "32",
            Self::Attention => "33",
            Self::Bad => "31",
        }
    }
}

pub(crate) fn set_verbose(is_verbose: bool) {
    IS_VERBOSE.store(is_verbose, Ordering::Relaxed);
}

/// Whether `--verbose` asks for details. A warning about lost rows or omissions is never a detail.
pub(crate) fn is_verbose() -> bool {
    IS_VERBOSE.load(Ordering::Relaxed)
}

/// Prints a command's result to standard output as one paragraph, with a line end.
pub(crate) fn verdict(tone: Tone, text: &str) -> Result<()> {
    say(&(paint_output(&format!("{};1", tone.style()), text.trim_end()) + "\n"))
}

/// `text` on one line, in colour if standard output shows colours.
pub(crate) fn tinted(tone: Tone, text: &str) -> String {
    paint_output(tone.style(), text)
}
