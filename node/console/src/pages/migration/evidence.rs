//! The evidence: what was expected, what was found, and where the two differ; differences first.

use std::cmp::Reverse;

use axum::extract::Path;
use maud::{Markup, html};
use skein_model::evidence::{BatchEvidence, ColumnEvidence, Difference, RuleCheck, TableEvidence};
use skein_model::hash::Hash256;
use skein_model::shown;
use skein_model::sums::RowSum;
use skein_model::witness::{Pair, Testimony, pairs};
use skein_node_api::handlers::migrations;
use skein_node_api::report;
use skein_protocol::api::{EvidenceRows, Report, SkippedComparisons};
use skein_protocol::report as sentences;

use super::Subject;
use crate::parts::highlight;
use crate::parts::page::script;
use crate::parts::table::Table;
use crate::{Page, Visit};

pub(crate) async fn report(Visit(api, visitor): Visit, Path(name): Path<String>) -> Page {
    let subject = Subject::find(&api, &visitor, &name).await?;
    let migration = api.core.ledger.read(|state| state.migration(subject.detail.row.id).cloned());
    let migration = migration.ok_or_else(|| migrations::none(&name))?;
    let mut report = report::report(&api.core, &visitor.caller, &migration).await?;
    let verified = migrations::tasks::verification(&api, &visitor.caller, &name).await?;
    if migration.compares {
        report.comparison = verified;
        return Ok(subject.fixed_page(&visitor, "/report", evidence(&report, true)));
    }
    let row = &subject.detail.row;
    let anomalies = migrations::anomalies::of_table(&api, &visitor.caller, &name).await?;
    let latest = html! {
        @if !anomalies.causes.is_empty() { (super::anomalies::section(&visitor, row, &anomalies)) }
        @if row.is_published() {
            (super::lifecycle::verification(&visitor, &subject, verified.as_ref()))
            h2 { "First copy" }
        }
    };
    Ok(subject.page(&visitor, "/report", latest, evidence(&report, true)))
}

/// A page in a bundle is not `in_console`: it has no links, and begins with the verdict itself.
pub(crate) fn evidence(report: &Report, in_console: bool) -> Markup {
    html! {
        @if in_console {
            p.verdict { (report.verdict) }
            @let own = format!("{}/{}", super::AT, report.migration.row.id);
            ul.links {
                li { a href={ (own) "/bundle" } { "Evidence bundle (.tar.gz)" } }
                li { a href={ (own) "/json/lineage" } { "OpenLineage events (JSON)" } }
            }
        }
        @if let Some(difference) = &report.difference { (first(difference, report.migration.difference.filter(|_| in_console))) }
        @if let Some(comparison) = &report.comparison { (super::findings(comparison)) }
        // What was assumed says how far all below can be trusted.
        (crate::parts::omissions::with_notes(&report.omissions, "Notes", &report.notes))
        @if let Some(table) = &report.table {
            h2 { "The whole table" }
            p.hint { "These are the counts of " (report.subject_of_evidence()) "." }
            (compared("Evidence of the table", of_table(table, report.rows.skipped)))
            (accounts(&report.rows))
            (columns(&table.columns, report.rows.skipped))
            @if let Some(testimony) = &table.witness { (witness(testimony)) }
        }
        @if !report.batches.is_empty() {
            h2 { "Batches" }
            (batches(report, in_console))
        } @else if report.table.is_none() && !report.migration.row.compares { p.empty { "No batch is done yet, so there is no evidence." } }
        @if let Some(proof) = &report.outsider {
            h2 { "For the legacy cluster" }
            p { "This query must give " (shown::counted(proof.rows, "row")) " and the sum " code { (proof.sum) } "." }
            (script(highlight::sql(&proof.query)))
        }
        @if !report.readers.is_empty() {
            h2 { "Read it yourself" }
            @for hint in &report.readers { h3 { (hint.reader) } (script(&hint.command)) }
        }
        (traffic(report))
        (grants(report))
        h2 { "Undo" }
        p { (report.undo) }
    }
}

