//! Writes the metadata of a commit and reads it back. Nothing here becomes visible.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use skein_decisions::checking::{CheckTasks, KnownFiles, Prepared};
use skein_decisions::ownership::loads;
use skein_decisions::ownership::others::JudgedTable;
use skein_decisions::round::RoundOutcome;
use skein_model::data_plane::{
    CheckedFiles, Failure, FileDelta, ReadRequest, SnapshotBase, StageRequest, StagedFile, StagedMetadata, StagedRound,
    StagedTable, Survey, TableReading, TableView,
};
use skein_model::defects::{self, Defect};
use skein_model::ids::TableUuid;
use skein_model::plan::rejects::PlannedRejects;
use skein_model::plan::{Plan, PlanTarget};
use skein_model::problem::{Code, Problem};
use skein_model::round::{LocationKey, Output, Ownership, TargetFile, TargetHead};
use skein_node_runtime::planning::masks;

use super::{WorkError, Worker};

/// A snapshot to be written.
pub(super) struct SnapshotDraft<'a> {
    pub(super) plan: Arc<Plan>,
    pub(super) base: TargetHead,
    pub(super) delta: &'a FileDelta,
    /// The round's number, in a table that Skein created.
    pub(super) round: Option<u64>,
    pub(super) changes_schema: bool,
    pub(super) properties: BTreeMap<String, String>,
    pub(super) last_written: Option<PlanTarget>,
}

/// The commit of one output.
#[derive(Clone, Default)]
pub(super) struct Staged {
    /// The new table, or the snapshot's manifest list. Absent if the output gets no commit.
    pub(super) table: Option<StagedTable>,
    /// Absent for a new table.
    pub(super) snapshot: Option<StagedRound>,
    /// The findings of the requests for its footers, if this job has staged it.
    pub(super) findings: CheckedFiles,
    /// The plan whose target is this output.
    plan: Option<Arc<Plan>>,
    added: Arc<Vec<StagedFile>>,
    removed: Arc<Vec<TargetFile>>,
}

impl Staged {
    pub(super) fn location(&self) -> &str {
        self.table.as_ref().map_or("", |table| &table.metadata_location)
    }

    /// Its metadata and one of its data files, which stand for the two folders that it writes to.
    pub(super) fn sample_files(&self) -> Vec<String> {
        let metadata = self.table.iter().map(|table| &table.metadata_location);
        metadata.chain(self.added.first().map(|file| &file.location)).cloned().collect()
    }

    /// The table as it will be. `unchanged` is its state if it gets no commit.
    pub(super) fn view(&self, unchanged: Option<&TargetHead>) -> TableView {
        let base = self.snapshot.as_ref().map(|snapshot| &snapshot.base).or(unchanged);
        TableView {
            metadata_location: base.map_or(self.location(), |base| &base.metadata_location).to_owned(),
            updates: self.snapshot.as_ref().map(|snapshot| snapshot.updates.clone()).unwrap_or_default(),
        }
    }

    /// Adds the reading of its new files to `tasks`, and its metadata to the work that is kept until they are done.
    pub(super) fn defer(&self, output: Output, known: &KnownFiles, tasks: &mut CheckTasks, prepared: &mut Prepared) {
        let (Some(plan), Some(table)) = (&self.plan, &self.table) else { return };
        tasks.read_back(plan, output, &self.view(None), &self.added, known);
        match &self.snapshot {
            Some(snapshot) => prepared.snapshots.push(snapshot.clone()),
            None => prepared.tables.push((plan.target.name.clone(), table.clone())),
        }
    }
}

