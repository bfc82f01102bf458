//! `copy`: migrates tables with nothing else set up.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::{Result, bail};
use serde_json::{Value, json};
use skein_ledger::Phase;
use skein_model::connection::is_object;
use skein_model::hash::Hash256;
use skein_model::ids::Generation;
use skein_model::plan::{Plan, Planned};
use skein_model::problem::Code;
use skein_policy::Policy;
use skein_protocol::api::{Action, ApplyAnswer, MigrationDetail, MigrationRow, PlannedDataset, Report};

use super::connections::{absolute, lake, legacy, warehouse_below};
use super::recheck::{self, Checked, Rechecks};
use super::rules::{PolicyArguments, policy_of};
use super::table_paths::TablePaths;
use super::{OwnNode, advice, anew, earlier, on_interrupt, scratch, understood, write};
use crate::args::CopyArgs;
use crate::client::Client;
use crate::commands::{plan, wait};
use crate::exit::Exit;
use crate::output::Format;
use crate::output::{self, Table, note};

const POLICY: &str = "copy";
/// Tables that are listed one by one. `-o json` has all.
const LISTED: usize = 20;
const SHOWN_ANOMALIES: usize = 3;

pub(crate) fn run(arguments: &CopyArgs, format: Format) -> Result<Exit> {
    let (source, target) = (absolute(&arguments.source)?, absolute(&arguments.target)?);
    let (document, policy) = policy_of(&PolicyArguments {
        command: POLICY,
        source: &arguments.source,
        reading: &arguments.reading,
        policy: arguments.policy.as_deref(),
        file_types: arguments.file_types,
    })?;
    let mut reading = arguments.reading.clone();
    reading.include.clone_from(&policy.spec.source.include);
    let state = match &arguments.state {
        Some(state) => PathBuf::from(absolute(&state.to_string_lossy())?),
        None if is_object(&target) => PathBuf::from(absolute("skein-state")?),
        None => Path::new(&target).join(".skein"),
    };
    for (what, written) in [("target", Path::new(&target)), ("folder for progress", &state)] {
        if written.starts_with(&source) {
            bail!(
                "the {what} {} is inside the source, which is never written to\nnext: name a folder beside it",
                written.display()
            );
        }
    }
    let pair = format!("{source}\n{target}\n{}", arguments.catalog.as_deref().unwrap_or_default());
    let folder = state.join(Hash256::of(pair.as_bytes()).short());
    if !reading.describes_folders()
        && !folder.exists()
        && let Some(warehouse) = warehouse_below(Path::new(&source))
    {
        bail!(
            "{source} is the folder above a warehouse\nnext: name {}, which has the NAME.db folders; or say with --layout how to read this one",
            warehouse.display()
        );
    }
    let mut connections = json!({ "legacy": legacy(&source, &reading)?, "lake": lake(&target, arguments.catalog.as_deref(), &state, &reading)? });
    let is_layout_told = reading.layout.is_some() || !reading.folder_columns.is_empty();
    earlier::keep_layout(&folder, &mut connections["legacy"], is_layout_told)?;
    let mut paths = TablePaths::load(&folder, &connections["legacy"])?;
    paths.add_to(&mut connections["legacy"])?;
    if let Some(file) = &arguments.save_description {
        if Path::new(&absolute(&file.to_string_lossy())?).starts_with(&source) {
            bail!("{} is inside the source, which is never written to\nnext: name a file beside it", file.display());
        }
        super::description::save(file, &connections, &document)?;
    }
    if arguments.dry_run {
        // A node on the real state would go on with what it had begun.
        let folder = scratch()?;
        return dry_run(&OwnNode::start(folder.path(), &connections)?.client, &arguments.source, &document, format);
    }
    let mut node = OwnNode::start(&folder, &connections)?;
    on_interrupt(if arguments.anew {
        "interrupted: the same command without --anew goes on, and repeats no finished batch"
    } else {
        "interrupted: the same command goes on, and repeats no finished batch"
    })?;
    discard_stopped_rounds(&node.client, &policy)?;
    let published: Vec<_> = selected(&node.client, &policy)?.into_iter().filter(is_published).collect();
    // An earlier release, or a command that was interrupted, has not recorded the paths of its tables.
    let unrecorded: Vec<_> = published.iter().filter(|row| !paths.has(&row.dataset)).collect();
    if paths.record(&node.client, unrecorded.into_iter())? {
        node.stop()?;
        paths.add_to(&mut connections["legacy"])?;
        node = OwnNode::start(&folder, &connections)?;
    }
    if arguments.anew && !published.is_empty() {
        anew::check_sources(&published, &connections, &document)?;
        anew::roll_back(&node.client, &published, "copying anew")?;
    } else {
        anew::roll_back(
            &node.client,
            &anew::erased(&node.client, published)?,
            "gone from the target, and copied again",
        )?;
        let kept: Vec<_> = selected(&node.client, &policy)?.into_iter().filter(is_published).collect();
        earlier::check_reading(&node.client, &kept, &connections, &document, &policy)?;
    }
    let announce = |rows: &[MigrationRow]| match format {
        Format::Table => output::say(&understood::tables(&arguments.source, rows.iter().map(|row| &row.dataset))),
        _ => Ok(()),
    };
    let earlier = copy(&node.client, &folder, &document, &policy, announce)?;
    let mut rechecks = recheck::run(&node.client, earlier, arguments.verify)?;
    let gone = anew::gone(&node.client, selected(&node.client, &policy)?)?;
    if !gone.is_empty() {
        anew::roll_back(&node.client, &gone, "gone from the catalog, and copied again")?;
        let kept = copy(&node.client, &folder, &document, &policy, |_| Ok(()))?;
        let kept: BTreeSet<_> = kept.iter().map(|row| row.id).collect();
        rechecks.retain(|id, _| kept.contains(id));
    }
    let rows = selected(&node.client, &policy)?;
    paths.record(&node.client, rows.iter().filter(|row| !rechecks.contains_key(&row.id)))?;
    let exit = conclude(&node.client, &folder, &rows, &rechecks, format)?;
    node.stop().map(|()| exit)
}

