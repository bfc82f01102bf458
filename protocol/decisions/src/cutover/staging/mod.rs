//! The folder of a table that leaves its staging database at the cut-over. Hive deletes the folder of a database when that
//! is dropped, and after the renames a staging database looks empty.

use skein_model::ids::TableName;
use skein_model::note::RetirementNote;
use skein_planner::check_target_name;

/// Keeps the folder apart from the source's where both are in one warehouse. No Hive table has a hyphen in its name.
const SUFFIX: &str = "-iceberg";

/// The folder for a new table that is published as `staged` and renamed to `name`, if `usual` is not safe for it.
#[must_use]
pub fn final_location(usual: &str, staged: &TableName, name: &TableName) -> Option<String> {
    let warehouse = usual.strip_suffix(&format!("/{}/{}", staged.database, staged.table))?;
    let moves = staged.database != name.database && check_target_name(name, name).is_ok();
    moves.then(|| format!("{warehouse}/{}/{}{SUFFIX}", name.database, name.table))
}

/// The warning for such a table if `location`, its folder or a file of it, is in the staging database's folder.
#[must_use]
pub fn warning(location: &str, staged: &TableName, name: &TableName) -> Option<RetirementNote> {
    let database = &staged.database;
    let location = format!("{location}/");
    let (warehouse, _) = location.rsplit_once(&format!("/{database}/{}/", staged.table))?;
    (*database != name.database)
        .then(|| RetirementNote::BelowStagingDatabase { warehouse: warehouse.to_owned(), database: database.clone() })
}

#[cfg(test)]
mod tests;
