//! Finds code that may share a setting with the statements that Skein understands. Changing the setting would send that code to the
//! new table unedited, so every occurrence of the setting's name must be explained.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::ops::Range;

use crate::Unread;
use crate::code::{line_start, range_in};
use crate::names::{Named, base_name};
use crate::reader::{Reading, Repository};
use crate::repository::files::Language;
use crate::repository::settings::{self, is_name_char};
use crate::repository::source::Source;
use crate::repository::variables::Definition;
use crate::sql::{Binding, Use};

/// Most files that are listed for one name. A setting may have a name as common as `table`.
const MAX_LISTED: usize = 5;

/// An unexplained occurrence of a setting's name.
struct Occurrence {
    file: usize,
    range: Range<usize>,
    /// Whether it is written as a variable or an attribute, and so is no mere word.
    is_reference: bool,
}

/// The settings that must stay, by file and position, each with the reason. Adds their unexplained uses to the readings.
pub(crate) fn held_settings<'m>(
    repository: &Repository<'_, 'm>,
    unread: &[Unread],
    readings: &mut [Reading<'m>],
) -> HashMap<(usize, usize), String> {
    let Repository { files, variables, .. } = repository;
    let defined_at =
        |(file, start): (usize, usize)| variables.of_file(file).filter(move |one| one.range.start == start);
    // For each setting, its table, its own definition and those that pass its value on.
    let mut chains = BTreeMap::new();
    let bound: Vec<Binding<'m>> = readings.iter_mut().flat_map(|reading| std::mem::take(&mut reading.bound)).collect();
    for Binding { value, named, is_whole, .. } in bound {
        for (file, range) in &value.chain {
            readings[*file].explained.push(range.clone());
            if !matches!(named, Named::Other) {
                readings[*file].mentions.explain(range.clone());
                defined_at((*file, range.start)).for_each(|one| readings[*file].mentions.explain(one.key.clone()));
            }
        }
        let table = match named {
            Named::Old(table) | Named::Perhaps(table) => table,
            // The setting still has the old table's name.
            Named::Moved(table) if !is_whole => table,
            _ => continue,
        };
        let chain: BTreeSet<_> = value.chain.iter().map(|(file, range)| (*file, range.start)).collect();
        let own = value.places().into_iter().filter(|place| chain.contains(place));
        for setting in own {
            chains.entry(setting).or_insert_with(|| (table, BTreeSet::new())).1.extend(chain.iter().copied());
        }
    }
    let definitions = chains.values().flat_map(|(_, chain)| chain).flat_map(|place| defined_at(*place));
    let names: HashSet<String> = definitions.map(|definition| spelling(&definition.name)).collect();
    let unexplained = occurrences(repository, &names, readings);
    let scanned: HashSet<&str> = files.iter().map(|file| base_name(file.name)).collect();
    let blind_writers: Vec<usize> = (0..readings.len()).filter(|file| readings[*file].writes_any_table).collect();

    let mut held = HashMap::new();
    for (setting, (table, chain)) in chains {
        let mut hold = |why: String| {
            held.entry(setting).or_insert_with(|| format!("the setting that names its table must stay: {why}"));
        };
        for place in chain {
            for definition in defined_at(place) {
                let name = &definition.name;
                let mut list = |file: usize, range: Range<usize>, why: String| {
                    hold(format!("{} {why}", files[file].name));
                    let why = format!("it {why}, so it may read or write the table");
                    readings[file].open.extend(Use::open(Named::Old(table), range, true, &why));
                };
                let all = unexplained.get(&spelling(name)).into_iter().flatten();
                for one in all.filter(|one| one.can_see(repository, place.0, name)).take(MAX_LISTED) {
                    list(one.file, one.range.clone(), format!("uses {name} in a way that no rule knows"));
                }
                if let Some(script) = unscanned_script(&files[place.0], definition, &scanned) {
                    list(place.0, definition.range.clone(), format!("passes {name} to {script}, which is not scanned"));
                }
            }
        }
        let is_configuration = matches!(files[setting.0].language, Language::Settings | Language::Shell);
        if let Some(writer) = blind_writers.iter().find(|writer| is_configuration || **writer == setting.0) {
            hold(format!("{} writes a table whose name it gets at run time", files[*writer].name));
        }
        if let Some(unread) = unread.first() {
            hold(format!("{} cannot be read, and may use it", unread.file));
        }
    }
    held
}

