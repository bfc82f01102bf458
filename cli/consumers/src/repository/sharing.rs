//! Finds code that may share a setting with the statements that Skein understands. Changing the setting would send that code to the
//! new table unedited, so every occurrence of the setting's name must be explained.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::ops::Range;

use super::files::{File, Files, Language};
use super::reader::Reading;
use super::variables::{self, Definition, Place, Variables, base_name, is_name_char};
use crate::code::line_start;
use crate::names::{Named, Tables};
use crate::sql::Use;

/// Most files that are listed for one name. A setting may have a name as common as `table`.
const MAX_LISTED: usize = 5;

/// The settings that must stay, by file and position, each with the reason. Adds their unexplained uses to the mentions.
pub(crate) fn held_settings<'m>(
    files: &Files,
    tables: &Tables<'m>,
    variables: &Variables,
    readings: &mut [Reading<'m>],
) -> HashMap<(usize, usize), String> {
    // For each setting, its own definition and those that pass its value on.
    let mut chains: BTreeMap<(usize, usize), BTreeSet<(usize, usize)>> = BTreeMap::new();
    let mut named = HashMap::new();
    let mut explained: Vec<_> = readings.iter_mut().map(|reading| std::mem::take(&mut reading.explained)).collect();
    for (value, table) in readings.iter().flat_map(|reading| &reading.bound) {
        for (file, range) in &value.aliases {
            explained[*file].push(range.clone());
        }
        let Some(table) = table else { continue };
        for setting in value.places() {
            let aliases = value.aliases.iter().map(|(file, range)| (*file, range.start));
            chains.entry(setting).or_default().extend(aliases.chain([setting]));
            named.insert(setting, *table);
        }
    }
    let definitions = chains.values().flatten().flat_map(|place| variables.defined_at(*place));
    let names: HashSet<String> = definitions.map(|definition| spelling(&definition.name)).collect();
    let unexplained = Search { tables, variables, names }.in_files(&files.read, &explained);
    let scanned: HashSet<&str> = files.read.iter().map(|file| base_name(&file.name)).collect();
    let blind_writers: Vec<usize> = (0..readings.len()).filter(|file| readings[*file].writes_any_table).collect();

    let mut held = HashMap::new();
    for (setting, chain) in chains {
        let mut hold = |why: String| {
            held.entry(setting).or_insert_with(|| format!("the setting that names its table must stay: {why}"));
        };
        for place in chain {
            for definition in variables.defined_at(place) {
                let name = &definition.name;
                let mut list = |(file, range): Place, why: String| {
                    hold(format!("{} {why}", files.read[file].name));
                    if let Some(mut found) = Use::new(Named::Old(named[&setting]), range, true) {
                        found.refuse(format!("it {why}, so it may read or write the table"));
                        readings[file].mentions.push(found);
                    }
                };
                for occurrence in unexplained.get(&spelling(name)).into_iter().flatten() {
                    list(occurrence.clone(), format!("uses {name} in a way that no rule knows"));
                }
                if let Some(script) = unscanned_script(&files.read[place.0], definition, &scanned) {
                    let why = format!("passes {name} to {script}, which is not scanned");
                    list((place.0, definition.key.clone()), why);
                }
            }
        }
        let is_configuration = files.read[setting.0].language == Language::Settings;
        if let Some(writer) = blind_writers.iter().find(|writer| is_configuration || **writer == setting.0) {
            hold(format!("{} writes a table whose name it gets at run time", files.read[*writer].name));
        }
        if let Some(unread) = files.unread.first() {
            hold(format!("{} cannot be read, and may use it", unread.file));
        }
    }
    held
}

struct Search<'a> {
    tables: &'a Tables<'a>,
    variables: &'a Variables,
    /// By their [`spelling`].
    names: HashSet<String>,
}

impl Search<'_> {
    /// For each name, its first unexplained occurrence in each file.
    fn in_files(&self, files: &[File], explained: &[Vec<Range<usize>>]) -> HashMap<String, Vec<Place>> {
        let mut found: HashMap<String, Vec<Place>> = HashMap::new();
        if self.names.is_empty() {
            return found;
        }
        for (position, file) in files.iter().enumerate() {
            let text = file.text();
            for word in self.words(&text, file.language) {
                let name = spelling(word);
                if !self.names.contains(&name) {
                    continue;
                }
                let places = found.entry(name).or_default();
                if places.len() == MAX_LISTED || places.last().is_some_and(|(last, _)| *last == position) {
                    continue;
                }
                let start = word.as_ptr().addr() - text.as_ptr().addr();
                let is_key = self.variables.of_file(position).iter().any(|one| one.key.contains(&start))
                    && !is_expansion(&text[..start]);
                if !is_key && !explained[position].iter().any(|range| range.contains(&start)) {
                    places.push((position, start..start + word.len()));
                }
            }
        }
        found
    }

    /// The words outside of comment lines and of tables' qualified names. One with hyphens also counts in its parts.
    fn words<'t>(&self, text: &'t str, language: Language) -> impl Iterator<Item = &'t str> {
        let is_comment = move |line: &str| match language {
            // Exported notebooks keep their cells in such comments.
            _ if line.contains(" MAGIC ") => false,
            Language::Sql => line.trim_start().starts_with("--"),
            _ => variables::is_comment(line),
        };
        let is_table =
            |path: &str| path.contains('.') && matches!(self.tables.find(path, None), Named::Old(_) | Named::Moved(_));
        text.lines()
            .filter(move |line| !is_comment(line))
            .flat_map(|line| line.split(|c| !is_name_char(c)))
            .filter(move |path| {
                let start = path.as_ptr().addr() - text.as_ptr().addr();
                !path.is_empty() && (!is_table(path) || is_expansion(&text[..start]))
            })
            .flat_map(|path| path.split('.'))
            .flat_map(|word| word.split('-').chain(word.contains('-').then_some(word)))
    }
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
fn unscanned_script(file: &File, definition: &Definition, scanned: &HashSet<&str>) -> Option<String> {
    let text = file.text().replace("\\\n", "  ");
    let command = text[line_start(&text, definition.range.start)..].lines().next()?;
    let is_script = |word: &&str| [".sql", ".hql", ".jar", ".py", ".sh"].iter().any(|ending| word.ends_with(ending));
    // `spark.sql(` is a call.
    let mut scripts = command.split(|c| !is_name_char(c) && c != '(').filter(is_script);
    scripts.find(|script| !scanned.contains(script)).map(str::to_owned)
}
