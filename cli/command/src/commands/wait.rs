//! `wait`: until the migrations of a policy have come to rest.

use std::time::{Duration, Instant};

use anyhow::Result;
use serde::Serialize;
use skein_protocol::api::{MigrationRow, NextKind, Status, WorkOutcome};
use skein_terminal::Stream;

use super::{attention, status};
use crate::client::Client;
use crate::exit::Exit;
use crate::next_step;
use crate::output::{self, Tone, note, warnings};
use crate::progress::Progress;

/// The node is asked often at first, because small tables take a moment.
const FIRST_INTERVAL: Duration = Duration::from_millis(8);
const LAST_INTERVAL: Duration = Duration::from_millis(250);
/// A status costs the node time for each table of the policy, so a large policy is polled less often.
const INTERVAL_PER_TABLE: Duration = Duration::from_micros(200);
/// Up to 50,000 tables, the polls take a constant share of the node's time.
const LONGEST_INTERVAL: Duration = Duration::from_secs(10);
/// The end may be near once only so many migrations are active.
const FEW_ACTIVE: u32 = 50;
/// Less than a node needs for the smallest table.
const TIME_PER_ACTIVE: Duration = Duration::from_millis(2);
/// For this long, a bar that does not move needs no explanation.
const SILENCE: Duration = Duration::from_secs(5);
/// Migrations that the document lists.
const LISTED: u32 = 100;

/// The document of `wait`: the status, and what a pipeline decides on.
#[derive(Debug, Serialize)]
struct WaitResult<'a> {
    outcome: &'static str,
    /// Migrations that wait for a person.
    waiting: Vec<MigrationRow>,
    #[serde(flatten)]
    status: &'a Status,
}

pub(crate) fn run(client: &Client, policy: &str, timeout: Option<u64>) -> Result<Exit> {
    let (began, timeout) = (Instant::now(), timeout.map(Duration::from_secs));
    let client = &client.with_deadline(timeout);
    let mut status = final_status(client, policy, || timeout.is_some_and(|timeout| began.elapsed() >= timeout))?;
    let outdated = if at_rest(&status) { attention::with_old_rules(&client.current(), policy)? } else { Vec::new() };
    let lacks_masks = outdated.iter().any(|row| !row.unmasked.is_empty());
    let (outcome, exit) = match status.outcome {
        None => ("timeout", Exit::TimedOut),
        Some(outcome) if outcome < WorkOutcome::Compared => (outcome.as_str(), Exit::NotCommitted),
        Some(_) if lacks_masks => ("unmasked", Exit::NotCommitted),
        Some(outcome) => (outcome.as_str(), Exit::Success),
    };
    if !output::is_text() {
        let waiting = client.migrations(
            &[("policy", policy.to_owned()), ("phase", "approval,paused,quarantined".to_owned())],
            LISTED,
        )?;
        // The document has its own, wider `outcome`.
        status.outcome = None;
        output::document(&WaitResult { outcome, waiting: waiting.items, status: &status })?;
        note!("{}", status::verdict(&status));
    } else {
        if lacks_masks {
            output::verdict(Tone::Bad, "Columns that the policy masks are still published in clear.")?;
        }
        status::print_verdict(&status)?;
    }
    if matches!(exit, Exit::TimedOut) {
        match status.next.as_ref().filter(|step| step.command.first().is_some_and(|verb| verb == "inbox")) {
            Some(blocked) => {
                note!("the time is up");
                next_step::print(Some(blocked), Some(policy));
            }
            None => note!("the time is up; the migrations go on"),
        }
        return Ok(exit);
    }
    output::tell(&warnings::old_rules(outdated));
    attention::tell(client, &status, Some(policy));
    if output::is_text() {
        next_step::print(status.next.as_ref(), Some(policy));
    }
    Ok(exit)
}

/// Waits until the policy's migrations rest, or the time is up. The leader must confirm a rest, because the node that answers may
/// not have heard of the last `apply` or `sync` yet.
fn final_status(client: &Client, policy: &str, is_time_up: impl Fn() -> bool) -> Result<Status> {
    loop {
        let seen = watch(client, policy, Some(SILENCE), |status| at_rest(status) || is_time_up())?;
        if !at_rest(&seen) {
            return Ok(seen);
        }
        let confirmed = client.current().status(Some(policy))?;
        if at_rest(&confirmed) || is_time_up() {
            return Ok(confirmed);
        }
    }
}

