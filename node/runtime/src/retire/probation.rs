//! Watches this node's tables that were handed over. It pauses one whose old folders are written, or whose new table is damaged,
//! and keeps the record of its late files current.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{self, StreamExt};
use skein_decisions::retire::missing_rows;
use skein_decisions::retire::{self, HandoverFacts};
use skein_ledger::cutover::{Cutover, CutoverStep};
use skein_ledger::following::Lag;
use skein_ledger::late_files::LateFiles;
use skein_ledger::{ChangeCursor, Entry, Migration, Phase, State};
use skein_model::data_plane::Failure;
use skein_model::defects::{self, Defect};
use skein_model::ids::{MigrationId, Run};
use skein_model::problem::Problem;
use skein_model::round::{LocationKey, StoredFile};
use tokio::time::sleep;

use super::inventory;
use crate::core::{Core, DocumentError};
use crate::published::{FollowError, Published};
use skein_decisions::schedule::timetable::Timetable;

const PAUSE: Duration = Duration::from_secs(1);
/// The first listing waits this long at most for the other hand-overs of its cut-over. It shares their budget, and costs more
/// than they do while the writers wait.
const HAND_OVER_MILLIS: u64 = 60_000;

/// A table's last listing. After a round, the next listing is due at once.
#[derive(Clone, Copy)]
struct LastListing {
    at_millis: u64,
    run: Run,
}

/// When this node next lists each of its tables on probation.
#[derive(Default)]
struct Listings {
    last: BTreeMap<MigrationId, LastListing>,
    next: Timetable,
    cursor: ChangeCursor,
    checked_at: u64,
}

impl Listings {
    /// The tables to list now.
    fn take_due(&mut self, core: &Core, state: &State) -> Vec<Migration> {
        let now = core.now();
        if now < self.checked_at {
            // The clock has jumped back, which must not delay a listing.
            *self = Self::default();
        }
        self.checked_at = now;
        for table in state.migrations().changed_since(&mut self.cursor) {
            self.schedule(core, state, table);
        }
        let fitness = skein_ledger::fitness::Fitness::of(state);
        let due = self.next.due(now).filter_map(|id| state.migration(id));
        let due: Vec<&Migration> = due.filter(|table| fitness.may_run(core.node, table)).collect();
        for table in &due {
            self.last.insert(table.id, LastListing { at_millis: now, run: table.run });
            self.schedule(core, state, table);
        }
        due.into_iter().filter(|table| is_watched(core, state, table)).cloned().collect()
    }

    fn schedule(&mut self, core: &Core, state: &State, table: &Migration) {
        if !is_watched(core, state, table) {
            self.last.remove(&table.id);
            self.next.set(table.id, None);
            return;
        }
        let last = self.last.get(&table.id).filter(|last| last.run == table.run);
        let cutover = state.cutover_of(table);
        let unfinished = cutover.filter(|cutover| cutover.step == CutoverStep::HandOver);
        let first_at = unfinished.map_or(0, |cutover| cutover.since() + HAND_OVER_MILLIS);
        let next_at = last.map_or(first_at, |last| {
            let follow = core.policy_of(table, state).and_then(|policy| policy.spec.follow).unwrap_or_default();
            let quiet = cutover.map_or(0, |cutover| cutover.settings.quiet_millis);
            let age = last.at_millis.saturating_sub(table.handover().map_or(0, |handover| handover.at_millis));
            last.at_millis + follow.every.millis().min(age.max(quiet))
        });
        self.next.set(table.id, Some(next_at));
    }
}

fn has_handed_over(cutover: &Cutover) -> bool {
    use CutoverStep as S;
    matches!(cutover.step, S::HandOver | S::Merge | S::Switch | S::Done) || cutover.step.is_reverting()
}

/// Whether this node lists the table: it is handed over, and is not retired or still lacks rows.
fn is_watched(core: &Core, state: &State, table: &Migration) -> bool {
    let is_on_probation = table.awaits_retirement() || table.lacks_rows();
    let is_idle = table.round().is_none() && table.task().is_none();
    table.owner == core.node
        && is_on_probation
        && state.cutover_of(table).is_some_and(has_handed_over)
        && (may_be_alerted(table) || is_idle)
}

