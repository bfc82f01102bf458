//! Plans a round: checks the target, lists the source, and inspects the partitions that the round takes.

use std::sync::Arc;

use skein_decisions::cutover::blocker::is_missing_table;
use skein_decisions::guard::{self, JudgedPartitions};
use skein_decisions::index::CopiedPartitions;
use skein_decisions::round::{RoundPlanner, RoundPlanning, first};
use skein_ledger::following::Lag;
use skein_ledger::migration::RoundTrigger;
use skein_ledger::tasks::Task;
use skein_ledger::{Entry, Migration};
use skein_model::data_plane::Failure;
use skein_model::inspection::Inspection;
use skein_model::plan::Planned;
use skein_model::problem::{Code, Problem};
use skein_model::round::{PartitionScope, SourceListing};
use skein_model::source::InspectionPurpose;
use skein_node_runtime::core::DocumentError;
use skein_node_runtime::planning::inputs::Reach;
use skein_node_runtime::planning::masks;
use skein_node_runtime::planning::sources::JoinedSources;
use skein_node_runtime::published::Published;
use skein_node_runtime::published::others::{WriteStep, refusal_to_write};
use skein_node_runtime::published::pages::with_sections;
use skein_node_runtime::verify::second_node::SecondView;

use super::others::RoundStart;
use crate::work::error::WorkError;
use crate::work::{Worker, defect};

/// A table that is not followed has no poll that would notice the end of a write.
const MASK_RETRY_MILLIS: u64 = 10_000;

impl Worker {
    pub(super) async fn plan_round(&self, migration: &Migration, published: &Published) -> Result<Entry, WorkError> {
        let task = migration.open_task();
        let mut planner = match self.planner(migration, published).await? {
            RoundStart::Ready(planner) => *planner,
            RoundStart::TableGone(problem) => return Ok(self.paused(problem)),
        };
        if let Some(problem) = published.forgotten_handover(&self.core, &planner.base) {
            return Ok(if task.is_some() { self.task_refused(problem) } else { self.paused(problem) });
        }
        let others = self.accept_others(published, &mut planner, None).await?;
        let planner = Arc::new(planner);
        if migration.task().is_none()
            && !migration.is_proposed
            && let Some(entry) = self.plan_compaction(migration, &planner, &others).await?
        {
            return Ok(entry);
        }
        let mut planner = Arc::unwrap_or_clone(planner);
        // A cut-over takes each recorded round for a write to the source.
        if others.target.accepted.is_open && self.is_cutting_over(migration) {
            planner.is_always_recorded = false;
        }
        if planner.is_upsert() && others.target.accepted.has_other_rows {
            planner.upsert_again();
        }
        let closed =
            |behind| Ok(Entry::RoundClosed { fence: self.context.fence, recorded: None, behind: Some(behind) });
        if let Some(Task::Repair(_)) = task {
            if let Some(problem) = others.misreported(&planner) {
                return Ok(self.task_refused(problem));
            }
            if let Some(why) = self.mark_broken(migration, &mut planner, others).await? {
                let next = "undo the commits of others (in Spark: CALL system.rollback_to_snapshot), then verify again";
                return Ok(self.task_refused(Problem::new(Code::TargetModified, "the repair", why, next)));
            }
        } else if let Some(problem) = others.problem(&planner) {
            // A verification that waits for this round finds the same, and may repair it. The ledger is read again,
            // because the request may have come while this round read the table.
            let is_verified_next = matches!(self.migration()?.task(), Some(Task::Verify { .. }));
            return if is_verified_next { closed(planner.behind.max(1)) } else { Ok(self.paused(problem)) };
        }
        if task == Some(&Task::Release) {
            // The release is recorded even if the source has gone back to the same files.
            planner.index.held.clear();
            planner.is_always_recorded = true;
        }
        let detaches = task == Some(&Task::Detach);
        let refused =
            |why: &str, next: &str| Ok(self.task_refused(Problem::new(Code::WrongPhase, "the detachment", why, next)));
        if detaches && !planner.detach() {
            return refused("the table shares no file with its source", "nothing");
        }
        let base = planner.base.clone();
        let policy = planner.policy.clone();
        let planning = match self.plan_from_source(migration, published, planner).await {
            Err(WorkError::Failed(failure)) if self.awaits_source(migration, &failure) => {
                let known = migration.following.as_ref().map(|following| following.lag.clone()).unwrap_or_default();
                let behind = known.behind.max(1);
                let lag = Lag { problem: Some(Box::new(failure.problem)), ..known };
                self.core
                    .record(Entry::LagChanged { fence: self.context.fence, lag })
                    .await
                    .map_err(DocumentError::from)?;
                return closed(behind);
            }
            outcome => outcome?,
        };
        match planning {
            RoundPlanning::Ready(plan, approval) => {
                self.planned_from_source(migration, &policy, Planned::Ready(plan), Some(approval)).await
            }
            RoundPlanning::Refused(refusal) => self.planned(migration, Planned::Refused(refusal), None).await,
            RoundPlanning::Nothing(_) | RoundPlanning::Paused(Problem { code: Code::Lagging, .. }) if detaches => {
                refused(
                    "a partition with shared files is held or being written",
                    "resume the table, or wait for the writer",
                )
            }
            RoundPlanning::Nothing(_) if task == Some(&Task::Mask) => {
                let why = "a job is writing the source, and the new mask needs every partition".to_owned();
                Ok(Entry::Postponed { fence: self.context.fence, until: self.core.now() + MASK_RETRY_MILLIS, why })
            }
            RoundPlanning::Nothing(behind) => {
                // A round that commits reads its new metadata file back instead.
                published.require_metadata(&self.core, &base).await?;
                closed(behind)
            }
            RoundPlanning::Paused(problem)
                if problem.code == Code::Lagging && matches!(task, Some(Task::Repair(_))) =>
            {
                let next = "release them with `skein resume`, then repair again".to_owned();
                Ok(self.task_refused(Problem { what: "the repair".to_owned(), next, ..problem }))
            }
            RoundPlanning::Paused(problem) => Ok(self.paused(problem)),
            RoundPlanning::NeedsAll => Err(defect("a complete inspection was not enough").into()),
        }
    }

