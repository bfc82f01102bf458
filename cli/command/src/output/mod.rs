//! What people and programs see: tables, documents, colours, numbers.

mod code;
pub(crate) mod diff;
mod groups;
mod losses;
mod markdown;
mod next;
mod omissions;
pub(crate) mod removals;
mod table;
mod verdict;
pub(crate) mod warnings;
mod wrap;

use std::collections::BTreeMap;
use std::sync::OnceLock;

use anyhow::{Context, Result, bail};
use clap::ValueEnum;
use itertools::Itertools;
// A trait object has one encoder for all forms of output, where a generic type would have three.
use erased_serde::Serialize;
use skein_ledger::{Phase, Standing};
use skein_model::problem::Problem;
use skein_protocol::api::{MigrationRow, NodeRow};
use skein_terminal::{Stream, escaped_json, is_control, quoting_arguments};

pub(crate) use code::{reader, shell, sql};
pub(crate) use groups::{
    LIST_LINES, before_consent, by_cause, by_cause_within, explained, findings, items_to_read, largest_first, limited,
    only_losses, sections, some_of, with_windows,
};
pub(crate) use losses::{losses_of_copy, losses_of_policies};
pub(crate) use markdown::page;
pub(crate) use next::{
    end_of_page, next, next_within, none, quoted, quoted_path, repeat_options, repeated_options, suggest_first,
};
pub(crate) use omissions::{notes_by_table, omissions};
pub(crate) use skein_model::shown::{bytes, counted, counted_as, number, seconds, shortened, time};
pub(crate) use skein_terminal::{one_line, tell};
pub(crate) use table::Table;
pub(crate) use verdict::{Tone, is_verbose, set_verbose, tinted, verdict};
pub(crate) use wrap::{field, fitted, fitted_lines, hanging, hanging_within, width};

/// Prints one paragraph to standard error, within the terminal's width.
macro_rules! note {
    ($($text:tt)*) => {
        $crate::output::tell(&($crate::output::fitted(&format!($($text)*)) + "\n"))
    };
}
pub(crate) use note;

/// Forms of output.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// Aligned text.
    Table,
    /// JSON.
    Json,
    /// YAML.
    Yaml,
    /// CSV; only for `skein report` and `skein assess`.
    Csv,
}

static FORMAT: OnceLock<Format> = OnceLock::new();

/// Chooses the form of output, once for the whole process.
pub(crate) fn set_format(format: Format) {
    FORMAT.get_or_init(|| format);
}

/// The form that `--output` has chosen.
pub(crate) fn format() -> Format {
    FORMAT.get().copied().unwrap_or(Format::Table)
}

/// Whether the output is text for people, and not a document for programs.
pub(crate) fn is_text() -> bool {
    format() == Format::Table
}

/// Prints a document as JSON, whichever form is chosen.
pub(crate) fn json(value: &dyn Serialize) -> Result<()> {
    Ok(Stream::Out.write_json(&serde_json::to_string_pretty(value)?)?)
}

/// Prints a document in a form for programs; false when a table is wanted.
pub(crate) fn document(value: &dyn Serialize) -> Result<bool> {
    match format() {
        Format::Table => return Ok(false),
        Format::Json => json(value)?,
        Format::Yaml => print(&yaml(value)?)?,
        Format::Csv => bail!("this has no CSV form"),
    }
    Ok(true)
}

/// A document as YAML that keeps its values when it is printed.
pub(crate) fn yaml(value: &dyn Serialize) -> Result<String> {
    let yaml = serde_yaml_ng::to_string(value).context("the answer has no YAML form")?;
    // The YAML writer leaves bidirectional controls unescaped. JSON can escape them, and is YAML too.
    if yaml.contains(|c| is_control(c) && !matches!(c, '\n' | '\t')) {
        return Ok(escaped_json(&serde_json::to_string_pretty(value)?) + "\n");
    }
    Ok(yaml)
}

/// Prints a document as one line of JSON: what programs read that follow something.
pub(crate) fn line(value: &dyn Serialize) -> Result<()> {
    Ok(Stream::Out.write_json(&serde_json::to_string(value)?)?)
}

/// Prints one paragraph to standard output, within the terminal's width.
pub(crate) fn say(text: &str) -> Result<()> {
    print(&fitted(text))
}

/// The same for several lines, in which other people's text has passed through [`one_line`].
pub(crate) fn say_lines(text: &str) -> Result<()> {
    print(&fitted_lines(text))
}

