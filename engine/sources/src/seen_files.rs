//! What the listed files of a table tell, and how they come into the plan.
//!
//! In: listed files, their format. Out: [`Tails`], files in the form of the plan; files that cannot be read as problems.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use skein_engine_formats::kind::SelfDescribing;
use skein_engine_formats::magic::{self, Magic};
use skein_engine_formats::repeated_names::TableNames;
use skein_engine_formats::schema::decoding::DecodeFailure;
use skein_engine_formats::schema::reading::Reading;
use skein_engine_formats::tail::Tail;
use skein_engine_formats::tails::{IcebergTails, read_each, tails};
use skein_engine_storage::files::Archived;
use skein_engine_storage::places::Places;
use skein_model::note::{NameList, TextNote};
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::source::FilePositions;
use skein_model::source::{RecordedReading, SourceColumn, SourceFile, SourceFiles};
use skein_model::types::NameIndex;

use crate::columns::parquet_types::MAX_NOTED;
use crate::findings::Findings;
use crate::listing::{Found, Listing};
use crate::location::{names, unreadable, unrelated};

/// Files whose footers are held at once.
pub(crate) const FILES_AT_ONCE: usize = 4_096;
/// A tail is compared with so many earlier kinds. If it is like an older one, that only costs memory.
const COMPARED_KINDS: usize = 256;
/// The first files, whose names show which of them are stray.
const COMPARED_NAMES: usize = 100;
/// The kind of a file whose tail cannot be read.
const UNREAD: u32 = u32::MAX;

/// The meaning of the first file's first bytes. A stray file does not count, or the table's own files would seem damaged.
pub(crate) fn first_magic(places: &Places, listing: &Listing, findings: &mut Findings) -> Option<Magic> {
    let sample: SourceFiles = listing.files.list.iter().take(COMPARED_NAMES).collect();
    let strays = unrelated::side_file_patterns(&sample);
    let first = listing.files.iter().find(|found| !names::is_excluded(&strays, &found.relative));
    let first = first.or_else(|| listing.files.iter().next())?;
    match magic::magic_of(places, &first.path) {
        Ok(magic) => Some(magic),
        Err(error) => {
            findings.add(unreadable(&first.path, &error));
            if Archived::caused(&error) {
                for mut files in listing.files.chunks(FILES_AT_ONCE) {
                    files.retain(|found| found.path != first.path);
                    count_archived(places, &files, findings);
                }
            }
            None
        }
    }
}

/// Reads the end of each file, whatever its format, so that people learn how many to restore.
fn count_archived(places: &Places, files: &[Found], findings: &mut Findings) {
    let paths: Vec<&Path> = files.iter().map(|found| found.path.as_path()).collect();
    for (path, tail) in paths.iter().zip(tails(places, SelfDescribing::Parquet, &paths, &[], findings.progress())) {
        if let Err(DecodeFailure::Io(error)) = tail {
            findings.add(unreadable(path, &error));
        }
    }
}

/// Tails of a table's files; those that could not be read are problems.
#[derive(Default)]
pub(crate) struct Tails {
    /// One tail for each kind of file, in the order of their first files. Most tables have a few kinds.
    pub(crate) known: Vec<Tail>,
    /// The path of the first file of each kind.
    first_paths: Vec<String>,
    /// For each listed file, the position of its kind.
    kinds: Vec<u32>,
}

impl Tails {
    /// Gives columns other names, by their exact spelling. They must then be read by position, so this is false, and does
    /// nothing, unless all files have the same columns and none of these is a partition key.
    pub(crate) fn rename(&mut self, names: &BTreeMap<String, String>, keys: &[String]) -> bool {
        let Some(schema) = self.known.first().map(|tail| tail.schema.clone()).filter(|_| !names.is_empty()) else {
            return false;
        };
        let own: Vec<&String> = schema.fields.iter().map(|field| field.name()).collect();
        let fits =
            self.known.iter().all(|tail| tail.schema.fields.iter().map(|field| field.name()).eq(own.iter().copied()))
                && names.keys().all(|name| own.contains(&name))
                && keys.iter().all(|key| schema.positions(key).is_empty());
        if fits {
            let renamed: Vec<&str> = own.into_iter().map(|name| names.get(name).unwrap_or(name).as_str()).collect();
            self.find(&renamed, |_| Reading { positional_levels: 1, ..Reading::default() });
        }
        fits
    }

