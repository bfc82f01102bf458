//! Decides what the finished batches of a run change: the index, and the files of each output. A first copy is round 0.

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::following::TableState;
use skein_model::anomaly::{PartitionProfile, Pattern, Scoring};
use skein_model::data_plane::{
    Aggregates, BatchResult, CheckPart, FileDelta, FileReadings, StagedFile, StagedRound, TableReading,
};
use skein_model::defects::{self, Defect};
use skein_model::evidence::{BatchEvidence, RuleCheck, TableEvidence};
use skein_model::ids::{Run, TableUuid};
use skein_model::loss::AcceptedLosses;
use skein_model::note::RoundNote;
use skein_model::plan::change::{ChangeEvidence, ChangeMode};
use skein_model::plan::{Plan, PlanKind, PlanTarget};
use skein_model::round::{
    FileGroup, GroupChange, GroupKind, LocationKey, Output, Partition, PlannedRound, TargetFile, TargetHead,
};
use skein_model::sums::{RowSum, Sum128};

use super::compaction::Compacted;
use super::rules;
use super::rules::TableRules;
use crate::anomaly::{self, ScoredTable};
use crate::commit::guest;
use crate::index::groups::{self, FIRST_OF_OTHERS, merged_sources};
use crate::index::record::RowRemoval;
use crate::index::{RoundRecord, TableIndex, profiles};
use crate::ownership::loads::LoadedRows;
use crate::rules::reading;
use crate::rules::source_columns::{self, ColumnChange};
use crate::{judge, packing};

/// One loss in packing stops the run, so the evidence need not name thousands.
const NAMED_LOSSES: usize = 20;
/// Every report reads the record of a first copy, so that of a larger table leaves the aggregates to the first round.
const MOST_FIRST_PARTS: usize = 20_000;

/// The changes that a run is about to commit.
#[derive(Debug)]
pub struct RoundOutcome {
    /// The index afterwards.
    pub index: TableIndex,
    /// The files that the target gets and loses.
    pub target: FileDelta,
    /// The same of the table of rejects.
    pub rejects: FileDelta,
    /// Whether the target's rows or schema change.
    pub changes_table: bool,
    /// The target as Skein last wrote it.
    pub last_written: PlanTarget,
    /// Whether the table of rejects gets other columns.
    pub changes_rejects_schema: bool,
    /// Table properties that differ from those of the last round.
    pub properties: BTreeMap<String, String>,
    /// The evidence of the batches that read the source.
    pub batches: Vec<BatchEvidence>,
    /// The digests of the rows that they read and wrote.
    pub loaded: LoadedRows,
    /// The rows that the batches wrote to the table of rejects.
    pub rejected_rows: u64,
    /// The versions of the new objects that the batches have read back from the store.
    pub read_back: FileReadings,
    /// A published file that a compaction has found damaged.
    pub damage: Option<String>,
    /// The rows that the run removes, once its [balance](Self::balance) has been judged.
    pub removal: Option<RowRemoval>,
    /// The columns that the run is the first to publish with an unkeyed hash.
    pub new_hashes: Vec<String>,
    /// Empty for a new table, which gains every group of `index`.
    change: GroupChange,
    is_new_table: bool,
    /// The groups that `change` removes.
    pub(crate) removed_groups: Vec<FileGroup>,
    undo: Option<Vec<GroupChange>>,
    lost_in_packing: Vec<String>,
    has_new_rules: bool,
    has_new_totals: bool,
    displaced: ChangeEvidence,
    /// Rows that an upsert has read from the files that it rewrites.
    reread_rows: u64,
    /// Rows of the batches that the table has already, in other files.
    known_rows: u64,
    changed_profiles: Vec<PartitionProfile>,
    aggregates: BTreeMap<String, Aggregates>,
}