/// Watches for as long as the node runs. A writer that was missed shows early, so listings begin at once and then get rarer.
pub(crate) async fn watch(core: Arc<Core>) {
    let mut listings = Listings::default();
    loop {
        crate::core::idle::until(&core, |state| state.cutovers().values().any(has_handed_over)).await;
        sleep(PAUSE).await;
        if !core.may_act() || defects::is(Defect::LateWriteIgnored) {
            continue;
        }
        let due = core.ledger.read(|state| listings.take_due(&core, state));
        let check = async |table: Migration| {
            let source = core.ledger.read(|state| Some(state.version_of(&table)?.source_connection.clone()));
            let work = core.budget.run(source.as_ref().unwrap_or(&table.target_connection), check(&core, &table));
            if let Some(Err(error)) = core.while_qualified(&table.policy, work).await {
                tracing::warn!(migration = %table.id, %error, "a table on probation cannot be checked now");
            }
        };
        stream::iter(due).for_each_concurrent(core.budget.size(), check).await;
    }
}

async fn check(core: &Core, table: &Migration) -> Result<(), FollowError> {
    let Some(published) = Published::of(table) else { return Ok(()) };
    let tables = super::facts(core, table, &published, super::FactsFor::Probation).await;
    if table.can_open_round() {
        let failure = match &tables {
            Ok(tables) => tables.iter().find_map(|facts| facts.unreadable.clone()).map(Failure::transient),
            Err(error) => error.failure().cloned(),
        };
        core.note_poll(table.fence(), failure.as_ref()).await;
    }
    let tables = tables?;
    let Findings { alert, files } = findings(core, table, &tables).await;
    let mut entries = Vec::new();
    if let Some(alert) = alert.filter(|_| may_be_alerted(table)) {
        entries.push(alert);
    } else {
        let recorded = table.handover().and_then(|handover| handover.late_files.as_ref());
        let news = files.filter(|files| Some(files) != recorded);
        entries.extend(news.map(|files| Entry::LateFilesListed { fence: table.fence(), files }));
        entries.extend(tables.first().filter(|_| may_be_alerted(table)).and_then(|facts| warning(table, facts)));
    }
    for entry in entries {
        core.record(entry).await.map_err(DocumentError::from)?;
    }
    for problem in tables.into_iter().filter_map(|facts| facts.unreadable) {
        tracing::warn!(migration = %table.id, %problem, "the source of a table on probation cannot be listed");
    }
    Ok(())
}

/// Whether an alert can pause the table. Of a paused or retired table, only the late files are recorded.
fn may_be_alerted(table: &Migration) -> bool {
    table.step() == Phase::Committed && table.awaits_retirement()
}

/// The result of one listing.
struct Findings {
    /// The entry for late writes or damage that nobody has been alerted to.
    alert: Option<Entry>,
    /// The late files, if the sources could be listed and the fleet's format can store them.
    files: Option<Box<LateFiles>>,
}

/// The entry for late writes or damage that nobody has been alerted to.
pub async fn alert(core: &Core, table: &Migration, tables: &[HandoverFacts]) -> Option<Entry> {
    findings(core, table, tables).await.alert
}

async fn findings(core: &Core, table: &Migration, tables: &[HandoverFacts]) -> Findings {
    let mut all: Option<(u64, Problem)> = None;
    let mut stray_paths = BTreeSet::new();
    for facts in tables {
        let strays = strays(core, table, facts).await;
        stray_paths.extend(strays.iter().map(|file| file.path.clone()));
        let Some((late, problem)) = retire::alert(facts, &strays) else { continue };
        all = Some(all.map_or((late, problem), |(earlier, first)| ((earlier.rotate_left(1) ^ late) | 1, first)));
    }
    let files = missing_rows::late_files(table, tables, stray_paths, core.now()).map(Box::new);
    let news = all.filter(|(late, _)| table.handover().is_some_and(|handover| handover.late != *late));
    let alert =
        news.map(|(late, problem)| Entry::WrittenLate { fence: table.fence(), late, problem, files: files.clone() });
    Findings { alert, files }
}

/// The new files in a source's folders that belong neither to its partitions nor to another table.
async fn strays(core: &Core, table: &Migration, facts: &HandoverFacts) -> Vec<StoredFile> {
    let Some(handover) = table.handover() else { return Vec::new() };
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
    strays
}

/// The entry that sets or clears the warning about partitions that the new table has lost.
fn warning(table: &Migration, facts: &HandoverFacts) -> Option<Entry> {
    let known = &table.following.as_ref()?.lag;
    let problem = retire::vanished_partitions(facts).map(Box::new);
    (known.problem != problem)
        .then(|| Entry::LagChanged { fence: table.fence(), lag: Lag { problem, ..known.clone() } })
}
