//! A job is a file with the scripts that it runs and the views that they read.
//! If it writes a table that gets a new name, its uses of that table move together, or it would read other rows than it wrote.

use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap};

use itertools::Itertools;
use skein_model::ids::TableName;

use crate::mentions::is_word_char;
use crate::names::base_name;
use crate::reader::{Reading, Repository};
use crate::repository::{Language, Nearby, Source, is_comment};
use crate::sql::Use;

pub(crate) struct Job {
    /// The file that starts it.
    root: usize,
    files: BTreeSet<usize>,
    units: BTreeSet<UnitPosition>,
}

/// The positions of a file, and of a unit in it.
type UnitPosition = (usize, usize);

/// For each file, the definitions of the views that its statements name, directly or through other views.
fn views_read(files: &[Source<'_>], readings: &[Reading<'_>]) -> Vec<BTreeSet<UnitPosition>> {
    let units = |file: usize| (0..readings[file].units.len()).map(move |unit| (file, unit));
    let view = |(file, unit): UnitPosition| Some((readings[file].units[unit].view.as_deref()?, (file, unit)));
    let views = (0..files.len()).flat_map(units).filter_map(view).into_group_map();
    if views.is_empty() {
        return vec![BTreeSet::new(); files.len()];
    }
    let of_file = |file: usize| {
        let mut found = BTreeSet::new();
        let mut next = Vec::from_iter(units(file));
        while let Some((file, unit)) = next.pop() {
            let unit = &readings[file].units[unit];
            let sql = files[file].text[unit.range.clone()].to_lowercase();
            let words = sql.split(|c| !is_word_char(c)).filter(|word| unit.view.as_deref() != Some(word));
            next.extend(words.filter_map(|word| views.get(word)).flatten().filter(|view| found.insert(**view)));
        }
        found
    };
    (0..files.len()).map(of_file).collect()
}

/// Whether a file that names another may run it. Lists of files and tests name scripts of many jobs.
fn may_run(caller: &Source<'_>, script: &Source<'_>) -> bool {
    let is_list = pattern!(r"(?:^|/)(?:\.\w+ignore|test_[^/]*\.py|README|MANIFEST\.in|pom\.xml|setup\.py)$|\.txt$");
    let is_script = matches!(script.language, Language::Sql | Language::Shell | Language::Python | Language::Notebook);
    (is_script || caller.is_xml() && script.is_xml()) && !is_list.is_match(caller.name)
}