impl RoundOutcome {
    /// Compares the batches' files with those that they replace. `index` is the one that the run was planned on.
    /// `mode` is the policy's `ifExists`, which a plan lacks if its migration has created the table.
    #[must_use]
    pub fn of(
        mut index: TableIndex,
        plan: &Plan,
        mode: Option<ChangeMode>,
        run: Run,
        results: Vec<BatchResult>,
    ) -> Self {
        let mode = plan.change_mode().or(mode);
        let kind = plan.kind();
        let mut results = packing::joined(plan, results);
        let damage = results.iter().find_map(|result| result.damage.clone());
        let read_back = results.iter_mut().flat_map(|result| std::mem::take(&mut result.read_back)).collect();
        let mut lost_in_packing = packing::differences(plan, &results);
        let first = PlannedRound::empty(0, TargetHead::of_table(TableUuid(uuid::Uuid::nil())));
        let round = plan.round().unwrap_or(&first);
        let changed_profiles = profiles::after_round(&index, round, anomaly::take_profiles(&mut results));
        let mut taken = BTreeSet::new();
        if plan.write_mode() == ChangeMode::ReplacePartitions {
            taken.extend(index.copied_files().map(|file| file.partition.clone()));
        }
        let ungrouped = index.change_undoably(&round.regrouped);
        let loaded = LoadedRows::of(plan, mode, &index, &results);
        let mut displaced = Vec::new();
        let mut change = match kind {
            PlanKind::Rollback { restored, .. } => GroupChange { removed: Vec::new(), added: restored.to_vec() },
            PlanKind::Compaction { bins, .. } => {
                let Compacted { change, differences } = Compacted::of(&index, bins, &results);
                lost_in_packing.extend(differences);
                change
            }
            PlanKind::FirstCopy
            | PlanKind::Inference { .. }
            | PlanKind::Update(_)
            | PlanKind::Verification { .. }
            | PlanKind::Comparison(_) => {
                let change = groups::change_by_batches(&index, &taken, plan, run, &results);
                displaced.extend(index.groups_of(&change.removed).flat_map(|group| &group.files).cloned());
                change
            }
        };
        change.removed.extend(&round.replaced);

        let keeps_rules = matches!(kind, PlanKind::Rollback { .. } | PlanKind::Compaction { .. });
        let mut rules = if keeps_rules { index.rules.clone() } else { TableRules::from_plan(plan) };
        let is_same_schema = !round.changes_schema && !guest::renumbers_fields(&index.rules, &rules);
        let leaving: Vec<&FileGroup> = index.groups_of(&change.removed).collect();
        let mut known_rows = 0;
        // An adopted file is a source file. Once that has changed it cannot stay, even if its partition has the same rows.
        let has_adopted = leaving.iter().flat_map(|group| &group.files).any(|file| index.is_shared(file));
        if kind.is_round()
            && !matches!(kind, PlanKind::Compaction { .. })
            && is_same_schema
            && !has_adopted
            && let Some(groups) = with_published_files(&leaving, &change.added)
        {
            known_rows = results.iter().flat_map(|result| &result.files).map(|file| file.rows).sum();
            change.added = groups;
        }
        let written = results.iter_mut().flat_map(|result| std::mem::take(&mut result.files)).collect();
        let mut target = delta(Output::Target, &leaving, &change.added, written);
        if defects::is(Defect::RollbackKeepsFiles)
            && matches!(kind, PlanKind::Rollback { .. })
            && !target.added.is_empty()
        {
            target.removed.clear();
        }
        let rejected: Vec<_> = results.iter_mut().flat_map(|result| std::mem::take(&mut result.rejects)).collect();
        let rejected_rows = rejected.iter().map(|file| file.rows).sum();
        let rejects = delta(Output::Rejects, &leaving, &change.added, rejected);
        let changes_table = !kind.is_round() || !target.is_empty() || !is_same_schema;

        let approved = &index.rules;
        let new_hashes = crate::losses::new_hashes(plan, if kind.is_round() { &approved.target.columns } else { &[] });
        let properties = new_properties(&approved.target, &rules.target);
        if !changes_table {
            rules.target.properties.clone_from(&approved.target.properties);
        }
        // Only an inspection of every partition knows the table's format, unless the table's own metadata has it.
        let is_declared = rules.source.described_by.is_table_format();
        let is_rewritten = plan.notes.has(&RoundNote::CopiesEveryPartition.into());
        let is_defined_alike = approved.follow == rules.follow && approved.source.columns == rules.source.columns;
        if !is_declared && !is_rewritten && is_defined_alike {
            rules.source.format = approved.source.format.clone();
        }
        let changes_rejects_schema = rules::rejects_columns(&rules) != rules::rejects_columns(approved);
        // One partition of a merge or of a table format can have files on both sides of a window's border. If such a partition
        // were rolled back, the next round would take the files outside the window for deleted ones, and remove their rows unasked.
        let moves_border = rules.source.reading.window != approved.source.reading.window
            && !(round.partitions.changed.is_empty() && round.partitions.dropped.is_empty())
            && !rules.has_partition_folders();
        let has_same_rows = is_same_schema
            && !changes_rejects_schema
            && !(is_rewritten && reading::has_changed(approved, &rules))
            && source_columns::changes(approved, &rules).all(|(_, change)| change == ColumnChange::Unchanged)
            && (&rules.rules, &rules.checks.rows) == (&approved.rules, &approved.checks.rows)
            && rules.target.columns == approved.target.columns;
        let has_new_rules = rules != *approved;
        let last_written = std::mem::replace(&mut index.rules, rules).into_plan().target;
        // The groups are about to be in memory twice.
        for result in &mut results {
            result.follow = None;
            result.counts = Vec::new();
            result.adopted_sums.clear();
        }
        let totals = index.totals();
        let is_new_table = !kind.is_round() && index.groups.is_empty();
        if is_new_table {
            // A second copy of these groups would be as large as the whole index.
            index.groups = std::mem::take(&mut change.added).into();
        }
        let undo = vec![index.change_undoably(&change), ungrouped];
        let removed_groups = undo[0].added.clone();
        let (rewrites, copies): (Vec<_>, Vec<_>) = results.into_iter().partition(|result| result.replaced.is_some());
        let carried_rows = rewrites.iter().map(|result| result.evidence.kept.rows).sum();
        Self {
            new_hashes,
            has_new_totals: index.totals() != totals,
            index,
            target,
            rejects,
            changes_table,
            last_written,
            changes_rejects_schema,
            properties,
            batches: copies.into_iter().map(|result| result.evidence).collect(),
            loaded,
            rejected_rows,
            read_back,
            damage,
            removal: None,
            change,
            is_new_table,
            removed_groups,
            undo: (has_same_rows && !moves_border).then_some(undo),
            lost_in_packing,
            has_new_rules,
            displaced: ChangeEvidence { removed: displaced, carried_rows },
            reread_rows: rewrites.iter().map(|result| result.evidence.source.rows).sum(),
            known_rows,
            changed_profiles,
            aggregates: BTreeMap::new(),
        }
    }

