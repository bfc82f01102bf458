//! `lineage`: OpenLineage events, and the state of the data catalogs.

use anyhow::Result;
use serde_json::Value;
use skein_protocol::lineage::DataCatalogRow;

use crate::args::LineageArgs;
use crate::client::{Client, given};
use crate::exit::Exit;
use crate::output::{self, Table, number};

pub(crate) fn run(client: &Client, arguments: &LineageArgs) -> Result<Exit> {
    if arguments.status {
        return status(client);
    }
    let mut names = arguments.migrations.clone();
    if names.is_empty() {
        let query = given([("policy", &arguments.policy)]);
        names.extend(client.all_migrations(&query)?.iter().map(|row| row.id.to_string()));
    }
    let mut all = Vec::new();
    for name in &names {
        let events: Vec<Value> = client.part_of(name, "lineage")?;
        // A line for each event is what OpenLineage's file transport writes.
        if output::is_text() { events.iter().try_for_each(|event| output::line(event))? } else { all.extend(events) }
    }
    output::document(&all)?;
    if names.is_empty() {
        output::none("migrations", arguments.policy.is_some());
    }
    Ok(Exit::Success)
}

fn status(client: &Client) -> Result<Exit> {
    let rows: Vec<DataCatalogRow> = client.get("/v1/data-catalogs", &[])?;
    if !output::document(&rows)? {
        let mut table = Table::new(&["NAME", "KIND", ">SENT", ">WAITING", ">LOST", "~PROBLEM"]);
        for row in &rows {
            let [sent, waiting, lost] = [row.sent, row.waiting, row.lost].map(number);
            let problem = row.failure.clone().or(row.loss.clone()).unwrap_or_default();
            table.push([&row.name, &row.kind, &sent, &waiting, &lost, &problem]);
        }
        output::print(&table.render())?;
        if rows.is_empty() {
            output::next("configure a data catalog", &["docs", "openlineage"]);
        }
    }
    Ok(Exit::Failure.unless(rows.iter().all(|row| row.failure.is_none())))
}
