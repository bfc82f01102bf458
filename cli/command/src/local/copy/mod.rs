//! `copy`: migrates tables with nothing else set up.

mod anew;
mod description;
pub(super) mod earlier;
mod losses;
mod overlap;
mod recheck;
mod result;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Result, bail};
use serde_json::{Value, json};
use skein_ledger::Phase;
use skein_model::ids::{MigrationId, TableName};
use skein_model::problem::Code;
use skein_policy::{Policy, Strategy, UnusedMask};
use skein_protocol::api::{Action, MigrationRow};

use super::connections::{absolute, lake, warehouse_below};
use super::dry_run::dry_run;
use super::node::{CONFIG, OwnNode, refuse_references};
use super::rules::{COPY_POLICY, PolicyArguments, excluding, narrowed, policy_of};
use super::source::{check_outside, is_iceberg, legacy, table_of, tell_assumption};
use super::state::{LedgerFolder, LedgerLock, Ledgers, RecordedSettings, Settings, Sharing};
use super::tables::{Outlines, act, is_published, outlines, selected, selected_among, with_selected_source};
use crate::args::CopyArgs;
use crate::client::{Client, ids, refused_ids};
use crate::commands::{status, wait};
use crate::exit::Exit;
use crate::input::on_interrupt;
use crate::output::{self, note};
use earlier::OtherRules;
use overlap::Overlap;
use recheck::Unchanged;
use result::CopiedTable;

/// A policy that names so many tables stays within the size limit of documents.
const TABLES_PER_POLICY: usize = 400;

/// The arguments and policy of one copy, whichever ledger records it.
#[derive(Clone, Copy)]
struct CopyJob<'a> {
    arguments: &'a CopyArgs,
    source: &'a str,
    connections: &'a Value,
    /// Selects the command's own tables.
    policy: &'a Policy,
    /// The version that is applied. It also selects the tables that other sources have copied with the same settings.
    applied: &'a Policy,
    settings: &'a Settings,
}

pub(crate) fn run(arguments: &CopyArgs) -> Result<Exit> {
    let named = absolute(&arguments.source)?;
    // All metadata files of a table share one ledger, so that a later one updates the copy.
    let source = table_of(&named).to_owned();
    let target = absolute(&arguments.target)?;
    let policy = policy_of(&PolicyArguments {
        command: COPY_POLICY,
        source: &arguments.source,
        reading: &arguments.reading,
        policy: arguments.policy.as_deref(),
        rules: &arguments.rules,
        partitions: arguments.partitions.as_deref(),
    })?;
    let reading = &arguments.reading;
    let ledgers = Ledgers::of(&target, arguments.catalog.as_deref(), arguments.state.as_deref())?;
    let state = &ledgers.state;
    for (what, written) in [("target", Path::new(&target)), ("folder for progress", state)] {
        if written.starts_with(&source) {
            bail!(
                "the {what} {} is inside the source, which is never written to\nnext: name a folder beside it",
                written.display()
            );
        }
    }
    let ledger = ledgers.of_source(&source)?;
    let legacy = legacy(&named, reading, &policy.spec.source.databases())?;
    check_outside(&legacy, Path::new(&target))?;
    check_outside(&legacy, state)?;
    tell_assumption(&named, &legacy);
    if !reading.describes_folders()
        && !is_iceberg(&legacy)
        && !ledger.path.exists()
        && let Some(warehouse) = warehouse_below(Path::new(&source))
    {
        bail!(
            "{source} is the folder above a warehouse\nnext: name {}, which has the NAME.db folders; or say with --layout how to read this one",
            warehouse.display()
        );
    }
    let mut plain = json!({ "legacy": legacy, "lake": lake(&target, arguments.catalog.as_deref(), state, reading)? });
    let is_layout_told = reading.layout.is_some() || !reading.folder_columns.is_empty();
    earlier::keep_layout(&ledger, &mut plain["legacy"], is_layout_told)?;
    let settings = &Settings::of(&policy, &plain)?;
    let job = CopyJob { arguments, source: &source, connections: &plain, policy: &policy, applied: &policy, settings };
    if let Some(file) = &arguments.save_description {
        if Path::new(&absolute(&file.to_string_lossy())?).starts_with(&source) {
            bail!("{} is inside the source, which is never written to\nnext: name a file beside it", file.display());
        }
        description::save(file, &job.shared_in(&ledger)?.1, &policy)?;
    }
    if arguments.dry_run {
        ledger.refresh_masks(&plain)?;
        let (_, connections) = job.shared_in(&ledger)?;
        let published = ledgers.published_from(&source, &connections, &policy, settings);
        let published = published.unwrap_or_else(|error| unchecked(&error));
        // A node on the real state would go on with what it had begun.
        let node = OwnNode::temporary(&connections, &ledger.trial_arguments(&connections)?)?;
        return dry_run(&node.client, &arguments.source, &policy, &published);
    }
    ledger.collect_earlier_masks(&source, &policy, &plain)?;
    ledger.refresh_masks(&plain)?;
    let (ledger, lock) = job.enter(&ledgers, ledger)?;
    match job.record_in(&ledgers, &ledger, lock) {
        // Scripts get this exit code for every table that the copy of another source has published under other rules.
        Err(error) if error.is::<OtherRules>() && ledger.path != ledgers.begun_by(&source).path => {
            output::error(&error);
            Ok(Exit::NotCommitted)
        }
        Err(ref error) if let Some(question) = error.downcast_ref::<anew::NeedsConsent>() => {
            output::error(error);
            question.suggest();
            Ok(Exit::NotCommitted)
        }
        outcome => outcome,
    }
}

