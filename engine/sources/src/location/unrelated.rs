//! Tells the files of several tables from those of one table whose columns have changed.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use skein_engine_formats::magic::{Magic, magic_of};
use skein_engine_formats::tails::tails;
use skein_engine_formats::text::plain::{PlainSettings, TextFile};
use skein_engine_storage::places::Places;
use skein_engine_storage::progress::ReadProgress;
use skein_model::note::ListingNote;
use skein_model::problem::{Code, Problem};
use skein_model::source::SourceFiles;

use super::names;

const SAMPLED_FILES: usize = 32;
const SAMPLED_ROWS: u64 = 500;
/// More kinds of names than this are not side files.
const MAX_PATTERNS: usize = 5;

struct NamedFile<'a> {
    path: &'a Path,
    name: &'a str,
    series: String,
}

struct SampledColumns {
    names: BTreeSet<String>,
    /// The number of fields in the first row of CSV.
    width: Option<usize>,
}

impl SampledColumns {
    /// `None` for a file that says nothing about the layout: it is blank, is only lines of text, or cannot be read. The inspection
    /// reports the last two.
    fn of(places: &Places, file: &NamedFile<'_>, csv: &PlainSettings) -> Option<Self> {
        if let Magic::SelfDescribing(format) = magic_of(places, file.path).ok()? {
            let tail = tails(places, format, &[file.path], &[], &ReadProgress::default()).pop()?.ok()?;
            let names = tail.schema.fields.iter().map(|field| comparable(field.name())).collect();
            return Some(Self { names, width: None });
        }
        // The layout must not change when a person answers a question about the header, the encoding or bad lines. So the first
        // row counts as names, in an encoding that takes any bytes.
        let mut settings =
            PlainSettings { header: Some(true), encoding: Some("windows-1252".to_owned()), ..csv.clone() };
        settings.rules.rejects_lines = true;
        let opened = places.open(file.path).ok()?;
        let text = TextFile { file: &opened, name: file.name, settings: &settings, piece_bytes: u64::MAX, threads: 1 };
        let survey = text.survey_unsplit(SAMPLED_ROWS).ok()?;
        let names = survey.fields.names();
        let width = survey.format.csv.as_ref().map(|_| names.len());
        if names.is_empty() || width == Some(1) && !survey.shows_header(file.name) {
            return None;
        }
        Some(Self { names: names.iter().map(|name| comparable(name)).collect(), width })
    }

    fn is_unrelated_to(&self, other: &Self, is_same_series: bool, csv: &PlainSettings) -> bool {
        if !is_same_series {
            return !self.names.is_subset(&other.names) && !other.names.is_subset(&self.names);
        }
        // The first rows of a series may be data.
        let may_be_parts =
            self.width.zip(other.width).is_some_and(|(one, other)| one == other || csv.header == Some(false));
        !may_be_parts && self.names.is_disjoint(&other.names)
    }
}

/// A column's name without the characters that depend on a file's encoding.
fn comparable(name: &str) -> String {
    name.replace(|c: char| !c.is_ascii_alphanumeric(), "").to_lowercase()
}

/// The files whose names a person may have chosen. `split` names its parts `xaa`, `xab` and so on.
fn named<'a>(files: &[&'a Path]) -> Vec<NamedFile<'a>> {
    let mut named = Vec::new();
    for &path in files {
        let Some(name) = path.file_name().and_then(|name| name.to_str()) else { continue };
        named.extend(names::series(name).map(|series| NamedFile { path, name, series }));
    }
    let prefix = named.first().and_then(|first| first.series.strip_suffix("aa"));
    let is_part =
        |file: &NamedFile<'_>| prefix.and_then(|prefix| file.series.strip_prefix(prefix)).map(str::len) == Some(2);
    if named.iter().all(is_part) { Vec::new() } else { named }
}

