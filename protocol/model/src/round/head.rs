//! The state of a published table, as its catalog has it.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::ids::{MigrationId, TableUuid};

/// The property by which a table that its catalog has placed names the staged table that filled it.
pub const STAGED_PROPERTY: &str = "skein.staged";

/// The ids that decide what readers of a table see. Snapshot expiry and changed properties leave them alone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TargetVersion {
    /// The snapshot of the main branch.
    pub snapshot: Option<i64>,
    /// The current schema.
    pub schema: i32,
    /// The default partition spec.
    pub spec: i32,
}

impl TargetVersion {
    /// The same snapshot under a version that no table has, so that the next round surveys the table.
    #[must_use]
    pub fn unsurveyed(self) -> Self {
        Self { spec: -1, ..self }
    }
}

/// The state of a published table, from its metadata file.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TargetHead {
    /// The table's uuid. Nil if its metadata cannot be Skein's.
    pub uuid: TableUuid,
    /// The metadata file.
    pub metadata_location: String,
    /// The version that readers see.
    pub version: TargetVersion,
    /// The last sequence number, of any branch.
    pub sequence: i64,
    /// The highest field id that was ever assigned.
    pub last_field_id: i32,
    /// The property `skein.round`. It names the last round that was committed, and survives snapshot expiry.
    pub marker: Option<String>,
    /// Empty in a head that was stored with a plan or a record: only a fresh one can tell.
    #[serde(skip)]
    pub ownership: Ownership,
    /// Whether the catalog describes another table to its readers. False in a stored head.
    #[serde(skip)]
    pub is_misreported: bool,
    /// Absent in a stored head.
    #[serde(skip)]
    pub folders: Option<TableFolders>,
}

/// Where a table's files are stored, as its metadata spells it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TableFolders {
    /// The table's location.
    pub location: String,
    /// The property `write.data.path`.
    pub data: Option<String>,
}

/// Signs that a table is no longer Skein's alone, which its [version](TargetVersion) does not show.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Ownership {
    /// Its properties whose names begin with `skein.`.
    pub properties: BTreeMap<String, String>,
    /// The snapshots of its branches and tags, but for `main`.
    pub refs: BTreeMap<String, i64>,
    /// Whether anything was committed since it was created.
    pub has_commits: bool,
}

impl Ownership {
    /// The migration that created the table, if Skein did.
    #[must_use]
    pub fn creator(&self) -> Option<MigrationId> {
        self.properties.get("skein.migration")?.parse().ok()
    }
}

impl TargetHead {
    /// A table of which only the uuid is known.
    #[must_use]
    pub fn of_table(uuid: TableUuid) -> Self {
        Self { uuid, ..Self::default() }
    }

    /// Whether it has the metadata file `staged`, or the version that it got when it was filled from that file.
    #[must_use]
    pub fn shows(&self, staged: &str) -> bool {
        let origin = self.ownership.properties.get(STAGED_PROPERTY);
        let origin: serde_json::Value = origin.and_then(|json| json.parse().ok()).unwrap_or_default();
        self.metadata_location == staged
            || origin["metadata"] == staged && origin["version"] == serde_json::json!(self.version)
    }

    /// Whether a commit that was prepared on `base` still applies. Once it does not, it never will.
    #[must_use]
    pub fn accepts_commit_on(&self, base: &Self) -> bool {
        (self.uuid, self.version, self.sequence) == (base.uuid, base.version, base.sequence)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_filled_table_shows_its_staged_metadata_until_its_version_changes() {
        let filled = TargetVersion { snapshot: Some(7), schema: 1, spec: 0 };
        let origin = serde_json::json!({"metadata": "staged", "version": filled});
        let mut head =
            TargetHead { metadata_location: "of the catalog".to_owned(), version: filled, ..TargetHead::default() };
        assert!(!head.shows("staged"));
        head.ownership.properties.insert(STAGED_PROPERTY.to_owned(), origin.to_string());
        assert!(head.shows("staged"));
        assert!(!head.shows("of another run"));
        for version in [TargetVersion { snapshot: Some(8), ..filled }, TargetVersion { schema: 2, ..filled }] {
            assert!(!TargetHead { version, ..head.clone() }.shows("staged"), "{version:?}");
        }
    }
}
