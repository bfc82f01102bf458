//! Deletes the files that a run has staged and never published, such as those of failed attempts.
//!
//! A file goes only if it is in the run's folder, has the name of a staged file, and the ledger does not need it. Unless the ledger
//! records it as a scratch file, no other ledger may write there, and no table may list the file. Links are not followed.

use std::collections::HashSet;
use std::io;
use std::os::fd::OwnedFd;
use std::path::{Component, Path};

use rustix::fs::{AtFlags, CWD, Dir, FileType, Mode, OFlags, openat, statat};
use rustix::io::Errno;
use skein_engine_storage::failure::{self, OrFailure};
use skein_engine_storage::files::{Files, Unpublished, try_side_by_side, unfinished_name};
use skein_model::connection::is_object;
use skein_model::data_plane::{CollectRequest, Collected, Failure};
use skein_model::ids::{MigrationId, Run};
use skein_model::problem::{Code, Problem};

use super::names::{DATA_FOLDER, Handout, parse_staged_name, run_folder, table_place};

#[cfg(test)]
mod tests;

/// A file in a run's folder.
struct Listed {
    name: String,
    bytes: u64,
}

/// Removes what the request allows. `warehouse` is the target connection's folder, which must contain the table.
/// `referenced` returns the files that tables list, or `None` if they are unknown.
///
/// # Errors
/// When the table lies elsewhere, or a file or folder cannot be looked at or removed.
pub fn collect(
    files: &Files,
    warehouse: &str,
    request: &CollectRequest,
    referenced: &dyn Fn() -> Result<Option<Vec<String>>, Failure>,
) -> Result<Collected, Failure> {
    let place = table_place(&request.table_location)?;
    let table = Path::new(&place);
    let apart = is_object(&place) != is_object(warehouse);
    if apart || !lies_under(table, Path::new(warehouse)) {
        let why = format!("{place} does not lie under {warehouse}");
        let next = "Nothing was removed; check the target connection's warehouse";
        return Err(Failure::permanent(Problem::new(
            Code::LocationForbidden,
            "removing staged files failed",
            why,
            next,
        )));
    }
    let folder = run_folder(&request.table_location, request.migration, request.run)?;
    let keep = names_in(&folder, &request.keep);
    let scratch = names_in(&folder, &request.scratch);
    let (migration, run) = (request.migration.to_string(), request.run.to_string());
    let failed = |error: io::Error| failure::of_io("removing staged files", &folder, &error);
    let unused = run_files(files, &place, request.migration, request.run, |name| may_go(name, request, &keep))?;
    let candidates = unused.len();
    let (mut unpublished, unrecorded): (Vec<_>, Vec<_>) =
        unused.into_iter().partition(|file| scratch.contains(file.name.as_str()));
    // A ledger from a backup may have forgotten a publication, so the tables have the last word.
    if request.is_sole_writer
        && !unrecorded.is_empty()
        && let Some(referenced) = referenced()?
    {
        let of_run = format!("/{migration}/{run}/");
        let listed: HashSet<&str> =
            referenced.iter().filter_map(|location| Some(location.rsplit_once(&of_run)?.1)).collect();
        unpublished.extend(unrecorded.into_iter().filter(|file| !listed.contains(file.name.as_str())));
    }
    let delete =
        |file: &Listed| files.delete(&format!("{folder}/{}", file.name), Unpublished::StagedFile(request.migration));
    try_side_by_side(&folder, &unpublished, delete).map_err(failed)?;
    Ok(Collected {
        left: (candidates - unpublished.len()) as u64,
        files: unpublished.len() as u64,
        bytes: unpublished.iter().map(|file| file.bytes).sum(),
    })
}

