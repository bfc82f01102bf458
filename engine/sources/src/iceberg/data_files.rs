//! The data files of a table's current snapshot, from its manifests, and where they lie.
//!
//! In: a table's metadata. Out: [`DataFiles`]; what prevents reading them as problems. Not here: what is in them (`check`).

use std::collections::{BTreeSet, HashMap};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use iceberg::spec::{
    DataContentType, DataFile, DataFileFormat, Literal, ManifestContentType, ManifestFile, PrimitiveLiteral, Snapshot,
    Transform,
};
use skein_engine_catalogs::iceberg::manifest_reader::{ManifestSpec, read_list, read_manifest};
use skein_engine_formats::kind::SelfDescribing;
use skein_engine_formats::schema::decoding::{DecodeFailure, guarded};
use skein_engine_storage::failure::is_outage;
use skein_engine_storage::files::table_bucket;
use skein_engine_storage::fingerprint::Identity;
use skein_engine_storage::places::object;
use skein_model::note::IcebergNote;
use skein_model::partitioning::PartitionField;
use skein_model::problem::{Code, Problem};
use skein_model::round::{Partition, PartitionScope};
use skein_model::source::{DeletedRows, SourceFile, SourceFiles};

use super::deletes::{COMPACT, DeleteIndex, EntryFacts};
use super::table::{Table, damaged, locate, read_file};
use super::window::{self, FilesOutside};
use super::{copies, counts, specs};
use crate::findings::Findings;
use crate::listing::{Found, FoundFiles, Listing, MAX_DETAILED_FILES};
use crate::location::{Roots, parallel, unreadable};

/// Data files and what manifests say of them, position by position.
#[derive(Debug)]
pub(super) struct DataFiles {
    pub(super) listing: Listing,
    pub(super) promised: Vec<Promised>,
    pub(super) deletes: DeleteIndex,
    /// Labels that files of different partitions have.
    pub(super) ambiguous_labels: BTreeSet<Partition>,
    pub(super) outside_window: FilesOutside,
}

/// What a manifest says of a file.
#[derive(Debug)]
pub(super) struct Promised {
    pub(super) rows: u64,
    pub(super) bytes: u64,
    pub(super) stored_as: SelfDescribing,
    pub(super) facts: EntryFacts,
    deleted: Option<Box<DeletedRows>>,
    /// Values that its partition has for whole columns, by the columns' ids.
    pub(super) identity: Vec<(i32, Option<PrimitiveLiteral>)>,
    /// Those of these columns whose statistics suggest that the file stores other values.
    pub(super) disagreeing: Vec<i32>,
    /// Whether it was written under another spec than the default one.
    other_spec: bool,
    pub(super) pruning_fields: Arc<[PartitionField]>,
    /// The exact labels of the partition values whose stored label is that of null.
    pub(super) spelt_null: Vec<String>,
}

/// A file of which only the manifest is known.
pub(super) struct Named {
    pub(super) labels: Partition,
    unlabelled: Vec<Unlabelled>,
    /// The values of its partition fields with the transform `day`, by the ids of their columns.
    pub(super) days: Vec<(i32, Option<PrimitiveLiteral>)>,
    /// When the snapshot that added it was committed, in milliseconds since 1970. 0 if that snapshot has expired.
    pub(super) added_at: u64,
    pub(super) promised: Promised,
}

/// The facts about a partition value that its label does not show.
#[derive(PartialEq)]
struct Unlabelled {
    source_id: i32,
    transform: Transform,
    /// Present if the label says `null` although there is a value: the string `'null'`, NaN or an infinity.
    value: Option<Box<Literal>>,
}

impl DataFiles {
    /// The data files in the `window`, or those that `scope` names. One that is missing is a problem.
    pub(super) fn of(
        table: &Table,
        roots: &Roots,
        scope: &PartitionScope,
        window: Option<&str>,
        findings: &mut Findings,
    ) -> Option<Self> {
        Self::found(table, roots, scope, window, findings, true)
    }

    /// The data files that are there.
    pub(super) fn present(table: &Table, roots: &Roots, window: Option<&str>, findings: &mut Findings) -> Option<Self> {
        Self::found(table, roots, &PartitionScope::All, window, findings, false)
    }

    /// The files with the deletes that apply to them.
    pub(super) fn listed(&self) -> SourceFiles {
        let files = self.listing.files.list.iter().zip(&self.promised);
        files.map(|(file, promised)| SourceFile { deleted: promised.deleted.clone(), ..file }).collect()
    }

