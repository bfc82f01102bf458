//! Pages that leave the console: as files in evidence bundles, which stand alone.
//!
//! In: reports. Out: pages that load nothing but the stylesheet beside them and lead nowhere.

use maud::{Markup, html};
use skein_protocol::api::{Report, RoundRow, Summary};

use crate::assets;
use crate::pages::{migration, reports};
use crate::parts::page::{badge, explained, facts, time};
use crate::parts::standalone;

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
pub(crate) fn filed_migration(report: &Report, rounds: &[RoundRow]) -> Markup {
    let title = format!("Report on {}", report.migration.row.dataset);
    page(&title, "../../style.css", one(report, rounds))
}

fn page(title: &str, style: &str, content: Markup) -> Markup {
    standalone(title, html! { link rel="stylesheet" href=(style); }, content)
}

fn one(report: &Report, rounds: &[RoundRow]) -> Markup {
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
            ("Rows now", html! { (row.rows_text().as_deref().unwrap_or("–")) }),
            ("Approved", html! { @match &detail.approved {
                Some((plan, by, at)) => { "plan " code { (plan) } " by " (by) ", " (time(*at)) }
                None => { "the policy requires no approval, or none was given yet" }
            } }),
            ("Strategy", html! { (report.strategy) }),
        ]))
        @if let Some(problem) = &detail.problem { (explained(problem)) }
        @if !rounds.is_empty() { h2 { "Rounds" } (migration::rounds_table(rounds, false)) }
        @if report.table.is_some() { h2 { "Anomalies" } (migration::anomalies::findings(&report.anomalies, false)) }
        (migration::evidence(report, false))
        h2 { "History" }
        ol { @for item in &detail.history { li { (time(item.at_millis)) " " (item.what) ", by " (item.actor) } } }
    }
}
