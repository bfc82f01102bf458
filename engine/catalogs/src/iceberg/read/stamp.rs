//! Checks data files without reading them.

use std::io::{self, ErrorKind};
use std::path::Path;

use skein_engine_storage::failure::of_io;
use skein_engine_storage::files::{Files, Opened, Stat};
use skein_engine_storage::fingerprint::Identity;
use skein_model::connection::is_object;
use skein_model::data_plane::{Failure, FileReading};
use skein_model::round::TargetFile;

use crate::iceberg::names::table_place;
use crate::iceberg::table::spelt;

/// A value, or the damage that a file has.
pub(in crate::iceberg) type OrDamage<T> = Result<T, String>;

/// The time and version of a file that is in the store with its recorded length.
pub(in crate::iceberg) fn stamp_of(files: &Files, file: &TargetFile) -> Result<OrDamage<String>, Failure> {
    let place = table_place(&file.location)?;
    let found =
        if is_object(&place) { files.stat_object(&place).map(Identity::from) } else { Identity::at(Path::new(&place)) };
    judged(file, found)
}

/// Opens a file that has its recorded length, and returns it with its stamp. In a store, one request gives both.
pub(in crate::iceberg) fn open_stamped(
    files: &Files,
    file: &TargetFile,
) -> Result<OrDamage<(Opened, String)>, Failure> {
    let location = spelt(files, &file.location);
    // The stamp must be from before any byte is read.
    let on_disk = if is_object(&location) { None } else { Some(stamp_of(files, file)?) };
    let opened = match files.open(&location) {
        Ok(opened) => opened,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Err("it is missing".to_owned())),
        Err(error) => return Err(of_io("reading a data file", &location, &error)),
    };
    let stamp = match (on_disk, opened.stat()) {
        (Some(stamp), _) => stamp,
        (None, Some(stat)) => judged(file, Ok(stat.clone().into()))?,
        (None, None) => stamp_of(files, file)?,
    };
    Ok(stamp.map(|stamp| (opened, stamp)))
}

/// Whether a listing shows the version of a file that `reading` is about.
pub(in crate::iceberg) fn is_listed_as_read(file: &TargetFile, reading: &FileReading, listed: &Stat) -> bool {
    let FileReading::Read { stamp, .. } = reading else { return false };
    listed.bytes == file.bytes && listed.has_stamp(stamp) && reading.holds_for(file, stamp)
}

fn judged(file: &TargetFile, found: io::Result<Identity>) -> Result<OrDamage<String>, Failure> {
    match found {
        Ok(found) if found.bytes == file.bytes => Ok(Ok(found.stamp())),
        Ok(found) => Ok(Err(format!("it has {} bytes, and {} were written", found.bytes, file.bytes))),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Err("it is missing".to_owned())),
        Err(error) => Err(of_io("checking a data file", &file.location, &error)),
    }
}
