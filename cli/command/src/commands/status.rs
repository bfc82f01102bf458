//! `status`: the node and its migrations at a glance.

use anyhow::Result;
use itertools::Itertools;
use serde::Serialize;
use skein_ledger::Phase;
use skein_protocol::api::{BottleneckCause, Condition, FleetBottleneck, Status, WorkOutcome};

use super::attention;
use crate::client::{Client, Names, given};
use crate::next_step;
use crate::output::{self, Tone};

/// The document of `--output json`.
#[derive(Serialize)]
struct StatusDocument<'a> {
    #[serde(flatten)]
    status: &'a Status,
    bottleneck: Option<&'a FleetBottleneck>,
}

pub(crate) fn run(client: &Client, policy: Option<&str>) -> Result<()> {
    let status = client.status(policy)?;
    let bottleneck = get_bottleneck(client, policy);
    if output::document(&StatusDocument { status: &status, bottleneck: bottleneck.as_ref() })? {
        return Ok(());
    }
    print_verdict(&status)?;
    attention::tell(client, &status, policy);
    if !status.accepted_losses.is_empty() {
        let kinds = status.accepted_losses.iter().join(", ");
        output::print(&output::field("accepted losses", 17, &format!("{kinds}; `skein report TABLE` has the counts")))?;
    }
    if let Some(bottleneck) = &bottleneck
        && status.policies > 0
    {
        output::print(&bottleneck_lines(bottleneck))?;
    }
    if output::is_verbose() {
        output::say_lines(&details(&status, &Names::get(client)))?;
    }
    if status.trouble.is_some() && suggest_for_trouble(client, &status) {
        return Ok(());
    }
    if status.policies == 0 {
        output::suggest_first();
    } else {
        next_step::print(status.next.as_ref(), policy);
    }
    Ok(())
}

/// Leads from the first line to what it speaks of: a node, or batches that fail. False if the work goes on in spite of the trouble.
fn suggest_for_trouble(client: &Client, status: &Status) -> bool {
    match client.fleet() {
        Ok(view) if next_step::of_silent_node(&view) => {}
        Ok(view) if view.quorum && status.waiting_for_outages > 0 => {
            output::next("see the tables that wait", &["inbox", "--all"]);
        }
        Ok(view) if view.quorum && view.trouble() == status.trouble => return false,
        Ok(view) if view.quorum && status.phases.contains_key(&Phase::Execution) => {
            output::next("see the batches that failed", &["events", "--kind", "batch_failed"]);
        }
        _ => output::next("look at the fleet", &["fleet", "show"]),
    }
    true
}

/// No failure may hide the status, which people need most when the fleet is ill.
fn get_bottleneck(client: &Client, policy: Option<&str>) -> Option<FleetBottleneck> {
    match client.get::<FleetBottleneck>("/v1/fleet/bottleneck", &given([("policy", &policy)])) {
        Err(error) => {
            output::note!("warning: the bottleneck cannot be shown: {error:#}");
            None
        }
        Ok(found) => Some(found),
    }
}

fn bottleneck_lines(found: &FleetBottleneck) -> String {
    let line = |key: &str, value: &str| output::field(key, 12, value);
    let mut lines = String::new();
    // The rest of the status already explains these.
    let mut causes = found.waiting.iter().map(|group| group.cause).chain([found.cause]);
    let is_plain = causes
        .all(|cause| matches!(cause, BottleneckCause::Idle | BottleneckCause::Approval | BottleneckCause::Attention));
    if output::is_verbose() || !is_plain {
        lines += &line("bottleneck", &found.summary);
        let shares = found.shares.iter().filter(|share| share.percent > 0);
        let shares = shares.map(|share| format!("{} {} %", share.label, share.percent)).join(", ");
        if !shares.is_empty() {
            lines += &line("time", &format!("{shares} (last {})", output::seconds(found.window_seconds)));
        }
        let waiting = found
            .waiting
            .iter()
            .map(|group| format!("{} ({})", output::counted(group.tables, "table"), group.label))
            .join(", ");
        if !waiting.is_empty() {
            lines += &line("waiting", &waiting);
        }
    }
    lines.extend(found.note.iter().map(|note| line("note", note)));
    output::section(&lines)
}

pub(crate) fn count(status: &Status, phases: &[Phase]) -> u64 {
    phases.iter().filter_map(|phase| status.phases.get(phase)).copied().map(u64::from).sum()
}

