//! On the leader, or on a qualified node in its place: moves cut-overs from step to step, and runs the command that stops and starts their writers.

pub mod forges;
pub mod readiness;
pub mod revert;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{FuturesUnordered, StreamExt};
use skein_decisions::cutover::{Next, next, sync_millis};
use skein_ledger::cutover::{Cutover, CutoverStep};
use skein_ledger::{Entry, Migration, Phase, State};
use skein_model::ids::MigrationId;
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_node_cluster::host::ProgramCall;
use tokio::time::{sleep, timeout};

use crate::core::Core;

/// Writers wait for each step, so the leader decides often.
const TICK: Duration = Duration::from_millis(100);
/// A decision reads every table of its cut-over, so the pause grows by one tick for this many tables.
const TABLES_PER_TICK: usize = 2_000;
/// The pause after a command has failed.
const RETRY_AFTER: Duration = Duration::from_secs(5);
/// A command that takes longer is killed, and run again.
const COMMAND_LIMIT: Duration = Duration::from_secs(10 * 60);

/// The time before which a step that could not end does not ask the forges, or record its problem, again.
struct RetryTime {
    turn: u64,
    not_before: Duration,
}

/// Drives cut-overs for as long as the node runs.
pub(crate) async fn drive(core: Arc<Core>) {
    let (mut running, mut busy) = (FuturesUnordered::new(), BTreeSet::new());
    let mut synced_at: BTreeMap<u64, u64> = BTreeMap::new();
    let mut retries: BTreeMap<u64, RetryTime> = BTreeMap::new();
    loop {
        if running.is_empty() {
            crate::core::idle::until(&core, |state| state.cutovers().values().any(|cutover| !cutover.step.is_end()))
                .await;
        }
        let mut tick = std::pin::pin!(sleep(core.ledger.read(pause)));
        loop {
            tokio::select! {
                biased;
                Some((number, retry)) = running.next() => {
                    busy.remove(&number);
                    if let Some(retry) = retry {
                        retries.insert(number, retry);
                    }
                }
                () = &mut tick => break,
            }
        }
        if !core.may_act() {
            continue;
        }
        let now = core.now();
        let due: Vec<(Cutover, Next)> = core.ledger.read(|state| {
            synced_at.retain(|number, _| state.cutovers().get(number).is_some_and(|cutover| !cutover.step.is_end()));
            retries.retain(|number, retry| {
                core.monotonic() < retry.not_before
                    && state.cutovers().get(number).is_some_and(|cutover| cutover.turn == retry.turn)
            });
            let open =
                state.cutovers().values().filter(|cutover| !cutover.step.is_end() && !busy.contains(&cutover.number));
            let is_due = |(cutover, next): &(&Cutover, Next)| match next {
                Next::Wait => false,
                Next::Sync(_) => {
                    now.abs_diff(synced_at.get(&cutover.number).copied().unwrap_or(0).max(cutover.since()))
                        >= sync_millis(cutover)
                }
                Next::AskForges(_) => !retries.contains_key(&cutover.number),
                Next::Go(to, _) if *to == cutover.step => !retries.contains_key(&cutover.number),
                _ => true,
            };
            open.map(|cutover| (cutover, next(state, cutover, now)))
                .filter(|(cutover, next)| core.drives(state, cutover, next))
                .filter(is_due)
                .map(|(cutover, next)| (cutover.clone(), next))
                .collect()
        });
        for (cutover, next) in due {
            busy.insert(cutover.number);
            synced_at.insert(cutover.number, now);
            running.push(carry_out(&core, cutover, next));
        }
    }
}

fn pause(state: &State) -> Duration {
    let open = state.cutovers().values().filter(|cutover| !cutover.step.is_end());
    let tables: usize = open.map(|cutover| cutover.tables.len()).sum();
    TICK * u32::try_from(1 + tables / TABLES_PER_TICK).unwrap_or(u32::MAX)
}

async fn carry_out(core: &Core, cutover: Cutover, decided: Next) -> (u64, Option<RetryTime>) {
    let (number, migrations) = (cutover.number, cutover.tables.clone());
    let record = async |entry: Entry| {
        if let Err(error) = core.record(entry).await {
            tracing::warn!(cutover = number, %error, "a step of a cut-over was not recorded; it is decided again");
        }
    };
    let advanced = |to: CutoverStep, problem| Entry::CutoverAdvanced {
        number,
        migrations: migrations.clone(),
        turn: cutover.turn,
        to,
        problem,
    };
    let is_wanted = || {
        core.ledger.read(|state| {
            let current = state.cutovers().get(&number);
            current.is_some_and(|now| next(state, now, core.now()) == decided && core.drives(state, now, &decided))
        })
    };
    // Neither a command that stops writers nor a merge may outlive a timeout, an abort, a revert or this leader.
    let superseded = async {
        while core.may_act() && is_wanted() {
            sleep(TICK).await;
        }
    };
    let mut pause = None;
    match &decided {
        Next::Wait => {}
        Next::Sync(tables) => record(Entry::SyncRequested { migrations: tables.clone(), only_settled: false }).await,
        // The command follows at once, and the sources may have changed during a long verification.
        Next::Go(CutoverStep::Stop, _) if cutover.settings.has_command => {
            match sync_tables(core, &migrations, Writers::Running, COMMAND_LIMIT).await {
                Ok(()) if is_wanted() => record(advanced(CutoverStep::Stop, None)).await,
                Ok(()) => {}
                Err(problem) => {
                    tracing::warn!(cutover = number, %problem, "its tables were not synced; it is decided again")
                }
            }
        }
        Next::Go(to, problem) => {
            record(advanced(*to, problem.clone())).await;
            pause = (*to == cutover.step).then_some(forges::PAUSE);
        }
        Next::AskForges(to) => {
            let outcome = tokio::select! {
                biased;
                () = superseded => Err(forges::PAUSE),
                outcome = ask_forges(core, &cutover, *to) => outcome,
            };
            if outcome.is_ok() && is_wanted() {
                record(advanced(*to, None)).await;
            }
            pause = Some(outcome.err().unwrap_or(forges::PAUSE));
        }
        Next::Run(action, to) => {
            let run = async {
                let Err(mut problem) = run_command(core, &cutover, action, None).await else {
                    return record(advanced(*to, None)).await;
                };
                if let Some(earlier) = &cutover.problem {
                    // The reason for giving up stays.
                    problem.why = format!("{}; {}", earlier.why, problem.why);
                }
                if cutover.problem.as_ref().is_none_or(|earlier| earlier.kind() != problem.kind()) {
                    record(advanced(cutover.step, Some(problem))).await;
                }
                sleep(RETRY_AFTER).await;
            };
            tokio::select! {
                biased;
                () = superseded => {}
                () = run => {}
            }
        }
    }
    (number, pause.map(|pause| RetryTime { turn: cutover.turn, not_before: core.monotonic() + pause }))
}

