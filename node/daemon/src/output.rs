//! What the program prints: lines for people, and the log.

use std::io::{self, Write};

use anyhow::{Context, Result};
use skein_terminal::{Stream, one_line};
use tracing::{Level, Metadata};
use tracing_subscriber::fmt::MakeWriter;

/// Prints one line to standard output.
pub(crate) fn say(line: &str) -> Result<()> {
    Stream::Out.write(&(one_line(line) + "\n")).context("standard output cannot be written")
}

/// Prints JSON to standard output.
pub(crate) fn json(json: &str) -> Result<()> {
    Stream::Out.write_json(json).context("standard output cannot be written")
}

/// Writes the log to standard error. The formatter passes each event in one call, and it becomes exactly one line.
#[derive(Clone, Copy)]
pub(crate) struct LogWriter(pub(crate) Option<Level>);

impl MakeWriter<'_> for LogWriter {
    type Writer = Self;

    fn make_writer(&self) -> Self {
        *self
    }

    fn make_writer_for(&self, event: &Metadata<'_>) -> Self {
        Self(Some(*event.level()))
    }
}

impl Write for LogWriter {
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        let mut line = one_line(String::from_utf8_lossy(event).trim_end());
        if let Some(level) = self.0 {
            let style = match level {
                Level::ERROR => "31",
                Level::WARN => "33",
                Level::INFO => "32",
                _ => "34",
            };
            line = line.replacen(level.as_str(), &Stream::Err.paint(style, level.as_str()), 1);
        }
        Stream::Err.write(&(line + "\n"))?;
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
