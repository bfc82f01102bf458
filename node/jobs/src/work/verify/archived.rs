//! The steps of a verification whose source has files in an archive storage class.
//!
//! Asking about each file takes a request, so a verification asks only after an inspection or a batch may have met such a file.

use std::collections::BTreeSet;

use skein_decisions::round::RoundPlanner;
use skein_decisions::verify::Findings;
use skein_ledger::Migration;
use skein_ledger::migration::RunKind;
use skein_ledger::tasks::Task;
use skein_model::data_plane::Failure;
use skein_model::problem::{Problem, ProblemKind};
use skein_model::round::{FileId, SourceListing};
use skein_model::source::is_strong_tag;

use crate::work::Worker;
use crate::work::error::WorkError;

/// Further files may be archived while a verification runs. Some can never be left out, such as delete files.
const MAX_REPLANS: u32 = 3;

pub(super) fn is_archived(problem: &Problem) -> bool {
    problem.kind() == Some(ProblemKind::Archived)
}

impl Worker {
    /// Whether a batch with this problem belongs to a verification that can be planned again without its archived files.
    pub(in crate::work) fn may_leave_out_archived(&self, problem: &Problem) -> bool {
        let has_tries_left = |migration: &Migration| {
            migration.earlier.as_ref().is_none_or(|earlier| migration.run.0 - earlier.first_run.0 < MAX_REPLANS)
        };
        is_archived(problem)
            && matches!(self.context.kind, RunKind::Task(Task::Verify { .. }))
            && self.core.migration_is(self.context.id, has_tries_left)
    }

    /// The listed files that are archived, and whose entity tags would show a change.
    pub(super) async fn archived_files(
        &self,
        planner: &RoundPlanner,
        listing: &SourceListing,
    ) -> Result<BTreeSet<FileId>, Failure> {
        let mut ids = Vec::new();
        let mut locations = Vec::new();
        for file in listing.files.iter().filter(|file| file.bytes > 0 && is_strong_tag(&file.version)) {
            if let Some(location) = planner.index.rules.object_location(&file.path) {
                ids.push(file.id());
                locations.push(location);
            }
        }
        let positions = self.core.act(|plane| plane.archived(locations)).await?;
        Ok(positions.into_iter().map(|position| ids[position]).collect())
    }

    /// Why the source would now be read in another way than when it was copied. Archived files cannot show that by their rows.
    pub(super) async fn change_of_reading(
        &self,
        migration: &Migration,
        planner: &RoundPlanner,
        listing: &SourceListing,
    ) -> Result<Option<String>, WorkError> {
        let mut findings = Findings::new(planner.index.clone(), planner.base.version);
        self.compare_listing(migration, planner, listing, &mut findings).await;
        self.compare_columns(migration, planner, listing, &mut findings).await?;
        Ok(findings.about_table().map(str::to_owned))
    }
}
