//! The course of a migration as a picture: the phases of each run, and who ran its batches.
//!
//! Phases take from seconds to weeks. So their room grows with the square root of their time: short ones can still be seen, and
//! the page says so. Text stands beside the shapes.

use std::collections::BTreeMap;

use maud::{Markup, html};
use skein_ledger::migration::history::HistoryEvent;
use skein_ledger::migration::{HistoryItem, Phase};
use skein_model::ids::{NodeId, Run};
use skein_model::shown;
use skein_node_runtime::core::ACTOR;
use skein_protocol::api::{BatchRow, MigrationDetail};
use skein_protocol::course::Span;

use crate::parts::chart::{self, Part, Stretch};
use crate::parts::nodes::NodeNames;
use crate::parts::page::{badge, local_time, look};
use crate::parts::table::Table;

/// Room of the shortest phase, beside one that takes the whole width.
const LEAST_ROOM: f64 = 0.015;

pub(super) fn timeline(detail: &MigrationDetail, names: &NodeNames, now: u64) -> Markup {
    let mut runs: BTreeMap<Run, Vec<Span>> = BTreeMap::new();
    for span in &detail.spans {
        runs.entry(span.run).or_default().push(*span);
    }
    html! {
        h2 { "Timeline" }
        p.hint { "The width of a phase grows with the square root of its duration, so that short phases stay visible. Dots mark actions by people." }
        @for (number, (run, spans)) in runs.iter().rev().enumerate() {
            @if number == 0 { (one_run(*run, spans, &detail.history, now)) } @else {
                details { summary { "Earlier: " (ending(*run, spans, &detail.history)) } (one_run(*run, spans, &detail.history, now)) }
            }
        }
        (by_node(&detail.batches, names, now))
    }
}

/// The result of a run. A first copy stays the present run until a round begins, so its last entry may be about something else.
fn ending(run: Run, spans: &[Span], history: &[HistoryItem]) -> String {
    let phase = spans.last().map(|last| last.phase);
    let mut items = history.iter().filter(|item| item.run == run);
    if items.clone().any(|item| matches!(item.event(), Some(HistoryEvent::Published { .. }))) {
        let outcome = if phase == Some(Phase::RolledBack) { "rolled back" } else { "published" };
        return format!("first copy, {outcome}");
    }
    // Rounds, verifications and cut-overs all end in one phase.
    match items.rfind(|item| item.actor == ACTOR) {
        Some(last) if phase == Some(Phase::Committed) => shown::shortened(&last.shown(), 100),
        _ => phase.map(Phase::label).unwrap_or_default().to_owned(),
    }
}

fn one_run(run: Run, spans: &[Span], history: &[HistoryItem], now: u64) -> Markup {
    let scale = Scale::of(spans, now);
    let stretch = |span: &Span| Stretch {
        name: format!("{} {}", span.phase.label(), lasted(span, now)),
        from: scale.place(span.from),
        to: scale.place(span.to.unwrap_or(now)),
        kind: look(span.phase).0,
    };
    let stretches: Vec<Stretch> = spans.iter().map(stretch).collect();
    let people: Vec<&HistoryItem> = history.iter().filter(|item| item.run == run && item.actor != ACTOR).collect();
    html! {
        div.run id={ "run-" (run) } {
            (chart::track("Phases", &stretches))
            svg.marks aria-hidden="true" { @for item in &people {
                circle cx=(format!("{:.2}%", scale.place(item.at_millis) * 100.0)) cy="50%" r="4" {
                    title { (item.actor) ": " (item.shown()) }
                }
            } }
            (Table::new(format!("Phases since {} ({run})", shown::time(spans.first().map_or(now, |span| span.from))), spans)
                .ids(|span| format!("span-{run}-{}-{}", span.from, span.phase))
                .heading("Phase", |span| badge(span.phase))
                .column("From", |span| local_time(span.from))
                .number("Took", |span| html! { (lasted(span, now)) @if span.to.is_none() { " so far" } })
                .wrapped("What people did in it", |span| html! { @for item in people.iter().filter(|item| within(span, item.at_millis)) { p { (item.shown()) " " small { "by " (item.actor) } } } }))
        }
    }
}

fn within(span: &Span, at: u64) -> bool {
    at >= span.from && span.to.is_none_or(|to| at < to)
}

fn lasted(span: &Span, now: u64) -> String {
    shown::took(span.millis(now))
}

