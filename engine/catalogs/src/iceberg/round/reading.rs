//! Reads the data files of a published table to their end. A damaged file is a finding; a store that cannot be asked is a failure.

use std::collections::HashMap;
use std::panic::{AssertUnwindSafe, catch_unwind};

use iceberg::spec::TableMetadata;
use skein_engine_rows::checksum::{ChecksumError, EvolvedHasher};
use skein_engine_storage::cancel::Cancel;
use skein_engine_storage::failure::{internal, of_io};
use skein_engine_storage::files::{Files, Opened, WantedFile, try_side_by_side};
use skein_model::data_plane::{
    Failure, FileMatch, FileReading, FileReadings, FindRowsRequest, FoundRows, ReadFilesRequest,
};
use skein_model::plan::PlanTarget;
use skein_model::problem::Code;
use skein_model::round::{FieldIds, TargetFile};
use skein_model::sums::RowSum;

use crate::iceberg::read::{OrDamage, Scan, is_listed_as_read, open_stamped, stamp_of};
use crate::iceberg::table::{metadata_at, spelt};

/// An entry of a hash map that has just grown.
const BYTES_PER_WANTED_ROW: u64 = 96;

/// Reads the files of a request.
///
/// # Errors
/// When the store cannot be asked.
pub fn read_files(files: &Files, request: &ReadFilesRequest, cancel: &Cancel) -> Result<FileReadings, Failure> {
    let metadata = metadata_at(files, &request.metadata_location)?;
    let reader = DataFileReader { files, metadata: &metadata, target: &request.target, cancel };
    let mut readings = readings_that_hold(files, request)?;
    let unread = request.files.iter().filter(|file| !readings.contains_key(&file.location));
    let (hashed, summed): (Vec<_>, Vec<_>) = unread.partition(|file| file.content.is_some());
    let hashes = try_side_by_side(&request.metadata_location, &hashed, |file| reader.read(file))?;
    readings.extend(hashed.iter().map(|file| file.location.clone()).zip(hashes));
    // Decoding takes a row group's memory, so these files are decoded one by one.
    let ahead = reading_data_files(files, summed.iter().copied());
    let reader = DataFileReader { files: &ahead, ..reader };
    for file in summed {
        readings.insert(file.location.clone(), reader.read(file)?);
    }
    Ok(readings)
}

/// The earlier readings of those files that the store still has in the same version.
fn readings_that_hold(files: &Files, request: &ReadFilesRequest) -> Result<FileReadings, Failure> {
    let earlier: Vec<_> =
        request.files.iter().filter_map(|file| Some((file, request.earlier.get(&file.location)?))).collect();
    let unconfirmed = files.unconfirmed_by_listing(
        &earlier,
        |(file, _)| spelt(files, &file.location),
        |(file, reading), listed| is_listed_as_read(file, reading, listed),
    );
    let stamps = try_side_by_side(&request.metadata_location, &unconfirmed, |(file, _)| stamp_of(files, file))?;
    let mut readings: FileReadings =
        earlier.iter().map(|(file, reading)| (file.location.clone(), (*reading).clone())).collect();
    for ((file, reading), stamp) in unconfirmed.into_iter().zip(stamps) {
        if !stamp.is_ok_and(|stamp| reading.holds_for(file, &stamp)) {
            readings.remove(&file.location);
        }
    }
    Ok(readings)
}

/// The same files for a caller that will read these data files to their end, in this order.
pub fn reading_data_files<'a>(files: &Files, wanted: impl IntoIterator<Item = &'a TargetFile>) -> Files {
    files.reading(wanted.into_iter().map(|file| WantedFile::whole(spelt(files, &file.location), file.bytes)))
}

/// Reads data files of one table.
pub struct DataFileReader<'a> {
    /// Access to the store that holds the data files.
    pub files: &'a Files,
    /// The state of the table whose files are read.
    pub metadata: &'a TableMetadata,
    /// The columns that the rows are hashed over.
    pub target: &'a PlanTarget,
    /// Stops the reading when the caller no longer waits.
    pub cancel: &'a Cancel,
}