    fn found(
        table: &Table,
        roots: &Roots,
        scope: &PartitionScope,
        window: Option<&str>,
        findings: &mut Findings,
        all: bool,
    ) -> Option<Self> {
        let mut deletes = DeleteIndex::default();
        if *scope == PartitionScope::NoFiles {
            return Some(Self {
                listing: Listing::default(),
                promised: Vec::new(),
                deletes,
                ambiguous_labels: BTreeSet::new(),
                outside_window: FilesOutside::default(),
            });
        }
        let named = match scope {
            PartitionScope::FormerFiles(_) => in_any_snapshot(table, roots, findings),
            _ => in_current_snapshot(table, roots, &mut deletes, findings),
        };
        let mut named = named.map_err(|problem| findings.add(problem)).ok()?;
        if findings.prevented() {
            return None;
        }
        if let Some(names) = scope.file_names() {
            // Only a target is read by file, and its files are compared and replaced as they were written.
            if !deletes.is_empty() {
                let what = "Rows of the table are deleted by delete files or deletion vectors";
                findings.problem(Code::LayoutUnsupported, what, "Skein does not apply those of a target", COMPACT);
                return None;
            }
            named.retain(|file| {
                file.promised.facts.location.rsplit('/').next().is_some_and(|name| names.contains(name))
            });
        }
        let outside_window = match (scope, window) {
            (PartitionScope::MayMatch(window), _) => window::keep_possible(&mut named, table, window),
            (_, Some(window)) => {
                window::keep_window(&mut named, table, window).map_err(|problem| findings.add(problem)).ok()?
            }
            (_, None) => FilesOutside::default(),
        };
        let known = in_store(table, roots, &named).map_err(|problem| findings.add(problem)).ok()?;
        let ambiguous_labels = ambiguous_labels(&named);
        let mut files = Vec::with_capacity(named.len());
        for Named { labels, mut promised, .. } in named {
            match deletes.of(table, roots, &promised.facts) {
                Ok(deleted) => promised.deleted = deleted,
                Err(problem) => findings.add(problem),
            }
            let path = match locate(roots, &promised.facts.location) {
                Ok(path) => path,
                Err(problem) => {
                    findings.add(problem);
                    continue;
                }
            };
            let identity = match known.get(&path) {
                Some(identity) => Ok(identity.clone()),
                None => roots.places().identity(&path),
            };
            match identity {
                Ok(identity) => {
                    let relative = relative(&table.location, &path);
                    files.push((Found { relative, path, identity, partition: labels }, promised));
                }
                Err(error) if error.kind() == ErrorKind::NotFound && !all => {}
                Err(error) => findings.add(unreadable(&path, &error)),
            }
        }
        files.sort_by(|(one, _), (other, _)| one.relative.cmp(&other.relative));
        for pair in files.windows(2) {
            if pair[0].0.relative == pair[1].0.relative {
                findings.problem(
                    Code::LayoutUnsupported,
                    format!("{:?} is in the table twice", pair[0].0.relative),
                    "readers do not agree whether its rows count twice",
                    "Let the engine rewrite the table's files (rewrite_data_files)",
                );
            }
        }
        let (found, promised): (Vec<Found>, Vec<Promised>) = files.into_iter().unzip();
        let other = promised.iter().filter(|promised| promised.other_spec).count();
        if other > 0 {
            findings.note(IcebergNote::EarlierPartitionSpec { files: other, all_files: promised.len() });
        }
        Some(Self {
            listing: Listing { files: FoundFiles::of(&table.location, found), ..Listing::default() },
            promised,
            deletes,
            ambiguous_labels,
            outside_window,
        })
    }
}

/// The path of a file below its table's place, else the whole one.
pub(super) fn relative(table: &Path, file: &Path) -> String {
    file.strip_prefix(table).unwrap_or(file).display().to_string()
}

/// The identities of a table's objects: from a listing where the store allows one, else by a request for each. Empty on a disk.
fn in_store(table: &Table, roots: &Roots, wanted: &[Named]) -> Result<HashMap<PathBuf, Identity>, Problem> {
    let mut known = HashMap::new();
    let Some(location) = object(&table.location).filter(|_| wanted.len() > 1) else { return Ok(known) };
    let places = roots.places();
    if table_bucket(location).is_none() {
        match places.objects_below(&table.location, MAX_DETAILED_FILES) {
            Ok(found) => known.extend(found),
            // Reading an Iceberg table needs no right to list.
            Err(error) if !is_outage(&error) => tracing::debug!(location, %error, "files are checked one by one"),
            Err(error) => return Err(unreadable(Path::new(location), &error)),
        }
    }
    // The caller reports the files that are missing or outside of the roots.
    let paths = wanted.iter().filter_map(|file| locate(roots, &file.promised.facts.location).ok());
    let unlisted: Vec<PathBuf> = paths.filter(|path| !known.contains_key(path)).collect();
    known.extend(parallel::identities(places, &unlisted)?);
    Ok(known)
}