    /// The groups that enter the index.
    pub(crate) fn added_groups(&self) -> &[FileGroup] {
        if self.is_new_table { &self.index.groups } else { &self.change.added }
    }

    /// The data files that have the source's rows afterwards.
    #[must_use]
    pub fn own_files(&self) -> BTreeSet<LocationKey> {
        self.index.copied_files().map(TargetFile::key).collect()
    }

    /// Whether a rollback can lead back to the index before the run.
    pub(crate) fn can_be_undone(&self) -> bool {
        self.undo.is_some()
    }

    /// The consent to losses that the table's earlier rounds have recorded.
    #[must_use]
    pub fn accepted_losses(&self) -> &AcceptedLosses {
        &self.index.accepted_losses
    }

    /// The rows of other writers that the run takes out of the table.
    pub(crate) fn displaced_rows(&self) -> u64 {
        self.displaced.replaced_rows()
    }

    /// Whether checks and tolerances may give another result than at the last commit.
    fn is_judged(&self) -> bool {
        self.changes_table || self.has_new_rules || self.has_new_totals || !self.rejects.is_empty()
    }

    /// The parts of the table as it will be, and the keys of their aggregates. `None` if no check needs to run.
    #[must_use]
    pub fn check_parts(&self, plan: &Plan) -> Option<(Vec<String>, Vec<CheckPart>)> {
        if plan.checks.sql.is_empty() || !self.is_judged() {
            return None;
        }
        if !plan.kind().is_round() && self.index.groups.len() > MOST_FIRST_PARTS {
            return Some((Vec::new(), self.index.as_one_part()));
        }
        Some(self.index.check_parts())
    }

