//! `--dry-run` of `copy` and `compare`.

use std::collections::BTreeSet;

use anyhow::Result;
use serde_json::json;
use skein_model::ids::TableName;
use skein_model::plan::Planned;
use skein_model::problem::Code;
use skein_policy::Policy;
use skein_protocol::api::PlanDiff;

use super::advice;
use super::understood::{self, LISTED};
use crate::client::Client;
use crate::commands::plan;
use crate::exit::Exit;
use crate::output::{self, Tone};

/// Shows the plans. The targets of the `published` tables are expected to exist.
pub(super) fn dry_run(client: &Client, source: &str, policy: &Policy, published: &BTreeSet<TableName>) -> Result<Exit> {
    let (mut planned, mut totals, remarks) = plan::planned(client, &serde_json::to_string(policy)?)?;
    let mut earlier = Vec::new();
    planned.retain_mut(|one| {
        if let Planned::Refused(refusal) = &mut one.planned
            && published.contains(&refusal.dataset)
        {
            refusal.problems.retain(|problem| !matches!(problem.code, Code::TargetExists | Code::TargetCollision));
            if refusal.problems.is_empty() {
                earlier.push(refusal.dataset.clone());
                totals.refused -= 1;
                totals.settled += 1;
                return false;
            }
        }
        true
    });
    let mut names = earlier.clone();
    for one in &mut planned {
        match &mut one.planned {
            Planned::Ready(plan) => names.push(plan.source.dataset.clone()),
            Planned::Refused(refusal) => {
                names.push(refusal.dataset.clone());
                refusal.problems = refusal.problems.drain(..).map(advice::within_dry_run).collect();
            }
        }
    }
    // As a tree of JSON values, a plan takes several times its own memory.
    let answer =
        || json!({ "datasets": planned, "totals": totals, "published": earlier, "unusedMasks": remarks.unused_masks });
    if output::is_text() || !output::document(&answer())? {
        let plans = || planned.iter().filter_map(plan::ready);
        let tone = Tone::Bad.unless(totals.refused == 0);
        plan::print_verdict(tone, &format!("Dry run: {}", plan::summary(&totals).trim()), &remarks.unused_masks)?;
        let mut text = output::fitted(&understood::tables(source, names.iter()));
        let unchecked = "published earlier, and not checked in a dry run; a copy syncs and verifies published tables.";
        text += &understood::notes(earlier.iter().map(|table| (table, vec![unchecked.to_owned()])));
        let sources: Vec<_> = plans().take(LISTED).map(|plan| &plan.source).collect();
        if planned.len() == 1 || output::is_verbose() {
            text += &understood::sources(&sources);
        }
        text += &understood::layout_warning(&sources);
        if let [one] = planned.as_slice() {
            text += &format!("\n{}", plan::whole(one));
        } else if !planned.is_empty() {
            text += &plan::table(&planned);
            let notes = plans().map(|plan| (&plan.source.dataset, PlanDiff::further_notes(plan, output::is_verbose())));
            let left = output::LIST_LINES.saturating_sub(text.lines().count());
            text += &understood::first_lines(left, &understood::notes(notes));
        }
        output::print(&text)?;
    }
    Ok(Exit::NotCommitted.unless(totals.refused == 0))
}
