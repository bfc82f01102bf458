//! The time zone in which a legacy warehouse's files were written, where they do not say it themselves.
//!
//! In: a connection's settings. Out: the zone for one table. Not here: what zones are (`zone`), which files name theirs (the engine).

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::glob::Glob;
use crate::ids::TableName;
use crate::time::zone::Zone;

/// Tables whose writer was in another zone than those of the others.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ZoneOfTables {
    /// Patterns over `database.table`.
    pub tables: Vec<Glob>,
    /// Their writer's zone.
    pub time_zone: Zone,
}

/// What a connection says of its files' writers.
#[derive(Debug, Clone, Copy)]
pub struct WriterZones<'a> {
    usual: Option<&'a Zone>,
    exceptions: &'a [ZoneOfTables],
}

impl<'a> WriterZones<'a> {
    /// The zone of most tables, and exceptions.
    #[must_use]
    pub fn new(usual: Option<&'a Zone>, exceptions: &'a [ZoneOfTables]) -> Self {
        Self { usual, exceptions }
    }

    /// The zone for `dataset`: that of the first exception that names it, else the usual one.
    #[must_use]
    pub fn of(self, dataset: &TableName) -> Option<&'a Zone> {
        let named = |exception: &&ZoneOfTables| exception.tables.iter().any(|glob| glob.matches(dataset));
        self.exceptions.iter().find(named).map(|exception| &exception.time_zone).or(self.usual)
    }
}

#[cfg(test)]
mod tests {
    use crate::connection::HiveFiles;

    #[test]
    fn the_first_exception_that_names_a_table_counts() {
        let config: HiveFiles = serde_json::from_str(
            r#"{"warehouse": "/w", "writerTimeZone": "America/New_York", "writerTimeZones": [
                {"tables": ["db.*", "*.log"], "timeZone": "Europe/Rome"}, {"tables": ["db.late"], "timeZone": "UTC"}]}"#,
        )
        .unwrap();
        let zone = |name: &str| config.writer_zones().of(&name.parse().unwrap()).map(ToString::to_string);
        for (table, expected) in [("db.late", "Europe/Rome"), ("x.LOG", "Europe/Rome"), ("x.y", "America/New_York")] {
            assert_eq!(zone(table).as_deref(), Some(expected), "{table}");
        }
        assert_eq!(HiveFiles::at("/w").writer_zones().of(&"x.y".parse().unwrap()), None);
        let unknown = serde_json::from_str::<HiveFiles>(r#"{"warehouse": "/w", "writerTimeZone": "Mars/Olympus"}"#);
        assert!(unknown.unwrap_err().to_string().contains("Mars/Olympus"));
    }
}
