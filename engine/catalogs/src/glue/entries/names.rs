//! The three entries that a swap concerns, and whether they allow it. Nothing here calls Glue.

use serde::Deserialize;
use serde_json::Value;
use skein_model::round::{EntryRequest, SourceEntry, backup_name};

use crate::glue::marks::{BackupMark, ParkedPointer};
use crate::glue::{GlueTable, MAX_NAME_CHARS};

/// The fields of a table that Glue takes back, apart from its name. It refuses the others.
const TABLE_INPUT: [&str; 11] = [
    "Description",
    "Owner",
    "LastAccessTime",
    "LastAnalyzedTime",
    "Retention",
    "StorageDescriptor",
    "PartitionKeys",
    "ViewOriginalText",
    "ViewExpandedText",
    "TableType",
    "Parameters",
];

/// These `fields` of a table or partition, as Glue accepts them in a request.
pub(super) fn input_of(mut found: Value, fields: &[&str]) -> Value {
    if let Some(all) = found.as_object_mut() {
        all.retain(|key, _| fields.contains(&key.as_str()));
    }
    // Glue may return these two as empty strings, but requires one character.
    for (parent, name) in [("", "Owner"), ("/StorageDescriptor/SerdeInfo", "Name")] {
        if let Some(Value::Object(all)) = found.pointer_mut(parent) {
            all.retain(|key, value| !(value.is_null() || key == name && value.as_str() == Some("")));
        }
    }
    found
}

/// An entry with all that is needed to write it again.
#[derive(Debug)]
pub(super) struct WholeEntry {
    pub(super) table: GlueTable,
    /// Its `TableInput`, without the name.
    pub(super) input: Value,
    /// Whether it points at the migration's Iceberg table.
    pub(super) is_new_table: bool,
    is_link: bool,
}

impl WholeEntry {
    pub(super) fn of(found: Value) -> Result<Self, serde_json::Error> {
        let is_link = !found["TargetTable"].is_null() || !found["FederatedTable"].is_null();
        let table = GlueTable::deserialize(&found)?;
        Ok(Self { table, input: input_of(found, &TABLE_INPUT), is_new_table: false, is_link })
    }

    pub(super) fn partition_key_count(&self) -> usize {
        self.input["PartitionKeys"].as_array().map_or(0, Vec::len)
    }

    pub(super) fn is_partitioned(&self) -> bool {
        self.partition_key_count() > 0
    }

    fn is_governed(&self) -> bool {
        self.table.is_registered_with_lake_formation == Some(true)
    }

    /// Glue itself deletes no file, but `DROP TABLE` in Hive or Spark does.
    pub(super) fn kind(&self) -> SourceEntry {
        let flag = |key: &str| self.table.parameter(key).map(|value| value.eq_ignore_ascii_case("true"));
        let is_external = self.input["TableType"] == "EXTERNAL_TABLE" && flag("EXTERNAL") != Some(false);
        if self.table.pointer().is_some() {
            SourceEntry::Missing
        } else if is_external && flag("external.table.purge") != Some(true) {
            SourceEntry::KeepsFiles
        } else {
            SourceEntry::OwnsFiles
        }
    }
}

/// The entries under the source's, the backup's and the target's name.
#[derive(Debug)]
pub(super) struct Names {
    pub(super) source: Option<WholeEntry>,
    pub(super) backup: Option<WholeEntry>,
    pub(super) target: Option<WholeEntry>,
}

/// The entries of a swap that is allowed and still to be done.
#[derive(Debug)]
pub(super) struct PendingSwap<'a> {
    pub(super) source: &'a WholeEntry,
    pub(super) target: &'a WholeEntry,
    pub(super) pointer: ParkedPointer,
}

impl Names {
    /// The Iceberg table, if it has the source's name.
    pub(super) fn swapped(&self) -> Option<&WholeEntry> {
        self.source.as_ref().filter(|entry| entry.is_new_table)
    }

