//! Makes a managed table external for the swap of names, because Hive would move its files, and makes it managed again.
//!
//! This is done only while the table's writers are stopped: Spark's overwriting `saveAsTable` drops an external table's entry,
//! and then fails on the files that remain.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use skein_model::ids::TableName;

use super::super::tree::{Value, text, text_map};
use super::super::{MetastoreError, Session, Table};

/// The property with a table's [`Kind`] from before the swap. It is set and removed in the same call as the kind.
const MARK: &str = "skein.kind-before-cutover";
const PROPERTIES_FIELD: i16 = 9;
const KIND_FIELD: i16 = 12;

/// Everything that decides whether Hive moves a table's files.
#[derive(Serialize, Deserialize)]
struct Kind {
    table_type: String,
    external: Option<String>,
    translated: Option<String>,
}

impl Kind {
    /// Gives the table this kind, and returns the one that it had.
    fn replace_in(self, table: &mut Table) -> Self {
        let replace = |properties: &mut BTreeMap<String, String>, name: &str, value| match value {
            Some(value) => properties.insert(name.to_owned(), value),
            None => properties.remove(name),
        };
        Self {
            table_type: std::mem::replace(&mut table.kind, self.table_type),
            external: replace(&mut table.properties, "EXTERNAL", self.external),
            translated: replace(&mut table.properties, "TRANSLATED_TO_EXTERNAL", self.translated),
        }
    }
}

/// The table as an external one. An earlier mark stays, because it has the original kind.
pub(super) fn made_external(mut table: Table) -> Table {
    let external =
        Kind { table_type: "EXTERNAL_TABLE".to_owned(), external: Some("TRUE".to_owned()), translated: None };
    let before = serde_json::to_string(&external.replace_in(&mut table)).expect("strings have a JSON form");
    table.properties.entry(MARK.to_owned()).or_insert(before);
    table
}

/// The table as it was before [`made_external`]; `None` if it has no mark.
pub(super) fn restored(mut table: Table) -> Result<Option<Table>, String> {
    let Some(mark) = table.properties.remove(MARK) else { return Ok(None) };
    let before: Kind =
        serde_json::from_str(&mark).map_err(|error| format!("its property {MARK} is damaged: {error}"))?;
    before.replace_in(&mut table);
    Ok(Some(table))
}

impl Session {
    /// Gives an entry the kind and the properties of `table`.
    pub(super) fn set_kind(&mut self, name: &TableName, table: &Table) -> Result<(), MetastoreError> {
        let mut entry = self.whole_table(name)?;
        let properties = table.properties.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        entry.set(PROPERTIES_FIELD, text_map(properties));
        entry.set(KIND_FIELD, text(&table.kind));
        self.alter_table(name, Value::Struct(entry), text_map([("DO_NOT_UPDATE_STATS", "true")]))
    }
}

#[cfg(test)]
mod tests {
    use super::super::is_external;
    use super::*;

    #[test]
    fn each_kind_of_table_is_restored_exactly_even_after_a_repeated_change() {
        let translated = [("EXTERNAL", "TRUE"), ("TRANSLATED_TO_EXTERNAL", "TRUE"), ("external.table.purge", "TRUE")];
        for (kind, properties) in [
            ("MANAGED_TABLE", &[("comment", "x")][..]),
            ("MANAGED_TABLE", &[("EXTERNAL", "false")]),
            ("EXTERNAL_TABLE", &translated),
        ] {
            let properties = properties.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect();
            let table = Table { kind: kind.to_owned(), properties, ..Table::default() };
            assert!(!is_external(&table));
            assert_eq!(restored(table.clone()), Ok(None));
            let changed = made_external(made_external(table.clone()));
            assert!(is_external(&changed));
            assert_eq!(restored(changed), Ok(Some(table)));
        }
    }
}