impl Worker {
    fn stage_request(&self, plan: &Arc<Plan>, files: Vec<StagedFile>, uuid: TableUuid, at_millis: u64) -> StageRequest {
        let fence = self.context.fence;
        let mut summary = BTreeMap::from([
            ("skein.migration".to_owned(), fence.migration.to_string()),
            ("skein.run".to_owned(), fence.run.to_string()),
            ("skein.epoch".to_owned(), fence.epoch.to_string()),
            ("skein.plan-hash".to_owned(), self.context.plan.unwrap_or_default().to_string()),
            ("skein.policy".to_owned(), plan.policy.to_string()),
        ]);
        summary.extend(plan.round().map(|round| ("skein.round".to_owned(), round.number.to_string())));
        let files = Arc::new(files);
        StageRequest {
            plan: plan.clone(),
            run: fence.run,
            epoch: fence.epoch,
            attempt: self.attempt,
            files,
            uuid,
            at_millis,
            summary,
            is_draft: true,
            properties: BTreeMap::new(),
            base: None,
            folders: self.run_cells.folders.lock().get(&plan.target.name).cloned(),
        }
    }

    /// Writes the metadata, unless the validation has done so on the same base before its batches.
    async fn stage(&self, request: StageRequest, prepared: &Prepared) -> Result<Staged, Failure> {
        let plan = Some(request.plan.clone());
        let added = request.files.clone();
        let removed = request.base.as_ref().map(|base| base.removed.clone()).unwrap_or_default();
        let StagedMetadata { table, snapshot, findings } = match prepared.answer_to(&request) {
            Some(kept) => kept,
            None => self.core.act(|plane| plane.stage(request)).await?,
        };
        Ok(Staged { table: Some(table), snapshot, findings, plan, added, removed })
    }

    /// Stages a new table with these files.
    pub(super) async fn stage_table(
        &self,
        plan: &Arc<Plan>,
        files: Vec<StagedFile>,
        uuid: TableUuid,
        mut properties: BTreeMap<String, String>,
        prepared: &Prepared,
    ) -> Result<Staged, Failure> {
        properties.extend(masks::record(&self.core, plan, &Ownership::default()));
        let request = StageRequest { properties, ..self.stage_request(plan, files, uuid, self.context.staged_at) };
        self.stage(request, prepared).await
    }

    /// Stages a further snapshot of a table.
    pub(super) async fn stage_snapshot(
        &self,
        draft: SnapshotDraft<'_>,
        prepared: &Prepared,
    ) -> Result<Staged, Failure> {
        let SnapshotDraft { plan, base, delta, round, changes_schema, mut properties, last_written } = draft;
        properties.extend(loads::record(&plan, &base.ownership));
        properties.extend(masks::record(&self.core, &plan, &base.ownership));
        self.run_cells.note_folders(&plan.target.name, base.folders.as_ref());
        let request = self.stage_request(&plan, delta.added.clone(), base.uuid, self.core.now());
        let base =
            SnapshotBase { head: base, removed: Arc::new(delta.removed.clone()), round, changes_schema, last_written };
        self.stage(StageRequest { properties, base: Some(base), ..request }, prepared).await
    }

    /// Reads a commit back through its metadata, and any data file that `checked` does not cover.
    pub(super) async fn read_back(&self, staged: &Staged, checked: Arc<CheckedFiles>) -> Result<TableReading, Failure> {
        let (Some(plan), Some(table)) = (staged.plan.clone(), staged.table.clone()) else {
            return Ok(TableReading::default());
        };
        let request = ReadRequest {
            plan,
            table,
            snapshot: staged.snapshot.clone(),
            files: staged.added.clone(),
            removed: staged.removed.clone(),
            checked,
            memory_bytes: self.memory_bytes(),
        };
        self.core.act(|plane| plane.read_staged(request)).await
    }

    /// The differences in the read-back of a commit that gets no evidence of its own.
    pub(super) async fn differences(
        &self,
        staged: &Staged,
        checked: Arc<CheckedFiles>,
    ) -> Result<Vec<String>, Failure> {
        let mut reading = self.read_back(staged, checked).await?;
        let mismatch = staged.table.as_ref().and_then(|table| mismatch(table, &reading));
        reading.file_differences.extend(mismatch);
        Ok(reading.file_differences)
    }