/// Warns that the records of earlier commands cannot be read, and goes on without them.
fn unchecked<T: Default>(error: &anyhow::Error) -> T {
    note!("warning: earlier copies into this target are not checked: {}", output::causes(error));
    T::default()
}

/// Choosing and opening the ledger. Here the job has the connections that its arguments alone give.
impl CopyJob<'_> {
    /// Locks the source's `own` ledger, or else one that it can share, or else a new one.
    fn enter(self, ledgers: &Ledgers, own: LedgerFolder) -> Result<(LedgerFolder, LedgerLock)> {
        // Nothing is created for a command whose node could not start.
        refuse_references(self.connections)?;
        let shared = if own.path.exists() {
            None
        } else {
            ledgers.join(self.source, &self.connections["legacy"], self.settings)?
        };
        let (ledger, lock) = match shared {
            Some(shared) => shared,
            None => own.lock().map(|lock| (own, lock))?,
        };
        ledger.require_not_taken_over()?;
        if let Some(other) = ledger.summary()?.unfinished.filter(|other| !other.is_empty() && other != self.source) {
            // This command's policy would cancel that work, and its connection could not plan it.
            note!("finishing the interrupted copy of {other} first");
            let node = ledger.resume(self.connections)?;
            finish(&node.client, &ledger, &[])?;
            node.stop()?;
        }
        ledger.change_summary(|summary| summary.sources.extend([self.source.to_owned()]))?;
        Ok((ledger, lock))
    }

    /// The ledger's tables as this source sees them, and the connections that know their names.
    fn shared_in(self, ledger: &LedgerFolder) -> Result<(Sharing, Value)> {
        let plain = &self.connections["legacy"];
        let sharing = Sharing::of(ledger, self.source, plain)?;
        let legacy = sharing.connection(ledger, self.source, plain)?;
        Ok((sharing, json!({ "legacy": legacy, "lake": self.connections["lake"] })))
    }

    fn record_in(self, ledgers: &Ledgers, ledger: &LedgerFolder, lock: LedgerLock) -> Result<Exit> {
        let (mut sharing, mut connections) = self.shared_in(ledger)?;
        let mut node = ledger.start(CONFIG, &connections)?;
        on_interrupt(if self.arguments.anew {
            "interrupted: if this was the trial copy, repeat the command. After the rollback, the same command without --anew \
             goes on, and repeats no finished batch"
        } else {
            "interrupted: the same command goes on, and repeats no finished batch"
        })?;
        let mut answered = self.policy.clone();
        losses::add_answers(&node.client, &mut answered, &self.arguments.accept)?;
        let mut all = settle_earlier_work(&node.client, &excluding(self.policy, sharing.foreign.keys())?)?;
        let mut recorded = RecordedSettings::of(&node.client, ledger, &all)?;
        if ledger.summarise(&node.client, &recorded, &Outlines::new())? {
            node.stop()?;
            (sharing, connections) = self.shared_in(ledger)?;
            node = ledger.start(CONFIG, &connections)?;
            all = node.client.all_migrations(&[])?;
            recorded = RecordedSettings::of(&node.client, ledger, &all)?;
        }
        let (published, unpublished): (Vec<_>, Vec<_>) = all.into_iter().partition(is_published);
        let names: BTreeSet<&TableName> = published.iter().map(|row| &row.dataset).collect();
        let own = sharing.own.iter().filter(|(table, _)| names.contains(table)).collect();
        earlier::check_layout(self.source, &own, &connections["legacy"], self.policy)?;

        let policy = excluding(&answered, sharing.foreign.keys())?;
        let alike = recorded.tables.values().filter(|table| table.settings == *self.settings);
        let alike_ids: BTreeSet<MigrationId> = alike.clone().map(|table| table.row.id).collect();
        let alike: BTreeSet<&TableName> = alike.map(|table| &table.row.dataset).collect();
        let applied = excluding(&answered, sharing.foreign.keys().filter(|table| !alike.contains(table)))?;
        let published = with_selected_source(&node.client, &policy, published)?;
        let mut unchanged = Unchanged::new();
        if !self.arguments.anew && !self.arguments.verify {
            // The node judges by the policy of the last command, which holds only for the tables with this one's settings.
            let asked: Vec<_> = published.iter().map(|row| row.id).filter(|id| alike_ids.contains(id)).collect();
            unchanged = recheck::unchanged(&node.client, &asked)?;
        }

        let job = CopyJob { connections: &connections, policy: &policy, applied: &applied, ..self };
        let (mut tables, unused_masks) = job.update(&node.client, ledger, published, &unchanged)?;
        if sharing.has_other_sources() {
            warn_of_dropped(&unpublished, &tables);
        }
        node.stop()?;
        // Two commands that hold one ledger each must not wait for the other's.
        drop(lock);
        job.update_overlaps(ledgers, &mut tables)?;
        result::show(self.arguments, &tables, &unused_masks, &ledger.path)
    }
}

