//! What is left after the end of a run: staged files that nothing refers to, a tombstone whose time is over.
//!
//! Failures here end nothing, and only outages are recorded: the work is done later.

use skein_ledger::{Entry, Migration};
use skein_model::data_plane::{BatchResult, CollectRequest, Collected, Failure, ReplaceRequest, Replaced, StagedKind};
use skein_model::defects::{self, Defect};
use skein_model::ids::{Run, StageNo};
use skein_model::problem::{Code, Problem};
use skein_node_runtime::core::DocumentError;
use skein_node_runtime::published::documents;

use super::super::job::{End, JobError, sort};
use super::{WorkError, Worker, bad_document};
use crate::context::results_of;

/// Results of batches that a collection holds in memory.
const RESULTS_AT_ONCE: usize = 64;

impl Worker {
    pub(super) async fn release_tombstone(&self) -> Result<End, JobError> {
        let fence = self.context.fence;
        if let Some(tombstone) = &self.context.tombstone {
            if let Err(problem) = self.require_no_drop_of_tombstone() {
                return Ok(End::Later(problem));
            }
            let request = ReplaceRequest {
                connection: self.context.target_connection.clone(),
                name: self.context.target.clone(),
                expected: tombstone.location.clone(),
                replacement: None,
            };
            let result = self.send_drop(self.core.act(|plane| plane.replace(request))).await;
            match self.outlast_drop(result).await {
                // Some catalogs refuse a change for their own reasons: then it stands there as before.
                Ok(Replaced::Differs { found: Some(found) }) if found == tombstone.location => {
                    return Ok(End::Later(self.still_there(&found)));
                }
                // If something else stands there by now, the tombstone is gone already.
                Ok(_) => {}
                Err(failure) => return self.cleanup_failed(failure).await,
            }
        }
        self.close(Entry::TombstoneReleased { fence }).await
    }

    fn still_there(&self, location: &str) -> Problem {
        Problem::new(
            Code::CatalogUnavailable,
            format!("target {}", self.context.target),
            format!("the catalog did not take the tombstone {location} away, although nobody has changed the name"),
            "nothing: it is retried; look at the catalog if it persists",
        )
    }

    pub(super) async fn collect(&self) -> Result<End, JobError> {
        let fence = self.context.fence;
        let Ok(migration) = self.migration() else { return Ok(End::Superseded) };
        if migration.compares {
            return self.collect_scratch().await;
        }
        if migration.awaits_purge() && !migration.has_uncollected_files() {
            return Box::pin(self.purge_abandoned(&migration)).await;
        }
        let keep = match self.files_to_keep(&migration).await {
            Ok(keep) => keep,
            Err(error) => return self.skip_collection(error).await,
        };
        let scratch = match self.recorded_scratch(&migration).await {
            Ok(scratch) => scratch,
            Err(error) => return self.skip_collection(error).await,
        };
        // After a round, this is the first copy's plan, whose files are not needed.
        let Some(plan) = migration.plan_to_collect() else {
            return self.skip_collection(bad_document("it has no plan")).await;
        };
        let plan = match self.core.executable_root(plan).await {
            Ok(plan) => plan,
            Err(error) => return self.skip_collection(error).await,
        };
        let is_sole_writer = match self.is_sole_writer(&migration).await {
            Ok(is_sole_writer) => is_sole_writer,
            Err(failure) => return self.cleanup_failed(failure).await,
        };
        let mut all = Collected::default();
        let runs = migration.first_run_to_collect().0..=fence.run.0;
        let tables = [Some(&plan.target), plan.rejects.as_ref().map(|rejects| &rejects.target)];
        let folders: Vec<_> =
            runs.flat_map(|run| tables.into_iter().flatten().map(move |table| (run, table))).collect();
        let may_rename = self.core.config.rules_of(&plan.source.connection).allows_rename();
        for (run, table) in folders {
            let request = CollectRequest {
                connection: self.context.target_connection.clone(),
                name: table.name.clone(),
                renamed: may_rename.then(|| migration.dataset.clone()),
                table_location: table.location.clone(),
                migration: fence.migration,
                is_sole_writer,
                run: Run(run),
                up_to: fence.epoch,
                keep: keep.clone(),
                scratch: scratch.clone(),
            };
            match self.core.act(|plane| plane.collect(request)).await {
                Ok(collected) => self.count_collected(&mut all, collected, &table.location, Run(run)),
                Err(failure) => return self.cleanup_failed(failure).await,
            }
        }
        if plan.strategy.spark.is_some()
            && let Err(failure) = self.core.drop_staging(fence).await
        {
            return self.cleanup_failed(failure).await;
        }
        // A catalog may delete the folder of a table that is dropped, and the finished batches with it.
        let released = if migration.can_continue() { Ok(()) } else { self.release_tables(&plan).await };
        self.finish_cleanup(released.map(|()| Entry::Collected { fence, files: all.files, bytes: all.bytes })).await
    }

