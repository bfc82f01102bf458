//! Where variables are set, and which settings fill which file.
//!
//! A variable takes its value from the command line; else from its own file; else from the commands that run the script; else from
//! the settings that it loads; else, as a guess, from the nearest settings that name no script at all.

use std::collections::{BTreeMap, HashMap};

use itertools::Itertools;

use super::calls::{Calls, Nearby, Place, command_around};
use super::files::Language;
use super::settings::{Definition, last_part};
use super::source::Source;
use crate::code::{Code, Hole};
use crate::edit::Edit;

/// How many variables a value may pass through.
const MAX_DEPTH: usize = 8;
/// A value that grows beyond this when its variables are filled in counts as unknown.
const MAX_EXPANDED_BYTES: usize = 1 << 20;
/// The same for the number of settings that a value is made of.
const MAX_PARTS: usize = 1_000;
/// A value that is known only at run time.
pub(crate) const UNKNOWN: &str = "${?}";

/// One of the values that a variable can have.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Value {
    pub(crate) text: String,
    pub(crate) setting: Setting,
    /// Where it is written, and the values of the variables that pass it on, such as `${other}`.
    pub(crate) chain: Vec<Place>,
    /// The settings that it is put together from. They must stay.
    pub(crate) parts: Vec<(usize, usize)>,
    /// Whether the variable may have other values. A guess never shows that a name is another table's.
    pub(crate) is_guess: bool,
}

impl Value {
    pub(crate) fn new(text: String, setting: Setting) -> Self {
        Self { text, setting, chain: Vec::new(), parts: Vec::new(), is_guess: false }
    }

    /// The files and positions whose edit would change it.
    pub(crate) fn places(&self) -> Vec<(usize, usize)> {
        let own = match &self.setting {
            Setting::At(places) => places.iter().map(|((file, range), _)| (*file, range.start)).collect(),
            Setting::By(edits) => edits.iter().map(|(file, edit)| (*file, edit.start)).collect(),
            Setting::Fixed(_) => Vec::new(),
        };
        [own, self.parts.clone()].concat()
    }

    fn fix(&mut self, why: String) {
        self.parts = self.places();
        self.setting = Setting::Fixed(why);
    }

    /// Adds another way to the same text.
    fn merge(&mut self, other: Self) {
        match (&mut self.setting, &other.setting) {
            (Setting::At(known), Setting::At(more)) => known.extend(more.clone()),
            (_, Setting::Fixed(why)) => self.fix(why.clone()),
            _ => self.parts.extend(other.places()),
        }
        self.chain.extend(other.chain);
        self.parts.extend(other.parts);
        self.is_guess |= other.is_guess;
    }
}

/// How a value that is a table's name is changed.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Setting {
    /// It is written there, in this spelling, which may have variables.
    At(Vec<(Place, String)>),
    /// By these edits of other files.
    By(Vec<(usize, Edit)>),
    /// It cannot be, and why.
    Fixed(String),
}

/// A variable at a position of a file.
#[derive(Clone, Copy)]
struct Reference<'a> {
    file: usize,
    at: usize,
    name: &'a str,
    /// Whether a definition of the same name passes it on.
    is_passed: bool,
    depth: usize,
}

#[derive(Debug, Default)]
pub(crate) struct Variables<'a> {
    files: &'a [Source<'a>],
    pub(crate) calls: Calls,
    known: HashMap<String, Value>,
    /// The relations of each dbt project, by its project file and the hole's name.
    relations: HashMap<(String, String), Value>,
    /// For each file, by name.
    definitions: Vec<BTreeMap<String, Vec<Definition>>>,
    /// For a variable, the files that may set it for all others.
    general: Nearby,
}