/// Prints lines to standard output without wrapping them, because SQL and commands are pasted.
pub(crate) fn print(text: &str) -> Result<()> {
    Ok(Stream::Out.write(text)?)
}

/// Prints a patch, which a file or a pipe gets byte for byte.
pub(crate) fn patch(text: &str) -> Result<()> {
    Ok(Stream::Out.write_data(text.as_bytes())?)
}

/// Prints CSV, which a file or a pipe gets byte for byte. A terminal gets one line for each record.
pub(crate) fn csv(text: &str) -> Result<()> {
    if !Stream::Out.is_terminal() {
        return Ok(Stream::Out.write_data(text.as_bytes())?);
    }
    let is_quoted = [false, true].into_iter().cycle();
    let shown = |(part, is_quoted): (&str, bool)| if is_quoted { one_line(part) } else { part.replace('\r', "") };
    print(&text.split('"').zip(is_quoted).map(shown).join("\""))
}

/// True when the reader of standard output went away.
pub(crate) fn is_broken_pipe(error: &anyhow::Error) -> bool {
    let io = error.chain().find_map(|cause| cause.downcast_ref::<std::io::Error>());
    io.is_some_and(|io| io.kind() == std::io::ErrorKind::BrokenPipe)
}

/// Prints an error to standard error.
pub(crate) fn error(error: &anyhow::Error) {
    let message = format!("{}: {}\n", Stream::Err.paint("31;1", "error"), causes(error));
    tell(&fitted_lines(&quoting_arguments(&message)));
}

/// An error and its causes, without control characters other than line breaks.
pub(crate) fn causes(error: &anyhow::Error) -> String {
    // Skein's own messages put their advice on further lines. A problem comes from a node, and may quote anything.
    let shown = |cause: &(dyn std::error::Error + 'static)| {
        if cause.is::<Problem>() { one_line(&cause.to_string()) } else { cause.to_string() }
    };
    error.chain().map(shown).join(": ").split('\n').map(one_line).join("\n")
}

fn paint_output(code: &str, text: &str) -> String {
    Stream::Out.paint(code, text)
}

/// A phase in its colour.
pub(crate) fn phase(phase: Phase) -> String {
    let code = match phase {
        Phase::Committed | Phase::Compared => "32",
        Phase::Quarantined => "31",
        Phase::Paused | Phase::Approval => "33",
        Phase::Cancelled | Phase::RolledBack => "2",
        _ => "36",
    };
    paint_output(code, phase.label())
}

/// A table of the counts in each phase. `head` names their column.
pub(crate) fn phase_counts(head: &str, counts: &BTreeMap<Phase, u32>) -> String {
    let mut table = Table::new(&["PHASE", head]);
    for (of, count) in counts {
        table.row(&[&phase(*of), &number(u64::from(*count))]);
    }
    table.render()
}

/// A node's standing in its colour.
pub(crate) fn standing(row: &NodeRow) -> String {
    let code = match row.standing {
        Standing::Active if row.draining || row.limited || row.is_silent() => "33",
        Standing::Active => "32",
        Standing::Expired => "31",
        _ => "2",
    };
    paint_output(code, row.standing_word())
}

/// A migration's phase in its colour. A table that lacks rows is red in every phase.
pub(crate) fn phase_of(row: &MigrationRow) -> String {
    if row.missing_rows().is_some() { paint_output("31", row.phase.label()) } else { phase(row.phase) }
}

/// A text that stands out, on a terminal.
pub(crate) fn bold(text: &str) -> String {
    paint_output("1", text)
}

/// Gathers the values of each key, in the order of the keys.
pub(crate) fn by_key<K: Ord, V>(pairs: impl IntoIterator<Item = (K, V)>) -> BTreeMap<K, Vec<V>> {
    let mut groups: BTreeMap<K, Vec<V>> = BTreeMap::new();
    for (key, value) in pairs {
        groups.entry(key).or_default().push(value);
    }
    groups
}

/// The text after an empty line, or nothing if it is empty.
pub(crate) fn section(text: &str) -> String {
    if text.is_empty() { String::new() } else { format!("\n{text}") }
}

/// A bold title after an empty line, above `text`.
pub(crate) fn titled(title: &str, text: &str) -> String {
    format!("\n{}\n{text}", bold(title))
}

/// Prints one value of a stream, as a YAML document or a line of JSON.
pub(crate) fn streamed(value: &dyn Serialize) -> Result<()> {
    if format() == Format::Yaml { print(&format!("---\n{}", yaml(value)?)) } else { line(value) }
}
