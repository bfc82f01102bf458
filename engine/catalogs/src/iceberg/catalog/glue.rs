//! AWS Glue as the catalog, with the entries that Iceberg's own `GlueCatalog` writes.
//!
//! `CreateTable` takes a name, and `UpdateTable` moves it on the condition of its version.

use std::collections::BTreeSet;
use std::sync::Mutex;

use iceberg::spec::{NestedField, TableMetadata};
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use skein_engine_storage::files::{Files, MetadataSource};
use skein_model::connection::CatalogAbilities;
use skein_model::data_plane::{Failure, LoadedTable, RegisterRequest, Registered, ReplaceRequest, Replaced};
use skein_model::glob::DatabaseScope;
use skein_model::ids::TableName;
use skein_model::plan::PlanTarget;
use skein_model::problem::{Code, Problem};

use super::hive::{ICEBERG, LOCATION, PREVIOUS, TABLE_TYPE, types};
use super::widths::{COMMENT_CHARS, ColumnWidths, one_line};
use super::{Catalog, Known, LOCATION_PROPERTIES, Listed, TableCommit, metadata, swap};
use crate::glue::{ALREADY_EXISTS, CONCURRENT, Glue, GlueTable, MAX_NAME_CHARS, NOT_FOUND};
use crate::iceberg::head;

/// Glue's limits.
const WIDTHS: ColumnWidths = ColumnWidths { name: MAX_NAME_CHARS, type_text: 131_072 };
const MAX_DESCRIPTION_CHARS: usize = 2_048;

#[derive(Debug)]
pub(super) struct GlueCatalog {
    files: Files,
    glue: Glue,
    /// Databases that are known to exist.
    databases: Mutex<Known>,
}

/// A comment that was edited in Glue stays until the one in the table's metadata changes.
fn comment(now: Option<&String>, before: Option<&String>, in_glue: Option<&String>, most: usize) -> Option<String> {
    match in_glue {
        Some(kept) if now == before => Some(kept.clone()),
        _ => now.map(|text| one_line(text, most)),
    }
}

/// A column of an entry that replaces the `present` one, which points at the metadata `before`.
fn column(field: &NestedField, before: Option<&TableMetadata>, present: Option<&GlueTable>) -> Value {
    let in_glue = present.and_then(|table| table.column(&field.name));
    let mut parameters = json!(in_glue.and_then(|column| column.parameters.as_ref()));
    parameters["iceberg.field.id"] = field.id.to_string().into();
    parameters["iceberg.field.optional"] = (!field.required).to_string().into();
    parameters["iceberg.field.current"] = "true".into();
    let type_text = types::column(field, false).type_text;
    let mut column = json!({ "Name": field.name, "Type": type_text, "Parameters": parameters });
    let before = before.and_then(|before| before.current_schema().as_struct().field_by_name(&field.name)?.doc.as_ref());
    let in_glue = in_glue.and_then(|column| column.comment.as_ref());
    if let Some(comment) = comment(field.doc.as_ref(), before, in_glue, COMMENT_CHARS) {
        column["Comment"] = comment.into();
    }
    column
}

impl GlueCatalog {
    pub(super) fn new(files: Files, glue: Glue) -> Self {
        Self { files, glue, databases: Mutex::default() }
    }

    /// The entry of a name. A parked one no longer counts once its table is under the other name.
    fn table(&self, name: &TableName) -> Result<Option<GlueTable>, Failure> {
        let table = self.glue.table(name)?;
        if let Some(parked) = table.as_ref().and_then(GlueTable::parked_pointer)
            && self.glue.table(&parked.other_name())?.is_some_and(|other| other.live_pointer().is_some())
        {
            return Ok(None);
        }
        Ok(table)
    }

    fn loaded(&self, table: &GlueTable, source: MetadataSource) -> Result<LoadedTable, Failure> {
        match table.pointer() {
            Some(location) => head::load(&self.files.with_metadata_from(source), location),
            None => Ok(LoadedTable::of_other_kind("not an Iceberg table")),
        }
    }

