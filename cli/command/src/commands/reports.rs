//! `report` without a migration: what became of many in a period.

use anyhow::Result;
use skein_ledger::Phase;
use skein_protocol::api::{Milestones, PolicyTotals, Programme, Summary, Totals};
use skein_protocol::stage::TableStage;

use crate::args::ReportArgs;
use crate::client::Client;
use crate::exit::Exit;
use crate::output::Format;
use crate::output::{self, Table};

pub(crate) fn run(client: &Client, arguments: &ReportArgs, format: Format) -> Result<Exit> {
    let ReportArgs { policy, team, from, to, details, .. } = arguments;
    let all = [("policy", policy), ("team", team), ("from", from), ("to", to)];
    let given = all.into_iter().filter_map(|(name, value)| Some((name, value.clone()?)));
    let mut query: Vec<(&str, String)> = given.collect();
    if *details {
        query.push(("details", "true".to_owned()));
    }
    if format == Format::Csv {
        output::csv(&client.get_text("/v1/reports.csv", &query)?)?;
        return Ok(Exit::Success);
    }
    let summary: Summary = client.get("/v1/reports", &query)?;
    if !output::document(format, &summary)? {
        output::say_lines(&text(&summary))?;
    }
    Ok(Exit::Success)
}

/// A report for people; datasets are in the other forms.
fn text(summary: &Summary) -> String {
    let from = summary.from.map_or_else(|| "the beginning".to_owned(), output::time);
    let mut text = format!("from {from} until {}\n\n", output::time(summary.to));
    let mut table = Table::new(&[
        "POLICY",
        ">PUBLISHED",
        ">ROLLED BACK",
        ">FAILED",
        "?>DIFFERENCES",
        ">ROWS",
        "?>REMOVED",
        "?>WRITTEN",
        "?>MEDIAN TIME",
    ]);
    let mut line = |name: &str, totals: &Totals| {
        let phase = |phase| output::number(totals.phases.get(&phase).copied().unwrap_or_default());
        table.row(vec![
            name.into(),
            phase(Phase::Committed).into(),
            phase(Phase::RolledBack).into(),
            phase(Phase::Quarantined).into(),
            output::number(totals.differences).into(),
            output::number(totals.rows_written).into(),
            output::number(totals.rows_removed).into(),
            output::bytes(totals.bytes_written).into(),
            output::seconds(totals.durations.median_seconds).into(),
        ]);
    };
    for PolicyTotals { policy, totals, .. } in &summary.policies {
        line(&policy.0, totals);
    }
    if summary.policies.len() != 1 {
        line("all", &summary.totals);
    }
    text.push_str(&table.render());
    if let Some(equal) = summary.totals.phases.get(&Phase::Compared) {
        text.push_str(&format!("\ncompared  {} equal", output::counted(*equal, "table is", "tables are")));
    }
    for failures in &summary.failures {
        let code = failures.code.map_or_else(|| "(retried since)".to_owned(), |code| code.to_string());
        text.push_str(&format!("\nfailed    {} with {code}", output::number(failures.migrations)));
    }
    for line in &summary.datasets {
        if let Some(missing) = &line.missing_rows {
            let said = output::one_line(&format!("{}: {}", line.dataset, missing.summary));
            text.push_str(&format!("\nmissing   {said}"));
        }
    }
    if let Some(proofs) = &summary.proofs {
        for removed in &proofs.removed {
            let what = output::one_line(removed.what.as_deref().unwrap_or_default());
            let rows = output::number(removed.rows);
            text.push_str(&format!("\nremoved   {rows} by {} of {}: {what}", removed.rule, removed.policy));
        }
        if let Some(nulled) = &proofs.nulled {
            let (values, tables) = (output::number(nulled.values), output::number(nulled.tables));
            text.push_str(&format!(
                "\nnull      {values} values of {tables} tables, because they do not fit their columns"
            ));
        }
        for check in &proofs.checks {
            let checked = output::one_line(&check.check);
            text.push_str(&format!("\nequal     {} tables: {checked}", output::number(check.tables)));
        }
    }
    format!("{}\n\n{}\neach table: -o csv, -o json\n", text.trim_end(), programme(&summary.programme))
}

/// Tables and bytes at each milestone: of all, by team, by wave, and at five points in time.
fn programme(programme: &Programme) -> String {
    let heads = TableStage::ALL.map(|stage| format!(">{}", stage.name().to_uppercase()));
    let mut table = Table::new(&["~TABLES"].into_iter().chain(heads.iter().map(String::as_str)).collect::<Vec<_>>());
    let mut line =
        |name: String, cells: [String; 6]| table.row([name].into_iter().chain(cells).map(Into::into).collect());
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
