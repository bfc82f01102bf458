//! Keeps an answer on one screen: equal findings are told once, and long lists are cut. `--verbose` lifts every limit.
//!
//! A command gives each part of its answer a number of lines, so that the parts add up to at most 40.

use std::cell::Cell;
use std::cmp::Reverse;
use std::fmt::Display;

use itertools::Itertools;
use skein_ledger::cause::Cause;
use skein_model::problem::Problem;
use skein_model::shown::and_more;
use skein_protocol::api::DEFAULT_PAGE;

use super::{by_key, counted, field, fitted, is_text, is_verbose, number, one_line, section};

/// A group shows this many names, and counts the rest.
pub(super) const SHOWN_NAMES: usize = 3;
/// The lines of a list that is a command's whole answer, apart from a verdict and a next step.
pub(crate) const LIST_LINES: usize = 34;
/// The lines that [`by_cause`] may take.
const CAUSE_LINES: usize = 14;
/// The width of the keys below a group's head.
const KEYS: usize = 10;

thread_local! {
    static PRECEDES_CONSENT: Cell<bool> = const { Cell::new(false) };
}

/// Renders a part of the answer that precedes a consent, in which [`losses_first`] cuts no loss.
pub(crate) fn before_consent<T>(render: impl FnOnce() -> T) -> T {
    let outer = PRECEDES_CONSENT.replace(true);
    let rendered = render();
    PRECEDES_CONSENT.set(outer);
    rendered
}

/// The first names, and how many more there are: "a, b, c and 7 more".
pub(crate) fn some_of(names: impl IntoIterator<Item: Display>) -> String {
    let mut names = names.into_iter();
    let most = if is_verbose() { usize::MAX } else { SHOWN_NAMES };
    let shown = one_line(&names.by_ref().take(most).join(", "));
    and_more(shown, names.count() as u64)
}

/// Gathers the values of each key, the largest group first.
pub(crate) fn largest_first<K: Ord, V>(pairs: impl IntoIterator<Item = (K, V)>) -> Vec<(K, Vec<V>)> {
    by_key(pairs).into_iter().sorted_by_key(|(_, values)| Reverse(values.len())).collect()
}

/// The first blocks that fit into `lines`, including a last line that counts the others.
///
/// Each block is already wrapped and ends its last line. The first is always shown. `things` is a plural: "tables".
pub(crate) fn limited(lines: usize, things: &str, blocks: impl IntoIterator<Item = String>) -> String {
    let blocks: Vec<String> = blocks.into_iter().collect();
    let ends: Vec<usize> = blocks
        .iter()
        .scan(0, |taken, block| {
            *taken += block.lines().count();
            Some(*taken)
        })
        .collect();
    if is_verbose() || blocks.len() == 1 || ends.iter().all(|end| *end <= lines) {
        return blocks.concat();
    }
    let shown = ends.partition_point(|end| *end < lines).max(1);
    let (left_out, all) = (number((blocks.len() - shown) as u64), number(blocks.len() as u64));
    format!("{}and {left_out} more; --verbose shows all {all} {things}\n", blocks[..shown].concat())
}

/// Like [`limited`], where the first `losses` blocks remove data, warn or ask. Before a consent, these are shown whatever they take.
pub(crate) fn losses_first(mut lines: usize, things: &str, blocks: Vec<String>, losses: usize) -> String {
    if PRECEDES_CONSENT.get() {
        lines = lines.max(blocks[..losses].concat().lines().count() + 1);
    }
    limited(lines, things, blocks)
}

/// The same for blocks that are all losses.
pub(crate) fn only_losses(lines: usize, things: &str, blocks: impl IntoIterator<Item = String>) -> String {
    let blocks = Vec::from_iter(blocks);
    let losses = blocks.len();
    losses_first(lines, things, blocks, losses)
}

/// Parts of an answer that share `lines`, each after an empty line. A part is told how many lines it may take.
///
/// The shortest parts come first in the sharing, so that the long ones get the lines that those leave.
pub(crate) fn sections(lines: usize, parts: &[&dyn Fn(usize) -> String]) -> String {
    let mut texts: Vec<String> = parts.iter().map(|part| section(&part(lines))).collect();
    let mut left = lines;
    for (done, at) in (0..parts.len()).sorted_by_key(|at| texts[*at].lines().count()).enumerate() {
        let share = left / (parts.len() - done);
        if texts[at].lines().count() > share {
            texts[at] = section(&parts[at](share.saturating_sub(1)));
        }
        left = left.saturating_sub(texts[at].lines().count());
    }
    texts.concat()
}

/// How many items of a list to read. Text without a `--limit` counts all of them, however few it shows.
pub(crate) fn items_to_read(limit: Option<u32>) -> u32 {
    limit.unwrap_or(if is_text() { u32::MAX } else { DEFAULT_PAGE })
}

/// One entry for each cause, the most frequent first, within `lines`: "12 tables: CAUSE (a, b, c and 9 more)".
///
/// `found` has pairs of a cause and a name, and `noun` says what the names are: "table".
pub(crate) fn findings(lines: usize, noun: &str, found: impl IntoIterator<Item = (String, impl Display)>) -> String {
    let entry = |(cause, names): (String, Vec<_>)| match names.as_slice() {
        [name] => fitted(&format!("{name}: {cause}\n")),
        _ => fitted(&format!("{}: {cause} ({})\n", counted(names.len() as u64, noun), some_of(&names))),
    };
    only_losses(lines, "findings", largest_first(found).into_iter().map(entry))
}