/// The requests and bytes that the migration has cost.
fn traffic(report: &Report) -> Markup {
    let Some(traffic) = &report.traffic else { return html! {} };
    let mut table =
        Table::new("Requests and bytes", &traffic.connections).heading("Connection", |row| html! { (row.connection) });
    for (position, head) in ["Reads", "Writes", "Listings", "Downloaded", "Uploaded"].into_iter().enumerate() {
        table = table.number(head, |row| row.cells()[position].clone());
    }
    html! { h2 { "Requests and bytes" } (table) p.hint { (traffic.note) } }
}

/// The statements that give the source's grants on the new table.
fn grants(report: &Report) -> Markup {
    html! { @if !report.grants.is_empty() {
        h2 { "Grants" }
        p { "The source has these grants in its metastore. Skein gives them on the new table only with the old name." }
        (script(highlight::sql(&report.grants.join("\n"))))
    } }
}

/// What made the migration pause.
fn first(difference: &Difference, evidence: Option<Hash256>) -> Markup {
    html! {
        div.problem {
            p { strong {
                "The first difference: "
                @match difference.batch { Some(batch) => { "batch " (batch) } None => { "the whole table" } }
                @if let Some(column) = &difference.column { ", column " code { (column) } }
            } }
            p { (difference.compared) ": expected " strong { (difference.expected) } ", found " strong { (difference.found) } }
            @if let Some(blob) = evidence { p { (raw("Its evidence, as it was recorded", blob)) } }
        }
    }
}

fn raw(what: &str, blob: Hash256) -> Markup {
    html! { a href={ "/console/blobs/" (blob) } { (what) } }
}

/// Two things that must be equal.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Compared {
    what: String,
    expected: String,
    found: String,
    /// How they differ; absent where they are equal.
    difference: Option<String>,
}

impl Compared {
    fn rows(what: &str, expected: u64, found: u64) -> Self {
        let difference = (expected != found).then(|| apart(expected, found));
        Self { what: what.to_owned(), expected: shown::number(expected), found: shown::number(found), difference }
    }

    fn sums(what: &str, expected: &RowSum, found: &RowSum) -> Self {
        let difference = (expected.sum != found.sum).then(|| "another sum".to_owned());
        Self { what: what.to_owned(), expected: expected.sum.to_string(), found: found.sum.to_string(), difference }
    }

    fn check(check: &RuleCheck) -> Self {
        let found = if check.holds { "true".to_owned() } else { check.found.clone() };
        let difference = (!check.holds).then(|| "does not hold".to_owned());
        Self { what: format!("{}: {}", check.rule, check.checked), expected: "true".to_owned(), found, difference }
    }
}

/// How many more or fewer there are than there should be.
fn apart(expected: u64, found: u64) -> String {
    if found > expected {
        format!("{} too many", shown::number(found - expected))
    } else {
        format!("{} missing", shown::number(expected - found))
    }
}

fn of_table(table: &TableEvidence, skipped: SkippedComparisons) -> Vec<Compared> {
    let removed: u64 = table.removed.iter().map(|removed| removed.rows.rows).sum();
    let mut all = vec![
        Compared::rows("rows read = rows kept and removed", table.source.rows, table.kept.rows + removed),
        Compared::rows("rows kept = rows read back from the target", table.expected.rows, table.found.rows),
        Compared::rows("rows kept = rows in the table's manifests", table.written_rows(), table.manifest_rows),
        Compared::rows("rows kept = rows in the snapshot's summary", table.written_rows(), table.summary_rows),
    ];
    if !skipped.checksums {
        all.push(Compared::sums("checksum of the values", &table.expected, &table.found));
    }
    all.extend(table.file_differences.iter().map(|sentence| Compared {
        what: "staged files = the ledger's record".to_owned(),
        expected: "equal".to_owned(),
        found: sentence.clone(),
        difference: Some("another file".to_owned()),
    }));
    all.extend(table.partition_read.iter().chain(&table.checks).map(Compared::check));
    all
}

