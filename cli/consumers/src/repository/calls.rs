//! Which files name each other: the commands that run a script, and the settings that a script loads.

use std::collections::{HashMap, HashSet};
use std::ops::Range;

use super::files::Language;
use super::settings::{is_comment, is_name_char};
use super::source::Source;
use crate::code::{line_start, range_in};
use crate::names::base_name;

/// A place in one of the files.
pub(crate) type Place = (usize, Range<usize>);

/// How far a command reaches before and after the name of its script.
const COMMAND_BYTES: usize = 4000;

/// Files under a key, to be found from the nearest folder.
#[derive(Debug, Default)]
pub(crate) struct Nearby(HashMap<(String, String), Vec<usize>>);

/// The folders above a path, the innermost first.
fn folders(path: &str) -> impl Iterator<Item = &str> {
    path.rmatch_indices('/').map(|(end, _)| &path[..end]).chain([""])
}

impl Nearby {
    pub(crate) fn insert(&mut self, key: &str, path: &str, file: usize) {
        for folder in folders(path) {
            self.0.entry((key.to_owned(), folder.to_owned())).or_default().push(file);
        }
    }

    /// The wanted files below the innermost folder of `path` that has any; those in that folder itself, if there are some.
    pub(crate) fn nearest(
        &self,
        files: &[Source<'_>],
        key: &str,
        path: &str,
        is_wanted: impl Fn(usize) -> bool,
    ) -> Vec<usize> {
        for folder in folders(path) {
            let below = self.0.get(&(key.to_owned(), folder.to_owned())).into_iter().flatten().copied();
            let (within, deeper): (Vec<_>, Vec<_>) = below
                .filter(|file| is_wanted(*file))
                .partition(|file| folders(files[*file].name).next() == Some(folder));
            if let Some(found) = [within, deeper].into_iter().find(|found| !found.is_empty()) {
                return found;
            }
        }
        Vec::new()
    }
}

#[derive(Debug, Default)]
pub(crate) struct Calls {
    /// For each file, the commands that name it.
    pub(crate) callers: Vec<Vec<Place>>,
    /// For each file, the files that it names, each with its command.
    pub(crate) named: Vec<Vec<Place>>,
}

impl Calls {
    pub(crate) fn of(files: &[Source<'_>]) -> Self {
        let mut by_name = Nearby::default();
        for (position, file) in files.iter().enumerate() {
            by_name.insert(base_name(file.name), file.name, position);
        }
        let names: HashSet<&str> = files.iter().map(|file| base_name(file.name)).collect();
        let mut calls = Self { callers: vec![Vec::new(); files.len()], named: vec![Vec::new(); files.len()] };
        for (caller, file) in files.iter().enumerate() {
            if !file.language.may_be_code() {
                continue;
            }
            let may_call = |line: &&str| match file.language {
                Language::Sql => pattern!(r"(?i-u)^\s*(?:source|!run)\s").is_match(line),
                _ => !is_comment(line),
            };
            let lines = file.text.lines().filter(may_call);
            let paths = lines.flat_map(|line| line.split(|c| !is_name_char(c) && c != '/'));
            for path in paths.filter(|path| base_name(path).contains('.') && names.contains(base_name(path))) {
                // Among namesakes, the name of the folder decides.
                let in_folder = |other: usize| files[other].name.rsplit('/').nth(1) == path.rsplit('/').nth(1);
                let mut found = by_name.nearest(files, base_name(path), file.name, |_| true);
                if path.contains('/') && !found.iter().all(|other| in_folder(*other)) {
                    let exact = by_name.nearest(files, base_name(path), file.name, in_folder);
                    found = if exact.is_empty() { found } else { exact };
                }
                let command = command_around(file, range_in(&file.text, path).start);
                for other in found.into_iter().filter(|other| *other != caller) {
                    calls.callers[other].push((caller, command.clone()));
                    calls.named[caller].push((other, command.clone()));
                }
            }
        }
        calls
    }

    pub(crate) fn are_linked(&self, one: usize, other: usize) -> bool {
        self.named[one].iter().chain(&self.callers[one]).any(|(file, _)| *file == other)
    }
}

/// Oozie's action around a position; else its line, with those that it continues and that continue it.
pub(crate) fn command_around(file: &Source<'_>, at: usize) -> Range<usize> {
    let text = &*file.text;
    if file.is_xml()
        && let Some(start) = text[..at].rfind("<action")
        && let Some(length) = text[start..].find("</action>").filter(|length| start + length > at)
    {
        return start..start + length;
    }
    let continues =
        |end: usize| at.abs_diff(end) < COMMAND_BYTES && text[..end].trim_end().ends_with(['\\', ',', '(', '{']);
    let line_end = |from: usize| text[from..].find('\n').map_or(text.len(), |length| from + length + 1);
    let mut range = line_start(text, at)..line_end(at);
    while continues(range.start) {
        range.start = line_start(text, range.start - 1);
    }
    while range.end < text.len() && continues(range.end) {
        range.end = line_end(range.end);
    }
    range
}
