//! `report`: the evidence of one migration.

use anyhow::Result;
use skein_model::evidence::RuleCheck;
use skein_model::witness::{Testimony, pairs};
use skein_protocol::api::Report;
use skein_protocol::report;

use crate::client::Client;
use crate::exit::Exit;
use crate::output::Format;
use crate::output::{self, Table, field, fitted};

const SHOWN_ANOMALIES: usize = 5;

pub(crate) fn run(client: &Client, migration: &str, batches: bool, format: Format) -> Result<Exit> {
    let report = get(client, migration)?;
    if !output::document(format, &report)? {
        output::print(&render(&report, batches))?;
        if report.table.is_some() || report.comparison.is_some() {
            output::next("keep the evidence as an archive", &["bundle", migration]);
        }
    }
    Ok(Exit::Success)
}

/// A report. That of a comparison has sample rows if the caller may see them.
pub(crate) fn get(client: &Client, migration: &str) -> Result<Report> {
    let mut report: Report = client.get(&format!("/v1/migrations/{migration}/report"), &[])?;
    if report.comparison.as_ref().is_some_and(|comparison| !comparison.findings.is_empty()) {
        report.comparison = client.get(&format!("/v1/migrations/{}/verification", report.migration.row.id), &[])?;
    }
    Ok(report)
}

/// A report for people.
pub(crate) fn render(report: &Report, batches: bool) -> String {
    let row = &report.migration.row;
    let head = format!("{} -> {}\n", output::bold(&row.dataset.to_string()), row.present_name());
    let mut text = super::warnings::of_row(row) + &fitted(&head) + &fitted(&format!("{}\n\n", report.verdict));
    text.push_str(&field("strategy", 10, &report.strategy));
    for sentence in report.omissions.sentences() {
        text.push_str(&field("omitted", 10, &output::one_line(&sentence)));
    }
    // The first notes repeat the warnings.
    for note in report.notes.sentences_beside(&report.omissions).iter().skip(row.warnings.len()) {
        text.push_str(&field("note", 10, note));
    }
    if let Some(difference) = &report.difference {
        text.push_str(&format!("\n{}\n", output::bold("first difference")));
        text.push_str(&fitted(&format!("  {difference}\n")));
    }
    if let Some(comparison) = &report.comparison {
        let mut sums = Table::new(&["~ROWS", ">COUNT", "ROW128"]);
        for (side, sum) in &comparison.sums {
            sums.row(vec![side.clone().into(), output::number(sum.rows).into(), sum.sum.to_string().into()]);
        }
        text.push_str(&format!("\n{}", sums.render()));
        text.extend(comparison.checks.iter().map(|check| fitted(&check_line(check))));
        text.extend(comparison.witness.iter().map(testimony));
        text.push_str(&super::migrations::lifecycle::verify::findings(&row.dataset, comparison));
    }
    if let Some(table) = &report.table {
        text.push_str(&format!("\n{}\n", output::bold("evidence")));
        let mut sums = Table::new(&["~ROWS", ">COUNT", "ROW128"]);
        // A node of an earlier release sends no rows.
        let rows = skein_protocol::api::EvidenceRows::of(table);
        for (step, sum) in rows.sums {
            sums.row(vec![step.into(), output::number(sum.rows).into(), sum.sum.to_string().into()]);
        }
        text.push_str(&sums.render());
        text.extend(rows.accounts.iter().map(|(what, rows)| fitted(&format!("{what}: {rows}\n"))));
        text.push_str(&fitted(&format!(
            "{} data files, {} compared byte for byte with the ledger's record; manifests say {} rows, the snapshot {}\n",
            table.files,
            table.files_compared,
            output::number(table.manifest_rows),
            output::number(table.summary_rows),
        )));
        let misfits: Vec<Option<String>> = table.columns.iter().map(|column| column.reading.misfits()).collect();
        let heads = ["COLUMN", ">NULLS EXPECTED", ">NULLS FOUND", "~VALUES THAT DO NOT FIT"];
        let mut columns = Table::new(&heads);
        for (column, misfits) in table.columns.iter().zip(misfits) {
            let [expected, found] = [column.nulls_expected, column.nulls_found].map(output::number);
            let misfits = misfits.unwrap_or_default();
            columns.row(vec![column.column.clone().into(), expected.into(), found.into(), misfits.into()]);
        }
        text.push_str(&format!("\n{}", columns.render()));
        for check in &rows.checks {
            text.push_str(&fitted(&check_line(check)));
        }
        if let Some(witness) = &table.witness {
            text.push_str(&testimony(witness));
        }
    }
    if report.table.is_some() && !report.anomalies.summary.is_empty() {
        let anomalies = super::migrations::anomalies::render(&report.anomalies, SHOWN_ANOMALIES);
        text.push_str(&format!("\n{}\n{anomalies}", output::bold("anomalies")));
    }
    if !report.grants.is_empty() {
        let head = output::bold("to give the source's grants on the new table");
        text.push_str(&format!("\n{head}\n{}\n", output::sql(&report.grants.join("\n"))));
    }
    if batches {
        let mut table = Table::new(&["BATCH", "?>READ", "?>KEPT", ">WRITTEN", "ROW128 EXPECTED", "ROW128 FOUND"]);
        for (id, batch) in &report.batches {
            table.row(vec![
                id.clone().into(),
                output::number(batch.source.rows).into(),
                output::number(batch.kept.rows).into(),
                output::number(batch.found.rows).into(),
                batch.expected.sum.to_string().into(),
                batch.found.sum.to_string().into(),
            ]);
        }
        text.push_str(&format!("\n{}", table.render()));
        for (id, batch) in &report.batches {
            for rule in &batch.rules {
                text.push_str(&fitted(&format!("{id}: {}", check_line(rule))));
            }
        }
    }
    if let Some(proof) = &report.outsider {
        text.push_str(&format!(
            "\n{}\n{}\n",
            output::bold("to check with Spark on the legacy cluster"),
            output::sql(&proof.query)
        ));
        text.push_str(&format!("must give {} rows and the sum {}\n", output::number(proof.rows), proof.sum));
    }
    for hint in &report.readers {
        let head = output::bold(&format!("to read it with {}", hint.reader));
        text.push_str(&format!("\n{head}\n{}\n", output::reader(hint)));
    }
    text.push_str(&format!("\n{}", field("undo", 10, &report.undo)));
    text
}

