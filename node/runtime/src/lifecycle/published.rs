//! Reads what is known of a published table from its documents.

use std::sync::Arc;

use futures::stream::{self, StreamExt, TryStreamExt};
use skein_protocol::data_plane::{BatchResult, Failure};
use skein_protocol::hash::Hash256;
use skein_protocol::ids::{ConnectionName, MigrationId, Run, TableName, TableUuid};
use skein_protocol::inspection::InspectionPurpose;
use skein_protocol::ledger::Migration;
use skein_protocol::ledger::tasks::Restore;
use skein_protocol::lifecycle::commit::{CommitVerdict, GuestMarker, GuestState, commit_verdict};
use skein_protocol::lifecycle::restore::Rollback;
use skein_protocol::lifecycle::{
    FileReadings, GroupChange, PartitionScope, ReadFilesRequest, RoundRecord, SourceTables, TableIndex, TargetFile,
    TargetHead, TargetVersion, owners,
};
use skein_protocol::plan::{PlanTarget, Refusal};
use skein_protocol::policy::Policy;
use skein_protocol::problem::Problem;

use super::FollowError;
use super::inputs::{Known, Reach, Subject};
use crate::core::{Core, DocumentError};

const READS_AT_ONCE: usize = 16;

/// The ledger's facts about a published table.
#[derive(Debug, Clone)]
pub struct Published {
    pub(super) migration: MigrationId,
    /// The present run, which names new groups.
    pub(super) run: Run,
    pub(super) rounds: u64,
    merged: Vec<TableName>,
    pub(crate) connection: ConnectionName,
    /// The name in the target catalog.
    pub name: TableName,
    /// Tells this table from another one that takes its name later.
    pub uuid: TableUuid,
    /// The first publication's metadata file.
    first_location: String,
    /// The version after the last round.
    pub(crate) version: Option<TargetVersion>,
    base: IndexBase,
    /// Records that are not folded into the base.
    unfolded: Vec<Hash256>,
    /// All records that are kept, the newest first.
    records: Vec<Hash256>,
}

#[derive(Debug, Clone)]
enum IndexBase {
    Stored(Hash256),
    /// The plan, run and results of the first publication.
    First(Hash256, Run, Vec<Hash256>),
}

impl Published {
    /// `None` if the migration has no intent and has published nothing.
    pub fn of(migration: &Migration) -> Option<Self> {
        let (intent, stages) = match migration.first_publication() {
            Some(first) => (&first.intent, &first.stages),
            None => (migration.intent.as_deref()?, &migration.stages),
        };
        let following = migration.following.as_deref();
        let results = || stages.last().into_iter().flatten().filter_map(|batch| Some(batch.done?.0)).collect();
        let stored = following.and_then(|following| following.index).map(IndexBase::Stored);
        let unfolded =
            following.map(|one| one.records[one.records.len().saturating_sub(one.unfolded as usize)..].to_vec());
        Some(Self {
            migration: migration.id,
            run: migration.run,
            rounds: following.map_or(0, |following| following.rounds),
            merged: migration.merged.clone(),
            connection: migration.target_connection.clone(),
            name: migration.working_name().clone(),
            uuid: intent.table.uuid,
            first_location: intent.table.metadata_location.clone(),
            version: following.and_then(|following| following.table).map(|table| table.version),
            base: stored.unwrap_or_else(|| IndexBase::First(intent.plan, intent.run, results())),
            unfolded: unfolded.unwrap_or_default(),
            records: following.iter().flat_map(|one| one.records.iter().rev()).copied().collect(),
        })
    }

    /// The table's index.
    pub async fn index(&self, core: &Core) -> Result<TableIndex, DocumentError> {
        let mut index = match self.base.clone() {
            IndexBase::Stored(blob) => core.document("the table's index", blob).await?,
            IndexBase::First(plan, run, results) => {
                let plan = core.executable_plan(plan).await?;
                let results: Vec<BatchResult> = documents(core, "a batch's result", results).await?;
                core.compute(move || TableIndex::of_first(&plan, run, results)).await?
            }
        };
        let records: Vec<RoundRecord> = documents(core, "a round's record", self.unfolded.clone()).await?;
        records.iter().for_each(|record| record.apply(&mut index));
        Ok(index)
    }

    /// The table as the catalog has it now.
    pub(crate) async fn head(&self, core: &Core) -> Result<Option<TargetHead>, Failure> {
        core.act(|plane| plane.target_head(self.connection.clone(), self.name.clone())).await
    }

    /// The problem that forbids every change, if the table was handed over and the ledger does not know.
    pub(crate) fn forgotten_handover(&self, core: &Core, head: &TargetHead) -> Option<Problem> {
        core.ledger.read(|state| owners::forgotten_handover(state, state.migration(self.migration)?, &head.ownership))
    }

