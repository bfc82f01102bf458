//! Lists the sources of this node's tables that were handed over, and pauses a table whose source is written late.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{self, StreamExt};
use skein_protocol::api::Retirement;
use skein_protocol::data_plane::Failure;
use skein_protocol::defects::{self, Defect};
use skein_protocol::follow::{
    EntryChange, EntryRequest, ListRequest, PartitionScope, SourceEntry, SourceListing, TableIndex, backup_name, retire,
};
use skein_protocol::ids::{MigrationId, TableName};
use skein_protocol::ledger::cutover::CutoverStep;
use skein_protocol::ledger::{Entry, Migration, Phase, State};
use tokio::time::sleep;

use super::FollowError;
use super::published::{Published, list_request};
use crate::core::{Core, DocumentError};

const PAUSE: Duration = Duration::from_secs(1);
const LISTED_AT_ONCE: usize = 4;

/// The tables that are handed over and not retired, each with the quiet time of its cut-over.
fn on_probation(state: &State) -> impl Iterator<Item = (&Migration, u64)> {
    let cutovers =
        state.cutovers().values().filter(|cutover| (CutoverStep::HandOver..=CutoverStep::Done).contains(&cutover.step));
    cutovers.flat_map(move |cutover| {
        let tables = cutover
            .migrations(state)
            .filter(|table| table.handover().is_some_and(|handover| handover.retired.is_none()));
        tables
            .filter(|table| state.cutover_of(table).is_some_and(|last| last.number == cutover.number))
            .map(|table| (table, cutover.settings.quiet_millis))
    })
}

/// Watches for as long as the node runs. A writer that was missed shows early, so listings begin at once and then get rarer.
pub(super) async fn watch(core: Arc<Core>) {
    let mut listed_at: BTreeMap<MigrationId, u64> = BTreeMap::new();
    loop {
        super::until(&core, |state| on_probation(state).next().is_some()).await;
        sleep(PAUSE).await;
        if !core.may_act() || defects::is(Defect::LateWriteIgnored) {
            continue;
        }
        let (now, before) = (core.now(), std::mem::take(&mut listed_at));
        let due: Vec<Migration> = core.ledger.read(|state| {
            let own =
                on_probation(state).filter(|(table, _)| table.owner == core.node && table.step() == Phase::Committed);
            let due = own.filter(|(table, quiet)| {
                let every = core
                    .policy_of(table, state)
                    .and_then(|policy| policy.spec.follow)
                    .unwrap_or_default()
                    .every
                    .millis();
                let age = now.saturating_sub(table.handover().map_or(0, |handover| handover.at_millis));
                let last = before
                    .get(&table.id)
                    .copied()
                    .filter(|last| now.abs_diff(*last) < every.min((age / 2).max(*quiet)));
                listed_at.insert(table.id, last.unwrap_or(now));
                last.is_none()
            });
            due.map(|(table, _)| table.clone()).collect()
        });
        let check = async |table: Migration| {
            if let Err(error) = check(&core, &table).await {
                tracing::warn!(migration = %table.id, %error, "the source of a table on probation cannot be checked now");
            }
        };
        stream::iter(due).for_each_concurrent(LISTED_AT_ONCE, check).await;
    }
}

async fn check(core: &Core, table: &Migration) -> Result<(), FollowError> {
    let Some(published) = Published::of(table) else { return Ok(()) };
    let index = published.index(core).await?;
    let listing = list_source(core, table, &index).await?;
    if let Some(entry) = late_writes(table, &index, &listing) {
        core.record(entry).await.map_err(DocumentError::from)?;
    }
    Ok(())
}

/// The name that a table's source has now.
fn source_name(table: &Migration) -> TableName {
    if table.handover().is_some_and(|handover| handover.is_renamed) {
        backup_name(&table.dataset)
    } else {
        table.dataset.clone()
    }
}

/// Lists the whole source of a table that was handed over.
async fn list_source(core: &Core, table: &Migration, index: &TableIndex) -> Result<SourceListing, Failure> {
    let team = core.ledger.read(|state| state.policies().get(&table.policy).map(|record| record.policy.owner.clone()));
    let request = list_request(index, index.rules.source.connection.clone(), PartitionScope::All);
    super::list(
        core,
        &team.unwrap_or_default(),
        ListRequest { dataset: source_name(table), may_be_missing: true, ..request },
    )
    .await
}

/// Reads or drops the entry of a table's source.
pub(crate) async fn entry(
    core: &Core,
    table: &Migration,
    (published, index): (&Published, &TableIndex),
    change: EntryChange,
) -> Result<SourceEntry, Failure> {
    let (connection, target) = (index.rules.source.connection.clone(), table.target.clone());
    let request = EntryRequest { connection, dataset: source_name(table), target, uuid: published.uuid, change };
    core.act(|plane| plane.change_entry(request)).await
}

/// What can be freed of a table's source now. There is no listing if somebody has dropped it already.
pub(crate) async fn retirement(
    core: &Core,
    table: &Migration,
    known: (&Published, &TableIndex),
) -> Result<(SourceEntry, Option<SourceListing>, Retirement), Failure> {
    let entry = entry(core, table, known, EntryChange::Read).await?;
    let listing = if entry == SourceEntry::Missing { None } else { Some(list_source(core, table, known.1).await?) };
    let mut retirement =
        retire::retirement(known.1, listing.as_ref().unwrap_or(&SourceListing::default()), &source_name(table), entry);
    retirement.shared_files = shared_files(core, known).await?;
    if retirement.shared_files > 0 {
        retirement.commands.clear();
        retirement.drop.take_if(|_| entry != SourceEntry::KeepsFiles);
    }
    Ok((entry, listing, retirement))
}

/// How many adopted files the table still has. Its writers may have rewritten them; where that cannot be told, all count.
async fn shared_files(core: &Core, (published, index): (&Published, &TableIndex)) -> Result<u64, Failure> {
    let mut shared: std::collections::BTreeSet<&String> =
        index.files().filter(|file| index.is_shared(file)).map(|file| &file.location).collect();
    if !shared.is_empty()
        && let Some(head) = published.head(core).await?
    {
        super::published::survey(core, (index, &head), false)
            .await?
            .missing
            .iter()
            .for_each(|gone| _ = shared.remove(gone));
    }
    Ok(shared.len() as u64)
}

/// The entry for changes of the source that nobody has been alerted to.
pub(crate) fn late_writes(table: &Migration, index: &TableIndex, listing: &SourceListing) -> Option<Entry> {
    let (late, problem) = retire::late_writes(index, listing)?;
    (table.handover()?.late != late).then(|| Entry::WrittenLate { fence: table.fence(), late, problem })
}
