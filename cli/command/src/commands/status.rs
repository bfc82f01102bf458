//! `status`: the node and its migrations at a glance.

use anyhow::Result;
use skein_ledger::Phase;
use skein_protocol::api::Status;

use super::fleet;
use super::migrations::attention;
use crate::client::Client;
use crate::client::names::Names;
use crate::exit::Exit;
use crate::output::Format;
use crate::output::{self, Cell, Table};

pub(crate) fn run(client: &Client, policy: Option<&str>, format: Format) -> Result<Exit> {
    let status = get(client, policy)?;
    if output::document(format, &status)? {
        return Ok(Exit::Success);
    }
    output::say_lines(&text(&status, &Names::get(client)))?;
    if status.trouble.is_some() {
        suggest_for_trouble(client, &status);
    }
    if attention::tell(client, &status, policy) || status.trouble.is_some() {
        return Ok(Exit::Success);
    }
    if status.policies == 0 {
        output::suggest_first();
    } else if status.phases.iter().any(|(phase, count)| phase.is_active() && *count > 0) {
        output::next_within(policy, "follow the work", &["status", "--watch"]);
    } else {
        output::next_within(policy, "see what was migrated", &["report"]);
    }
    Ok(Exit::Success)
}

/// Leads from the first line to what it speaks of: a node, or batches that fail.
fn suggest_for_trouble(client: &Client, status: &Status) {
    match client.fleet() {
        Ok(view) if fleet::suggest_silent(&view) => {}
        Ok(view) if view.quorum && status.waiting_for_outages > 0 => {
            output::next("see the tables that wait", &["inbox", "--all"]);
        }
        Ok(view) if view.quorum && status.phases.contains_key(&Phase::Execution) => {
            output::next("see the batches that failed", &["events", "--kind", "batch_failed"]);
        }
        _ => output::next("look at the fleet", &["fleet", "show"]),
    }
}

/// The status of everything, or of one policy.
pub(crate) fn get(client: &Client, policy: Option<&str>) -> Result<Status> {
    let query: Vec<(&str, String)> = policy.map(|policy| ("policy", policy.to_owned())).into_iter().collect();
    client.get("/v1/status", &query)
}

/// A status in one line, the most important first: a terminal may not have room for its end.
pub(crate) fn line(status: &Status) -> String {
    let all: u32 = status.phases.values().sum();
    let troubled: u32 = [Phase::Quarantined, Phase::Paused].iter().filter_map(|phase| status.phases.get(phase)).sum();
    let committed = status.phases.get(&Phase::Committed).copied().unwrap_or(0);
    let equal = status.phases.get(&Phase::Compared).copied().unwrap_or(0);
    let mut line = match status.comparisons {
        0 => format!("{committed} of {all} committed"),
        compared if compared >= all => format!("{equal} of {all} equal"),
        compared => format!("{committed} of {} committed, {equal} of {compared} equal", all - compared),
    };
    if troubled > 0 {
        line.push_str(&format!(", {}", output::counted(troubled.into(), "needs attention", "need attention")));
    }
    if status.lacking_rows > 0 {
        line.push_str(&format!(", {}", output::counted(status.lacking_rows.into(), "lacks rows", "lack rows")));
    }
    if let Some(seconds) = status.ends_in_seconds {
        line.push_str(&format!(", about {} left", output::seconds(seconds)));
    }
    line.push_str(&format!(
        ", {} of {} batches, {} rows read, {} written",
        status.batches_done,
        status.batches,
        output::number(status.rows_in),
        output::number(status.rows_out),
    ));
    match &status.trouble {
        Some(trouble) => format!("{trouble}. {line}"),
        None => line,
    }
}

fn text(status: &Status, names: &Names) -> String {
    let trouble = status.trouble.as_ref().map(|trouble| format!("{}\n\n", output::bold(trouble))).unwrap_or_default();
    let mut text = format!(
        "{trouble}node {} (version {}), up {}, {} of {} slots busy, entry {}\n\n",
        output::one_line(&names.label(status.node)),
        status.version,
        output::seconds(status.up_millis / 1000),
        status.slots_busy,
        status.slots,
        output::number(status.applied_index),
    );
    if status.phases.is_empty() {
        return text + "migrations: none yet\n";
    }
    let mut table = Table::new(&["PHASE", ">MIGRATIONS"]);
    for (phase, count) in &status.phases {
        table.row(vec![Cell::phase(*phase), output::number(u64::from(*count)).into()]);
    }
    text.push_str(&table.render());
    text.push_str(&format!(
        "\nbatches  {} of {}\nrows     {} read, {} removed by rules, {} written\nbytes    {} in the sources, {} written\n",
        output::number(status.batches_done),
        output::number(status.batches),
        output::number(status.rows_in),
        output::number(status.rows_removed),
        output::number(status.rows_out),
        output::bytes(status.bytes_planned),
        output::bytes(status.bytes_out),
    ));
    if status.lacking_rows > 0 {
        let tables = output::counted(status.lacking_rows.into(), "table lacks", "tables lack");
        text.push_str(&format!("missing  {tables} rows that were written after the cut-over\n"));
    }
    if let Some(seconds) = status.ends_in_seconds {
        text.push_str(&format!("left     about {} at the current rate\n", output::seconds(seconds)));
    }
    text
}