    /// Stages a snapshot outside of a validation. It fails unless it reads back as it was meant.
    pub(super) async fn stage_proved(&self, draft: SnapshotDraft<'_>) -> Result<StagedRound, Failure> {
        let mut staged = self.stage_snapshot(draft, &Prepared::default()).await?;
        let findings = Arc::new(std::mem::take(&mut staged.findings));
        let Some(why) = self.differences(&staged, findings).await?.into_iter().next() else {
            return Ok(staged.snapshot.expect("a snapshot was staged"));
        };
        let next = "the table is as before; find out who writes to its folder";
        Err(Failure::permanent(Problem::new(Code::StagedFileChanged, "the staged snapshot", why, next)))
    }

    /// Stages what makes the table of rejects have the index's files, whatever a round that was given up has left there. It halts
    /// the run if others have changed that table since the plan.
    pub(super) async fn stage_rejects(
        &self,
        plan: &Plan,
        outcome: &RoundOutcome,
        prepared: &Prepared,
    ) -> Result<Staged, WorkError> {
        let Some(mut own) = plan.of_rejects() else { return Ok(Staged::default()) };
        let wanted: Vec<&TargetFile> = outcome.index.files(Output::Rejects).collect();
        own.checks.final_checksum &= wanted.iter().all(|file| file.content.is_some());
        let own = Arc::new(own);
        let uuid = PlannedRejects::uuid(plan.migration);
        let mut head = None;
        if plan.kind().is_round() {
            head = self
                .core
                .act(|plane| plane.target_head(own.target.connection.clone(), own.target.name.clone()))
                .await?;
        }
        let Some(base) = head.filter(|head| head.uuid == uuid) else {
            let files = wanted.iter().map(|file| file.to_staged()).collect();
            return Ok(self.stage_table(&own, files, uuid, BTreeMap::new(), prepared).await?);
        };
        let table = JudgedTable { index: &outcome.index, output: Output::Rejects, guests: &[] };
        let request = table.survey(&base.metadata_location, false).expect("the index has the plan's table of rejects");
        let survey = self.core.act(|plane| plane.survey(request)).await?;
        let is_own = survey.last_writer == Some(plan.migration.to_string());
        if survey.has_deletes || !is_own && !is_as_planned(&survey, outcome) {
            return Err(self.overtaken("another writer committed to the table of rejects")?.into());
        }
        let missing: BTreeSet<&String> = survey.missing.iter().collect();
        let added =
            wanted.into_iter().filter(|file| missing.contains(&file.location)).map(TargetFile::to_staged).collect();
        let removed = if defects::is(Defect::RejectsKept) { Vec::new() } else { survey.unknown };
        let delta = FileDelta { added, removed };
        let changes_schema = survey.objection.is_some();
        if delta.is_empty() && !changes_schema {
            return Ok(Staged::default());
        }
        let draft = SnapshotDraft {
            plan: own,
            base,
            delta: &delta,
            round: plan.round().map(|round| round.number),
            changes_schema,
            properties: BTreeMap::new(),
            last_written: None,
        };
        Ok(self.stage_snapshot(draft, prepared).await?)
    }
}

/// Whether the table of rejects differs from the index afterwards by exactly the round's own change.
fn is_as_planned(survey: &Survey, outcome: &RoundOutcome) -> bool {
    let keys = |files: &[TargetFile]| -> BTreeSet<LocationKey> { files.iter().map(TargetFile::key).collect() };
    keys(&survey.unknown) == keys(&outcome.rejects.removed)
        && survey.missing.len() == outcome.rejects.added.len()
        && (survey.objection.is_none() || outcome.changes_rejects_schema)
}

fn mismatch(table: &StagedTable, reading: &TableReading) -> Option<String> {
    if reading.metadata_hash != table.metadata_hash {
        return Some(format!("{}: it has changed since it was written", table.metadata_location));
    }
    let found = reading.manifest_rows;
    (found != table.rows)
        .then(|| format!("{}: it lists {found} rows in place of {}", table.metadata_location, table.rows))
}
