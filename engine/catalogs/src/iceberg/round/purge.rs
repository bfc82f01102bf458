//! Deletes the files that a table had before it got a mask.
//!
//! A file goes only if its name shows that Skein wrote it, it dates from before the mask, and no snapshot of any table in the
//! folder lists it. Metadata files stay: they have no values, and a catalog may point to them.
//!
//! The folder is listed before the table is loaded. A commit that is under way therefore either has files that the listing lacks,
//! or builds on a snapshot that is read here, or can never be applied.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind};

use iceberg::spec::Snapshot;
use skein_engine_storage::failure::OrFailure;
use skein_engine_storage::files::{Files, Unpublished, metadata_try, path_of, try_side_by_side, unfinished_name};
use skein_model::connection::is_object;
use skein_model::data_plane::{ClearRemains, ClearSnapshot, Failure, PurgeRequest};

use super::referenced::{References, SKEIN_MIGRATION};
use super::{Head, ask_catalog, is_gc_disabled};
use crate::iceberg::catalog::Catalog;
use crate::iceberg::manifest_reader::read_locations;
use crate::iceberg::names::{DATA_FOLDER, METADATA_FOLDER, parse_staged_name, table_place};
use crate::iceberg::table::{metadata_for_reading, parse, read, read_decoded, unreadable};

/// Deletes what the request allows, and reports the rest. `data_place` stands for the table's location in the names of data
/// files; it is `None` where only the catalog may delete files.
///
/// # Errors
/// When the catalog, a folder or a table's metadata cannot be read, or the store refuses a deletion.
pub fn purge(
    files: &Files,
    catalog: &dyn Catalog,
    request: &PurgeRequest,
    data_place: Option<&str>,
) -> Result<ClearRemains, Failure> {
    let (mut data, mut metadata_files) = (Vec::new(), Vec::new());
    let place = table_place(&request.table_location)?;
    if let Some(data_place) = data_place {
        data = files_below(files, &format!("{}/{DATA_FOLDER}", table_place(data_place)?))?;
        metadata_files = files_below(files, &format!("{place}/{METADATA_FOLDER}"))?;
    }

    let mut remains = ClearRemains::default();
    let mut references = References::of_live_files();
    let mut table = None;
    if let Some(loaded) = ask_catalog(catalog, &request.name)?.filter(|table| table.is_iceberg() && !table.tombstone) {
        let location = &loaded.metadata_location;
        let metadata = table.insert(metadata_for_reading(files, location)?);
        remains.head = Some(parse::<Head>(location, &read(files, location)?)?.of(&loaded));
        // Another table may have the name by now. It keeps the files that it lists, but its settings are about its own files.
        let is_created = metadata.properties().get(SKEIN_MIGRATION) == Some(&request.migration.to_string());
        let was_written = is_created || request.has_written;
        remains.is_gc_disabled = was_written && is_gc_disabled(metadata) && !request.is_adopted;
        let earlier_runs = metadata.snapshots().filter(|snapshot| is_of_earlier_run(request, snapshot));
        let sequences: BTreeSet<i64> = earlier_runs.map(|snapshot| snapshot.sequence_number()).collect();
        // Other writers' snapshots between a load and its rollback list its files too.
        let between = sequences.first().zip(sequences.last()).map_or(0..0, |(first, last)| first + 1..*last);
        for snapshot in metadata.snapshots() {
            let is_own = summary(snapshot, SKEIN_MIGRATION).is_some();
            let is_current = Some(snapshot.snapshot_id()) == metadata.current_snapshot_id();
            if is_clear(request, snapshot, is_current) || between.contains(&snapshot.sequence_number()) {
                remains.snapshots.push(ClearSnapshot { id: snapshot.snapshot_id(), is_own });
            } else if summary(snapshot, SKEIN_MIGRATION) == Some(&request.migration.to_string()) {
                references.add_snapshot(files, metadata, snapshot)?;
            }
        }
    }
    remains.snapshots.sort_unstable_by_key(|snapshot| snapshot.id);
    if data_place.is_none() {
        return Ok(remains);
    }
    // A round keeps an earlier file whose rows the mask does not change.
    let masked: BTreeSet<String> = references.locations().map(|location| key(location).to_owned()).collect();
    if let Some(table) = &table {
        references.add_table(files, table)?;
    }
    references.add_other_tables(files, &place, table.as_ref())?;
    let needed: BTreeSet<&str> = references.locations().map(key).collect();

    let mut unneeded = Vec::new();
    for location in data {
        let is_needed = needed.contains(key(&location));
        if !is_staged(&location) {
            if !is_needed && !name_of(&location).starts_with(['.', '_']) {
                remains.orphan_files.push(location);
            }
        } else if is_before_mask(request, &location) && !masked.contains(key(&location)) {
            if is_needed || remains.is_gc_disabled {
                remains.listed_files.push(location);
            } else {
                unneeded.push(location);
            }
        }
    }
    if remains.is_gc_disabled {
        return Ok(remains);
    }
    metadata_files.retain(|location| !needed.contains(key(location)));
    let (metadata_files, foreign): (Vec<_>, Vec<_>) =
        metadata_files.into_iter().partition(|location| metadata_try(location).is_some());
    // Another writer's manifests have the bounds of its files.
    remains.orphan_files.extend(foreign.into_iter().filter(|location| is_manifest(location)));
    // Other runs may be waiting for their commit. While the name is free, one of them may be adopting files.
    let is_gone = |file: &String| {
        !needed.contains(key(file)) && if is_staged(file) { is_before_mask(request, file) } else { table.is_some() }
    };
    let (lists, manifests) = clear_metadata(files, metadata_files, is_gone)?;
    // Only its manifests tell that a list is obsolete, so they go after it.
    for (locations, proof) in [
        (unneeded, Unpublished::StagedFile(request.migration)),
        (lists, Unpublished::ExpiredMetadata),
        (manifests, Unpublished::ExpiredMetadata),
    ] {
        let delete = |location: &String| files.delete(location, proof);
        try_side_by_side(&place, &locations, delete).or_failure("deleting files with clear values", &place)?;
    }
    Ok(remains)
}