    pub(super) async fn finish_cleanup(&self, outcome: Result<Entry, WorkError>) -> Result<End, JobError> {
        match outcome {
            Ok(entry) => self.close(entry).await,
            Err(WorkError::Failed(failure)) => self.cleanup_failed(failure).await,
            Err(WorkError::Later(problem) | WorkError::Outdated(problem)) => Ok(End::Later(problem)),
            Err(WorkError::Document(error)) => Ok(End::Later(sort(error)?)),
            Err(WorkError::Deferred(_)) => {
                Ok(End::Later(skein_node_runtime::published::follow_error::unexpected_deferral()))
            }
            Err(WorkError::Halted(_)) => Ok(End::Later(super::defect("a cleanup was halted like a run").problem)),
            Err(WorkError::Superseded) => Ok(End::Superseded),
        }
    }

    /// Other ledgers can share the id of a migration from before format 10. But of all such migrations, only the one whose table is
    /// in the catalog can run rounds.
    async fn is_sole_writer(&self, migration: &Migration) -> Result<bool, Failure> {
        if migration.has_unique_id() {
            return Ok(true);
        }
        let Some(first) = migration.first_publication() else { return Ok(false) };
        Ok(self.load_target().await?.is_some_and(|table| table.uuid == first.intent.table.uuid))
    }

    /// Adds the result for one run in a table's `folder` to `all`, and warns of the files that stay.
    pub(super) fn count_collected(&self, all: &mut Collected, one: Collected, folder: &str, run: Run) {
        all.files += one.files;
        all.bytes += one.bytes;
        if one.left > 0 {
            let folder = format!("{folder}/data/{}/{run}", self.context.id);
            tracing::warn!(
                dataset = %self.context.dataset, files = one.left, folder,
                "files are left in place, because Skein cannot prove that it wrote them and never published them"
            );
        }
    }

    /// Only the run's documents tell which of its files are live, so without them every file stays. Waiting for a missing document
    /// would block the table's next round, and the release of its tombstone.
    pub(super) async fn skip_collection(&self, error: DocumentError) -> Result<End, JobError> {
        let problem = sort(error)?;
        if problem.code != Code::DocumentMissing {
            return Ok(End::Later(problem));
        }
        self.leave_files(&problem).await
    }

    /// Ends the collection without removing the run's unreferenced files.
    pub(super) async fn leave_files(&self, problem: &Problem) -> Result<End, JobError> {
        tracing::warn!(dataset = %self.context.dataset, %problem, "unreferenced files of the run are not removed");
        self.close(Entry::Collected { fence: self.context.fence, files: 0, bytes: 0 }).await
    }

    /// The scratch files of a run's earlier stages. Naming them saves a round from reading the manifests of the whole table.
    /// Without a unique id, they are also the only files that the run can prove to be its own.
    async fn recorded_scratch(&self, migration: &Migration) -> Result<Vec<String>, DocumentError> {
        let mut scratch = Vec::new();
        if migration.first_publication().is_none() && migration.has_unique_id() {
            return Ok(scratch);
        }
        for stage in (0..).take(migration.planned_stages().len().saturating_sub(1)) {
            let files = self.load_results(StageNo(stage)).await?.into_iter().flat_map(|result| result.files);
            scratch.extend(files.filter(|file| file.kind != StagedKind::Data).map(|file| file.location));
        }
        Ok(scratch)
    }

    /// Every file in a recorded batch, in the intent, or in a tombstone. An intended table refers to what its last stage
    /// wrote: nobody needs the files of the stages before it any more.
    async fn files_to_keep(&self, migration: &Migration) -> Result<Vec<String>, DocumentError> {
        let stages = u32::try_from(migration.planned_stages().len()).unwrap_or(u32::MAX);
        let first = if self.context.intent.is_some() { stages.saturating_sub(1) } else { 0 };
        let mut keep = Vec::new();
        let first = if defects::is(Defect::CollectReachable) { stages } else { first };
        for stage in first..stages {
            for some in results_of(migration, StageNo(stage)).chunks(RESULTS_AT_ONCE) {
                let blobs = some.iter().map(|(_, blob)| *blob).collect();
                for result in documents::<BatchResult>(&self.core, "a batch's result", blobs).await? {
                    keep.extend(result.files.into_iter().chain(result.rejects).map(|file| file.location));
                }
            }
        }
        keep.extend(self.context.intent.iter().map(|intent| intent.table.metadata_location.clone()));
        keep.extend(self.context.tombstone.iter().map(|tombstone| tombstone.location.clone()));
        Ok(keep)
    }
}
