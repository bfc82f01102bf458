//! The outline of a section: the facts about its groups that polls and the rounds of other sections need.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use skein_model::anomaly::Period;
use skein_model::pages::Page;
use skein_model::plan::Plan;
use skein_model::round::{FileGroup, GroupId, GroupKind, Partition, PartitionKey};
use skein_model::sums::RowCounts;

use crate::index::copied::PartitionChunk;
use crate::index::small_files::small_files;
use crate::index::{Known, counts_of, partitions_of, size_of_target};

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SectionTotals {
    /// Rows in the target.
    pub(crate) rows: u64,
    /// Bytes in the target.
    pub(crate) bytes: u64,
    pub(crate) counts: RowCounts,
    /// The latest date of a partition, in days since 1970.
    pub(crate) last_day: Option<i64>,
    /// Whether a group has rejects or rows of other writers.
    pub(super) has_other_kinds: bool,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct StoredOutline {
    totals: SectionTotals,
    partitions: Vec<(Partition, Known)>,
    groups: BTreeSet<GroupId>,
    /// For each Iceberg partition, the number of files that a compaction could take.
    small_files: BTreeMap<String, usize>,
}

impl StoredOutline {
    pub(super) fn of(groups: &[FileGroup], rules: &Plan) -> Self {
        let partitions = partitions_of(groups);
        let periods = partitions.keys().filter_map(|partition| Period::of(&rules.source.columns, partition));
        let (rows, bytes) = size_of_target(groups);
        let totals = SectionTotals {
            rows,
            bytes,
            counts: counts_of(groups),
            last_day: periods.map(|period| period.day).max(),
            has_other_kinds: groups.iter().any(|group| group.kind != GroupKind::Copied || group.is_mixed()),
        };
        let mut counted: BTreeMap<String, usize> = BTreeMap::new();
        for file in groups.iter().flat_map(|group| small_files(group, rules.target.file_bytes)) {
            *counted.entry(file.partition.clone()).or_default() += 1;
        }
        Self {
            totals,
            partitions: partitions.into_iter().collect(),
            groups: groups.iter().map(|group| group.id).collect(),
            small_files: counted,
        }
    }
}

/// The outline of a section, in the compact form in which nodes cache it.
#[derive(Debug)]
pub struct SectionOutline {
    pub(crate) totals: SectionTotals,
    pub(crate) partitions: Vec<Arc<PartitionChunk>>,
    /// Sorted.
    groups: Vec<GroupId>,
    pub(super) small_files: Vec<(PartitionKey, usize)>,
}

impl SectionOutline {
    /// Decodes a stored outline.
    ///
    /// # Errors
    /// When the page has other content.
    pub fn read(page: &Page) -> Result<Self, serde_json::Error> {
        let StoredOutline { totals, partitions, groups, small_files } = page.parse()?;
        Ok(Self {
            totals,
            partitions: PartitionChunk::all_of(partitions),
            groups: groups.into_iter().collect(),
            small_files: small_files.iter().map(|(name, files)| (PartitionKey::of_target(name), *files)).collect(),
        })
    }

    /// Bytes of memory that it takes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        let partitions: usize = self.partitions.iter().map(|chunk| chunk.bytes()).sum();
        size_of::<Self>() + partitions + size_of_val(&*self.groups) + size_of_val(&*self.small_files)
    }

    pub(super) fn has_any(&self, ids: &BTreeSet<GroupId>) -> bool {
        if ids.len() < self.groups.len() {
            ids.iter().any(|id| self.groups.binary_search(id).is_ok())
        } else {
            self.groups.iter().any(|id| ids.contains(id))
        }
    }
}
