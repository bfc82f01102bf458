//! Patterns over table names.

use std::collections::BTreeSet;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::as_text;
use crate::ids::TableName;
use crate::text::BadText;

/// Longest pattern: two names of Hive's metastore and the dot.
pub const MAX_GLOB_CHARS: usize = 513;

/// A pattern over `database.table`: `*` stands for any characters but the dot, `?` for one. Case is ignored, as Hive does.
#[derive(Debug, Clone, Default, PartialEq, Eq, derive_more::Display)]
#[display("{text}")]
pub struct Glob {
    text: String,
    database: Vec<char>,
    table: Vec<char>,
}

impl Glob {
    /// True when `dataset` has this form.
    #[must_use]
    pub fn matches(&self, dataset: &TableName) -> bool {
        wildcard(&self.database, &dataset.database) && wildcard(&self.table, &dataset.table)
    }

    /// True when it can match one name only.
    #[must_use]
    pub fn is_exact(&self) -> bool {
        !self.text.contains(['*', '?'])
    }

    /// True when everything that `other` matches is certainly matched by this one too.
    #[must_use]
    pub fn covers(&self, other: &Self) -> bool {
        let part = |own: &[char], others: &[char]| own == ['*'] || own == others;
        part(&self.database, &other.database) && part(&self.table, &other.table)
    }

    /// True for what stands in for a pattern that could not be read.
    #[must_use]
    pub fn is_blank(&self) -> bool {
        self.text.is_empty()
    }
}

/// The databases that a listing must cover. It may have tables of others too.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum DatabaseScope {
    /// Every database. One that denies access fails the listing.
    #[default]
    All,
    /// Those that the connection's identity may read.
    Readable,
    /// Those in which the patterns can select a table. One of them that denies access fails the listing.
    Matching {
        /// Patterns of the selected tables.
        include: Vec<Glob>,
        /// Patterns of the tables that are left out.
        exclude: Vec<Glob>,
    },
}

impl DatabaseScope {
    /// Whether the listing must ask for this database's tables.
    #[must_use]
    pub fn includes(&self, database: &str) -> bool {
        let Self::Matching { include, exclude } = self else { return true };
        let matches = |glob: &Glob| wildcard(&glob.database, database);
        include.iter().any(matches) && !exclude.iter().any(|glob| matches(glob) && glob.table == ['*'])
    }

    /// Whether the listing must cover this table.
    #[must_use]
    pub fn selects(&self, table: &TableName) -> bool {
        let Self::Matching { include, exclude } = self else { return true };
        include.iter().any(|glob| glob.matches(table)) && !exclude.iter().any(|glob| glob.matches(table))
    }

    /// The databases as the patterns spell them. `None` if only a list of all databases can tell them.
    #[must_use]
    pub fn named(&self) -> Option<BTreeSet<String>> {
        let Self::Matching { include, .. } = self else { return None };
        let name = |glob: &Glob| {
            let (database, _) = glob.text.split_once('.')?;
            (!database.contains(['*', '?'])).then(|| database.to_owned())
        };
        include.iter().map(name).collect()
    }
}

/// Whether `name` matches a `pattern` in lower case. After a mismatch, only the last `*` takes one character more.
pub fn wildcard(pattern: &[char], name: &str) -> bool {
    let name: Vec<char> = name.chars().flat_map(char::to_lowercase).collect();
    let (mut p, mut n) = (0, 0);
    let mut retry: Option<(usize, usize)> = None;
    while n < name.len() {
        match pattern.get(p) {
            Some('*') => {
                retry = Some((p, n));
                p += 1;
            }
            Some(c) if *c == '?' || *c == name[n] => {
                p += 1;
                n += 1;
            }
            _ => match retry {
                Some((star, from)) => {
                    retry = Some((star, from + 1));
                    p = star + 1;
                    n = from + 1;
                }
                None => return false,
            },
        }
    }
    pattern[p..].iter().all(|c| *c == '*')
}

impl FromStr for Glob {
    type Err = BadText;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.chars().count() > MAX_GLOB_CHARS {
            return Err(BadText::new(format!("a pattern has at most {MAX_GLOB_CHARS} characters")));
        }
        if let Some(c) = text.chars().find(|c| c.is_whitespace() || c.is_control() || "[]{}!\\,\"'/".contains(*c)) {
            let bad = BadText::new(format!("{c:?} is not allowed in a pattern; the only wildcards are `*` and `?`"));
            return Err(if c == '{' || c == ',' { bad.hint("write an item of the list for each") } else { bad });
        }
        let parts: Vec<&str> = text.split('.').collect();
        let [database, table] = parts.as_slice() else {
            let bad = BadText::new(format!("{text:?} is not a pattern over `database.table`: one dot is expected"));
            return Err(match parts.as_slice() {
                ["*" | "**"] => bad.hint("for everything: \"*.*\""),
                [name] if !name.is_empty() => {
                    bad.hint(format!("for a whole database: \"{name}.*\"; for a table in any: \"*.{name}\""))
                }
                _ => bad,
            });
        };
        if database.is_empty() || table.is_empty() {
            return Err(BadText::new(format!("{text:?} lacks a part: a pattern is `database.table`")));
        }
        let lower = |part: &str| {
            // Several stars in a row mean the same as one.
            let mut chars: Vec<char> = part.chars().flat_map(char::to_lowercase).collect();
            chars.dedup_by(|a, b| *a == '*' && *b == '*');
            chars
        };
        Ok(Self { text: text.to_owned(), database: lower(database), table: lower(table) })
    }
}

as_text!(Glob, {
    "type": "string",
    "pattern": "^[^.]+\\.[^.]+$",
    "description": "A pattern over `database.table`: `*` stands for any characters but the dot, `?` for one. Case is ignored.",
    "examples": ["playlists.*", "*.tmp_*"]
});

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_database_is_listed_if_one_of_its_tables_can_be_selected() {
        let globs = |patterns: [&str; 2]| patterns.map(|pattern| pattern.parse().unwrap()).to_vec();
        let scope =
            DatabaseScope::Matching { include: globs(["Mine.t", "shop*.*"]), exclude: globs(["*_old.*", "shop.tmp*"]) };
        for (database, expected) in [("mine", true), ("shop", true), ("shop_old", false), ("other", false)] {
            assert_eq!(scope.includes(database), expected, "{database}");
        }
    }

    #[test]
    fn patterns_match_as_people_expect() {
        for (pattern, name, expected) in [
            ("playlists.*", "playlists.a", true),
            ("playlists.*", "playlists2.a", false),
            ("Playlists.*", "playlists.A", true),
            ("*.tmp_*", "a.tmp_", true),
            ("*.tmp_*", "a.xtmp_1", false),
            ("*.*", "a.b", true),
            ("**.a?c", "x.abc", true),
            ("*.a?c", "x.ac", false),
            ("*.*a*b*c", "x.aaabbbc", true),
            ("*.*a*b*c", "x.aaabbb", false),
            ("a.b", "a.b", true),
            ("a.b", "a.bb", false),
        ] {
            let glob: Glob = pattern.parse().unwrap();
            assert_eq!(glob.matches(&name.parse().unwrap()), expected, "{pattern} {name}");
        }
    }

    #[test]
    fn a_pattern_of_many_stars_takes_no_time() {
        let glob: Glob = format!("*.{}b", "*a".repeat(250)).parse().unwrap();
        assert!(!glob.matches(&TableName::new("x", "a".repeat(5_000))));
    }
}
