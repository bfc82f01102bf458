//! Validation: write the table that nobody sees yet, read it through its metadata file, judge, list the source again.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::follow::FollowError;
use skein_protocol::anomaly::{self, Pattern, Scoring};
use skein_protocol::data_plane::StagedTable;
use skein_protocol::data_plane::{BatchResult, Failure, ReadRequest, RegisterRequest, StageRequest, StagedFile};
use skein_protocol::defects::{self, Defect};
use skein_protocol::evidence::BatchEvidence;
use skein_protocol::evidence::SourceEvidence;
use skein_protocol::evidence::TableEvidence;
use skein_protocol::follow::ListRequest;
use skein_protocol::hash::Hash256;
use skein_protocol::ids::TableUuid;
use skein_protocol::judge;
use skein_protocol::ledger::Entry;
use skein_protocol::ledger::entry::Work;
use skein_protocol::machine::outcome;
use skein_protocol::plan::Plan;
use skein_protocol::plan::merge::{partition_positions, united_file};
use skein_protocol::problem::Problem;
use skein_protocol::witness::{self, Scope, Testimony};

use super::witness::Heard;
use super::{Worker, defect};
use crate::actors::job::{End, JobError};
use crate::core::DocumentError;

impl Worker {
    pub(super) async fn validate(&self) -> Result<End, JobError> {
        self.finish(Work::Validate, self.judge_staged().await).await
    }

    /// Records the outcome of work that is not a batch.
    pub(super) async fn finish(&self, work: Work, outcome: Result<Entry, ValidateError>) -> Result<End, JobError> {
        match outcome {
            Ok(entry) => self.close(entry).await,
            Err(ValidateError::Failed(failure)) => self.failed(work, &failure).await,
            Err(ValidateError::Document(error)) => self.undocumented(work, error).await,
            Err(ValidateError::Outdated(problem)) => self.replan(None, problem).await,
            Err(ValidateError::Later(problem)) => Ok(End::Later(problem)),
        }
    }

    /// Whether the legacy engine disagrees because the source has changed. It sees a followed source as it is now, so its word
    /// counts only if the partitions that it was asked about are still those of the plan.
    pub(super) async fn is_witness_outdated(
        &self,
        plan: &Plan,
        testimony: Option<&Testimony>,
    ) -> Result<bool, Failure> {
        let disagrees = testimony.and_then(witness::first_difference).is_some();
        let Some(scope) = Scope::of(plan).filter(|_| disagrees && self.context.tolerates_change) else {
            return Ok(false);
        };
        let (connection, dataset) = (plan.source.connection.clone(), plan.source.dataset.clone());
        let request = ListRequest::all(connection, dataset, plan.source.reading.clone());
        let listing = self.core.act(|plane| plane.list_partitions(request)).await?;
        let [now, planned] =
            [listing.partitions(), plan.partitions()].map(|all| all.into_iter().filter(|(one, _)| scope.includes(one)));
        Ok(!now.eq(planned))
    }

    /// The entry for evidence that is not good.
    pub(super) async fn differs(
        &self,
        plan: &Plan,
        problem: Problem,
        evidence: TableEvidence,
    ) -> Result<Entry, ValidateError> {
        if self.is_witness_outdated(plan, evidence.witness.as_ref()).await? {
            return Ok(self.replanned("the source changed before the legacy engine answered"));
        }
        let evidence = Some(self.core.store(evidence).await?.0);
        Ok(Entry::Differs { fence: self.context.fence, batch: None, problem, evidence })
    }

    async fn judge_staged(&self) -> Result<Entry, ValidateError> {
        let (plan, fence) = (self.load_plan().await?, self.context.fence);
        if let Some(problem) = plan.outdated() {
            return Err(ValidateError::Outdated(problem));
        }
        let hash = self.context.plan.ok_or_else(|| DocumentError::Bad(defect("it has no plan")))?;
        // Before anything is written or gathered: it may take long.
        let heard = self.ask_witness(&plan).await?;
        if let Some(Heard::Paused(entry)) = heard {
            return Ok(*entry);
        }
        let mut results = self.load_last_results(&plan).await?;
        let anomalies = self.score(&plan, &mut results).await?;
        let (files, evidences) = files_and_evidence(results);
        let request = StageRequest {
            plan: plan.clone(),
            run: fence.run,
            epoch: fence.epoch,
            attempt: self.attempt,
            files: files.clone(),
            uuid: TableUuid::derive(fence.migration, fence.run, &hash),
            at_millis: self.context.staged_at,
            summary: self.summary(&plan, &hash),
        };
        let table = self.core.act(|plane| plane.stage(request)).await?;
        if defects::is(Defect::PublishBeforeIntent) {
            let (connection, name) = (self.context.target_connection.clone(), self.context.target.clone());
            let metadata_location = table.metadata_location.clone();
            let request = RegisterRequest { connection, name, metadata_location, replacing: None };
            self.core.act(|plane| plane.register(request)).await?;
        }
        let request =
            ReadRequest { plan: plan.clone(), table: table.clone(), files, memory_bytes: self.memory_bytes() };
        let reading = self.core.act(|plane| plane.read_staged(request)).await?;
        let evidence = TableEvidence { anomalies, ..judge::table(&table.metadata_location, &evidences, reading) };
        self.intend((&plan, hash), table, evidence, heard.map(|heard| (heard, evidences.as_slice()))).await
    }