/// Removes the files that a dead worker has left of a `handout` that is still running. They are in no result, and the ledger
/// would start no collection for them if the hand-out succeeds.
///
/// # Errors
/// When a file or folder cannot be listed or removed.
pub fn remove_abandoned(
    files: &Files,
    table_location: &str,
    migration: MigrationId,
    run: Run,
    handout: Handout,
) -> Result<(), Failure> {
    let folder = run_folder(table_location, migration, run)?;
    let is_own =
        |name: &str| parse_staged_name(unfinished_name(name).unwrap_or(name)).is_some_and(|(of, _)| of == handout);
    let abandoned = run_files(files, &table_place(table_location)?, migration, run, is_own)?;
    let delete = |file: &Listed| files.delete(&format!("{folder}/{}", file.name), Unpublished::StagedFile(migration));
    try_side_by_side(&folder, &abandoned, delete).or_failure("removing staged files", &folder)?;
    Ok(())
}

/// The `wanted` files in a run's folder of the table at `place`.
fn run_files(
    files: &Files,
    place: &str,
    migration: MigrationId,
    run: Run,
    wanted: impl Fn(&str) -> bool,
) -> Result<Vec<Listed>, Failure> {
    let folder = run_folder(place, migration, run)?;
    let failed = |error: io::Error| failure::of_io("removing staged files", &folder, &error);
    if is_object(&folder) {
        let objects = files.list_folder(&folder).map_err(failed)?.objects.into_iter();
        let all = objects.map(|(name, stat)| Listed { name, bytes: stat.bytes });
        return Ok(all.filter(|file| wanted(&file.name)).collect());
    }
    let opened = open_folder(Path::new(place), &[DATA_FOLDER, &migration.to_string(), &run.to_string()]);
    match opened.map_err(|errno| failed(errno.into()))? {
        Some(opened) => regular_files(&opened, wanted).map_err(|errno| failed(errno.into())),
        None => Ok(Vec::new()),
    }
}

/// The names of those `locations` that are in `folder`.
fn names_in<'a>(folder: &str, locations: &'a [String]) -> HashSet<&'a str> {
    locations
        .iter()
        .filter_map(|location| location.strip_prefix("file://").unwrap_or(location).rsplit_once('/'))
        .filter(|(above, _)| *above == folder)
        .map(|(_, name)| name)
        .collect()
}

fn lies_under(table: &Path, warehouse: &Path) -> bool {
    let plain = |path: &Path| path.components().all(|part| matches!(part, Component::RootDir | Component::Normal(_)));
    plain(table) && table.starts_with(warehouse) && table != warehouse
}

/// The regular files of a folder that are `wanted`. Links are not followed.
fn regular_files(folder: &OwnedFd, wanted: impl Fn(&str) -> bool) -> Result<Vec<Listed>, Errno> {
    let mut all = Vec::new();
    for entry in Dir::read_from(folder)? {
        let entry = entry?;
        let Some(name) = entry.file_name().to_str().ok().filter(|name| wanted(name)) else { continue };
        match statat(folder, name, AtFlags::SYMLINK_NOFOLLOW) {
            Ok(found) if FileType::from_raw_mode(found.st_mode) == FileType::RegularFile => {
                all.push(Listed { name: name.to_owned(), bytes: u64::try_from(found.st_size).unwrap_or(0) });
            }
            Ok(_) | Err(Errno::NOENT) => {}
            Err(errno) => return Err(errno),
        }
    }
    Ok(all)
}

/// Whether a file of this name may be removed.
fn may_go(name: &str, request: &CollectRequest, keep: &HashSet<&str>) -> bool {
    let staged = parse_staged_name(unfinished_name(name).unwrap_or(name));
    !keep.contains(name) && staged.is_some_and(|(handout, _)| handout.epoch <= request.up_to)
}

/// Opens the folder `below` `table`, none of whose steps may be a link; none if it does not exist.
fn open_folder(table: &Path, below: &[&str]) -> Result<Option<OwnedFd>, Errno> {
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC;
    let mut folder = match openat(CWD, table, flags, Mode::empty()) {
        Err(Errno::NOENT) => return Ok(None),
        other => other?,
    };
    for step in below {
        folder = match openat(&folder, *step, flags | OFlags::NOFOLLOW, Mode::empty()) {
            Err(Errno::NOENT) => return Ok(None),
            other => other?,
        };
    }
    Ok(Some(folder))
}