impl<'a> Variables<'a> {
    /// `definitions` are those of each file.
    pub(crate) fn of(
        files: &'a [Source<'a>],
        definitions: Vec<Vec<Definition>>,
        given: &BTreeMap<String, String>,
    ) -> Self {
        let mut variables = Self { files, calls: Calls::of(files), ..Self::default() };
        for (position, (file, definitions)) in files.iter().zip(definitions).enumerate() {
            let by_name = BTreeMap::from_iter(definitions.into_iter().into_group_map_by(|one| one.name.clone()));
            let is_general = |name: &&String| match file.language {
                Language::Settings | Language::Shell => true,
                Language::Sql => false,
                _ => !name.contains(char::is_lowercase),
            };
            by_name.keys().filter(is_general).for_each(|name| variables.general.insert(name, file.name, position));
            variables.definitions.push(by_name);
        }
        for (name, text) in given {
            let why = format!("{name} is set outside of the scanned files: scan the folder that sets it too");
            variables.known.insert(name.clone(), Value::new(text.clone(), Setting::Fixed(why)));
        }
        variables
    }

    /// Gives `ref` or `source` a value in the files of one dbt project.
    pub(crate) fn define_relation(&mut self, project: &str, name: String, value: Value) {
        self.relations.insert((project.to_owned(), name), value);
    }

    pub(crate) fn of_file(&self, file: usize) -> impl Iterator<Item = &Definition> {
        self.definitions[file].values().flatten()
    }

    pub(crate) fn is_set_in(&self, file: usize, name: &str) -> bool {
        self.definitions[file].get(name).is_some_and(|all| !all.iter().any(Definition::passes_on))
    }

    /// The values that can fill a hole of `file`; none if one of them is not known.
    pub(crate) fn values(&self, file: usize, hole: &Hole) -> Vec<Value> {
        let reference = Reference { file, at: hole.range.start, name: &hole.name, is_passed: false, depth: 0 };
        self.resolved(reference).unwrap_or_default()
    }

    /// The value of a hole that has exactly one.
    pub(crate) fn only_value(&self, file: usize, hole: &Hole) -> Option<Value> {
        self.values(file, hole).into_iter().exactly_one().ok()
    }

    fn resolved(&self, reference: Reference<'_>) -> Option<Vec<Value>> {
        if let Some(value) = self.known.get(reference.name) {
            return Some(vec![value.clone()]);
        }
        // Names with a colon are dbt's.
        if reference.name.contains(':') {
            let project = self.files[reference.file].file.dbt.as_ref()?.project.file.clone();
            return Some(vec![self.relations.get(&(project, reference.name.to_owned()))?.clone()]);
        }
        if reference.depth == MAX_DEPTH {
            return None;
        }
        let certain = self.settings(reference);
        let is_guess = certain.is_none();
        let mut values: Vec<Value> = Vec::new();
        for (file, definition) in certain.or_else(|| self.general_settings(reference))? {
            for mut value in self.expanded(file, definition, reference.depth)? {
                value.chain.push((file, definition.range.clone()));
                value.is_guess |= is_guess || definition.is_default;
                if definition.is_default {
                    value.fix(format!("other callers may give {} another table", definition.name));
                }
                match values.iter_mut().find(|known| known.text == value.text) {
                    Some(known) => known.merge(value),
                    None => values.push(value),
                }
            }
        }
        Some(values)
    }

    fn expanded(&self, file: usize, definition: &Definition, depth: usize) -> Option<Vec<Value>> {
        let Definition { value: template, range, .. } = definition;
        let mut code = Code::new(template);
        code.mask_templates(0..template.len());
        let inner = |hole: &Hole| {
            let is_passed = last_part(&hole.name) == definition.name;
            self.resolved(Reference { file, at: range.start, name: &hole.name, is_passed, depth: depth + 1 })
        };
        if let [hole] = code.holes.as_slice()
            && hole.range.len() == template.len()
        {
            return inner(hole);
        }
        let written = self.files[file].text[range.clone()].to_owned();
        let mut value = Value::new(template.clone(), Setting::At(vec![((file, range.clone()), written)]));
        for hole in code.holes.iter().rev() {
            let part = inner(hole)?.into_iter().exactly_one().ok()?;
            value.text.replace_range(hole.range.clone(), &part.text);
            value.parts.extend(part.places());
            if value.text.len() > MAX_EXPANDED_BYTES || value.parts.len() > MAX_PARTS {
                return None;
            }
            value.is_guess |= part.is_guess;
            // The last part of a name is the table's.
            if hole.range.end == template.len() {
                value.chain = part.chain;
            }
        }
        Some(vec![value])
    }

    /// The definitions in `file` that a reference can mean.
    fn candidates(&self, file: usize, reference: Reference<'_>) -> Vec<(usize, &Definition)> {
        let all = self.definitions[file].get(last_part(reference.name)).into_iter().flatten();
        // A function's own variable hides those of other functions.
        let is_in_scope = |one: &Definition| one.scope.as_ref().is_some_and(|scope| scope.contains(&reference.at));
        let is_local = file == reference.file && all.clone().any(is_in_scope);
        let all = all.filter(|one| !is_local || one.scope.is_none() || is_in_scope(one));
        let is_itself = |one: &Definition| file == reference.file && one.range.contains(&reference.at);
        let all = all.filter(|one| !(is_itself(one) || reference.is_passed && one.passes_on())).map(|one| (file, one));
        let (exact, others): (Vec<_>, Vec<_>) = all.partition(|(_, one)| {
            reference.name.contains('.') && self.files[file].text[one.key.clone()].ends_with(reference.name)
        });
        if exact.is_empty() { others } else { exact }
    }

    fn settings(&self, reference: Reference<'_>) -> Option<Vec<(usize, &Definition)>> {
        let Reference { file, at, .. } = reference;
        let (arguments, mut found): (Vec<_>, Vec<_>) =
            self.candidates(file, reference).into_iter().partition(|(_, one)| one.is_argument);
        if found.is_empty() && !arguments.is_empty() {
            let command = command_around(&self.files[file], at);
            found.extend(arguments.into_iter().filter(|(_, one)| command.contains(&one.range.start)));
        }
        if self.files[file].language == Language::Sql {
            found = found.into_iter().rfind(|(_, one)| one.range.end <= at).into_iter().collect();
        }
        if found.is_empty() {
            found.extend(self.calls.callers[file].iter().flat_map(|command| self.passed_by(command, reference)));
        }
        if found.is_empty() {
            let loaded =
                self.calls.named[file].iter().filter(|(other, _)| self.files[*other].language != Language::Sql);
            found.extend(
                loaded.flat_map(|(other, _)| self.candidates(*other, reference)).filter(|(_, one)| !one.is_argument),
            );
        }
        (!found.is_empty()).then_some(found)
    }

    /// The definitions within a command; else those of its file that belong to no other script's command.
    fn passed_by(&self, (caller, command): &Place, reference: Reference<'_>) -> Vec<(usize, &Definition)> {
        let (within, mut others): (Vec<_>, Vec<_>) =
            self.candidates(*caller, reference).into_iter().partition(|(_, one)| command.contains(&one.range.start));
        others.retain(|(_, one)| !self.calls.named[*caller].iter().any(|(_, other)| other.contains(&one.range.start)));
        if within.is_empty() { others } else { within }
    }

    fn general_settings(&self, reference: Reference<'_>) -> Option<Vec<(usize, &Definition)>> {
        let source = &self.files[reference.file];
        let arguments = self.candidates(reference.file, reference);
        if !arguments.is_empty()
            && !reference.is_passed
            && !matches!(source.language, Language::Settings | Language::Sql)
        {
            return Some(arguments);
        }
        let is_wanted = |other: usize| {
            let runs_scripts =
                self.calls.named[other].iter().any(|(file, _)| self.files[*file].language == Language::Sql);
            let is_for_all = match self.files[other].language {
                // Oozie's properties fill their workflow, whichever scripts they name.
                Language::Settings => !runs_scripts || (source.is_xml() && !self.files[other].is_xml()),
                Language::Shell => !runs_scripts,
                _ => true,
            };
            other != reference.file && is_for_all && !self.candidates(other, reference).is_empty()
        };
        let nearest = self.general.nearest(self.files, last_part(reference.name), source.name, is_wanted);
        (!nearest.is_empty()).then(|| nearest.into_iter().flat_map(|file| self.candidates(file, reference)).collect())
    }
}