    /// Whether the polls wait for a source that a round cannot find. They alert once it is gone for longer than `maxLag`.
    fn awaits_source(&self, migration: &Migration, failure: &Failure) -> bool {
        let is_polled = migration.round().is_some_and(|round| round.trigger() == RoundTrigger::Poll);
        let is_missing = is_missing_table(&failure.problem) || is_polled && failure.code() == Code::SourceUnreadable;
        is_missing && migration.open_task().is_none() && self.core.ledger.read(|state| state.follows(migration))
    }

    pub(super) async fn plan_from_source(
        &self,
        migration: &Migration,
        published: &Published,
        planner: RoundPlanner,
    ) -> Result<RoundPlanning, WorkError> {
        let sources = &match published.all_sources(&self.core, migration, &planner.policy, &planner.index).await? {
            JoinedSources::All(sources) => *sources,
            JoinedSources::Refused(refusal) => return Ok(RoundPlanning::Refused(*refusal)),
        };
        // A sync promises that nothing is missing. In a cut-over, the final proof does.
        let is_sync = planner.settled.is_none() && !self.is_cutting_over(migration);
        if is_sync && let Some(problem) = self.unshared_table(&planner, sources).await? {
            return Ok(RoundPlanning::Paused(problem));
        }
        let mut planner = Arc::new(planner);
        let begin = |planner: &RoundPlanner| {
            let copied = CopiedPartitions::of(&planner.index);
            (planner.listing_scope(&copied), Arc::new(copied))
        };
        let (scope, copied) = self.with(&planner, begin).await?;
        let mut listing = self.list(&planner, sources, scope.clone()).await?;
        let mut is_complete = self.needs_all(&planner, &copied, &listing).await?;
        let mut was_overtaken = false;
        let mut is_first_pass = true;
        loop {
            if !listing.skipped.is_empty() && (is_complete || listing.is_atomic) {
                listing = self.list(&planner, sources, PartitionScope::All).await?;
            }
            if planner.is_upsert() {
                Arc::make_mut(&mut planner).unmix(&listing, self.context.fence.run);
            }
            let narrowed;
            (planner, narrowed) = self.focus(planner, &copied, &listing, is_complete).await?;
            let listed = narrowed.clone();
            let inspected = self.with(&planner, move |planner| planner.inspection_scope(&listed, is_complete)).await?;
            let mut inspection = None;
            if let Some(scope) = inspected {
                let Some(reach) = sources.inspection_scope(scope.clone(), is_complete).map(Reach::Scope) else {
                    is_complete = true;
                    continue;
                };
                let follow = planner.policy.spec.follow.unwrap_or_default();
                // A further pass may be due to a change of the source, which the observation would hide.
                let observation = if is_first_pass {
                    first::settled_observation(&listing, &scope, &follow, self.core.now())
                } else {
                    None
                };
                let found = self.inspect(&planner, sources, observation, reach, InspectionPurpose::Round).await?;
                // A file that a writer removed meanwhile is no problem of the table.
                if !found.problems.is_empty()
                    && within(&*self.list(&planner, sources, scope.clone()).await?, &scope) != within(&listing, &scope)
                {
                    return Ok(RoundPlanning::Nothing(planner.behind.max(1)));
                }
                inspection = Some(found);
            }
            is_first_pass = false;
            match self.with(&planner, move |planner| guarded_plan(planner, &narrowed, inspection, is_complete)).await? {
                RoundPlanning::NeedsAll if !is_complete => is_complete = true,
                RoundPlanning::Ready(mut plan, mut approval) => {
                    let is_followed = self.core.ledger.read(|state| state.follows(migration));
                    planner.ask_before_purge(migration, is_followed, &mut plan, &mut approval);
                    if let Some(refusal) = Box::pin(masks::missing_in_round(&self.core, &planner.policy, &plan)).await?
                    {
                        return Ok(RoundPlanning::Refused(refusal));
                    }
                    let step = WriteStep::Plan(&planner.policy);
                    if let Some(problem) = Box::pin(refusal_to_write(&self.core, &plan, step)).await? {
                        return Ok(RoundPlanning::Paused(problem));
                    }
                    return match self.confirm_rewrite(&planner, sources, &listing, &plan).await? {
                        // A stale mount that was repaired looks like a writer, and its plan would remove rows. The mount is
                        // current now, so only a writer can overtake the next plan.
                        SecondView::Overtaken if !was_overtaken => {
                            was_overtaken = true;
                            listing = self.list(&planner, sources, scope.clone()).await?;
                            is_complete |= self.needs_all(&planner, &copied, &listing).await?;
                            continue;
                        }
                        SecondView::Differs(problem) => Ok(RoundPlanning::Paused(problem)),
                        SecondView::Outdated => Ok(RoundPlanning::Nothing(planner.behind.max(1))),
                        SecondView::Confirmed | SecondView::Overtaken if planner.is_upsert() => {
                            Box::pin(self.protect_keys(&planner, &listing, plan, approval)).await
                        }
                        SecondView::Confirmed | SecondView::Overtaken => Ok(RoundPlanning::Ready(plan, approval)),
                    };
                }
                planning => return Ok(planning),
            }
        }
    }