/// The SQL files that a program names by a wildcard, and the modules that it imports in Python.
fn reached(files: &[Source<'_>], by_name: &Nearby, file: &Source<'_>) -> Vec<usize> {
    let mut found = Vec::new();
    if !matches!(file.language, Language::Shell | Language::Python | Language::Notebook) {
        return found;
    }
    for import in pattern!(r"(?m-u)^[ \t]*(?:from +([\w.]+) +)?import +([\w., ]+)").captures_iter(&file.text) {
        let package = import.get(1).map_or("", |package| package.as_str());
        let members = import[2].split(',').filter_map(|name| name.split_whitespace().next());
        for module in members.map(|member| format!("{package}.{member}")).chain([package.to_owned()]) {
            let path = format!("{}.py", module.trim_start_matches('.').replace('.', "/"));
            found.extend(
                by_name.nearest(files, base_name(&path), file.name, |other| files[other].name.ends_with(&path)),
            );
        }
    }
    for wildcard in pattern!(r"(?-u)([\w-]+)/\*(\.[sh]ql)\b").captures_iter(&file.text) {
        let (_, [folder, ending]) = wildcard.extract();
        found.extend(by_name.nearest(files, folder, file.name, |other| files[other].name.ends_with(ending)));
    }
    found
}

/// All jobs, the smallest first, so that a reason names the nearest cause.
pub(crate) fn of(Repository { files, variables, .. }: &Repository<'_, '_>, readings: &[Reading<'_>]) -> Vec<Job> {
    let views = views_read(files, readings);
    let mut by_name = Nearby::default();
    for (position, file) in files.iter().enumerate() {
        file.name.rsplit('/').take(2).for_each(|name| by_name.insert(name, file.name, position));
    }
    let reached: Vec<_> = files.iter().map(|file| reached(files, &by_name, file)).collect();
    // Sqoop stores a command under a name, so a job may run one that another file defines.
    let saves = |file: &Source<'_>| pattern!(r"sqoop\s+job\b(?:.|\\\r?\n)*-create\s").is_match(&file.text);
    let saved = files.iter().positions(saves).collect_vec();
    let job = |root: usize| {
        let mut job = Job { root, files: BTreeSet::new(), units: BTreeSet::new() };
        let mut next = vec![root];
        while let Some(file) = next.pop() {
            if job.files.insert(file) {
                job.units.extend((0..readings[file].units.len()).map(|unit| (file, unit)));
                job.units.extend(&views[file]);
                if !saved.is_empty() && pattern!(r"sqoop\s+job\b(?:.|\\\r?\n)*-exec\s").is_match(&files[file].text) {
                    next.extend(&saved);
                }
                let named =
                    variables.calls.named[file].iter().map(|(script, _)| *script).chain(reached[file].iter().copied());
                next.extend(named.filter(|script| may_run(&files[file], &files[*script])));
            }
        }
        job
    };
    let mut jobs: Vec<Job> = (0..files.len()).map(job).collect();
    jobs.sort_by_key(|job| job.units.len());
    jobs
}

/// For each file that another one runs, the outermost files that do.
///
/// If `night.sh` runs `load.sh`, which runs `a.sql` and `b.sql`, both SQL files get `night.sh` alone.
pub(crate) fn outermost(jobs: &[Job]) -> HashMap<usize, Vec<usize>> {
    let mut run_by: HashMap<usize, Vec<usize>> = HashMap::new();
    // A job has all files of the jobs that it runs, so it comes before them. Of files that run each other, the first counts.
    for job in jobs.iter().sorted_by_key(|job| (Reverse(job.files.len()), job.root)) {
        if !run_by.contains_key(&job.root) {
            for file in job.files.iter().filter(|file| **file != job.root) {
                run_by.entry(*file).or_default().push(job.root);
            }
        }
    }
    run_by
}

/// A DataFrame can pass to any program, and a column such as `shop.orders.id` binds there only under the table's old name.
pub(crate) fn hold_qualified_frames(repository: &Repository<'_, '_>, readings: &mut [Reading<'_>]) {
    let mut qualified = HashMap::new();
    for (file, reading) in repository.files.iter().zip(&*readings).filter(|(file, _)| file.language.is_program()) {
        for one in
            reading.units.iter().flat_map(|unit| &unit.rewrite.uses).filter(|one| one.is_open && !one.lacks_database)
        {
            if pattern!(r"^`?\.[`\w*]").is_match(&file.text[one.range.end..]) {
                qualified
                    .entry(&one.table.old)
                    .or_insert_with(|| format!("{}:{}", file.name, file.line(one.range.start)));
            }
        }
    }
    for (_, reading) in repository.files.iter().zip(readings).filter(|(file, _)| file.language.is_program()) {
        for unit in reading.spark_units() {
            let mut reads = unit.rewrite.uses.iter().filter(|one| !one.writes && !one.changes.is_empty());
            if let Some(place) = reads.find_map(|one| qualified.get(&one.table.old)) {
                unit.rewrite
                    .hold(&format!("{place} names a column by the old table's name, and may get this DataFrame"));
            }
        }
    }
}

/// Leaves Spark's writers to a person if their job sets the legacy policy of casts, which Spark forbids for Iceberg.
pub(crate) fn refuse_legacy_casts(repository: &Repository<'_, '_>, jobs: &[Job], readings: &mut [Reading<'_>]) {
    let files = repository.files;
    let sets_legacy = |line: &str| {
        let is_sql_comment = line.trim_start().starts_with("--") && !line.contains("--conf");
        !is_comment(line)
            && !is_sql_comment
            && pattern!(r"(?i-u)spark\.sql\.storeAssignmentPolicy[[:punct:]\s]+legacy").is_match(line)
    };
    let setters = files.iter().positions(|file| file.language != Language::Prose && file.text.lines().any(sets_legacy));
    for setter in setters {
        let name = files[setter].name;
        let reached: BTreeSet<usize> = match files[setter].language {
            _ if base_name(name) == "spark-defaults.conf" => (0..files.len()).collect(),
            // Another script of the job has its own session, unless this one includes it.
            Language::Sql => jobs.iter().filter(|job| job.root == setter).flat_map(|job| job.files.clone()).collect(),
            _ => jobs.iter().filter(|job| job.files.contains(&setter)).flat_map(|job| job.files.clone()).collect(),
        };
        let why = format!(
            "{name} sets spark.sql.storeAssignmentPolicy=LEGACY, which Spark forbids for Iceberg: remove that, and cast each value"
        );
        for file in reached {
            for unit in readings[file].spark_units() {
                for found in unit.rewrite.uses.iter_mut().filter(|one| one.gives_rows) {
                    found.object(&why);
                    unit.has_outer_cause = true;
                }
            }
        }
    }
}

/// For each table, a place in a job that stays on it.
type Staying<'m> = HashMap<&'m TableName, (usize, usize)>;

impl Job {
    /// Holds the readers of a table whose writer is held, and the writers of a table that any held unit uses.
    /// That can hold further tables, so the caller repeats it.
    pub(crate) fn hold(&self, repository: &Repository<'_, '_>, readings: &mut [Reading<'_>]) {
        // All code gets the new table at the cut-over, edited or not.
        if repository.spark.keeps_names() {
            return;
        }
        let mut writers = Staying::new();
        let mut users = Staying::new();
        let units = || self.units.iter().map(|(file, unit)| (*file, &readings[*file].units[*unit]));
        for (file, unit) in units().filter(|(_, unit)| unit.rewrite.is_held()) {
            for one in unit.rewrite.uses.iter().filter(|one| one.is_pending() && !one.is_bare_word) {
                for table in one.meant(&repository.spark) {
                    users.entry(&table.old).or_insert((file, one.range.start));
                    if one.writes {
                        writers.entry(&table.old).or_insert((file, one.range.start));
                    }
                }
            }
        }
        // A write to a table without a known name may be the other half of any write.
        if let Some((file, blind)) =
            units().find(|(_, unit)| unit.rewrite.writes_any_table && !unit.rewrite.open.is_empty())
        {
            for one in units().flat_map(|(_, unit)| &unit.rewrite.uses).filter(|one| one.writes) {
                users.entry(&one.table.old).or_insert((file, blind.range.start));
            }
        }
        let cause = |one: &Use<'_>| {
            let staying = if one.writes { &users } else { &writers };
            staying.get(&one.table.old).map(|place| (one.table.old.to_string(), *place))
        };
        // A read that works unchanged has nothing to move.
        let moves = |one: &&Use<'_>| !one.is_moved && (one.writes || !one.changes.is_empty());
        for (file, unit) in &self.units {
            let unit = &mut readings[*file].units[*unit];
            if unit.rewrite.is_held() {
                continue;
            }
            let Some((table, (other, at))) = unit.rewrite.uses.iter().filter(moves).find_map(cause) else { continue };
            let other = &repository.files[other];
            unit.rewrite.hold(&format!(
                "the job {} must move to the new {table} as a whole, and {}:{} needs a person",
                repository.files[self.root].name,
                other.name,
                other.line(at)
            ));
            // The cause has the comment. One here would outlive it.
            unit.anchor = None;
        }
    }
}