/// One block for each cause of these problems, the most frequent first. `fate` is what happened: "refused".
pub(crate) fn by_cause<'a>(fate: &str, problems: impl IntoIterator<Item = (impl Display, &'a Problem)>) -> String {
    by_cause_within(CAUSE_LINES, fate, problems)
}

/// The same within `lines`.
pub(crate) fn by_cause_within<'a>(
    lines: usize,
    fate: &str,
    problems: impl IntoIterator<Item = (impl Display, &'a Problem)>,
) -> String {
    let named = problems.into_iter().map(|(name, problem)| (Cause::of(problem), (name.to_string(), problem)));
    let block = |(_, group): (Cause, Vec<(String, &Problem)>)| {
        let (names, problems): (Vec<String>, Vec<&Problem>) = group.into_iter().unzip();
        let count = number(names.len() as u64);
        let mut text = fitted(&format!("{count} {fate} with {}: {}\n", problems[0].code, some_of(&names)));
        let shown = if is_verbose() { problems.len() } else { 1 };
        text.extend(problems[..shown - 1].iter().map(|problem| reason(problem, true)));
        text + &explained(problems[shown - 1], names.len() > 1)
    };
    limited(lines, "causes", largest_first(named).into_iter().map(block))
}

fn reason(problem: &Problem, names_table: bool) -> String {
    let whose = problem.dataset.as_deref().filter(|_| names_table).map(|dataset| format!(" ({dataset})"));
    let why = format!("{}{}: {}", problem.what, whose.unwrap_or_default(), problem.why);
    field("  why", KEYS, &why)
}

/// Why a problem happened and what helps. The problems of a group differ in names and numbers, so this one is an example.
pub(crate) fn explained(problem: &Problem, is_example: bool) -> String {
    reason(problem, is_example) + &field("  to do", KEYS, &problem.next)
}

/// A verdict, followed by the windows of partitions that limit it.
pub(crate) fn with_windows<'a>(verdict: &str, windows: impl IntoIterator<Item = &'a str>) -> String {
    let windows: Vec<&str> = windows.into_iter().sorted().dedup().collect();
    match windows.as_slice() {
        [] => verdict.to_owned(),
        [window] => format!("{verdict} {}", one_line(&skein_model::source::window_label(window))),
        several => format!("{verdict} (windows: {})", some_of(several)),
    }
}

#[cfg(test)]
mod tests {
    use skein_model::problem::Code;

    use super::*;

    #[test]
    fn three_hundred_problems_of_one_cause_are_told_once_and_before_a_rare_one() {
        let problem = |code, number: u32, why: &str| {
            let name = format!("db.t{number}");
            (name.clone(), Problem::new(code, "it", format!("/data/{number}: {why}"), "mend it").of(&name))
        };
        let mut all = vec![problem(Code::FileDamaged, 0, "no footer")];
        all.extend((1..=300).map(|number| problem(Code::Io, number, "no space")));
        let text = by_cause("refused", all.iter().map(|(name, problem)| (name.clone(), problem)));
        let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert_eq!(
            words,
            "300 refused with IO: db.t1, db.t2, db.t3 and 297 more why it (db.t1): /data/1: no space \
             to do mend it 1 refused with FILE_DAMAGED: db.t0 why it: /data/0: no footer to do mend it"
        );
    }

    /// Words that differ in letters, because numbers make no other cause.
    fn word(number: u32) -> String {
        number.to_string().bytes().map(|digit| char::from(digit - b'0' + b'a')).collect()
    }

    #[test]
    fn ten_thousand_tables_with_many_causes_fit_their_lines_and_the_rest_is_counted() {
        let cause = |number: u32| word(if number < 5_000 { 0 } else { number });
        let problems = Vec::from_iter((0..10_000).map(|number| Problem::new(Code::Io, "it", cause(number), "mend it")));
        let text = by_cause_within(8, "refused", (0..).zip(&problems));
        assert_eq!(text.lines().count(), 7, "{text}");
        assert!(text.starts_with("5,000 refused with IO: 0, 1, 2 and 4,997 more\n"), "{text}");
        assert!(text.ends_with("and 4,999 more; --verbose shows all 5,001 causes\n"), "{text}");
        assert_eq!(
            findings(3, "table", (0..10_000).map(|number| (cause(number), number))),
            "5,000 tables: a (0, 1, 2 and 4,997 more)\n5000: faaa\nand 4,999 more; --verbose shows all 5,001 findings\n"
        );
    }

    #[test]
    fn a_list_that_just_fits_is_whole_and_a_first_block_is_never_cut() {
        let blocks = |all: &[&str]| Vec::from_iter(all.iter().map(ToString::to_string));
        assert_eq!(limited(2, "rows", blocks(&["a\n", "b\n"])), "a\nb\n");
        assert_eq!(limited(1, "rows", blocks(&["a\nb\n", "c\n"])), "a\nb\nand 1 more; --verbose shows all 2 rows\n");
        assert_eq!(limited(0, "rows", blocks(&[])), "");
    }

    #[test]
    fn long_sections_share_the_lines_that_short_ones_leave() {
        let rows = |count: u32| move |lines| limited(lines, "rows", (0..count).map(|row| format!("{row}\n")));
        let text = sections(20, &[&rows(10_000), &rows(0), &rows(1), &rows(500)]);
        let heights = Vec::from_iter(text.trim_start().split("\n\n").map(|part| part.lines().count()));
        assert_eq!(heights, [8, 1, 8], "{text}");
    }

    #[test]
    fn questions_are_grouped_and_not_cut_before_a_consent() {
        let questions = || findings(3, "table", (0..100).map(|number| (word(number % 10), number)));
        assert_eq!(before_consent(questions).lines().count(), 10);
        assert_eq!(questions().lines().count(), 3);
    }
}
