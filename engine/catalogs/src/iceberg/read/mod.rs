//! Reading a table back the way its readers will: metadata file, manifest list, manifests, data files.
//!
//! In: a metadata location, the ledger's list of files. Out: what differs, rows. Holds: nothing.
//! Not here: writing, judging (the control plane), row checksums (`batch`).
//!
//! Everything is parsed by iceberg-rust, `manifest_reader` and parquet, never by the code that wrote it.

use std::collections::HashMap;

use iceberg::spec::{
    DataContentType, FieldSummary, ManifestContentType, ManifestFile, PrimitiveLiteral, TableMetadata,
};
use skein_engine_storage::failure;
use skein_engine_storage::files::{Files, Stat, try_side_by_side};
use skein_model::data_plane::{Failure, FileReading, ReadRequest, StagedFile, TableReading};
use skein_model::hash::Hash256;
use skein_model::plan::change::is_placed;
use skein_model::problem::{Code, Problem};
use skein_model::round::TargetFile;
use skein_model::sums::Sum128;

use super::folder;
use super::manifest_reader::{read_list, read_manifest};
use super::names::table_place;
use super::partition::partition_of;
use super::schema::TableShape;
use super::table::reading_manifests;

mod partition_read;
mod round;
mod scan;
mod stamp;
#[cfg(test)]
mod tests;

pub use partition_read::PartitionReader;
pub(super) use partition_read::may_contain;
pub use scan::Scan;
pub(super) use stamp::{OrDamage, is_listed_as_read, open_stamped, stamp_of};

/// Sentences about differences that are kept; the first few tell what is wrong.
const MAX_SENTENCES: usize = 20;

/// A table's metadata, read and parsed.
#[derive(Debug)]
pub struct Contents {
    /// Hash of the metadata file.
    pub metadata_hash: Hash256,
    /// The metadata.
    pub metadata: TableMetadata,
    /// The current snapshot's manifests; none without a snapshot.
    pub manifests: Vec<ReadManifest>,
    /// `total-records` of the current snapshot's summary; 0 without a snapshot.
    pub summary_rows: u64,
}

/// A manifest and what it lists.
#[derive(Debug)]
pub struct ReadManifest {
    /// Its location.
    pub location: String,
    /// The ranges of partition values that the manifest list promises.
    pub partitions: Vec<FieldSummary>,
    /// Files that the manifest list promises.
    pub promised_files: u64,
    /// Rows that the manifest list promises.
    pub promised_rows: u64,
    /// Data files that are alive.
    pub files: Vec<ListedFile>,
}

/// A data file as a manifest lists it.
#[derive(Debug, Clone, PartialEq)]
pub struct ListedFile {
    /// Its location.
    pub location: String,
    /// Length in bytes.
    pub bytes: u64,
    /// Rows.
    pub rows: u64,
    /// Its partition.
    pub partition: Vec<Option<PrimitiveLiteral>>,
}

impl Contents {
    /// Reads the metadata file at `location` and all that it names, data files excepted.
    ///
    /// # Errors
    /// When something is missing or cannot be parsed.
    pub fn read(files: &Files, location: &str) -> Result<Self, Failure> {
        Self::of(files, location, &read_file(files, location)?)
    }

    fn of(files: &Files, location: &str, bytes: &[u8]) -> Result<Self, Failure> {
        let metadata: TableMetadata =
            super::metadata::file::parse(bytes).map_err(|error| damaged(location, &error.to_string()))?;
        let (mut manifests, mut summary_rows) = (Vec::new(), 0);
        if let Some(snapshot) = metadata.current_snapshot() {
            let total =
                snapshot.summary().additional_properties.get("total-records").and_then(|total| total.parse().ok());
            summary_rows = total.ok_or_else(|| damaged(location, "its snapshot's summary has no total-records"))?;
            let list = snapshot.manifest_list();
            let listed = read_list(&read_file(files, list)?).map_err(|why| damaged(list, &why))?;
            let ahead = reading_manifests(files, &listed);
            for manifest in listed {
                manifests.push(ReadManifest::read(&ahead, &metadata, manifest)?);
            }
        }
        Ok(Self { metadata_hash: Hash256::of(bytes), metadata, manifests, summary_rows })
    }

    /// All data files, manifest by manifest.
    pub fn files(&self) -> impl Iterator<Item = &ListedFile> {
        self.manifests.iter().flat_map(|manifest| &manifest.files)
    }
}

