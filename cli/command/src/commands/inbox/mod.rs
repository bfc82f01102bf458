//! `inbox`: everything that waits for the caller.

use anyhow::Result;
use skein_protocol::programme::{InboxItem, InboxKind};

use crate::client::Client;
use crate::next_step;
use crate::output::{self, Table, Tone, note};

pub(crate) fn run(client: &Client, policy: Option<&str>, all: bool) -> Result<()> {
    let mut items: Vec<InboxItem> = client.get("/v1/inbox", &[])?;
    items.retain(|item| policy.is_none_or(|policy| item.policy.0 == policy));
    let (shown, others): (Vec<_>, Vec<_>) = items.into_iter().partition(|item| all || item.is_mine);
    if output::document(&shown)? {
        return Ok(());
    }
    let whom = if all { "a person" } else { "you" };
    if shown.is_empty() {
        note!("nothing waits for {whom}");
    } else {
        let items = output::counted_as(shown.len() as u64, "item waits", "items wait");
        output::verdict(Tone::Attention, &format!("{items} for {whom}"))?;
        output::print(&format!("\n{}", table(&shown)))?;
    }
    for example in shown
        .iter()
        .filter(|item| item.is_about_missing_rows() || item.is_about_lost_partitions() || item.is_about_outage())
        .filter_map(|item| item.example.as_ref())
    {
        let why = example.why.as_deref().unwrap_or_default();
        note!("warning: {}", output::one_line(&format!("{}: {why}", example.dataset)));
    }
    output::tell(&output::losses_of_policies(&shown));
    for item in &shown {
        if let Some(blocked) = &item.blocks {
            let subject = item.example.as_ref().map_or_else(|| item.policy.to_string(), |one| one.dataset.to_string());
            note!("\n{}", output::one_line(&format!("{subject}: {}", blocked.advice)));
        }
    }
    if !others.is_empty() {
        note!(
            "{} for others; --all shows everything",
            output::counted_as(others.len() as u64, "item waits", "items wait")
        );
    }
    match shown.iter().min_by_key(|item| urgency(item)) {
        Some(InboxItem { next: Some(step), .. }) => next_step::print(Some(step), None),
        Some(item) => {
            let is_long = matches!(item.kind, InboxKind::Blocking | InboxKind::Rejected);
            let label = if is_long { "see the details" } else { item.summary.as_str() };
            output::next(label, &item.command);
        }
        None if others.is_empty() => next_step::of_scope(client, policy),
        None => {}
    }
    Ok(())
}

/// The order in which the node chooses the step of a policy.
fn urgency(item: &InboxItem) -> u8 {
    match item.kind {
        _ if item.is_about_missing_rows() => 0,
        InboxKind::Cutover => 1,
        InboxKind::Quarantined | InboxKind::Paused if next_step::fix(item.next.as_ref()).is_some() => 2,
        InboxKind::Approval => 3,
        _ => 4,
    }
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
        table.row(&[&item.policy, &detail(item.team.clone()), &detail(output::time(item.since)), &tables, &what]);
    }
    table.render()
}
