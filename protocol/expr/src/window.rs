//! Resolves a window of partitions, such as `dt >= '2025-01-01'`, over the columns of a source.

use skein_model::plan::PlanSource;
use skein_model::problem::Problem;
use skein_model::source::window_problem;
use skein_model::types::{DataType, is_same_name};

use crate::typed::{NotPlanned, Term};
use crate::{Expression, Kind};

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

fn no_partition_column(name: &str, columns: &[(&str, &DataType)]) -> Problem {
    let names: Vec<&str> = columns.iter().map(|(name, _)| *name).collect();
    let why = match names.as_slice() {
        [] => format!("it names {name}, and the table has no partition columns"),
        names => format!("{name} is not one of the table's partition columns: {}", names.join(", ")),
    };
    window_problem(why, "correct the window, or leave the table out. `filter` selects rows by any column")
}

/// The window of a planned table over its columns, if it has one.
///
/// # Errors
/// The window does not fit the columns. The planner refuses such a table.
pub fn window_condition(source: &PlanSource) -> Result<Option<WindowCondition>, Problem> {
    let columns: Vec<(&str, &DataType)> =
        source.columns.iter().map(|column| (column.name.as_str(), &column.data_type)).collect();
    source.reading.window.as_deref().map(|window| WindowCondition::of(window, &columns)).transpose()
}

/// The same as Spark SQL. A window that does not fit stays as it was written, so that no query covers the whole table.
#[must_use]
pub fn window_sql(source: &PlanSource) -> Option<String> {
    match window_condition(source) {
        Ok(condition) => condition.map(|condition| condition.sql),
        Err(_) => source.reading.window.clone(),
    }
}
