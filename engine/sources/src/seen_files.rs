//! What the listed files of a table tell, and how they come into the plan.
//!
//! In: listed files, their format. Out: [`Tails`], files in the form of the plan; files that cannot be read as problems.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use skein_engine_formats::kind::SelfDescribing;
use skein_engine_formats::magic::{self, Magic};
use skein_engine_formats::schema::decoding::DecodeFailure;
use skein_engine_formats::schema::reading::Reading;
use skein_engine_formats::tail::Tail;
use skein_engine_formats::tails::tails;
use skein_engine_storage::files::Archived;
use skein_engine_storage::places::Places;
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::source::SourceFile;

use crate::findings::Findings;
use crate::listing::{Found, Listing};
use crate::location::unreadable;

/// The meaning of the first file's first bytes.
pub(crate) fn first_magic(places: &Places, listing: &Listing, findings: &mut Findings) -> Option<Magic> {
    let first = listing.files.first()?;
    match magic::magic_of(places, &first.path) {
        Ok(magic) => Some(magic),
        Err(error) => {
            findings.add(unreadable(&first.path, &error));
            if Archived::caused(&error) {
                count_archived(places, &listing.files[1..], findings);
            }
            None
        }
    }
}

/// Reads the end of each file, whatever its format, so that people learn how many to restore.
fn count_archived(places: &Places, files: &[Found], findings: &mut Findings) {
    let paths: Vec<&Path> = files.iter().map(|found| found.path.as_path()).collect();
    for (path, tail) in paths.iter().zip(tails(places, SelfDescribing::Parquet, &paths, findings.progress())) {
        if let Err(DecodeFailure::Io(error)) = tail {
            findings.add(unreadable(path, &error));
        }
    }
}

/// Tails of a table's files; those that could not be read are problems.
pub(crate) struct Tails {
    /// Tails in the order of the files.
    pub(crate) known: Vec<Tail>,
    /// Position among the listed files, for each known tail.
    of: Vec<usize>,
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

    /// For each of these columns that some files lack, their positions.
    pub(crate) fn absent<'a>(&self, names: impl Iterator<Item = &'a str>) -> BTreeMap<String, Vec<u32>> {
        let lacking = |name: &str| -> Vec<u32> {
            // Most files share their schema with the one before them.
            let mut last = (std::ptr::null(), false);
            let files = self.known.iter().zip(&self.of).filter(|(tail, _)| {
                if last.0 != Arc::as_ptr(&tail.schema) {
                    last = (
                        Arc::as_ptr(&tail.schema),
                        !tail.schema.is_nameless() && tail.schema.positions(name).is_empty(),
                    );
                }
                last.1
            });
            files.filter_map(|(_, file)| u32::try_from(*file).ok()).collect()
        };
        names.map(|name| (name.to_owned(), lacking(name))).filter(|(_, files)| !files.is_empty()).collect()
    }

    /// Reads the tails of all listed files.
    pub(crate) fn read(places: &Places, format: SelfDescribing, listing: &Listing, findings: &mut Findings) -> Self {
        let paths: Vec<&Path> = listing.files.iter().map(|found| found.path.as_path()).collect();
        let mut all = Self { known: Vec::with_capacity(paths.len()), of: Vec::with_capacity(paths.len()) };
        for (index, tail) in tails(places, format, &paths, findings.progress()).into_iter().enumerate() {
            let role = listing.acid.roles.get(&listing.files[index].relative);
            match tail.and_then(|tail| tail.expecting(role.is_some_and(|role| role.file.events))) {
                Ok(tail) => {
                    all.known.push(tail);
                    all.of.push(index);
                }
                Err(DecodeFailure::Io(error)) => findings.add(unreadable(paths[index], &error)),
                Err(failure) => refused(places, format, &listing.files[index], failure, findings),
            }
        }
        all
    }

    /// The paths of the files whose tails are known.
    pub(crate) fn paths<'a>(&self, listing: &'a Listing) -> Vec<&'a str> {
        self.of.iter().map(|file| listing.files[*file].relative.as_str()).collect()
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

    /// All listed files in the form of the plan.
    pub(crate) fn files(&self, listing: &Listing) -> Vec<SourceFile> {
        listing.files.iter().zip(self.by_file(listing)).map(|(found, tail)| source_file(found, tail)).collect()
    }

    /// The tail of each listed file.
    pub(crate) fn by_file(&self, listing: &Listing) -> Vec<Option<&Tail>> {
        let mut known: Vec<Option<&Tail>> = vec![None; listing.files.len()];
        for (tail, file) in self.known.iter().zip(&self.of) {
            known[*file] = Some(tail);
        }
        known
    }
}

fn refused(places: &Places, format: SelfDescribing, found: &Found, failure: DecodeFailure, findings: &mut Findings) {
    let (name, relative) = (format.name(), &found.relative);
    let other = match magic::magic_of(places, &found.path) {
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
            "Copy the table to Parquet in Hive first, or leave it out",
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

/// A listed file in the form of the plan.
pub(crate) fn source_file(found: &Found, tail: Option<&Tail>) -> SourceFile {
    SourceFile {
        path: found.relative.clone(),
        bytes: found.identity.bytes,
        modified_nanos: found.identity.modified_nanos,
        version: found.identity.version.clone(),
        partition: found.partition.clone(),
        rows: tail.map(|tail| tail.rows),
        row_groups: tail.map(|tail| tail.row_groups.clone()).unwrap_or_default(),
        deleted: None,
    }
}
