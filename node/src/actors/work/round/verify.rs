//! Verifies a published table. Metadata is compared at once; rows are compared by batches, whose sums are judged here.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use skein_protocol::data_plane::{BatchRequest, BatchResult, Class, Failure};
use skein_protocol::follow::verify::{self, Findings, SAMPLE_ROWS};
use skein_protocol::follow::{
    CheckRequest, EntryChange, PartitionScope, Probe, RoundPlanner, RowDetails, SourceListing, Survey, TargetVersion,
};
use skein_protocol::ids::{BatchId, BatchNo, StageNo};
use skein_protocol::ledger::tasks::{Comparison, Depth, TaskEnd, Verified};
use skein_protocol::ledger::{Entry, Migration};
use skein_protocol::plan::{Plan, Planned};
use skein_protocol::problem::Code;

use crate::actors::work::validate::ValidateError;
use crate::actors::work::witness::Heard;
use crate::actors::work::{Worker, defect};
use crate::follow::published::{self, Published, list_request};

/// Partitions of one verification that get columns and sample rows, and the bytes that are read again for them.
const EXPLAINED_PARTITIONS: usize = 10;
const EXPLAINED_BYTES: u64 = 32 << 30;

impl Worker {
    /// Ends a verification by metadata, or plans one by rows.
    pub(super) async fn begin_verification(
        &self,
        migration: &Migration,
        published: &Published,
        depth: Depth,
    ) -> Result<Entry, ValidateError> {
        let core = &self.core;
        let Some(base) = published.head(core).await?.filter(|head| head.uuid == published.uuid) else {
            let mut findings = Findings::new(published.index(core).await?, TargetVersion::default());
            findings.add(Comparison::Differs, "the table was dropped");
            return self.verified(migration, findings, depth).await;
        };
        let mut planner = self.planner(migration, published, base).await?;
        let mut survey = published::survey(core, (&planner.index, &planner.base), depth != Depth::Full).await?;
        if survey.damaged.is_empty() {
            match published::accept(core, (&planner.index, &planner.base), &survey, self.context.fence.run).await {
                Ok(Ok(compaction)) => {
                    planner.regroup(compaction);
                    survey = Survey::default();
                }
                // A file that cannot be read becomes a finding: of its batch, or as a change by others.
                Err(failure) if failure.class != Class::Permanent => return Err(failure.into()),
                _ => {}
            }
        }
        let mut findings = Findings::new(planner.index.clone(), planner.base.version);
        findings.damaged(&survey.damaged);
        let request = list_request(&planner.index, planner.policy.spec.source.connection.clone(), PartitionScope::All);
        match (&survey.objection, crate::follow::list(core, &planner.policy.metadata.owner, request).await) {
            (Some(objection), _) => findings.add(Comparison::Differs, objection),
            (None, Err(failure)) if failure.class != Class::Permanent => return Err(failure.into()),
            (None, Err(Failure { problem, .. })) => {
                findings.add(Comparison::Unknown, format!("{}: {}", problem.what, problem.why))
            }
            (None, Ok(listing)) if depth == Depth::Full => {
                match self.plan_verification(migration, planner, (listing, survey)).await? {
                    Ok(entry) => return Ok(entry),
                    Err(why) => findings.add(Comparison::Unknown, why),
                }
            }
            (None, Ok(listing)) => {
                findings.foreign(&survey);
                findings.changed(planner.index.changed(&listing).keys());
                if planner.index.rules.follow.is_some() && planner.needs_all(&listing) {
                    findings.add(
                        Comparison::Behind,
                        "the source's definition or the policy has changed since it was copied",
                    );
                }
                if depth == Depth::Final && survey == Survey::default() {
                    self.prove(migration, (published, &planner), &listing, &mut findings).await?;
                }
            }
        }
        self.verified(migration, findings, depth).await
    }

    /// The rest of a cut-over's final proof.
    async fn prove(
        &self,
        migration: &Migration,
        (published, planner): (&Published, &RoundPlanner),
        listing: &SourceListing,
        findings: &mut Findings,
    ) -> Result<(), ValidateError> {
        findings.writers(listing, &planner.policy.spec.follow.unwrap_or_default(), self.core.now());
        let plan = Arc::new((*planner.index.rules).clone());
        findings.checked(self.run_checks(plan, &planner.base.metadata_location).await?, None);
        if self.cutover(migration).is_some_and(|cutover| cutover.settings.rename) {
            match self.change_entry(published, &planner.index, EntryChange::CheckSwap).await {
                Err(Failure { problem, .. }) if problem.code == Code::CutoverFailed => {
                    findings.add(Comparison::Unknown, format!("{}: {}", problem.what, problem.why))
                }
                outcome => drop(outcome?),
            }
        }
        Ok(())
    }

