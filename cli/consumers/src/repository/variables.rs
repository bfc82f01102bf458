//! Where variables are set, and which settings fill which file.
//!
//! A variable takes its value from the command line; else from its own file; else from the files that name the script; else from
//! the nearest settings that name no script at all.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use super::files::{File, Language};
use crate::code::{Code, Hole};
use crate::edit::Edit;

/// How many variables a value may pass through.
const MAX_DEPTH: usize = 8;

#[derive(Debug, Clone)]
pub(crate) struct Definition {
    pub(crate) name: String,
    /// Where the name is written.
    pub(crate) key: Range<usize>,
    /// It may hold `${other}`.
    pub(crate) value: String,
    /// Where the value is written.
    pub(crate) range: Range<usize>,
}

/// A place in one of the files.
pub(crate) type Place = (usize, Range<usize>);

/// One of the values that a variable can have.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Value {
    pub(crate) text: String,
    pub(crate) setting: Setting,
    /// The values of the variables that pass it on, such as `${other}`.
    pub(crate) aliases: Vec<Place>,
}

impl Value {
    pub(crate) fn new(text: String, setting: Setting) -> Self {
        Self { text, setting, aliases: Vec::new() }
    }

    /// The files and positions where it is written whole.
    pub(crate) fn places(&self) -> Vec<(usize, usize)> {
        match &self.setting {
            Setting::At(places) => places.iter().map(|(file, range)| (*file, range.start)).collect(),
            Setting::By(_) | Setting::Fixed(_) => Vec::new(),
        }
    }
}

/// How a value that is a table's name is changed.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Setting {
    /// It is written there, whole.
    At(Vec<Place>),
    /// By these edits of other files.
    By(Vec<(usize, Edit)>),
    /// It cannot be, and why.
    Fixed(String),
}

#[derive(Debug, Default)]
pub(crate) struct Variables {
    known: HashMap<String, Value>,
    definitions: Vec<Vec<Definition>>,
    /// For the name of a script, the files that have it.
    callers: HashMap<String, Vec<usize>>,
    /// For a variable, the files that set it for everybody.
    general: HashMap<String, Vec<usize>>,
    /// How many files have each name.
    namesakes: HashMap<String, usize>,
}

pub(crate) fn base_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

pub(crate) fn is_name_char(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '_' | '.' | '-')
}

impl Variables {
    /// `definitions` are those of each file.
    pub(crate) fn of(files: &[File], definitions: Vec<Vec<Definition>>, given: &BTreeMap<String, String>) -> Self {
        let mut variables = Self::default();
        for file in files.iter().filter(|file| file.language == Language::Sql) {
            *variables.namesakes.entry(base_name(&file.name).to_owned()).or_default() += 1;
        }
        for (position, file) in files.iter().enumerate().filter(|(_, file)| file.language != Language::Sql) {
            let text = file.text();
            let words = text.split(|c| !is_name_char(c)).filter(|word| word.contains('.'));
            let scripts: Vec<&str> = words.filter(|word| variables.namesakes.contains_key(*word)).collect();
            let is_general = |one: &&Definition| match file.language {
                Language::Settings => scripts.is_empty(),
                _ => !one.name.contains(char::is_lowercase),
            };
            let general = definitions[position].iter().filter(is_general).map(|one| one.name.as_str());
            for (index, names) in
                [(&mut variables.callers, scripts.clone()), (&mut variables.general, general.collect())]
            {
                for name in names {
                    let files = index.entry(name.to_owned()).or_default();
                    files.extend((files.last() != Some(&position)).then_some(position));
                }
            }
        }
        for (name, text) in given {
            let why = format!("{name} is set outside of the scanned files: scan the folder that sets it too");
            variables.known.insert(name.clone(), Value::new(text.clone(), Setting::Fixed(why)));
        }
        Self { definitions, ..variables }
    }

    /// Gives a variable its value in all files. One that is defined twice cannot be changed in one place.
    pub(crate) fn define(&mut self, name: String, value: Value) {
        let twice = Setting::Fixed(format!("{name} is defined more than once: scan one project at a time"));
        self.known.entry(name).and_modify(|known| known.setting = twice).or_insert(value);
    }

    pub(crate) fn of_file(&self, file: usize) -> &[Definition] {
        &self.definitions[file]
    }

    /// The definitions whose value begins at a position of a file.
    pub(crate) fn defined_at(&self, (file, start): (usize, usize)) -> impl Iterator<Item = &Definition> {
        self.definitions[file].iter().filter(move |one| one.range.start == start)
    }

    /// The values that can fill a hole of `file`; none if one of them is not known.
    pub(crate) fn values(&self, files: &[File], file: usize, hole: &Hole) -> Vec<Value> {
        self.resolved(files, (file, hole.range.start), &hole.name, 0).unwrap_or_default()
    }

    fn resolved(&self, files: &[File], at: (usize, usize), name: &str, depth: usize) -> Option<Vec<Value>> {
        if let Some(value) = self.known.get(name) {
            return Some(vec![value.clone()]);
        }
        let mut values: Vec<Value> = Vec::new();
        for (file, definition) in self.settings(files, at, name).filter(|_| depth < MAX_DEPTH)? {
            for value in self.expanded(files, file, definition, depth)? {
                match (values.iter_mut().find(|known| known.text == value.text), value) {
                    (
                        Some(Value { setting: Setting::At(known), aliases, .. }),
                        Value { setting: Setting::At(more), aliases: further, .. },
                    ) => {
                        known.extend(more);
                        aliases.extend(further);
                    }
                    (Some(known), value @ Value { setting: Setting::Fixed(_), .. }) => *known = value,
                    (Some(_), _) => {}
                    (None, value) => values.push(value),
                }
            }
        }
        Some(values)
    }

