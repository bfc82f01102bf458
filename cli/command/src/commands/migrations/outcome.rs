//! Waits a short time for rollbacks and cancellations, which the node accepts at once and carries out afterwards.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::Result;
use itertools::Itertools;
use skein_ledger::Phase;
use skein_ledger::migration::history::HistoryEvent;
use skein_model::ids::MigrationId;
use skein_model::problem::{Code, Problem};
use skein_protocol::api::{ActionAnswer, Filter, MigrationDetail, MigrationRow, RefusedAction};

use super::outages::OutageNotices;
use crate::client::{Client, ids, refused_ids};
use crate::progress::Progress;

const PATIENCE: Duration = Duration::from_secs(10);
const INTERVAL: Duration = Duration::from_millis(100);

/// Takes those of the `chosen` out of `answer.done` that failed or are still pending.
pub(crate) fn await_ends(client: &Client, answer: &mut ActionAnswer, chosen: &[MigrationRow]) -> Result<()> {
    let refused = refused_ids(answer);
    let accepted: BTreeSet<MigrationId> = chosen.iter().map(|row| row.id).filter(|id| !refused.contains(id)).collect();
    // The fleet's lists may be long, so a few migrations are asked for one by one.
    let in_phases = |phases: &[Phase]| -> Result<Vec<MigrationRow>> {
        let mut rows: Vec<MigrationRow> = if accepted.len() <= 10 {
            accepted.iter().map(|id| Ok(client.migration(id)?.row)).collect::<Result<_>>()?
        } else {
            let phase = Some(phases.iter().map(|phase| phase.as_str()).join(","));
            client.all_migrations(&Filter { phase, ..Filter::default() }.parameters())?
        };
        rows.retain(|row| phases.contains(&row.phase) && accepted.contains(&row.id));
        Ok(rows)
    };
    let deadline = Instant::now() + PATIENCE;
    let mut pending = in_phases(&[Phase::RollingBack])?;
    let mut outages = OutageNotices::default();
    while !pending.is_empty() && Instant::now() < deadline {
        outages.tell(client, &pending, &mut Progress::new())?;
        std::thread::sleep(INTERVAL);
        pending = in_phases(&[Phase::RollingBack])?;
    }
    let pending: BTreeSet<_> = ids(&pending);
    let ended = ids(&in_phases(&[Phase::RolledBack, Phase::Cancelled])?);
    for id in accepted.difference(&ended) {
        answer.done = answer.done.saturating_sub(1);
        if pending.contains(id) {
            answer.pending += 1;
            continue;
        }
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