/// What the legacy engine said: in full where it differs.
fn testimony(witness: &Testimony) -> String {
    let mut text = format!("\n{}\n{}\n", output::bold("witness"), fitted(&report::witness(witness)));
    if !witness.query.is_empty() {
        text.push_str(&output::sql(&witness.query));
        text.push('\n');
    }
    if witness.queries > 1 {
        text.push_str(&format!("and {} more queries, about other partitions and columns\n", witness.queries - 1));
    }
    let mut differing = Table::new(&["COLUMN", "~", "~LEGACY ENGINE", "~SKEIN"]);
    let mut differs = false;
    for (expected, found) in witness.expected.columns.iter().zip(&witness.found.columns) {
        for pair in pairs(expected, found).into_iter().filter(|pair| pair.expected != pair.found) {
            differs = true;
            differing.row(vec![
                expected.column.clone().into(),
                pair.what.into(),
                pair.expected.into(),
                pair.found.into(),
            ]);
        }
    }
    if differs {
        text.push_str(&format!("\n{}", differing.render()));
    }
    text
}

fn check_line(check: &RuleCheck) -> String {
    let verdict = if check.holds { "holds" } else { "DOES NOT HOLD" };
    let found = if check.found.is_empty() { String::new() } else { format!(" ({})", check.found) };
    format!("{verdict}: {}: {}{found}\n", check.rule, check.checked)
}
