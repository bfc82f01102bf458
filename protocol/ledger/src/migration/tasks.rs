//! Tasks of a published table, and what the ledger keeps of their results. A task is done by a round of its own.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;
use skein_model::ids::{Run, TableName};
use skein_model::problem::Problem;
use skein_model::round::TargetVersion;

use super::Migration;
use super::history::{HistoryEvent, TaskName};
use super::late_files::LateFiles;

/// Work on a published table other than copying what has changed. A table has one at a time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "TableTask")]
pub enum Task {
    /// Compare it with its source.
    Verify {
        /// How thoroughly.
        depth: Depth,
        /// Whether partitions that differ are copied again.
        repair: bool,
    },
    /// Copy the partitions again that the last verification found to differ, then verify at this depth.
    Repair(Depth),
    /// Roll partitions back.
    Restore(Restore),
    /// Copy the partitions again that were rolled back.
    Release,
    /// Tag the proved snapshot, and swap the names if the cut-over says so.
    HandOver,
    /// Undo the hand-over.
    Revert,
    /// List the source a last time.
    Retire,
    /// Drop the source's entry.
    DropEntry,
    /// Copy the files that it shares with its source.
    Detach,
    /// Copy what was written to its source after the hand-over: these partitions by name, or all.
    CopyLate(Vec<String>),
    /// Leave it out of polls, schedules and its policy's cut-overs. Its request does that, and no round.
    Unfollow,
    /// Undo that, also without a round.
    Follow,
    /// Rewrite it with its policy's new masks, or remove its clear history once it has them.
    Mask,
}

/// The state of a table's [`Task::Mask`], while the table may have clear values of a masked column.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum MaskStatus {
    /// It begins as soon as the table is free.
    Due,
    /// It has begun. If it was given up since, the next sync makes it due again.
    Begun,
}

/// A round that has masked published values, and has announced that the history before it goes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct MaskingRound {
    /// Its run.
    pub run: Run,
    /// The target's sequence number before its snapshot; 0 if it has none.
    pub target_base: i64,
    /// The same for the table of rejects.
    pub rejects_base: i64,
}

impl Task {
    /// Whether its round may add or remove rows.
    #[must_use]
    pub fn changes_rows(&self) -> bool {
        matches!(
            self,
            Self::Repair(_) | Self::Restore(_) | Self::Release | Self::Detach | Self::CopyLate(_) | Self::Mask
        )
    }

    /// Whether a round of it may commit. The verification that begins a cut-over compacts the table first.
    #[must_use]
    pub fn may_commit(&self) -> bool {
        self.changes_rows() || matches!(self, Self::Verify { depth: Depth::Full, .. })
    }

    /// Its name in messages.
    #[must_use]
    pub fn name(&self) -> &'static str {
        TaskName::from(self).as_str()
    }
}

/// How thoroughly a table is compared with its source.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Depth {
    /// By listings, manifests and the lengths of files.
    Quick,
    /// By every row of both, with the policy's checks and witness.
    Full,
    /// The last proof of a cut-over: as `quick`, with the data files that are still unread and the policy's checks. No job may be writing.
    Final,
}

/// The part of a table that a rollback is about.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Restore {
    /// Source partitions by name. With `round`, they are those of the preview, and serve only the audit log.
    pub partitions: Vec<String>,
    /// Whether they leave the table, whatever they held before.
    pub remove: bool,
    /// The round whose changes are undone.
    pub round: Option<u64>,
    /// How many rounds the table had when the rollback was previewed.
    pub seen: u64,
}

/// The result of a verification, from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Comparison {
    /// The table equals its source under the rules.
    Equal,
    /// The source has changed since it was copied; everything else is equal.
    Behind,
    /// They could not be compared.
    Unknown,
    /// The table does not have the rows that were copied, or a check fails.
    Differs,
}

impl Comparison {
    /// Its name for people.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Equal => "equal",
            Self::Behind => "behind its source",
            Self::Unknown => "not compared",
            Self::Differs => "different",
        }
    }
}

/// The last verification of a table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verified {
    /// How thorough it was.
    pub depth: Depth,
    /// Its result.
    pub result: Comparison,
    /// The result in a sentence.
    pub summary: String,
    /// When it began, milliseconds since 1970.
    pub at_millis: u64,
    /// Source partitions that had changed.
    pub behind: u32,
    /// The version of the table that was compared.
    pub version: TargetVersion,
    /// How many rounds the table had.
    pub rounds: u64,
    /// Blob of its findings. They hold sample rows, so the API never tells this hash.
    pub document: Hash256,
}

