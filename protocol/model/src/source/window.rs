//! A window of partitions: a condition over a source's partition columns, such as `dt >= '2025-01-01'`.
//!
//! With a window, a source consists of the partitions for which the condition is true. Listings and inspections leave the
//! others out, so plans, rounds and verifications need no rules of their own for them.

use crate::problem::{Code, Problem};

/// The reason why a window cannot be applied to a table.
pub fn window_problem(why: impl Into<String>, next: impl Into<String>) -> Problem {
    Problem::new(Code::RuleInapplicable, "the window (source.partitions, --partitions)", why, next)
}

/// The problem of a window that selects none of a table's files.
#[must_use]
pub fn empty_window(window: &str) -> Problem {
    let why = format!("the source has no data in it {}", window_label(window));
    window_problem(
        why,
        "correct the window, or leave the table out. Without a description, partition values are strings",
    )
}

/// The words with which a verdict names its window: `(window: dt >= '2025-01-01')`.
#[must_use]
pub fn window_label(window: &str) -> String {
    let lines: Vec<&str> = window.lines().map(str::trim).collect();
    format!("(window: {})", lines.join(" "))
}

/// `text`, followed by the label of the window if there is one.
#[must_use]
pub fn with_window(text: impl Into<String>, window: Option<&str>) -> String {
    match window {
        Some(window) => format!("{} {}", text.into(), window_label(window)),
        None => text.into(),
    }
}