    /// Frees the groups of a new table once it is staged. Neither its evidence nor its record needs them.
    pub fn free_groups(&mut self) {
        self.index.groups = Default::default();
        self.change = GroupChange::default();
    }

    /// Keeps the aggregates that the checks have computed for later rounds.
    pub fn keep_aggregates(&mut self, keys: &[String], computed: Vec<(usize, Aggregates)>) {
        let keyed = computed.into_iter().filter_map(|(part, values)| Some((keys.get(part)?.clone(), values)));
        self.aggregates = keyed.collect();
    }

    /// Scores the partitions that the run has read, unless it changes no row.
    #[must_use]
    pub fn score(&self, plan: &Plan, expected: &[Pattern], now: u64) -> Option<Scoring> {
        let is_scored = plan.anomalies.is_some() && self.changes_table;
        is_scored.then(|| {
            // A first copy has profiled every partition with rows, while its groups also name the empty ones.
            let present = if plan.kind().is_round() {
                profiles::present(&self.index, &self.changed_profiles)
            } else {
                Vec::new()
            };
            let present: Vec<&Partition> = present.iter().collect();
            let table = ScoredTable { new: &self.changed_profiles, history: &self.index.profiles, present: &present };
            anomaly::score(plan, table, expected, now)
        })
    }

    /// The evidence of the batches, of the metadata at `location` as it was read back, and of the checks.
    #[must_use]
    pub fn evidence(
        &self,
        plan: &Plan,
        location: &str,
        mut reading: TableReading,
        checks: Vec<RuleCheck>,
    ) -> TableEvidence {
        reading.manifest_rows += self.known_rows;
        reading.summary_rows += self.known_rows;
        let mut evidence = judge::table(location, &self.batches, reading);
        evidence.checks.splice(..0, checks);
        if !plan.source.files.is_empty() {
            evidence.spark_role = plan.strategy.spark_role();
        }
        evidence.file_differences.extend(self.lost_in_packing.iter().take(NAMED_LOSSES).cloned());
        if plan.write_mode() == ChangeMode::Upsert {
            let listed: u64 = self.displaced.removed.iter().map(|file| file.rows).sum();
            evidence.checks.push(RuleCheck {
                rule: "upsert".to_owned(),
                checked: format!(
                    "each of {listed} rows in the replaced files was written again or has lost against the source's"
                ),
                holds: listed == self.reread_rows,
                found: format!("{} rows", self.reread_rows),
            });
        }
        plan.complete_shares(&mut evidence.sources);
        evidence.change = guest::evidence(plan, &self.displaced);
        if plan.kind().is_round() {
            evidence.totals = Some(if self.is_judged() { self.index.totals() } else { Default::default() });
        }
        evidence
    }

    /// The record of the round of `plan`, made at `now`.
    #[must_use]
    pub fn record(self, plan: &Plan, evidence: TableEvidence, staged: Option<StagedRound>, now: u64) -> RoundRecord {
        let rows_removed = self.target.removed.iter().map(|file| file.rows).sum();
        let Some(round) = plan.round() else {
            let Self { removal, aggregates, .. } = self;
            return RoundRecord { rows_removed, removal, evidence, staged, aggregates, ..RoundRecord::default() };
        };
        let version = match &staged {
            None => round.base.version,
            Some(staged) if staged.base.accepts_commit_on(&round.base) => staged.version,
            // The index does not know the commits of others since the plan.
            Some(staged) => staged.version.unsurveyed(),
        };
        let ungrouped: BTreeSet<_> = round.regrouped.removed.iter().collect();
        let is_compacted = |group: &FileGroup| {
            group.kind.is_of_source() && group.id.1 >= FIRST_OF_OTHERS && !ungrouped.contains(&group.id)
        };
        let is_compaction = matches!(plan.kind(), PlanKind::Compaction { .. });
        let (rows, bytes) = self.index.size();
        RoundRecord {
            number: round.number,
            partitions: round.partitions.clone(),
            postponed: round.postponed,
            changes_schema: round.changes_schema,
            has_compaction: round.regrouped.added.iter().any(is_compacted),
            removal: self.removal,
            unapproved_loss: self.index.unapproved_loss,
            rows_removed,
            table: TableState {
                version,
                rows,
                bytes,
                at_millis: now,
                held: u32::try_from(round.held.len()).unwrap_or(u32::MAX),
            },
            evidence,
            staged,
            changes: vec![round.regrouped.clone(), self.change],
            rules: self.has_new_rules.then_some(self.index.rules),
            undo: self.undo,
            held: round.held.clone(),
            is_rollback: matches!(plan.kind(), PlanKind::Rollback { .. }),
            compacted_files: is_compaction.then_some(self.target.removed.len() as u64),
            profiles: self.changed_profiles,
            omissions: plan.omissions.clone(),
            // The note for approvers says nothing of a round that has ended.
            notes: plan.notes.without(&RoundNote::ApprovalOfRules.into()),
            aggregates: self.aggregates,
            has_paged_index: self.index.groups.is_paged(),
            last_modified_nanos: crate::index::last_modified_nanos(plan),
            ..RoundRecord::default()
        }
    }
}

