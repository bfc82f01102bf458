//! `connections`: what policies can name as source and target, and the tables that are there.

use anyhow::Result;
use skein_protocol::api::{ConnectionRow, Page, SourceTable};

use super::pages;
use crate::args::Format;
use crate::client::Client;
use crate::exit::Exit;
use crate::output::{self, Table};

pub(crate) fn run(client: &Client, format: Format) -> Result<Exit> {
    let rows: Vec<ConnectionRow> = client.get("/v1/connections", &[])?;
    if output::document(format, &rows)? {
        return Ok(Exit::Success);
    }
    let mut table = Table::new(&["CONNECTION", "KIND", "USE", "ABOUT"]);
    for row in rows {
        let uses = [(row.source, "source"), (row.target, "target")];
        let uses: Vec<&str> = uses.into_iter().filter(|(is, _)| *is).map(|(_, name)| name).collect();
        table.row(vec![row.name.0.into(), row.kind.into(), uses.join(", ").into(), row.about.into()]);
    }
    output::print(&table.render())?;
    Ok(Exit::Success)
}

pub(crate) fn tables(
    client: &Client,
    connection: &str,
    (text, free): (Option<String>, bool),
    limit: u32,
    format: Format,
) -> Result<Exit> {
    let mut query: Vec<(&str, String)> = text.map(|text| ("text", text)).into_iter().collect();
    if free {
        query.push(("free", "true".to_owned()));
    }
    let page: Page<SourceTable> = pages(client, &format!("/v1/connections/{connection}/tables"), &query, limit)?;
    if output::document(format, &page)? {
        return Ok(Exit::Success);
    }
    let mut table = Table::new(&["TABLE", "MIGRATED BY"]);
    for row in &page.items {
        let policies: Vec<&str> = row.policies.iter().map(|policy| policy.0.as_str()).collect();
        table.row(vec![row.name.to_string().into(), policies.join(", ").into()]);
    }
    output::print(&table.render())?;
    if (page.items.len() as u64) < page.total {
        eprintln!("{} of {}; more with --limit", page.items.len(), page.total);
    }
    Ok(Exit::Success)
}
