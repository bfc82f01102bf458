//! Problems for people: those with one cause are told once, unless the output is verbose.

use std::fmt::Display;

use itertools::Itertools;
use skein_ledger::cause::Cause;
use skein_model::problem::Problem;

use super::{by_key, field, fitted, is_verbose, number, one_line};

/// Names that a group shows; of more the rest is counted.
const SHOWN_NAMES: usize = 5;
/// The width of the keys below a group's head.
const KEYS: usize = 10;

/// One block for each cause, the most frequent first. `fate` is what happened to the named things: "refused".
pub(crate) fn by_cause<'a>(fate: &str, problems: impl IntoIterator<Item = (impl Display, &'a Problem)>) -> String {
    blocks(fate, problems, |names| some_of(names))
}

/// The same with every name, for the tables on which a command did not act.
pub(crate) fn all_by_cause<'a>(fate: &str, problems: impl IntoIterator<Item = (impl Display, &'a Problem)>) -> String {
    blocks(fate, problems, |names| one_line(&names.join(", ")))
}

fn blocks<'a>(
    fate: &str,
    problems: impl IntoIterator<Item = (impl Display, &'a Problem)>,
    listed: fn(&[String]) -> String,
) -> String {
    let named = problems.into_iter().map(|(name, problem)| (Cause::of(problem), (name.to_string(), problem)));
    let mut groups: Vec<_> = by_key(named).into_values().collect();
    groups.sort_by_key(|group| std::cmp::Reverse(group.len()));
    let mut text = String::new();
    for group in groups {
        let (names, problems): (Vec<String>, Vec<&Problem>) = group.into_iter().unzip();
        text +=
            &fitted(&format!("{} {fate} with {}: {}\n", number(names.len() as u64), problems[0].code, listed(&names)));
        let (last, others) = if is_verbose() { problems.split_last() } else { problems[..1].split_last() }
            .expect("a group has a problem");
        for problem in others {
            text += &reason(problem, true);
        }
        text += &explained(last, names.len() > 1);
    }
    text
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

/// The first names, and how many more there are.
pub(crate) fn some_of(names: impl IntoIterator<Item: Display>) -> String {
    let names: Vec<String> = names.into_iter().map(|name| name.to_string()).collect();
    let shown = one_line(&names[..names.len().min(SHOWN_NAMES)].join(", "));
    skein_model::shown::and_more(shown, names.len().saturating_sub(SHOWN_NAMES) as u64)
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
            "300 refused with IO: db.t1, db.t2, db.t3, db.t4, db.t5 and 295 more why it (db.t1): /data/1: no space \
             to do mend it 1 refused with FILE_DAMAGED: db.t0 why it: /data/0: no footer to do mend it"
        );
    }
}
