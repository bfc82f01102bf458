//! Reports: what became of migrations in a period, for whoever reads it on a screen, prints it, or files it.

use std::collections::BTreeSet;

use maud::{Markup, html};
use skein_ledger::Phase;
use skein_ledger::access::Rights;
use skein_model::shown;
use skein_model::source::window_label;
use skein_node_api::Api;
use skein_node_api::handlers::reports;
use skein_node_api::request::extract::{Call, Params};
use skein_node_api::request::visibility::visible_policies;
use skein_protocol::api::{Failures, OverTime, Proofs, ReportQuery, Summary, Totals};
use skein_protocol::lake;

use super::programme;
use crate::parts::chart::{self, Axes, Part};
use crate::parts::download::attachment;
use crate::parts::page::{badge, code, encoded, inside, local_time, migration_link, policy_address, tile};
use crate::parts::table::Table;
use crate::parts::with_fields;
use crate::{Page, Reply, Visit};

/// Where reports stand in the navigation.
const AT: &str = "/console/reports";
/// Datasets that a page lists; files have all of them. More would be a page of many megabytes and a hundred sheets.
const MAX_SHOWN: usize = 3000;

pub(crate) async fn show(Visit(api, visitor): Visit, Params(query): Params<ReportQuery>) -> Page {
    let rights = &visitor.caller.rights;
    let summary = reports::of(&api.core, rights, &query).await?;
    let content = html! {
        (form(&query, &names(&api, rights)))
        p.screen-only {
            a.button href=(with_fields("/console/reports.csv", &query)) { "As a table (CSV)" } " "
            a.button href=(with_fields("/console/reports.json", &query)) { "As JSON" } " "
            @if let Some(policy) = &summary.policy {
                a.button href={ (policy_address(policy)) "/bundle" } { "Evidence bundle" }
            }
        }
        (whole(&summary, Some(&query)))
    };
    Ok(inside(&visitor, AT, "Reports", content))
}

pub(crate) async fn json(Visit(api, visitor): Visit, query: Params<ReportQuery>) -> Reply {
    Ok(attachment("skein-report.json", reports::show(Call(api, visitor.caller), query).await?))
}

pub(crate) async fn csv(Visit(api, visitor): Visit, query: Params<ReportQuery>) -> Reply {
    Ok(attachment("skein-report.csv", reports::table(Call(api, visitor.caller), query).await?))
}

/// Policies and teams that the form offers: more than this nobody looks through.
const MAX_OFFERED: usize = 500;

/// What the form offers: the policies that are seen, and their teams.
fn names(api: &Api, rights: &Rights) -> (Vec<String>, BTreeSet<String>) {
    api.core.ledger.read(|state| {
        let seen = visible_policies(state, rights).take(MAX_OFFERED);
        seen.map(|record| (record.policy.name.0.clone(), record.policy.owner.clone())).unzip()
    })
}

