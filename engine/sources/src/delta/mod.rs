//! Delta tables among the tables of a folder, a metastore or Glue. The log says which columns and files a table has; a
//! metastore only says where it is. As in an Iceberg source, partition columns keep their place and partitions are labels.

mod actions;
mod definition;
pub(super) mod footprint;
mod log;
mod segment;
#[cfg(test)]
mod tests;
mod vector;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use arrow::datatypes::{DataType as ArrowType, Field, TimeUnit};
use skein_engine_formats::kind::SelfDescribing;
use skein_engine_formats::parquet::by_id;
use skein_engine_formats::schema::decoding::DecodeFailure;
use skein_engine_formats::schema::file_schema::leaves;
use skein_engine_storage::places::object;
use skein_engine_storage::progress::ReadProgress;
use skein_model::data_plane::Failure;
use skein_model::ids::TableName;
use skein_model::note::{ColumnNote, DeltaNote, TimestampNote};
use skein_model::plan::PlanSource;
use skein_model::problem::{Code, Problem};
use skein_model::round::{Partition, PartitionScope, SourceListing};
use skein_model::source::{
    DeletedRows, DeltaFormat, DescribedBy, FilePositions, HIVE_NULL_PARTITION, ReadOptions, SourceFiles, SourceFormat,
};

use super::columns::unread::TypedColumns;
use super::description::TableDescription;
use super::findings::{Findings, changed};
use super::hive::HiveSource;
use super::listing::{Found, FoundFiles, Listing, MAX_DETAILED_FILES};
use super::location::names::LOG_FOLDER;
use super::location::{self, OrUnreadable, Roots};
use super::read::deleted::subtract_deleted;
use super::read::transactional::TableFiles;
use super::seen::Seen;
use super::seen_files::Tails;
use super::unlisted;
use super::window::{self, WindowFilter};
use actions::LogDetail;
use definition::DeltaDefinition;
use footprint::LoggedFiles;
use log::{DeltaLog, LiveFile, allowed, damaged};

const OWN_FOLDERS: [&str; 3] = [LOG_FOLDER, "_change_data", "_symlink_format_manifest"];

pub(super) struct DeltaTable<'a> {
    source: &'a HiveSource,
    dataset: &'a TableName,
    roots: &'a Roots,
    location: PathBuf,
    /// When its entry in a metastore was created; empty without one.
    created_at: String,
}

/// The current files, sorted by path.
#[derive(Default)]
struct DeltaFiles {
    listing: Listing,
    deleted: HashMap<String, Box<DeletedRows>>,
    partition_values: BTreeMap<String, Vec<Option<String>>>,
    stated_rows: HashMap<String, u64>,
    /// Labels that stand both for null and for a string that is spelt like Hive's null folder.
    ambiguous_labels: BTreeSet<Partition>,
    outside_window: BTreeSet<Partition>,
}

impl<'a> DeltaTable<'a> {
    /// The table, if its description calls it a Delta table, or it has no description and its folder has a log.
    pub(super) fn find(
        source: &'a HiveSource,
        dataset: &'a TableName,
        described: Option<&TableDescription>,
        roots: &'a Roots,
    ) -> Result<Option<Self>, Problem> {
        if described.is_some_and(|table| !table.is_delta()) {
            return Ok(None);
        }
        let located = source.locate(dataset, described, roots)?;
        let is_delta = described.is_some() || located.exists && has_log(roots, &located.path)?;
        let created_at = described.and_then(|table| table.created_at).map(|at| at.to_string()).unwrap_or_default();
        Ok(is_delta.then_some(Self { source, dataset, roots, location: located.path, created_at }))
    }

    fn read(
        &self,
        log: &DeltaLog<'_>,
        detail: LogDetail,
        window: Option<&str>,
    ) -> Result<(DeltaDefinition, DeltaFiles), Problem> {
        let snapshot = log.replay(detail, &self.source.progress)?;
        let zone = self.source.writer_zone(self.dataset);
        let definition = DeltaDefinition::of(&snapshot.protocol, &snapshot.metadata, zone)?;
        let mut live = snapshot.files;
        let outside_window = match window {
            Some(window) => keep_window(&mut live, &definition, window)?,
            None => BTreeSet::new(),
        };
        let files = DeltaFiles { outside_window, ..DeltaFiles::of(log, &definition, live)? };
        Ok((definition, files))
    }

