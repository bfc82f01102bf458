//! `usage`: imports query histories, and shows who reads a table.

use std::path::Path;

use anyhow::{Result, bail};
use skein_protocol::usage::{MAX_FILE_BYTES, NOT_IMPORTED, TableUsage, UsageImportRow, day};

use super::show::cut;
use crate::args::{UsageCommand, UsageFileArgs};
use crate::client::Client;
use crate::input;
use crate::output::{self, Table, note, warnings};

pub(crate) fn run(client: &Client, command: &UsageCommand) -> Result<()> {
    match command {
        UsageCommand::Import { file, connection, name, reading } => {
            let row = import(client, connection, name, file, reading)?;
            if !output::document(&row)? {
                output::say(&format!("{}\n", row.summary))?;
                warnings::tell(4, &row.warnings);
            }
        }
        UsageCommand::List => list(&client.get::<Vec<UsageImportRow>>("/v1/usage", &[])?)?,
        UsageCommand::Show { migration } => show(&client.part_of(migration, "usage")?)?,
        UsageCommand::Forget { name, connection } => {
            let path = format!("/v1/connections/{connection}/usage");
            let left: Vec<UsageImportRow> = client.delete(&path, &[("import", name.clone())])?;
            if !output::document(&left)? {
                output::say(&format!("Forgot the import {name} of {connection}.\n"))?;
            }
        }
    }
    Ok(())
}

/// Sends a file as it is. The node detects its encoding and its notation.
pub(crate) fn import(
    client: &Client,
    connection: &str,
    name: &str,
    file: &Path,
    reading: &UsageFileArgs,
) -> Result<UsageImportRow> {
    let (shown, bytes) = input::read_at_most(file, MAX_FILE_BYTES as u64 + 1)?;
    if bytes.len() > MAX_FILE_BYTES {
        let limit = output::bytes(MAX_FILE_BYTES as u64);
        bail!("{shown} is larger than {limit}\nnext: export one row for each table and reader");
    }
    let ignored = reading.ignore_catalog.join(",");
    let days = reading.recent_days.map(|days| days.to_string());
    let mut query = vec![("import", name), ("ignoreCatalogs", ignored.as_str())];
    query.extend(reading.dates.as_deref().map(|order| ("dates", order)));
    query.extend(days.as_deref().map(|days| ("recentDays", days)));
    client.post_csv(&format!("/v1/connections/{connection}/usage"), &query, &bytes)
}

fn list(rows: &[UsageImportRow]) -> Result<()> {
    if output::document(&rows)? {
        return Ok(());
    }
    if rows.is_empty() {
        output::say(&format!("{NOT_IMPORTED}\n"))?;
        output::next("read how to export and import a query history", &["docs", "usage"]);
        return Ok(());
    }
    let mut table = Table::new(&["CONNECTION", "IMPORT", ">TABLES", "NEWEST READ", "IMPORTED"]);
    for row in rows {
        table.row(&[
            &row.connection,
            &row.name,
            &output::number(row.tables),
            &day(row.newest_read_millis),
            &output::time(row.at_millis),
        ]);
    }
    output::print(cut(&table, "imports").trim_start_matches('\n'))?;
    warnings::tell(4, &Vec::from_iter(rows.iter().flat_map(|row| row.warnings.clone())));
    Ok(())
}

fn show(usage: &TableUsage) -> Result<()> {
    if output::document(usage)? {
        return Ok(());
    }
    output::say(&format!("{}\n", usage.summary))?;
    let mut table = Table::new(&["~READER", "TABLE", "?IMPORT", ">READS", "LAST READ", "STATE"]);
    for one in &usage.readers {
        table.row(&[
            &one.reader,
            &one.table,
            &one.import,
            &output::number(one.count),
            &day(one.last_read_millis),
            &one.recency(),
        ]);
    }
    output::print(&cut(&table, "readers"))?;
    if usage.more > 0 {
        note!("and {} more", output::number(usage.more));
    }
    warnings::tell(4, &usage.caveats);
    Ok(())
}
