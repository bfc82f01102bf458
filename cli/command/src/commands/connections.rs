//! `connections`: what policies can name as source and target, the tables that are there, and whether a connection works.

use std::collections::BTreeSet;

use anyhow::Result;
use itertools::Itertools;
use skein_model::connection::{CheckOptions, CheckResult, CheckStep};
use skein_model::ids::ConnectionName;
use skein_protocol::api::{ConnectionRow, Page, SourceTable};

use crate::args::ConnectionsArgs;
use crate::client::{Client, given};
use crate::exit::Exit;
use crate::output::{self, Table, Tone, note};

pub(crate) fn run(client: impl Fn() -> Result<Client>, arguments: ConnectionsArgs) -> Result<Exit> {
    let ConnectionsArgs { connection, name, text, free, limit, table, target, database } = arguments;
    match (connection.as_deref(), name) {
        (None, _) => list(&client()?),
        (Some(connection), None) => tables(&client()?, connection, (text, free), limit),
        (Some("check"), Some(name)) => {
            let options = CheckOptions { table, target: target.map(ConnectionName), database };
            show_check(&client()?, &name, &options)
        }
        (Some(_), Some(extra)) => {
            note!("error: unexpected argument {extra:?}");
            note!("next: write `skein connections NAME` or `skein connections check NAME`");
            Ok(Exit::Usage)
        }
    }
}

pub(crate) fn check(client: &Client, name: &str, options: &CheckOptions) -> Result<Vec<CheckStep>> {
    client.post(&format!("/v1/connections/{name}/check"), options)
}

pub(crate) fn has_failed(steps: &[CheckStep]) -> bool {
    steps.iter().any(|step| step.result == CheckResult::Failed)
}

fn show_check(client: &Client, name: &str, options: &CheckOptions) -> Result<Exit> {
    let steps = check(client, name, options)?;
    let exit = Exit::Failure.unless(!has_failed(&steps));
    if output::document(&steps)? {
        return Ok(exit);
    }
    if has_failed(&steps) {
        output::verdict(Tone::Bad, &format!("The check of the connection {name} failed."))?;
    } else if steps.iter().any(|step| step.result == CheckResult::Warning) {
        output::verdict(Tone::Attention, &format!("The connection {name} passed its check, with warnings."))?;
    } else {
        output::verdict(Tone::Good, &format!("The connection {name} passed its check."))?;
    }
    output::print(&render_steps(&steps))?;
    let has_tables = steps.iter().any(|step| ["tables", "catalog"].contains(&step.step.as_str()));
    if has_tables && !has_failed(&steps) {
        output::next("list its tables", &["connections", name]);
    }
    Ok(exit)
}

/// Merges the steps that several nodes have in common, and lists those nodes.
fn merged_steps(steps: &[CheckStep]) -> Vec<(CheckStep, BTreeSet<&str>)> {
    let mut merged: Vec<(CheckStep, BTreeSet<&str>)> = Vec::new();
    for step in steps {
        let common = CheckStep { node: None, ..step.clone() };
        match merged.iter_mut().find(|(other, _)| *other == common) {
            Some((_, nodes)) => nodes.extend(step.node.as_deref()),
            None => merged.push((common, step.node.as_deref().into_iter().collect())),
        }
    }
    merged
}

/// The problems, and then one row for each step.
pub(crate) fn render_steps(steps: &[CheckStep]) -> String {
    let fleet: BTreeSet<&str> = steps.iter().filter_map(|step| step.node.as_deref()).collect();
    let mut table = Table::new(&["RESULT", "STEP", "NODES", "~CHECKED"]);
    let mut problems = String::new();
    for (CheckStep { step, subject, result, found, problem, .. }, nodes) in &merged_steps(steps) {
        let result = match result {
            CheckResult::Ok => output::tinted(Tone::Good, "ok"),
            CheckResult::Warning => output::tinted(Tone::Attention, "warning"),
            CheckResult::Skipped => "skipped".to_owned(),
            CheckResult::Failed => output::tinted(Tone::Bad, "FAILED"),
        };
        let names: Vec<&str> = nodes.iter().copied().collect();
        let shown = if names.len() > 3 { format!("{} of {}", names.len(), fleet.len()) } else { names.join(", ") };
        table.row(&[&result, step, &shown, &format!("{subject}: {found}")]);
        problems.extend(problem.iter().map(|problem| output::explained(problem, false)));
    }
    problems + &output::section(&table.render())
}

fn list(client: &Client) -> Result<Exit> {
    let rows: Vec<ConnectionRow> = client.get("/v1/connections", &[])?;
    if output::document(&rows)? {
        return Ok(Exit::Success);
    }
    let mut table = Table::new(&["CONNECTION", "KIND", "USE", "~ABOUT"]);
    let source = rows.iter().filter(|row| row.source).min_by_key(|row| row.target).map(|row| row.name.0.clone());
    if rows.is_empty() {
        output::none("connections", false);
        output::next("write some into the node's configuration", &["docs", "configuration"]);
    }
    for row in rows {
        let uses = [(row.source, "source"), (row.target, "target")];
        let uses = uses.into_iter().filter(|(is, _)| *is).map(|(_, name)| name).join(", ");
        table.row(&[&row.name.0, &row.kind, &uses, &row.about]);
    }
    output::print(&table.render())?;
    if let Some(source) = source {
        output::next("list the tables of a source", &["connections", &source]);
    }
    Ok(Exit::Success)
}

fn tables(client: &Client, connection: &str, (text, free): (Option<String>, bool), limit: u32) -> Result<Exit> {
    let query = given([("text", &text), ("free", &free.then(|| "true".to_owned()))]);
    let page: Page<SourceTable> = client.pages(&format!("/v1/connections/{connection}/tables"), &query, limit)?;
    if output::document(&page)? {
        return Ok(Exit::Success);
    }
    let mut table = Table::new(&["TABLE", "~MIGRATED BY"]);
    for row in &page.items {
        table.row(&[&row.name, &row.policies.iter().join(", ")]);
    }
    output::print(&table.render())?;
    output::end_of_page(&page, "tables", !query.is_empty());
    if page.items.iter().any(|row| row.policies.is_empty()) {
        output::next("write a policy that selects tables", &["docs", "policy"]);
    }
    Ok(Exit::Success)
}
