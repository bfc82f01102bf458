//! Lists the folders of a Hive table as a recursive removal would: hidden files too, and no link is followed. A folder that
//! is set aside is listed where it is now, and its files keep their ids.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::io;
use std::ops::ControlFlow;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use skein_engine_storage::files::{BelowFolder, NAMELESS_FOLDER, side_by_side};
use skein_engine_storage::fingerprint::Identity;
use skein_engine_storage::places::{self, Places};
use skein_model::data_plane::Failure;
use skein_model::problem::{Code, Problem};
use skein_model::round::{
    ContentsRequest, FileId, PartitionScope, SourceContents, SourceFolder, StoredFile, set_aside_folder,
};
use skein_model::source::{DescribedBy, SourceFile};

use super::hive::{DeclaredFolder, METADATA_LOCATION, TableLocator};
use super::{ConnectionStorage, links, outermost};
use crate::HiveSource;
use crate::delta::footprint::LoggedFiles;
use crate::description::metastore::AskedPartitions;
use crate::hive::Origin;
use crate::listing::MAX_OBJECTS;
use crate::location::names::LOG_FOLDER;
use crate::location::side_files::SideFile;
use crate::location::tree::Tree;
use crate::location::{self, OrUnreadable, Roots, forbidden, unreadable};
use crate::opaque::OpaqueTable;

const NANOS_PER_MILLI: u64 = 1_000_000;

struct WalkedFile {
    path: PathBuf,
    identity: Identity,
    /// As [`StoredFile::changed_at`].
    changed_at: u64,
}

/// A file that may be a symlink manifest, or else a side file of an export.
struct DoubtfulFile {
    path: PathBuf,
    may_be_manifest: bool,
    stored: StoredFile,
}

impl DoubtfulFile {
    /// A file that cannot be read may hold rows.
    fn holds_no_rows(&self, locator: &TableLocator<'_>) -> bool {
        if self.may_be_manifest {
            return is_manifest(locator, &self.path);
        }
        matches!(SideFile::at(locator.roots.places(), &self.path), Ok(Some(_)))
    }
}

pub(super) fn of_hive_table(
    source: &HiveSource,
    storage: &ConnectionStorage,
    request: &ContentsRequest,
) -> Result<SourceContents, Failure> {
    let dataset = &request.dataset;
    let is_hive_metastore = matches!(&source.origin, Origin::Metastore(metastore) if metastore.glue.is_none());
    let mut entry = None;
    let (description, described_by) =
        match source.entry(dataset, AskedPartitions { scope: &PartitionScope::All, window: None }) {
            Err(failure) if failure.code() == Code::NotFound => (None, DescribedBy::Footers),
            found => {
                let found = found?;
                if is_hive_metastore {
                    entry = found.as_ref().map(|found| found.table.as_source());
                }
                source.described(dataset, found, false)?
            }
        };
    let described = description.as_ref().and_then(|description| description.tables.get(dataset));
    let described = described.filter(|table| !table.properties.contains_key(METADATA_LOCATION));
    let mut locator = TableLocator::new(source);
    locator.roots = locator.roots.with_places(locator.roots.places().keeping_large_listing());
    let failed = |problem: Problem| location::failure(problem.of(dataset));
    let declared = locator.folders(dataset, described).map_err(failed)?;
    let members = match described {
        Some(table) if request.is_opaque => OpaqueTable::open(source, dataset, table).map_err(failed)?.members()?,
        _ => BTreeMap::new(),
    };
    let mut contents = SourceContents {
        members,
        entry,
        has_table: described.is_some() || !declared.is_empty(),
        is_relocated: declared.iter().any(|folder| folder.original.is_some()),
        ..list(&locator, storage, request, &declared).map_err(failed)?
    };
    // Side files and logs were opened after the folders were listed. Only another listing shows a file that arrived meanwhile.
    let has_opened_files =
        contents.files.iter().any(|file| file.is_manifest || SideFile::may_be_named(file.key.name()));
    if let Some(listing) = &request.listing
        && listing.reading.window.is_none()
        && contents.can_be_listed()
        && !has_opened_files
    {
        // After a failure the caller lists the table itself, with fresh answers, and reports what it finds then.
        contents.listing = source.list_within(listing, locator.roots, description.as_deref(), described_by).ok();
    }
    Ok(contents)
}