/// A table that belongs to its writers now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Handover {
    /// When it was handed over, milliseconds since 1970.
    pub at_millis: u64,
    /// The snapshot that was proved. Absent for a table that never had one.
    pub snapshot: Option<i64>,
    /// Whether it has the source's name.
    pub is_renamed: bool,
    /// When its probation ends.
    pub probation_until: u64,
    /// Fingerprint of the late writes that were last alerted; 0 if there were none.
    pub late: u64,
    /// When it was retired, and the blob of what can be freed.
    pub retired: Option<(u64, Hash256)>,
    /// Whether Skein has dropped the source's entry.
    pub is_dropped: bool,
    /// The late files that have not been copied. `None` for a cut-over before format 9, until its source is listed again.
    pub late_files: Option<Box<LateFiles>>,
}

/// The request to revert a table. It stays until the table is back, also if its task is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevertOrder {
    /// The writes that a person has given up.
    pub given_up: Option<GivenUp>,
}

/// A person's consent to take the writes since a hand-over out of a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct GivenUp {
    /// The version that the person was shown. The consent holds for no other.
    pub version: TargetVersion,
    /// The rows that were written.
    pub rows: u64,
}

impl GivenUp {
    /// The name and the snapshot of the tag that keeps the rows.
    #[must_use]
    pub fn tag(&self) -> Option<(String, i64)> {
        self.version.snapshot.map(|snapshot| (format!("skein-reverted-{snapshot}"), snapshot))
    }
}

/// The end of a task that makes no snapshot.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum TaskEnd {
    /// The table was compared. The problem is present if it differs.
    Verified(Verified, Option<Problem>),
    /// The task cannot be done, and has changed nothing.
    Refused(Problem),
    /// The table is handed over.
    HandedOver,
    /// The hand-over is undone.
    Reverted,
    /// The source is no longer watched.
    Retired {
        /// Blob of what can be freed.
        document: Hash256,
        /// Whether its entry is dropped next.
        drops: bool,
    },
    /// The source's entry is gone.
    Dropped,
    /// The table has its policy's masks, and no clear history.
    Masked,
}

impl Migration {
    /// The task that waits or runs.
    #[must_use]
    pub fn task(&self) -> Option<&Task> {
        self.following.as_ref()?.task.as_ref()
    }

    /// The task of the open round.
    #[must_use]
    pub fn open_task(&self) -> Option<&Task> {
        self.task().filter(|_| self.round().is_some_and(|round| round.is_task))
    }

    /// The last round that masked published values.
    #[must_use]
    pub fn masking_round(&self) -> Option<MaskingRound> {
        self.following.as_ref()?.masking_round
    }

    /// The last verification.
    #[must_use]
    pub fn verified(&self) -> Option<&Verified> {
        self.compared.as_deref().or_else(|| self.following.as_ref()?.verified.as_ref())
    }

    /// Its hand-over, unless that was reverted.
    #[must_use]
    pub fn handover(&self) -> Option<&Handover> {
        self.following.as_ref()?.handover.as_ref()
    }

    /// The request to revert it, until it is back.
    #[must_use]
    pub fn revert_order(&self) -> Option<RevertOrder> {
        self.following.as_ref()?.revert
    }

    /// Whether the new table has taken the source's name.
    #[must_use]
    pub fn is_renamed(&self) -> bool {
        self.handover().is_some_and(|handover| handover.is_renamed)
    }

    /// Whether its open round copies late writes.
    #[must_use]
    pub fn copies_late(&self) -> bool {
        self.run_kind().copies_late()
    }

    /// Whether its open round finds the target under the source's name, and the source under its backup name.
    #[must_use]
    pub fn works_under_swapped_names(&self) -> bool {
        self.copies_late() && self.is_renamed()
    }

    /// The name under which its open round commits.
    #[must_use]
    pub fn working_name(&self) -> &TableName {
        if self.works_under_swapped_names() { &self.dataset } else { &self.target }
    }

    /// Whether its table is handed over, or is being handed over or reverted. Skein then changes rows only to copy late writes.
    #[must_use]
    pub fn is_handed_over(&self) -> bool {
        self.handover().is_some()
            || self.revert_order().is_some()
            || matches!(self.task(), Some(Task::HandOver | Task::Revert))
    }

    /// When its retirement was last requested. The tables of one request share this time, whenever their tasks run.
    #[must_use]
    pub fn retirement_requested_at(&self) -> u64 {
        self.retirement_request().map_or(self.changed_at, |item| item.at_millis)
    }

    /// The last request of a retirement in its history.
    #[must_use]
    pub fn retirement_request(&self) -> Option<&super::HistoryItem> {
        self.history
            .iter()
            .rfind(|item| matches!(item.event(), Some(HistoryEvent::TaskRequested { task: TaskName::Retirement, .. })))
    }

    /// How many of its partitions were rolled back and are left alone.
    #[must_use]
    pub fn held(&self) -> u32 {
        self.following.as_ref().and_then(|following| following.table).map_or(0, |table| table.held)
    }
}