impl DataFileReader<'_> {
    /// Compares a file with its content hash, or sums its rows if it has none.
    pub fn read(&self, file: &TargetFile) -> Result<FileReading, Failure> {
        match self.open(file)? {
            Ok((opened, stamp)) => self.read_opened(file, &opened, stamp),
            Err(why) => Ok(FileReading::Damaged(why)),
        }
    }

    /// The open file and its stamp, or its damage if it is missing or has another length.
    pub fn open(&self, file: &TargetFile) -> Result<OrDamage<(Opened, String)>, Failure> {
        self.cancel.check()?;
        open_stamped(self.files, file)
    }

    /// [Reads](Self::read) a file that is open. Bytes that were hashed during an earlier pass are not downloaded again.
    pub fn read_opened(&self, file: &TargetFile, opened: &Opened, stamp: String) -> Result<FileReading, Failure> {
        let location = spelt(self.files, &file.location);
        let failed = |error: std::io::Error| of_io("reading a data file", &location, &error);
        if let Some(content) = file.content {
            return Ok(if opened.hash().map_err(failed)? == (file.bytes, content) {
                FileReading::Read { stamp, rows: None }
            } else {
                FileReading::Damaged("its bytes are not those that were written".to_owned())
            });
        }
        let mut rows = self.sum(&location, opened)?;
        if rows.is_err() {
            // Codecs report bad bytes as I/O errors. The file is to blame if the store delivers all of it, and it fails again.
            self.files.forget_download(&location);
            let again = self.files.open(&location).map_err(failed)?;
            again.hash().map_err(failed)?;
            rows = self.sum(&location, &again)?;
        }
        Ok(match rows {
            Ok(rows) => FileReading::Read { stamp, rows: Some(rows) },
            Err(why) => FileReading::Damaged(format!("it cannot be decoded ({why})")),
        })
    }

    fn sum(&self, location: &str, opened: &Opened) -> Result<OrDamage<RowSum>, Failure> {
        let mut sum = RowSum::default();
        Ok(self.each_hash(location, opened, |row| sum.add(row))?.map(|()| sum))
    }

    /// The ids of the table's present columns. One that its owners have added changes no hash while it is null.
    fn field_ids(&self) -> Vec<FieldIds> {
        let known = self.target.field_ids();
        let fields = self.metadata.current_schema().as_struct().fields().iter();
        let added = |id| FieldIds { id, first_nested: 0, is_added: true };
        fields.map(|field| known.iter().find(|ids| ids.id == field.id).copied().unwrap_or(added(field.id))).collect()
    }

    fn each_hash(&self, location: &str, opened: &Opened, mut take: impl FnMut(u128)) -> Result<OrDamage<()>, Failure> {
        let refused = |error: ChecksumError| internal("summing a data file", error);
        let files = self.files.with_open_file(location, opened);
        let mut scan = Scan::of_files(&files, self.metadata, vec![location.to_owned()], None)?;
        let mut hasher = EvolvedHasher::new(&scan.schema(), &self.field_ids()).map_err(refused)?;
        loop {
            self.cancel.check()?;
            match catch_unwind(AssertUnwindSafe(|| scan.next())) {
                Ok(None) => return Ok(Ok(())),
                Ok(Some(Ok(batch))) => hasher.hash(&batch).map_err(refused)?.into_iter().for_each(&mut take),
                Ok(Some(Err(failure))) if matches!(failure.code(), Code::Io | Code::StagedFileChanged) => {
                    return Ok(Err(failure.problem.why.replace(&format!("{location}: "), "")));
                }
                Ok(Some(Err(failure))) => return Err(failure),
                Err(_) => return Ok(Err("the Parquet decoder panicked".to_owned())),
            }
        }
    }

    /// Shows the hash of each row of a file, or names the file and its damage.
    fn hashes_of(&self, file: &TargetFile, take: impl FnMut(u128)) -> Result<OrDamage<()>, Failure> {
        let read = match self.open(file)? {
            Ok((opened, _)) => self.each_hash(&spelt(self.files, &file.location), &opened, take)?,
            Err(why) => Err(why),
        };
        Ok(read.map_err(|why| format!("{}: {why}", file.location)))
    }
}

/// Looks for the rows of some files in others, by their hashes. All files are read once for each part of the hashes that fits
/// into memory.
///
/// # Errors
/// When the store cannot be asked.
pub fn find_rows(files: &Files, request: &FindRowsRequest, cancel: &Cancel) -> Result<FoundRows, Failure> {
    let metadata = metadata_at(files, &request.metadata_location)?;
    let rows: u64 = request.wanted.iter().map(|file| file.rows).sum();
    let parts = u128::from((rows * BYTES_PER_WANTED_ROW).div_ceil(request.memory_bytes.max(1)).max(1));
    let mut matches = vec![FileMatch::default(); request.candidates.len()];
    for part in 0..parts {
        let ahead = reading_data_files(files, request.wanted.iter().chain(&request.candidates));
        let reader = DataFileReader { files: &ahead, metadata: &metadata, target: &request.target, cancel };
        let mut wanted: HashMap<u128, u64> = HashMap::new();
        for file in &request.wanted {
            let remember = |row: u128| {
                if row % parts == part {
                    *wanted.entry(row).or_default() += 1;
                }
            };
            if let Err(why) = reader.hashes_of(file, remember)? {
                return Ok(Err(why));
            }
        }
        for (file, sums) in request.candidates.iter().zip(&mut matches) {
            let look_up = |row: u128| {
                if row % parts == part {
                    sums.all.add(row);
                }
                if let Some(left @ 1..) = wanted.get_mut(&row) {
                    *left -= 1;
                    sums.found.add(row);
                }
            };
            if let Err(why) = reader.hashes_of(file, look_up)? {
                return Ok(Err(why));
            }
        }
    }
    Ok(Ok(matches))
}
