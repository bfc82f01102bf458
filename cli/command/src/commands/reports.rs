//! `report` without a migration: what became of many in a period.

use std::collections::BTreeMap;

use anyhow::Result;
use skein_ledger::Phase;
use skein_protocol::api::{Milestones, PolicyTotals, Programme, Proofs, Summary};
use skein_protocol::lake::LakeTotal;
use skein_protocol::stage::TableStage;

use crate::args::ReportArgs;
use crate::client::{Client, given};
use crate::output::{self, Format, Table, Tone, field};

const LABEL_WIDTH: usize = 14;

pub(crate) fn run(client: &Client, arguments: &ReportArgs) -> Result<()> {
    let ReportArgs { policy, team, from, to, details, .. } = arguments;
    let mut query = given([("policy", policy), ("team", team), ("from", from), ("to", to)]);
    if *details {
        query.push(("details", "true".to_owned()));
    }
    if output::format() == Format::Csv {
        output::csv(&client.get_text("/v1/reports.csv", &query)?)?;
        return Ok(());
    }
    let summary: Summary = client.get("/v1/reports", &query)?;
    if !output::document(&summary)? {
        let (tone, verdict) = verdict(&summary);
        output::verdict(tone, &verdict)?;
        output::print(&text(&summary, *details || output::is_verbose()))?;
    }
    Ok(())
}

fn verdict(summary: &Summary) -> (Tone, String) {
    let totals = &summary.totals;
    if totals.phases.is_empty() {
        return (Tone::Attention, "No migration ended or ran in this period.".to_owned());
    }
    let lacking = summary.datasets.iter().filter(|line| line.missing_rows.is_some()).count() as u64;
    // A published table may also have stopped. It is named in brackets, so that the other numbers add up.
    let mut stopped = BTreeMap::new();
    let mut others = totals.phases.clone();
    for table in summary.datasets.iter().filter(|table| table.published_at.is_some()) {
        *stopped.entry(table.phase).or_default() += 1;
        others.entry(table.phase).and_modify(|count| *count = count.saturating_sub(1));
    }
    let mut published = format!("{} published", output::counted(totals.published, "table"));
    let stopped = outcomes(&stopped);
    if !stopped.is_empty() {
        published += &format!(" ({})", stopped.join(", "));
    }
    let mut parts = vec![published];
    parts.extend(outcomes(&others));
    let windows = summary.datasets.iter().filter_map(|line| line.window.as_deref());
    let mut verdict = output::with_windows(&parts.join(", "), windows) + ".";
    if lacking > 0 {
        verdict += &format!(" {} rows.", output::counted_as(lacking, "table lacks", "tables lack"));
    }
    let tone = if lacking > 0 || totals.count(Phase::Quarantined) > 0 {
        Tone::Bad
    } else if totals.phases.keys().all(|phase| phase.is_success()) {
        Tone::Good
    } else {
        Tone::Attention
    };
    (tone, verdict)
}

/// The tables in each phase other than `committed`, in words.
fn outcomes(phases: &BTreeMap<Phase, u64>) -> Vec<String> {
    let count = |phase| phases.get(&phase).copied().unwrap_or(0);
    let running = phases.iter().filter(|(phase, _)| phase.is_active()).map(|(_, count)| count).sum();
    let all = [
        (count(Phase::Compared), "compared and equal"),
        (count(Phase::Quarantined), "failed"),
        (count(Phase::Paused), "paused"),
        (count(Phase::Approval), "awaiting approval"),
        (running, "in progress"),
        (count(Phase::RolledBack), "rolled back"),
        (count(Phase::Cancelled), "cancelled"),
    ];
    all.iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, what)| format!("{} {what}", output::number(*count)))
        .collect()
}

fn line(label: &str, text: &str) -> String {
    field(label, LABEL_WIDTH, text)
}

