//! Tells the files of several tables from those of one table whose columns have changed.

use std::collections::BTreeSet;
use std::io::Read;
use std::path::Path;

use skein_engine_formats::magic::{Magic, Packing, magic_of};
use skein_engine_formats::tails::tails;
use skein_engine_storage::places::Places;
use skein_engine_storage::progress::ReadProgress;
use skein_model::note::ListingNote;
use skein_model::problem::{Code, Problem};

use super::names;

const SAMPLED_FILES: usize = 32;
const SAMPLED_BYTES: u64 = 64 << 10;

struct SampledFile<'a> {
    name: &'a str,
    series: String,
    columns: BTreeSet<String>,
    /// The number of fields in the first row of CSV.
    width: Option<usize>,
}

impl SampledFile<'_> {
    fn is_unrelated_to(&self, other: &Self) -> bool {
        if self.series == other.series {
            // Rows of one width may be data without a header.
            let may_be_parts = self.width.is_some() && self.width == other.width;
            return !may_be_parts && self.columns.is_disjoint(&other.columns);
        }
        !self.columns.is_subset(&other.columns) && !other.columns.is_subset(&self.columns)
    }
}

/// The names of two files that belong to different tables. The output of a job is one table, and is not opened.
pub(super) fn pair<'a>(places: &Places, files: &[&'a Path]) -> Option<[&'a str; 2]> {
    if files.len() < 2 {
        return None;
    }
    let mut named = Vec::new();
    for path in files {
        let name = path.file_name()?.to_str()?;
        named.push((names::series(names::data_stem(name)?)?, name, path));
    }
    if named.len() > SAMPLED_FILES {
        named.dedup_by(|one, other| one.0 == other.0);
        named.truncate(SAMPLED_FILES);
    }
    let mut sampled: Vec<SampledFile<'_>> = Vec::new();
    for (series, name, path) in named {
        // The inspection reports a file that cannot be read.
        let Some(columns) = columns(places, path).filter(|columns| !columns.is_empty()) else { continue };
        let is_csv = [".csv", ".tsv"].iter().any(|ending| name.to_lowercase().contains(ending));
        let width = is_csv.then_some(columns.len());
        let file = SampledFile { name, series, columns: columns.into_iter().collect(), width };
        if let Some(other) = sampled.iter().find(|other| other.is_unrelated_to(&file)) {
            return Some([other.name, name]);
        }
        sampled.push(file);
    }
    None
}

/// The refusal of a table whose `files` belong to different tables.
pub(crate) fn refusal(places: &Places, folder: &Path, files: &[&Path]) -> Option<Problem> {
    let [one, other] = pair(places, files)?;
    Some(Problem::new(
        Code::LayoutUnsupported,
        format!("{} seems to hold several tables", folder.display()),
        format!("{one:?} and {other:?} each have columns that the other lacks"),
        "Name that folder as the source, which makes a table of each file; with --layout table (a connection's `layout`) they are one table",
    ))
}

/// The note on files whose columns fit one table, and whose names do not suggest one.
pub(crate) fn doubt(files: &[&Path]) -> Option<ListingNote> {
    let file_names = files.iter().filter_map(|path| path.file_name()?.to_str());
    let mut named = file_names.filter_map(|name| Some((names::series(names::data_stem(name)?)?, name)));
    let (first_series, one) = named.next()?;
    let (_, other) = named.find(|(series, _)| *series != first_series)?;
    Some(ListingNote::UnlikeFileNames { one: one.to_owned(), other: other.to_owned() })
}

/// Two files of one folder whose names have different dates. The `paths` are sorted.
pub(crate) fn with_other_dates(paths: impl Iterator<Item = String>) -> Option<[String; 2]> {
    let mut found = None;
    let mut earlier: Option<(String, String)> = None;
    for path in paths {
        let (folder, name) = path.rsplit_once('/').unwrap_or(("", &path));
        // Parts that are counted from 1 reach 2024 too, so each name must have a date.
        let date = names::date(name)?;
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

fn columns(places: &Places, path: &Path) -> Option<Vec<String>> {
    let magic = magic_of(places, path).ok()?;
    if let Magic::SelfDescribing(format) = magic {
        let tail = tails(places, format, &[path], &[], &ReadProgress::default()).pop()?.ok()?;
        return Some(tail.schema.fields.iter().map(|field| field.name().to_lowercase()).collect());
    }
    let file = places.open(path).ok()?;
    let reader: Box<dyn Read> = match magic {
        Magic::Unknown => Box::new(file.from(0)),
        Magic::Packed(Packing::Gzip) => Box::new(flate2::read::MultiGzDecoder::new(file.from(0))),
        _ => return None,
    };
    let mut first = Vec::new();
    reader.take(SAMPLED_BYTES).read_to_end(&mut first).ok()?;
    Some(text_columns(&String::from_utf8_lossy(&first).to_lowercase()))
}

/// The keys of JSON lines, or the names in a header. It is exact enough to compare files, whatever their encodings.
fn text_columns(text: &str) -> Vec<String> {
    let text = text.trim_start_matches('\u{feff}').trim_start();
    if text.starts_with(['{', '[']) {
        let objects = text.lines().flat_map(|line| {
            let parser = serde_json::Deserializer::from_str(line);
            parser.into_iter::<serde_json::Map<String, serde_json::Value>>().map_while(Result::ok)
        });
        return objects.flatten().map(|(key, _)| key).collect();
    }
    let header = text.split(['\r', '\n']).find(|line| !line.is_empty() && !line.starts_with("sep="));
    let names = header.into_iter().flat_map(|header| header.split([',', ';', '\t', '|']));
    names.map(|name| name.replace(|c: char| !c.is_ascii_alphanumeric(), "")).collect()
}
