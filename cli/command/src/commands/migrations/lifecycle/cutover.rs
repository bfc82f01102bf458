//! `cutover` and `cutovers`: hand tables over to their writers, and take them back.

use std::collections::BTreeSet;

use anyhow::{Result, bail};
use skein_ledger::Phase;
use skein_ledger::cutover::{CutoverDecision, CutoverStep};
use skein_model::problem::{Code, Problem};
use skein_protocol::api::{
    CutoverDecisionRequest, CutoverRequest, CutoverTable, CutoverView, HandoverRequest, MigrationRow, NextKind,
};
use skein_protocol::readiness::{ReadinessItem, ReadinessState};

use super::super::rounds::INTERVAL;
use super::super::selection::{Selection, SkippedTable};
use super::{ask, handover, run_tasks, select};
use crate::args::CutoverArgs;
use crate::client::Client;
use crate::exit::Exit;
use crate::next_step;
use crate::output::Format;
use crate::output::{self, Table, Tone, note};
use crate::progress::Progress;

pub(crate) fn run(client: &Client, arguments: &CutoverArgs, format: Format) -> Result<Exit> {
    match arguments {
        CutoverArgs { approve: true, .. } => decide(client, arguments, CutoverDecision::Approve, format),
        CutoverArgs { confirm: true, .. } => decide(client, arguments, CutoverDecision::Confirm, format),
        CutoverArgs { abort: true, .. } => decide(client, arguments, CutoverDecision::Abort, format),
        CutoverArgs { revert: true, .. } => revert(client, arguments, format),
        _ => request(client, arguments, format),
    }
}

fn request(client: &Client, arguments: &CutoverArgs, format: Format) -> Result<Exit> {
    let selection = tables_to_hand_over(client, arguments)?;
    if selection.tables.is_empty() {
        let none = "none of these tables is left to cut over\nnext: `skein list` shows how far they are";
        return selection.announced(format, none).map(|_| Exit::Failure);
    }
    let Selection { mut tables, skipped } = selection;
    let migrations = tables.iter().map(|row| row.id).collect();
    let request = CutoverRequest {
        migrations,
        dry_run: true,
        ignore_writers: arguments.ignore_writers,
        skip_blocked: arguments.skip_blocked,
        reason: arguments.reason.clone(),
    };
    let mut preview: CutoverView = client.post("/v1/cutovers", &request)?;
    preview.skipped.extend(skipped.into_iter().map(left_out));
    // A table that has become ready since the preview stays out: nobody expects its writers to be stopped.
    let spared: BTreeSet<_> = preview.skipped.iter().map(|table| table.migration).collect();
    tables.retain(|row| !spared.contains(&row.id));
    for row in tables.iter().filter(|row| row.old_rules.is_some()) {
        note!("warning: {} may lack the policy's new rules. Sync it first, or the cut-over can fail.", row.dataset);
    }
    if arguments.dry_run || preview.problem.is_some() {
        print(&preview, format)?;
        if format == Format::Table {
            suggest_after_preview(client, &preview, &tables);
        }
        return Ok(if preview.problem.is_some() { Exit::Failure } else { Exit::Success });
    }
    if !arguments.yes {
        let confirmation = next_step::matching(client, NextKind::CutOver, &tables).and_then(|step| step.confirmation);
        note!("{}", verdict(&preview));
        output::tell(&text(&preview, confirmation.is_none()));
        confirmation.iter().for_each(|effect| note!("\n{effect}"));
    } else {
        for item in preview.readiness.iter().filter(|item| item.state == ReadinessState::Open) {
            note!("warning: \"{}\" is open: {}", item.name, output::one_line(&item.cure));
        }
    }
    ask("cut over", &tables, arguments.yes)?;
    let migrations = tables.iter().map(|row| row.id).collect();
    let mut cutover: CutoverView =
        client.post("/v1/cutovers", &CutoverRequest { migrations, dry_run: false, ..request })?;
    cutover.skipped.extend(preview.skipped);
    follow(client, cutover, format)
}

