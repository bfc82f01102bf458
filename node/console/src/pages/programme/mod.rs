//! The first page: how far the tables have come, and what holds them up.

pub(crate) mod inbox;
pub(crate) mod report;

use maud::{Markup, html};
use skein_model::shown::{self, counted, counted_as};
use skein_node_api::handlers::migrations::programme;
use skein_node_api::handlers::overview::bottleneck_of;
use skein_protocol::programme::{GridCell, ProgrammeGroup, ProgrammeOverview, StageTotal};
use skein_protocol::stage::TableStage;

use super::cutover::cutovers;
use super::fleet::{attention, bottleneck, welcome};
use crate::live::{About, live};
use crate::parts::page::{inside, local_time, time};
use crate::parts::table::Table;
use crate::{Visit, Visitor};

pub(crate) async fn show(Visit(api, visitor): Visit) -> Markup {
    let found = bottleneck_of(&api.core, None, &visitor.caller.rights).await;
    let overview = programme::overview(&api, &visitor.caller);
    let alarms = attention::alarms(&api);
    let content = html! {
        (alarms)
        (attention::open_connections(&api, &visitor.caller.rights))
        @if overview.grid.is_empty() { (welcome::welcome(&api, &visitor)) } @else {
            (scope(&overview))
            dl.tiles.stages { @for total in &overview.all.stages { (tile(total)) } (rows_tile(&overview)) }
            (cutovers::under_way(&api, &visitor))
            @if !overview.blockers.is_empty() { (blockers(&visitor, &overview)) }
            @else if alarms.0.is_empty() { div.notice.good { p { "✓ Nothing needs a person." } } }
            (bottleneck::card(&found))
            div.columns { (course(&overview)) (grid(&overview)) }
            (groups("Wave", &overview.waves))
            (groups("Team", &overview.teams))
            p.hint { "A table counts as “consumers moved” only if the recorded scans show that." }
        }
        (databases(&overview))
    };
    inside(&visitor, "/console", "Programme", live(&visitor, About::Measurements, content))
}

fn tile(total: &StageTotal) -> Markup {
    html! { div.(total.stage.as_str()) {
        dt { (total.stage.name()) }
        dd { (list_link(total)) small { (total.percent) " %, " (shown::bytes(total.bytes)) } }
    } }
}

fn rows_tile(overview: &ProgrammeOverview) -> Markup {
    html! { @if let Some(lake) = &overview.lake { div.planned {
        dt { "Rows" }
        dd { (lake.cell()) small { "in the lake" @if let Some(note) = &lake.note { " (" (note) ")" } } }
    } } }
}

/// Assessed tables are no stage: a policy may select tables that nobody has assessed.
fn scope(overview: &ProgrammeOverview) -> Markup {
    html! { p.lead {
        "Each stage counts the tables that have reached or passed it."
        @if overview.assessed.tables > 0 {
            " In the sources, " a href="#assessed" { (counted_as(overview.assessed.tables, "table was", "tables were")) " assessed" } "."
        }
    } }
}

fn databases(overview: &ProgrammeOverview) -> Markup {
    html! { @if !overview.databases.is_empty() {
        h2 #assessed { "Assessed databases" }
        (Table::new("Assessed databases", &overview.databases)
            .class("dense")
            .heading("Database", |one| html! { (one.database) })
            .column("Connection", |one| html! { (one.connection) })
            .number("Tables", |one| shown::number(one.tables))
            .number("Held up", |one| shown::number(one.held_up))
            .number("Size", |one| shown::bytes(one.bytes))
            .column("Assessed", |one| time(one.at_millis)))
    } }
}

fn list_link(total: &StageTotal) -> Markup {
    html! { a href={ "/console/migrations?" (total.query) } { (shown::number(total.tables)) span.unseen { " " (total.stage.name()) } } }
}

fn blockers(visitor: &Visitor, overview: &ProgrammeOverview) -> Markup {
    html! { section.card.needs aria-labelledby="needs" {
        h2 #needs { "Needs a person" }
        ul { @for item in &overview.blockers { (inbox::line(visitor, item)) } }
        @if overview.more_blockers > 0 { p.below { a href=(inbox::AT) { (counted(overview.more_blockers, "more item")) } } }
    } }
}

fn course(overview: &ProgrammeOverview) -> Markup {
    html! { section.card aria-labelledby="course" {
        h2 #course { "Over time" }
        (report::course(&overview.over_time))
        @if let Some(end) = overview.projected_end {
            p.below { "At the rate so far, the last table is cut over around " (local_time(end)) "." }
        }
    } }
}

/// The cells are too many and too small for a keyboard or a screen reader. The legend leads to the same tables.
fn grid(overview: &ProgrammeOverview) -> Markup {
    let planned = overview.all.stages.first().map_or(0, |total| total.tables);
    let cell = |cell: &GridCell| {
        let (tone, remark) = if cell.lacks_rows { ("lacks-rows", ", rows missing") } else { (cell.stage.as_str(), "") };
        html! {
            a.(tone).blocked[cell.needs_person] href={ "/console/migrations/" (cell.id) } tabindex="-1"
                title={ (cell.dataset) ": " (cell.stage.name()) (remark) } {}
        }
    };
    html! { section.card aria-labelledby="tables" {
        h2 #tables { "Every table" }
        div.cells.many[overview.grid.len() > 300] aria-hidden="true" { @for one in &overview.grid { (cell(one)) } }
        ul.legend {
            @for StageTotal { stage, .. } in &overview.all.stages { li {
                span.cell.(stage.as_str()) {}
                a href={ "/console/migrations?stage=" (stage.as_str()) } { (stage.name()) }
            } }
            li { span.cell.planned.blocked {} a href=(inbox::AT) { "needs a person" } }
        }
        @if (overview.grid.len() as u64) < planned { p.hint { "The cells are an even sample." } }
    } }
}

fn groups(kind: &str, groups: &[ProgrammeGroup]) -> Markup {
    let mut table = Table::new(format!("{kind}s"), groups).class("dense stages").heading(kind, |group| &group.name);
    for (at, stage) in TableStage::ALL.into_iter().enumerate() {
        table = table.number(&stage.name(), |group| {
            let total = &group.stages[at];
            html! { @if total.tables == 0 { "–" } @else { (list_link(total)) " " small { "(" (shown::bytes(total.bytes)) ")" } } }
        });
    }
    html! { @if groups.len() > 1 { h2 { (kind) "s" } (table) } }
}
