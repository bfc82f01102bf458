//! `cutover` and `cutovers`: hand tables over to their writers, and take them back.

mod commits;
mod revert;
mod view;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use itertools::Itertools;
use skein_ledger::Phase;
use skein_ledger::cutover::{CutoverDecision, CutoverStep};
use skein_model::problem::{Code, Problem};
use skein_protocol::api::{
    Condition, CutoverDecisionRequest, CutoverRequest, CutoverTable, CutoverView, MigrationRow, NextKind,
};
use skein_protocol::consumers::SeenCommits;
use skein_protocol::readiness::ReadinessState;

use super::selection::{Selection, SkippedTable};
use super::tasks::{handover, subject};
use crate::args::{Choice, CutoverArgs};
use crate::client::{Client, ids};
use crate::commands::wait::poll_interval;
use crate::exit::Exit;
use crate::input::{confirm, is_dialogue, on_interrupt, require_consent};
use crate::next_step;
use crate::output::{self, note, warnings};
use crate::progress::Progress;
pub(crate) use view::list;
use view::{print, suggest, text, verdict};

const INTERVAL: Duration = Duration::from_millis(100);

pub(crate) fn run(client: &Client, arguments: &CutoverArgs) -> Result<Exit> {
    match arguments {
        CutoverArgs { approve: true, .. } => decide(client, arguments, CutoverDecision::Approve),
        CutoverArgs { confirm: true, .. } => decide(client, arguments, CutoverDecision::Confirm),
        CutoverArgs { abort: true, .. } => decide(client, arguments, CutoverDecision::Abort),
        CutoverArgs { revert: true, .. } => revert::run(client, arguments),
        _ => request(client, arguments),
    }
}

fn request(client: &Client, arguments: &CutoverArgs) -> Result<Exit> {
    let selection = tables_to_hand_over(client, arguments)?;
    if selection.tables.is_empty() {
        let none = "none of these tables is left to cut over\nnext: `skein list` shows how far they are";
        return selection.required(none).map(|_| Exit::Failure);
    }
    let Selection { mut tables, skipped } = selection;
    if !arguments.dry_run
        && let Some((number, step)) = shared_cutover(&tables)
        && !step.is_end()
    {
        // A cut-over with further tables is not the one that is asked for, and the node refuses a second one.
        let open = read(client, number)?;
        if open.tables.len() == tables.len() {
            note!("Cut-over {number} of these tables is under way.");
            return accompany(client, open, arguments);
        }
    }
    let mut request = CutoverRequest {
        migrations: ids(&tables),
        dry_run: true,
        ignore_writers: arguments.ignore_writers,
        skip_blocked: arguments.skip_blocked,
        quick: true,
        reason: arguments.reason.clone(),
        ..CutoverRequest::default()
    };
    let mut preview: CutoverView = client.post("/v1/cutovers", &request)?;
    let first_request = request.clone();
    request.commits = commits::seen(&preview.scans);
    // A person at a terminal accepts the window with the one question below.
    let may_ask = is_dialogue() && !arguments.yes && !arguments.dry_run;
    if arguments.window_only || may_ask {
        request.accepted_window.clone_from(&preview.window);
    }
    // Every table is probed only for a checklist that is shown, or to find the tables that are left out.
    request.quick = arguments.yes && !arguments.dry_run && !arguments.skip_blocked;
    if request != first_request {
        preview = client.post("/v1/cutovers", &request)?;
    }
    if request.quick && preview.problem.is_some() {
        preview = client.post("/v1/cutovers", &CutoverRequest { quick: false, ..request.clone() })?;
    }
    preview.skipped.extend(skipped.into_iter().map(left_out));
    // A table that has become ready since the preview stays out: nobody expects its writers to be stopped.
    let spared: BTreeSet<_> = preview.skipped.iter().map(|table| table.migration).collect();
    tables.retain(|row| !spared.contains(&row.id));
    let is_preview = arguments.dry_run || preview.problem.is_some();
    if is_preview {
        print(&preview)?;
    } else if arguments.yes {
        let open = preview.readiness.iter().filter(|item| item.state == ReadinessState::Open);
        warnings::tell(8, &open.map(|item| format!("\"{}\" is open: {}", item.name, item.cure)).collect_vec());
    } else {
        note!("{}", verdict(&preview));
        output::tell(&text(&preview));
    }
    let outdated = tables.iter().filter(|row| row.old_rules.is_some());
    let warning = "the policy's new rules may be missing. Sync first, or the cut-over can fail.";
    output::tell(&warnings::of_tables(outdated.map(|row| (warning, &row.dataset))));
    if preview.problem.is_none() {
        commits::confirm(&preview.scans, &mut request.commits);
    }
    if is_preview {
        if output::is_text() {
            suggest_after_preview(client, &preview, &tables);
        }
        return Ok(Exit::Failure.unless(preview.problem.is_none()));
    }
    let code = if request.commits.confirmed.is_empty() { "" } else { " with this code" };
    let window =
        request.accepted_window.as_ref().map(|window| format!(", without the partitions outside the window {window}"));
    require_consent(&format!("cut over {}{code}{}?", subject(&tables), window.unwrap_or_default()), arguments.yes)?;
    let migrations = ids(&tables);
    let mut cutover: CutoverView =
        client.post("/v1/cutovers", &CutoverRequest { migrations, dry_run: false, quick: true, ..request })?;
    if may_ask && cutover.allowed.contains(&CutoverDecision::Approve) {
        // This person has just agreed to the same cut-over.
        let approved = send(client, cutover.number, &approval(&preview, &arguments.reason))?;
        cutover = CutoverView { skipped: cutover.skipped, ..approved };
    }
    cutover.skipped.extend(preview.skipped);
    accompany(client, cutover, arguments)
}

