//! Begins and ends the verification of a published table.
//!
//! A quick verification and a cut-over's final proof (`final_proof`) are done at once. They compare the source by its metadata
//! (`source`). A full verification gets a plan, whose batches read the rows of both sides (`rows`).

mod archived;
mod compare;
mod final_proof;
mod rows;
mod samples;
mod source;

use std::sync::Arc;

use skein_decisions::cutover::blocker::is_missing_table;
use skein_decisions::index::TableIndex;
use skein_decisions::index::small_files::Occasion;
use skein_decisions::losses;
use skein_decisions::round::RoundPlanner;
use skein_decisions::verify::{self, Findings};
use skein_ledger::tasks::{Comparison, Depth, TaskEnd, Verified};
use skein_ledger::{Entry, Migration};
use skein_model::data_plane::{Failure, FileReadings, Survey};
use skein_model::problem::{Code, Problem};
use skein_model::round::{Output, PartitionScope, TargetVersion};
use skein_node_runtime::core::DocumentError;
use skein_node_runtime::published::listing::list_to_inspect;
use skein_node_runtime::published::losses::FirstCopy;
use skein_node_runtime::published::others::{Judgement, RejectsTable};
use skein_node_runtime::published::{Published, read_files};

use self::source::unreadable_source;
use super::Worker;
use super::error::WorkError;
use super::round::others::RoundStart;

impl Worker {
    /// Ends a verification by metadata, or plans one by rows.
    pub(in crate::work) async fn begin_verification(
        &self,
        migration: &Migration,
        published: &Published,
        depth: Depth,
    ) -> Result<Entry, WorkError> {
        let core = &self.core;
        let RoundStart::Ready(mut planner) = self.planner(migration, published).await? else {
            let mut findings = Findings::new(published.index(core).await?, TargetVersion::default());
            findings.add(Comparison::Differs, "the table was dropped");
            return self.verified(migration, findings, depth).await;
        };
        let others = self.accept_others(published, &mut planner, Some(depth)).await?;
        let planner = Arc::new(*planner);
        if self.occasion(migration) == Some(Occasion::Cutover)
            && depth == Depth::Full
            && published.forgotten_handover(core, &planner.base).is_none()
            && let Some(entry) = self.plan_compaction(migration, &planner, &others).await?
        {
            // A commit that the catalog refuses would leave the compaction with an open intent.
            return Ok(self.prepare_hand_over(migration, published, &planner.index).await?.unwrap_or(entry));
        }
        let (index, Judgement { survey, accepted }) = (&planner.index, &others.target);
        let mut findings = Findings::new(index.clone(), planner.base.version);
        if let Some(problem) = others.misreported(&planner) {
            findings.add(Comparison::Differs, problem.brief());
            return self.end_verification(migration, findings, depth, Some(problem)).await;
        }
        if let Some(objection) = &survey.objection {
            // In an open table, a delete file may be about the rows of others alone.
            findings.add(if accepted.is_open { Comparison::Unknown } else { Comparison::Differs }, objection);
            // No round can run on this table, so it must be paused whatever the verdict is.
            let obstacle = others.problem(&planner);
            return self.end_verification(migration, findings, depth, obstacle).await;
        }
        if let Some(refusal) = self.prepare_hand_over(migration, published, index).await? {
            return Ok(refusal);
        }
        if depth == Depth::Full && planner.is_upsert() && migration.earlier.is_some() {
            // A batch of the earlier run may have failed on a damaged file of the table.
            let mut of_files = Findings::new(index.clone(), planner.base.version);
            self.read_table(&planner, survey, FileReadings::new(), &mut of_files).await?;
            if of_files.has_difference() {
                return self.verified(migration, of_files, depth).await;
            }
        }
        let mut staging = None;
        // The source is listed after the files are read, so that a write during a long reading is seen.
        if depth == Depth::Final {
            let mut earlier = FileReadings::new();
            if let Some(last) = self.verification_of_cutover(migration).await? {
                earlier = last.readings;
                staging = last.staging;
                findings.archived = last.report.archived;
            }
            self.compare_rejects(index, &others.rejects, Some(earlier.clone()), &mut findings).await?;
            self.read_table(&planner, survey, earlier, &mut findings).await?;
        }
        let sources = published.sources(index).under(&planner.policy);
        // The final proof has its own listing confirmed.
        if depth != Depth::Final
            && let Some(problem) = self.unshared_table(&planner, &sources).await?
        {
            findings.add(Comparison::Unknown, problem.brief());
            return self.verified(migration, findings, depth).await;
        }
        match list_to_inspect(core, &planner.policy.metadata.owner, &sources, PartitionScope::All).await {
            // The cut-over goes back to its last round, which decides about a source that is gone.
            Err(failure) if depth == Depth::Final && is_missing_table(&failure.problem) => {
                findings.add(Comparison::Behind, failure.problem.brief());
            }
            Err(failure) => findings.add(Comparison::Unknown, unreadable_source(self, migration, failure).await?),
            Ok(listing) if depth == Depth::Full => {
                match self.plan_verification(migration, &planner, &sources, listing, &others.target).await? {
                    rows::RowReading::Begins(entry) => return Ok(*entry),
                    rows::RowReading::Impossible(why) => findings.add(Comparison::Unknown, why),
                }
            }
            Ok(listing) => {
                self.compare_listing(migration, &planner, &listing, &mut findings).await;
                self.compare_columns(migration, &planner, &listing, &mut findings).await?;
                self.compare_tables(migration, &sources, &mut findings).await?;
                if planner.is_upsert() && accepted.has_other_rows {
                    findings.add(Comparison::Behind, "others have added or removed rows since the last upsert");
                }
                if depth == Depth::Final && survey.is_as_known() && !findings.has_difference() {
                    self.prove(migration, published, &planner, &listing, staging.as_ref(), &mut findings).await?;
                }
            }
        }
        match depth {
            Depth::Quick => self.compare_rejects(index, &others.rejects, None, &mut findings).await?,
            // Without a source there is no plan, and the table is still compared with its index.
            Depth::Full => {
                self.compare_rejects(index, &others.rejects, Some(FileReadings::new()), &mut findings).await?;
                self.read_table(&planner, survey, FileReadings::new(), &mut findings).await?;
            }
            Depth::Final => {}
        }
        findings.damaged(&survey.damaged);
        if let Some(why) = accepted.refusal.as_ref().filter(|_| accepted.is_open) {
            findings.add(Comparison::Differs, why);
        }
        findings.foreign(survey);
        self.verified(migration, findings, depth).await
    }

