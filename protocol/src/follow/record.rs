//! The end of a round: whether it needs a snapshot, its record, and what the catalog's state says about its commit.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::compaction::{FIRST_NUMBER, merged_sources};
use super::hidden_values::extra_columns;
use super::index::groups_of;
use super::{
    FileGroup, GroupChange, Partition, PartitionChanges, PlannedRound, StagedRound, TableIndex, TargetFile, TargetHead,
    rules,
};
use crate::anomaly::{self, PartitionProfile, Pattern, Scoring, history};
use crate::data_plane::{BatchResult, StagedFile};
use crate::evidence::{RowSum, Sum128, TableEvidence};
use crate::ids::Run;
use crate::ledger::following::TableState;
use crate::plan::Plan;

/// The index is written again when so many records are not in it, or one of them adds more groups.
const UNFOLDED_RECORDS: u32 = 32;
const UNFOLDED_GROUPS: usize = 256;

/// Everything that is kept of a round.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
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
    /// The table afterwards.
    pub table: TableState,
    /// The evidence of the files that it wrote.
    pub evidence: TableEvidence,
    /// Its snapshot. Absent if no row changed.
    pub staged: Option<StagedRound>,
    /// Changes of the index, in order.
    #[serde(rename = "follow")]
    pub changes: Vec<GroupChange>,
    /// The rules from now on, if they are other than before.
    #[serde(default, deserialize_with = "crate::planner::format::understood")]
    pub rules: Option<Box<Plan>>,
    /// The changes that lead back to the index before it, in order. Absent if it changed the rules for rows or columns.
    pub undo: Option<Vec<GroupChange>>,
    /// The partitions that are held after it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub held: Vec<Partition>,
    /// Whether it was a rollback.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_rollback: bool,
    /// The profiles of the partitions that it changed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub profiles: Vec<PartitionProfile>,
    /// The [extra columns](super::HiddenValues::extra_columns) of the files that it read.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub extra_columns: BTreeSet<String>,
}

impl RoundRecord {
    /// Applies the round to the index that it was planned on.
    pub fn apply(&self, index: &mut TableIndex) {
        self.changes.iter().for_each(|change| index.change(change));
        index.held = self.held.iter().cloned().collect();
        index.hidden_values.add(&self.extra_columns, &self.evidence);
        if !self.profiles.is_empty() {
            history::update(&mut index.profiles, &index.rules.source.columns, &self.profiles);
        }
        if let Some(rules) = &self.rules {
            index.replaced_columns.extend(super::drift::clear_values::replaced_columns(&index.rules, rules));
            index.rules.clone_from(rules);
        }
    }

    /// Whether the index is written again with this record, when `unfolded` earlier ones are not in it.
    #[must_use]
    pub fn is_folded(&self, unfolded: u32) -> bool {
        unfolded + 1 >= UNFOLDED_RECORDS || self.changes.iter().any(|change| change.added.len() > UNFOLDED_GROUPS)
    }
}

/// What the finished batches of a round change.
#[derive(Debug)]
pub struct RoundOutcome {
    /// The files that leave the table; `None` if its rows and schema stay as they are, so that it needs no snapshot.
    pub removed: Option<Vec<TargetFile>>,
    /// Files of earlier rounds that return.
    pub restored: Vec<StagedFile>,
    /// Table properties that differ from those of the last round.
    pub properties: BTreeMap<String, String>,
    change: GroupChange,
    undo: Option<Vec<GroupChange>>,
    rules: Option<Box<Plan>>,
    /// Rows and bytes of the table afterwards.
    totals: (u64, u64),
    /// The profiles of the partitions that it changes, and those that the table had.
    profiles: (Vec<PartitionProfile>, Vec<PartitionProfile>),
    extra_columns: BTreeSet<String>,
}

impl RoundOutcome {
    /// Compares the batches' files with those that they replace. `index` is the one that the round was planned on.
    #[must_use]
    pub fn of(
        mut index: TableIndex,
        (plan, round): (&Plan, &PlannedRound),
        run: Run,
        results: &mut [BatchResult],
    ) -> Self {
        let changed = history::after_round(&index, round, anomaly::take_profiles(results));
        let profiles = (changed, std::mem::take(&mut index.profiles));
        let ungrouped = index.change_undoably(&round.regrouped);
        let added = round.restored.clone().unwrap_or_else(|| groups_of(plan, run, results));
        let replaced: Vec<&FileGroup> = index.groups_of(&round.replaced).collect();
        let mut rules = rules::of(plan);
        let is_same_schema = !round.changes_schema && rules.target.field_ids() == index.rules.target.field_ids();
        // An adopted file is a source file. Once that has changed it cannot stay, even if its partition has the same rows.
        let may_stay =
            is_same_schema && !replaced.iter().flat_map(|group| &group.files).any(|file| index.is_shared(file));
        let (removed, added) = match may_stay.then(|| without_snapshot(&replaced, &added)).flatten() {
            Some(groups) => (None, groups),
            None => (Some(replaced.iter().flat_map(|group| &group.files).cloned().collect()), added),
        };
        let (removed, restored) = match removed {
            Some(removed) if round.restored.is_some() => super::restore::exchanged(removed, &added),
            removed => (removed, Vec::new()),
        };
        let approved = &index.rules;
        let has_same_rows =
            is_same_schema && rules.rules == approved.rules && rules.target.columns == approved.target.columns;
        if round.restored.is_some() {
            rules = (**approved).clone();
        }
        let is_new = |(name, value): &(&String, &String)| approved.target.properties.get(*name) != Some(*value);
        let properties =
            rules.target.properties.iter().filter(is_new).map(|(name, value)| (name.clone(), value.clone()));
        let properties = properties.collect();
        if removed.is_none() {
            rules.target.properties.clone_from(&approved.target.properties);
        }
        // Only an inspection of every partition knows the table's format.
        if approved.follow == rules.follow && approved.source.columns == rules.source.columns {
            rules.source.format = approved.source.format.clone();
        }
        let rules = (rules != **approved).then(|| Box::new(rules));
        let change = GroupChange { removed: round.replaced.clone(), added };
        let undo = Some(vec![index.change_undoably(&change), ungrouped]).filter(|_| has_same_rows);
        let totals = index.files().fold((0, 0), |(rows, bytes), file| (rows + file.rows, bytes + file.bytes));
        Self {
            removed,
            restored,
            properties,
            change,
            undo,
            rules,
            totals,
            profiles,
            extra_columns: extra_columns(plan),
        }
    }

