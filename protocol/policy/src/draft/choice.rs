//! From datasets that a person chose to patterns that select just these.
//!
//! In: all datasets of a connection, which of them are wanted, the patterns as they are. Out: patterns, as few as it takes. Not
//! here: listing datasets, the document.

use std::collections::{BTreeMap, HashSet};

use skein_model::glob::Glob;
use skein_model::ids::TableName;

/// A whole database but for some of its tables is said so when at least so many are wanted for each that is not.
const WANTED_FOR_EACH_LEFT_OUT: usize = 4;

/// Most names that get a pattern each beside the present ones: of more, databases say it shorter, and each is compared with all.
const MOST_ONE_BY_ONE: usize = 200;

/// What was looked for when something was chosen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Looked<'a>(pub &'a str);

/// Patterns that select datasets.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Selection {
    /// What is selected.
    pub include: Vec<Glob>,
    /// What is left out all the same.
    pub exclude: Vec<Glob>,
}

impl Looked<'_> {
    /// Patterns that may stand for what the text finds, the tidier ones first.
    fn patterns(&self) -> Vec<Vec<Glob>> {
        let text = self.0;
        let patterns = match text.split_once('.') {
            _ if text.is_empty() => vec![vec!["*.*".to_owned()]],
            Some((database, table)) => [("", ""), ("", "*"), ("*", "*")]
                .map(|(before, behind)| vec![format!("{before}{database}.{table}{behind}")])
                .into(),
            None => vec![
                vec![format!("{text}.*")],
                vec![format!("*.{text}*")],
                vec![format!("*.*{text}*")],
                vec![format!("*{text}*.*")],
                vec![format!("*.*{text}*"), format!("*{text}*.*")],
            ],
        };
        let read = |patterns: Vec<String>| patterns.iter().map(|pattern| pattern.parse().ok()).collect();
        patterns.into_iter().filter_map(read).collect()
    }
}

impl Selection {
    /// Which of `all` are selected, one by one.
    #[must_use]
    pub fn of(&self, all: &[TableName]) -> Vec<bool> {
        let (include, exclude) = (Set::new(&self.include), Set::new(&self.exclude));
        all.iter().map(|name| include.has(name) && !exclude.has(name)).collect()
    }

    /// Patterns that select those of `all` that are `wanted`, as close to the present ones as is short. `looked`: what was looked
    /// for, where everything that was found is to change.
    #[must_use]
    pub fn changed(&self, all: &[TableName], wanted: &[bool], looked: Option<Looked<'_>>) -> Self {
        let whole = Self::by_database(all, wanted);
        let mut candidates = vec![self.clone()];
        if self.of(all).iter().zip(wanted).filter(|(is, wanted)| is != wanted).count() <= MOST_ONE_BY_ONE {
            candidates.push(self.one_by_one(all, wanted));
        }
        for patterns in looked.iter().flat_map(Looked::patterns) {
            let with = |list: &[Glob]| list.iter().chain(&patterns).cloned().collect::<Vec<_>>();
            candidates.push(Self { include: patterns.clone(), exclude: self.exclude.clone() });
            candidates.push(Self { include: with(&self.include), ..self.clone() });
            candidates.push(Self { exclude: with(&self.exclude), ..self.clone() });
        }
        candidates.push(whole.clone());
        let good = candidates.into_iter().filter(|candidate| candidate.of(all) == wanted);
        good.min_by_key(|selection| selection.include.len() + selection.exclude.len()).unwrap_or(whole)
    }

    /// The present patterns, and one more or less for each name that is to change.
    fn one_by_one(&self, all: &[TableName], wanted: &[bool]) -> Self {
        let mut changed = self.clone();
        for ((name, is), wanted) in all.iter().zip(self.of(all)).zip(wanted) {
            if is == *wanted {
                continue;
            }
            let (to, from) = match wanted {
                true => (&mut changed.include, &mut changed.exclude),
                false => (&mut changed.exclude, &mut changed.include),
            };
            from.retain(|glob| !glob.is_exact() || !glob.matches(name));
            // What no pattern selects any more needs none that leaves it out.
            let matches = |globs: &[Glob]| globs.iter().any(|glob| glob.matches(name));
            if !matches(to) && (*wanted || matches(from)) {
                to.extend(exactly(name));
            }
        }
        changed
    }

    /// Patterns made anew, database by database.
    fn by_database(all: &[TableName], wanted: &[bool]) -> Self {
        let mut databases: BTreeMap<&str, (Vec<&TableName>, Vec<&TableName>)> = BTreeMap::new();
        for (name, wanted) in all.iter().zip(wanted) {
            let (chosen, others) = databases.entry(&name.database).or_default();
            if *wanted { chosen } else { others }.push(name);
        }
        let mut made = Self::default();
        for (database, (chosen, others)) in databases {
            let most = chosen.len() >= others.len() * WANTED_FOR_EACH_LEFT_OUT;
            let whole = glob(&format!("{}.*", plain(database))).filter(|_| chosen.len() > 1 && most);
            match whole {
                Some(whole) => {
                    made.include.push(whole);
                    made.exclude.extend(others.into_iter().filter_map(exactly));
                }
                None => made.include.extend(chosen.into_iter().filter_map(exactly)),
            }
        }
        made
    }
}