    /// The entry that points at `location`. It keeps what only Glue knows of the `present` one.
    fn entry(&self, name: &TableName, location: &str, present: Option<&GlueTable>) -> Result<Value, Failure> {
        let before =
            present.and_then(GlueTable::pointer).map(|location| metadata(&self.files, &location)).transpose()?;
        let metadata = metadata(&self.files, location)?;
        let fields = metadata.current_schema().as_struct().fields();
        let columns = fields.iter().map(|field| column(field, before.as_ref(), present));
        let mut parameters = present.and_then(|table| table.parameters.clone()).unwrap_or_default();
        parameters.extend([(TABLE_TYPE, ICEBERG), (LOCATION, location)].map(|(key, value)| (key.into(), value.into())));
        parameters.extend(present.and_then(GlueTable::pointer).map(|previous| (PREVIOUS.to_owned(), previous)));
        let mut entry = json!({
            "Name": name.table,
            "TableType": "EXTERNAL_TABLE",
            "Parameters": parameters,
            "StorageDescriptor": { "Location": metadata.location(), "Columns": columns.collect::<Vec<_>>() },
        });
        let properties = metadata.properties();
        let mut locations: BTreeSet<&String> = present.into_iter().flat_map(GlueTable::additional_locations).collect();
        locations.extend(LOCATION_PROPERTIES.iter().filter_map(|name| properties.get(*name)));
        if !locations.is_empty() {
            entry["StorageDescriptor"]["AdditionalLocations"] = json!(locations);
        }
        let description = comment(
            properties.get("comment"),
            before.as_ref().and_then(|before| before.properties().get("comment")),
            present.and_then(|table| table.description.as_ref()),
            MAX_DESCRIPTION_CHARS,
        );
        let owner = properties.get("owner").map(|owner| one_line(owner, MAX_NAME_CHARS));
        let owner = present.and_then(|table| table.owner.clone()).or(owner);
        for (key, value) in [("Description", description), ("Owner", owner)] {
            if let Some(value) = value.filter(|value| !value.is_empty()) {
                entry[key] = value.into();
            }
        }
        // A repeated hand-over marks the table again, which must not open it to other writers.
        if let Some(mut parked) = present.and_then(GlueTable::parked_pointer) {
            parked.metadata_location = location.to_owned();
            entry = parked.park(entry);
        }
        Ok(entry)
    }

    /// Where a name points. A table of another kind points at an empty location, which nobody expects.
    fn found(&self, name: &TableName) -> Result<Option<String>, Failure> {
        Ok(self.table(name)?.map(|table| table.pointer().unwrap_or_default()))
    }

    fn create_database(&self, name: &str) -> Result<(), Failure> {
        // An identity that may not create databases may still write into one.
        let outcome = match self.glue.call::<IgnoredAny>("GetDatabase", json!({ "Name": name })) {
            Err(error) if error.is(NOT_FOUND) => {
                self.glue.call("CreateDatabase", json!({ "DatabaseInput": { "Name": name } }))
            }
            outcome => outcome,
        };
        match outcome {
            Err(error) if !error.is(ALREADY_EXISTS) => Err(error.into()),
            _ => Ok(()),
        }
    }

    fn change(&self, name: &TableName, expected: &str, replacement: Option<&str>) -> Result<Replaced, Failure> {
        let Some(present) = self.table(name)? else { return Ok(Replaced::Differs { found: None }) };
        let found = present.pointer().unwrap_or_default();
        if found != expected {
            return Ok(Replaced::Differs { found: Some(found) });
        }
        present.check_not_being_deleted(name, self.glue.answered_at())?;
        let outcome = match replacement {
            None => self.glue.delete_unchanged(name, &present),
            Some(location) => {
                let unversioned = || refused(name, "Glue gave its entry no VersionId, so an update would be unsafe");
                let version = present.version_id.as_ref().ok_or_else(unversioned)?;
                let entry = self.entry(name, location, Some(&present))?;
                // Glue keeps 100,000 versions of a table at most, and each round would add one.
                let request = json!({
                    "DatabaseName": name.database, "TableInput": entry, "VersionId": version, "SkipArchive": true,
                });
                self.glue.call::<IgnoredAny>("UpdateTable", request).map(drop)
            }
        };
        match outcome {
            Ok(()) => Ok(Replaced::Now),
            Err(error) if error.is(CONCURRENT) || error.is(NOT_FOUND) => match self.found(name)? {
                // Somebody changed only the description, say.
                Some(found) if found == expected => Err(error.into()),
                found => Ok(Replaced::Differs { found }),
            },
            Err(error) => Err(error.into()),
        }
    }
}

