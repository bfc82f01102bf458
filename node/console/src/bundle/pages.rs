//! Pages that leave the console: as files in evidence bundles, which stand alone.
//!
//! In: reports. Out: pages that load nothing but the stylesheet beside them and lead nowhere; the bundles themselves, for a browser
//! whose visitor is signed in.

use axum::extract::Path;
use axum::response::Response;
use maud::{Markup, html};
use skein_model::evidence::{RuleCheck, TableEvidence};
use skein_model::ids::PolicyName;
use skein_model::shown;
use skein_model::sums::RowSum;
use skein_protocol::api::{Report, SkippedComparisons, Summary};

use crate::pages::{migration, reports};
use crate::parts::highlight;
use crate::parts::page::{ErrorPage, badge, explained, facts, time};
use crate::parts::standalone;
use crate::{Visit, assets, bundle};

/// The stylesheet that filed pages load.
pub(crate) fn style() -> &'static str {
    assets::STYLE.content
}

/// The report on a policy's migrations.
pub(crate) fn filed_summary(summary: &Summary) -> Markup {
    let title =
        summary.policy.as_ref().map_or_else(|| "Migrations".to_owned(), |policy| format!("Migrations of {policy}"));
    page(&title, "style.css", reports::whole(summary, None))
}

/// The report on one migration.
pub(crate) fn filed_migration(report: &Report) -> Markup {
    let title = format!("Report on {}", report.migration.row.dataset);
    page(&title, "../../style.css", one(report))
}

fn page(title: &str, style: &str, content: Markup) -> Markup {
    standalone(title, html! { link rel="stylesheet" href=(style); }, content)
}

fn one(report: &Report) -> Markup {
    let detail = &report.migration;
    let row = &detail.row;
    html! {
        (crate::parts::page::warnings(&row.warnings))
        p.verdict { (report.verdict) }
        (facts(vec![
            ("From", html! { (row.dataset) }),
            ("To", html! { (row.target) }),
            ("Policy", html! { (row.policy) " generation " (row.generation) }),
            ("Phase", html! { (badge(row.phase)) " since " (time(row.changed_at)) }),
            ("Run", html! { (row.run) }),
            ("Approved", html! { @match &detail.approved {
                Some((plan, by, at)) => { "plan " code { (plan) } " by " (by) ", " (time(*at)) }
                None => { "the policy requires no approval, or none was given yet" }
            } }),
            ("Published as", html! { @match &detail.metadata_location { Some(location) => code { (location) } None => { "–" } } }),
            ("Strategy", html! { (report.strategy) }),
        ]))
        @if let Some(problem) = &detail.problem { (explained(problem)) }
        @if let Some(comparison) = &report.comparison { (migration::findings(comparison)) }
        @if let Some(difference) = &report.difference { h2 { "First difference" } p.problem { (difference) } }
        (crate::parts::omissions::with_notes(&report.omissions, "Notes of the plan", &report.notes))
        @if let Some(table) = &report.table { (evidence(table, report.rows.skipped)) }
        @if report.table.is_some() { h2 { "Anomalies" } (migration::anomalies::findings(&report.anomalies, false)) }
        (migration::traffic(report))
        (migration::grants(report))
        (batches(report))
        @if let Some(proof) = &report.outsider {
            h2 { "For the legacy cluster" }
            p { "In Spark, this query must give " (shown::number(proof.rows)) " rows and the sum " code { (proof.sum) } "." }
            pre.script { code { (highlight::sql(&proof.query)) } }
        }
        h2 { "History" }
        ol { @for item in &detail.history { li { (time(item.at_millis)) " " (item.what) ", by " (item.actor) } } }
    }
}

fn evidence(table: &TableEvidence, skipped: SkippedComparisons) -> Markup {
    let sum = |what: &str, rows: &RowSum| html! { tr { th scope="row" { (what) } td.number { (shown::number(rows.rows)) } td { code { (SkippedComparisons::shown(skipped.checksums, rows.sum.to_string())) } } } };
    html! {
        h2 { "Rows and checksums" }
        table {
            thead { tr { th scope="col" { "What" } th.number scope="col" { "Rows" } th scope="col" { "Sum (row128)" } } }
            tbody {
                (sum("source, as read", &table.source))
                @for removed in &table.removed { (sum(&format!("removed by {}", removed.rule), &removed.rows)) }
                (sum("kept", &table.kept))
                (sum("expected in the target", &table.expected))
                (sum("found in the target", &table.found))
            }
        }
        p { (shown::number(table.files)) " data files, of which " (shown::number(table.files_compared)) " were compared with the ledger's record by length" @if !skipped.contents { " and content" } "." }
        @let checks: Vec<&RuleCheck> = table.partition_read.iter().chain(&table.checks).collect();
        @if !checks.is_empty() {
            h2 { "Checks" }
            ul { @for check in checks { li { @if check.holds { "✓ holds: " } @else { "✕ does not hold: " } (check.rule) ": " (check.checked) @if !check.found.is_empty() { " (" (check.found) ")" } } } }
        }
        @let misfits = table.columns.iter().any(|column| column.reading.misfits().is_some());
        @if !table.columns.is_empty() {
            h2 { "Columns" }
            table {
                thead { tr { th scope="col" { "Column" } th.number scope="col" { "Nulls expected" } th.number scope="col" { "Nulls found" } @if misfits { th scope="col" { "Values that do not fit" } } } }
                tbody { @for column in &table.columns { tr {
                    th scope="row" { (column.column) } td.number { (shown::number(column.nulls_expected)) } td.number { (SkippedComparisons::shown(skipped.nulls, shown::number(column.nulls_found))) }
                    @if misfits { td { (column.reading.misfits().unwrap_or_default()) } }
                } } }
            }
        }
    }
}

fn batches(report: &Report) -> Markup {
    html! { @if !report.batches.is_empty() {
        h2 { "Batches" }
        table {
            thead { tr {
                th scope="col" { "Batch" } th.number scope="col" { "Read" } th.number scope="col" { "Kept" } th.number scope="col" { "Found" }
                th scope="col" { "Expected and found" }
            } }
            tbody { @for (id, batch) in &report.batches { tr {
                th scope="row" { (id) }
                td.number { (shown::number(batch.source.rows)) } td.number { (shown::number(batch.kept.rows)) } td.number { (shown::number(batch.found.rows)) }
                td { @if batch.expected == batch.found { "✓ equal" } @else { "✕ different" } }
            } } }
        }
    } }
}

pub(crate) async fn of_migration(Visit(api, visitor): Visit, Path(name): Path<String>) -> Result<Response, ErrorPage> {
    bundle::migration(&api.core, &visitor.caller, &name).map_err(ErrorPage::from)
}

pub(crate) async fn of_policy(Visit(api, visitor): Visit, Path(name): Path<String>) -> Result<Response, ErrorPage> {
    bundle::policy(&api.core, &visitor.caller, &PolicyName(name)).map_err(ErrorPage::from)
}
