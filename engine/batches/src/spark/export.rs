//! The record of an exported source file: where its rows are, and what Spark computed over the source.

use std::collections::BTreeMap;
use std::io;

use iceberg::spec::PrimitiveLiteral;
use serde::{Deserialize, Serialize};
use skein_engine_catalogs::iceberg::read::ListedFile;
use skein_engine_storage::failure::{OrFailure, OrInternal};
use skein_model::data_plane::{BatchRequest, Failure, SparkExport, StagingId};
use skein_model::sums::SignedSum;
use skein_model::time::zone::Zone;

use super::{StagingFolder, unreadable, unusable};
use crate::hiveserver2::Rows;

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct ExportRecord {
    /// Locations of Parquet files, in the order that numbers the rows.
    pub(crate) data_files: Vec<String>,
    pub(crate) rows: u64,
    /// `spark64` of the rows, then of each column. Empty without rows.
    pub(crate) sums: Vec<SignedSum>,
    /// The zone in which Spark has parsed timestamps. Earlier releases did not record it.
    #[serde(default)]
    pub(crate) zone: Option<Zone>,
}

/// Asks for the session's zone, which an export's settings have made that of the JVM.
pub(super) const ZONE_QUERY: &str = "SELECT current_timezone()";

/// Reads the answer to [`ZONE_QUERY`].
pub(super) fn zone(answer: &Rows) -> Result<Zone, Failure> {
    let name = answer.first().and_then(|row| row.first()).cloned().flatten().unwrap_or_default();
    Zone::try_from(name).map_err(|error| unusable(format!("the time zone of its JVM is unknown: {error}")))
}

/// Joins the answer to the query of checksums with the staging table's files.
pub(super) fn records(
    export: &SparkExport,
    answer: &Rows,
    data_files: Vec<ListedFile>,
) -> Result<BTreeMap<u32, ExportRecord>, Failure> {
    let mut records: BTreeMap<_, _> = export.files.iter().map(|file| (*file, ExportRecord::default())).collect();
    for row in answer {
        let parsed = parse(row).filter(|(file, _)| records.contains_key(file));
        let (file, record) = parsed.ok_or_else(|| unusable(format!("{row:?} is no checksum of the range")))?;
        records.insert(file, record);
    }
    for data_file in data_files {
        let record = match data_file.partition[..] {
            [Some(PrimitiveLiteral::Int(file))] => records.get_mut(&file.cast_unsigned()),
            _ => None,
        };
        let stray = || unusable(format!("{} is of no partition of the range", data_file.location));
        record.ok_or_else(stray)?.data_files.push(data_file.location);
    }
    Ok(records)
}

fn parse(row: &[Option<String>]) -> Option<(u32, ExportRecord)> {
    let [Some(file), Some(rows), sums @ ..] = row else { return None };
    let sums = sums.iter().map(|sum| sum.as_ref()?.parse().ok()).collect::<Option<_>>()?;
    Some((file.parse().ok()?, ExportRecord { data_files: Vec::new(), rows: rows.parse().ok()?, sums, zone: None }))
}

fn location(folder: &StagingFolder<'_>, request: &BatchRequest, file: u32) -> String {
    format!("{}/export-{file}.json", folder.of_table(StagingId::of_exports(request)))
}

impl ExportRecord {
    /// An earlier record stays: a batch may have numbered its rows.
    pub(super) fn store(&self, folder: &StagingFolder<'_>, request: &BatchRequest, file: u32) -> Result<(), Failure> {
        let location = location(folder, request, file);
        let bytes = serde_json::to_vec(self).or_internal("recording an export")?;
        match folder.files.write_new(&location, &bytes) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
            written => written.or_failure("recording an export", &location),
        }
    }

    pub(crate) fn load(folder: &StagingFolder<'_>, request: &BatchRequest, file: u32) -> Result<Self, Failure> {
        let location = location(folder, request, file);
        let record = folder.files.read(&location).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?));
        record.map_err(|error| unreadable(&location, &error))
    }
}
