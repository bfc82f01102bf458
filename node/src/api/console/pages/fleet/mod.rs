//! The first page: what needs a person, how far everything is, how busy the nodes are.

mod demand;
mod moves;
pub(crate) mod node;

use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use maud::{Markup, html};
use skein_protocol::access::Permission;
use skein_protocol::api::{FleetHistory, FleetView, HistoryQuery, HistorySpan, NodeRow, Status, Usage};
use skein_protocol::ledger::{Phase, Standing};
use skein_protocol::shown;

use crate::api::Api;
use crate::api::console::live::{About, live};
use crate::api::console::parts::chart::{self, Axes, Line};
use crate::api::console::parts::page::{ErrorPage, badge, inside, progress};
use crate::api::console::{Page, Visitor};
use crate::api::handlers::overview;
use crate::api::request::extract::Params;
use crate::fleet::view::source;
use moves::moves;

pub(crate) async fn show(
    State(api): State<Arc<Api>>,
    Extension(visitor): Extension<Visitor>,
    Params(query): Params<HistoryQuery>,
) -> Page {
    let (view, status) = (source::view(&api.core), overview::status_of(&api.core, None, &visitor.caller.rights));
    let past = source::history(&api.core, query.span);
    let moved = moves(&api, &visitor.caller.rights).map_err(|error| ErrorPage::new(&visitor, error))?;
    let demand = api.core.config.scaling.is_some().then(|| source::demand(&api.core));
    let content = html! {
        (attention(&view, &status, demand.as_ref().and_then(|demand| demand.trouble.as_deref())))
        (tiles(&view, &status, api.core.now()))
        div.columns {
            section.card aria-labelledby="progress" { h2 #progress { "Migrations" } (by_phase(&status)) }
            section.card aria-labelledby="usage" { h2 #usage { "Slots in use" } (usage(&past, api.core.now())) }
        }
        @if let Some(demand) = &demand { (demand::card(demand, query.span, api.core.now())) }
        (moved)
        (nodes(&visitor, &view, &past))
    };
    Ok(inside(&visitor, "/console", "Fleet", live(&visitor, About::Everything, content)))
}

/// What goes on only if somebody does something.
fn attention(view: &FleetView, status: &Status, scaling_trouble: Option<&str>) -> Markup {
    let count = |phase| status.phases.get(&phase).copied().unwrap_or_default();
    let waiting = [
        (Phase::Approval, "plan waits for an approval", "plans wait for an approval"),
        (Phase::Paused, "migration is paused", "migrations are paused"),
        (Phase::Quarantined, "migration failed permanently", "migrations failed permanently"),
    ];
    let waiting: Vec<_> = waiting.into_iter().filter(|(phase, ..)| count(*phase) > 0).collect();
    let silent: Vec<&NodeRow> = view.nodes.iter().filter(|row| row.is_silent()).collect();
    html! {
        @if !view.quorum {
            div.problem role="alert" {
                p { strong { "No quorum: nothing can be recorded, and no migration goes on." } }
                p.next { "What to do: start the missing voters again. "
                    @if !view.voters.is_empty() { "Voters are the nodes " (listed(&view.voters)) "." } }
            }
        }
        @if let Some(upgrade) = view.upgrade() {
            div.notice { p { strong { "The fleet is being upgraded: " } (upgrade) "." } }
        }
        @if let Some(trouble) = scaling_trouble {
            div.problem role="alert" { p { strong { "Scaling: " } (trouble) "." } }
        }
        @if waiting.is_empty() && silent.is_empty() && view.quorum && scaling_trouble.is_none() {
            div.notice.good { p { "✓ Nothing needs a person." } }
        } @else if !(waiting.is_empty() && silent.is_empty()) {
            section.notice.needs aria-labelledby="needs" {
                h2 #needs { "Needs a person" }
                ul {
                    @for (phase, one, many) in waiting { li {
                        (badge(phase)) " "
                        a href={ "/console/migrations?phase=" (phase.as_str()) } { (shown::number(u64::from(count(phase)))) " " @if count(phase) == 1 { (one) } @else { (many) } }
                    } }
                    @for row in silent { li {
                        span.badge.bad { span aria-hidden="true" { "✕ " } "silent" } " "
                        a href={ "/console/nodes/" (row.node) } { "Node " (row.node) } " does not answer. " @if view.quorum { "Other nodes have taken over its work; restart it, or remove it." } @else { "Start it again." }
                    } }
                }
            }
        }
    }
}

fn listed(nodes: &[skein_protocol::ids::NodeId]) -> String {
    nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

fn tiles(view: &FleetView, status: &Status, now: u64) -> Markup {
    let all: u32 = status.phases.values().sum();
    let committed = status.phases.get(&Phase::Committed).copied().unwrap_or_default();
    let active: Vec<&NodeRow> = view.nodes.iter().filter(|row| row.standing == Standing::Active).collect();
    let slots: u64 = active.iter().map(|row| u64::from(row.slots)).sum();
    let busy: u64 = active.iter().filter_map(|row| row.slots_busy).map(u64::from).sum();
    let number = |number: u32| shown::number(u64::from(number));
    html! {
        dl.tiles {
            div { dt { "Committed" } dd { (number(committed)) small { "of " (number(all)) " migrations" } } }
            div { dt { "Left" } dd { @match status.ends_in_seconds {
                Some(seconds) => { "about " (shown::seconds(seconds)) small { "until " (clock(now + seconds * 1000, now)) " at the current rate" } }
                None => { "–" small { "nothing is running" } }
            } } }
            div { dt { "Rows read" } dd { (shown::number(status.rows_in)) small { "of " (shown::number(status.rows_planned)) " by the footers" } } }
            div { dt { "Written" } dd { (shown::bytes(status.bytes_out)) small { (shown::number(status.rows_removed)) " rows removed by rules" } } }
            div { dt { "Slots in use" } dd { (shown::number(busy)) small { "of " (shown::number(slots)) " on " (active.len()) @if active.len() == 1 { " node" } @else { " nodes" } } } }
            div { dt { "Quorum" } dd { @if view.quorum { "✓ yes" } @else { "✕ no" } small { @match view.leader {
                Some(leader) => { "led by node " (leader) }
                None => { "an election is under way" }
            } } } }
        }
    }
}

/// A time without its seconds; within a day, without the day.
fn clock(millis: u64, now: u64) -> String {
    let text = shown::time(millis);
    let near = millis.abs_diff(now) < 12 * 60 * 60 * 1000;
    let part = if near { text.get(11..16) } else { text.get(..16) };
    part.map_or(text.clone(), |part| format!("{part}Z"))
}

fn by_phase(status: &Status) -> Markup {
    html! {
        @if status.phases.is_empty() { p { "There are none yet. " a href="/console/policies" { "Policies" } " make them." } } @else {
            (chart::stacked("Migrations by phase", &chart::of_phases(&status.phases)))
            ul.chips.below { @for (phase, count) in &status.phases { li {
                a href={ "/console/migrations?phase=" (phase.as_str()) } { (badge(*phase)) " " (shown::number(u64::from(*count))) }
            } } }
            p.below { "Batches: " (progress(status.batches_done, status.batches, "batches")) }
        }
    }
}

fn usage(past: &FleetHistory, now: u64) -> Markup {
    let slots = greatest(&past.fleet);
    html! {
        ul.chips aria-label="How far back" { @for span in HistorySpan::ALL { li {
            a href={ "/console?span=" (span.as_str()) } aria-current=[(span == past.span).then_some("true")] { (words(span)) }
        } } }
        @if past.at.len() < 2 { p.empty { "This node has not collected enough data yet." } } @else {
            (chart::lines(
                &format!("Slots in use over the {}: {}", words(past.span), said(&past.fleet)),
                &Axes { most: slots, top: format!("{slots:.0}"), ends: [past.at.first(), past.at.last()].map(|at| at.map_or_else(String::new, |at| clock(*at, now))) },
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

fn nodes(visitor: &Visitor, view: &FleetView, past: &FleetHistory) -> Markup {
    let drains = visitor.caller.rights.has_for_all(Permission::Administer);
    let members = view.nodes.iter().filter(|row| row.standing != Standing::Removed);
    html! {
        h2 { "Nodes" }
        div.scrolls tabindex="0" role="region" aria-label="Nodes" { table.dense {
            thead { tr {
                th scope="col" { "Node" } th scope="col" { "Standing" } th scope="col" { "Ledger" } th scope="col" { "Slots in use" }
                th scope="col" { (words(past.span)) } th.number scope="col" { "Waiting work" } th.number scope="col" { "Migrations" }
                th scope="col" { "Version" }
                @if drains { th scope="col" { "Change" } }
            } }
            tbody { @for row in members { (line(visitor, row, past, drains)) } }
        } }
        p.hint { "As node " (view.answered_by) " sees it." }
    }
}

fn line(visitor: &Visitor, row: &NodeRow, past: &FleetHistory, drains: bool) -> Markup {
    let used = past.nodes.iter().find(|one| one.node == row.node).map(|one| &one.usage);
    html! {
        tr id={ "n-" (row.node) } {
            th scope="row" { a href={ "/console/nodes/" (row.node) } { (row.node) } br; small { (row.api) } }
            td { (node::standing(row)) @if !row.note.is_empty() { br; small { (row.note) } } }
            td { (row.role.as_str()) }
            td { @match row.slots_busy {
                Some(busy) => { (progress(u64::from(busy), u64::from(row.slots), "slots")) }
                None => { "not heard of" }
            } }
            td { @if let Some(usage) = used.filter(|_| past.at.len() > 1) {
                (chart::spark(&said(usage), greatest(usage), &Line { name: String::new(), kind: "runs", values: usage.busy.clone(), filled: true }))
            } }
            td.number { @match row.backlog_seconds { Some(backlog) => { (shown::seconds(backlog)) } None => { "–" } } }
            td.number { (row.owned) @if row.unstarted > 0 { br; small { (row.unstarted) " to take" } } }
            td { (row.version) @if !row.zone.is_empty() { br; small { "zone " (row.zone) } } }
            @if drains { td { (node::button(visitor, row)) } }
        }
    }
}
