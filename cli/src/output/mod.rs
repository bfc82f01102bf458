//! What people and programs see: tables, documents, colours, numbers.

mod markdown;
mod next;
mod omissions;
mod reasons;
mod table;
mod wrap;

use std::io::{IsTerminal, Write};

use anyhow::{Context, Result, bail};
use serde::Serialize;
use skein_protocol::api::MigrationRow;
use skein_protocol::ledger::Phase;

use crate::args::Format;
pub(crate) use markdown::page;
pub(crate) use next::{end_of_page, next, next_within, none, quoted, repeat_options, suggest_first};
pub(crate) use omissions::omissions;
pub(crate) use reasons::{all_by_cause, by_cause, explained, some_of};
pub(crate) use skein_protocol::shown::{bytes, number, seconds, shortened, time};
pub(crate) use table::{Cell, Table};
pub(crate) use wrap::{field, fitted, hanging, hanging_within, width};

/// As `eprintln!`, within the terminal's width.
macro_rules! note {
    ($($text:tt)*) => {
        eprintln!("{}", $crate::output::fitted(&format!($($text)*)))
    };
}
pub(crate) use note;

/// Prints a document in a form for programs; false when a table is wanted.
pub(crate) fn document(format: Format, value: &impl Serialize) -> Result<bool> {
    let text = match format {
        Format::Table => return Ok(false),
        Format::Json => serde_json::to_string_pretty(value)? + "\n",
        Format::Yaml => serde_yaml_ng::to_string(value).context("the answer has no YAML form")?,
        Format::Csv => bail!("this has no CSV form"),
    };
    print(&text)?;
    Ok(true)
}

/// Prints a document as one line of JSON: what programs read that follow something.
pub(crate) fn line(value: &impl Serialize) -> Result<()> {
    print(&(serde_json::to_string(value)? + "\n"))
}

/// Prints sentences to standard output, within the terminal's width.
pub(crate) fn say(text: &str) -> Result<()> {
    print(&fitted(text))
}

/// Prints a text to standard output as it is: SQL and commands are pasted, so they are never wrapped.
pub(crate) fn print(text: &str) -> Result<()> {
    let mut out = std::io::stdout().lock();
    out.write_all(text.as_bytes())?;
    out.flush()?;
    Ok(())
}

/// True when the reader of standard output went away.
pub(crate) fn is_broken_pipe(error: &anyhow::Error) -> bool {
    let io = error.chain().find_map(|cause| cause.downcast_ref::<std::io::Error>());
    io.is_some_and(|io| io.kind() == std::io::ErrorKind::BrokenPipe)
}

/// Prints an error to standard error.
pub(crate) fn error(error: &anyhow::Error) {
    let mut out = std::io::stderr().lock();
    let red = paint(std::io::stderr().is_terminal(), "31;1", "error");
    let _ = writeln!(out, "{}", fitted(&format!("{red}: {error:#}")));
}

fn paint(terminal: bool, code: &str, text: &str) -> String {
    let plain = !terminal || std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
    if plain { text.to_owned() } else { format!("\u{1b}[{code}m{text}\u{1b}[0m") }
}

fn paint_output(code: &str, text: &str) -> String {
    paint(std::io::stdout().is_terminal(), code, text)
}

/// A phase in its colour, on a terminal.
pub(crate) fn phase(phase: Phase, text: &str) -> String {
    let code = match phase {
        Phase::Committed | Phase::Compared => "32",
        Phase::Quarantined => "31",
        Phase::Paused | Phase::Approval => "33",
        Phase::Cancelled | Phase::RolledBack => "2",
        _ => "36",
    };
    paint_output(code, text)
}

/// A migration's phase in its colour. A table that lacks rows is red in every phase.
pub(crate) fn phase_of(row: &MigrationRow) -> String {
    let name = row.phase.as_str();
    if row.missing_rows().is_some() { paint_output("31", name) } else { phase(row.phase, name) }
}

/// A text that stands out, on a terminal.
pub(crate) fn bold(text: &str) -> String {
    paint_output("1", text)
}

/// Somebody else's text without line ends and without what a terminal would obey.
pub(crate) fn one_line(text: &str) -> String {
    text.replace(char::is_control, " ")
}

/// A number with its noun: "1 plan", "2 plans".
pub(crate) fn counted(count: u64, one: &str, several: &str) -> String {
    format!("{} {}", number(count), if count == 1 { one } else { several })
}