    pub(super) fn parked(&self) -> Option<(&WholeEntry, ParkedPointer)> {
        let entry = self.target.as_ref().filter(|entry| entry.is_new_table)?;
        Some((entry, entry.table.parked_pointer()?))
    }

    /// The backup that a cut-over of this very table has made, unless a revert has finished with it.
    pub(super) fn saved(&self, request: &EntryRequest) -> Option<(&WholeEntry, BackupMark)> {
        self.own_backup(request).filter(|(entry, _)| entry.table.deletion_mark().is_none())
    }

    /// A draft belongs to no migration, so any cut-over of the source may use it.
    pub(super) fn draft(&self) -> Option<&WholeEntry> {
        self.backup.as_ref().filter(|entry| entry.table.is_draft_backup())
    }

    pub(super) fn own_backup(&self, request: &EntryRequest) -> Option<(&WholeEntry, BackupMark)> {
        let entry = self.backup.as_ref()?;
        Some((entry, entry.table.backup_mark().filter(|mark| mark.replaced_by == request.uuid)?))
    }

    /// `None` if the Iceberg table has the name already.
    pub(super) fn pending_swap(&self, request: &EntryRequest) -> Result<Option<PendingSwap<'_>>, String> {
        if self.swapped().is_some() {
            return Ok(None);
        }
        let target = self.target.as_ref().filter(|entry| entry.is_new_table);
        let Some((target, location)) = target.and_then(|entry| Some((entry, entry.table.pointer()?))) else {
            return Err(format!("its Glue catalog does not have the target {}", request.target));
        };
        let source = self.source.as_ref().ok_or("Glue no longer has it")?;
        self.check_identity(request)?;
        let backup = backup_name(&request.dataset);
        let why = if self.backup.is_some() && self.own_backup(request).is_none() && self.draft().is_none() {
            format!("the name {backup} is taken")
        } else if backup.table.len() > MAX_NAME_CHARS {
            format!("the name of its backup would be longer than Glue's limit of {MAX_NAME_CHARS} bytes")
        } else if source.is_link {
            "it is a resource link or a federated table, whose entry belongs to another catalog".to_owned()
        } else if let Some(kind @ ("GOVERNED" | "VIRTUAL_VIEW")) = source.input["TableType"].as_str() {
            format!("its table type is {kind}")
        } else if !source.input["StorageDescriptor"]["SchemaReference"].is_null() {
            "its columns come from Glue's schema registry, and Skein cannot restore such an entry".to_owned()
        } else if source.is_governed() && !target.is_governed() {
            "its location is registered with Lake Formation and the new table's is not, so its grants and filters \
             would no longer decide who reads the rows. Register the new table's location"
                .to_owned()
        } else if source.table.version_id.is_none() {
            "Glue gave its entry no VersionId, so an update would be unsafe".to_owned()
        } else {
            return Ok(Some(PendingSwap { source, target, pointer: ParkedPointer::new(location, &request.dataset) }));
        };
        Err(why)
    }

    pub(super) fn check_swap_back(&self, request: &EntryRequest) -> Result<(), String> {
        if self.swapped().is_none() {
            return self.check_identity(request);
        }
        if self.target.is_some() && self.parked().is_none() {
            return Err(format!("another table has taken the name {}", request.target));
        }
        if self.saved(request).is_none() {
            return Err(format!("{} is gone, or is no longer its backup", backup_name(&request.dataset)));
        }
        Ok(())
    }

    /// The source's name must have a Hive table, and the one that was saved if there is a backup.
    fn check_identity(&self, request: &EntryRequest) -> Result<(), String> {
        let source = self.source.as_ref().map(|entry| &entry.table);
        if source.is_some_and(|table| table.pointer().is_some()) {
            return Err("another Iceberg table has taken its name".to_owned());
        }
        match self.saved(request) {
            Some((_, mark)) if source.is_none_or(|table| table.created_at() != mark.created_at) => Err(format!(
                "it was dropped or created again after {} was saved. Rescue what you need of that backup, \
                     delete it in Glue, and revert the cut-over",
                backup_name(&request.dataset)
            )),
            _ => Ok(()),
        }
    }
}
