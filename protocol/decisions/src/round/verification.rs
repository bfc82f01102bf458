//! Plans a verification that reads both sides: the source's batches as for a copy, and further batches over the target's files.

use std::collections::BTreeSet;

use skein_ledger::entry::RulesApproval;
use skein_model::data_plane::Survey;
use skein_model::defects::{self, Defect};
use skein_model::inspection::Inspection;
use skein_model::note::{NoteKind, WorkNote};
use skein_model::plan::{Batch, Plan, PlanKind, PlanTarget, Stage, StageKind};
use skein_model::round::{
    ArchivedFiles, FileGroup, FileId, GroupId, GroupKind, Partition, PartitionFiles, PartitionScope, PlannedRound,
    PlannedVerification, SourceListing, TargetFile,
};

use super::RoundPlanner;
use super::choice::Choice;
use super::rules_change::{self, Outdated, RulesChange};
use crate::index::sources;
use crate::rules;
use crate::verify::integrity;

/// Bytes and number of the target's files in one batch.
const BATCH_BYTES: u64 = 64 << 20;
const BATCH_FILES: usize = 500;

/// The groups whose source files a verification does not read, so that only the index proves them.
#[derive(Debug)]
pub struct UnreadGroups {
    groups: BTreeSet<GroupId>,
    /// The partitions that have rows in other groups.
    pub scope: PartitionScope,
    /// Present if some of the groups are unchanged, and unread because of archived files.
    pub archived: Option<ArchivedFiles>,
}

impl RoundPlanner {
    /// The groups that a round would replace now, whose source files may be gone, and those that depend on `archived` files.
    ///
    /// Suppose that `dt=1/a` is archived. A file's id covers its length and entity tag, so if the index has that id, the file is the
    /// one whose copy was proved. The groups of `dt=1` are then compared with their recorded checksums, and none of their source
    /// files is read, in whichever partition it is. If the index lacks the id, `dt=1` has changed, and the table is behind in any case.
    #[must_use]
    pub fn unread_groups(&self, listing: &SourceListing, archived: &BTreeSet<FileId>) -> UnreadGroups {
        let known = self.index.partitions();
        let changed = self.index.changed(listing);
        let mut skipped: BTreeSet<Partition> = changed.keys().cloned().collect();
        let choice =
            Choice { involved: self.linked(changed.keys(), known.keys()), ready: changed, ..Choice::default() };
        let listed = listing.partitions();
        let mut groups = self.replacement(&choice, &listed, &RulesChange::default(), None).replaced;

        // An inspection reads whole partitions.
        let seeds = listed.iter().filter(|(_, files)| files.files.iter().any(|file| archived.contains(file)));
        let partitions: BTreeSet<Partition> = seeds.map(|(partition, _)| partition.clone()).collect();
        let tied = self.groups_tied_to(&partitions);
        let kept: Vec<&FileGroup> =
            self.index.groups.iter().filter(|group| tied.contains(&group.id) && !groups.contains(&group.id)).collect();
        let mut unread = BTreeSet::new();
        // Without a recorded checksum, only the source can prove a group.
        if !kept.iter().any(|group| group.kind == GroupKind::Copied && integrity::lacks_checksum(group)) {
            unread.extend(kept.iter().flat_map(|group| group.source_files()).copied());
            groups.extend(tied);
            skipped.extend(partitions);
        }

        for group in self.index.groups.iter().filter(|group| !groups.contains(&group.id)) {
            for source in &group.sources {
                skipped.remove(&source.partition);
            }
        }
        let counts =
            ArchivedFiles { files: unread.intersection(archived).count() as u64, unread_files: unread.len() as u64 };
        UnreadGroups { groups, scope: super::first::scope(&skipped), archived: (!unread.is_empty()).then_some(counts) }
    }