fn suggest_after_preview(client: &Client, preview: &CutoverView, tables: &[MigrationRow]) {
    let step = if preview.problem.is_none() {
        next_step::matching(client, NextKind::CutOver, tables)
    } else {
        if preview.tables.len() > 1 && preview.tables.iter().any(|table| table.problem.is_none()) {
            note!("\nWith --skip-blocked, the other tables go ahead.");
        }
        let blocked = preview.tables.iter().find(|table| table.problem.is_some()).or(preview.tables.first());
        let step = blocked.and_then(|table| next_step::read_of_table(client, &table.migration.to_string()));
        // The node's step does not know the gates that only a preview judges. Their cures are printed above.
        step.filter(|step| step.kind != NextKind::CutOver)
    };
    if step.is_some() {
        next_step::print(step.as_ref(), None);
    }
}

fn tables_to_hand_over(client: &Client, arguments: &CutoverArgs) -> Result<Selection> {
    // A table that is not published yet is chosen too, and holds up the others of its policy.
    let why_skipped = |row: &MigrationRow| match row.phase {
        Phase::Cancelled | Phase::RolledBack => Some(format!("it is in phase {}", row.phase)),
        _ if handover(row).is_some() => Some("it is cut over already".to_owned()),
        _ if row.is_left_out() => Some("it was unfollowed, or its policy excludes it".to_owned()),
        _ => None,
    };
    let Selection { tables, mut skipped } = Selection::read(client, &arguments.choice, why_skipped)?;
    if let Some(unused) =
        arguments.except.iter().find(|pattern| !tables.iter().any(|row| pattern.matches(&row.dataset)))
    {
        bail!(
            "--except {unused} matches none of the tables that are left to cut over\nnext: correct it; `skein list` shows their names"
        );
    }
    let (excepted, tables): (Vec<_>, Vec<_>) =
        tables.into_iter().partition(|row| arguments.except.iter().any(|pattern| pattern.matches(&row.dataset)));
    skipped.extend(excepted.iter().map(|row| SkippedTable::new(row, "--except matches it".to_owned())));
    Ok(Selection { tables, skipped })
}

/// A skipped table in the form in which a cut-over lists the tables that it leaves out.
fn left_out(table: SkippedTable) -> CutoverTable {
    let problem = Problem::new(Code::WrongPhase, "the cut-over", table.why.clone(), "nothing, if that is intended");
    CutoverTable {
        migration: table.migration,
        problem: Some(problem.of(&table.dataset)),
        target: table.target,
        dataset: table.dataset,
        summary: table.why,
    }
}

fn decide(client: &Client, arguments: &CutoverArgs, decision: CutoverDecision, format: Format) -> Result<Exit> {
    let open =
        |row: &MigrationRow| row.follow.as_ref()?.cutover.filter(|(_, step)| !step.is_end()).map(|(number, _)| number);
    // The tables only identify the cut-over, and the decision holds for all of its tables. So none is skipped.
    let tables = Selection::read(client, &arguments.choice, |_| None)?.tables;
    let numbers: Vec<u64> = tables.iter().filter_map(open).collect::<BTreeSet<_>>().into_iter().collect();
    let [number] = numbers.as_slice() else {
        bail!(
            "these tables have {} open cut-overs, and one is needed\nnext: `skein cutovers` lists them; name a table of one",
            numbers.len()
        )
    };
    let request = CutoverDecisionRequest { decision, reason: arguments.reason.clone() };
    let mut cutover: CutoverView = client.post(&format!("/v1/cutovers/{number}/decision"), &request)?;
    if decision == CutoverDecision::Approve {
        if format == Format::Table && cutover.waits_for.is_none() && cutover.step <= CutoverStep::Verify {
            "approved".clone_into(&mut cutover.summary);
        }
        print(&cutover, format)?;
        suggest(&cutover);
        return Ok(Exit::Success);
    }
    let exit = follow(client, cutover, format)?;
    Ok(if decision == CutoverDecision::Abort { Exit::Success } else { exit })
}

fn revert(client: &Client, arguments: &CutoverArgs, format: Format) -> Result<Exit> {
    let is_stuck = |row: &MigrationRow| {
        row.follow.as_ref().and_then(|follow| follow.cutover).is_some_and(|(_, step)| step == CutoverStep::HandOver)
    };
    let Selection { tables, skipped } = select(client, &arguments.choice, format, "on probation", |row| {
        handover(row).map_or(is_stuck(row), |one| one.retired_at.is_none())
    })?;
    ask("revert the cut-over of", &tables, arguments.yes)?;
    let outcome = run_tasks(client, "/v1/revert", tables, |migrations| HandoverRequest {
        migrations,
        reason: arguments.reason.clone(),
    })?;
    let exit = super::tasks::tell("revert", &outcome, &skipped, "writers must use the sources again", format)?;
    if format == Format::Table {
        next_step::after(client, &outcome.done);
    }
    Ok(exit)
}