    /// Completes and judges the evidence of what is staged, and lists the source again.
    pub(super) async fn intend(
        &self,
        (plan, hash): (&Arc<Plan>, Hash256),
        table: StagedTable,
        mut evidence: TableEvidence,
        heard: Option<(Heard, &[BatchEvidence])>,
    ) -> Result<Entry, ValidateError> {
        let fence = self.context.fence;
        if let Some((heard, evidences)) = heard {
            evidence.witness = self.testimony(plan, heard, evidences)?;
        }
        plan.merged.iter().for_each(|table| _ = SourceEvidence::of(&mut evidence.sources, &table.dataset));
        self.stage_rejects((plan, hash), &mut evidence).await?;
        if let Some(problem) =
            outcome::table_problem(plan, Some(&table), &evidence).or_else(|| self.anomaly(plan, &evidence))
        {
            return self.differs(plan, problem, evidence).await;
        }
        let (document, _) = self.core.store(evidence).await?;
        if plan.follow.is_some() {
            // Later changes of the source belong to the first round.
            return Ok(Entry::PublishIntent { fence, plan: hash, table, evidence: document });
        }
        // The last look before the intent: from here on nothing but the name changes.
        let mut listed = Vec::new();
        for table in &plan.merged {
            let files = self.core.act(|plane| plane.list_source(Arc::new(plan.with_source(table.clone())))).await?;
            let positions = partition_positions(&plan.source.columns, &table.columns);
            listed.extend(files.iter().map(|file| united_file(&table.dataset, &positions, file)));
        }
        if plan.merged.is_empty() {
            listed = self.core.act(|plane| plane.list_source(plan.clone())).await?;
        }
        Ok(outcome::validated(fence, (plan, hash), table, document, &listed))
    }

    /// The patterns that people have marked as expected of this table.
    pub(super) fn expected(&self) -> Vec<Pattern> {
        self.core
            .ledger
            .read(|state| Some(state.expected_patterns(state.migration(self.context.id)?)))
            .unwrap_or_default()
    }

    /// Scores the partitions of a first copy against each other, if its plan wants that.
    pub(super) async fn score(
        &self,
        plan: &Arc<Plan>,
        results: &mut [BatchResult],
    ) -> Result<Option<Scoring>, DocumentError> {
        if plan.anomalies.is_none() {
            return Ok(None);
        }
        let (plan, profiles, expected, now) =
            (plan.clone(), anomaly::take_profiles(results), self.expected(), self.core.now());
        self.core.compute(move || Some(anomaly::score(&plan, (&profiles, &[]), &expected, now))).await
    }

    /// Why anomalies hold what is staged, if they do.
    pub(super) fn anomaly(&self, plan: &Plan, evidence: &TableEvidence) -> Option<Problem> {
        anomaly::problem(plan, evidence.anomalies.as_ref()?, &self.expected())
    }

    /// What the snapshot says about where it came from.
    pub(super) fn summary(&self, plan: &Plan, hash: &Hash256) -> BTreeMap<String, String> {
        let fence = self.context.fence;
        BTreeMap::from([
            ("skein.migration".to_owned(), fence.migration.to_string()),
            ("skein.run".to_owned(), fence.run.to_string()),
            ("skein.epoch".to_owned(), fence.epoch.to_string()),
            ("skein.plan-hash".to_owned(), hash.to_string()),
            ("skein.policy".to_owned(), plan.policy.to_string()),
        ])
    }
}

/// The data files that batches wrote, in their order, and the evidence of each batch.
pub(super) fn files_and_evidence(results: Vec<BatchResult>) -> (Arc<Vec<StagedFile>>, Vec<BatchEvidence>) {
    let (mut files, mut evidences) = (Vec::new(), Vec::with_capacity(results.len()));
    for result in results {
        files.extend(result.files);
        evidences.push(result.evidence);
    }
    (Arc::new(files), evidences)
}

pub(super) enum ValidateError {
    Outdated(Problem),
    Failed(Failure),
    Document(DocumentError),
    /// Too much is going on already.
    Later(Problem),
}

impl From<FollowError> for ValidateError {
    fn from(error: FollowError) -> Self {
        match error {
            FollowError::Failed(failure) => Self::Failed(failure),
            FollowError::Document(error) => Self::Document(error),
        }
    }
}

impl From<Failure> for ValidateError {
    fn from(failure: Failure) -> Self {
        Self::Failed(failure)
    }
}

impl From<DocumentError> for ValidateError {
    fn from(error: DocumentError) -> Self {
        Self::Document(error)
    }
}
