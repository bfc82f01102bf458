//! Progress on standard error: one line that is drawn again on a terminal, a line now and then elsewhere.

use std::time::{Duration, Instant};

use skein_terminal::Stream;

use crate::output::{self, note};

/// Where nobody watches, a changed line is written this often.
const QUIET_INTERVAL: Duration = Duration::from_secs(5);

/// One line of progress.
#[derive(Debug)]
pub(crate) struct Progress {
    terminal: bool,
    last: String,
    written: Option<Instant>,
}

impl Progress {
    /// Nothing is shown yet.
    pub(crate) fn new() -> Self {
        Self { terminal: Stream::Err.is_terminal(), last: String::new(), written: None }
    }

    /// Shows `line` in place of the one before.
    pub(crate) fn show(&mut self, line: &str) {
        if line == self.last {
            return;
        }
        if self.terminal {
            erase();
            // A line that wraps cannot be drawn over.
            output::tell(&output::shortened(line, output::width() - 1));
        } else if self.written.is_none_or(|written| written.elapsed() >= QUIET_INTERVAL) {
            note!("{line}");
            self.written = Some(Instant::now());
        } else {
            return;
        }
        line.clone_into(&mut self.last);
    }

    /// The same, behind a bar on a terminal.
    pub(crate) fn show_share(&mut self, done: u64, all: u64, line: &str) {
        const WIDTH: u64 = 20;
        let bar: String = (0..WIDTH).map(|at| if at < done * WIDTH / all.max(1) { '█' } else { '░' }).collect();
        self.show(&if self.terminal { format!("{bar} {line}") } else { line.to_owned() });
    }

    /// Ends with `line` where an earlier line stays visible, and with nothing otherwise.
    pub(crate) fn finish(&mut self, line: &str) {
        self.end(if self.written.is_some() { line } else { "" });
    }

    /// Ends with `line`, or with nothing on a terminal.
    pub(crate) fn end(&mut self, line: &str) {
        if self.terminal {
            erase();
        }
        if !line.is_empty() {
            note!("{line}");
        }
        self.last.clear();
    }
}

fn erase() {
    // Progress that cannot be shown is not worth a failure.
    let _ = Stream::Err.erase_line();
}
