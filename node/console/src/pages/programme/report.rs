//! The progress of the whole programme, as a part of the report.

use maud::{Markup, html};
use skein_model::shown;
use skein_protocol::api::{Milestones, Programme};
use skein_protocol::stage::TableStage;

use crate::parts::chart::{self, Axes, Line, Part};
use crate::parts::table::Table;

/// The stages whose times the ledger keeps.
const DRAWN: [TableStage; 4] = [TableStage::Planned, TableStage::Copied, TableStage::HandedOver, TableStage::Retired];

pub(crate) fn section(programme: &Programme) -> Markup {
    let groups =
        [("Team", &programme.teams), ("Wave", &programme.waves)].into_iter().filter(|(_, group)| group.len() > 1);
    let named = groups.flat_map(|(kind, group)| group.iter().map(move |(name, sum)| (format!("{kind} {name}"), sum)));
    let rows: Vec<(String, &Milestones)> = [("All".to_owned(), &programme.all)].into_iter().chain(named).collect();
    let mut table = Table::new("The whole programme", &rows).class("dense").heading("Tables", |(name, _)| name);
    for stage in TableStage::ALL {
        table = table.number(&stage.name(), |(_, sum)| {
            let volume = &sum.each()[stage as usize];
            html! { (shown::number(volume.tables)) " " small { "(" (shown::bytes(volume.bytes)) ")" } }
        });
    }
    html! { @if programme.all.planned.tables > 0 {
        h2 #programme { "The whole programme" }
        (table)
        section.card aria-label="The programme over time" { (course(&programme.over_time)) }
    } }
}

pub(super) fn course(points: &[(u64, Milestones)]) -> Markup {
    let last = points.last().map(|(_, sum)| *sum).unwrap_or_default();
    let most = last.planned.tables;
    let values =
        |stage: TableStage| points.iter().map(|(_, sum)| Some(sum.each()[stage as usize].tables as f64)).collect();
    let lines =
        DRAWN.map(|stage| Line { name: stage.name(), kind: stage.as_str(), values: values(stage), filled: true });
    let parts =
        DRAWN.map(|stage| Part { name: stage.name(), kind: stage.as_str(), value: last.each()[stage as usize].tables });
    let axes = Axes {
        most: most as f64,
        top: shown::number(most),
        ends: [points.first(), points.last()].map(|point| point.map(|(at, _)| *at)),
    };
    html! { (chart::lines("Tables that were planned, published, cut over and retired, over time", &axes, &lines)) (chart::legend(&parts)) }
}
