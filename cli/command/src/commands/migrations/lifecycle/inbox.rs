//! `inbox`: everything that waits for the caller.

use anyhow::Result;
use skein_protocol::programme::InboxItem;

use crate::client::Client;
use crate::commands::next_step;
use crate::exit::Exit;
use crate::output::Format;
use crate::output::{self, Table, Tone, note};

pub(crate) fn run(client: &Client, all: bool, format: Format) -> Result<Exit> {
    let items: Vec<InboxItem> = client.get("/v1/inbox", &[])?;
    let (shown, others): (Vec<_>, Vec<_>) = items.into_iter().partition(|item| all || item.is_mine);
    if output::document(format, &shown)? {
        return Ok(Exit::Success);
    }
    let whom = if all { "a person" } else { "you" };
    if shown.is_empty() {
        note!("nothing waits for {whom}");
    } else {
        let items = output::counted(shown.len() as u64, "item waits", "items wait");
        output::verdict(Tone::Attention, &format!("{items} for {whom}"))?;
        output::print(&format!("\n{}", table(&shown)))?;
    }
    for example in shown
        .iter()
        .filter(|item| item.is_about_missing_rows() || item.is_about_outage())
        .filter_map(|item| item.example.as_ref())
    {
        let why = example.why.as_deref().unwrap_or_default();
        note!("warning: {}", output::one_line(&format!("{}: {why}", example.dataset)));
    }
    if !others.is_empty() {
        note!(
            "{} for others; --all shows everything",
            output::counted(others.len() as u64, "item waits", "items wait")
        );
    }
    match shown.iter().find(|item| item.is_about_missing_rows()).or(shown.first()) {
        Some(InboxItem { next: Some(step), .. }) => next_step::print(Some(step), None),
        Some(item) => output::next(&item.summary, &Vec::from_iter(item.command.iter().map(String::as_str))),
        None => {}
    }
    Ok(Exit::Success)
}

fn table(items: &[InboxItem]) -> String {
    let mut table = Table::new(&["?POLICY", "TEAM", "SINCE", "TABLE", "~WHAT"]);
    let detail = |text: String| if output::is_verbose() { text } else { String::new() };
    for item in items {
        let mut tables = item.example.as_ref().map(|example| example.dataset.to_string()).unwrap_or_default();
        let mut what = item.summary.clone();
        what.extend(item.code.map(|code| format!(" ({code})")));
        if item.example.is_some() {
            tables.extend((item.tables > 1).then(|| format!(" +{}", output::number(item.tables - 1))));
            what.extend(
                next_step::fix(item.next.as_ref()).map(|number| format!("; a fix is ready: proposal {number}")),
            );
        }
        let cells =
            [item.policy.to_string(), detail(item.team.clone()), detail(output::time(item.since)), tables, what];
        table.row(cells.map(Into::into).into());
    }
    table.render()
}