fn form(query: &ReportQuery, (policies, teams): &(Vec<String>, BTreeSet<String>)) -> Markup {
    html! {
        datalist #policies { @for name in policies { option value=(name) {} } }
        datalist #teams { @for name in teams { option value=(name) {} } }
        form.filter method="get" action=(AT) {
            div { label for="policy" { "Policy" } input #policy name="policy" list="policies" value=[query.policy.as_ref().map(|policy| policy.0.as_str())]; }
            div { label for="team" { "Team" } input #team name="team" list="teams" value=[query.team.as_deref()]; }
            div { label for="from" { "First day" } input #from name="from" type="date" value=[day(query.from.as_deref())]; }
            div { label for="to" { "Last day" } input #to name="to" type="date" value=[day(query.to.as_deref())]; }
            button.primary type="submit" { "Show" }
            a href=(AT) { "Everything until now" }
        }
    }
}

/// The day of a day or moment, as the browser's field takes it.
fn day(text: Option<&str>) -> Option<&str> {
    text.and_then(|text| text.get(..10))
}

/// A report; without a `query` it stands alone, in a file, and leads nowhere.
pub(crate) fn whole(summary: &Summary, query: Option<&ReportQuery>) -> Markup {
    let totals = &summary.totals;
    html! {
        p.about { (about(summary)) }
        @if totals.phases.is_empty() {
            p.card.empty { "No migration ended or ran in this period." }
        } @else {
            p.verdict { (summary.verdict) }
            (tiles(totals))
            div.columns {
                section.card { h2 { "Tables by phase" }
                    @let parts = of_phases(totals);
                    (chart::stacked("Migrations", &parts)) (chart::legend(&parts))
                }
                @if summary.over_time.steps.len() > 1 {
                    section.card { h2 { "Over time" } (course(&summary.over_time)) }
                }
                @if !summary.failures.is_empty() { section.card { h2 { "Why some failed" } (failures(&summary.failures)) } }
            }
            (programme::report::section(&summary.programme))
            (proofs(summary, query))
            (policies(summary, query.is_some()))
            (datasets(summary, query.is_some()))
        }
    }
}

fn about(summary: &Summary) -> String {
    let whose = match (&summary.policy, &summary.team) {
        (Some(policy), _) => format!("Policy {policy}"),
        (None, Some(team)) => format!("Policies of {team}"),
        (None, None) => "All policies".to_owned(),
    };
    let from =
        summary.from.map_or_else(|| "from the beginning".to_owned(), |from| format!("from {}", shown::time(from)));
    format!("{whose}, {from} until {}.", shown::time(summary.to))
}

fn tiles(totals: &Totals) -> Markup {
    let number = shown::number;
    let took = &totals.durations;
    html! {
        dl.tiles {
            (tile("Published", number(totals.published), ""))
            (tile("Rolled back", number(totals.count(Phase::RolledBack)), ""))
            (tile("Failed", number(totals.count(Phase::Quarantined)), ""))
            (tile("Differences found", number(totals.differences), "each stopped its migration"))
            @if let Some(lake) = &totals.lake { (tile("Rows", lake.cell(), lake.note.as_deref().unwrap_or("in these tables now"))) }
            (tile("Rows of first copies", number(totals.rows_written), format!("{} read, {} removed by rules", number(totals.rows_read), number(totals.rows_removed))))
            (tile("Size of first copies", shown::bytes(totals.bytes_written), format!("from {}, in {} files", shown::bytes(totals.bytes_read), number(totals.files))))
            (tile("Time of a table", shown::seconds(took.median_seconds), format!("median; longest {}, together {}", shown::seconds(took.longest_seconds), shown::seconds(took.total_seconds))))
        }
    }
}

fn of_phases(totals: &Totals) -> Vec<Part> {
    let small = |(phase, count): (&Phase, &u64)| (*phase, u32::try_from(*count).unwrap_or(u32::MAX));
    chart::of_phases(&totals.phases.iter().map(small).collect())
}

fn course(course: &OverTime) -> Markup {
    let mut all = [("published", "good"), ("rolled back", "back"), ("failed", "bad")].map(|(name, kind)| Part {
        name: name.to_owned(),
        value: 0,
        kind,
    });
    let mut columns = Vec::new();
    for step in &course.steps {
        let mut column = Vec::new();
        for (total, value) in all.iter_mut().zip([step.committed, step.rolled_back, step.failed]) {
            total.value += value;
            column.push(Part { value, ..total.clone() });
        }
        columns.push(column);
    }
    let most = columns.iter().map(|parts| parts.iter().map(|part| part.value).sum::<u64>()).max().unwrap_or_default();
    let step = shown::seconds(course.step_seconds);
    let axes = Axes {
        most: most as f64,
        top: shown::number(most),
        ends: [course.steps.first(), course.steps.last()].map(|step| step.map(|step| step.at)),
    };
    html! {
        (chart::columns(&format!("Ends of migrations in steps of {step}, at most {most} in one"), &axes, &columns))
        (chart::legend(&all))
        p.hint { "Each bar: " (step) "." }
    }
}

fn failures(failures: &[Failures]) -> Markup {
    let part = |one: &Failures| Part {
        name: one
            .code
            .map_or_else(|| "retried since: the code is not known any more".to_owned(), |code| code.to_string()),
        value: one.migrations,
        kind: "bad",
    };
    chart::bars(&failures.iter().map(part).collect::<Vec<_>>(), shown::number)
}

fn proofs(summary: &Summary, query: Option<&ReportQuery>) -> Markup {
    html! {
        @match (&summary.proofs, query) {
            (Some(proofs), _) if proofs.tables + proofs.missing > 0 => { (proven(proofs)) }
            (None, Some(query)) => {
                h2 { "Rules and checks" }
                p.screen-only {
                    "What each rule removed and what was compared stands in the documents of " (shown::counted(summary.totals.proven, "table")) ". "
                    a href=(with_fields(AT, &ReportQuery { details: Some(true), ..query.clone() })) { "Read them" }
                }
            }
            _ => {}
        }
    }
}

fn proven(proofs: &Proofs) -> Markup {
    html! {
        h2 { "Rules and checks" }
        @if proofs.missing > 0 {
            p.notice { "The evidence of " (shown::counted(proofs.missing, "table")) " could not be read now, and is missing here." }
        }
        @if proofs.unconfirmed > 0 { p { "Not confirmed by Hive or Spark: " (shown::counted(proofs.unconfirmed, "table")) "." } }
        @if let Some(nulled) = &proofs.nulled {
            p { (shown::number(nulled.values)) " values of " (shown::counted(nulled.tables, "table")) " do not fit their columns' types and are null, as Hive shows them; the tables' own reports say which columns." }
        }
        div.columns {
            (Table::new("What was compared", &proofs.checks)
                .class("dense")
                .wrapped_heading("Compared, and found equal", |one| html! { (one.check) })
                .number("Tables", |one| html! { (shown::number(one.tables)) @if one.tables < proofs.tables { " of " (shown::number(proofs.tables)) } }))
            @if !proofs.removed.is_empty() {
                (Table::new("Rows removed by rules", &proofs.removed_by_rule())
                    .class("dense")
                    .column("Rule", |one| html! { code { (one.rule_name()) } @if let Some(what) = &one.what { br; small { (what) } } })
                    .column("Policy", |one| html! { (one.policy) })
                    .number("Tables", |one| shown::number(one.tables))
                    .number("Removed in first copies", |one| shown::number(one.rows)))
            }
        }
    }
}

fn policies(summary: &Summary, links: bool) -> Markup {
    html! {
        @if summary.policies.len() > 1 {
            h2 { "By policy" }
            (Table::new("By policy", &summary.policies)
                .class("dense")
                .heading("Policy", |one| html! { @if links { a href={ (AT) "?policy=" (encoded(&one.policy.0)) } { (one.policy) } } @else { (one.policy) } })
                .column("Team", |one| html! { (one.team) })
                .number("Published", |one| shown::number(one.totals.published))
                .number("Rolled back", |one| shown::number(one.totals.count(Phase::RolledBack)))
                .number("Failed", |one| shown::number(one.totals.count(Phase::Quarantined)))
                .number("Differences", |one| shown::number(one.totals.differences))
                .number("Rows", |one| html! { @if let Some(lake) = &one.totals.lake { (lake.cell()) (note(lake.note.as_deref())) } })
                .number("Size of first copies", |one| shown::bytes(one.totals.bytes_written))
                .number("Median time", |one| shown::seconds(one.totals.durations.median_seconds)))
        }
    }
}

fn datasets(summary: &Summary, links: bool) -> Markup {
    let listed = if links { MAX_SHOWN } else { usize::MAX };
    let more = summary.datasets.len().saturating_sub(listed) as u64 + summary.left_out;
    html! {
        h2 { "By table" }
        (Table::new("By table", summary.datasets.iter().take(listed))
            .class("dense")
            .heading("Table", |line| html! {
                @if links { (migration_link(line.migration, &line.dataset)) } @else { (line.dataset) }
                @if line.target != line.dataset { br; small { "to " (line.target) } }
                (note(line.window.as_deref().map(window_label).as_deref()))
            })
            .column("Phase", |line| html! {
                @match &line.missing_rows { Some(missing) => { span.badge.bad title=(missing.summary) { (missing.label()) } } None => { (badge(line.phase)) } }
                @if let Some(problem) = line.problem { " " (code(problem)) }
            })
            .column("At", |line| html! {
                (local_time(line.since))
                @if let Some(verified) = &line.verified { br; small { "verified " (local_time(verified.at_millis)) ": " (verified.summary) } }
            })
            .number("Rows", |line| html! { (lake::cell(line.rows, line.rows_note.as_deref())) (note(line.rows_note.as_deref())) })
            .column("First copy", |line| html! {
                @if let Some(moved) = &line.moved {
                    (shown::counted(moved.rows_written, "row")) " written, " (shown::bytes(moved.bytes_written))
                    br; small { (shown::number(moved.rows_read)) " read, " (shown::number(moved.rows_removed)) " removed" }
                }
            })
            .number("Time", |line| html! { @match line.seconds { Some(seconds) => { (shown::seconds(seconds)) } None => { "–" } } })
            .column("Approved by", |line| line.approved_by.as_deref().unwrap_or("–")))
        @if more > 0 { p { (shown::number(more)) " more are counted above; the files list up to " (shown::number(summary.datasets.len() as u64)) "." } }
    }
}

fn note(note: Option<&str>) -> Markup {
    html! { @if let Some(note) = note { br; small { (note) } } }
}
