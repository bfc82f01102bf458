//! Keeps a table's `metadata` folder right for readers that have no catalog, such as ClickHouse's `iceberg` functions. They
//! open the `.metadata.json` file with the highest version number.
//!
//! * A new table's metadata file is a draft, under a name that such readers ignore, until the table is registered.
//! * After a rollback, the metadata file of an empty table covers the folder.
//! * Drafts and covers are numbered above every file that the folder has, drafts too. A late writer of an earlier run can
//!   therefore only reveal a file that is already outnumbered.
//!
//! No metadata file is removed, because a catalog may still point to it.

use std::io::{self, ErrorKind};

use skein_engine_storage::failure::{OrFailure, of_io};
use skein_engine_storage::files::{DRAFT_SUFFIX, Files, Unpublished, note_unused_folder, path_of, was_folder_unused};
use skein_model::connection::{is_metadata_file, is_object};
use skein_model::data_plane::{Failure, FolderContents};
use uuid::Uuid;

use super::head;
use super::names::{METADATA_FOLDER, MetadataNames};

const PUBLISHED: &str = ".metadata.json";
/// A folder in a store that begins with this many empty objects is taken to have data.
const MOST_EMPTY_OBJECTS: usize = 1_000;

/// Where the metadata file `location` is stored until it is registered.
pub fn draft_of(location: &str) -> Option<String> {
    Some(format!("{}{DRAFT_SUFFIX}", location.strip_suffix(PUBLISHED)?))
}

/// Writes metadata files, all durable when it returns.
///
/// # Errors
/// When another file stands under one of the names, or the disk refuses.
pub(super) fn write_metadata_files(files: &Files, set: &[(String, Vec<u8>)]) -> Result<(), Failure> {
    let borrowed: Vec<(&str, &[u8])> = set.iter().map(|(path, bytes)| (path.as_str(), bytes.as_slice())).collect();
    let place = set.last().map_or("", |(path, _)| path.as_str());
    files.write_new_set(&borrowed).or_failure("writing table metadata", place)
}

/// Writes a draft to an object store. SeaweedFS's table buckets refuse file names that Iceberg does not use, so there the file
/// gets its real name, `location`, at once.
pub(super) fn upload_draft(files: &Files, draft: &str, location: &str, bytes: &[u8]) -> Result<(), Failure> {
    match files.write_new(draft, bytes) {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            files.write_new(location, bytes).or_failure("writing table metadata", location)
        }
        written => written.or_failure("writing table metadata", draft),
    }
}

/// Without the right to list, S3 denies the request for a missing object.
fn may_be_missing(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::NotFound | ErrorKind::PermissionDenied)
}

/// Reads a file of a table, or its draft.
pub fn read(files: &Files, location: &str) -> io::Result<Vec<u8>> {
    files.read_metadata(location).or_else(|error| match draft_of(location) {
        Some(draft) if error.kind() == ErrorKind::NotFound => {
            files.read(&draft).map_err(|other| if may_be_missing(&other) { error } else { other })
        }
        _ => Err(error),
    })
}

/// The same for a file that has just been staged, and so is most likely a draft.
pub(super) fn read_unpublished(files: &Files, location: &str) -> io::Result<Vec<u8>> {
    match draft_of(location).map(|draft| files.read(&draft)) {
        Some(Ok(bytes)) => Ok(bytes),
        // A store may refuse a draft's name with any status. A real fault is met again.
        Some(Err(_)) | None => read(files, location),
    }
}

/// Whether the metadata file has its real name.
pub(super) fn is_revealed(files: &Files, location: &str) -> Result<bool, Failure> {
    match files.length(location) {
        Ok(_) => Ok(true),
        Err(error) if may_be_missing(&error) => Ok(false),
        Err(error) => Err(of_io("checking a table's metadata file", location, &error)),
    }
}

/// Gives a draft its real name, before a catalog is told that name. It can be repeated.
///
/// # Errors
/// When the store refuses. The catalog must not be told then.
pub fn reveal(files: &Files, location: &str) -> Result<(), Failure> {
    let Some(draft) = draft_of(location) else { return Ok(()) };
    let failed = |error: io::Error| of_io("publishing a table's metadata file", location, &error);
    let bytes = match files.read(&draft) {
        Ok(bytes) => bytes,
        // Another call has just revealed it, or there never was a draft.
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        // The store refuses the draft's name, or does not tell that it is missing.
        Err(_) if is_revealed(files, location)? => return Ok(()),
        Err(error) => return Err(failed(error)),
    };
    if !files.link(&draft, location).map_err(failed)? {
        write_metadata_files(files, &[(location.to_owned(), bytes)])?;
    }
    // A draft that stays does no harm, and a store may allow writing but not deleting.
    if let Err(error) = files.delete(&draft, Unpublished::Draft) {
        tracing::warn!(draft, %error, "the draft of a published metadata file was not removed");
    }
    Ok(())
}

/// The version number of a metadata file that is to be written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Version {
    /// One above all others.
    Free(u64),
    /// The number that an earlier call gave to the same file.
    Own(u64),
}