    /// Whether nobody else has changed the table's rows or schema.
    pub(crate) fn is_as_recorded(&self, head: &TargetHead) -> bool {
        head.uuid == self.uuid
            && self.version.map_or(head.metadata_location == self.first_location, |known| known == head.version)
    }

    /// The index, with the open round if `head` shows that its commit was applied.
    pub(crate) async fn index_with_open_round(
        &mut self,
        core: &Core,
        migration: &Migration,
        head: &TargetHead,
    ) -> Result<TableIndex, DocumentError> {
        let mut index = self.index(core).await?;
        let Some(intent) = migration.intent.as_ref().filter(|_| migration.round().is_some()) else { return Ok(index) };
        let record: RoundRecord = core.document("the round's record", intent.evidence).await?;
        let is_applied = if index.is_guest() {
            GuestMarker { migration: self.migration, run: intent.run, round: Some(intent.plan) }.state(head)
                == GuestState::Applied
        } else {
            record.staged.as_ref().is_some_and(|staged| commit_verdict(staged, Some(head)) == CommitVerdict::Committed)
        };
        if is_applied {
            record.apply(&mut index);
            self.version = Some(record.table.version);
        }
        Ok(index)
    }

    /// The tables that it is kept equal to.
    pub(crate) fn sources(&self, core: &Core, index: &TableIndex) -> SourceTables {
        SourceTables::of_index(index, &self.merged, core.has_rounds_for_all())
    }

    /// The same with the tables that have joined a merge, read as `policy` says; or the refusal of one of these.
    pub(crate) async fn all_sources(
        &self,
        core: &Core,
        migration: &Migration,
        policy: &Arc<Policy>,
        index: &TableIndex,
    ) -> Result<Result<SourceTables, Refusal>, FollowError> {
        let sources = self.sources(core, index).under(policy);
        if sources.joining().is_empty() {
            return Ok(Ok(sources));
        }
        let known = Known::Published(&index.rules.merged, InspectionPurpose::Round);
        let union = Subject::of(migration).inspect_sources(core, policy, Reach::Sample, known).await?;
        if union.problems.is_empty() {
            return Ok(Ok(sources.as_inspected(&union)));
        }
        let problems = union.problems.into_iter().map(|problem| problem.of(&migration.dataset)).collect();
        Ok(Err(Refusal { dataset: union.dataset, target: Some(self.name.clone()), problems, notes: union.notes }))
    }

    /// The rollback that `wanted` describes, or why there is none. `accepted` are the changes of others since the last record.
    pub async fn rollback(
        &self,
        core: &Core,
        index: TableIndex,
        accepted: GroupChange,
        wanted: &Restore,
    ) -> Result<Result<Rollback, String>, DocumentError> {
        let records: Vec<RoundRecord> = documents(core, "a round's record", self.records.clone()).await?;
        let wanted = wanted.clone();
        core.compute(move || Rollback::of(&index, &accepted, &records, &wanted)).await
    }

    /// The names of the partitions that a round has added, changed or dropped. Empty if its record is no longer kept.
    pub(crate) async fn partitions_of_round(&self, core: &Core, number: u64) -> Result<Vec<String>, DocumentError> {
        let records: Vec<RoundRecord> = documents(core, "a round's record", self.records.clone()).await?;
        let of_round = records.iter().filter(|record| record.number == number);
        Ok(of_round.flat_map(|record| record.partitions.each()).map(|(_, name)| name.to_owned()).collect())
    }

    /// Lists the whole source for `team`, and counts the partitions that differ from the table.
    pub async fn behind(&self, core: &Core, team: &str) -> Result<usize, FollowError> {
        let index = self.index(core).await?;
        let listing = super::list_all(core, team, &self.sources(core, &index), PartitionScope::All, None).await?;
        Ok(core.compute(move || index.behind(&listing)).await?)
    }
}

/// Reads data files of the table on this node, except those whose `earlier` reading still holds.
pub(crate) async fn read_files(
    core: &Core,
    table: &PlanTarget,
    head: &TargetHead,
    files: Vec<TargetFile>,
    earlier: FileReadings,
) -> Result<FileReadings, Failure> {
    if files.is_empty() {
        return Ok(FileReadings::new());
    }
    let request =
        ReadFilesRequest { target: table.clone(), metadata_location: head.metadata_location.clone(), files, earlier };
    core.act(|plane| plane.read_files(request)).await
}

/// Reads several documents, in order.
pub async fn documents<T>(core: &Core, what: &'static str, blobs: Vec<Hash256>) -> Result<Vec<T>, DocumentError>
where
    T: serde::de::DeserializeOwned + Send + 'static,
{
    stream::iter(blobs).map(|blob| core.document::<T>(what, blob)).buffered(READS_AT_ONCE).try_collect().await
}
