//! Who took work from whom: migrations that went from one node to another, counted.
//!
//! In: the newest events. Out: a table, or bars where there are many nodes. Not here: events themselves.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, Render, html};
use skein_ledger::access::Rights;
use skein_model::ids::NodeId;
use skein_model::shown;
use skein_node_api::Api;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::events;
use skein_protocol::api::{Event, EventFilter, EventKind, MAX_PAGE, TransferCause};
use skein_protocol::events::Selection;

use crate::parts::chart::{self, Part};
use crate::parts::nodes::NodeNames;
use crate::parts::page::local_time;
use crate::parts::table::Table;

/// Nodes that a table has room for; of more, the pairs with the most work are shown.
const MAX_IN_TABLE: usize = 10;
/// Pairs that are shown then.
const MAX_PAIRS: usize = 15;

/// Migrations by who had them and who has them now.
type Moved = BTreeMap<(NodeId, NodeId), u64>;

/// What nodes took from each other, as far as the visitor sees the migrations; nothing where nobody took anything.
pub(crate) fn moves(api: &Api, rights: &Rights, names: &NodeNames) -> Result<Markup, ApiError> {
    let selection = Selection { kinds: BTreeSet::from([EventKind::Transferred]), ..Selection::default() };
    let filter = EventFilter { limit: Some(MAX_PAGE), ..EventFilter::default() };
    let events = events::page(api, rights, &selection, &filter)?.events;
    let (stolen, drained) = (sum(&events, TransferCause::Steal), sum(&events, TransferCause::Drain));
    Ok(html! {
        @if let Some(first) = events.first() {
            section.card.moves aria-labelledby="moves" {
                h2 #moves { "Who took work from whom" }
                @if !stolen.is_empty() { (table(&stolen, names)) }
                p.hint {
                    "Migrations that nodes without work took over since " (local_time(first.at_millis)) "."
                    @if !drained.is_empty() { " Nodes that were drained gave away " (shown::number(drained.values().sum())) " more." }
                }
            }
        }
    })
}

fn sum(events: &[Event], cause: TransferCause) -> Moved {
    let mut moved = Moved::new();
    for event in events {
        if let Some(transfer) = event.transfer.filter(|transfer| transfer.cause == cause) {
            *moved.entry((transfer.from, transfer.to)).or_default() += event.migrations_count;
        }
    }
    moved
}

fn table(moved: &Moved, names: &NodeNames) -> Markup {
    let nodes: BTreeSet<NodeId> = moved.keys().flat_map(|(from, to)| [*from, *to]).collect();
    if nodes.len() > MAX_IN_TABLE {
        let pair = |((from, to), count): (&(NodeId, NodeId), &u64)| Part {
            name: format!("node {} from node {}", names.of(*to), names.of(*from)),
            value: *count,
            kind: "runs",
        };
        let mut pairs: Vec<Part> = moved.iter().map(pair).collect();
        pairs.sort_by_key(|pair| std::cmp::Reverse(pair.value));
        pairs.truncate(MAX_PAIRS);
        return chart::bars(&pairs, shown::number);
    }
    let mut table =
        Table::new("Who took work from whom", &nodes).class("dense").heading("Taken by", |to| names.of(*to));
    for from in &nodes {
        table = table.number(&format!("from {}", names.of(*from)), |to| match moved.get(&(*from, *to)) {
            Some(count) => html! { b { (shown::number(*count)) } },
            None => html! { "–" },
        });
    }
    table.render()
}
