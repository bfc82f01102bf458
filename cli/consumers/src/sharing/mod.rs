//! Finds code that may share a setting with the statements that Skein understands. Changing the setting would send that code to the
//! new table unedited, so every occurrence of the setting's name must be explained.

mod occurrences;

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use crate::Unread;
use crate::aside::AsideReason;
use crate::code::line_start;
use crate::names::{Named, base_name};
use crate::reader::{Reading, Repository};
use crate::repository::{Definition, Language, Source, is_name_char};
use crate::sql::{Binding, Use};
use occurrences::{Occurrence, Occurrences, Reach, Shared, spelling};

/// Most other files that are listed for a setting, whose name may be as common as `table`.
const MAX_LISTED: usize = 5;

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
        let (table, named) = match named {
            Named::Moved(table) | Named::PerhapsMoved(table) if is_whole => (table, named),
            // A part of a moved name is still the old table's name.
            Named::Old(table) | Named::Perhaps(table) | Named::Moved(table) | Named::PerhapsMoved(table) => {
                (table, Named::Old(table))
            }
            Named::Other => continue,
        };
        let chain: BTreeSet<_> = value.chain.iter().map(|(file, range)| (*file, range.start)).collect();
        let own = value.places().into_iter().filter(|place| chain.contains(place));
        for setting in own {
            chains.entry(setting).or_insert_with(|| (table, named, BTreeSet::new())).2.extend(chain.iter().copied());
        }
    }
    let definitions = chains.values().flat_map(|(.., chain)| chain).flat_map(|place| defined_at(*place));
    let names: HashSet<String> = definitions.map(|definition| spelling(&definition.name)).collect();
    let unexplained = Occurrences::of(repository, &names, readings);
    let scanned: HashSet<&str> = files.iter().map(|file| base_name(file.name)).collect();
    let blind_writers: Vec<usize> = (0..readings.len()).filter(|file| readings[*file].writes_any_table).collect();

    let mut held = HashMap::new();
    for (setting, (table, named, chain)) in chains {
        let mut hold = |why: String| {
            held.entry(setting).or_insert_with(|| format!("the setting that names its table must stay: {why}"));
        };
        for place in chain {
            for definition in defined_at(place) {
                let name = &definition.name;
                let squeezed = |name: &str| name.replace(['-', '_'], "").to_lowercase();
                let is_named_after_table =
                    name.len() > table.old.table.len() && squeezed(name).contains(&squeezed(&table.old.table));
                let shared = Shared { home: place.0, definition, is_named_after_table };
                let Reach { likely, unrelated } = unexplained.reach(shared);
                // An unrelated place is too weak a sign of a writer, but an edit needs certainty.
                if let Some(nearest) = likely.first().or(unrelated.first()) {
                    hold(format!("{} uses {name} in a way that no rule knows", files[nearest.file].name));
                }
                let (listed, left_out) = shortened(repository, shared, likely);
                let more = match left_out.len() {
                    0 => String::new(),
                    1 => format!("; 1 more place with {name} is left out"),
                    count => format!("; {count} more places with {name} are left out"),
                };
                let why =
                    format!("it uses {name} in a way that no rule knows, so it may read or write the table{more}");
                for one in listed {
                    readings[one.file].open.extend(Use::open(named, one.range.clone(), true, &why));
                }
                for (places, reason) in [(left_out, AsideReason::LeftOut), (unrelated, AsideReason::UnrelatedVariable)]
                {
                    for one in places {
                        readings[one.file].set_aside.insert((one.range.start, reason));
                    }
                }
                if let Some(script) = unscanned_script(&files[place.0], definition, &scanned) {
                    let why = format!("passes {name} to {script}, which is not scanned");
                    hold(format!("{} {why}", files[place.0].name));
                    let why = format!("it {why}, so it may read or write the table");
                    readings[place.0].open.extend(Use::open(named, definition.range.clone(), true, &why));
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

/// Divides the places that may use a setting, which come nearest first, into those to list and those to leave out.
fn shortened<'a>(
    repository: &Repository<'_, '_>,
    shared: Shared<'_>,
    mut places: Vec<&'a Occurrence>,
) -> (Vec<&'a Occurrence>, Vec<&'a Occurrence>) {
    places.dedup_by_key(|one| (one.file, line_start(&repository.files[one.file].text, one.range.start)));
    let namesakes = repository.variables.of_file(shared.home).filter(|one| one.name == shared.definition.name);
    let is_set_once = namesakes
        .filter(|one| one.is_argument == shared.definition.is_argument && one.scope == shared.definition.scope)
        .count()
        == 1;
    let mut own_lines = 0;
    let mut other_files = HashSet::new();
    places.into_iter().partition(|one| {
        if shared.is_named_after_table {
            true
        } else if one.file == shared.home {
            own_lines += 1;
            is_set_once || own_lines <= MAX_LISTED
        } else {
            other_files.len() < MAX_LISTED && other_files.insert(one.file)
        }
    })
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