    /// Reads the log, the files' footers and the deletion vectors.
    pub(super) fn inspect(
        &self,
        scope: &PartitionScope,
        reading: &ReadOptions,
        seen: &mut Seen,
        findings: &mut Findings,
    ) -> Result<(), Problem> {
        seen.location = self.location.display().to_string();
        let log = DeltaLog::list(self.roots, &self.location)?;
        let detail = if *scope == PartitionScope::NoFiles { LogDetail::Definition } else { LogDetail::Counts };
        let (definition, mut files) = self.read(&log, detail, reading.window.as_deref())?;
        for field in &definition.untyped.unsupported {
            field.report(&reading.dropped, findings);
        }
        if let Some(text) = &reading.window {
            findings.omit(window::omission(text, &[], &files.outside_window));
        }
        if findings.prevented() {
            return Ok(());
        }
        let version = log.segment.version;
        findings.note(DeltaNote::Version { version });
        for column in &definition.untyped.voids {
            findings.note(ColumnNote::UntypedNulls { column: column.clone() });
        }
        if let Some(note) = definition.zone_note() {
            findings.note(note);
        }
        if !definition.left_behind.is_empty() {
            findings.note(DeltaNote::FeaturesLeftBehind { features: definition.left_behind.clone() });
        }
        definition.document(&mut seen.documentation);
        seen.described_by = DescribedBy::Delta { version, said: definition.hash() };

        let places = self.roots.places();
        let tails = Tails::read(places, SelfDescribing::Parquet, &mut files.listing, findings);
        files.compare_rows(findings);
        if *scope != PartitionScope::NoFiles {
            self.omit_unlogged(&files.listing, findings)?;
        }
        seen.absent_columns = absent_columns(&definition, &files.listing, &tails, findings)?;
        for (name, lacking) in &seen.absent_columns {
            let all = files.listing.files.len();
            findings.note(DeltaNote::MissingInFiles {
                column: name.clone(),
                files: lacking.iter().count(),
                all_files: all,
            });
        }
        seen.files = files.with_vectors();
        seen.carriable = crate::columns::carriable::chunks(&definition.columns, &tails.known);
        seen.columns = definition.columns;
        let format = DeltaFormat { partition_values: files.partition_values, ..definition.format };
        seen.format = Some(SourceFormat::Delta(format));
        if findings.prevented() || !seen.files.has_deletes() {
            return Ok(());
        }
        let table =
            TableFiles { places, dataset: self.dataset, location: &seen.location, progress: findings.progress() };
        let mut live = seen.files.to_vec();
        subtract_deleted(&table, &mut live).map_err(|failure| failure.problem)?;
        seen.files = live.into();
        Ok(())
    }

    /// Enters the files that no version in the log names in the list of omissions.
    fn omit_unlogged(&self, current: &Listing, findings: &mut Findings) -> Result<(), Problem> {
        let is_current = |path: &str| {
            current.files.list.position_of(path).is_some()
                || path.rsplit('/').next().is_some_and(vector::is_vector_file)
        };
        let others = unlisted::below(self.roots, &self.location, &OWN_FOLDERS, is_current, findings);
        if others.is_empty() {
            return Ok(());
        }
        let logged = LoggedFiles::read(self.roots, &self.location)?;
        for path in others.iter().filter(|path| !logged.as_ref().is_some_and(|logged| logged.knows(path))) {
            unlisted::omit(path, "the Delta log does not name them", findings);
        }
        Ok(())
    }

    /// Lists all files, unless the table still has the `known` version.
    pub(super) fn list(&self, known: Option<&String>, window: Option<&str>) -> Result<SourceListing, Problem> {
        let log = DeltaLog::list(self.roots, &self.location)?;
        let stamp = log.stamp()?;
        let is_known = known == Some(&stamp);
        let (definition, mut files) =
            self.read(&log, if is_known { LogDetail::Definition } else { LogDetail::Files }, window)?;
        Ok(SourceListing {
            definition: definition.hash(),
            identity: format!("{}/{}", self.created_at, definition.id),
            version: Some(stamp),
            is_atomic: true,
            has_labels: true,
            files: files.with_vectors(),
            ambiguous_labels: files.ambiguous_labels,
            outside_window: files.outside_window,
            skipped: if is_known { vec![Vec::new()] } else { Vec::new() },
            ..SourceListing::default()
        })
    }

