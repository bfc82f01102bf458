//! The progress of the whole programme, as a part of the report.

use maud::{Markup, html};
use skein_protocol::api::{Milestones, Programme};
use skein_protocol::shown;

use crate::parts::chart::{self, Axes, Line, Part};

/// The colour of each milestone.
const KINDS: [&str; 5] = ["waits", "runs", "asks", "good", "back"];
/// The ledger keeps no history of this milestone.
const IN_STEP: usize = 2;

pub(crate) fn section(programme: &Programme) -> Markup {
    let groups =
        [("Team", &programme.teams), ("Wave", &programme.waves)].into_iter().filter(|(_, group)| group.len() > 1);
    let named = groups.flat_map(|(kind, group)| group.iter().map(move |(name, sum)| (format!("{kind} {name}"), sum)));
    let rows: Vec<(String, &Milestones)> = [("All".to_owned(), &programme.all)].into_iter().chain(named).collect();
    html! { @if programme.all.planned.tables > 0 {
        h2 #programme { "The whole programme" }
        div.scrolls tabindex="0" role="region" aria-label="The whole programme" { table.dense {
            thead { tr { th scope="col" { "Tables" } @for name in Milestones::NAMES { th.number scope="col" { (name) } } } }
            tbody { @for (name, sum) in rows { tr {
                th scope="row" { (name) }
                @for (label, volume) in Milestones::NAMES.into_iter().zip(sum.each()) {
                    td.number data-label=(label) { (shown::number(volume.tables)) " " small { "(" (shown::bytes(volume.bytes)) ")" } }
                }
            } } }
        } }
        section.card aria-label="The programme over time" { (course(programme)) }
    } }
}

fn course(programme: &Programme) -> Markup {
    let (points, most) = (&programme.over_time, programme.all.planned.tables);
    let drawn = || {
        (0..KINDS.len())
            .filter(|place| *place != IN_STEP)
            .map(|place| (place, Milestones::NAMES[place].to_owned(), KINDS[place]))
    };
    let values = |place: usize| points.iter().map(|(_, sum)| Some(sum.each()[place].tables as f64)).collect();
    let lines: Vec<Line> =
        drawn().map(|(place, name, kind)| Line { name, kind, values: values(place), filled: true }).collect();
    let parts: Vec<Part> =
        drawn().map(|(place, name, kind)| Part { name, kind, value: programme.all.each()[place].tables }).collect();
    let axes = Axes {
        most: most as f64,
        top: shown::number(most),
        ends: [points.first(), points.last()].map(|point| point.map(|(at, _)| *at)),
    };
    html! { (chart::lines("Tables that were planned, copied, handed over and retired, over time", &axes, &lines)) (chart::legend(&parts)) }
}
