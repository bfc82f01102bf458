//! `report`: the evidence of one migration.

use anyhow::Result;
use skein_model::evidence::{RuleCheck, TableEvidence};
use skein_model::sums::RowSum;
use skein_model::witness::{Testimony, pairs};
use skein_protocol::api::{Report, SkippedComparisons, TrafficReport};
use skein_protocol::notes::sentences_beside;
use skein_protocol::report;

use crate::client::Client;
use crate::output::{self, Table, Tone, field, fitted, titled};

const SHOWN_ANOMALIES: usize = 5;

pub(crate) fn run(client: &Client, migration: &str, batches: bool) -> Result<()> {
    let report = get(client, migration)?;
    if !output::document(&report)? {
        output::print(&render(&report, batches))?;
        if report.migration.row.problem.is_some() && report.migration.row.follow.is_some() {
            crate::next_step::after(client, std::slice::from_ref(&report.migration.row));
        } else if report.table.is_some() || report.comparison.is_some() {
            output::next("keep the evidence as an archive", &["bundle", migration]);
        }
    }
    Ok(())
}

/// A report. That of a comparison has sample rows if the caller may see them.
pub(crate) fn get(client: &Client, migration: &str) -> Result<Report> {
    let mut report: Report = client.part_of(migration, "report")?;
    if report.comparison.as_ref().is_some_and(|comparison| !comparison.findings.is_empty()) {
        report.comparison = client.part_of(report.migration.row.id, "verification")?;
    }
    Ok(report)
}

/// A report for people. Checksums, queries and the checks that hold are shown with `--verbose` or with the batches.
pub(crate) fn render(report: &Report, batches: bool) -> String {
    let is_detailed = batches || output::is_verbose();
    let row = &report.migration.row;
    let mut text = fitted(&output::tinted(Tone::of_table(row), &report.verdict)) + "\n";
    text.push_str(&output::warnings::of_row(row));
    text.push('\n');
    text += &field("source", 10, &row.dataset.to_string());
    text.extend(row.rows_text().map(|rows| field("rows", 10, &rows)));
    if is_detailed {
        text += &field("strategy", 10, &report.strategy);
    }
    for sentence in report.omissions.sentences() {
        text += &field("omitted", 10, &sentence);
    }
    // The first notes repeat the warnings.
    for note in sentences_beside(&report.notes, &report.omissions).iter().skip(row.warnings.len()) {
        text += &field("note", 10, note);
    }
    if let Some(difference) = &report.difference {
        text += &titled("first difference", &fitted(&format!("  {difference}\n")));
    }
    if let Some(comparison) = &report.comparison {
        text += &format!("\n{}", sums("~SIDE", &comparison.sums, is_detailed));
        text.push_str(&checks(&comparison.checks, is_detailed));
        text.extend(comparison.witness.iter().map(|witness| testimony(witness, is_detailed)));
        text.push_str(&super::migrations::tasks::verify::findings(&row.dataset, comparison));
    }
    if let Some(table) = &report.table {
        // Counts alone may not show what differs.
        text.push_str(&evidence(report, table, is_detailed || report.difference.is_some()));
    }
    if report.table.is_some() && !report.anomalies.summary.is_empty() {
        let anomalies = super::migrations::anomalies::render(&report.anomalies, SHOWN_ANOMALIES);
        text += &titled("anomalies", &anomalies);
    }
    text.extend(report.traffic.as_ref().map(traffic));
    if !report.grants.is_empty() {
        text +=
            &titled("to give the source's grants on the new table", &(output::sql(&report.grants.join("\n")) + "\n"));
    }
    if batches {
        let mut table = Table::new(&["BATCH", "?>READ", "?>KEPT", ">WRITTEN", "CHECKSUM EXPECTED", "CHECKSUM FOUND"]);
        for (id, batch) in &report.batches {
            table.row(&[
                id,
                &output::number(batch.source.rows),
                &output::number(batch.kept.rows),
                &output::number(batch.found.rows),
                &batch.expected.sum,
                &SkippedComparisons::shown(report.rows.skipped.checksums, batch.found.sum.to_string()),
            ]);
        }
        text += &format!("\n{}", table.render());
        for (id, batch) in &report.batches {
            for rule in &batch.rules {
                text += &fitted(&format!("{id}: {}", check_line(rule)));
            }
        }
    }
    if is_detailed && let Some(proof) = &report.outsider {
        text += &titled("to check with Spark on the legacy cluster", &(output::sql(&proof.query) + "\n"));
        text += &format!("must give {} and the sum {}\n", output::counted(proof.rows, "row"), proof.sum);
    }
    for hint in &report.readers {
        text += &titled(&format!("to read it with {}", hint.reader), &(output::reader(hint) + "\n"));
    }
    if is_detailed {
        text += &format!("\n{}", field("undo", 10, &report.undo));
    }
    text
}

