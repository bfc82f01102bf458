//! `copy`: migrates tables with nothing else set up.

pub(super) mod earlier;
pub(super) mod kept_rules;
mod losses;
mod overlap;
mod recheck;
mod result;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Result, anyhow, bail};
use serde_json::{Value, json};
use skein_ledger::Phase;
use skein_model::ids::TableName;
use skein_model::plan::Planned;
use skein_model::problem::Code;
use skein_policy::{Policy, UnusedMask};
use skein_protocol::api::{Action, MigrationRow, PlanDiff};

use super::connections::{absolute, lake, warehouse_below};
use super::rules::{PolicyArguments, policy_of};
use super::source::{check_outside, is_iceberg, legacy, table_of, tell_assumption};
use super::state::{LedgerFolder, LedgerLock, Ledgers, Sharing};
use super::{OwnNode, advice, anew, scratch, secrets, understood};
use crate::args::CopyArgs;
use crate::client::{Client, refused_ids};
use crate::commands::{plan, status, wait};
use crate::exit::Exit;
use crate::input::on_interrupt;
use crate::output::{self, Tone, note};
use kept_rules::{KeptRules, OtherRules};
use overlap::Overlap;
use recheck::Rechecks;
pub(super) use result::is_published;
use result::{CopiedTable, LISTED};

pub(super) const POLICY: &str = "copy";
/// A policy that names so many tables stays within the size limit of documents.
const TABLES_PER_POLICY: usize = 400;

/// The arguments and policy of one copy, whichever ledger records it.
#[derive(Clone, Copy)]
struct CopyJob<'a> {
    arguments: &'a CopyArgs,
    source: &'a str,
    connections: &'a Value,
    document: &'a str,
    /// The same policy. It also excludes the tables of other sources in the ledger, which the document may still select.
    policy: &'a Policy,
}