pub(crate) fn show(client: &Client, number: u64, wait: bool, format: Format) -> Result<Exit> {
    let cutover = client.get(&format!("/v1/cutovers/{number}"), &[])?;
    if wait {
        return follow(client, cutover, format);
    }
    print(&cutover, format)?;
    suggest(&cutover);
    Ok(Exit::Success)
}

pub(crate) fn list(client: &Client, format: Format) -> Result<Exit> {
    let cutovers: Vec<CutoverView> = client.get("/v1/cutovers", &[])?;
    if !output::document(format, &cutovers)? {
        let mut table = Table::new(&[">NUMBER", "POLICY", ">TABLES", "?BY", "~STATE", "PROBLEM"]);
        let mut problems = Vec::new();
        for CutoverView { number, policy, tables, requested_by, summary, step, problem, .. } in &cutovers {
            let problem = if step.is_end() { None } else { problem.as_ref() };
            problems.extend(problem.map(|problem| (number, problem)));
            let cells = [
                number.to_string(),
                policy.to_string(),
                tables.len().to_string(),
                requested_by.clone(),
                summary.clone(),
                problem.map(|problem| problem.code.to_string()).unwrap_or_default(),
            ];
            table.row(cells.map(Into::into).into());
        }
        output::print(&table.render())?;
        for (number, problem) in problems {
            output::print(&format!("\ncut-over {number} is held up\n{}", output::explained(problem, false)))?;
        }
        if cutovers.is_empty() {
            output::none("cut-overs", false);
        }
    }
    Ok(Exit::Success)
}

/// Shows a cut-over until it ends or needs a person. It goes on if the caller leaves.
fn follow(client: &Client, cutover: CutoverView, format: Format) -> Result<Exit> {
    let cutover = await_rest(client, cutover)?;
    print(&cutover, format)?;
    suggest(&cutover);
    Ok(if cutover.step == CutoverStep::Done { Exit::Success } else { Exit::NotCommitted })
}

pub(crate) fn await_rest(client: &Client, mut cutover: CutoverView) -> Result<CutoverView> {
    let skipped = std::mem::take(&mut cutover.skipped);
    let (mut progress, mut told) = (Progress::new(), None);
    let is_stuck = |cutover: &CutoverView| {
        matches!(cutover.step, CutoverStep::Approval | CutoverStep::HandOver)
            && cutover.tables.iter().any(|table| table.problem.is_some())
    };
    // A step of a later release may be an end, or may wait for a person.
    let is_unknown =
        || client.unknown_values().iter().any(|one| ["CutoverStep", "CutoverDecision"].contains(&&*one.name));
    while !cutover.step.is_end() && cutover.waits_for.is_none() && !is_stuck(&cutover) && !is_unknown() {
        if let Some(problem) = cutover.problem.as_ref().filter(|_| told != cutover.problem) {
            progress.end(&output::one_line(&format!("{}: {}. {}", problem.what, problem.why, problem.next)));
            told.clone_from(&cutover.problem);
        }
        let left = cutover.quiet_until.map(|end| end.saturating_sub(cutover.now).div_ceil(1_000));
        let countdown = left.map(|seconds| format!("{} left of the ", output::seconds(seconds))).unwrap_or_default();
        progress.show(&format!("cut-over {}: {countdown}{}", cutover.number, cutover.summary));
        std::thread::sleep(INTERVAL);
        cutover = client.get(&format!("/v1/cutovers/{}", cutover.number), &[])?;
    }
    progress.end("");
    Ok(CutoverView { skipped, ..cutover })
}

fn suggest(cutover: &CutoverView) {
    if cutover.step == CutoverStep::Done && !cutover.settings.has_command {
        note!("\nStart the writers on the new tables, if you have not done so.");
    }
    let policy = Some(cutover.policy.0.as_str());
    match (&cutover.next, cutover.waits_for) {
        // A node of an earlier release sends no step.
        (None, Some(CutoverDecision::Approve)) => {
            output::next_within(policy, "have an approver run", &["cutover", "--approve"]);
        }
        (None, Some(_)) => {
            output::next_within(policy, "stop the jobs that write these tables, then", &["cutover", "--confirm"]);
        }
        (None, None) if !cutover.step.is_end() => {
            output::next("watch the cut-over", &["cutovers", &cutover.number.to_string(), "--wait"]);
        }
        (step, _) => next_step::print(step.as_ref(), policy),
    }
}

