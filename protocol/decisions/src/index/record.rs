//! The record of a commit: everything that is kept of a round.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use skein_ledger::following::TableState;
use skein_model::anomaly::PartitionProfile;
use skein_model::data_plane::{Aggregates, StagedRound};
use skein_model::evidence::TableEvidence;
use skein_model::note::Notes;
use skein_model::omission::Omissions;
use skein_model::round::{GroupChange, Partition, PartitionChanges};
use skein_model::shown;
use skein_older::records::FirstRecord;

use super::{TableIndex, TableRules};
use crate::anomaly::history;

/// The index is written again when so many records are not in it, or one of them adds more groups.
const UNFOLDED_RECORDS: u32 = 32;
const UNFOLDED_GROUPS: usize = 256;

/// Everything that is kept of a round. The first copy is round 0, whose changes of the index follow from the results of its batches.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RoundRecord {
    /// Its number.
    pub number: u64,
    /// When it began, milliseconds since 1970.
    pub opened_at: u64,
    /// Who asked for it, if it was a sync.
    pub requested_by: Option<String>,
    /// The source partitions that it took.
    pub partitions: PartitionChanges,
    /// Changed partitions that it left to a later round.
    pub postponed: u32,
    /// Whether it changed the table's schema.
    pub changes_schema: bool,
    /// Whether it accepted a compaction.
    pub has_compaction: bool,
    /// Rows that it removed.
    pub rows_removed: u64,
    /// Those of them that it did not replace. Rollbacks and the rounds of releases up to 0.5 have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub removal: Option<RowRemoval>,
    /// The table's [unapproved loss](TableIndex::unapproved_loss) afterwards.
    #[serde(default)]
    pub unapproved_loss: u64,
    /// The table afterwards. Round 0 leaves it out, because a new table has no version until the catalog has it.
    #[serde(default, skip_serializing_if = "is_unknown")]
    pub table: TableState,
    /// The evidence of the files that it wrote.
    pub evidence: TableEvidence,
    /// Its snapshot. Absent if no row changed.
    pub staged: Option<StagedRound>,
    /// Changes of the index, in order.
    #[serde(rename = "follow")]
    pub changes: Vec<GroupChange>,
    /// The rules from now on, if they are other than before.
    #[serde(default, deserialize_with = "skein_planner::format::understood")]
    pub rules: Option<TableRules>,
    /// The changes that lead back to the index before it, in order. Absent if it changed the rules for rows or columns.
    pub undo: Option<Vec<GroupChange>>,
    /// The partitions that are held after it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub held: Vec<Partition>,
    /// Whether it was a rollback.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_rollback: bool,
    /// If it was a compaction: how many files it rewrote.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compacted_files: Option<u64>,
    /// The profiles of the partitions that it changed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub profiles: Vec<PartitionProfile>,
    /// The omissions of its plan.
    #[serde(default, skip_serializing_if = "Omissions::is_empty")]
    pub omissions: Omissions,
    /// The [extra columns](super::hidden_values::HiddenValues::extra_columns) of the files that it read. Only releases up to 0.6 wrote them.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub extra_columns: BTreeSet<String>,
    /// The [aggregates](TableIndex::aggregates) that its checks computed.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub aggregates: BTreeMap<String, Aggregates>,
    /// The snapshot of the table of rejects. A table that the round creates is named in `evidence` alone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub staged_rejects: Option<StagedRound>,
    /// Whether it changes an index in pages. That is cheap to write, so every round does.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_paged_index: bool,
    /// The modification time of the newest file that it read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_modified_nanos: Option<u64>,
    /// The notes of its plan.
    #[serde(flatten, skip_serializing_if = "Notes::is_empty")]
    pub notes: Notes,
}

fn is_unknown(table: &TableState) -> bool {
    *table == TableState::default()
}

impl RoundRecord {
    /// Reads a stored record. A table's evidence alone, which is what earlier releases kept of a first copy, becomes round 0.
    ///
    /// # Errors
    /// If it is neither.
    pub fn decode(json: &[u8]) -> serde_json::Result<Self> {
        serde_json::from_slice(json).or_else(|error| {
            let FirstRecord { evidence, staged } = serde_json::from_slice(json).map_err(|_| error)?;
            Ok(Self { evidence, staged, ..Self::default() })
        })
    }