    /// Lists the files of a planned table again. A commit that changes neither files nor columns leaves the plan valid.
    pub(super) fn list_planned(&self, planned: &PlanSource) -> Result<SourceFiles, Failure> {
        if self.location != Path::new(&planned.location) {
            return Err(changed(self.dataset, &format!("it is stored in {} now", self.location.display())));
        }
        let listing = self
            .list(None, planned.reading.window.as_deref())
            .map_err(|problem| location::failure(problem.of(self.dataset)))?;
        match planned.described_by {
            DescribedBy::Delta { said, .. } if said == listing.definition => Ok(listing.files),
            _ => Err(changed(
                self.dataset,
                "its Delta log has another table id, other columns or other partition columns",
            )),
        }
    }
}

/// The columns of the table in `folder` and the names of its partition columns, whatever features it needs.
pub(super) fn columns_in_log(roots: &Roots, folder: &Path) -> Result<TypedColumns, Problem> {
    let snapshot = DeltaLog::list(roots, folder)?.replay(LogDetail::Definition, &ReadProgress::default())?;
    let definition = DeltaDefinition::of_any_protocol(&snapshot.metadata, None)?;
    Ok(TypedColumns {
        columns: definition.columns,
        key_names: definition.format.partition_columns,
        unsupported: definition.untyped.unsupported,
    })
}

/// The newest version of the Delta table in this folder, if it has one.
pub(super) fn newest_version(roots: &Roots, table: &Path) -> Result<Option<u64>, Problem> {
    if !has_log(roots, table)? {
        return Ok(None);
    }
    Ok(Some(DeltaLog::list(roots, table)?.segment.version))
}

fn has_log(roots: &Roots, table: &Path) -> Result<bool, Problem> {
    roots.places().has_subfolder(table, LOG_FOLDER).or_unreadable(table)
}

fn labels(definition: &DeltaDefinition, values: &[Option<String>]) -> Partition {
    let label = |(name, value): (&String, &Option<String>)| {
        Some(format!("{name}={}", value.as_deref().unwrap_or(HIVE_NULL_PARTITION)))
    };
    definition.format.partition_columns.iter().zip(values).map(label).collect()
}

/// Keeps the files whose partitions are in the window, and returns the labels of the others.
fn keep_window(
    live: &mut Vec<LiveFile>,
    definition: &DeltaDefinition,
    window: &str,
) -> Result<BTreeSet<Partition>, Problem> {
    let typed = |name: &String| definition.columns.iter().find(|column| column.name == *name);
    let keys = definition.format.partition_columns.iter().map_while(typed);
    let keys: Vec<_> = keys.map(|column| (column.name.clone(), column.data_type.clone())).collect();
    let mut filter = WindowFilter::new(window);
    for file in std::mem::take(live) {
        let values = definition.partition(&file.values)?;
        if filter.contains(&keys, &values) == Some(false) {
            filter.leave_out(labels(definition, &values));
        } else {
            live.push(file);
        }
    }
    filter.finish(&keys)
}

impl DeltaFiles {
    /// A missing file is an error: a listing without it would make a followed table lose its rows.
    fn of(log: &DeltaLog<'_>, definition: &DeltaDefinition, live: Vec<LiveFile>) -> Result<Self, Problem> {
        let places = log.roots.places();
        let mut in_store = HashMap::new();
        if live.len() > 1 {
            in_store.extend(places.objects_below(log.table, MAX_DETAILED_FILES).or_unreadable(log.table)?);
        }
        if object(log.table).is_some() {
            // A shallow clone has its files elsewhere. The loop below reports those that are missing or not allowed.
            let paths = live.iter().filter_map(|file| allowed(log.roots, &log.absolute(&file.path)).ok());
            let unlisted: Vec<PathBuf> = paths.filter(|path| !in_store.contains_key(path)).collect();
            in_store.extend(location::parallel::identities(places, &unlisted)?);
        }
        let mut files = Self::default();
        let mut found = Vec::new();
        for file in live {
            let path = allowed(log.roots, &log.absolute(&file.path))?;
            let relative = log.relative(&path);
            let identity = match in_store.remove(&path) {
                Some(identity) => identity,
                None => places.identity(&path).or_unreadable(&path)?,
            };
            if identity.bytes != file.bytes {
                let what = format!("{relative:?} is not the file that the Delta log lists");
                let why = format!("it has {} bytes, the log says {}", identity.bytes, file.bytes);
                return Err(Problem::new(Code::FileDamaged, what, why, "Restore the file from its origin"));
            }
            let values = definition.partition(&file.values)?;
            let partition = labels(definition, &values);
            if !values.is_empty() {
                files.partition_values.insert(relative.clone(), values);
            }
            if let Some(deleted) = log.deleted_rows(&file)? {
                files.deleted.insert(relative.clone(), deleted);
            }
            if let Some(rows) = file.rows {
                files.stated_rows.insert(relative.clone(), rows);
            }
            found.push(Found { relative, path, identity, partition });
        }
        found.sort_unstable_by(|one, other| one.relative.cmp(&other.relative));
        if let Some(pair) = found.windows(2).find(|pair| pair[0].relative == pair[1].relative) {
            return Err(damaged(&log.folder(), format!("{:?} is in the table twice", pair[0].relative)));
        }
        let mut first_values = HashMap::new();
        for file in &found {
            let values = files.partition_values.get(&file.relative);
            if *first_values.entry(&file.partition).or_insert(values) != values {
                files.ambiguous_labels.insert(file.partition.clone());
            }
        }
        files.listing.files = FoundFiles::of(log.table, found);
        Ok(files)
    }