fn list(
    locator: &TableLocator<'_>,
    storage: &ConnectionStorage,
    request: &ContentsRequest,
    declared: &[DeclaredFolder],
) -> Result<SourceContents, Problem> {
    let real = |path: &Path| links::resolve(path).map(|found| found.path).or_unreadable(path);
    let planned = real(Path::new(&request.location))?;
    let current = declared.first().map_or_else(|| Ok(planned.clone()), |folder| real(&folder.path))?;
    let mut has_manifests = BTreeMap::new();
    for folder in declared {
        has_manifests.insert(real(&folder.path)?, folder.has_manifests);
    }
    let mut folders: BTreeSet<PathBuf> = has_manifests.keys().chain([&planned]).cloned().collect();
    for folder in &request.folders {
        folders.insert(real(Path::new(folder))?);
    }

    let has_any_manifests = has_manifests.values().any(|has| *has);
    let places = locator.roots.places();
    let mut contents = SourceContents::default();
    for folder in outermost(folders) {
        let failed = |error: io::Error| unreadable(&folder, &error);
        let is_absent = folder.is_absolute() && !folder.try_exists().map_err(failed)?;
        if !is_absent && !locator.roots.hold(&folder) {
            return Err(forbidden(&folder));
        }
        let exists = places.is_present(&folder).map_err(failed)?;
        let hidden = existing_set_aside_folder(&locator.roots, &folder).map_err(failed)?;
        let stored_at =
            if exists { Some(folder.clone()) } else { moved_to(&locator.roots, &folder).map_err(failed)? };
        let is_file = match &stored_at {
            Some(place) => places.single_file(place).map_err(failed)?.is_some(),
            None => false,
        };
        let walked = outermost(stored_at.iter().chain(&hidden).cloned().collect());
        let has_log = match &stored_at {
            Some(place) if !request.is_opaque && !is_file => has_log(places, place).map_err(failed)?,
            _ => false,
        };
        let stored_at = stored_at.unwrap_or_else(|| folder.clone());
        let logged = if has_log { LoggedFiles::read(&locator.roots, &stored_at)? } else { None };
        let mut single_file = None;
        // Only their contents tell whether these hold rows, and no request can be made during a listing.
        let mut doubtful = Vec::new();
        let mut add = |file: WalkedFile| {
            // `original` is where the table has the file, and `path` is how a message names it.
            let (original, path) = match file.path.strip_prefix(&stored_at) {
                Ok(_) if is_file => (folder.clone(), folder.as_path()),
                Ok(below) => (folder.join(below), below),
                Err(_) => (file.path.clone(), file.path.as_path()),
            };
            let path = path.to_string_lossy().replace(NAMELESS_FOLDER, "");
            let listed_as = if is_file && original == folder {
                single_file = Some(file.id_across_renames(&folder));
                None
            } else {
                [&current, &planned].into_iter().find_map(|root| original.strip_prefix(root).ok())
            };
            let may_be_manifest =
                has_any_manifests && original.ancestors().find_map(|above| has_manifests.get(above)) == Some(&true);
            let deleted = logged.as_ref().and_then(|logged| logged.deleted_rows(&path));
            let is_auxiliary = logged.as_ref().is_some_and(|logged| logged.is_auxiliary(&path));
            let stored = StoredFile {
                key: storage.key(&file.path),
                path,
                id: SourceFile { deleted, ..file.as_listed(listed_as.unwrap_or(&original)) }.id(),
                bytes: file.identity.bytes,
                changed_at: file.changed_at,
                is_manifest: is_auxiliary,
            };
            let name = file.path.file_name().unwrap_or_default().to_string_lossy();
            if !is_auxiliary && (may_be_manifest || SideFile::may_be_named(&name)) {
                doubtful.push(DoubtfulFile { path: file.path, may_be_manifest, stored });
            } else {
                contents.files.push(stored);
            }
        };
        for place in walked {
            if is_file && place == stored_at {
                add(WalkedFile::at(place.clone(), places.identity(&place).map_err(failed)?));
            } else {
                visit_files(places, &place, &mut add).map_err(failed)?;
            }
        }
        let verdicts = side_by_side(&folder.to_string_lossy(), &doubtful, |file| file.holds_no_rows(locator));
        for (file, is_manifest) in doubtful.into_iter().zip(verdicts) {
            contents.files.push(StoredFile { is_manifest, ..file.stored });
        }
        contents.folders.push(SourceFolder {
            location: folder.to_string_lossy().into_owned(),
            key: storage.key(&folder),
            exists,
            is_set_aside: hidden.is_some(),
            single_file,
        });
    }
    contents.files.sort();
    Ok(contents)
}

/// The hidden folder in which `place` is set aside, if there is one that the connection may read.
fn existing_set_aside_folder(roots: &Roots, place: &Path) -> io::Result<Option<PathBuf>> {
    // The roots must not forget their listing of the table.
    let places = roots.places().for_one_inspection();
    match set_aside_folder(&place.to_string_lossy()).map(PathBuf::from) {
        Some(hidden) if roots.hold(&hidden) && !hidden.is_symlink() && places.exists(&hidden)? => Ok(Some(hidden)),
        _ => Ok(None),
    }
}