/// The version for the metadata file of `names`. `None` if the store does not allow listing the folder, which must not prevent
/// the rollback of a published table.
pub(super) fn next_version(files: &Files, names: &MetadataNames) -> Result<Option<Version>, Failure> {
    // A draft is revealed only after its intent is recorded, so every one that must be outnumbered is older than this job.
    if was_folder_unused(names.place()) {
        return Ok(Some(Version::Free(0)));
    }
    let folder = format!("{}/{METADATA_FOLDER}", names.place());
    let listed = match names_in(files, &folder) {
        Ok(listed) => listed,
        Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
        Err(error) if is_listing_denied(files, &error, &names.metadata()) => return Ok(None),
        Err(error) => return Err(of_io("listing a table's metadata files", &folder, &error)),
    };
    let mut next = 0;
    for name in listed.iter().filter(|name| is_metadata(name) || name.ends_with(DRAFT_SUFFIX)) {
        let Some(version) = version_of(name) else { continue };
        if names.is_own(name) {
            return Ok(Some(Version::Own(version)));
        }
        next = version.saturating_add(1).max(next);
    }
    Ok(Some(Version::Free(next)))
}

pub(super) fn names_in(files: &Files, folder: &str) -> io::Result<Vec<String>> {
    if is_object(folder) {
        return Ok(files.list_folder(folder)?.objects.into_iter().map(|(name, _)| name).collect());
    }
    let path = path_of(folder).map_err(|error| io::Error::new(ErrorKind::InvalidInput, error.to_string()))?;
    std::fs::read_dir(path)?.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect()
}

/// Searches `location` for the data of another table, of Iceberg or of another kind. A job lists an unused folder only once.
///
/// # Errors
/// When the store fails or denies the listing. A folder that cannot be listed may have another table.
pub fn folder_contents(files: &Files, location: &str) -> Result<FolderContents, Failure> {
    if was_folder_unused(location) {
        return Ok(FolderContents::Free);
    }
    match search_folder(files, location) {
        Ok(FolderContents::Table) if !has_table(files, location)? => Ok(FolderContents::Free),
        Ok(found) => Ok(found),
        // The first write says what is wrong with a path that cannot be a folder.
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(FolderContents::Free)
        }
        Err(error) => Err(of_io("listing a new table's folder", location, &error)),
    }
}

/// Whether the highest version in the folder is that of a table, and not the cover of one that was rolled back.
fn has_table(files: &Files, location: &str) -> Result<bool, Failure> {
    let folder = format!("{location}/{METADATA_FOLDER}");
    let mut names = match names_in(files, &folder) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => return Ok(false),
        names => names.or_failure("listing a table's metadata files", &folder)?,
    };
    names.retain(|name| is_metadata(name));
    let highest = names.iter().map(|name| version_of(name)).max();
    for name in names.iter().filter(|name| Some(version_of(name)) == highest) {
        if !head::load(files, format!("{folder}/{name}"))?.tombstone {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The contents by the names of the entries alone: any folder for Iceberg's metadata counts as a table.
fn search_folder(files: &Files, location: &str) -> io::Result<FolderContents> {
    let mut names = if is_object(location) {
        let listed = files.list_folder(location)?;
        if let Some((name, _)) = listed.objects.into_iter().find(|(name, stat)| is_foreign(name) && stat.bytes > 0) {
            return Ok(FolderContents::Foreign(name));
        }
        listed.folders
    } else {
        names_in(files, location)?
    };
    let has_metadata = names.iter().any(|name| name == METADATA_FOLDER);
    names.retain(|name| is_foreign(name));
    names.sort_unstable();
    for name in names {
        if has_bytes(files, &format!("{location}/{name}"))? {
            return Ok(FolderContents::Foreign(name));
        }
    }
    if has_metadata {
        return Ok(FolderContents::Table);
    }
    note_unused_folder(location);
    Ok(FolderContents::Free)
}

/// Whether a file, or any file below a folder, is not empty. A dropped table can leave empty folders and their markers behind.
fn has_bytes(files: &Files, location: &str) -> io::Result<bool> {
    if is_object(location) {
        let below = files.list_below(location, MOST_EMPTY_OBJECTS)?;
        return Ok(below.len() == MOST_EMPTY_OBJECTS || below.iter().any(|(_, stat)| stat.bytes > 0));
    }
    let path = path_of(location).map_err(|error| io::Error::new(ErrorKind::InvalidInput, error.to_string()))?;
    // A link counts as data, wherever it leads.
    let entry = std::fs::symlink_metadata(path)?;
    if !entry.is_dir() {
        return Ok(entry.len() > 0);
    }
    for name in names_in(files, location)? {
        if has_bytes(files, &format!("{location}/{name}"))? {
            return Ok(true);
        }
    }
    Ok(false)
}

fn is_foreign(name: &str) -> bool {
    let is_hidden = name.starts_with(['.', '_']) && !name.contains('=');
    !is_hidden && name != "data" && name != METADATA_FOLDER
}

/// The error of a refused listing has no kind in S3. Without the right to list, S3 also denies that `missing_key` is missing.
fn is_listing_denied(files: &Files, error: &io::Error, missing_key: &str) -> bool {
    let is_denied = |error: &io::Error| error.kind() == ErrorKind::PermissionDenied;
    is_denied(error) || files.length(missing_key).is_err_and(|error| is_denied(&error))
}

/// Whether a file of this name is a table's metadata file.
pub fn is_metadata(name: &str) -> bool {
    !name.starts_with('.') && is_metadata_file(name)
}

/// The number in `v3.metadata.json` or `00003-UUID.metadata.json`. A Hadoop catalog's unfinished commit is `UUID.metadata.json`.
pub fn version_of(name: &str) -> Option<u64> {
    let stem = name.split('.').next().filter(|stem| Uuid::try_parse(stem).is_err())?;
    stem.trim_start_matches('v').split('-').next()?.parse().ok()
}

#[cfg(test)]
mod tests;
