//! Progress on standard error: one bar that is redrawn on a terminal, and an occasional line in a log.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant, SystemTime};

use skein_ledger::Phase;
use skein_protocol::api::Status;
use skein_terminal::Stream;

use crate::output::{self, note};

/// A log gets its first line after this time, so short work leaves only its result. The interval then doubles.
const FIRST_LOG_INTERVAL: Duration = Duration::from_secs(5);
const LAST_LOG_INTERVAL: Duration = Duration::from_secs(60);
/// A rate over a shorter time is mostly noise.
const SHORTEST_MEASUREMENT: Duration = Duration::from_secs(1);
const BAR_WIDTH: u64 = 16;

static IS_LOGGED: AtomicBool = AtomicBool::new(true);

/// From now on, a file or a pipe gets no lines of progress.
pub(crate) fn only_on_terminal() {
    IS_LOGGED.store(false, Ordering::Relaxed);
}

/// One line of progress.
#[derive(Debug)]
pub(crate) struct Progress {
    terminal: bool,
    last: String,
    logged_at: Instant,
    log_interval: Duration,
    /// The first count and its time. Work that was done before a command resumed is not part of the rate.
    baseline: Option<(u64, Instant)>,
}

impl Progress {
    /// Nothing is shown yet.
    pub(crate) fn new() -> Self {
        Self {
            terminal: Stream::Err.is_terminal(),
            last: String::new(),
            logged_at: Instant::now(),
            log_interval: FIRST_LOG_INTERVAL,
            baseline: None,
        }
    }

    /// Shows `line` in place of the one before.
    pub(crate) fn show(&mut self, line: &str) {
        if line == self.last {
            return;
        }
        if self.terminal {
            erase();
            // A line that wraps cannot be drawn over.
            output::tell(&output::shortened(&output::one_line(line), output::width() - 1));
        } else if IS_LOGGED.load(Ordering::Relaxed) && self.logged_at.elapsed() >= self.log_interval {
            output::tell(&output::hanging("progress: ", line));
            self.logged_at = Instant::now();
            self.log_interval = (self.log_interval * 2).min(LAST_LOG_INTERVAL);
        } else {
            return;
        }
        line.clone_into(&mut self.last);
    }

    /// Shows `line` with a bar, a rate and the time left, when `done` of `all` tables are done.
    pub(crate) fn show_share(&mut self, done: u64, all: u64, line: &str) {
        let rate = self.rate(done);
        let left = rate.map(|rate| (all.saturating_sub(done) as f64 / rate).ceil() as u64);
        self.show_bar(done, all, &format!("{line}{}", pace(rate, "tables", left)));
    }

    /// Shows how far the tables of a status are, with the rate of rows and the node's estimate of the time left.
    pub(crate) fn show_status(&mut self, status: &Status) {
        let count = |is_counted: fn(Phase) -> bool| -> u64 {
            status.phases.iter().filter(|(phase, _)| is_counted(**phase)).map(|(_, count)| u64::from(*count)).sum()
        };
        // Tables that are not planned yet have no batches, and count as one each.
        let unplanned = count(|phase| matches!(phase, Phase::Queued | Phase::Preparation));
        // Until a batch has ended, the estimate rests on no measurement.
        let left = if status.batches_done == 0 { None } else { status.ends_in_seconds };
        let trouble = status.trouble.as_ref().map(|trouble| format!("{trouble}. ")).unwrap_or_default();
        let stopped = match count(|phase| matches!(phase, Phase::Paused | Phase::Quarantined)) {
            0 => String::new(),
            tables => format!(" ({} stopped)", output::number(tables)),
        };
        let line = format!(
            "{trouble}{} of {}{stopped}{}",
            output::number(count(|phase| !phase.is_active())),
            output::counted(count(|_| true), "table"),
            pace(self.rate(status.rows_in), "rows", left)
        );
        self.show_bar(status.batches_done, status.batches + unplanned, &line);
    }

    fn show_bar(&mut self, done: u64, all: u64, line: &str) {
        let share = if self.terminal { bar(done, all) } else { format!("{}%,", done * 100 / all.max(1)) };
        self.show(&format!("{share} {line}"));
    }

    fn rate(&mut self, count: u64) -> Option<f64> {
        let (first, since) = *self.baseline.get_or_insert_with(|| (count, Instant::now()));
        per_second(count.saturating_sub(first), since.elapsed())
    }

    /// Removes the bar, and prints `line` unless it is empty.
    pub(crate) fn end(&mut self, line: &str) {
        if self.terminal && !self.last.is_empty() {
            erase();
        }
        if !line.is_empty() {
            note!("{line}");
        }
        self.last.clear();
    }
}

impl Drop for Progress {
    /// An error must not be printed on the bar's line.
    fn drop(&mut self) {
        self.end("");
    }
}

fn per_second(count: u64, elapsed: Duration) -> Option<f64> {
    (count > 0 && elapsed >= SHORTEST_MEASUREMENT).then(|| count as f64 / elapsed.as_secs_f64())
}

fn bar(done: u64, all: u64) -> String {
    (0..BAR_WIDTH).map(|at| if at < done * BAR_WIDTH / all.max(1) { '█' } else { '░' }).collect()
}

/// The rate and the time left as the end of a line, as far as they are known.
fn pace(rate: Option<f64>, unit: &str, seconds_left: Option<u64>) -> String {
    let rate = match rate {
        None => String::new(),
        Some(rate) if rate < 1.0 => format!(", {:.1} {unit}/min", rate * 60.0),
        Some(rate) => format!(", {} {unit}/s", output::number(rate.round() as u64)),
    };
    match seconds_left {
        None | Some(0) => rate,
        Some(seconds) => format!("{rate}, {} left", output::seconds(seconds)),
    }
}

fn erase() {
    // Progress that cannot be shown is not worth a failure.
    let _ = Stream::Err.erase_line();
}

/// Milliseconds since 1970, by this machine's clock.
pub(crate) fn now_millis() -> u64 {
    u64::try_from(SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rate_and_time_left_appear_once_they_are_measured() {
        let after = |count, millis| per_second(count, Duration::from_millis(millis));
        assert_eq!(pace(after(500, 20), "rows", None), "");
        assert_eq!(pace(after(0, 9000), "rows", Some(0)), "");
        assert_eq!(pace(after(50_000, 2000), "rows", Some(12)), ", 25,000 rows/s, 12 s left");
        assert_eq!(pace(after(1, 40_000), "tables", None), ", 1.5 tables/min");
    }

    #[test]
    fn the_bar_is_full_only_when_all_is_done() {
        let filled = |done, all| bar(done, all).matches('█').count();
        assert_eq!([filled(0, 0), filled(1, 2), filled(999, 1000), filled(7, 7)], [0, 8, 15, 16]);
    }
}