/// Names the stopped tables of other sources. This command's policy does not have them, so no status shows them any more.
fn warn_of_dropped(unpublished: &[MigrationRow], own: &[CopiedTable]) {
    let stopped = unpublished.iter().filter(|row| row.phase.is_stopped());
    let dropped = stopped.filter(|row| own.iter().all(|one| one.row().dataset != row.dataset));
    let names = output::some_of(dropped.map(|row| &row.dataset));
    if !names.is_empty() {
        note!("warning: an earlier copy has not published {names}. Only repeating that copy shows the cause again.");
    }
}

impl CopyJob<'_> {
    /// Copies the selected tables that the `ledger` has not `published`, and syncs and verifies the others unless they are
    /// `unchanged`.
    fn update(
        self,
        client: &Client,
        ledger: &LedgerFolder,
        mut published: Vec<MigrationRow>,
        unchanged: &Unchanged,
    ) -> Result<(Vec<CopiedTable>, Vec<UnusedMask>)> {
        let Self { arguments, connections, policy, .. } = self;
        // An interrupted command may have left one.
        anew::remove_trial(ledger)?;
        published.retain(|row| !unchanged.contains_key(&row.id));
        if arguments.anew && !published.is_empty() {
            return self.update_anew(client, ledger, published);
        }
        if !published.is_empty() {
            anew::roll_back(client, &anew::erased(client, published)?, "gone from the target, and copied again")?;
            let mut kept = selected(client, policy)?;
            kept.retain(|row| is_published(row) && !unchanged.contains_key(&row.id));
            earlier::check_reading(client, &kept, connections, policy)?;
        }
        let is_resumed = ledger.summary()?.unfinished.is_some();
        let Copied { earlier, unused_masks, mut finished } = copy(client, ledger, self)?;
        let mut rechecks = recheck::run(client, earlier, unchanged, arguments.verify, is_resumed)?;
        let mut rows = selected_among(client, policy, finished.all)?;
        if rechecks.keys().any(|id| !unchanged.contains_key(id)) {
            let gone = anew::gone(client, selected(client, policy)?)?;
            if !gone.is_empty() {
                anew::roll_back(client, &gone, "gone from the catalog, and copied again")?;
                let again = copy(client, ledger, self)?;
                let kept: BTreeSet<_> = ids(&again.earlier);
                rechecks.retain(|id, _| kept.contains(id));
                finished.copied.extend(again.finished.copied);
            }
            rows = selected(client, policy)?;
        }
        Ok((result::gather(client, &ledger.path, &rows, rechecks, &finished.copied)?, unused_masks))
    }

    /// Rolls back those of the `published` tables whose new copy passes a trial, and copies all but the others.
    fn update_anew(
        self,
        client: &Client,
        ledger: &LedgerFolder,
        mut published: Vec<MigrationRow>,
    ) -> Result<(Vec<CopiedTable>, Vec<UnusedMask>)> {
        let trial = anew::try_copy(client, ledger, &published, self.connections, self.policy, self.settings);
        anew::remove_trial(ledger)?;
        let kept = trial?;
        let stopped = result::gather_kept(client, &ledger.path, &kept.tables)?;
        if !stopped.is_empty() {
            note!("still published: {}", output::some_of(stopped.iter().map(|table| &table.row().target)));
            // Without its earlier sources, a merge would put a new source alone into the kept table.
            let is_merge = self.policy.spec.strategy == Strategy::Merge;
            if !kept.has_others || is_merge || kept.sources.len() > TABLES_PER_POLICY {
                note!("nothing was rolled back");
                return Ok((stopped, Vec::new()));
            }
        }
        let policy = excluding(self.policy, kept.sources.iter())?;
        let applied = excluding(self.applied, kept.sources.iter())?;
        published.retain(|row| !kept.sources.contains(&row.dataset));
        let (same, moved): (Vec<_>, Vec<_>) =
            published.into_iter().partition(|row| earlier::keeps_target(&policy, row));
        anew::roll_back(client, &same, "copying anew")?;
        anew::roll_back(client, &moved, "rolling back, because the policy now names another target")?;
        let job = CopyJob { policy: &policy, applied: &applied, ..self };
        let (mut tables, unused_masks) = job.update(client, ledger, Vec::new(), &Unchanged::new())?;
        tables.extend(stopped);
        Ok((tables, unused_masks))
    }

    /// Updates the tables whose targets exist because a command with another SOURCE has published them, and replaces their results.
    fn update_overlaps(self, ledgers: &Ledgers, tables: &mut [CopiedTable]) -> Result<()> {
        let mut refused: Vec<&mut CopiedTable> = tables.iter_mut().filter(|table| table.is_foreign()).collect();
        for part in refused.chunks_mut(TABLES_PER_POLICY) {
            let mut open: BTreeMap<TableName, &mut CopiedTable> =
                part.iter_mut().map(|table| (table.row().dataset.clone(), &mut **table)).collect();
            // The other tables are published by now, so no error may hide their result.
            let overlaps = narrowed(self.applied, open.keys())
                .and_then(|policy| ledgers.overlaps(self.source, self.connections, &policy))
                .unwrap_or_else(|error| unchecked(&error));
            for overlap in overlaps {
                let shared = overlap.tables.iter().filter_map(|name| open.get(name)).filter(|table| table.is_foreign());
                let targets = shared.map(|table| (table.row().dataset.clone(), table.row().target.clone())).collect();
                match self.update_overlap(&overlap, &targets) {
                    Ok(results) => {
                        for result in results {
                            if let Some(table) = open.get_mut(&result.row().dataset)
                                && table.is_foreign()
                            {
                                **table = result;
                            }
                        }
                    }
                    Err(error) => {
                        for (_, table) in open.iter_mut().filter(|(name, _)| targets.contains_key(*name)) {
                            table.obstacle = Some(output::causes(&error));
                        }
                    }
                }
            }
        }
        Ok(())
    }

    /// Runs this job on another command's ledger, for the source tables that it has published under the same `targets`.
    fn update_overlap(self, overlap: &Overlap, targets: &BTreeMap<TableName, TableName>) -> Result<Vec<CopiedTable>> {
        if overlap.is_unfinished {
            bail!(
                "the copy of {} into this target has not finished\nnext: run that command to its end",
                overlap.source
            );
        }
        let _lock = overlap.ledger.lock()?;
        overlap.ledger.require_not_taken_over()?;
        let node = overlap.ledger.start("overlap.yaml", self.connections)?;
        let mut shared = selected(&node.client, self.policy)?;
        shared.retain(|row| targets.get(&row.dataset) == Some(&row.target));
        if shared.is_empty() {
            return node.stop().map(|()| Vec::new());
        }
        let mut policy = narrowed(self.applied, shared.iter().map(|row| &row.dataset))?;
        losses::add_answers(&node.client, &mut policy, &self.arguments.accept)?;
        let all = settle_earlier_work(&node.client, &policy)?;
        let published = selected_among(&node.client, &policy, all)?.into_iter().filter(is_published).collect();
        // The ledger's own command finishes this work if it is interrupted.
        let job = CopyJob { source: &overlap.source, policy: &policy, applied: &policy, ..self };
        let (tables, _) = job.update(&node.client, &overlap.ledger, published, &Unchanged::new())?;
        node.stop().map(|()| tables)
    }
}