    async fn needs_all(
        &self,
        planner: &Arc<RoundPlanner>,
        copied: &Arc<CopiedPartitions>,
        listing: &Arc<SourceListing>,
    ) -> Result<bool, WorkError> {
        let copied = copied.clone();
        let listing = listing.clone();
        self.with(planner, move |planner| planner.needs_all(&listing) || planner.has_scattered_class(&copied, &listing))
            .await
    }

    /// Loads the sections whose partitions have changed, or all if `is_complete`. Also returns their part of the listing.
    async fn focus(
        &self,
        planner: Arc<RoundPlanner>,
        copied: &Arc<CopiedPartitions>,
        listing: &Arc<SourceListing>,
        is_complete: bool,
    ) -> Result<(Arc<RoundPlanner>, Arc<SourceListing>), WorkError> {
        if planner.index.groups.is_whole() {
            return Ok((planner, listing.clone()));
        }
        let wanted = if is_complete {
            planner.index.all_sections()
        } else {
            let copied = copied.clone();
            let listed = listing.clone();
            self.with(&planner, move |planner| planner.index.sections_of(&copied.changed(&listed))).await?
        };
        let mut planner = Arc::unwrap_or_clone(planner);
        planner.index = with_sections(&self.core, planner.index, |_| wanted).await?;
        let planner = Arc::new(planner);
        let listed = listing.clone();
        let narrowed = self.with(&planner, move |planner| planner.narrowed(&listed)).await?;
        Ok((planner, Arc::new(narrowed)))
    }
}

/// Plans a round, and puts it before the guard while the source's snapshot is at hand. The plan has only the files that it reads.
fn guarded_plan(
    planner: &RoundPlanner,
    listing: &SourceListing,
    inspection: Option<Inspection>,
    is_complete: bool,
) -> RoundPlanning {
    let inspected = match &inspection {
        Some(inspection) if listing.has_labels => {
            Some(SourceListing { files: inspection.files.clone(), ..listing.clone() })
        }
        _ => None,
    };
    let snapshot = inspected.as_ref().unwrap_or(listing);
    let planning = planner.plan(listing, inspection, is_complete);
    if let RoundPlanning::Ready(plan, _) = &planning
        && let Err(problem) = guard::check_round(plan, &planner.index, snapshot, JudgedPartitions::All)
    {
        return RoundPlanning::Paused(problem);
    }
    planning
}

fn within(listing: &SourceListing, scope: &PartitionScope) -> impl PartialEq + use<> {
    let mut partitions = listing.partitions();
    partitions.retain(|partition, _| !scope.skips(partition));
    partitions
}
