//! A window of partitions: a condition over a source's partition columns, such as `dt >= '2025-01-01'`.
//!
//! With a window, a source consists of the partitions for which the condition is true. Listings and inspections leave the
//! others out, so plans, rounds and verifications need no rules of their own for them.

use crate::expr::typed::{NotPlanned, Term};
use crate::expr::{Expression, Kind};
use crate::problem::{Code, Problem};
use crate::types::{DataType, is_same_name};

/// A window whose columns are known.
#[derive(Debug, Clone)]
pub struct WindowCondition {
    /// The positions of the columns that it reads. `term` numbers them in this order.
    pub positions: Vec<usize>,
    /// The condition, with types.
    pub term: Term,
    /// The condition as Spark SQL.
    pub sql: String,
}

impl WindowCondition {
    /// Resolves a window over the `columns` that it may read.
    ///
    /// # Errors
    /// It reads another column or none, or has no certain meaning over these types.
    pub fn of(window: &str, columns: &[(&str, &DataType)]) -> Result<Self, Problem> {
        let expression = parse_window(window)?;
        let mut positions = Vec::new();
        for named in expression.columns() {
            let position = columns.iter().position(|(name, _)| is_same_name(name, &named.name));
            positions.push(position.ok_or_else(|| no_partition_column(&named.name, columns))?);
        }
        if positions.is_empty() {
            return Err(window_problem("it names no column", "compare a partition column, as in dt >= '2025-01-01'"));
        }
        let read: Vec<(&str, &DataType)> = positions.iter().map(|position| columns[*position]).collect();
        let sql = expression.planned(&read).map_err(|error| match error {
            NotPlanned::Meaning(objection) => window_problem(objection.why, objection.next),
            NotPlanned::Columns(unknown) => window_problem(unknown.to_string(), "correct the name"),
        })?;
        let term =
            parse_window(&sql)?.typed(&read).map_err(|objection| window_problem(objection.why, objection.next))?;
        Ok(Self { positions, term, sql })
    }
}

/// Parses the window of a policy or a plan.
///
/// # Errors
/// It is no expression.
pub fn parse_window(window: &str) -> Result<Expression, Problem> {
    Expression::of_plan(window, Kind::Row)
        .map_err(|errors| window_problem(errors.to_string(), "correct the expression"))
}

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

fn no_partition_column(name: &str, columns: &[(&str, &DataType)]) -> Problem {
    let names: Vec<&str> = columns.iter().map(|(name, _)| *name).collect();
    let why = match names.as_slice() {
        [] => format!("it names {name}, and the table has no partition columns"),
        names => format!("{name} is not one of the table's partition columns: {}", names.join(", ")),
    };
    window_problem(why, "correct the window, or leave the table out. `filter` selects rows by any column")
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
