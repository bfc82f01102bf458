//! Which data files are small, and how many of them are worth a compaction. The index counts them for each section.

use skein_ledger::cutover::CutoverStep;
use skein_model::round::{FileGroup, GroupKind, TargetFile};
use skein_policy::Policy;

/// The moment of a compaction, which decides how much it takes on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Occasion {
    /// The table follows its source.
    Following,
    /// A cut-over has begun, and the writers go on.
    Cutover,
    /// The writers are stopped and wait.
    LastRound,
}

impl Occasion {
    /// By the step of the table's last cut-over. `None` where a recorded round would pass for a write to the source.
    #[must_use]
    pub fn at(step: Option<CutoverStep>) -> Option<Self> {
        use CutoverStep as S;
        match step {
            None | Some(S::Approval | S::Stop | S::Resume | S::Done | S::Aborted | S::Reverted | S::PartlyReverted) => {
                Some(Self::Following)
            }
            Some(S::Verify) => Some(Self::Cutover),
            Some(S::LastRound) => Some(Self::LastRound),
            Some(S::Quiet | S::Proof | S::HandOver | S::Switch | S::Revert | S::SwitchBack) => None,
            Some(S::Merge | S::MergeBack | S::StopBack) => None,
        }
    }
}

/// The default of `follow.compactAt`.
pub(crate) const PILE_FILES: u8 = 16;

/// Spark's `rewrite_data_files` takes so many small files of a partition.
pub(crate) const HANDOVER_FILES: usize = 5;

/// The fewest small files of a partition that can be worth a compaction. `None` if the policy has turned compaction off.
pub(crate) fn smallest_pile(policy: &Policy, occasion: Occasion) -> Option<usize> {
    match (policy.spec.follow.and_then(|follow| follow.compact_at).unwrap_or(PILE_FILES), occasion) {
        (0, _) => None,
        (files, Occasion::Following) => Some(usize::from(files.max(2))),
        (_, Occasion::Cutover | Occasion::LastRound) => Some(2),
    }
}

/// As Spark has it.
pub(crate) fn is_small(bytes: u64, file_bytes: u64) -> bool {
    bytes < file_bytes / 4 * 3
}

/// Only files that Skein wrote are taken: their hashes prove what the compaction reads.
pub(crate) fn small_files(group: &FileGroup, file_bytes: u64) -> impl Iterator<Item = &TargetFile> {
    let files = if group.kind == GroupKind::Copied { group.files.as_slice() } else { &[] };
    files.iter().filter(move |file| file.content.is_some() && is_small(file.bytes, file_bytes))
}