/// The names of two files that belong to different tables. The output of a job is one table, and is not opened.
pub(super) fn pair<'a>(places: &Places, files: &[&'a Path], csv: &PlainSettings) -> Option<[&'a str; 2]> {
    let mut named = named(files);
    if named.len() < files.len().max(2) {
        return None;
    }
    if named.len() > SAMPLED_FILES {
        named.dedup_by(|one, other| one.series == other.series);
        named.truncate(SAMPLED_FILES);
    }
    let mut sampled: Vec<(&NamedFile<'a>, SampledColumns)> = Vec::new();
    for file in &named {
        let Some(columns) = SampledColumns::of(places, file, csv) else { continue };
        for (earlier, its_columns) in &sampled {
            if its_columns.is_unrelated_to(&columns, earlier.series == file.series, csv) {
                return Some([earlier.name, file.name]);
            }
        }
        sampled.push((file, columns));
    }
    None
}

/// The refusal of a table whose `files` belong to different tables.
pub(crate) fn refusal(places: &Places, folder: &Path, files: &[&Path], csv: &PlainSettings) -> Option<Problem> {
    let [one, other] = pair(places, files, csv)?;
    Some(Problem::new(
        Code::LayoutUnsupported,
        format!("{} seems to hold several tables", folder.display()),
        format!("{one:?} and {other:?} each have columns that the other lacks"),
        "Name that folder as the source, which makes a table of each file; with --layout table (a connection's `layout`) they are one table",
    ))
}

/// The note on files whose columns fit one table, and whose names do not suggest one.
pub(crate) fn doubt(files: &[&Path]) -> Option<ListingNote> {
    let named = named(files);
    let first = named.first()?;
    let other = named.iter().find(|file| file.series != first.series)?;
    Some(ListingNote::UnlikeFileNames { one: first.name.to_owned(), other: other.name.to_owned() })
}

/// Two files of one folder whose names have different dates. The `paths` are sorted.
pub(crate) fn with_other_dates(paths: impl Iterator<Item = String>) -> Option<[String; 2]> {
    let mut found = None;
    let mut earlier: Option<(String, String)> = None;
    for path in paths {
        let (folder, name) = path.rsplit_once('/').unwrap_or(("", &path));
        let date = match names::date(name) {
            Some(date) => date,
            // Parts that are counted from 1 reach 2024 too, so each name with a number must have a date.
            None if names::stem_and_ending(name).0.contains(|c: char| c.is_ascii_digit()) => return None,
            None => continue,
        };
        if let Some((other, other_date)) = earlier.take().filter(|_| found.is_none())
            && other_date != date
            && other.rsplit_once('/').map_or("", |(folder, _)| folder) == folder
        {
            found = Some([other, path.clone()]);
        }
        earlier = Some((path, date));
    }
    found
}

/// The files of a table whose names have one ending and one series.
#[derive(Default)]
struct NameGroup {
    files: usize,
    bytes: u64,
    first_name: String,
}

/// Patterns that match the files whose names stand out from those of a table's data files, and no data file.
///
/// Beside `part-0.csv` to `part-9.csv`, the file `summary.csv` gives that name. Files such as `run_1.log` and `run_2.log` give
/// `run_*.log`.
pub(crate) fn side_file_patterns(files: &SourceFiles) -> Vec<String> {
    let name_of = |path: &str| path.rsplit('/').next().unwrap_or(path).to_owned();
    let key_of = |name: &str| (names::stem_and_ending(name).1.to_lowercase(), names::series(name));
    let mut groups: BTreeMap<_, NameGroup> = BTreeMap::new();
    for file in files {
        let name = name_of(&file.path);
        let group = groups.entry(key_of(&name)).or_insert_with(|| NameGroup { first_name: name, ..Default::default() });
        group.files += 1;
        group.bytes += file.bytes;
    }
    let largest = groups.iter().max_by_key(|((_, series), group)| (group.files, series.is_none(), group.bytes));
    let Some(((data_ending, data_series), data)) = largest else { return Vec::new() };
    let is_series = data.files > 1 || data_series.is_none();
    let mut patterns = Vec::new();
    for ((ending, series), group) in &groups {
        if ending != data_ending || is_series && series != data_series {
            let mut pattern: Vec<char> = group.first_name.replace(|c: char| c.is_ascii_digit(), "*").chars().collect();
            pattern.dedup_by(|one, other| *one == '*' && *other == '*');
            let pattern: String = pattern.into_iter().collect();
            let is_too_wide = names::is_excluded(std::slice::from_ref(&pattern), &data.first_name);
            patterns.push(if group.files == 1 || is_too_wide { group.first_name.clone() } else { pattern });
        }
    }
    if patterns.len() > MAX_PATTERNS { Vec::new() } else { patterns }
}