/// Settles the repositories before the step `to`. The error is the pause before the next attempt.
async fn ask_forges(core: &Core, cutover: &Cutover, to: CutoverStep) -> Result<(), Duration> {
    forges::settle(core, cutover).await.map_err(|unsettled| unsettled.pause)?;
    if to == CutoverStep::Stop && cutover.settings.has_command {
        if let Err(problem) = sync_tables(core, &cutover.tables, Writers::Running, COMMAND_LIMIT).await {
            tracing::warn!(cutover = cutover.number, %problem, "its tables were not synced; it is decided again");
            return Err(forges::PAUSE);
        }
        // A sync can take minutes, and the command follows at once.
        forges::settle(core, cutover).await.map_err(|unsettled| unsettled.pause)?;
    }
    Ok(())
}

/// The state of the jobs that write the sources.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Writers {
    /// A partition that has not settled may be half-written.
    Running,
    /// Every partition is complete.
    Stopped,
}

/// Syncs tables, so that the ledger knows their sources as they are now. It returns once each has caught up or cannot go on, and
/// after `limit` at the latest.
///
/// # Errors
/// When the ledger does not take the request.
pub async fn sync_tables(
    core: &Core,
    tables: &[MigrationId],
    writers: Writers,
    limit: Duration,
) -> Result<(), Problem> {
    core.record(Entry::SyncRequested { migrations: tables.to_vec(), only_settled: writers == Writers::Running })
        .await?;
    let is_syncing = |state: &State, table: &Migration| {
        let is_open = table.following.as_ref().is_some_and(|one| one.syncs_answered < one.syncs_requested);
        is_open && table.phase == Phase::Committed && state.outage_of(table).is_none()
    };
    let is_over =
        |state: &State| !tables.iter().filter_map(|id| state.migration(*id)).any(|table| is_syncing(state, table));
    if timeout(limit, crate::core::idle::until(core, is_over)).await.is_err() {
        tracing::info!("a cut-over goes on while its tables are still being synced");
    }
    Ok(())
}

/// Runs the command of the tables' source connection. Its input has a line for each table: the source, a tab, the new name.
/// With `only`, that table takes the place of those that the action is for.
pub async fn run_command(
    core: &Core,
    cutover: &Cutover,
    action: &str,
    only: Option<MigrationId>,
) -> Result<(), Problem> {
    let call = core.ledger.read(|state| {
        let policy = &state.policies().get(&cutover.policy)?.policy;
        let command = core.config.rules_of(&policy.source_connection).cutover.as_ref()?.command.clone();
        // A table that was reverted in the middle of the hand-over has nothing to switch to.
        let tables = cutover.migrations(state).filter(|table| match action {
            _ if only.is_some() => only == Some(table.id),
            "switch" => table.is_handed_over(),
            "stop" if cutover.step.is_reverting() => cutover.reverting.contains(&table.id) && cutover.is_last_of(table),
            "revert" => cutover.reverting.contains(&table.id) && cutover.is_last_of(table) && table.is_back(),
            _ => true,
        });
        let lines = tables.flat_map(|table| {
            table.datasets().map(|dataset| {
                format!("{dataset}\t{}\n", if cutover.settings.rename { dataset } else { &table.target })
            })
        });
        let variables = vec![
            ("SKEIN_ACTION", action.to_owned()),
            ("SKEIN_CUTOVER", cutover.number.to_string()),
            ("SKEIN_POLICY", cutover.policy.0.clone()),
            ("SKEIN_TEAM", policy.owner.clone()),
        ];
        Some(ProgramCall { command, variables, input: lines.collect() })
    });
    let outcome = match call.as_ref().zip(core.env.programs.as_ref()) {
        Some((call, programs)) => timeout(COMMAND_LIMIT, programs.run(call))
            .await
            .unwrap_or_else(|_| Err(anyhow::anyhow!("it took more than ten minutes"))),
        None => Err(anyhow::anyhow!("this node's configuration has no cutover.command for the source's connection")),
    };
    outcome.map_err(|error| command_failed(action, &format!("{error:#}")))
}

/// The command of a cut-over failed.
fn command_failed(action: &str, why: &str) -> Problem {
    let next = "repair the command: it is run again. Or do its work by hand, then `skein cutover --confirm`";
    Problem::new(Code::CutoverFailed, format!("the command's action `{action}`"), why, next)
        .with_kind(ProblemKind::CommandFailed { action: action.to_owned() })
}