    /// Compares every live file with the index.
    async fn read_table(
        &self,
        planner: &RoundPlanner,
        survey: &Survey,
        earlier: FileReadings,
        findings: &mut Findings,
    ) -> Result<(), Failure> {
        let files = findings.files_to_read(Output::Target, survey);
        let readings = read_files(&self.core, &planner.index.rules.target, &planner.base, files, earlier).await?;
        findings.compare_with_index(survey, readings);
        Ok(())
    }

    /// Compares the table of rejects with the index. With `earlier` readings, it reads the files that these do not prove.
    pub(in crate::work) async fn compare_rejects(
        &self,
        index: &TableIndex,
        rejects: &RejectsTable,
        earlier: Option<FileReadings>,
        findings: &mut Findings,
    ) -> Result<(), Failure> {
        if let Some(why) = rejects.refusal() {
            findings.add(Comparison::Differs, format!("the table of rejects: {why}"));
        }
        match (rejects, index.rules.table(Output::Rejects)) {
            (RejectsTable::Ahead(_), _) => {
                findings.add(Comparison::Behind, "the table of rejects has a round that was given up")
            }
            (RejectsTable::Judged(head, judged), Some(table)) => {
                let survey = &judged.survey;
                let mut readings = None;
                if let Some(earlier) = earlier.filter(|_| survey.objection.is_none()) {
                    readings = Some(
                        read_files(&self.core, table, head, findings.files_to_read(Output::Rejects, survey), earlier)
                            .await?,
                    );
                }
                findings.compare_rejects(head.version, survey, readings);
            }
            _ => {}
        }
        Ok(())
    }

    /// Stores the findings, and returns the entry that ends the verification.
    pub(in crate::work) async fn verified(
        &self,
        migration: &Migration,
        findings: Findings,
        depth: Depth,
    ) -> Result<Entry, WorkError> {
        self.end_verification(migration, findings, depth, None).await
    }

    /// Both sides of a verification are read alike, so only the table's records show what reading has lost.
    async fn lost_in_reading(&self, migration: &Migration) -> Result<Option<String>, WorkError> {
        let first = match FirstCopy::of(&self.core, migration).await {
            Ok(Some(first)) => first,
            Ok(None) => return Ok(None),
            // A verification is the way to go on after the loss of older evidence.
            Err(DocumentError::Bad(problem)) => {
                return Ok(Some(format!("The losses in reading are not known ({})", problem.code)));
            }
            Err(error) => return Err(error.into()),
        };
        let mut index = Self::published(migration)?.index_root(&self.core).await?;
        first.complete(&mut index);
        Ok(losses::caveat(losses::of_table(index.omissions.entries(), &index.rules.checks, &index.accepted_losses)))
    }

    /// The table is paused if it differs, and otherwise by the `obstacle`.
    async fn end_verification(
        &self,
        migration: &Migration,
        findings: Findings,
        mut depth: Depth,
        obstacle: Option<Problem>,
    ) -> Result<Entry, WorkError> {
        let at_millis = migration.round().map_or(0, |round| round.opened_at);
        let rounds = migration.round_count();
        let mut verification = findings.finish(depth, at_millis);
        if let Some(caveat) = Box::pin(self.lost_in_reading(migration)).await? {
            verification.report.summary = format!("{}. {caveat}", verification.report.summary.trim_end_matches('.'));
        }
        if let Some(last) = migration.verified().filter(|last| verification.leaves_standing(last, rounds)) {
            verification = self.core.verification(last.document).await?.repeated(at_millis);
            depth = last.depth;
        }
        if !self.is_cutting_over(migration) {
            verification.readings.clear();
        }
        let (document, stored) = self.core.store_verification(verification).await?;
        let report = stored.report;
        let problem = match obstacle {
            // Such a difference has its own advice, because a repair cannot mend it.
            Some(obstacle) if obstacle.code == Code::Difference => Some(obstacle),
            obstacle => verify::problem(&report, &migration.target).or(obstacle),
        };
        let (result, summary, behind, version) =
            (report.result, report.summary, report.behind, stored.suspects.version);
        Ok(self.task_ended(TaskEnd::Verified(
            Verified { depth, result, summary, at_millis, behind, version, rounds, document },
            problem,
        )))
    }
}
