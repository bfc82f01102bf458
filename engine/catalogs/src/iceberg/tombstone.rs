//! Tombstones: empty tables that keep a name, so that a late registration of a withdrawn table is refused.
//!
//! In: a plan and a run. Out: a metadata file. Holds: nothing. Not here: pointing the name at it (`catalog`).

use skein_engine_storage::failure;
use skein_engine_storage::files::Files;
use skein_model::data_plane::{Failure, TombstoneRequest};

use super::metadata::{MetadataPart, document};
use super::names::{MetadataNames, TOMBSTONE};
use super::schema::TableShape;
use super::stage::write_metadata_files;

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
pub(super) fn metadata(request: &TombstoneRequest, location: &str) -> Result<Vec<u8>, Failure> {
    let shape = TableShape::of(&request.plan.target)?;
    let at_millis = i64::try_from(request.at_millis)
        .map_err(|_| failure::internal("writing a tombstone", "a time is beyond 63 bits"))?;
    let part = MetadataPart {
        plan: &request.plan,
        run: request.run,
        location,
        shape: &shape,
        uuid: request.uuid,
        at_millis,
        snapshot: None,
        tombstone: true,
    };
    Ok(document(&part))
}
