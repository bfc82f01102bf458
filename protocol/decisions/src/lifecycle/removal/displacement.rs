//! Asks before `replacePartitions` enters a rolled-back partition again, if other writers have added rows to it.
//!
//! A replacement displaces the rows of others when it first writes to a partition, and leaves their later rows alone. After
//! `rollback --remove`, the next write counts as a first one again, so it would displace those later rows too.

use std::collections::BTreeSet;

use skein_ledger::entry::RulesApproval;
use skein_model::hash::Hash256;
use skein_model::lifecycle::{GroupKind, LocationKey, PlannedRound, TargetFile};
use skein_model::shown;

use crate::lifecycle::RoundRecord;

/// The rows of other writers that a round of `replacePartitions` displaces.
#[derive(Debug, Clone, Copy)]
pub struct Displacement<'a> {
    /// Their files.
    pub files: &'a [TargetFile],
    /// The records of the kept rounds.
    pub records: &'a [RoundRecord],
    /// Whether the round releases held partitions. The record of their rollback may no longer be kept.
    pub is_release: bool,
}

impl Displacement<'_> {
    /// The approval that `round` needs. It includes the `other` one, because the ledger remembers only the last approval.
    #[must_use]
    pub fn approval(&self, round: &PlannedRound, other: Option<RulesApproval>) -> Option<RulesApproval> {
        let later = self.later_files();
        let rows: u64 = later.iter().map(|file| file.rows).sum();
        if rows == 0 {
            return other;
        }
        let locations: BTreeSet<&String> = later.iter().map(|file| &file.location).collect();
        let covered = (round.base.uuid, round.number, locations, other.as_ref().map(|other| other.key));
        let key = Hash256::of_document(&covered).expect("locations have a JSON form");
        let own =
            format!("after a rollback, it would displace {} that other writers added", shown::counted(rows, "row"));
        let questions: Vec<String> = other.and_then(|other| other.question).into_iter().chain([own]).collect();
        Some(RulesApproval { key, are_new: false, question: Some(questions.join("; ")) })
    }

    /// The files in rolled-back partitions, except those that were displaced before and that the rollback returned.
    fn later_files(&self) -> Vec<&TargetFile> {
        let mut vacated: BTreeSet<&String> = BTreeSet::new();
        let mut returned: BTreeSet<LocationKey> = BTreeSet::new();
        for record in self.records.iter().filter(|record| record.is_rollback) {
            for group in record.undo.iter().flatten().flat_map(|change| &change.added) {
                match group.kind {
                    GroupKind::Copied => vacated.extend(group.files.iter().map(|file| &file.partition)),
                    GroupKind::Displaced => returned.extend(group.files.iter().map(TargetFile::key)),
                    GroupKind::Rejected | GroupKind::Others | GroupKind::Carried | GroupKind::Lost => {}
                }
            }
        }
        let is_later = |file: &&TargetFile| {
            (self.is_release || vacated.contains(&file.partition)) && !returned.contains(&file.key())
        };
        self.files.iter().filter(is_later).collect()
    }
}