fn new_properties(before: &PlanTarget, after: &PlanTarget) -> BTreeMap<String, String> {
    let mut properties = after.properties.clone();
    properties.retain(|name, value| before.properties.get(name) != Some(value));
    properties
}

/// The files of `output` that only one of the two sides has. Those that the batches have `written` keep their order.
fn delta(output: Output, leaving: &[&FileGroup], coming: &[FileGroup], mut written: Vec<StagedFile>) -> FileDelta {
    let coming = coming.iter().flat_map(|group| group.files_in(output));
    let mut coming: BTreeMap<&String, &TargetFile> = coming.map(|file| (&file.location, file)).collect();
    let leaving = leaving.iter().flat_map(|group| group.files_in(output));
    let removed = leaving.filter(|file| coming.remove(&file.location).is_none()).cloned().collect();
    written.retain(|file| coming.remove(&file.location).is_some());
    written.extend(coming.into_values().map(TargetFile::to_staged));
    FileDelta { added: written, removed }
}

/// If each partition has the rows that it had, as after a compaction of the source: groups that give the published files
/// their new source files.
fn with_published_files(leaving: &[&FileGroup], coming: &[FileGroup]) -> Option<Vec<FileGroup>> {
    let mut sides: BTreeMap<&Partition, [Vec<&FileGroup>; 2]> = BTreeMap::new();
    for (side, group) in leaving.iter().map(|group| (0, *group)).chain(coming.iter().map(|group| (1, group))) {
        let ([source], GroupKind::Copied) = (group.sources.as_slice(), group.kind) else { return None };
        sides.entry(&source.partition).or_default()[side].push(group);
    }
    let total = |groups: &[&FileGroup]| -> Option<RowSum> {
        groups.iter().map(|group| group.sum.map(|sum: Sum128| RowSum { rows: group.rows(), sum })).sum()
    };
    let mut groups = Vec::new();
    for [before, after] in sides.into_values() {
        let sum = total(&before).filter(|sum| Some(*sum) == total(&after))?;
        let files = before.iter().flat_map(|group| &group.files).cloned().collect();
        groups.extend(after.first().map(|first| FileGroup {
            sources: merged_sources(after.iter().copied()),
            sum: Some(sum.sum),
            ..FileGroup::new(first.id, GroupKind::Copied, files)
        }));
    }
    Some(groups)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture;

    fn is_reversible(is_merge: bool, window: &str) -> bool {
        let mut plan = fixture::plan(None);
        if is_merge {
            plan.merged.push(plan.source.clone());
        }
        plan.source.reading.window = Some("dt > 1".to_owned());
        let index = TableIndex::before(&plan, Run(1));
        plan.source.reading.window = Some(window.to_owned());
        let mut round = PlannedRound::empty(1, fixture::head());
        round.partitions.changed.push("region=eu".to_owned());
        rules::into_round(&mut plan, round);
        RoundOutcome::of(index, &plan, None, Run(2), Vec::new()).undo.is_some()
    }

    #[test]
    fn a_round_that_moves_the_window_within_a_partition_cannot_be_rolled_back_in_part() {
        assert!(!is_reversible(true, "dt > 2"));
        assert!(is_reversible(true, "dt > 1"));
        assert!(is_reversible(false, "dt > 2"));
    }
}