fn refused(name: &TableName, why: &str) -> Failure {
    let next = "Check the policy's target name, and the connection's endpoint";
    Failure::permanent(Problem::new(Code::CatalogUnavailable, format!("Glue cannot hold {name}"), why, next))
}

impl Catalog for GlueCatalog {
    fn load_from(&self, name: &TableName, source: MetadataSource) -> Result<Option<LoadedTable>, Failure> {
        self.table(name)?.map(|table| self.loaded(&table, source)).transpose()
    }

    fn load_source(&self, name: &TableName) -> Result<Option<LoadedTable>, Failure> {
        let Some(table) = self.table(name)? else { return Ok(None) };
        self.glue.check_lake_formation(&table)?;
        self.loaded(&table, MetadataSource::Store).map(Some)
    }

    fn tables(&self) -> Result<Vec<Listed>, Failure> {
        self.tables_in(&DatabaseScope::All)
    }

    fn tables_in(&self, databases: &DatabaseScope) -> Result<Vec<Listed>, Failure> {
        let mut tables = Vec::new();
        self.glue.tables(databases, |name, table| {
            tables.extend(table.pointer().map(|location| Listed { name, metadata_location: Some(location) }));
        })?;
        Ok(tables)
    }

    fn fit_for(&self, name: &TableName) -> Result<(), Failure> {
        let fits = |part: &&String| part.to_lowercase() == **part && one_line(part, MAX_NAME_CHARS) == **part;
        if [&name.database, &name.table].iter().all(fits) {
            return Ok(());
        }
        Err(refused(name, &format!("its names are in lower case, and have at most {MAX_NAME_CHARS} characters")))
    }

    fn abilities_for(&self, table: &PlanTarget) -> Result<CatalogAbilities, Failure> {
        WIDTHS.abilities_for(table, |field| types::column(field, false))
    }

    fn prepare(&self, name: &TableName) -> Result<(), Failure> {
        Known::once(&self.databases, &name.database, || self.create_database(&name.database))
    }

    fn register(&self, request: &RegisterRequest) -> Result<Registered, Failure> {
        let (name, location) = (&request.name, &request.metadata_location);
        if let Some(tombstone) = &request.replacing
            && self.change(name, tombstone, Some(location))? == Replaced::Now
        {
            return Ok(Registered::Now);
        }
        let body = json!({ "DatabaseName": name.database, "TableInput": self.entry(name, location, None)? });
        let create = || self.glue.call::<IgnoredAny>("CreateTable", body.clone());
        let outcome = match create() {
            Err(error) if error.is(NOT_FOUND) => self.create_database(&name.database).map(|()| create())?,
            outcome => outcome,
        };
        match outcome {
            Ok(_) => Ok(Registered::Now),
            Err(error) if error.is(ALREADY_EXISTS) => Ok(Registered::NameTaken),
            Err(error) => Err(error.into()),
        }
    }

    fn replace(&self, request: &ReplaceRequest) -> Result<Replaced, Failure> {
        self.change(&request.name, &request.expected, request.replacement.as_deref())
    }

    fn commit(&self, commit: &TableCommit<'_>) -> Result<bool, Failure> {
        swap(self, commit)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_comment_in_glue_stays_until_the_tables_own_changes() {
        for (comments, expected) in [
            ([None, None, Some("edited")], Some("edited")),
            ([Some("old"), Some("old"), Some("edited")], Some("edited")),
            ([Some("new\nline"), Some("old"), Some("edited")], Some("new line")),
            ([None, Some("old"), Some("old")], None),
            ([Some("old"), Some("old"), None], Some("old")),
        ] {
            let [now, before, in_glue] = comments.map(|text| text.map(str::to_owned));
            let found = comment(now.as_ref(), before.as_ref(), in_glue.as_ref(), COMMENT_CHARS);
            assert_eq!(found.as_deref(), expected, "{comments:?}");
        }
    }
}
