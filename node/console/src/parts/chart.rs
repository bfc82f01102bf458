//! Charts that the node draws: shapes in SVG, numbers as text beside them.
//!
//! In: names and numbers. Out: markup. Shapes are placed in shares of their room, so a chart fits a phone, a wall and a sheet of
//! paper; text stands outside of them, so it never shrinks with them. What a colour means is said in words, too. Colours are
//! the words of badges (`good`, `bad`, `runs`, …; `style/charts.css`). Not here: what is counted.

use std::collections::BTreeMap;

use maud::{Markup, html};
use skein_ledger::Phase;
use skein_model::shown;

use super::page::{local_time, look};

/// A part of a bar is never thinner than this share of it, however little it is: it must be seen.
const LEAST_SHARE: f64 = 0.008;

/// Something that is a part of a whole, or one of several that are compared.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Part {
    pub(crate) name: String,
    pub(crate) value: u64,
    /// Its colour: a word of badges.
    pub(crate) kind: &'static str,
}

/// Migrations by phase, in the order of the phases: what is done first, then what goes on, what waits, what has stopped.
pub(crate) fn of_phases(phases: &BTreeMap<Phase, u32>) -> Vec<Part> {
    let order = ["good", "runs", "waits", "asks", "held", "bad", "back", "over"];
    let part = |(phase, count): (&Phase, &u32)| {
        let name = phase.label().to_owned();
        Part { name, value: u64::from(*count), kind: look(*phase).0 }
    };
    let mut parts: Vec<Part> = phases.iter().map(part).collect();
    parts.sort_by_key(|part| order.iter().position(|kind| *kind == part.kind));
    parts
}

/// One bar that is cut into its parts. Whoever does not see it hears the numbers.
pub(crate) fn stacked(what: &str, parts: &[Part]) -> Markup {
    let some: Vec<&Part> = parts.iter().filter(|part| part.value > 0).collect();
    let said: Vec<String> = some.iter().map(|part| format!("{} {}", part.name, shown::number(part.value))).collect();
    let said = if said.is_empty() { "nothing".to_owned() } else { said.join(", ") };
    let all: u64 = some.iter().map(|part| part.value).sum();
    let widths: Vec<f64> = some.iter().map(|part| share(part.value, all).max(LEAST_SHARE)).collect();
    let whole: f64 = widths.iter().sum::<f64>().max(1.0);
    let starts = widths.iter().scan(0.0, |next, width| Some(std::mem::replace(next, *next + width)));
    let placed: Vec<(&Part, f64, f64)> = some
        .iter()
        .zip(starts)
        .zip(&widths)
        .map(|((part, from), width)| (*part, from / whole, width / whole))
        .collect();
    html! {
        svg.stacked role="img" aria-label={ (what) ": " (said) } {
            rect.rest width="100%" height="100%" {}
            @for (part, from, width) in placed {
                rect class=(part.kind) x=(percent(from)) width=(percent(width)) height="100%" {
                    title { (part.name) " " (shown::number(part.value)) }
                }
            }
        }
    }
}

/// What the colours of a bar mean, with the numbers.
pub(crate) fn legend(parts: &[Part]) -> Markup {
    html! { ul.legend { @for part in parts.iter().filter(|part| part.value > 0) {
        li { svg.key aria-hidden="true" { rect class=(part.kind) width="100%" height="100%" {} } (part.name) " " b { (shown::number(part.value)) } }
    } } }
}

/// Bars under each other, the longest as long as there is room. `say` writes a value.
pub(crate) fn bars(parts: &[Part], say: impl Fn(u64) -> String) -> Markup {
    let most = parts.iter().map(|part| part.value).max().unwrap_or_default();
    html! { ul.bars { @for part in parts { li {
        span { (part.name) }
        b { (say(part.value)) }
        svg aria-hidden="true" {
            rect.rest width="100%" height="100%" {}
            rect class=(part.kind) width=(percent(share(part.value, most))) height="100%" {}
        }
    } } } }
}

/// Something that changes with time.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Line {
    pub(crate) name: String,
    pub(crate) kind: &'static str,
    /// Values at even distances; none where nothing is known.
    pub(crate) values: Vec<Option<f64>>,
    /// Whether the room below it is filled.
    pub(crate) filled: bool,
}