    /// Scores the partitions that the round has read, unless it changes no row.
    #[must_use]
    pub fn score(&self, plan: &Plan, expected: &[Pattern], now: u64) -> Option<Scoring> {
        let is_scored = plan.anomalies.is_some() && self.removed.is_some();
        is_scored.then(|| anomaly::score(plan, (&self.profiles.0, &self.profiles.1), expected, now))
    }

    /// The round's record, made at `now`.
    #[must_use]
    pub fn record(
        self,
        round: &PlannedRound,
        (opened_at, requested_by): (u64, Option<String>),
        (evidence, staged): (TableEvidence, Option<StagedRound>),
        now: u64,
    ) -> RoundRecord {
        let version = staged.as_ref().map_or(round.base.version, |staged| staged.version);
        RoundRecord {
            number: round.number,
            opened_at,
            requested_by,
            partitions: round.partitions.clone(),
            postponed: round.postponed,
            changes_schema: round.changes_schema,
            has_compaction: round
                .regrouped
                .added
                .iter()
                .any(|group| group.id.1 >= FIRST_NUMBER && !round.regrouped.removed.contains(&group.id)),
            rows_removed: self.removed.iter().flatten().map(|file| file.rows).sum(),
            table: TableState {
                version,
                rows: self.totals.0,
                bytes: self.totals.1,
                at_millis: now,
                held: u32::try_from(round.held.len()).unwrap_or(u32::MAX),
            },
            evidence,
            staged,
            changes: vec![round.regrouped.clone(), self.change],
            rules: self.rules,
            undo: self.undo,
            held: round.held.clone(),
            is_rollback: round.restored.is_some(),
            profiles: self.profiles.0,
            extra_columns: self.extra_columns,
        }
    }
}

/// If each partition has the rows that it had, as after a compaction of the source: groups that give the published files
/// their new source files.
fn without_snapshot(replaced: &[&FileGroup], added: &[FileGroup]) -> Option<Vec<FileGroup>> {
    let mut sides: BTreeMap<&Partition, [Vec<&FileGroup>; 2]> = BTreeMap::new();
    for (side, group) in replaced.iter().map(|group| (0, *group)).chain(added.iter().map(|group| (1, group))) {
        let [source] = group.sources.as_slice() else { return None };
        sides.entry(&source.partition).or_default()[side].push(group);
    }
    let total = |groups: &[&FileGroup]| {
        groups.iter().try_fold(RowSum::default(), |total, group| {
            Some(RowSum { rows: total.rows + group.rows(), sum: Sum128(total.sum.0.wrapping_add(group.sum?.0)) })
        })
    };
    let mut groups = Vec::new();
    for [before, after] in sides.into_values() {
        let sum = total(&before).filter(|sum| Some(*sum) == total(&after))?;
        groups.extend(after.first().map(|first| FileGroup {
            id: first.id,
            sources: merged_sources(after.iter().copied()),
            files: before.iter().flat_map(|group| &group.files).cloned().collect(),
            sum: Some(sum.sum),
        }));
    }
    Some(groups)
}

/// What the owner of a round's intent does after it has loaded the table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CommitVerdict {
    /// The commit was applied.
    Committed,
    /// It can still be applied: send the same commit, again if need be.
    Send,
    /// It was not applied and never will be: plan the round again.
    Overtaken,
}

/// Judges the table under the target's name while a round has an intent.
#[must_use]
pub fn commit_verdict(staged: &StagedRound, found: Option<&TargetHead>) -> CommitVerdict {
    match found.filter(|head| head.uuid == staged.base.uuid) {
        Some(head) if head.marker.as_ref() == Some(&staged.marker) => CommitVerdict::Committed,
        Some(head) if head.accepts_commit_on(&staged.base) => CommitVerdict::Send,
        _ => CommitVerdict::Overtaken,
    }
}