fn of_batch(batch: &BatchEvidence) -> Vec<Compared> {
    let removed: u64 = batch.removed.iter().map(|removed| removed.rows.rows).sum();
    let mut all =
        vec![Compared::rows("rows read = rows kept and removed", batch.source.rows, batch.kept.rows + removed)];
    all.extend(batch.footer_rows.map(|rows| Compared::rows("rows promised = rows read", rows, batch.source.rows)));
    all.push(Compared::rows("rows kept = rows read back", batch.expected.rows, batch.found.rows));
    if batch.summed {
        all.push(Compared::sums("checksum of the values", &batch.expected, &batch.found));
        all.push(Compared::sums("checksum of unchanged columns", &batch.lossless_source, &batch.lossless_target));
    }
    all.extend(batch.rules.iter().map(Compared::check));
    all
}

/// Comparisons with the different ones first.
fn compared(what: &str, mut all: Vec<Compared>) -> Markup {
    all.sort_by_key(|one| one.difference.is_none());
    html! {
        (Table::new(what, &all)
            .faulty(|one| one.difference.is_some())
            .wrapped_heading("What is compared", |one| html! { (one.what) })
            .column("Expected", |one| html! { code { (one.expected) } })
            .column("Found", |one| html! { code { (one.found) } })
            .column("Difference", |one| verdict(one.difference.as_deref())))
    }
}

fn verdict(difference: Option<&str>) -> Markup {
    html! { @match difference {
        None => { span.fate.good { span aria-hidden="true" { "✓ " } "equal" } }
        Some(difference) => { span.fate.bad { span aria-hidden="true" { "✕ " } (difference) } }
    } }
}

/// Where the rows of the source went.
fn accounts(rows: &EvidenceRows) -> Markup {
    html! {
        h3 { "Where the rows went" }
        dl.facts {
            @for (step, sum) in &rows.steps { div { dt { (step) } dd { (shown::number(sum.rows)) } } }
            @for (what, count) in &rows.accounts { div { dt { (what) } dd { (count) } } }
        }
    }
}

/// The first thing in which a column differs.
fn column_difference(column: &ColumnEvidence) -> Option<String> {
    if column.nulls_expected != column.nulls_found {
        return Some(format!("nulls: {}", apart(column.nulls_expected, column.nulls_found)));
    }
    let least = (column.min_expected != column.min_found).then_some("another least value");
    let greatest = (column.max_expected != column.max_found).then_some("another greatest value");
    least.or(greatest).map(str::to_owned)
}

fn columns(columns: &[ColumnEvidence], skipped: SkippedComparisons) -> Markup {
    let mut sorted: Vec<(&ColumnEvidence, Option<String>)> =
        columns.iter().map(|column| (column, column_difference(column))).collect();
    sorted.sort_by_key(|(_, difference)| difference.is_none());
    let pair = |expected: &Option<String>, found: &Option<String>| {
        let text = |value: &Option<String>| value.clone().unwrap_or_else(|| "–".to_owned());
        if expected == found { text(found) } else { format!("{}, expected {}", text(found), text(expected)) }
    };
    let mut table = Table::new("Evidence of columns", &sorted)
        .faulty(|(_, difference)| difference.is_some())
        .heading("Column", |(column, _)| &column.column)
        .number("Nulls expected", |(column, _)| shown::number(column.nulls_expected))
        .number("Nulls found", |(column, _)| {
            SkippedComparisons::shown(skipped.nulls, shown::number(column.nulls_found))
        })
        .column("Form of least", |(column, _)| pair(&column.min_expected, &column.min_found))
        .column("Form of greatest", |(column, _)| pair(&column.max_expected, &column.max_found));
    if columns.iter().any(|column| column.reading.misfits().is_some()) {
        table = table.wrapped("Values that do not fit", |(column, _)| column.reading.misfits().unwrap_or_default());
    }
    table = table.column("Difference", |(column, difference)| {
        html! { @if !skipped.nulls || column.min_expected.is_some() { (verdict(difference.as_deref())) } }
    });
    html! { @if !sorted.is_empty() {
        h2 { "Columns" }
        (table)
    } }
}