/// The last cut-over of these tables, if it is the same for all of them.
fn shared_cutover(tables: &[MigrationRow]) -> Option<(u64, CutoverStep)> {
    let last = |row: &MigrationRow| row.follow.as_ref()?.cutover;
    let first = last(tables.first()?)?;
    tables.iter().all(|row| last(row).is_some_and(|(number, _)| number == first.0)).then_some(first)
}

fn read(client: &Client, number: u64) -> Result<CutoverView> {
    client.get(&format!("/v1/cutovers/{number}"), &[])
}

pub(crate) fn send(client: &Client, number: u64, request: &CutoverDecisionRequest) -> Result<CutoverView> {
    client.post(&format!("/v1/cutovers/{number}/decision"), request)
}

/// An approval of the commits in `shown`. The node refuses it if a pull request has others by now.
fn approval(shown: &CutoverView, reason: &str) -> CutoverDecisionRequest {
    let commits = SeenCommits::confirming(&shown.scans);
    CutoverDecisionRequest { commits, ..CutoverDecisionRequest::new(CutoverDecision::Approve, reason) }
}

/// Sends a decision. The confirmation that the writers are stopped also says which code will run.
fn send_checked(
    client: &Client,
    number: u64,
    decision: CutoverDecision,
    arguments: &CutoverArgs,
) -> Result<CutoverView> {
    let mut request = CutoverDecisionRequest::new(decision, &arguments.reason);
    if decision == CutoverDecision::Confirm
        && let CutoverView { step: CutoverStep::Stop, scans, .. } = read(client, number)?
    {
        request.ignore_writers = arguments.ignore_writers;
        request.commits = commits::seen(&scans);
        commits::confirm_again(scans, &mut request.commits, arguments.yes)?;
    }
    send(client, number, &request)
}