/// Where the missing `place` is now, if it was set aside by itself or with a folder around it.
fn moved_to(roots: &Roots, place: &Path) -> io::Result<Option<PathBuf>> {
    let can_be_set_aside = set_aside_folder(&place.to_string_lossy()).is_some();
    let (Some(parent), Some(name)) = (place.parent(), place.file_name()) else { return Ok(None) };
    if !can_be_set_aside || !roots.hold(parent) {
        return Ok(None);
    }
    let parent = if roots.places().exists(parent)? { Some(parent.to_owned()) } else { moved_to(roots, parent)? };
    let Some(beside) = parent.map(|parent| parent.join(name)) else { return Ok(None) };
    let hidden = existing_set_aside_folder(roots, &beside)?.map(|hidden| hidden.join(name));
    for candidate in hidden.into_iter().chain([beside]) {
        if !candidate.is_symlink() && roots.places().is_present(&candidate)? {
            return Ok(Some(candidate));
        }
    }
    Ok(None)
}

/// Whether a file names nothing but locations that the connection reads. Any other file may hold rows.
fn is_manifest(locator: &TableLocator<'_>, file: &Path) -> bool {
    let is_location = |path: &PathBuf| links::resolve(path).is_ok_and(|real| locator.roots.hold(&real.path));
    locator.named_by_manifest(file).is_ok_and(|named| named.iter().all(is_location))
}

impl WalkedFile {
    fn at(path: PathBuf, identity: Identity) -> Self {
        Self { path, changed_at: identity.modified_nanos / NANOS_PER_MILLI, identity }
    }

    /// A rename changes the status time of a local file, which follows the inode number in its version.
    fn id_across_renames(&self, path: &Path) -> FileId {
        let mut file = self.as_listed(path);
        if path.is_absolute() {
            file.version.truncate(file.version.find('-').unwrap_or(0));
        }
        file.id()
    }

    fn as_listed(&self, path: &Path) -> SourceFile {
        self.identity.clone().into_file(path.to_string_lossy().into_owned(), Vec::new())
    }
}

/// Whether the files below `table` include those of a Delta log.
fn has_log(places: &Places, table: &Path) -> io::Result<bool> {
    let log = table.join(LOG_FOLDER);
    let exists = places.has_subfolder(table, LOG_FOLDER)?;
    if !exists || places::object(table).is_some() {
        return Ok(exists);
    }
    Ok(!log.is_symlink() && visit_disk(&log, &mut |_| ControlFlow::Break(()))?.is_break())
}

fn visit_files(places: &Places, folder: &Path, add: &mut dyn FnMut(WalkedFile)) -> io::Result<()> {
    let mut count = 0;
    let mut visitor = |file| {
        add(file);
        count += 1;
        if count > MAX_OBJECTS { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    };
    match places::object(folder) {
        None => _ = visit_disk(folder, &mut visitor)?,
        Some(location) => places.visit_below(location, None, &mut |entry| match entry {
            BelowFolder::Object(path, stat) => visitor(WalkedFile::at(folder.join(path), stat.into())),
            BelowFolder::UnlistedFolder(_) => unreachable!("a listing without a filter reads every folder"),
        })?,
    }
    if count > MAX_OBJECTS { Err(places::too_many_files(MAX_OBJECTS)) } else { Ok(()) }
}

/// Whether `name` is Hadoop's checksum of one of the sorted `names`. Such files would double the list, and no decision needs them.
fn is_checksum_of_any(name: &OsStr, names: &[OsString]) -> bool {
    let checked = name.to_str().and_then(|name| name.strip_prefix('.')?.strip_suffix(".crc"));
    checked.is_some_and(|checked| names.binary_search(&checked.into()).is_ok())
}

fn visit_disk(folder: &Path, visitor: &mut dyn FnMut(WalkedFile) -> ControlFlow<()>) -> io::Result<ControlFlow<()>> {
    let mut open = vec![(folder.to_owned(), 0)];
    while let Some((folder, moved_at)) = open.pop() {
        let names = Tree::Disk.names(&folder)?;
        for name in &names {
            let path = folder.join(name);
            let found = path.symlink_metadata()?;
            let status_millis = found.ctime() * 1_000 + found.ctime_nsec() / 1_000_000;
            let changed_at = u64::try_from(status_millis).unwrap_or(0).max(moved_at);
            if found.is_dir() {
                // Moving a folder changes its status time alone, and no time of its files.
                let was_moved = (found.ctime(), found.ctime_nsec()) != (found.mtime(), found.mtime_nsec());
                open.push((path, if was_moved { changed_at } else { moved_at }));
            } else if found.is_file()
                && !is_checksum_of_any(name, &names)
                && visitor(WalkedFile { path, identity: Identity::of(&found), changed_at }).is_break()
            {
                return Ok(ControlFlow::Break(()));
            }
        }
    }
    Ok(ControlFlow::Continue(()))
}
