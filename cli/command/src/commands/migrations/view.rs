//! `view`: names for filters of the list of migrations.

use anyhow::Result;
use skein_ledger::views::Audience;
use skein_protocol::api::{ViewRequest, ViewRow};

use super::list;
use crate::args::ViewCommand;
use crate::client::Client;
use crate::output::{self, Table};

pub(crate) fn run(client: &Client, command: &ViewCommand) -> Result<()> {
    let rows: Vec<ViewRow> = match command {
        ViewCommand::List => client.get("/v1/views", &[])?,
        ViewCommand::Save { name, filter, share, everybody } => {
            let audience = match share {
                Some(team) => Audience::Team(team.clone()),
                None if *everybody => Audience::All,
                None => Audience::Own,
            };
            let query = list::filter(client, filter)?.query();
            vec![client.post("/v1/views", &ViewRequest { name: name.clone(), query, audience })?]
        }
        ViewCommand::Delete { id } => vec![client.delete(&format!("/v1/views/{id}"), &[])?],
    };
    if !output::document(&rows)? {
        output::print(&table(&rows))?;
        match command {
            ViewCommand::List if rows.is_empty() => {
                output::none("views", false);
                output::next("save one", &["view", "save", "--help"]);
            }
            ViewCommand::Save { name, .. } => output::next("show it", &["list", "--view", name]),
            _ => {}
        }
    }
    Ok(())
}

fn table(rows: &[ViewRow]) -> String {
    let mut table = Table::new(&[">NUMBER", "NAME", "FOR", "SAVED BY", "~SHOWS"]);
    for row in rows {
        let audience = match &row.audience {
            Audience::Own => "yourself".to_owned(),
            Audience::Team(team) => team.clone(),
            Audience::All => "everybody".to_owned(),
        };
        table.row(&[&row.id, &row.name, &audience, &row.saved_by, &row.query]);
    }
    table.render()
}
