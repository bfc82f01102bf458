//! Gathers the facts from which `skein_decisions::retire` decides whether a source may be removed.

pub mod inventory;
pub mod probation;
mod surroundings;

use std::collections::BTreeSet;
use std::time::Duration;

use skein_decisions::retire::{self, EntryNaming, HandoverFacts, Inventory, Retirement, RetirementRecord};
use skein_ledger::Migration;
use skein_ledger::access::Rights;
use skein_ledger::fitness::Confirmation;
use skein_model::connection::{Connection, HiveMetastore};
use skein_model::data_plane::{Class, Failure, FileReading, FileReadings, ReadFilesRequest};
use skein_model::ids::TableName;
use skein_model::note::RetirementNote;
use skein_model::plan::PlanSource;
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::round::{
    ContentsRequest, EntryChange, EntryRequest, ListRequest, PartitionScope, SourceContents, SourceEntry, backup_name,
};
use skein_model::source::SourceFormat;

use super::published::Published;
use crate::core::inventory_cache::MAX_AGE;
use crate::core::{Core, DocumentError};
use crate::published::FollowError;
use crate::published::losses::FirstCopy;
use crate::verify::second_node::{PAUSES_OF_JOB, PAUSES_OF_REQUEST, SecondNode};

/// A request reads a new table of up to this size. A larger one is read only by the task that retires it.
const READ_BY_REQUEST_BYTES: u64 = 64 << 20;

/// The purpose of the facts, which decides how much is read for them.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum FactsFor {
    /// The watch for late writes.
    Probation,
    /// The answer to a caller who asks for the advice.
    Request,
    /// The job that retires the source.
    Retirement,
    /// The job that drops the source's entry.
    Drop,
}

impl FactsFor {
    fn reads_new_table(self, facts: &HandoverFacts) -> bool {
        match self {
            Self::Probation | Self::Drop => false,
            Self::Request => facts.written_files().iter().map(|file| file.bytes).sum::<u64>() <= READ_BY_REQUEST_BYTES,
            Self::Retirement => true,
        }
    }
}

/// The name that one of a table's sources has now.
fn source_name(table: &Migration, dataset: &TableName) -> TableName {
    if is_renamed(table) { backup_name(dataset) } else { dataset.clone() }
}

fn is_renamed(table: &Migration) -> bool {
    table.handover().is_some_and(|handover| handover.is_renamed)
}

fn entry_naming(core: &Core, table: &Migration, source: &PlanSource) -> EntryNaming {
    match core.config.connections.get(&source.connection) {
        _ if is_renamed(table) => EntryNaming::RenamedByCutover,
        Some(Connection::HiveMetastore(_)) => EntryNaming::Original,
        Some(Connection::Iceberg(catalog))
            if catalog.tables_at.as_deref().is_none_or(|place| is_sqlite_catalog(place, source)) =>
        {
            EntryNaming::Original
        }
        Some(Connection::Glue(_)) => EntryNaming::Glue,
        _ => EntryNaming::NoCatalog,
    }
}

/// Whether `tablesAt` names an SQLite file. A database's folder can end in `.db` too, but contains its tables' metadata.
fn is_sqlite_catalog(place: &str, source: &PlanSource) -> bool {
    let SourceFormat::Iceberg(format) = &source.format else { return false };
    let name = place.rsplit('/').next().unwrap_or(place);
    [".db", ".sqlite", ".sqlite3"].iter().any(|ending| name.ends_with(ending))
        && !format.metadata.split('/').any(|folder| folder == name)
}

