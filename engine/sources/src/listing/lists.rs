//! Lists of data files: what the folders of tables with `SymlinkTextInputFormat` hold. Delta Lake and Hudi write them for engines that do
//! not know their formats. A line names a file, or a folder whose files all count.
//!
//! In: lists, the allowed roots. Out: the files that they name, as if they lay where their list does.

use std::collections::{BTreeMap, HashSet};
use std::ops::Bound;
use std::path::{Path, PathBuf};

use skein_engine_storage::fingerprint::Identity;
use skein_engine_storage::places;
use skein_model::note::ListingNote;
use skein_model::problem::{Code, Problem};

use super::{MAX_DETAILED_FILES, Walk};
use crate::description::metastore;
use crate::location::{self, OrUnreadable, Roots, unreadable};

/// Longest list, bytes: the names of half a million files.
const MAX_BYTES: u64 = 64 << 20;
const INPUT_FORMAT: &str = "SymlinkTextInputFormat";

/// What was found through lists so far.
#[derive(Debug, Default)]
pub(super) struct Lists {
    /// Data files that a list has named.
    named: HashSet<PathBuf>,
    /// Objects of stores, by the folder that they were listed with: asking for each by itself would take hours.
    listed: BTreeMap<PathBuf, BTreeMap<PathBuf, Identity>>,
}

impl Lists {
    /// What people should know, if there were any.
    pub(super) fn note(&self) -> Option<ListingNote> {
        let files = self.named.len();
        (files > 0).then_some(ListingNote::SymlinkManifests { files })
    }
}

impl Walk<'_> {
    /// Takes the files that the list at `path` names, with the partition values of its folder.
    pub(super) fn list(&mut self, path: &Path, relative: &str, identity: &Identity, values: &[Option<String>]) {
        let refuse = |problem: Problem| {
            let why = format!("{relative:?}, a list of files ({INPUT_FORMAT}), names it; {}", problem.why);
            Problem { why, ..problem }
        };
        let lines = match manifest_text(self.roots, path, identity) {
            Ok(text) => text,
            Err(problem) => return self.findings.add(problem),
        };
        for line in lines.lines().filter(|line| !line.trim().is_empty()) {
            let named = self.roots.path_of(line, metastore::root()).and_then(|path| self.named(&path));
            match named {
                Ok(files) => files.into_iter().for_each(|(path, identity)| self.take(path, identity, relative, values)),
                Err(problem) => self.findings.add(refuse(problem)),
            }
        }
    }

    /// The file at `path`, or the files in the folder there.
    fn named(&mut self, path: &Path) -> Result<Vec<(PathBuf, Identity)>, Problem> {
        if places::object(path).is_some() {
            return self.objects(path);
        }
        let places = self.roots.places();
        let located = self.roots.resolve(path)?;
        if !located.exists {
            return Err(unreadable(path, &std::io::ErrorKind::NotFound.into()));
        }
        if !places.is_folder(&located.path).or_unreadable(path)? {
            return Ok(vec![(located.path.clone(), places.identity(&located.path).or_unreadable(path)?)]);
        }
        let mut files = Vec::new();
        for entry in places.entries(&located.path).or_unreadable(path)? {
            if entry.name.to_str().is_some_and(|name| name.starts_with(['.', '_'])) {
                continue;
            }
            let file = self.roots.resolve(&entry.path)?.path;
            if entry.folder {
                return Err(within(&file));
            }
            files.push((file.clone(), places.identity(&file).or_unreadable(path)?));
        }
        Ok(files)
    }

    fn objects(&mut self, path: &Path) -> Result<Vec<(PathBuf, Identity)>, Problem> {
        if !self.roots.hold(path) {
            return Err(location::forbidden(path));
        }
        let lists = &mut self.lists;
        let folder = path.parent().unwrap_or(path);
        if !lists.listed.contains_key(folder) {
            let objects = self.roots.places().objects_below(folder, MAX_DETAILED_FILES + 1);
            let objects =
                objects.and_then(|found| places::complete(found, MAX_DETAILED_FILES + 1)).or_unreadable(folder)?;
            lists.listed.insert(folder.to_owned(), objects.into_iter().collect());
        }
        let objects = &lists.listed[folder];
        if let Some(identity) = objects.get(path) {
            return Ok(vec![(path.to_owned(), identity.clone())]);
        }
        let below = objects
            .range::<Path, _>((Bound::Included(path), Bound::Unbounded))
            .take_while(|(object, _)| object.starts_with(path));
        let mut files = Vec::new();
        for (object, identity) in below {
            let relative = object.strip_prefix(path).ok().and_then(Path::to_str).unwrap_or_default();
            if relative.starts_with(['.', '_']) {
                continue;
            }
            if relative.contains('/') {
                return Err(within(object));
            }
            files.push((object.clone(), identity.clone()));
        }
        if files.is_empty() { Err(unreadable(path, &std::io::ErrorKind::NotFound.into())) } else { Ok(files) }
    }

    fn take(&mut self, path: PathBuf, identity: Identity, list: &str, values: &[Option<String>]) {
        let shown = path.strip_prefix(self.root).unwrap_or(&path).to_str().map(str::to_owned);
        let Some(relative) = shown else {
            return self.findings.add(unreadable(&path, &std::io::Error::other("its name is not UTF-8")));
        };
        if !self.lists.named.insert(path.clone()) {
            return self.findings.problem(
                Code::LayoutUnsupported,
                format!("{relative:?} is named twice by lists of files ({INPUT_FORMAT})"),
                format!("Hive shows its rows once for each time; {list:?} is one of the lists"),
                "Write the lists again",
            );
        }
        if !self.excludes(&path, &relative) {
            self.file(path, relative, identity, values);
        }
    }
}

/// The text of a list.
pub(crate) fn manifest_text(roots: &Roots, path: &Path, identity: &Identity) -> Result<String, Problem> {
    let invalid = |why: String| {
        let next = "Write the lists again (Delta Lake: GENERATE symlink_format_manifest)";
        let what = format!("{} is not a list of files, which {INPUT_FORMAT} reads", path.display());
        Problem::new(Code::FormatUnsupported, what, why, next)
    };
    if identity.bytes > MAX_BYTES {
        return Err(invalid(format!("it has {} bytes; the limit is {MAX_BYTES}", identity.bytes)));
    }
    let bytes = roots.places().read_stated(path).or_unreadable(path)?;
    String::from_utf8(bytes).map_err(|_| invalid("it is not UTF-8".to_owned()))
}

fn within(path: &Path) -> Problem {
    Problem::new(
        Code::PartitionLayout,
        format!("{} lies in a folder within a listed one", path.display()),
        "Hive does not read such files",
        "Write lists that name files",
    )
}