/// The data files that the current snapshot's manifests name. Its deletes go to `deletes`.
fn in_current_snapshot(
    table: &Table,
    roots: &Roots,
    deletes: &mut DeleteIndex,
    findings: &mut Findings,
) -> Result<Vec<Named>, Problem> {
    let Some(snapshot) = table.metadata.current_snapshot() else { return Ok(Vec::new()) };
    let list = manifests_of(snapshot, roots, findings)?;
    let named = in_manifests(table, roots, list, deletes, findings)?;
    if !findings.prevented() {
        let rows = named.iter().map(|file| file.promised.rows).fold(0, u64::saturating_add);
        counts::check_snapshot(snapshot, rows, findings);
    }
    Ok(named)
}

/// The data files of all snapshots as they were written, without deletes.
fn in_any_snapshot(table: &Table, roots: &Roots, findings: &mut Findings) -> Result<Vec<Named>, Problem> {
    let mut seen = BTreeSet::new();
    let mut list = Vec::new();
    let lists = table.metadata.snapshots().filter_map(|snapshot| locate(roots, snapshot.manifest_list()).ok());
    let roots = &roots.with_places(roots.places().opening(lists));
    for snapshot in table.metadata.snapshots() {
        for manifest in manifests_of(snapshot, roots, findings)? {
            if manifest.content == ManifestContentType::Data && seen.insert(manifest.manifest_path.clone()) {
                list.push(manifest);
            }
        }
    }
    let mut named = in_manifests(table, roots, list, &mut DeleteIndex::default(), findings)?;
    named.retain(|file| seen.insert(file.promised.facts.location.clone()));
    Ok(named)
}

fn manifests_of(snapshot: &Snapshot, roots: &Roots, findings: &Findings) -> Result<Vec<ManifestFile>, Problem> {
    let location = snapshot.manifest_list();
    let bytes = read_file(roots, location)?;
    findings.progress().reading(0, location);
    parsed(location, || read_list(&bytes))
}

fn in_manifests(
    table: &Table,
    roots: &Roots,
    list: Vec<ManifestFile>,
    deletes: &mut DeleteIndex,
    findings: &mut Findings,
) -> Result<Vec<Named>, Problem> {
    let metadata = &table.metadata;
    let mut named = Vec::new();
    // The loop reports the locations that are not allowed.
    let stated = |listed: &ManifestFile| {
        Some((locate(roots, &listed.manifest_path).ok()?, u64::try_from(listed.manifest_length).ok()))
    };
    let roots = &roots.with_places(roots.places().reading(list.iter().filter_map(stated)));
    for listed in list {
        let location = &listed.manifest_path;
        let bytes = read_file(roots, location)?;
        if listed.key_metadata.is_some() {
            findings.add(encrypted(location));
            continue;
        }
        findings.progress().reading(0, location);
        let manifest = parsed(location, || read_manifest(&bytes, metadata, &listed))?;
        counts::check_manifest(&listed, &manifest.entries, findings);
        let alive = manifest.entries.iter().filter(|entry| entry.is_alive());
        if listed.content == ManifestContentType::Deletes {
            for entry in alive {
                deletes.add(&listed, &manifest.spec, entry)?;
            }
            continue;
        }
        let other_spec = listed.partition_spec_id != metadata.default_partition_spec_id();
        let pruning_fields: Arc<[PartitionField]> = specs::pruning_fields(metadata, &manifest.spec).into();
        for entry in alive {
            let file = entry.data_file();
            if named.len() == MAX_DETAILED_FILES {
                let next = "Let the engine merge small files (rewrite_data_files)";
                let what = format!("The table has more than {MAX_DETAILED_FILES} data files");
                return Err(Problem::new(Code::LayoutUnsupported, what, "a plan would not fit into memory", next));
            }
            if let Some(problem) = refused(file) {
                findings.add(problem);
                continue;
            }
            let labels = parsed(location, || Ok(labels(&manifest.spec, file)))?;
            let facts = EntryFacts::of(&listed, entry)?;
            let promised = promised(&manifest.spec, &pruning_fields, file, &labels, facts, other_spec)?;
            let unlabelled = unlabelled(&manifest.spec, file, &labels);
            let snapshot = metadata.snapshot_by_id(entry.snapshot_id().unwrap_or(listed.added_snapshot_id));
            let added_at = snapshot.map_or(0, |snapshot| snapshot.timestamp_ms().max(0).cast_unsigned());
            named.push(Named { labels, unlabelled, days: days(&manifest.spec, file), added_at, promised });
        }
    }
    deletes.finish();
    Ok(named)
}

