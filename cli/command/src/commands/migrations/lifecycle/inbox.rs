//! `inbox`: everything that waits for the caller.

use anyhow::Result;
use skein_protocol::programme::InboxItem;

use crate::client::Client;
use crate::exit::Exit;
use crate::output::Format;
use crate::output::{self, Table, note};

/// So many items get their command.
const SUGGESTED: usize = 5;

pub(crate) fn run(client: &Client, all: bool, format: Format) -> Result<Exit> {
    let items: Vec<InboxItem> = client.get("/v1/inbox", &[])?;
    let (shown, others): (Vec<_>, Vec<_>) = items.into_iter().partition(|item| all || item.is_mine);
    if output::document(format, &shown)? {
        return Ok(Exit::Success);
    }
    let mut table = Table::new(&["POLICY", "??TEAM", "?SINCE", "PROBLEM", "~WHAT"]);
    for item in &shown {
        let code = item.code.map(|code| code.to_string()).unwrap_or_default();
        let cells = [item.policy.to_string(), item.team.clone(), output::time(item.since), code, item.summary.clone()];
        table.row(cells.map(Into::into).into());
    }
    output::print(&table.render())?;
    for example in shown
        .iter()
        .filter(|item| item.is_about_missing_rows() || item.is_about_outage())
        .filter_map(|item| item.example.as_ref())
    {
        let why = example.why.as_deref().unwrap_or_default();
        note!("warning: {}", output::one_line(&format!("{}: {why}", example.dataset)));
    }
    if shown.is_empty() {
        note!("nothing waits for {}", if all { "a person" } else { "you" });
    }
    for item in shown.iter().take(SUGGESTED) {
        output::next(&output::one_line(&item.summary), &Vec::from_iter(item.command.iter().map(String::as_str)));
    }
    if !others.is_empty() {
        output::next(
            &output::counted(others.len() as u64, "item waits for others", "items wait for others"),
            &["inbox", "--all"],
        );
    }
    Ok(Exit::Success)
}
