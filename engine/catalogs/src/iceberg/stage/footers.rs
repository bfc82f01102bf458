//! Reads the footers of new data files for their manifest entries.
//!
//! The request for a footer also shows the version of a remote file, and brings all bytes of a small one. These findings save the
//! read-back a second request for each file.

use std::io::ErrorKind;

use skein_engine_storage::failure::{self, OrFailure};
use skein_engine_storage::files::{Files, Opened, WantedFile};
use skein_engine_storage::fingerprint::Identity;
use skein_model::data_plane::{CheckedFiles, Failure, FileReading, StagedFile, StagedKind};
use skein_model::plan::write_properties::WriteProperties;
use skein_model::problem::Code;
use skein_model::sums::Sum128;

use crate::iceberg::adopted;
use crate::iceberg::manifest::Entry;
use crate::iceberg::names::table_place;
use crate::iceberg::partition::partition_of;
use crate::iceberg::read::{other_content, staged_file_changed};
use crate::iceberg::schema::TableShape;
use crate::iceberg::statistics::{self, FileStatistics};

/// Reads the footers of one staging.
pub(in crate::iceberg) struct Footers<'a> {
    files: &'a Files,
    pub(in crate::iceberg) findings: CheckedFiles,
}

impl<'a> Footers<'a> {
    pub(in crate::iceberg) fn new(files: &'a Files) -> Self {
        Self { files, findings: CheckedFiles::default() }
    }

    /// The entries of one manifest. It fails for a file that lacks its recorded length or row count.
    pub(in crate::iceberg) fn entries(
        &mut self,
        shape: &TableShape,
        properties: WriteProperties<'_>,
        chunk: &[StagedFile],
    ) -> Result<Vec<Entry>, Failure> {
        let written = chunk.iter().filter(|file| file.adopted.is_none());
        let ahead = self.files.reading(written.map(|file| WantedFile::footer(&file.location)));
        let mut entries = Vec::with_capacity(chunk.len());
        for file in chunk {
            if file.kind != StagedKind::Data {
                return Err(failure::internal(
                    "staging a table",
                    format!("{} holds no rows of the target", file.location),
                ));
            }
            let place = table_place(&file.location)?;
            let mut statistics = match &file.adopted {
                Some(columns) => adopted::statistics(file.rows, columns, file.layout.as_deref()),
                None => self.read(&ahead, shape, file, &place)?,
            };
            statistics.restrict(&shape.schema, properties);
            let partition = partition_of(shape, file)?;
            entries.push(Entry {
                location: ahead.published(&place),
                bytes: file.bytes,
                partition,
                statistics,
                history: None,
            });
        }
        Ok(entries)
    }

    fn read(
        &mut self,
        from: &Files,
        shape: &TableShape,
        file: &StagedFile,
        place: &str,
    ) -> Result<FileStatistics, Failure> {
        let opened = from.open(place).map_err(|error| match error.kind() {
            ErrorKind::NotFound => changed(file, "it is missing"),
            _ => failure::of_io("looking at a staged file", &file.location, &error),
        })?;
        if opened.length() != file.bytes {
            return Err(changed(file, &format!("it has {} bytes instead of {}", opened.length(), file.bytes)));
        }
        let statistics = statistics::read(&opened, &shape.schema).map_err(|error| {
            failure::of_error("reading a staged file's footer", &file.location, &error, Code::StagedFileChanged)
        })?;
        if statistics.rows != file.rows {
            return Err(changed(file, &format!("it has {} rows instead of {}", statistics.rows, file.rows)));
        }
        self.note_findings(file, &opened)?;
        Ok(statistics)
    }

    fn note_findings(&mut self, file: &StagedFile, opened: &Opened) -> Result<(), Failure> {
        let Some(stat) = opened.stat() else { return Ok(()) };
        let stamp = Identity::from(stat.clone()).stamp();
        self.findings.present_stamps.insert(file.location.clone(), stamp.clone());
        // A file that another writer has compacted has no recorded hash.
        if !opened.is_in_memory() || file.content == Sum128::default() {
            return Ok(());
        }
        let (_, hash) = opened.hash().or_failure("reading a staged file", &file.location)?;
        let reading = if hash == file.content {
            FileReading::Read { stamp, rows: None }
        } else {
            FileReading::Damaged(other_content(file, hash))
        };
        self.findings.readings.insert(file.location.clone(), reading);
        Ok(())
    }
}

fn changed(file: &StagedFile, why: &str) -> Failure {
    staged_file_changed("a staged file is not as it was recorded", &file.location, why)
}
