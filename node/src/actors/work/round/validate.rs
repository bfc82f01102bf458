//! Validates a round: stages its snapshot, reads it back, and judges the evidence.

use std::sync::Arc;

use skein_protocol::data_plane::{Failure, ReadRequest, StageRequest, TableReading};
use skein_protocol::evidence::TableEvidence;
use skein_protocol::follow::{ReadRoundRequest, RoundOutcome, StageRoundRequest};
use skein_protocol::judge;
use skein_protocol::ledger::{Entry, Migration};
use skein_protocol::machine::outcome;
use skein_protocol::problem::Code;

use crate::actors::work::validate::ValidateError;
use crate::actors::work::witness::Heard;
use crate::actors::work::{Worker, defect};
use crate::follow::published::Published;

impl Worker {
    pub(super) async fn validate_round(
        &self,
        migration: &Migration,
        published: &Published,
    ) -> Result<Entry, ValidateError> {
        let (core, fence, plan) = (&self.core, self.context.fence, self.load_plan().await?);
        let (Some(round), Some(open), Some(hash)) = (plan.round(), migration.round(), self.context.plan) else {
            return Err(Failure::permanent(defect("its plan is not of a round")).into());
        };
        let heard = if plan.source.files.is_empty() { None } else { self.ask_witness(&plan).await? };
        if let Some(Heard::Paused(entry)) = heard {
            return Ok(*entry);
        }
        let Some(base) = published.head(core).await?.filter(|head| head.accepts_commit_on(&round.base)) else {
            return Ok(self.replanned("somebody else committed to the table"));
        };
        let (expected, now) = (self.expected(), core.now());
        let (index, mut results, of) =
            (published.index(core).await?, self.load_last_results(&plan).await?, plan.clone());
        let last_written = Some(index.rules.target.clone());
        let (anomalies, outcome, results) = core
            .compute(move || {
                let round = of.round().expect("it was just read from this plan");
                let outcome = RoundOutcome::of(index, (&of, round), fence.run, &mut results);
                (outcome.score(&of, &expected, now), outcome, results)
            })
            .await?;
        let (files, evidences): (Vec<_>, Vec<_>) =
            results.into_iter().map(|result| (result.files, result.evidence)).unzip();
        let files = Arc::new([files.concat(), outcome.restored.clone()].concat());
        // Without a snapshot, no manifest can differ from the batches.
        let rows = files.iter().map(|file| file.rows).sum();
        let (mut staged, mut reading) =
            (None, TableReading { manifest_rows: rows, summary_rows: rows, ..TableReading::default() });
        if let Some(removed) = outcome.removed.clone().map(Arc::new) {
            let mut summary = self.summary(&plan, &hash);
            summary.insert("skein.round".to_owned(), round.number.to_string());
            let (run, epoch, attempt, uuid) = (fence.run, fence.epoch, self.attempt, base.uuid);
            let added = StageRequest {
                plan: plan.clone(),
                run,
                epoch,
                attempt,
                files: files.clone(),
                uuid,
                at_millis: core.now(),
                summary,
            };
            let request = StageRoundRequest {
                added,
                base,
                removed: removed.clone(),
                properties: outcome.properties.clone(),
                last_written,
            };
            let snapshot = match core.act(|plane| plane.stage_round(request)).await {
                Err(failure) if round.restored.is_some() && failure.code() == Code::StagedFileChanged => {
                    return Ok(self.files_are_gone(&failure.problem.why));
                }
                outcome => outcome?,
            };
            let added = ReadRequest {
                plan: plan.clone(),
                table: snapshot.table.clone(),
                files,
                memory_bytes: self.memory_bytes(),
            };
            reading = core
                .act(|plane| plane.read_round(ReadRoundRequest { added, staged: snapshot.clone(), removed }))
                .await?;
            staged = Some(snapshot);
        }
        let location = staged.as_ref().map_or("", |staged| &staged.table.metadata_location);
        let mut evidence = TableEvidence { anomalies, ..judge::table(location, &evidences, reading) };
        if let Some(heard) = heard {
            evidence.witness = self.testimony(&plan, heard, &evidences)?;
        }
        let table = staged.as_ref().map(|staged| staged.table.clone());
        if let Some(problem) =
            outcome::table_problem(&plan, table.as_ref(), &evidence).or_else(|| self.anomaly(&plan, &evidence))
        {
            return if round.restored.is_some() {
                Ok(self.files_are_gone(&problem.why))
            } else {
                self.differs(&plan, problem, evidence).await
            };
        }
        let requested_by =
            migration.following.as_ref().filter(|_| open.settled.is_none()).map(|one| one.requested_by.clone());
        let record = outcome.record(round, (open.opened_at, requested_by), (evidence, staged), core.now());
        let (blob, record) = core.store(record).await?;
        match table {
            Some(table) => Ok(Entry::PublishIntent { fence, plan: hash, table, evidence: blob }),
            None => self.recorded((migration, published), (blob, &record)).await,
        }
    }
}