impl ReadManifest {
    fn read(from: &Files, metadata: &TableMetadata, listed: ManifestFile) -> Result<Self, Failure> {
        let location = listed.manifest_path.clone();
        let bytes = read_file(from, &location)?;
        let promised = u64::try_from(listed.manifest_length).unwrap_or(0);
        if promised != bytes.len() as u64 {
            return Err(damaged(
                &location,
                &format!("it has {} bytes, the manifest list says {promised}", bytes.len()),
            ));
        }
        if listed.content != ManifestContentType::Data {
            return Err(damaged(&location, "it lists deletions, which a new table has none of"));
        }
        let manifest = read_manifest(&bytes, metadata, &listed).map_err(|why| damaged(&location, &why))?;
        let mut files = Vec::with_capacity(manifest.entries.len());
        for entry in manifest.entries.iter().filter(|entry| entry.is_alive()) {
            let file = entry.data_file();
            if file.content_type() != DataContentType::Data {
                return Err(damaged(&location, &format!("{} is not a data file", file.file_path())));
            }
            let partition = super::table::partition_of(entry);
            let (bytes, rows) = (file.file_size_in_bytes(), file.record_count());
            files.push(ListedFile { location: file.file_path().to_owned(), bytes, rows, partition });
        }
        Ok(Self {
            location,
            partitions: listed.partitions.unwrap_or_default(),
            promised_files: u64::from(listed.added_files_count.unwrap_or(0)),
            promised_rows: listed.added_rows_count.unwrap_or(0),
            files,
        })
    }
}

/// Reads a staged table or snapshot and compares it with the ledger's list: metadata, manifests, lengths and, if the plan wants
/// checksums, the content of every file; then one partition through its filter.
///
/// # Errors
/// When the metadata cannot be read at all. What merely differs is in the reading.
pub fn read_staged(from: &Files, request: &ReadRequest) -> Result<TableReading, Failure> {
    let shape = TableShape::of(&request.plan.target)?;
    if let Some(snapshot) = &request.snapshot {
        return round::read_round(from, request, snapshot, &shape);
    }
    let location = &request.table.metadata_location;
    // A table that its catalog places has no draft.
    let read = if is_placed(&request.plan.target.location) { folder::read } else { folder::read_unpublished };
    let bytes = read(from, location).map_err(|error| unread(location, &error))?;
    let contents = Contents::of(from, location, &bytes)?;
    let mut differences = Differences::default();
    compare_metadata(request, &shape, &contents, &mut differences);
    let files_compared = compare_files(from, request, &shape, &contents, &mut differences)?;
    let partition_read = partition_read::check(from, request, &shape, &contents)?;
    Ok(TableReading {
        metadata_hash: contents.metadata_hash,
        files: contents.files().count() as u64,
        manifest_rows: contents.files().map(|file| file.rows).sum(),
        summary_rows: contents.summary_rows,
        files_compared,
        file_differences: differences.into_sentences(),
        partition_read,
    })
}

/// Sentences, of which the first few are kept and all are counted.
#[derive(Default)]
struct Differences {
    sentences: Vec<String>,
    count: usize,
}

impl Differences {
    fn add(&mut self, sentence: String) {
        self.count += 1;
        if self.sentences.len() < MAX_SENTENCES {
            self.sentences.push(sentence);
        }
    }

    fn into_sentences(mut self) -> Vec<String> {
        let more = self.count - self.sentences.len();
        if more > 0 {
            self.sentences.push(format!("and {more} more differences"));
        }
        self.sentences
    }
}

fn compare_metadata(request: &ReadRequest, shape: &TableShape, contents: &Contents, differences: &mut Differences) {
    let (metadata, location) = (&contents.metadata, &request.table.metadata_location);
    if metadata.uuid() != request.table.uuid.0 {
        differences.add(format!(
            "{location}: the table's uuid is {}, expected {}",
            metadata.uuid(),
            request.table.uuid
        ));
    }
    if metadata.current_schema().as_struct() != shape.schema.as_struct() {
        differences.add(format!("{location}: its columns are not the plan's"));
    }
    if metadata.default_partition_spec().fields() != shape.spec.fields() {
        differences.add(format!("{location}: its partition fields are not the plan's"));
    }
    if metadata.default_sort_order().as_ref() != &shape.sort {
        differences.add(format!("{location}: its sort order is not the plan's"));
    }
    if metadata.format_version() as u8 != shape.format_version {
        differences.add(format!("{location}: its format version is {}, not the plan's", metadata.format_version()));
    }
    for manifest in &contents.manifests {
        let (files, rows) = (manifest.files.len() as u64, manifest.files.iter().map(|file| file.rows).sum::<u64>());
        if (files, rows) != (manifest.promised_files, manifest.promised_rows) {
            let (promised_files, promised_rows) = (manifest.promised_files, manifest.promised_rows);
            differences.add(format!(
                "{}: it lists {files} files with {rows} rows, the manifest list says {promised_files} with {promised_rows}",
                manifest.location
            ));
        }
    }
}

