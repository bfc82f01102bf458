//! The parameters by which an entry says that it is an Iceberg table, is changing its name, is a backup or its draft, or is
//! being deleted.

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use skein_model::ids::{TableName, TableUuid};

use super::GlueTable;

const TABLE_TYPE: &str = "table_type";
const ICEBERG: &str = "ICEBERG";
const LOCATION: &str = "metadata_location";
const PARKED: &str = "skein.parked";
const DELETING: &str = "skein.deleting";
const UNCONFIRMED: &str = "skein.unconfirmed";
pub(super) const BACKUP: &str = "skein.backup";
pub(super) const DRAFT: &str = "skein.backup-draft";

/// The pointer of an Iceberg table, kept where no engine reads it or commits to it.
///
/// The parked entry is the table for as long as the entry of [`Self::other_name`] is no Iceberg table. One update of that other
/// entry therefore moves the table, in either direction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ParkedPointer {
    pub(crate) metadata_location: String,
    database: String,
    table: String,
    /// Whether a revert has parked it.
    pub(super) is_returning: bool,
}

impl ParkedPointer {
    pub(super) fn new(metadata_location: String, other_name: &TableName) -> Self {
        Self {
            metadata_location,
            database: other_name.database.clone(),
            table: other_name.table.clone(),
            is_returning: false,
        }
    }

    /// The source's name, which the table is taking or giving back.
    pub(crate) fn other_name(&self) -> TableName {
        TableName::new(&self.database, &self.table)
    }

    /// Iceberg's Java client checks only the location when it commits, and others only the type, so both must go.
    pub(crate) fn park(&self, mut input: Value) -> Value {
        remove_parameters(&mut input, &[TABLE_TYPE, LOCATION]);
        input["Parameters"][PARKED] = json!(self).to_string().into();
        input
    }

    pub(super) fn unpark(&self, mut input: Value) -> Value {
        remove_parameters(&mut input, &[PARKED]);
        input["Parameters"][TABLE_TYPE] = ICEBERG.into();
        input["Parameters"][LOCATION] = self.metadata_location.as_str().into();
        input
    }
}

/// The keys of each partition index, by its name.
pub(super) type PartitionIndexes = BTreeMap<String, Vec<String>>;

/// The facts about an old entry that a copy of it cannot have.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct BackupMark {
    /// The Iceberg table that replaces the entry.
    pub(super) replaced_by: TableUuid,
    /// The old entry's creation time, which is the identity of a source.
    pub(super) created_at: Option<i32>,
    pub(super) has_parameters: bool,
    pub(super) indexes: PartitionIndexes,
    /// Taken over from the draft.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) unconfirmed: Vec<BatchMark>,
}

impl BackupMark {
    pub(super) fn add_to(&self, mut input: Value) -> Value {
        input["Parameters"][BACKUP] = json!(self).to_string().into();
        input
    }

    pub(super) fn remove_from(&self, mut input: Value) -> Value {
        remove_parameters(&mut input, &[BACKUP]);
        if !self.has_parameters
            && input["Parameters"] == json!({})
            && let Some(fields) = input.as_object_mut()
        {
            fields.remove("Parameters");
        }
        input
    }
}

/// Says that a `DeleteTable` for this entry may be on its way.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct DeletionMark {
    /// The only try that may send the request.
    pub(super) sender: uuid::Uuid,
    /// When the request can no longer be applied, in milliseconds since 1970.
    pub(super) until: u64,
}

impl DeletionMark {
    pub(super) fn add_to(&self, mut input: Value) -> Value {
        input["Parameters"][DELETING] = json!(self).to_string().into();
        input
    }
}

/// The values of a partition, and the fingerprint that a batch gives it. A deletion has none.
pub(super) type PartitionWrite = (Value, Option<u64>);

/// Says that a batch of partitions for a draft may be on its way.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct BatchMark {
    pub(super) sender: uuid::Uuid,
    /// When the request can no longer be applied, in milliseconds since 1970.
    pub(super) until: u64,
    pub(super) writes: Vec<PartitionWrite>,
}

/// A draft's entry with exactly these marks.
pub(super) fn with_batch_marks(mut input: Value, marks: &[BatchMark]) -> Value {
    remove_parameters(&mut input, &[UNCONFIRMED]);
    if !marks.is_empty() {
        input["Parameters"][UNCONFIRMED] = json!(marks).to_string().into();
    }
    input
}

fn remove_parameters(input: &mut Value, keys: &[&str]) {
    if let Some(Value::Object(parameters)) = input.get_mut("Parameters") {
        parameters.retain(|key, _| !keys.contains(&key.as_str()));
    }
}

impl GlueTable {
    pub(super) fn parameter(&self, key: &str) -> Option<&String> {
        self.parameters.as_ref()?.get(key)
    }

    /// A value that Skein cannot have written is no mark, so its entry is left alone.
    fn mark<T: DeserializeOwned>(&self, key: &str) -> Option<T> {
        serde_json::from_str(self.parameter(key)?).ok()
    }

    /// The metadata location that engines read.
    pub(crate) fn live_pointer(&self) -> Option<&String> {
        self.parameter(TABLE_TYPE).filter(|kind| kind.eq_ignore_ascii_case(ICEBERG))?;
        self.parameter(LOCATION)
    }

    pub(crate) fn parked_pointer(&self) -> Option<ParkedPointer> {
        if self.live_pointer().is_some() { None } else { self.mark(PARKED) }
    }

    /// The metadata location of an Iceberg table, also a parked one.
    pub(crate) fn pointer(&self) -> Option<String> {
        self.live_pointer().cloned().or_else(|| Some(self.parked_pointer()?.metadata_location))
    }

    pub(super) fn deletion_mark(&self) -> Option<DeletionMark> {
        self.mark(DELETING)
    }

    pub(super) fn batch_marks(&self) -> Vec<BatchMark> {
        self.backup_mark().map(|mark| mark.unconfirmed).or_else(|| self.mark(UNCONFIRMED)).unwrap_or_default()
    }

    /// Whether it only holds partitions for a later backup. Nobody reads it, and nothing is restored from it.
    pub fn is_draft_backup(&self) -> bool {
        self.name.ends_with(skein_model::round::BACKUP_SUFFIX) && self.parameter(DRAFT).is_some()
    }

    pub(super) fn backup_mark(&self) -> Option<BackupMark> {
        if self.name.ends_with(skein_model::round::BACKUP_SUFFIX) { self.mark(BACKUP) } else { None }
    }
}
