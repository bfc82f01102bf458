//! Reads what is known of a published table from its documents, and compares the catalog's table with it.

use futures::stream::{self, StreamExt, TryStreamExt};
use skein_protocol::data_plane::{BatchResult, Failure};
use skein_protocol::follow::compaction::{Accepted, Compaction};
use skein_protocol::follow::owners;
use skein_protocol::follow::restore::Rollback;
use skein_protocol::follow::{
    FileReadings, GroupChange, ListRequest, PartitionScope, ReadFilesRequest, RoundRecord, Survey, SurveyRequest,
    TableIndex, TargetFile, TargetHead, TargetVersion,
};
use skein_protocol::hash::Hash256;
use skein_protocol::ids::{ConnectionName, MigrationId, Run, TableName, TableUuid};
use skein_protocol::ledger::Migration;
use skein_protocol::ledger::tasks::Restore;
use skein_protocol::problem::Problem;

use super::FollowError;
use crate::core::{Core, DocumentError};

const READS_AT_ONCE: usize = 16;

/// The ledger's facts about a published table.
#[derive(Debug, Clone)]
pub(crate) struct Published {
    migration: MigrationId,
    pub(crate) connection: ConnectionName,
    pub(crate) name: TableName,
    pub(crate) uuid: TableUuid,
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
    /// `None` if the migration has published nothing that rounds can change.
    pub(crate) fn of(migration: &Migration) -> Option<Self> {
        migration.without_rounds().is_none().then_some(())?;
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
            connection: migration.target_connection.clone(),
            name: migration.target.clone(),
            uuid: intent.table.uuid,
            first_location: intent.table.metadata_location.clone(),
            version: following.and_then(|following| following.table).map(|table| table.version),
            base: stored.unwrap_or_else(|| IndexBase::First(intent.plan, intent.run, results())),
            unfolded: unfolded.unwrap_or_default(),
            records: following.iter().flat_map(|one| one.records.iter().rev()).copied().collect(),
        })
    }

    /// The table's index.
    pub(crate) async fn index(&self, core: &Core) -> Result<TableIndex, DocumentError> {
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

    /// The change of the index that makes it describe `head`, or the reason why others have changed the table's rows.
    pub(crate) async fn regroup(
        &self,
        core: &Core,
        (index, head): (&TableIndex, &TargetHead),
        run: Run,
    ) -> Result<Result<GroupChange, String>, Failure> {
        if head.uuid != self.uuid {
            return Ok(Err(format!("another table has its name, with metadata {}", head.metadata_location)));
        }
        if self.is_as_recorded(head) {
            return Ok(Ok(GroupChange::default()));
        }
        Ok(accept(core, (index, head), &survey(core, (index, head), false).await?, run).await?.whole())
    }

    /// The rollback that `wanted` describes, or why there is none.
    pub(crate) async fn rollback(
        &self,
        core: &Core,
        index: &TableIndex,
        wanted: &Restore,
    ) -> Result<Result<Rollback, String>, DocumentError> {
        let records: Vec<RoundRecord> = documents(core, "a round's record", self.records.clone()).await?;
        let (index, wanted) = (index.clone(), wanted.clone());
        core.compute(move || Rollback::of(&index, &records, &wanted)).await
    }

    /// Lists the whole source for `team`, and counts the partitions that differ from the table.
    pub(crate) async fn behind(&self, core: &Core, team: &str) -> Result<usize, FollowError> {
        let index = self.index(core).await?;
        let request = list_request(&index, index.rules.source.connection.clone(), PartitionScope::All);
        let listing = super::list(core, team, request).await?;
        Ok(core.compute(move || index.behind(&listing)).await?)
    }
}

/// Compares the table at `head` with its index.
pub(crate) async fn survey(
    core: &Core,
    (index, head): (&TableIndex, &TargetHead),
    checks_files: bool,
) -> Result<Survey, Failure> {
    let (target, metadata_location) = (index.rules.target.clone(), head.metadata_location.clone());
    let known = index.files().map(|file| file.location.clone()).collect();
    core.act(|plane| plane.survey(SurveyRequest { target, metadata_location, known, checks_files })).await
}

/// Finds out which of the changes in a survey are compactions.
pub(crate) async fn accept(
    core: &Core,
    (index, head): (&TableIndex, &TargetHead),
    survey: &Survey,
    run: Run,
) -> Result<Accepted, Failure> {
    let compaction = match Compaction::of(index, survey) {
        Ok(compaction) => compaction,
        Err(why) => return Ok(Accepted { refusal: Some(why), ..Accepted::default() }),
    };
    Ok(compaction.accept(&read_files(core, index, head, compaction.files(), FileReadings::new()).await?, run))
}

/// Reads data files of the table on this node, except those whose `earlier` reading still holds.
pub(crate) async fn read_files(
    core: &Core,
    index: &TableIndex,
    head: &TargetHead,
    files: Vec<TargetFile>,
    earlier: FileReadings,
) -> Result<FileReadings, Failure> {
    if files.is_empty() {
        return Ok(FileReadings::new());
    }
    let target = index.rules.target.clone();
    let request = ReadFilesRequest { target, metadata_location: head.metadata_location.clone(), files, earlier };
    core.act(|plane| plane.read_files(request)).await
}

/// The request to list the source of an index.
pub(crate) fn list_request(index: &TableIndex, connection: ConnectionName, scope: PartitionScope) -> ListRequest {
    let source = &index.rules.source;
    ListRequest {
        scope,
        may_be_missing: index.groups.is_empty(),
        ..ListRequest::all(connection, source.dataset.clone(), source.reading.clone())
    }
}

/// Reads several documents, in order.
pub(crate) async fn documents<T>(core: &Core, what: &'static str, blobs: Vec<Hash256>) -> Result<Vec<T>, DocumentError>
where
    T: serde::de::DeserializeOwned + Send + 'static,
{
    stream::iter(blobs).map(|blob| core.document::<T>(what, blob)).buffered(READS_AT_ONCE).try_collect().await
}