impl Occurrence {
    /// Whether it can mean the variable `name` that the file `home` sets. Configuration is seen by all.
    fn can_see(&self, Repository { files, variables, .. }: &Repository<'_, '_>, home: usize, name: &str) -> bool {
        let is_near = self.file == home || variables.calls.are_linked(home, self.file);
        let has_its_own = !is_near && variables.is_set_in(self.file, name);
        let is_attribute = files[self.file].text[..self.range.start].ends_with('.');
        match (files[home].language, files[self.file].language) {
            (Language::Settings, _) => true,
            (Language::Shell | Language::Sql, Language::Shell | Language::Sql) => self.is_reference && !has_its_own,
            (Language::Shell, _) => is_near || !name.contains(char::is_lowercase),
            (own, other) if own == other || other == Language::Notebook => is_attribute || !has_its_own,
            _ => is_near || self.is_reference && !has_its_own,
        }
    }
}

/// For each of the `names`, by its [`spelling`], the first unexplained word and reference of each file.
fn occurrences(
    repository: &Repository<'_, '_>,
    names: &HashSet<String>,
    readings: &[Reading<'_>],
) -> HashMap<String, Vec<Occurrence>> {
    let mut found: HashMap<String, Vec<Occurrence>> = HashMap::new();
    if names.is_empty() {
        return found;
    }
    for (file, source) in repository.files.iter().enumerate().filter(|(_, source)| source.language != Language::Data) {
        let mut seen = HashSet::new();
        for word in words(repository, source) {
            let name = spelling(word);
            if !names.contains(&name) {
                continue;
            }
            let range = range_in(&source.text, word);
            let before = &source.text[..range.start];
            let is_reference = is_expansion(before) || before.ends_with(['.', ':', '{']);
            let is_key = || {
                repository.variables.of_file(file).any(|one| one.key.contains(&range.start)) && !is_expansion(before)
            };
            let is_explained = || readings[file].explained.iter().any(|explained| explained.contains(&range.start));
            if !seen.contains(&(name.clone(), is_reference)) && !is_key() && !is_explained() {
                seen.insert((name.clone(), is_reference));
                found.entry(name).or_default().push(Occurrence { file, range, is_reference });
            }
        }
    }
    found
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
fn spelling(name: &str) -> String {
    let name = name.trim_matches(['-', '_']);
    let is_camel = name.as_bytes().windows(2).any(|pair| pair[0].is_ascii_lowercase() && pair[1].is_ascii_uppercase());
    if !is_camel && !name.contains(['-', '_']) {
        return name.to_owned();
    }
    name.strip_prefix("get").unwrap_or(name).replace(['-', '_'], "").to_lowercase()
}

/// A script in the same command as a definition, which is not among the scanned files.
fn unscanned_script(file: &Source<'_>, definition: &Definition, scanned: &HashSet<&str>) -> Option<String> {
    let text = file.text.replace("\\\n", "  ");
    let command = text[line_start(&text, definition.range.start)..].lines().next()?;
    let is_script = |word: &&str| [".sql", ".hql", ".jar", ".py", ".sh"].iter().any(|ending| word.ends_with(ending));
    // `spark.sql(` is a call.
    let mut scripts = command.split(|c| !is_name_char(c) && c != '(').filter(is_script);
    scripts.find(|script| !scanned.contains(script)).map(str::to_owned)
}