/// Ends what an earlier command left open. Its rollbacks finish, so that each table is either published or not. Its rounds that are
/// stopped or wait for an approval are discarded: the source may have changed since. A first load that waits is paused, so that
/// [`copy`] retries it. Returns all migrations as they are afterwards.
fn settle_earlier_work(client: &Client, policy: &Policy) -> Result<Vec<MigrationRow>> {
    let all = client.all_migrations(&[])?;
    if all.iter().all(|row| matches!(row.phase, Phase::Committed | Phase::Cancelled)) {
        return Ok(all);
    }
    let mut rows = selected_among(client, policy, all)?;
    if rows.iter().any(|row| row.phase == Phase::RollingBack) {
        wait::until(client, COPY_POLICY, |status| status::count(status, &[Phase::RollingBack]) == 0)?;
        rows = selected(client, policy)?;
    }
    let (mut rows, mut loads): (Vec<_>, Vec<_>) = rows.into_iter().partition(is_published);
    loads.retain(|row| row.question.is_some());
    act(client, Action::Pause, &loads)?;
    rows.retain(|row| matches!(row.phase, Phase::Approval | Phase::Paused | Phase::Quarantined));
    // These may keep their batches. `copy` retries them once it has checked the rules.
    rows.retain(|row| !is_stopped_by_service(row));
    let refused = refused_ids(&act(client, Action::Cancel, &rows)?);
    // A round whose commit may have been applied cannot be discarded. If it cannot go on either, its problem is shown at the end.
    rows.retain(|row| refused.contains(&row.id));
    act(client, Action::Resume, &rows)?;
    client.all_migrations(&[])
}