/// Shows progress until `done` holds. Returns the last status.
pub(crate) fn until(client: &Client, policy: &str, done: impl Fn(&Status) -> bool) -> Result<Status> {
    watch(client, policy, None, done)
}

/// The same. If no batch is done after the time `silence`, it says once what the tables wait for.
fn watch(
    client: &Client,
    policy: &str,
    mut silence: Option<Duration>,
    done: impl Fn(&Status) -> bool,
) -> Result<Status> {
    let (mut progress, began) = (Progress::new(), Instant::now());
    let (mut interval, mut were_active) = (FIRST_INTERVAL, 0);
    let mut had_outage = false;
    loop {
        let status = client.status(Some(policy))?;
        let has_outage = status.waiting_for_outages > 0;
        if has_outage && !had_outage {
            // On a terminal, the line of progress is cut off before the connection's error.
            progress.end(status.trouble.as_deref().unwrap_or_default());
        }
        had_outage = has_outage;
        if done(&status) {
            progress.end("");
            return Ok(status);
        }
        if silence.take_if(|silence| began.elapsed() >= *silence).is_some() && status.batches_done == 0 {
            let waiting = status.next.as_ref().filter(|step| step.kind == NextKind::Wait);
            progress.end(waiting.map_or("", |step| step.summary.as_str()));
        }
        progress.show_status(&status);
        let mut longest = poll_interval(began, status.phases.values().sum());
        let active = status.phases.iter().filter(|(phase, _)| phase.is_active()).map(|(_, count)| count).sum();
        if !Stream::Err.is_terminal() {
            longest = longest.max(interval_without_bar(active));
        }
        interval = next_interval(interval, were_active, active).min(longest);
        were_active = active;
        std::thread::sleep(interval);
    }
}

/// The pause between two polls for so many tables. It grows with the wait, so the end is noticed about 1 % late.
pub(crate) fn poll_interval(began: Instant, tables: u32) -> Duration {
    let for_size = (INTERVAL_PER_TABLE * tables).min(LONGEST_INTERVAL);
    (began.elapsed() / 50).clamp(FIRST_INTERVAL, LAST_INTERVAL).max(for_size)
}

/// Without a bar to redraw, no status is needed before the active migrations can have ended.
fn interval_without_bar(active: u32) -> Duration {
    (TIME_PER_ACTIVE * active.saturating_sub(FEW_ACTIVE)).min(SILENCE)
}

/// Half the time that the active migrations need at the last interval's rate, so the end is seen when it comes.
fn next_interval(last: Duration, were_active: u32, active: u32) -> Duration {
    let ended = were_active.saturating_sub(active);
    (last * active / 2).checked_div(ended).unwrap_or(last * 2).max(FIRST_INTERVAL)
}

/// True when nothing goes on without a person.
pub(crate) fn at_rest(status: &Status) -> bool {
    status.outcome.is_some()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::tests::{client, node_with};

    #[test]
    fn a_node_that_is_behind_does_not_end_the_wait_with_its_old_state() {
        let mut has_caught_up = false;
        let lagging = node_with(move |request| {
            has_caught_up |= request.contains("current=true");
            let outcome = if has_caught_up { WorkOutcome::Paused } else { WorkOutcome::Committed };
            let status = Status { outcome: Some(outcome), ..Status::default() };
            ("200 OK", serde_json::to_string(&status).unwrap())
        });
        let status = final_status(&client(vec![lagging]), "p", || false).unwrap();
        assert_eq!(status.outcome, Some(WorkOutcome::Paused));
    }

    #[test]
    fn a_wait_without_a_bar_pauses_longer_only_while_many_migrations_are_active() {
        assert_eq!(interval_without_bar(FEW_ACTIVE), Duration::ZERO);
        assert_eq!(interval_without_bar(550), Duration::from_secs(1));
        assert_eq!(interval_without_bar(50_000), SILENCE);
    }

    #[test]
    fn polls_get_closer_as_the_last_migrations_end_and_further_apart_while_none_does() {
        let second = Duration::from_secs(1);
        assert_eq!(next_interval(second, 120, 20), second / 10);
        assert_eq!(next_interval(second, 1000, 1), FIRST_INTERVAL);
        assert_eq!(next_interval(second, 1, 1), 2 * second);
        assert_eq!(next_interval(second, 0, 5), 2 * second);
    }
}