/// The team of a table's policy.
pub fn team_of(core: &Core, table: &Migration) -> String {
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

/// The advice that a table's retirement has stored, if it is still the answer to the request of `caller`.
///
/// People delete data on it, so it is not repeated to anybody else, or later. Withheld advice is not repeated either, because its
/// reason may be another table of the same wave, which is retired by now. A dropped entry needs other statements, and the
/// names of views depend on the rights of the caller.
pub async fn stored_advice(core: &Core, table: &Migration, caller: &str) -> Result<Option<Retirement>, DocumentError> {
    // The request is older than every fact of the advice, however long the table took to read.
    let is_recent = |at: u64| Duration::from_millis(core.now().abs_diff(at)) <= MAX_AGE;
    let is_asked =
        table.retirement_request().is_some_and(|request| request.actor == caller && is_recent(request.at_millis));
    let is_last_word = table.task().is_none()
        && table.following.as_ref().is_some_and(|following| following.task_problem.is_none())
        && table.handover().is_some_and(|handover| !handover.is_dropped);
    if !is_asked || !is_last_word {
        return Ok(None);
    }
    Ok(stored_record(core, table)
        .await?
        .map(|record| record.advice)
        .filter(|advice| advice.withheld.is_empty() && advice.unmoved_consumers.is_empty()))
}

/// Reads the new table and the source of a table that was handed over. A merge has facts for each of its tables.
pub async fn facts(
    core: &Core,
    table: &Migration,
    published: &Published,
    purpose: FactsFor,
) -> Result<Vec<HandoverFacts>, FollowError> {
    let index = published.index(core).await?;
    let mut records = stored_record(core, table).await?.into_iter().flat_map(retire::records_of_tables);
    let target_name = if is_renamed(table) { &table.dataset } else { &table.target };
    let mut target = core.act(|plane| plane.live_table(target_name.clone(), index.rules.target.clone())).await?;
    core.require_lake(&published.connection).await?;
    let sources = published.sources(&index);
    let mut tables = Vec::new();
    for (source, usual) in index.rules.sources().iter().zip(sources.requests(PartitionScope::All, None)) {
        let (folders, auxiliary) = records.next().map(|record| (record.folders, record.auxiliary)).unwrap_or_default();
        let mut facts = HandoverFacts {
            target: target.clone(),
            target_name: target_name.clone(),
            index: index.clone(),
            uuid: published.uuid,
            source_name: source_name(table, &source.dataset),
            entry: SourceEntry::Missing,
            naming: entry_naming(core, table, source),
            is_dropped: table.handover().is_some_and(|handover| handover.is_dropped),
            contents: SourceContents::default(),
            listing: None,
            unreadable: None,
            auxiliary,
        };
        // This can take hours, so the sources are listed afterwards.
        if tables.is_empty() && purpose.reads_new_table(&facts) {
            read_new_table(core, &mut facts).await?;
            target.clone_from(&facts.target);
        }
        let contents = ContentsRequest {
            connection: source.connection.clone(),
            dataset: facts.source_name.clone(),
            location: source.location.clone(),
            is_opaque: source.format.is_opaque(),
            folders: folders.iter().map(|folder| folder.location.clone()).collect(),
            listing: None,
        };
        let team = team_of(core, table);
        read_source(core, &team, &contents, &usual, &mut facts).await?;
        let is_entry_gone = !facts.contents.has_table && !facts.is_dropped && facts.unreadable.is_none();
        if is_entry_gone && facts.naming == EntryNaming::Original && !folders.is_empty() {
            // The first step of the removal renames the entry of a retired source.
            let source_name = backup_name(&source.dataset);
            let mut renamed = HandoverFacts { source_name, naming: EntryNaming::SetAside, ..facts.clone() };
            read_source(core, &team, &contents, &usual, &mut renamed).await?;
            if renamed.is_renamed_source(&folders) {
                facts = renamed;
            }
        }
        tables.push(facts);
    }
    if purpose != FactsFor::Probation {
        // Hosts with a stale mount would miss a late file, and no later step would notice.
        let pauses = if purpose == FactsFor::Request { PAUSES_OF_REQUEST } else { PAUSES_OF_JOB };
        let second_node = SecondNode { core, dataset: &table.dataset, pauses, confirmation: Confirmation::Unanimous };
        let is_aside = is_renamed(table) || tables.iter().all(|facts| facts.naming == EntryNaming::SetAside);
        let unshared = match Box::pin(second_node.unshared_source(team_of(core, table), sources.aside(is_aside))).await
        {
            // A job waits for a second node. A request is answered, and its advice is withheld.
            Err(Failure { problem, .. }) if purpose == FactsFor::Request && problem.code == Code::PeerUnreachable => {
                Some(Problem { why: format!("{}; {}", problem.why, problem.next), ..problem })
            }
            outcome => outcome?,
        };
        for facts in tables.iter_mut().filter(|facts| facts.unreadable.is_none()) {
            facts.unreadable.clone_from(&unshared);
        }
    }
    retire::fit_to_listings(&mut tables, &published.sources(&index));
    Ok(tables)
}

/// `usual` lists the table under the name with which it was migrated. A failure that will not pass makes the source unreadable.
async fn read_source(
    core: &Core,
    team: &str,
    contents: &ContentsRequest,
    usual: &ListRequest,
    facts: &mut HandoverFacts,
) -> Result<(), Failure> {
    let read = async {
        core.check_table(team, &usual.connection, &usual.dataset).map_err(Failure::permanent)?;
        let dataset = facts.source_name.clone();
        let request = ListRequest { dataset: dataset.clone(), may_be_missing: true, ..usual.clone() };
        let contents = ContentsRequest { dataset, listing: Some(request.clone()), ..contents.clone() };
        facts.contents = core.act(|plane| plane.source_contents(contents)).await?;
        facts.entry = match facts.contents.entry {
            Some(entry) => entry,
            None => change_entry(core, facts, EntryChange::Read).await?,
        };
        facts.listing = facts.contents.listing.take();
        if facts.listing.is_none() && facts.contents.can_be_listed() {
            facts.listing = Some(crate::published::listing::list(core, team, request).await?);
        }
        Ok::<(), Failure>(())
    };
    match read.await {
        Err(failure) if failure.class == Class::Permanent => facts.unreadable = Some(failure.problem),
        outcome => outcome?,
    }
    Ok(())
}

/// Adds the damage that only a reading of the new table's files shows.
async fn read_new_table(core: &Core, facts: &mut HandoverFacts) -> Result<(), Failure> {
    let files = facts.written_files();
    if files.is_empty() || facts.target_problem().is_some() {
        return Ok(());
    }
    let Some(live) = &mut facts.target else { return Ok(()) };
    let request = ReadFilesRequest {
        target: facts.index.rules.target.clone(),
        metadata_location: live.metadata_location.clone(),
        files,
        earlier: FileReadings::new(),
    };
    for (location, reading) in core.act(|plane| plane.read_files(request)).await? {
        if let FileReading::Damaged(why) = reading {
            live.damaged.push(format!("{location}: {why}"));
        }
    }
    Ok(())
}

/// Whether [`facts_for_request`] has read the new table's rows, and not only the lengths of its files.
#[must_use]
pub fn is_read_by_request(tables: &[HandoverFacts]) -> bool {
    tables.first().is_some_and(|facts| FactsFor::Request.reads_new_table(facts))
}

/// The facts that can be had within a request. For a large table, the damage that its last task found still counts.
pub async fn facts_for_request(
    core: &Core,
    table: &Migration,
    published: &Published,
) -> Result<Vec<HandoverFacts>, FollowError> {
    let mut tables = facts(core, table, published, FactsFor::Request).await?;
    let refusal = table.following.as_ref().and_then(|following| following.task_problem.as_deref());
    if !is_read_by_request(&tables)
        && let Some(refusal) = refusal.filter(|one| one.kind() == Some(ProblemKind::TargetNotIntact))
    {
        for target in tables.iter_mut().flat_map(|facts| &mut facts.target).filter(|target| target.damaged.is_empty()) {
            target.damaged.push(format!("the last `skein retire` found that {}", refusal.why));
        }
    }
    Ok(tables)
}

/// Reads or drops the entry of a table's source.
pub async fn change_entry(core: &Core, facts: &HandoverFacts, change: EntryChange) -> Result<SourceEntry, Failure> {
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
pub async fn advise(
    core: &Core,
    table: &Migration,
    tables: Vec<HandoverFacts>,
    inventory: &Inventory,
    rights: &Rights,
) -> Result<RetirementRecord, FollowError> {
    let first_copy = FirstCopy::of(core, table).await?;
    let connection = tables.first().and_then(|facts| core.config.connections.get(&facts.index.rules.source.connection));
    let mut records = Vec::new();
    let mut views = BTreeSet::new();
    for mut facts in tables {
        if let Some(first) = &first_copy {
            first.complete(&mut facts.index);
        }
        views.extend(surroundings::unscanned_views(core, table, &facts, inventory, rights));
        let surroundings = surroundings::of(core, table, &facts, inventory, rights).await;
        records.push(core.compute(move || retire::advise(&facts, &surroundings)).await?);
    }
    let mut record = retire::advice_for_all(records);
    if let Some(Connection::HiveMetastore(HiveMetastore { catalog: Some(catalog), .. })) = connection {
        record.advice.notes.push(RetirementNote::InCatalogOfMetastore { catalog: catalog.clone() });
    }
    record.advice.unmoved_consumers = core.ledger.read(|state| state.unmoved_consumers(table));
    record.advice.unmoved_consumers.extend(views);
    Ok(record)
}
