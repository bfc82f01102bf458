//! `preview` and `show --rows`: sample rows before and after the rules.

use std::path::Path;

use anyhow::Result;
use skein_model::plan::trial::RowFate;
use skein_protocol::api::RowsPreview;

use crate::client::Client;
use crate::exit::Exit;
use crate::input::read_policy;
use crate::output::Format;
use crate::output::{self, Table};

pub(crate) fn run(client: &Client, file: &Path, dataset: Option<&str>, rows: u32, format: Format) -> Result<Exit> {
    let rows = rows.to_string();
    let query: Vec<_> =
        dataset.map(|dataset| ("dataset", dataset)).into_iter().chain([("rows", rows.as_str())]).collect();
    show(&client.post_policy("/v1/preview", &query, &read_policy(file)?, None)?, format)
}

pub(crate) fn of_migration(client: &Client, migration: &str, rows: u32, format: Format) -> Result<Exit> {
    show(&client.get(&format!("/v1/migrations/{migration}/preview"), &[("rows", rows.to_string())])?, format)
}

/// Fails if a sampled row would stop the migration.
fn show(preview: &RowsPreview, format: Format) -> Result<Exit> {
    if !output::document(format, preview)? {
        output::print(&render(preview))?;
    }
    Ok(if preview.rows.iter().any(|row| row.fate == RowFate::Stops) { Exit::Failure } else { Exit::Success })
}

pub(crate) fn render(preview: &RowsPreview) -> String {
    let mut text = output::fitted(&format!("{} -> {}\n", output::bold(&preview.dataset.to_string()), preview.target));
    let value = |value: &Option<String>| value.as_ref().map_or_else(|| "null".to_owned(), |text| format!("\"{text}\""));
    let columns = preview.columns();
    for row in &preview.rows {
        let reason = row.reason.as_ref().map(|reason| format!(": {reason}")).unwrap_or_default();
        let head = format!("row {} of {}: {}{reason}", row.row, row.file, row.fate.as_str());
        let mut table = Table::new(&[" ", "COLUMN", "~BEFORE", "~AFTER"]);
        for column in &columns {
            let (before, after) =
                (column.before.and_then(|at| row.before.get(at)), column.after.and_then(|at| row.after.get(at)));
            table.row(vec![
                if after.is_some_and(|cell| cell.changed) { "*" } else { "" }.into(),
                column.label.as_str().into(),
                before.map(value).unwrap_or_default().into(),
                after.map(|cell| value(&cell.value)).unwrap_or_default().into(),
            ]);
        }
        text += &format!("\n{}\n{}", output::fitted(&output::one_line(&head)), table.render());
    }
    text + &output::fitted(&format!("\n{} A * marks a changed value.\n", preview.summary()))
}
