//! The problem of a table whose catalog gives its readers other metadata than the table's metadata file has.

use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem};

/// Whose table the catalog misreports. The advice depends on that.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Misreported {
    /// Skein has just registered it.
    Intended,
    /// Skein has published it earlier.
    Published,
    /// Another writer's table, which a migration would load or compare.
    Existing,
}

impl Misreported {
    /// The problem that stops the migration.
    #[must_use]
    pub fn problem(self, table: &TableName) -> Problem {
        let why = "the catalog gives its readers other metadata than the table's metadata file has, so they do not see its rows";
        let remedy = match self {
            Self::Intended => {
                "Cancel the migration (if it is published, roll it back), set rest.managedLocations: true in the connection, and retry"
            }
            Self::Published => "Roll the table back, set rest.managedLocations: true in the connection, and retry",
            Self::Existing => "Create the table through the catalog instead, and retry",
        };
        let next = format!(
            "SeaweedFS does this with tables that it has not created. {remedy}. `skein explain DIFFERENCE` says more"
        );
        Problem::new(Code::Difference, format!("table {table}"), why, next)
    }
}