/// Axes of a plot, from the least to the greatest.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Axes {
    /// The greatest value that fits; the least is 0.
    pub(crate) most: f64,
    /// What stands beside the greatest value.
    pub(crate) top: String,
    /// The times of the first and the last value, milliseconds since 1970.
    pub(crate) ends: [Option<u64>; 2],
}

/// Lines over time. `said` tells what one sees in it.
pub(crate) fn lines(said: &str, axes: &Axes, lines: &[Line]) -> Markup {
    let shapes = html! { @for line in lines {
        @if line.filled { path class={ "area " (line.kind) } d=(path(line, axes.most, true)) {} }
        path class={ "line " (line.kind) } d=(path(line, axes.most, false)) {}
    } };
    plot(said, axes, &shapes)
}

/// Bars beside each other, each cut into its parts. `said` tells what one sees in it.
pub(crate) fn columns(said: &str, axes: &Axes, columns: &[Vec<Part>]) -> Markup {
    let (room, most) = (1000.0 / columns.len().max(1) as f64, axes.most.max(f64::MIN_POSITIVE));
    let gap = (room * 0.15).min(8.0);
    let shapes = html! { @for (place, parts) in columns.iter().enumerate() {
        @for (from, part) in stacks(parts) {
            rect class=(part.kind) x=(format!("{:.1}", place as f64 * room + gap / 2.0)) width=(format!("{:.1}", room - gap))
                y=(format!("{:.2}", 100.0 - (from + part.value) as f64 / most * 100.0)) height=(format!("{:.2}", part.value as f64 / most * 100.0)) {}
        }
    } };
    plot(said, axes, &shapes)
}

/// The grid and the labels of the axes around the `shapes`.
fn plot(said: &str, axes: &Axes, shapes: &Markup) -> Markup {
    html! {
        div.plot {
            span.top { (axes.top) } span.zero { "0" }
            svg role="img" aria-label=(said) viewBox="0 0 1000 100" preserveAspectRatio="none" {
                path.grid d="M0 0H1000M0 50H1000M0 100H1000" {}
                (shapes)
            }
            @for (class, end) in ["from", "to"].into_iter().zip(axes.ends) {
                span.(class) { @if let Some(at) = end { (local_time(at)) } }
            }
        }
    }
}

/// Parts on top of each other, each with where it begins.
fn stacks(parts: &[Part]) -> impl Iterator<Item = (u64, &Part)> {
    let some = parts.iter().filter(|part| part.value > 0);
    some.scan(0, |next, part| Some((std::mem::replace(next, *next + part.value), part)))
}

/// One line without axes, small enough for a line of a table.
pub(crate) fn spark(said: &str, most: f64, line: &Line) -> Markup {
    html! { svg.spark role="img" aria-label=(said) viewBox="0 0 1000 100" preserveAspectRatio="none" {
        path.grid d="M0 100H1000" {}
        path class={ "area " (line.kind) } d=(path(line, most, true)) {}
        path class={ "line " (line.kind) } d=(path(line, most, false)) {}
    } }
}

/// The way of a line through a room of 1000 by 100; it breaks off where nothing is known.
fn path(line: &Line, most: f64, filled: bool) -> String {
    let last = line.values.len().saturating_sub(1).max(1) as f64;
    let mut way = String::new();
    let mut before: Option<f64> = None;
    let down = |way: &mut String, x: f64| way.push_str(&format!("L{x:.1} 100Z"));
    for (place, value) in line.values.iter().enumerate() {
        let x = place as f64 / last * 1000.0;
        match (value, before) {
            (Some(value), _) => {
                let y = 100.0 - (value / most.max(f64::MIN_POSITIVE)).clamp(0.0, 1.0) * 100.0;
                let start = match (before, filled) {
                    (Some(_), _) => "L".to_owned(),
                    (None, true) => format!("M{x:.1} 100L"),
                    (None, false) => "M".to_owned(),
                };
                way.push_str(&format!("{start}{x:.1} {y:.1}"));
                before = Some(x);
            }
            (None, Some(end)) if filled => {
                down(&mut way, end);
                before = None;
            }
            (None, _) => before = None,
        }
    }
    if let Some(end) = before.filter(|_| filled) {
        down(&mut way, end);
    }
    way
}

/// A stretch of time, in shares of the whole: 0 is its beginning, 1 its end.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Stretch {
    pub(crate) name: String,
    pub(crate) from: f64,
    pub(crate) to: f64,
    pub(crate) kind: &'static str,
}

