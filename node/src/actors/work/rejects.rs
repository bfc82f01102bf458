//! The table of rejects: staged with the target, published just before it, and removed when the target is rolled back.

use std::sync::Arc;

use skein_protocol::data_plane::{ReadRequest, RegisterRequest, ReplaceRequest, StageRequest};
use skein_protocol::evidence::{RejectsEvidence, TableEvidence};
use skein_protocol::hash::Hash256;
use skein_protocol::ledger::entry::Entry;
use skein_protocol::machine::publishing::unreadable;
use skein_protocol::plan::Plan;
use skein_protocol::plan::rejects::PlannedRejects;
use skein_protocol::problem::{Code, Problem};

use super::validate::ValidateError;
use super::{LOOKS, Worker};

impl Worker {
    /// Stages the table of rejects, if the plan has one, and reads it back.
    pub(super) async fn stage_rejects(
        &self,
        (plan, hash): (&Plan, Hash256),
        evidence: &mut TableEvidence,
    ) -> Result<(), ValidateError> {
        let Some(own) = plan.of_rejects().map(Arc::new) else { return Ok(()) };
        let (fence, results) = (self.context.fence, self.load_last_results(plan).await?);
        let files: Arc<Vec<_>> = Arc::new(results.into_iter().flat_map(|result| result.rejects).collect());
        let request = StageRequest {
            plan: own.clone(),
            run: fence.run,
            epoch: fence.epoch,
            attempt: self.attempt,
            files: files.clone(),
            uuid: PlannedRejects::uuid(fence.migration),
            at_millis: self.context.staged_at,
            summary: self.summary(plan, &hash),
        };
        let table = self.core.act(|plane| plane.stage(request)).await?;
        let (name, metadata_location) = (own.target.name.clone(), table.metadata_location.clone());
        let request = ReadRequest { plan: own, table, files, memory_bytes: self.memory_bytes() };
        let reading = self.core.act(|plane| plane.read_staged(request)).await?;
        evidence.file_differences.extend(reading.file_differences);
        evidence.rejects = Some(RejectsEvidence { table: name, metadata_location, rows: reading.manifest_rows });
        Ok(())
    }

    async fn intended_rejects(&self) -> Result<Option<RejectsEvidence>, ValidateError> {
        let Some(intent) = self.context.intent.as_ref().filter(|_| self.context.may_have_rejects) else {
            return Ok(None);
        };
        Ok(self.core.document::<TableEvidence>("the table's evidence", intent.evidence).await?.rejects)
    }

    /// Gives the intended table of rejects its name. Returns the entry that pauses the migration if another table has it,
    /// or one of an earlier run that others have committed to.
    pub(super) async fn publish_rejects(&self) -> Result<Option<Entry>, ValidateError> {
        let Some(RejectsEvidence { table: name, metadata_location, .. }) = self.intended_rejects().await? else {
            return Ok(None);
        };
        let (core, connection, fence) = (&self.core, &self.context.target_connection, self.context.fence);
        let mut last = None;
        for _ in 0..LOOKS {
            let (connection, name, metadata_location) = (connection.clone(), name.clone(), metadata_location.clone());
            last = match core.act(|plane| plane.load(connection.clone(), name.clone())).await? {
                Some(found) if found.metadata_location == metadata_location => return Ok(None),
                Some(found) if found.uuid == PlannedRejects::uuid(fence.migration) => {
                    let head = core.act(|plane| plane.target_head(connection.clone(), name.clone())).await?;
                    if head.is_some_and(|head| head.ownership.has_commits) {
                        let why =
                            format!("somebody else has committed to it; it points at {}", found.metadata_location);
                        let next = "that table stays as it is; rename or drop it, then resume";
                        let problem = Problem::new(Code::TargetModified, format!("table of rejects {name}"), why, next);
                        return Ok(Some(Entry::Differs { fence, batch: None, problem, evidence: None }));
                    }
                    let request = ReplaceRequest {
                        connection,
                        name,
                        expected: found.metadata_location,
                        replacement: Some(metadata_location),
                    };
                    core.act(|plane| plane.replace(request)).await.err()
                }
                Some(found) if found.is_unreadable() => {
                    return Ok(Some(Entry::Differs {
                        fence,
                        batch: None,
                        problem: unreadable(&name, &found),
                        evidence: None,
                    }));
                }
                Some(found) if !found.tombstone => {
                    let why = format!("another table has its name, with metadata {}", found.metadata_location);
                    let next = "cancel the migration, and choose another name in spec.rejects.table";
                    let problem = Problem::new(Code::TargetTaken, format!("table of rejects {name}"), why, next);
                    return Ok(Some(Entry::Differs { fence, batch: None, problem, evidence: None }));
                }
                tombstone => {
                    let replacing = tombstone.map(|tombstone| tombstone.metadata_location);
                    let request = RegisterRequest { connection, name, metadata_location, replacing };
                    core.act(|plane| plane.register(request)).await.err()
                }
            };
        }
        Err(self.restless(last).into())
    }

    /// Frees the name of the table of rejects, unless somebody has changed that table. Its files stay.
    pub(super) async fn remove_rejects(&self) -> Result<(), ValidateError> {
        let Some(RejectsEvidence { table: name, metadata_location: expected, .. }) = self.intended_rejects().await?
        else {
            return Ok(());
        };
        let request =
            ReplaceRequest { connection: self.context.target_connection.clone(), name, expected, replacement: None };
        self.core.act(|plane| plane.replace(request)).await?;
        Ok(())
    }
}
