//! Progress on standard error: one line that is drawn again on a terminal, a line now and then elsewhere.

use std::io::{IsTerminal, Write};
use std::time::{Duration, Instant};

use crate::output;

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
        Self { terminal: std::io::stderr().is_terminal(), last: String::new(), written: None }
    }

    /// Shows `line` in place of the one before.
    pub(crate) fn show(&mut self, line: &str) {
        if line == self.last {
            return;
        }
        let mut out = std::io::stderr().lock();
        if self.terminal {
            // A line that wraps cannot be drawn over.
            let _ = write!(out, "\r\u{1b}[K{}", output::shortened(line, output::width() - 1));
            let _ = out.flush();
        } else if self.written.is_none_or(|written| written.elapsed() >= QUIET_INTERVAL) {
            let _ = writeln!(out, "{}", output::fitted(line));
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
        let mut out = std::io::stderr().lock();
        if self.terminal {
            let _ = write!(out, "\r\u{1b}[K");
        }
        if !line.is_empty() {
            let _ = writeln!(out, "{}", output::fitted(line));
        }
        let _ = out.flush();
        self.last.clear();
    }
}