/// Stretches of time on one track. Whoever does not see it hears their names.
pub(crate) fn track(what: &str, stretches: &[Stretch]) -> Markup {
    let names: Vec<&str> = stretches.iter().map(|stretch| stretch.name.as_str()).collect();
    html! { svg.stacked role="img" aria-label={ (what) ": " (names.join(", ")) } { (placed(stretches)) } }
}

/// Stretches of time that overlap, on as many tracks as they need: there may be hundreds, so `said` tells what one sees in it.
pub(crate) fn tracks(said: &str, mut stretches: Vec<Stretch>) -> Markup {
    stretches.sort_by(|one, other| one.from.total_cmp(&other.from));
    let mut tracks: Vec<Vec<Stretch>> = Vec::new();
    for stretch in stretches {
        let is_free = |track: &&mut Vec<Stretch>| track.last().is_none_or(|last| last.to <= stretch.from);
        match tracks.iter_mut().find(is_free) {
            Some(track) => track.push(stretch),
            None => tracks.push(vec![stretch]),
        }
    }
    html! { div.tracks role="img" aria-label=(said) { @for track in &tracks { svg aria-hidden="true" { (placed(track)) } } } }
}

fn placed(stretches: &[Stretch]) -> Markup {
    html! {
        rect.rest width="100%" height="100%" {}
        @for Stretch { name, from, to, kind } in stretches {
            rect class=(kind) x=(percent(*from)) width=(percent((to - from).max(LEAST_SHARE / 4.0))) height="100%" {
                title { (name) }
            }
        }
    }
}

fn share(part: u64, whole: u64) -> f64 {
    if whole == 0 { 0.0 } else { part as f64 / whole as f64 }
}

fn percent(share: f64) -> String {
    format!("{:.2}%", share * 100.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn part(name: &str, value: u64) -> Part {
        Part { name: name.to_owned(), value, kind: "good" }
    }

    #[test]
    fn a_bar_says_its_numbers_and_hides_no_part_however_small() {
        let bar = stacked("all", &[part("much", 99_999), part("little", 1), part("none", 0)]).into_string();
        assert!(bar.contains("aria-label=\"all: much 99,999, little 1\""), "{bar}");
        assert!(bar.contains("x=\"99.21%\" width=\"0.79%\""), "{bar}");
        assert!(!bar.contains("none 0") && !bar.contains("style="), "{bar}");
        assert!(stacked("all", &[]).into_string().contains("all: nothing"));
    }

    #[test]
    fn a_line_breaks_off_where_nothing_is_known() {
        let values = vec![Some(0.0), Some(5.0), None, Some(20.0), None];
        let line = Line { name: String::new(), kind: "runs", values, filled: false };
        assert_eq!(path(&line, 10.0, false), "M0.0 100.0L250.0 50.0M750.0 0.0");
        assert_eq!(path(&line, 10.0, true), "M0.0 100L0.0 100.0L250.0 50.0L250.0 100ZM750.0 100L750.0 0.0L750.0 100Z");
        assert_eq!(path(&Line { values: Vec::new(), ..line }, 0.0, true), "");
    }

    #[test]
    fn what_goes_on_at_once_is_on_tracks_beside_each_other() {
        let stretch = |from, to| Stretch { name: String::new(), from, to, kind: "good" };
        let drawn = tracks("all", vec![stretch(0.5, 1.0), stretch(0.0, 0.5), stretch(0.25, 0.75)]).into_string();
        assert_eq!(drawn.matches("<svg").count(), 2, "{drawn}");
    }

    #[test]
    fn names_in_charts_are_text_and_nothing_else() {
        let wrong = "\"><script>alert(1)</script>";
        let charts = [
            stacked(wrong, &[part(wrong, 1)]),
            legend(&[part(wrong, 1)]),
            bars(&[part(wrong, 1)], |value| value.to_string()),
            track(wrong, &[Stretch { name: wrong.to_owned(), from: 0.0, to: 1.0, kind: "runs" }]),
            tracks(wrong, vec![Stretch { name: wrong.to_owned(), from: 0.0, to: 1.0, kind: "runs" }]),
        ];
        for chart in charts {
            assert!(!chart.into_string().contains("<script"));
        }
    }
}