/// Patterns, those that name one table each found at once.
struct Set<'a> {
    exact: HashSet<String>,
    others: Vec<&'a Glob>,
}

impl<'a> Set<'a> {
    fn new(globs: &'a [Glob]) -> Self {
        let (exact, others): (Vec<&Glob>, Vec<&Glob>) = globs.iter().partition(|glob| glob.is_exact());
        Self { exact: exact.into_iter().map(|glob| glob.to_string().to_lowercase()).collect(), others }
    }

    fn has(&self, name: &TableName) -> bool {
        (!self.exact.is_empty() && self.exact.contains(&name.to_string().to_lowercase()))
            || self.others.iter().any(|glob| glob.matches(name))
    }
}

fn glob(text: &str) -> Option<Glob> {
    text.parse().ok()
}

/// A name's pattern.
pub(super) fn exactly(name: &TableName) -> Option<Glob> {
    glob(&format!("{}.{}", plain(&name.database), plain(&name.table)))
}

/// A part of a name, with `?` for characters that patterns do not have.
fn plain(part: &str) -> String {
    part.chars().map(|c| if c.is_alphanumeric() || "_-$@#%+~".contains(c) { c } else { '?' }).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn names(names: &[&str]) -> Vec<TableName> {
        names.iter().map(|name| name.parse().unwrap()).collect()
    }

    fn selection(include: &[&str], exclude: &[&str]) -> Selection {
        let globs = |texts: &[&str]| texts.iter().map(|text| text.parse().unwrap()).collect();
        Selection { include: globs(include), exclude: globs(exclude) }
    }

    fn shown(selection: &Selection) -> String {
        let texts = |globs: &[Glob]| globs.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ");
        format!("{} - {}", texts(&selection.include), texts(&selection.exclude))
    }

    #[test]
    fn a_choice_becomes_the_fewest_patterns_that_mean_it() {
        let all = names(&["a.x", "a.y", "a.tmp_1", "a.tmp_2", "b.x", "b.y", "b.tmp_1", "c.one"]);
        let choose = |from: Selection, looked: &str, wanted: &dyn Fn(&str) -> bool| {
            let wanted: Vec<bool> = all.iter().map(|name| wanted(&name.to_string())).collect();
            shown(&from.changed(&all, &wanted, Some(Looked(looked))))
        };
        let none = Selection::default;
        assert_eq!(choose(none(), "", &|name| name == "a.x"), "a.x - ");
        assert_eq!(choose(none(), "", &|name| name.starts_with("a.")), "a.* - ");
        assert_eq!(choose(none(), "", &|_| true), "*.* - ");
        assert_eq!(choose(none(), "tmp_", &|name| name.contains("tmp_")), "*.tmp_* - ");
        assert_eq!(choose(selection(&["*.*"], &[]), "tmp_", &|name| !name.contains("tmp_")), "*.* - *.tmp_*");
        assert_eq!(choose(selection(&["c.one"], &[]), "", &|name| name == "c.one"), "c.one - ", "nothing changed");
        assert_eq!(choose(selection(&["a.*", "c.one"], &[]), "", &|name| name.starts_with("a.")), "a.* - ");
        assert_eq!(choose(selection(&["a.*"], &[]), "", &|_| false), " - ");
    }

    #[test]
    fn names_with_strange_characters_are_selected_too() {
        let all = names(&["a.my table", "a.b,c", "a.other", "a.fourth"]);
        let chosen = Selection::default().changed(&all, &[true, true, false, false], None);
        assert_eq!((shown(&chosen).as_str(), chosen.of(&all)), ("a.my?table a.b?c - ", vec![true, true, false, false]));
    }

    proptest! {
        #[test]
        fn patterns_select_what_was_chosen_and_nothing_else(
            names in proptest::collection::btree_set("[ab]{1,2}\\.[xyz]{1,3}", 1..30),
            include in proptest::collection::vec("[ab*]\\.[xy*?]{1,2}", 0..4),
            exclude in proptest::collection::vec("[ab*]\\.[xy*?]{1,2}", 0..4),
            chosen in any::<u32>(),
            looked in "[abxyz.]{0,2}",
        ) {
            let all: Vec<TableName> = names.iter().map(|name| name.parse().unwrap()).collect();
            let globs = |texts: &[String]| texts.iter().map(|text| text.parse().unwrap()).collect();
            let before = Selection { include: globs(&include), exclude: globs(&exclude) };
            let wanted: Vec<bool> = (0..all.len()).map(|place| chosen >> place & 1 == 1).collect();
            let after = before.changed(&all, &wanted, Some(Looked(&looked)));
            prop_assert_eq!(after.of(&all), wanted, "{:?} {}", names, shown(&after));
        }
    }
}