fn is_stopped_by_service(row: &MigrationRow) -> bool {
    matches!(row.problem, Some(Code::AttemptsExhausted | Code::Io | Code::CatalogUnavailable | Code::DiskFull))
}

struct Copied {
    /// The tables that were published before.
    earlier: Vec<MigrationRow>,
    unused_masks: Vec<UnusedMask>,
    finished: Finished,
}

/// A ledger that has no work left.
struct Finished {
    all: Vec<MigrationRow>,
    /// The tables that it has just published.
    copied: Outlines,
}

/// Copies the tables that are not published yet.
fn copy(client: &Client, ledger: &LedgerFolder, job: CopyJob<'_>) -> Result<Copied> {
    let CopyJob { source, policy, settings, .. } = job;
    let all = client.all_migrations(&[])?;
    let recorded = RecordedSettings::of(client, ledger, &all)?;
    let before = selected_among(client, policy, all)?;
    earlier::check_rules(&recorded, &before, policy, settings, job.arguments.anew)?;
    let mut version = job.applied.clone();
    recorded.label_copy(&mut version, &before, settings)?;
    earlier::keep_removal_limit(&recorded, &mut version);
    let applied = ledger.begin_copy(client, source, &version)?;
    let done: u64 =
        before.iter().filter(|row| row.phase != Phase::RolledBack).map(|row| u64::from(row.batches_done)).sum();
    if done > 0 && before.iter().any(|row| row.phase.is_active()) {
        note!("resuming: {} done already", output::counted_as(done, "batch is", "batches are"));
    }
    let stopped: BTreeSet<_> = before.iter().filter(|row| row.phase.is_stopped()).map(|row| row.id).collect();
    let mut rows = if applied.changed { selected(client, policy)? } else { before.clone() };
    let mut retried: Vec<_> =
        rows.iter().filter(|row| row.phase.is_stopped() && stopped.contains(&row.id)).cloned().collect();
    let rolled_back = rows.iter().filter(|row| row.phase == Phase::RolledBack).cloned().collect();
    retried.extend(if job.arguments.anew { rolled_back } else { anew::rolled_back_by_copy(client, rolled_back)? });
    let refused = refused_ids(&act(client, Action::Retry, &retried)?);
    // A table whose commit may have been applied cannot be retried. Any other problem is shown again at the end.
    retried.retain(|row| refused.contains(&row.id) && is_stopped_by_service(row));
    act(client, Action::Resume, &retried)?;
    let earlier: Vec<_> = before.into_iter().filter(is_published).collect();
    let earlier_ids: BTreeSet<_> = ids(&earlier);
    rows.retain(|row| !earlier_ids.contains(&row.id));
    let finished = finish(client, ledger, &rows)?;
    Ok(Copied { earlier, unused_masks: applied.unused_masks, finished })
}

/// Waits until the ledger has no work left, and updates its summary, in which the tables that are being `copied` get new paths.
fn finish(client: &Client, ledger: &LedgerFolder, copied: &[MigrationRow]) -> Result<Finished> {
    wait::until(client, COPY_POLICY, wait::at_rest)?;
    let all = client.all_migrations(&[])?;
    let copied = outlines(client, &ids::<Vec<_>>(copied))?;
    ledger.summarise(client, &RecordedSettings::of(client, ledger, &all)?, &copied)?;
    ledger.change_summary(|summary| summary.unfinished = None)?;
    Ok(Finished { all, copied })
}