    /// Compares the rows that the log states with those in the footers, which each batch compares with the rows that it reads.
    fn compare_rows(&self, findings: &mut Findings) {
        for file in &self.listing.files.list {
            if let (Some(stated), Some(rows)) = (self.stated_rows.get(&file.path), file.rows)
                && *stated != rows
            {
                findings.problem(
                    Code::FileDamaged,
                    format!("{:?} is not the file that the Delta log lists", file.path),
                    format!("it has {rows} rows, the log says {stated} (numRecords)"),
                    "Check the table with its engine; restore the file from its origin",
                );
            }
        }
    }

    fn with_vectors(&mut self) -> SourceFiles {
        let mut files = self.listing.files.planned();
        files.update(|file| file.deleted = self.deleted.remove(&file.path));
        files
    }
}

/// For each column that some files lack, their positions. Columns that only files have become omissions.
/// Fails at a file whose columns do not fit the table's.
fn absent_columns(
    definition: &DeltaDefinition,
    listing: &Listing,
    tails: &Tails,
    findings: &mut Findings,
) -> Result<BTreeMap<String, FilePositions>, Problem> {
    let DeltaDefinition { columns, format, untyped, .. } = definition;
    let mut in_nanoseconds = BTreeSet::<String>::new();
    let mut absent = BTreeMap::<String, FilePositions>::new();
    let mut by_schema = HashMap::new();
    let partitions =
        format.fields.iter().zip(columns).filter(|(_, column)| format.partition_columns.contains(&column.name));
    let partitions: Vec<_> = partitions.map(|(field, _)| field).collect();
    for (position, (found, tail)) in (0..).zip(listing.files.iter().zip(tails.by_file())) {
        // A file without a tail is a problem already.
        let Some(tail) = tail else { continue };
        let differences = by_schema.entry(Arc::as_ptr(&tail.schema)).or_insert_with(|| {
            let (adapted, _) = by_id::of_delta(columns, format, &tail.schema, &tail.calendar)?;
            let matched = by_id::delta_fields(columns, format, &tail.schema)?;
            in_nanoseconds
                .extend(matched.iter().filter(|field| has_nanoseconds(field)).map(|field| field.name().clone()));
            let mut unmatched = by_id::unmatched(&tail.schema.fields, &matched, &partitions);
            unmatched.retain(|entry| entry.column.as_ref().is_none_or(|path| !untyped.stored_paths.contains(path)));
            Ok::<_, DecodeFailure>((adapted.missing(), unmatched))
        });
        let (lacking, unmatched) = differences.as_ref().map_err(|failure| {
            let what = format!("The columns of {:?} do not fit the Delta table's schema", found.relative);
            Problem::new(Code::SchemaConflict, what, failure.to_string(), "Write the table's files again with Spark")
        })?;
        for omission in unmatched {
            findings.omit(omission.clone().in_file(&found.relative));
        }
        for name in lacking.iter().filter(|name| !format.partition_columns.contains(name)) {
            absent.entry(name.clone()).or_default().push(position);
        }
    }
    in_nanoseconds
        .retain(|name| columns.iter().any(|column| column.name == *name && column.data_type.has_timestamps()));
    if !in_nanoseconds.is_empty() {
        findings.note(TimestampNote::CutToMicroseconds { columns: in_nanoseconds.into_iter().collect() });
    }
    Ok(absent)
}

fn has_nanoseconds(field: &Field) -> bool {
    leaves(field).iter().any(|leaf| matches!(leaf.data_type(), ArrowType::Timestamp(TimeUnit::Nanosecond, _)))
}
