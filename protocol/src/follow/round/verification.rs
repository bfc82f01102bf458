//! Plans a verification that reads both sides: the source's batches as for a copy, and further batches over the target's files.

use std::collections::BTreeSet;

use super::{Choice, RoundPlanner};
use crate::defects::{self, Defect};
use crate::follow::rules::{self, Outdated};
use crate::follow::verify::integrity;
use crate::follow::{
    FileId, GroupId, PartitionFiles, PartitionScope, PlannedRound, PlannedVerification, SourceListing, Survey,
    TargetFile,
};
use crate::inspection::{Inspection, SourceFile, TargetState};
use crate::ledger::entry::RulesApproval;
use crate::plan::{Batch, Plan, PlanTarget};

/// Bytes and number of the target's files in one batch.
const BATCH_BYTES: u64 = 64 << 20;
const BATCH_FILES: usize = 500;

impl RoundPlanner {
    /// The groups that a round would replace now. Their source files may be gone, so only the index can prove them.
    #[must_use]
    pub fn outdated_groups(&self, listing: &SourceListing) -> BTreeSet<GroupId> {
        let (known, ready) = (self.index.partitions(), self.index.changed(listing));
        let choice = Choice { involved: self.linked(ready.keys(), known.keys()), ready, ..Choice::default() };
        self.replaced(&choice, &listing.partitions(), &Outdated::Nothing, None).0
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
        crate::follow::first::scope(&others)
    }

    /// The plan, without the batches over the target. With `outdated`, it reads only source files that were copied and are unchanged.
    /// `survey` is relative to the planner's index. `None` if the source changed between the listing and the inspection.
    ///
    /// # Errors
    /// Why the table cannot be compared with its source under the approved rules.
    pub fn verification(
        &self,
        (listing, mut inspection): (&SourceListing, Inspection),
        survey: &Survey,
        outdated: Option<&BTreeSet<GroupId>>,
    ) -> Result<Option<(Box<Plan>, RulesApproval)>, String> {
        let approved = &self.index.rules;
        let compared =
            self.index.groups.iter().filter(|group| outdated.is_none_or(|outdated| !outdated.contains(&group.id)));
        let wanted: BTreeSet<FileId> = match outdated {
            Some(_) => {
                compared.clone().flat_map(|group| &group.sources).flat_map(|source| &source.files).copied().collect()
            }
            None => listing.files.iter().map(SourceFile::id).collect(),
        };
        rules::restrict(&mut inspection, |file| wanted.contains(&file.id()));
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
        inspection.target = TargetState { location: approved.target.location.clone(), occupied_by: None };
        let mut plan = match self.planned(&inspection) {
            _ if wanted.is_empty() => approved.clone(),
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
        let has_same_rules =
            rules::compare(approved, &plan, false)?.outdated == Outdated::Nothing || approved.outdated().is_some();
        if !has_same_rules || columns(&plan.target) != columns(&approved.target) {
            return Err("the source's columns or the policy's rules have changed since it was copied; `skein sync` applies that".to_owned());
        }
        plan.target.evolved_ids.clone_from(&approved.target.evolved_ids);
        plan.checks.spark64 = false;

        let missing: BTreeSet<&String> = survey.missing.iter().collect();
        let live = compared
            .flat_map(|group| &group.files)
            .filter(|file| !missing.contains(&file.location))
            .chain(&survey.unknown);
        let others = self.index.groups.iter().filter(|group| outdated.is_some_and(|ids| ids.contains(&group.id)));
        let mut others = integrity::files_to_read(others);
        others.retain(|file| !missing.contains(&file.location) && !defects::is(Defect::UnreadFilesTrusted));
        let outdated_files = chunks(others.iter());
        let verification = PlannedVerification {
            files: outdated_files.iter().map(|_| Vec::new()).chain(chunks(live)).collect(),
            outdated_files,
            changed: self.index.changed(listing).into_keys().collect(),
            reads_changed: outdated.is_none(),
            foreign: crate::follow::verify::foreign_changes(&self.index, survey).into_keys().collect(),
            probe: None,
        };
        let round = PlannedRound {
            regrouped: self.regrouped.clone(),
            verification: Some(verification),
            ..PlannedRound::empty(self.number, self.base.clone())
        };
        plan.follow.iter_mut().for_each(|follow| follow.round = Some(Box::new(round.clone())));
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
    let Some(planned) = plan.verification() else { return };
    let batch = |(chunk, files): (u32, &Vec<TargetFile>)| Batch {
        inputs: Vec::new(),
        range: Some(chunk),
        rows: None,
        bytes: files
            .iter()
            .chain(planned.outdated_files.get(chunk as usize).into_iter().flatten())
            .map(|file| file.bytes)
            .sum(),
    };
    let batches: Vec<Batch> = (0..).zip(&planned.files).map(batch).collect();
    match plan.stages.last_mut() {
        Some(stage) => stage.batches.extend(batches),
        None => plan.stages.push(crate::plan::Stage { kind: crate::plan::StageKind::Write, batches }),
    }
}
