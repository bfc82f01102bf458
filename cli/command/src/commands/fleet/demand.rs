//! `fleet demand`: how many nodes the work needs, and how the fleet has followed.

use anyhow::Result;
use itertools::Itertools;
use skein_model::shown;
use skein_protocol::api::FleetDemand;

use crate::client::{Client, Names};
use crate::output;
use crate::output::Tone;

const COLUMNS: u64 = 72;
const MAX_ROWS: u32 = 10;
const SHOWN_MILLIS: u64 = 4 * 3_600_000;

pub(crate) fn get(client: &Client) -> Result<FleetDemand> {
    client.get("/v1/fleet/demand", &[])
}

pub(crate) fn run(client: &Client) -> Result<()> {
    let demand = get(client)?;
    if output::document(&demand)? {
        return Ok(());
    }
    let mut lines: Vec<String> = demand.trouble.iter().map(|trouble| output::tinted(Tone::Bad, trouble)).collect();
    lines.push(format!("needed   {}", demand.reason));
    if demand.enabled {
        let lags =
            if demand.wanted_nodes == demand.needed_nodes { "" } else { " (follows with a delay: scaling.cooldown)" };
        lines.push(format!("wanted   {}{lags}", demand.wanted_nodes));
    }
    lines.push(format!("running  {}", demand.nodes));
    if demand.blocked_seconds > 0 {
        let blocked = shown::seconds(demand.blocked_seconds);
        lines.push(format!("blocked  {blocked} of work, until a person, another policy or a retry lets it run"));
    }
    if !demand.idle.is_empty() {
        lines.push(format!("idle     {}", Names::get(client).labels(&demand.idle)));
    }
    let end = if demand.enabled {
        curve(&demand)
    } else {
        "this fleet does not scale; see `skein docs scaling`\n".to_owned()
    };
    let lines = lines.iter().map(|line| output::one_line(line)).join("\n");
    output::say_lines(&format!("{lines}\n\n{end}"))
}

/// Nodes over the last hours, as a chart of text.
pub(crate) fn curve(demand: &FleetDemand) -> String {
    let now = demand.curve.last().map_or(0, |point| point.at);
    let points = demand.sampled(now.saturating_sub(SHOWN_MILLIS), COLUMNS);
    let most = points.iter().map(|point| point.nodes.max(point.wanted)).max().unwrap_or(1).max(1);
    let rows = most.min(MAX_ROWS);
    let mut text = String::new();
    for row in (0..rows).rev() {
        let below = row * most / rows;
        let cells = points.iter().map(|point| match (point.nodes > below, point.wanted > below) {
            (true, _) => '█',
            (false, true) => '░',
            (false, false) => ' ',
        });
        text += &format!("{:>4} │{}\n", (row + 1) * most / rows, cells.collect::<String>().trim_end());
    }
    let span = shown::seconds(points.first().map_or(0, |first| now.saturating_sub(first.at) / 1000));
    format!("{text}     └{}\n      nodes in the last {span}:  █ running  ░ wanted\n", "─".repeat(points.len()))
}
