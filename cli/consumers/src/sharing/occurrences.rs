//! The unexplained occurrences of settings' names, and whether each can mean a given setting.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};
use std::ops::Range;

use crate::code::{line_start, range_in};
use crate::names::Named;
use crate::reader::{Reading, Repository};
use crate::repository::{Definition, Language, Source, is_name_char, settings};

/// How a name is written.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Form {
    Word,
    /// `$name` or `{name}`.
    Placeholder,
    /// `conf.name`.
    Attribute,
    /// `conf["name"]` or `--name`.
    Key,
}

pub(super) struct Occurrence {
    pub(super) file: usize,
    pub(super) range: Range<usize>,
    form: Form,
    /// Whether its own file sets the variable that it reads.
    is_local: bool,
}

/// A definition that has a table's name or passes it on, with its file.
#[derive(Clone, Copy)]
pub(super) struct Shared<'a> {
    pub(super) home: usize,
    pub(super) definition: &'a Definition,
    /// Whether its name tells its table, as `orders_table` does.
    pub(super) is_named_after_table: bool,
}

/// The occurrences that can mean a setting, the nearest first.
pub(super) struct Reach<'a> {
    pub(super) likely: Vec<&'a Occurrence>,
    /// They have a common name, and nothing links their files to the setting's.
    pub(super) unrelated: Vec<&'a Occurrence>,
}

pub(super) struct Occurrences<'a, 'm> {
    repository: &'a Repository<'a, 'm>,
    /// By their [`spelling`], once for each line and form.
    by_name: HashMap<String, Vec<Occurrence>>,
    /// Pairs of programs of which the first names the module or a class of the second.
    imports: HashSet<(usize, usize)>,
}

impl<'a, 'm> Occurrences<'a, 'm> {
    pub(super) fn of(repository: &'a Repository<'a, 'm>, names: &HashSet<String>, readings: &[Reading<'_>]) -> Self {
        let mut found = Self { repository, by_name: HashMap::new(), imports: HashSet::new() };
        if names.is_empty() {
            return found;
        }
        let modules = modules(repository.files);
        for (file, source) in
            repository.files.iter().enumerate().filter(|(_, source)| source.language != Language::Data)
        {
            let mut seen = HashSet::new();
            for word in words(repository, source) {
                if source.language.is_program() {
                    found.imports.extend(modules.get(word).into_iter().flatten().map(|module| (file, *module)));
                }
                let name = spelling(word);
                if !names.contains(&name) {
                    continue;
                }
                let range = range_in(&source.text, word);
                let before = &source.text[..range.start];
                let form = Form::after(before);
                let definitions = || repository.variables.of_file(file);
                let is_key = !is_expansion(before) && definitions().any(|one| one.key.contains(&range.start));
                if is_key
                    || readings[file].explained.iter().any(|explained| explained.contains(&range.start))
                    || !seen.insert((word, form, line_start(&source.text, range.start)))
                {
                    continue;
                }
                let is_local = if source.language.is_program() {
                    (matches!(form, Form::Word | Form::Placeholder) || before.ends_with("self."))
                        && definitions().any(|one| one.name == word && !one.is_argument)
                } else {
                    repository.variables.is_set_in(file, word)
                };
                found.by_name.entry(name).or_default().push(Occurrence { file, range, form, is_local });
            }
        }
        found
    }

    pub(super) fn reach(&self, shared: Shared<'_>) -> Reach<'_> {
        let Shared { home, definition, .. } = shared;
        let files = self.repository.files;
        let name = spelling(&definition.name);
        let can_see = |one: &&Occurrence| self.can_see(one, shared);
        let mut all: Vec<&Occurrence> = self.by_name.get(&name).into_iter().flatten().filter(can_see).collect();
        all.sort_by_cached_key(|one| {
            let folders = files[one.file].name.split('/').zip(files[home].name.split('/'));
            let shared_folders = folders.take_while(|(one, other)| one == other).count();
            let is_above = one.file == home && one.range.start < definition.range.start;
            (one.file != home, !self.is_near(one, home), Reverse(shared_folders), one.file, is_above)
        });
        let is_distinctive = shared.is_named_after_table || !is_common(&name);
        let is_exported =
            files[home].language == Language::Shell && pattern!(r"\bexport\s|\bset -a").is_match(&files[home].text);
        let is_likely = |one: &&Occurrence| match files[home].language {
            _ if one.file == home => true,
            _ if one.is_local && !shared.is_named_after_table => self.is_near(one, home),
            _ if is_distinctive || self.is_near(one, home) => true,
            // A job may get the path of its configuration at run time.
            Language::Settings => one.form != Form::Word || files[one.file].language.is_program(),
            Language::Shell | Language::Sql => is_exported || self.has_same_caller(one.file, home),
            // A program can pass its objects to a library.
            _ => one.form != Form::Word && self.imports.contains(&(home, one.file)),
        };
        let (likely, unrelated) = all.into_iter().partition(is_likely);
        Reach { likely, unrelated }
    }

    fn is_near(&self, one: &Occurrence, home: usize) -> bool {
        one.file == home
            || self.repository.variables.calls.are_linked(home, one.file)
            || self.imports.contains(&(one.file, home))
    }

    fn has_same_caller(&self, one: usize, other: usize) -> bool {
        let calls = &self.repository.variables.calls;
        calls.callers[one].iter().any(|(caller, _)| calls.are_linked(*caller, other))
    }

    /// Whether an occurrence can mean the setting at all. Configuration is seen by all files.
    fn can_see(&self, one: &Occurrence, Shared { home, definition, .. }: Shared<'_>) -> bool {
        let Repository { files, variables, .. } = self.repository;
        let is_linked = one.file == home || variables.calls.are_linked(home, one.file);
        if let Some(function) = &definition.scope {
            if one.file == home && function.contains(&one.range.start) {
                return true;
            }
            // Elsewhere in a program, only a template that the function fills can get a local variable.
            let is_hidden = variables.of_file(one.file).any(|other| {
                other.name == definition.name
                    && other.scope.as_ref().is_some_and(|scope| scope.contains(&one.range.start))
            });
            if files[one.file].language.is_program() && (one.form != Form::Placeholder || is_hidden) {
                return false;
            }
        }
        let has_its_own = !is_linked && one.is_local;
        let is_reference = matches!(one.form, Form::Placeholder | Form::Attribute);
        match (files[home].language, files[one.file].language) {
            (Language::Settings, _) => true,
            (Language::Shell | Language::Sql, Language::Shell | Language::Sql) => is_reference && !has_its_own,
            (Language::Shell, _) => is_linked || !definition.name.contains(char::is_lowercase),
            (own, other) if own == other || other == Language::Notebook => one.form == Form::Attribute || !has_its_own,
            _ => is_linked || is_reference && !has_its_own,
        }
    }
}