    /// Gives a suffix to each name that a file repeats. The `known` columns keep the names that they have.
    pub(crate) fn add_suffixes(&mut self, known: &[SourceColumn], findings: &mut Findings) {
        let mut names = TableNames::of_columns(known.iter().map(|column| (column.name.as_str(), &column.data_type)));
        for (tail, file) in self.known.iter().zip(&self.first_paths) {
            let added = names.add(&tail.schema.fields);
            if !added.is_empty() {
                findings
                    .note(TextNote::RepeatedNames { file: file.clone(), columns: NameList::first(MAX_NOTED, &added) });
            }
        }
        let stored =
            NameIndex::of(self.known.iter().flat_map(|tail| tail.schema.fields.iter().map(|field| field.name())));
        for tail in &self.known {
            for (field, column) in tail.schema.fields.iter().zip(&names.with_suffixes(&tail.schema.fields)) {
                if field.name() == column.name() {
                    continue;
                }
                findings.notation(column.name(), RecordedReading::SUFFIXED);
                if stored.contains(column.name()) {
                    findings.add(ambiguous_suffix(field.name(), column.name()));
                }
            }
        }
        self.use_suffixes(&names);
    }

    /// Gives repeated names the suffixes that a table has for them.
    pub(crate) fn use_suffixes(&mut self, names: &TableNames) {
        for tail in &mut self.known {
            let fields = names.with_suffixes(&tail.schema.fields);
            if fields != tail.schema.fields {
                tail.schema = Arc::new(tail.schema.with_fields(fields));
                tail.unadoptable = Some("a file has names that differ only in case");
            }
        }
    }

    /// For each of these columns that some files lack, their positions.
    pub(crate) fn absent<'a>(&self, names: impl Iterator<Item = &'a str>) -> BTreeMap<String, FilePositions> {
        let lacking = |name: &str| {
            let lacks = |tail: &Tail| !tail.schema.is_nameless() && tail.schema.positions(name).is_empty();
            let kinds: Vec<usize> = (0..self.known.len()).filter(|kind| lacks(&self.known[*kind])).collect();
            (!kinds.is_empty()).then(|| self.files_of(&kinds).into_iter().collect())
        };
        names.filter_map(|name| Some((name.to_owned(), lacking(name)?))).collect()
    }

    /// The positions of the files of these kinds, which are sorted.
    pub(crate) fn files_of(&self, kinds: &[usize]) -> Vec<u32> {
        let files = (0..).zip(&self.kinds).filter(|(_, kind)| kinds.binary_search(&(**kind as usize)).is_ok());
        files.map(|(position, _)| position).collect()
    }

    /// Reads the tails of all listed files, and gives the files their rows.
    pub(crate) fn read(
        places: &Places,
        format: SelfDescribing,
        listing: &mut Listing,
        findings: &mut Findings,
    ) -> Self {
        let progress = findings.progress().clone();
        let read = |_, paths: &[&Path], lengths: &[u64]| tails(places, format, paths, lengths, &progress);
        Self::read_with(places, listing, findings, |_| format, read)
    }

    /// The same for an Iceberg table, where each file has a format of its own.
    pub(crate) fn read_iceberg(
        places: &Places,
        formats: &[SelfDescribing],
        listing: &mut Listing,
        findings: &mut Findings,
    ) -> Self {
        let progress = findings.progress().clone();
        let read = |first: usize, paths: &[&Path], lengths: &[u64]| {
            let whole = |index: usize| (formats[first + index] == SelfDescribing::Avro).then(|| lengths[index]);
            read_each(places, paths, whole, &progress, |index, file, known: &mut IcebergTails| {
                known.read(file, formats[first + index])
            })
        };
        Self::read_with(places, listing, findings, |position| formats[position], read)
    }

    /// `read_from` gets some of the files, with the position of the first of them, and their lengths.
    fn read_with(
        places: &Places,
        listing: &mut Listing,
        findings: &mut Findings,
        format_of: impl Fn(usize) -> SelfDescribing,
        read_from: impl Fn(usize, &[&Path], &[u64]) -> Vec<Result<Tail, DecodeFailure>>,
    ) -> Self {
        let mut all = Self { kinds: Vec::with_capacity(listing.files.len()), ..Self::default() };
        // The old list is freed as the new one grows.
        let mut unread = std::mem::take(&mut listing.files.list).into_iter().peekable();
        while unread.peek().is_some() {
            let files: Vec<SourceFile> = unread.by_ref().take(FILES_AT_ONCE).collect();
            let paths: Vec<PathBuf> = files.iter().map(|file| listing.files.place(file)).collect();
            let paths: Vec<&Path> = paths.iter().map(PathBuf::as_path).collect();
            let lengths: Vec<u64> = files.iter().map(|file| file.bytes).collect();
            let read = read_from(all.kinds.len(), &paths, &lengths);
            for ((mut file, path), tail) in files.into_iter().zip(paths).zip(read) {
                let has_events = listing.acid.roles.get(&file.path).is_some_and(|role| role.file.events);
                let mut kind = UNREAD;
                match tail.and_then(|tail| tail.expecting(has_events)) {
                    Ok(mut tail) => {
                        file.rows = Some(tail.rows);
                        file.row_groups = std::mem::take(&mut tail.row_groups);
                        if tail.chunks.stored.is_none() {
                            // An Iceberg table can have ORC or Avro beside Parquet, and none of that is carried.
                            tail.chunks.all = file.bytes;
                        }
                        kind = all.add(tail, &file.path);
                    }
                    Err(DecodeFailure::Io(error)) => findings.add(unreadable(path, &error)),
                    Err(failure) => refused(places, format_of(all.kinds.len()), path, &file.path, failure, findings),
                }
                all.kinds.push(kind);
                listing.files.list.push(file);
            }
        }
        all
    }

    /// Returns the position of the tail's kind.
    fn add(&mut self, tail: Tail, path: &str) -> u32 {
        let mut recent = (0..self.known.len()).rev().take(COMPARED_KINDS);
        let kind = recent.find(|kind| self.known[*kind].is_like(&tail)).unwrap_or(self.known.len());
        match self.known.get_mut(kind) {
            Some(known) => {
                known.files += 1;
                known.chunks.merge(tail.chunks);
            }
            None => {
                self.known.push(tail);
                self.first_paths.push(path.to_owned());
            }
        }
        u32::try_from(kind).expect("a listing has fewer files")
    }

    /// Whether each file's tail could be read.
    pub(crate) fn is_complete(&self) -> bool {
        !self.kinds.contains(&UNREAD)
    }

    /// The first file of each known tail.
    pub(crate) fn paths(&self) -> Vec<&str> {
        self.first_paths.iter().map(String::as_str).collect()
    }

    /// The known tails with their first files.
    pub(crate) fn with_paths_mut(&mut self) -> impl Iterator<Item = (&mut Tail, &String)> {
        self.known.iter_mut().zip(&self.first_paths)
    }

    /// All columns get the names under which a table finds them, for each file as `reading` says.
    pub(crate) fn find<'a>(&mut self, names: &[&str], reading: impl Fn(&Tail) -> Reading<'a>) {
        for tail in &mut self.known {
            let found = tail.schema.as_found(names, reading(tail));
            if found != *tail.schema {
                tail.schema = Arc::new(found);
            }
        }
    }

    /// The tail that stands for the file at a position. Its rows may be those of another file.
    pub(crate) fn of_file(&self, position: usize) -> Option<&Tail> {
        self.known.get(self.kinds[position] as usize)
    }

    /// [`Self::of_file`] for each listed file.
    pub(crate) fn by_file(&self) -> impl Iterator<Item = Option<&Tail>> {
        (0..self.kinds.len()).map(|position| self.of_file(position))
    }
}