fn print(cutover: &CutoverView, format: Format) -> Result<()> {
    if output::document(format, cutover)? {
        return Ok(());
    }
    let can_begin = cutover.number == 0 && cutover.problem.is_none();
    let tone = match cutover.step {
        _ if can_begin => Tone::Good,
        CutoverStep::Done => Tone::Good,
        _ if cutover.problem.is_some() => Tone::Bad,
        _ => Tone::Attention,
    };
    output::verdict(tone, &verdict(cutover))?;
    output::print(&text(cutover, can_begin))
}

fn verdict(cutover: &CutoverView) -> String {
    let name = if cutover.number == 0 { "cut-over".to_owned() } else { format!("cut-over {}", cutover.number) };
    format!("{name} of {}: {}", cutover.policy, cutover.summary)
}

fn steps(cutover: &CutoverView) -> String {
    let mut steps = Table::new(&["STEP", "BEGAN", "~WHAT"]);
    for step in &cutover.steps {
        steps.row(vec![
            step.name.clone().into(),
            step.began_at.map(output::time).unwrap_or_default().into(),
            step.what.clone().into(),
        ]);
    }
    steps.render()
}

/// Every table is named, because people must know whose writers to stop.
fn tables(cutover: &CutoverView) -> String {
    // With a swap of names, a table's state can have a warning about its folder.
    let needs_states = cutover.number == 0 || cutover.settings.rename && cutover.step == CutoverStep::Done;
    if !needs_states && !output::is_verbose() {
        let names = Vec::from_iter(cutover.tables.iter().map(|table| table.dataset.to_string()));
        return output::field("tables", 8, &names.join(", "));
    }
    let mut tables = Table::new(&["TABLE", "NEW NAME", "~STATE"]);
    for table in &cutover.tables {
        tables.row(vec![
            table.dataset.to_string().into(),
            table.target.to_string().into(),
            table.summary.clone().into(),
        ]);
    }
    tables.render()
}

/// Everything below the verdict, with the failures first.
fn text(cutover: &CutoverView, with_steps: bool) -> String {
    let of_tables =
        cutover.tables.iter().filter_map(|table| Some((table.dataset.to_string(), table.problem.as_ref()?)));
    let skipped = cutover.skipped.iter().filter_map(|table| Some((table.dataset.to_string(), table.problem.as_ref()?)));
    let is_own = cutover.number > 0 || cutover.tables.iter().all(|table| table.problem.is_none());
    let own = cutover.problem.as_ref().filter(|_| is_own).map(|problem| output::explained(problem, false));
    let writers = cutover.unmoved_writers.iter().map(|writer| format!("has not moved: {}\n", output::one_line(writer)));
    let parts = [
        own.unwrap_or_default(),
        output::all_by_cause("held up", of_tables),
        output::all_by_cause("left out", skipped),
        writers.collect(),
        tables(cutover),
        readiness(&cutover.readiness),
        if with_steps || output::is_verbose() { steps(cutover) } else { String::new() },
    ];
    parts.into_iter().filter(|part| !part.is_empty()).map(|part| format!("\n{part}")).collect()
}

/// The readiness items of a cut-over, the most pressing first. Items that are met need `--verbose`.
pub(crate) fn readiness(items: &[ReadinessItem]) -> String {
    let mut shown =
        Vec::from_iter(items.iter().filter(|item| item.state != ReadinessState::Met || output::is_verbose()));
    shown.sort_by_key(|item| (item.state == ReadinessState::Met, !item.is_required));
    let mut table = Table::new(&["READY TO CUT OVER?", "STATE", "~WHAT TO DO"]);
    for item in shown {
        let name = if item.is_required { format!("{} (required)", item.name) } else { item.name.clone() };
        table.row(vec![name.into(), item.state.name().to_owned().into(), item.cure.clone().into()]);
    }
    let mut text = table.render();
    for script in items.iter().flat_map(|item| &item.statements) {
        text += &format!("\n{script}\n");
    }
    text
}
