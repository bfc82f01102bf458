//! Plans a verification that reads both sides: the source's batches as for a copy, and further batches over the target's files.

use std::collections::BTreeSet;

use skein_ledger::entry::RulesApproval;
use skein_model::data_plane::Survey;
use skein_model::defects::{self, Defect};
use skein_model::inspection::Inspection;
use skein_model::plan::{Batch, Plan, PlanKind, PlanTarget, Stage, StageKind};
use skein_model::round::{
    FileGroup, FileId, GroupId, GroupKind, PartitionFiles, PartitionScope, PlannedRound, PlannedVerification,
    SourceListing, TargetFile,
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

impl RoundPlanner {
    /// The groups that a round would replace now. Their source files may be gone, so only the index can prove them.
    #[must_use]
    pub fn outdated_groups(&self, listing: &SourceListing) -> BTreeSet<GroupId> {
        let (known, ready) = (self.index.partitions(), self.index.changed(listing));
        let choice = Choice { involved: self.linked(ready.keys(), known.keys()), ready, ..Choice::default() };
        self.replacement(&choice, &listing.partitions(), &RulesChange::default(), None).replaced
    }

    /// The partitions that have rows outside of the `outdated` groups.
    #[must_use]
    pub fn unchanged_scope(&self, listing: &SourceListing, outdated: &BTreeSet<GroupId>) -> PartitionScope {
        let mut others: BTreeSet<_> = self.index.changed(listing).into_keys().collect();
        for source in
            self.index.groups.iter().filter(|group| !outdated.contains(&group.id)).flat_map(|group| &group.sources)
        {
            others.remove(&source.partition);
        }
        super::first::scope(&others)
    }

    /// The plan, without the batches over the target. With `outdated`, it reads only source files that were copied and are unchanged.
    /// `survey` is relative to the planner's index. `None` if the source changed between the listing and the inspection.
    ///
    /// # Errors
    /// Why the table cannot be compared with its source under the approved rules.
    pub fn verification(
        &self,
        listing: &SourceListing,
        inspection: Inspection,
        survey: &Survey,
        outdated: Option<&BTreeSet<GroupId>>,
        has_other_rows: bool,
    ) -> Result<Option<(Box<Plan>, RulesApproval)>, String> {
        let approved = &self.index.rules;
        let mut inspection = self.as_published(inspection);
        let is_compared =
            |group: &&FileGroup| group.kind == GroupKind::Copied && outdated.is_none_or(|ids| !ids.contains(&group.id));
        let compared = self.index.groups.iter().filter(is_compared);
        let wanted: BTreeSet<FileId> = match outdated {
            Some(_) => {
                compared.clone().flat_map(|group| &group.sources).flat_map(|source| &source.files).copied().collect()
            }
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
            reads_changed: outdated.is_none(),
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
pub fn add_target_batches(plan: &mut Plan) {
    let PlanKind::Verification { planned, .. } = plan.kind() else { return };
    let batch = |(chunk, files): (u32, &Vec<TargetFile>)| Batch {
        inputs: Vec::new(),
        input_counts: Vec::new(),
        range: Some(chunk),
        rows: None,
        pack: None,
        reads: None,
        sends: None,
        bytes: files
            .iter()
            .chain(planned.outdated_files.get(chunk as usize).into_iter().flatten())
            .map(|file| file.bytes)
            .sum(),
    };
    let batches: Vec<Batch> = (0..).zip(&planned.files).map(batch).collect();
    match plan.stages.last_mut() {
        Some(stage) => stage.batches.extend(batches),
        None => plan.stages.push(Stage { kind: StageKind::Write, batches }),
    }
}
