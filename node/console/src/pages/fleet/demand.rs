//! The card of a fleet that scales: the nodes that it wants, beside those that it has.

use maud::{Markup, html};
use skein_ledger::members::pool::SizePoint;
use skein_protocol::api::{FleetDemand, HistorySpan};

use crate::parts::chart::{self, Axes, Line};

pub(super) fn card(demand: &FleetDemand, span: HistorySpan, now: u64) -> Markup {
    let (seconds, steps) = span.steps();
    let points = demand.sampled(now.saturating_sub(seconds * 1000 * steps as u64), steps as u64);
    let most = points.iter().map(|point| point.nodes.max(point.wanted)).max().unwrap_or(1).max(1);
    let line = |name: &str, kind, filled, of: fn(&SizePoint) -> u32| Line {
        name: name.to_owned(),
        kind,
        filled,
        values: points.iter().map(|point| Some(f64::from(of(point)))).collect(),
    };
    let lines =
        [line("running", "runs", true, |point| point.nodes), line("wanted", "waits", false, |point| point.wanted)];
    let ends = [points.first(), points.last()].map(|point| point.map(|point| point.at));
    let summary = format!("{} running, {} wanted", demand.nodes, demand.wanted_nodes);
    html! {
        section.card.below aria-labelledby="demand" {
            h2 #demand { "Nodes: " (summary) }
            p { "The work needs " (demand.reason) "." }
            (chart::lines(&format!("Nodes over time, at most {most}; now {summary}"), &Axes { most: f64::from(most), top: most.to_string(), ends }, &lines))
            p.hint { "Filled area: nodes running. Dashed line: nodes wanted." }
        }
    }
}