fn summary<'a>(snapshot: &'a Snapshot, name: &str) -> Option<&'a String> {
    snapshot.summary().additional_properties.get(name)
}

/// The current snapshot may be from before the mask only because the mask changed no row, as in an empty table of rejects.
fn is_clear(request: &PurgeRequest, snapshot: &Snapshot, is_current: bool) -> bool {
    is_of_earlier_run(request, snapshot) && !is_current || request.clear_sequences.contains(&snapshot.sequence_number())
}

fn is_of_earlier_run(request: &PurgeRequest, snapshot: &Snapshot) -> bool {
    let run = summary(snapshot, "skein.run").and_then(|run| run.parse::<u32>().ok());
    summary(snapshot, SKEIN_MIGRATION) == Some(&request.migration.to_string())
        && run.is_some_and(|run| run < request.masked_from.0)
}

fn is_before_mask(request: &PurgeRequest, location: &str) -> bool {
    request.run_of(location).is_some_and(|run| run < request.masked_from)
}

/// Of Skein's `unlisted` manifests, those with the bounds of a file that `is_gone`. Before them, the manifest lists and
/// statistics that were written with them.
fn clear_metadata(
    files: &Files,
    unlisted: Vec<String>,
    is_gone: impl Fn(&String) -> bool,
) -> Result<(Vec<String>, Vec<String>), Failure> {
    let (candidates, mut lists): (Vec<_>, Vec<_>) = unlisted.into_iter().partition(|location| is_manifest(location));
    let mut manifests = Vec::new();
    for location in candidates {
        let decode = |bytes: &[u8]| read_locations(bytes).map_err(|why| unreadable(&location, &why));
        if read_decoded(files, &location, decode)?.iter().any(&is_gone) {
            manifests.push(location);
        }
    }
    let tries: BTreeSet<_> = manifests.iter().map(|location| metadata_try(location)).collect();
    lists.retain(|location| tries.contains(&metadata_try(location)));
    Ok((lists, manifests))
}

fn is_manifest(location: &str) -> bool {
    let name = name_of(location);
    name.strip_suffix(".avro").is_some() && !name.starts_with("snap-") && !name.starts_with('.')
}

fn name_of(location: &str) -> &str {
    location.rsplit('/').next().unwrap_or(location)
}

/// Whether a file has the name of one that Skein has written, or has begun to write.
fn is_staged(location: &str) -> bool {
    let name = name_of(location);
    parse_staged_name(unfinished_name(name).unwrap_or(name)).is_some()
}

/// Identifies a file however its folder is spelt: by its name, and for Skein's data files also by their migration and run. Two
/// files with one key keep each other.
fn key(location: &str) -> &str {
    let folders = if is_staged(location) { 2 } else { 0 };
    location.rmatch_indices('/').nth(folders).map_or(location, |(at, _)| &location[at + 1..])
}

/// The locations of all files below a folder. Links are left out.
fn files_below(files: &Files, folder: &str) -> Result<Vec<String>, Failure> {
    let list = || -> io::Result<Vec<String>> {
        if is_object(folder) {
            let objects = files.list_below(folder, usize::MAX)?.into_iter().filter(|(_, stat)| stat.bytes > 0);
            return Ok(objects.map(|(path, _)| format!("{folder}/{path}")).collect());
        }
        let mut found = Vec::new();
        let mut folders = vec![path_of(folder).map_err(|error| io::Error::other(error.to_string()))?];
        while let Some(folder) = folders.pop() {
            let entries = match std::fs::read_dir(folder) {
                Err(error) if error.kind() == ErrorKind::NotFound => continue,
                entries => entries?,
            };
            for entry in entries {
                let entry = entry?;
                match entry.file_type()? {
                    kind if kind.is_dir() => folders.push(entry.path()),
                    kind if kind.is_file() => found.push(entry.path().to_string_lossy().into_owned()),
                    _ => {}
                }
            }
        }
        found.sort_unstable();
        Ok(found)
    };
    match list() {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        listed => listed.or_failure("listing files with clear values", folder),
    }
}