/// Why a file cannot be read, by what the manifest says of it.
fn refused(file: &DataFile) -> Option<Problem> {
    let location = file.file_path();
    if file.content_type() != DataContentType::Data {
        return Some(damaged(location, "a manifest of data files lists it, and it holds deletions"));
    }
    file.key_metadata().is_some().then(|| encrypted(location))
}

/// The format of a file of rows or of deletes.
pub(super) fn stored_as(file: &DataFile) -> Result<SelfDescribing, Problem> {
    match file.file_format() {
        DataFileFormat::Parquet => Ok(SelfDescribing::Parquet),
        DataFileFormat::Orc => Ok(SelfDescribing::Orc),
        DataFileFormat::Avro => Ok(SelfDescribing::Avro),
        DataFileFormat::Puffin => Err(Problem::new(
            Code::FormatUnsupported,
            format!("{} is listed as a Puffin file", file.file_path()),
            "data files and equality deletes must be Parquet, ORC or Avro",
            "Check the table with its engine",
        )),
    }
}

pub(super) fn encrypted(location: &str) -> Problem {
    Problem::new(
        Code::LayoutUnsupported,
        format!("{location} is encrypted"),
        "Skein has no keys",
        "Copy the table to one without encryption in its engine first",
    )
}

/// A file's partition under its own spec, so that it keeps its labels for life.
fn labels(spec: &ManifestSpec, file: &DataFile) -> Partition {
    let values = spec.fields.iter().zip(file.partition().iter());
    values.map(|(one, value)| Some(specs::partition_label(&one.field.name, value, one.kind.clone()))).collect()
}

fn days(spec: &ManifestSpec, file: &DataFile) -> Vec<(i32, Option<PrimitiveLiteral>)> {
    let values = spec.fields.iter().zip(file.partition().iter());
    let days = values.filter(|(one, _)| one.field.transform == Transform::Day);
    days.map(|(one, value)| (one.field.source_id, value.and_then(Literal::as_primitive_literal))).collect()
}

fn unlabelled(spec: &ManifestSpec, file: &DataFile, labels: &Partition) -> Vec<Unlabelled> {
    let mut all = Vec::with_capacity(labels.len());
    for ((one, value), label) in spec.fields.iter().zip(file.partition().iter()).zip(labels.iter().flatten()) {
        let value = if label.ends_with("=null") { value.cloned().map(Box::new) } else { None };
        all.push(Unlabelled { source_id: one.field.source_id, transform: one.field.transform, value });
    }
    all
}

fn ambiguous_labels(files: &[Named]) -> BTreeSet<Partition> {
    let mut first = HashMap::new();
    let mut ambiguous = BTreeSet::new();
    for file in files {
        if **first.entry(&file.labels).or_insert(&file.unlabelled) != file.unlabelled {
            ambiguous.insert(file.labels.clone());
        }
    }
    ambiguous
}

fn promised(
    spec: &ManifestSpec,
    pruning_fields: &Arc<[PartitionField]>,
    file: &DataFile,
    labels: &Partition,
    facts: EntryFacts,
    other_spec: bool,
) -> Result<Promised, Problem> {
    let mut spelt_null = Vec::new();
    for ((one, value), label) in spec.fields.iter().zip(file.partition().iter()).zip(labels.iter().flatten()) {
        if value.is_some() && *label == specs::partition_label(&one.field.name, None, None) {
            spelt_null.push(specs::exact_partition_label(&one.field.name, value, one.kind.clone()));
        }
    }
    let values = spec.fields.iter().zip(file.partition().iter());
    let mut identity = Vec::new();
    let mut disagreeing = Vec::new();
    for (one, value) in values.filter(|(one, _)| one.field.transform == Transform::Identity) {
        let value = value.and_then(Literal::as_primitive_literal);
        if copies::statistics_disagree(file, one.field.source_id, one.kind.as_ref(), value.as_ref()) {
            disagreeing.push(one.field.source_id);
        }
        identity.push((one.field.source_id, value));
    }
    Ok(Promised {
        stored_as: stored_as(file)?,
        rows: file.record_count(),
        bytes: file.file_size_in_bytes(),
        facts,
        deleted: None,
        identity,
        disagreeing,
        other_spec,
        pruning_fields: Arc::clone(pruning_fields),
        spelt_null,
    })
}

/// Parses metadata behind a wall: a damaged file that makes the parser panic is damaged, not our end.
fn parsed<T>(location: &str, parse: impl FnOnce() -> Result<T, String>) -> Result<T, Problem> {
    guarded(|| parse().map_err(DecodeFailure::Damaged)).map_err(|failure| damaged(location, &failure.to_string()))
}
