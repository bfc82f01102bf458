//! Gathers the facts from which `skein_protocol::follow::retire` decides whether a source may be removed.

pub(crate) mod inventory;
mod surroundings;

use skein_protocol::access::Rights;
use skein_protocol::connection::{Connection, HiveMetastore};
use skein_protocol::data_plane::{Class, Failure};
use skein_protocol::evidence::TableEvidence;
use skein_protocol::follow::retire::{self, HandoverFacts, Inventory, RetirementRecord};
use skein_protocol::follow::{
    ContentsRequest, EntryChange, EntryRequest, FileReading, FileReadings, HiddenValues, ListRequest, PartitionScope,
    SourceContents, SourceEntry, backup_name,
};
use skein_protocol::ids::TableName;
use skein_protocol::ledger::Migration;
use skein_protocol::plan::Plan;

use super::FollowError;
use super::published::{Published, list_request, read_files};
use crate::core::{Core, DocumentError};

/// A request reads a new table of up to this size. A larger one is read only by the task that retires it.
const READ_BY_REQUEST_BYTES: u64 = 64 << 20;

/// The name that a table's source has now.
fn source_name(table: &Migration) -> TableName {
    if is_renamed(table) { backup_name(&table.dataset) } else { table.dataset.clone() }
}

fn is_renamed(table: &Migration) -> bool {
    table.handover().is_some_and(|handover| handover.is_renamed)
}

/// The team of a table's policy.
pub(crate) fn team_of(core: &Core, table: &Migration) -> String {
    let team = core.ledger.read(|state| state.policies().get(&table.policy).map(|record| record.policy.owner.clone()));
    team.unwrap_or_default()
}

/// The record of a table's retirement, if it is retired.
async fn stored_record(core: &Core, table: &Migration) -> Result<Option<RetirementRecord>, DocumentError> {
    match table.handover().and_then(|handover| handover.retired) {
        Some((_, document)) => core.document("the retirement", document).await.map(Some),
        None => Ok(None),
    }
}

/// Reads the new table and the source of a table that was handed over.
pub(crate) async fn facts(core: &Core, table: &Migration, published: &Published) -> Result<HandoverFacts, FollowError> {
    let index = published.index(core).await?;
    let record = stored_record(core, table).await?;
    let folders = record.iter().flat_map(|record| &record.folders).map(|folder| folder.location.clone()).collect();
    let target_name = if is_renamed(table) { &table.dataset } else { &table.target };
    let mut facts = HandoverFacts {
        target: core.act(|plane| plane.live_table(target_name.clone(), index.rules.target.clone())).await?,
        target_name: target_name.clone(),
        index,
        uuid: published.uuid,
        source_name: source_name(table),
        entry: SourceEntry::Missing,
        is_dropped: table.handover().is_some_and(|handover| handover.is_dropped),
        contents: SourceContents::default(),
        listing: None,
        unreadable: None,
        auxiliary: record.map(|record| record.auxiliary).unwrap_or_default(),
    };
    match read_source(core, table, folders, &mut facts).await {
        Err(failure) if failure.class == Class::Permanent => facts.unreadable = Some(failure.problem),
        outcome => outcome?,
    }
    Ok(facts)
}

async fn read_source(
    core: &Core,
    table: &Migration,
    folders: Vec<String>,
    facts: &mut HandoverFacts,
) -> Result<(), Failure> {
    let team = team_of(core, table);
    let connection = facts.index.rules.source.connection.clone();
    core.check_table(&team, &connection, &table.dataset).map_err(Failure::permanent)?;
    facts.entry = change_entry(core, facts, EntryChange::Read).await?;
    let request = ContentsRequest {
        connection: connection.clone(),
        dataset: facts.source_name.clone(),
        location: facts.index.rules.source.location.clone(),
        folders,
    };
    facts.contents = core.act(|plane| plane.source_contents(request)).await?;
    if facts.contents.has_table {
        let usual = list_request(&facts.index, connection, PartitionScope::All);
        let request = ListRequest { dataset: facts.source_name.clone(), may_be_missing: true, ..usual };
        facts.listing = Some(super::list(core, &team, request).await?);
    }
    Ok(())
}

/// Adds the damage that only a reading of the new table's files shows.
pub(crate) async fn read_new_table(core: &Core, facts: &mut HandoverFacts) -> Result<(), Failure> {
    if facts.target_problem().is_some() {
        return Ok(());
    }
    let connection = facts.index.rules.target.connection.clone();
    let Some(head) = core.act(|plane| plane.target_head(connection, facts.target_name.clone())).await? else {
        facts.target = None;
        return Ok(());
    };
    for (location, reading) in read_files(core, &facts.index, &head, facts.written_files(), FileReadings::new()).await?
    {
        if let (FileReading::Damaged(why), Some(table)) = (reading, &mut facts.target) {
            table.damaged.push(format!("{location}: {why}"));
        }
    }
    Ok(())
}

/// The facts that can be had within a request. For a large table, the damage that its last task found still counts.
pub(crate) async fn facts_for_request(
    core: &Core,
    table: &Migration,
    published: &Published,
) -> Result<HandoverFacts, FollowError> {
    let mut facts = facts(core, table, published).await?;
    let refusal = table.following.as_ref().and_then(|following| following.task_problem.as_deref());
    if facts.written_files().iter().map(|file| file.bytes).sum::<u64>() <= READ_BY_REQUEST_BYTES {
        read_new_table(core, &mut facts).await?;
    } else if let Some(refusal) = refusal.filter(|one| one.what == retire::NOT_INTACT)
        && let Some(target) = facts.target.as_mut().filter(|target| target.damaged.is_empty())
    {
        target.damaged.push(format!("the last `skein retire` found that {}", refusal.why));
    }
    Ok(facts)
}

/// Reads or drops the entry of a table's source.
pub(crate) async fn change_entry(
    core: &Core,
    facts: &HandoverFacts,
    change: EntryChange,
) -> Result<SourceEntry, Failure> {
    let request = EntryRequest {
        connection: facts.index.rules.source.connection.clone(),
        dataset: facts.source_name.clone(),
        target: facts.index.rules.target.name.clone(),
        uuid: facts.uuid,
        change,
    };
    core.act(|plane| plane.change_entry(request)).await
}

/// The advice for a table's source. It names only the tables and policies that `rights` show.
pub(crate) async fn advise(
    core: &Core,
    table: &Migration,
    mut facts: HandoverFacts,
    inventory: &Inventory,
    rights: &Rights,
) -> Result<RetirementRecord, FollowError> {
    if let Some(first) = table.first_publication() {
        let plan: Plan = core.document("the plan", first.intent.plan).await?;
        let evidence: TableEvidence = core.document("the table's evidence", first.intent.evidence).await?;
        facts.index.hidden_values.merge(HiddenValues::of(&plan, &evidence));
    }
    let surroundings = surroundings::of(core, table, &facts, inventory, rights).await;
    let connection = core.config.connections.get(&facts.index.rules.source.connection);
    let mut record = core.compute(move || retire::advise(&facts, &surroundings)).await?;
    if let Some(Connection::HiveMetastore(HiveMetastore { catalog: Some(catalog), .. })) = connection {
        record.advice.notes.push(format!("the source is the table of this name in the metastore's catalog {catalog}"));
    }
    record.advice.unmoved_consumers = core.ledger.read(|state| state.unmoved_consumers(table));
    Ok(record)
}