/// Compares every listed file with the ledger's record of it, and with the disk; how many were looked at on the disk.
fn compare_files(
    from: &Files,
    request: &ReadRequest,
    shape: &TableShape,
    contents: &Contents,
    differences: &mut Differences,
) -> Result<u64, Failure> {
    let mut recorded: HashMap<String, &StagedFile> = HashMap::with_capacity(request.files.len());
    for file in request.files.iter() {
        if recorded.insert(from.published(&table_place(&file.location)?), file).is_some() {
            differences.add(format!("{}: the ledger has it twice", file.location));
        }
    }
    let mut compared = Vec::new();
    for listed in contents.files() {
        let Some(file) = recorded.remove(&listed.location) else {
            differences.add(format!(
                "{}: the manifests list it, the ledger does not (or they list it twice)",
                listed.location
            ));
            continue;
        };
        let partition = partition_of(shape, file)?;
        if (listed.bytes, listed.rows, &listed.partition) != (file.bytes, file.rows, &partition) {
            let found = format!("{} bytes, {} rows, partition {:?}", listed.bytes, listed.rows, listed.partition);
            let expected = format!("{} bytes, {} rows, partition {partition:?}", file.bytes, file.rows);
            differences.add(format!("{}: the manifests say {found}; the ledger says {expected}", listed.location));
        }
        compared.push(file);
    }
    // Adopted files are compared with the plan when the source is listed again.
    compare_with_store(from, request, compared.iter().copied().filter(|file| file.adopted.is_none()), differences)?;
    let mut missing: Vec<&StagedFile> = recorded.into_values().collect();
    missing.sort_by(|one, other| one.location.cmp(&other.location));
    missing
        .iter()
        .for_each(|file| differences.add(format!("{}: the ledger has it, the manifests do not", file.location)));
    Ok(compared.len() as u64)
}

/// Compares written files with the store in the cheapest way that proves them: by the staging's findings, by a listing, by a
/// request for the stamp, or by reading them.
fn compare_with_store<'a>(
    from: &Files,
    request: &ReadRequest,
    written: impl Iterator<Item = &'a StagedFile>,
    differences: &mut Differences,
) -> Result<(), Failure> {
    let checked = &request.checked;
    let needs_hash = request.plan.checks.final_checksum;
    let mut listable = Vec::new();
    let mut requested = Vec::new();
    for file in written {
        let was_seen = checked.present_stamps.contains_key(&file.location);
        match checked.readings.get(&file.location) {
            Some(FileReading::Damaged(why)) => differences.add(format!("{}: {why}", file.location)),
            Some(reading) if checked.shows_version(file, reading) => {}
            None if needs_hash => requested.push(file),
            None if was_seen => {}
            _ => listable.push(file),
        }
    }
    let is_expected = |file: &&StagedFile, listed: &Stat| match checked.readings.get(&file.location) {
        Some(reading) => is_listed_as_read(&TargetFile::of(file), reading, listed),
        None => listed.bytes == file.bytes,
    };
    requested.extend(from.unconfirmed_by_listing(&listable, |file| file.location.clone(), is_expected));
    let compare = |file: &&StagedFile| match checked.readings.get(&file.location) {
        Some(reading) if still_holds(from, file, reading)? => Ok(None),
        Some(_) => compare_with_disk(from, file, true),
        None => compare_with_disk(from, file, needs_hash),
    };
    for sentence in try_side_by_side(&request.table.metadata_location, &requested, compare)?.into_iter().flatten() {
        differences.add(sentence);
    }
    Ok(())
}

pub(super) fn other_content(file: &StagedFile, found: Sum128) -> String {
    format!("the hash of its content is {found}, that of what was written {}", file.content)
}

/// Whether a file has the length, time and version that it had before a batch hashed it.
fn still_holds(from: &Files, file: &StagedFile, reading: &FileReading) -> Result<bool, Failure> {
    let file = TargetFile::of(file);
    Ok(file.content.is_some() && stamp_of(from, &file)?.is_ok_and(|stamp| reading.holds_for(&file, &stamp)))
}

fn compare_with_disk(from: &Files, file: &StagedFile, content: bool) -> Result<Option<String>, Failure> {
    let place = &file.location;
    let found = if content { from.hash(place) } else { from.length(place).map(|bytes| (bytes, file.content)) };
    match found {
        Ok((bytes, _)) if bytes != file.bytes => {
            Ok(Some(format!("{}: it has {bytes} bytes, {} were written", file.location, file.bytes)))
        }
        Ok((_, hash)) if hash != file.content => Ok(Some(format!("{}: {}", file.location, other_content(file, hash)))),
        Ok(_) => Ok(None),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            Ok(Some(format!("{}: it is missing", file.location)))
        }
        Err(error) => Err(failure::of_io("reading a staged file", &file.location, &error)),
    }
}

fn read_file(files: &Files, location: &str) -> Result<Vec<u8>, Failure> {
    folder::read_unpublished(files, location).map_err(|error| unread(location, &error))
}

fn unread(location: &str, error: &std::io::Error) -> Failure {
    match error.kind() {
        std::io::ErrorKind::NotFound => damaged(location, "it is missing"),
        std::io::ErrorKind::InvalidInput => damaged(location, &error.to_string()),
        _ => failure::of_io("reading table metadata", location, error),
    }
}

fn damaged(location: &str, why: &str) -> Failure {
    staged_file_changed("a table's metadata cannot be read back", location, why)
}

pub(super) fn staged_file_changed(what: &str, location: &str, why: &str) -> Failure {
    let next =
        "Find out what changed files below the target's warehouse; then retry the migration, which writes them again";
    Failure::permanent(Problem::new(Code::StagedFileChanged, what, format!("{location}: {why}"), next))
}