pub(crate) fn run(arguments: &CopyArgs) -> Result<Exit> {
    let named = absolute(&arguments.source)?;
    // All metadata files of a table share one ledger, so that a later one updates the copy.
    let source = table_of(&named).to_owned();
    let target = absolute(&arguments.target)?;
    let (document, policy) = policy_of(&PolicyArguments {
        command: POLICY,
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
    let job = CopyJob { arguments, source: &source, connections: &plain, document: &document, policy: &policy };
    if let Some(file) = &arguments.save_description {
        if Path::new(&absolute(&file.to_string_lossy())?).starts_with(&source) {
            bail!("{} is inside the source, which is never written to\nnext: name a file beside it", file.display());
        }
        super::description::save(file, &job.shared_in(&ledger)?.1, &document)?;
    }
    if arguments.dry_run {
        let (_, connections) = job.shared_in(&ledger)?;
        // A node on the real state would go on with what it had begun.
        let folder = scratch()?;
        let published = ledgers.published_from(&source, &connections, &document, &KeptRules::of(&policy)?);
        let published = published.unwrap_or_else(|error| unchecked(&error));
        let node = OwnNode::start_with("node", folder.path(), &connections, &ledger.trial_arguments(&connections)?)?;
        return dry_run(&node.client, &arguments.source, &document, &published);
    }
    ledger.collect_earlier_masks(&source, &plain)?;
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
        super::refuse_references(self.connections)?;
        let settings = KeptRules::of(self.policy)?.settings(self.connections);
        let shared =
            if own.path.exists() { None } else { ledgers.join(self.source, &self.connections["legacy"], settings)? };
        let (ledger, lock) = match shared {
            Some(shared) => shared,
            None => own.lock().map(|lock| (own, lock))?,
        };
        ledger.require_not_taken_over()?;
        if let Some(other) = ledger.unfinished()?.filter(|other| !other.is_empty() && other != self.source) {
            // This command's policy would cancel that work, and its connection could not plan it.
            note!("finishing the interrupted copy of {other} first");
            let node = OwnNode::launch(&ledger.config(), secrets::move_to_variables(&mut self.connections.clone()))?;
            wait::until(&node.client, POLICY, wait::at_rest)?;
            ledger.record_missing_paths(&node.client, &self.connections["legacy"])?;
            node.stop()?;
            ledger.mark_finished()?;
        }
        ledger.record_source(self.source)?;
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
        let mut node = OwnNode::start(&ledger.path, &connections)?;
        on_interrupt(if self.arguments.anew {
            "interrupted: the same command without --anew goes on, and repeats no finished batch"
        } else {
            "interrupted: the same command goes on, and repeats no finished batch"
        })?;
        let document = losses::with_answers(&node.client, self.document, &self.arguments.accept)?;
        settle_earlier_work(&node.client, &without_foreign(self.document, &sharing)?)?;
        if ledger.record_missing_paths(&node.client, &connections["legacy"])? {
            node.stop()?;
            (sharing, connections) = self.shared_in(ledger)?;
            node = OwnNode::start(&ledger.path, &connections)?;
        }
        let (published, unpublished): (Vec<_>, Vec<_>) =
            node.client.all_migrations(&[])?.into_iter().partition(is_published);
        let names: BTreeSet<&TableName> = published.iter().map(|row| &row.dataset).collect();
        let own = sharing.own.iter().filter(|(table, _)| names.contains(table)).collect();
        earlier::check_layout(self.source, &own, &connections["legacy"], self.policy)?;

        let policy = without_foreign(&document, &sharing)?;
        let settings = KeptRules::of(&policy)?.settings(self.connections);
        let recorded = ledger.table_settings()?;
        let otherwise: Vec<_> = sharing.foreign.keys().filter(|table| recorded.get(table) != Some(&settings)).collect();
        let document = overlap::excluding(&document, &otherwise)?;
        let published = with_selected_source(&node.client, &policy, published)?;

        let job = CopyJob { connections: &connections, document: &document, policy: &policy, ..self };
        let (rechecks, unused_masks) = job.update(&node.client, ledger, published)?;
        let rows = selected(&node.client, &policy)?;
        if sharing.has_other_sources() {
            warn_of_dropped(&unpublished, &rows);
        }
        let copied = rows.iter().filter(|row| !rechecks.contains_key(&row.id));
        ledger.record_paths(&node.client, &connections["legacy"], copied)?;
        let mut tables = result::gather(&node.client, &ledger.path, &rows, rechecks)?;
        node.stop()?;
        // Two commands that hold one ledger each must not wait for the other's.
        drop(lock);
        job.update_overlaps(ledgers, &mut tables)?;
        result::show(&self.arguments.source, &tables, &unused_masks, &ledger.path)
    }
}

/// Names the stopped tables of other sources. This command's policy does not have them, so no status shows them any more.
fn warn_of_dropped(unpublished: &[MigrationRow], own: &[MigrationRow]) {
    let stopped = unpublished.iter().filter(|row| row.phase.is_stopped());
    let dropped = stopped.filter(|row| own.iter().all(|one| one.dataset != row.dataset));
    let names = output::some_of(dropped.map(|row| &row.dataset));
    if !names.is_empty() {
        note!("warning: an earlier copy has not published {names}. Only repeating that copy shows the cause again.");
    }
}

/// The policy by which a command chooses its own tables among those of the ledger.
fn without_foreign(document: &str, sharing: &Sharing) -> Result<Policy> {
    let mut policy = skein_policy::parse(document).map_err(|_| anyhow!("the policy is not valid"))?;
    for table in sharing.foreign.keys() {
        policy.spec.source.exclude.push(table.to_string().parse()?);
    }
    Ok(policy)
}

impl CopyJob<'_> {
    /// Copies the selected tables that the `ledger` has not `published`, and syncs and verifies the others.
    fn update(
        self,
        client: &Client,
        ledger: &LedgerFolder,
        published: Vec<MigrationRow>,
    ) -> Result<(Rechecks, Vec<UnusedMask>)> {
        let Self { arguments, connections, document, policy, .. } = self;
        let roll_back = |rows: &[MigrationRow], why: &str| {
            ledger.mark_for_retry(rows)?;
            anew::roll_back(client, rows, why)
        };
        if arguments.anew && !published.is_empty() {
            anew::check_plans(client, ledger, &published, connections, policy, document)?;
            let (same, moved): (Vec<_>, Vec<_>) = published.into_iter().partition(|row| keeps_target(policy, row));
            roll_back(&same, "copying anew")?;
            roll_back(&moved, "rolling back, because the policy now names another target")?;
        } else {
            roll_back(&anew::erased(client, published)?, "gone from the target, and copied again")?;
            let kept: Vec<_> = selected(client, policy)?.into_iter().filter(is_published).collect();
            earlier::check_reading(client, &kept, connections, document, policy)?;
        }
        let Copied { earlier, unused_masks } = copy(client, ledger, self)?;
        let mut rechecks = recheck::run(client, earlier, arguments.verify)?;
        let gone = anew::gone(client, selected(client, policy)?)?;
        if !gone.is_empty() {
            roll_back(&gone, "gone from the catalog, and copied again")?;
            let kept: BTreeSet<_> = copy(client, ledger, self)?.earlier.iter().map(|row| row.id).collect();
            rechecks.retain(|id, _| kept.contains(id));
        }
        Ok((rechecks, unused_masks))
    }

    /// Updates the tables whose targets exist because a command with another SOURCE has published them, and replaces their results.
    fn update_overlaps(self, ledgers: &Ledgers, tables: &mut [CopiedTable]) -> Result<()> {
        let mut refused: Vec<&mut CopiedTable> = tables.iter_mut().filter(|table| table.is_foreign()).collect();
        for part in refused.chunks_mut(TABLES_PER_POLICY) {
            let mut open: BTreeMap<TableName, &mut CopiedTable> =
                part.iter_mut().map(|table| (table.row().dataset.clone(), &mut **table)).collect();
            let document = overlap::narrowed(self.document, open.keys())?;
            // The other tables are published by now, so no error may hide their result.
            let overlaps =
                ledgers.overlaps(self.source, self.connections, &document).unwrap_or_else(|error| unchecked(&error));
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
        let node = OwnNode::start_as("overlap", &overlap.ledger.path, self.connections)?;
        let mut shared = selected(&node.client, self.policy)?;
        shared.retain(|row| targets.get(&row.dataset) == Some(&row.target));
        if shared.is_empty() {
            return node.stop().map(|()| Vec::new());
        }
        let document = overlap::narrowed(self.document, shared.iter().map(|row| &row.dataset))?;
        let document = losses::with_answers(&node.client, &document, &self.arguments.accept)?;
        let policy = skein_policy::parse(&document).map_err(|_| anyhow!("a policy cannot name these tables"))?;
        settle_earlier_work(&node.client, &policy)?;
        let published = selected(&node.client, &policy)?.into_iter().filter(is_published).collect();
        // The ledger's own command finishes this work if it is interrupted.
        let job = CopyJob { source: &overlap.source, document: &document, policy: &policy, ..self };
        let (rechecks, _) = job.update(&node.client, &overlap.ledger, published)?;
        let tables = result::gather(&node.client, &overlap.ledger.path, &selected(&node.client, &policy)?, rechecks)?;
        node.stop().map(|()| tables)
    }
}

/// Shows the plans. The targets of the `published` tables are expected to exist.
pub(super) fn dry_run(client: &Client, source: &str, document: &str, published: &BTreeSet<TableName>) -> Result<Exit> {
    let (mut planned, mut totals, remarks) = plan::planned(client, document)?;
    let mut earlier = Vec::new();
    planned.retain_mut(|one| {
        if let Planned::Refused(refusal) = &mut one.planned
            && published.contains(&refusal.dataset)
        {
            refusal.problems.retain(|problem| !matches!(problem.code, Code::TargetExists | Code::TargetCollision));
            if refusal.problems.is_empty() {
                earlier.push(refusal.dataset.clone());
                totals.refused -= 1;
                totals.settled += 1;
                return false;
            }
        }
        true
    });
    let mut names = earlier.clone();
    for one in &mut planned {
        match &mut one.planned {
            Planned::Ready(plan) => names.push(plan.source.dataset.clone()),
            Planned::Refused(refusal) => {
                names.push(refusal.dataset.clone());
                refusal.problems = refusal.problems.drain(..).map(advice::within_dry_run).collect();
            }
        }
    }
    // As a tree of JSON values, a plan takes several times its own memory.
    let answer =
        || json!({ "datasets": planned, "totals": totals, "published": earlier, "unusedMasks": remarks.unused_masks });
    if output::is_text() || !output::document(&answer())? {
        let plans = || planned.iter().filter_map(plan::ready);
        let tone = if totals.refused == 0 { Tone::Good } else { Tone::Bad };
        plan::print_verdict(tone, &format!("Dry run: {}", plan::summary(&totals).trim()), &remarks.unused_masks)?;
        output::say(&understood::tables(source, names.iter()))?;
        let unchecked = "published earlier, and not checked in a dry run; a copy syncs and verifies published tables.";
        output::print(&understood::notes(earlier.iter().map(|table| (table, vec![unchecked.to_owned()]))))?;
        let sources: Vec<_> = plans().take(LISTED).map(|plan| &plan.source).collect();
        if planned.len() == 1 || output::is_verbose() {
            output::print(&understood::sources(&sources))?;
        }
        output::print(&understood::layout_warning(&sources))?;
        output::print(&match planned.as_slice() {
            [] => String::new(),
            [one] => format!("\n{}", plan::whole(one)),
            all => {
                let notes =
                    plans().map(|plan| (&plan.source.dataset, PlanDiff::further_notes(plan, output::is_verbose())));
                plan::table(all) + &understood::notes(notes)
            }
        })?;
    }
    Ok(Exit::NotCommitted.unless(totals.refused == 0))
}

pub(super) fn selected(client: &Client, policy: &Policy) -> Result<Vec<MigrationRow>> {
    let mut rows = client.all_migrations(&[])?;
    rows.retain(|row| row.phase != Phase::Cancelled);
    let mut rows = with_selected_source(client, policy, rows)?;
    // A migration that was rolled back counts only until another one has taken its place.
    rows.sort_by_key(|row| (row.dataset.clone(), row.phase == Phase::RolledBack, std::cmp::Reverse(row.generation)));
    rows.dedup_by(|later, first| later.dataset == first.dataset && later.phase == Phase::RolledBack);
    Ok(rows)
}

fn with_selected_source(client: &Client, policy: &Policy, rows: Vec<MigrationRow>) -> Result<Vec<MigrationRow>> {
    let is_selected = |source: &TableName| policy.spec.source.selects(source);
    let mut selected = Vec::new();
    for row in rows {
        if is_selected(&row.dataset) || anew::sources_of(client, &row)?.iter().any(is_selected) {
            selected.push(row);
        }
    }
    Ok(selected)
}

fn keeps_target(policy: &Policy, row: &MigrationRow) -> bool {
    policy.spec.target.name.render(&row.dataset) == row.target
}

/// Ends what an earlier command left open. Its rollbacks finish, so that each table is either published or not. Its rounds that are
/// stopped or wait for an approval are discarded: the source may have changed since. A first load that waits is paused, so that
/// [`copy`] retries it.
fn settle_earlier_work(client: &Client, policy: &Policy) -> Result<()> {
    let mut rows = selected(client, policy)?;
    if rows.iter().any(|row| row.phase == Phase::RollingBack) {
        wait::until(client, POLICY, |status| status::count(status, &[Phase::RollingBack]) == 0)?;
        rows = selected(client, policy)?;
    }
    let (mut rows, mut loads): (Vec<_>, Vec<_>) = rows.into_iter().partition(is_published);
    loads.retain(|row| row.question.is_some());
    anew::act(client, Action::Pause, &loads)?;
    rows.retain(|row| matches!(row.phase, Phase::Approval | Phase::Paused | Phase::Quarantined));
    let refused = refused_ids(&anew::act(client, Action::Cancel, &rows)?);
    // A round whose commit may have been applied cannot be discarded. If it cannot go on either, its problem is shown at the end.
    rows.retain(|row| refused.contains(&row.id));
    anew::act(client, Action::Resume, &rows).map(drop)
}

struct Copied {
    /// The tables that were published before.
    earlier: Vec<MigrationRow>,
    unused_masks: Vec<UnusedMask>,
}

/// Copies the tables that are not published yet.
fn copy(client: &Client, ledger: &LedgerFolder, job: CopyJob<'_>) -> Result<Copied> {
    let CopyJob { source, connections, document, policy, .. } = job;
    let folder = &ledger.path;
    let before = selected(client, policy)?;
    let rules = KeptRules::of(policy)?;
    rules.check(folder, &before, policy)?;
    let document = &kept_rules::with_earlier_limit(client, document)?;
    let applied = client.apply(document, "skein copy")?;
    rules.record(folder, applied.generation)?;
    ledger.mark_unfinished(source)?;
    let done: u64 =
        before.iter().filter(|row| row.phase != Phase::RolledBack).map(|row| u64::from(row.batches_done)).sum();
    if done > 0 && before.iter().any(|row| row.phase.is_active()) {
        note!("resuming: {} done already", output::counted_as(done, "batch is", "batches are"));
    }
    let mut rows = selected(client, policy)?;
    ledger.record_settings(&rows, rules.settings(connections))?;
    let stopped: BTreeSet<_> = before.iter().filter(|row| row.phase.is_stopped()).map(|row| row.id).collect();
    let mut marked = ledger.marked_for_retry()?;
    rows.retain(|row| {
        let is_marked = marked.remove(&row.dataset);
        match row.phase {
            // A person's rollback lasts until a person ends it.
            Phase::RolledBack => is_marked || job.arguments.anew,
            phase => phase.is_stopped() && stopped.contains(&row.id),
        }
    });
    // One that cannot be retried keeps its problem, which is shown at the end.
    anew::act(client, Action::Retry, &rows)?;
    ledger.store_marks_for_retry(&marked)?;
    wait::until(client, POLICY, wait::at_rest)?;
    ledger.mark_finished()?;
    Ok(Copied { earlier: before.into_iter().filter(is_published).collect(), unused_masks: applied.unused_masks })
}
