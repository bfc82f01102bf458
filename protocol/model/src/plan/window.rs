//! The window of partitions that a plan reads of a table.

use super::PlanSource;
use crate::problem::Problem;
use crate::source::WindowCondition;
use crate::types::DataType;

impl PlanSource {
    /// The table's window over its columns, if it has one.
    ///
    /// # Errors
    /// The window does not fit the columns. The planner refuses such a table.
    pub fn window_condition(&self) -> Result<Option<WindowCondition>, Problem> {
        let columns: Vec<(&str, &DataType)> =
            self.columns.iter().map(|column| (column.name.as_str(), &column.data_type)).collect();
        self.reading.window.as_deref().map(|window| WindowCondition::of(window, &columns)).transpose()
    }

    /// The same as Spark SQL. A window that does not fit stays as it was written, so that no query covers the whole table.
    #[must_use]
    pub fn window_sql(&self) -> Option<String> {
        match self.window_condition() {
            Ok(condition) => condition.map(|condition| condition.sql),
            Err(_) => self.reading.window.clone(),
        }
    }
}