pub(super) fn dry_run(client: &Client, source: &str, document: &str, format: Format) -> Result<Exit> {
    let (mut planned, totals, _) = plan::planned(client, document)?;
    let mut names = Vec::new();
    for one in &mut planned {
        match &mut one.planned {
            Planned::Ready(plan) => names.push(plan.source.dataset.clone()),
            Planned::Refused(refusal) => {
                names.push(refusal.dataset.clone());
                refusal.problems =
                    refusal.problems.drain(..).map(|problem| advice::within_copy(problem, false)).collect();
            }
        }
    }
    // As a tree of JSON values, a plan takes several times its own memory.
    if format == Format::Table || !output::document(format, &json!({ "datasets": planned, "totals": totals }))? {
        let plans = || planned.iter().filter_map(ready);
        output::say(&understood::tables(source, names.iter()))?;
        output::print(&understood::sources(&plans().take(LISTED).map(|plan| plan.source.clone()).collect::<Vec<_>>()))?;
        output::print(&match planned.as_slice() {
            [one] => plan::whole(one),
            all => {
                let notes = plans().map(|plan| (&plan.source.dataset, plan.notes.sentences_beside(&plan.omissions)));
                plan::table(all) + &understood::notes(notes)
            }
        })?;
        output::say_lines(&plan::summary(&totals))?;
    }
    Ok(if totals.refused == 0 { Exit::Success } else { Exit::NotCommitted })
}

fn ready(one: &PlannedDataset) -> Option<&Plan> {
    match &one.planned {
        Planned::Ready(plan) => Some(plan),
        Planned::Refused(_) => None,
    }
}

pub(super) fn selected(client: &Client, policy: &Policy) -> Result<Vec<MigrationRow>> {
    let all = client.migrations(&[], u32::MAX)?.items.into_iter();
    let mut rows: Vec<_> =
        all.filter(|row| policy.spec.source.selects(&row.dataset) && row.phase != Phase::Cancelled).collect();
    // A migration that was rolled back counts only until another one has taken its place.
    rows.sort_by_key(|row| (row.dataset.clone(), row.phase == Phase::RolledBack, std::cmp::Reverse(row.generation)));
    rows.dedup_by(|later, first| later.dataset == first.dataset && later.phase == Phase::RolledBack);
    Ok(rows)
}

/// Discards the rounds that an earlier command left stopped or waiting for an approval: the source may have changed since.
fn discard_stopped_rounds(client: &Client, policy: &Policy) -> Result<()> {
    let mut rows = selected(client, policy)?;
    rows.retain(|row| is_published(row) && matches!(row.phase, Phase::Approval | Phase::Paused | Phase::Quarantined));
    let refused: BTreeSet<_> =
        anew::act(client, Action::Cancel, &rows)?.refused.iter().map(|one| one.migration).collect();
    // A round whose commit may have been applied cannot be discarded. If it cannot go on either, its problem is shown at the end.
    rows.retain(|row| refused.contains(&row.id));
    anew::act(client, Action::Resume, &rows).map(drop)
}