    fn expanded(&self, files: &[File], file: usize, definition: &Definition, depth: usize) -> Option<Vec<Value>> {
        let Definition { name, value, range, .. } = definition;
        let mut code = Code::new(value);
        code.mask_templates(0..value.len());
        let inner = |hole: &Hole| self.resolved(files, (file, range.start), &hole.name, depth + 1);
        match code.holes.as_slice() {
            [] => Some(vec![Value::new(value.clone(), Setting::At(vec![(file, range.clone())]))]),
            [hole] if hole.range.len() == value.len() => {
                let mut values = inner(hole)?;
                values.iter_mut().for_each(|value| value.aliases.push((file, range.clone())));
                Some(values)
            }
            _ => {
                let only = |hole: &Hole| <[Value; 1]>::try_from(inner(hole)?).ok().map(|[value]| value.text);
                let why = format!("{} puts {name} together from other variables", files[file].name);
                Some(vec![Value::new(code.expanded(0..value.len(), only).ok()?, Setting::Fixed(why))])
            }
        }
    }

    fn settings(&self, files: &[File], (file, at): (usize, usize), name: &str) -> Option<Vec<(usize, &Definition)>> {
        let of = |file: usize| self.definitions[file].iter().filter(|one| one.name == name).map(move |one| (file, one));
        let mut own: Vec<_> = of(file).filter(|(_, one)| one.range.start != at).collect();
        if files[file].language == Language::Sql {
            own = own.into_iter().rfind(|(_, one)| one.range.end <= at).into_iter().collect();
        }
        let among = |candidates: Option<&Vec<usize>>, only_nearest: bool| {
            let mut setting: Vec<usize> = candidates.into_iter().flatten().copied().collect();
            setting.retain(|other| *other != file && of(*other).next().is_some());
            let best = setting.iter().map(|other| nearness(&files[file].name, &files[*other].name)).max();
            setting.retain(|other| !only_nearest || Some(nearness(&files[file].name, &files[*other].name)) == best);
            Some(setting.into_iter().flat_map(of).collect::<Vec<_>>()).filter(|found| !found.is_empty())
        };
        let script = base_name(&files[file].name);
        let has_namesakes = self.namesakes.get(script).is_some_and(|count| *count > 1);
        let own = Some(own).filter(|own| !own.is_empty());
        own.or_else(|| among(self.callers.get(script), has_namesakes)).or_else(|| among(self.general.get(name), true))
    }
}

/// How many folders two paths share, and whether the second is stored in the last of them.
fn nearness(path: &str, other: &str) -> (usize, bool) {
    let shared = path.split('/').zip(other.split('/')).take_while(|(one, other)| one == other).count();
    (shared, other.split('/').count() == shared + 1)
}

/// The settings of properties, YAML, JSON, TOML, INI, Hadoop's XML, and of command lines: `name=value` and `name: value`.
pub(crate) fn in_settings(text: &str, range: Range<usize>) -> Vec<Definition> {
    let (mut found, mut start) = (Vec::new(), range.start);
    let mut property = None;
    for line in text[range].split_inclusive('\n') {
        let offset = start;
        start += line.len();
        if is_comment(line) {
            continue;
        }
        let mut add = |name: &str, from: usize, length: usize| {
            let key_start = name.as_ptr().addr() - text.as_ptr().addr();
            let key = key_start..key_start + name.len();
            let (name, value) = (name.rsplit('.').next().unwrap_or(name), &line[from..from + length]);
            let range = offset + from..offset + from + length;
            found.push(Definition {
                name: name.trim_start_matches("-D").to_owned(),
                key,
                value: value.to_owned(),
                range,
            });
        };
        let element =
            |open: &str| line.find(open).and_then(|at| Some((at + open.len(), line[at + open.len()..].find('<')?)));
        property = element("<name>").map(|(from, length)| &line[from..from + length]).or(property);
        if let Some(((from, length), name)) = element("<value>").zip(property) {
            add(name, from, length);
            continue;
        }
        for (at, _) in line.match_indices(['=', ':']) {
            let before = line[..at].trim_end_matches([' ', '"', '\'']);
            let name = &before[before.trim_end_matches(is_name_char).len()..];
            let rest = line[at + 1..].trim_start_matches([' ', '\t']);
            let quote = rest.chars().next().filter(|c| matches!(c, '"' | '\''));
            let rest = &rest[usize::from(quote.is_some())..];
            let length = quote.map_or_else(|| Some(unquoted_length(rest)), |quote| rest.find(quote));
            if let Some(length) = length.filter(|length| *length > 0 && !name.is_empty()) {
                add(name, line.len() - rest.len(), length);
            }
        }
    }
    found
}

pub(crate) fn is_comment(line: &str) -> bool {
    ["#", "//", "<!--"].iter().any(|mark| line.trim_start().starts_with(mark))
}

fn unquoted_length(text: &str) -> usize {
    let mut depth = 0_u32;
    let is_end = |c: char| match c {
        '{' => {
            depth += 1;
            false
        }
        '}' if depth > 0 => {
            depth -= 1;
            false
        }
        _ => c == '\n' || (depth == 0 && (c.is_whitespace() || "\"',;<]})\\".contains(c))),
    };
    text.find(is_end).unwrap_or(text.len())
}
