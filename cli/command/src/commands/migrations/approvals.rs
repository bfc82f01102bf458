//! `approvals` and `show --diff`: what waits for an approval, and what a plan changes.

use anyhow::Result;
use skein_model::plan::difference::PlanDifference;
use skein_protocol::api::{ApprovalRow, Page};

use crate::args::ApprovalArgs;
use crate::client::Client;
use crate::commands::warnings;
use crate::exit::Exit;
use crate::output::Format;
use crate::output::{self, Table};

pub(crate) fn run(client: &Client, wanted: &ApprovalArgs, format: Format) -> Result<Exit> {
    let mut query = Vec::new();
    if !wanted.all {
        query.push(("mine", "true".to_owned()));
    }
    query.extend(wanted.policy.iter().map(|policy| ("policy", policy.clone())));
    let page: Page<ApprovalRow> = client.pages("/v1/approvals", &query, wanted.limit)?;
    if output::document(format, &page)? {
        return Ok(Exit::Success);
    }
    output::print(&page.items.iter().map(|waiting| warnings::of_row(&waiting.row)).collect::<String>())?;
    output::print(&table(&page.items))?;
    output::end_of_page(&page, if wanted.all { "plans that wait" } else { "plans that wait for you" }, false);
    for row in page.items.iter().map(|waiting| &waiting.row) {
        if let Some(question) = row.follow.as_ref().and_then(|follow| follow.question.as_ref()) {
            output::say(&format!("{}: {question}\n", row.dataset))?;
        }
    }
    let refused = page.items.iter().filter_map(|it| Some((it.row.dataset.to_string(), it.refused.as_ref()?)));
    output::print(&output::by_cause("not for you", refused))?;
    let Some(first) = page.items.iter().find(|waiting| waiting.refused.is_none()) else {
        if !wanted.all {
            output::next_within(wanted.policy.as_deref(), "see those that wait for others", &["approvals", "--all"]);
        }
        return Ok(Exit::Success);
    };
    let (id, dataset) = (first.row.id.to_string(), output::one_line(&first.row.dataset.to_string()));
    match first.approved_before {
        Some(_) => output::next(&format!("see what changed for {dataset}"), &["show", &id, "--diff"]),
        None => output::next(&format!("read the plan of {dataset}"), &["show", &id, "--plan"]),
    }
    output::next("approve the plans of its policy", &["approve", "--policy", &first.row.policy.0]);
    Ok(Exit::Success)
}

fn table(rows: &[ApprovalRow]) -> String {
    let mut table = Table::new(&["TABLE", "?POLICY", "??TEAM", "?>ROWS", "??>SIZE", ">NOTES", "?BEFORE", "APPROVALS"]);
    for waiting in rows {
        let row = &waiting.row;
        let by: Vec<&str> = waiting.given.iter().map(|given| given.by.as_str()).collect();
        table.row(vec![
            row.dataset.to_string().into(),
            row.policy.0.clone().into(),
            waiting.team.clone().into(),
            row.rows_planned.map_or_else(|| "?".to_owned(), output::number).into(),
            output::bytes(row.bytes).into(),
            waiting.notes.to_string().into(),
            waiting.approved_before.map_or_else(|| "first plan".to_owned(), |plan| plan.short()).into(),
            format!("{}/{} {}", waiting.given.len(), waiting.wanted, by.join(" ")).trim_end().to_owned().into(),
        ]);
    }
    table.render()
}

/// Shows what changed since an earlier plan: by default the one that was approved last.
pub(crate) fn difference(client: &Client, migration: &str, from: &str, format: Format) -> Result<Exit> {
    let query: Vec<(&str, String)> = if from.is_empty() { Vec::new() } else { vec![("from", from.to_owned())] };
    let difference: PlanDifference = client.get(&format!("/v1/migrations/{migration}/difference"), &query)?;
    if !output::document(format, &difference)? {
        output::print(&text(&difference))?;
    }
    Ok(if difference.is_same() { Exit::Success } else { Exit::Changes })
}

/// A difference for people: what changed, then the script's lines as patches show them.
fn text(difference: &PlanDifference) -> String {
    let mut text = format!("--- plan {}\n+++ plan {}\n", difference.before.short(), difference.after.short());
    text.push_str(&warnings::changes(&difference.changes));
    for (change, partition) in difference.partitions.each() {
        text.push_str(&format!("partition {} {change}\n", output::one_line(partition)));
    }
    for part in &difference.script {
        let first = part.first();
        let at = |number: Option<u32>| number.unwrap_or_default();
        let (before, after) = (at(first.and_then(|line| line.before)), at(first.and_then(|line| line.after)));
        text.push_str(&format!("@@ -{before} +{after} @@\n"));
        for line in part {
            text.push_str(&format!("{}{}\n", line.fate.sign(), line.text));
        }
    }
    if difference.is_same() {
        text.push_str("the same columns, rules, checks and script\n");
    }
    text
}
