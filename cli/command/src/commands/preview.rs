//! `preview` and `show --rows`: sample rows before and after the rules.

use std::path::Path;

use anyhow::Result;
use skein_model::plan::trial::{RowFate, TrialRow};
use skein_protocol::api::{PreviewColumn, RowsPreview};

use crate::client::Client;
use crate::exit::Exit;
use crate::input::read_policy;
use crate::output::{self, Table};

/// Values are not cut shorter than this, however narrow the terminal is.
const LEAST_VALUE_CHARS: usize = 12;
/// The columns of a line that the mark, the gaps, the quotes and the ellipses take.
const FRAME_CHARS: usize = 13;

pub(crate) fn run(client: &Client, file: &Path, dataset: Option<&str>, rows: u32) -> Result<Exit> {
    let rows = rows.to_string();
    let query: Vec<_> =
        dataset.map(|dataset| ("dataset", dataset)).into_iter().chain([("rows", rows.as_str())]).collect();
    show(&client.post_policy("/v1/preview", &query, &read_policy(file)?, None)?)
}

pub(crate) fn of_migration(client: &Client, migration: &str, rows: u32) -> Result<Exit> {
    show(&client.get(&format!("/v1/migrations/{migration}/preview"), &[("rows", rows.to_string())])?)
}

/// Fails if a sampled row would stop the migration.
fn show(preview: &RowsPreview) -> Result<Exit> {
    if !output::document(preview)? {
        output::print(&render(preview))?;
    }
    Ok(Exit::Failure.unless(preview.rows.iter().all(|row| row.fate != RowFate::Stops)))
}

pub(crate) fn render(preview: &RowsPreview) -> String {
    let mut text = output::fitted(&format!("{}: {}\n", preview.dataset, preview.summary()));
    let columns = preview.columns();
    for row in &preview.rows {
        let reason = row.reason.as_ref().map(|reason| format!(": {reason}")).unwrap_or_default();
        let head = format!("row {} of {}: {}{reason}", row.row, row.file, row.fate.as_str());
        text += &format!("\n{}\n{}", output::fitted(&output::one_line(&head)), values(row, &columns));
    }
    let cut = if output::is_verbose() { "" } else { " --verbose shows long values whole." };
    text + &output::fitted(&format!("\nA * marks a changed value.{cut}\n"))
}

/// One line for each column. A long value such as a hash is cut, because it would turn every line of the table into a block.
fn values(row: &TrialRow, columns: &[PreviewColumn]) -> String {
    let labels = columns.iter().map(|column| column.label.chars().count()).fold("COLUMN".len(), usize::max);
    let room = (output::width().saturating_sub(labels + FRAME_CHARS) / 2).max(LEAST_VALUE_CHARS);
    let value = |value: &Option<String>| match value {
        None => "null".to_owned(),
        Some(text) if output::is_verbose() => format!("\"{text}\""),
        Some(text) => format!("\"{}\"", output::shortened(text, room)),
    };
    let mut table = Table::new(&["   COLUMN", "~BEFORE", "~AFTER"]);
    for column in columns {
        let before = column.before.and_then(|at| row.before.get(at));
        let after = column.after.and_then(|at| row.after.get(at));
        let mark = if after.is_some_and(|cell| cell.changed) { '*' } else { ' ' };
        table.row(&[
            &format!("{mark}  {}", column.label),
            &before.map(value).unwrap_or_default(),
            &after.map(|cell| value(&cell.value)).unwrap_or_default(),
        ]);
    }
    table.render()
}
