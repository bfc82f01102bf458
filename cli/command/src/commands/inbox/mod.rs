//! `inbox`: everything that waits for the caller.

use anyhow::Result;
use skein_protocol::api::Condition;
use skein_protocol::programme::{InboxItem, InboxKind};

use super::consumers::followed::question_text;
use crate::client::Client;
use crate::next_step;
use crate::output::{self, Table, Tone, note};

/// The lines that the table may take, and those of the explanations below it.
const TABLE_LINES: usize = 16;
const DETAIL_LINES: usize = 12;
const QUESTION_LINES: usize = 24;

/// The items of everybody, the most urgent first.
pub(super) fn items(client: &Client, policy: Option<&str>) -> Result<Vec<InboxItem>> {
    let mut items: Vec<InboxItem> = client.get("/v1/inbox", &[])?;
    items.retain(|item| policy.is_none_or(|policy| item.policy.0 == policy));
    Ok(items)
}

pub(crate) fn run(client: &Client, policy: Option<&str>, all: bool) -> Result<()> {
    let is_shown = |item: &InboxItem| all || item.is_mine || item.waits_for_forge();
    let (shown, others): (Vec<_>, Vec<_>) = items(client, policy)?.into_iter().partition(is_shown);
    if output::document(&shown)? {
        return Ok(());
    }
    let (waits, shown): (Vec<_>, Vec<_>) = shown.into_iter().partition(InboxItem::waits_for_forge);
    let whom = if all { "a person" } else { "you" };
    if shown.is_empty() {
        note!("nothing waits for {whom}");
    } else {
        let items = output::counted_as(shown.len() as u64, "item waits", "items wait");
        output::verdict(Tone::Attention, &format!("{items} for {whom}"))?;
        output::print(&format!("\n{}", table(&shown).limited(TABLE_LINES, "items")))?;
    }
    let questions = shown.iter().filter_map(|item| {
        let asked = item.question.as_ref()?;
        Some(question_text(&item.policy.0, &asked.repository, &asked.question))
    });
    output::print(&output::limited(QUESTION_LINES, "questions", questions))?;
    for item in &waits {
        note!("{}", output::one_line(&format!("{}: {}", item.policy, item.summary)));
    }
    let warnings = shown.iter().filter_map(warning);
    let details = warnings.chain(output::losses_of_policies(&shown)).chain(shown.iter().filter_map(way_out));
    output::tell(&output::limited(DETAIL_LINES, "explanations", details));
    if !others.is_empty() {
        note!(
            "{} for others; --all shows everything",
            output::counted_as(others.len() as u64, "item waits", "items wait")
        );
    }
    match shown.first() {
        Some(InboxItem { next: Some(step), .. }) => next_step::print(Some(step), None),
        Some(InboxItem { question: Some(_), .. }) => {}
        Some(item) => {
            let is_long = matches!(
                item.kind,
                InboxKind::Blocking | InboxKind::Rejected | InboxKind::Repository | InboxKind::Cutover
            );
            let label = if is_long { "see the details" } else { item.summary.as_str() };
            output::next(label, &item.command);
        }
        None if others.is_empty() => next_step::of_scope(client, policy),
        None => {}
    }
    Ok(())
}

/// The cause of an item whose line does not say which rows or which connection it concerns.
fn warning(item: &InboxItem) -> Option<String> {
    let example = item.example.as_ref()?;
    let text = output::one_line(&format!("{}: {}", example.dataset, example.why.as_ref()?));
    matches!(item.condition?, Condition::MissingRows | Condition::LostPartitions | Condition::Outage)
        .then(|| output::hanging("warning: ", &text))
}

fn way_out(item: &InboxItem) -> Option<String> {
    let advice = &item.blocks.as_ref()?.advice;
    let subject = item.example.as_ref().map_or_else(|| item.policy.to_string(), |one| one.dataset.to_string());
    Some(output::fitted(&format!("\n{}\n", output::one_line(&format!("{subject}: {advice}")))))
}

fn table(items: &[InboxItem]) -> Table {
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
    table
}