/// Which node ran which batches, and when.
fn by_node(batches: &[BatchRow], names: &NodeNames, now: u64) -> Markup {
    let mut nodes: BTreeMap<NodeId, Vec<(&BatchRow, u64, u64)>> = BTreeMap::new();
    for batch in batches {
        let Some((node, from)) = batch.node.zip(batch.started_at) else { continue };
        // What failed before has an end that is older than its beginning.
        let to = batch.ended_at.filter(|_| batch.state == "done").unwrap_or(now);
        nodes.entry(node).or_default().push((batch, from, to.max(from)));
    }
    let times = || nodes.values().flatten();
    let start = times().map(|(_, from, _)| *from).min().unwrap_or_default();
    let end = times().map(|(_, _, to)| *to).max().unwrap_or_default();
    let place = |moment: u64| (moment - start) as f64 / (end - start).max(1) as f64;
    let stretch = |(batch, from, to): &(&BatchRow, u64, u64)| Stretch {
        name: format!("batch {}: {}, {} read", batch.id, shown::took(to - from), shown::counted(batch.rows_in, "row")),
        from: place(*from),
        to: place(*to),
        kind: if batch.state == "done" { "good" } else { "runs" },
    };
    html! { @if !nodes.is_empty() {
        h3 { "Batches by node" }
        p.hint { "From " (local_time(start)) " to " (local_time(end)) ", each batch for as long as it took." }
        ul.lanes { @for (node, batches) in &nodes { li id={ "node-" (node) } {
            span { "Node " (names.of(*node)) }
            div {
                (chart::tracks(&format!("When node {} ran its batches", names.of(*node)), batches.iter().map(stretch).collect()))
                (chart::legend(&counts(batches.iter().map(|(batch, _, _)| *batch))))
            }
        } } }
    } }
}

fn counts<'a>(batches: impl Iterator<Item = &'a BatchRow>) -> [Part; 3] {
    let [mut done, mut running, mut failures] = [0; 3];
    for batch in batches {
        *(if batch.state == "done" { &mut done } else { &mut running }) += 1;
        failures += u64::from(batch.failures);
    }
    let part = |name: &str, value, kind| Part { name: name.to_owned(), value, kind };
    [part("done", done, "good"), part("running", running, "runs"), part("failed before", failures, "bad")]
}

/// Where moments stand in the picture of one run.
#[derive(Debug)]
struct Scale {
    /// Moments and their places, from 0 to 1; between them places follow the time.
    knots: Vec<(u64, f64)>,
}

impl Scale {
    fn of(spans: &[Span], now: u64) -> Self {
        // How long ago a run ended is of no interest: its end gets the least room.
        let root = |span: &Span| if span.phase.is_end() { 0.0 } else { (span.millis(now) as f64).sqrt() };
        let longest = spans.iter().map(root).fold(1.0, f64::max);
        let rooms: Vec<f64> = spans.iter().map(|span| (root(span) / longest).max(LEAST_ROOM)).collect();
        let all: f64 = rooms.iter().sum();
        let mut place = 0.0;
        let mut knots = Vec::with_capacity(spans.len() + 1);
        for (span, room) in spans.iter().zip(rooms) {
            knots.push((span.from, place));
            place += room / all;
        }
        knots.extend(spans.last().map(|last| (last.to.unwrap_or(now).max(last.from), 1.0)));
        Self { knots }
    }

    /// The place of a moment, from 0 to 1.
    fn place(&self, moment: u64) -> f64 {
        // Of phases that took no time the first begins where they all are, and the last goes on from there.
        let next = self.knots.partition_point(|(time, _)| *time <= moment);
        match (next.checked_sub(1).and_then(|last| self.knots.get(last)), self.knots.get(next)) {
            (Some((from, start)), Some((to, end))) => {
                start + (end - start) * (moment - from) as f64 / (to - from).max(1) as f64
            }
            (Some((_, last)), None) => *last,
            (None, _) => 0.0,
        }
    }
}

#[cfg(test)]
mod tests {
    use skein_ledger::Phase;

    use super::*;

    fn span(phase: Phase, from: u64, to: Option<u64>) -> Span {
        Span { run: Run(1), phase, from, to }
    }

    #[test]
    fn a_phase_of_a_second_is_seen_beside_one_of_a_week() {
        let week = 7 * 24 * 3600 * 1000;
        let spans = [span(Phase::Approval, 0, Some(week)), span(Phase::Execution, week, Some(week + 1000))];
        let scale = Scale::of(&spans, week + 1000);
        let room = scale.place(week + 1000) - scale.place(week);
        assert!(room > 0.01 && room < 0.02, "{scale:?}");
    }

    #[test]
    fn places_grow_with_time_and_stay_within_the_picture() {
        let spans = [
            span(Phase::Queued, 100, Some(200)),
            span(Phase::Ready, 200, Some(200)),
            span(Phase::Execution, 200, Some(900)),
            span(Phase::Committed, 900, None),
        ];
        let scale = Scale::of(&spans, 1_000_000);
        let places: Vec<f64> = [0, 100, 150, 200, 500, 900, 1_000_000, 2_000_000].map(|at| scale.place(at)).into();
        assert!(places.is_sorted(), "{places:?}");
        assert_eq!((places[0], places.last()), (0.0, Some(&1.0)));
        assert!(1.0 - scale.place(900) < 0.02, "what it is since its end takes no room: {scale:?}");
    }
}
