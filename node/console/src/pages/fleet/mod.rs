//! The fleet: the work that runs, and how busy the nodes are.

pub(super) mod attention;
pub(super) mod bottleneck;
mod demand;
mod moves;
pub(crate) mod node;
pub(super) mod welcome;

use maud::{Markup, html};
use skein_ledger::Standing;
use skein_ledger::access::Permission;
use skein_model::shown;
use skein_node_api::handlers::overview;
use skein_node_api::request::extract::Params;
use skein_node_runtime::fleet::view::source;
use skein_protocol::api::{FleetHistory, FleetView, HistoryQuery, HistorySpan, NodeRow, Status, Usage};

use crate::live::{About, live};
use crate::parts::chart::{self, Axes, Line};
use crate::parts::nodes::NodeNames;
use crate::parts::page::{inside, local_time, phase_links, progress};
use crate::parts::table::Table;
use crate::{Page, Visit, Visitor};
use moves::moves;

pub(crate) const AT: &str = "/console/fleet";

pub(crate) async fn show(Visit(api, visitor): Visit, Params(query): Params<HistoryQuery>) -> Page {
    let found = overview::bottleneck_of(&api.core, None, &visitor.caller.rights).await;
    let (view, status) = (source::view(&api.core), overview::status_of(&api.core, None, &visitor.caller.rights));
    let past = source::history(&api.core, query.span);
    let names = NodeNames::read(&api);
    let moved = moves(&api, &visitor.caller.rights, &names)?;
    let demand = api.core.config.scaling.is_some().then(|| source::demand(&api.core));
    let content = html! {
        (attention::alarms(&api))
        (tiles(&view, &status, &names, api.core.now()))
        (bottleneck::card(&found))
        div.columns {
            section.card aria-labelledby="progress" { h2 #progress { "Migrations" } (by_phase(&status)) }
            section.card aria-labelledby="usage" { h2 #usage { "Slots in use" } (usage(&past)) }
        }
        @if let Some(demand) = &demand { (demand::card(demand, query.span, api.core.now())) }
        (nodes(&visitor, &view, &past, &names))
        (moved)
    };
    Ok(inside(&visitor, AT, "Fleet", live(&visitor, About::Measurements, content)))
}

fn tiles(view: &FleetView, status: &Status, names: &NodeNames, now: u64) -> Markup {
    let all: u32 = status.phases.values().sum();
    let active: Vec<&NodeRow> = view.nodes.iter().filter(|row| row.standing == Standing::Active).collect();
    let slots: u64 = active.iter().map(|row| u64::from(row.slots)).sum();
    let busy: u64 = active.iter().filter_map(|row| row.slots_busy).map(u64::from).sum();
    let number = |number: u32| shown::number(u64::from(number));
    html! {
        dl.tiles {
            div { dt { "Published" } dd { (shown::number(status.published())) small { "of " (number(all)) " migrations" } } }
            div { dt { "Time left" } dd { @match status.ends_in_seconds {
                Some(seconds) => { (shown::seconds(seconds)) small { "until about " (local_time(now + seconds * 1000)) } }
                None => { "–" small { "nothing is running" } }
            } } }
            div { dt { "Rows read in first copies" } dd { (shown::number(status.rows_in)) small { @if status.uncounted == 0 { "of " (shown::number(status.rows_planned)) " by the footers" } @else { "the total is unknown: text files do not count their rows" } } } }
            div { dt { "Written" } dd { (shown::bytes(status.bytes_out)) small { (shown::counted(status.rows_removed, "row")) " removed by rules" } } }
            div { dt { "Slots in use" } dd { (shown::number(busy)) small { "of " (shown::number(slots)) " on " (shown::counted(active.len() as u64, "node")) } } }
            div { dt { "Quorum" } dd { @if view.quorum { "✓ yes" } @else { "✕ no" } small { @match view.leader {
                Some(leader) => { "led by node " (names.of(leader)) }
                None => { "an election is under way" }
            } } } }
        }
    }
}

fn by_phase(status: &Status) -> Markup {
    html! {
        @if status.phases.is_empty() { p { "There are none yet. " a href="/console/policies" { "Policies" } " make them." } } @else {
            (chart::stacked("Migrations by phase", &chart::of_phases(&status.phases)))
            ul.phases.below { (phase_links(&status.phases, "")) }
            p.below { "Batches: " (progress(status.batches_done, status.batches, "batches")) }
        }
    }
}

fn usage(past: &FleetHistory) -> Markup {
    let slots = greatest(&past.fleet);
    html! {
        ul.segments aria-label="How far back" { @for span in HistorySpan::ALL { li {
            a href={ (AT) "?span=" (span.as_str()) } aria-current=[(span == past.span).then_some("true")] { (words(span)) }
        } } }
        @if past.at.len() < 2 { p.empty { "This node has not collected enough data yet." } } @else {
            (chart::lines(
                &format!("Slots in use over the {}: {}", words(past.span), said(&past.fleet)),
                &Axes { most: slots, top: format!("{slots:.0}"), ends: [past.at.first(), past.at.last()].map(Option::<&u64>::copied) },
                &[
                    Line { name: "in use".to_owned(), kind: "runs", values: past.fleet.busy.clone(), filled: true },
                    Line { name: "all".to_owned(), kind: "waits", values: past.fleet.slots.clone(), filled: false },
                ],
            ))
            p.hint { "Filled area: slots in use. Dashed line: all slots. " (said(&past.fleet)) "." }
        }
    }
}

fn words(span: HistorySpan) -> &'static str {
    match span {
        HistorySpan::Minutes => "last 15 minutes",
        HistorySpan::Hours => "last 4 hours",
        HistorySpan::Days => "last 3 days",
    }
}

/// The most slots that there were; at least one.
fn greatest(usage: &Usage) -> f64 {
    usage.slots.iter().flatten().fold(1.0, |most: f64, slots| most.max(*slots))
}

/// What a chart of the usage shows, in a sentence.
fn said(usage: &Usage) -> String {
    let sum = |values: &[Option<f64>]| values.iter().flatten().sum::<f64>();
    let (busy, slots) = (sum(&usage.busy), sum(&usage.slots));
    let most = usage.busy.iter().flatten().fold(0.0, |most: f64, busy| most.max(*busy));
    if slots == 0.0 {
        return "nothing was heard".to_owned();
    }
    format!("{:.0} % of the slots were in use on average, at most {most:.0} at once", busy / slots * 100.0)
}

fn nodes(visitor: &Visitor, view: &FleetView, past: &FleetHistory, names: &NodeNames) -> Markup {
    let mut members: Vec<&NodeRow> = view.nodes.iter().filter(|row| row.standing != Standing::Removed).collect();
    members.sort_by_key(|row| row.name.clone());
    let recent_usage = |row: &NodeRow| {
        let used = past.nodes.iter().find(|one| one.node == row.node).map(|one| &one.usage);
        html! {
            @if let Some(usage) = used.filter(|_| past.at.len() > 1) {
                (chart::spark(&said(usage), greatest(usage), &Line { name: String::new(), kind: "runs", values: usage.busy.clone(), filled: true }))
            }
        }
    };
    let mut table = Table::new("Nodes", members)
        .class("dense")
        .ids(|row| format!("n-{}", row.node))
        .heading("Node", |row| html! { (names.link(row.node)) br; small { (row.api) } })
        .column("Standing", |row| html! { (node::standing(row)) @if !row.note.is_empty() { br; small { (row.note) } } })
        .column("Ledger", |row| row.role.as_str())
        .column("Slots in use", |row| match row.slots_busy {
            Some(busy) => progress(u64::from(busy), u64::from(row.slots), "slots"),
            None => html! { "not heard of" },
        })
        .column(words(past.span), recent_usage)
        .number("Waiting work", |row| row.backlog_seconds.map_or_else(|| "–".to_owned(), shown::seconds))
        .number(
            "Migrations",
            |row| html! { (row.owned) @if row.unstarted > 0 { br; small { (row.unstarted) " to take" } } },
        )
        .column("Version", |row| html! { (row.version) @if !row.zone.is_empty() { br; small { "zone " (row.zone) } } });
    if visitor.may(Permission::Administer) {
        table = table.buttons("Change", |row| node::button(visitor, row, names, &format!("{AT}?span={}", past.span)));
    }
    html! {
        h2 { "Nodes" }
        (table)
        p.hint { "As node " (names.of(view.answered_by)) " sees it." }
    }
}