/// Copies the tables that are not published yet, and returns the others.
fn copy(
    client: &Client,
    folder: &Path,
    document: &str,
    policy: &Policy,
    announce: impl Fn(&[MigrationRow]) -> Result<()>,
) -> Result<Vec<MigrationRow>> {
    let before = selected(client, policy)?;
    let rules = check_rules(folder, policy, &before)?;
    let applied: ApplyAnswer = client.post_policy("/v1/policies", &[("reason", "skein copy")], document, None)?;
    write(&rules_file(folder, applied.generation), &rules)?;
    let done: u64 =
        before.iter().filter(|row| row.phase != Phase::RolledBack).map(|row| u64::from(row.batches_done)).sum();
    if done > 0 {
        note!("resuming: {} done already", output::counted(done, "batch is", "batches are"));
    }
    let mut rows = selected(client, policy)?;
    announce(&rows)?;
    let is_stopped = |row: &MigrationRow| matches!(row.phase, Phase::Paused | Phase::Quarantined | Phase::RolledBack);
    let stopped: BTreeSet<_> = before.iter().filter(|row| is_stopped(row)).map(|row| row.id).collect();
    rows.retain(|row| is_stopped(row) && stopped.contains(&row.id));
    // One that cannot be retried keeps its problem, which is shown at the end.
    anew::act(client, Action::Retry, &rows)?;
    wait::until(client, POLICY, wait::at_rest)?;
    Ok(before.into_iter().filter(is_published).collect())
}

/// A published table keeps the rules that it was made with, so other rules would be passed over in silence.
fn check_rules(folder: &Path, policy: &Policy, before: &[MigrationRow]) -> Result<String> {
    let mut rules = serde_json::to_value(&policy.spec)?;
    (rules["source"], rules["run"]) = (Value::Null, Value::Null);
    if policy.spec.source.read.iter().any(|rule| rule.file_types == Some(true)) {
        rules["fileTypes"] = Value::Bool(true);
    }
    let rules = rules.to_string();
    let generations: BTreeMap<_, _> =
        before.iter().filter(|row| is_published(row)).map(|row| (row.generation, row)).collect();
    for (generation, row) in generations {
        // A command that is killed just after it has applied the policy leaves no file.
        if std::fs::read_to_string(rules_file(folder, generation)).is_ok_and(|earlier| earlier != rules) {
            bail!(
                "{} was published with other rules\nnext: pass the same --policy and --file-types as then, or add --anew to copy it from the beginning",
                row.target
            );
        }
    }
    Ok(rules)
}

fn rules_file(folder: &Path, generation: Generation) -> PathBuf {
    folder.join(format!("rules-{generation}.json"))
}

fn is_published(row: &MigrationRow) -> bool {
    row.phase == Phase::Committed || (row.follow.is_some() && row.phase != Phase::RolledBack)
}