    async fn run_checks(
        &self,
        plan: Arc<Plan>,
        metadata_location: &str,
    ) -> Result<Vec<skein_protocol::evidence::RuleCheck>, Failure> {
        if plan.checks.sql.is_empty() {
            return Ok(Vec::new());
        }
        let request = CheckRequest {
            plan,
            metadata_location: metadata_location.to_owned(),
            files: None,
            memory_bytes: self.memory_bytes(),
        };
        self.core.act(|plane| plane.check_table(request)).await
    }

    /// The entry with the plan, or why there is none.
    async fn plan_verification(
        &self,
        migration: &Migration,
        planner: RoundPlanner,
        (listing, survey): (SourceListing, Survey),
    ) -> Result<Result<Entry, String>, ValidateError> {
        // Files that are still being written cannot be read, and would make the verification begin again and again.
        let is_moving = planner.policy.spec.follow.is_some()
            || migration.earlier.is_some()
            || self.cutover(migration).is_some_and(|cutover| !cutover.step.is_end());
        let (planner, listing) = (Arc::new(planner), Arc::new(listing));
        let listed = listing.clone();
        let (scope, outdated) = self
            .with(&planner, move |planner| {
                let outdated = is_moving.then(|| planner.outdated_groups(&listed));
                (
                    outdated
                        .as_ref()
                        .map_or(PartitionScope::All, |outdated| planner.unchanged_scope(&listed, outdated)),
                    outdated,
                )
            })
            .await?;
        let inspection =
            self.core.inspect_for(&planner.policy.metadata.owner, self.inspection(&planner, scope)).await?;
        if let Some(problem) =
            inspection.problems.first().filter(|_| is_moving && migration.work.failures + 1 < migration.attempts)
        {
            return Err(Failure::transient(problem.clone()).into());
        }
        match self
            .with(&planner, move |planner| planner.verification((&listing, inspection), &survey, outdated.as_ref()))
            .await?
        {
            Ok(Some((plan, approval))) => self.planned(migration, Planned::Ready(plan), Some(approval)).await.map(Ok),
            Ok(None) => {
                let (until, why) = (self.core.now() + 1_000, "the source changed while it was inspected".to_owned());
                Ok(Ok(Entry::Postponed { fence: self.context.fence, until, why }))
            }
            Err(why) => Ok(Err(why)),
        }
    }

    /// Compares the sums of the batches, and runs the checks and the witness.
    pub(super) async fn judge_verification(
        &self,
        migration: &Migration,
        published: &Published,
    ) -> Result<Entry, ValidateError> {
        let (core, plan) = (&self.core, self.load_plan().await?);
        let (round, planned) = plan
            .round()
            .zip(plan.verification())
            .ok_or_else(|| Failure::permanent(defect("its plan is not of a verification")))?;
        let (results, mut index) = (self.load_last_results(&plan).await?, published.index(core).await?);
        index.change(&round.regrouped);
        let mut findings = Findings::new(index, round.base.version);
        let batches: Vec<_> = results.iter().filter_map(|result| result.verified.as_deref()).collect();
        findings.compare(planned, &batches);
        let checks = match batches.iter().all(|batch| batch.damaged.is_empty()) {
            true => self.run_checks(plan.clone(), &round.base.metadata_location).await?,
            false => Vec::new(),
        };
        let mut testimony = None;
        match if plan.source.files.is_empty() { None } else { self.ask_witness(&plan).await? } {
            None => {}
            Some(Heard::Paused(_)) => findings.add(Comparison::Unknown, "the policy's witness does not answer"),
            Some(heard) => {
                let of_source = plan
                    .stages
                    .last()
                    .into_iter()
                    .flat_map(|stage| &stage.batches)
                    .zip(&results)
                    .filter(|(batch, _)| batch.range.is_none());
                testimony = self.testimony(
                    &plan,
                    heard,
                    &of_source.map(|(_, result)| result.evidence.clone()).collect::<Vec<_>>(),
                )?;
                if self.is_witness_outdated(&plan, testimony.as_ref()).await? {
                    return Ok(self.replanned("the source changed before the legacy engine answered"));
                }
            }
        }
        findings.checked(checks, testimony);
        match self.explain(&plan, &results, &mut findings).await {
            // The difference stands without its samples.
            Err(ValidateError::Failed(failure)) if failure.class == Class::Permanent => {
                findings.add(Comparison::Behind, format!("sample rows could not be read: {}", failure.problem.why));
            }
            outcome => outcome?,
        }
        self.verified(migration, findings, Depth::Full).await
    }