    /// The plan, without the batches over the target. With `unread`, it reads only source files that were copied and are unchanged.
    /// `survey` is relative to the planner's index. `None` if the source changed between the listing and the inspection.
    ///
    /// # Errors
    /// Why the table cannot be compared with its source under the approved rules.
    pub fn verification(
        &self,
        listing: &SourceListing,
        inspection: Inspection,
        survey: &Survey,
        unread: Option<&UnreadGroups>,
        has_other_rows: bool,
    ) -> Result<Option<(Box<Plan>, RulesApproval)>, String> {
        let approved = &self.index.rules;
        let mut inspection = self.as_published(inspection);
        let is_compared = |group: &&FileGroup| {
            group.kind == GroupKind::Copied && unread.is_none_or(|unread| !unread.groups.contains(&group.id))
        };
        let compared = self.index.groups.iter().filter(is_compared);
        let wanted: BTreeSet<FileId> = match unread {
            Some(_) => compared.clone().flat_map(|group| group.source_files()).copied().collect(),
            None => listing.files.iter().map(|file| file.id()).collect(),
        };
        sources::restrict(&mut inspection, |file| wanted.contains(&file.id()));
        let (read, listed) = (
            PartitionFiles::of(&inspection.files, inspection.described_by.acid(), &listing.formats),
            listing.partitions(),
        );
        let has_moved = read
            .iter()
            .any(|(partition, files)| listed.get(partition).is_none_or(|listed| listed.context != files.context));
        if inspection.problems.is_empty() && (has_moved || inspection.files.len() != wanted.len()) {
            return Ok(None);
        }
        let mut plan = match self.planned(&inspection) {
            _ if wanted.is_empty() => Box::new(approved.to_plan()),
            Ok(plan) => plan,
            Err(refusal) => {
                return Err(refusal
                    .problems
                    .first()
                    .map(|one| format!("{}: {}", one.what, one.why))
                    .unwrap_or_default());
            }
        };
        rules::mark(&mut plan, &self.policy, listing, &listed);
        // Release 0.1 wrote its rules in other words, so its tables are compared under the policy as it is.
        let columns = |target: &PlanTarget| {
            target.columns.iter().map(|one| (one.name.clone(), one.data_type.clone())).collect::<Vec<_>>()
        };
        let has_same_rules = rules_change::compare(approved, &plan, false)?.outdated == Outdated::Nothing
            || approved.outdated().is_some();
        if !has_same_rules || columns(&plan.target) != columns(&approved.target) {
            return Err("the source's columns or the policy's rules have changed since it was copied; `skein sync` applies that".to_owned());
        }
        plan.target.evolved_ids.clone_from(&approved.target.evolved_ids);
        plan.rejects.clone_from(&approved.rejects);
        plan.checks.spark64 = false;
        plan.notes.retain(|kind| !matches!(kind, NoteKind::Work(WorkNote::CarriedShare { .. })));
        // An upsert's verification needs the keys of the rows of others, and rewrites none.
        let source_files = plan.source.files.len();
        if let Some(stage) = plan.stages.last_mut() {
            stage.batches.retain(|batch| batch.inputs.iter().all(|input| (input.file as usize) < source_files));
        }

        let missing: BTreeSet<&String> = survey.missing.iter().collect();
        let live = compared
            .flat_map(|group| &group.files)
            .filter(|file| !missing.contains(&file.location))
            .chain(&survey.unknown);
        let own = self.index.of_kind(GroupKind::Copied).chain(self.index.of_kind(GroupKind::Carried));
        let mut others = integrity::files_to_read(own.filter(|group| !is_compared(group)));
        others.retain(|file| !missing.contains(&file.location) && !defects::is(Defect::UnreadFilesTrusted));
        let outdated_files = chunks(others.iter());
        let verification = PlannedVerification {
            files: outdated_files.iter().map(|_| Vec::new()).chain(chunks(live)).collect(),
            outdated_files,
            changed: self.index.changed(listing).into_keys().collect(),
            reads_changed: unread.is_none(),
            archived: unread.and_then(|unread| unread.archived),
            foreign: crate::verify::foreign_changes(&self.index, survey).into_keys().collect(),
            has_new_rivals: has_other_rows && self.is_upsert(),
            probe: None,
        };
        let round = PlannedRound {
            regrouped: self.regrouped.clone(),
            verification: Some(verification),
            ..PlannedRound::empty(self.number, self.base.clone())
        };
        rules::into_round(&mut plan, round);
        let approval = rules::approval(&plan, false, None);
        Ok(Some((plan, approval)))
    }
}

fn chunks<'a>(files: impl Iterator<Item = &'a TargetFile>) -> Vec<Vec<TargetFile>> {
    let (mut chunks, mut bytes): (Vec<Vec<TargetFile>>, u64) = (Vec::new(), 0);
    for file in files {
        bytes += file.bytes;
        match chunks.last_mut().filter(|chunk| bytes <= BATCH_BYTES && chunk.len() < BATCH_FILES) {
            Some(chunk) => chunk.push(file.clone()),
            None => {
                chunks.push(vec![file.clone()]);
                bytes = file.bytes;
            }
        }
    }
    chunks
}

/// Appends the batches over the target to a verification's plan. They come last, so that kept batches keep their numbers.
///
/// A target of less than `least_bytes` gets none beside the source's batches. The validation adds them, and runs them itself.
pub fn add_target_batches(plan: &mut Plan, least_bytes: u64) {
    let PlanKind::Verification { planned, .. } = plan.kind() else { return };
    let batch = |(chunk, files): (u32, &Vec<TargetFile>)| Batch {
        range: Some(chunk),
        bytes: files
            .iter()
            .chain(planned.outdated_files.get(chunk as usize).into_iter().flatten())
            .map(|file| file.bytes)
            .sum(),
        ..Batch::default()
    };
    let batches: Vec<Batch> = (0..).zip(&planned.files).map(batch).collect();
    let bytes: u64 = batches.iter().map(|batch| batch.bytes).sum();
    match plan.stages.last_mut() {
        Some(stage) if bytes < least_bytes && !stage.batches.is_empty() => {}
        Some(stage) => stage.batches.extend(batches),
        None => plan.stages.push(Stage { kind: StageKind::Write, batches }),
    }
}
