//! Watches this node's tables that were handed over. It pauses one whose old folders are written, or whose new table is damaged.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{self, StreamExt};
use skein_protocol::defects::{self, Defect};
use skein_protocol::ids::MigrationId;
use skein_protocol::ledger::cutover::CutoverStep;
use skein_protocol::ledger::following::Lag;
use skein_protocol::ledger::{Entry, Migration, Phase, State};
use skein_protocol::lifecycle::LocationKey;
use skein_protocol::lifecycle::retire::{self, HandoverFacts};
use skein_protocol::problem::Problem;
use tokio::time::sleep;

use super::FollowError;
use super::published::Published;
use super::retirement::{self, inventory};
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
                tracing::warn!(migration = %table.id, %error, "a table on probation cannot be checked now");
            }
        };
        stream::iter(due).for_each_concurrent(LISTED_AT_ONCE, check).await;
    }
}

async fn check(core: &Core, table: &Migration) -> Result<(), FollowError> {
    let Some(published) = Published::of(table) else { return Ok(()) };
    let tables = retirement::facts(core, table, &published).await?;
    if let Some(entry) = alert(core, table, &tables).await.or_else(|| warning(table, tables.first()?)) {
        core.record(entry).await.map_err(DocumentError::from)?;
    }
    for problem in tables.into_iter().filter_map(|facts| facts.unreadable) {
        tracing::warn!(migration = %table.id, %problem, "the source of a table on probation cannot be listed");
    }
    Ok(())
}

/// The entry for late writes or damage that nobody has been alerted to.
pub(crate) async fn alert(core: &Core, table: &Migration, tables: &[HandoverFacts]) -> Option<Entry> {
    let mut all: Option<(u64, Problem)> = None;
    for facts in tables {
        let Some((late, problem)) = alert_of_one(core, table, facts).await else { continue };
        all = Some(all.map_or((late, problem), |(earlier, first)| ((earlier.rotate_left(1) ^ late) | 1, first)));
    }
    let (late, problem) = all?;
    (table.handover()?.late != late).then(|| Entry::WrittenLate { fence: table.fence(), late, problem })
}

async fn alert_of_one(core: &Core, table: &Migration, facts: &HandoverFacts) -> Option<(u64, Problem)> {
    let handover = table.handover()?;
    let stopped_at = core.ledger.read(|state| state.cutover_of(table)?.began.get(&CutoverStep::LastRound).copied());
    let mut strays = retire::new_strays(facts, stopped_at.unwrap_or(handover.at_millis));
    if !strays.is_empty() {
        // Other tables inside the old folders may go on being written.
        let inventory = inventory::since(core, handover.at_millis).await;
        let others = inventory.overlaps(facts).into_iter().filter(|overlap| !overlap.is_source);
        let mut foreign: BTreeSet<_> = others.flat_map(|overlap| overlap.inner_folders).collect();
        foreign.extend(["data", "metadata"].map(|part| LocationKey::of(&facts.index.rules.target.location).join(part)));
        strays.retain(|file| !file.key.is_within(&foreign));
    }
    retire::alert(facts, &strays)
}

/// The entry that sets or clears the warning about partitions that the new table has lost.
fn warning(table: &Migration, facts: &HandoverFacts) -> Option<Entry> {
    let known = &table.following.as_ref()?.lag;
    let problem = retire::vanished_partitions(facts).map(Box::new);
    (known.problem != problem)
        .then(|| Entry::LagChanged { fence: table.fence(), lag: Lag { problem, ..known.clone() } })
}