/// How far the tables are, and how many of them need a person.
pub(crate) fn verdict(status: &Status) -> String {
    let all = count(status, &Phase::ALL);
    let share = |part: u64, of: u64| format!("{} of {}", output::number(part), output::counted(of, "table"));
    let compared = u64::from(status.comparisons).min(all);
    let mut parts = Vec::new();
    if compared < all {
        let stages = [
            (status.published(), "published"),
            (status.cut_over.into(), "cut over"),
            (status.retired.into(), "retired"),
        ];
        // The verdict leads with the furthest stage that every published table has reached.
        let lead = stages.iter().rposition(|(tables, _)| *tables > 0 && *tables >= status.published()).unwrap_or(0);
        let (tables, stage) = stages[lead];
        parts.push(format!("{} {stage}", share(tables, all - compared)));
        let further = stages[lead + 1..].iter().filter(|(tables, _)| *tables > 0);
        parts.extend(further.map(|(tables, stage)| format!("{} {stage}", output::number(*tables))));
    }
    if compared > 0 {
        parts.push(format!("{} equal", share(count(status, &[Phase::Compared]), compared)));
    }
    let others = [
        (status.tables_in(Condition::needs_person), "needs attention", "need attention"),
        (status.rows_removed_from_tables, "row removed by the last change", "rows removed by the last change"),
        (status.pending_versions.into(), "policy change pending", "policy changes pending"),
        (status.rejected_versions.into(), "policy change rejected", "policy changes rejected"),
        (count(status, &[Phase::Cancelled]), "cancelled", "cancelled"),
        (count(status, &[Phase::RolledBack]), "rolled back", "rolled back"),
    ];
    for (count, one, several) in others.into_iter().filter(|(count, ..)| *count > 0) {
        parts.push(output::counted_as(count, one, several));
    }
    parts.extend(status.ends_in_seconds.map(|seconds| format!("about {} left", output::seconds(seconds))));
    if all == 0 {
        return "tables: none yet".to_owned();
    }
    output::with_windows(&parts.join(", "), status.windows.iter().map(String::as_str))
}

/// Prints the fleet's trouble, the verdict and the rows in the lake.
pub(crate) fn print_verdict(status: &Status) -> Result<()> {
    if let Some(trouble) = &status.trouble {
        output::verdict(Tone::Bad, trouble)?;
    }
    let tone = if status.tables_in(Condition::is_grave) > 0 {
        Tone::Bad
    } else if status.outcome >= Some(WorkOutcome::Compared) && status.tables_in(Condition::needs_person) == 0 {
        Tone::Good
    } else {
        Tone::Attention
    };
    output::verdict(tone, &verdict(status))?;
    let rejections = status.rejections.iter().map(|rejection| output::fitted(&format!("{rejection}\n")));
    output::print(&output::limited(4, "rejections", rejections))?;
    match &status.lake {
        Some(lake) if lake.tables > 0 => output::print(&output::field("rows", 6, &lake.text())),
        _ => Ok(()),
    }
}

/// A status in one line, the most important first: a terminal may not have room for its end.
pub(crate) fn line(status: &Status) -> String {
    let line = format!("{}, {}", verdict(status), batches(status));
    match &status.trouble {
        Some(trouble) => format!("{trouble}. {line}"),
        None => line,
    }
}

fn batches(status: &Status) -> String {
    let all = skein_model::shown::counted_as(status.batches, "batch", "batches");
    format!("{} of {all}", output::number(status.batches_done))
}

fn details(status: &Status, names: &Names) -> String {
    let phases = output::phase_counts(">TABLES", &status.phases);
    let copies = format!(
        "{}; {} rows read, {} removed by rules, {} written; {} in the sources, {} written",
        batches(status),
        output::number(status.rows_in),
        output::number(status.rows_removed),
        output::number(status.rows_out),
        output::bytes(status.bytes_planned),
        output::bytes(status.bytes_out),
    );
    let node = format!(
        "{} (version {}), up {}, {} of {} slots busy, ledger entry {}",
        names.label(status.node),
        status.version,
        output::seconds(status.up_millis / 1000),
        status.slots_busy,
        status.slots,
        output::number(status.applied_index),
    );
    format!("\n{phases}\n{}{}", output::field("first copies", 14, &copies), output::field("node", 14, &node))
}
