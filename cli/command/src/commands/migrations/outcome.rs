//! Waits a short time for rollbacks and cancellations, which the node accepts at once and carries out afterwards.

use std::time::{Duration, Instant};

use anyhow::Result;
use skein_ledger::Phase;
use skein_ledger::migration::history::HistoryEvent;
use skein_model::problem::{Code, Problem};
use skein_protocol::api::{ActionAnswer, MigrationDetail, MigrationRow, RefusedAction};

use super::outages::OutageNotices;
use super::selection::read_again;
use crate::client::{Client, refused_ids};
use crate::commands::wait::poll_interval;
use crate::progress::Progress;

const PATIENCE: Duration = Duration::from_secs(10);
const SHORTEST_INTERVAL: Duration = Duration::from_millis(100);

/// Takes those of the `chosen` out of `answer.done` that failed or are still pending.
pub(crate) fn await_ends(client: &Client, answer: &mut ActionAnswer, chosen: &[MigrationRow]) -> Result<()> {
    let refused = refused_ids(answer);
    let mut pending = Vec::from_iter(chosen.iter().filter(|row| !refused.contains(&row.id)).cloned());
    let mut finished = Vec::new();
    let began = Instant::now();
    let mut outages = OutageNotices::default();
    loop {
        pending = read_again(client, &pending)?;
        finished.extend(pending.extract_if(.., |row| row.phase != Phase::RollingBack));
        if pending.is_empty() || began.elapsed() >= PATIENCE {
            break;
        }
        outages.tell(client, &pending, &mut Progress::new())?;
        std::thread::sleep(poll_interval(began, chosen.len() as u32).max(SHORTEST_INTERVAL));
    }
    answer.pending += pending.len() as u32;
    answer.done = answer.done.saturating_sub(pending.len() as u32);
    for MigrationRow { id, .. } in finished.iter().filter(|row| !row.phase.is_abandoned()) {
        answer.done = answer.done.saturating_sub(1);
        let MigrationDetail { row, problem, history, .. } = client.migration(id)?;
        let moved_on = || {
            let refusal =
                history.iter().rev().find(|item| matches!(item.event(), Some(HistoryEvent::NotWithdrawn { .. })));
            let refusal = refusal.map(|item| format!("; its history says: {}", item.what)).unwrap_or_default();
            Problem::new(
                Code::WrongPhase,
                "the migration",
                format!("it is in phase {} now{refusal}", row.phase.as_str()),
                "see its history with `skein show --verbose`",
            )
        };
        answer
            .refused
            .push(RefusedAction { migration: *id, problem: problem.unwrap_or_else(moved_on).of(&row.dataset) });
    }
    Ok(())
}
