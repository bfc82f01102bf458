//! Tombstones: empty tables that keep a name, so that a late registration of a withdrawn table is refused.
//!
//! In: a plan and a run. Out: a metadata file. Holds: nothing. Not here: pointing the name at it (`catalog`).

use std::collections::BTreeMap;

use skein_engine_storage::failure;
use skein_engine_storage::files::Files;
use skein_model::data_plane::{Failure, TombstoneRequest};
use skein_model::ids::{Attempt, Epoch};

use super::folder::{Version, is_revealed, next_version, write_metadata_files};
use super::metadata::{MetadataPart, document};
use super::names::{MetadataNames, TOMBSTONE};
use super::schema::TableShape;

/// The version of a cover in a folder that cannot be listed. Any writer may have committed to the table, so it is higher than any
/// version that a table reaches.
const ABOVE_ALL_VERSIONS: u64 = 999_999_999;

/// In a cover, the uuid of the table that its rollback has dropped.
pub(super) const DROPPED_PROPERTY: &str = "skein.dropped";

/// Writes a tombstone's metadata file, durable when it returns; its location.
///
/// # Errors
/// When the disk refuses.
pub fn stage_tombstone(files: &Files, request: &TombstoneRequest) -> Result<String, Failure> {
    let (plan, target) = (&request.plan, &request.plan.target);
    let names = MetadataNames::of(
        files,
        &target.location,
        TOMBSTONE,
        plan.migration,
        request.run,
        request.epoch,
        request.attempt,
    )?;
    write_metadata_files(files, &[(names.metadata(), metadata(request, names.place())?)])?;
    Ok(names.metadata())
}

/// The metadata of an empty table in the folder `location`, marked as a tombstone.
fn metadata(request: &TombstoneRequest, location: &str) -> Result<Vec<u8>, Failure> {
    let shape = TableShape::of(&request.plan.target)?;
    let at_millis = i64::try_from(request.at_millis)
        .map_err(|_| failure::internal("writing a tombstone", "a time is beyond 63 bits"))?;
    let properties = BTreeMap::from_iter(request.dropped.map(|uuid| (DROPPED_PROPERTY.to_owned(), uuid.0.to_string())));
    let part = MetadataPart {
        plan: &request.plan,
        run: request.run,
        location,
        shape: &shape,
        uuid: request.uuid,
        at_millis,
        snapshot: None,
        tombstone: true,
        properties: &properties,
    };
    Ok(document(&part))
}

/// Covers the folder of a table that was rolled back.
///
/// A run has one cover, and the next run starts after it is written. A late call therefore finds that cover, or has listed
/// the folder before the next run wrote to it: it never outnumbers the next table.
///
/// # Errors
/// When the store refuses.
pub fn cover(files: &Files, request: &TombstoneRequest) -> Result<(), Failure> {
    let (plan, run) = (&request.plan, request.run);
    let names = MetadataNames::of(files, &plan.target.location, "cover", plan.migration, run, Epoch(0), Attempt(0))?;
    let version = match next_version(files, &names)? {
        Some(Version::Free(version @ 1..)) => version,
        None if !is_revealed(files, &names.numbered_metadata(ABOVE_ALL_VERSIONS))? => ABOVE_ALL_VERSIONS,
        // The folder is covered, or has no table.
        Some(_) | None => return Ok(()),
    };
    write_metadata_files(files, &[(names.numbered_metadata(version), metadata(request, names.place())?)])
}