    /// Applies the round to the index that it was planned on.
    pub fn apply(&self, index: &mut TableIndex) {
        index.hold(self.held.iter().cloned().collect());
        self.changes.iter().for_each(|change| index.change(change));
        let PartitionChanges { added, changed, .. } = &self.partitions;
        if !added.is_empty() || !changed.is_empty() {
            index.last_changed = changed.iter().chain(added.last()).cloned().collect();
            index.last_modified_nanos = index.last_modified_nanos.max(self.last_modified_nanos);
        }
        index.unapproved_loss = self.unapproved_loss;
        index.aggregates.extend(self.aggregates.clone());
        super::omissions::add_round(index, self);
        if !self.profiles.is_empty() {
            history::update(&mut index.profiles, &index.rules.source.columns, &self.profiles);
        }
        if let Some(rules) = &self.rules {
            index.replaced_columns.extend(crate::rules::clear_values::replaced_columns(&index.rules, rules));
            index.rules.clone_from(rules);
        }
    }

    /// Whether the index is written again with this record, when `unfolded` earlier ones are not in it.
    #[must_use]
    pub fn is_folded(&self, unfolded: u32) -> bool {
        self.has_paged_index
            || unfolded + 1 >= UNFOLDED_RECORDS
            || self.changes.iter().any(|change| change.added.len() > UNFOLDED_GROUPS)
    }
}

pub(crate) fn share(rows: u64, all: u64) -> String {
    let percent = u128::from(rows) * 100 / u128::from(all.max(1));
    format!("{} of {} ({percent} %)", shown::number(rows), shown::counted(all, "row"))
}

/// The rows that leave a table without being written again.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RowRemoval {
    /// Their number. New partitions do not make up for them.
    pub rows: u64,
    /// The table's rows before.
    pub rows_before: u64,
    /// Whether a rollback brings them back.
    pub is_reversible: bool,
    /// Whether they may be fewer, because they shared their data files with rows that are copied again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_upper_bound: bool,
}

impl RowRemoval {
    /// For example, `950 of 1,000 rows (95 %)`.
    #[must_use]
    pub fn share(&self) -> String {
        let bound = if self.is_upper_bound { "up to " } else { "" };
        format!("{bound}{}", share(self.rows, self.rows_before))
    }
}

/// Whether a blob is a document of a later round or of a type inference. Only those are removed once no entry names them.
#[must_use]
pub fn is_transient_document(json: &[u8]) -> bool {
    #[derive(serde::Deserialize)]
    struct Marked {
        number: Option<u64>,
        follow: Option<serde::de::IgnoredAny>,
        inference: Option<serde::de::IgnoredAny>,
    }
    json.starts_with(b"{")
        && serde_json::from_slice::<Marked>(json)
            .is_ok_and(|marked| marked.follow.is_some() && marked.number != Some(0) || marked.inference.is_some())
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use skein_model::data_plane::StagedTable;
    use skein_model::hash::{Hash256, canonical_json};
    use skein_model::ids::TableUuid;
    use skein_model::round::TargetHead;

    use super::*;

    fn encoded(document: &impl Serialize) -> Vec<u8> {
        canonical_json(document).unwrap().into_bytes()
    }

    fn first_copy() -> RoundRecord {
        let uuid = TableUuid(uuid::Uuid::nil());
        let table = StagedTable {
            metadata_location: "file:///t/metadata/snap.avro".to_owned(),
            metadata_hash: Hash256::of(b"list"),
            uuid,
            files: 1,
            rows: 7,
            bytes: 100,
        };
        let base = TargetHead::of_table(uuid);
        let staged = StagedRound { table, version: base.version, base, marker: String::new(), updates: Vec::new() };
        let evidence = TableEvidence { manifest_rows: 7, ..TableEvidence::default() };
        RoundRecord { evidence, staged: Some(staged), ..RoundRecord::default() }
    }

    #[test]
    fn the_first_copy_of_an_earlier_release_is_read_as_round_0() {
        let record = first_copy();
        let mut stored = json!(record.evidence);
        let without_snapshot = RoundRecord { staged: None, ..record.clone() };
        assert_eq!(RoundRecord::decode(&encoded(&stored)).unwrap(), without_snapshot);
        stored["staged"] = json!(record.staged);
        assert_eq!(RoundRecord::decode(&encoded(&stored)).unwrap(), record);
    }

    #[test]
    fn a_record_that_cannot_be_read_is_not_taken_for_an_earlier_one() {
        let mut stored = json!(first_copy());
        stored.as_object_mut().unwrap().remove("postponed");
        let error = RoundRecord::decode(&encoded(&stored)).unwrap_err();
        assert!(error.to_string().contains("postponed"), "{error}");
    }

    #[test]
    fn the_record_of_a_first_copy_is_kept_for_ever_and_claims_no_state_of_the_table() {
        let record = first_copy();
        let stored = encoded(&record);
        assert_eq!(RoundRecord::decode(&stored).unwrap(), record);
        assert_eq!(json!(record).get("table"), None);
        assert!(!is_transient_document(&stored));
        assert!(is_transient_document(&encoded(&RoundRecord { number: 1, ..record })));
    }
}
