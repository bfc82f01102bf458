//! Mentions that are grouped by file instead of being listed as uses. They get no comments and are not sent to the node, but a
//! person can still check each line.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use crate::repository::{Calls, Language, Source};

/// Why a mention is not listed as a use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum AsideReason {
    /// It may use a setting, and nearer places that do so are listed.
    LeftOut,
    /// A variable has the name of a setting, and nothing links their files.
    UnrelatedVariable,
    /// PostgreSQL, MySQL or another database runs the code.
    OtherDatabase,
    /// The file is a test's expected output or its data.
    TestSnapshot,
    /// The file is text for people.
    Notes,
    /// The word names an application, a task or a tag.
    Label,
}

impl AsideReason {
    /// The heading of its group.
    #[must_use]
    pub fn heading(self) -> &'static str {
        match self {
            Self::LeftOut => "further possible uses of a listed setting",
            Self::UnrelatedVariable => "variables that only share a setting's name",
            Self::OtherDatabase => "code for another database",
            Self::Label => "names of applications, tasks and tags",
            Self::Notes => "notes in text files",
            Self::TestSnapshot => "test snapshots and fixtures",
        }
    }
}

/// The lines of one file that are set aside for one reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SetAside {
    /// Its path.
    pub file: String,
    /// The reason.
    pub reason: AsideReason,
    /// The lines, from 1.
    pub lines: BTreeSet<u32>,
}

/// Groups the lines of a file by their reasons.
pub(crate) fn grouped(file: &str, lines: impl Iterator<Item = (u32, AsideReason)>) -> Vec<SetAside> {
    let mut groups: BTreeMap<AsideReason, BTreeSet<u32>> = BTreeMap::new();
    for (line, reason) in lines {
        groups.entry(reason).or_default().insert(line);
    }
    groups.into_iter().map(|(reason, lines)| SetAside { file: file.to_owned(), reason, lines }).collect()
}

/// Whether a file is a `.txt` for people. A bare list of tables is not: a job may get its path at run time.
pub(crate) fn is_notes(files: &[Source<'_>], calls: &Calls, file: usize) -> bool {
    let Source { name, text, .. } = &files[file];
    let is_documentation = || pattern!(r"(?i)(?:^|/)(?:docs?|notes|readme|changelog)[/.]").is_match(name);
    let has_sentence = || pattern!(r"(?m)^\w.*(?:。|(?: [^ \n]+){3}\.)\s*$").is_match(text);
    name.ends_with(".txt") && calls.callers[file].is_empty() && (is_documentation() || has_sentence())
}

fn is_in_tests(path: &str) -> bool {
    pattern!(r"(?:^|/)(?:(?:tests?|__tests__|testdata)/|test_[^/]*$|conftest\.py$)|[_.]test\.\w+$").is_match(path)
}

/// Whether a file is a test's expected output or its data, which nothing but tests names.
pub(crate) fn is_snapshot(files: &[Source<'_>], calls: &Calls, file: usize) -> bool {
    let Source { name, language, .. } = &files[file];
    let is_output = pattern!(r"\.(?:expected|golden|snap|ambr)$|(?:^|/)__snapshots__/").is_match(name);
    // `test` may be an environment, and `snapshots` or `golden` a layer of tables, so those folders are no signs.
    let sign = match language {
        Language::Settings | Language::Data | Language::Other => {
            pattern!(r"(?:^|/)(?:expected|fixtures?|testdata|tests/(?:snapshots|golden))/|[._/]expected\.\w+$")
        }
        Language::Sql => pattern!(r"/expected/|[./]expected\.\w+$"),
        _ => return false,
    };
    (is_output || is_in_tests(name) && sign.is_match(name))
        && calls.callers[file].iter().all(|(caller, _)| is_in_tests(files[*caller].name))
}