/// What the legacy engine itself computed, beside what was found.
fn witness(testimony: &Testimony) -> Markup {
    let rows = Compared::rows("rows", testimony.expected.rows, testimony.found.rows);
    let columns = testimony.expected.columns.iter().zip(&testimony.found.columns);
    let pairs = columns.flat_map(|(expected, found)| {
        let compared = pairs(expected, found).into_iter();
        compared.map(|Pair { what, expected, found: here }| Compared {
            what: format!("{}: {what}", found.column),
            difference: (expected != here).then(|| format!("another {what}")),
            expected,
            found: here,
        })
    });
    html! {
        h2 { "Witness" }
        p { (sentences::witness(testimony)) }
        @if testimony.unanswered.is_none() {
            (compared("What the legacy engine computed", std::iter::once(rows).chain(pairs).collect()))
            p { "The query" @if testimony.queries > 1 { ", the first of " (testimony.queries) } ":" }
            (script(highlight::sql(&testimony.query)))
        }
    }
}

fn batches(report: &Report, in_console: bool) -> Markup {
    let known = |id: &str| report.migration.batches.iter().find(|row| row.id == id);
    let differing = |batch: &BatchEvidence| {
        let all = of_batch(batch).into_iter().filter_map(|one| Some(format!("{}: {}", one.what, one.difference?)));
        let columns =
            batch.columns.iter().filter_map(|one| Some(format!("{}: {}", one.column, column_difference(one)?)));
        all.chain(columns).collect::<Vec<String>>()
    };
    let mut sorted: Vec<(&String, &BatchEvidence, Vec<String>)> =
        report.batches.iter().map(|(id, batch)| (id, batch, differing(batch))).collect();
    sorted.sort_by_key(|(_, _, differences)| Reverse(!differences.is_empty()));
    html! {
        (Table::new("Evidence of batches", &sorted)
            .faulty(|(_, _, differences)| !differences.is_empty())
            .heading("Batch", |(id, _, _)| html! { (id) })
            .number("Read", |(_, batch, _)| shown::number(batch.source.rows))
            .number("Kept", |(_, batch, _)| shown::number(batch.kept.rows))
            .number("Expected", |(_, batch, _)| shown::number(batch.expected.rows))
            .number("Found", |(_, batch, _)| shown::number(batch.found.rows))
            .wrapped("Difference", |(_, _, differences)| html! {
                @if differences.is_empty() { (verdict(None)) }
                @for difference in differences { p { (verdict(Some(difference))) } }
            })
            .column("Recorded", |(id, _, differences)| html! {
                @if let Some(blob) = known(id).and_then(|row| row.evidence).or(report.migration.difference.filter(|_| !differences.is_empty())) {
                    @if in_console { (raw(&format!("evidence of {id}"), blob)) } @else { "batches/" (id) ".json" }
                }
            }))
    }
}

#[cfg(test)]
mod tests {
    use skein_model::sums::Sum128;

    use super::*;

    #[test]
    fn differences_come_first_and_say_how_far_apart_it_is() {
        let sum = |rows, sum| RowSum { rows, sum: Sum128(sum) };
        let batch = BatchEvidence {
            footer_rows: Some(5),
            source: sum(5, 9),
            kept: sum(5, 9),
            expected: sum(5, 9),
            found: sum(4, 7),
            summed: true,
            ..BatchEvidence::default()
        };
        let said: Vec<String> = of_batch(&batch).into_iter().filter_map(|one| one.difference).collect();
        assert_eq!(said, ["1 missing", "another sum"]);
        let page = compared("x", of_batch(&batch)).into_string();
        let (missing, equal) = (page.find("1 missing"), page.find("equal</span>"));
        assert!(missing.is_some() && missing < equal, "{page}");
    }

    #[test]
    fn a_column_says_the_first_thing_in_which_it_differs() {
        let column = ColumnEvidence {
            column: "a".to_owned(),
            nulls_expected: 1,
            nulls_found: 3,
            max_expected: Some("9".to_owned()),
            max_found: Some("8".to_owned()),
            ..ColumnEvidence::default()
        };
        assert_eq!(column_difference(&column).as_deref(), Some("nulls: 2 too many"));
        let column = ColumnEvidence { nulls_found: 1, ..column };
        assert_eq!(column_difference(&column).as_deref(), Some("another greatest value"));
        assert_eq!(column_difference(&ColumnEvidence { max_found: Some("9".to_owned()), ..column }), None);
    }
}