fn conclude(
    client: &Client,
    folder: &Path,
    rows: &[MigrationRow],
    rechecks: &Rechecks,
    format: Format,
) -> Result<Exit> {
    let checked = |row: &MigrationRow| rechecks.get(&row.id).map_or(Checked::Rows, |recheck| recheck.checked);
    let is_done = |row: &&MigrationRow| {
        row.phase == Phase::Committed
            // A proved table is done, even if the removal of its staged files waits for an outage.
            && row.problem.is_none_or(|code| code == Code::ConnectionResting)
            && checked(row) != Checked::Failed
            && row.follow.as_ref().is_none_or(|follow| follow.behind == 0)
    };
    let (done, others): (Vec<_>, Vec<_>) = rows.iter().partition(is_done);
    let exit = if others.is_empty() { Exit::Success } else { Exit::NotCommitted };
    let report = |row: &MigrationRow| client.get::<Report>(&format!("/v1/migrations/{}/report", row.id), &[]);
    if format != Format::Table {
        let reports: Vec<Report> = rows.iter().map(report).collect::<Result<_>>()?;
        return output::document(
            format,
            &json!({ "tables": reports, "publishedEarlier": rechecks.values().collect::<Vec<_>>() }),
        )
        .map(|_| exit);
    }
    let reports: Vec<Report> = done.iter().map(|row| report(row)).collect::<Result<_>>()?;
    let copied: Vec<&Report> =
        reports.iter().filter(|report| !rechecks.contains_key(&report.migration.row.id)).collect();
    let mut sources = Vec::new();
    for report in copied.iter().take(LISTED) {
        let planned: PlannedDataset = client.get(&format!("/v1/migrations/{}/plan", report.migration.row.id), &[])?;
        sources.extend(ready(&planned).map(|plan| plan.source.clone()));
    }
    output::print(&understood::sources(&sources))?;
    let mut table = Table::new(&["TABLE", ">ROWS", "?CHECKSUM EXPECTED", "READ BACK"]);
    for report in reports.iter().take(LISTED) {
        let row = &report.migration.row;
        let sums = match (rechecks.get(&row.id).map(|recheck| recheck.checked), &report.table) {
            (None, Some(evidence)) => [evidence.expected.sum.to_string(), "equal".to_owned()],
            (None | Some(Checked::Rows), _) => [String::new(), "equal".to_owned()],
            (Some(Checked::Metadata), _) => [String::new(), "earlier; its files are present".to_owned()],
            (Some(Checked::Nothing | Checked::Failed), _) => [String::new(), "earlier; not checked now".to_owned()],
        };
        let rows = output::number(row.follow.as_ref().map_or(row.rows_out, |follow| follow.rows));
        table.row([row.target.to_string(), rows].into_iter().chain(sums).map(Into::into).collect());
    }
    output::print(&(table.render() + &understood::rest(reports.len(), LISTED)))?;
    for recheck in rechecks.values() {
        for event in &recheck.events {
            output::say(&format!("{}\n", output::one_line(&format!("{}: {event}", recheck.target))))?;
        }
    }
    if let Some(first) = reports.first() {
        let verdict = match done.as_slice() {
            [only] if !rechecks.contains_key(&only.id) => first.verdict.clone(),
            _ => verdict(&done.iter().map(|row| checked(row)).collect::<Vec<_>>()),
        };
        output::say(&format!("\n{verdict}\n"))?;
        if !copied.is_empty() {
            output::print(&understood::changed_values(&copied))?;
            output::print(&understood::omissions_and_notes(&copied))?;
        }
        let earlier = reports.iter().filter_map(|report| Some((rechecks.get(&report.migration.row.id)?, report)));
        output::print(&output::omissions(earlier.map(|(recheck, report)| (&recheck.target, &report.omissions))))?;
        let of_rounds = rechecks.iter().map(|(id, recheck)| {
            let report = reports.iter().find(|report| report.migration.row.id == *id);
            let notes = report
                .map_or_else(|| recheck.notes.sentences(), |report| recheck.notes.sentences_beside(&report.omissions));
            (&recheck.target, notes)
        });
        output::print(&understood::notes(of_rounds))?;
        for report in reports.iter().filter(|report| !report.anomalies.causes.is_empty()).take(LISTED) {
            let findings = crate::commands::migrations::anomalies::render(&report.anomalies, SHOWN_ANOMALIES);
            output::print(&format!(
                "\n{}\n{findings}",
                output::bold(&format!("anomalies of {}", report.migration.row.target))
            ))?;
        }
        for hint in &first.readers {
            output::print(&format!(
                "\n{}\n{}\n",
                output::bold(&format!("to read {} with {}", first.migration.row.target, hint.reader)),
                output::reader(hint)
            ))?;
        }
    }
    let mut problems = Vec::new();
    for row in &others {
        match client.get::<MigrationDetail>(&format!("/v1/migrations/{}", row.id), &[])?.problem {
            Some(problem) => problems.push((row.dataset.to_string(), advice::within_copy(problem, is_published(row)))),
            None if row.follow.as_ref().is_some_and(|one| one.behind == 0 && one.question.is_none()) => {
                note!("{} is not verified", row.dataset)
            }
            None => note!(
                "{} is behind its source: {}",
                row.dataset,
                row.follow.as_ref().map_or("", |one| one.question.as_ref().unwrap_or(&one.summary))
            ),
        }
    }
    if exit != Exit::Success {
        output::tell(&format!(
            "\n{}",
            output::by_cause("stopped", problems.iter().map(|(name, problem)| (name.clone(), problem)))
        ));
        if others.iter().any(|row| is_published(row) && row.problem.is_none()) {
            note!("to accept a change of columns or rows, {}", advice::ANEW);
        }
        note!(
            "next: do that and run the command again, or select other tables with --include. The node's log is {}",
            folder.join("node.log").display()
        );
    }
    Ok(exit)
}

/// Says of the published tables exactly what this command has checked.
fn verdict(tables: &[Checked]) -> String {
    let mut text = format!("{} published.", output::counted(tables.len() as u64, "table is", "tables are"));
    if tables.iter().all(|checked| *checked == Checked::Rows) {
        let subject = if tables.len() == 1 { "It" } else { "Each" };
        return format!("{text} {subject} was read back and equals its source under the rules.");
    }
    for (kind, words) in [
        (Checked::Rows, "Read back, and equal to the source under the rules"),
        (
            Checked::Metadata,
            "Published earlier, in step with the source, and with every data file at its recorded size",
        ),
        (Checked::Nothing, "Published earlier, and not checked now"),
    ] {
        let count = tables.iter().filter(|checked| **checked == kind).count();
        if count > 0 {
            text.push_str(&format!(" {words}: {}.", output::number(count as u64)));
        }
    }
    if tables.contains(&Checked::Metadata) {
        text.push_str(" Rows that were copied earlier were not read again; --verify does that.");
    }
    text
}