/// The report below its verdict, failures first. Single tables are in the other forms.
fn text(summary: &Summary, is_detailed: bool) -> String {
    let totals = &summary.totals;
    let mut text = "\n".to_owned();
    for failures in &summary.failures {
        let code = failures.code.map_or_else(|| "(retried since)".to_owned(), |code| format!("with {code}"));
        text += &line("failed", &format!("{} {code}", output::counted(failures.migrations, "table")));
    }
    let missing = summary.datasets.iter().filter_map(|table| Some((&table.dataset, table.missing_rows.as_ref()?)));
    let missing = missing.map(|(table, rows)| line("missing", &format!("{table}: {}", rows.summary)));
    text += &output::limited(8, "tables", missing);
    if totals.differences > 0 {
        let found = output::number(totals.differences);
        text += &line("differences", &format!("{found} found; each stopped its migration"));
    }
    if totals.published > 0 {
        text.extend(totals.lake.iter().map(|lake| line("rows", &lake.text())));
        let read = output::counted(totals.rows_read, "row");
        let [removed, written] = [totals.rows_removed, totals.rows_written].map(output::number);
        let copied = format!("{read} read, {removed} removed by rules, {written} written");
        text += &line("first copies", &copied);
    }
    text.extend(summary.proofs.iter().map(|all| proofs(all, is_detailed)));
    let from = summary.from.map_or_else(|| "the beginning".to_owned(), output::time);
    text += &line("period", &format!("from {from} until {}", output::time(summary.to)));
    if is_detailed || summary.policies.len() > 1 {
        text += &format!("\n{}", policies(&summary.policies));
    }
    if is_detailed {
        text += &format!("\n{}", programme(&summary.programme));
    }
    text
}

fn proofs(proofs: &Proofs, is_detailed: bool) -> String {
    let tables = |count| output::counted(count, "table");
    let mut text = String::new();
    for removed in proofs.removed_by_rule().iter().filter(|removed| is_detailed || removed.rows > 0) {
        let what = removed.what.as_ref().map(|what| format!(": {what}")).unwrap_or_default();
        let rows = output::number(removed.rows);
        text += &line("removed", &format!("{rows} by {} in policy {}{what}", removed.rule_name(), removed.policy));
    }
    if let Some(nulled) = &proofs.nulled {
        let values = output::counted(nulled.values, "value");
        text += &line("read as null", &format!("{values} of the wrong type, in {}", tables(nulled.tables)));
    }
    if proofs.missing > 0 {
        text += &line("unreadable", &format!("the evidence of {}", tables(proofs.missing)));
    }
    if proofs.read_by_spark > 0 {
        let which = format!("{}, which only Spark could read", tables(proofs.read_by_spark));
        text += &line("weaker proof", &which);
    }
    if is_detailed {
        text.extend(proofs.checks.iter().map(|one| line("equal", &format!("{}: {}", tables(one.tables), one.check))));
        if proofs.unconfirmed > 0 {
            text += &line("witness", &format!("Not confirmed by Hive or Spark: {}", tables(proofs.unconfirmed)));
        }
    }
    text
}

fn policies(policies: &[PolicyTotals]) -> String {
    let mut table =
        Table::new(&["POLICY", ">PUBLISHED", ">ROLLED BACK", ">FAILED", ">ROWS", "?>FIRST COPIES", "?>MEDIAN TIME"]);
    for PolicyTotals { policy, totals, .. } in policies {
        table.row(&[
            policy,
            &output::number(totals.published),
            &output::number(totals.count(Phase::RolledBack)),
            &output::number(totals.count(Phase::Quarantined)),
            &totals.lake.as_ref().map(LakeTotal::cell).unwrap_or_default(),
            &output::bytes(totals.bytes_written),
            &output::seconds(totals.durations.median_seconds),
        ]);
    }
    table.render()
}

/// Tables and bytes at each milestone: of all, by team, by wave, and at five points in time.
fn programme(programme: &Programme) -> String {
    let mut heads = vec!["~TABLES".to_owned()];
    heads.extend(TableStage::ALL.map(|stage| format!(">{}", stage.name().to_uppercase())));
    let mut table = Table::new(&heads);
    let mut line = |name: String, cells: [String; 6]| table.push([name].into_iter().chain(cells));
    let tables = |sum: &Milestones| sum.each().map(|volume| output::number(volume.tables));
    let bytes = |sum: &Milestones| sum.each().map(|volume| output::bytes(volume.bytes));
    let groups =
        [("team", &programme.teams), ("wave", &programme.waves)].into_iter().filter(|(_, group)| group.len() > 1);
    let named = groups.flat_map(|(kind, group)| group.iter().map(move |(name, sum)| (format!("{kind} {name}"), sum)));
    for (name, sum) in [("all".to_owned(), &programme.all)].into_iter().chain(named) {
        line(name, tables(sum));
        line(String::new(), bytes(sum));
    }
    let mut earlier: Vec<_> =
        programme.over_time.iter().step_by(programme.over_time.len().div_ceil(5).max(1)).collect();
    earlier.dedup_by_key(|(_, sum)| *sum);
    for (at, sum) in earlier.into_iter().rev() {
        let [planned, copied, _, _, handed_over, retired] = tables(sum);
        line(output::time(*at), [planned, copied, String::new(), String::new(), handed_over, retired]);
    }
    table.render()
}