/// Follows a cut-over. A person at a terminal is asked for each decision that is theirs to make.
fn accompany(client: &Client, mut cutover: CutoverView, arguments: &CutoverArgs) -> Result<Exit> {
    let asks = is_dialogue() && !arguments.yes;
    if !asks {
        return follow(client, cutover);
    }
    on_interrupt("interrupted: the cut-over is still open. The same command goes on with it, and --abort ends it")?;
    loop {
        cutover = await_rest(client, cutover)?;
        let Some(decision) = cutover.waits_for.filter(|decision| cutover.allowed.contains(decision)) else { break };
        let question = match decision {
            CutoverDecision::Approve => "approve the cut-over?",
            _ => "Stop every job that writes these tables. Are they all stopped?",
        };
        note!("\n{}", verdict(&cutover));
        output::tell(&(view::tables(10, &cutover) + &view::delivery(&cutover)));
        if !confirm(question, false)? {
            break;
        }
        let decided = match decision {
            CutoverDecision::Approve => send(client, cutover.number, &approval(&cutover, &arguments.reason))?,
            _ => send_checked(client, cutover.number, decision, arguments)?,
        };
        cutover = CutoverView { skipped: cutover.skipped, ..decided };
    }
    follow(client, cutover)
}

fn suggest_after_preview(client: &Client, preview: &CutoverView, tables: &[MigrationRow]) {
    let step = if preview.problem.is_none() {
        next_step::matching(client, NextKind::CutOver, tables)
    } else {
        let blocked = preview.tables.iter().filter(|table| table.problem.is_some()).collect_vec();
        if (1..preview.tables.len()).contains(&blocked.len()) {
            note!("\nWith --skip-blocked, the other tables go ahead.");
        }
        let blocked = blocked.first().copied().or(preview.tables.first());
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
    let why_skipped = |row: &MigrationRow| match row.condition {
        Condition::Ended | Condition::Blocking => Some(format!("it is {}", row.state())),
        Condition::LeftOut if row.phase == Phase::Quarantined => Some("it has no rows of its own".to_owned()),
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
        warning: None,
    }
}

fn open_cutovers(tables: &[MigrationRow]) -> Vec<u64> {
    let last = tables.iter().filter_map(|row| row.follow.as_ref()?.cutover);
    last.filter(|(_, step)| !step.is_end()).map(|(number, _)| number).sorted().dedup().collect()
}

fn decide(client: &Client, arguments: &CutoverArgs, decision: CutoverDecision) -> Result<Exit> {
    // The tables only identify the cut-over, and the decision holds for all of its tables. So none is skipped.
    let tables = Selection::read(client, &arguments.choice, |_| None)?.tables;
    let is_confirmation = decision == CutoverDecision::Confirm;
    // A repeated confirmation succeeds only if every chosen table is cut over, because the caller goes on to start its writers.
    if is_confirmation
        && let Some((number, CutoverStep::Done)) = shared_cutover(&tables)
        && tables.iter().all(|row| handover(row).is_some())
    {
        return show(client, number, false);
    }
    let numbers = open_cutovers(&tables);
    let number = match numbers[..] {
        [number] => number,
        [] => bail!(
            "no cut-over of these tables is under way\nnext: to begin one, repeat the command with the names alone"
        ),
        _ => bail!(
            "these tables have {} open cut-overs\nnext: `skein cutovers` lists them; name a table of one",
            numbers.len()
        ),
    };
    if is_confirmation {
        let cutover = read(client, number)?;
        let may_be_confirmed =
            cutover.step.is_reverting() || cutover.step == CutoverStep::Merge && cutover.problem.is_some();
        if cutover.step > CutoverStep::Stop && !may_be_confirmed && !cutover.settings.has_command {
            return follow(client, cutover);
        }
    }
    if decision == CutoverDecision::Approve
        && let cutover = read(client, number)?
        && !cutover.pull_requests.is_empty()
    {
        return approve(client, &cutover, &arguments.reason, arguments.yes);
    }
    let cutover = send_checked(client, number, decision, arguments)?;
    if decision == CutoverDecision::Approve {
        return show_approved(cutover);
    }
    let exit = follow(client, cutover)?;
    Ok(if decision == CutoverDecision::Abort { Exit::Success } else { exit })
}

/// The cut-over of the named tables or policies that waits for an approval. Wider filters never choose one.
pub(crate) fn waiting_for_approval(client: &Client, choice: &Choice) -> Result<Option<CutoverView>> {
    if [&choice.team, &choice.code, &choice.label, &choice.text].iter().any(|filter| filter.is_some()) {
        return Ok(None);
    }
    let mut waiting = Vec::new();
    for number in open_cutovers(&Selection::read(client, choice, |_| None)?.tables) {
        let cutover = read(client, number)?;
        if cutover.waits_for == Some(CutoverDecision::Approve) {
            waiting.push(cutover);
        }
    }
    if waiting.len() > 1 {
        bail!(
            "{} cut-overs wait for an approval\nnext: `skein cutovers` lists them; name a table of one",
            waiting.len()
        );
    }
    Ok(waiting.pop())
}

/// Shows a waiting cut-over, asks unless `yes`, and approves it.
pub(crate) fn approve(client: &Client, cutover: &CutoverView, reason: &str, yes: bool) -> Result<Exit> {
    if yes {
        output::tell(&view::delivery(cutover));
    } else {
        note!("{}", verdict(cutover));
        output::tell(&(text(cutover) + &output::section(&view::course(cutover))));
    }
    require_consent(&format!("approve cut-over {}?", cutover.number), yes)?;
    show_approved(send(client, cutover.number, &approval(cutover, reason))?)
}

fn show_approved(mut cutover: CutoverView) -> Result<Exit> {
    if output::is_text() && cutover.waits_for.is_none() && cutover.step <= CutoverStep::Verify {
        "approved".clone_into(&mut cutover.summary);
    }
    conclude(&cutover)
}

fn conclude(cutover: &CutoverView) -> Result<Exit> {
    print(cutover)?;
    suggest(cutover);
    Ok(Exit::Success)
}

pub(crate) fn show(client: &Client, number: u64, wait: bool) -> Result<Exit> {
    let cutover = read(client, number)?;
    if wait { follow(client, cutover) } else { conclude(&cutover) }
}

/// Shows a cut-over until it ends or needs a person. It goes on if the caller leaves.
fn follow(client: &Client, cutover: CutoverView) -> Result<Exit> {
    let cutover = await_rest(client, cutover)?;
    conclude(&cutover)?;
    Ok(Exit::NotCommitted.unless(cutover.step == CutoverStep::Done))
}

/// Whether it waits for its slot, or for pull requests that a person must merge.
fn waits_long(cutover: &CutoverView) -> bool {
    match cutover.step {
        CutoverStep::Merge | CutoverStep::MergeBack => cutover.problem.is_some(),
        _ => cutover.stopped_at.is_none() && cutover.slot.as_ref().is_some_and(|slot| slot.begins_millis > cutover.now),
    }
}

pub(crate) fn await_rest(client: &Client, mut cutover: CutoverView) -> Result<CutoverView> {
    let skipped = std::mem::take(&mut cutover.skipped);
    let (mut progress, mut told) = (Progress::new(), None);
    let began = Instant::now();
    let is_stuck = |cutover: &CutoverView| {
        matches!(cutover.step, CutoverStep::Approval | CutoverStep::HandOver | CutoverStep::Revert)
            && cutover.tables.iter().any(|table| table.problem.is_some())
    };
    while !cutover.step.is_end() && cutover.waits_for.is_none() && !is_stuck(&cutover) && !waits_long(&cutover) {
        if let Some(problem) = cutover.problem.as_ref().filter(|_| told != cutover.problem) {
            progress.end(&output::one_line(&format!("{}: {}. {}", problem.what, problem.why, problem.next)));
            told.clone_from(&cutover.problem);
        }
        let left = cutover.quiet_until.map(|end| end.saturating_sub(cutover.now).div_ceil(1_000));
        let countdown = left.map(|seconds| format!("{} left of the ", output::seconds(seconds))).unwrap_or_default();
        progress.show(&format!("cut-over {}: {countdown}{}", cutover.number, cutover.summary));
        // Each answer describes every table.
        std::thread::sleep(poll_interval(began, cutover.tables.len() as u32).max(INTERVAL));
        cutover = read(client, cutover.number)?;
    }
    progress.end("");
    Ok(CutoverView { skipped, ..cutover })
}