    /// Reads the first partitions that differ twice more: for the sums of their columns and the hashes of rows that only one side
    /// has, then for the values of those rows.
    async fn explain(
        &self,
        plan: &Plan,
        results: &[BatchResult],
        findings: &mut Findings,
    ) -> Result<(), ValidateError> {
        let (mut probe, mut batches) = (Probe::default(), BTreeSet::new());
        let last = plan.stages.last().map_or(&[][..], |stage| &stage.batches);
        for partition in findings.to_explain().into_iter().take(EXPLAINED_PARTITIONS) {
            let has_rows = |result: &BatchResult| {
                result.verified.iter().flat_map(|batch| &batch.sums).any(|sum| sum.target == partition)
            };
            let own = (0_u32..).zip(results).filter(|(_, result)| has_rows(result)).map(|(number, _)| number);
            let all: BTreeSet<u32> = own.chain(batches.iter().copied()).collect();
            if all.iter().map(|number| last[*number as usize].bytes).sum::<u64>() <= EXPLAINED_BYTES {
                batches = all;
                probe.partitions.insert(partition);
            }
        }
        for [source, target] in self.probe(plan, &batches, &probe).await?.values() {
            let sides = [source.sketch.only_here(&target.sketch), target.sketch.only_here(&source.sketch)];
            probe.rows.extend(sides.into_iter().flat_map(|hashes| hashes.into_iter().take(SAMPLE_ROWS)));
        }
        self.probe(plan, &batches, &probe)
            .await?
            .iter()
            .for_each(|(partition, sides)| findings.explain(partition, sides));
        Ok(())
    }

    /// The details of the source and of the target, by partition.
    async fn probe(
        &self,
        plan: &Plan,
        batches: &BTreeSet<u32>,
        probe: &Probe,
    ) -> Result<BTreeMap<String, [RowDetails; 2]>, ValidateError> {
        let mut sides: BTreeMap<String, [RowDetails; 2]> = BTreeMap::new();
        if batches.is_empty() {
            return Ok(sides);
        }
        let mut plan = plan.clone();
        let planned =
            plan.follow.iter_mut().flat_map(|follow| &mut follow.round).flat_map(|round| &mut round.verification);
        planned.for_each(|planned| planned.probe = Some(probe.clone()));
        let (stage, plan) = (StageNo(u32::try_from(plan.stages.len() - 1).unwrap_or(0)), Arc::new(plan));
        let (fence, prior) = (self.context.fence, self.load_prior(stage).await?);
        for batch in batches.iter().map(|number| BatchId { stage, batch: BatchNo(*number) }) {
            let side = usize::from(plan.batch(batch).is_some_and(|batch| batch.range.is_some()));
            let (plan, prior, memory_bytes) = (plan.clone(), prior.clone(), self.memory_bytes());
            let request = BatchRequest {
                plan,
                run: fence.run,
                epoch: fence.epoch,
                batch,
                attempt: self.attempt,
                prior,
                memory_bytes,
            };
            for (partition, details) in
                self.core.act(|plane| plane.run_batch(request)).await?.verified.unwrap_or_default().details
            {
                sides.entry(partition).or_default()[side].merge(details);
            }
        }
        Ok(sides)
    }

    async fn verified(&self, migration: &Migration, findings: Findings, depth: Depth) -> Result<Entry, ValidateError> {
        let at_millis = migration.round().map_or(0, |round| round.opened_at);
        let (document, stored) = self.core.store(findings.finish(depth, at_millis)).await?;
        let (report, rounds) = (stored.report, migration.following.as_ref().map_or(0, |following| following.rounds));
        let problem = verify::problem(&report, &migration.target);
        let (result, summary, behind, version) =
            (report.result, report.summary, report.behind, stored.suspects.version);
        Ok(self.task_ended(TaskEnd::Verified(
            Verified { depth, result, summary, at_millis, behind, version, rounds, document },
            problem,
        )))
    }
}