fn refused(
    places: &Places,
    format: SelfDescribing,
    path: &Path,
    relative: &str,
    failure: DecodeFailure,
    findings: &mut Findings,
) {
    let name = format.name();
    let other = match magic::magic_of(places, path) {
        Ok(Magic::Other(name)) => Some(name),
        Ok(Magic::SelfDescribing(other)) if other != format => Some(other.name()),
        _ => None,
    };
    match (other, failure) {
        (Some(other), _) => findings.add(
            Problem::new(
                Code::FormatUnsupported,
                format!("{relative:?} holds {other}"),
                format!("the table's files are {name}"),
                "Rewrite the file in Hive, or move it out of the table's folder",
            )
            .with_kind(ProblemKind::UnreadableForSpark),
        ),
        (None, DecodeFailure::Unsupported(why)) => findings.problem(
            Code::FormatUnsupported,
            format!("{relative:?} cannot be read"),
            why,
            "Rewrite the file with a current writer, such as Spark or DuckDB, or leave the table out",
        ),
        (None, DecodeFailure::Conflict(why)) => findings.problem(
            Code::TypeUnsupported,
            format!("The columns of {relative:?} cannot be read"),
            why,
            "Rewrite the file with a current writer",
        ),
        (None, damaged) => findings.problem(
            Code::FileDamaged,
            format!("{relative:?} is not a whole {name} file"),
            damaged.to_string(),
            "Restore it from its origin, or move it out of the table's folder",
        ),
    }
}

/// A listed file in the form of the plan, without rows.
pub(crate) fn source_file(found: &Found) -> SourceFile {
    found.identity.clone().into_file(found.relative.clone(), found.partition.clone())
}

/// The refusal of files that disagree on which of two spellings a column with a suffix stands for.
fn ambiguous_suffix(spelling: &str, column: &str) -> Problem {
    Problem::new(
        Code::ColumnAmbiguous,
        format!("The files' {spelling:?} may belong to the column {column:?}, or to another"),
        "the files have names that differ only in case, and use them in different ways",
        "Give the columns the same names in all files",
    )
}