fn traffic(traffic: &TrafficReport) -> String {
    let mut table = Table::new(&["CONNECTION", ">READS", ">WRITES", ">LISTINGS", ">DOWNLOADED", ">UPLOADED"]);
    for row in &traffic.connections {
        table.push(std::iter::once(row.connection.to_string()).chain(row.cells()));
    }
    titled("requests and bytes", &(table.render() + &fitted(&traffic.note))) + "\n"
}

fn evidence(report: &Report, table: &TableEvidence, is_detailed: bool) -> String {
    let rows = &report.rows;
    let title = format!("evidence of {}", report.subject_of_evidence());
    let mut text = titled(&title, &sums("~STEP", &rows.steps, is_detailed && !rows.skipped.checksums));
    text.extend(rows.accounts.iter().map(|(what, rows)| fitted(&format!("{what}: {rows}\n"))));
    if is_detailed {
        text += &fitted(&format!(
            "{} data files, {} compared {} with the ledger's record; manifests say {} rows, the snapshot {}\n",
            table.files,
            table.files_compared,
            if rows.skipped.contents { "by length" } else { "byte for byte" },
            output::number(table.manifest_rows),
            output::number(table.summary_rows),
        ));
    }
    if is_detailed || !rows.misfits.is_empty() {
        let mut columns = Table::new(&["COLUMN", ">NULLS EXPECTED", ">NULLS FOUND", "~VALUES THAT DO NOT FIT"]);
        for column in table.columns.iter().filter(|column| is_detailed || column.reading.misfits().is_some()) {
            let [expected, found] = [column.nulls_expected, column.nulls_found].map(output::number);
            let found = SkippedComparisons::shown(rows.skipped.nulls, found);
            let misfits = column.reading.misfits().unwrap_or_default();
            columns.row(&[&column.column, &expected, &found, &misfits]);
        }
        text += &format!("\n{}", columns.render());
    }
    if rows.skipped.checksums {
        text.push_str("The policy turns checksums off, so the values were not compared.\n");
    }
    text.push_str(&checks(&rows.checks, is_detailed));
    text.extend(table.witness.iter().map(|witness| testimony(witness, is_detailed)));
    text
}

fn sums(head: &str, sums: &[(String, RowSum)], is_detailed: bool) -> String {
    let mut table = Table::new(&[head, ">ROW COUNT", "CHECKSUM"]);
    for (name, sum) in sums {
        let checksum = if is_detailed { sum.sum.to_string() } else { String::new() };
        table.row(&[name, &output::number(sum.rows), &checksum]);
    }
    table.render()
}

fn checks(checks: &[RuleCheck], is_detailed: bool) -> String {
    checks.iter().filter(|check| is_detailed || !check.holds).map(|check| fitted(&check_line(check))).collect()
}

/// What the legacy engine said: in full where it differs.
fn testimony(witness: &Testimony, is_detailed: bool) -> String {
    let mut text = titled("witness", &fitted(&report::witness(witness))) + "\n";
    if is_detailed && !witness.query.is_empty() {
        text += &output::sql(&witness.query);
        text.push('\n');
    }
    if is_detailed && witness.queries > 1 {
        text += &format!("and {} more queries, about other partitions and columns\n", witness.queries - 1);
    }
    let mut differing = Table::new(&["COLUMN", "~", "~LEGACY ENGINE", "~SKEIN"]);
    for (expected, found) in witness.expected.columns.iter().zip(&witness.found.columns) {
        for pair in pairs(expected, found).into_iter().filter(|pair| pair.expected != pair.found) {
            differing.row(&[&expected.column, &pair.what, &pair.expected, &pair.found]);
        }
    }
    text + &output::section(&differing.render())
}

fn check_line(check: &RuleCheck) -> String {
    let verdict = if check.holds { "holds" } else { "DOES NOT HOLD" };
    let found = if check.found.is_empty() { String::new() } else { format!(" ({})", check.found) };
    format!("{verdict}: {}: {}{found}\n", check.rule, check.checked)
}