impl Form {
    fn after(before: &str) -> Self {
        match () {
            () if before.ends_with('.') => Self::Attribute,
            () if is_expansion(before) || before.ends_with([':', '{']) => Self::Placeholder,
            () if before.ends_with(['"', '\'', '-']) => Self::Key,
            () => Self::Word,
        }
    }
}

/// Whether unrelated jobs are likely to choose this [`spelling`] for their own tables.
fn is_common(name: &str) -> bool {
    pattern!(
        r"(?i)^(?:\w|(?:table|tbl|tab|tb|name|id|full|hive|db|source|src|target|tgt|destination|dest|dst|input|output|in|out|from|to)+)$"
    )
    .is_match(name)
}

/// The programs, by the names under which others can import them.
fn modules<'t>(files: &'t [Source<'_>]) -> HashMap<&'t str, Vec<usize>> {
    let mut modules: HashMap<&str, Vec<usize>> = HashMap::new();
    for (file, source) in files.iter().enumerate().filter(|(_, source)| source.language.is_program()) {
        let stem = source.name.rsplit('/').find(|part| *part != "__init__.py").and_then(|part| part.split('.').next());
        let classes = pattern!(r"(?m)^(?:\w+ )*(?:class|object|trait|interface) (\w+)").captures_iter(&source.text);
        for name in classes.map(|found| found.extract::<1>().1[0]).chain(stem) {
            modules.entry(name).or_default().push(file);
        }
    }
    modules
}

/// The words outside of comment lines and of tables' qualified names. One with hyphens also counts in its parts.
fn words<'t>(repository: &Repository<'_, '_>, source: &'t Source<'_>) -> impl Iterator<Item = &'t str> {
    let text = &*source.text;
    let is_comment = |line: &str| match source.language {
        Language::Sql => line.trim_start().starts_with("--"),
        _ => settings::is_comment(line),
    };
    let is_table =
        |path: &str| path.contains('.') && matches!(repository.spark.find(path, None), Named::Old(_) | Named::Moved(_));
    text.lines()
        .filter(move |line| !is_comment(line))
        .flat_map(|line| line.split(|c| !is_name_char(c)))
        .filter(move |path| !path.is_empty() && (!is_table(path) || is_expansion(&text[..range_in(text, path).start])))
        .flat_map(|path| path.split('.'))
        .flat_map(|word| word.split('-').chain(word.contains('-').then_some(word)))
}

/// Whether the word after `before` is read, even if it looks like a key, as in `${name:-default}`.
fn is_expansion(before: &str) -> bool {
    let before = before.trim_end_matches([' ', '"', '\'']);
    ["$", "${", "{{", "=="].iter().any(|sign| before.ends_with(sign))
}

/// One form for the spellings that frameworks bind to each other: `orders_table`, `ORDERS_TABLE`, `--orders-table`, `getOrdersTable`.
pub(super) fn spelling(name: &str) -> String {
    let name = name.trim_matches(['-', '_']);
    let is_camel = name.as_bytes().windows(2).any(|pair| pair[0].is_ascii_lowercase() && pair[1].is_ascii_uppercase());
    if !is_camel && !name.contains(['-', '_']) {
        return name.to_owned();
    }
    name.strip_prefix("get").unwrap_or(name).replace(['-', '_'], "").to_lowercase()
}
